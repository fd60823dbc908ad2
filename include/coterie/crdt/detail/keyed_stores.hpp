// SPDX-License-Identifier: BSL-1.0
#pragma once

// Stores by key: what or_map and rw_set are made of. A small delta says of which events it knows, and not under which
// keys they are; so a large store has an index from the one to the other. For the library's own headers.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/delta_events.hpp>
#include <coterie/crdt/detail/dot_index.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/key_cache.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Whether a dot is there twice.
template <replica_name Replica>
[[nodiscard]] bool is_any_twice(std::vector<dot<Replica>> dots) {
    // Any order will do. The usual one is compiled anyway, and that of the counters spares comparisons of texts.
    if constexpr (std::is_trivially_copyable_v<Replica>) {
        std::sort(dots.begin(), dots.end());
    } else {
        std::sort(dots.begin(), dots.end(), [](const auto& a, const auto& b) {
            return a.counter == b.counter ? a.replica < b.replica : a.counter < b.counter;
        });
    }
    return std::adjacent_find(dots.begin(), dots.end()) != dots.end();
}

/// A store for each key. A regular type; keys with an empty store are not there.
///
/// Where a small delta is merged into a large store, an index tells under which key a dot is. It is made the first
/// time that it is needed, and kept up to date from then on; it is not copied.
template <class Key, class Store, replica_name Replica>
class keyed_stores {
public:
    static constexpr bool is_shared_by_maps = true;

    using key_type = Key;
    using inner_type = Store;
    using entry = std::pair<held<Key>,
                            std::conditional_t<shared_by_maps<Store>, copy_on_write<Store>, Store>>;
    using row = boxed<entry>;
    /// Stays true while others come and go.
    using place = entry*;
    using index_change = dot_index<entry, Replica>::change;

    [[nodiscard]] static const Key& key_in(const entry& e) noexcept { return value_in(e.first); }
    [[nodiscard]] static const Store& read(const entry& e) noexcept {
        if constexpr (shared_by_maps<Store>) {
            return e.second.read();
        } else {
            return e.second;
        }
    }
    /// The store of an entry, to be changed. One that is shared is copied first.
    [[nodiscard]] static Store& edit(entry& e) {
        if constexpr (shared_by_maps<Store>) {
            return e.second.edit();
        } else {
            return e.second;
        }
    }

    /// The rows, in the order of their keys.
    [[nodiscard]] const auto& entries() const noexcept { return entries_; }
    [[nodiscard]] bool is_empty() const noexcept { return entries_.empty(); }
    /// Rows in all, but no more than `most`. Complexity: linear in that.
    [[nodiscard]] std::size_t rows_up_to(std::size_t most) const noexcept {
        if (entries_.size() >= most) return most;  // No store is empty.
        std::size_t rows = 0;
        for (auto e = entries_.begin(); e != entries_.end() && rows < most; ++e)
            rows += read(**e).rows_up_to(most - rows);
        return rows;
    }

    [[nodiscard]] std::size_t rows() const noexcept {
        return rows_up_to(static_cast<std::size_t>(-1));
    }

    template <class F>
    void for_each_dot(F&& f) const {
        for (const row& e : entries_) read(*e).for_each_dot(f);
    }

    [[nodiscard]] const entry* find_entry(const Key& key) const {
        if (const entry* const cached = cache_.find(key)) return cached;
        const row* const e = entries_.find(key);
        return e == nullptr ? nullptr : &**e;
    }
    /// Finds an entry for a change. Only changes fill the cache, because several threads may read a map at once.
    [[nodiscard]] place find_entry(const Key& key) {
        if (entry* const cached = cache_.find(key)) return cached;
        row* const e = entries_.find(key);
        if (e == nullptr) return nullptr;
        cache_.insert(**e, entries_);
        return &**e;
    }
    [[nodiscard]] const Store* find(const Key& key) const {
        const entry* const e = find_entry(key);
        return e == nullptr ? nullptr : &read(*e);
    }

    /// The place of a key. One that is not there gets an empty store: to be filled, or given to `settle`.
    template <class K>
    [[nodiscard]] place place_for(K&& key) {
        if (entry* const found = find_entry(value_in(key))) return found;
        row added = make_row(std::forward<K>(key), Store());
        entry* const at = &*added;
        entries_.insert(std::move(added));
        cache_.insert(*at, entries_);
        return at;
    }
    /// Removes the key at a place, if its store is empty.
    void settle(place at) {
        if (!read(*at).is_empty()) return;
        cache_.erase(*at);
        entries_.erase(key_in(*at));
    }
    /// Tells that the store at a place is about to change: of `events`, just `alive` will be in it. Where this
    /// throws, nothing is lost. The index is then ahead of the store, so the result drops the index unless the caller
    /// marks the change as complete.
    [[nodiscard]] index_change prepare(place at, const causal_context<Replica>& events,
                                       const Store& alive) {
        if (index_.is_built()) {
            index_change change(index_);
            index_.erase(events, at);
            alive.for_each_dot([&](const dot<Replica>& d) { index_.insert(d, *at); });
            change.is_complete = true;
        }
        return index_change(index_);
    }

    /// The place of a key whose store is about to change. At its end, also by an exception, it is settled.
    class new_place {
    public:
        /// `found` is what find_entry has returned for the key.
        new_place(keyed_stores& stores, const Key& key, place found = nullptr)
            : stores_(&stores), at_(found != nullptr ? found : stores.place_for(key)) {}
        new_place(const new_place&) = delete;
        new_place& operator=(const new_place&) = delete;
        ~new_place() { stores_->settle(at_); }

        /// As that of the stores.
        [[nodiscard]] index_change prepare(const causal_context<Replica>& events,
                                           const Store& alive) {
            return stores_->prepare(at_, events, alive);
        }
        [[nodiscard]] Store& store() const { return edit(*at_); }
        [[nodiscard]] place get() const noexcept { return at_; }

    private:
        keyed_stores* stores_;
        place at_;
    };

    /// Takes a key and its store out, if it is there.
    [[nodiscard]] std::optional<row> take(const Key& key) {
        if constexpr (shared_by_maps<Store>) {
            if (row* const e = entries_.find(key)) unshare(**e);
        }
        std::optional<row> taken = entries_.take(key);
        if (!taken.has_value()) return taken;
        cache_.erase(**taken);
        if (index_.is_built()) {
            read(**taken).for_each_dot([&](const dot<Replica>& d) { index_.erase(d); });
        }
        return taken;
    }

    /// Sets the stores of some keys, by moving.
    void replace(keyed_stores&& more) {
        index_.forget();
        more.forget_places();
        entries_.join(std::move(more.entries_),
                      [](row& own, row&& x) { own->second = std::move(x->second); });
    }

    /// Adds a store under a key that is not there. Requires: the store is not empty.
    template <class S>
    void add(held<Key> key, S&& store) {
        index_.forget();
        entries_.insert(make_row(std::move(key), Store(std::forward<S>(store))));
    }
    /// Gives empty stores their first key. Returns: its store, to be filled.
    [[nodiscard]] Store& start(const Key& key) {
        index_.forget();
        row first = make_row(key, Store());
        Store& store = edit(*first);
        entries_.append(std::move(first));
        return store;
    }
    /// As add, of the largest key so far.
    void append(held<Key> key, Store store) {
        index_.forget();
        entries_.append(make_row(std::move(key), std::move(store)));
    }
    /// Adds what `take` took from a store whose taken_type this is. Requires: the key is not there.
    template <class From>
    void add_taken(const From& /*from*/, std::optional<typename From::row>&& taken) {
        if (!taken.has_value()) return;
        add(std::move((*taken)->first), From::inner_type::all_of(std::move(From::edit(**taken))));
    }

    /// Copies all stores that are shared, so that they can be moved without an exception.
    void unshare() {
        if constexpr (shared_by_maps<Store>) entries_.for_each_mutable([](row& e) { unshare(*e); });
    }

    void clear() noexcept {
        forget_places();
        entries_.clear();
    }

    /// Where a copy throws, a part of the other was merged, or nothing.
    void merge(const causal_context<Replica>& mine, const keyed_stores& other,
               const causal_context<Replica>& theirs) {
        index_.forget();
        sorted_rows<row, key_of> news;
        auto at = other.entries_.begin();
        const auto add_next = [&] {
            Store added = read(**at).since(mine);
            if (!added.is_empty()) news.append(make_row((*at)->first, std::move(added)));
            ++at;
        };
        {
            const Store none;
            bool may_have_empty = true;  // After an exception nobody knows.
            const coterie::detail::scope_exit clean([&] {
                if (may_have_empty) erase_empty();
            });
            bool is_any_empty = false;
            entries_.for_each_mutable([&](row& e) {
                const Store* beside = &none;
                while (at != other.entries_.end()) {
                    if (detail::is_same_value(key_in(**at), key_in(*e))) {
                        beside = &read(**at++);
                        break;
                    }
                    if (detail::is_less_value(key_in(*e), key_in(**at))) break;
                    add_next();
                }
                edit(*e).merge(mine, *beside, theirs);
                is_any_empty = is_any_empty || read(*e).is_empty();
            });
            may_have_empty = is_any_empty;
        }
        while (at != other.entries_.end()) add_next();
        entries_.join(std::move(news));
    }

    /// As in dot_store.hpp. It declines a delta that has not exactly one key, and may decline one that comes late.
    bool merge_delta(const keyed_stores& other, const delta_events<Replica>& events) {
        if (other.entries_.size() != 1) return false;
        // A later delta has usually replaced such an event, so the search for its key would be in vain.
        if (index_.is_built() && events.was_last_known()) return false;
        const entry& theirs = *other.entries_.front();
        const new_place own(*this, key_in(theirs));
        index_change change(index_);
        const bool is_merged = own.store().merge_delta(read(theirs), events);
        if (is_merged && index_.is_built()) {
            events.for_each_known([this](const dot<Replica>& d) { index_.erase(d); });
            read(theirs).for_each_dot([&](const dot<Replica>& d) { index_.insert(d, *own.get()); });
        }
        change.is_complete = true;
        return is_merged;
    }

    /// Adds the rows that are not there, by moving.
    void absorb(keyed_stores&& more) {
        if (entries_.empty()) {
            *this = std::move(more);
            return;
        }
        more.forget_places();
        index_change change(index_);
        more.entries_.for_each_mutable([&](row& e) {
            row* const own = entries_.find(key_in(*e));
            if (index_.is_built()) {
                const entry* const under = own == nullptr ? &*e : &**own;
                read(*e).for_each_dot([&](const dot<Replica>& d) { index_.insert(d, *under); });
            }
            if (own != nullptr) edit(**own).absorb(std::move(edit(*e)));
        });
        entries_.join(std::move(more.entries_));
        change.is_complete = true;
    }

    /// Makes the index, if there is none.
    void prepare_to_find_events() {
        if (!index_.is_built()) build(index_);
    }
    /// Whether a small part of it is found without going through all.
    [[nodiscard]] bool finds_events() const noexcept { return index_.is_built(); }

    /// Appends those of some events that are alive. Complexity: linear without an index.
    void collect_alive(const causal_context<Replica>& events,
                       std::vector<dot<Replica>>& alive) const {
        if (index_.is_built()) {
            index_.collect(events, alive);
        } else {
            for (const row& e : entries_) read(*e).collect_alive(events, alive);
        }
    }

    /// Removes those of some rows that `other` has not, and calls `f(dot)` for each of them. Requires: they are alive.
    void remove_lost(std::span<const dot<Replica>> seen, const keyed_stores& other, const auto& f) {
        const auto forget = [&](const dot<Replica>& d) {
            index_.erase(d);
            f(d);
        };
        for_each_key_of(seen, [&](entry& e, std::span<const dot<Replica>> dots) {
            const Store none;
            const Store* const beside = other.find(key_in(e));
            edit(e).remove_lost(dots, beside == nullptr ? none : *beside, forget);
            settle(&e);
        });
    }

    /// What was taken out of a store, to be put back.
    using taken_type = keyed_stores<Key, typename Store::taken_type, Replica>;
    /// All of a store, as what was taken out.
    static taken_type all_of(keyed_stores&& store) {
        store.unshare();
        store.forget_places();
        if constexpr (std::same_as<taken_type, keyed_stores>) {
            return std::move(store);
        } else {
            taken_type all;
            store.entries_.for_each_mutable([&all](row& e) {
                all.append(std::move(e->first), Store::all_of(std::move(edit(*e))));
            });
            store.clear();
            return all;
        }
    }
    /// Puts back what was taken out, and removes all of `events`.
    void put_back(taken_type&& taken, const causal_context<Replica>& events) {
        if (!events.empty()) remove_all(events);
        taken.for_each_mutable([&](auto& e) {
            entry* const at = place_for(std::move(e.first));
            if (index_.is_built()) {
                taken_type::read(e).for_each_dot([&](const dot<Replica>& d) {
                    if (!events.contains(d)) index_.insert(d, *at);
                });
            }
            edit(*at).put_back(std::move(taken_type::edit(e)), events);
            settle(at);
        });
        taken.clear();
    }

    /// Copies of what a merge with `other` would remove.
    [[nodiscard]] taken_type lost_to(const keyed_stores& other,
                                     const causal_context<Replica>& theirs) const {
        taken_type lost;
        const Store none;
        entries_.for_each_beside(other.entries_, [&](const row& e, const row* beside) {
            auto rows = read(*e).lost_to(beside == nullptr ? none : read(**beside), theirs);
            if (!rows.is_empty()) lost.append(e->first, std::move(rows));
        });
        return lost;
    }
    /// The same, where just `seen` of what is alive here was seen there.
    [[nodiscard]] taken_type lost_among(std::span<const dot<Replica>> seen,
                                        const keyed_stores& other) {
        taken_type lost;
        for_each_key_of(seen, [&](entry& e, std::span<const dot<Replica>> dots) {
            const Store none;
            const Store* const beside = other.find(key_in(e));
            auto rows = edit(e).lost_among(dots, beside == nullptr ? none : *beside);
            if (!rows.is_empty()) lost.add(e.first, std::move(rows));
        });
        return lost;
    }

    /// Calls `f(entry)` for all entries, to be moved from.
    template <class F>
    void for_each_mutable(F&& f) {
        forget_places();
        entries_.for_each_mutable([&f](row& e) { f(*e); });
    }

    [[nodiscard]] keyed_stores since(const causal_context<Replica>& context) const {
        keyed_stores rest;
        for (const row& e : entries_) {
            Store s = read(*e).since(context);
            if (!s.is_empty()) rest.append(e->first, std::move(s));
        }
        return rest;
    }

    /// The rows of some events. A store of more than a few keys builds its index for this.
    [[nodiscard]] keyed_stores select(const causal_context<Replica>& events) {
        keyed_stores rows;
        const auto add_rows = [&rows](entry& e, const causal_context<Replica>& some) {
            Store s = edit(e).select(some);
            if (!s.is_empty()) rows.append(e.first, std::move(s));
        };
        if (entries_.size() <= 16) {
            entries_.for_each_mutable([&](row& e) { add_rows(*e, events); });
            return rows;
        }
        prepare_to_find_events();
        std::vector<dot<Replica>> alive;
        index_.collect(events, alive);
        for_each_key_of(alive, [&](entry& e, std::span<const dot<Replica>> dots) {
            causal_context<Replica> some;
            for (const dot<Replica>& d : dots) some.insert(d);
            add_rows(e, some);
        });
        return rows;
    }

    [[nodiscard]] bool keeps_all_of(const keyed_stores& other,
                                    const causal_context<Replica>& mine) const {
        const Store none;
        return std::ranges::all_of(other.entries_, [&](const row& e) {
            const Store* const own = find(key_in(*e));
            return (own == nullptr ? none : *own).keeps_all_of(read(*e), mine);
        });
    }

    /// A dot that is in both, under different keys or with different values.
    [[nodiscard]] std::optional<dot<Replica>> find_conflict(const keyed_stores& other) const {
        index_type built;
        if (!index_.is_built()) build(built);
        return find_conflict(other, index_.is_built() ? index_ : built);
    }
    /// The same, where `all` has the dots of the outermost store. So an inner one needs no index.
    template <class OuterEntry>
    [[nodiscard]] std::optional<dot<Replica>> find_conflict(
        const keyed_stores& other, const dot_index<OuterEntry, Replica>& all) const {
        std::optional<dot<Replica>> found;
        const Store none;
        for (const row& e : other.entries_) {
            const Store* const own = find(key_in(*e));
            const Store& same = own == nullptr ? none : *own;
            if constexpr (is_nested) {
                found = same.find_conflict(read(*e), all);
            } else {
                found = same.find_conflict(read(*e));
                read(*e).for_each_dot([&](const dot<Replica>& d) {
                    if (!same.is_alive(d) && all.find(d) != nullptr) found = d;
                });
            }
            if (found.has_value()) break;
        }
        return found;
    }

    /// Whether an event has rows in two places. Changes and merges do not make such a state.
    [[nodiscard]] bool has_dot_twice() const {
        std::vector<dot<Replica>> dots;
        dots.reserve(rows());
        for_each_dot([&dots](const dot<Replica>& d) { dots.push_back(d); });
        return is_any_twice(std::move(dots));
    }

    friend bool operator==(const keyed_stores& a, const keyed_stores& b) {
        const auto is_same = [](const row& x, const row& y) {
            return detail::is_same_value(key_in(*x), key_in(*y)) && x->second == y->second;
        };
        return a.entries_.size() == b.entries_.size() &&
               std::equal(a.entries_.begin(), a.entries_.end(), b.entries_.begin(), is_same);
    }

    void encode(writer& w) const
        requires encodable<Key>
    {
        w.varint(entries_.size());
        for (const row& e : entries_) {
            encode_to(w, key_in(*e));
            read(*e).encode(w);
        }
    }
    /// Errors: invalid_value where keys are not in order, or a store is empty. `how` goes to the inner stores.
    template <class... How>
    static keyed_stores decode(reader& r, const causal_context<Replica>& context, const How&... how)
        requires encodable<Key>
    {
        keyed_stores stores;
        const std::size_t size = r.count();
        constexpr std::size_t shared = shared_by_maps<Store> ? sizeof(Store) + sizeof(void*) : 0;
        constexpr std::size_t own = sizeof(entry) - uncounted_bytes<Store>;
        (void)r.count_memory(size,
                             own + coterie::detail::held_bytes<Key> + shared + 4 * sizeof(void*));
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            auto name = r.value<Key>();
            row next = make_row(std::move(name), Store::decode(r, context, how...));
            if (read(*next).is_empty() || !stores.entries_.append_decoded(std::move(next)))
                r.fail(decode_errc::invalid_value);
        }
        return stores;
    }

private:
    using index_type = dot_index<entry, Replica>;
    using located_dot = typename index_type::located_dot;

    static constexpr bool is_nested = requires { typename Store::inner_type; };

    struct key_of {
        const Key& operator()(const row& x) const noexcept { return key_in(*x); }
    };

    template <class K, class S>
    [[nodiscard]] static row make_row(K&& key, S&& store) {
        return row(std::in_place, std::forward<K>(key), std::forward<S>(store));
    }

    static void unshare(entry& e) {
        [[maybe_unused]] Store& store = edit(e);
        if constexpr (is_nested) store.unshare();
    }

    /// Makes an index of all dots.
    void build(index_type& index) const {
        std::vector<located_dot> all;
        for (const row& e : entries_) {
            read(*e).for_each_dot([&](const dot<Replica>& d) { all.push_back({d, &*e}); });
        }
        index.build(std::move(all));
    }

    /// Calls `f(entry, dots)` for each key that some dots are under. Requires: they are alive. Does not use the entry
    /// after f.
    template <class F>
    void for_each_key_of(std::span<const dot<Replica>> seen, F&& f) {
        prepare_to_find_events();
        std::vector<located_dot> rows;
        rows.reserve(seen.size());
        for (const dot<Replica>& d : seen) rows.push_back({d, index_.find(d)});
        std::sort(rows.begin(), rows.end(), [](const located_dot& a, const located_dot& b) {
            if (a.under == b.under) return a.at < b.at;
            return detail::is_less_value(key_in(*a.under), key_in(*b.under));
        });
        std::vector<dot<Replica>> dots;
        for (auto r = rows.begin(); r != rows.end();) {
            const entry* const under = r->under;
            dots.clear();
            for (; r != rows.end() && r->under == under; ++r) dots.push_back(r->at);
            // The index has const pointers only because a const store can build one too.
            f(const_cast<entry&>(*under), std::span<const dot<Replica>>(dots));
        }
    }

    /// Drops all pointers to the entries, before these are freed or moved away.
    void forget_places() noexcept {
        index_.forget();
        cache_.clear();
    }

    void erase_empty() {
        entries_.erase_if([this](const row& e) {
            const bool is_empty = read(*e).is_empty();
            if (is_empty) cache_.erase(*e);
            return is_empty;
        });
    }

    /// Removes all rows whose events are in a set.
    void remove_all(const causal_context<Replica>& events) {
        if (index_.is_built()) {
            std::vector<dot<Replica>> alive;
            index_.collect(events, alive);
            remove_lost(alive, keyed_stores(), ignore_dot());
        } else {
            std::vector<dot<Replica>> alive;
            entries_.for_each_mutable([&](row& e) {
                // An undo calls this, and must not copy a shared store that the change has not touched.
                alive.clear();
                read(*e).collect_alive(events, alive);
                if (!alive.empty()) edit(*e).put_back({}, events);
            });
            erase_empty();
        }
    }

    // These two come first, so that an assignment drops their pointers before the copy of an entry can throw.
    index_type index_;
    key_cache<Key, entry> cache_;
    sorted_rows<row, key_of> entries_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
