// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) behind consensus/raft_calls.hpp. They are polled, because no single event
// ends them: a change takes several entries, and a transfer is given up in silence.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// Returns what kind of error a refusal of Raft is.
[[nodiscard]] constexpr call_errc call_code_of(raft_errc why) noexcept {
    if (why == raft_errc::busy) return call_errc::overloaded;
    if (why == raft_errc::storage_failed || why == raft_errc::node_stopped)
        return call_errc::stopped;
    return call_errc::failed;
}

/// A call that only a leader can begin. `Derived` has `poll_log(raft&, now, out)`.
template <class Derived, class Value>
class leader_call
    : public coterie::detail::call_type<Value, raft_errc, coterie::detail::call_effect::writes,
                                        coterie::detail::call_series::polled> {
public:
    /// `p` is a `raft`, or a `replicated` that has one.
    template <class P>
    std::optional<call_result<Value, raft_errc>> poll(P& p, steady_time now,
                                                      typename P::output& out) {
        const auto poll_log = [&](auto& log) {
            return static_cast<Derived&>(*this).poll_log(log, now, out);
        };
        if constexpr (requires { p.stopped_by(); }) {
            if (const std::optional<raft_errc> why = p.stopped_by())
                return unexpected(call_error<raft_errc>{call_errc::stopped, has_begun(), why});
            return p.with_log(now, out, poll_log);
        } else {
            return poll_log(p);
        }
    }

    [[nodiscard]] coterie::detail::abandoned abandon(const auto&... /*context*/) const noexcept {
        using enum coterie::detail::abandoned;
        return has_begun() ? forgotten : never_sent;
    }

private:
    friend Derived;
    leader_call() = default;

    [[nodiscard]] bool has_begun() const noexcept { return term_ != 0; }
    /// Returns a refusal. It names the leader, so that the caller knows where to go.
    [[nodiscard]] static auto refusal(raft_errc why, const std::string& leader) {
        const bool names_leader = why == raft_errc::not_leader && !leader.empty();
        return leader_call::not_applied(call_code_of(why), why,
                                        names_leader ? leader + " leads" : "");
    }

    std::uint64_t term_ = 0;  // in which the leader has begun the call
};

class change_call : public leader_call<change_call, configuration> {
public:
    explicit change_call(std::vector<member_change> changes) : changes_(std::move(changes)) {}

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        if (!has_begun()) {
            const auto index = raft.change_members(changes_, change_path::shortest, now, out);
            if (!index.has_value()) {
                const raft_errc why = index.error();
                if (why == raft_errc::change_pending || why == raft_errc::handing_over) return {};
                return refusal(why, raft.leader());
            }
            index_ = *index;
            before_ = raft.members();
            term_ = raft.term();
        }
        // An entry of another term that is committed at this index, or a later term before it, has replaced the change. The
        // term is 0 if a snapshot has the entry; then only the members tell.
        const bool is_applied = raft.applied() >= index_;
        const std::uint64_t term = raft.term_of(std::min(raft.applied(), index_));
        if (term > term_ || (is_applied && term != 0 && term != term_))
            return refusal(raft_errc::not_leader, raft.leader());
        if (is_applied && is_in_effect(raft.members())) return raft.members();
        return {};
    }

private:
    [[nodiscard]] bool is_in_effect(const configuration& members) const;

    [[nodiscard]] bool has_role(const configuration& members, const member_change& c) const {
        if (c.what == change_kind::add_voter) return members.counts(c.node);
        if (c.what == change_kind::add_learner) return members.is_learner(c.node);
        // A voter that a quorum rule names keeps its place, and only its disk is removed. It may count again with
        // a new disk before the next poll.
        if (has_rule(members) && members.is_voter(c.node))
            return !members.counts(c.node) ||
                   disk_number(members, c.node) != disk_number(before_, c.node);
        return !members.contains(c.node);
    }

    std::vector<member_change> changes_;
    configuration before_;
    std::uint64_t index_ = 0;  // of the entry that begins the change
};

class transfer_call : public leader_call<transfer_call, void> {
public:
    explicit transfer_call(std::string successor) : successor_(std::move(successor)) {}

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        if (!has_begun()) {
            if (const auto begun = raft.transfer_to(successor_, now, out); !begun.has_value())
                return refusal(begun.error(), raft.leader());
            term_ = raft.term();
        }
        if (raft.leader() == successor_) return result();
        if (raft.leader().empty() || raft.successor() == successor_) return {};
        // The request to campaign may still be on its way.
        return indeterminate(call_errc::failed, raft_errc::transfer_failed,
                             raft.leader() + " leads");
    }

private:
    std::string successor_;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool change_call::is_in_effect(const configuration& members) const {
    if (members.is_joint()) return false;
    for (auto c = changes_.begin(); c != changes_.end(); ++c) {
        const auto is_of_same_node = [&](const member_change& x) { return x.node == c->node; };
        const bool is_overridden = std::any_of(c + 1, changes_.end(), is_of_same_node);
        if (!is_overridden && !has_role(members, *c)) return false;
    }
    return true;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
