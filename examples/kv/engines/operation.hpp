// SPDX-License-Identifier: BSL-1.0
#pragma once

// A command on keys, as the engines carry it out. What clients send becomes one in parse_operation().

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/wire.hpp>

namespace kv {

/// What is done with the keys.
enum class action : std::uint8_t {
    get,       ///< GET
    get_all,   ///< MGET
    set,       ///< SET, SETEX, MSET: `values` has one for each key
    erase,     ///< DEL
    exists,    ///< EXISTS
    type,      ///< TYPE
    expire,    ///< EXPIRE: `number` is the time at which the key goes
    persist,   ///< PERSIST
    ttl,       ///< TTL, in seconds; `number` is the time now
    pttl,      ///< PTTL, in milliseconds; the same
    add,       ///< INCR and its kin: `number` is what is added
    insert,    ///< SADD: `values` are the members
    remove,    ///< SREM
    members,   ///< SMEMBERS
    contains,  ///< SISMEMBER
    count,     ///< SCARD
};
inline constexpr auto last_action = action::count;

/// Whether it may change something.
[[nodiscard]] constexpr bool is_write(action a) noexcept {
    switch (a) {
        case action::set:
        case action::erase:
        case action::expire:
        case action::persist:
        case action::add:
        case action::insert:
        case action::remove: return true;
        default: return false;
    }
}

/// Whether its reply has stored values, and so may be large.
[[nodiscard]] constexpr bool returns_values(action a) noexcept {
    return a == action::get || a == action::get_all || a == action::members;
}

/// When a SET is done.
enum class condition : std::uint8_t {
    always,
    if_absent,   ///< NX
    if_present,  ///< XX
};

/// A command with its keys. Times are milliseconds since 1970, by the clock of the node that has taken the command.
struct operation {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    action what = action::get;
    condition when = condition::always;
    bool keeps_deadline = false;     ///< SET with KEEPTTL
    bool answers_by_number = false;  ///< SETNX: 1 or 0, not OK or nothing
    bool is_in_transaction = false;  ///< not encoded: in the log, one entry holds the transaction
    bool is_given_back = false;      ///< not encoded: see `engine::execute`
    std::int64_t number = 0;  ///< see `action`; of a SET the time at which the key goes, or 0
    /// Not encoded: the time to which a TTL was added to make `number`. See `count_ttl_from`.
    std::optional<std::int64_t> ttl_start{};
    std::vector<std::string> keys{};
    std::vector<std::string> values{};
    // NOLINTEND(readability-redundant-member-init)

    /// What it owns besides its own size, for the limits of the log.
    [[nodiscard]] std::size_t held_bytes() const noexcept {
        std::size_t bytes = 0;
        for (const auto* texts : {&keys, &values})
            for (const std::string& text : *texts) bytes += sizeof text + text.size();
        return bytes;
    }

    friend bool operator==(const operation&, const operation&) = default;
};

/// Puts a read that an engine has taken, but not answered, back into its caller's place.
inline void give_back(operation& place, operation read) noexcept {
    place = std::move(read);
    place.is_given_back = true;
}

/// Returns whether a command gives its key a deadline.
[[nodiscard]] inline bool sets_deadline(const operation& o) noexcept {
    return o.what == action::expire ||
           (o.what == action::set && (o.number != 0 || o.ttl_start.has_value()));
}

/// Makes the TTL of a command count from `now`, and clears `ttl_start`. The clock by which the command was parsed may
/// have been wrong, or may have been set since. A deadline that the client gave as a date stays.
void count_ttl_from(operation& o, std::int64_t now) noexcept;

/// What a client has sent: the name of a command and its arguments.
using words = std::vector<std::string>;

/// A command on keys, as clients name it.
struct command_info {
    std::string_view name;  ///< in small letters
    int arity;              ///< see fits()
    action what;
};

/// The commands on keys in the order of their names. All others are of the connection: session_commands.cpp.
[[nodiscard]] std::span<const command_info> commands_on_keys() noexcept;
/// The command of this name, in any mix of capital and small letters, or null.
[[nodiscard]] const command_info* find_command(std::string_view name) noexcept;

/// Whether a command may have so many words, with its name. An arity of -3 says: at least 3.
[[nodiscard]] constexpr bool fits(int arity, std::size_t count) noexcept {
    return arity < 0 ? count >= static_cast<std::size_t>(-arity)
                     : count == static_cast<std::size_t>(arity);
}
/// The text of the error reply where it may not.
[[nodiscard]] std::string wrong_arity(std::string_view name);

/// Returns the text of the error reply to a command that nobody knows. Requires: a first word.
[[nodiscard]] std::string unknown_command(const words& command);

/// Whether a word is this name, in any mix of capital and small letters. `name` has capital ones.
[[nodiscard]] bool is_word(std::string_view word, std::string_view name) noexcept;
/// Reads a number in the one form that Redis takes: no plus, no blank, no zero in front.
[[nodiscard]] std::optional<std::int64_t> parse_integer(std::string_view text) noexcept;

/// Reads a command on keys, and takes its words. `now` is the time in milliseconds since 1970. Errors: the text of an error reply,
/// as "ERR syntax error".
[[nodiscard]] std::expected<operation, std::string> parse_operation(const command_info& info,
                                                                    words& command,
                                                                    std::int64_t now);
/// The same, whatever the command. Errors as well: one that is not on keys. Requires: a first word.
[[nodiscard]] std::expected<operation, std::string> parse_operation(words command,
                                                                    std::int64_t now);

}  // namespace kv

/// For the log of the engine `raft`.
template <>
struct coterie::codec<kv::operation> {
    static void encode(writer& w, const kv::operation& o) {
        w.varint(static_cast<std::uint64_t>(o.what));
        w.varint(static_cast<std::uint64_t>(o.when));
        w.boolean(o.keeps_deadline);
        w.boolean(o.answers_by_number);
        w.svarint(o.number);
        encode_to(w, o.keys);
        encode_to(w, o.values);
    }
    static std::expected<kv::operation, decode_error> decode(reader& r) {
        kv::operation o;
        decode_into(r, o);
        return r.result(std::move(o));
    }
    /// Decodes into an existing operation, and reuses its memory.
    static void decode_into(reader& r, kv::operation& o) {
        const std::uint64_t what = r.varint();
        if (what > static_cast<std::uint64_t>(kv::last_action))
            return void(r.fail(decode_errc::invalid_value));
        o.what = static_cast<kv::action>(what);
        const std::uint64_t when = r.varint();
        if (when > static_cast<std::uint64_t>(kv::condition::if_present))
            return void(r.fail(decode_errc::invalid_value));
        o.when = static_cast<kv::condition>(when);
        o.keeps_deadline = r.boolean();
        o.answers_by_number = r.boolean();
        o.number = r.svarint();
        decode_texts(r, o.keys);
        decode_texts(r, o.values);
    }

private:
    static void decode_texts(reader& r, std::vector<std::string>& texts) {
        const std::size_t count = r.count();
        texts.resize(r.count_memory(count, sizeof(std::string)) ? count : 0);
        for (std::string& text : texts) {
            const std::string_view read = r.string();
            if (r.count_memory(read.size(), 1)) text = read;
        }
    }
};
