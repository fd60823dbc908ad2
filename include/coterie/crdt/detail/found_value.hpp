// SPDX-License-Identifier: BSL-1.0
#pragma once

// The result of or_map::find. A change of a temporary copy would be lost, as in `map.find(key)->increment(me)`, so a
// temporary gives only const access. A named copy can be changed.

#include <optional>
#include <utility>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// A std::optional whose value is const while it is a temporary.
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

    // NOLINTBEGIN(readability-const-return-type): that refuses a change
    /// A loop over `*map.find(key)` keeps this result alive.
    const Value operator*() && noexcept { return std::move(**this); }
    const Value value() && { return std::move(base::value()); }
    template <class Fallback = Value>
    const Value value_or(Fallback&& fallback) const {
        return base::value_or(std::forward<Fallback>(fallback));
    }
    // NOLINTEND(readability-const-return-type)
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
