// SPDX-License-Identifier: BSL-1.0

// Maps of counters that a release wrote go on merging, counting and removing.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "compat/stored_values.hpp"
#include "compat/value_text.hpp"
#include "core/bytes.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace coterie::test::stored;

namespace {

/// The states of three replicas, a delta of the first, and what the release made of all four.
template <class Map>
struct old_cluster {
    std::vector<Map> states;
    Map delta;
    Map merged;

    old_cluster(const char* commit, const char* type) {
        for (const value_row& row : value_rows(commit, type)) {
            if (row.label == "state") states.push_back(decode<Map>(row.bytes).value());
            if (row.label == "delta") delta = decode<Map>(row.bytes).value();
            if (row.is_sealed()) merged = crdt::open<Map>(row.bytes).value();
        }
        REQUIRE(states.size() == 3);
    }
};

template <class Map>
void check_merges(const char* commit, const char* type) {
    CAPTURE(commit, type);
    old_cluster<Map> old(commit, type);
    old.states.push_back(old.delta);
    std::array<std::size_t, 4> order{0, 1, 2, 3};
    do {
        Map all;
        for (const std::size_t i : order) all.merge(old.states[i]);
        CHECK(all == old.merged);
    } while (std::ranges::next_permutation(order).found);
}

std::int64_t count_of(const pn_counter_map& map, const std::string& key) {
    return map.find(key).value_or(crdt::pn_counter<>()).value();
}

pn_counter_map add(pn_counter_map& map, std::uint64_t replica, const std::string& key,
                   std::int64_t n) {
    const auto r = sample_replica(replica);
    const auto size = static_cast<std::uint64_t>(n < 0 ? -n : n);
    return map
        .update(r, key,
                [&](crdt::pn_counter<>& c) {
                    return n < 0 ? c.decrement(r, size) : c.increment(r, size);
                })
        .value();
}

tiny_counter_map tiny(const char* hex, const decode_limits& limits = {}) {
    return decode<tiny_counter_map>(test::from_hex(hex), limits).value();
}

auto add(tiny_counter_map& map, std::uint8_t r, std::uint64_t n) {
    return map.update(r, 9, [&](crdt::g_counter<std::uint8_t>& c) { return c.increment(r, n); });
}

// Under 6e15778 replica 1 counted 3 at the key 9. Replicas 2 and 3 both saw that, and counted 1 and 2.
constexpr const char* second_replica = "02 0102 0101 00  01 09 01  02 01  02 0102 0301";
constexpr const char* third_replica = "02 0103 0101 00  01 09 01  03 01  02 0103 0302";

}  // namespace

TEST_CASE("old maps that are opened one by one merge to what their release made of them") {
    for (const auto& release : releases_with_values) {
        check_merges<g_counter_map>(release.commit, "or_map<string, g_counter>");
        check_merges<pn_counter_map>(release.commit, "or_map<string, pn_counter>");
        check_merges<nested_counter_map>(release.commit,
                                         "or_map<string, or_map<string, pn_counter>>");
        check_merges<tiny_counter_map>(release.commit, "or_map<uint8, g_counter<uint8>>");
    }
}

TEST_CASE("replicas that go on from different old states lose no count and repeat none") {
    rng random(test::seed(), "counts");
    constexpr std::size_t release_count = std::size(releases_with_values);
    for (std::size_t round = 0; round < 20 * release_count; ++round) {
        const old_cluster<pn_counter_map> old(releases_with_values[round % release_count].commit,
                                              "or_map<string, pn_counter>");
        auto states = old.states;
        states[0].merge(old.delta);
        const bool has_removes = round / release_count % 2 == 1;
        std::map<std::string, std::int64_t> added;
        std::vector<pn_counter_map> sent = old.states;
        sent.push_back(old.delta);
        for (int step = 0; step < 20; ++step) {
            const std::uint64_t r = uniform_below(random, 3);
            const auto key = sample_key<std::string>(uniform_below(random, 3));
            const std::int64_t n = static_cast<std::int64_t>(uniform_below(random, 9)) - 3;
            const std::int64_t before = count_of(states[r], key);
            if (has_removes && step % 5 == 4) {
                sent.push_back(
                    states[r].remove_unless_concurrently_updated(sample_replica(r + 1), key));
                REQUIRE_FALSE(states[r].contains(key));
            } else {
                sent.push_back(add(states[r], r + 1, key, n));
                REQUIRE(count_of(states[r], key) == before + n);
                added[key] += n;
            }
            const auto& any = sent[uniform_below(random, sent.size())];
            states[uniform_below(random, 3)].merge(decode<pn_counter_map>(encode(any)).value());
        }
        for (pn_counter_map& state : states) {
            for (const pn_counter_map& message : sent) state.merge(message);
            CHECK(state == states[0]);
        }
        CHECK(crdt::open<pn_counter_map>(crdt::seal(states[0])) == states[0]);
        if (has_removes) continue;
        for (const auto& [key, n] : added)
            CHECK(count_of(states[0], key) == count_of(old.merged, key) + n);
    }
}

TEST_CASE("a count that two counters of 6e15778 both hold is counted once") {
    tiny_counter_map second = tiny(second_replica), third = tiny(third_replica);
    REQUIRE(add(second, 2, 10).has_value());
    REQUIRE(add(third, 3, 100).has_value());
    second.merge(third);
    CHECK(value_text::of(second) == "{9:116[3 11 102] }");

    // Replica 1 still ran 6e15778, had seen nothing of the others, and raised its count to 5.
    second.merge(tiny("01 0102 00  01 09 01  01 02  01 01 05"));
    CHECK(value_text::of(second) == "{9:118[5 11 102] }");
}

TEST_CASE(
    "a remove that does not know of an update leaves what the updating replica has counted, old "
    "and new") {
    tiny_counter_map updater = tiny(second_replica), remover = updater;
    for (int i = 0; i < 5; ++i) REQUIRE(add(updater, 2, 2).has_value());
    CHECK(encode(updater) ==
          test::from_hex(
              "800002 02 0102 0106 00  01 09 02  0201 00 01 02 0102 0301  0206 0a 01 01 02 01"));
    updater.merge(remover.remove_unless_concurrently_updated(1, 9));
    CHECK(value_text::of(updater) == "{9:11[0 11 0] }");
    (void)updater.remove_unless_concurrently_updated(2, 9);
    REQUIRE(add(updater, 2, 1).has_value());
    updater.merge(tiny(second_replica));
    CHECK(value_text::of(updater) == "{9:1[0 1 0] }");
}

TEST_CASE("an old count and a new one together do not wrap") {
    tiny_counter_map map = tiny("01 0101 00  01 09 01  01 01  01 01 feffffffffffffffff01");
    CHECK(add(map, 1, 1).has_value());
    CHECK(map.find(9).value().value() == ~std::uint64_t{0});
    CHECK(add(map, 1, 1).error() == crdt::crdt_errc::counter_overflow);
}

TEST_CASE(
    "a map that is valid in both old layouts is read as ec43dc4 read it, unless the caller names "
    "6e15778") {
    const char* const both = "03 010203 090909 00  02  00 01 0201 02 0102 0101  80 01 0302 00";
    CHECK(value_text::of(tiny(both, decode_limits::of(wire_release::commit_6e15778))) ==
          "{0:2[1 1 0] 128:0[0 0 0] }");
    CHECK(value_text::of(tiny(both, decode_limits::of(wire_release::commit_ec43dc4))) ==
          "{0:2[0 2 0] 1:128[128 0 0] }");
    CHECK(tiny(both) == tiny(both, decode_limits::of(wire_release::commit_ec43dc4)));
}

TEST_CASE("a reader that is used directly finds the layout of each map") {
    std::vector<value_row> rows;
    std::vector<std::byte> log;
    for (const auto& release : releases_with_values) {
        for (const value_row& row : value_rows(release.commit, "or_map<string, g_counter>")) {
            if (row.is_sealed()) continue;
            rows.push_back(row);
            writer(log).raw(row.bytes);
        }
    }
    REQUIRE(rows.size() == 5 * std::size(releases_with_values));
    reader r(log);
    for (const value_row& row : rows)
        CHECK(value_text::whole(r.value<g_counter_map>()) == row.text);
    CHECK(r.finish());
}

TEST_CASE("a reader that is used directly does not read hostile maps again and again") {
    // Each map is one of ec43dc4. Read in the layout of 6e15778, its second key is a text of 12,000 bytes.
    const auto one = test::from_hex("01 0102 00  02  00 01 0101 01  0361e05d 01 0102 01");
    using map = crdt::or_map<std::string, crdt::g_counter<std::uint8_t>, std::uint8_t>;
    std::vector<std::byte> log;
    for (int i = 0; i < 2000; ++i) writer(log).raw(one);
    reader r(log);
    while (r.remaining() > 0 && r.ok()) (void)r.value<map>();
    REQUIRE_FALSE(r.ok());
    CHECK(r.error().code == decode_errc::limit_exceeded);
}

TEST_CASE("a damaged map is refused at the place of the damage") {
    const auto error_of = [](const std::string& hex) {
        const auto x = decode<tiny_counter_map>(test::from_hex(hex));
        REQUIRE_FALSE(x.has_value());
        return x.error();
    };
    CHECK(error_of(std::string(second_replica) + "ff") ==
          decode_error{decode_errc::trailing_bytes, 16});
    CHECK(error_of("02 0102 0101 00  01 09 01  02 01  02 0102 0300") ==
          decode_error{decode_errc::invalid_value, 15});
    CHECK(error_of("8000") == decode_error{decode_errc::truncated, 2});
    CHECK(error_of("800001 000000") == decode_error{decode_errc::unsupported_version, 2});
    // A share does not carry an empty counter.
    CHECK(error_of("800002 01 0101 00  01 09 01  0101 05 01 00") ==
          decode_error{decode_errc::invalid_value, 14});

    // The version of an envelope agrees with the layout in it.
    for (const char* hex : {"43524454 01 0f 800002 000000", "43524454 02 0f 000000"}) {
        auto bytes = test::from_hex(hex);
        writer(bytes).fixed(crc32c(bytes));
        CHECK(crdt::open<tiny_counter_map>(bytes).error() ==
              decode_error{decode_errc::invalid_value, 6});
    }
    auto bytes = test::from_hex("43524454 03 0f64016464 000000");
    writer(bytes).fixed(crc32c(bytes));
    CHECK(crdt::open<tiny_counter_map>(bytes).error() ==
          decode_error{decode_errc::invalid_value, 10});
}
