// SPDX-License-Identifier: BSL-1.0
#pragma once

// The wall time of a node of a replicated map, checked against the clocks of its peers. It is the map's only reader of
// the wall clock, and stamps its writes.
//
// The node probes a few peers after its start, after a step of its clock, and every few seconds. If they outvote its
// clock (clock_votes.hpp), it uses their time. A step shows as a jump of the wall clock against the steady clock. Until
// the peers have responded again, the node continues the last agreed time by its steady clock.
//
// The only node of a ring has stamped all its keys. Its clock therefore wins a tie with a node that joins.
//
// It sets no timer. Its owner calls `probe` whenever it has work.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/clock.hpp>
#include <coterie/replication/detail/leaderless/clock_votes.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// The clock of one node. The coordinator and the replica of a `replicated_map` share one.
class cluster_clock {
    using milliseconds = std::chrono::milliseconds;
    using timestamp = causality::hybrid_timestamp;

public:
    /// The time that a request waits for the peers' clocks, and the time between two probes meanwhile.
    static constexpr milliseconds patience{100};
    /// What an operator is told while the node `awaits_time`.
    static constexpr const char* no_time_text = "no peer's wall clock agrees with this node's";

    explicit cluster_clock(any_wall_clock clock) : clock_(std::move(clock)) {}

    /// Takes the nodes of both rings as peers.
    void set_view(const std::string& self, const ring_view& view);
    /// Takes a number that no other start of this node has, so that responses to an earlier start do not count.
    /// It has no effect after the first probe.
    void set_life(std::uint64_t life) noexcept {
        if (!has_probed()) life_ = life;
    }
    /// Returns whether the ring has no other node.
    [[nodiscard]] bool is_alone() const noexcept { return peers_.empty(); }

    /// Sends probes if they are due. `route` is added to their request numbers.
    template <class Output>
    void probe(std::uint64_t route, channel via, steady_time now, Output& out);
    /// Returns the response to a probe.
    [[nodiscard]] clock_answer respond(steady_time now);
    /// Takes the response to a probe.
    void take(const std::string& from, std::uint64_t request, const clock_answer& answer,
              steady_time now);

    /// Returns whether a probe was ever sent.
    [[nodiscard]] bool has_probed() const noexcept { return asked_at_.has_value(); }
    /// Returns whether the node has probed its peers, and has not learned a time from them since its start.
    [[nodiscard]] bool awaits_time() const noexcept { return has_probed() && !has_time(); }
    /// Returns whether peers have confirmed the time since the last step of the clock, or there are no peers.
    [[nodiscard]] bool is_confirmed(steady_time now) { return read(now).is_confirmed; }
    /// Returns whether the peers have left the time unconfirmed for longer than `patience`.
    [[nodiscard]] bool is_overdue(steady_time now) const noexcept {
        return doubted_since_.has_value() && now - *doubted_since_ >= patience;
    }
    /// Returns the error of the wall clock that the peers have found; positive if it is ahead.
    [[nodiscard]] milliseconds error() const noexcept {
        return known_.has_value() ? known_->own - known_->agreed : milliseconds(0);
    }

    /// Returns a timestamp after `floor` and after all that were observed, or nothing if the time has none.
    [[nodiscard]] std::optional<timestamp> stamp(steady_time now, timestamp floor = {});
    /// Returns how many timestamps were not later than the one before them. With this count, each timestamp is unique.
    [[nodiscard]] std::uint64_t setbacks() const noexcept { return setbacks_; }
    /// Makes later timestamps later than this one. Returns: false if it is so far ahead that some clock must be wrong.
    bool observe(timestamp time, steady_time now) {
        const reading r = read(now);
        // After a step, either clock may be right: the steady one stands still while a machine is suspended.
        return observe_at(time,
                          r.is_confirmed ? r.time : std::max(r.time, since_epoch(clock_.now())));
    }
    /// The same for a caller that has no steady time.
    bool observe(timestamp time) { return observe_at(time, since_epoch(clock_.now()) - error()); }
    /// Returns the first timestamp that a right clock cannot have issued yet.
    [[nodiscard]] timestamp future(steady_time now) {
        const milliseconds skew = is_alone() ? milliseconds(0) : max_clock_skew;
        return timestamp_of(read(now).time + skew + milliseconds(1));
    }
    /// The same, if the clock is right that has just issued `issued`.
    [[nodiscard]] static timestamp future_of(timestamp issued) noexcept {
        return timestamp_of(milliseconds(issued.word() >> 16) + max_clock_skew + milliseconds(1));
    }
    /// Returns a timestamp that is at least `age` old, whatever this node's wall clock says; zero if none is known.
    /// Without peers, a step ahead counts from now on if it has lasted for `age`.
    [[nodiscard]] timestamp before(milliseconds age, steady_time now);
    /// The same, but no step begins to count, however small `age` is.
    [[nodiscard]] timestamp believed_before(milliseconds age, steady_time now);

private:
    static constexpr milliseconds interval{5000};        // between two rounds of probes
    static constexpr milliseconds longest_trip{10'000};  // of a response that still counts
    static constexpr milliseconds least_step{250};
    static constexpr std::size_t most_asked = 4;
    static constexpr std::uint64_t number_mask = clock_probe_bit - 1;
    static constexpr milliseconds last_time{timestamp::max_physical};

    struct agreement {
        clock_offset own;  // this node's wall clock at that moment
        clock_offset agreed;
        bool is_provisional;  // It rests on the clock of the only node of a ring.
    };
    struct reading {
        milliseconds time;
        bool is_confirmed;
    };

    static milliseconds since_epoch(auto time) noexcept {
        return std::chrono::floor<milliseconds>(time.time_since_epoch());
    }
    static std::uint64_t count_of(milliseconds time) noexcept {
        return static_cast<std::uint64_t>(std::clamp(time, milliseconds(0), last_time).count());
    }
    static timestamp timestamp_of(milliseconds time) noexcept {
        return timestamp::from_word(count_of(time) << 16);
    }
    static bool is_far_ahead(timestamp t, milliseconds time) noexcept {
        return t.word() >> 16 > count_of(time + max_clock_skew);
    }
    /// The number of a probe tells when it was sent.
    [[nodiscard]] std::uint64_t number_at(steady_time now) const noexcept {
        return (life_ + static_cast<std::uint64_t>(since_epoch(now).count())) & number_mask;
    }
    [[nodiscard]] bool has_time() const noexcept { return known_.has_value() || is_alone(); }
    reading read(steady_time now);
    bool observe_at(timestamp seen, milliseconds time) noexcept;
    [[nodiscard]] std::optional<agreement> decide(clock_offset own) const;

    any_wall_clock clock_;
    std::vector<std::string> peers_;  // sorted
    std::size_t next_peer_ = 0;
    std::uint64_t life_ = 0;
    std::uint64_t ring_ = 0;
    clock_votes votes_;
    std::optional<steady_time> asked_at_;
    std::optional<steady_time> doubted_since_;
    std::optional<agreement> known_;
    bool has_one_owner_ = false;  // The settled ring has one node.
    bool is_only_owner_ = false;

    // Without peers, a later clock is believed once it has run evenly for long.
    std::optional<clock_offset> believed_;
    clock_offset latest_{0};
    steady_time latest_since_;

    timestamp last_;        // that was issued or observed
    timestamp last_ahead_;  // that was issued above a floor in the future
    timestamp previous_;    // that was issued
    std::uint64_t setbacks_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

inline void cluster_clock::set_view(const std::string& self, const ring_view& view) {
    std::vector<std::string> peers;
    for (const placement::hash_ring* const ring : {&view.now(), view.next()}) {
        if (ring == nullptr) continue;
        for (const placement::node& n : ring->nodes())
            if (n.name != self) peers.push_back(n.name);
    }
    std::ranges::sort(peers);
    peers.erase(std::unique(peers.begin(), peers.end()), peers.end());
    peers_ = std::move(peers);
    ring_ = view.number();
    has_one_owner_ = view.now().nodes().size() == 1;
    is_only_owner_ = has_one_owner_ && view.now().nodes()[0].name == self;
    if (is_alone()) known_.reset();
}

inline auto cluster_clock::read(steady_time now) -> reading {
    const milliseconds wall = since_epoch(clock_.now());
    const milliseconds steady = since_epoch(now);
    if (!known_.has_value()) return {.time = wall, .is_confirmed = is_alone()};
    if (std::chrono::abs(wall - steady - known_->own) <= least_step)
        return {.time = wall - error(), .is_confirmed = true};
    return {.time = steady + known_->agreed, .is_confirmed = false};
}

template <class Output>
void cluster_clock::probe(std::uint64_t route, channel via, steady_time now, Output& out) {
    if (is_alone()) return;
    const bool is_sure = is_confirmed(now);
    const bool is_new_doubt = !is_sure && !doubted_since_.has_value();
    if (is_sure) doubted_since_.reset();
    if (is_new_doubt) doubted_since_ = now;
    const milliseconds pause = is_sure ? interval : patience;
    if (!is_new_doubt && asked_at_.has_value() && now - *asked_at_ < pause) return;
    votes_.clear();
    asked_at_ = now;
    for (std::size_t i = 0; i < std::min(peers_.size(), most_asked); ++i) {
        auto& sent = out.messages.emplace_back();
        sent.via = via;
        sent.to = peers_[next_peer_++ % peers_.size()];
        sent.message.request = route | clock_probe_bit | number_at(now);
        sent.message.ring = ring_;
        sent.message.what = fetch_request{{0}};
    }
}

inline clock_answer cluster_clock::respond(steady_time now) {
    clock_answer answer{.wall = count_of(since_epoch(clock_.now()))};
    // A provisional correction is not passed on, so that two nodes that join can outvote the first one.
    const bool tells_time =
        known_.has_value() ? !known_->is_provisional || error().count() == 0 : is_only_owner_;
    if (tells_time) answer.agreed = count_of(read(now).time);
    return answer;
}

inline void cluster_clock::take(const std::string& from, std::uint64_t request,
                                const clock_answer& answer, steady_time now) {
    const milliseconds trip((number_at(now) - request) & number_mask);
    if (trip > longest_trip || !std::binary_search(peers_.begin(), peers_.end(), from)) return;
    const clock_offset own = since_epoch(clock_.now()) - since_epoch(now);
    const auto offset_of = [&](std::uint64_t time) {
        return milliseconds(std::min(time, count_of(last_time))) + trip / 2 - since_epoch(now);
    };
    clock_votes::vote vote{.peer = from, .wall = offset_of(answer.wall), .agreed = std::nullopt};
    // The peer may have read its clock at any moment of a slow trip, which is too vague to correct this clock.
    if (trip > max_clock_skew && !clocks_agree(own, vote.wall)) return;
    if (answer.agreed.has_value()) vote.agreed = offset_of(*answer.agreed);
    votes_.add(std::move(vote));
    if (const auto decided = decide(own)) {
        known_ = decided;
        believed_ = decided->agreed;
        doubted_since_.reset();
    }
}

inline auto cluster_clock::decide(clock_offset own) const -> std::optional<agreement> {
    if (const auto time = votes_.majority(own, peers_.size()))
        return agreement{.own = own, .agreed = *time, .is_provisional = false};
    std::optional<clock_offset> earlier;
    if (known_.has_value()) earlier = known_->agreed;
    std::optional<clock_offset> time = votes_.break_tie(own, earlier);
    if (!time.has_value() && is_only_owner_) time = votes_.break_tie(own, own);
    if (!time.has_value()) return std::nullopt;
    const bool is_provisional = known_.has_value() ? known_->is_provisional : has_one_owner_;
    return agreement{.own = own, .agreed = *time, .is_provisional = is_provisional};
}

inline auto cluster_clock::stamp(steady_time now, timestamp floor) -> std::optional<timestamp> {
    const milliseconds time = read(now).time;
    if (time < milliseconds(0) || time >= last_time - max_clock_skew) return std::nullopt;
    // A wrong reading must not outlive its correction, so this clock goes back where a hybrid logical clock would not.
    if (is_far_ahead(last_, time)) last_ = {};
    // A floor in the future concerns one key, and must not move the timestamps of the others.
    timestamp& last = is_far_ahead(floor, time) ? last_ahead_ : last_;
    const std::uint64_t next = std::max(last, floor).word() + 1;
    if (next == 0) return std::nullopt;
    last = std::max(timestamp::from_word(next), timestamp_of(time));
    if (last <= previous_) ++setbacks_;
    previous_ = last;
    return last;
}

inline bool cluster_clock::observe_at(timestamp seen, milliseconds time) noexcept {
    if (is_far_ahead(seen, time)) return false;
    last_ = std::max(last_, seen);
    return true;
}

inline auto cluster_clock::before(milliseconds age, steady_time now) -> timestamp {
    if (has_time() && !known_.has_value()) {
        const clock_offset own = read(now).time - since_epoch(now);
        if (!clocks_agree(own, latest_)) {
            latest_ = own;
            latest_since_ = now;
        }
        if (!believed_.has_value() || since_epoch(now) - since_epoch(latest_since_) >= age)
            believed_ = own;
    }
    return believed_before(age, now);
}

inline auto cluster_clock::believed_before(milliseconds age, steady_time now) -> timestamp {
    if (!has_time()) return {};
    const milliseconds time = read(now).time;
    if (known_.has_value() || !believed_.has_value()) return timestamp_of(time - age);
    return timestamp_of(std::min(time, since_epoch(now) + *believed_ + max_clock_skew) - age);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
