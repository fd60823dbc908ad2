// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_coordinator` turns R, W and consistency levels into the responses that a request needs.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/requirement.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::demand(const request& q, requirement& needs, unsigned count,
                                           unsigned primaries, quorum::consistency_level level,
                                           bool is_write) const {
    needs.clear();
    for (const slot_set ring : {q.now, q.next}) {
        if (ring.empty()) continue;
        if (count > ring.size() || primaries > ring.size()) return false;
        const slot_set all = ring | q.reserved;
        if (count > 0)
            needs.add(all, count);
        else if (!demand_by_level(q, needs, ring, level, is_write))
            return false;
        needs.add(ring, primaries);
    }
    return true;
}

template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::demand_by_level(const request& q, requirement& needs,
                                                    slot_set ring, quorum::consistency_level level,
                                                    bool is_write) const {
    using quorum::consistency_level;
    using quorum::level_rule;
    if (quorum::is_serial(level)) return false;
    if (level == consistency_level::any) {
        // One node that stands in is enough.
        needs.add(ring | q.reserved, 1);
        return is_write;
    }
    const bool is_local =
        level == consistency_level::local_one || level == consistency_level::local_quorum;
    // For other levels all replicas are in one place: there may be many zones.
    const bool is_by_zone = is_local || level == consistency_level::each_quorum;
    std::array<slot_set, level_rule::max_datacenters> sites{};
    for (const unsigned slot : ring) {
        const std::uint32_t zone = is_by_zone ? at(q, slot).zone : 0;
        if (zone >= sites.size()) return false;
        sites[zone].insert(slot);
    }
    const auto own = numbers_.find(identity_.name);
    if (is_local && (own == numbers_.end() || peers_[own->second].zone == no_zone)) return false;
    const auto rule =
        level_rule::of(std::span(sites).first(std::min(zones_.size(), sites.size())),
                       {.level = level, .datacenter = is_local ? peers_[own->second].zone : 0});
    if (!rule.has_value()) return false;
    unsigned by_site = 0;
    for (std::size_t zone = 0; zone < rule->datacenters(); ++zone) {
        needs.add(sites[zone], rule->needed(zone));
        by_site += rule->needed(zone);
    }
    // Nodes that stand in belong to no data centre.
    if (by_site > 0 && !q.reserved.empty()) return false;
    if (rule->needed() > by_site) needs.add(ring | q.reserved, rule->needed());
    return true;
}

/// Returns: whether a quorum is possible.
template <class Key, replicated_value Value>
bool basic_coordinator<Key, Value>::begin_votes(request& q, std::optional<vote>& votes,
                                                const requirement& needs) {
    const slot_set replicas = q.now | q.next;
    votes.emplace(quorum::rule_ref(needs), replicas | q.reserved);
    for (const unsigned slot : replicas)
        if (!is_reachable(q, slot)) votes->failed(slot);
    return votes->state() != quorum::verdict::impossible;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
