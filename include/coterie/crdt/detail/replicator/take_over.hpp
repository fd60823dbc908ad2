// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a start of a node continues what its earlier starts have left in a value: their shares in maps of counters, and
// their quota in bounded counters. Both are ordinary changes, which peers merge like any other. lineage.hpp says when
// they are safe.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/detail/dot_store.hpp>
#include <coterie/crdt/detail/exact_sum.hpp>
#include <coterie/crdt/detail/replicator/lineage.hpp>
#include <coterie/crdt/detail/struct_lattice.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// Says what a type holds that can be taken over.
template <class Value>
struct inheritance {
    static constexpr bool has_shares = false;
    static constexpr bool has_quota = std::same_as<Value, bounded_counter<>>;
};
template <class Key, class Value>
struct inheritance<or_map<Key, Value>> {
    static constexpr bool has_shares = shareable<typename innermost<Value>::type>;
    static constexpr bool has_quota = inheritance<Value>::has_quota;
};
template <class... Field>
struct inheritance<std::tuple<Field&...>> {
    static constexpr bool has_shares = (inheritance<Field>::has_shares || ...);
    static constexpr bool has_quota = (inheritance<Field>::has_quota || ...);
};
template <crdt_struct Struct>
struct inheritance<Struct> : inheritance<fields_tuple<Struct>> {};

/// Moves what a start has counted into the totals of its lineage.
///
/// It touches only the keys of a delta that no peer has seen yet. A new share under any other key would be an update
/// that nobody has made, and would revive the key after a concurrent remove.
class share_mover {
public:
    share_mover(const causality::replica_id& me, const lineage& owned, const g_counter<>& versions)
        : me_(me), lineage_(&owned), active_(owned.active_name(versions)) {}

    /// Changes a value, and the delta of its latest updates. Returns: whether anything has moved.
    template <class Value>
    bool move_in(Value& value, Value& delta) {
        if constexpr (!inheritance<Value>::has_shares) {
            return false;
        } else if constexpr (crdt_struct<Value>) {
            bool has_moved = false;
            const auto move_field = [&](auto& field, auto& changes) {
                has_moved = this->move_in(field, changes) || has_moved;
            };
            detail::for_each_field(move_field, detail::fields_of(value), detail::fields_of(delta));
            return has_moved;
        } else {
            return move_in_map(value, delta);
        }
    }

private:
    template <class Map>
    bool move_in_map(Map& map, Map& delta) {
        const auto next = map.context().next(me_);
        if (!next.has_value()) return false;
        next_ = *next;
        Map moves;
        auto& state = causal_access::state(moves);
        state.store() =
            moved(causal_access::whole(map).store(), causal_access::whole(delta).store());
        if (events_.empty()) return false;
        state.context.insert_all(std::exchange(events_, {}));
        map.merge(moves);
        delta.merge(moves);
        return true;
    }

    /// Returns the new shares of the changed keys.
    template <class Keys>
        requires requires { typename Keys::inner_type; }
    Keys moved(const Keys& all, const Keys& changed) {
        Keys result;
        for (const auto& entry : changed.entries()) {
            const auto& key = Keys::key_in(*entry);
            const auto* const rows = all.find(key);
            if (rows == nullptr) continue;
            auto shares = moved(*rows, Keys::read(*entry));
            if (!shares.is_empty()) result.append(key, std::move(shares));
        }
        return result;
    }

    /// Returns one share in the place of this start's own, the lineage's, and those of sealed ids.
    template <class Counter>
    auto moved(const dot_values<count_share<Counter>, causality::replica_id>& all,
               const auto& /*changed*/) {
        count_shares<Counter, causality::replica_id> result;
        const auto own = std::ranges::find_if(all.entries(), [this](const auto& e) {
            return e.at.replica == me_ && !e.value().carried.has_value();
        });
        if (own == all.entries().end() || next_.counter > causality::max_counter) return result;

        Counter total;
        for (const auto& e : all.entries()) {
            const count_share<Counter>& share = e.value();
            if (!share.carried.has_value() || !lineage_->appears_in(share.carried.read())) continue;
            total.merge(share.carried.read());
            events_.push_back(e.at);
        }
        for (const auto& e : all.entries()) {
            if (e.value().carried.has_value() || !lineage_->is_sealed(e.at.replica)) continue;
            add(total, lineage_->third_name(), e.value());
            events_.push_back(e.at);
        }
        add(total, active_, own->value());
        count_share<Counter> share;
        share.carry(std::move(total));
        result.insert(next_, std::move(share));
        events_.push_back(own->at);
        events_.push_back(next_);
        ++next_.counter;
        return result;
    }

    template <class Counter>
    static void add(Counter& total, const causality::replica_id& name,
                    const count_share<Counter>& share) {
        const auto tables = counter_access::tables(total);
        for (std::size_t side = 0; side < tables.size(); ++side) {
            exact_sum sum;
            sum.add(tables[side]->at(name));
            sum.add(share.counts[side]);
            tables[side]->raise(name, sum.saturated());
        }
    }

    causality::replica_id me_;
    const lineage* lineage_;
    causality::replica_id active_;
    causality::dot<> next_;
    std::vector<causality::dot<>> events_;  // the new shares of a map, and those that they replace
};

/// Transfers the quota of a node's earlier starts to the present one.
struct quota_heir {
    causality::replica_id me;

    /// Returns whether the value has changed.
    template <class Value>
    bool inherit(Value& value) const {
        bool has_changed = false;
        if constexpr (crdt_struct<Value>) {
            const auto inherit_field = [&](auto& field) {
                has_changed = this->inherit(field) || has_changed;
            };
            detail::for_each_field(inherit_field, detail::fields_of(value));
        } else if constexpr (inheritance<Value>::has_quota) {
            // The keys of such a map cannot be removed, so an update of each revives nothing.
            for (const auto& key : value.keys()) {
                if (auto trial = value.find_or_default(key); !inherit(trial)) continue;
                const auto updated =
                    value.update(me, key, [this](auto& inner) { this->inherit(inner); });
                has_changed = has_changed || updated.has_value();
            }
        }
        return has_changed;
    }

    bool inherit(bounded_counter<>& counter) const {
        std::vector<causality::replica_id> earlier;
        counter.for_each_move(
            [&](const auto& /*from*/, const causality::replica_id& to, std::uint64_t /*count*/) {
                if (to.id == me.id && to != me) earlier.push_back(to);
            });
        bool has_changed = false;
        for (const causality::replica_id& owner : earlier) {
            const std::uint64_t quota = counter.quota(owner);
            if (quota > 0 && counter.transfer(owner, me, quota).has_value()) has_changed = true;
        }
        return has_changed;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
