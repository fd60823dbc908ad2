// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns what a host reports into the messages of adapt/host_log.hpp.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/adapt/detail/host/host_access.hpp>
#include <coterie/adapt/log_level.hpp>
#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/callback_slot.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/membership/swim_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

class host_logger final : public host_observer {
public:
    using level = adapt::log_level;

    explicit host_logger(host& node) : node_(&node) {}

    void set(callback<void(level, std::string_view)> handler, level least) {
        handler_.set(std::move(handler));
        least_ = least;
    }

    void dropped(const any_hosted* p, host_drop why, const std::string& peer,
                 const char* reason) override {
        const auto tell = [&](level at, const char* before, const char* after) {
            const std::string_view cause = reason == nullptr ? after : reason;
            log_limited(at, p, before, peer, cause);
        };
        const char* const message = "dropped a message from ";
        switch (why) {
            case host_drop::undecodable:
                return tell(level::warning, message, "it cannot be decoded");
            case host_drop::other_version:
                return tell(level::warning, message, "its version is not supported");
            case host_drop::unknown_protocol:
                return tell(level::warning, message, "its protocol does not run here");
            case host_drop::overloaded:
                return tell(level::warning, message, "the disk write queue is full");
            case host_drop::refused:
                return tell(is_routine(reason) ? level::debug : level::warning,
                            "refused a message from ", "");
            case host_drop::bad_packet: return tell(level::debug, "dropped a packet from ", "");
            case host_drop::foreign_handshake:
                // Only TLS tells a reason, and either end may have refused.
                if (reason != nullptr) return tell(level::warning, "no TLS connection with ", "");
                return tell(level::warning, "refused a handshake from ",
                            "it has another key or cluster name");
            case host_drop::unknown_peer:
                return tell(level::warning, "cannot send to ", "its address is not known");
            case host_drop::unreachable:
                return tell(level::warning, "cannot reach ",
                            "it is down, or has another key or cluster name");
        }
    }

    void emitted(const any_hosted& p, const type_tag& type, int kind,
                 std::string_view node) override {
        if (is_tag_of<consensus::replicated_event_kind>(type))
            log_raft(p, static_cast<consensus::replicated_event_kind>(kind), node);
        else if (is_tag_of<consensus::raft_event::kind>(type))
            log_raft(p, static_cast<consensus::raft_event::kind>(kind), node);
        else if (is_tag_of<membership::swim_event_kind>(type))
            log_swim(p, static_cast<membership::swim_event_kind>(kind), node);
    }

    void took_snapshot(const any_hosted& p, std::size_t bytes) override {
        log(level::info, &p, "saving a snapshot of " + std::to_string(bytes) + " bytes");
    }

    void wrote(const any_hosted& p, const record_log_error* error) override {
        if (error == nullptr) {
            log_limited(level::info, &p, "records are written again", {}, {});
        } else if (can_repeat(error->code)) {
            log_limited(level::error, &p,
                        "cannot write records, and will retry: ", to_string(*error), {});
        } else {
            log(level::error, &p, "cannot write records, and stops: " + to_string(*error));
        }
    }

    void threw(const any_hosted* stopped, const std::string& what) override {
        if (stopped == nullptr)
            log_limited(level::error, nullptr, "caught an exception: ", what, {});
        else
            log(level::error, stopped, "has thrown an exception, and the node stops: " + what);
    }

    void left_behind(const std::string& what) override {
        log(level::error, nullptr, "stops before it is done: " + what);
    }

    void warned(const std::string& what) override { log(level::warning, nullptr, what); }

    void met(const std::string& peer) override { log(level::debug, nullptr, "met " + peer); }

    void stream_changed(const std::string& peer, stream_state state) override {
        if (state == stream_state::broken)
            log_limited(level::warning, nullptr, "lost the stream to ", peer, {});
        else if (state == stream_state::full)
            log_limited(level::warning, nullptr, "cannot send to ", peer, "its queue is full");
        else if (state == stream_state::too_large)
            log_limited(level::error, nullptr, "cannot send to ", peer, "the message is too large");
    }

    // Raft emits no event when a node without a leader begins an election, so its status is polled.
    void woke() override {
        const steady_time now = node_->now();
        if (now < next_poll_) return;
        next_poll_ = saturating_add(now, poll_interval);
        for (const auto& p : host_access::protocols(*node_)) log_raft_changes(*p);
        if (now >= next_look_at_waits_) log_lasting_warnings(now);
    }

private:
    static constexpr std::chrono::seconds quiet_time{10};
    static constexpr std::chrono::milliseconds poll_interval{50};
    // Healthy nodes have shorter waits, as during an election.
    static constexpr std::chrono::seconds lasting_wait{3};

    /// The fields of a Raft status as they were last seen.
    struct raft_view {
        bool is_raft = true;
        std::string leader;
        std::string members;
        std::string elections = "0";
        std::string snapshots_installed = "0";
        std::string too_large_snapshots = "0";
    };
    struct repetition {
        steady_time quiet_until = steady_time::min();
        std::uint64_t suppressed = 0;
    };

    // An option can look outdated for a moment too, as while Raft replays earlier configurations.
    void log_lasting_warnings(steady_time now) {
        next_look_at_waits_ = saturating_add(now, std::chrono::seconds(1));
        const std::map<std::string, steady_time> before = std::exchange(warnings_, {});
        const auto log_if_lasting = [&](const std::string& text) {
            const auto known = before.find(text);
            steady_time& log_at = warnings_[text];
            log_at = known == before.end() ? saturating_add(now, lasting_wait) : known->second;
            if (now < log_at) return;
            log_at = steady_time::max();
            log(level::warning, nullptr, text);
        };
        for (const peer_wait& wait : node_->waits()) log_if_lasting("waits: " + to_string(wait));
        for (const auto& p : host_access::protocols(*node_)) {
            const std::string advice = host_access::outdated_option(*p);
            if (!advice.empty()) log_if_lasting(p->name() + ": " + advice);
        }
    }

    // Healthy clusters refuse such messages after each election and each join.
    static bool is_routine(const char* reason) {
        const std::string_view text = reason == nullptr ? "" : reason;
        return text == describe(consensus::raft_errc::outdated) ||
               text == describe(consensus::raft_errc::leader_is_there) ||
               text == describe(membership::swim_errc::unknown_member);
    }

    template <class Kind>
    void log_raft(const any_hosted& p, Kind kind, std::string_view node) {
        if (kind == Kind::leader_changed || kind == Kind::members_changed)
            log_raft_changes(p);
        else if (kind == Kind::disk_lost)
            log_limited(level::error, &p, "member ", node, "it has lost its disk; replace it");
        else if (kind == Kind::log_reverted)
            log_limited(level::error, &p, "member ", node, "it has lost durable entries");
        else if (kind == Kind::other_cluster)
            log_limited(level::warning, &p, "node ", node, "it belongs to another cluster");
        else if (kind == Kind::removed)
            log(level::warning, &p, describe(consensus::raft_errc::removed));
        else if (kind == Kind::majority_forced)
            log_forced(p);
        else if (kind == Kind::snapshot_failed)
            log(level::error, &p,
                "no snapshot brings " + std::string(node) + " up to date; retrying with backoff");
        if constexpr (requires { Kind::storage_failed; }) {
            if (kind == Kind::state_too_large)
                log(level::error, &p, describe(consensus::raft_errc::state_too_large));
            else if (kind == Kind::storage_failed)
                log(level::error, &p, describe(consensus::raft_errc::storage_failed));
            else if (kind == Kind::old_program)
                log(level::error, &p, describe(consensus::raft_errc::old_program));
            else if (kind == Kind::storage_stalled)
                log(level::error, &p, "the state store takes no entries; check its disk");
        }
    }

    void log_forced(const any_hosted& p) {
        // The forced members and the leader's empty entry are all that such a log holds.
        const std::string last = host_access::status(p)["last"];
        if (last == "1" || last == "2")
            log(level::info, &p, "founded a cluster with an empty log");
        else
            log(level::warning, &p, "the members were forced; acknowledged commands may be lost");
    }

    void log_raft_changes(const any_hosted& p) {
        raft_view& seen = rafts_[&p];
        if (!seen.is_raft) return;
        const status_fields status = host_access::status(p);
        seen.is_raft = status.is_raft();
        if (!seen.is_raft) return;
        const auto changed = [&status](std::string& old, std::string_view field) {
            const std::string before = std::exchange(old, status[field]);
            return before != old;
        };
        const std::string term = status["term"];
        if (changed(seen.snapshots_installed, "snapshots_installed"))
            log(level::info, &p, "installed a snapshot from the leader");
        if (changed(seen.too_large_snapshots, "too_large_snapshots"))
            log_limited(level::error, &p, "the state is too large to send to a follower", {}, {});
        if (changed(seen.members, "members")) log(level::info, &p, "members: " + seen.members);
        if (changed(seen.elections, "elections"))
            log_limited(level::info, &p, "started an election", {}, {});
        if (!changed(seen.leader, "leader")) return;
        if (seen.leader.empty())
            log(level::warning, &p, "no leader in term " + term);
        else
            log(level::info, &p, seen.leader + " is the leader in term " + term);
    }

    void log_swim(const any_hosted& p, membership::swim_event_kind kind, std::string_view member) {
        using enum membership::swim_event_kind;
        if (kind == broadcast) return;
        if (kind == name_conflict)
            return log_limited(level::error, &p, "another process has the name ", member, {});
        level at = level::info;
        if (kind == suspected || kind == failed) at = level::warning;
        if (kind == unanswered || kind == changed) at = level::debug;
        log(at, &p, "member " + std::string(member) + ' ' + describe(kind));
    }

    // The subject is no part of the key, because senders choose their names and addresses. The other parts come
    // from a fixed set, so the table is bounded.
    void log_limited(level at, const any_hosted* p, std::string_view what, std::string_view subject,
                     std::string_view cause) {
        if (at < least_) return;
        repetition& r = repetitions_[p][std::string(what).append(cause)];
        const steady_time now = node_->now();
        if (now < r.quiet_until) {
            ++r.suppressed;
            return;
        }
        std::string text = std::string(what).append(subject);
        if (!cause.empty()) text.append(": ").append(cause);
        if (r.suppressed > 0) text += " (" + std::to_string(r.suppressed) + " more suppressed)";
        r = {.quiet_until = saturating_add(now, quiet_time)};
        log(at, p, text);
    }

    void log(level at, const any_hosted* p, const std::string& text) {
        if (at < least_) return;
        std::string line;
        append_printable(line, p == nullptr ? text : p->name() + ": " + text);
        host_access::run_guarded(*node_, [&] { handler_(at, line); });
    }

    host* node_;
    callback_slot<level, std::string_view> handler_;
    level least_ = level::info;
    steady_time next_poll_ = steady_time::min();
    steady_time next_look_at_waits_ = steady_time::min();
    std::map<std::string, steady_time> warnings_;  // with the time at which each is to be logged
    std::map<const any_hosted*, raft_view> rafts_;
    std::map<const any_hosted*, std::map<std::string, repetition>> repetitions_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
