// SPDX-License-Identifier: BSL-1.0
#pragma once

// What has happened in the runs of a fault-injection test. It shows that the faults did occur.

#include <cstdint>
#include <cstdio>
#include <map>
#include <string>

namespace coterie::test {

/// How often each thing has happened, in all runs.
using fault_counts = std::map<std::string, std::uint64_t>;

/// Prints one line.
inline void print_counts(std::string title, const fault_counts& counts) {
    for (const auto& [what, count] : counts) title += ", " + what + ' ' + std::to_string(count);
    std::puts(title.c_str());
}

}  // namespace coterie::test
