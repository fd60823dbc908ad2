// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a shop (replicator_cluster.hpp) must read, from the operations that it has seen. The model has no replica ids,
// dots or shares.

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "replication/replicator_cluster.hpp"

namespace coterie::test {

class shop_model {
public:
    using numbers = std::set<std::uint64_t>;
    enum class kind : std::uint8_t {
        add,
        remove,
        count,
        reset
    };

    static constexpr int keys = 5;
    /// Only the counters from this key on are removed. They only grow, so that their bounds are sums.
    static constexpr int first_removable = 3;

    /// Each update also adds its number to `orders`, so a replica shows which operations it has.
    [[nodiscard]] static numbers seen_by(const shop& s) {
        return {s.orders.begin(), s.orders.end()};
    }

    /// Notes an operation by a start that has seen `past`. Returns: its number.
    std::uint64_t record(kind what, unsigned start, int key, std::int64_t amount,
                         const numbers& past) {
        operation op{what, start, key, amount, past, {}, {}};
        if (what == kind::count) {
            for (const std::uint64_t earlier : may_count(key, past)) {
                const unsigned writer = all_[earlier].start;
                if (writer == start || stopped_.contains(writer)) op.continues.insert(earlier);
            }
        } else {
            op.cancels = alive(what == kind::reset ? kind::count : kind::add, key, past);
        }
        all_.push_back(op);
        return all_.size() - 1;
    }

    /// Notes that another start may inherit the counts of this one.
    void note_stop(unsigned start) { stopped_.insert(start); }

    /// Returns how a replica differs from the model, or nothing.
    [[nodiscard]] std::string difference(const shop& s) const {
        const numbers seen = seen_by(s);
        if (s.visits.value() != sum(seen)) return "visits";
        for (int key = 0; key < keys; ++key) {
            if (s.items.contains(key) == alive(kind::add, key, seen).empty())
                return "item " + std::to_string(key);
            if (!is_counter_right(s, key, seen)) return "counter " + std::to_string(key);
        }
        return {};
    }

private:
    struct operation {
        kind what;
        unsigned start;
        int key;
        std::int64_t amount;
        numbers past;
        numbers cancels;
        // These own and inherited counts may survive a concurrent remove with this one.
        numbers continues;
    };

    [[nodiscard]] bool is_counter_right(const shop& s, int key, const numbers& seen) const {
        // A replica that lacks a cause of an operation may still show what that one has replaced.
        if (key >= first_removable && !is_causally_closed(seen)) return true;
        const numbers surviving = alive(kind::count, key, seen);
        if (s.views.contains(key) == surviving.empty()) return false;
        const std::int64_t value = s.views.find_or_default(key).value();
        if (key < first_removable) return value == sum(surviving);
        return sum(surviving) <= value && value <= sum(may_count(key, seen));
    }

    [[nodiscard]] bool is_causally_closed(const numbers& seen) const {
        return std::ranges::all_of(
            seen, [&](std::uint64_t n) { return std::ranges::includes(seen, all_[n].past); });
    }

    [[nodiscard]] numbers alive(kind what, int key, const numbers& seen) const {
        numbers found;
        for (const std::uint64_t n : seen) {
            if (all_[n].what == what && all_[n].key == key) found.insert(n);
            for (const std::uint64_t earlier : all_[n].cancels) found.erase(earlier);
        }
        return found;
    }

    [[nodiscard]] numbers may_count(int key, const numbers& seen) const {
        numbers found;
        for (const std::uint64_t n : alive(kind::count, key, seen)) {
            found.insert(n);
            found.insert(all_[n].continues.begin(), all_[n].continues.end());
        }
        return found;
    }

    [[nodiscard]] std::int64_t sum(const numbers& operations) const {
        std::int64_t total = 0;
        for (const std::uint64_t n : operations)
            total += all_[n].what == kind::count ? all_[n].amount : 0;
        return total;
    }

    std::vector<operation> all_;
    std::set<unsigned> stopped_;
};

}  // namespace coterie::test
