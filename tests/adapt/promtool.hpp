// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs Prometheus's own parser and linter.

#include <fstream>
#include <iterator>
#include <string>

#include "support/child_process.hpp"
#include "support/skip.hpp"
#include "support/temporary_folder.hpp"

namespace coterie::test {

/// Returns whether promtool is installed. If not, the test is skipped.
inline bool has_promtool() {
    if (is_installed("promtool")) return true;
    skip_without("promtool (prometheus)");
    return false;
}

/// Returns what `promtool check metrics` prints, followed by "ok\n" if it succeeds.
inline std::string promtool_check(const std::string& metrics) {
    const temporary_folder folder;
    const std::string input = (folder.path() / "metrics").string();
    const std::string output = (folder.path() / "output").string();
    std::ofstream(input) << metrics;
    child_process({"sh", "-c", "promtool check metrics < \"$0\" && echo ok", input}, output).wait();
    std::ifstream printed(output);
    return {std::istreambuf_iterator<char>(printed), {}};
}

}  // namespace coterie::test
