// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps a node with an empty disk from founding a second cluster.
//
// `kv --name a --nodes a` on an empty folder is the first start of a cluster, or the restart of its founder after a lost
// disk. Only the other members can tell which. So each node with entries sends claims to its members and to each node that
// it meets, and a lone founder listens for one before it founds. If the others were away meanwhile, their claim arrives
// later and names another disk than the founder has. The founder then stops serving.
//
// A cluster that was restored from a backup makes the same claim to the nodes of the old one, which have founded nothing. So its
// claims name the cluster of the backup.

#include <cstdint>
#include <expected>
#include <optional>
#include <string>

#include <coterie/consensus/stored_machine.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/peer_notes.hpp"
#include "kv/engines/raft/engine_raft.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/engines/raft/keyspace.hpp"

namespace kv {

using shared_keys = coterie::consensus::replicated<keyspace>;

/// What a node with entries tells another node about its cluster.
struct cluster_claim {
    std::uint64_t cluster = 0;  ///< its id; 0 until all members run a release that has ids
    std::uint64_t disk = 0;     ///< with which the receiver votes there; 0: it does not
    bool has_majority = false;  ///< the sender leads, and holds its lease
    std::uint64_t origin = 0;  ///< the id of the cluster from whose backup it was restored; 0: none

    friend bool operator==(const cluster_claim&, const cluster_claim&) = default;
};

}  // namespace kv

template <>
struct coterie::codec<kv::cluster_claim> {
    static void encode(writer& w, const kv::cluster_claim& c) {
        w.varint(c.cluster);
        w.varint(c.disk);
        w.boolean(c.has_majority);
        // Other claims keep their bytes, since b52dca7c drops a longer one.
        if (c.origin != 0) w.varint(c.origin);
    }
    static std::expected<kv::cluster_claim, decode_error> decode(reader& r) {
        kv::cluster_claim c{.cluster = r.varint(), .disk = r.varint(), .has_majority = r.boolean()};
        if (r.remaining() > 0) c.origin = r.varint();
        return r.result(c);
    }
};

namespace kv {

/// Decides the founding_state of a node. The arguments of its constructor outlive it.
class founding_guard {
public:
    using claims = peer_notes<cluster_claim>;

    founding_guard(coterie::host& node, coterie::hosted<shared_keys>& keys,
                   coterie::hosted<claims>& notes, const raft_engine_options& options);

    /// Sends claims, founds the cluster when it is time, and saves the state. Call it ten times a second.
    void look_after();
    /// Sends a claim to a node, if this one has entries.
    void claim(const std::string& to);
    /// Takes the claim of another node.
    void hear(const std::string& from, const cluster_claim& c);

    [[nodiscard]] founding_state state() const { return state_; }
    /// Returns whether this node is a member, or is about to found its cluster.
    [[nodiscard]] bool is_member() const;
    /// Returns the error for each command while this node serves none.
    [[nodiscard]] std::optional<std::string> refusal() const;

private:
    [[nodiscard]] const shared_keys::raft_type& log() const { return keys_->protocol().log(); }
    [[nodiscard]] bool proves_mistake(const std::string& from, const cluster_claim& c) const;
    void become(founding_state state);
    void save();

    coterie::host* node_;
    coterie::hosted<shared_keys>* keys_;
    coterie::hosted<claims>* notes_;
    const raft_engine_options* options_;
    founding_state state_;
    founding_state saved_;
    std::uint64_t origin_;
    coterie::steady_time founds_at_;
    coterie::steady_time claims_at_ = coterie::steady_time::min();
    coterie::steady_time counted_until_ = coterie::steady_time::min();  // by another node
};

}  // namespace kv
