// SPDX-License-Identifier: BSL-1.0
#pragma once

// A number that comes with a lock and grows from one holder to the next. No lock can stop a holder that was paused and
// does not know that it has lost the lock. But the protected data can refuse a token that is smaller than one that it
// has seen.
//
//   fence seen;                                     // kept with the data, as durable as it
//   if (!seen.admit(token)) return too_late;
//
// Source: Kleppmann, "How to do distributed locking", 2016; Burrows, "The Chubby lock service", 2006, section 2.4
// (sequencers).

#include <compare>
#include <cstdint>
#include <string>

#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// The number of a lock's holder. It grows from one holder to the next; 0: no holder.
struct fencing_token {
    std::uint64_t value = 0;

    friend constexpr auto operator<=>(const fencing_token&, const fencing_token&) = default;

    /// Appends the number as text.
    void append_to(std::string& out) const { out += std::to_string(value); }
};

/// The largest token that protected data has seen. Store it with the data. Thread safety: none.
class fence {
public:
    constexpr fence() = default;
    /// Makes a fence from the token that was stored with the data.
    explicit constexpr fence(fencing_token newest) noexcept : newest_(newest) {}

    /// Returns whether a holder may write: no larger token has come before. Remembers the token.
    [[nodiscard]] constexpr bool admit(fencing_token token) noexcept {
        if (token < newest_) return false;
        newest_ = token;
        return true;
    }
    [[nodiscard]] constexpr fencing_token newest() const noexcept { return newest_; }

private:
    fencing_token newest_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
