// SPDX-License-Identifier: BSL-1.0
#pragma once

// What --help prints: what a command does, its options, and one example to paste. An option has its name and what comes
// after it, then what it is, its values and its default.
//
//   --nodes NUMBER              number of nodes; 2 to 20; default 5
//
// The default comes from capture_default_str(), or from default_str() where it is no plain value. Texts need no line
// breaks, since they are wrapped at 100 columns.

#include <cstddef>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>

namespace examples {

/// What --help says of a program or a command, beside its options.
struct help_text {
    /// One short sentence, which is also the entry in the parent's list of commands.
    const char* summary = "";
    /// Further sentences. A line break begins a paragraph.
    const char* details = "";
    /// Shell commands, one a line, that work from the root of a checkout.
    const char* example = "";
};

/// Breaks one paragraph into lines of at most `width` columns, at its spaces.
[[nodiscard]] std::string wrapped(const std::string& text, std::size_t width);

/// Gives a program or a command its description and its example.
void set_help_text(CLI::App& command, const help_text& text);

/// Adds a command with its own description and example. CLI11 alone would show the parent's example.
CLI::App* add_subcommand(CLI::App& parent, const std::string& name, const help_text& text);

/// The text in which a check tells --help what it accepts: what Validator::description() is given.
[[nodiscard]] inline std::string in_help(const std::string& accepted) {
    return '(' + accepted + ')';
}

/// Lets a program and all of its commands print their help so. The examples name the program as `called_as` does, which
/// is argv[0]: `coterie-id` or `build/examples/bin/id`, since a plain `id` may be the system's.
void set_help(CLI::App& app, std::string_view called_as);

}  // namespace examples
