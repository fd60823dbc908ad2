// SPDX-License-Identifier: BSL-1.0
#pragma once

// A set where an add wins over a concurrent remove. A remove takes away only the additions that its replica has seen.
// A removed element leaves nothing behind but a number for each replica.
//
//   crdt::or_set<std::string> cart;
//   auto delta = cart.add(me, "apples");      // expected<or_set, crdt_errc>
//   cart.remove(me, "pears");                 // a delta as well; nothing if there are none
//   cart.merge(theirs);                       // a state or a delta, in any order, any number of times
//   for (const auto& x : cart) ...
//
// Guarantees: an element is in the set if somebody added it and nobody who saw that has removed it. Loses: nothing.
// `merge` is inherited from detail/causal_value.hpp, and docs/architecture.md leads to its rule.
// If the remove must win, take rw_set. If nothing is ever removed, g_set is smaller.
// Source: Bieniusa et al., "An Optimized Conflict-free Replicated Set", arXiv:1210.3368; Almeida, Shoker and Baquero,
// "Delta State Replicated Data Types", arXiv:1603.01529.

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/dot_table.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A set where an add wins over a concurrent remove.
///
/// A regular type; a lattice. Complexity: contains, add and remove as in a hash table. A merge is linear in the
/// elements that differ, and takes a step for each 512 equal ones. Memory: the elements, 9 to 32 bytes for each in an
/// index unless they are few, and about 120 bytes for each 512 events of a replica of which any is alive. Below 384
/// elements the index may be half as large again. A set of strings or trivial values reserves room for deltas that are
/// late, at most 5.4 times `sizeof(T)` for each element.
/// Thread safety: only concurrent reads are safe.
template <std::regular T, causality::replica_name Replica = causality::replica_id>
    requires keyed_hashable<T>
class or_set
    : public detail::causal_value<or_set<T, Replica>, detail::dot_table<T, Replica>, Replica> {
    static_assert(coterie::detail::check_key<T>());

public:
    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::or_set;

    using value_type = T;
    using context_type = causality::causal_context<Replica>;
    using const_iterator = detail::dot_table<T, Replica>::iterator;
    using iterator = const_iterator;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr or_set() noexcept {}

    /// Adds an element, as an event of `r`. Returns: the delta. Errors: dots_exhausted.
    expected<or_set, crdt_errc> add(const Replica& r, T x) {
        const auto event = this->next_event(r);
        if (!event.has_value()) return unexpected(event.error());
        return add_as(*event, std::move(x));
    }

    /// Removes an element: its additions that were seen here. Returns: the delta.
    or_set remove(const Replica& /*r*/, const T& x) {
        or_set delta;
        delta.state_.context = observed(x);
        take_out(delta.state_.context);
        return delta;
    }

    /// Removes the additions that observed() returned, here or at another replica. Returns: the delta.
    ///
    /// An addition that has not arrived here yet is removed too.
    or_set remove_observed(const context_type& additions) {
        or_set delta;
        delta.state_.context = additions;
        this->remove_events(additions);
        return delta;
    }

    /// Removes all elements that were seen here. Returns: the delta.
    or_set clear(const Replica& /*r*/) {
        or_set delta;
        delta.state_.context = this->dots_of(this->state_.store());
        this->take_all();
        return delta;
    }

    [[nodiscard]] bool contains(const T& x) const { return this->state_.store().contains(x); }

    /// Returns the number of elements.
    [[nodiscard]] std::size_t size() const noexcept { return this->state_.store().size(); }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

    /// Returns an iterator to the first element. Each element comes once, and equal sets have the same order.
    /// Moving the set invalidates its iterators and references.
    [[nodiscard]] const_iterator begin() const { return this->state_.store().begin(); }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const { return this->state_.store().end(); }

    /// Returns the additions of an element that were seen here.
    ///
    /// A client can give them to remove_observed() at any replica, to remove exactly what it has read.
    [[nodiscard]] context_type observed(const T& x) const {
        context_type additions;
        this->state_.store().for_each_dot_of(
            x, [&](const causality::dot<Replica>& d) { additions.insert(d); });
        return additions;
    }

    /// Returns the number of bytes on the heap, without those that elements hold themselves.
    [[nodiscard]] std::size_t heap_bytes() const noexcept { return this->state_.store().bytes(); }

private:
    // In a large file g++ stops inlining, and the calls would be a third of the cost.
    [[gnu::flatten]] expected<or_set, crdt_errc> add_as(const causality::dot<Replica>& event,
                                                        detail::held<T>&& x) {
        expected<or_set, crdt_errc> delta;
        auto& change = delta->state_;
        // The copy that may throw is before all changes.
        change.store().insert_first(event, detail::value_in(x));
        change.context.insert(event);
        this->state_.store().replace(event, std::move(x), [&](const causality::dot<Replica>& d) {
            change.context.insert(d);
            take_out(d);
        });
        this->know(event);
        return delta;
    }

    /// Removes additions that are seen here.
    void take_out(const context_type& additions) {
        additions.for_each_range([this](const causality::dot_range<Replica>& r) {
            for (std::uint64_t c = r.first; c <= r.last; ++c) take_out({r.replica, c});
        });
    }
    [[gnu::noinline]] void take_out(const causality::dot<Replica>& addition) {
        auto* const log = this->log();
        if (log == nullptr) {
            this->state_.store().erase(addition);
        } else {
            log->keep(this->state_.store().take(addition));
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::or_set<T...>>
    : printed_as_range<printed_shape::crdt_set> {};
