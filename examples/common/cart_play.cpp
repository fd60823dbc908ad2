// SPDX-License-Identifier: BSL-1.0

// Plays a cart script. No step copies or merges a whole cart, so the cost of a step does not grow with the script.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/vector_clock.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>

#include "common/cart.hpp"
#include "common/cart_versions.hpp"

namespace examples {
namespace {

using cart_version = cart_versions::version;

/// Returns what an edit makes of a cart that is kept as a whole.
cart_version edited(cart_versions& carts, cart_version cart, const cart_step& step,
                    std::size_t item) {
    const std::uint64_t had = carts.amount(cart, item),
                        count = static_cast<std::uint64_t>(step.count);
    if (step.what == cart_step::kind::put) return carts.with(cart, item, had + count);
    return carts.with(cart, item,
                      step.what == cart_step::kind::take ? had - std::min(had, count) : 0);
}

/// The last writer wins, by the number of the step: clocks without error, which is kind to it.
struct whole_cart {
    coterie::crdt::lww_register<cart_version, std::uint64_t, std::size_t> value;

    [[nodiscard]] cart_version read() const { return value.value_or(cart_versions::empty); }
};

/// Versions that do not know of each other.
struct sibling_carts {
    struct version {
        coterie::causality::vector_clock<std::size_t> at;
        cart_version cart;
    };
    std::vector<version> versions;

    /// Of each item the largest amount in any version: no put is lost, and what was removed may come back.
    [[nodiscard]] cart_version merged(cart_versions& carts) const {
        cart_version all = cart_versions::empty;
        for (const auto& v : versions) all = carts.larger(all, v.cart);
        return all;
    }
    void assign(std::size_t replica, cart_version cart) {
        version next{{}, cart};
        for (const auto& v : versions) next.at.merge(v.at);
        (void)next.at.increment(replica).value();
        versions = {std::move(next)};
    }
    void merge(const sibling_carts& other) {
        auto all = std::exchange(versions, {});
        all.insert(all.end(), other.versions.begin(), other.versions.end());
        for (const auto& v : all) {
            const bool is_replaced = std::ranges::any_of(
                all, [&](const version& w) { return happened_before(v.at, w.at); });
            const bool is_there =
                std::ranges::any_of(versions, [&](const version& w) { return v.at == w.at; });
            if (!is_replaced && !is_there) versions.push_back(v);
        }
    }
};

using counted_cart =
    coterie::crdt::or_map<std::size_t, coterie::crdt::or_counter<std::size_t>, std::size_t>;

/// Makes an edit. Returns: the delta.
counted_cart count_edit(counted_cart& cart, const cart_step& step, std::size_t item) {
    const std::size_t me = step.replica;
    if (step.what == cart_step::kind::remove) return cart.remove(me, item);
    const auto by = static_cast<std::uint64_t>(step.count);
    if (step.what == cart_step::kind::put) return cart.increment(me, item, by).value();
    return cart.decrement(me, item, by).value();
}

/// The three kinds of cart on all replicas, and the edits that each replica has seen.
class cart_replicas {
public:
    cart_replicas(std::size_t replicas, std::size_t items)
        : carts_(items),
          replicas_(replicas),
          edits_(replicas),
          removed_(items, edit_counts(replicas)) {
        for (replica& r : replicas_) r.seen.resize(replicas);
    }

    void edit(const cart_step& step, std::size_t item) {
        replica& r = replicas_[step.replica];
        (void)r.whole.value.assign_at(step.replica, ++now_,
                                      edited(carts_, r.whole.read(), step, item));
        r.siblings.assign(step.replica, edited(carts_, r.siblings.merged(carts_), step, item));
        const std::int64_t change = step.what == cart_step::kind::take ? -step.count : step.count;
        edits_[step.replica].push_back({item, change, count_edit(r.counted, step, item)});
        ++r.seen[step.replica];
        if (step.what != cart_step::kind::remove) return;
        for (std::size_t by = 0; by < edits_.size(); ++by)
            removed_[item][by] = std::max(removed_[item][by], r.seen[by]);
    }

    /// Merging the deltas that the receiver lacks gives the same map as merging the sender's state.
    void sync(std::size_t sender, std::size_t receiver) {
        const replica& from = replicas_[sender];
        replica& to = replicas_[receiver];
        to.whole.value.merge(from.whole.value);
        to.siblings.merge(from.siblings);
        for (std::size_t by = 0; by < edits_.size(); ++by)
            while (to.seen[by] < from.seen[by]) to.counted.merge(edits_[by][to.seen[by]++].delta);
    }

    /// Returns the carts of the first replica. What people meant is the sum of the edits that no remove has seen.
    [[nodiscard]] cart_outcome outcome(const std::map<std::string, std::size_t>& items) {
        std::vector<std::int64_t> meant(items.size());
        for (std::size_t by = 0; by < edits_.size(); ++by)
            for (std::size_t i = 0; i < edits_[by].size(); ++i)
                if (const past_edit& e = edits_[by][i]; i >= removed_[e.item][by])
                    meant[e.item] += e.change;
        const replica& first = replicas_.front();
        const cart_version siblings = first.siblings.merged(carts_);
        cart_outcome o;
        o.versions = first.siblings.versions.size();
        for (const auto& [name, item] : items) {
            const auto note = [&name](amounts& cart, auto count) {
                if (count > 0)
                    cart.emplace_hint(cart.end(), name, static_cast<std::int64_t>(count));
            };
            note(o.meant, meant[item]);
            note(o.last_writer_wins, carts_.amount(first.whole.read(), item));
            note(o.siblings, carts_.amount(siblings, item));
            if (const auto counter = first.counted.find(item)) note(o.counters, counter->value());
        }
        return o;
    }

private:
    using edit_counts = std::vector<std::size_t>;  // how many edits of each replica, from its first

    struct replica {
        whole_cart whole{};
        sibling_carts siblings{};
        counted_cart counted;
        edit_counts seen;
    };
    struct past_edit {
        std::size_t item;
        std::int64_t change;
        counted_cart delta;
    };

    cart_versions carts_;
    std::vector<replica> replicas_;
    std::vector<std::vector<past_edit>> edits_;  // by the replica that made them
    std::vector<edit_counts> removed_;           // by item: what its removes have seen
    std::uint64_t now_ = 0;
};

}  // namespace

cart_outcome play(const cart_script& script) {
    std::map<std::string, std::size_t> items;
    for (const cart_step& step : script.steps)
        if (step.what != cart_step::kind::sync) items.try_emplace(step.item, items.size());
    cart_replicas replicas(script.replicas.size(), items.size());
    for (const cart_step& step : script.steps) {
        if (step.what == cart_step::kind::sync)
            replicas.sync(step.replica, step.to);
        else
            replicas.edit(step, items.at(step.item));
    }
    for (std::size_t i = 1; i < script.replicas.size(); ++i) replicas.sync(i, 0);
    return replicas.outcome(items);
}

}  // namespace examples
