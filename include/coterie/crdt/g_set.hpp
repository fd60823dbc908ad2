// SPDX-License-Identifier: BSL-1.0
#pragma once

// Sets without replica ids. A g_set only grows. In a two_phase_set an element that was removed never comes back.
//
//   crdt::g_set<std::string> seen;
//   auto delta = seen.add("a");
//
// Guarantees: nothing that was added is lost. In a two_phase_set nothing that was removed returns. Loses: in a
// two_phase_set, every add after a remove. Costs: a two_phase_set keeps each element that was ever removed. If
// elements come and go, take or_set.
// Source: Shapiro et al., INRIA RR-7506, 2011, section 3.3.

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/journal.hpp>
#include <coterie/crdt/detail/layered_set.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/lattice.hpp>  // IWYU pragma: export
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

template <class T>
class two_phase_set;

/// A set that only grows.
///
/// A regular type; a lattice. Elements lie sorted in chunks of 128. Complexity: contains and add logarithmic, plus a
/// chunk; merge linear, and for a small delta an add for each element. Thread safety: only concurrent reads are safe.
template <class T>
class g_set : public detail::journaled<g_set<T>> {
    static_assert(detail::check_sorted_key<T>());

public:
    using value_type = T;
    using const_iterator = detail::layered_set<T>::const_iterator;
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::g_set;

    /// Adds an element. Returns: the delta; it is empty if the element was there.
    g_set add(T x) {
        g_set delta;
        if (contains(x)) return delta;
        delta.elements_.insert(detail::held<T>(x));
        this->record(delta);
        elements_.insert(std::move(x));
        return delta;
    }

    /// Returns whether an element was added.
    [[nodiscard]] bool contains(const T& x) const { return elements_.contains(x); }

    /// Returns the number of elements.
    [[nodiscard]] std::size_t size() const noexcept { return elements_.size(); }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

    /// Returns an iterator to the first element. Elements are sorted.
    [[nodiscard]] const_iterator begin() const { return elements_.begin(); }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const { return elements_.end(); }

    /// Adds all elements of another set.
    void merge(const g_set& other) {
        if (&other == this) return;
        this->record_merge(other);
        // The copies that may throw are before all changes.
        elements_.join(other.elements_.without(elements_));
    }

    /// Returns the smallest state that brings `other` up to date with this one: the elements that it lacks.
    [[nodiscard]] g_set delta_since(const g_set& other) const {
        g_set delta;
        delta.elements_.join(elements_.without(other.elements_));
        return delta;
    }

    /// Returns whether `b` has all elements of `a`.
    friend bool operator<=(const g_set& a, const g_set& b) {
        return a.elements_.is_subset_of(b.elements_);
    }
    friend bool operator==(const g_set&, const g_set&) = default;

private:
    friend struct codec<g_set>;
    friend struct detail::container_access;
    friend class two_phase_set<T>;

    /// Requires: the element is not there.
    void insert(T x) { elements_.insert(std::move(x)); }

    [[nodiscard]] g_set share() const {
        g_set same;
        same.elements_ = elements_.share();
        return same;
    }
    [[nodiscard]] g_set select(const auto& keep) const {
        g_set some;
        for (const T& x : *this)
            if (keep(x)) some.insert(x);
        return some;
    }
    void compact() { elements_.compact(); }
    void undo(const g_set& delta, g_set& /*replaced*/) {
        for (const T& x : delta) elements_.erase(x);
    }

    detail::layered_set<T> elements_;
};

/// A set where a removed element never comes back.
///
/// A regular type; a lattice. Complexity: as g_set. Thread safety: only concurrent reads are safe.
template <class T>
class two_phase_set : public detail::journaled<two_phase_set<T>> {
    struct cursor;

public:
    /// A read-only forward iterator. A change of the set invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::two_phase_set;

    /// Adds an element. Has no effect if the element was removed before. Returns: the delta.
    two_phase_set add(T x) {
        two_phase_set delta;
        if (added_.contains(x)) return delta;
        delta.added_.insert(x);
        this->record(delta);
        added_.insert(std::move(x));
        return delta;
    }

    /// Removes an element for ever, if it is there. Returns: the delta.
    two_phase_set remove(const T& x) {
        two_phase_set delta;
        if (!contains(x)) return delta;
        delta.removed_.insert(x);
        this->record(delta);
        removed_.insert(x);
        return delta;
    }

    /// Returns whether an element was added and not removed.
    [[nodiscard]] bool contains(const T& x) const {
        return added_.contains(x) && !removed_.contains(x);
    }

    /// Returns the elements, sorted.
    [[nodiscard]] std::vector<T> elements() const {
        std::vector<T> all;
        std::set_difference(added_.begin(), added_.end(), removed_.begin(), removed_.end(),
                            // NOLINTNEXTLINE(misc-include-cleaner): <vector> has it too
                            std::back_inserter(all), detail::is_less_value<T>);
        return all;
    }

    /// Iterates over the elements, in sorted order.
    [[nodiscard]] const_iterator begin() const {
        return const_iterator(cursor{this, added_.begin()}.skip_removed());
    }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const { return const_iterator({this, added_.end()}); }

    /// Returns the number of elements. Complexity: linear.
    [[nodiscard]] std::size_t size() const { return elements().size(); }

    /// Brings all adds and removes of another state into this one.
    void merge(const two_phase_set& other) {
        this->record_merge(other);
        added_.merge(other.added_);
        removed_.merge(other.removed_);
    }

    /// Returns the smallest state that brings `other` up to date with this one.
    [[nodiscard]] two_phase_set delta_since(const two_phase_set& other) const {
        two_phase_set delta;
        delta.added_ = added_.delta_since(other.added_);
        delta.removed_ = removed_.delta_since(other.removed_);
        return delta;
    }

    /// Returns whether `b` has all adds and removes of `a`.
    friend bool operator<=(const two_phase_set& a, const two_phase_set& b) {
        return a.added_ <= b.added_ && a.removed_ <= b.removed_;
    }
    friend bool operator==(const two_phase_set&, const two_phase_set&) = default;

private:
    friend struct codec<two_phase_set>;
    friend struct detail::container_access;

    [[nodiscard]] two_phase_set share() const {
        two_phase_set same;
        same.added_ = detail::container_access::share(added_);
        same.removed_ = detail::container_access::share(removed_);
        return same;
    }
    [[nodiscard]] two_phase_set select(const auto& keep) const {
        two_phase_set some;
        some.added_ = added_.select([&](const T& x) { return keep(x, true); });
        some.removed_ = removed_.select([&](const T& x) { return keep(x, false); });
        return some;
    }
    void compact() {
        detail::container_access::compact(added_);
        detail::container_access::compact(removed_);
    }
    void undo(const two_phase_set& delta, two_phase_set& replaced) {
        added_.undo(delta.added_, replaced.added_);
        removed_.undo(delta.removed_, replaced.removed_);
    }

    struct cursor {
        const two_phase_set* set;
        g_set<T>::const_iterator at;

        [[nodiscard]] const T& get() const { return *at; }
        void next() {
            ++at;
            skip_removed();
        }
        cursor& skip_removed() {
            while (at != set->added_.end() && set->removed_.contains(*at)) ++at;
            return *this;
        }
        bool operator==(const cursor&) const = default;
    };

    g_set<T> added_;
    g_set<T> removed_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes the elements, sorted.
template <coterie::encodable T>
struct coterie::codec<coterie::crdt::g_set<T>> {
    static void encode(writer& w, const crdt::g_set<T>& x) {
        w.varint(x.size());
        for (const T& element : x) coterie::detail::encode_element(w, element);
    }
    /// Errors: invalid_value if elements are not in order.
    [[nodiscard]] static expected<crdt::g_set<T>, decode_error> decode(reader& r) {
        auto elements = r.value<std::vector<T>>();
        (void)r.count_memory(elements.size(), 3 * sizeof(T));  // while a chunk grows
        if (!r.ok()) return unexpected(r.error());
        typename crdt::detail::layered_set<T>::layer rows;
        for (T& element : elements) {
            if (!rows.append_decoded(std::move(element))) return r.fail(decode_errc::invalid_value);
        }
        crdt::g_set<T> x;
        x.elements_.join(std::move(rows));
        return r.result(std::move(x));
    }
};

/// Encodes what was added, then what was removed.
template <coterie::encodable T>
struct coterie::codec<coterie::crdt::two_phase_set<T>> {
    static void encode(writer& w, const crdt::two_phase_set<T>& x) {
        encode_to(w, x.added_);
        encode_to(w, x.removed_);
    }
    [[nodiscard]] static expected<crdt::two_phase_set<T>, decode_error> decode(reader& r) {
        crdt::two_phase_set<T> x;
        x.added_ = r.value<crdt::g_set<T>>();
        x.removed_ = r.value<crdt::g_set<T>>();
        return r.result(std::move(x));
    }
};

// --- details ---------------------------------------------------------------------------------------

template <class... T>
struct coterie::detail::printer<coterie::crdt::g_set<T...>>
    : printed_as_range<printed_shape::crdt_set> {};

template <class... T>
struct coterie::detail::printer<coterie::crdt::two_phase_set<T...>>
    : printed_as<printed_shape::crdt_set> {};
