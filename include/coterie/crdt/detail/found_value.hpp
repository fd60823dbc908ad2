// SPDX-License-Identifier: BSL-1.0
#pragma once

// The result of or_map::find. The `->` of a std::optional yields an lvalue even on a temporary, so a CRDT
// cannot tell `map.find(key)->increment(me)` from the update of a named copy. This optional can, and refuses it.
// A read compiles, because `*map.find(key)->value()` is correct.

#include <optional>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// One of the library's CRDTs. A class that only inherits from one is no delta_lattice.
template <class Value>
concept library_crdt =
    requires { requires is_library_template(Value::type_on_wire); } && delta_lattice<Value>;

/// It cannot be called. The compiler prints this name.
struct changes_only_a_temporary_copy_so_call_or_map_update {};

/// Hides the updates of a CRDT, which would be lost on a temporary.
template <class Value>
class temporary : public Value {
    using lost = changes_only_a_temporary_copy_so_call_or_map_update;

public:
    explicit temporary(Value&& copy) noexcept : Value(std::move(copy)) {}
    temporary* operator->() noexcept { return this; }

    static constexpr lost add{}, assign{}, clear{}, decrement{}, disable{}, enable{},
        forget_removes{}, increment{}, merge{}, remove{}, remove_observed{}, transfer{}, update{};

    [[nodiscard]] decltype(auto) context() { return static_cast<Value&&>(*this).context(); }
};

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
    [[nodiscard]] static expected<crdt::detail::found_value<Value>, decode_error> decode(
        reader& r) {
        return r.result(crdt::detail::found_value<Value>(r.value<std::optional<Value>>()));
    }
};
