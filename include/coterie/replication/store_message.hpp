// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between `coordinator` and `replica`.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/reconcile_message.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The answers that a write asks for.
struct wanted_answers {
    bool applied = false;  ///< asks for an answer when others can read the value
    bool durable = false;  ///< asks for an answer when the value is on the disk

    friend bool operator==(const wanted_answers&, const wanted_answers&) = default;
};

/// Why a replica refuses a request.
enum class refusal : std::uint8_t {
    /// The replica has too much to do, holds too many hints, or has no space. Nothing has changed. To do: send
    /// fewer requests, or add disk space.
    overloaded,
    /// The disk of the replica is broken. A write may have happened. To do: replace the disk.
    store_failed,
    /// The replica and the coordinator know different rings. To do: tell all nodes of each change of the ring, soon
    /// after each other.
    wrong_ring,
    /// The value's timestamp is too far ahead, because some clock is wrong. To do: correct the clocks of the machines.
    clock_ahead,
    /// The replica has not copied all its keys yet, and may know too little. To do: wait until `complete` is `ranges`
    /// in its status.
    incomplete,
    /// The update cannot be made. To do: do not repeat it.
    not_possible,
};

[[nodiscard]] constexpr const char* describe(refusal r) noexcept {
    switch (r) {
        case refusal::overloaded: return "overloaded";
        case refusal::store_failed: return "the store failed";
        case refusal::wrong_ring: return "ring mismatch";
        case refusal::clock_ahead: return "the value's timestamp is too far ahead";
        case refusal::incomplete: return "the replica is still bootstrapping";
        case refusal::not_possible: return "the update cannot be made";
    }
    return "unknown refusal";
}

/// Asks for the value of a key, or for its fingerprint alone.
template <class Key>
struct read_request {
    Key key{};
    bool only_fingerprint = false;
    bool wants_age = false;  ///< see state_answer

    friend bool operator==(const read_request&, const read_request&) = default;
};

/// Asks a replica to merge a value into that of a key.
template <class Key, class Value>
struct write_request {
    Key key{};
    Value value{};
    wanted_answers answers{};
    /// The node that should have the value, if the receiver stands in for it. The receiver passes the value on.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::string hinted_for{};

    friend bool operator==(const write_request&, const write_request&) = default;
};

/// Asks a replica to apply an update. The answer is a state_answer with the value that the others merge.
template <class Key, class Value>
struct update_request {
    Key key{};
    typename Value::update update{};

    friend bool operator==(const update_request&, const update_request&) = default;
};

/// Asks another replica for all keys of some tokens, which the sender lacks.
struct fetch_request {
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<std::uint64_t> tokens{};

    friend bool operator==(const fetch_request&, const fetch_request&) = default;
};

/// A part of the comparison of a range (replication/range_reconciler.hpp).
struct range_comparison {
    reconcile_message part{};
    /// For an answer: whether the sender has all keys that it should have there. For a question: whether it has them,
    /// or gets the range by a change of the ring.
    bool is_complete = false;

    friend bool operator==(const range_comparison&, const range_comparison&) = default;
};

/// The value of a key, or the change that an update has made.
template <class Value>
struct state_answer {
    Value value{};
    /// The age of the value, if it was asked for and is known. All writes that were acknowledged this many nanoseconds
    /// ago, or earlier, are in it.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::optional<std::uint64_t> age{};
    bool is_durable = false;  ///< the value is on the disk of the replica

    friend bool operator==(const state_answer&, const state_answer&) = default;
};

/// The fingerprint of a key's value, as an answer.
struct fingerprint_answer {
    std::uint64_t fingerprint = 0;
    bool is_durable = false;  ///< as of state_answer

    friend bool operator==(const fingerprint_answer&, const fingerprint_answer&) = default;
};

/// Tells that a write is done.
struct write_answer {
    bool is_durable = false;

    friend bool operator==(const write_answer&, const write_answer&) = default;
};

/// The bit that marks the request number of a clock probe, and of its response.
///
/// A probe is a fetch_request for the token 0.
inline constexpr std::uint64_t clock_probe_bit = std::uint64_t{1} << 62;

/// The response to a clock probe. Times are milliseconds since 1970.
struct clock_answer {
    std::uint64_t wall = 0;  ///< the reading of the sender's wall clock
    /// The time that the sender uses, if it has agreed on one with its peers.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::optional<std::uint64_t> agreed{};

    friend bool operator==(const clock_answer&, const clock_answer&) = default;
};

/// The keys of the first `done` tokens of a fetch_request. The others did not fit.
template <class Key, class Value>
struct fetch_answer {
    std::uint64_t done = 0;
    std::vector<std::pair<Key, Value>> entries{};

    friend bool operator==(const fetch_answer&, const fetch_answer&) = default;
};

/// Tells that a replica refuses a request, and why.
struct refusal_answer {
    refusal why = refusal::overloaded;

    friend bool operator==(const refusal_answer&, const refusal_answer&) = default;
};

/// A part of a message that is above the limit of the host, or the request for one.
struct message_part {
    std::uint64_t transfer = 0;  ///< the sender's number of the whole message
    std::uint64_t size = 0;      ///< bytes of the whole message; 0 in a request
    std::uint64_t offset = 0;    ///< where the part begins, in bytes
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns
    std::vector<std::byte> bytes{};  ///< empty in a request

    friend bool operator==(const message_part&, const message_part&) = default;
};

/// A request between nodes of a replicated map, or its answer.
template <class Key, replicated_value Value>
struct store_message {
    /// The sender's number of the request. An answer repeats it.
    std::uint64_t request = 0;
    /// The ring by which the request was sent.
    std::uint64_t ring = 0;
    std::variant<read_request<Key>, write_request<Key, Value>, update_request<Key, Value>,
                 fetch_request, range_comparison, state_answer<Value>, fingerprint_answer,
                 write_answer, refusal_answer, fetch_answer<Key, Value>, message_part, clock_answer>
        what{};

    /// The bit that marks the numbers of requests between replicas.
    static constexpr std::uint64_t replica_request = std::uint64_t{1} << 63;

    /// Returns whether the message is for a replica, and not the answer to a coordinator.
    [[nodiscard]] bool is_for_replica() const noexcept {
        const auto* const part = std::get_if<message_part>(&what);
        return (request & replica_request) != 0 || what.index() <= 4 ||
               (part != nullptr && part->bytes.empty());
    }

    /// Returns whether the message is a clock probe, or the response to one.
    [[nodiscard]] bool is_about_clocks() const noexcept {
        const auto* const fetch = std::get_if<fetch_request>(&what);
        if (fetch == nullptr) return told_time() != nullptr;
        return (request & clock_probe_bit) != 0 && fetch->tokens.size() == 1 &&
               fetch->tokens.front() == 0;
    }

    /// Returns the time in the response to a clock probe, or null.
    [[nodiscard]] const clock_answer* told_time() const noexcept {
        return std::get_if<clock_answer>(&what);
    }

    /// Appends what it is, for traces.
    void append_to(std::string& out) const {
        constexpr const char* names[] = {"read",    "write",   "update",      "fetch",
                                         "compare", "state",   "fingerprint", "done",
                                         "refused", "fetched", "part",        "clock"};
        out += names[what.index()];
    }

    friend bool operator==(const store_message&, const store_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// The numbers, the kind in one byte, and the fields of that kind.
template <coterie::encodable_with_default Key, coterie::replication::replicated_value Value>
struct coterie::codec<coterie::replication::store_message<Key, Value>> {
    using message = replication::store_message<Key, Value>;

    static void encode(writer& w, const message& m) {
        using namespace replication;
        w.varint(m.request);
        w.varint(m.ring);
        w.fixed(static_cast<std::uint8_t>(m.what.index()));
        if (const auto* r = std::get_if<read_request<Key>>(&m.what)) {
            encode_to(w, r->key);
            w.boolean(r->only_fingerprint);
            w.boolean(r->wants_age);
        } else if (const auto* wr = std::get_if<write_request<Key, Value>>(&m.what)) {
            encode_to(w, wr->key);
            encode_to(w, wr->value);
            w.fixed(static_cast<std::uint8_t>((wr->answers.applied ? 1 : 0) |
                                              (wr->answers.durable ? 2 : 0)));
            w.string(wr->hinted_for);
        } else if (const auto* u = std::get_if<update_request<Key, Value>>(&m.what)) {
            encode_to(w, u->key);
            encode_to(w, u->update);
        } else if (const auto* fr = std::get_if<fetch_request>(&m.what)) {
            encode_to(w, fr->tokens);
        } else if (const auto* c = std::get_if<range_comparison>(&m.what)) {
            encode_to(w, c->part);
            w.boolean(c->is_complete);
        } else if (const auto* fa = std::get_if<fetch_answer<Key, Value>>(&m.what)) {
            w.varint(fa->done);
            encode_to(w, fa->entries);
        } else if (const auto* s = std::get_if<state_answer<Value>>(&m.what)) {
            encode_to(w, s->value);
            encode_to(w, s->age);
            w.boolean(s->is_durable);
        } else if (const auto* f = std::get_if<fingerprint_answer>(&m.what)) {
            w.fixed(f->fingerprint);
            w.boolean(f->is_durable);
        } else if (const auto* d = std::get_if<write_answer>(&m.what)) {
            w.boolean(d->is_durable);
        } else if (const auto* no = std::get_if<refusal_answer>(&m.what)) {
            w.fixed(static_cast<std::uint8_t>(no->why));
        } else if (const auto* p = std::get_if<message_part>(&m.what)) {
            w.varint(p->transfer);
            w.varint(p->size);
            w.varint(p->offset);
            w.bytes(p->bytes);
        } else if (const clock_answer* const time = m.told_time()) {
            w.varint(time->wall);
            encode_to(w, time->agreed);
        }
    }

    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        using namespace replication;
        message m;
        m.request = r.varint();
        m.ring = r.varint();
        switch (r.fixed<std::uint8_t>()) {
            case 0: m.what = read_request<Key>{r.value<Key>(), r.boolean(), r.boolean()}; break;
            case 1: {
                auto& wr = m.what.template emplace<write_request<Key, Value>>();
                wr.key = r.value<Key>();
                wr.value = r.value<Value>();
                const auto answers = r.fixed<std::uint8_t>();
                if (answers > 3) r.fail(decode_errc::invalid_value);
                wr.answers = {(answers & 1) != 0, (answers & 2) != 0};
                wr.hinted_for = r.string();
                break;
            }
            case 2: {
                auto& u = m.what.template emplace<update_request<Key, Value>>();
                u.key = r.value<Key>();
                u.update = r.value<typename Value::update>();
                break;
            }
            case 3: m.what = fetch_request{r.value<std::vector<std::uint64_t>>()}; break;
            case 4: m.what = range_comparison{r.value<reconcile_message>(), r.boolean()}; break;
            case 5:
                m.what = state_answer<Value>{r.value<Value>(),
                                             r.value<std::optional<std::uint64_t>>(), r.boolean()};
                break;
            case 6: m.what = fingerprint_answer{r.fixed<std::uint64_t>(), r.boolean()}; break;
            case 7: m.what = write_answer{r.boolean()}; break;
            case 8: {
                const auto why = r.fixed<std::uint8_t>();
                if (why > static_cast<std::uint8_t>(refusal::not_possible))
                    r.fail(decode_errc::invalid_value);
                m.what = refusal_answer{static_cast<refusal>(why)};
                break;
            }
            case 9: {
                auto& fa = m.what.template emplace<fetch_answer<Key, Value>>();
                fa.done = r.varint();
                fa.entries = r.value<std::vector<std::pair<Key, Value>>>();
                break;
            }
            case 10: {
                auto& p = m.what.template emplace<message_part>();
                p.transfer = r.varint();
                p.size = r.varint();
                p.offset = r.varint();
                const auto bytes = r.bytes();
                if (r.count_memory(bytes.size(), 1)) p.bytes.assign(bytes.begin(), bytes.end());
                break;
            }
            case 11:
                m.what = clock_answer{r.varint(), r.value<std::optional<std::uint64_t>>()};
                break;
            default: r.fail(decode_errc::invalid_value);
        }
        return r.result(std::move(m));
    }
};

/// Version 2 adds `message_part`, and version 3 `clock_answer`. Every other message is sent in version 1, which all
/// releases read.
template <coterie::encodable_with_default Key, coterie::replication::replicated_value Value>
struct coterie::versioned_codec<coterie::replication::store_message<Key, Value>> {
    using message = replication::store_message<Key, Value>;

    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 3;

    static std::uint8_t version_of(const message& m) noexcept {
        if (m.told_time() != nullptr) return 3;
        return std::holds_alternative<replication::message_part>(m.what) ? 2 : 1;
    }
    static void encode(writer& w, const message& m, std::uint8_t /*version*/) {
        codec<message>::encode(w, m);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r,
                                                                std::uint8_t /*version*/) {
        return codec<message>::decode(r);
    }
};
