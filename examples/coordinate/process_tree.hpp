// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the processes below this one, also those that have left their process group or session. It needs Linux;
// elsewhere it finds none.

#include <functional>
#include <vector>

#include <sys/types.h>

namespace coordinate {

/// Makes this process the parent of every descendant whose own parent ends.
void adopt_orphans();

/// Returns the descendants of this process, parents first. It leaves out each one that `is_spared`, with all below it.
[[nodiscard]] std::vector<pid_t> descendants(const std::function<bool(pid_t)>& is_spared);

}  // namespace coordinate
