// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a key holds in the engine without a leader: a text, a number, or a set. States merge, so replicas may get them in any order.
//
// SET and DEL begin a new generation of the key, stamped with the time of the write: of two generations the later one stays, whole.
// Within a generation INCR and SADD merge, and none is lost. They are made on the generation that a quorum knows, and carry all that it
// began with. So a replica that has missed the SET has it afterwards, and a SET that only one replica had is not lost below an INCR.
//
// Some changes must begin a generation that other nodes would begin as well, or one of two would be lost:
//   a key that nobody knows       it has generation 0, where all first INCRs meet
//   a key that has ended (TTL)    the next generation follows from the old one and its deadline
//   a set that has been emptied   it goes on, without its deadline
//
// What a client that runs one command after another can rely on, if r + w > n and clocks are less than 500 ms apart:
//   INCR, SADD, SREM, EXPIRE        what is acknowledged stays, until a SET, a DEL or the deadline replaces the key
//   SET, DEL                        it is later than all that had ended when it began. It asks a quorum for the latest time first
//   a command that timed out        it may still be done later: then a SET or a DEL takes along what was added to the key meanwhile
//   TTL                             each node estimates the cluster time. One may see a key that is gone for another
//   INCR beside SADD, no key yet    both stay, and the key is a set. The number shows when the set is empty
//   first INCRs at two nodes        one may be lost in the second in which an old deletion of the key is forgotten: `grace` after it
//
// A change sends only its delta, but each replica stores the whole entry again. engine_dynamo.hpp has a limit.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/replication/value.hpp>

#include "kv/engines/dynamo/additions.hpp"
#include "kv/engines/dynamo/wide_counter.hpp"

namespace kv {

/// What a client sees.
enum class entry_type : std::uint8_t {
    none,
    text,
    set
};

/// What SET and DEL leave: who did it and when, and the text, if there is one. The later one stays.
struct generation {
    coterie::replication::write_stamp since;
    std::optional<std::string> text;

    friend auto operator<=>(const generation&, const generation&) = default;
};

/// When a key ends, in milliseconds since 1970; 0: never.
using deadline_register = coterie::crdt::lww_register<std::int64_t>;

/// A change of a key. `entry::change` begins all but `replace`.
struct entry_update {
    enum class kind : std::uint8_t {
        replace,  ///< SET and DEL
        expire,   ///< EXPIRE and PERSIST
        add,      ///< INCR
        insert,   ///< SADD
        remove,   ///< SREM
    };
    using removals = coterie::crdt::or_set<std::string>::context_type;

    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    kind what = kind::replace;
    generation base{};         ///< what it changes; of `replace` only the text counts
    deadline_register ends{};  ///< the deadline that the client's node has seen
    bool is_new = false;       ///< the key was empty: its deadline goes
    std::int64_t number = 0;   ///< what is added; or when the key ends, as in deadline_register
    std::vector<std::string> members{};  ///< to be inserted
    removals removed{};                  ///< additions of members that the client's node has seen
    // NOLINTEND(readability-redundant-member-init)

    friend bool operator==(const entry_update&, const entry_update&) = default;
};

/// A value for replication/value.hpp.
class entry {
public:
    using update = entry_update;
    using set = coterie::crdt::or_set<std::string>;
    /// Only these need a replica that names them: the others are made by the coordinator.
    static constexpr bool needs_state(const update& u) noexcept {
        return u.what == update::kind::add || u.what == update::kind::insert;
    }
    /// The engine has read a quorum, and the update carries what it has seen.
    static constexpr bool needs_quorum = false;

    /// What it is at a time, in milliseconds since 1970. A set hides a number that was added to beside it.
    [[nodiscard]] entry_type type(std::int64_t now) const {
        return has_ended(now) ? entry_type::none : type();
    }
    /// The text, or the number as a text. Requires: type() is text.
    [[nodiscard]] std::string text() const;
    /// The number, if the text is one, or if there is none. The nearest one there is, where the sum is too large.
    [[nodiscard]] std::optional<std::int64_t> number() const;
    [[nodiscard]] const set& members() const { return added_->members; }
    /// When it ends, or 0.
    [[nodiscard]] std::int64_t deadline() const noexcept { return deadline_.value_or(0); }
    /// Whether its deadline has passed at a time.
    [[nodiscard]] bool has_ended(std::int64_t now) const noexcept {
        return deadline() != 0 && deadline() <= now;
    }
    /// The bytes of its text and its members, also after its deadline.
    [[nodiscard]] std::size_t content_bytes() const;
    /// Returns about the bytes that it takes in memory. The first members of a large set stand for the others.
    [[nodiscard]] std::size_t estimated_bytes() const;
    /// Who has replaced the key last, and when.
    [[nodiscard]] const coterie::replication::write_stamp& replaced() const noexcept {
        return base_.since;
    }
    /// Begins a change of what has been read. Requires: not `replace`.
    [[nodiscard]] update change(update::kind what, std::int64_t now) const;

    /// As `replicated_value` asks.
    std::optional<entry> apply(const update& u, const coterie::replication::write_stamp& s);
    void merge(const entry& other);
    /// \copydoc apply
    [[nodiscard]] bool is_deleted() const { return type() == entry_type::none; }
    [[nodiscard]] bool is_deleted_before(coterie::causality::hybrid_timestamp time) const;
    [[nodiscard]] coterie::causality::hybrid_timestamp changed() const noexcept { return changed_; }
    [[nodiscard]] std::uint64_t fingerprint(const coterie::hash_key& key) const;

    friend bool operator<=(const entry& a, const entry& b);
    friend bool operator==(const entry&, const entry&) = default;

private:
    friend struct coterie::codec<entry>;

    /// As if it never ended.
    [[nodiscard]] entry_type type() const {
        if (!members().empty()) return entry_type::set;
        return base_.text.has_value() || has_number() ? entry_type::text : entry_type::none;
    }
    [[nodiscard]] bool has_number() const {
        return !added_.empty() && added_->number != wide_counter();
    }
    [[nodiscard]] bool is_consistent() const;

    generation base_;
    some_additions added_;
    deadline_register deadline_;
    coterie::causality::hybrid_timestamp changed_;  // not before any other time in it
};

}  // namespace kv

template <>
struct coterie::codec<kv::entry_update> {
    static void encode(writer& w, const kv::entry_update& u);
    static std::expected<kv::entry_update, decode_error> decode(reader& r);
};

template <>
struct coterie::codec<kv::entry> {
    static void encode(writer& w, const kv::entry& e);
    static std::expected<kv::entry, decode_error> decode(reader& r);
};
