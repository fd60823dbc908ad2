// SPDX-License-Identifier: BSL-1.0
#pragma once

// What `kv load` has recorded, as a history that examples/linearizable judges: each key is a register.
//
// The model has no INCR, but its compare-and-set says the same: what answers 5 has changed 4 to 5. An INCR of unknown outcome
// has no answer. Each number is the answer of one INCR, so such a call is given a number that nobody was answered.

#include <span>
#include <string>

#include "kv/load/load_call.hpp"

namespace kv {

/// The history as EDN, an event a line. Requires: no sets.
[[nodiscard]] std::string history_text(std::span<const load_record> records);

}  // namespace kv
