// SPDX-License-Identifier: BSL-1.0
#pragma once

// The texts and diagrams of traces under the names that 0.1.0 gave them in sim. Only deprecated headers include this.

#include <coterie/sim/detail/moved_names.hpp>  // IWYU pragma: export
#include <coterie/trace/diagram_layout.hpp>
#include <coterie/trace/shiviz.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace_clocks.hpp>
#include <coterie/trace/trace_text.hpp>
#include <coterie/trace/trace_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

// NOLINTBEGIN(misc-unused-using-decls)
using trace::append_shiviz;
using trace::append_svg;
using trace::append_text;
using trace::diagram_options;
using trace::to_shiviz;
using trace::to_svg;
using trace::to_text;
using trace::trace_clocks;
using trace::trace_sends;
using trace::trace_window;
// NOLINTEND(misc-unused-using-decls)

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
