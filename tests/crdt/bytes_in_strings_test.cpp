// SPDX-License-Identifier: BSL-1.0

// `decode` and `crdt::open` take bytes in the types that transports and files hand over.

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/wire.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_counter.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

/// Calls `read(bytes...)` with each form of the bytes.
void for_each_form(const std::string& bytes, auto read) {
    read(bytes);
    read(std::string_view(bytes));
    read(std::vector<char>(bytes.begin(), bytes.end()));
    const std::vector<std::uint8_t> octets(bytes.begin(), bytes.end());
    read(octets);
    read(std::span(octets));
    read(bytes.data(), bytes.size());
    read(static_cast<const void*>(bytes.data()), static_cast<int>(bytes.size()));
}

template <class Bytes>
concept can_be_decoded = requires(const Bytes& bytes) { decode<int>(bytes); };

}  // namespace

TEST_CASE("a value is encoded into a string, and decoded from any bytes") {
    // The format is a count, and then varints: 300 is 0xAC 0x02.
    const std::vector<unsigned> numbers{0, 300};
    const std::string bytes("\x02\x00\xAC\x02", 4);
    CHECK(encode_to_string(numbers) == bytes);
    CHECK(encode_to_string(nothing()).empty());

    for_each_form(bytes, [&](const auto&... input) {
        CHECK(decode<std::vector<unsigned>>(input...) == numbers);
        const auto limited = decode<std::vector<unsigned>>(input..., {.max_elements = 1});
        CHECK(limited.error().code == decode_errc::limit_exceeded);
    });
    for_each_form("", [](const auto&... input) {
        CHECK(decode<unsigned>(input...).error().code == decode_errc::truncated);
    });
    STATIC_REQUIRE_FALSE(can_be_decoded<std::vector<int>>);
    // A pointer has no size, and an encoding may hold zeros.
    STATIC_REQUIRE_FALSE(can_be_decoded<const char*>);
}

TEST_CASE("a CRDT is sealed into a string, and opened from any bytes") {
    using counter = crdt::g_counter<int>;
    const counter visits = counter().increment(0, 300).value();
    const std::string bytes = crdt::seal_to_string(visits);
    CHECK(std::ranges::equal(std::as_bytes(std::span(bytes)), crdt::seal(visits)));

    for_each_form(bytes, [&](const auto&... input) {
        CHECK(crdt::open<counter>(input...) == visits);
        const auto limited = crdt::open<counter>(input..., {.max_bytes = 1});
        CHECK(limited.error().code == decode_errc::limit_exceeded);
    });
    for_each_form(bytes + '\n', [](const auto&... input) {
        CHECK(crdt::open<counter>(input...).error().code == decode_errc::damaged);
    });
}

TEST_CASE("a program can take the address of decode") {
    const auto read = &decode<unsigned>;
    CHECK(read(encode(300U), {}) == 300U);
}
