// SPDX-License-Identifier: BSL-1.0
#pragma once

// The two spellings of an Idempotency-Key. The IETF draft puts the value in quotes, as a string of RFC 8941, and many
// clients send it without them.

#include <optional>
#include <string>

namespace payments {

/// Returns whether the value of a header is a string of RFC 8941, or a key without quotes and control characters.
[[nodiscard]] bool is_well_formed(const std::string& sent);

/// Returns the same key with or without its quotes, or nothing if it has only this spelling.
[[nodiscard]] std::optional<std::string> other_spelling(const std::string& sent);

}  // namespace payments
