// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between nodes of `leader_follower` (replication/leader_follower.hpp), and their records on disk.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/epoch_log.hpp>

namespace coterie::inline v0::replication {

/// The purpose of a message between a leader and a follower.
enum class shipping_kind : std::uint8_t {
    append,         ///< entries; without any, a heartbeat
    taken,          ///< the follower has on disk what the leader has, up to `index`
    refused,        ///< it has not the entry before these; or its epoch is a later one
    state,          ///< a part of the application's state after `entries.base()`
    state_answer,   ///< which part comes next
    other_cluster,  ///< the receiver of an append or a state belongs to another cluster
};

[[nodiscard]] constexpr const char* describe(shipping_kind kind) noexcept {
    switch (kind) {
        case shipping_kind::append: return "append";
        case shipping_kind::taken: return "taken";
        case shipping_kind::refused: return "refused";
        case shipping_kind::state: return "state";
        case shipping_kind::state_answer: return "state answer";
        case shipping_kind::other_cluster: return "other cluster";
    }
    return "unknown message";
}

/// A message between a leader and a follower. Its kind decides which fields it has. The others are 0 or empty and are
/// not sent.
struct shipping_message {
    shipping_kind kind{};
    std::uint64_t cluster = 0;
    std::uint64_t epoch = 0;  ///< the sender's
    /// Append: what can be applied. Taken: what the follower has. Refused: the last entry that could be equal.
    std::uint64_t index = 0;
    std::uint64_t log_epoch = 0;  ///< refused: the epoch of that entry
    std::uint64_t asked = 0;      ///< refused: the entry that was not there
    /// Refused: the first entry after which the follower's log can change.
    std::uint64_t least = 0;
    bool wants_state = false;  ///< taken: the follower's state is not that of its log
    std::uint64_t number = 0;  ///< of a state: its parts have the same
    std::uint64_t offset = 0;  ///< where a part begins, or the next one
    std::uint64_t size = 0;    ///< of the whole state
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    /// Append: the entries, and the epoch of the one before. State: where epochs began.
    epoch_log entries{};
    std::vector<std::byte> part{};  ///< of a state
    /// The tag of the leader's epoch, which a response repeats. If it is 0, the next two fields are not sent.
    std::uint64_t tag = 0;
    std::uint64_t sequence = 0;  ///< counts the leader's messages; a response repeats it
    epoch_start origin{};        ///< append and state: `origin()` of the leader's log
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const shipping_message&, const shipping_message&) = default;

    /// Appends "append 3 after 17 in epoch 2".
    void append_to(std::string& out) const {
        out += describe(kind);
        if (kind == shipping_kind::append)
            out += ' ' + std::to_string(entries.last() - entries.base()) + " after " +
                   std::to_string(entries.base());
        if (kind == shipping_kind::taken) out += ' ' + std::to_string(index);
        out += " in epoch " + std::to_string(epoch);
    }
};

/// The record that a node writes to disk before it answers. Its entries replace those after `entries.base()`.
struct shipping_record {
    std::uint64_t epoch = 0;
    epoch_log entries;

    friend bool operator==(const shipping_record&, const shipping_record&) = default;
};

/// The application's state after an entry, and the log around this entry.
struct shipping_snapshot {
    std::uint64_t epoch = 0;
    std::uint64_t index = 0;  ///< the last entry that the state holds
    epoch_log log;
    std::vector<std::byte> state;

    friend bool operator==(const shipping_snapshot&, const shipping_snapshot&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Version 2 of a record or snapshot has tags. One without tags stays readable for ec43dc4.
template <class T, epoch_log T::* Log>
struct tagged_versions {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static std::uint8_t version_of(const T& x) noexcept {
        return (x.*Log).origin().tag == 0 ? oldest : newest;
    }
    static void encode(writer& w, const T& x, std::uint8_t /*version*/) { codec<T>::encode(w, x); }
    static std::expected<T, decode_error> decode(reader& r, std::uint8_t /*version*/) {
        return codec<T>::decode(r);
    }
};

}  // namespace detail

}  // namespace coterie::inline v0::replication

/// A kind, then the fields that this kind has. The top bit of the kind announces a tag.
template <>
struct coterie::codec<coterie::replication::shipping_message> {
    using message = coterie::replication::shipping_message;
    using kind = coterie::replication::shipping_kind;
    using log = coterie::replication::epoch_log;

    static void encode(writer& w, const message& m) {
        w.fixed(
            static_cast<std::uint8_t>(static_cast<unsigned>(m.kind) | (m.tag != 0 ? tagged : 0)));
        if (m.tag != 0) w.fixed(m.tag);
        if (m.tag != 0 && has_entries(m)) w.fixed(m.origin.tag);
        for_each_number(m, [&w](std::uint64_t number) { w.varint(number); });
        if (m.kind == kind::taken) w.boolean(m.wants_state);
        if (has_entries(m)) codec<log>::encode(w, m.entries);
        if (m.kind == kind::state) w.bytes(m.part);
    }
    static std::expected<message, decode_error> decode(reader& r) {
        message m;
        const unsigned what = r.fixed<std::uint8_t>();
        const bool has_tag = what >= tagged;
        m.kind = static_cast<kind>(what & ~tagged);
        if (has_tag) m.tag = r.fixed<std::uint64_t>();
        if (m.kind > (has_tag ? kind::other_cluster : kind::state_answer) ||
            (has_tag && m.tag == 0))
            return r.fail(decode_errc::invalid_value);
        if (has_tag && has_entries(m)) m.origin.tag = r.fixed<std::uint64_t>();
        for_each_number(m, [&r](std::uint64_t& number) { number = r.varint(); });
        if (m.kind == kind::taken) m.wants_state = r.boolean();
        if (has_entries(m)) m.entries = r.value<log>();
        if (m.kind == kind::state) {
            const auto part = r.bytes();
            if (r.count_memory(part.size(), 1)) m.part.assign(part.begin(), part.end());
        }
        return r.result(std::move(m));
    }

private:
    static constexpr unsigned tagged = 0x80;

    static bool has_entries(const message& m) noexcept {
        return m.kind == kind::append || m.kind == kind::state;
    }
    template <class Message, class Use>
    static void for_each_number(Message& m, Use&& use) {
        if (m.tag != 0) use(m.sequence);
        if (m.tag != 0 && has_entries(m)) {
            use(m.origin.index);
            use(m.origin.epoch);
        }
        use(m.cluster);
        use(m.epoch);
        switch (m.kind) {
            case kind::append:
            case kind::taken: use(m.index); break;
            case kind::refused:
                use(m.index);
                use(m.log_epoch);
                use(m.asked);
                use(m.least);
                break;
            case kind::state:
                use(m.number);
                use(m.offset);
                use(m.size);
                break;
            case kind::state_answer:
                use(m.number);
                use(m.offset);
                break;
            case kind::other_cluster: break;
        }
    }
};

/// Version 1 has no tags.
template <>
struct coterie::versioned_codec<coterie::replication::shipping_message> {
    using message = coterie::replication::shipping_message;

    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static void encode(writer& w, const message& m, std::uint8_t version) {
        if (version == newest) return codec<message>::encode(w, m);
        message untagged = m;
        untagged.tag = 0;
        untagged.entries.clear_tags();
        codec<message>::encode(w, untagged);
    }
    static std::expected<message, decode_error> decode(reader& r, std::uint8_t /*version*/) {
        return codec<message>::decode(r);
    }
};

template <>
struct coterie::codec<coterie::replication::shipping_record> {
    using record = coterie::replication::shipping_record;

    static void encode(writer& w, const record& x) {
        w.varint(x.epoch);
        codec<coterie::replication::epoch_log>::encode(w, x.entries);
    }
    static std::expected<record, decode_error> decode(reader& r) {
        record x;
        x.epoch = r.varint();
        x.entries = r.value<coterie::replication::epoch_log>();
        return r.result(std::move(x));
    }
};

template <>
struct coterie::codec<coterie::replication::shipping_snapshot> {
    using snapshot = coterie::replication::shipping_snapshot;

    static void encode(writer& w, const snapshot& x) {
        w.varint(x.epoch);
        w.varint(x.index);
        codec<coterie::replication::epoch_log>::encode(w, x.log);
        w.bytes(x.state);
    }
    static std::expected<snapshot, decode_error> decode(reader& r) {
        snapshot x;
        x.epoch = r.varint();
        x.index = r.varint();
        x.log = r.value<coterie::replication::epoch_log>();
        if (x.index < x.log.base() || x.index > x.log.last())
            (void)r.fail(decode_errc::invalid_value);
        const auto state = r.bytes();
        if (r.count_memory(state.size(), 1)) x.state.assign(state.begin(), state.end());
        return r.result(std::move(x));
    }
};

template <>
struct coterie::versioned_codec<coterie::replication::shipping_record>
    : replication::detail::tagged_versions<replication::shipping_record,
                                           &replication::shipping_record::entries> {};

template <>
struct coterie::versioned_codec<coterie::replication::shipping_snapshot>
    : replication::detail::tagged_versions<replication::shipping_snapshot,
                                           &replication::shipping_snapshot::log> {};
