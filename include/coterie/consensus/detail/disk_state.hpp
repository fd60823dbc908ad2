// SPDX-License-Identifier: BSL-1.0
#pragma once

// What `replicated` does for a `stored_machine`: it recovers, applies entries, and compacts the log behind checkpoints.
// detail/disk_transfer.hpp defines the transfer to followers, and detail/disk_digest.hpp the hash. For consensus/stored_machine.hpp.
//
// Each commit of the store has a header: a `raft_snapshot` whose state is the session table. The snapshot in Raft's own
// log only says that the state is in the store, and is written once a checkpoint has made that true. So the store is never
// behind that snapshot. It may be ahead of the whole log, and then recovery installs its header like any other snapshot.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/command_bytes.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/detail/replica_digest.hpp>
#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/consensus/detail/transfer_window.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/failure_of.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// `R` is the `basic_replicated` that owns it.
class disk_state {
public:
    template <class R>
    [[nodiscard]] expected<void, decode_error> restore(R& r, const raft_snapshot& s);
    /// Requires: the log was replayed.
    template <class R>
    [[nodiscard]] std::string problem(R& r) const;
    /// Returns: false if the node has stopped.
    template <class R>
    bool open(R& r, typename R::output& out);
    template <class R>
    void start(R& r, steady_time now, typename R::output& out);
    template <class R>
    void settle(R& r, steady_time now, typename R::output& out);
    /// Takes a message that Raft has accepted.
    template <class R>
    void receive(R& r, const std::string& from, const typename R::message& m, steady_time now,
                 typename R::output& out);

    /// Finds the usual result that does not decode before it is acknowledged, and names the cure. `commit` finds all others.
    template <class R, class Answer>
    void check_answer(R& r, const Answer& a) const {
        if constexpr (coterie::detail::holds_protobuf<Answer>) {
            if (r.is_on_disk() && !coterie::try_encode(a, no_limits).has_value())
                store_of(r).fail("a result of apply does not decode; its strings must be UTF-8");
        }
    }

    /// Backpressure: entries that the store cannot keep up with would fill the memory.
    template <class Message>
    [[nodiscard]] bool must_refuse(const Message& m) const noexcept {
        return is_overloaded_ && !m.entries.empty();
    }
    [[nodiscard]] steady_time next_deadline() const noexcept { return wake_at_; }
    [[nodiscard]] bool is_stalled() const noexcept { return is_stalled_; }

    // For the tasks of detail/replica_task.hpp.
    template <class R>
    [[nodiscard]] static std::uint64_t last_prefetch(R& r) {
        return store_of(r).prefetches_;
    }
    [[nodiscard]] bool has_prefetched(std::uint64_t prefetch) const noexcept {
        return prefetched_ >= prefetch;
    }
    /// Begins to hash the state as it is now.
    template <class R>
    static digest_form begin_digest(R& r);
    /// Hashes about so many bytes, if they are in the cache. Returns: the digest, at the end.
    template <class R>
    std::optional<std::uint64_t> continue_digest(R& r, std::size_t bytes);
    /// Does the same without waiting for a prefetch.
    template <class R>
    std::optional<std::uint64_t> digest_step(R& r, std::size_t bytes);

private:
    friend restorer;

    // The state in Raft's snapshot. No session table begins so, and the second byte is a version.
    static constexpr std::array marker{std::byte{1}, std::byte{1}};
    static constexpr std::uint8_t header_version = 1;
    // One call applies so many bytes of commands, and a commit ends about as many, so that neither pauses the node for long.
    static constexpr std::size_t slice_bytes = std::size_t{64} << 10;
    static constexpr std::size_t commit_bytes = std::size_t{256} << 10;
    static constexpr std::chrono::milliseconds poll_interval{1};
    static constexpr decode_limits no_limits = coterie::detail::stored_limits();

    /// A stream of rows to a follower.
    struct outgoing {
        std::string to;
        std::uint64_t number = 0;
        steady_time began;
        row_sender rows;
        transfer_window window;
        std::uint64_t prefetch =
            0;  // The next scan waits for the prefetch of this number; 0: none.
    };
    /// A stream of rows from a leader. Later streams have a higher term or number.
    struct incoming {
        std::pair<std::uint64_t, std::uint64_t> term_and_number;
        std::optional<row_receiver> rows;  // none: the stream has ended
        bool owes_response = false;
    };

    template <class R>
    [[nodiscard]] static state_store& store_of(R& r) {
        return *r.machine_.store();
    }
    /// Calls a function of the machine. An error that it returns becomes a failure of the store, which stops the node.
    template <class R, class Call>
    static void call_machine(R& r, const char* name, Call call) {
        if (auto why = coterie::detail::failure_of(name, call)) store_of(r).fail(*std::move(why));
    }
    template <class R>
    static void reload(R& r) {
        store_of(r).digest_ = {};
        if constexpr (requires { r.machine_.reload(); })
            call_machine(r, "reload", [&]() -> decltype(auto) { return r.machine_.reload(); });
    }
    template <class R>
    [[nodiscard]] static raft_snapshot header_of(R& r);
    [[nodiscard]] static std::vector<std::byte> encode_header(const raft_snapshot& header);
    /// Returns a header of index 0 for no bytes. Checks that the sessions can be decoded.
    template <class R>
    [[nodiscard]] static std::optional<raft_snapshot> decode_header(
        std::span<const std::byte> bytes);
    template <class R>
    static void load(R& r, const raft_snapshot& header);
    template <class R>
    static void offer(R& r, const raft_snapshot& header);
    template <class R>
    expected<void, decode_error> import_state(R& r, std::span<const std::byte> state);
    template <class R>
    void prefetch(R& r);
    template <class R>
    void apply(R& r, steady_time now, typename R::output& out);
    template <class R>
    void commit(R& r);
    template <class R>
    void watch_for_stall(R& r, bool has_moved, steady_time now, typename R::output& out);
    template <class R>
    void stop(R& r, typename R::output& out);

    // The transfer.
    template <class R>
    void send_rows(R& r, steady_time now, typename R::output& out);
    template <class R>
    bool send_rows(R& r, outgoing& o, steady_time now, typename R::output& out);
    template <class R>
    void take_response(R& r, const std::string& from, const typename R::message& m, steady_time now,
                       typename R::output& out);
    template <class R>
    void take_rows(R& r, typename R::output& out);
    template <class R>
    void finish_copy(R& r, std::span<const std::byte> bytes);

    std::uint64_t prefetched_ = 0;     // So many prefetches of the store are done.
    std::uint64_t cached_until_ = 0;   // The rows of the entries up to this one were prefetched.
    std::uint64_t caching_until_ = 0;  // Those up to this one are, with the prefetch `caching_by_`.
    std::uint64_t caching_by_ = 0;
    std::uint64_t digest_prefetch_ = 0;  // The next step of a digest waits for it.
    std::size_t uncommitted_bytes_ = 0;
    std::size_t header_bytes_ = 0;
    bool is_dirty_ = false;
    bool is_imported_ = false;  // by `restore`, and not committed yet
    bool is_started_ = false;
    std::optional<raft_snapshot> checkpoint_;  // in flight
    std::optional<raft_snapshot> installing_;  // The store is making this copy durable.
    bool is_overloaded_ = false;
    steady_time check_load_at_ = steady_time::min();
    steady_time wake_at_ = steady_time::max();
    steady_time stalls_at_ = steady_time::max();  // unless an entry is applied before
    bool is_stalled_ = false;

    std::vector<outgoing> outgoing_;
    std::uint64_t last_stream_ = 0;
    incoming incoming_;
};

// --- headers ---------------------------------------------------------------------------------------

template <class R>
raft_snapshot disk_state::header_of(R& r) {
    return r.raft_.snapshot_of_applied(encode(r.sessions_));
}

inline std::vector<std::byte> disk_state::encode_header(const raft_snapshot& header) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.version(header_version);
    codec<raft_snapshot>::encode(w, header);
    return bytes;
}

template <class R>
std::optional<raft_snapshot> disk_state::decode_header(std::span<const std::byte> bytes) {
    if (bytes.empty()) return raft_snapshot();
    reader in(bytes, no_limits);
    (void)in.version(header_version);
    auto header = in.read<raft_snapshot>();
    if (!header.has_value() || !in.finish() ||
        !decode<decltype(R::sessions_)>(header->state, no_limits).has_value())
        return std::nullopt;
    return *std::move(header);
}

template <class R>
void disk_state::load(R& r, const raft_snapshot& header) {
    if (auto sessions = decode<decltype(R::sessions_)>(header.state, no_limits))
        r.sessions_ = *std::move(sessions);
    reload(r);
}

// From now on the node starts no election, until `install_snapshot`.
template <class R>
void disk_state::offer(R& r, const raft_snapshot& header) {
    r.raft_.arriving_ = {.index = header.index,
                         .log_term = header.log_term,
                         .bytes = {marker.begin(), marker.end()},
                         .members = header.members,
                         .is_ready = true};
}

// --- recovery --------------------------------------------------------------------------------------

template <class R>
expected<void, decode_error> disk_state::restore(R& r, const raft_snapshot& s) {
    if (std::equal(s.state.begin(), s.state.end(), marker.begin(), marker.end())) return {};
    // `problem` reports a store that must not be overwritten.
    const auto header = decode_header<R>(store_of(r).header());
    if (!header || header->index >= s.index || (header->index > 0 && header->disk != s.disk))
        return {};
    const auto imported = import_state(r, s.state);
    is_imported_ = imported.has_value();
    return imported;
}

// Takes the snapshot of a state in memory: this node's last one, or that of a leader that has not moved to a store.
template <class R>
expected<void, decode_error> disk_state::import_state(R& r, std::span<const std::byte> state) {
    using machine = decltype(R::machine_);
    if constexpr (requires { typename machine::in_memory; }) {
        auto decoded = R::template decode_state<typename machine::in_memory>(state);
        if (!decoded.has_value()) return unexpected(decoded.error());
        store_of(r).erase_all();
        r.sessions_ = std::move(decoded->first);
        call_machine(r, "import_state", [&]() -> decltype(auto) {
            return r.machine_.import_state(std::as_const(decoded->second));
        });
        reload(r);
        return {};
    } else {
        return reader(state).fail(decode_errc::unsupported_version);
    }
}

template <class R>
std::string disk_state::problem(R& r) const {
    const state_store& store = store_of(r);
    if (is_started_ || is_imported_) return store.failure();
    const auto header = decode_header<R>(store.header());
    if (!store.failure().empty()) return store.failure();
    if (!header) return "a later program has written the state store; start that one";
    if (!r.raft_.check_version(header->members.version)) return version_gate::problem(r.raft_);
    // An older backup of both would match too, but its node has forgotten votes and entries.
    const std::string remedy =
        "; put back the newest content of both, or delete both and replace the node";
    if (header->index > 0 && header->disk != r.raft_.disk_)
        return "the state store belongs to another Raft log, or its log is missing" + remedy;
    if (header->index < r.raft_.applied())
        return "the state store ends at entry " + std::to_string(header->index) +
               ", and the Raft log begins after entry " + std::to_string(r.raft_.applied()) +
               remedy;
    return {};
}

template <class R>
bool disk_state::open(R& r, typename R::output& out) {
    if (std::string why = problem(r); !why.empty()) {
        store_of(r).fail(std::move(why));
        stop(r, out);
    }
    is_started_ = true;
    return !r.stopped_by_;
}

template <class R>
void disk_state::start(R& r, steady_time now, typename R::output& out) {
    if (is_imported_) return commit(r);
    const raft_snapshot header = decode_header<R>(store_of(r).header()).value_or(raft_snapshot());
    load(r, header);
    if (header.index <= r.raft_.applied()) return;
    // A follower may apply an entry before its own copy of that entry, or of its term, is durable.
    if (r.raft_.term() < header.log_term) r.raft_.follow(header.log_term, {}, now, out);
    // The entries that the store has already still count towards the next checkpoint.
    r.applied_bytes_ = bytes_between(r.raft_.log(), r.raft_.applied() + 1,
                                     std::min(header.index + 1, r.raft_.log().next()));
    is_dirty_ = true;
    offer(r, header);
    r.raft_.install_snapshot(now, out);
}

// --- entries and checkpoints -----------------------------------------------------------------------

template <class R>
void disk_state::settle(R& r, steady_time now, typename R::output& out) {
    auto& raft = r.raft_;
    state_store& store = store_of(r);
    wake_at_ = steady_time::max();
    if (!store.failure().empty()) return stop(r, out);
    // A header names the disk and the cluster, so the log must have them first. `persisted` comes here again.
    if (raft.identity_token_ > raft.durable_token_) return;
    const store_progress progress = store.poll();
    if (progress.is_replaced && installing_) {
        load(r, *installing_);
        if (!store.failure().empty()) return stop(r, out);
        installing_.reset();
        checkpoint_.reset();
        r.applied_bytes_ = 0;
        raft.install_snapshot(now, out);
        r.finish_known(out);
    }
    if (checkpoint_ && progress.durable >= checkpoint_->index && !out.snapshot) {
        raft.compact(*std::move(checkpoint_), true, now, out);
        checkpoint_.reset();
    }
    prefetched_ = progress.prefetched;
    prefetch(r);
    const bool may_write = progress.is_writable && !installing_;
    const std::uint64_t applied_before = raft.applied();
    if (may_write) apply(r, now, out);
    // The engine may not know of a failure of the machine, and would commit the rows of half an import.
    if (!store.failure().empty()) return stop(r, out);
    const bool begins_checkpoint =
        !checkpoint_ && may_write &&
        (r.has_used_options_ ||
         (r.applied_bytes_ > 0 && r.applied_bytes_ >= r.options_.snapshot_after_bytes));
    // A store may begin a checkpoint of its own at a commit, so it is polled after each.
    const bool commits = is_dirty_ && (begins_checkpoint || !progress.is_writable ||
                                       uncommitted_bytes_ >= std::max(commit_bytes, header_bytes_));
    if (commits) commit(r);
    if (begins_checkpoint) {
        checkpoint_ = raft.snapshot_of_applied({marker.begin(), marker.end()});
        r.applied_bytes_ = 0;
        r.has_used_options_ = false;
        store.begin_checkpoint();
    }
    if (incoming_.rows &&
        (progress.copy_has_room || incoming_.term_and_number.first != raft.term()))
        take_rows(r, out);
    send_rows(r, now, out);
    if (!store.failure().empty()) return stop(r, out);

    const bool is_behind = raft.applied() < raft.committed();
    watch_for_stall(r, !is_behind || raft.applied() > applied_before, now, out);
    if (!is_behind || now >= check_load_at_) {
        is_overloaded_ =
            is_behind && end_within(raft.log(), raft.applied() + 1,
                                    raft.options_.max_uncommitted_bytes) < raft.committed();
        if (is_behind) check_load_at_ = saturating_add(now, raft.options_.heartbeat_interval);
    }
    if (is_behind && may_write && raft.applied() < cached_until_)
        wake_at_ = now;
    else if (progress.is_busy || commits || is_behind || checkpoint_ || installing_ ||
             incoming_.owes_response)
        wake_at_ = std::min(wake_at_, saturating_add(now, poll_interval));
}

// Entries are prefetched before they are committed, so that the disk works while the followers do.
template <class R>
void disk_state::prefetch(R& r) {
    const auto& log = r.raft_.log();
    if constexpr (requires { r.machine_.prefetch(log.command_at(0).command); }) {
        if (prefetched_ < caching_by_) return;
        cached_until_ = std::clamp(caching_until_, r.raft_.applied(), log.next() - 1);
        // Rows that are read long before their use may have left the cache by then.
        if (cached_until_ + 1 == log.next() ||
            end_within(log, r.raft_.applied() + 1, commit_bytes) <= cached_until_)
            return;
        caching_until_ = end_within(log, cached_until_ + 1, commit_bytes) - 1;
        for (std::uint64_t i = cached_until_ + 1; i <= caching_until_; ++i)
            if (const auto& e = log.command_at(i); e.client != 0) r.machine_.prefetch(e.command);
        caching_by_ = store_of(r).prefetches_;
        if (prefetched_ >= caching_by_) cached_until_ = caching_until_;
    } else {
        cached_until_ = log.next() - 1;
    }
}

template <class R>
void disk_state::apply(R& r, steady_time now, typename R::output& out) {
    auto& raft = r.raft_;
    if (raft.has_arrived_state()) {
        if (!import_state(r, raft.arrived_state()).has_value()) {
            ++r.unreadable_snapshots_;
            return raft.refuse_snapshot();
        }
        if (!store_of(r).failure().empty()) return;
        checkpoint_.reset();
        raft.install_snapshot(now, out);
        r.finish_known(out);
        return commit(r);
    }
    const std::uint64_t last = std::min(raft.committed(), cached_until_);
    if (raft.applied() >= last) return;
    const std::uint64_t end =
        std::min(end_within(raft.log(), raft.applied() + 1, slice_bytes), last + 1);
    const std::size_t before = r.applied_bytes_;
    auto take = [&](std::uint64_t index, const auto& e) { r.take(index, e, out); };
    state_store& store = store_of(r);
    store.is_recording_ = !outgoing_.empty();
    for (const auto& task : r.tasks_.all) store.is_recording_ |= task->wants_changes;
    raft.apply_before(end, now, out, take);
    store.is_recording_ = false;
    for (outgoing& o : outgoing_) o.rows.add_changes(store.changes_);
    for (const auto& task : r.tasks_.all)
        if (task->wants_changes) task->take_changes(store.changes_);
    store.changes_.clear();
    uncommitted_bytes_ += r.applied_bytes_ - before;
    is_dirty_ = true;
}

template <class R>
void disk_state::commit(R& r) {
    const std::vector<std::byte> header = encode_header(header_of(r));
    // The store would never open again with such a header. One check for each commit costs less than one for each result.
    if (!decode_header<R>(header)) return store_of(r).fail("a result of apply does not decode");
    store_of(r).commit(r.raft_.applied(), header);
    header_bytes_ = header.size();
    uncommitted_bytes_ = 0;
    is_dirty_ = false;
}

// Raft cannot see a store that hangs, because the log is healthy. But once the backlog is full, this node refuses entries.
// It hands over rather than stepping down, since no other node may have all entries that an election needs.
template <class R>
void disk_state::watch_for_stall(R& r, bool has_moved, steady_time now, typename R::output& out) {
    using event = typename R::event;
    auto& raft = r.raft_;
    if (has_moved) {
        stalls_at_ = steady_time::max();
        is_stalled_ = false;
        return;
    }
    const bool is_due = now >= stalls_at_;
    if (is_due || stalls_at_ == steady_time::max())
        stalls_at_ = saturating_add(now, 10 * raft.options_.election_timeout);
    if (!is_due) return;
    if (!std::exchange(is_stalled_, true))
        out.events.push_back({event(event::storage_stalled, raft.applied())});
    if (raft.role() != raft_role::leader) return;
    const peer_progress* successor = nullptr;
    for (const peer_progress& p : raft.peers_) {
        if (p.name == r.name_ || p.is_learner || !raft.is_responding(p, now)) continue;
        if (successor == nullptr || p.match > successor->match) successor = &p;
    }
    if (successor != nullptr) (void)raft.transfer_to(successor->name, now, out);
}

// The results in this output may come from rows that could not be read.
template <class R>
void disk_state::stop(R& r, typename R::output& out) {
    using event = typename R::event;
    r.stopped_by_ = raft_errc::storage_failed;
    r.raft_.fail_all_reads(out);
    for (auto& told : out.events) {
        event& e = told.event;
        if (e.what == event::answered) e = event(event::lost, e.number);
        if (e.what == event::readable) e.what = event::read_failed;
    }
    r.lose_requests(out);
    out.events.push_back({event(event::storage_failed, r.raft_.applied())});
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
