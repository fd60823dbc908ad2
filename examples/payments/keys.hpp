// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives both spellings of an Idempotency-Key one key in the table. The IETF draft puts the value in quotes, as a string
// of RFC 8941, and many clients send it without them.

#include <optional>
#include <set>
#include <string>

namespace payments {

/// Thread safety: any number of threads.
class keys {
public:
    /// Reads the ledger, because release 0.3.0 stored a key with its quotes, and a retry must still find that key.
    /// Throws: std::runtime_error if the ledger cannot be read.
    explicit keys(const std::string& ledger);

    /// Returns the key for the value of a header, or nothing if the value is malformed.
    [[nodiscard]] std::optional<std::string> find(const std::string& sent) const;

private:
    /// The booked keys that have quotes, and those that were booked a second time without them.
    std::set<std::string> booked_as_sent_;
};

}  // namespace payments
