// SPDX-License-Identifier: BSL-1.0
#pragma once

// The versions of a state machine, and the calls that report and raise them. See docs/raft-operations.md.
//
// The cluster's version is a part of its `configuration`. So it reaches each log and snapshot, and a raise never overlaps
// a change of the members. A node stores no configuration above its own version, and hence no command that it does not know.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/consensus/detail/leader_calls.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// A machine with only one of these names may mean something else by it.
template <class Machine>
concept has_versions = requires(Machine& m, const typename Machine::command& c) {
    Machine::machine_version;
    m.required_version(c);
};

template <class Machine>
[[nodiscard]] std::uint32_t machine_version_of() {
    if constexpr (has_versions<Machine>) return Machine::machine_version;
    return 0;
}

/// What `replicated` needs of its log.
struct version_gate {
    static void support(auto& raft, std::uint32_t version) { raft.machine_version_ = version; }
    static bool admits(auto& raft, std::uint32_t version) { return raft.check_version(version); }
    static void fail_reads(auto& raft, auto& out) { raft.fail_all_reads(out); }
    static bool is_too_old(const auto& raft) {
        return raft.needed_version_ > raft.machine_version_;
    }

    /// Returns an empty text unless the node is too old. A raise that is not known to be committed counts too.
    static std::string problem(auto& raft) {
        raft.check_version(raft.latest_members().version);
        if (!is_too_old(raft)) return {};
        return std::string(describe(raft_errc::old_program)) + ": expected machine_version " +
               std::to_string(raft.needed_version_) + " or later, found " +
               std::to_string(raft.machine_version_);
    }
};

/// Asks all members for their versions, again and again.
class version_survey {
public:
    /// A member may have been rolled back a moment ago. So a report counts only if this survey has asked for it, lately.
    template <class Raft>
    std::vector<member_version> poll(Raft& raft, steady_time now, typename Raft::output& out) {
        if (!began_.has_value()) began_ = now;
        const auto is_old = [&](steady_time t) {
            return now >= saturating_add(t, raft.options_.election_timeout);
        };
        has_waited_ = is_old(*began_);
        const bool asks = now >= ask_at_;
        if (asks) ask_at_ = saturating_add(now, raft.options_.heartbeat_interval);

        std::vector<member_version> all;
        for (const std::string& name : raft.members().members()) {
            if (name == raft.identity_.name) {
                all.push_back({name, true, raft.machine_version_, raft.members().version});
                continue;
            }
            if (asks) raft.inquire(name, now, out);
            const member_report* const r = raft.report_of(name);
            if (r != nullptr && r->asked_at >= *began_ && !is_old(r->asked_at))
                all.push_back({name, true, r->machine_version, r->cluster_version});
            else
                all.push_back({name});
        }
        return all;
    }

    /// Returns whether each member that runs has had the time to respond.
    [[nodiscard]] bool has_waited() const noexcept { return has_waited_; }

private:
    std::optional<steady_time> began_;
    steady_time ask_at_ = steady_time::min();
    bool has_waited_ = false;
};

class versions_call : public log_call<versions_call, std::vector<member_version>> {
public:
    [[nodiscard]] static bool has_begun() noexcept { return false; }

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        std::vector<member_version> all = survey_.poll(raft, now, out);
        // An empty list would pass for a cluster that is wholly upgraded.
        if (all.empty()) return refusal(raft_errc::unknown_member, {});
        for (const member_version& member : all)
            if (!member.has_responded && !survey_.has_waited()) return {};
        return all;
    }

private:
    version_survey survey_;
};

class raise_call : public log_call<raise_call, void> {
public:
    explicit raise_call(std::uint32_t version) : version_(version), change_({}, version) {}

    [[nodiscard]] bool has_begun() const noexcept { return change_.has_begun(); }
    [[nodiscard]] std::string awaited() const { return awaited_; }

    template <class Raft>
    std::optional<result> poll_log(Raft& raft, steady_time now, typename Raft::output& out) {
        awaited_.clear();
        if (raft.members().version >= version_) {
            if (!has_begun()) return result();
            // The caller's next command may go to any member.
            for (const member_version& member : confirmation_.poll(raft, now, out))
                if (member.cluster_version < version_ && !confirmation_.has_waited()) return {};
            return result();
        }
        if (raft.is_removed()) return {};
        if (!has_begun()) {
            for (const member_version& member : survey_.poll(raft, now, out)) {
                if (!member.has_responded)
                    awaited_ = member.node + " does not respond";
                else if (member.machine_version < version_)
                    return not_applied(
                        call_errc::failed, raft_errc::old_member,
                        member.node + " has version " + std::to_string(member.machine_version));
            }
            if (!awaited_.empty()) return {};
        }
        const auto changed = change_.poll_log(raft, now, out);
        if (changed.has_value() && !changed->has_value()) return unexpected(changed->error());
        // A snapshot has hidden that another leader has replaced the entry.
        if (changed.has_value()) return refusal(raft_errc::not_leader, raft.leader());
        return {};
    }

private:
    std::uint32_t version_;
    version_survey survey_;
    change_call change_;
    version_survey confirmation_;
    std::string awaited_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
