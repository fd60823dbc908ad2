// SPDX-License-Identifier: BSL-1.0
#pragma once

// A user's text in a command that a message suggests. Whoever pastes the command must get that text, and run nothing else.

#include <string>
#include <string_view>

namespace examples {

/// Returns a text as one word of a POSIX shell. It has single quotes only if it needs them.
[[nodiscard]] std::string shell_word(std::string_view text);

/// Does the same for a path, and puts ./ before one that a program would take for an option.
[[nodiscard]] std::string shell_path(std::string_view path);

}  // namespace examples
