// SPDX-License-Identifier: BSL-1.0
#pragma once

// The result of or_map::find. The `->` of a std::optional yields an lvalue even on a temporary, so a CRDT
// cannot tell `map.find(key)->increment(me)` from the update of a named copy. This optional can, and warns.
// A read gets no warning, because `*map.find(key)->value()` is correct.

#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>

#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/deprecated.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

#define COTERIE_DETAIL_LOST    \
    COTERIE_DETAIL_DEPRECATED( \
        "this changes only a temporary copy: call or_map::update, or name the copy")

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// One of the library's CRDTs. A class that only inherits from one is no delta_lattice.
template <class Value>
concept library_crdt =
    requires { requires is_library_template(Value::type_on_wire); } && delta_lattice<Value>;

template <class Value>
class temporary;

/// Hides the updates of a CRDT, which are lost on a temporary. Only those that are called have to exist.
template <template <class...> class Crdt, class... Arguments>
class temporary<Crdt<Arguments...>> : public Crdt<Arguments...> {
    using base = Crdt<Arguments...>;

    // A forwarding template would refuse braces. Each CRDT has the types that it uses in these places.
    static constexpr std::size_t count = sizeof...(Arguments);
    template <std::size_t Index>
    using argument = const std::tuple_element_t<Index % count, std::tuple<Arguments...>>&;
    using element = argument<0>;
    using mapped = argument<1>;
    using time = argument<count - 2>;
    using replica = argument<count - 1>;
    static constexpr bool is_map = base::type_on_wire == wire_type::or_map;

public:
    explicit temporary(base&& copy) noexcept : base(std::move(copy)) {}
    temporary* operator->() noexcept { return this; }

    // clang-format off
    COTERIE_DETAIL_LOST auto increment(replica r, amount n = 1) { return base::increment(r, n); }
    COTERIE_DETAIL_LOST auto decrement(replica r, amount n = 1) { return base::decrement(r, n); }
    COTERIE_DETAIL_LOST auto increment(replica r, element x, amount n = 1) requires is_map { return base::increment(r, x, n); }
    COTERIE_DETAIL_LOST auto decrement(replica r, element x, amount n = 1) requires is_map { return base::decrement(r, x, n); }
    COTERIE_DETAIL_LOST auto transfer(replica r, replica to, amount n) { return base::transfer(r, to, n); }
    COTERIE_DETAIL_LOST auto enable(replica r) { return base::enable(r); }
    COTERIE_DETAIL_LOST auto disable(replica r) { return base::disable(r); }
    COTERIE_DETAIL_LOST auto clear(replica r) { return base::clear(r); }
    COTERIE_DETAIL_LOST auto add(element x) { return base::add(x); }
    COTERIE_DETAIL_LOST auto add(replica r, element x) { return base::add(r, x); }
    COTERIE_DETAIL_LOST auto remove(element x) { return base::remove(x); }
    COTERIE_DETAIL_LOST auto remove(replica r, element x) { return base::remove(r, x); }
    COTERIE_DETAIL_LOST auto remove(replica r, time t, element x) { return base::remove(r, t, x); }
    COTERIE_DETAIL_LOST auto assign(element x) { return base::assign(x); }
    COTERIE_DETAIL_LOST auto assign(replica r, element x) { return base::assign(r, x); }
    COTERIE_DETAIL_LOST auto assign(replica r, time t, element x) { return base::assign(r, t, x); }
    COTERIE_DETAIL_LOST auto assign(replica r, time t, element x, mapped v) { return base::assign(r, t, x, v); }
    COTERIE_DETAIL_LOST auto update(replica r, element x, auto&& f) { return base::update(r, x, f); }
    COTERIE_DETAIL_LOST void merge(const base& other, const auto&... retired) { base::merge(other, retired...); }
    template <class Set = base>
    COTERIE_DETAIL_LOST auto remove_observed(const typename Set::context_type& x) { return base::remove_observed(x); }
    template <class Set = base>
    COTERIE_DETAIL_LOST auto forget_removes(const causality::version_vector<typename Set::replica_type>& stable) {
        return base::forget_removes(stable);
    }

    [[nodiscard]] decltype(auto) context() { return static_cast<base&&>(*this).context(); }
    // clang-format on
};

#undef COTERIE_DETAIL_LOST

/// A std::optional that gives out no reference while it is a temporary.
template <class Value>
class found_value : public std::optional<Value> {
    using base = std::optional<Value>;

public:
    using base::base;
    using base::operator*;
    using base::value;

    found_value() = default;
    // NOLINTNEXTLINE(google-explicit-constructor): a std::optional can be assigned to it
    found_value(base other) noexcept : base(std::move(other)) {}

    Value* operator->() & noexcept { return base::operator->(); }
    const Value* operator->() const& noexcept { return base::operator->(); }
    temporary<Value> operator->() && noexcept { return temporary<Value>(std::move(**this)); }
    /// A loop over `*map.find(key)` keeps this result alive.
    Value operator*() && noexcept { return std::move(**this); }
    Value value() && { return std::move(base::value()); }
};

// The standard's operators would take a derived optional for a value, and find two empty ones unequal.
// clang-format off
#define COTERIE_DETAIL_COMPARE(Left, Right) \
    template <class V> bool operator==(const Left<V>& a, const Right<V>& b) { return a && b ? *a == *b : !a && !b; } \
    template <class V> bool operator!=(const Left<V>& a, const Right<V>& b) { return !(a == b); } \
    template <class V> bool operator<=(const Left<V>& a, const Right<V>& b) { return !a || (b && *a <= *b); }
// clang-format on
COTERIE_DETAIL_COMPARE(found_value, found_value)
COTERIE_DETAIL_COMPARE(found_value, std::optional)
COTERIE_DETAIL_COMPARE(std::optional, found_value)
#undef COTERIE_DETAIL_COMPARE

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// Encodes it as a std::optional.
template <coterie::encodable Value>
struct coterie::codec<coterie::crdt::detail::found_value<Value>> : codec<std::optional<Value>> {
    static expected<crdt::detail::found_value<Value>, decode_error> decode(reader& r) {
        return r.result(crdt::detail::found_value<Value>(r.value<std::optional<Value>>()));
    }
};
