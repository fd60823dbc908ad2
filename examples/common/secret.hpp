// SPDX-License-Identifier: BSL-1.0
#pragma once

// Files with a key or a password.

#include <expected>
#include <string>

namespace examples {

/// The text of a file that keeps a secret. `option` is the one that named it. Errors: a line that says what is wrong: it cannot be
/// read, it is empty, or every user of the machine can read it and COTERIE_ALLOW_READABLE_SECRETS is not 1. A byte
/// order mark is no part of the secret, and UTF-16 becomes UTF-8.
[[nodiscard]] std::expected<std::string, std::string> read_secret(const std::string& option,
                                                                  const std::string& path);

/// The same for a password, which is the first line. No path: no password.
[[nodiscard]] std::expected<std::string, std::string> read_password(const std::string& path);

}  // namespace examples
