// SPDX-License-Identifier: BSL-1.0
#include <coterie/placement/token.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/rendezvous.hpp>

#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::placement;

namespace {

// These tokens were computed from the definition in docs/placement.md. They place stored data, so they never change.
static_assert(key_token("") == 0x3564'B439'CD1E'1F16);
static_assert(key_token("cart 17") == 0x0796'9BDE'DEAC'5AB5);
static_assert(key_token("12345678") == 0x4384'9D2A'06CF'8681);
static_assert(key_token("123456789") == 0xEF0A'8792'37C2'C344);
static_assert(key_token("Zo\xC3\xAB in K\xC3\xB6ln, 2026") == 0x8B90'C843'8A0F'B466);
static_assert(key_token(std::string_view("a\0b", 3)) == 0xCB94'982C'5D96'E578);
static_assert(key_token(17) == 0x4FE1'473A'4F0A'ECE2);
static_assert(key_token(-1) == 0xE678'EE76'DD82'53FE);
static_assert(hash_token(0xDEAD'BEEFU).value() == 0x4E06'2702'EC92'9EEA);

static_assert(!placement_key<double> && !placement_key<bool> && !placement_key<char> &&
              !placement_key<const int*> && !placement_key<const std::byte*> &&
              !placement_key<std::vector<int>> && !placement_key<std::wstring>);

template <class Token>
constexpr int calls_that_take = int {
    requires(const hash_ring& ring, const Token& t) { ring.owner(t); }  // namespace
}
+ int {
    requires(const hash_ring& ring, const Token& t) { ring.replicas(t); }
}
+ int {
    requires(const hash_ring& ring, const Token& t) { ring.same_until(t); }
}
+ int {
    requires(const hash_ring& ring, const Token& t) { ring.preference_list(t, 1); }
}
+ int {
    requires(const rendezvous& drawing, const Token& t) { drawing.owner(t); }
}
+ int {
    requires(const rendezvous& drawing, const Token& t) { drawing.preference_list(t, 1); }
}
+ int {
    requires(const maglev& table, const Token& t) { table.owner(t); }
}
+ int {
    requires(bounded_loads & loads, const Token& t) { loads.add(t); }
}
+ int{requires(const Token& t){jump_hash(t, 1);
}  // namespace
}
;

std::vector<node> four() { return {{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "d"}}; }

std::uint32_t number_of(std::uint32_t shard) { return shard; }
std::uint32_t number_of(node_index index) { return index.sorted_position(); }

/// Checks that no node gets more than 30 % of 4,000 keys.
template <class Place>
void check_even(Place place) {
    std::array<int, 4> keys{};
    for (std::uint32_t i = 0; i < 4'000; ++i) ++keys.at(number_of(place(i)));
    CHECK(std::ranges::max(keys) <= 1'200);
}

std::string user(std::uint32_t i) { return "user:" + std::to_string(i); }

std::uint32_t crc_of_user(std::uint32_t i) {
    const std::string key = user(i);
    return crc32c(std::as_bytes(std::span(key)));
}

/// String.hashCode of Java: a signed hash whose values lie close together.
int java_hash_of_user(std::uint32_t i) {
    std::uint32_t hash = 0;
    for (const char c : user(i)) hash = 31 * hash + static_cast<std::uint32_t>(c);
    return static_cast<int>(hash);
}

}  // namespace

TEST_CASE("a key has one token, whatever type holds it") {
    constexpr std::uint64_t token = key_token("cart 17");
    const std::string text = "cart 17";
    const char buffer[32] = "cart 17";
    const char unterminated[] = {'c', 'a', 'r', 't', ' ', '1', '7'};
    CHECK(key_token(text) == token);
    CHECK(key_token(text.c_str()) == token);
    CHECK(key_token(buffer) == token);
    CHECK(key_token(unterminated) == token);
    CHECK(key_token(u8"cart 17") == token);
    CHECK(key_token(std::as_bytes(std::span(text))) == token);
    CHECK(key_token(std::vector<unsigned char>(text.begin(), text.end())) == token);
    CHECK(key_token(std::string_view()) == key_token(""));

    const unsigned char big_endian[] = {0, 0, 0, 0, 0, 0, 0, 17};
    CHECK(key_token(big_endian) == key_token(17));
    CHECK(key_token(std::uint8_t{17}) == key_token(17));
    CHECK(key_token(std::uint64_t{17}) == key_token(17));
    CHECK(key_token(std::int16_t{-1}) == key_token(std::int64_t{-1}));
}

TEST_CASE("keys are spread evenly, and each call places a key as its token") {
    const auto ring = hash_ring::make(four()).value();
    const auto table = maglev::make(four(), 401).value();
    const auto drawing = rendezvous::make(four()).value();
    const auto check = [&](auto key_of) {
        check_even([&](std::uint32_t i) { return ring.owner_of_key(key_of(i)); });
        check_even([&](std::uint32_t i) { return table.owner_of_key(key_of(i)); });
        check_even([&](std::uint32_t i) { return drawing.owner_of_key(key_of(i)); });
        check_even([&](std::uint32_t i) { return jump_hash_of_key(key_of(i), 4); });
        bounded_loads by_key(ring), by_token(ring);
        for (std::uint32_t i = 0; i < 50; ++i) {
            const auto key = key_of(i);
            const hash_token token = key_token(key);
            CHECK(ring.owner_of_key(key) == ring.owner(token));
            CHECK(std::ranges::equal(ring.replicas_of_key(key), ring.replicas(token)));
            CHECK(ring.preference_list_of_key(key, 4) == ring.preference_list(token, 4));
            CHECK(table.owner_of_key(key) == table.owner(token));
            CHECK(drawing.owner_of_key(key) == drawing.owner(token));
            CHECK(drawing.preference_list_of_key(key, 4) == drawing.preference_list(token, 4));
            CHECK(jump_hash_of_key(key, 100) == jump_hash(token, 100));
            CHECK(by_key.add_key(key) == by_token.add(token));
        }
    };
    check(user);
    check([](std::uint32_t i) { return i; });
    check([](std::uint32_t i) { return std::uint64_t{i} << 22; });
}

TEST_CASE("a hash of 32 bits or fewer is spread over all nodes") {
    const auto ring = hash_ring::make(four()).value();
    const auto table = maglev::make(four(), 401).value();
    const auto drawing = rendezvous::make(four()).value();
    const auto check = [&](auto narrow_hash_of) {
        const auto hash_of = [&](std::uint32_t i) { return hash_token(narrow_hash_of(i)); };
        bounded_loads loads(ring, 100);
        check_even([&](std::uint32_t i) { return ring.owner(hash_of(i)); });
        check_even([&](std::uint32_t i) { return ring.replicas(hash_of(i))[0]; });
        check_even([&](std::uint32_t i) { return table.owner(hash_of(i)); });
        check_even([&](std::uint32_t i) { return loads.add(hash_of(i)); });
        for (std::uint32_t i = 0; i < 50; ++i) {
            CHECK(ring.preference_list(hash_of(i), 1)[0] == ring.owner(hash_of(i)));
            CHECK(ring.owner(hash_token(ring.same_until(hash_of(i)))) == ring.owner(hash_of(i)));
        }
        // These two mix the hash themselves. Stored data was placed by the widened hash, not by the spread one.
        check_even([&](std::uint32_t i) { return drawing.owner(hash_of(i)); });
        check_even([&](std::uint32_t i) { return jump_hash(hash_of(i), 4); });
        for (std::uint32_t i = 0; i < 50; ++i) {
            const hash_token widened(static_cast<std::uint64_t>(narrow_hash_of(i)));
            CHECK(drawing.owner(hash_of(i)) == drawing.owner(widened));
            CHECK(drawing.preference_list(hash_of(i), 4) == drawing.preference_list(widened, 4));
            CHECK(jump_hash(hash_of(i), 1'000) == jump_hash(widened, 1'000));
        }
    };
    check(crc_of_user);
    check(java_hash_of_user);
    check([](std::uint32_t i) { return i; });
    check([](std::uint32_t i) { return static_cast<std::uint16_t>(crc_of_user(i)); });
}

TEST_CASE("64-bit tokens and small literals stay as they are") {
    const auto token = [](const auto& hash) { return hash_token(hash).value(); };
    CHECK(token(std::uint64_t{5}) == 5);
    CHECK(token(std::int64_t{0xDEAD'BEEF}) == 0xDEAD'BEEF);
    CHECK(token(std::atomic<std::uint64_t>(5)) == 5);
    CHECK(hash_token().value() == 0);
    CHECK(token(0U) == 0);
    CHECK(token(42) == 42);
    CHECK(token(1'000'000) == 1'000'000);
    CHECK(token(-1) == ~std::uint64_t{0});
}

TEST_CASE("no call takes a plain number as a token") {
    STATIC_REQUIRE(calls_that_take<hash_token> == 9);
    STATIC_REQUIRE(calls_that_take<decltype(key_token(17))> == 9);
    STATIC_REQUIRE(calls_that_take<int> == 0);
    STATIC_REQUIRE(calls_that_take<std::uint32_t> == 0);
    STATIC_REQUIRE(calls_that_take<std::int64_t> == 0);
    STATIC_REQUIRE(calls_that_take<std::uint64_t> == 0);
    STATIC_REQUIRE(calls_that_take<std::size_t> == 0);
    STATIC_REQUIRE(calls_that_take<std::atomic<std::uint64_t>> == 0);
}

// This is the documented limit: any number can be a uniform hash.
TEST_CASE("small ids that are wrapped as tokens all fall on one node") {
    const hash_ring ring = hash_ring::make(four()).value();
    for (std::uint64_t id = 1; id < 4'000; ++id)
        REQUIRE(ring.owner(hash_token(id)) == ring.owner(hash_token(0)));
    check_even([&](std::uint32_t id) { return ring.owner_of_key(id); });
}

// This is the documented limit: a ring knows nothing of other processes.
TEST_CASE("rings with different seeds give a key different owners") {
    const hash_ring ours = hash_ring::make(four()).value();
    const hash_ring theirs = hash_ring::make(four(), {.seed = 1}).value();
    int differing = 0;
    for (int id = 0; id < 4'000; ++id)
        if (ours.owner_of_key(id) != theirs.owner_of_key(id)) ++differing;
    // Two independent choices among four nodes differ three times in four.
    CHECK(differing > 2'000);
}

TEST_CASE("each option of a ring works alone, and a bad one is named") {
    for (const ring_options options : {ring_options{},
                                       {.copies = 1},
                                       {.copies = 16},
                                       {.points = 1},
                                       {.seed = ~std::uint64_t{0}}}) {
        CHECK(options.find_bad() == nullptr);
        const auto ring = hash_ring::make(four(), options).value();
        CHECK(ring.replicas_of_key("k").size() == std::min(options.copies, 4U));
        // When the owner fails, the next node of the list takes over.
        const auto list = ring.preference_list_of_key("k", 2);
        std::vector<node> rest = ring.nodes();
        std::erase(rest, ring.nodes()[list[0]]);
        const auto after = hash_ring::make(rest, options).value();
        CHECK(after.nodes()[after.owner_of_key("k")].name == ring.nodes()[list[1]].name);
    }
    const auto check_bad = [](const ring_options& options, std::string_view message) {
        CHECK(options.find_bad() == message);
        CHECK(hash_ring::make(four(), options).error() == placement_errc::invalid_option);
    };
    check_bad({.copies = 0}, "copies: expected 1 to 16");
    check_bad({.copies = 17}, "copies: expected 1 to 16");
    check_bad({.points = 0}, "points: expected 1 to 65,536");
    check_bad({.points = 65'537}, "points: expected 1 to 65,536");
}
