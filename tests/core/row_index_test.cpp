// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/detail/row_index.hpp>

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <random>
#include <set>
#include <vector>

#include <coterie/core/detail/bits.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coterie::detail::row_index;

namespace {

using row = row_index::row;

/// What an index must amount to: the hash of each row that is in it.
using plain_index = std::map<row, std::uint64_t>;

std::set<row> rows_of(const plain_index& plain, std::uint64_t hash) {
    std::set<row> all;
    for (const auto& [r, h] : plain) {
        if (h == hash) all.insert(r);
    }
    return all;
}

/// The rows that an index finds, but for those whose hash merely looks the same.
std::set<row> rows_of(const row_index& index, const plain_index& plain, std::uint64_t hash) {
    std::set<row> all;
    std::size_t wrong = 0;
    const auto found = index.find(hash, [&](row r) {
        const auto at = plain.find(r);
        if (at == plain.end()) ++wrong;
        if (at != plain.end() && at->second == hash && !all.insert(r).second) ++wrong;
        return false;
    });
    REQUIRE_FALSE(found.has_value());
    REQUIRE(wrong == 0);  // neither erased, nor made up, nor told twice
    return all;
}

constexpr auto never = [](row) { return false; };

}  // namespace

TEST_CASE("a row_index is a map from hashes to rows") {
    std::mt19937_64 random(test::seed());
    for (const std::size_t size : {4U, 65U, 600U}) {
        // Many rows for one hash; and hashes that begin in the last slot, so that their rows go on in the first.
        std::set<std::uint64_t> hashes;
        for (std::uint64_t x = 0; x < 8; ++x) hashes.insert(0xFFFF'FFFF'0000'0000U + x);
        while (hashes.size() < 8 + size / 4) hashes.insert(detail::mix64(random()));
        const std::vector<std::uint64_t> known(hashes.begin(), hashes.end());

        row_index index;
        CHECK_FALSE(index.is_built());
        CHECK_FALSE(index.has_room(1));
        CHECK(index.bytes() == 0);
        index.reset(size);
        CHECK(index.is_built());
        CHECK(index.has_room(size));
        CHECK(index.bytes() >= 2 * size * sizeof(row));

        plain_index plain;
        row next = (row{1} << 48) - 3;  // the largest first
        while (index.has_room(1)) {
            if (random() % 3 == 0 && !plain.empty()) {
                const auto gone =
                    std::next(plain.begin(), static_cast<std::ptrdiff_t>(random() % plain.size()));
                index.erase(gone->second, gone->first);
                plain.erase(gone);
                continue;
            }
            const std::uint64_t hash = known[random() % known.size()];
            index.prefetch(hash);
            // One of three is of a value that has a row, if there is one with this hash.
            const std::set<row> others = rows_of(plain, hash);
            if (random() % 3 == 0 && !others.empty()) {
                const row same = *others.begin();
                const auto is_same = [same](row r) { return r == same; };
                REQUIRE(index.insert(hash, next, is_same) == same);
                REQUIRE(index.find(hash, is_same) == same);
                index.replace(hash, same, next);
                plain.erase(same);
            } else {
                REQUIRE_FALSE(index.insert(hash, next, never).has_value());
            }
            plain[next] = hash;
            next = plain.size() % 2 == 0 ? random() >> 17 : next + 1;
            if (next > (row{1} << 48) - 3 || plain.contains(next)) next = random() >> 17;
        }
        for (const std::uint64_t hash : known) {
            REQUIRE(rows_of(index, plain, hash) == rows_of(plain, hash));
        }

        // An erased row still takes its place, until one with such a hash comes or a reset gives it free.
        for (const auto& [r, hash] : plain) index.erase(hash, r);
        CHECK_FALSE(index.has_room(1));
        for (const std::uint64_t hash : known) REQUIRE(rows_of(index, {}, hash).empty());
        index.reset(size);
        CHECK(index.has_room(size));
        for (const std::uint64_t hash : known) REQUIRE(rows_of(index, {}, hash).empty());
    }
}

TEST_CASE("a row_index in which one value comes and goes does not fill up") {
    row_index index;
    index.reset(10);
    for (row r = 0; r < 10'000; ++r) {
        REQUIRE(index.has_room(9));
        REQUIRE_FALSE(index.insert(7, r, never).has_value());
        index.erase(7, r);
    }
}
