// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between nodes of `leader_follower` (replication/leader_follower.hpp), and their records on disk.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/epoch_log.hpp>
#include <coterie/replication/leader_follower_members.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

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
    shipping_members members{};  ///< a heartbeat with a tag; not sent if their `epoch` is 0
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
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    shipping_members members{};   ///< replace the stored members, unless they have no names
    std::uint64_t committed = 0;  ///< a new commit index, or 0

    friend bool operator==(const shipping_record&, const shipping_record&) = default;
};

/// The application's state after an entry, and the log around this entry.
struct shipping_snapshot {
    std::uint64_t epoch = 0;
    std::uint64_t index = 0;  ///< the last entry that the state holds
    epoch_log log;
    std::vector<std::byte> state;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    shipping_members members{};  ///< not stored if they have no names

    friend bool operator==(const shipping_snapshot&, const shipping_snapshot&) = default;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// In a record or snapshot, this number in place of the epoch announces members. No epoch is so high.
inline constexpr std::uint64_t members_marker = max_log_number + 1;
/// At the beginning of a record, this one announces a commit index.
inline constexpr std::uint64_t commit_marker = max_log_number + 2;

/// Encodes the beginning of a record or snapshot.
void encode_members_and_epoch(writer& w, const auto& x) {
    if (!x.members.names.empty()) {
        w.varint(members_marker);
        codec<shipping_members>::encode(w, x.members);
    }
    w.varint(x.epoch);
}

/// Decodes the beginning of a record or snapshot.
void decode_members_and_epoch(reader& r, auto& x) {
    x.epoch = r.varint();
    if (x.epoch != members_marker) return;
    x.members = r.value<shipping_members>();
    if (x.members.names.empty()) (void)r.fail(decode_errc::invalid_value);
    x.epoch = r.varint();
}

/// Version 2 of a record or snapshot has tags, and version 3 has members. One without them stays readable for the
/// releases that do not know them.
template <class T, epoch_log T::* Log>
struct tagged_versions {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 3;

    static std::uint8_t version_of(const T& x) noexcept {
        if (!x.members.names.empty()) return 3;
        return (x.*Log).origin().tag == 0 ? 1 : 2;
    }
    static void encode(writer& w, const T& x, std::uint8_t /*version*/) { codec<T>::encode(w, x); }
    [[nodiscard]] static expected<T, decode_error> decode(reader& r, std::uint8_t /*version*/) {
        return codec<T>::decode(r);
    }
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication

/// A kind, then the fields that this kind has. The top bit of the kind announces a tag, and the next bit members.
template <>
struct coterie::codec<coterie::replication::shipping_message> {
    using message = coterie::replication::shipping_message;
    using kind = coterie::replication::shipping_kind;
    using log = coterie::replication::epoch_log;
    using members = coterie::replication::shipping_members;

    static void encode(writer& w, const message& m) {
        const bool has_members = m.kind == kind::append && m.tag != 0 && m.members.epoch != 0;
        const unsigned flags = (m.tag != 0 ? tagged : 0) | (has_members ? with_members : 0);
        w.fixed(static_cast<std::uint8_t>(static_cast<unsigned>(m.kind) | flags));
        if (m.tag != 0) w.fixed(m.tag);
        if (m.tag != 0 && has_entries(m)) w.fixed(m.origin.tag);
        for_each_number(m, [&w](std::uint64_t number) { w.varint(number); });
        if (m.kind == kind::taken) w.boolean(m.wants_state);
        if (has_entries(m)) codec<log>::encode(w, m.entries);
        if (m.kind == kind::state) w.bytes(m.part);
        if (has_members) codec<members>::encode(w, m.members);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        message m;
        const unsigned what = r.fixed<std::uint8_t>();
        const bool has_tag = what >= tagged;
        const bool has_members = what == (tagged | with_members);
        m.kind = has_members ? kind::append : static_cast<kind>(what & ~tagged);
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
        if (has_members) m.members = r.value<members>();
        return r.result(std::move(m));
    }

private:
    static constexpr unsigned tagged = 0x80;
    static constexpr unsigned with_members = 0x40;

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

/// Version 1 has no tags, and version 2 has no members.
template <>
struct coterie::versioned_codec<coterie::replication::shipping_message> {
    using message = coterie::replication::shipping_message;

    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 3;

    static void encode(writer& w, const message& m, std::uint8_t version) {
        if (version == newest || (version == 2 && m.members.epoch == 0))
            return codec<message>::encode(w, m);
        message older = m;
        older.members = {};
        if (version == 1) {
            older.tag = 0;
            older.entries.clear_tags();
        }
        codec<message>::encode(w, older);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r,
                                                                std::uint8_t /*version*/) {
        return codec<message>::decode(r);
    }
};

template <>
struct coterie::codec<coterie::replication::shipping_record> {
    using record = coterie::replication::shipping_record;

    static void encode(writer& w, const record& x) {
        if (x.committed != 0) {
            w.varint(coterie::replication::detail::commit_marker);
            w.varint(x.committed);
        }
        coterie::replication::detail::encode_members_and_epoch(w, x);
        codec<coterie::replication::epoch_log>::encode(w, x.entries);
    }
    [[nodiscard]] static expected<record, decode_error> decode(reader& r) {
        record x;
        if (reader(r).varint() == coterie::replication::detail::commit_marker) {
            (void)r.varint();
            x.committed = r.varint();
            if (x.committed == 0) return r.fail(decode_errc::invalid_value);
        }
        coterie::replication::detail::decode_members_and_epoch(r, x);
        x.entries = r.value<coterie::replication::epoch_log>();
        if (x.committed > x.entries.last()) (void)r.fail(decode_errc::invalid_value);
        return r.result(std::move(x));
    }
};

template <>
struct coterie::codec<coterie::replication::shipping_snapshot> {
    using snapshot = coterie::replication::shipping_snapshot;
    /// The member that the encoding ends with. A host stores it without a copy.
    static constexpr auto trailing_bytes = &snapshot::state;

    static void encode(writer& w, const snapshot& x) {
        coterie::replication::detail::encode_members_and_epoch(w, x);
        w.varint(x.index);
        codec<coterie::replication::epoch_log>::encode(w, x.log);
        w.bytes(x.state);
    }
    [[nodiscard]] static expected<snapshot, decode_error> decode(reader& r) {
        snapshot x;
        coterie::replication::detail::decode_members_and_epoch(r, x);
        x.index = r.varint();
        x.log = r.value<coterie::replication::epoch_log>();
        if (x.index < x.log.base() || x.index > x.log.last())
            (void)r.fail(decode_errc::invalid_value);
        const auto state = r.bytes();
        if (r.count_memory(state.size(), 1)) x.state.assign(state.begin(), state.end());
        return r.result(std::move(x));
    }
};

/// Version 4 of a record has a commit index.
template <>
struct coterie::versioned_codec<coterie::replication::shipping_record>
    : replication::detail::tagged_versions<replication::shipping_record,
                                           &replication::shipping_record::entries> {
    static constexpr std::uint8_t newest = 4;

    static std::uint8_t version_of(const replication::shipping_record& x) noexcept {
        return x.committed != 0 ? newest : tagged_versions::version_of(x);
    }
};

template <>
struct coterie::versioned_codec<coterie::replication::shipping_snapshot>
    : replication::detail::tagged_versions<replication::shipping_snapshot,
                                           &replication::shipping_snapshot::log> {};
