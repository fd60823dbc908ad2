// SPDX-License-Identifier: BSL-1.0
#pragma once

// Prints the progress of an operator's command.

#include <cstdio>
#include <string>

#include <fmt/format.h>

#include "common/text_input.hpp"

namespace kv {

/// Prints a line at once, also into a pipe.
inline void say(const std::string& line) {
    fmt::print("{}\n", examples::for_terminal(line));
    std::fflush(stdout);
}

}  // namespace kv
