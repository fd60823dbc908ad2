// SPDX-License-Identifier: BSL-1.0
#pragma once

// What registers, flags and maps are made of: values that stand under the dots of the events that wrote them.
// A store says what is alive; beside it a causal context says what was seen; and what was seen and is not
// alive was removed. Stores nest: the stores of a map's values share the map's one context, so that to remove
// a key is to remove the dots in its value. For the library's own headers.
//
// A store S: `merge(mine, other, theirs)` joins by the two contexts; `is_empty()`; `for_each_dot(f)`;
// `since(context)` is what of it a context has not seen, and `select(events)` what it has seen; `keeps_all_of(other, mine)` says whether it has
// everything alive that `other` has alive and `mine` has seen; `find_conflict(other)` finds a dot that both have
// alive and that says different things. To undo: `lost_to(other, theirs)`, `put_back(rows, events)`, `absorb(rows)`.
// For small deltas: `collect_alive(events, dots)` finds what is alive of some events, `remove_lost(dots, other, f)`
// removes those that `other` has not; where `finds_events()`, neither goes through all. For a delta of a few events:
// `merge_delta(other, events)` joins it event by event; it declines, and changes nothing, unless all that both know is
// alive where `other` points to.
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529, section 7.

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>  // IWYU pragma: export
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/delta_events.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

using causality::causal_context;
using causality::dot;
using causality::dot_range;
using causality::replica_name;

/// The argument of `remove_lost` for the outermost store, which has no enclosing index to update.
struct ignore_dot {
    void operator()(const auto& /*removed*/) const noexcept {}
};

/// A store that may be large. A map shares it with the values that `find` returns.
template <class Store>
concept shared_by_maps = requires { requires Store::is_shared_by_maps; };

/// The bytes of a store that a decoder does not count, so that what a release has stored still fits its limit of memory.
template <class Store>
inline constexpr std::size_t uncounted_bytes = 0;

/// Rows sorted by a key, each key once, in one array: for where there are few. Its functions are those of sorted_rows,
/// which is for many.
template <class Row, class KeyOf>
class few_rows : public coterie::detail::small_vector<Row, 1> {
    using array = coterie::detail::small_vector<Row, 1>;

public:
    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr few_rows() noexcept {}

    template <class Key>
    [[nodiscard]] auto lower_bound(const Key& key) const {
        return std::lower_bound(this->begin(), this->end(), key,
                                [](const Row& x, const Key& k) { return KeyOf()(x) < k; });
    }
    template <class Key>
    [[nodiscard]] const Row* find(const Key& key) const {
        if (this->size() == 1) return KeyOf()(this->back()) == key ? this->begin() : nullptr;
        const auto at = lower_bound(key);
        return at != this->end() && KeyOf()(*at) == key ? &*at : nullptr;
    }
    void insert(Row&& x) {
        if (this->empty()) return append(std::move(x));
        const Row* const at = lower_bound(KeyOf()(x));
        array::insert(at, std::move(x));
    }
    template <class Key>
    bool erase(const Key& key) {
        const Row* const at = find(key);
        if (at != nullptr) array::erase(at);
        return at != nullptr;
    }
    void append(Row&& x) { this->push_back(std::move(x)); }

    /// Adds the rows of which the key is not there, by moving.
    void join(few_rows&& more) {
        if (this->empty()) {
            *this = std::move(more);
            return;
        }
        more.erase_if([this](const Row& x) { return find(KeyOf()(x)) != nullptr; });
        if (more.size() == 1) {
            insert(std::move(more.back()));
        } else if (!more.empty()) {
            few_rows all;
            all.reserve(this->size() + more.size());
            auto own = this->begin();
            for (Row& x : more) {
                for (; own != this->end() && KeyOf()(*own) < KeyOf()(x); ++own) {
                    all.push_back(std::move(*own));
                }
                all.push_back(std::move(x));
            }
            for (; own != this->end(); ++own) all.push_back(std::move(*own));
            *this = std::move(all);
        }
    }
};

/// Whether a kind of rows grows with the updates, and not only with the replicas.
template <template <class, class> class Rows>
inline constexpr bool has_row_per_update = false;

/// Values, each under its dot. A regular type. `Rows` is few_rows, sorted_rows, or derived from one of them.
template <class V, replica_name Replica, template <class, class> class Rows = few_rows>
class dot_values {
public:
    struct entry {
        dot<Replica> at;
        held<V> held_value;

        [[nodiscard]] const V& value() const noexcept { return value_in(held_value); }
        friend bool operator==(const entry& a, const entry& b) {
            return a.at == b.at && detail::is_same_value(a.value(), b.value());
        }
    };

    static constexpr bool is_shared_by_maps = has_row_per_update<Rows>;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr dot_values() noexcept {}

    /// The values, in the order of their dots.
    [[nodiscard]] const auto& entries() const noexcept { return entries_; }
    [[nodiscard]] bool is_empty() const noexcept { return entries_.empty(); }
    /// Values in all, but no more than `most`.
    [[nodiscard]] std::size_t rows_up_to(std::size_t most) const noexcept {
        return std::min(entries_.size(), most);
    }

    template <class F>
    void for_each_dot(F&& f) const {
        for (const entry& e : entries_) f(e.at);
    }

    [[nodiscard]] const V* find(const dot<Replica>& d) const {
        const entry* const e = entries_.find(d);
        return e == nullptr ? nullptr : &e->value();
    }
    [[nodiscard]] bool is_alive(const dot<Replica>& d) const { return find(d) != nullptr; }
    /// Requires: there is exactly one value.
    [[nodiscard]] held<V>& only_value() { return entries_.back().held_value; }

    /// Adds a value. Requires: the dot is not there.
    void insert(const dot<Replica>& d, held<V> value) {
        entries_.insert(entry{d, std::move(value)});
    }

    /// Puts a value in the place of one entry, and moves no other. Requires: the dots stay in order.
    void overwrite(const entry* old, const dot<Replica>& d, held<V>&& value) {
        entries_.overwrite(old, entry{d, std::move(value)});
    }
    /// Puts a value in the place of the entries `old`, which may be this store. Requires: the dot is not there.
    void replace(const dot_values& old, const dot<Replica>& d, held<V>&& value) {
        if (old.entries_.size() == entries_.size()) {
            entries_.clear();
        } else {
            for (const entry& e : old.entries_) entries_.erase(e.at);
        }
        entries_.insert(entry{d, std::move(value)});
    }

    void clear() noexcept { entries_.clear(); }

    /// What is to be added is copied first; then nothing is but moved.
    void merge(const causal_context<Replica>& mine, const dot_values& other,
               const causal_context<Replica>& theirs) {
        if (std::equal(entries_.begin(), entries_.end(), other.entries_.begin(),
                       other.entries_.end(),
                       [](const entry& a, const entry& b) { return a.at == b.at; })) {
            return;
        }
        dot_values news = other.since(mine);
        entries_.erase_if(
            [&](const entry& e) { return theirs.contains(e.at) && !other.is_alive(e.at); });
        absorb(std::move(news));
    }

    bool merge_delta(const dot_values& other, const delta_events<Replica>& events) {
        if (!events.are_known_alive_in(*this)) return false;
        events.for_each_known([&](const dot<Replica>& d) {
            if (!other.is_alive(d)) entries_.erase(d);
        });
        for (const entry& e : other.entries_) {
            if (!events.was_known(e.at)) entries_.insert(entry(e));
        }
        return true;
    }

    /// Adds the entries of which the dot is not there, by moving.
    void absorb(dot_values&& more) { entries_.join(std::move(more.entries_)); }

    /// A small part of it is found without going through all.
    static void prepare_to_find_events() noexcept {}
    [[nodiscard]] static bool finds_events() noexcept { return true; }

    /// Appends those of some events that are alive, in order.
    void collect_alive(const causal_context<Replica>& events,
                       std::vector<dot<Replica>>& alive) const {
        if (events.range_count() > entries_.size()) {
            for (const entry& e : entries_) {
                if (events.contains(e.at)) alive.push_back(e.at);
            }
            return;
        }
        events.for_each_range([&](const dot_range<Replica>& r) {
            for (auto e = entries_.lower_bound(dot<Replica>{r.replica, r.first});
                 e != entries_.end() && e->at.replica == r.replica && e->at.counter <= r.last;
                 ++e) {
                alive.push_back(e->at);
            }
        });
    }

    /// Removes those of some entries that `other` has not, and calls `f(dot)` for each of them. Requires: they are in
    /// order.
    void remove_lost(std::span<const dot<Replica>> seen, const dot_values& other, const auto& f) {
        if (seen.size() < entries_.size() / 16) {
            for (const dot<Replica>& d : seen) {
                if (!other.is_alive(d) && entries_.erase(d)) f(d);
            }
            return;
        }
        auto next = seen.begin();
        entries_.erase_if([&](const entry& e) {
            while (next != seen.end() && *next < e.at) ++next;
            if (next == seen.end() || !(*next == e.at) || other.is_alive(e.at)) return false;
            f(*next);
            return true;
        });
    }

    /// Removes all entries whose events are in a set.
    void erase_all(const causal_context<Replica>& events) {
        if (events.empty()) return;
        entries_.erase_if([&](const entry& e) { return events.contains(e.at); });
    }

    /// What was taken out of a store, to be put back.
    using taken_type = dot_values;
    /// All of a store, as what was taken out.
    static taken_type all_of(dot_values&& store) { return std::move(store); }
    /// Puts back what was taken out, and removes all of `events`.
    void put_back(taken_type&& taken, const causal_context<Replica>& events) {
        erase_all(events);
        taken.erase_all(events);
        absorb(std::move(taken));
    }

    /// Copies of what a merge with `other` would remove.
    [[nodiscard]] taken_type lost_to(const dot_values& other,
                                     const causal_context<Replica>& theirs) const {
        dot_values lost;
        for (const entry& e : entries_) {
            if (theirs.contains(e.at) && !other.is_alive(e.at)) lost.entries_.append(entry(e));
        }
        return lost;
    }
    /// The same, where just `seen` of what is alive here was seen there. Requires: they are in order.
    [[nodiscard]] taken_type lost_among(std::span<const dot<Replica>> seen,
                                        const dot_values& other) const {
        dot_values lost;
        for (const dot<Replica>& d : seen) {
            if (!other.is_alive(d)) lost.entries_.append(entry(*entries_.find(d)));
        }
        return lost;
    }

    [[nodiscard]] dot_values since(const causal_context<Replica>& context) const {
        dot_values rest;
        for (const entry& e : entries_) {
            if (!context.contains(e.at)) rest.entries_.append(entry(e));
        }
        return rest;
    }

    [[nodiscard]] dot_values select(const causal_context<Replica>& events) const {
        std::vector<dot<Replica>> alive;
        collect_alive(events, alive);
        return lost_among(alive, dot_values());
    }

    [[nodiscard]] bool keeps_all_of(const dot_values& other,
                                    const causal_context<Replica>& mine) const {
        return std::ranges::all_of(
            other.entries_, [&](const entry& e) { return !mine.contains(e.at) || is_alive(e.at); });
    }

    /// A dot that is in both and has different values.
    [[nodiscard]] std::optional<dot<Replica>> find_conflict(const dot_values& other) const {
        // A replica with another schema may pass on the same message in other bytes.
        if constexpr (coterie::detail::holds_protobuf<V>) return std::nullopt;
        for (const entry& e : other.entries_) {
            const V* const own = find(e.at);
            if (own != nullptr && !detail::is_same_value(*own, e.value())) return e.at;
        }
        return std::nullopt;
    }

    friend bool operator==(const dot_values&, const dot_values&) = default;

    void encode(writer& w) const
        requires encodable<Replica> && encodable<V>
    {
        w.varint(entries_.size());
        for (const entry& e : entries_) {
            encode_to(w, e.at.replica);
            w.varint(e.at.counter);
            encode_to(w, e.value());
        }
    }
    /// Errors: invalid_value where dots are not in order, or not in the context.
    static dot_values decode(reader& r, const causal_context<Replica>& context)
        requires encodable<Replica> && encodable<V>
    {
        return decode(r, context, [](reader& from, const Replica&) { return from.value<V>(); });
    }
    /// The same, where `read_value(r, replica)` reads the value under a dot of a replica.
    template <class Read>
    static dot_values decode(reader& r, const causal_context<Replica>& context,
                             const Read& read_value) {
        dot_values values;
        const std::size_t size = r.count();
        bool is_inline = false;
        if constexpr (requires { values.entries_.capacity(); })
            is_inline = size <= values.entries_.capacity();
        if (!is_inline) values.entries_.reserve(r.reservable(size, sizeof(entry)));
        (void)r.count_memory(size, coterie::detail::held_bytes<V>);
        if constexpr (has_row_per_update<Rows>)
            (void)r.count_memory(1, values.entries_.spare_bytes(size));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto replica = r.value<Replica>();
            const dot<Replica> d{std::move(replica), r.varint()};
            if (r.ok() && (!context.contains(d) || (i > 0 && !(values.entries_.back().at < d)))) {
                r.fail(decode_errc::invalid_value);
            }
            values.entries_.append({d, read_value(r, d.replica)});
        }
        return values;
    }

private:
    struct dot_of {
        const dot<Replica>& operator()(const entry& e) const noexcept { return e.at; }
    };

    Rows<entry, dot_of> entries_;
};

/// A store and its context: the state of a replicated value.
template <class Store, replica_name Replica>
class causal_state {
public:
    using context_type = causal_context<Replica>;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr causal_state() noexcept {}
    causal_state(Store&& rows, context_type&& seen) noexcept
        : context(std::move(seen)), own_(std::move(rows)) {}

    [[nodiscard]] const Store& store() const noexcept {
        if constexpr (shared_by_maps<Store>) {
            if (shared_.has_value()) return shared_.read();
        }
        return own_;
    }
    /// The store to be changed. One that is shared is copied first.
    [[nodiscard]] Store& store() {
        if constexpr (shared_by_maps<Store>) {
            if (shared_.has_value()) [[unlikely]]
                unshare();
        }
        return own_;
    }
    /// Reads the store of a map's value, until either changes. Requires: the store is empty.
    void share(const copy_on_write<Store>& rows) noexcept { shared_ = rows.share(); }

    context_type context;

    /// Lets `or_map::find` share the context. A map calls it whenever its context has grown.
    void prepare_to_share_context() {
        if constexpr (requires { typename Store::inner_type; }) {
            // Where the elements are shared, a copy of the context would be the only allocation of `find`.
            constexpr std::size_t most_copied = shared_by_maps<typename Store::inner_type> ? 0 : 4;
            causality::detail::context_access::prepare_to_share(context, most_copied);
        }
    }

    void merge(const causal_state& other) { merge(other.store(), other.context); }
    /// Where a copy throws, nothing is added, and some of what `other` has removed may be gone.
    void merge(const Store& other, const context_type& theirs) {
        (void)store();  // The copy of a shared store may throw, and there is nothing to undo then.
        if constexpr (looks_for_events) {
            // The index also answers the questions that anti-entropy asks of each delta.
            if (!store().finds_events() && is_small(other, theirs))
                store().prepare_to_find_events();
        }
        delta_events<Replica> few;
        bool is_complete = false;
        const coterie::detail::scope_exit undo([&] {
            if (!is_complete) undo_merge(theirs, few);
        });
        const bool has_added_events = few.add(context, theirs);
        if (!has_added_events)
            join(context, other, theirs);
        else if (!store().merge_delta(other, few))
            join(few.those_with(event_status::known), other, theirs);
        is_complete = true;
        if (!has_added_events) context.merge(theirs);
        prepare_to_share_context();
    }

    /// Copies of what a merge with `other` would remove.
    [[nodiscard]] Store::taken_type lost_to(const Store& other, const context_type& theirs) {
        if constexpr (looks_for_events) {
            if (is_small(other, theirs)) {
                store().prepare_to_find_events();
                return store().lost_among(alive_in(theirs), other);
            }
        }
        return store().lost_to(other, theirs);
    }

    /// What brings `other` up to date: what it has not seen, and what it has alive that was removed here.
    [[nodiscard]] causal_state since(const causal_state& other) const {
        causal_state delta{store().since(other.context), context.without(other.context)};
        delta.context.insert_all(gone_from(other));
        return delta;
    }

    friend bool operator<=(const causal_state& a, const causal_state& b) {
        if (!b.context.includes(a.context)) return false;
        if (b.store().finds_events() && b.is_small(a.store(), a.context))
            return a.gone_from(b).empty();
        return a.store().keeps_all_of(b.store(), a.context);
    }
    friend bool operator==(const causal_state& a, const causal_state& b) {
        return a.store() == b.store() && a.context == b.context;
    }

private:
    /// Whether the store has another way for a small delta. A table of columns looks for no more than it needs by itself.
    static constexpr bool looks_for_events = requires(Store& s) { s.prepare_to_find_events(); };

    /// Whether it pays to look for what `other` tells, rather than to go through all that is here.
    [[nodiscard]] bool is_small(const Store& other, const context_type& theirs) const {
        constexpr std::size_t times = 16, any = static_cast<std::size_t>(-1);
        const std::size_t size = theirs.range_count() + other.rows_up_to(any);
        return size < store().rows_up_to(times * size + times) / times;
    }

    [[gnu::noinline]] void unshare() {
        own_ = std::move(shared_.edit());
        shared_ = {};
    }

    /// Joins the stores. `mine` has to tell only which events of `theirs` were seen here.
    void join(const context_type& mine, const Store& other, const context_type& theirs) {
        if constexpr (looks_for_events) {
            if (store().finds_events() && is_small(other, theirs)) {
                const auto seen = alive_in(theirs);
                Store news = other.since(mine);
                store().remove_lost(seen, other, ignore_dot());
                store().absorb(std::move(news));
                return;
            }
        }
        store().merge(mine, other, theirs);
    }

    /// What is alive here of some events.
    [[nodiscard]] std::vector<dot<Replica>> alive_in(const context_type& events) const {
        std::vector<dot<Replica>> alive;
        store().collect_alive(events, alive);
        return alive;
    }

    /// What `other` has alive that was removed here.
    [[nodiscard]] std::vector<dot<Replica>> gone_from(const causal_state& other) const {
        std::vector<dot<Replica>> known = other.alive_in(context);
        if constexpr (requires(const dot<Replica>& d) { store().is_alive(d); }) {
            std::erase_if(known, [&](const dot<Replica>& d) { return store().is_alive(d); });
        } else {
            std::vector<dot<Replica>> alive;
            if (!known.empty())
                store().for_each_dot([&](const dot<Replica>& d) { alive.push_back(d); });
            std::sort(alive.begin(), alive.end());
            std::erase_if(known, [&alive](const dot<Replica>& d) {
                return std::binary_search(alive.begin(), alive.end(), d);
            });
        }
        return known;
    }

    /// Removes what an incomplete merge has added.
    [[gnu::noinline]] void undo_merge(const context_type& theirs,
                                      const delta_events<Replica>& few) {
        const context_type added = few.those_with(event_status::added);
        if (!added.empty()) context = context.without(added);
        store().put_back({}, theirs.without(context));
    }

    Store own_;
    copy_on_write<Store> shared_;  // stands for own_, where it has a value
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
