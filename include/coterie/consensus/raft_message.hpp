// SPDX-License-Identifier: BSL-1.0
#pragma once

// The messages between the nodes of `raft` (consensus/raft.hpp), and its records on disk.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The kind of a message between Raft nodes.
enum class raft_kind : std::uint8_t {
    pre_vote,          ///< asks whether the receiver would vote for the sender
    pre_vote_answer,   ///< the answer to a pre_vote
    vote,              ///< asks for a vote
    vote_answer,       ///< the answer to a vote
    append,            ///< entries, with the index and term of the entry before them
    append_answer,     ///< the last entry that the follower shares with the leader, or a refusal
    heartbeat,         ///< the leader is alive; has the commit index
    heartbeat_answer,  ///< the answer to a heartbeat
    snapshot,          ///< a part of a state that replaces entries
    snapshot_answer,   ///< names the next part of the snapshot to send
    campaign_now,      ///< the leader hands over: start an election now
    read,              ///< a follower asks to read
    read_answer,       ///< the index that the follower must apply before it reads
    proposal,          ///< commands for the leader, as entries without an index
    notice,  ///< news of versions, priorities and members, which Raft itself does not need
};

/// Returns whether leaders and candidates send this kind of message.
[[nodiscard]] constexpr bool is_for_followers(raft_kind kind) noexcept {
    switch (kind) {
        case raft_kind::pre_vote:
        case raft_kind::vote:
        case raft_kind::append:
        case raft_kind::heartbeat:
        case raft_kind::snapshot:
        case raft_kind::campaign_now:
        case raft_kind::read_answer: return true;
        default: return false;
    }
}

[[nodiscard]] constexpr const char* describe(raft_kind kind) noexcept {
    switch (kind) {
        case raft_kind::pre_vote: return "pre-vote";
        case raft_kind::pre_vote_answer: return "pre-vote answer";
        case raft_kind::vote: return "vote";
        case raft_kind::vote_answer: return "vote answer";
        case raft_kind::append: return "append";
        case raft_kind::append_answer: return "append answer";
        case raft_kind::heartbeat: return "heartbeat";
        case raft_kind::heartbeat_answer: return "heartbeat answer";
        case raft_kind::snapshot: return "snapshot";
        case raft_kind::snapshot_answer: return "snapshot answer";
        case raft_kind::campaign_now: return "campaign now";
        case raft_kind::read: return "read";
        case raft_kind::read_answer: return "read answer";
        case raft_kind::proposal: return "proposal";
        case raft_kind::notice: return "notice";
    }
    return "unknown message";
}

/// A message between Raft nodes. Its kind decides which fields are sent; the others are 0.
template <class Command>
struct raft_message {
    raft_kind kind{};
    /// In answers: whether the vote is granted, the entries are accepted, or the read is allowed. In votes: whether the
    /// old leader hands over, so that promises to it do not count. In heartbeats and their answers: whether the sender
    /// wants to hibernate.
    bool yes = false;
    std::uint64_t cluster = 0;
    std::uint64_t disk = 0;  ///< the number of the sender's disk
    std::uint64_t term = 0;
    /// The last entry, or the entry before `entries`. In the answer to a heartbeat, the last entry that the follower
    /// knows to be the leader's.
    std::uint64_t index = 0;
    std::uint64_t log_term = 0;  ///< the term of the entry `index`
    std::uint64_t commit = 0;    ///< the commit index
    /// The number of a round of heartbeats, or of a read. In the answer to a vote, the disk of the candidate.
    std::uint64_t number = 0;
    /// The time of a follower's clock. The leader sends it back with a commit index that is at least as new.
    std::uint64_t clock = 0;
    /// The offset of a part of a snapshot; in a refused append, its `index`.
    std::uint64_t offset = 0;
    std::uint64_t size = 0;  ///< the size of the whole snapshot in bytes
    std::uint64_t sum = 0;   ///< a hash of the whole snapshot
    entry_run<Command> entries{};
    std::vector<std::byte> part{};  ///< a part of a snapshot, or a notice
    std::uint64_t cluster_id = 0;   ///< the id that the sender's cluster has drawn; 0: none yet
    /// In the answer to a heartbeat with a `cluster_id`: for how long the sender elects no other leader.
    std::chrono::nanoseconds promise{};

    friend bool operator==(const raft_message&, const raft_message&) = default;

    /// Clears all fields but cluster, cluster_id, disk and term. Keeps the memory of the entries.
    void clear() noexcept {
        index = log_term = commit = number = 0;
        clock = offset = size = sum = 0;
        promise = {};
        entries.begin_at(1);
        if (part.capacity() > 0) part = std::vector<std::byte>();
    }

    /// Appends "append 3 after 17 in term 2".
    void append_to(std::string& out) const {
        out += describe(kind);
        if (kind == raft_kind::append) {
            out.append(" ").append(std::to_string(entries.size()));
            out.append(" after ").append(std::to_string(index));
        }
        out.append(" in term ").append(std::to_string(term));
    }
};

/// What a node must have on disk before it answers. The latest term and vote count. New entries replace the old ones
/// from their first index on.
template <class Command>
struct raft_record {
    std::uint64_t disk = 0;  ///< the number of the disk; 0: as before
    std::uint64_t term = 0;
    std::string vote;  ///< the node that this one has voted for in this term
    /// The commit index at this time. Without it, a node could come back with an outdated configuration.
    std::uint64_t commit = 0;
    entry_run<Command> entries;
    std::uint64_t cluster_id = 0;  ///< the id of the cluster; 0: as before
    /// With a `cluster_id`: the longest time for which this node may have promised to elect no other leader.
    std::chrono::nanoseconds promise{};

    friend bool operator==(const raft_record&, const raft_record&) = default;
};

/// The state after an entry. It replaces all entries up to that one.
struct raft_snapshot {
    std::uint64_t disk = 0;
    std::uint64_t term = 0;  ///< the term of this node, and below it its vote
    std::string vote;
    std::uint64_t index = 0;     ///< the last entry that the state contains
    std::uint64_t log_term = 0;  ///< the term of the entry `index`
    configuration members;
    std::vector<std::byte> state;        ///< the state of the application
    std::uint64_t cluster_id = 0;        ///< the id of the cluster; 0: none yet
    std::chrono::nanoseconds promise{};  ///< as in a record

    friend bool operator==(const raft_snapshot&, const raft_snapshot&) = default;
};

namespace detail {

// Version 2 adds the cluster id, and is written only with one. It marks itself by a bit that version 1 never sets, so
// that a program which calls `codec` without a version reads both.
inline constexpr unsigned version_2_kind = 0x80;
inline constexpr std::uint64_t version_2_bit = std::uint64_t{1} << 63;

inline std::chrono::nanoseconds read_promise(reader& r) {
    const std::uint64_t count = r.varint();
    if (count > max_index) (void)r.fail(decode_errc::out_of_range);
    return std::chrono::nanoseconds(static_cast<std::int64_t>(std::min(count, max_index)));
}

inline std::uint64_t read_cluster_id(reader& r) {
    const auto id = r.fixed<std::uint64_t>();
    if (id == 0) (void)r.fail(decode_errc::invalid_value);
    return id;
}

/// Encodes the fields with which records and snapshots begin.
template <class Stored>
void encode_ballot(writer& w, const Stored& x) {
    w.fixed(x.disk);
    w.varint(x.cluster_id == 0 ? x.term : x.term | version_2_bit);
    w.string(x.vote);
    if (x.cluster_id == 0) return;
    w.fixed(x.cluster_id);
    w.varint(static_cast<std::uint64_t>(x.promise.count()));
}

template <class Stored>
void decode_ballot(reader& r, Stored& x) {
    x.disk = r.fixed<std::uint64_t>();
    const std::uint64_t term = r.varint();
    x.term = term & ~version_2_bit;
    x.vote = r.value<std::string>();
    if (term == x.term) return;
    x.cluster_id = read_cluster_id(r);
    x.promise = read_promise(r);
}

/// Returns the highest version of a state machine that these entries name.
template <class Command>
[[nodiscard]] std::uint32_t machine_version_in(const entry_run<Command>& entries) noexcept {
    std::uint32_t version = 0;
    for (const entry_mark& mark : entries.marks())
        version = std::max(version, mark.members.version);
    return version;
}

// Version 3 adds notices and the version of a configuration. Only values that have one of them are written in it.
template <class Command>
[[nodiscard]] bool needs_version_3(const raft_message<Command>& m) noexcept {
    return m.kind == raft_kind::notice || machine_version_in(m.entries) != 0;
}
template <class Command>
[[nodiscard]] bool needs_version_3(const raft_record<Command>& r) noexcept {
    return machine_version_in(r.entries) != 0;
}
[[nodiscard]] inline bool needs_version_3(const raft_snapshot& s) noexcept {
    return s.members.version != 0;
}

/// The `versioned_codec` of a message, a record or a snapshot.
template <class T>
struct raft_versions {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 3;

    static std::uint8_t version_of(const T& x) noexcept {
        if (needs_version_3(x)) return 3;
        return x.cluster_id == 0 ? 1 : 2;
    }
    static void encode(writer& w, const T& x, std::uint8_t /*version*/) { codec<T>::encode(w, x); }
    [[nodiscard]] static expected<T, decode_error> decode(reader& r, std::uint8_t /*version*/) {
        return codec<T>::decode(r);
    }
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

/// Encodes the kind, and then the fields that this kind has.
template <coterie::encodable Command>
struct coterie::codec<coterie::consensus::raft_message<Command>> {
    using message = coterie::consensus::raft_message<Command>;
    using kind = coterie::consensus::raft_kind;
    using entries_codec = codec<coterie::consensus::entry_run<Command>>;

    static void encode(writer& w, const message& m) {
        const bool has_id = m.cluster_id != 0;
        w.fixed(static_cast<std::uint8_t>(static_cast<unsigned>(m.kind) << 1 | (m.yes ? 1U : 0U) |
                                          (has_id ? consensus::detail::version_2_kind : 0U)));
        if (has_id) w.fixed(m.cluster_id);
        w.fixed(m.cluster);
        w.fixed(m.disk);
        w.varint(m.term);
        for_each_number(m, [&w](std::uint64_t number) { w.varint(number); });
        if (has_promise(m)) w.varint(static_cast<std::uint64_t>(m.promise.count()));
        if (has_entries(m)) entries_codec::encode(w, m.entries);
        if (has_part(m)) w.bytes(m.part);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        message m;
        decode_into(r, m);
        return r.result(std::move(m));
    }
    /// Decodes into an existing message, and reuses its memory. Errors: those of the reader.
    static void decode_into(reader& r, message& m) {
        const unsigned first = r.fixed<std::uint8_t>();
        const unsigned head = first & ~consensus::detail::version_2_kind;
        if (head >> 1 > static_cast<unsigned>(kind::notice)) {
            (void)r.fail(decode_errc::invalid_value);
            return;
        }
        m.clear();
        m.kind = static_cast<kind>(head >> 1);
        m.yes = (head & 1) != 0;
        m.cluster_id = head == first ? 0 : consensus::detail::read_cluster_id(r);
        m.cluster = r.fixed<std::uint64_t>();
        m.disk = r.fixed<std::uint64_t>();
        m.term = r.varint();
        for_each_number(m, [&r](std::uint64_t& number) { number = r.varint(); });
        if (has_promise(m)) m.promise = consensus::detail::read_promise(r);
        if (has_entries(m)) entries_codec::decode_into(r, m.entries);
        if (has_part(m)) decode_part(r, m);
    }

private:
    static void decode_part(reader& r, message& m) {
        const auto part = r.bytes();
        if (r.count_memory(part.size(), 1)) writer(m.part).raw(part);
    }
    static bool has_promise(const message& m) noexcept {
        return m.kind == kind::heartbeat_answer && m.cluster_id != 0;
    }
    static bool has_part(const message& m) noexcept {
        return m.kind == kind::snapshot || m.kind == kind::notice;
    }
    static bool has_entries(const message& m) noexcept {
        return m.kind == kind::append || m.kind == kind::proposal;
    }
    template <class Message, class Use>
    static void for_each_number(Message& m, Use&& use) {
        switch (m.kind) {
            case kind::pre_vote:
            case kind::vote:
            case kind::campaign_now:
                use(m.index);
                use(m.log_term);
                break;
            case kind::pre_vote_answer:
            case kind::vote_answer: use(m.number); break;
            case kind::proposal:
            case kind::notice: break;
            case kind::append:
                use(m.index);
                use(m.log_term);
                use(m.commit);
                break;
            case kind::append_answer:
                use(m.index);
                if (!m.yes) {
                    use(m.log_term);
                    use(m.offset);
                }
                break;
            case kind::heartbeat:
                use(m.commit);
                use(m.number);
                use(m.clock);
                use(m.index);
                break;
            case kind::heartbeat_answer:
                use(m.index);
                use(m.number);
                use(m.clock);
                break;
            case kind::snapshot:
                use(m.index);
                use(m.log_term);
                use(m.offset);
                use(m.size);
                use(m.sum);
                break;
            case kind::snapshot_answer:
                use(m.index);
                use(m.offset);
                use(m.sum);
                break;
            case kind::read:
            case kind::read_answer:
                use(m.number);
                use(m.index);
                break;
        }
    }
};

template <coterie::encodable Command>
struct coterie::codec<coterie::consensus::raft_record<Command>> {
    using record = coterie::consensus::raft_record<Command>;

    static void encode(writer& w, const record& x) {
        consensus::detail::encode_ballot(w, x);
        w.varint(x.commit);
        codec<coterie::consensus::entry_run<Command>>::encode(w, x.entries);
    }
    [[nodiscard]] static expected<record, decode_error> decode(reader& r) {
        record x;
        consensus::detail::decode_ballot(r, x);
        x.commit = r.varint();
        if (std::max(x.term, x.commit) > coterie::consensus::max_index)
            (void)r.fail(decode_errc::out_of_range);
        codec<coterie::consensus::entry_run<Command>>::decode_into(r, x.entries);
        return r.result(std::move(x));
    }
    /// Returns the highest version of a state machine that a record names, also if its commands do not decode.
    static std::uint32_t decode_machine_version(reader& r) {
        record x;
        consensus::detail::decode_ballot(r, x);
        x.commit = r.varint();
        (void)codec<coterie::consensus::entry_run<Command>>::decode_head(r, x.entries);
        return consensus::detail::machine_version_in(x.entries);
    }
};

template <>
struct coterie::codec<coterie::consensus::raft_snapshot> {
    using snapshot = coterie::consensus::raft_snapshot;
    /// The member that the encoding ends with. A host stores it without a copy.
    static constexpr auto trailing_bytes = &snapshot::state;

    static void encode(writer& w, const snapshot& x) {
        consensus::detail::encode_ballot(w, x);
        w.varint(x.index);
        w.varint(x.log_term);
        codec<coterie::consensus::configuration>::encode(w, x.members);
        w.bytes(x.state);
    }
    [[nodiscard]] static expected<snapshot, decode_error> decode(reader& r) {
        snapshot x;
        consensus::detail::decode_ballot(r, x);
        x.index = r.varint();
        x.log_term = r.varint();
        if (std::max({x.term, x.index, x.log_term}) > coterie::consensus::max_index)
            (void)r.fail(decode_errc::out_of_range);
        x.members = r.value<coterie::consensus::configuration>();
        const auto state = r.bytes();
        if (r.count_memory(state.size(), 1)) writer(x.state).raw(state);
        return r.result(std::move(x));
    }
};

template <coterie::encodable Command>
struct coterie::versioned_codec<coterie::consensus::raft_message<Command>>
    : coterie::consensus::detail::raft_versions<coterie::consensus::raft_message<Command>> {};

template <coterie::encodable Command>
struct coterie::versioned_codec<coterie::consensus::raft_record<Command>>
    : coterie::consensus::detail::raft_versions<coterie::consensus::raft_record<Command>> {};

template <>
struct coterie::versioned_codec<coterie::consensus::raft_snapshot>
    : coterie::consensus::detail::raft_versions<coterie::consensus::raft_snapshot> {};
