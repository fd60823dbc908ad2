// SPDX-License-Identifier: BSL-1.0
#pragma once

// Takes the peers of a `replication::replicator` from SWIM, for clusters whose nodes come and go.
//
//   auto& shared = *node.add("visits", replication::replicator<visits>()).value();
//   replication::follow_members(node, shared).value();
//
// A member that has failed or left is no peer any more. If it returns, each side fetches what it lacks, so no
// update of either is lost.

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_options.hpp>  // IWYU pragma: export
#include <coterie/replication/detail/watch_members.hpp>
#include <coterie/replication/replicator.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

/// Tells a replicator of the contacts and the seeds, until it has caught up.
template <class State>
void watch_seeds(host& node, hosted<replicator<State>>& replica) {
    if (replica.protocol().status().is_caught_up) return;
    const std::vector<std::string> seeds = node.nodes_at_seeds();
    std::vector<std::string> names = detail::contacts_of(node);
    names.insert(names.end(), seeds.begin(), seeds.end());
    replica.call([&](replicator<State>& r, auto /*now*/, auto& /*out*/) { r.set_seeds(names); });
    if (seeds.empty()) return;
    node.after(std::chrono::milliseconds(100), [&] { detail::watch_seeds(node, replica); });
}

}  // namespace detail

/// Makes each live member of the cluster a peer of a replicator, for the life of the host. Call it right after `add`.
///
/// It shares a `swim` or `split_brain_resolver` that the host runs as "members", and otherwise adds a `swim` with these
/// options. The peers that the replicator has already stay peers, and are that SWIM's contacts too.
/// Errors: name_taken if another protocol is called "members". Requires: every member runs this replicator.
template <class State>
[[nodiscard]] expected<void, host_error> follow_members(host& node,
                                                        hosted<replicator<State>>& replica,
                                                        membership::swim_options options = {}) {
    const std::vector<std::string> listed = replica.protocol().peers();
    options.contacts.insert(options.contacts.end(), listed.begin(), listed.end());
    const auto on_verdict = [&replica, listed](const std::string& name,
                                               membership::member_state state) {
        if (is_up(state)) return replica.add_peer(name);
        if (std::ranges::find(listed, name) != listed.end()) return;
        replica.call([&](replicator<State>& r, auto /*now*/, auto& /*out*/) {
            if (state == membership::member_state::left) return r.retire_peer(name);
            r.lose_peer(name);
        });
    };
    const auto members = detail::watch_members(node, options, on_verdict);
    if (!members.has_value()) return unexpected(members.error());
    // This node is among the members, which tells the replicator to expect further peers.
    for (const membership::member member : **members)
        on_verdict(std::string(member.name()), member.state());
    // A contact that has not responded may be the only node with the data.
    const std::vector<std::string>& contacts = detail::contacts_of(node);
    options.contacts.insert(options.contacts.end(), contacts.begin(), contacts.end());
    for (const std::string& name : options.contacts)
        if (!(*members)->find(name).has_value()) on_verdict(name, membership::member_state::dead);
    detail::watch_seeds(node, replica);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
