// SPDX-License-Identifier: BSL-1.0
#pragma once

// A member that makes the copy construction of a test double a compile error.
//
// An object that was given a copy would ignore `advance` or `set`, repeat the original's ids, or store nothing for its
// successor. A deleted constructor could not name the cure.

#include <type_traits>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class Owner>
struct refused_copy {
    // NOLINTNEXTLINE(modernize-use-equals-default): clang would call a trivial member unused
    constexpr refused_copy() noexcept {}
    // It is not constexpr, or a compiler could instantiate it for a copy that is only considered.
    refused_copy(const refused_copy& /*other*/) noexcept {
        static_assert(std::is_void_v<Owner>,
                      "A copy of this test double does not follow its original. Use "
                      "coterie::test_environment, or a reference: ulid_generator<manual_clock&>. "
                      "For an intended copy, assign it.");
    }
    refused_copy(refused_copy&&) noexcept = default;
    refused_copy& operator=(const refused_copy&) = default;
    refused_copy& operator=(refused_copy&&) noexcept = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
