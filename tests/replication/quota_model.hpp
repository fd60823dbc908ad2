// SPDX-License-Identifier: BSL-1.0
#pragma once

// What may be spent of a bounded counter, and what must be left, by plain sums of numbered updates.

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/crdt/bounded_counter.hpp>

namespace coterie::test {

class quota_model {
public:
    using counter = crdt::bounded_counter<>;

    std::map<int, std::uint64_t> supplied;
    std::map<int, std::uint64_t> spent;

    void note_stored(const std::string& node, const counter& delta) { disks_[node].merge(delta); }
    void note_start(const std::string& node, const counter& recovered) {
        if (!disks_.contains(node)) note_unique(recovered);
        note_stored(node, recovered);
    }
    void destroy(const std::string& node) {
        if (auto disk = disks_.extract(node)) note_unique(disk.mapped());
    }

    /// Returns whether the decrements that were acknowledged, and never lost, exceed all that was put in.
    [[nodiscard]] bool is_overspent(const auto& must_survive) const {
        return sum(spent, must_survive) > sum(supplied, [](int) { return true; });
    }
    /// Returns what some updates leave. It is negative if they spend too much.
    [[nodiscard]] std::int64_t left_by(const auto& is_counted) const {
        return sum(supplied, is_counted) - sum(spent, is_counted);
    }
    /// Returns whether a backup or a late message has brought back a change that no disk had any more.
    [[nodiscard]] bool has_lost_change(const counter& value) const {
        return std::ranges::any_of(lost_,
                                   [&](const counter& c) { return c.delta_since(value) != c; });
    }

private:
    void note_unique(counter changes) {
        for (const auto& [node, disk] : disks_) changes = changes.delta_since(disk);
        lost_.push_back(changes);
    }
    static std::int64_t sum(const std::map<int, std::uint64_t>& amounts, const auto& is_counted) {
        std::uint64_t total = 0;
        for (const auto& [number, amount] : amounts) total += is_counted(number) ? amount : 0;
        return static_cast<std::int64_t>(total);
    }

    std::map<std::string, counter> disks_;
    std::vector<counter> lost_;
};

}  // namespace coterie::test
