// SPDX-License-Identifier: BSL-1.0
#pragma once

// Flags that replicas switch without asking each other. If an enable and a disable do not know of each other, the
// enable wins in an ew_flag, and the disable wins in a dw_flag. A new ew_flag is disabled, and a new dw_flag is
// enabled.
//
//   crdt::ew_flag<> is_open;
//   is_open.enable(me);
//   if (is_open.is_enabled()) ...
//
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529.

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

template <class Derived, replica_name Replica>
class marks;

}  // namespace detail

/// A flag where a concurrent enable wins over a disable. It begins disabled.
///
/// A regular type; a lattice.
template <causality::replica_name Replica = causality::replica_id>
class ew_flag : public detail::marks<ew_flag<Replica>, Replica> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::ew_flag;

    /// Returns whether the flag is enabled, as far as is known here.
    [[nodiscard]] bool is_enabled() const noexcept { return this->is_marked(); }
    /// Enables the flag. Returns: the delta. Errors: dots_exhausted.
    expected<ew_flag, crdt_errc> enable(const Replica& r) { return this->mark(r); }
    /// Disables the flag. Returns: the delta.
    ew_flag disable(const Replica& /*r*/) { return this->unmark(); }

private:
    friend class detail::marks<ew_flag, Replica>;
};

/// A flag where a concurrent disable wins over an enable. It begins enabled.
///
/// A regular type; a lattice.
template <causality::replica_name Replica = causality::replica_id>
class dw_flag : public detail::marks<dw_flag<Replica>, Replica> {
public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::dw_flag;

    /// Returns whether the flag is enabled, as far as is known here.
    [[nodiscard]] bool is_enabled() const noexcept { return !this->is_marked(); }
    /// Enables the flag. Returns: the delta.
    dw_flag enable(const Replica& /*r*/) { return this->unmark(); }
    /// Disables the flag. Returns: the delta. Errors: dots_exhausted.
    expected<dw_flag, crdt_errc> disable(const Replica& r) { return this->mark(r); }

private:
    friend class detail::marks<dw_flag, Replica>;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The dots of the marks that nobody who saw them has taken away.
template <class Derived, replica_name Replica>
class marks : public causal_value<Derived, dot_values<nothing, Replica>, Replica> {
protected:
    [[nodiscard]] bool is_marked() const noexcept { return !this->state_.store().is_empty(); }

    [[nodiscard]] expected<Derived, crdt_errc> mark(const Replica& r) {
        const auto event = this->next_event(r);
        if (!event.has_value()) return unexpected(event.error());
        Derived delta = unmark();
        delta.state_.store().insert(*event, {});
        delta.state_.context.insert(*event);
        this->state_.store().insert(*event, {});
        this->know(*event);
        return delta;
    }

    Derived unmark() {
        Derived delta;
        delta.state_.context = this->dots_of(this->state_.store());
        this->take_all();
        return delta;
    }
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

template <class... T>
struct coterie::detail::printer<coterie::crdt::ew_flag<T...>>
    : printed_as<printed_shape::crdt_flag> {};

template <class... T>
struct coterie::detail::printer<coterie::crdt::dw_flag<T...>>
    : printed_as<printed_shape::crdt_flag> {};
