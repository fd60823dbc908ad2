// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind replication/replica.hpp, which programs include.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/blocked_tokens.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/handover_window.hpp>
#include <coterie/replication/detail/leaderless/label_keeper.hpp>
#include <coterie/replication/detail/leaderless/message_parts.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/detail/leaderless/replica_readiness.hpp>
#include <coterie/replication/detail/leaderless/store_mark.hpp>
#include <coterie/replication/detail/leaderless/token_filter.hpp>
#include <coterie/replication/held_ranges.hpp>
#include <coterie/replication/hint_queue.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/reconcile_message.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>
#include <coterie/retry/dedup_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Times and limits of a replica.
struct replica_options {
    /// How long a deletion is remembered. A replica that has not been repaired within this time, while the others have
    /// deleted keys, refuses its store.
    /// The store's label may lag by `grace` / 256. A longer `grace` on that node admits the store, with the deleted keys.
    std::chrono::nanoseconds grace = std::chrono::hours(240);
    /// The largest number of operations that wait for the store, and of answers that wait for a sync.
    std::size_t max_waiting = 65'536;

    channel via = channel::datagram;  ///< how messages travel: see coordinator_options

    // Keys that it holds for others.
    /// Bytes of all hints that this node keeps for others.
    std::size_t max_hint_bytes = std::size_t{256} << 20;
    /// The time between two attempts to reach a node that does not answer.
    std::chrono::nanoseconds hint_retry = std::chrono::seconds(5);
    std::size_t hint_rate = std::size_t{4} << 20;  ///< bytes a second to one node; > 0

    // Comparing its keys with other replicas.
    /// The time in which each range is compared once with each other replica. 0: never. Then the replica takes its
    /// store to be complete, whatever became of its disk, and can get no range of a changing ring. It is shortened to a
    /// quarter of `grace`, but not to less than a second.
    std::chrono::nanoseconds compare_interval = std::chrono::minutes(1);
    /// Comparisons at a time, of ranges that are not complete; > 0.
    std::size_t max_comparisons = 8;
    /// The time until the next attempt, if a replica does not answer.
    std::chrono::nanoseconds compare_retry = std::chrono::seconds(1);
    /// The number of replicas that have taken each write that must never be lost. 0: more than half.
    unsigned least_w = 0;
    /// Whether this is the first start of a new cluster. Then no other replica can have keys that this one lacks, so it
    /// answers reads at once. Set it back afterwards: it would say the same of a disk that was replaced.
    bool is_new_cluster = false;
    /// The longest time until a change is on disk, also if no write asks for it. A restart loses no more than that. 0:
    /// no limit.
    std::chrono::nanoseconds sync_interval = std::chrono::seconds(1);

    // Going through its keys.
    /// The time between two pages; 0: never.
    std::chrono::nanoseconds page_interval = std::chrono::milliseconds(200);
    std::size_t page = 256;  ///< keys that are gone through at a time; > 0

    // Starting with another disk.
    /// Whether the store comes from a backup. Then the replica refuses reads until it has copied what it lacks, as with
    /// a new disk. It overrides `is_new_cluster`, and admits a store of another cluster. Set it back afterwards.
    bool is_restored = false;
    /// The time that a replica with a new disk waits before it takes its copies for complete. A write that its old disk
    /// has acknowledged must end in this time, so make it the longest timeout of any write. A new cluster does not wait.
    std::chrono::nanoseconds rejoin_delay = std::chrono::seconds(1);

    // The bytes of its scans.
    /// A page ends when its keys and values have reached this size in bytes; > 0.
    std::size_t page_bytes = std::size_t{1} << 20;
    /// Bytes a second that the background scan reads; > 0. The first scan after a start has no such limit.
    std::size_t scan_rate = std::size_t{1} << 20;

    /// The name of the cluster, which the store records. A store with another name is refused. Empty: the name that the
    /// host was given, if any. Only the constructor reads it.
    std::string_view cluster{};

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(grace);
        COTERIE_DETAIL_REFUSE_OVERFLOW(hint_retry);
        COTERIE_DETAIL_REFUSE_OVERFLOW(compare_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(compare_retry);
        COTERIE_DETAIL_REFUSE_OVERFLOW(sync_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(page_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(rejoin_delay);
        if (grace.count() < 0) return "grace: expected 0 or more";
        if (max_waiting == 0) return "max_waiting: expected more than 0";
        if (hint_retry.count() <= 0) return "hint_retry: expected more than 0";
        if (hint_rate == 0) return "hint_rate: expected more than 0";
        if (max_comparisons == 0) return "max_comparisons: expected more than 0";
        if (compare_retry.count() <= 0) return "compare_retry: expected more than 0";
        if (page == 0) return "page: expected more than 0";
        if (rejoin_delay.count() < 0) return "rejoin_delay: expected 0 or more";
        if (page_bytes == 0) return "page_bytes: expected more than 0";
        if (scan_rate == 0) return "scan_rate: expected more than 0";
        return nullptr;
    }
};

/// Counters of a replica, for operators.
struct replica_status {
    std::uint64_t ring = 0;      ///< the number of its ring
    std::uint64_t waiting = 0;   ///< operations that wait for the store
    std::uint64_t unsynced = 0;  ///< answers that wait for a sync
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
    std::uint64_t refused = 0;
    std::uint64_t hint_bytes = 0;  ///< bytes of keys that it holds for others
    std::uint64_t hint_nodes = 0;  ///< nodes that it holds keys for
    std::uint64_t handed_over = 0;
    /// Keys for others that were dropped, because they were older than the grace.
    std::uint64_t expired = 0;
    std::uint64_t forgotten = 0;  ///< deletions that were forgotten
    std::uint64_t passes = 0;     ///< how often it has gone through all its keys
    std::uint64_t ranges = 0;     ///< ranges of the ring that it should have
    std::uint64_t complete = 0;   ///< ranges of which it has all acknowledged writes
    std::uint64_t compared = 0;   ///< comparisons of a range with another replica
    std::uint64_t copied = 0;     ///< keys that it has copied from others
    std::uint64_t keys = 0;       ///< keys that it has, if it compares them
    /// Comparisons that `compare_now` or a restart has asked for and that have not begun. Those with a replica that
    /// does not answer are not counted, and follow when it is back.
    std::uint64_t to_compare = 0;
    std::uint64_t no_space = 0;        ///< operations and syncs that found the disk full
    std::uint64_t too_large = 0;       ///< changes that were above a limit of the store or the host
    std::uint64_t store_failures = 0;  ///< operations and syncs in which the disk failed
    std::uint64_t other_cluster = 0;  ///< comparisons that a node with another secret has asked for
    std::uint64_t damaged = 0;        ///< keys that it has lost to damage of the store
    /// Tokens whose keys it has failed to copy, or has lost and not copied again yet.
    std::uint64_t blocked = 0;
    /// What is left of the pass that `verify_now` has asked for, in millionths of the ring.
    std::uint64_t to_verify = 0;
    /// The number of the view that the store was last used with, if the replica was given an older one; otherwise 0. The
    /// replica refuses all requests until `set_ring` gives it that view or a later one.
    /// An older view is accepted with the same settled ring, or with `is_restored`. Numbers from 2^24 on are not checked.
    std::uint64_t needs_ring = 0;
    /// The number of the last view for which it has reported `ready_for_change` since its start, or 0.
    std::uint64_t ready_for = 0;
    /// Milliseconds by which the wall clock differs from the time of its peers; 0 while they agree.
    std::uint64_t clock_error = 0;
    /// 1 if the replica refuses its store, which is outdated or of another cluster. `wait_until_ready` says which.
    std::uint64_t store_refused = 0;
    /// 1 if the store keeps no label, so that the replica cannot tell whether it must refuse it.
    std::uint64_t store_unchecked = 0;

    /// Appends them as name=value.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(
            out, ring, waiting, unsynced, reads, writes, refused, hint_bytes, hint_nodes,
            handed_over, expired, forgotten, passes, ranges, complete, compared, copied, keys,
            to_compare, no_space, too_large, store_failures, other_cluster, damaged, blocked,
            to_verify, needs_ring, ready_for, clock_error, store_refused, store_unchecked);
    }
};

/// The keys of one replica from a token on, in the order of their tokens.
template <class Key, class Value>
struct scanned_page {
    std::vector<stored_entry<Key, Value>> entries{};  ///< with the deleted ones
    std::uint64_t last = 0;  ///< the page has all keys of the replica up to this token
    std::size_t bytes = 0;   ///< that were read from the store
};

// clang 16 needs a declaration of a constrained template before a class names it as a friend.
template <class Key, replicated_value Value>
class replicated_map;

/// Holds the copies of keys on one node. Use it by its name `replica`.
///
/// It is a protocol (core/protocol.hpp). Thread safety: none.
template <class Key, replicated_value Value>
class basic_replica {
public:
    using address = std::string;
    using message = store_message<Key, Value>;
    using event = store_event<Key, Value>;
    using output = store_output<Key, Value>;
    using error = store_message_errc;
    using operation = store_operation<Key, Value>;

    /// Makes the replica of one node. Requires: options within their limits, and a `token_of`.
    basic_replica(store_identity<Key> identity, ring_view view, const replica_options& options = {},
                  any_wall_clock clock = {});

    /// Takes the result of the first operation that was asked for and not yet answered.
    void done(store_result<Key, Value>& result, steady_time now, output& out);
    /// Takes the result of the sync that was asked for.
    void synced(expected<void, store_errc> result, steady_time now, output& out);

    /// Tells that a node is in reach again. It gets the keys that are held for it.
    void reach(const std::string& node, steady_time now) {
        handovers_.erase(node);  // What was sent before is likely to be lost.
        hints_.call_again(node, now);
    }
    /// Takes note of a step of the ring. An older view than the known one changes nothing.
    void set_ring(const ring_view& view);
    /// Compares each range with each other replica as soon as possible, without waiting for `compare_interval`.
    void compare_now(steady_time now);
    /// Reads the whole store once without waiting for `scan_rate`, to find damage. `to_verify` in the status shows it.
    void verify_now(steady_time now) noexcept;
    /// Returns the nodes with which a comparison that `compare_now` has asked for has not succeeded yet.
    [[nodiscard]] std::vector<std::string> awaited_peers() const { return ranges_.awaited(); }
    /// Stops waiting for a dead node. Ranges become complete with what the other replicas have, so acknowledged writes
    /// may be lost. This holds until the node answers again, or this one restarts.
    void accept_loss(const std::string& node, steady_time now);

    /// Reads this node's keys from a token on: about `max_keys`, or `page_bytes`. Returns: the number of the request,
    /// or nothing if 64 scans are open. Its event `answered` says `ok`, and then `take_page` must be called. It says
    /// `partial` if the replica is not complete or its store has failed.
    std::optional<std::uint64_t> scan(std::uint64_t first, std::size_t max_keys, output& out);
    /// Returns the result of a scan that has ended with `ok`, and closes the scan.
    scanned_page<Key, Value> take_page(std::uint64_t request);

    /// Stops the copying of ranges, or goes on with it. Copied keys stay.
    void pause_copying(bool is_paused) noexcept { is_copying_paused_ = is_paused; }

    /// Refuses all requests and moves no keys, or goes on. It is for a node that does not know whether its view is current.
    void pause_serving(bool is_paused, steady_time now) noexcept {
        if (std::exchange(is_serving_paused_, is_paused) && is_indexed_) next_comparison_ = now;
    }

    /// Returns the secret that `carry_out` needs.
    [[nodiscard]] const hash_key& secret() const noexcept { return identity_.secret; }

    /// Adds the host's boot number to its own, and takes the limits of its messages and the name of its cluster.
    void run_on(const host_traits& host) noexcept {
        identity_.boot += coterie::detail::mix64(host.boot);
        limits_ = detail::payload_limits(host);
        label_.name_cluster(host.cluster);
    }
    /// Returns a warning for the log if `is_new_cluster` is set after the first start, or else an empty text.
    [[nodiscard]] std::string outdated_option() const {
        if (!options_.is_new_cluster || !has_run_before_) return {};
        return "is_new_cluster is still set; clear it for the next start, or this node will serve "
               "without its keys after it loses its disk";
    }
    /// As core/protocol.hpp asks.
    void start(steady_time now, output& out);
    [[nodiscard]] expected<void, error> receive(const address& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    [[nodiscard]] replica_status status() const;

private:
    template <class K, replicated_value V>
    friend class replicated_map;

    enum class purpose : std::uint8_t {
        value,
        fingerprint,
        write,
        update,
        hint,
        page,
        forget,
        mark,
        copy,
        fetch,
        question,
        reindex,
        scan,
        label,
        other
    };
    using standing = detail::store_standing;

    /// What an operation is for.
    struct task {
        purpose what;
        std::uint64_t request = 0;
        std::string from{};  // or the node that a hint is for
        wanted_answers answers{};
        std::pair<std::uint64_t, Key> key{};
        std::string hinted_for{};
        std::size_t bytes = 0;  // of what is hinted
        std::optional<std::uint64_t> age{};
        bool is_likely_there = false;  // see hint_queue
    };
    /// What may be sent after the next sync.
    struct held_answer {
        std::string to;  // nobody: `ready_for` is told
        message what;
        std::uint64_t ready_for = 0;
    };
    using handover = detail::handover<Key, Value>;

    /// A range that is compared with another replica. Then what is missing here is fetched.
    struct comparison {
        held_ranges::comparison what;
        std::uint64_t search = 0;  // of items_
        std::uint64_t asked = 0;   // the number of its last question
        steady_time began;
        bool was_complete = true;
        bool is_void = false;   // it must be done once more
        bool is_found = false;  // all that is missing is in `tokens`
        std::vector<std::uint64_t> tokens{};
        std::size_t in_store = 0;   // keys that are being merged
        std::uint64_t request = 0;  // 0: nothing is being fetched
        steady_time due{};
        unsigned attempts = 0;
        bool needs_pause = false;  // the next attempt is likely to fail in the same way
    };
    /// What another replica asks of a range. It waits until the store has done what came before.
    struct question {
        std::string from;
        std::uint64_t ring;
        reconcile_message part;
    };
    using item_set = range_reconciler<8>;
    using scan_slot = std::pair<std::uint64_t, scanned_page<Key, Value>>;

    static constexpr std::uint64_t last_token = ~std::uint64_t{0};

    /// Returns the time that some bytes take at a rate in bytes a second.
    static std::chrono::nanoseconds time_for(std::uint64_t bytes, std::uint64_t rate) noexcept {
        return std::chrono::nanoseconds(static_cast<std::int64_t>(
            1'000'000'000 * std::min(bytes, std::uint64_t{1} << 32) / rate));
    }

    std::string sync_for_stop(bool is_last_stage, output& out);
    std::string hand_off_all(const auto& is_reachable, steady_time now);
    [[nodiscard]] bool has_keys_of_others() const;
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    std::string why_not_healthy(steady_time since, steady_time now, output& out);
    std::string find_own_fault(steady_time since, steady_time now, output& out);
    [[nodiscard]] std::string find_unsettled() const;
    std::string compare_for_majority(steady_time since, steady_time now);
    [[nodiscard]] std::vector<peer_wait> waits(const auto& is_reachable, steady_time now) const;
    void probe_replicas(steady_time since, output& out);
    [[nodiscard]] std::uint64_t disk_errors() const noexcept {
        return counts_.no_space + counts_.store_failures;
    }

    void begin_life(steady_time now);
    void count(store_errc failure) noexcept;
    template <class What>
    void answer(const std::string& to, std::uint64_t request, What&& what, output& out);
    void send_in_parts(steady_time now, output& out);
    void on_part(const message& m, const message_part& part, const address& from, steady_time now,
                 output& out);
    void probe_clocks(steady_time now, output& out);
    void on_clock_message(const address& from, const message& m, steady_time now, output& out);
    bool defer(const address& from, const message& m, steady_time now);
    void resume_deferred(steady_time now, output& out);
    void handle(const address& from, const message& m, steady_time now, output& out);
    void on_read(const message& m, const read_request<Key>& read, const address& from,
                 steady_time now, output& out);
    void on_write(const message& m, const write_request<Key, Value>& write, const address& from,
                  steady_time now, output& out);
    void on_update(const message& m, const update_request<Key, Value>& update, const address& from,
                   steady_time now, output& out);
    void on_refusal(const message& m, refusal why, const address& from, steady_time now,
                    output& out);
    void on_failure(const task& t, store_result<Key, Value>& result, steady_time now, output& out);
    void refuse(const std::string& to, std::uint64_t request, refusal why, output& out);
    [[nodiscard]] std::optional<refusal> objection(const message& m) const;
    void ask(operation o, task t, output& out);
    void hold(const task& t, message m, output& out);
    void begin_sync(output& out);
    [[nodiscard]] causality::hybrid_timestamp forgotten_before(steady_time now);
    [[nodiscard]] causality::hybrid_timestamp surely_forgotten_before(steady_time now);
    [[nodiscard]] bool is_replica(const std::string& node, std::uint64_t token) const;
    [[nodiscard]] bool is_ours(std::uint64_t token) const;
    [[nodiscard]] std::optional<std::uint64_t> age_of(const Key& key, steady_time now) const;

    void on_hint_value(const task& t, const Value& value, bool is_held, steady_time now,
                       output& out);
    void send_or_compare(const std::string& to, handover h, bool is_likely_there, steady_time now,
                         output& out);
    void on_handed_over(const message& m, const address& from, steady_time now, output& out);
    void on_page(store_result<Key, Value>& page, steady_time now, output& out);
    void on_page_failed(const store_result<Key, Value>& page, steady_time now);
    void find_vanished(const std::vector<stored_entry<Key, Value>>& page, bool is_last,
                       steady_time now, output& out);
    void on_damaged(std::uint64_t token, steady_time now, output& out);
    void reindex(std::uint64_t token, const std::vector<stored_entry<Key, Value>>& entries);
    void on_scanned(const task& t, store_result<Key, Value>& page, output& out);
    void hand_over(const stored_entry<Key, Value>& e, steady_time now);
    void forget(std::uint64_t token, const Key& key, const Value& value, output& out);

    [[nodiscard]] bool compares() const noexcept { return options_.compare_interval.count() > 0; }
    static item_set::item item_of(std::uint64_t token, std::uint64_t print) noexcept;
    void note_change(std::uint64_t token, std::uint64_t before, std::uint64_t after);
    void ask_for_page(output& out);
    void on_comparison(const message& m, const range_comparison& c, const address& from,
                       steady_time now, output& out);
    void on_question(steady_time now, output& out);
    void pass_on(steady_time now, output& out, bool is_complete = false);
    void compare_next(steady_time now, output& out);
    void go_on(comparison& c, steady_time now, output& out);
    void on_fetched(const message& m, const fetch_answer<Key, Value>& f, const address& from,
                    steady_time now, output& out);
    void on_copied(const task& t, std::optional<store_errc> failure, steady_time now, output& out);
    void on_fetch(const message& m, const fetch_request& f, const address& from, output& out);
    void on_looked_up(const task& t, store_result<Key, Value>& found, steady_time now, output& out);
    void on_fetch_refused(comparison& c, refusal why, steady_time now, output& out);
    void block(comparison& c, std::uint64_t token, steady_time now);
    void release_tokens();
    void end(comparison& c, bool is_good, steady_time now, output& out);
    void drop_ended() {
        std::erase_if(comparisons_, [](const comparison& c) { return c.search == 0; });
    }
    void adopt_view();
    [[nodiscard]] bool may_have_old_view() const noexcept {
        return is_serving_paused_ || view_.number() < needed_ring_;
    }
    /// Returns whether no key may enter or leave the store.
    [[nodiscard]] bool is_paused() const noexcept {
        return may_have_old_view() || label_.is_withheld();
    }
    void on_mark(std::uint64_t mark);
    bool judge_mark(steady_time now, output& out);
    void update_mark(bool is_complete, output& out);
    void tell_ready(output& out);

    [[nodiscard]] detail::replica_facts facts() const;
    void on_label(const std::optional<store_label>& found, steady_time now, output& out);
    void judge_store(steady_time now);
    void review_store(steady_time now, output& out);
    void review_store_if_due(steady_time now, output& out);
    void send_report(const std::string& to, std::uint64_t request, output& out);
    bool take_report(const address& from, const message& m, steady_time now, output& out);
    bool admits(const address& peer, steady_time now, output& out);

    store_identity<Key> identity_;
    replica_options options_;
    wall_time made_at_;
    std::shared_ptr<detail::cluster_clock> clock_;
    std::vector<std::pair<address, message>> deferred_;  // until the time is known
    std::optional<steady_time> deferred_until_;
    decode_limits limits_ = detail::any_payload;
    ring_view view_;
    std::uint64_t newest_ring_ = 0;  // by which it was sent something
    std::uint64_t needed_ring_ = 0;  // see replica_status::needs_ring
    std::list<task> waiting_;        // With a deque, a move of the replica could throw.
    std::vector<held_answer> unsynced_;
    std::size_t covered_ = 0;  // of unsynced_, by the sync that is under way
    bool is_syncing_ = false;
    std::optional<steady_time> next_sync_;  // at the latest
    detail::token_filter unsynced_keys_,
        syncing_keys_;        // changed since the last sync, or before this one
    std::uint64_t life_ = 0;  // of this start
    std::uint64_t lives_ = 0;
    // The last updates that it was asked for, however long ago. No key expires, so refusing would end all updates.
    retry::dedup_window<std::uint64_t> updates_{
        {.remember_for = no_limit, .capacity = 4096, .when_full = retry::when_full::evict},
        identity_.secret};

    hint_queue<Key> hints_;
    std::map<std::string, detail::handover_window<Key, Value>> handovers_;  // by their receiver
    std::uint64_t last_request_ = 0;

    held_ranges ranges_;
    item_set items_;
    typename item_set::output found_;
    static constexpr std::size_t most_tokens = 128;  // of a fetch_request
    std::vector<comparison> comparisons_;
    std::size_t deliveries_ = 0;  // fetches of others that wait for the store
    detail::blocked_tokens blocked_;
    unsigned copy_failures_ = 0;  // rounds in a row in which the store has taken no copy
    steady_time copy_pause_end_ = steady_time::min();
    std::vector<question> questions_;
    std::optional<steady_time> next_comparison_;
    steady_time next_turn_ = steady_time::min();  // of the comparisons by compare_interval
    bool is_indexed_ = false;                     // items_ has all keys
    bool is_copying_paused_ = false;
    bool is_serving_paused_ = false;
    detail::view_marks marks_;
    std::uint64_t marked_ = 0;
    bool is_mark_unwritten_ = false;  // the store has failed to take marked_
    bool is_mark_judged_ = false;
    bool has_run_before_ = false;  // The store had a mark at the start.
    steady_time rejoin_at_;        // comparisons that begin earlier complete no range
    std::uint64_t told_ready_ = 0;

    static constexpr std::uint64_t report_request =
        message::replica_request | (clock_probe_bit - 1);
    static constexpr std::uint64_t report_response = report_request - 1;
    detail::label_keeper label_{options_.grace, compares()};

    std::optional<steady_time> next_page_;
    std::optional<std::pair<std::uint64_t, Key>> page_end_;
    unsigned page_failures_ = 0;  // in a row
    bool is_page_asked_ = false;
    bool is_verify_wanted_ = false;  // The next page begins a pass without pauses.
    bool is_verifying_ = false;
    std::uint64_t cleanup_passes_ =
        0;  // Until so many passes have ended, the scan looks for keys of other nodes.
    static constexpr std::size_t most_scans = 64;
    std::vector<scan_slot> scans_;

    // Stopping and readiness.
    static constexpr std::chrono::milliseconds redirect_interval{100};
    bool is_closed_ = false;
    steady_time next_redirect_ = steady_time::min();
    detail::replica_readiness readiness_;
    std::uint64_t errors_before_probe_ = 0;
    std::uint64_t errors_overcome_ = 0;

    std::set<std::uint64_t> oversize_;  // tokens that have had a value above the message limit
    detail::part_sender sent_parts_;
    detail::part_receiver received_parts_;
    replica_status counts_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
