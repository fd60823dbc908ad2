// SPDX-License-Identifier: BSL-1.0
#pragma once

// The archetype of a protocol: the least that shows every part of the shape in core/protocol.hpp. Start
// your own from it.
//
// `courier` carries notes between two nodes, in order and never twice, over a network that loses, repeats and
// reorders, through crashes of both. A note that is durable at its sender is lost only if the receiver crashes
// after it wrote that the note was delivered and before it delivered it. Both ends are the same class:
//
//   sender                                        receiver
//   send("a"): asks to write note 1 "a"
//   -- note 1 "a", after its write -->            asks to write "delivered 1"
//                                                 hands "a" to the application, after this write
//   <-- delivered 1, after this write --
//   no answer within `interval`: sends note 1 again; the receiver has delivered it, and only answers
//
// The rules that it shows, each marked below by its number:
//   1. Nothing but arguments: no clock, no socket, no file, no randomness behind the caller's back.
//   2. Whatever is to be done is appended to `out`; `out` is never read, and never cleared.
//   3. Everything that may be wrong with a message is checked before anything changes.
//   4. What depends on stable storage names in `after` what it waits for. The host does the waiting.
//   5. Time never steps back; a tick before the deadline does nothing.
//   6. Every queue is bounded, also that of the host while the disk is slow.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::test {

/// Why a courier refuses.
enum class courier_errc : std::uint8_t {
    unknown_sender,  ///< the message is not from its peer
    gap,         ///< a note that is not the next one: the sender will repeat the missing one first
    never_sent,  ///< an answer to a note that was not sent
    full,        ///< too many notes wait already
};

[[nodiscard]] constexpr const char* describe(courier_errc code) noexcept {
    switch (code) {
        case courier_errc::unknown_sender: return "message from an unknown sender";
        case courier_errc::gap: return "note is not the next one";
        case courier_errc::never_sent: return "answer to a note that was never sent";
        case courier_errc::full: return "too many notes wait already";
    }
    return "unknown courier error";
}

/// What an operator asks a courier.
struct courier_status {
    std::uint64_t waiting = 0;    ///< notes that the peer has not confirmed
    std::uint64_t delivered = 0;  ///< notes that came from the peer
    std::uint64_t unwritten = 0;  ///< records that are not known to be durable
    std::uint64_t refused = 0;    ///< messages that were refused since the start

    void append_to(std::string& out) const {
        append_field(out, "waiting", waiting);
        append_field(out, "delivered", delivered);
        append_field(out, "unwritten", unwritten);
        append_field(out, "refused", refused);
    }

    friend bool operator==(const courier_status&, const courier_status&) = default;
};

class courier {
public:
    // --- the types that the shape asks for ---

    /// Whatever names a node. Here, and in most tests, a number.
    using address = int;

    /// A note; or, without a text, "all notes up to this number were delivered".
    struct message {
        std::uint64_t number;
        std::optional<std::string> text;

        friend bool operator==(const message&, const message&) = default;
    };

    /// A note reaches the application.
    struct event {
        std::uint64_t number;
        std::string text;

        friend bool operator==(const event&, const event&) = default;
    };

    /// What a node must know after a crash is what it tells its peer: the notes that it sends, and what it delivered.
    using record = message;

    /// All of that at one moment.
    struct snapshot {
        std::uint64_t delivered;
        std::uint64_t last_number;
        std::vector<message> waiting;

        friend bool operator==(const snapshot&, const snapshot&) = default;
    };

    using error = courier_errc;
    using output = protocol_output<address, message, event, record, snapshot>;

    static constexpr std::size_t most_waiting = 4;
    static constexpr persist_token records_per_snapshot = 16;

    /// Requires: interval > 0.
    courier(address peer, std::chrono::nanoseconds interval) : peer_(peer), interval_(interval) {
        COTERIE_ASSERT(interval > std::chrono::nanoseconds::zero());
    }

    // --- what the application asks for ---

    /// Sends a note to the peer. A crash can lose it until it is durable. Errors: full.
    coterie::expected<void, error> send(const std::string& text, steady_time now, output& out) {
        if (waiting_.size() >= most_waiting) return coterie::unexpected(error::full);  // 6.
        observe(now);
        const message note{++last_number_, text};
        waiting_.push_back({.to = peer_, .message = note, .after = write(note, out)});  // 4.
        if (waiting_.size() == 1) transmit(now, out);
        shorten_log(out);
        return {};
    }

    // --- the shape ---

    /// Sends again what may not have arrived before a crash.
    void start(steady_time now, output& out) {
        observe(now);
        if (!waiting_.empty()) transmit(now, out);
    }

    /// Errors: unknown_sender, gap, never_sent.
    coterie::expected<void, error> receive(address from, const message& m, steady_time now,
                                           output& out) {
        if (const auto sound = check(from, m); !sound.has_value()) {  // 3.
            ++refused_;
            return sound;
        }
        observe(now);
        if (m.text.has_value()) {
            receive_note(m, out);
        } else {
            receive_answer(m.number, now, out);
        }
        return {};
    }

    /// Repeats the note that waits for its answer, if it is time.
    void tick(steady_time now, output& out) {
        observe(now);
        if (!repeat_at_.has_value() || now < *repeat_at_) return;  // 5.
        if (waiting_.front().after <= durable_) {
            transmit(now, out);
        } else {
            repeat_at_ = now + interval_;  // 6. The first one waits for the disk still.
        }
    }

    /// When to tick next, or nothing where only a message can bring something to do.
    [[nodiscard]] std::optional<steady_time> next_deadline() const { return repeat_at_; }

    [[nodiscard]] courier_status status() const {
        return {.waiting = waiting_.size(),
                .delivered = delivered_,
                .unwritten = last_token_ - durable_,
                .refused = refused_};
    }

    // --- what a protocol with stable storage has besides ---

    /// Begins where a snapshot was taken.
    void restore(persist_token token, const snapshot& s) {
        delivered_ = s.delivered;
        last_number_ = s.last_number;
        for (const message& note : s.waiting) waiting_.push_back({.to = peer_, .message = note});
        last_token_ = durable_ = covered_ = token;
    }

    /// Does again what a record says. Tokens go on from here.
    void replay(persist_token token, const record& r) {
        COTERIE_ASSERT(token == last_token_ + 1);
        if (r.text.has_value()) {
            last_number_ = r.number;
            waiting_.push_back({.to = peer_, .message = r});
        } else {
            delivered_ = r.number;
        }
        last_token_ = durable_ = token;
    }

    /// The messages and events that waited for this have left. So there is room for more.
    void persisted(persist_token token, steady_time now, output&) {
        observe(now);
        COTERIE_ASSERT(durable_ <= token && token <= last_token_);
        durable_ = token;
    }

private:
    void observe(steady_time now) {
        COTERIE_ASSERT(now >= now_);  // 5.
        now_ = now;
    }

    [[nodiscard]] coterie::expected<void, error> check(address from, const message& m) const {
        if (from != peer_) return coterie::unexpected(error::unknown_sender);
        if (m.text.has_value() && m.number > delivered_ + 1) return coterie::unexpected(error::gap);
        if (!m.text.has_value() && m.number > last_number_)
            return coterie::unexpected(error::never_sent);
        return {};
    }

    void transmit(steady_time now, output& out) {
        out.messages.push_back(waiting_.front());  // 2.
        repeat_at_ = now + interval_;
    }

    void receive_note(const message& m, output& out) {
        // 6. An answer waits for the disk already. The sender repeats what needs another one.
        if (delivered_in_ > durable_) return;
        if (m.number > delivered_) {
            delivered_ = m.number;
            delivered_in_ = write({delivered_, std::nullopt}, out);
            out.events.push_back({.event = {m.number, *m.text}, .after = delivered_in_});  // 4.
        }
        // Also for a note of long ago: its answer was lost.
        out.messages.push_back(
            {.to = peer_, .message = {delivered_, std::nullopt}, .after = delivered_in_});
        shorten_log(out);
    }

    void receive_answer(std::uint64_t delivered, steady_time now, output& out) {
        if (waiting_.empty() || delivered < waiting_.front().message.number) return;  // an old one
        while (!waiting_.empty() && waiting_.front().message.number <= delivered)
            waiting_.pop_front();
        repeat_at_.reset();
        if (!waiting_.empty()) transmit(now, out);
    }

    persist_token write(record r, output& out) {
        out.records.push_back({.token = ++last_token_, .record = std::move(r)});
        return last_token_;
    }

    /// Now and then one snapshot takes the place of all records so far.
    void shorten_log(output& out) {
        if (last_token_ - covered_ < records_per_snapshot) return;
        snapshot s{.delivered = delivered_, .last_number = last_number_, .waiting = {}};
        for (const auto& note : waiting_) s.waiting.push_back(note.message);
        out.snapshot = {.covers = last_token_, .snapshot = std::move(s)};
        covered_ = last_token_;
    }

    address peer_;
    std::chrono::nanoseconds interval_;

    // As a sender: the notes that were not confirmed, as they are sent.
    std::deque<outgoing<address, message>> waiting_;
    std::uint64_t last_number_ = 0;
    std::optional<steady_time> repeat_at_;

    // As a receiver.
    std::uint64_t delivered_ = 0;
    persist_token delivered_in_ = 0;  // the record that says so; 0: one from before the start

    // Stable storage.
    persist_token last_token_ = 0;
    persist_token durable_ = 0;
    persist_token covered_ = 0;  // by the last snapshot

    std::uint64_t refused_ = 0;
    steady_time now_ = steady_time::min();
};

static_assert(protocol<courier>);
static_assert(persistent_protocol<courier>);

}  // namespace coterie::test
