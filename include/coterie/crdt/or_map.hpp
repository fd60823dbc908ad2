// SPDX-License-Identifier: BSL-1.0
#pragma once

// A map of replicated values. A remove takes away what its replica has seen of the value. A concurrent change to the
// value survives, and the key with it. Values may be or_maps too.
//
//   crdt::or_map<std::string, crdt::or_counter<>> cart;
//   auto delta = cart.increment(me, "apples", 3);     // `update` changes a value of any type
//   cart.remove(me, "pears");
//   if (const auto apples = cart.find("apples")) ...
//   for (const auto& [item, amount] : cart) ...
//
// If two replicas create a key at the same time, they have created one value, with the changes of both. All values
// share the causal context of the map, so a removed key leaves nothing behind.
//
// If a remove does not know of an update, this survives:
//   values over dots (or_counter, or_set, mv_register, the flags, rw_set, or_map)   that one change;
//   g_counter, pn_counter                  all that the updating replica had counted; what others had counted goes;
//   other lattices (registers by time, g_set ...)   the whole value, as the updating replica had it.
//
// A g_counter or pn_counter keeps one share for each replica, under the event of its last update. One replica counts
// 2, and then 1 while another removes the key: the count is 3. So their remove has a name that says so.
//
// A bounded_counter can be a value, but cannot be removed: the same quota could be spent twice.
// Source: Almeida, Shoker and Baquero, "Delta State Replicated Data Types", arXiv:1603.01529, section 7.4.

#include <concepts>
#include <cstddef>
#include <limits>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/cursor_iterator.hpp>
#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/amount.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/change_function.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/detail/counter_map_wire.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/found_value.hpp>
#include <coterie/crdt/detail/journal.hpp>
#include <coterie/crdt/detail/keyed_stores.hpp>
#include <coterie/crdt/detail/sorted_rows.hpp>
#include <coterie/crdt/detail/summed_rows.hpp>
#include <coterie/crdt/detail/total_order.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

namespace detail {

template <class Value, replica_name Replica>
struct store_for;

/// The type of the values of a map, through all maps in it.
template <class Value>
struct innermost {
    using type = Value;
};

}  // namespace detail

/// A map of replicated values, where a change wins over a concurrent remove.
///
/// A regular type; a lattice. Complexity: find, update and remove logarithmic in the number of keys, plus what the
/// value takes. A merge is linear; for a small delta it is logarithmic for each event. The first such merge is
/// linear, and builds an index: 8 bytes for each live event, and 120 for each 512 events of a replica of which any is
/// alive. An update can build it too. With string or integer keys, changes also fill a hash table of 16 to 32 bytes
/// for each key, which finds most keys in constant time. Copies omit both.
/// Thread safety: only concurrent reads are safe.
template <class Key, lattice Value, causality::replica_name Replica = causality::replica_id>
class or_map
    : public detail::causal_value<
          or_map<Key, Value, Replica>,
          detail::keyed_stores<Key, typename detail::store_for<Value, Replica>::type, Replica>,
          Replica> {
    static_assert(detail::check_sorted_key<Key>());
    static constexpr bool has_shares = detail::shareable<typename detail::innermost<Value>::type>;
    struct cursor;

public:
    /// A read-only forward iterator. A change of the map invalidates it.
    using const_iterator = coterie::detail::cursor_iterator<cursor>;
    /// \copydoc const_iterator
    using iterator = const_iterator;

    /// The number of the type in an envelope.
    static constexpr wire_type type_on_wire = wire_type::or_map;

    /// Whether keys can be removed. That is false for bounded_counters, for structs with a counter or a value over
    /// dots, and for maps of these.
    static constexpr bool is_removable = detail::is_removable<Value>;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would zero the inline buffers
    constexpr or_map() noexcept {}

    /// Calls `f(value)` to change the value of a key. A missing key gets a new value. Returns: the delta of the map.
    ///
    /// The delta has all that f did, and changes no other key. f need not return anything. If it returns an error or
    /// throws, the map does not change. If it returns a value, that is merged. f may read other keys of the map.
    /// If values are over dots, f must not read its own key in the map.
    /// Moving from a container copies it, for the rollback. If that copy throws, the move yields an empty value, and
    /// `update` throws after f has returned. An f that returns an `expected` with another error type does not compile.
    ///
    /// Errors: those of f; dots_exhausted; counter_overflow if a
    /// replica's share of a counter does not fit 64 bits; foreign_value or reused_dot if f merges, assigns or returns
    /// a value over dots that is no current copy of this one; update_in_progress if f changes the map itself, or
    /// copies or encodes a map of values over dots.
    /// Complexity: an lww_map is copied. A g_set or two_phase_set takes amortised O(sqrt n) while an earlier delta
    /// exists, and is copied if the map is nested or used by anti_entropy.
    template <class F>
    [[nodiscard]] expected<or_map, crdt_errc> update(const Replica& r, const Key& key, F&& f) {
        expected<or_map, crdt_errc> delta;
        std::optional<crdt_errc> error;
        if (this->loan().refuses_change()) {
            error = crdt_errc::update_in_progress;
        } else if constexpr (detail::causal<Value>) {
            error = update_lent(r, key, f, *delta);
        } else {
            error = update_copy(r, key, f, *delta);
        }
        if (error.has_value()) delta = unexpected(*error);
        return delta;
    }

    /// Adds to the counter of a key, as an `update` with `counter.increment(r, amount)` does. Returns: the same delta.
    ///
    /// Errors: those of that update. Complexity: logarithmic. For a g_counter or pn_counter it is linear in the replicas
    /// that have counted under the key, like `update`, for the first count of `r`, near an overflow, and while the key
    /// has counts that 0.1.0 or a replicator of 0.3.0 has stored.
    [[nodiscard]] expected<or_map, crdt_errc> increment(const Replica& r, const Key& key,
                                                        detail::amount amount = 1)
        requires detail::shareable<Value> || std::same_as<Value, or_counter<Replica>>
    {
        if constexpr (detail::shareable<Value>) {
            return count_in_share(r, key, amount, amount.is_negative(),
                                  [&](Value& counter) { return counter.increment(r, amount); });
        } else {
            return add_amount(r, key, amount, amount.is_negative());
        }
    }

    /// Subtracts from the pn_counter or or_counter of a key, in the same way.
    [[nodiscard]] expected<or_map, crdt_errc> decrement(const Replica& r, const Key& key,
                                                        detail::amount amount = 1)
        requires std::same_as<Value, pn_counter<Replica>> ||
                 std::same_as<Value, or_counter<Replica>>
    {
        if constexpr (detail::shareable<Value>) {
            return count_in_share(r, key, amount, !amount.is_negative(),
                                  [&](Value& counter) { return counter.decrement(r, amount); });
        } else {
            return add_amount(r, key, amount, !amount.is_negative());
        }
    }

    /// Removes a key, with all that was seen of its value here. Returns: the delta.
    or_map remove(const Replica& /*r*/, const Key& key) {
        static_assert(!has_shares,
                      "an update that races with this remove brings the count of a g_counter or "
                      "pn_counter back: make the value an or_counter, or call "
                      "remove_unless_concurrently_updated");
        return take_key(key);
    }

    /// Removes all keys that were seen here. Returns: the delta.
    or_map clear(const Replica& /*r*/) {
        static_assert(!has_shares,
                      "an update that races with this clear brings the count of a g_counter or "
                      "pn_counter back: make the value an or_counter, or call "
                      "clear_unless_concurrently_updated");
        return take_keys();
    }

    /// Removes a key from a map of g_counters or pn_counters, or of maps of these. Returns: the delta.
    ///
    /// A concurrent update of a counter brings back all that its replica has counted there.
    or_map remove_unless_concurrently_updated(const Replica& /*r*/, const Key& key)
        requires has_shares
    {
        return take_key(key);
    }

    /// Removes all keys that were seen here, in the same way.
    or_map clear_unless_concurrently_updated(const Replica& /*r*/)
        requires has_shares
    {
        return take_keys();
    }

    /// Returns the value of a key as it is now, or nothing. Later changes of either do not affect the other.
    ///
    /// The result is a `std::optional<Value>`, through a derived class with which `find(key)->increment(me)` does not
    /// compile. A pointer or an iterator into it is valid only while that copy lives.
    /// A value over dots has the causal context of the map. So merge it only with values of the same key.
    /// Complexity: it shares that context with this map, and a set or map also its elements. They are copied only if
    /// either of the two changes them while both exist. A g_set, two_phase_set or lww_map with concurrent updates
    /// is merged on each call, until the key's next update.
    [[nodiscard]] detail::found_value<Value> find(const Key& key) const {
        const auto* const entry = this->state_.store().find_entry(key);
        if (entry == nullptr) return std::nullopt;
        // During an update, the context of the map is with the lent value.
        return value_of<detail::found_value<Value>>(*entry, !this->is_away());
    }

    /// Returns the value of a key, or a new value if the key is absent. It is const, so that a change does not compile.
    ///
    /// A key is absent while its value over dots is empty: a set without elements, a cleared register, or a flag in
    /// its initial state. Complexity: that of `find`.
    // NOLINTNEXTLINE(readability-const-return-type)
    [[nodiscard]] const Value find_or_default(const Key& key) const {
        if (auto found = find(key)) return std::move(*found);
        Value empty;
        if constexpr (detail::causal<Value>) {
            // With the context, a change of this value takes new events, and a merge honours the removes.
            auto& context = detail::causal_access::state(empty).context;
            causality::detail::context_access::share(this->state_.context, context);
        }
        return empty;
    }

    [[nodiscard]] bool contains(const Key& key) const {
        return this->state_.store().find(key) != nullptr;
    }

    /// Returns the keys, sorted.
    [[nodiscard]] std::vector<Key> keys() const {
        std::vector<Key> all;
        for (const auto& e : this->state_.store().entries()) all.push_back(rows_type::key_in(*e));
        return all;
    }

    /// Iterates over the pairs of a key and a copy of its value, in the order of the keys.
    ///
    /// The values are for reading. A value over dots has only the events of its own elements, because a copy of the
    /// map's context for each key would make a loop quadratic. Use `find` for a value to change, merge or compare.
    [[nodiscard]] const_iterator begin() const {
        return const_iterator({this, this->state_.store().entries().begin()});
    }
    /// \copydoc begin
    [[nodiscard]] const_iterator end() const {
        return const_iterator({this, this->state_.store().entries().end()});
    }

    /// Returns the number of keys.
    [[nodiscard]] std::size_t size() const noexcept {
        return this->state_.store().entries().size();
    }
    [[nodiscard]] bool empty() const noexcept { return this->state_.store().is_empty(); }

private:
    [[nodiscard]] bool may_remove() {
        static_assert(
            is_removable,
            "a bounded_counter cannot be removed from a map: what was taken of it would be "
            "forgotten, and the same quota spent again. Neither can a struct with a field that "
            "numbers its updates: use a struct of maps");
        return !this->loan().refuses_change();
    }

    or_map take_key(const Key& key) {
        or_map delta;
        if (!may_remove()) return delta;
        if (const auto* const store = this->state_.store().find(key)) {
            delta.state_.context = this->dots_of(*store);
        }
        auto rows = this->state_.store().take(key);
        if (auto* const log = this->log()) {
            typename rows_type::taken_type taken;
            taken.add_taken(this->state_.store(), std::move(rows));
            log->keep(std::move(taken));
        }
        return delta;
    }

    or_map take_keys() {
        or_map delta;
        if (!may_remove()) return delta;
        delta.state_.context = this->dots_of(this->state_.store());
        this->take_all();
        return delta;
    }

    using value_store = detail::store_for<Value, Replica>::type;
    using rows_type = detail::keyed_stores<Key, value_store, Replica>;

    struct cursor {
        const or_map* map;
        decltype(std::declval<const rows_type&>().entries().begin()) at;

        [[nodiscard]] std::pair<const Key&, const Value> get() const {
            return {rows_type::key_in(**at), *map->value_of(**at, false)};
        }
        void next() { ++at; }
        bool operator==(const cursor&) const = default;
    };

    /// Builds the value inside the optional, because the move of a counter copies its inline arrays.
    template <class Optional = std::optional<Value>>
    [[nodiscard]] Optional value_of(const rows_type::entry& entry,
                                    [[maybe_unused]] bool with_whole_context) const {
        Optional found(std::in_place);
        if constexpr (detail::causal<Value>) {
            read_causal(entry, with_whole_context, *found);
        } else {
            read_value(rows_type::read(entry), *found);
        }
        return found;
    }

    /// These make an empty value the value of a key.
    void read_causal(const rows_type::entry& entry, bool with_whole_context, Value& value) const {
        auto& state = detail::causal_access::state(value);
        const value_store& store = rows_type::read(entry);
        if constexpr (detail::shared_by_maps<value_store>) {
            state.share(entry.second);
        } else {
            state.store() = store;
        }
        if (with_whole_context) {
            causality::detail::context_access::share(this->state_.context, state.context);
        } else {
            state.context = this->dots_of(store);
        }
    }
    static void read_value(const value_store& store, Value& value) {
        if constexpr (detail::shareable<Value>) {
            detail::read_shares<Value, Replica>(store, value);
        } else {
            if constexpr (detail::has_journal<Value>) {
                if (store.entries().size() == 1) {
                    value = detail::container_access::share(store.entries().back().value());
                    return;
                }
            }
            for (const auto& e : store.entries()) value.merge(e.value());
        }
    }

    /// These make an empty map the delta. Returns: an error.
    template <class F>
    std::optional<crdt_errc> update_lent(const Replica& r, const Key& key, F& f, or_map& delta);
    template <class F>
    std::optional<crdt_errc> update_copy(const Replica& r, const Key& key, F& f, or_map& delta);

    /// Adds to the share that `r` has under a key, and makes an empty map the delta. Returns: false, without a change,
    /// if there is no single such share or the counter might refuse. `update` then decides.
    bool add_to_share(const Replica& r, const Key& key, detail::amount amount, bool is_down,
                      or_map& delta);

    /// Counts by `add_to_share` if it can, and otherwise by an update with f.
    expected<or_map, crdt_errc> count_in_share(const Replica& r, const Key& key,
                                               detail::amount amount, bool is_down, const auto& f) {
        expected<or_map, crdt_errc> delta;
        if (!add_to_share(r, key, amount, is_down, *delta)) delta = update(r, key, f);
        return delta;
    }

    /// Puts an update of an or_counter beside those of its key. That needs no undo log, unlike the function of `update`.
    expected<or_map, crdt_errc> add_amount(const Replica& r, const Key& key, detail::amount amount,
                                           bool is_down);

    /// Calls f while the map refuses changes, and merges what it returns. Returns: an error.
    template <class F>
    std::optional<crdt_errc> call(F& f, Value& value) {
        const auto guard = refuse_changes();
        const auto error = detail::call_change(f, value, [&value](const Value& returned) {
            // The merge of a counter is quicker than the question whether it is needed.
            if (detail::shareable<Value> || !(returned <= value)) value.merge(returned);
        });
        return this->loan().has_refused() ? crdt_errc::update_in_progress : error;
    }

    /// Makes the delta that puts a value under a new event, in the place of the rows of `old`.
    template <class V>
    [[gnu::flatten]] static void describe(const Key& key, const value_store& old,
                                          const causality::dot<Replica>& event, const V& value,
                                          or_map& delta) {
        auto& events = delta.state_.context;
        old.for_each_dot([&events](const causality::dot<Replica>& d) { events.insert(d); });
        events.insert(event);
        delta.state_.store().start(key).insert(event, detail::container_access::share(value));
    }
    /// Makes that change. `found` is the entry of the key, or null. Without a log and for a key that is there, it
    /// copies nothing.
    template <class V>
    void replace(const Key& key, rows_type::place found, const value_store& old,
                 const causality::dot<Replica>& event, V&& value, const or_map& delta);

    /// The part of the map that f works on. It goes back when this ends.
    class lent_value;

    /// Returns a guard. While that exists, the map refuses changes.
    [[nodiscard]] auto refuse_changes() noexcept {
        this->loan().set_away(true, detail::causal<Value>);
        return coterie::detail::scope_exit([this] { this->loan().set_away(false); });
    }
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The store of a value in a map: its own, the shares of a counter, or its whole under the dot of its last update.
template <class Value, replica_name Replica>
struct store_for {
    using type = dot_values<Value, Replica>;
};
template <causal Value, replica_name Replica>
struct store_for<Value, Replica> {
    static_assert(std::same_as<typename Value::replica_type, Replica>,
                  "a map and its values name replicas by one type");
    using type = Value::store_type;
};
template <shareable Value, replica_name Replica>
struct store_for<Value, Replica> {
    static_assert(std::same_as<typename Value::replica_type, Replica>,
                  "a map and its values name replicas by one type");
    using type = count_shares<Value, Replica>;
};

template <class Key, class Value, class Replica>
struct innermost<or_map<Key, Value, Replica>> : innermost<Value> {};

}  // namespace detail

// The value has its part of the store, and the context, while f works on it: nothing is copied.
template <class Key, lattice Value, causality::replica_name Replica>
class or_map<Key, Value, Replica>::lent_value {
public:
    lent_value(or_map& map, const Key& key) : map_(&map), at_(map.state_.store().place_for(key)) {
        auto& lent = detail::causal_access::state(value);
        lent.store() = std::move(rows_type::edit(*at_));
        lent.context = std::move(map.state_.context);
    }
    lent_value(const lent_value&) = delete;
    lent_value& operator=(const lent_value&) = delete;
    ~lent_value() {
        auto& lent = detail::causal_access::state(value);
        rows_type::edit(*at_) = std::move(lent.store());
        map_->state_.store().settle(at_);
        map_->state_.context = std::move(lent.context);
        map_->state_.prepare_to_share_context();
    }

    /// Tells the map what was done to the value.
    [[nodiscard]] rows_type::index_change prepare(const or_map& delta, const value_store& changed) {
        return map_->state_.store().prepare(at_, delta.state_.context, changed);
    }

    Value value;

private:
    or_map* map_;
    rows_type::place at_;
};

template <class Key, lattice Value, causality::replica_name Replica>
template <class F>
std::optional<crdt_errc> or_map<Key, Value, Replica>::update_lent(const Replica& r, const Key& key,
                                                                  F& f, or_map& delta) {
    typename rows_type::taken_type taken;
    const auto told = delta.state_.store().place_for(key);
    if (this->log() != nullptr) (void)taken.place_for(key);
    {
        const auto guard = refuse_changes();
        lent_value lent(*this, key);
        detail::lending<Value> work(lent.value, &r);
        auto change = work.call(f);
        if (this->loan().has_refused()) return crdt_errc::update_in_progress;
        if (!change.has_value()) return change.error();
        auto& changed = detail::causal_access::state(*change);
        rows_type::edit(*told) = std::move(changed.store());
        delta.state_.context = std::move(changed.context);
        auto indexed = lent.prepare(delta, rows_type::read(*told));
        delta.state_.store().settle(told);
        if (auto* const log = this->log()) {
            const auto out = taken.place_for(key);
            rows_type::taken_type::edit(*out) = std::move(work.log().taken());
            taken.settle(out);
            log->note_all_of(work.log());
            log->keep(std::move(taken));
        }
        work.keep();
        indexed.is_complete = true;
    }
    return std::nullopt;
}

// A copy of the value is changed, and takes the place of what it was made of; of a counter, that is one replica's share.
template <class Key, lattice Value, causality::replica_name Replica>
template <class F>
std::optional<crdt_errc> or_map<Key, Value, Replica>::update_copy(const Replica& r, const Key& key,
                                                                  F& f, or_map& delta) {
    const auto event = this->next_event(r);
    if (!event.has_value()) return event.error();
    const auto found = this->state_.store().find_entry(key);
    if constexpr (detail::has_journal<Value>) {
        if (found != nullptr && rows_type::read(*found).entries().size() == 1)
            detail::container_access::compact(rows_type::edit(*found).only_value());
    }
    const value_store none;
    const value_store& rows = found == nullptr ? none : rows_type::read(*found);
    Value value;
    read_value(rows, value);
    if (const auto error = call(f, value)) return error;
    if constexpr (detail::shareable<Value>) {
        const value_store own = detail::shares_replaced_by<Value, Replica>(rows, r);
        detail::count_share<Value> share;
        if (!detail::share_after<Value, Replica>(rows, own, r, value, share))
            return crdt_errc::counter_overflow;
        describe(key, own, *event, share, delta);
        replace(key, found, own, *event, std::move(share), delta);
    } else {
        // A value only grows: what f took away comes back.
        for (const auto& e : rows.entries()) {
            if (!(e.value() <= value)) value.merge(e.value());
        }
        describe(key, rows, *event, value, delta);
        // This may copy, so it is before all changes.
        detail::held<Value>&& own = std::move(value);
        replace(key, found, rows, *event, std::move(own), delta);
    }
    return std::nullopt;
}

template <class Key, lattice Value, causality::replica_name Replica>
bool or_map<Key, Value, Replica>::add_to_share(const Replica& r, const Key& key,
                                               detail::amount amount, bool is_down, or_map& delta) {
    const std::size_t side = is_down ? 1 : 0;
    if (this->is_away() || !amount.is_exact() || side >= detail::counts_of<Value>) return false;
    auto& keys = this->state_.store();
    const auto found = keys.find_entry(key);
    if (found == nullptr) return false;
    value_store& shares = rows_type::edit(*found);
    const auto* const own = shares.entries().only_share_of(r);
    constexpr int bits = std::numeric_limits<decltype(Value().value())>::digits;
    if (own == nullptr || !shares.entries().has_room_for(amount.magnitude(), bits)) return false;
    const auto event = this->next_event(r);
    if (!event.has_value()) return false;

    auto counts = own->value().counts;
    counts[side] += amount.magnitude();
    auto& events = delta.state_.context;
    events.insert(own->at);
    events.insert(*event);
    value_store& sent = delta.state_.store().start(key);
    sent.insert(*event, {counts, {}});
    if (auto* const log = this->log()) {
        typename rows_type::taken_type taken;
        taken.start(key).insert(own->at, own->value());
        log->keep(std::move(taken));
    }
    auto change = keys.prepare(found, events, sent);
    shares.overwrite(own, *event, {counts, {}});
    this->know(*event);
    change.is_complete = true;
    return true;
}

template <class Key, lattice Value, causality::replica_name Replica>
auto or_map<Key, Value, Replica>::add_amount(const Replica& r, const Key& key,
                                             detail::amount amount, bool is_down)
    -> expected<or_map, crdt_errc> {
    if (this->loan().refuses_change()) return unexpected(crdt_errc::update_in_progress);
    const auto found = this->state_.store().find_entry(key);
    const value_store none;
    const value_store& updates = found == nullptr ? none : rows_type::read(*found);
    auto change = detail::change_of(updates.entries().sum(), amount, is_down);
    if (!change.has_value()) return unexpected(change.error());
    const auto event = this->next_event(r);
    if (!event.has_value()) return unexpected(event.error());
    or_map delta;
    describe(key, none, *event, *change, delta);
    replace(key, found, none, *event, *std::move(change), delta);
    return delta;
}

template <class Key, lattice Value, causality::replica_name Replica>
template <class V>
void or_map<Key, Value, Replica>::replace(const Key& key, rows_type::place found,
                                          const value_store& old,
                                          const causality::dot<Replica>& event, V&& value,
                                          const or_map& delta) {
    // Copies come first: after them nothing is but moved.
    const auto& events = delta.state_.context;
    if (auto* const log = this->log(); log != nullptr && !old.is_empty()) {
        typename rows_type::taken_type taken;
        taken.add(key, old);
        log->keep(std::move(taken));
    }
    typename rows_type::new_place own(this->state_.store(), key, found);
    auto change = own.prepare(events, rows_type::read(*delta.state_.store().entries().front()));
    own.store().replace(old, event, std::forward<V>(value));
    this->know(event);
    change.is_complete = true;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// Encodes a map of g_counters or pn_counters with a version, and decodes the layouts of all releases.
template <class Key, class Value, class Replica>
    requires(
        coterie::crdt::detail::shareable<typename coterie::crdt::detail::innermost<Value>::type> &&
        coterie::crdt::detail::is_store_encodable<
            typename coterie::crdt::or_map<Key, Value, Replica>::store_type>)
struct coterie::codec<coterie::crdt::or_map<Key, Value, Replica>>
    : crdt::detail::counter_map_codec<crdt::or_map<Key, Value, Replica>,
                                      typename crdt::detail::innermost<Value>::type> {};

template <class... T>
struct coterie::detail::printer<coterie::crdt::or_map<T...>> : printed_as<printed_shape::crdt_map> {
};
