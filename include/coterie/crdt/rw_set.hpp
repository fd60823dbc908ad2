// SPDX-License-Identifier: BSL-1.0
#pragma once

// A set where a remove wins over a concurrent add: for permissions. A remove stays as a mark beside the element,
// until somebody who has seen it adds the element again. An or_set lets the add win, and needs no marks.
//
//   crdt::rw_set<std::string> allowed;
//   allowed.add(admin, "alice");
//   allowed.remove(other_admin, "alice");     // wins over an add that it does not know of
//
// Guarantees: a removed element is out until somebody who knows of the remove adds it. Loses: adds that do not know
// of a remove. Costs: an entry for each removed element, until forget_removes.
// Source: Bieniusa et al., "Brief Announcement: Semantics of Eventually Consistent Replicated Sets", DISC 2012.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/keyed_stores.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>  // IWYU pragma: export
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A set where a remove wins over a concurrent add.
///
/// A regular type; a lattice. Complexity: contains, add and remove logarithmic in the number of elements; merge as
/// that of an or_map. Thread safety: only concurrent reads are safe.
template <class T, causality::replica_name Replica = causality::replica_id>
class rw_set : public detail::causal_value<
                   rw_set<T, Replica>,
                   detail::keyed_stores<T, detail::dot_values<bool, Replica>, Replica>, Replica> {
    static_assert(detail::check_sorted_key<T>());
    struct cursor;

public:
    /// A read-only forward iterator. A change of the set invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::rw_set;

    /// Adds an element, also if it was removed before. Returns: the delta. Errors: dots_exhausted.
    ///
    /// It overrules the removes that were seen here.
    expected<rw_set, crdt_errc> add(const Replica& r, const T& x) { return write(r, x, true); }

    /// Removes an element, also if it has not been added yet. Returns: the delta. Errors: dots_exhausted.
    ///
    /// It overrules the adds that were seen here, and the adds that do not know of it.
    expected<rw_set, crdt_errc> remove(const Replica& r, const T& x) { return write(r, x, false); }

    /// Removes all elements, each by an event of its own. Returns: the delta.
    ///
    /// Errors: dots_exhausted if there are not enough events for all elements; then all stay.
    expected<rw_set, crdt_errc> clear(const Replica& r) {
        rw_set delta;
        const auto& entries = this->state_.store().entries();
        const auto in = static_cast<std::uint64_t>(
            std::ranges::count_if(entries, [](const auto& e) { return is_in(e->second); }));
        if (in == 0) return delta;
        const auto first = this->next_event(r);
        if (!first.has_value()) return unexpected(first.error());
        if (causality::max_counter - first->counter < in - 1) {
            return unexpected(crdt_errc::dots_exhausted);
        }
        // Copies come first: after them nothing is but moved.
        rows_type marked;
        typename rows_type::taken_type taken;
        std::vector<causality::dot<Replica>> dots;
        auto event = *first;
        for (const auto& e : entries) {
            const T& x = rows_type::key_in(*e);
            const marks_type& marks = e->second;
            if (!is_in(marks)) continue;
            prepare(marked, taken, dots, x, event, false);
            event.counter += 1;
        }
        delta.state_.context.insert_all(std::move(dots));
        delta.state_.store() = marked;
        commit(std::move(marked), std::move(taken), {r, first->counter, event.counter - 1});
        return delta;
    }

    /// Forgets the marks of removed elements. Returns: the delta.
    ///
    /// `stable` is the stable() of a stability_frontier: every member has seen these events, so no add is left that
    /// does not know of the removes.
    rw_set forget_removes(const causality::version_vector<Replica>& stable) {
        rw_set delta;
        std::vector<T> forgotten;
        std::vector<causality::dot<Replica>> dots;
        for (const auto& e : this->state_.store().entries()) {
            const T& x = rows_type::key_in(*e);
            const marks_type& marks = e->second;
            if (is_in(marks) || !are_removes_in(stable, marks)) continue;
            marks.for_each_dot([&](const auto& d) { dots.push_back(d); });
            forgotten.push_back(x);
        }
        delta.state_.context.insert_all(std::move(dots));
        typename rows_type::taken_type taken;
        for (const T& x : forgotten)
            taken.add_taken(this->state_.store(), this->state_.store().take(x));
        if (auto* const log = this->log()) log->keep(std::move(taken));
        return delta;
    }

    [[nodiscard]] bool contains(const T& x) const {
        const auto* const marks = this->state_.store().find(x);
        return marks != nullptr && is_in(*marks);
    }

    /// Returns the elements, sorted.
    [[nodiscard]] std::vector<T> elements() const {
        std::vector<T> all;
        for (const auto& e : this->state_.store().entries()) {
            if (is_in(e->second)) all.push_back(rows_type::key_in(*e));
        }
        return all;
    }

    /// Iterates over the elements, in sorted order.
    [[nodiscard]] const_iterator begin() const {
        return const_iterator(cursor{this->state_.store().entries().begin()}.skip_removed());
    }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const { return const_iterator(); }

    /// Returns the number of elements. Complexity: linear.
    [[nodiscard]] std::size_t size() const { return elements().size(); }

private:
    using marks_type = detail::dot_values<bool, Replica>;
    using rows_type = detail::keyed_stores<T, marks_type, Replica>;

    struct cursor {
        decltype(std::declval<const rows_type&>().entries().begin()) at;

        [[nodiscard]] const T& get() const { return rows_type::key_in(**at); }
        void next() {
            ++at;
            skip_removed();
        }
        cursor& skip_removed() {
            while (at != decltype(at)() && !is_in((*at)->second)) ++at;
            return *this;
        }
        bool operator==(const cursor&) const = default;
    };

    static bool is_in(const marks_type& marks) {
        return std::ranges::all_of(marks.entries(), [](const auto& e) { return e.value(); });
    }

    static bool are_removes_in(const causality::version_vector<Replica>& seen,
                               const marks_type& marks) {
        return std::ranges::all_of(
            marks.entries(), [&seen](const auto& e) { return e.value() || seen.contains(e.at); });
    }

    expected<rw_set, crdt_errc> write(const Replica& r, const T& x, bool is_added) {
        const auto event = this->next_event(r);
        if (!event.has_value()) return unexpected(event.error());
        rw_set delta;
        rows_type marked;
        typename rows_type::taken_type taken;
        std::vector<causality::dot<Replica>> dots;
        prepare(marked, taken, dots, x, *event, is_added);
        delta.state_.context.insert_all(std::move(dots));
        auto mark = marked.entries().front()->second;
        typename rows_type::new_place own(this->state_.store(), x);
        auto change = own.prepare(delta.state_.context, mark);
        if (auto* const log = this->log()) log->keep(std::move(taken));
        own.store() = std::move(mark);
        this->know(*event);
        change.is_complete = true;
        delta.state_.store() = std::move(marked);
        return delta;
    }

    /// Makes a mark that replaces those of an element, copies these where somebody has to keep them, and tells the
    /// events of the delta. All that may throw is here.
    void prepare(rows_type& marked, typename rows_type::taken_type& taken,
                 std::vector<causality::dot<Replica>>& dots, const T& x,
                 const causality::dot<Replica>& event, bool is_added) const {
        if (const auto* const marks = this->state_.store().find(x)) {
            marks->for_each_dot([&](const auto& d) { dots.push_back(d); });
            if (this->log() != nullptr) taken.add(x, *marks);
        }
        dots.push_back(event);
        marks_type mark;
        mark.insert(event, is_added);
        marked.add(x, std::move(mark));
    }

    void commit(rows_type&& marked, typename rows_type::taken_type&& taken,
                const causality::dot_range<Replica>& events) {
        if (auto* const log = this->log()) log->keep(std::move(taken));
        this->state_.store().replace(std::move(marked));
        this->know(events);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::rw_set<T...>> : printed_as<printed_shape::crdt_set> {
};
