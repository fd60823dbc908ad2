// SPDX-License-Identifier: BSL-1.0
#pragma once

// The number of elements in a container that lies beside it. It becomes zero when it is moved from, because the
// container is then empty. For the library's own headers.

#include <cstddef>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A number that goes with a move.
class content_count {
public:
    constexpr content_count() = default;
    constexpr content_count(std::size_t n) noexcept  // NOLINT(google-explicit-constructor)
        : n_(n) {}
    constexpr content_count(const content_count&) = default;
    constexpr content_count(content_count&& other) noexcept : n_(std::exchange(other.n_, 0)) {}
    constexpr content_count& operator=(const content_count&) = default;
    constexpr content_count& operator=(content_count&& other) noexcept {
        n_ = other.n_;
        other.n_ = 0;  // also where they are the same: a vector that is moved to itself is empty
        return *this;
    }
    constexpr ~content_count() = default;

    constexpr operator std::size_t() const noexcept {  // NOLINT(google-explicit-constructor)
        return n_;
    }
    constexpr content_count& operator+=(std::size_t n) noexcept {
        n_ += n;
        return *this;
    }
    constexpr content_count& operator-=(std::size_t n) noexcept {
        n_ -= n;
        return *this;
    }

private:
    std::size_t n_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
