// SPDX-License-Identifier: BSL-1.0
#pragma once

// Records who has succeeded each start of a node. It is a CRDT that is stored and replicated with the value.
// impl/replicator/handoff.hpp has the rules by which it is written.

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

using causality::replica_id;

/// Returns the `id` of each replica id of a node.
[[nodiscard]] inline std::uint64_t id_of_node(const std::string& name) {
    return hash_of(hash_key(), name);
}

/// Names the start that gets what another one has left. The higher rank wins, and rank 0 names nobody.
///
/// The rank packs three things, so that one comparison orders them:
/// - The state is its lowest bit. A claim has it set, and a grant does not.
/// - The priority is its size. A grant rounds it up to the next multiple of `grant_step`.
/// - The backoff is a random part of the step by which an operator's claim raises it.
struct succession {
    static constexpr std::uint64_t claim_bit = 1;
    /// A claim by a node's own directory has the lowest priority.
    static constexpr std::uint64_t directory_rank = claim_bit;
    /// An operator's claim raises the rank by at least this much, and so beats each claim that it knows of.
    static constexpr std::uint64_t reclaim_step = 2;
    static constexpr std::uint64_t backoff_slots = 64;
    /// It leaves room for many claims between two grants.
    static constexpr std::uint64_t grant_step = 1024;

    std::uint64_t rank = 0;
    replica_id heir{};
    COTERIE_FIELDS(rank, heir)

    [[nodiscard]] bool has_heir() const noexcept { return heir != replica_id(); }
    /// Returns whether any start has claimed or granted it, even if rivals have cancelled each other.
    [[nodiscard]] bool has_begun() const noexcept { return rank > 0; }
    /// The heir of a mere claim must not use it yet.
    [[nodiscard]] bool is_granted() const noexcept { return has_heir() && (rank & claim_bit) == 0; }
    [[nodiscard]] static succession claimed_by(const replica_id& id) noexcept {
        return {directory_rank, id};
    }
    /// Without the backoff, two operators that try again would cancel each other for ever.
    [[nodiscard]] succession reclaimed_by(const replica_id& id) const noexcept {
        const std::uint64_t backoff = hash_of(hash_key(), id, rank) % backoff_slots;
        return {(rank + reclaim_step + backoff) | claim_bit, id};
    }
    /// A grant beats the claims that were made without knowing of it.
    [[nodiscard]] succession granted_to(const replica_id& id) const noexcept {
        return {(rank / grant_step + 1) * grant_step, id};
    }

    /// Rivals, such as two copies of one directory, cancel each other.
    void merge(const succession& other) noexcept {
        if (rank < other.rank) *this = other;
        if (rank == other.rank && heir != other.heir) heir = {};
    }
    friend bool operator==(const succession&, const succession&) = default;
};

struct start_record {
    std::string node;      // empty unless the start has registered itself
    bool is_gone = false;  // Its node has left for good, so nobody waits for its disk.
    succession shares;
    succession quota;
    COTERIE_FIELDS(node, is_gone, shares, quota)

    void merge(const start_record& other) {
        node = std::max(node, other.node);
        is_gone = is_gone || other.is_gone;
        shares.merge(other.shares);
        quota.merge(other.quota);
    }
    friend bool operator==(const start_record&, const start_record&) = default;
};

struct ledger {
    std::map<replica_id, start_record> starts;

    [[nodiscard]] start_record at(const replica_id& id) const {
        const auto found = starts.find(id);
        return found == starts.end() ? start_record() : found->second;
    }
    [[nodiscard]] std::vector<replica_id> starts_of(const std::string& name) const {
        const std::uint64_t node = id_of_node(name);
        std::vector<replica_id> ids;
        for (auto s = starts.lower_bound({node, 0}); s != starts.end() && s->first.id == node; ++s)
            ids.push_back(s->first);
        return ids;
    }
    /// Returns whether a node has left, and is not known to have started again.
    [[nodiscard]] bool is_gone(const std::string& name) const {
        const std::vector<replica_id> ids = starts_of(name);
        const auto has_ended = [this](const replica_id& id) { return at(id).is_gone; };
        return !ids.empty() && std::ranges::all_of(ids, has_ended);
    }

    /// Follows the grants and claims of a start's quota. Returns: the last heir, or the start itself if they lead back to it.
    [[nodiscard]] replica_id holder_of(const replica_id& start) const {
        replica_id id = start;
        for (auto steps = starts.size(); steps > 0 && at(id).quota.has_heir(); --steps) {
            id = at(id).quota.heir;
            if (id == start) break;
        }
        return id;
    }
    /// Returns the starts whose shares or quota have come to an heir, also by way of other heirs.
    [[nodiscard]] std::set<replica_id> ancestors(const replica_id& heir,
                                                 succession start_record::* what,
                                                 bool follows_claims = false) const {
        std::map<replica_id, std::vector<replica_id>> givers;
        for (const auto& [id, record] : starts) {
            const succession& next = record.*what;
            if (id != heir && (follows_claims || next.is_granted()))
                givers[next.heir].push_back(id);
        }
        std::set<replica_id> found;
        for (std::vector<replica_id> open = givers[heir]; !open.empty();) {
            const replica_id id = open.back();
            open.pop_back();
            found.insert(id);
            open.insert(open.end(), givers[id].begin(), givers[id].end());
        }
        return found;
    }

    void merge(const ledger& other) {
        for (const auto& [id, record] : other.starts) starts[id].merge(record);
    }
    [[nodiscard]] ledger delta_since(const ledger& other) const {
        ledger delta;
        for (const auto& [id, record] : starts) {
            start_record both = other.at(id);
            both.merge(record);
            if (both != other.at(id)) delta.starts.emplace(id, record);
        }
        return delta;
    }
    friend bool operator==(const ledger&, const ledger&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
