// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds types that are only partially ordered. Replicas that sort or break ties by such a type diverge. The library's
// clocks have no `<`, but a user's type may have a partial one, and std::totally_ordered checks the syntax alone.
//
// `<=>` gives std::partial_ordering both for a set that is ordered by inclusion and for a struct of doubles, and the
// struct is a sound value. So the parts of such a type decide: the members of an aggregate, or the arguments of a
// template. A class can also say which it is, by `static constexpr bool is_totally_ordered`.

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// What is known of the order of a type. A type has the last kind that one of its parts has.
enum class order_kind : std::uint8_t {
    total,
    total_but_for_nan,
    unknown,
    partial
};

/// Returns the kind of order of T. `Outer` are the types that contain it, so that a recursive type ends the search.
template <class T, class... Outer>
constexpr order_kind order_kind_of();

template <class T>
concept has_partial_ordering = requires(const T& x) {
    { x <=> x } -> std::same_as<std::partial_ordering>;
};

/// Initializes any member of an aggregate.
struct any_member {
    template <class Member>
    operator Member() const {  // NOLINT(google-explicit-constructor)
        std::abort();
    }
};

/// Initializes a member whose kind is at most `Most`. Other conversions are deleted, which prevents brace elision.
template <order_kind Most, class... Outer>
struct member_up_to {
    template <class Member>
    operator Member() const {  // NOLINT(google-explicit-constructor)
        std::abort();
    }
    template <class Member>
        requires(order_kind_of<Member, Outer...>() > Most)
    operator Member() const = delete;  // NOLINT(google-explicit-constructor)
};

template <class T, class Member, std::size_t... I>
constexpr bool is_made_of(std::index_sequence<I...> /*members*/) {
    return requires { T{(void(I), Member())...}; };
}

inline constexpr std::size_t most_members = 64;

/// Returns the number of members of an aggregate, or most_members if they cannot be counted.
template <class T, std::size_t N = 1>
constexpr std::size_t member_count() {
    if constexpr (N == most_members ||
                  (is_made_of<T, any_member>(std::make_index_sequence<N>()) &&
                   !is_made_of<T, any_member>(std::make_index_sequence<N + 1>()))) {
        return N;
    } else {
        return member_count<T, N + 1>();
    }
}

template <class T, class... Outer>
constexpr order_kind kind_of_members() {
    using enum order_kind;
    constexpr auto all = std::make_index_sequence<member_count<T>()>();
    if (!is_made_of<T, any_member>(all)) return unknown;
    if (!is_made_of<T, member_up_to<unknown, T, Outer...>>(all)) return partial;
    if (!is_made_of<T, member_up_to<total_but_for_nan, T, Outer...>>(all)) return unknown;
    if (!is_made_of<T, member_up_to<total, T, Outer...>>(all)) return total_but_for_nan;
    // No member explains the std::partial_ordering, so the type defines a partial order of its own.
    return all.size() < most_members ? partial : unknown;
}

template <class T, class... Outer>
inline constexpr order_kind kind_of_arguments = order_kind::total;
template <template <class...> class Template, class... Arguments, class... Outer>
inline constexpr order_kind kind_of_arguments<Template<Arguments...>, Outer...> = [] {
    order_kind last = order_kind::total;
    ((last = last < order_kind_of<Arguments, Outer...>() ? order_kind_of<Arguments, Outer...>()
                                                         : last),
     ...);
    return last;
}();

template <class T, class... Outer>
constexpr order_kind order_kind_of() {
    using enum order_kind;
    if constexpr (!has_partial_ordering<T> || (std::same_as<T, Outer> || ...)) {
        return total;
    } else if constexpr (std::floating_point<T>) {
        return total_but_for_nan;
    } else if constexpr (requires { T::is_totally_ordered; }) {
        return T::is_totally_ordered ? total_but_for_nan : partial;
    } else if constexpr (std::is_aggregate_v<T>) {
        return kind_of_members<T, Outer...>();
    } else if constexpr (kind_of_arguments<std::remove_cv_t<T>, Outer...> != total) {
        return kind_of_arguments<std::remove_cv_t<T>, Outer...>;
    } else {
        // A type with unique object representations has no floating-point member.
        return std::has_unique_object_representations_v<T> ? partial : unknown;
    }
}

template <class T>
[[deprecated(
    "this type may be only partially ordered: its <=> gives std::partial_ordering, and replicas "
    "diverge on unordered values. If floating-point members are the only cause, add `static "
    "constexpr bool is_totally_ordered = true;` to the class")]]
constexpr void warn_of_unknown_order() {}

template <class T>
concept may_be_totally_ordered =
    std::totally_ordered<T> && order_kind_of<T>() != order_kind::partial;

/// Refuses an element, key or value without a total order: `static_assert(detail::check_order<T>());`.
///
/// A class that hides its members gets a warning only, because it may be a sound wrapper of a double.
template <class T>
constexpr bool check_order() {
    static_assert(may_be_totally_ordered<T>,
                  "the elements, keys and values of this CRDT must be totally ordered, but this "
                  "type has no order, or only a partial one as a vector_clock has: "
                  "replicas would diverge. Use a type whose <=> gives std::strong_ordering");
    if constexpr (order_kind_of<T>() == order_kind::unknown) warn_of_unknown_order<T>();
    return true;
}

/// An order would not cure such a key, so it gets only the message of check_key.
template <class T>
concept unordered_protobuf = !std::totally_ordered<T> && coterie::detail::holds_protobuf<T>;

/// Refuses what cannot be the key or the element of a sorted CRDT.
template <class T>
constexpr bool check_sorted_key() {
    if constexpr (!unordered_protobuf<T>) check_order<T>();
    return coterie::detail::check_key<T>();
}

/// Refuses a timestamp without a total order, as check_order does, with advice of its own.
template <class Timestamp>
constexpr bool check_time_order() {
    static_assert(may_be_totally_ordered<Timestamp>,
                  "a timestamp must be totally ordered, but this type has no order, or only a "
                  "partial one as a vector_clock has: replicas would diverge. Use a "
                  "hybrid_timestamp or a lamport_timestamp, or "
                  "keep concurrent values in an mv_register");
    if constexpr (order_kind_of<Timestamp>() == order_kind::unknown)
        warn_of_unknown_order<Timestamp>();
    return true;
}

/// Returns whether the value `a` loses against `b` when timestamps and replicas are equal. Any total order will do
/// for that, so values with a partial order, or with none, are compared by their encodings.
template <class T>
constexpr bool loses_tie(const T& a, const T& b) {
    if constexpr (requires { requires order_kind_of<T>() == order_kind::partial&& encodable<T>; }) {
        if (std::is_constant_evaluated()) return coterie::encode(a) < coterie::encode(b);
        return coterie::detail::encoding<T>::compare(a, b) < 0;
    } else {
        if constexpr (std::totally_ordered<T>) static_assert(check_order<T>());
        return coterie::detail::is_less_value(a, b);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
