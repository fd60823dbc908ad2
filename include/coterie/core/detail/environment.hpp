// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lets generators, clocks and retry functions accept a test_environment without including its header.

#include <concepts>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A test_environment, or its wall clock.
template <class T>
concept shares_time_with_copies = T::shares_time_with_copies;

template <class T>
concept environment = shares_time_with_copies<T> && requires { typename T::wall_clock_type; };

/// An environment whose wall clock has the type `Clock`.
template <class T, class Clock>
concept environment_with = environment<T> && std::same_as<typename T::wall_clock_type, Clock>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
