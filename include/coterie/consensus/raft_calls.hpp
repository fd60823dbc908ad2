// SPDX-License-Identifier: BSL-1.0
#pragma once

// Changes of membership and transfers of leadership, as calls with a timeout. `raft` and `replicated` have them on a host,
// and on a handle for other threads. consensus/raft.hpp includes this header.
//
//   shared.change_member(change_kind::add_voter, "d", 30s, [](auto members) { ... });

#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/leader_calls.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The calls that `raft` and `replicated` have on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result` whose cause is a `raft_errc`.
template <class Front>
class raft_calls : public coterie::detail::call_front<Front> {
public:
    /// The result is this node's `raft_status`.
    template <class Token>
    auto status(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::status_call<raft_status>(), timeout,
                                     std::forward<Token>(token));
    }
    /// The result is the name of the node that this one takes for the leader. It waits for one. Causes: removed.
    template <class Token>
    auto leader(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::leader_name_call(), timeout,
                                     std::forward<Token>(token));
    }

    /// Changes the members, after any change or transfer that is in progress. The result is the new `configuration`. It
    /// comes when the change is committed, joint consensus has ended, and each new voter has caught up and counts.
    ///
    /// Any member may call it. Causes: bad_change; no_quorum; removed; not_leader or lost if the leader has changed
    /// meanwhile; not_leader also if this node is no member yet; other_cluster for
    /// an added node; lost_disk for a voter that is added without being removed first.
    template <class Token>
    auto change_members(std::vector<member_change> changes, saturated_nanoseconds timeout,
                        Token&& token) const {
        return this->starter().start(detail::change_call(std::move(changes)), timeout,
                                     std::forward<Token>(token));
    }
    /// Makes one node a voter or a learner, or removes it. See `change_members`.
    template <class Token>
    auto change_member(change_kind what, std::string node, saturated_nanoseconds timeout,
                       Token&& token) const {
        return change_members({{what, std::move(node)}}, timeout, std::forward<Token>(token));
    }

    /// Hands the leadership to another voter. The result has no value, and comes when that node leads.
    ///
    /// Call it on the leader. Causes: not_leader, unknown_member, transfer_failed.
    template <class Token>
    auto transfer_to(std::string node, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::transfer_call(std::move(node)), timeout,
                                     std::forward<Token>(token));
    }

protected:
    // NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): Front may derive through further classes
    raft_calls() = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
