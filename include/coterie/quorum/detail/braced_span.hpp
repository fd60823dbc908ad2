// SPDX-License-Identifier: BSL-1.0
#pragma once

// A parameter for a list of values, which may also be written in braces. A std::span takes no braces.

#include <initializer_list>
#include <span>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail {

/// Only for parameters, because a list in braces ends with the call.
template <class T>
class braced_span : public std::span<const T> {
public:
    using std::span<const T>::span;

    // NOLINTNEXTLINE(google-explicit-constructor): to be a parameter
    constexpr braced_span(std::span<const T> values) noexcept : std::span<const T>(values) {}
    constexpr braced_span(std::initializer_list<T> values) noexcept
        : std::span<const T>(values.begin(), values.size()) {}
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::quorum::detail
