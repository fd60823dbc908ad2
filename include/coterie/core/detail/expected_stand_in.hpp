// SPDX-License-Identifier: BSL-1.0
#pragma once

// `expected`, for a standard library that lacks it. Programs include core/expected.hpp.
// Source of the interface: ISO/IEC 14882:2024, [expected.expected] and [expected.void].

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/unexpected_stand_in.hpp>  // IWYU pragma: keep

#if !COTERIE_HAS_STD_EXPECTED
// <optional> needs std::construct_at and std::addressof too. <memory> would double the cost of a small header.
#include <cstdlib>
#include <initializer_list>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>

// The standard's types lie in a system header, so `return 0;` for an unsigned type draws no warning. These match that.
#ifdef __GNUC__
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wfloat-conversion"
#pragma GCC diagnostic ignored "-Wsign-compare"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#ifndef __clang__
// g++ loses track of which member of the union is active.
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#endif
#endif

namespace coterie::inline COTERIE_DETAIL_ABI {

template <class T, class E>
class expected;

namespace detail {

template <class T>
inline constexpr bool is_expected_type = false;
template <class T, class E>
inline constexpr bool is_expected_type<expected<T, E>> = true;

template <class T, class E>
void take_expected(const expected<T, E>& /*any*/);
template <class T>
concept derived_from_expected = requires(const T& x) { detail::take_expected(x); };

/// What `expected<void, E>` holds on success, so that one class serves all value types.
struct void_value {
    explicit void_value() = default;
    friend constexpr bool operator==(void_value, void_value) = default;
};
template <class T>
using value_slot = std::conditional_t<std::is_void_v<T>, void_value, std::remove_cv_t<T>>;

// The special members choose between these concepts by subsumption, which traits do not have.
template <class T, class E>
concept both_copy = std::is_copy_constructible_v<T> && std::is_copy_constructible_v<E>;
template <class T, class E>
concept both_copy_trivially = both_copy<T, E> && std::is_trivially_copy_constructible_v<T> &&
                              std::is_trivially_copy_constructible_v<E>;
template <class T, class E>
concept both_move = std::is_move_constructible_v<T> && std::is_move_constructible_v<E>;
template <class T, class E>
concept both_move_trivially = both_move<T, E> && std::is_trivially_move_constructible_v<T> &&
                              std::is_trivially_move_constructible_v<E>;
template <class T, class E>
concept both_end_trivially =
    std::is_trivially_destructible_v<T> && std::is_trivially_destructible_v<E>;
template <class T, class E>
concept both_move_safely =
    std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_constructible_v<E>;
template <class T, class E>
concept one_moves_safely =
    std::is_nothrow_move_constructible_v<T> || std::is_nothrow_move_constructible_v<E>;
template <class T, class E>
concept both_swap =
    both_move<T, E> && one_moves_safely<T, E> && std::is_swappable_v<T> && std::is_swappable_v<E>;
template <class T, class E>
concept both_swap_safely =
    both_move_safely<T, E> && std::is_nothrow_swappable_v<T> && std::is_nothrow_swappable_v<E>;

/// `From` becomes the value of a `Result`. Another `expected` is never taken for a bool, which would lose its error.
template <class From, class Result, class T, class Plain = std::remove_cvref_t<From>>
concept value_for =
    !std::is_void_v<T> && !std::is_same_v<Plain, Result> && !is_unexpected_type<Plain> &&
    !std::is_same_v<Plain, std::in_place_t> && !std::is_same_v<Plain, unexpect_t> &&
    !(std::is_same_v<std::remove_cv_t<T>, bool> && is_expected_type<Plain>) &&
    std::is_constructible_v<T, From>;

template <class Part, class Whole>
concept holds_whole =
    std::is_constructible_v<Part, Whole> || std::is_constructible_v<Part, Whole&> ||
    std::is_constructible_v<Part, const Whole> || std::is_constructible_v<Part, const Whole&>;

/// `Other`, an `expected` that gives a `U` or a `G`, converts part by part. It does not if a part can hold all of it.
template <class Other, class U, class G, class T, class E>
concept converts_by_parts =
    !std::is_same_v<Other, expected<T, E>> &&
    std::is_void_v<T> == std::is_void_v<typename Other::value_type> &&
    std::is_constructible_v<value_slot<T>, U> && std::is_constructible_v<E, G> &&
    (std::is_same_v<std::remove_cv_t<T>, bool> || !holds_whole<T, Other>) && !holds_whole<E, Other>;

/// Holds what was moved out of a union's member, and puts it back there unless `place` is reset.
template <class Member>
struct member_backup {
    Member saved;
    Member* place;
    constexpr ~member_backup() {
        if (place != nullptr) std::construct_at(place, std::move(saved));
    }
};

/// Ends the life of one member of a union, and begins that of another. After an exception the old one is intact.
template <class New, class Old, class From>
constexpr void switch_member(New& fresh, Old& old, From&& from) {
    if constexpr (std::is_nothrow_constructible_v<New, From>) {
        old.~Old();
        std::construct_at(std::addressof(fresh), std::forward<From>(from));
    } else if constexpr (std::is_nothrow_move_constructible_v<New>) {
        New made(std::forward<From>(from));
        detail::switch_member(fresh, old, std::move(made));
    } else {
        member_backup<Old> undo{std::move(old), std::addressof(old)};
        old.~Old();
        std::construct_at(std::addressof(fresh), std::forward<From>(from));
        undo.place = nullptr;
    }
}

/// Swaps two unions whose active members differ. Only the move of a `Risky` may throw, and both are intact then.
template <class Safe, class Risky>
constexpr void trade_members(Safe& safe, Safe& safe_to, Risky& risky, Risky& risky_to) {
    member_backup<Safe> undo{std::move(safe), std::addressof(safe)};
    std::destroy_at(std::addressof(safe));
    std::construct_at(std::addressof(risky_to), std::move(risky));
    std::destroy_at(std::addressof(risky));
    undo.place = std::addressof(safe_to);
}

/// These choose the constructors that take a member from a call, so that its type need not be movable.
struct value_from_call {};
struct error_from_call {};

}  // namespace detail

template <class T, class E>
class expected {
    using slot = detail::value_slot<T>;
    // These are void if T is.
    using lvalue = std::add_lvalue_reference_t<T>;
    using rvalue = std::add_rvalue_reference_t<T>;
    using const_lvalue = std::remove_const_t<std::add_lvalue_reference_t<const T>>;
    using const_rvalue = std::remove_const_t<std::add_rvalue_reference_t<const T>>;

public:
    using value_type = T;
    using error_type = E;
    using unexpected_type = unexpected<E>;
    template <class U>
    using rebind = expected<U, E>;

    // NOLINTBEGIN(google-explicit-constructor): the standard says which ones convert implicitly
    constexpr expected() noexcept(std::is_nothrow_default_constructible_v<slot>)
        requires std::is_default_constructible_v<slot>
        : value_(), has_value_(true) {}

    // A result of trivial types is trivial itself, and so is returned in registers.
    expected(const expected&)
        requires detail::both_copy_trivially<slot, E>
    = default;
    expected(expected&&)
        requires detail::both_move_trivially<slot, E>
    = default;
    ~expected()
        requires detail::both_end_trivially<slot, E>
    = default;

    constexpr expected(const expected& other)
        requires detail::both_copy<slot, E>
        : has_value_(other.has_value_) {
        construct_from(other);
    }
    constexpr expected(expected&& other) noexcept(detail::both_move_safely<slot, E>)
        requires detail::both_move<slot, E>
        : has_value_(other.has_value_) {
        construct_from(std::move(other));
    }
    constexpr ~expected() { destroy(); }

    template <class U, class G>
        requires detail::converts_by_parts<expected<U, G>, const detail::value_slot<U>&, const G&,
                                           T, E>
    constexpr explicit(!std::is_convertible_v<const detail::value_slot<U>&, slot> ||
                       !std::is_convertible_v<const G&, E>) expected(const expected<U, G>& other)
        : has_value_(other.has_value_) {
        construct_from(other);
    }
    template <class U, class G>
        requires detail::converts_by_parts<expected<U, G>, detail::value_slot<U>, G, T, E>
    constexpr explicit(!std::is_convertible_v<U, T> || !std::is_convertible_v<G, E>)
        expected(expected<U, G>&& other)
        : has_value_(other.has_value_) {
        construct_from(std::move(other));
    }

    template <detail::value_for<expected, T> From = slot>
    constexpr explicit(!std::is_convertible_v<From, T>) expected(From&& from)
        : value_(std::forward<From>(from)), has_value_(true) {}

    template <class G>
        requires std::is_constructible_v<E, const G&>
    constexpr explicit(!std::is_convertible_v<const G&, E>) expected(const unexpected<G>& failure)
        : error_(failure.error()), has_value_(false) {}
    template <class G>
        requires std::is_constructible_v<E, G>
    constexpr explicit(!std::is_convertible_v<G, E>) expected(unexpected<G>&& failure)
        : error_(std::move(failure).error()), has_value_(false) {}
    // NOLINTEND(google-explicit-constructor)

    template <class... Args>
        requires std::is_constructible_v<slot, Args...>
    constexpr explicit expected(std::in_place_t /*tag*/, Args&&... args)
        : value_(std::forward<Args>(args)...), has_value_(true) {}
    template <class U, class... Args>
        requires std::is_constructible_v<slot, std::initializer_list<U>&, Args...>
    constexpr explicit expected(std::in_place_t /*tag*/, std::initializer_list<U> list,
                                Args&&... args)
        : value_(list, std::forward<Args>(args)...), has_value_(true) {}

    template <class... Args>
        requires std::is_constructible_v<E, Args...>
    constexpr explicit expected(unexpect_t /*tag*/, Args&&... args)
        : error_(std::forward<Args>(args)...), has_value_(false) {}
    template <class U, class... Args>
        requires std::is_constructible_v<E, std::initializer_list<U>&, Args...>
    constexpr explicit expected(unexpect_t /*tag*/, std::initializer_list<U> list, Args&&... args)
        : error_(list, std::forward<Args>(args)...), has_value_(false) {}

    constexpr expected& operator=(const expected& other)
        requires detail::both_copy<slot, E> && detail::one_moves_safely<slot, E> &&
                 (!std::is_const_v<T>) && std::is_copy_assignable_v<slot> &&
                 std::is_copy_assignable_v<E>
    {
        return other.has_value_ ? assign_value(other.value_) : assign_error(other.error_);
    }
    constexpr expected& operator=(expected&& other) noexcept(
        detail::both_move_safely<slot, E> && std::is_nothrow_move_assignable_v<slot> &&
        std::is_nothrow_move_assignable_v<E>)
        requires detail::both_move<slot, E> && detail::one_moves_safely<slot, E> &&
                 (!std::is_const_v<T>) && std::is_move_assignable_v<slot> &&
                 std::is_move_assignable_v<E>
    {
        return other.has_value_ ? assign_value(std::move(other.value_))
                                : assign_error(std::move(other.error_));
    }
    template <detail::value_for<expected, T> From = slot>
        requires std::is_assignable_v<lvalue, From> &&
                 (std::is_nothrow_constructible_v<T, From> || detail::one_moves_safely<slot, E>)
    constexpr expected& operator=(From&& from) {
        return assign_value(std::forward<From>(from));
    }
    template <class G>
        requires std::is_constructible_v<E, G> && std::is_assignable_v<E&, G> &&
                 (std::is_nothrow_constructible_v<E, G> || detail::one_moves_safely<slot, E>)
    constexpr expected& operator=(unexpected<G>&& failure) {
        return assign_error(std::move(failure).error());
    }
    template <class G>
        requires std::is_constructible_v<E, const G&> && std::is_assignable_v<E&, const G&> &&
                 (std::is_nothrow_constructible_v<E, const G&> || detail::one_moves_safely<slot, E>)
    constexpr expected& operator=(const unexpected<G>& failure) {
        return assign_error(failure.error());
    }

    template <class... Args>
        requires std::is_nothrow_constructible_v<slot, Args...>
    constexpr lvalue emplace(Args&&... args) noexcept {
        destroy();
        std::construct_at(std::addressof(value_), std::forward<Args>(args)...);
        has_value_ = true;
        return **this;
    }
    template <class U, class... Args>
        requires std::is_nothrow_constructible_v<slot, std::initializer_list<U>&, Args...>
    constexpr lvalue emplace(std::initializer_list<U> list, Args&&... args) noexcept {
        destroy();
        std::construct_at(std::addressof(value_), list, std::forward<Args>(args)...);
        has_value_ = true;
        return value_;
    }

    // NOLINTNEXTLINE(bugprone-exception-escape): it throws only where the move of a member does
    constexpr void swap(expected& other) noexcept(detail::both_swap_safely<slot, E>)
        requires(!std::is_const_v<T>) && detail::both_swap<slot, E>
    {
        using std::swap;
        expected& good = has_value_ ? *this : other;
        expected& bad = has_value_ ? other : *this;
        if (bad.has_value_) {
            swap(value_, other.value_);
        } else if (!good.has_value_) {
            swap(error_, other.error_);
        } else if constexpr (std::is_nothrow_move_constructible_v<E>) {
            detail::trade_members(bad.error_, good.error_, good.value_, bad.value_);
        } else {
            detail::trade_members(good.value_, bad.value_, bad.error_, good.error_);
        }
        swap(has_value_, other.has_value_);
    }
    friend constexpr void swap(expected& a, expected& b) noexcept(detail::both_swap_safely<slot, E>)
        requires(!std::is_const_v<T>) && detail::both_swap<slot, E>
    {
        a.swap(b);
    }

    [[nodiscard]] constexpr bool has_value() const noexcept { return has_value_; }
    constexpr explicit operator bool() const noexcept { return has_value_; }

    constexpr T* operator->() noexcept
        requires(!std::is_void_v<T>)
    {
        return std::addressof(**this);
    }
    constexpr const T* operator->() const noexcept
        requires(!std::is_void_v<T>)
    {
        return std::addressof(**this);
    }

    constexpr lvalue operator*() & noexcept {
        abort_unless(has_value_);
        return static_cast<lvalue>(value_);
    }
    constexpr const_lvalue operator*() const& noexcept {
        abort_unless(has_value_);
        return static_cast<const_lvalue>(value_);
    }
    constexpr rvalue operator*() && noexcept {
        abort_unless(has_value_);
        return static_cast<rvalue>(value_);
    }
    constexpr const_rvalue operator*() const&& noexcept {
        abort_unless(has_value_);
        return static_cast<const_rvalue>(value_);
    }

    // NOLINTBEGIN(modernize-use-nodiscard): a program may call these only for their exception
    constexpr lvalue value() & {
        if (!has_value_) detail::throw_bad_access(std::as_const(error_));
        return static_cast<lvalue>(value_);
    }
    constexpr const_lvalue value() const& {
        if (!has_value_) detail::throw_bad_access(error_);
        return static_cast<const_lvalue>(value_);
    }
    constexpr rvalue value() && {
        if (!has_value_) detail::throw_bad_access(std::move(error_));
        return static_cast<rvalue>(value_);
    }
    constexpr const_rvalue value() const&& { return static_cast<const_rvalue>(value()); }
    // NOLINTEND(modernize-use-nodiscard)

    [[nodiscard]] constexpr E& error() & noexcept {
        abort_unless(!has_value_);
        return error_;
    }
    [[nodiscard]] constexpr const E& error() const& noexcept {
        abort_unless(!has_value_);
        return error_;
    }
    [[nodiscard]] constexpr E&& error() && noexcept {
        abort_unless(!has_value_);
        return std::move(error_);
    }
    [[nodiscard]] constexpr const E&& error() const&& noexcept {
        abort_unless(!has_value_);
        return std::move(error_);
    }

    template <class U = slot>
        requires(!std::is_void_v<T>)
    [[nodiscard]] constexpr slot value_or(U&& other) const& {
        return has_value_ ? value_ : static_cast<slot>(std::forward<U>(other));
    }
    template <class U = slot>
        requires(!std::is_void_v<T>)
    [[nodiscard]] constexpr slot value_or(U&& other) && {
        return has_value_ ? std::move(value_) : static_cast<slot>(std::forward<U>(other));
    }
    template <class G = E>
    [[nodiscard]] constexpr E error_or(G&& other) const& {
        return has_value_ ? static_cast<E>(std::forward<G>(other)) : error_;
    }
    template <class G = E>
    [[nodiscard]] constexpr E error_or(G&& other) && {
        return has_value_ ? static_cast<E>(std::forward<G>(other)) : std::move(error_);
    }

    template <class F>
    constexpr auto and_then(F&& f) & {
        return and_then_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto and_then(F&& f) const& {
        return and_then_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto and_then(F&& f) && {
        return and_then_of(std::move(*this), std::forward<F>(f));
    }
    template <class F>
    constexpr auto and_then(F&& f) const&& {
        return and_then_of(std::move(*this), std::forward<F>(f));
    }

    template <class F>
    constexpr auto or_else(F&& f) & {
        return or_else_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto or_else(F&& f) const& {
        return or_else_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto or_else(F&& f) && {
        return or_else_of(std::move(*this), std::forward<F>(f));
    }
    template <class F>
    constexpr auto or_else(F&& f) const&& {
        return or_else_of(std::move(*this), std::forward<F>(f));
    }

    template <class F>
    constexpr auto transform(F&& f) & {
        return transform_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform(F&& f) const& {
        return transform_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform(F&& f) && {
        return transform_of(std::move(*this), std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform(F&& f) const&& {
        return transform_of(std::move(*this), std::forward<F>(f));
    }

    template <class F>
    constexpr auto transform_error(F&& f) & {
        return transform_error_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform_error(F&& f) const& {
        return transform_error_of(*this, std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform_error(F&& f) && {
        return transform_error_of(std::move(*this), std::forward<F>(f));
    }
    template <class F>
    constexpr auto transform_error(F&& f) const&& {
        return transform_error_of(std::move(*this), std::forward<F>(f));
    }

    template <class U, class G>
        requires(std::is_void_v<T> == std::is_void_v<U>)
    constexpr bool operator==(const expected<U, G>& other) const {
        if (has_value_ != other.has_value_) return false;
        return has_value_ ? value_ == other.value_ : error_ == other.error_;
    }
    template <class U>
        requires(!std::is_void_v<T> && !detail::derived_from_expected<U>)
    constexpr bool operator==(const U& other) const {
        return has_value_ && value_ == other;
    }
    template <class G>
    constexpr bool operator==(const unexpected<G>& failure) const {
        return !has_value_ && error_ == failure.error();
    }

private:
    template <class, class>
    friend class expected;

    template <class Make>
    constexpr expected(detail::value_from_call /*tag*/, Make make)
        : value_(make()), has_value_(true) {}
    template <class Make>
    constexpr expected(detail::error_from_call /*tag*/, Make make)
        : error_(make()), has_value_(false) {}

    // Reading the inactive member is undefined. A hardened standard library ends the program there too.
    static constexpr void abort_unless(bool is_active) noexcept {
        if (!is_active) std::abort();
    }
    template <class Other>
    constexpr void construct_from(Other&& other) {
        if (has_value_)
            std::construct_at(std::addressof(value_), std::forward<Other>(other).value_);
        else
            std::construct_at(std::addressof(error_), std::forward<Other>(other).error_);
    }
    constexpr void destroy() noexcept {
        if (has_value_)
            value_.~slot();
        else
            error_.~E();
    }
    template <class From>
    constexpr expected& assign_value(From&& from) {
        if (has_value_)
            value_ = std::forward<From>(from);
        else
            detail::switch_member(value_, error_, std::forward<From>(from));
        has_value_ = true;
        return *this;
    }
    template <class From>
    constexpr expected& assign_error(From&& from) {
        if (has_value_)
            detail::switch_member(error_, value_, std::forward<From>(from));
        else
            error_ = std::forward<From>(from);
        has_value_ = false;
        return *this;
    }

    // std::apply calls pointers to members too, and spares the cost of <functional>.
    template <class Self, class F>
    static constexpr decltype(auto) call_with_value(Self&& self, F&& f) {
        if constexpr (std::is_void_v<T>)
            return std::forward<F>(f)();
        else
            return std::apply(std::forward<F>(f), std::forward_as_tuple(*std::forward<Self>(self)));
    }
    template <class Self, class F>
    static constexpr decltype(auto) call_with_error(Self&& self, F&& f) {
        return std::apply(std::forward<F>(f),
                          std::forward_as_tuple(std::forward<Self>(self).error_));
    }
    template <class Self, class F>
    using after_value =
        std::remove_cvref_t<decltype(call_with_value(std::declval<Self>(), std::declval<F>()))>;
    template <class Self, class F>
    using after_error =
        std::remove_cvref_t<decltype(call_with_error(std::declval<Self>(), std::declval<F>()))>;

    template <class Self, class F>
    static constexpr auto and_then_of(Self&& self, F&& f) {
        static_assert(std::is_same_v<typename after_value<Self, F>::error_type, E>,
                      "the function of and_then must return an expected with the same error type");
        if (self.has_value_) return call_with_value(std::forward<Self>(self), std::forward<F>(f));
        return after_value<Self, F>(unexpect, std::forward<Self>(self).error_);
    }
    template <class Self, class F>
    static constexpr auto or_else_of(Self&& self, F&& f) {
        static_assert(std::is_same_v<typename after_error<Self, F>::value_type, T>,
                      "the function of or_else must return an expected with the same value type");
        if (!self.has_value_) return call_with_error(std::forward<Self>(self), std::forward<F>(f));
        return after_error<Self, F>(std::in_place, std::forward<Self>(self).value_);
    }
    template <class Self, class F>
    static constexpr auto transform_of(Self&& self, F&& f) {
        using result = expected<after_value<Self, F>, E>;
        if (!self.has_value_) return result(unexpect, std::forward<Self>(self).error_);
        if constexpr (std::is_void_v<after_value<Self, F>>) {
            call_with_value(std::forward<Self>(self), std::forward<F>(f));
            return result();
        } else {
            return result(detail::value_from_call{}, [&] {
                return call_with_value(std::forward<Self>(self), std::forward<F>(f));
            });
        }
    }
    template <class Self, class F>
    static constexpr auto transform_error_of(Self&& self, F&& f) {
        using result = expected<T, after_error<Self, F>>;
        if (self.has_value_) return result(std::in_place, std::forward<Self>(self).value_);
        return result(detail::error_from_call{}, [&] {
            return call_with_error(std::forward<Self>(self), std::forward<F>(f));
        });
    }

    union {
        slot value_;
        E error_;
    };
    bool has_value_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI

#ifdef __GNUC__
#pragma GCC diagnostic pop
#endif
#endif
