// SPDX-License-Identifier: BSL-1.0
#pragma once

// The state of a `basic_raft` beside its log, and the rules that need no more than that. None of it depends on the type
// of the commands, so it is compiled once. The functions are defined in impl/raft/, by topic.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_check.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/detail/record_positions.hpp>
#include <coterie/consensus/detail/sightings.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

struct raft_state {
    template <class T>
    using result = expected<T, raft_errc>;
    using nanoseconds = std::chrono::nanoseconds;

    static constexpr std::size_t nobody = ~std::size_t{0};
    // The members are sent before the state.
    static constexpr std::size_t max_members_bytes = std::size_t{64} << 10;
    static constexpr std::size_t most_writes = 1'024;
    // A forwarded change whose responses were all lost for so many tickets ends with an unknown outcome.
    static constexpr std::size_t most_outcomes = 256;

    /// A record on its way to the disk.
    using write = record_position;
    /// A round of heartbeats that shows whether this node still leads.
    struct round {
        std::uint64_t number = 0;  // 0: none is under way
        steady_time began;
        quorum::node_set answered;
        std::uint64_t commit = 0;  // when it began; 0 before the first commit of the term
        nanoseconds promise{};     // The shortest promise of those who have answered.
    };
    /// A read that waits. At the leader for a round, then for the entry to be applied; at a follower for its leader.
    struct waiting_read {
        std::uint64_t number = 0;
        std::string from;         // empty: this node
        std::uint64_t round = 0;  // 0: none has begun since it came
        std::uint64_t index = 0;  // what has to be applied
        bool is_confirmed = false;
        steady_time ends_at{};
    };
    /// A state that this node sends, with its members before it.
    struct leaving_state {
        std::uint64_t index = 0;  // 0: there is none
        std::uint64_t log_term = 0;
        std::uint64_t sum = 0;
        std::vector<std::byte> bytes;
    };
    /// A state that comes in parts.
    struct arriving_snapshot {
        std::uint64_t index = 0;
        std::uint64_t log_term = 0;
        std::uint64_t size = 0;
        std::uint64_t sum = 0;
        std::vector<std::byte> bytes;
        std::size_t state_at = 0;  // where the application's part begins
        configuration members;
        bool is_ready = false;
        bool is_installed = false;  // read from this node's disk
    };
    /// The read by which `why_not_ready` learns that the state is current. It has no event.
    struct ready_probe {
        std::uint64_t read = 0;  // 0: none is in flight
        steady_time began;
        steady_time proven_at = steady_time::min();  // when the last one began that has succeeded
    };
    /// How far a graceful stop has come.
    struct stop_state {
        steady_time began = steady_time::min();
        std::uint64_t last_entry = 0;                    // when it began
        steady_time patient_until = steady_time::min();  // in this stage
        bool declines_to_lead = false;
        quorum::node_set asked;  // to take over
        steady_time asked_at = steady_time::min();
    };

    raft_state(raft_identity identity, raft_options options);
    raft_state(const raft_state& other);
    raft_state(raft_state&& other) noexcept;
    raft_state& operator=(const raft_state& other) = default;
    raft_state& operator=(raft_state&& other) noexcept = default;
    ~raft_state();

    // Calls. Here and below, `first`, `last` and `next` are indexes of the log.
    void run_on(const host_traits& host);
    /// Returns those of the identity as a configuration has them: sorted, and each one once.
    [[nodiscard]] std::vector<std::string> first_voters() const;
    [[nodiscard]] std::string outdated_option() const;
    void restore(persist_token token, const raft_snapshot& s);
    void note_start(steady_time now);
    [[nodiscard]] raft_status status(std::uint64_t first, std::uint64_t last) const;

    // Roles.
    void wait_for_leader(steady_time now);
    [[nodiscard]] bool has_promised(const std::string& candidate, steady_time now) const noexcept;
    [[nodiscard]] nanoseconds own_promise() const noexcept {
        return options_.leases ? options_.election_timeout : nanoseconds(0);
    }
    void begin_progress(std::size_t peer, std::uint64_t next, steady_time now);
    [[nodiscard]] bool may_hibernate(std::uint64_t last, steady_time now) const noexcept;
    [[nodiscard]] bool is_recent(steady_time then, steady_time now) const noexcept {
        return now < saturating_add(then, 3 * options_.heartbeat_interval);
    }
    // A node without a leader asks the voters at least twice since then, so one lost message makes nobody silent.
    [[nodiscard]] steady_time lately(steady_time now) const noexcept {
        return now - 4 * options_.election_timeout;
    }
    // Every leader of a reverted history is refused in turn, so only a later commit shows that this is over.
    [[nodiscard]] bool refuses_leader() const noexcept {
        return !reverted_leader_.empty() && commit_ == reverted_at_commit_;
    }
    [[nodiscard]] bool is_stopping() const noexcept {
        return stopping_.began != steady_time::min();
    }
    // A stop waits only while the others respond, because they may be stopping too.
    [[nodiscard]] bool expects_progress(steady_time now) const noexcept {
        return now < stopping_.patient_until &&
               is_recent(role_ == raft_role::leader ? quorum_at_ : silent_since_, now);
    }

    // Members.
    [[nodiscard]] std::size_t find(std::string_view name) const noexcept {
        std::size_t at = 0;
        for (const peer_progress& p : peers_) {
            if (p.name == name) return at;
            ++at;
        }
        return nobody;
    }
    [[nodiscard]] raft_errc why_not_leader() const noexcept {
        return removal_.has_value() ? raft_errc::removed : raft_errc::not_leader;
    }
    void set_members(const configuration& members);
    void use_members(const configuration& members, std::uint64_t last, steady_time now);
    [[nodiscard]] result<void> check_change() const;
    [[nodiscard]] bool is_down(const std::string& name, steady_time now) const noexcept;
    [[nodiscard]] result<void> check_responding(const configuration& next, steady_time now) const;
    [[nodiscard]] configuration members_with_disks() const;

    // Notices.
    [[nodiscard]] const member_report* report_of(std::string_view name) const noexcept {
        const std::size_t at = find(name);
        return at == nobody ? nullptr : &peers_[at].report;
    }
    /// Returns whether this node may store a configuration of this version. If not, `replicated` stops.
    bool check_version(std::uint32_t version) noexcept {
        needed_version_ = std::max(needed_version_, version);
        return version <= machine_version_;
    }
    [[nodiscard]] const change_outcome* find_outcome(std::uint64_t term,
                                                     std::uint64_t ticket) const noexcept {
        for (const auto& [its_term, outcome] : outcomes_)
            if (its_term == term && outcome.ticket == ticket) return &outcome;
        return nullptr;
    }
    void keep_outcome(const change_outcome& outcome) {
        if (outcomes_.size() == most_outcomes) outcomes_.erase(outcomes_.begin());
        outcomes_.emplace_back(term_, outcome);
    }

    // Reads.
    void add_read(std::uint64_t number, const std::string& from, steady_time now);
    // Such a read only waits for the application, so it cannot fail any more.
    [[nodiscard]] bool is_certain(const waiting_read& r) const noexcept {
        return r.is_confirmed && r.index <= commit_;
    }
    [[nodiscard]] nanoseconds shortened(nanoseconds by_my_clock) const noexcept;
    [[nodiscard]] bool has_lease(steady_time now) const noexcept;

    // Snapshots.
    [[nodiscard]] raft_snapshot snapshot_of_applied(std::vector<std::byte> state,
                                                    std::uint64_t log_term) const;
    bool complete_arrival();
    void release_state() noexcept;

    raft_identity identity_;
    raft_options options_;
    rng random_;
    std::uint64_t start_number_ = 0;
    command_check check_;

    // What is on disk, or on its way there.
    std::uint64_t disk_ = 0;
    std::uint64_t cluster_id_ = 0;
    nanoseconds stored_promise_{};
    std::uint64_t term_ = 0;
    std::string vote_;
    std::uint64_t base_term_ = 0;  // of the entry before the first
    std::uint64_t commit_ = 0;
    persist_token last_token_ = 0;
    persist_token durable_token_ = 0;
    persist_token ballot_token_ = 0;
    persist_token identity_token_ = 0;
    std::uint64_t durable_ = 0;  // the last entry that is on the disk
    coterie::detail::heap_vector<write> writes_;
    record_positions positions_;

    // Members.
    std::uint64_t applied_ = 0;
    configuration members_;
    std::vector<peer_progress> peers_;         // all members, by name
    std::vector<std::uint64_t> acknowledged_;  // what each of them has
    quorum_config quorums_;
    bool has_unheard_ = false;  // a voter does not count yet
    bool has_changed_members_ = false;
    std::size_t self_ = nobody;
    std::uint64_t pending_change_ = 0;  // none may begin before this entry is applied

    // Role.
    raft_role role_ = raft_role::follower;
    std::string leader_;
    steady_time started_at_;
    steady_time silent_since_;
    steady_time election_at_;
    steady_time promised_until_ = steady_time::min();  // A leader's lease may rely on it.
    steady_time led_until_ = steady_time::min();       // The leader counts as alive until then.
    std::uint64_t verified_ = 0;  // The log is that of this term's leader up to here.
    // This node has acknowledged and then lost this committed entry.
    std::uint64_t lost_until_ = 0;
    // The leader of this term lacks entries that this node has committed.
    std::uint64_t reverted_term_ = ~std::uint64_t{0};
    std::string reverted_leader_;
    std::uint64_t reverted_at_commit_ = 0;  // the commit index when that leader was refused
    std::uint64_t skipped_terms_ = 0;       // The next election skips so many.
    steady_time report_stranger_at_ = steady_time::min();
    quorum::node_set granted_;
    quorum::node_set refused_;

    // Hibernation.
    bool is_hibernating_ = false;
    steady_time active_at_;  // when somebody has asked for something
    std::uint64_t offered_in_ =
        0;  // the first round of heartbeats that offers it; 0: it is not offered
    quorum::node_set agreed_;

    // Of a leader.
    std::uint64_t first_of_term_ = ~std::uint64_t{0};
    steady_time heartbeat_at_;
    steady_time quorum_at_;  // when a majority has answered last
    std::uint64_t round_ = 0;
    round proving_;
    steady_time led_from_ =
        steady_time::min();  // when the last round began that a majority has answered
    nanoseconds lease_{};    // That majority has promised this time.
    // A successor whose log ends here may be elected in spite of promises; 0: there is none in this term.
    std::uint64_t handed_over_at_ = 0;
    // A leader waits so many election timeouts for its appends to arrive.
    unsigned stall_timeouts_ = 4;
    // Since the last leader, so many candidates with a later log have asked in an outdated term.
    unsigned overtaken_requests_ = 0;
    std::string successor_;
    steady_time transfer_ends_at_;
    std::size_t waiting_bytes_ = 0;    // of entries that are not committed
    std::size_t forwarded_bytes_ = 0;  // in the last message with proposals
    leaving_state leaving_;
    bool is_state_wanted_ = false;

    // Reads, and how fresh this node's state is.
    coterie::detail::heap_vector<waiting_read> reads_;
    std::uint64_t last_read_ = 0;
    // The request in flight to the leader ends with this read; 0: there is none.
    std::uint64_t asked_read_ = 0;
    steady_time asked_at_;
    std::uint64_t clock_base_ = 0;
    std::uint64_t fresh_clock_ = 0;
    std::uint64_t fresh_commit_ = 0;
    arriving_snapshot arriving_;
    std::uint64_t rows_received_ = 0;  // bytes of a state on disk that is not installed yet

    std::uint64_t elections_ = 0;
    std::uint64_t refused_messages_ = 0;
    std::uint64_t refused_proposals_ = 0;
    std::uint64_t too_large_snapshots_ = 0;
    std::uint64_t snapshots_installed_ = 0;

    ready_probe probe_;
    stop_state stopping_;
    sightings sightings_;
    steady_time canvassed_at_ = steady_time::min();  // when it has last asked all voters
    sighting known_as_;  // the disk that a node with a log names for this one; 0: none

    // Notices.
    std::uint32_t machine_version_ = 0;
    std::uint32_t needed_version_ = 0;  // the highest one that this node has come across
    std::optional<raft_notice> removal_;
    // It counts the election timeouts in a configuration that lacks this node.
    std::uint64_t timeouts_outside_ = 0;
    std::uint64_t next_ticket_ = 0;
    std::uint64_t change_requests_ = 0;
    // Each outcome stands with its term.
    coterie::detail::heap_vector<std::pair<std::uint64_t, change_outcome>> outcomes_;

    // Priorities.
    steady_time offer_at_ = steady_time::min();
    std::uint64_t watched_term_ = 0;
    steady_time term_lasts_at_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
