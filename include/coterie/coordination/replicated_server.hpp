// SPDX-License-Identifier: BSL-1.0
#pragma once

// Serves keys that all nodes of a cluster share (consensus/replicated.hpp). They survive as long as a majority of the
// nodes does.
//
//   void run_node(host& node) {                              // on a, b and c
//       add_replicated_server(node, "coordination", {.name = node.name(),
//                                                    .boot = node.boot(),
//                                                    .first_voters = {"a", "b", "c"}}).value();
//   }
//
// Guarantee: transactions and reads are linearizable: each sees all transactions that were answered before it began. A
// `poll` sees each change once and in order, but perhaps late.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/server.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// The keys of a store, shared by all nodes of a cluster.
using replicated_keys = consensus::replicated<keyspace>;

/// The two protocols of a node that serves keys. Their host owns them.
struct replicated_server {
    hosted<server>* clients;
    hosted<replicated_keys>* keys;
};

/// Adds a server of shared keys to a node. Clients use it by `name`; the keys are a second protocol, `name` and
/// "-keys".
///
/// `on_answer(event)` is called for each answer to a `server::ask`. A node puts its `options.limits` into the log before its
/// first change, and they then hold on all nodes. Requires: as for `consensus::replicated`. Errors: those of host::add.
///
/// The last logged limits apply, once the cluster has an id. Keys above a lowered limit remain.
[[nodiscard]] COTERIE_DETAIL_DECL expected<replicated_server, host_error> add_replicated_server(
    host& node, const std::string& name, const consensus::raft_identity& identity,
    const server_options& options = {}, consensus::replicated_options log = {},
    callback<void(const server_event&)> on_answer = {});

// --- details ---------------------------------------------------------------------------------------

namespace detail {

// Commands and reads have numbers of their own. As names at the server, one kind is even and the other odd.
[[nodiscard]] constexpr std::uint64_t name_of_command(std::uint64_t number) { return 2 * number; }
[[nodiscard]] constexpr std::uint64_t name_of_read(std::uint64_t number) { return 2 * number + 1; }

#if COTERIE_DETAIL_DEFINITIONS

/// Puts the limits into the log, unless this process has done so. So no replay depends on a node's options.
inline void log_limits(const keyspace_limits& own, std::optional<keyspace_limits>& logged,
                       hosted<replicated_keys>& keys) {
    keys.call([&](replicated_keys& k, steady_time now, replicated_keys::output& out) {
        // Without a cluster id a member may run 0.1.1, which keeps the limits that it has.
        const keyspace_limits wanted = k.log().cluster_id() != 0 ? own : k.machine().limits();
        if (logged != wanted && k.submit(keyspace::set_limits(wanted), now, out).has_value())
            logged = wanted;
    });
}

/// Has the cluster do what a server asks for.
inline void pass_on(const server_event& e, hosted<server>& clients, hosted<replicated_keys>& keys) {
    // The answer must find the name, however soon it comes.
    keys.call([&](replicated_keys& k, steady_time now, replicated_keys::output& out) {
        const bool is_read = e.what == server_event::confirm;
        const auto number = is_read ? k.read(now, out) : k.submit(e.asked, now, out);
        clients.call([&](server& s, steady_time, server::output& answers) {
            if (number.has_value())
                s.call_it(e.number, is_read ? name_of_read(*number) : name_of_command(*number));
            else
                s.refuse(e.number,
                         number.error() == consensus::raft_errc::too_large
                             ? store_errc::too_large
                             : store_errc::unavailable,
                         answers);
        });
    });
}

/// Adds the id of the cluster to the response to a grant or a renewal. See session::check_cluster.
inline reply with_cluster(reply answer, std::uint64_t cluster) {
    if (answer.lease != 0)
        answer.keys.push_back({.key = {}, .value = cluster_entry, .created = cluster});
    return answer;
}

/// Tells a server what has become of it.
inline void pass_back(const replicated_keys::event& e, const std::string& own,
                      std::uint64_t cluster, server& s, steady_time now, server::output& out) {
    switch (e.what) {
        case consensus::replicated_event_kind::answered:
            return s.applied(name_of_command(e.number), with_cluster(e.answer, cluster), out);
        case consensus::replicated_event_kind::lost:
            return s.applied(name_of_command(e.number), {.error = store_errc::no_answer}, out);
        case consensus::replicated_event_kind::readable:
            return s.confirmed(name_of_read(e.number), true, out);
        case consensus::replicated_event_kind::read_failed:
            return s.confirmed(name_of_read(e.number), false, out);
        case consensus::replicated_event_kind::applied: return s.changed(now, out);
        case consensus::replicated_event_kind::leader_changed:
            s.set_has_leader(!e.node.empty());
            return s.look_after_leases(e.node == own, now);
        default: return;
    }
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace detail

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL expected<replicated_server, host_error> add_replicated_server(
    host& node, const std::string& name, const consensus::raft_identity& identity,
    const server_options& options, consensus::replicated_options log,
    callback<void(const server_event&)> on_answer) {
    COTERIE_DETAIL_REQUIRE_VALID(options);
    log.tells_applied = true;
    const auto keys =
        node.add(name + "-keys", replicated_keys(identity, log, keyspace(options.limits)));
    if (!keys.has_value()) return unexpected(keys.error());
    const auto clients = node.add(name, server((*keys)->protocol().machine(), options));
    if (!clients.has_value()) return unexpected(clients.error());
    const replicated_server both{*clients, *keys};
    both.clients->on_event(
        [both, on_answer = std::move(on_answer), own = options.limits,
         logged = std::optional<keyspace_limits>()](const server_event& e) mutable {
            if (e.what == server_event::apply) detail::log_limits(own, logged, *both.keys);
            if (e.what != server_event::answered)
                detail::pass_on(e, *both.clients, *both.keys);
            else if (on_answer)
                on_answer(e);
        });
    both.keys->on_event([both, own = node.name()](const replicated_keys::event& e) {
        both.clients->call([&](server& s, steady_time now, server::output& out) {
            detail::pass_back(e, own, both.keys->protocol().log().cluster_id(), s, now, out);
        });
    });
    return both;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
