// SPDX-License-Identifier: BSL-1.0

// The helpers on the path of a commit give the results of the general code that they stand in for.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/detail/names.hpp>
#include <coterie/consensus/detail/number_cursor.hpp>
#include <coterie/consensus/reused_list.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// Makes the read that `step` selects, on a reader or a cursor.
template <class Reader>
std::uint64_t read_one(Reader& r, std::uint64_t step) {
    switch (step) {
        case 0: return r.template fixed<std::uint8_t>();
        case 1: return r.template fixed<std::uint64_t>();
        case 2: return r.count(1);
        case 3: return r.count(3);
        case 4: (void)r.fail(decode_errc::invalid_value); return 0;
        default: return r.varint();
    }
}

}  // namespace

TEST_CASE("a cursor gives the values, errors and offsets of a reader") {
    constexpr std::array<std::uint8_t, 8> edges{0, 1, 2, 0x7F, 0x80, 0x81, 0xFE, 0xFF};
    rng random(test::seed());
    for (int round = 0; round < 20'000; ++round) {
        std::vector<std::byte> bytes(static_cast<std::size_t>(uniform_below(random, 24)));
        for (std::byte& b : bytes)
            b = std::byte{edges[static_cast<std::size_t>(uniform_below(random, edges.size()))]};
        const decode_limits limits{.max_bytes = 22, .max_elements = 200};
        reader expected(bytes, limits);
        reader actual(bytes, limits);
        consensus::detail::read_cursor cursor(actual);
        for (std::uint64_t left = uniform_below(random, 5); left > 0; --left) {
            const std::uint64_t step = uniform_below(random, 16);
            REQUIRE(read_one(cursor, step) == read_one(expected, step));
        }
        cursor.finish();
        REQUIRE(actual.offset() == expected.offset());
        // This is the first error, or else one at the offset of the last value.
        REQUIRE(actual.fail(decode_errc::damaged).error() ==
                expected.fail(decode_errc::damaged).error());
    }
}

TEST_CASE("names of each length are compared and copied in all their bytes") {
    for (std::size_t size = 0; size <= 33; ++size) {
        CAPTURE(size);
        std::string name;
        for (std::size_t i = 0; i < size; ++i) name += static_cast<char>('A' + i);
        CHECK(consensus::detail::same_name(name, std::string(name)));
        CHECK_FALSE(consensus::detail::same_name(name, name + 'x'));
        for (std::size_t at = 0; at < size; ++at) {
            std::string other = name;
            other[at] = '.';
            CHECK_FALSE(consensus::detail::same_name(name, other));
        }
        for (std::string copy :
             {std::string(size, '.'), std::string(size + 1, '.'), std::string()}) {
            consensus::detail::copy_name(copy, name);
            CHECK(copy == name);
        }
    }
}

TEST_CASE("a reused list keeps its elements when it grows, is copied or is moved") {
    const auto elements = [](const consensus::reused_list<int>& list) {
        return std::vector<int>(list.begin(), list.end());
    };
    consensus::reused_list<int> list;
    for (const int size : {3, 100, 2}) {
        list.clear();
        CHECK(list.empty());
        std::vector<int> expected(static_cast<std::size_t>(size));
        int next = size;
        for (int& element : expected) element = list.add() = next++;
        CHECK(list.size() == expected.size());
        CHECK(list.back() == expected.back());
        consensus::reused_list<int> copy;
        copy = list;
        consensus::reused_list<int> moved(std::move(copy));
        moved.add() = 0;
        CHECK(elements(list) == expected);
        expected.push_back(0);
        CHECK(elements(moved) == expected);
    }
}
