// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every program does around its own work: the command line, and the last word on what goes wrong.

#include <cstdio>
#include <exception>
#include <new>
#include <optional>
#include <string_view>

#include <CLI/CLI.hpp>

#include "common/text_input.hpp"

namespace examples {

/// The exit status for bad input.
inline constexpr int bad_input = 2;

/// Reads the command line. Returns: the status to end with at once, where help was asked for or something is
/// wrong, which is said in one line.
///
/// A leading zero does not make a number octal. An option counts as a number by its C++ type or, if it has a type name
/// of its own, by a check of arguments.hpp. A command line has one command of each level.
[[nodiscard]] std::optional<int> parse(CLI::App& app, int argc, char** argv);

/// Prints "program: problem" to standard error, through for_terminal(). Returns: the status.
inline int report_error(const char* program, std::string_view problem, int status = bad_input) {
    std::fflush(stdout);
    std::fprintf(stderr, "%s: %s\n", program, for_terminal(problem).c_str());
    return status;
}

/// What main() does: runs the program; what is thrown is one line, and status 1, or bad_input for a text_error.
inline int run_program(const char* name, int (*run)(int, char**), int argc, char** argv) {
    try {
        return run(argc, argv);
    } catch (const text_error& error) {
        return report_error(name, error.what());
    } catch (const std::bad_alloc&) {
        return report_error(name, "out of memory; use a smaller input, or allow more memory", 1);
    } catch (const std::exception& error) {
        return report_error(name, error.what(), 1);
    }
}

}  // namespace examples
