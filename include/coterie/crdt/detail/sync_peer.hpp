// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a `delta_exchange` knows of one peer: the deltas that each side has sent, and those that have arrived.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/detail/part_transfer.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <class State, class Address>
struct sync_peer {
    using state_type = State;
    /// For a managed peer, the owner of the exchange relays the deltas of others, and calls `send_state` after an `offer`.
    static constexpr bool is_managed = false;

    /// A delta that has overtaken one before it.
    struct early_delta {
        std::uint64_t since;
        std::uint64_t up_to;
        State delta;
    };

    Address at{};
    // Of our deltas:
    std::uint64_t acknowledged = 0;  // has all before this number, or they came from it
    std::uint64_t confirmed = 0;     // has said that it has all before this number
    std::uint64_t offered = 0;       // all before this number were sent to it, or came from it
    std::uint64_t sent = 0;          // the number up to which the last message went
    std::uint64_t state_from = 1;    // lacks the whole state until it has confirmed this number
    std::uint64_t lost = 0;          // something before this number was sent and is not there
    std::uint64_t repeated = 0;      // the number of the last repetition
    std::uint64_t unanswered = 0;    // rounds of probes since its last response
    steady_time repeat_at = steady_time::min();  // nothing is repeated before
    steady_time ask_at = steady_time::min();     // without an answer until then it is asked
    std::uint64_t offer = 0;  // if not 0, a state is due, which will go at least up to this number
    std::size_t backoff = 1;  // the intervals after the next repetition
    std::size_t last_size = 0;  // the bytes of the last delta or state
    // Of its deltas:
    std::uint64_t received = 0;  // we have all before this number
    std::vector<early_delta> early{};
    std::optional<std::uint64_t> session = std::nullopt;
    // Of large deltas. While one is in flight, nothing else is sent, so it goes up to `sent`.
    std::optional<outgoing_parts> outgoing = std::nullopt;
    incoming_parts incoming{};
    bool reads_parts = false;  // an earlier release does not

    [[nodiscard]] bool lacks_state() const noexcept { return confirmed < state_from; }
    [[nodiscard]] bool is_state_sent() const noexcept { return sent >= state_from; }
    [[nodiscard]] bool is_answer_due() const noexcept { return confirmed < sent; }
    /// A slow link or disk delays responses by less than this, so it costs no whole state.
    [[nodiscard]] bool is_silent() const noexcept { return unanswered >= 30; }
    /// It responds, and yet three repetitions in a row have had no effect.
    [[nodiscard]] bool is_refusing() const noexcept { return backoff > 8 && !is_silent(); }
    void end_backoff(steady_time repeat_by) noexcept {
        backoff = 1;
        if (repeat_by < repeat_at) repeat_at = repeat_by;
    }
    [[nodiscard]] bool has_lost() const noexcept { return confirmed < lost; }
    [[nodiscard]] bool must_repeat(steady_time now) const noexcept {
        return has_lost() && now >= repeat_at;
    }
    [[nodiscard]] bool is_behind(std::uint64_t next) const noexcept {
        return acknowledged < next || !is_state_sent() || is_answer_due();
    }
    /// Until a repetition is confirmed, what is sent keeps its order.
    [[nodiscard]] channel via() const noexcept {
        return confirmed < repeated ? channel::stream : channel::datagram;
    }
    /// Answers to what was sent until now do not say that it has the state. If one is on its way, the next goes
    /// after the answer to that: one a round trip, however many messages of earlier lives still arrive.
    void lose_state() noexcept {
        if (!is_state_sent()) return;
        const bool is_on_its_way = lacks_state();
        state_from = sent + 1;
        if (!is_on_its_way) lost = state_from;
    }
    /// Keeps a delta until the gap before it is closed, unless `most` are kept already.
    void keep_early(const anti_entropy_message<State>& m, std::size_t most) {
        // A question has nothing to keep.
        if (m.up_to <= m.since || early.size() == most) return;
        auto place = early.end();
        while (place != early.begin() && (place - 1)->since > m.since) --place;
        if (place != early.begin() && (place - 1)->up_to >= m.up_to) return;
        early.insert(place, {m.since, m.up_to, *m.delta});
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
