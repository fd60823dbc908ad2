// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a start takes what ended starts have left in a value: their shares in maps of counters, and their quota in bounded
// counters. Both are ordinary changes, which peers merge like any other. impl/replicator/handoff.hpp says when they are safe.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/count_shares.hpp>
#include <coterie/crdt/detail/struct_lattice.hpp>
#include <coterie/crdt/or_map.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

using causality::replica_id;
using crdt::detail::crdt_struct;
using crdt::detail::fields_of;
using crdt::detail::for_each_field;

/// Says what a type holds that can be handed off.
template <class Value>
struct inheritance {
    static constexpr bool has_shares = false;
    static constexpr bool has_quota = std::same_as<Value, crdt::bounded_counter<>>;
};
template <class Key, class Value>
struct inheritance<crdt::or_map<Key, Value>> {
    static constexpr bool has_shares =
        crdt::detail::shareable<typename crdt::detail::innermost<Value>::type>;
    static constexpr bool has_quota = inheritance<Value>::has_quota;
};
template <class... Field>
struct inheritance<std::tuple<Field&...>> {
    static constexpr bool has_shares = (inheritance<Field>::has_shares || ...);
    static constexpr bool has_quota = (inheritance<Field>::has_quota || ...);
};
template <crdt_struct Struct>
struct inheritance<Struct> : inheritance<crdt::detail::fields_tuple<Struct>> {};

/// Adds inherited shares to those of their heir.
///
/// It touches only the keys of a delta that no peer has seen yet. A new share under any other key would be an update
/// that nobody has made, and would revive the key after a concurrent remove.
class share_folder {
public:
    share_folder(const replica_id& me, const std::set<replica_id>& inherited)
        : me_(me), inherited_(&inherited) {}

    /// Changes a value, and the delta of its latest updates.
    template <class Value>
    void fold(Value& value, Value& delta) {
        using access = crdt::detail::causal_access;
        if constexpr (crdt_struct<Value>) {
            const auto fold_field = [this](auto& field, auto& news) { this->fold(field, news); };
            detail::for_each_field(fold_field, detail::fields_of(value), detail::fields_of(delta));
        } else if constexpr (inheritance<Value>::has_shares) {
            const auto next = value.context().next(me_);
            if (!next.has_value()) return;
            next_ = *next;
            Value moves;
            auto& state = access::state(moves);
            state.store() = folded(access::whole(value).store(), access::whole(delta).store());
            if (events_.empty()) return;
            state.context.insert_all(std::exchange(events_, {}));
            value.merge(moves);
            delta.merge(moves);
        }
    }

private:
    /// Returns the new shares of the changed keys.
    template <class Keys>
        requires requires { typename Keys::inner_type; }
    Keys folded(const Keys& all, const Keys& changed) {
        Keys result;
        for (const auto& entry : changed.entries()) {
            const auto& key = Keys::key_in(*entry);
            const auto* const rows = all.find(key);
            if (rows == nullptr) continue;
            auto shares = folded(*rows, Keys::read(*entry));
            if (!shares.is_empty()) result.append(key, std::move(shares));
        }
        return result;
    }

    /// Returns one share in the place of the own and the inherited ones, or none if there is nothing to fold.
    template <class Counter>
    crdt::detail::count_shares<Counter, replica_id> folded(
        const crdt::detail::count_shares<Counter, replica_id>& all, const auto& changed) {
        const auto is_own = [this](const auto& e) { return e.at.replica == me_; };
        if (std::ranges::none_of(changed.entries(), is_own) ||
            next_.counter > causality::max_counter)
            return {};
        crdt::detail::count_share<Counter> sum;
        std::vector<causality::dot<>> replaced;
        for (const auto& e : all.entries()) {
            if (!is_own(e) && !inherited_->contains(e.at.replica)) continue;
            for (std::size_t side = 0; side < sum.counts.size(); ++side) {
                sum.counts[side] += e.value().counts[side];
                if (sum.counts[side] < e.value().counts[side]) return {};  // The sum overflows.
            }
            replaced.push_back(e.at);
        }
        if (replaced.size() < 2) return {};
        crdt::detail::count_shares<Counter, replica_id> result;
        result.insert(next_, std::move(sum));
        events_.insert(events_.end(), replaced.begin(), replaced.end());
        events_.push_back(next_);
        ++next_.counter;
        return result;
    }

    replica_id me_;
    const std::set<replica_id>* inherited_;
    causality::dot<> next_;
    std::vector<causality::dot<>> events_;  // the new shares of a map, and those that they replace
};

/// Calls `f(id, quota)` for each replica that has ever had quota, in each bounded counter of a value.
template <class Value, class F>
void for_each_quota(const Value& value, const F& f, bool enters_maps = true) {
    if constexpr (std::same_as<Value, crdt::bounded_counter<>>) {
        for (const auto& [id, quota] : value.quotas()) f(id, quota);
    } else if constexpr (crdt_struct<Value>) {
        const auto visit = [&](const auto& field) {
            detail::for_each_quota(field, f, enters_maps);
        };
        detail::for_each_field(visit, detail::fields_of(value));
    } else if constexpr (inheritance<Value>::has_quota) {
        if (!enters_maps) return;
        for (const auto& [key, inner] : value) detail::for_each_quota(inner, f);
    }
}

/// Transfers inherited quota to its heir. In maps it looks only at the keys of `news`. Returns: whether there was any.
template <class Value>
bool collect_quota(Value& value, const Value& news, const std::set<replica_id>& inherited,
                   const replica_id& me) {
    bool has_found = false;
    if constexpr (std::same_as<Value, crdt::bounded_counter<>>) {
        for (const auto& [id, quota] : value.quotas())
            if (quota > 0 && inherited.contains(id) &&
                crdt::detail::quota_access::move(value, id, me, quota))
                has_found = true;
    } else if constexpr (crdt_struct<Value>) {
        const auto collect = [&](auto& field, const auto& changed) {
            if (detail::collect_quota(field, changed, inherited, me)) has_found = true;
        };
        detail::for_each_field(collect, detail::fields_of(value), detail::fields_of(news));
    } else if constexpr (inheritance<Value>::has_quota) {
        // The keys of such a map cannot be removed, so an update of each revives nothing.
        for (const auto& key : news.keys()) {
            const auto changed = news.find_or_default(key);
            auto trial = value.find_or_default(key);
            if (!detail::collect_quota(trial, changed, inherited, me)) continue;
            const auto collect = [&](auto& inner) {
                detail::collect_quota(inner, changed, inherited, me);
            };
            if (value.update(me, key, collect)) has_found = true;
        }
    }
    return has_found;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
