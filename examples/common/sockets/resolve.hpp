// SPDX-License-Identifier: BSL-1.0
#pragma once

// The library's resolver for code that blocks. All threads of a process share its last good addresses.

#include <string>
#include <vector>

namespace examples {

/// Returns the "ip:port" addresses of "host:port" in the order in which to try them. It waits 10 s at most, and
/// returns none if no lookup of this name has succeeded by then.
[[nodiscard]] std::vector<std::string> resolve(const std::string& name);

/// Moves an address that has failed behind the other addresses of its name.
void demote(const std::string& name, const std::string& address);

}  // namespace examples
