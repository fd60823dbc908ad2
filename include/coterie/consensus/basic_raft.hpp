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
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/command_check.hpp>
#include <coterie/consensus/detail/record_positions.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/quorum_config.hpp>
#include <coterie/consensus/raft_calls.hpp>  // IWYU pragma: export
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/raft_mistake.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/raft_output.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/quorum/node_set.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

namespace detail {
class disk_state;
class snapshot_check;
}  // namespace detail

/// A command of a log: a value with a codec.
///
/// Limits count the bytes that a command owns. Give a struct with texts `std::size_t held_bytes() const noexcept`, or it is
/// encoded each time to learn its size. Texts, vectors and pairs do not need it.
template <class C>
concept replicable = encodable<C> && std::copyable<C> && std::default_initializable<C>;

/// Raft, a protocol without I/O. Use it by its name `raft`.
///
/// Satisfies `persistent_protocol` and `stream_protocol`. `Event` is for protocols that are built on it, and `Mistakes`
/// is deprecated and has no effect.
///
/// Complexity: a call takes time linear in the members and in the entries that it moves. Memory: the entries since the
/// last snapshot, and what the limits of raft_options allow, whatever peers send. Thread safety: none.
template <replicable Command, class Event = raft_event, class Mistakes = no_mistakes>
class basic_raft {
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
    explicit basic_raft(raft_identity identity, raft_options options = {});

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
    [[nodiscard, gnu::always_inline]] std::uint64_t term_of(std::uint64_t index) const noexcept {
        if (index - log_.first() < log_.size()) return log_.term_at(index);
        return index + 1 == log_.first() ? base_term_ : 0;
    }
    /// Returns whether this node is silent until it is asked for something. See `hibernate_after`.
    [[nodiscard]] bool is_hibernating() const noexcept { return is_hibernating_; }
    /// Returns the id that the cluster has drawn at its founding; 0 if this node knows none yet. A cluster that ec43dc4
    /// has founded draws one once all of its members run a later version.
    [[nodiscard]] std::uint64_t cluster_id() const noexcept { return cluster_id_; }
    /// Returns counters and state for an operator.
    [[nodiscard]] raft_status status() const;

    // Commands.

    /// Appends commands to the log of the leader.
    ///
    /// The event `committed` says when they are committed. If the leader fails before, they can be lost: the entry that
    /// is then committed at this index has another term. Proposals on one output become one record and one message to
    /// each follower. Returns: the index of the first command. Errors: not_leader, busy, handing_over, too_large,
    /// unreadable.
    result<std::uint64_t> propose(std::span<const Command> commands, steady_time now, output& out);
    result<std::uint64_t> propose(const Command& c, steady_time now, output& out) {
        return propose(std::span(&c, 1), now, out);
    }
    /// Sends commands to the leader, which proposes them. They can get lost, or the leader can refuse them; this node
    /// is not told. Errors: not_leader if no leader is known, too_large, unreadable.
    result<void> forward(std::span<const Command> commands, steady_time now, output& out);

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
    result<std::uint64_t> read(steady_time now, output& out);
    /// Returns whether the leader may read its state at once. Requires that clocks keep to `max_drift_ppm`. Errors:
    /// not_leader, no_lease.
    [[nodiscard]] result<void> read_by_lease(steady_time now) const;
    /// Returns whether this node's state has all writes that were answered `max_age` ago or earlier. Requires that this
    /// node's clock keeps to `max_drift_ppm`. Errors: too_old.
    [[nodiscard]] result<void> read_stale(std::chrono::nanoseconds max_age, steady_time now) const;

    // Leading.

    /// Starts an election with this node as candidate. Errors: unknown_member if this node is no voter; leader_is_there
    /// if it has promised to wait for a leader.
    result<void> campaign(steady_time now, output& out);
    /// Hands over the leadership to another voter. The leader refuses proposals until the other node leads, or for an
    /// election timeout. Errors: not_leader, unknown_member.
    result<void> transfer_to(const std::string& node, steady_time now, output& out);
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
    /// entry. Errors: not_leader, handing_over, bad_change, change_pending, no_quorum.
    result<std::uint64_t> change_members(std::span<const member_change> changes, change_path path,
                                         steady_time now, output& out);
    /// Begins to change one member, on the shortest path. See `change_members`.
    result<std::uint64_t> change_member(change_kind what, std::string node, steady_time now,
                                        output& out) {
        const member_change one{what, std::move(node)};
        return change_members(std::span(&one, 1), change_path::shortest, now, out);
    }
    /// Ends a joint state that was entered with `joint_until_left`. Errors: as for change_members.
    result<std::uint64_t> leave_joint(steady_time now, output& out);
    /// Makes these nodes the only voters, without asking a majority. For an operator who has lost a majority for ever.
    ///
    /// Call it on the survivor with the latest log. The other nodes must join with empty disks. Commands that only the
    /// lost nodes had are gone, and commands that they had begun may be committed. With this node as the only
    /// voter the cluster gets a new id, and refuses the old disks. Errors: unknown_member if this node is not among the voters.
    result<void> force_members(std::vector<std::string> voters, steady_time now, output& out);

    // Snapshots.

    /// Saves the application's state after `applied()` as a snapshot. It replaces the entries up to there.
    void save_snapshot(std::vector<std::byte> state, steady_time now, output& out);
    /// Sends the application's state after `applied()` to followers that need it. Call it when `snapshot_wanted` comes.
    /// Errors: not_leader; too_large.
    result<void> send_snapshot(std::span<const std::byte> state, steady_time now, output& out);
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
    [[gnu::noinline]] void refuse_snapshot() noexcept { arriving_ = {}; }

    /// The functions of `persistent_protocol`, `stream_protocol` and `peer_protocol`, and `run_on` of `host_traits`.
    void run_on(const host_traits& host);
    void start(steady_time now, output& out);
    result<void> receive(const std::string& from, const message& m, steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;
    void restore(persist_token token, const snapshot& s);
    void replay(persist_token token, const record& r);
    void persisted(persist_token token, steady_time now, output& out);
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out);
    void met(const std::string& peer, steady_time now, output& out) {
        const std::size_t at = find(peer);
        if (at == nobody) return;
        peers_[at].backoff = {};  // Its new process may load what the last one could not.
        wake(now, out);
    }
    /// See `member_protocol`.
    std::optional<std::vector<std::string>> take_changed_members() {
        if (!std::exchange(has_changed_members_, false)) return std::nullopt;
        return counted_members().members();
    }

private:
    friend detail::disk_state;
    friend detail::snapshot_check;
    using nanoseconds = std::chrono::nanoseconds;
    using transfer_failure = detail::transfer_failure;

    static constexpr std::size_t nobody = ~std::size_t{0};
    // The members are sent before the state.
    static constexpr std::size_t max_members_bytes = std::size_t{64} << 10;
    static constexpr std::size_t most_writes = 1'024;
    // A protocol that is built on this one checks its commands once, and not each time that it sends them.
    static constexpr bool checks_commands = !requires { Event::looks_by_itself; };

    /// A record on its way to the disk, and the last entry that is durable with it.
    struct write {
        persist_token token;
        std::uint64_t last;
    };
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
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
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

    // Inlining is set by hand on the path of a commit. Its functions are so short that calls would take a large part of
    // their time, and at -O2 g++ inlines few of them.

    // Calls.
    [[nodiscard]] std::uint64_t last_index() const noexcept { return log_.next() - 1; }
    [[nodiscard, gnu::always_inline]] std::uint64_t last_term() const noexcept {
        return log_.empty() ? base_term_ : log_.term_at(last_index());
    }
    [[nodiscard, gnu::always_inline]] inline std::size_t find(std::string_view name) const noexcept;
    [[nodiscard]] static bool is_vote_request(const message& m) noexcept {
        return m.kind == raft_kind::pre_vote || m.kind == raft_kind::vote;
    }
    [[nodiscard]] static bool is_from_leader(const message& m) noexcept {
        return m.kind == raft_kind::append || m.kind == raft_kind::heartbeat ||
               m.kind == raft_kind::snapshot || m.kind == raft_kind::campaign_now;
    }
    [[nodiscard]] static bool is_introduction(const message& m) noexcept {
        return m.kind == raft_kind::heartbeat_answer && m.term == 0;
    }
    [[gnu::always_inline]] inline void check_invariants() const noexcept;
    [[nodiscard, gnu::always_inline]] inline std::size_t established_peer(
        const std::string& from, const message& m) const noexcept;
    [[nodiscard, gnu::always_inline]] inline bool follows(const std::string& node) const noexcept;
    [[gnu::noinline]] result<void> receive_any(const std::string& from, const message& m,
                                               steady_time now, output& out);
    result<std::size_t> check_sender(const std::string& from, const message& m, steady_time now,
                                     output& out);
    [[nodiscard]] result<void> check_message(const std::string& from, std::size_t peer,
                                             const message& m) const;
    result<void> take(const std::string& from, std::size_t peer, const message& m, steady_time now,
                      output& out);
    void hear_follower(std::size_t peer, steady_time now) noexcept {
        peers_[peer].heard_at = now;
        peers_[peer].was_heard = true;
    }
    result<void> take_outdated(const std::string& from, const message& m, output& out);
    result<void> refuse(raft_errc why) noexcept {
        ++refused_messages_;
        return unexpected(why);
    }
    [[gnu::noinline]] message& send(const std::string& to, raft_kind kind, output& out,
                                    persist_token after = 0) {
        return send_inline(to, kind, out, after);
    }
    // `send` for the three messages that each commit takes.
    [[gnu::always_inline]] inline message& send_inline(const std::string& to, raft_kind kind,
                                                       output& out, persist_token after = 0);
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

    // Builds the most frequent event in its place.
    void tell_committed(std::uint64_t index, output& out) {
        if constexpr (std::same_as<Event, raft_event>) {
            raft_event& e = out.events.emplace_back().event;
            e.what = raft_event::kind::committed;
            e.index = index;
        } else {
            tell({.what = raft_event::kind::committed, .index = index}, out);
        }
    }

    void tick_leader(steady_time now, output& out);

    // The cluster.
    void save_identity(steady_time now, output& out);
    void draw_cluster_id(steady_time now, output& out);
    [[nodiscard, gnu::always_inline]] inline bool may_draw_cluster_id(
        std::uint64_t shared_index) const noexcept;
    [[nodiscard]] bool is_own_cluster(const std::string& from, const message& m) const noexcept;
    void learn_identity(std::size_t peer, const message& m, steady_time now, output& out);
    void refuse_cluster(const std::string& from, const message& m, steady_time now, output& out);
    [[gnu::always_inline]] inline bool has_reverted(const std::string& leader, const message& m,
                                                    output& out);
    void introduce(const std::string& to, steady_time now, output& out);

    // The disk.
    [[gnu::always_inline]] inline void add_write();
    [[gnu::always_inline]] inline record& begin_record(output& out);
    void save_ballot(output& out);
    void save_entries(std::uint64_t begin, output& out);
    void cut(std::uint64_t next) noexcept;
    // What must be durable before anything that follows from the term, the vote and the log leaves.
    [[nodiscard]] persist_token ballot_written() const noexcept {
        return ballot_token_ > durable_token_ ? ballot_token_ : 0;
    }

    // Roles.
    void follow(std::uint64_t term, const std::string& leader, steady_time now, output& out);
    [[gnu::always_inline]] inline void hear_leader(const std::string& from, steady_time now,
                                                   output& out);
    [[gnu::flatten]] void restart_timers(steady_time now) noexcept;
    void set_leader(const std::string& leader, output& out);
    void wait_for_leader(steady_time now);
    [[nodiscard]] bool has_promised(const std::string& candidate, steady_time now) const noexcept;
    [[nodiscard]] nanoseconds own_promise() const noexcept {
        return options_.leases ? options_.election_timeout : nanoseconds(0);
    }

    // Elections.
    [[nodiscard]] bool may_campaign() const noexcept;
    [[nodiscard]] bool is_alone() const noexcept;
    void begin_election(raft_role as, bool is_handed_over, steady_time now, output& out);
    result<void> take_vote_request(const std::string& from, const message& m, steady_time now,
                                   output& out);
    message& answer_vote(const std::string& to, const message& asked, persist_token after,
                         output& out);
    void count_vote(std::size_t peer, bool yes, steady_time now, output& out);
    void judge_election(steady_time now, output& out);
    void lead(steady_time now, output& out);
    void begin_progress(std::size_t peer, steady_time now);
    bool hand_over_to(std::size_t peer, output& out);

    // Replication.
    [[gnu::always_inline]] inline result<std::size_t> check_commands(
        std::span<const Command> commands);
    [[gnu::always_inline]] inline result<std::uint64_t> append_commands(
        std::span<const Command> commands, std::size_t bytes, steady_time now, output& out);
    [[nodiscard]] bool is_stalled(steady_time now) const;
    template <class Push>
    [[gnu::always_inline]] inline std::uint64_t append_own(Push&& push, steady_time now,
                                                           output& out);
    [[nodiscard, gnu::always_inline]] inline result<void> check_entries(const message& m) const;
    [[gnu::always_inline]] inline result<void> take_append(const std::string& from,
                                                           const message& m, steady_time now,
                                                           output& out);
    [[gnu::always_inline]] inline result<void> take_append_answer(std::size_t peer,
                                                                  const message& m, steady_time now,
                                                                  output& out);
    [[gnu::noinline]] void take_refusal(std::size_t peer, const message& m, steady_time now,
                                        output& out);
    bool send_append(std::size_t peer, bool even_if_empty, steady_time now, output& out);
    bool extend_append(peer_progress& p, message& m, std::uint64_t end);
    [[nodiscard, gnu::always_inline]] inline message* unsent_append(const peer_progress& p,
                                                                    output& out) const noexcept;
    [[gnu::always_inline]] inline void answer_append(const std::string& to, std::uint64_t index,
                                                     output& out);
    void send_appends(steady_time now, output& out);
    [[gnu::always_inline]] void send_all(std::size_t peer, steady_time now, output& out) {
        if (peer == self_) return;
        while (peers_[peer].next < log_.next() && send_append(peer, false, now, out)) {
        }
    }
    [[gnu::always_inline]] inline void acknowledge(std::size_t peer, std::uint64_t index) noexcept;
    bool try_commit(steady_time now, output& out);
    [[gnu::always_inline]] inline void set_commit(std::uint64_t index, output& out);
    [[gnu::always_inline]] inline void tell_commit(std::size_t peer, output& out);
    template <class F>
    [[gnu::always_inline]] inline void apply_before(std::uint64_t end, steady_time now, output& out,
                                                    F& f);
    [[nodiscard]] bool has_committed_in_term() const noexcept { return commit_ >= first_of_term_; }

    // Heartbeats and reads.
    void send_heartbeats(steady_time now, output& out);
    [[gnu::always_inline]] inline void take_heartbeat(const std::string& from, const message& m,
                                                      steady_time now, output& out);
    [[gnu::noinline]] void answer_heartbeat(const std::string& from, const message& m,
                                            std::uint64_t shared, steady_time now, output& out);
    void take_heartbeat_answer(std::size_t peer, const message& m, steady_time now, output& out);
    void judge_round(steady_time now, output& out);
    void begin_reads(steady_time now, output& out);
    void release_reads(output& out);
    void fail_reads(output& out);
    void expire_reads(steady_time now, output& out);
    result<void> take_read(const std::string& from, const message& m, steady_time now, output& out);
    void ask_leader(steady_time now, output& out);
    result<void> take_read_answer(const message& m, steady_time now, output& out);
    // Such a read only waits for the application, so it cannot fail any more.
    [[nodiscard]] bool is_certain(const waiting_read& r) const noexcept {
        return r.is_confirmed && r.index <= commit_;
    }
    [[nodiscard]] nanoseconds shortened(nanoseconds by_my_clock) const noexcept;
    [[nodiscard]] bool has_lease(steady_time now) const noexcept;
    [[nodiscard]] std::uint64_t clock_value(steady_time now) const noexcept {
        return clock_base_ + static_cast<std::uint64_t>((now - started_at_).count());
    }

    // Hibernation.
    [[nodiscard]] bool has_applied_all() const noexcept { return applied_ == last_index(); }
    [[nodiscard]] bool may_hibernate(steady_time now) const noexcept;
    void take_agreement(std::size_t peer, const message& m, steady_time now, output& out);
    void end_hibernation(steady_time now, output& out);
    void wake_voters(output& out);
    [[gnu::always_inline]] void wake(steady_time now, output& out) {
        active_at_ = std::max(active_at_, now);
        offered_in_ = 0;  // Agreements in flight are from before this request.
        if (is_hibernating_) end_hibernation(now, out);
    }

    // Members.
    [[nodiscard]] const configuration& counted_members() const noexcept;
    void use_members(steady_time now);
    void lead_members(steady_time now, output& out);
    [[nodiscard, gnu::always_inline]] inline const configuration* members_from(
        std::uint64_t index) const noexcept;
    [[nodiscard]] const configuration& latest_members() const noexcept;
    [[nodiscard]] bool has_lost_disk() const noexcept;
    [[nodiscard]] configuration members_with_disks() const;
    result<void> check_change() const;
    [[nodiscard]] bool is_down(const std::string& name, steady_time now) const noexcept;
    [[nodiscard]] result<void> check_responding(const configuration& next, steady_time now) const;
    std::uint64_t append_members(configuration members, steady_time now, output& out);
    [[gnu::noinline]] void apply_members(std::uint64_t after, steady_time now, output& out);
    void change_by_itself(steady_time now, output& out);
    [[gnu::noinline]] bool relearn(const peer_progress& p, steady_time now, output& out);

    // Snapshots.
    [[nodiscard]] raft_snapshot snapshot_of_applied(std::vector<std::byte> state) const;
    void compact(raft_snapshot s, bool keeps_for_all, steady_time now, output& out);
    [[nodiscard]] std::uint64_t first_kept(const raft_snapshot& s, bool keeps_for_all) const;
    [[nodiscard]] bool is_responding(const peer_progress& p, steady_time now) const noexcept {
        return now < saturating_add(p.heard_at, 4 * options_.election_timeout);
    }
    [[gnu::noinline]] void begin_snapshot(std::size_t peer, steady_time now, output& out);
    [[gnu::noinline]] void end_snapshot(std::size_t peer);
    void continue_snapshot(std::size_t peer, steady_time now, output& out);
    void expire_snapshots(steady_time now, output& out);
    void release_state() noexcept;
    void fail_snapshot(std::size_t peer, transfer_failure why, steady_time now, output& out);
    void decline_snapshot(transfer_failure why, steady_time now, output& out);
    void send_parts(std::size_t peer, steady_time now, output& out);
    void send_part(peer_progress& p, std::uint64_t offset, std::size_t size, output& out);
    [[nodiscard]] result<void> check_part(const message& m) const;
    result<void> take_snapshot(const std::string& from, const message& m, steady_time now,
                               output& out);
    result<void> take_snapshot_answer(std::size_t peer, const message& m, steady_time now,
                                      output& out);

    raft_identity identity_;
    raft_options options_;
    rng random_;
    std::uint64_t start_number_ = 0;
    detail::command_check check_;

    // What is on disk, or on its way there.
    std::uint64_t disk_ = 0;
    std::uint64_t cluster_id_ = 0;
    nanoseconds stored_promise_{};
    std::uint64_t term_ = 0;
    std::string vote_;
    entry_run<Command> log_;
    std::uint64_t base_term_ = 0;  // of the entry before the first
    std::uint64_t commit_ = 0;
    persist_token last_token_ = 0;
    persist_token durable_token_ = 0;
    persist_token ballot_token_ = 0;
    persist_token identity_token_ = 0;
    std::uint64_t durable_ = 0;  // the last entry that is on the disk
    std::vector<write> writes_;
    detail::record_positions positions_;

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
    std::uint64_t skipped_terms_ = 0;  // The next election skips so many.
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
    std::string successor_;
    steady_time transfer_ends_at_;
    std::size_t waiting_bytes_ = 0;    // of entries that are not committed
    std::size_t forwarded_bytes_ = 0;  // in the last message with proposals
    leaving_state leaving_;
    bool is_state_wanted_ = false;

    // Reads, and how fresh this node's state is.
    std::vector<waiting_read> reads_;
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
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
