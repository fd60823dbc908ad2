// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a call on any member has the leader append a configuration, at most once.
//
// A follower first gets a ticket from the leader's report. That also shows that the leader reads notices. It then repeats
// its request until it hears which request has used the ticket.

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

class change_proposal {
public:
    /// The index of the entry, or why there is none.
    using outcome = expected<std::uint64_t, raft_errc>;

    change_proposal(std::vector<member_change> changes, std::uint32_t raised_version) {
        request_.kind = notice_kind::change_request;
        request_.changes = std::move(changes);
        request_.raised_version = raised_version;
    }

    [[nodiscard]] const std::vector<member_change>& changes() const noexcept {
        return request_.changes;
    }
    /// Returns the configuration that is changed.
    [[nodiscard]] const configuration& before() const noexcept { return request_.members; }
    /// Returns the term of the entry.
    [[nodiscard]] std::uint64_t term() const noexcept { return term_; }
    /// Returns whether a leader may have appended the entry.
    [[nodiscard]] bool has_begun() const noexcept { return has_begun_; }

    /// Returns nothing while it waits.
    template <class Raft>
    std::optional<outcome> poll(Raft& raft, steady_time now, typename Raft::output& out) {
        raft.wake(now, out);
        std::optional<outcome> found =
            has_begun_ ? await_response(raft, now, out) : begin(raft, now, out);
        if (!found.has_value() || found->has_value()) return found;
        const raft_errc why = found->error();
        if (why == raft_errc::change_pending || why == raft_errc::handing_over) return {};
        return found;
    }

private:
    template <class Raft>
    std::optional<outcome> begin(Raft& raft, steady_time now, typename Raft::output& out) {
        request_.members = raft.members();
        if (std::exchange(term_, raft.term()) != term_) asked_since_.reset();
        if (raft.role() == raft_role::leader) {
            const outcome index = raft.begin_change(request_, now, out);
            has_begun_ = index.has_value();
            return index;
        }
        if (raft.self_ == Raft::nobody) return unexpected(raft_errc::not_leader);
        if (raft.leader().empty()) return {};

        const member_report* const report = raft.report_of(raft.leader());
        if (!asked_since_.has_value()) asked_since_ = now;
        // A node with an empty disk gets no entries, so it would never see the result.
        if (raft.last_index() > 0 && report != nullptr && report->term == term_ &&
            report->asked_at >= *asked_since_) {
            request_.ticket = report->ticket;
            request_.number = raft.start_number_ + ++raft.change_requests_;
            has_begun_ = true;
            send_at_ = now;
            return await_response(raft, now, out);
        }
        // A leader that sends heartbeats but no report is stopping, or runs 0.3.0 or an earlier release.
        if (raft.silent_since_ >= saturating_add(*asked_since_, raft.options_.election_timeout / 2))
            return unexpected(raft_errc::not_leader);
        if (is_time_to_send(raft, now)) raft.inquire(raft.leader(), now, out);
        return {};
    }

    template <class Raft>
    std::optional<outcome> await_response(Raft& raft, steady_time now, typename Raft::output& out) {
        const change_outcome* const response = raft.find_outcome(term_, request_.ticket);
        if (response == nullptr) {
            if (raft.term() != term_) return unexpected(raft_errc::not_leader);
            if (!raft.leader().empty() && is_time_to_send(raft, now))
                raft.send_notice(raft.leader(), request_, out);
            return {};
        }
        const bool is_own = response->request == request_.number;
        if (is_own && response->index != 0) return response->index;
        has_begun_ = false;
        asked_since_.reset();
        return unexpected(is_own ? response->refusal : raft_errc::change_pending);
    }

    bool is_time_to_send(const auto& raft, steady_time now) {
        if (now < send_at_) return false;
        send_at_ = saturating_add(now, raft.options_.heartbeat_interval);
        return true;
    }

    raft_notice request_;
    std::uint64_t term_ = 0;
    bool has_begun_ = false;
    std::optional<steady_time> asked_since_;  // for a ticket of this term
    steady_time send_at_ = steady_time::min();
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
