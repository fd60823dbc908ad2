// SPDX-License-Identifier: BSL-1.0
#pragma once

// Registers that keep the largest or the smallest value that was ever assigned: a high score, a version that only
// rises, the earliest deadline.
//
//   crdt::max_register<int> best;
//   auto delta = best.assign(17);
//   const int score = best.value_or(0);
//
// Guarantees: the largest (smallest) assignment is never lost. Loses: all others. A value with a NaN loses against
// every value without one.

#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/boxed.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/assigns_whole.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

/// What both registers are: the largest value where `IsMax`, the smallest otherwise. No value is worse than any.
template <class Derived, class T, bool IsMax>
class extreme_register {
    static_assert(check_order<T>());

public:
    /// Assigns a value, if it is better. Returns: the delta.
    Derived assign(T v) {
        Derived delta;
        delta.best_ = best_type(std::in_place, std::move(v));
        merge(delta);
        return delta;
    }

    /// Returns a copy of the best value, or `fallback` before the first assignment.
    [[nodiscard]] T value_or(T fallback) const {
        if (best_.has_value()) return *best_;
        return fallback;
    }
    /// A register may have no value.
    // clang-format off: compilers quote this line in their error
    const T* value() const = delete;  // Call value_or(fallback), or get_if() for a pointer.
    // clang-format on

    /// Returns whether there was an assignment.
    [[nodiscard]] bool has_value() const noexcept { return best_.has_value(); }

    /// Returns a pointer to the best value, or null before the first assignment. It is valid until the register changes
    /// or ends.
    [[nodiscard]] const T* get_if() const& noexcept { return has_value() ? &*best_ : nullptr; }
    /// A pointer into a temporary would dangle.
    // clang-format off: compilers quote this line in their error
    const T* get_if() const&& = delete;  // Call value_or(fallback), or give the register a name.
    // clang-format on

    /// The least upper bound: the better of the two.
    void merge(const Derived& other) {
        if (other <= static_cast<const Derived&>(*this)) return;
        if constexpr (assigns_whole<T>)
            best_ = other.best_;
        else
            best_ = decltype(best_)(other.best_);
    }

    /// The smallest state that brings `other` up to date with this one: this, or nothing.
    [[nodiscard]] Derived delta_since(const Derived& other) const {
        const auto& self = static_cast<const Derived&>(*this);
        return self <= other ? Derived() : self;
    }

    /// Whether the value of `b` is at least as good.
    friend bool operator<=(const Derived& a, const Derived& b) {
        if (!a.best_.has_value() || !b.best_.has_value()) return !a.best_.has_value();
        return !is_worse(*b.best_, *a.best_);
    }
    friend bool operator==(const Derived& a, const Derived& b) {
        if (!a.best_.has_value() || !b.best_.has_value())
            return a.best_.has_value() == b.best_.has_value();
        return coterie::detail::is_same_value(*a.best_, *b.best_);
    }

private:
    friend struct codec<Derived>;

    using element = T;
    using best_type = coterie::detail::held_or_none<T>;

    static bool is_worse(const T& a, const T& b) {
        // A NaN comes first in the order, and it is the worst value of both registers.
        if (IsMax || coterie::detail::has_nan(a) || coterie::detail::has_nan(b))
            return coterie::detail::is_less_value(a, b);
        return b < a;
    }

    best_type best_;
};

}  // namespace detail

/// A register that keeps the largest value that was assigned.
///
/// A regular type; a lattice. Requires: T is totally ordered.
template <class T>
class max_register : public detail::extreme_register<max_register<T>, T, true> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::max_register;
};

/// A register that keeps the smallest value that was assigned.
///
/// A regular type; a lattice. Requires: T is totally ordered.
template <class T>
class min_register : public detail::extreme_register<min_register<T>, T, false> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::min_register;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

namespace coterie::inline COTERIE_DETAIL_ABI {

/// An optional value.
template <class Register>
    requires((Register::type_on_wire == crdt::wire_type::max_register ||
              Register::type_on_wire == crdt::wire_type::min_register) &&
             encodable<std::remove_cvref_t<decltype(*std::declval<const Register&>().get_if())>>)
struct codec<Register> {
    static void encode(writer& w, const Register& x) {
        w.boolean(x.best_.has_value());
        if (x.best_.has_value()) encode_to(w, *x.best_);
    }
    [[nodiscard]] static expected<Register, decode_error> decode(reader& r) {
        Register x;
        auto best = r.value<std::optional<typename Register::element>>();
        if (best.has_value() && r.count_memory(1, detail::held_bytes<typename Register::element>))
            x.best_ = typename Register::best_type(std::in_place, *std::move(best));
        return r.result(std::move(x));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::max_register<T...>>
    : printed_as<printed_shape::crdt_value> {};

template <class... T>
struct coterie::detail::printer<coterie::crdt::min_register<T...>>
    : printed_as<printed_shape::crdt_value> {};
