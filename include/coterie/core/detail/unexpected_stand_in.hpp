// SPDX-License-Identifier: BSL-1.0
#pragma once

// The types that carry an error into and out of `expected`, for a standard library that lacks them. Programs include
// core/expected.hpp. Source of the interface: ISO/IEC 14882:2024, [expected.unexpected] and [expected.bad].

#include <coterie/core/detail/platform.hpp>

#if !COTERIE_HAS_STD_EXPECTED
#include <cstdlib>
#include <exception>
#include <initializer_list>
#include <type_traits>
#include <utility>

// The standard's types lie in a system header, so `return 0;` for an unsigned type draws no warning. These match that.
#ifdef __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wfloat-conversion"
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#endif

namespace coterie::inline COTERIE_DETAIL_ABI {

struct unexpect_t {
    explicit unexpect_t() = default;
};
inline constexpr unexpect_t unexpect{};

template <class E>
class unexpected {
public:
    template <class From = E>
        requires(!std::is_same_v<std::remove_cvref_t<From>, unexpected> &&
                 !std::is_same_v<std::remove_cvref_t<From>, std::in_place_t> &&
                 std::is_constructible_v<E, From>)
    constexpr explicit unexpected(From&& from) : error_(std::forward<From>(from)) {}

    template <class... Args>
        requires std::is_constructible_v<E, Args...>
    constexpr explicit unexpected(std::in_place_t /*tag*/, Args&&... args)
        : error_(std::forward<Args>(args)...) {}

    template <class U, class... Args>
        requires std::is_constructible_v<E, std::initializer_list<U>&, Args...>
    constexpr explicit unexpected(std::in_place_t /*tag*/, std::initializer_list<U> list,
                                  Args&&... args)
        : error_(list, std::forward<Args>(args)...) {}

    [[nodiscard]] constexpr E& error() & noexcept { return error_; }
    [[nodiscard]] constexpr const E& error() const& noexcept { return error_; }
    [[nodiscard]] constexpr E&& error() && noexcept { return std::move(error_); }
    [[nodiscard]] constexpr const E&& error() const&& noexcept { return std::move(error_); }

    constexpr void swap(unexpected& other) noexcept(std::is_nothrow_swappable_v<E>) {
        using std::swap;
        swap(error_, other.error_);
    }
    friend constexpr void swap(unexpected& a,
                               unexpected& b) noexcept(std::is_nothrow_swappable_v<E>)
        requires std::is_swappable_v<E>
    {
        a.swap(b);
    }

    template <class G>
    friend constexpr bool operator==(const unexpected& a, const unexpected<G>& b) {
        return a.error() == b.error();
    }

private:
    E error_;
};

template <class E>
unexpected(E) -> unexpected<E>;

template <class E>
class bad_expected_access;

template <>
class bad_expected_access<void> : public std::exception {
public:
    [[nodiscard]] const char* what() const noexcept override {
        return "value() of a coterie::expected that holds an error";
    }

protected:
    bad_expected_access() = default;
};

template <class E>
class bad_expected_access : public bad_expected_access<void> {
public:
    // NOLINTNEXTLINE(performance-unnecessary-value-param): the standard gives this signature
    explicit bad_expected_access(E cause) : error_(std::move(cause)) {}

    [[nodiscard]] E& error() & noexcept { return error_; }
    [[nodiscard]] const E& error() const& noexcept { return error_; }
    [[nodiscard]] E&& error() && noexcept { return std::move(error_); }
    [[nodiscard]] const E&& error() const&& noexcept { return std::move(error_); }

private:
    E error_;
};

namespace detail {

template <class T>
inline constexpr bool is_unexpected_type = false;
template <class E>
inline constexpr bool is_unexpected_type<unexpected<E>> = true;

/// Without exceptions it aborts, as the standard libraries do.
template <class E>
[[noreturn]] void throw_bad_access([[maybe_unused]] E&& error) {
#ifdef __cpp_exceptions
    throw bad_expected_access<std::remove_cvref_t<E>>(std::forward<E>(error));
#else
    std::abort();
#endif
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI

#ifdef __GNUC__
#pragma GCC diagnostic pop
#endif
#endif
