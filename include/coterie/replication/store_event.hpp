// SPDX-License-Identifier: BSL-1.0
#pragma once

// The events of `coordinator` and `replica`, and the identity of a node.

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The name of a node, and the settings that all nodes share.
template <class Key>
struct store_identity {
    std::string name;  ///< the name of the node in the ring
    /// A number that tells the starts of this node apart; 0: that of the host, or a random one.
    std::uint64_t boot = 0;
    /// Returns the hash of a key, which is its place on the ring. It must be the same on all nodes. The default is
    /// the same on all platforms. It takes strings, integers, ids, containers of these, and types with a member
    /// `hash(key)` (core/hash_key.hpp).
    std::uint64_t (*token_of)(const Key& key) = detail::default_token<Key>;
    /// A secret that is the same on all nodes. Keep it from clients: they could make different values that look equal.
    hash_key secret{};
};

/// Returns the number of a node, which names its writes.
[[nodiscard]] inline std::uint64_t number_of(std::string_view node) noexcept {
    return hash_of(hash_key{}, node);
}

/// How a read or a write has ended.
enum class outcome : std::uint8_t {
    /// As many replicas have responded as the request asked for. To do: nothing.
    ok,
    /// Too many replicas have refused. A write is on the others, and may spread. To do: read first, or write again if
    /// that is safe.
    partial,
    /// Too few replicas have responded in time. A write may have happened, and may still happen. To do: read first, or
    /// write again if that is safe.
    timeout,
    /// The update cannot be made, or its result is too large. Nothing has changed. To do: do not repeat it. An atomic
    /// write also ends so if too few replicas take its read, and may be repeated then.
    refused,
};

[[nodiscard]] constexpr const char* describe(outcome o) noexcept {
    switch (o) {
        case outcome::ok: return "ok";
        case outcome::partial: return "too many replicas refused";
        case outcome::timeout: return "too few replicas responded in time";
        case outcome::refused: return "the update cannot be made";
    }
    return "unknown outcome";
}

/// The end of a read or a write, with its result.
template <class Value>
struct answered {
    std::uint64_t request = 0;  ///< the number that `read` or `write` returned
    outcome result = outcome::ok;
    /// The answers that the request needed, of the replicas of which most are missing.
    unsigned needed = 0;
    unsigned got = 0;  ///< the answers that came from these replicas
    /// For a read, the merged value of all answers. For a write, the value that was written.
    Value value{};
};

/// Asks the driver to sync the store. Make all changes so far durable, and then call `synced`.
struct sync_request {};

/// Tells that this node has all keys that a changing ring gives it. They are on its disk. When all nodes have said so,
/// the change can end.
struct ready_for_change {
    std::uint64_t ring = 0;  ///< the number of the view

    friend bool operator==(const ready_for_change&, const ready_for_change&) = default;
};

/// An event of a replicated map: an answer, or a task for its driver.
template <class Key, replicated_value Value>
using store_event =
    std::variant<answered<Value>, store_operation<Key, Value>, sync_request, ready_for_change>;

/// The output of `coordinator` and `replica`.
template <class Key, replicated_value Value>
using store_output =
    protocol_output<std::string, store_message<Key, Value>, store_event<Key, Value>>;

/// Why a message between nodes of a replicated map was refused.
enum class store_message_errc : std::uint8_t {
    /// A response comes from a node that got no request. To do: nothing, unless it comes often: then look for two nodes
    /// of one name.
    not_asked,
    /// A request comes where only responses do, or the other way round. To do: nothing, unless it comes often: then look
    /// for a node of another version.
    not_expected,
    /// The node was away for longer than `grace`, and its store may have keys that the cluster has deleted. To do: start
    /// the node with an empty store if the other nodes are healthy. If all clocks were wrong, empty no store, and follow
    /// the error of `wait_until_ready`.
    outdated_store,
    /// The store of the node belongs to another cluster. To do: start the node with its own store or an empty one. Set
    /// `is_restored` to take the keys into this cluster.
    other_cluster,
    /// The node was down for longer than `grace`, and has not heard from all nodes of its ring. To do: start them, or
    /// call `accept_loss` for those that are gone.
    awaits_peers,
};

[[nodiscard]] constexpr const char* describe(store_message_errc code) noexcept {
    switch (code) {
        case store_message_errc::not_asked: return "unsolicited response";
        case store_message_errc::not_expected: return "unexpected message type";
        case store_message_errc::outdated_store:
            return "this node was away for longer than the grace period, and its store could "
                   "revive deleted keys: start it with an empty store, but only if the other nodes "
                   "are healthy";
        case store_message_errc::other_cluster:
            return "the store of this node belongs to another cluster: start it with its own store "
                   "or an empty one, or set is_restored";
        case store_message_errc::awaits_peers:
            return "this node was down for longer than the grace period, and serves once all "
                   "others run or are accepted as lost";
    }
    return "unknown error of a store message";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
