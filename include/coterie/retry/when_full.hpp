// SPDX-License-Identifier: BSL-1.0
#pragma once

// What an idempotency table (idempotency_table.hpp) or a dedup window (dedup_window.hpp) does with a new key when it has
// no room. Refusing stops new work, and evicting lets duplicates pass. Only the application knows which is worse, so
// the option has no default.
//
//   retry::dedup_window<id::ulid> seen({.remember_for = 10min, .when_full = retry::when_full::refuse});

#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// What happens to a new key when `capacity` keys are remembered.
///
/// It is no enum, because an enum that is omitted from the options would become its first value.
class when_full {
public:
    /// The new key gets the verdict `full`. No key is forgotten before `remember_for` is over.
    static const when_full refuse;
    /// The oldest key is forgotten early. A duplicate of that key is then taken for new.
    static const when_full evict;

    /// Does not compile. It is not deleted, because clang would then report only that no constructor takes the options.
    template <class Omitted = void>
    when_full() {
        static_assert(!std::is_void_v<Omitted>,
                      "when_full has no default. Set .when_full to retry::when_full::refuse, which "
                      "refuses new keys, or to retry::when_full::evict, which lets duplicates of "
                      "the oldest keys pass");
    }

    friend constexpr bool operator==(when_full, when_full) = default;

private:
    constexpr explicit when_full(bool evicts) noexcept : evicts_(evicts) {}

    bool evicts_ = false;
};

// --- details ---------------------------------------------------------------------------------------

inline constexpr when_full when_full::refuse{false};
inline constexpr when_full when_full::evict{true};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
