// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind `replicated`. Include consensus/replicated.hpp, which describes it. The functions are defined in
// impl/replicated/.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/consensus/basic_raft.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/client_calls.hpp>
#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/command_check.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/detail/replica_digest.hpp>
#include <coterie/consensus/detail/replica_task.hpp>
#include <coterie/consensus/detail/snapshot_check.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated_calls.hpp>     // IWYU pragma: export
#include <coterie/consensus/replicated_requests.hpp>  // IWYU pragma: export
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/small_vector.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

class state_store;

namespace detail {
template <class R>
class backup_task;
template <class R>
class verify_task;

template <class M>
concept applies_commands =
    replicable<typename M::command> && encodable<typename M::answer> &&
    std::copyable<typename M::answer> && std::default_initializable<typename M::answer> &&
    requires(M& m, const typename M::command& c) {
        { m.apply(c) } -> std::same_as<typename M::answer>;
    };
}  // namespace detail

/// A state that can be replicated: it changes only by commands.
///
/// Equal commands in equal order must lead to equal states on all nodes. The state has a codec, for snapshots.
///
/// A state whose copies are cheap may have `static constexpr bool copies_on_write = true` and `std::size_t encoded_size()
/// const`, which estimates its encoding quickly. A large snapshot is then encoded from a copy, on another thread.
/// That thread also destroys the copy, while `apply` changes the original. The estimate counts in the limits, so err upwards.
/// The node encodes on its own thread below 1 MiB, above `max_state_bytes`, without `verifies_in_background`, and for a
/// transfer or a backup.
///
/// Each snapshot is verified by decoding it. `using verified_as = T` spares that second state, if the codec of `T` accepts
/// the same bytes and keeps nothing.
///
/// For rolling upgrades it may have `static constexpr std::uint32_t machine_version`, and with it `static std::uint32_t
/// required_version(const command&)`. Unless it has both, all versions are 0. See docs/raft-operations.md.
template <class M>
concept state_machine = std::copyable<M> && encodable<M> && detail::applies_commands<M>;

/// A state machine that keeps its state in a `state_store`, and may be larger than memory. It needs no codec.
///
/// See consensus/stored_machine.hpp.
template <class M>
concept stored_machine = std::movable<M> && detail::applies_commands<M> && requires(M& m) {
    { m.store() } -> std::convertible_to<state_store*>;
};

/// What `replicated` takes: a state machine in memory or on disk.
template <class M>
concept replicable_machine = state_machine<M> || stored_machine<M>;

/// Limits of `replicated`. They may differ between nodes and starts: the log records those that decide what is applied.
struct replicated_options {
    raft_options raft{};
    /// Commands of this node without an answer; then `submit` returns busy; > 0.
    std::uint64_t max_under_way = 1'024;
    /// Clients that are remembered; then the one that was silent longest is forgotten; > 0.
    std::size_t max_sessions = 65'536;
    /// A client that is silent for this time, by the log's clock, is forgotten. At least 1 ms.
    std::chrono::nanoseconds session_timeout = std::chrono::hours(1);
    /// Bytes of log between two snapshots, or checkpoints. If the last snapshot was larger, its size counts.
    std::size_t snapshot_after_bytes = std::size_t{16} << 20;
    bool tells_applied = false;  ///< whether the event `applied` comes
    /// The largest encoding of a state in memory. Above it `submit` returns state_too_large, unless the machine has
    /// `bool may_grow(const command&) const` and that returns false. Encoding pauses the node in proportion to it.
    /// A rejected `submit` measures the state again, at most once in ten election timeouts. Near the limit, a node has
    /// fewer commands in flight, and `submit` returns busy earlier.
    std::size_t max_state_bytes = std::size_t{256} << 20;
    /// Whether a snapshot of 1 MiB or more is verified on another thread. Set it to false if decoding a state, or destroying
    /// it, uses data that is shared and not thread-safe. That thread needs POSIX threads in the C library. The log is compacted
    /// 50 to 80 ms per MB later: voters take turns, so that a majority has a free disk.
    bool verifies_in_background = true;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(session_timeout);
        if (const char* const bad = raft.find_bad()) return bad;
        if (max_under_way == 0) return "max_under_way: expected more than 0";
        if (max_sessions == 0) return "max_sessions: expected more than 0";
        if (session_timeout < std::chrono::milliseconds(1))
            return "session_timeout: expected 1 ms or more";
        if (max_state_bytes == 0) return "max_state_bytes: expected more than 0";
        return nullptr;
    }
};

/// What a replicated state tells the application.
enum class replicated_event_kind : std::uint8_t {
    answered,  ///< the command `number` was applied, once, and `answer` is the result
    lost,      ///< the command `number` was applied once or not at all; read the state to find out
    readable,  ///< the read `number` is allowed now: call `query`
    read_failed,      ///< no leader has confirmed the read `number`; ask again
    leader_changed,   ///< `node` leads in term `number`; an empty name means no leader
    members_changed,  ///< the members of entry `number` count; a restart repeats old ones
    disk_lost,        ///< `node` came back with an empty disk; remove it and add it again
    majority_forced,  ///< somebody has called `force_members`; answered commands may be lost
    applied,        ///< the state is the one after entry `number`; comes only with `tells_applied`
    other_cluster,  ///< `node` belongs to another cluster, and is refused; repeats while it sends
    log_reverted,  ///< `node` has lost entries; a follower gets them again, and a leader is refused
    snapshot_failed,  ///< no snapshot brings `node` up to date; the leader retries with backoff
    state_too_large,  ///< the state in memory has grown to `number` bytes, above `max_state_bytes`
    storage_failed,   ///< the store has failed, and this node has stopped; see `storage_problem()`
    storage_stalled,  ///< the store has taken no entry for ten election timeouts; a leader hands over
    backup_ready,  ///< the backup `number` has its next part, or has failed: call `take_backup_part`
    verified,      ///< the comparison `number` has ended: call `take_verification`
    removed,       ///< this node is no member any more, unless it is added again
    old_program,  ///< this node is too old for its cluster, and has stopped; see `storage_problem()`
};

/// An event of a replicated state: `if (e.what == e.answered)`.
template <class Answer>
struct replicated_event {
    using kind = replicated_event_kind;
    /// The kinds by their short names. With `using enum`, g++ 12 crashes where a generic lambda names one.
    static constexpr kind answered = kind::answered;
    static constexpr kind lost = kind::lost;
    static constexpr kind readable = kind::readable;
    static constexpr kind read_failed = kind::read_failed;
    static constexpr kind leader_changed = kind::leader_changed;
    static constexpr kind members_changed = kind::members_changed;
    static constexpr kind disk_lost = kind::disk_lost;
    static constexpr kind majority_forced = kind::majority_forced;
    static constexpr kind applied = kind::applied;
    static constexpr kind other_cluster = kind::other_cluster;
    static constexpr kind log_reverted = kind::log_reverted;
    static constexpr kind snapshot_failed = kind::snapshot_failed;
    static constexpr kind state_too_large = kind::state_too_large;
    static constexpr kind storage_failed = kind::storage_failed;
    static constexpr kind storage_stalled = kind::storage_stalled;
    static constexpr kind backup_ready = kind::backup_ready;
    static constexpr kind verified = kind::verified;
    static constexpr kind removed = kind::removed;
    static constexpr kind old_program = kind::old_program;

    /// True: `replicated` does itself what raft would ask of its application.
    static constexpr bool looks_by_itself = true;

    replicated_event() = default;
    replicated_event(kind k, std::uint64_t n, Answer a = {})
        : what(k), number(n), answer(std::move(a)) {}
    explicit replicated_event(raft_event e)
        : what(kind_of(e.what)), number(e.index), node(std::move(e.node)) {}

    kind what{};
    std::uint64_t number = 0;
    Answer answer{};
    std::string node;

private:
    [[nodiscard]] static constexpr kind kind_of(raft_event::kind k) noexcept {
        switch (k) {
            case raft_event::kind::readable: return kind::readable;
            case raft_event::kind::read_failed: return kind::read_failed;
            case raft_event::kind::members_changed: return kind::members_changed;
            case raft_event::kind::disk_lost: return kind::disk_lost;
            case raft_event::kind::majority_forced: return kind::majority_forced;
            case raft_event::kind::other_cluster: return kind::other_cluster;
            case raft_event::kind::log_reverted: return kind::log_reverted;
            case raft_event::kind::snapshot_failed: return kind::snapshot_failed;
            case raft_event::kind::removed: return kind::removed;
            default: return kind::leader_changed;
        }
    }
};

/// Counters and state of a replicated state, for an operator.
struct replicated_status {
    raft_status raft;
    std::size_t under_way = 0;               ///< commands of this node without an answer
    std::size_t sessions = 0;                ///< clients that are remembered
    std::uint64_t unreadable_snapshots = 0;  ///< states that their codec did not decode
    std::size_t state_bytes = 0;             ///< the last measured size of a state in memory
    bool is_storage_stalled =
        false;  ///< from the event `storage_stalled` until the next applied entry

    /// Appends name=value for each.
    void append_to(std::string& out) const {
        raft.append_to(out);
        COTERIE_DETAIL_APPEND_FIELDS(out, under_way, sessions, unreadable_snapshots, state_bytes,
                                     is_storage_stalled);
    }
};

/// A state that all nodes of a cluster share. Use it by its name `replicated`.
///
/// Satisfies `persistent_protocol` and `stream_protocol`. Thread safety: none.
template <replicable_machine Machine>
class basic_replicated {
public:
    using answer = typename Machine::answer;
    using event = replicated_event<answer>;
    /// The type of the log.
    using raft_type = basic_raft<session_command<typename Machine::command>, event>;

    using address = std::string;
    using message = typename raft_type::message;
    using record = typename raft_type::record;
    using snapshot = typename raft_type::snapshot;
    using error = raft_errc;
    using output = typename raft_type::output;
    /// The result of a call that can be refused.
    template <class T>
    using result = expected<T, raft_errc>;
    /// On a host, commands, reads and changes of membership also take a timeout and a callback.
    template <class Front>
    using hosted_calls = replicated_calls<Front, Machine>;
    /// On a host, `submit`, `read`, `backup` and `verify_replicas` also take a callback alone.
    template <class Hosted>
    using hosted_requests = replicated_requests<Hosted, Machine, event>;

    /// Requires: names and limits as raft_identity and replicated_options say; an equal `machine` on all nodes.
    explicit basic_replicated(const raft_identity& identity, replicated_options options = {},
                              Machine machine = {});

    /// Returns this node's copy of the state. It may be old: see `read`. Read the rows of a store by `query`.
    [[nodiscard]] const Machine& machine() const noexcept { return machine_; }
    /// Returns the value of `f(machine())`. Errors: `stopped_by()`; storage_failed, since a damaged row has looked like a
    /// missing one to `f`.
    template <std::invocable<const Machine&> F>
    [[nodiscard]] result<detail::query_value<Machine, F>> query(F f) const {
        static_assert(!std::is_void_v<detail::query_value<Machine, F>>,
                      "a query returns what it has read");
        if (stopped_by_) return unexpected(*stopped_by_);
        result<detail::query_value<Machine, F>> found(std::in_place, f(machine_));
        if (store_failures() > 0) return unexpected(raft_errc::storage_failed);
        return found;
    }
    /// Returns `state_store::failed_accesses()`, or 0 without a store.
    [[nodiscard]] std::uint64_t store_failures() const {
        if constexpr (is_stored)  // A machine need not have a const `store()`.
            if (auto* rows = const_cast<Machine&>(machine_).store()) return rows->failed_accesses();
        return 0;
    }
    /// Returns the log, with its members and its leader.
    [[nodiscard]] const raft_type& log() const noexcept { return raft_; }
    [[nodiscard]] replicated_status status() const;
    /// Returns why this node takes no part any more, if so: storage_failed, unreadable, old_program, or node_stopped
    /// after an exception.
    [[nodiscard]] std::optional<raft_errc> stopped_by() const noexcept { return stopped_by_; }
    /// Returns false if an exception, as of `apply`, has left the state unknown. The host stops then.
    [[nodiscard]] bool is_intact() const noexcept {
        // Comparing the optional itself would keep adapt/error_code.hpp from being included after this header.
        return !stopped_by_.has_value() || *stopped_by_ != raft_errc::node_stopped;
    }
    /// Returns why this program cannot use the log or the store, or an empty string. `host::add` returns it as an error.
    [[nodiscard]] std::string storage_problem() {
        if (std::string why = detail::version_gate::problem(raft_); !why.empty()) return why;
        if constexpr (is_stored)
            if (is_on_disk()) return disk_.problem(*this);
        return {};
    }

    /// Has a command applied once, on all nodes. Any node may call it.
    ///
    /// The node sends the command to the leader, and sends it again if the leader fails. The event `answered` with the
    /// returned number has the answer. Commands that are under way at the same time may be applied in any order. A
    /// process that ends forgets its commands: those without an answer may still be applied, once.
    ///
    /// Errors: busy if `max_under_way` commands have no answer, or if `max_uncommitted_bytes` of them wait here or at
    /// the leader, or if they may fill the state; too_large if a command is above its limit, or if the commands of one call
    /// are too large together; unreadable if its codec does not decode a command, or the stored state; state_too_large;
    /// storage_failed; needs_version; old_program; removed.
    [[nodiscard]] result<std::uint64_t> submit(const typename Machine::command& c, steady_time now,
                                               output& out) {
        return submit(std::span(&c, 1), now, out);
    }
    /// Has several commands applied, which travel together. Returns: the number of the first.
    [[nodiscard]] result<std::uint64_t> submit(std::span<const typename Machine::command> commands,
                                               steady_time now, output& out);

    /// Asks whether this node may read its state. The event `readable` says when. See raft::read.
    [[nodiscard]] result<std::uint64_t> read(steady_time now, output& out);
    /// Returns whether the leader may read its state at once, by its lease. See raft::read_by_lease.
    [[nodiscard]] result<void> read_by_lease(steady_time now) const {
        if (stopped_by_) return unexpected(*stopped_by_);
        if (store_failures() > 0) return unexpected(raft_errc::storage_failed);
        return raft_.read_by_lease(now);
    }
    /// Returns whether this node's state is at most `max_age` old. See raft::read_stale.
    [[nodiscard]] result<void> read_stale(std::chrono::nanoseconds max_age, steady_time now) const {
        if (stopped_by_) return unexpected(*stopped_by_);
        if (store_failures() > 0) return unexpected(raft_errc::storage_failed);
        return raft_.read_stale(max_age, now);
    }

    /// Begins a backup, on any node. The event `backup_ready` with the returned number announces its first part.
    /// Requires: consensus/backup.hpp is included. Errors: no_leader, busy, node_stopped.
    [[nodiscard]] expected<std::uint64_t, backup_errc> backup(steady_time now, output& out);
    /// Returns the part that `backup_ready` has announced, once. Errors, which end the backup: no_leader, node_stopped,
    /// too_slow, interrupted.
    [[nodiscard]] expected<backup_part, backup_errc> take_backup_part(std::uint64_t number);
    /// Asks for the next part, within a minute of the last. Returns: `number`. Errors: interrupted, node_stopped; busy
    /// if the last part was not taken.
    [[nodiscard]] expected<std::uint64_t, backup_errc> continue_backup(std::uint64_t number,
                                                                       steady_time now,
                                                                       output& out);
    /// Ends a backup, if it is in flight, and frees its memory. A part that was asked for fails with interrupted.
    void cancel_backup(std::uint64_t number, steady_time now, output& out);

    /// Has all members hash their state at one index, from any node. The event `verified` with the returned number follows.
    /// Requires: consensus/verify.hpp is included. Errors: busy, node_stopped.
    [[nodiscard]] expected<std::uint64_t, verify_errc> verify_replicas(steady_time now,
                                                                       output& out);
    /// Returns the result that `verified` has announced, once. Errors: no_leader, no_cluster_id, node_stopped,
    /// unknown_request.
    [[nodiscard]] expected<verification, verify_errc> take_verification(std::uint64_t number);
    /// Hashes the whole state at once, as sim::test does. A service calls `verify_replicas`, which works in steps.
    /// Returns: nothing if the node has stopped or is in no cluster yet, or if a backup or a comparison uses its store.
    [[nodiscard]] std::optional<replica_state_hash> hash_replica() {
        return detail::replica_digest<basic_replicated>::at_once(*this);
    }

    /// Begins to make a node a voter or a learner, or to remove it. Call it on the leader. See raft::change_members.
    [[nodiscard]] result<std::uint64_t> change_member(change_kind what, std::string node,
                                                      steady_time now, output& out) {
        return with_log(now, out, [&](raft_type& log) {
            return log.change_member(what, std::move(node), now, out);
        });
    }
    /// Calls `f(raft&)`. Use it for what `raft` offers besides: to change several members, or to hand over. Returns:
    /// the result of `f`.
    template <std::invocable<raft_type&> F>
    [[nodiscard]] auto with_log(steady_time now, output& out, F&& f) {
        if constexpr (std::is_void_v<std::invoke_result_t<F, raft_type&>>) {
            std::forward<F>(f)(raft_);
            settle(now, out);
        } else {
            auto done = std::forward<F>(f)(raft_);
            settle(now, out);
            return done;
        }
    }

    /// Does what `restore` does, but returns an error for a state that cannot be decoded, such as that of a later
    /// program. Nothing has changed then. After `restore` of such a state the node takes no part, and
    /// `submit`, `read` and `receive` return unreadable.
    [[nodiscard]] expected<void, decode_error> try_restore(persist_token token, const snapshot& s);

    /// The functions of `persistent_protocol`, `stream_protocol` and `peer_protocol`, and `run_on` of `host_traits`.
    void run_on(const host_traits& host);
    void start(steady_time now, output& out);
    [[nodiscard]] result<void> receive(const std::string& from, const message& m, steady_time now,
                                       output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept;
    void restore(persist_token token, const snapshot& s);
    void replay(persist_token token, const record& r) { raft_.replay(token, r); }
    /// Returns why a stored record does not decode, if the cause is a later version of the machine.
    [[nodiscard]] std::string explain_undecodable(reader& r);
    void persisted(persist_token token, steady_time now, output& out);
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out);
    void met(const std::string& peer, steady_time now, output& out) {
        if (!stopped_by_) raft_.met(peer, now, out);
    }
    /// Lets this node's commands finish, and hands the leadership to a voter that responds. See `stop_progress`.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// Fails the leave of a voter.
    [[nodiscard]] bool is_still_member() const { return raft_.is_still_member(); }
    /// Returns an empty text if this node can serve all that was acknowledged before `since`, or else the cause.
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    /// See `host::waits`.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const {
        return stopped_by_ ? std::vector<peer_wait>() : raft_.waits(now);
    }
    /// See `raft::has_proved_quorum`.
    [[nodiscard]] bool has_proved_quorum() const noexcept { return raft_.has_proved_quorum(); }
    /// See `raft::outdated_option`.
    [[nodiscard]] std::string outdated_option() const { return raft_.outdated_option(); }
    /// See `member_protocol`.
    auto take_changed_members() { return raft_.take_changed_members(); }

private:
    friend detail::disk_state;
    friend detail::submit_call<Machine>;
    friend detail::backup_task<basic_replicated>;
    friend detail::verify_task<basic_replicated>;
    friend detail::replica_digest<basic_replicated>;
    // Each backup may hold a copy of a state in memory.
    static constexpr std::size_t most_tasks = 8;
    static constexpr bool is_stored = stored_machine<Machine>;
    struct no_disk {};
    using entry = session_command<typename Machine::command>;
    using nanoseconds = std::chrono::nanoseconds;

    /// A command of this node.
    struct request {
        typename Machine::command command;
        bool is_done = false;
    };

    // A machine that has a codec too may do without its store.
    [[nodiscard]] bool is_on_disk() {
        if constexpr (is_stored) return machine_.store() != nullptr;
        return false;
    }
    /// Runs work that an exception must not leave half done. If one does, this node stops.
    template <class Work>
    decltype(auto) stop_on_exception(Work&& work) {
        return coterie::detail::on_exception(work,
                                             [this] { stopped_by_ = raft_errc::node_stopped; });
    }
    void settle(steady_time now, output& out) {
        if (!stopped_by_ && detail::version_gate::is_too_old(raft_)) stop_as_too_old(now, out);
        if (!stopped_by_) stop_on_exception([&] { settle_running(now, out); });
    }
    void stop_as_too_old(steady_time now, output& out);
    void settle_running(steady_time now, output& out);
    void settle_in_memory(steady_time now, output& out);
    void take(std::uint64_t index, const entry& e, output& out);
    void take_command(const entry& e, output& out);

    // This node as a client.
    result<std::uint64_t> enqueue(std::span<const typename Machine::command> commands,
                                  std::size_t bytes, steady_time now, output& out);
    /// Stops sending a command, and forgets it without an event.
    coterie::detail::abandoned withdraw(std::uint64_t number);
    void forget(request& r);
    [[nodiscard]] request* find(std::uint64_t number) noexcept;
    void finish(std::uint64_t number, const answer* a, output& out);
    void lose_requests(output& out) {
        while (begin_ < requests_.size()) finish(first_, nullptr, out);
    }
    void finish_known(output& out);
    void open_session(steady_time now, output& out);
    void wait_for_answers(steady_time now) noexcept;
    void retry(steady_time now) noexcept;
    void send_requests(steady_time now, output& out);
    [[nodiscard]] entry entry_of(std::uint64_t number, const typename Machine::command& c) const {
        return {.client = session_,
                .sequence = number - session_base_,
                .acknowledged = first_ - 1 - session_base_,
                .command = c};
    }
    [[nodiscard]] static std::size_t bytes_of(const typename Machine::command& c) noexcept {
        return sizeof(entry) + detail::held_bytes(c);
    }
    // Returns: why that was refused, if it was.
    std::optional<raft_errc> pass_on(std::span<const entry> entries, steady_time now, output& out);

    // The state as bytes.
    [[nodiscard]] std::vector<std::byte> encode_state() const;
    template <class State>
    [[nodiscard]] static expected<std::pair<session_table<answer>, State>, decode_error>
    decode_state(std::span<const std::byte> state);
    [[nodiscard]] expected<void, decode_error> load_state(std::span<const std::byte> state);
    [[nodiscard]] static bool decodes(std::span<const std::byte> state) {
        if constexpr (requires { typename Machine::verified_as; })
            return decode_state<typename Machine::verified_as>(state).has_value();
        else
            return decode_state<Machine>(state).has_value();
    }
    bool is_readable(std::span<const std::byte> own_state);
    [[nodiscard]] bool is_verified_in_background(std::size_t state_bytes) const noexcept {
        return options_.verifies_in_background &&
               state_bytes >= detail::snapshot_check::least_bytes;
    }
    [[nodiscard]] bool is_snapshot_due() const noexcept;
    void save_state(steady_time now, output& out);
    bool save_copy_of_state(steady_time now);

    // The limit of a state in memory.
    void note_state_size(std::size_t bytes, output& out);
    void measure_state(steady_time now, output& out);
    [[nodiscard]] bool may_overshoot(std::size_t bytes_in_flight) const noexcept;
    result<void> check_room(std::span<const typename Machine::command> commands,
                            std::size_t bytes_in_flight, steady_time now, output& out);

    // Time of the log.
    void pass_time(steady_time now, output& out);

    replicated_options options_;
    raft_type raft_;
    std::string name_;
    std::uint64_t boot_;
    rng random_{0};
    detail::command_check check_;
    Machine machine_;
    session_table<answer> sessions_;
    std::conditional_t<is_stored, detail::disk_state, no_disk> disk_;
    detail::replica_tasks<basic_replicated> tasks_;

    std::size_t applied_bytes_ = 0;  // since the last snapshot
    std::size_t snapshot_bytes_ = 0;
    std::size_t state_bytes_ = 0;       // when the state was last measured
    std::size_t unmeasured_bytes_ = 0;  // of the entries that were applied since then
    persist_token counted_ = 0;  // The last record whose overhead was added to `applied_bytes_`.
    bool has_used_options_ = false;        // An entry of 0.1.1 was applied since the last snapshot.
    std::optional<raft_errc> stopped_by_;  // Why this node takes no part.
    std::uint64_t unreadable_snapshots_ = 0;
    detail::snapshot_check verifying_;
    bool has_real_time_ = false;
    steady_time measure_at_ =
        steady_time::min();  // A state above its limit is measured again then.

    // Commands without an answer; those before `begin_` are gone. The number of the one at `begin_` is `first_`.
    coterie::detail::heap_vector<request> requests_;
    std::size_t begin_ = 0;
    std::uint64_t first_ = 1;
    std::uint64_t last_sent_ = 0;     // No command with a higher number has left this node.
    std::uint64_t session_ = 0;       // 0: none
    std::uint64_t session_base_ = 0;  // the number before the first of this session
    std::uint64_t asked_by_ = 0;      // the number by which this node knows its new session
    bool must_send_ = false;
    std::size_t under_way_bytes_ = 0;
    steady_time retry_at_ = steady_time::max();
    nanoseconds patience_{};                      // before commands are sent again
    std::uint64_t waited_for_ = 0;                // the oldest command when that time began
    steady_time finish_by_ = steady_time::max();  // A stop waits for commands until then.
    std::string leader_;
    std::uint64_t term_ = 0;

    steady_time led_from_;
    nanoseconds led_from_time_{};  // of the log
    steady_time time_at_ = steady_time::max();

    std::vector<entry> sent_;  // used again
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
