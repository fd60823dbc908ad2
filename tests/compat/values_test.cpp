// SPDX-License-Identifier: BSL-1.0

// What each release wrote with the codecs of id, causality, crdt and retry opens to the same values, and today's
// build writes the bytes that are on record.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <expected>
#include <fstream>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/retry/dedup_snapshot.hpp>
#include <coterie/retry/dedup_window.hpp>

#include "compat/stored_values.hpp"
#include "compat/value_text.hpp"
#include "core/bytes.hpp"
#include "crdt/old_envelope.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"

using namespace coterie;
using namespace coterie::test::stored;

namespace {

struct reopened {
    std::string text;
    std::vector<std::byte> bytes;  ///< what today's build writes for the value
    std::vector<std::byte> without_signature{};
};

template <class T>
std::expected<reopened, decode_error> reopen_as(const value_row& row, const decode_limits& limits) {
    if constexpr (crdt::sealable<T>) {
        if (row.is_sealed()) {
            const auto x = crdt::open<T>(row.bytes, limits);
            if (!x) return std::unexpected(x.error());
            return reopened{value_text::whole(*x), crdt::seal(*x),
                            test::seal_without_signature(*x)};
        }
    }
    const auto x = decode<T>(row.bytes, limits);
    if (!x) return std::unexpected(x.error());
    return reopened{value_text::whole(*x), encode(*x)};
}

const auto& openers() {
    static const auto all = [] {
        std::map<std::string, decltype(&reopen_as<int>)> by_type;
        for_each_stored_type([&]<class T>(const char* type) { by_type[type] = &reopen_as<T>; });
        return by_type;
    }();
    return all;
}

std::expected<reopened, decode_error> reopen(const value_row& row,
                                             const decode_limits& limits = {}) {
    return openers().at(row.type)(row, limits);
}

std::string text_of(const value_row& row, const decode_limits& limits = {}) {
    const auto x = reopen(row, limits);
    return x ? x->text : describe(x.error().code);
}

/// The later bytes of a row, the oldest first. wire_golden.tsv has a release, a line of its values.tsv, and bytes.
std::vector<std::string> later_bytes(const std::string& commit, const value_row& row) {
    static const auto all = [] {
        std::map<std::pair<std::string, std::size_t>, std::vector<std::string>> by_row;
        std::ifstream in(test::project_data_dir() / "wire_golden.tsv");
        std::pair<std::string, std::size_t> place;
        for (std::string hex; in >> place.first >> place.second >> hex;)
            by_row[place].push_back(hex);
        return by_row;
    }();
    const auto found = all.find({commit, row.line});
    return found == all.end() ? std::vector<std::string>() : found->second;
}

std::string pinned_bytes(const std::string& commit, const value_row& row) {
    const auto later = later_bytes(commit, row);
    return later.empty() ? test::to_hex(row.bytes) : later.back();
}

}  // namespace

TEST_CASE("the values of each release open, whether or not the caller names the release") {
    std::set<std::string> types;
    for (const auto& release : releases_with_values) {
        const auto rows = value_rows(release.commit);
        REQUIRE_FALSE(rows.empty());
        for (const value_row& row : rows) {
            CAPTURE(release.commit, row.line, row.type);
            CHECK(text_of(row) == row.text);
            CHECK(text_of(row, decode_limits::of(release.name)) == row.text);
            types.insert(row.type);
        }
    }
    CHECK(types.size() == openers().size());
}

TEST_CASE("today's build writes the bytes of the release, or the last ones of wire_golden.tsv") {
    for (const auto& release : releases_with_values) {
        for (value_row row : value_rows(release.commit)) {
            CAPTURE(release.commit, row.line, row.type);
            const auto x = reopen(row);
            REQUIRE(x.has_value());
            CHECK(test::to_hex(x->bytes) == pinned_bytes(release.commit, row));
            // A row added without a new version does not help: all earlier bytes must still open.
            for (const std::string& hex : later_bytes(release.commit, row)) {
                row.bytes = test::from_hex(hex);
                CHECK(text_of(row) == row.text);
                CHECK(text_of(row, decode_limits::of(release.name)) == row.text);
            }
        }
    }
}

TEST_CASE("releases since 0.2.0 wrote the same values as ec43dc4, in the new versions") {
    // The writer gave all releases the same inputs, so the earlier one confirms the values of the later ones.
    const std::string commit = GENERATE("b52dca7c", "2a987345", "dbdcab65", "4f2b2063");
    CAPTURE(commit);
    const auto earlier = value_rows("ec43dc4");
    const auto rows = value_rows(commit);
    REQUIRE(rows.size() == earlier.size());
    for (const value_row& row : rows) {
        CAPTURE(row.line, row.type);
        CHECK(row.text == earlier[row.line - 1].text);
        const std::string hex = test::to_hex(row.bytes);
        const bool has_counter = row.type.contains("g_counter") || row.type.contains("pn_counter");
        if (row.is_sealed()) {
            CHECK(hex.starts_with("4352445403"));
        } else if (row.type.starts_with("call_record")) {
            CHECK(hex.starts_with("01"));
        } else if (row.type.starts_with("or_map") && has_counter) {
            CHECK(hex.starts_with("800002"));
        }
    }
}

TEST_CASE("an envelope without a signature has the bytes of the last version before 3") {
    int sealed = 0;
    for (const value_row& row : value_rows("ec43dc4")) {
        if (!row.is_sealed()) continue;
        CAPTURE(row.line, row.type);
        std::string expected = test::to_hex(row.bytes);
        for (const std::string& hex : later_bytes("ec43dc4", row)) {
            if (test::from_hex(hex).at(4) < std::byte{3}) expected = hex;
        }
        CHECK(test::to_hex(reopen(row).value().without_signature) == expected);
        ++sealed;
    }
    CHECK(sealed > 0);
}

TEST_CASE("a value of a newer version is refused as such, at the byte of the version") {
    const std::map<std::string, std::size_t> version_at{
        {"call_record<int>", 0},           {"call_ledger", 0},
        {"dedup_snapshot<string>", 0},     {"sequence_window", 0},
        {"producer_sequencer<string>", 0}, {"or_map<string, g_counter>", 2},
        {"or_map<string, pn_counter>", 2}, {"or_map<string, or_map<string, pn_counter>>", 2}};
    std::set<std::string> tried;
    for (value_row row : value_rows("ec43dc4")) {
        if (!row.is_sealed() && !version_at.contains(row.type)) continue;
        CAPTURE(row.line, row.type);
        const std::size_t at = row.is_sealed() ? 4 : version_at.at(row.type);
        row.bytes = reopen(row).value().bytes;
        row.bytes[at] = static_cast<std::byte>(std::to_integer<int>(row.bytes[at]) + 1);
        if (row.is_sealed()) {
            row.bytes.resize(row.bytes.size() - 4);
            writer(row.bytes).fixed(crc32c(row.bytes));
        } else {
            tried.insert(row.type);
        }
        const auto x = reopen(row);
        REQUIRE_FALSE(x.has_value());
        CHECK(x.error() == decode_error{decode_errc::unsupported_version, at});
    }
    CHECK(tried.size() == version_at.size());
}

TEST_CASE(
    "what 6e15778 wrote and later releases refuse as hostile opens when the caller names it") {
    const auto named = decode_limits::of(wire_release::commit_6e15778);

    SECTION("elements without bytes") {
        using column = std::vector<std::array<int, 0>>;
        const auto three = test::from_hex("03");
        CHECK(decode<column>(three).error() == decode_error{decode_errc::truncated, 0});
        CHECK(decode<column>(three, named) == column(3));
        CHECK(decode<column>(test::from_hex("ffffffff0f"), named).error() ==
              decode_error{decode_errc::limit_exceeded, 0});
        CHECK(decode<column>(test::from_hex("03 000000")) == column(3));

        using set = crdt::or_set<std::array<int, 0>, unsigned char>;
        const auto one = test::from_hex("01070100 01 07 00 01 0000");
        CHECK(decode<set>(one).error().code == decode_errc::truncated);
        CHECK(decode<set>(one, named).value().size() == 1);
    }
    SECTION("a key twice in a snapshot") {
        using snapshot = retry::dedup_snapshot<std::string>;
        const auto twice = test::from_hex("00 00 02 05 0161 03 0161");
        CHECK(decode<snapshot>(twice).error().code == decode_errc::invalid_value);
        const auto x = decode<snapshot>(twice, named);
        REQUIRE(x.has_value());
        CHECK(value_text::of(*x) == R"(none(5 "a")(3 "a"))");
        const steady_time now(std::chrono::hours(1));
        retry::dedup_window<std::string> seen(
            {.capacity = 4, .when_full = retry::when_full::refuse}, *x, now);
        CHECK(seen.insert("a", now) == retry::dedup_verdict::duplicate);
    }
    SECTION("more memory than the default limit") {
        // The memory of a column is counted before its first element is read. So a cut column shows the limit.
        using column = std::vector<std::array<std::uint64_t, 1 << 10>>;
        std::vector<std::byte> bytes;
        writer(bytes).varint(1 << 16);
        bytes.resize(bytes.size() + (1 << 16), std::byte{0xff});
        CHECK(decode<column>(bytes).error() == decode_error{decode_errc::memory_exceeded, 0});
        CHECK(decode<column>(bytes, named).error() == decode_error{decode_errc::out_of_range, 3});
    }
}

// compat_tests "[golden]" prints the rows that a new version needs in wire_golden.tsv.
TEST_CASE("print the bytes that differ from those on record", "[.][golden]") {
    for (const auto& release : releases_with_values) {
        for (const value_row& row : value_rows(release.commit)) {
            const std::string hex = test::to_hex(reopen(row).value().bytes);
            if (hex == pinned_bytes(release.commit, row)) continue;
            std::printf("%s\t%zu\t%s\n", release.commit, row.line, hex.c_str());
        }
    }
}
