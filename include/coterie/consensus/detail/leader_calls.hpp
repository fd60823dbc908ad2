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
#include <coterie/consensus/detail/change_proposal.hpp>
#include <coterie/consensus/detail/member_probe.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/peer_wait.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// Returns what kind of error a refusal of Raft is.
[[nodiscard]] constexpr call_errc call_code_of(raft_errc why) noexcept {
    if (why == raft_errc::busy) return call_errc::overloaded;
    if (why == raft_errc::storage_failed || why == raft_errc::node_stopped ||
        why == raft_errc::old_program)
        return call_errc::stopped;
    return call_errc::failed;
}

/// A call on the log. `Derived` has `poll_log(raft&, now, out)`, and `has_begun()` tells whether it may have an effect.
template <class Derived, class Value>
class log_call
    : public coterie::detail::call_type<Value, raft_errc, coterie::detail::call_effect::writes,
                                        coterie::detail::call_series::polled> {
public:
    /// `p` is a `raft`, or a `replicated` that has one.
    template <class P>
    std::optional<call_result<Value, raft_errc>> poll(P& p, steady_time now,
                                                      typename P::output& out) {
        const auto poll_log = [&](auto& log) -> std::optional<call_result<Value, raft_errc>> {
            if (log.is_removed() && !derived().has_begun()) return refusal(raft_errc::removed, {});
            auto found = static_cast<Derived&>(*this).poll_log(log, now, out);
            if (found.has_value() || !log.is_removed()) return found;
            return log_call::indeterminate(call_errc::failed, raft_errc::removed);
        };
        if constexpr (requires { p.stopped_by(); }) {
            if (const std::optional<raft_errc> why = p.stopped_by())
                return unexpected(
                    call_error<raft_errc>{call_errc::stopped, derived().has_begun(), why});
            return p.with_log(now, out, poll_log);
        } else {
            return poll_log(p);
        }
    }

    [[nodiscard]] coterie::detail::abandoned abandon(const auto&... /*context*/) const noexcept {
        using enum coterie::detail::abandoned;
        return derived().has_begun() ? forgotten : never_sent;
    }

private:
    friend Derived;
    log_call() = default;

    [[nodiscard]] const Derived& derived() const noexcept {
        return static_cast<const Derived&>(*this);
    }
    /// Returns a refusal. It names the leader, so that the caller knows where to go.
    [[nodiscard]] static auto refusal(raft_errc why, const std::string& leader) {
        const bool names_leader = why == raft_errc::not_leader && !leader.empty();
        return log_call::not_applied(call_code_of(why), why, names_leader ? leader + " leads" : "");
    }
};

template <class Status>
struct status_call
    : coterie::detail::call_type<Status, raft_errc, coterie::detail::call_effect::none,
                                 coterie::detail::call_series::polled> {
    static std::optional<call_result<Status, raft_errc>> poll(const auto& p,
                                                              const auto&... /*context*/) {
        return p.status();
    }
};

class leader_name_call : public log_call<leader_name_call, std::string> {
public:
    leader_name_call() = default;

    [[nodiscard]] static bool has_begun() noexcept { return false; }
    [[nodiscard]] static std::string awaited() { return "no leader is known"; }

    static std::optional<result> poll_log(auto& raft, steady_time now, auto& out) {
        // A node that hibernates would name a dead leader for ever.
        raft.wake(now, out);
        if (raft.leader().empty()) return {};
        return raft.leader();
    }
};

class change_call : public log_call<change_call, configuration> {
public:
    explicit change_call(std::vector<member_change> changes, std::uint32_t raised_version = 0)
        : proposal_(std::move(changes), raised_version) {}

    [[nodiscard]] bool has_begun() const noexcept { return proposal_.has_begun(); }
    [[nodiscard]] std::string awaited() const {
        return silent_.empty() ? "" : silent_ + " has not responded";
    }

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        // A node that has removed itself may never get the entry.
        if (raft.removal_.has_value()) {
            if (is_in_effect(raft.removal_->members)) return raft.removal_->members;
            return {};
        }
        const std::vector<member_change>& changes = proposal_.changes();
        probe_.poll(raft, changes, now, out);
        silent_.clear();
        bool is_in_doubt = false;
        for (const member_change& c : changes) {
            const bool is_foreign = probe_.shows(raft, c, wait_cause::other_cluster);
            if (is_foreign && probe_.is_over(raft, now)) return unfit(raft_errc::other_cluster, c);
            if (probe_.is_silent(raft, c)) silent_ = c.node;
            is_in_doubt = is_in_doubt || is_foreign || !silent_.empty();
        }
        if (index_ == 0) {
            // A node may be added before it is started, so the change does not wait for long.
            const bool is_member = raft.self_ != Raft::nobody;
            if (is_in_doubt && is_member && !has_begun() && !probe_.is_over(raft, now)) return {};
            const std::optional<change_proposal::outcome> index = proposal_.poll(raft, now, out);
            if (!index.has_value()) return {};
            if (!index->has_value() && has_begun())
                return indeterminate(call_errc::failed, raft_errc::lost, "the leader has changed");
            if (!index->has_value()) return refusal(index->error(), raft.leader());
            index_ = **index;
        }
        // An entry of another term that is committed at this index, or a later term before it, has replaced the change. The
        // term is 0 if a snapshot has the entry; then only the members tell.
        const bool is_applied = raft.applied() >= index_;
        const std::uint64_t term = raft.term_of(std::min(raft.applied(), index_));
        if (term > proposal_.term() || (is_applied && term != 0 && term != proposal_.term()))
            return refusal(raft_errc::not_leader, raft.leader());
        if (!is_applied || !is_in_effect(raft.members())) return {};

        // A new voter counts only once the leader has heard from it. One that has counted before must show its disk.
        for (const member_change& c : changes) {
            const std::uint64_t disk = disk_number(proposal_.before(), c.node);
            if (disk == 0 || disk != disk_number(raft.members(), c.node)) continue;
            if (probe_.shows(raft, c, wait_cause::lost_disk)) return unfit(raft_errc::lost_disk, c);
            if (probe_.is_silent(raft, c)) return {};
            if (!probe_.confirm_disk(raft, c, disk, now, out)) return {};
        }
        return raft.members();
    }

private:
    [[nodiscard]] result unfit(raft_errc why, const member_change& c) const {
        return unexpected(error{call_errc::failed, has_begun(), why, c.node});
    }
    [[nodiscard]] bool is_in_effect(const configuration& members) const;

    [[nodiscard]] bool has_role(const configuration& members, const member_change& c) const {
        if (c.what == change_kind::add_voter) return members.counts(c.node);
        if (c.what == change_kind::add_learner) return members.is_learner(c.node);
        // A voter that a quorum rule names keeps its place, and only its disk is removed. It may count again with
        // a new disk before the next poll.
        if (has_rule(members) && members.is_voter(c.node))
            return !members.counts(c.node) ||
                   disk_number(members, c.node) != disk_number(proposal_.before(), c.node);
        return !members.contains(c.node);
    }

    change_proposal proposal_;
    member_probe probe_;
    std::string silent_;       // an added node that has not responded
    std::uint64_t index_ = 0;  // of the entry that begins the change
};

class transfer_call : public log_call<transfer_call, void> {
public:
    explicit transfer_call(std::string successor) : successor_(std::move(successor)) {}

    [[nodiscard]] bool has_begun() const noexcept { return has_begun_; }

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        if (!has_begun()) {
            if (const auto begun = raft.transfer_to(successor_, now, out); !begun.has_value())
                return refusal(begun.error(), raft.leader());
            has_begun_ = true;
        }
        if (raft.leader() == successor_) return result();
        if (raft.leader().empty() || raft.successor() == successor_) return {};
        // The request to campaign may still be on its way.
        return indeterminate(call_errc::failed, raft_errc::transfer_failed,
                             raft.leader() + " leads");
    }

private:
    std::string successor_;
    bool has_begun_ = false;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL bool change_call::is_in_effect(const configuration& members) const {
    if (members.is_joint()) return false;
    const std::vector<member_change>& changes = proposal_.changes();
    for (auto c = changes.begin(); c != changes.end(); ++c) {
        const auto is_of_same_node = [&](const member_change& x) { return x.node == c->node; };
        const bool is_overridden = std::any_of(c + 1, changes.end(), is_of_same_node);
        if (!is_overridden && !has_role(members, *c)) return false;
    }
    return true;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
