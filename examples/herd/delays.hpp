// SPDX-License-Identifier: BSL-1.0
#pragma once

// The delays of a backoff, as a table.

#include <string>

#include "common/herd.hpp"
#include "common/overload.hpp"

namespace herd {

/// Returns a line for each retry of the policy: its delay without jitter, and the delays that the clients draw.
[[nodiscard]] std::string draw_delays(const examples::overload_options& options,
                                      const examples::herd_policy& policy);

}  // namespace herd
