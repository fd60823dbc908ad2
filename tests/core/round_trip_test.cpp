// SPDX-License-Identifier: BSL-1.0

// What one process writes, another one reads: or the writer gets the error. Writers and readers are children of the
// test, so that each computes the defaults of a struct for itself.

#include <array>
#include <compare>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/codec.hpp>
#include <coterie/core/decode_error.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/lww_register.hpp>

#include "core/bytes.hpp"
#include "core/child.hpp"
#include "crdt/old_envelope.hpp"
#include "support/awkward_types.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

// The macro makes this file a translation unit of its own: see fields_test.cpp.
#define CHECK_HEX(bytes, hex) CHECK(test::to_hex(bytes) == test::to_hex(test::from_hex(hex)))

using namespace coterie;

namespace {

int zone = 1;

struct with_a_map {
    std::map<std::string, int> labels;
    int home = zone;
    int unset = 0;
    COTERIE_FIELDS(labels, home, unset)
    auto operator<=>(const with_a_map&) const = default;
};

struct with_a_constructor {
    with_a_constructor() : home(zone) {}
    int home;
    COTERIE_FIELDS(home)
    auto operator<=>(const with_a_constructor&) const = default;
};

struct declared_computed {
    static constexpr bool has_constant_defaults = false;
    int home = zone - 1;
    COTERIE_FIELDS(home)
    auto operator<=>(const declared_computed&) const = default;
};

struct declared_constant {
    static constexpr bool has_constant_defaults = true;
    std::map<std::string, int> labels;
    int home = 1;
    COTERIE_FIELDS(labels, home)
};

struct parcel {
    with_a_map first;
    std::unordered_map<int, with_a_constructor> stops;
    std::variant<std::monostate, declared_computed, std::deque<double>> extra;
    test::recursive route;
    with_a_constructor last;
    COTERIE_FIELDS(first, stops, extra, route, last)

    bool operator==(const parcel&) const = default;
    // A register needs an order only for a tie, which these tests never have.
    std::weak_ordering operator<=>(const parcel& other) const { return first <=> other.first; }
};

/// Sets every field, so that a seed gives the same value in each zone. Small numbers often equal a default.
parcel any_parcel(std::uint64_t seed) {
    std::mt19937_64 random(seed);
    const auto small = [&random] { return static_cast<int>(random() % 4); };
    parcel p;
    p.first.home = small();
    p.first.unset = small() / 3;
    for (int i = small(); i > 0; --i) p.stops[i].home = small();
    if (const int kind = small(); kind == 1) {
        p.extra = declared_computed{small()};
    } else if (kind == 2) {
        p.extra = std::deque<double>{-0.0, static_cast<double>(small())};
    }
    // Both sides of the depth of a message, and of a stored value.
    const std::array levels{1, 2, 30, 31, 32, 33, 400, 510, 511, 512, 513};
    p.route = test::tree_of(small(), levels.at(random() % levels.size()));
    p.last.home = small();
    return p;
}

template <class T>
crdt::lww_register<T, int, int> register_of(T x) {
    return crdt::lww_register<T, int, int>().assign_at(1, 1, std::move(x));
}

/// Returns the text that `f()` returns in a new process of a zone.
template <class F>
std::string in_zone(int number, const F& f) {
    const test::child_result child = test::in_child([&](int out) {
        zone = number;
        const std::string text = f();
        test::write_all(out, text.data(), text.size());
    });
    REQUIRE(child.exited_with(0));
    return child.output;
}

/// Writes in one zone and reads in another. Returns: whether the writer accepted the value.
template <class Write, class IsRead>
bool check_round_trip(const Write& write, const IsRead& is_read) {
    const std::string written = in_zone(1, [&]() -> std::string {
        const auto bytes = write();
        return bytes.has_value() ? test::to_hex(*bytes) : to_string(bytes.error());
    });
    if (written.starts_with("limit exceeded")) return false;
    const auto verdict = [&] { return is_read(test::from_hex(written)) ? "equal" : "different"; };
    REQUIRE(in_zone(2, verdict) == "equal");
    return true;
}

int levels_of(const test::recursive& tree) {
    int levels = 1;
    for (const auto* at = &tree; !at->inside.empty(); at = at->inside.data()) ++levels;
    return levels;
}

}  // namespace

TEST_CASE("what try_encode or try_seal returns is an equal value in another process") {
    std::mt19937_64 random(test::seed());
    for (int round = 0; round < 40; ++round) {
        const std::uint64_t seed = random();
        const int levels = levels_of(any_parcel(seed).route);
        CAPTURE(seed, levels);
        const bool is_encoded = check_round_trip(
            [&] { return try_encode(any_parcel(seed)); },
            [&](const auto& in) { return decode<parcel>(in) == any_parcel(seed); });
        // A level is a struct and a vector, and a few values enclose the tree.
        if (levels <= 30 || levels >= 33) CHECK(is_encoded == (levels <= 30));

        using stored = crdt::lww_register<parcel, int, int>;
        const bool is_sealed =
            check_round_trip([&] { return crdt::try_seal(register_of(any_parcel(seed))); },
                             [&](const auto& in) {
                                 return crdt::open<stored>(in) == register_of(any_parcel(seed));
                             });
        if (levels <= 510 || levels >= 513) CHECK(is_sealed == (levels <= 510));
    }
}

TEST_CASE("a field is omitted only if every process has the same default for it") {
    const auto hex_of = [](const auto& make) {
        return test::from_hex(in_zone(1, [&] { return test::to_hex(encode(make())); }));
    };
    CHECK_HEX(hex_of([] { return with_a_map(); }), "02 00 02");
    CHECK_HEX(hex_of([] { return with_a_constructor(); }), "01 02");
    CHECK_HEX(hex_of([] { return declared_computed(); }), "01 00");
    CHECK_HEX(hex_of([] { return declared_constant(); }), "00");
}

TEST_CASE("a struct whose default may be computed keeps its bytes and its hash of 0.2.0") {
    const auto old = test::from_hex("00");
    CHECK(in_zone(1, [&] { return std::to_string(decode<with_a_map>(old).value().home); }) == "1");
    CHECK(in_zone(1, [] { return std::to_string(hash_of({}, with_a_map())); }) ==
          std::to_string(hash_of({}, old)));
    // The inner structs are trailing defaults of the outer one.
    CHECK(in_zone(1, [] { return std::to_string(hash_of({}, parcel())); }) ==
          std::to_string(hash_of({}, old)));
}

TEST_CASE("seal pads a value that takes more memory than its bytes justify") {
    using wide = std::vector<std::optional<std::array<std::uint64_t, 1 << 13>>>;
    // The decoder counts more than 256 MiB, since it reserves room by doubling.
    const auto value = register_of(wide(2800));
    using stored = std::remove_const_t<decltype(value)>;
    REQUIRE(crdt::open<stored>(test::seal_without_signature(value)).error().code ==
            decode_errc::memory_exceeded);
    const auto opened = crdt::open<stored>(crdt::seal(value));
    REQUIRE(opened.has_value());
    CHECK(opened->get_if()->size() == 2800);
}

TEST_CASE("small deques count for the memory that they take") {
    const std::vector<std::deque<int>> lists(50'000, {1, 2, 3});
#ifdef __GLIBCXX__
    CHECK(try_encode(lists).has_value());
#endif
    CHECK(try_encode(lists, {.max_memory = 1 << 20}).error().code == decode_errc::memory_exceeded);
}

TEST_CASE("a value that nests deeper than open reads is sealed only with the reader's limits") {
    const auto deep = register_of(test::tree_of(1, 600));
    using stored = std::remove_const_t<decltype(deep)>;
    const decode_limits deeper{.max_depth = 2000};

    CHECK(crdt::try_seal(deep).error().code == decode_errc::limit_exceeded);
    CHECK_THROWS_WITH(crdt::seal(deep), to_string(crdt::try_seal(deep).error()));

    const auto bytes = crdt::try_seal(deep, deeper).value();
    CHECK(crdt::open<stored>(bytes).error().code == decode_errc::limit_exceeded);
    CHECK(crdt::open<stored>(bytes, deeper) == deep);
}

TEST_CASE("seal takes a deep value that opens") {
    const auto deep = register_of(test::tree_of(1, 400));
    const auto bytes = crdt::seal(deep);
    CHECK(crdt::open<std::remove_const_t<decltype(deep)>>(bytes) == deep);
}
