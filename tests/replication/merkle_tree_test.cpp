// SPDX-License-Identifier: BSL-1.0

// Hash trees of two sets name the ranges in which these differ.

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/merkle_tree.hpp>

#include "replication/reconciled.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using replication::token_range;
using tree = replication::merkle_tree<8>;

TEST_CASE("two hash trees differ where their items do") {
    rng random(test::seed());
    for (const unsigned depth : {0U, 1U, 6U, 12U}) {
        tree a(test::cluster_secret, depth), b(test::cluster_secret, depth);
        std::vector<bool> differs(std::size_t{1} << depth);
        for (int i = 0; i < 2000; ++i) {
            const auto x = test::random_item<8>(random);
            if (i % 100 != 0) a.insert(x);
            if (i % 100 != 1) b.insert(x);
            if (i % 100 > 1) continue;
            differs[depth == 0 ? 0 : static_cast<std::size_t>(x.token >> (64 - depth))] = true;
        }
        const auto found = a.differing(b.hashes());
        REQUIRE(found.has_value());
        std::vector<token_range> expected;
        const std::uint64_t width = std::numeric_limits<std::uint64_t>::max() >> depth;
        for (std::uint64_t i = 0; i < differs.size(); ++i)
            if (differs[i]) expected.push_back({i * (width + 1), i * (width + 1) + width});
        CHECK(found == expected);
        // The first levels alone tell wider ranges.
        if (depth == 12) CHECK(a.differing(std::span(b.hashes()).first(7))->size() == 4);
        CHECK(a.differing(a.hashes())->empty());
    }
}

TEST_CASE("what is erased leaves nothing in a hash tree") {
    rng random(test::seed());
    tree a(test::cluster_secret);
    const auto x = test::random_item<8>(random), y = test::random_item<8>(random);
    a.insert(x);
    const tree b = a;
    a.insert(y);
    CHECK(a != b);
    a.erase(y);
    CHECK(a == b);
    a.erase(x);
    CHECK(a == tree(test::cluster_secret));
}

TEST_CASE("hashes that are no levels of such a tree are refused") {
    const tree a(test::cluster_secret, 3);
    for (const std::size_t size : {0U, 2U, 4U, 6U, 8U, 14U, 16U, 31U}) {
        const std::vector<std::uint64_t> theirs(size);
        CHECK_FALSE(a.differing(theirs).has_value());
    }
    for (const std::size_t size : {1U, 3U, 7U, 15U}) {
        const std::vector<std::uint64_t> theirs(size);
        CHECK(a.differing(theirs).has_value());
    }
}

TEST_CASE("a hash tree that is told of one item twice differs from its equal") {
    rng random(test::seed());
    tree once(test::cluster_secret, 4);
    tree twice(test::cluster_secret, 4);
    const auto item = test::random_item<8>(random);
    once.insert(item);
    twice.insert(item);
    twice.insert(item);
    // This is the documented limit: the tree keeps no items.
    CHECK(once.differing(twice.hashes())->size() == 1);
}
