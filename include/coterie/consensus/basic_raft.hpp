// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind `raft`. Include consensus/raft.hpp, which describes it. The functions are defined in
// impl/raft/.

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/detail/raft_state.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_calls.hpp>  // IWYU pragma: export
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/raft_output.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

namespace detail {
class change_call;
class change_proposal;
class disk_state;
class leader_name_call;
class member_probe;
class snapshot_check;
class version_survey;
struct version_gate;
}  // namespace detail

/// A command of a log: a value with a codec.
///
/// Limits count the bytes that a command owns. Give a struct with texts `std::size_t held_bytes() const noexcept`, or it is
/// encoded each time to learn its size. Texts, vectors and pairs do not need it.
template <class C>
concept replicable = encodable<C> && std::copyable<C> && std::default_initializable<C>;

/// Raft, a protocol without I/O. Use it by its name `raft`.
///
/// Satisfies `persistent_protocol` and `stream_protocol`. `Event` is for protocols that are built on it.
///
/// Complexity: a call takes time linear in the members and in the entries that it moves. Memory: the entries since the
/// last snapshot, and what the limits of raft_options allow, whatever peers send. Thread safety: none.
template <replicable Command, class Event = raft_event>
class basic_raft : detail::raft_state {
public:
    using address = std::string;
    using message = raft_message<Command>;
    using record = raft_record<Command>;
    using snapshot = raft_snapshot;
    using event = Event;
    using error = raft_errc;
    using output = raft_output<Command, Event>;
    /// The result of a call that can be refused.
    template <class T>
    using result = expected<T, raft_errc>;
    /// On a host, changes of membership and transfers of leadership also take a timeout and a callback.
    template <class Front>
    using hosted_calls = raft_calls<Front>;

    /// Requires: names, rules and limits as raft_identity and raft_options say.
    explicit basic_raft(raft_identity identity, raft_options options = {})
        : raft_state(std::move(identity), options) {}

    /// Returns what this node does now: follower, candidate or leader.
    [[nodiscard]] raft_role role() const noexcept { return role_; }
    /// Returns the current term.
    [[nodiscard]] std::uint64_t term() const noexcept { return term_; }
    /// Returns the node that this one has voted for in this term; empty if none.
    [[nodiscard]] const std::string& vote() const noexcept { return vote_; }
    /// Returns the leader of this term; empty if this node does not know one.
    [[nodiscard]] const std::string& leader() const noexcept { return leader_; }
    /// Returns the node to which this leader is handing over; empty if there is none.
    [[nodiscard]] const std::string& successor() const noexcept { return successor_; }
    /// Returns the index of the last committed entry. Committed entries are never lost.
    [[nodiscard]] std::uint64_t committed() const noexcept { return commit_; }
    /// Returns the index of the last entry that the application has applied.
    [[nodiscard]] std::uint64_t applied() const noexcept { return applied_; }
    /// Returns the members that count now: the last configuration that was applied.
    [[nodiscard]] const configuration& members() const noexcept { return members_; }
    /// Returns the entries that this node keeps.
    [[nodiscard]] const entry_run<Command>& log() const noexcept { return log_; }
    /// Returns the term of an entry, or of the entry before the first one; 0 if it is not known.
    [[nodiscard]] std::uint64_t term_of(std::uint64_t index) const noexcept {
        if (index - log_.first() < log_.size()) return log_.term_at(index);
        return index + 1 == log_.first() ? base_term_ : 0;
    }
    /// Returns whether this node is silent until it is asked for something. See `hibernate_after`.
    [[nodiscard]] bool is_hibernating() const noexcept { return is_hibernating_; }
    /// Returns the id that the cluster has drawn at its founding; 0 if this node knows none yet. A cluster that 0.1.1
    /// has founded draws one once all of its members run a later version.
    [[nodiscard]] std::uint64_t cluster_id() const noexcept { return cluster_id_; }
    /// Returns whether this node has learned that it was removed. It then starts no election, and refuses calls with
    /// `removed`, until it has the entry that adds it again. After a restart it learns that anew.
    [[nodiscard]] bool is_removed() const noexcept { return removal_.has_value(); }
    /// Returns counters and state for an operator.
    [[nodiscard]] raft_status status() const {
        raft_status s = raft_state::status(log_.first(), last_index());
        s.awaited = awaited_voters();
        return s;
    }

    // Commands.

    /// Appends commands to the log of the leader.
    ///
    /// The event `committed` says when they are committed. If the leader fails before, they can be lost: the entry that
    /// is then committed at this index has another term. Proposals on one output become one record and one message to
    /// each follower. Returns: the index of the first command. Errors: not_leader, busy, handing_over, too_large,
    /// unreadable.
    [[nodiscard]] result<std::uint64_t> propose(std::span<const Command> commands, steady_time now,
                                                output& out);
    [[nodiscard]] result<std::uint64_t> propose(const Command& c, steady_time now, output& out) {
        return propose(std::span(&c, 1), now, out);
    }
    /// Sends commands to the leader, which proposes them. They can get lost, or the leader can refuse them; this node
    /// is not told. Errors: not_leader if no leader is known, too_large, unreadable.
    [[nodiscard]] result<void> forward(std::span<const Command> commands, steady_time now,
                                       output& out);

    /// Calls `f(index, const Command&)` for each command that is committed and not applied, in order. `f` must not call
    /// this object. Its result is ignored: if applying can fail, read `log()` and call `set_applied`.
    template <std::invocable<std::uint64_t, const Command&> F>
    void apply(steady_time now, output& out, F&& f);
    /// Tells Raft that the application has applied all entries up to `index`. For an application that reads entries
    /// from `log()` and applies them in its own time. Requires: applied() <= index <= committed().
    void set_applied(std::uint64_t index, steady_time now, output& out);

    // Reads. Each gives the effect of all writes that were answered before it, but for read_stale.

    /// Asks whether this node may read its state. The event `readable` with the returned number says when. Works on any
    /// node, and does not depend on clocks. Errors: not_leader if no leader is known; busy.
    [[nodiscard]] result<std::uint64_t> read(steady_time now, output& out);
    /// Returns whether the leader may read its state at once. Requires that clocks keep to `max_drift_ppm`. Errors:
    /// not_leader, no_lease.
    [[nodiscard]] result<void> read_by_lease(steady_time now) const;
    /// Returns whether this node's state has all writes that were answered `max_age` ago or earlier. Requires that this
    /// node's clock keeps to `max_drift_ppm`. Errors: too_old.
    [[nodiscard]] result<void> read_stale(std::chrono::nanoseconds max_age, steady_time now) const;

    // Leading.

    /// Starts an election with this node as candidate. Errors: unknown_member if this node is no voter; leader_is_there
    /// if it has promised to wait for a leader.
    [[nodiscard]] result<void> campaign(steady_time now, output& out);
    /// Hands over the leadership to another voter. The leader refuses proposals until the other node leads, or for an
    /// election timeout. Errors: not_leader, unknown_member.
    [[nodiscard]] result<void> transfer_to(const std::string& node, steady_time now, output& out);
    /// Treats the leader as dead, so that another one can be elected sooner. A failure detector may call it. Does
    /// nothing if nodes promise `leases`.
    void forget_leader() noexcept;
    /// Sets how long this node waits in silence before it starts an election. It holds until the node follows another
    /// leader. Give a longer time to a node that should rather not lead. If nodes promise `leases`, the time is at
    /// least `election_timeout`.
    void campaign_after(std::chrono::nanoseconds silence) noexcept {
        election_at_ = saturating_add(silent_since_, silence);
    }

    // Members.

    /// Begins to change the members. The event `members_changed` says when the change counts. Returns: the index of its
    /// entry. Errors: not_leader, handing_over, bad_change, change_pending, no_quorum; lost_disk or other_cluster if an
    /// added member has just been refused for that.
    [[nodiscard]] result<std::uint64_t> change_members(std::span<const member_change> changes,
                                                       change_path path, steady_time now,
                                                       output& out);
    /// Begins to change one member, on the shortest path. See `change_members`.
    [[nodiscard]] result<std::uint64_t> change_member(change_kind what, std::string node,
                                                      steady_time now, output& out) {
        const member_change one{what, std::move(node)};
        return change_members(std::span(&one, 1), change_path::shortest, now, out);
    }
    /// Ends a joint state that was entered with `joint_until_left`. Errors: as for change_members.
    [[nodiscard]] result<std::uint64_t> leave_joint(steady_time now, output& out);
    /// Makes these nodes the only voters, without asking a majority. For an operator who has lost a majority for ever.
    ///
    /// Call it on the survivor with the latest log. The other nodes must join with empty disks. Commands that only the
    /// lost nodes had are gone, and commands that they had begun may be committed. With this node as the only
    /// voter the cluster gets a new id, and refuses the old disks. Errors: unknown_member if this node is not among the voters.
    ///
    /// It also starts a new or restored cluster without a voter that `status().awaited` names. The listed voters keep their
    /// disks then.
    [[nodiscard]] result<void> force_members(std::vector<std::string> voters, steady_time now,
                                             output& out);

    // Snapshots.

    /// Saves the application's state after `applied()` as a snapshot. It replaces the entries up to there.
    void save_snapshot(std::vector<std::byte> state, steady_time now, output& out);
    /// Sends the application's state after `applied()` to followers that need it. Call it when `snapshot_wanted` comes.
    /// Errors: not_leader; too_large.
    [[nodiscard]] result<void> send_snapshot(std::span<const std::byte> state, steady_time now,
                                             output& out);
    /// Tells Raft that the application has no state to send. `snapshot_wanted` comes again after a backoff.
    void decline_snapshot(steady_time now, output& out) {
        decline_snapshot(transfer_failure::interrupted, now, out);
    }
    /// Returns whether a follower waits for `send_snapshot`.
    [[nodiscard]] bool is_state_wanted() const noexcept { return is_state_wanted_; }
    /// Returns whether a received state waits for `install_snapshot`.
    [[nodiscard]] bool has_arrived_state() const noexcept { return arriving_.is_ready; }
    /// Returns the state that the application must load before it calls `install_snapshot`. It is there after the event
    /// `snapshot_ready`, and empty otherwise.
    [[nodiscard]] std::span<const std::byte> arrived_state() const noexcept {
        return std::span(arriving_.bytes).subspan(arriving_.state_at);
    }
    /// Tells Raft that the application has loaded `arrived_state()`, which is then deleted.
    void install_snapshot(steady_time now, output& out);
    /// Tells Raft that the application cannot load the received state. The leader will send one again, with backoff.
    void refuse_snapshot() noexcept { arriving_ = {}; }

    /// The functions of `persistent_protocol`, `stream_protocol` and `peer_protocol`, and `run_on` of `host_traits`.
    void run_on(const host_traits& host) { raft_state::run_on(host); }
    void start(steady_time now, output& out);
    [[nodiscard]] result<void> receive(const std::string& from, const message& m, steady_time now,
                                       output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;
    void restore(persist_token token, const snapshot& s) {
        raft_state::restore(token, s);
        log_.begin_at(s.index + 1);
    }
    void replay(persist_token token, const record& r);
    void persisted(persist_token token, steady_time now, output& out);
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out);
    void met(const std::string& peer, steady_time now, output& out) {
        const std::size_t at = find(peer);
        if (at == nobody) return;
        peers_[at].backoff = {};  // Its new process may load what the last one could not.
        wake(now, out);
    }
    /// Lets the entries in flight commit, and hands the leadership to a voter that responds. See `stop_progress`.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// Fails the leave of a voter. The log counts too, because a leader of 0.3.0 does not tell a node of its removal.
    [[nodiscard]] bool is_still_member() const {
        return !is_removed() && latest_members().counts(identity_.name);
    }
    /// Returns an empty text if this node is a member that has applied all that was committed at `since`, or else the cause.
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    /// See `host::waits`.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// Returns whether a quorum has committed an entry of the present leader.
    [[nodiscard]] bool has_proved_quorum() const noexcept {
        return !leader_.empty() && term_of(commit_) == term_;
    }
    /// Returns a warning for the log if `first_voters` differs from the voters, or else an empty text.
    [[nodiscard]] std::string outdated_option() const { return raft_state::outdated_option(); }
    /// See `member_protocol`.
    std::optional<std::vector<std::string>> take_changed_members() {
        if (!std::exchange(has_changed_members_, false)) return std::nullopt;
        return counted_members().members();
    }

private:
    friend detail::disk_state;
    friend detail::snapshot_check;
    friend detail::change_call;
    friend detail::change_proposal;
    friend detail::leader_name_call;
    friend detail::member_probe;
    friend detail::version_gate;
    friend detail::version_survey;
    using notice = detail::raft_notice;
    using notice_kind = detail::notice_kind;
    using transfer_failure = detail::transfer_failure;

    // A protocol that is built on this one checks its commands once, and not each time that it sends them.
    static constexpr bool checks_commands = !requires { Event::looks_by_itself; };

    // Calls.
    [[nodiscard]] std::uint64_t last_index() const noexcept { return log_.next() - 1; }
    [[nodiscard]] std::uint64_t last_term() const noexcept {
        return log_.empty() ? base_term_ : log_.term_at(last_index());
    }
    [[nodiscard]] static bool is_vote_request(const message& m) noexcept {
        return m.kind == raft_kind::pre_vote || m.kind == raft_kind::vote;
    }
    [[nodiscard]] static bool is_vote_answer(const message& m) noexcept {
        return m.kind == raft_kind::pre_vote_answer || m.kind == raft_kind::vote_answer;
    }
    [[nodiscard]] static bool is_from_leader(const message& m) noexcept {
        return m.kind == raft_kind::append || m.kind == raft_kind::heartbeat ||
               m.kind == raft_kind::snapshot || m.kind == raft_kind::campaign_now;
    }
    [[nodiscard]] static bool is_introduction(const message& m) noexcept {
        return m.kind == raft_kind::heartbeat_answer && m.term == 0;
    }
    void check_invariants() const noexcept;
    result<std::size_t> check_sender(const std::string& from, const message& m, steady_time now,
                                     output& out);
    [[nodiscard]] result<void> check_message(const std::string& from, std::size_t peer,
                                             const message& m) const;
    result<void> take(const std::string& from, std::size_t peer, const message& m, steady_time now,
                      output& out);
    result<void> take_outdated(const std::string& from, const message& m, output& out);
    result<void> refuse(raft_errc why) noexcept {
        ++refused_messages_;
        return unexpected(why);
    }
    message& send(const std::string& to, raft_kind kind, output& out, persist_token after = 0);
    void tell(raft_event e, output& out, persist_token after = 0) {
        // A protocol that is built on this one looks by itself.
        if constexpr (requires { Event::looks_by_itself; })
            if (e.what == raft_event::kind::committed ||
                e.what == raft_event::kind::snapshot_wanted ||
                e.what == raft_event::kind::snapshot_ready)
                return;
        if constexpr (std::same_as<Event, raft_event>)
            out.events.emplace_back(std::move(e), after);
        else
            out.events.emplace_back(Event(std::move(e)), after);
    }

    void tick_leader(steady_time now, output& out);

    // The cluster.
    void save_identity(steady_time now, output& out);
    void draw_cluster_id(steady_time now, output& out);
    [[nodiscard]] bool may_draw_cluster_id(std::uint64_t shared_index) const noexcept;
    [[nodiscard]] bool is_own_cluster(const std::string& from, const message& m) const noexcept;
    void learn_identity(std::size_t peer, const message& m, steady_time now, output& out);
    void refuse_cluster(const std::string& from, const message& m, steady_time now, output& out);
    bool has_reverted(const std::string& leader, const message& m, output& out);
    message& introduce(const std::string& to, steady_time now, output& out);

    // Waits.
    void probe_node(const std::string& node, output& out);
    void canvass_if_overdue(steady_time now, output& out);
    void note_sighting(const std::string& from, const message& m, steady_time now,
                       bool is_foreign = false);
    [[nodiscard]] std::optional<wait_cause> fault_of(const std::string& node,
                                                     steady_time since) const;
    [[nodiscard]] std::optional<wait_cause> own_fault(steady_time now) const;
    [[nodiscard]] std::vector<std::string> awaited_voters() const;
    [[nodiscard]] std::string why_no_leader(steady_time now) const;

    // The disk.
    void add_write();
    record& begin_record(output& out);
    void save_ballot(output& out);
    void save_entries(std::uint64_t begin, output& out);
    void cut(std::uint64_t next) noexcept;
    // What must be durable before anything that follows from the term, the vote and the log leaves.
    [[nodiscard]] persist_token ballot_written() const noexcept {
        return ballot_token_ > durable_token_ ? ballot_token_ : 0;
    }

    // Roles.
    void follow(std::uint64_t term, const std::string& leader, steady_time now, output& out);
    void hear_leader(const std::string& from, steady_time now, output& out);
    void restart_timers(steady_time now) noexcept;
    void set_leader(const std::string& leader, output& out);

    // Elections.
    [[nodiscard]] bool may_campaign() const noexcept;
    [[nodiscard]] bool is_alone() const noexcept;
    [[nodiscard]] bool needs_all_votes() const noexcept;
    void begin_election(raft_role as, bool is_handed_over, steady_time now, output& out);
    result<void> take_vote_request(const std::string& from, const message& m, steady_time now,
                                   output& out);
    message& answer_vote(const std::string& to, const message& asked, persist_token after,
                         output& out);
    void count_vote(std::size_t peer, bool yes, steady_time now, output& out);
    void let_candidate_catch_up(const message& request, steady_time now);
    void judge_election(steady_time now, output& out);
    void lead(steady_time now, output& out);
    void begin_progress(std::size_t peer, steady_time now) {
        raft_state::begin_progress(peer, log_.next(), now);
    }
    bool hand_over_to(std::size_t peer, output& out);
    std::string seek_successor(steady_time now, output& out);

    // Replication.
    result<std::size_t> check_commands(std::span<const Command> commands);
    result<std::uint64_t> append_commands(std::span<const Command> commands, std::size_t bytes,
                                          steady_time now, output& out);
    [[nodiscard]] bool is_stalled(steady_time now) const;
    void request_acknowledgement(const peer_progress& p, output& out);
    template <class Push>
    std::uint64_t append_own(Push&& push, steady_time now, output& out);
    [[nodiscard]] result<void> check_entries(const message& m) const;
    result<void> take_append(const std::string& from, const message& m, steady_time now,
                             output& out);
    result<void> take_append_answer(std::size_t peer, const message& m, steady_time now,
                                    output& out);
    void take_refusal(std::size_t peer, const message& m, steady_time now, output& out);
    bool send_append(std::size_t peer, bool even_if_empty, steady_time now, output& out);
    bool extend_append(peer_progress& p, message& m, std::uint64_t end);
    [[nodiscard]] message* unsent_append(const peer_progress& p, output& out) const noexcept;
    void answer_append(const std::string& to, std::uint64_t index, output& out);
    void send_appends(steady_time now, output& out);
    void send_all(std::size_t peer, steady_time now, output& out) {
        if (peer == self_) return;
        while (peers_[peer].next < log_.next() && send_append(peer, false, now, out)) {
        }
    }
    void acknowledge(std::size_t peer, std::uint64_t index) noexcept;
    bool try_commit(steady_time now, output& out);
    void set_commit(std::uint64_t index, output& out);
    void tell_commit(std::size_t peer, output& out);
    template <class F>
    void apply_before(std::uint64_t end, steady_time now, output& out, F& f);
    [[nodiscard]] bool has_committed_in_term() const noexcept { return commit_ >= first_of_term_; }

    // Heartbeats and reads.
    void send_heartbeats(steady_time now, output& out);
    void take_heartbeat(const std::string& from, const message& m, steady_time now, output& out);
    void answer_heartbeat(const std::string& from, const message& m, std::uint64_t shared,
                          steady_time now, output& out);
    void take_heartbeat_answer(std::size_t peer, const message& m, steady_time now, output& out);
    void judge_round(steady_time now, output& out);
    void begin_reads(steady_time now, output& out);
    void end_read(std::uint64_t number, raft_event::kind how, output& out);
    void release_reads(output& out);
    void fail_reads(output& out);
    // Once nothing is applied any more, the reads that wait only for that must fail too.
    void fail_all_reads(output& out) {
        for (waiting_read& r : reads_) r.is_confirmed = false;
        fail_reads(out);
    }
    void expire_reads(steady_time now, output& out);
    result<void> take_read(const std::string& from, const message& m, steady_time now, output& out);
    void ask_leader(steady_time now, output& out);
    result<void> take_read_answer(const message& m, steady_time now, output& out);
    [[nodiscard]] std::uint64_t clock_value(steady_time now) const noexcept {
        return clock_base_ + static_cast<std::uint64_t>((now - started_at_).count());
    }

    // Hibernation.
    [[nodiscard]] bool has_applied_all() const noexcept { return applied_ == last_index(); }
    void take_agreement(std::size_t peer, const message& m, steady_time now, output& out);
    void end_hibernation(steady_time now, output& out);
    void wake_voters(output& out);
    void wake(steady_time now, output& out) {
        active_at_ = std::max(active_at_, now);
        offered_in_ = 0;  // Agreements in flight are from before this request.
        if (is_hibernating_) end_hibernation(now, out);
    }

    // Members.
    [[nodiscard]] const configuration& counted_members() const noexcept;
    void use_members(steady_time now) {
        raft_state::use_members(counted_members(), last_index(), now);
        if (removal_.has_value() && is_member_after(*removal_)) removal_.reset();
    }
    void lead_members(steady_time now, output& out);
    void name_successor(steady_time now, output& out);
    [[nodiscard]] result<void> check_added(std::span<const member_change> changes,
                                           steady_time now) const;
    [[nodiscard]] const configuration* members_from(std::uint64_t index) const noexcept;
    [[nodiscard]] const configuration& latest_members() const noexcept;
    [[nodiscard]] bool names_disk_of(const std::string& node) const noexcept;
    [[nodiscard]] bool has_lost_disk() const noexcept;
    std::uint64_t append_members(configuration members, steady_time now, output& out);
    void apply_members(std::uint64_t after, steady_time now, output& out);
    void change_by_itself(steady_time now, output& out);
    bool relearn(const peer_progress& p, steady_time now, output& out);

    // Notices.
    [[nodiscard]] notice make_notice(notice_kind kind, std::uint64_t number = 0) const;
    void send_notice(const std::string& to, const notice& n, output& out);
    result<void> take_notice(const std::string& from, const message& m, steady_time now,
                             output& out);
    void inquire(const std::string& node, steady_time now, output& out);
    void take_report(std::size_t peer, const message& m, const notice& n, steady_time now);
    void tell_version(std::size_t peer, steady_time now, output& out);
    void tell_if_removed(const std::string& node, steady_time now, output& out);
    void take_removal(const notice& n, steady_time now, output& out);
    [[nodiscard]] bool is_member_after(const notice& removal) const noexcept;
    result<std::uint64_t> begin_change(const notice& request, steady_time now, output& out);
    void take_change_request(const std::string& from, const notice& request, steady_time now,
                             output& out);

    // Priorities.
    void offer_to_lead(steady_time now, output& out);
    void watch_leader(steady_time now);
    void take_offer(std::size_t peer, const notice& n, steady_time now, output& out);

    // Snapshots.
    [[nodiscard]] raft_snapshot snapshot_of_applied(std::vector<std::byte> state) const {
        return raft_state::snapshot_of_applied(std::move(state), term_of(applied_));
    }
    void compact(raft_snapshot s, bool keeps_for_all, steady_time now, output& out);
    [[nodiscard]] std::uint64_t first_kept(const raft_snapshot& s, bool keeps_for_all) const;
    [[nodiscard]] bool is_responding(const peer_progress& p, steady_time now) const noexcept {
        return now < saturating_add(p.heard_at, 4 * options_.election_timeout);
    }
    void begin_snapshot(std::size_t peer, steady_time now, output& out);
    void end_snapshot(std::size_t peer);
    void continue_snapshot(std::size_t peer, steady_time now, output& out);
    void expire_snapshots(steady_time now, output& out);
    void fail_snapshot(std::size_t peer, transfer_failure why, steady_time now, output& out);
    void decline_snapshot(transfer_failure why, steady_time now, output& out);
    void send_parts(std::size_t peer, steady_time now, output& out);
    void send_part(peer_progress& p, std::uint64_t offset, std::size_t size, output& out);
    [[nodiscard]] result<void> check_part(const message& m) const;
    result<void> take_snapshot(const std::string& from, const message& m, steady_time now,
                               output& out);
    result<void> take_snapshot_answer(std::size_t peer, const message& m, steady_time now,
                                      output& out);

    entry_run<Command> log_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
