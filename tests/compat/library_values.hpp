// SPDX-License-Identifier: BSL-1.0
#pragma once

// The values in the folder library/ of each release in tests/data/releases. The writer (writers/library.cpp) compiles this
// file against a release, and the tests compile it against today's headers. So these values are never changed.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::test::library {

/// A number whose eight bytes differ, so that a change of width or byte order shows.
inline constexpr std::uint64_t wide = 0x8807'0605'0403'0201;

inline std::vector<std::byte> bytes_of(std::string_view text) {
    const auto bytes = std::as_bytes(std::span(text));
    return {bytes.begin(), bytes.end()};
}

inline std::string hex_of(std::span<const std::byte> bytes) {
    std::string text;
    for (const std::byte b : bytes) {
        text += "0123456789abcdef"[std::to_integer<unsigned>(b >> 4)];
        text += "0123456789abcdef"[std::to_integer<unsigned>(b) & 15U];
    }
    return text;
}

/// The record with this number in the record logs. The first one is empty.
inline std::vector<std::byte> log_record(std::uint64_t number) {
    return bytes_of(
        std::string(static_cast<std::size_t>(number - 1) * 10, static_cast<char>('a' + number)));
}

// --- stores of replicas ------------------------------------------------------------------------------

using text_value = replication::last_writer_wins<std::string>;

inline replication::write_stamp stamp(std::uint64_t n) {
    return {.time = causality::hybrid_timestamp::from_word((1'770'076'800'000ULL << 16) + n),
            .writer = {.id = n, .incarnation = wide}};
}

inline text_value written(const std::optional<std::string>& text, std::uint64_t n) {
    text_value value;
    (void)value.apply(text, stamp(n));
    return value;
}

/// A key in a store of a replica.
struct row {
    std::uint64_t token;
    std::string key;
    replication::stored<text_value> what;

    friend bool operator==(const row&, const row&) = default;
};

/// The rows that a store gets first, in its order. The store's mark is then 1.
inline std::vector<row> first_rows() {
    return {{0, "", {.value = written("", 1)}},
            {7, "a", {.value = written("replaced", 2), .life = 300}},
            {7, "b", {.value = written("erased", 3)}},
            {wide, "held", {.value = written("for another", 4), .life = wide, .is_held = true}},
            {~std::uint64_t{0}, "tombstone", {.value = written(std::nullopt, 5)}}};
}

/// The rows after a second batch, which replaces one row and erases another. The store's mark is then `wide`.
inline std::vector<row> later_rows() {
    std::vector<row> rows = first_rows();
    rows[1].what = {.value = written("new", 6), .life = 301};
    rows.erase(rows.begin() + 2);
    return rows;
}

// --- replicated states -------------------------------------------------------------------------------

/// A state that keeps all of its commands. Its encoding begins with a version.
struct ledger {
    using command = std::string;
    using answer = std::uint64_t;

    std::vector<std::string> lines;

    answer apply(const command& line) {
        lines.push_back(line);
        return lines.size();
    }
};

/// The index of the entry that opened the session of the client in the cluster's ledger.
inline constexpr std::uint64_t ledger_client = 2;

/// Requests that leave a lease, a key of that lease, a changed key and a removed one.
inline std::vector<coordination::request> coordination_requests() {
    using namespace coordination;
    using enum request_kind;
    return {{.what = grant, .lease = wide, .ttl = std::chrono::seconds(10)},
            {.what = commit, .changes = {.then = {put("limit", "1"), put("gone", "soon")}}},
            {.what = commit, .changes = {.then = {put("jobs/~1.1", "holder", wide)}}},
            {.what = renew, .lease = wide},
            {.what = commit, .changes = {.then = {put("limit", "2"), erase("gone")}}}};
}

}  // namespace coterie::test::library

template <>
struct coterie::codec<coterie::test::library::ledger> {
    static void encode(writer& w, const test::library::ledger& x) {
        w.version(1);
        encode_to(w, x.lines);
    }
    static std::expected<test::library::ledger, decode_error> decode(reader& r) {
        (void)r.version(1);
        return r.result(test::library::ledger{r.value<std::vector<std::string>>()});
    }
};
