// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/envelope.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_set.hpp>

#include "crdt/old_envelope.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using words = crdt::or_set<std::string>;

words some_words() {
    words x;
    (void)x.add({1, 0}, "apples");
    (void)x.add({2, 5}, "pears");
    x.remove({1, 0}, "apples");
    return x;
}

/// With the checksum made right again.
std::vector<std::byte> resealed(std::vector<std::byte> bytes) {
    bytes.resize(bytes.size() - 4);
    const std::uint32_t sum = crc32c(bytes);
    writer(bytes).fixed(sum);
    return bytes;
}

/// A CRDT of a user's own: which of 64 steps are done.
template <crdt::wire_type Type>
struct checklist {
    static constexpr crdt::wire_type type_on_wire = Type;

    std::uint64_t done = 0;

    void merge(const checklist& other) { done |= other.done; }
    [[nodiscard]] checklist delta_since(const checklist& other) const {
        return {done & ~other.done};
    }
    friend bool operator<=(const checklist& a, const checklist& b) {
        return (a.done & ~b.done) == 0;
    }
    friend bool operator==(const checklist&, const checklist&) = default;
};

using my_checklist = checklist<crdt::user_wire_type<128>>;

template <int Number>
concept number_for_users = requires { crdt::user_wire_type<Number>; };

}  // namespace

template <crdt::wire_type Type>
struct coterie::codec<checklist<Type>> {
    static void encode(writer& w, const checklist<Type>& x) { w.varint(x.done); }
    static coterie::expected<checklist<Type>, decode_error> decode(reader& r) {
        return r.result(checklist<Type>{r.varint()});
    }
};

// Numbers of coterie's that no type has yet, and numbers that do not fit, are no numbers for users.
static_assert(number_for_users<128> && number_for_users<255>);
static_assert(!number_for_users<-1> && !number_for_users<127> && !number_for_users<256>);
static_assert(crdt::sealable<my_checklist> && crdt::delta_lattice<my_checklist>);
static_assert(crdt::sealable<checklist<crdt::wire_type{255}>>);
static_assert(!crdt::sealable<checklist<crdt::wire_type{0}>>);
static_assert(!crdt::sealable<checklist<crdt::wire_type{127}>>);

TEST_CASE("a CRDT of a user's own is sealed and opened, and refused as another type") {
    const my_checklist x{.done = 0b101};
    const auto bytes = crdt::seal(x);
    CHECK(bytes.at(5) == std::byte{128});
    CHECK(crdt::open<my_checklist>(bytes) == x);

    const decode_error other_type{decode_errc::invalid_value, 5, decode_mismatch::other_type};
    CHECK(crdt::open<checklist<crdt::user_wire_type<129>>>(bytes).error() == other_type);
    CHECK(crdt::open<words>(bytes).error() == other_type);
    CHECK(crdt::open<my_checklist>(crdt::seal(some_words())).error() == other_type);
}

TEST_CASE("a value comes out of its envelope as it went in, and equal values are equal bytes") {
    const words x = some_words();
    const auto bytes = crdt::seal(x);
    CHECK(crdt::open<words>(bytes) == x);
    words y;
    y.merge(x);
    CHECK(crdt::seal(y) == bytes);
    CHECK(crdt::open<words>(crdt::seal(words())) == words());
}

TEST_CASE("what was cut or damaged is told before anything is decoded") {
    const auto bytes = crdt::seal(some_words());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        const auto opened = crdt::open<words>(std::span(bytes).first(size));
        REQUIRE_FALSE(opened.has_value());
        CHECK((opened.error().code == decode_errc::truncated ||
               opened.error().code == decode_errc::damaged));
    }
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        for (int bit = 0; bit < 8; ++bit) {
            auto changed = bytes;
            changed[at] ^= static_cast<std::byte>(1 << bit);
            const auto opened = crdt::open<words>(changed);
            REQUIRE_FALSE(opened.has_value());
            CHECK(opened.error() == decode_error{decode_errc::damaged, bytes.size() - 4});
        }
    }
}

TEST_CASE("bytes that never had an envelope blame no checksum, and another type is named") {
    for (const std::string& bare : {encode_to_string(some_words()), encode_to_string(words()),
                                    std::string("{}"), std::string(4096, '\0')}) {
        CHECK(to_string(crdt::open<words>(bare).error()) == "no envelope of crdt::seal at byte 0");
    }
    for (const auto& sealed :
         {crdt::seal(some_words()), test::seal_without_signature(some_words())}) {
        CHECK(to_string(crdt::open<crdt::ew_flag<>>(sealed).error()) ==
              "another type was sealed at byte 5");
    }
}

TEST_CASE("what is no envelope, of another version, or of another type is told, and where") {
    const auto bytes = crdt::seal(some_words());
    for (std::size_t at = 0; at < 4; ++at) {
        auto changed = bytes;
        changed[at] = std::byte{'X'};
        CHECK(crdt::open<words>(resealed(changed)).error() ==
              decode_error{decode_errc::invalid_value, 0, decode_mismatch::no_envelope});
    }
    for (const std::byte version : {std::byte{0}, std::byte{2}, std::byte{4}, std::byte{255}}) {
        auto changed = bytes;
        changed[4] = version;
        CHECK(crdt::open<words>(resealed(changed)).error() ==
              decode_error{decode_errc::unsupported_version, 4});
    }
    CHECK(crdt::open<crdt::ew_flag<>>(bytes).error() ==
          decode_error{decode_errc::invalid_value, 5, decode_mismatch::other_type});
    auto longer = bytes;
    longer.insert(longer.end() - 4, std::byte{0});
    CHECK(crdt::open<words>(resealed(longer)).error() ==
          decode_error{decode_errc::trailing_bytes, bytes.size() - 4});
}

TEST_CASE("an envelope with a right checksum may still be hostile") {
    std::mt19937_64 random(test::seed());
    const auto bytes = crdt::seal(some_words());
    for (int round = 0; round < 20'000; ++round) {
        auto changed = bytes;
        for (int n = 0; n < 3; ++n)
            changed[6 + random() % (changed.size() - 10)] = static_cast<std::byte>(random());
        changed = resealed(changed);
        const auto opened = crdt::open<words>(changed);
        // A changed signature may still match, because an opaque type matches any other.
        if (opened.has_value() &&
            std::ranges::equal(std::span(changed).first(9), std::span(bytes).first(9))) {
            CHECK(crdt::seal(*opened) == changed);
        }
    }
}

TEST_CASE("an envelope keeps to the limits") {
    CHECK(crdt::open<words>(crdt::seal(some_words()), {.max_bytes = 10}).error().code ==
          decode_errc::limit_exceeded);
}

TEST_CASE("without limits, a value above the default limits opens") {
    const decode_limits defaults;
    crdt::lww_register<std::string, int> x;
    (void)x.assign_at({1, 0}, 1, std::string(defaults.max_elements + 1, 'x'));
    const auto bytes = crdt::seal(x);
    const bool is_equal = crdt::open<decltype(x)>(bytes) == x;
    CHECK(is_equal);
    CHECK(crdt::open<decltype(x)>(bytes, defaults).error().code == decode_errc::limit_exceeded);
}

TEST_CASE("without limits, memory is bounded by the size of the input") {
    constexpr std::size_t mebibyte = 1 << 20;
    using crdt::detail::limits_for_input;
    CHECK(limits_for_input(2 * mebibyte).max_memory == decode_limits().max_memory);
    CHECK(limits_for_input(10 * mebibyte).max_memory == 1280 * mebibyte);
    CHECK(limits_for_input(160 * mebibyte).max_bytes == 160 * mebibyte);
    CHECK(limits_for_input(~std::size_t{0} / 2).max_memory == ~std::size_t{0});

    // Each element takes one byte of the input and 64 KiB of memory.
    using wide = std::vector<std::optional<std::array<std::uint64_t, 1 << 13>>>;
    crdt::lww_register<std::vector<std::optional<std::uint8_t>>, int> x;
    (void)x.assign_at({1, 0}, 1, std::vector<std::optional<std::uint8_t>>(1 << 13));
    CHECK(crdt::open<crdt::lww_register<wide, int>>(test::seal_without_signature(x)).error().code ==
          decode_errc::memory_exceeded);
}
