// SPDX-License-Identifier: BSL-1.0
#pragma once

// The class behind replication/coordinator.hpp, which programs include.

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/cluster_clock.hpp>
#include <coterie/replication/detail/leaderless/message_parts.hpp>
#include <coterie/replication/detail/leaderless/payload.hpp>
#include <coterie/replication/latency_quantile.hpp>
#include <coterie/replication/requirement.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// What a read does with replicas that are behind.
enum class read_repair : std::uint8_t {
    none,        ///< leaves them as they are
    background,  ///< sends them the value after the answer
    blocking,    ///< waits with the answer until as many replicas have the value as were asked
};

/// The number of copies that a read asks, and what else it guarantees.
struct read_options {
    unsigned r = 0;  ///< replicas that must answer; 0: as `level` says
    /// With `is_sloppy`: the number of answers that must come from replicas of the ring.
    unsigned pr = 0;
    quorum::consistency_level level = quorum::consistency_level::quorum;
    read_repair repair = read_repair::background;
    /// No later read sees less than this one, also when replicas restart. This costs a second round trip and a sync
    /// when replicas differ, or have not synced their copies. Not with `is_sloppy`.
    bool is_atomic = false;
    /// Only one replica sends the value. The others send its fingerprint. This saves bytes for values from about a
    /// kilobyte on. It costs a second round trip when replicas differ.
    bool by_fingerprint = false;
    /// Nodes that stand in for replicas may answer. They may know less than the replicas.
    bool is_sloppy = false;
    /// One replica is enough, if it has every write that was acknowledged this long ago. If it has not, the read goes
    /// on as usual. 0: never. Replicas know their age from comparing their keys: replica_options::compare_interval. Not
    /// with `is_atomic`, and not where one answer is enough anyway.
    std::chrono::nanoseconds max_age{0};
    /// Returns only the copy of this node, for tests and operators. If the node is no replica of the key, the read is
    /// not sent.
    bool is_own = false;
    /// The longest time until the answer; 0: coordinator_options::timeout.
    std::chrono::nanoseconds timeout{0};

    /// Returns the name of the first option that no ring can satisfy and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(max_age);
        COTERIE_DETAIL_REFUSE_OVERFLOW(timeout);
        if (r == 0 && (quorum::is_serial(level) || level == quorum::consistency_level::any))
            return "level: expected neither any nor a serial level";
        if (is_atomic && is_sloppy) return "is_sloppy: expected false with is_atomic";
        if (is_atomic && max_age.count() > 0) return "max_age: expected 0 with is_atomic";
        return nullptr;
    }
};

/// The number of copies that a write waits for, and what else it guarantees.
struct write_options {
    unsigned w = 0;  ///< replicas that must have the value; 0: as `level` says
    /// With `is_sloppy`: the number of answers that must come from replicas of the ring.
    unsigned pw = 0;
    unsigned dw = 0;  ///< replicas that must have the value on disk; 0: as `is_durable` says
    quorum::consistency_level level = quorum::consistency_level::quorum;
    /// The write is later than every write that had ended before, whatever the clocks of the nodes say. This costs a
    /// read before the write. An update of a lattice_value reads W replicas anyway, and with this option a majority
    /// or as many more as meet every quorum of W. Not with `is_sloppy`.
    bool is_atomic = false;
    /// Nodes that stand in for replicas count. So a write succeeds while most replicas are out of reach, but a read may
    /// miss it.
    bool is_sloppy = false;
    /// The longest time until the answer; 0: coordinator_options::timeout.
    std::chrono::nanoseconds timeout{0};
    /// Whether a replica counts towards W only once it has synced the value. If false, a crash can lose the
    /// acknowledged writes of the last replica_options::sync_interval. It has no effect if `dw` is set.
    bool is_durable = true;

    /// Returns the name of the first option that no ring can satisfy and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(timeout);
        if (w == 0 && quorum::is_serial(level)) return "level: expected no serial level";
        if (is_atomic && is_sloppy) return "is_sloppy: expected false with is_atomic";
        if (is_atomic && level == quorum::consistency_level::any)
            return "level: expected another level than any with is_atomic";
        return nullptr;
    }
};

/// Why a read or a write was not sent. Nothing has happened.
enum class not_sent : std::uint8_t {
    /// Too many of the replicas are known to be unreachable. To do: try again later, ask for fewer replicas, or set
    /// `is_sloppy`.
    unavailable,
    /// `max_requests` requests are in flight. To do: send fewer requests, and try again with a budget (retry/).
    overloaded,
    /// The ring has fewer replicas than the request asks for, or its options exclude each other. To do: correct the
    /// options.
    invalid_option,
    /// The wall clock gives no time, and no peer has told one. To do: correct the clock of the machine.
    clock_failed,
    /// The key and the value do not fit into a message of the host. To do: write smaller ones, or raise the limit on
    /// all nodes.
    too_large,
    /// The codec of the key or of the value does not read back what it has written. To do: correct the value or the
    /// codec.
    unreadable,
    /// The update cannot be made. To do: do not repeat it.
    refused,
};

[[nodiscard]] constexpr const char* describe(not_sent why) noexcept {
    switch (why) {
        case not_sent::unavailable: return "too few replicas are reachable";
        case not_sent::overloaded: return "too many requests in flight";
        case not_sent::invalid_option: return "an option that the ring cannot satisfy";
        case not_sent::clock_failed: return "the wall clock failed";
        case not_sent::too_large: return "the key or the value is too large for a message";
        case not_sent::unreadable: return "the key or the value cannot be decoded";
        case not_sent::refused: return "the update cannot be made";
    }
    return "unknown reason";
}

/// Times and limits of a coordinator.
struct coordinator_options {
    /// The longest time until the answer to a request; > 0.
    std::chrono::nanoseconds timeout = std::chrono::seconds(1);
    /// A read that takes longer than this share of reads, in thousandths, asks one more replica. 0: never.
    std::uint32_t speculate_at = 990;
    /// The time after which a silent replica gets a write through another node. 0: never.
    std::chrono::nanoseconds hint_after = std::chrono::milliseconds(200);
    std::size_t max_requests = 4096;  ///< requests under way; 1 to 65,536
    /// How messages travel. Hundreds of messages at once overflow the datagram socket of a peer. Then take the stream,
    /// here and in replica_options. An update that a replica applies always takes the stream.
    channel via = channel::datagram;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(timeout);
        COTERIE_DETAIL_REFUSE_OVERFLOW(hint_after);
        if (timeout.count() <= 0) return "timeout: expected more than 0";
        if (speculate_at >= 1000) return "speculate_at: expected less than 1000";
        if (hint_after.count() < 0) return "hint_after: expected 0 or more";
        if (max_requests == 0 || max_requests > 65'536) return "max_requests: expected 1 to 65536";
        return nullptr;
    }
};

/// Counters of a coordinator, for operators.
struct coordinator_status {
    std::uint64_t ring = 0;         ///< the number of its ring
    std::uint64_t under_way = 0;    ///< requests that have not ended
    std::uint64_t reads = 0;        ///< reads that were sent
    std::uint64_t writes = 0;       ///< writes that were sent
    std::uint64_t unavailable = 0;  ///< requests that were not sent, for any reason
    std::uint64_t timeouts = 0;
    std::uint64_t partial = 0;
    std::uint64_t speculative = 0;  ///< reads that asked one more replica, because one was slow
    std::uint64_t repairs = 0;      ///< values sent to replicas that were behind
    std::uint64_t hints = 0;        ///< writes sent to nodes that stand in
    std::uint64_t late = 0;         ///< answers to requests that had already ended

    /// Appends them as name=value.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, ring, under_way, reads, writes, unavailable, timeouts,
                                     partial, speculative, repairs, hints, late);
    }
};

// clang 16 needs a declaration of a constrained template before a class names it as a friend.
template <class Key, replicated_value Value>
class replicated_map;

/// Carries out the reads and writes of clients. Use it by its name `coordinator`.
///
/// It is a protocol (core/protocol.hpp), and sends to replicas (replication/replica.hpp), also to that of its own node.
///
/// Complexity: a request is linear in the replicas. It allocates nothing if keys and values do not. Thread safety:
/// none.
template <class Key, replicated_value Value>
class basic_coordinator {
public:
    using address = std::string;
    using message = store_message<Key, Value>;
    using event = store_event<Key, Value>;
    using output = store_output<Key, Value>;
    using error = store_message_errc;

    /// Makes the coordinator of one node. Requires: options within their limits, and a `token_of`.
    basic_coordinator(store_identity<Key> identity, ring_view view,
                      const coordinator_options& options = {}, any_wall_clock clock = {});

    /// Reads a key. Returns: the number of the request, which its event `answered` repeats. Errors: not_sent.
    /// If the code of the key or the value throws, no request has begun, and `out` is as it was.
    [[nodiscard]] expected<std::uint64_t, not_sent> read(const Key& key,
                                                         const read_options& options,
                                                         steady_time now, output& out) {
        return begin_request(key, options.timeout, now, out,
                             [&](request& q) { return begin_read(q, nullptr, options, now, out); });
    }
    /// Reads a key for a client that has seen the value `seen`. The read waits for replicas that know no less.
    [[nodiscard]] expected<std::uint64_t, not_sent> read_since(const Key& key, const Value& seen,
                                                               const read_options& options,
                                                               steady_time now, output& out) {
        return begin_request(key, options.timeout, now, out,
                             [&](request& q) { return begin_read(q, &seen, options, now, out); });
    }
    /// Writes a key. Returns: as `read`.
    [[nodiscard]] expected<std::uint64_t, not_sent> write(const Key& key,
                                                          const typename Value::update& update,
                                                          const write_options& options,
                                                          steady_time now, output& out);

    /// Makes all later writes later than this time, unless it is so far ahead that some clock must be wrong.
    void observe(causality::hybrid_timestamp time) { clock_->observe(time); }
    /// Tells whether a node is in reach. membership/swim.hpp knows it, for example.
    void set_reachable(std::string_view node, bool is_reachable, steady_time now);
    /// Takes note of a step of the ring. Requests that are under way go on by the old ring. An older view than the
    /// known one changes nothing.
    void set_ring(const ring_view& view);
    /// See `member_protocol`.
    std::optional<std::vector<std::string>> take_changed_members() {
        if (!std::exchange(has_changed_members_, false)) return std::nullopt;
        std::vector<std::string> names;
        for (const auto* ring : {&now_peers_, &next_peers_})
            for (const std::uint32_t number : *ring) names.push_back(peers_[number].name);
        return names;
    }

    /// Adds the host's boot number to its own, and takes the limits of its messages.
    void run_on(const host_traits& host) noexcept {
        identity_.boot += coterie::detail::mix64(host.boot);
        limits_ = detail::payload_limits(host);
    }
    /// As core/protocol.hpp asks.
    static void start(steady_time /*now*/, output& /*out*/) {}
    [[nodiscard]] expected<void, error> receive(const address& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out);
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return due_; }
    [[nodiscard]] coordinator_status status() const {
        coordinator_status s = counts_;
        s.ring = view_.number();
        s.under_way = requests_.size() - free_.size();
        return s;
    }

private:
    template <class K, replicated_value V>
    friend class replicated_map;

    using slot_set = quorum::node_set;
    using vote = quorum::tally<quorum::rule_ref<requirement>>;
    static constexpr std::size_t max_slots = 48;

    static constexpr std::uint32_t no_zone = ~std::uint32_t{0};  // of a node that is in no ring
    struct peer {
        std::string name;
        std::uint32_t zone = no_zone;
        std::uint8_t distance = 2;  // 0: this node; 1: its zone
        bool is_reachable = true;
    };
    enum class phase : std::uint8_t {
        awaiting_clock,
        timing,  // the read before a write
        reading,
        updating,
        writing,
        writing_back,
        settled
    };

    /// Its nodes have numbers of their own, the slots: first the replicas, then those that stand in for them.
    struct request {
        request() = default;
        request(const request&) = delete;
        request& operator=(const request&) = delete;

        std::uint64_t id = 0;        // in its messages; 0: none
        std::uint64_t first_id = 0;  // by which the client knows it
        std::uint64_t ring = 0;      // by which its nodes were chosen
        phase at = phase::settled;
        bool is_read = false;
        bool is_sloppy = false;
        bool by_fingerprint = false;
        bool has_state = false;  // some replica has sent its value
        bool has_seen = false;
        bool is_atomic = false;
        bool reads_first = false;
        bool is_cleared = true;  // it holds no values of an earlier request
        read_repair repair = read_repair::none;
        std::chrono::nanoseconds max_age{0};  // 0: a quorum must answer
        wanted_answers answers;               // of a write
        causality::hybrid_timestamp latest;   // that the read before a write has found
        Key key{};
        std::uint64_t token = 0;
        Value value{};
        Value seen{};                                    // by the client
        std::optional<typename Value::update> update{};  // until some replica has made it

        std::array<std::uint32_t, max_slots> nodes{};
        unsigned size = 0;
        slot_set now, next;                     // replicas of either ring
        slot_set reserved;                      // for nodes that stand in and count
        slot_set asked;                         // and have not answered yet
        slot_set tried;                         // have been asked to make the update
        slot_set holders;                       // known to have all that `value` has
        slot_set behind;                        // known not to
        slot_set stood_in_for;                  // somebody else has their write
        std::vector<std::uint32_t> candidates;  // to stand in, the next one last
        bool has_candidates = false;

        requirement needs;    // of this phase
        requirement on_disk;  // of a write
        requirement to_hold;  // the value, before a request is answered
        requirement to_read;  // before a write
        std::optional<vote> votes, disks;
        std::vector<std::pair<unsigned, fingerprint_answer>> fingerprints;
        steady_time began, deadline, due;
    };

    template <class T>
    expected<void, not_sent> check_payload(const Key& key, const T& x);
    expected<std::uint64_t, not_sent> begin_read(request& q, const Value* seen,
                                                 const read_options& options, steady_time now,
                                                 output& out);
    expected<std::uint64_t, not_sent> begin_write(request& q, const typename Value::update& update,
                                                  const write_options& options, steady_time now,
                                                  output& out);
    template <class Begin>
    expected<std::uint64_t, not_sent> begin_request(const Key& key,
                                                    std::chrono::nanoseconds timeout,
                                                    steady_time now, output& out, Begin begin);
    request* open(const Key& key, std::chrono::nanoseconds timeout, steady_time now);
    void renumber(request& q, std::uint64_t place);
    void release(request& q);
    static void clear(request& q);
    void close(request& q) {
        release(q);
        clear(q);
    }
    unexpected<not_sent> refuse(request& q, not_sent why);

    unsigned add_node(request& q, std::uint32_t node) {
        q.nodes[q.size] = node;
        return q.size++;
    }
    void locate(request& q);
    bool keep_own(request& q) const;
    bool demand(const request& q, requirement& needs, unsigned count, unsigned primaries,
                quorum::consistency_level level, bool is_write) const;
    bool demand_by_level(const request& q, requirement& needs, slot_set ring,
                         quorum::consistency_level level, bool is_write) const;
    bool begin_votes(request& q, std::optional<vote>& votes, const requirement& needs);
    std::optional<unsigned> take_stand_in(request& q);
    void find_candidates(request& q);

    template <class What>
    void send(request& q, unsigned slot, What&& what, output& out);
    void ask_for_value(request& q, unsigned slot, output& out);
    void ask_enough(request& q, output& out);
    bool ask_one_more(request& q, output& out);
    void send_value(request& q, unsigned slot, wanted_answers answers, std::string hinted_for,
                    output& out);
    void send_to_all(request& q, output& out);
    void plan_read(request& q, const typename Value::update& update,
                   const write_options& options) const;
    [[nodiscard]] bool may_stamp(const request& q, steady_time now);
    void resume_writes(steady_time now, output& out);
    void resume_write(request& q, steady_time now, output& out);
    expected<void, not_sent> send_write(request& q, const typename Value::update& update,
                                        steady_time now, output& out);
    bool read_first(request& q, output& out);
    void advance_first_read(request& q, steady_time now, output& out);
    expected<void, not_sent> make_write(request& q, const typename Value::update& update,
                                        steady_time now, output& out);
    bool ask_for_update(request& q, output& out);
    void send_update(request& q, unsigned slot, output& out);
    void hint(request& q, unsigned slot, output& out);
    void hint_missing(request& q, bool only_unreachable, output& out);

    /// Takes note of the time of a value. Returns: whether that is so far ahead that the clock of its replica must be wrong. The value
    /// would hide all writes until then, and no other replica takes it.
    /// A node without peers cannot tell which of its readings was wrong, and keeps serving its values.
    [[nodiscard]] bool is_far_ahead(const Value& value, steady_time now) {
        return !clock_->observe(value.changed(), now) && !clock_->is_alone();
    }
    void on_state(request& q, unsigned slot, const state_answer<Value>& state, steady_time now,
                  output& out);
    void on_written(request& q, unsigned slot, bool is_durable, output& out);
    void on_refusal(request& q, unsigned slot, refusal why, output& out);
    void absorb(request& q, unsigned slot, const Value& value, bool is_durable);
    void match_fingerprints(request& q, output& out);
    void advance(request& q, output& out);
    void advance_read(request& q, output& out);
    void write_back(request& q, output& out);
    void finish(request& q, outcome result, output& out);
    void settle(request& q, output& out);
    void on_due(request& q, steady_time now, output& out);
    void wake(steady_time at) {
        if (!due_.has_value() || at < *due_) due_ = at;
    }

    /// A write that has its quorum counts too, since it may still need a hint.
    [[nodiscard]] bool has_requests_in_flight() const {
        return std::ranges::any_of(requests_, [](const request& q) {
            return q.id != 0 && (q.at != phase::settled || !q.is_read);
        });
    }
    [[nodiscard]] bool is_reachable(std::string_view node) const {
        const auto known = numbers_.find(node);
        return known != numbers_.end() && peers_[known->second].is_reachable;
    }
    [[nodiscard]] request* find(std::uint64_t id);
    [[nodiscard]] std::optional<unsigned> slot_of(const request& q, const address& node) const;
    [[nodiscard]] const peer& at(const request& q, unsigned slot) const {
        return peers_[q.nodes[slot]];
    }
    [[nodiscard]] bool is_reachable(const request& q, unsigned slot) const {
        return at(q, slot).is_reachable;
    }
    [[nodiscard]] std::optional<unsigned> nearest(const request& q, slot_set some) const;
    std::vector<std::uint32_t> know(const placement::hash_ring& ring);
    std::uint32_t add_peer(const std::string& name);
    void forget_former_peers();

    store_identity<Key> identity_;
    coordinator_options options_;
    wall_time made_at_;
    std::shared_ptr<detail::cluster_clock> clock_;
    decode_limits limits_ = detail::any_payload;
    std::vector<std::byte> scratch_;
    detail::part_receiver parts_;
    causality::replica_id writer_;
    ring_view view_;
    std::vector<peer> peers_;                                    // of the view and of requests
    std::map<std::string, std::uint32_t, std::less<>> numbers_;  // of the peers
    bool has_changed_members_ = false;
    std::vector<std::string> zones_;
    std::vector<std::uint32_t> now_peers_, next_peers_;  // by their number in the ring
    std::deque<request> requests_;
    std::vector<std::uint32_t> free_;
    std::uint64_t sequence_ = 0;
    latency_quantile slow_;
    std::optional<steady_time> due_;
    coordinator_status counts_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
