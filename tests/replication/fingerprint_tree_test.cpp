// SPDX-License-Identifier: BSL-1.0

// The tree of fingerprints against a std::map of the same items.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/fingerprint_tree.hpp>
#include <coterie/replication/item_position.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using replication::fingerprint;
using replication::item_position;

namespace {

using tree = replication::fingerprint_tree<8>;
using item = tree::item;

constexpr hash_key secret{1, 2};
constexpr std::uint64_t top = std::numeric_limits<std::uint64_t>::max();

item item_of(std::uint64_t token, std::uint64_t id) {
    item x{.token = token, .id = {}};
    detail::store<std::endian::little>(id, x.id.data());
    return x;
}

/// The same, slowly.
class model {
public:
    bool insert(const tree& t, const item& x) { return items_.emplace(t.position_of(x), x).second; }
    bool erase(const tree& t, const item& x) { return items_.erase(t.position_of(x)) == 1; }

    [[nodiscard]] fingerprint before(const item_position& p) const {
        fingerprint f;
        for (auto i = items_.begin(); i != items_.lower_bound(p); ++i) f += {1, i->first.hash};
        return f;
    }
    [[nodiscard]] const std::map<item_position, item>& items() const { return items_; }

private:
    std::map<item_position, item> items_;
};

void require_same(const tree& t, const model& m, rng& random) {
    REQUIRE(t.size() == m.items().size());
    std::vector<item> all;
    t.for_each({}, {top, top}, [&](const item_position& p, const item& x) {
        REQUIRE(t.position_of(x) == p);
        all.push_back(x);
        return true;
    });
    REQUIRE(std::ranges::equal(all, m.items(), {}, {}, [](const auto& x) { return x.second; }));
    for (int i = 0; i < 20 && !all.empty(); ++i) {
        const auto rank = uniform_below(random, all.size());
        REQUIRE(t.select(rank) == all[rank]);
        REQUIRE(t.contains(all[rank]));
        const item_position p = t.position_of(all[rank]);
        REQUIRE(t.before(p) == m.before(p));
        const std::uint64_t a = random(), b = i < 4 ? top : random();
        const fingerprint end = b == top ? m.before({top, top}) : m.before({b + 1, 0});
        REQUIRE(t.summary(a, b) == (a > b ? fingerprint{} : end - m.before({a, 0})));
    }
}

}  // namespace

TEST_CASE("a tree has the items and fingerprints of a map, whatever is inserted and erased") {
    // Tokens from anywhere, tokens that clients chose to be near each other, and few tokens for many items.
    for (const std::uint64_t spread : {top, std::uint64_t{5000}, std::uint64_t{3}}) {
        rng random(test::seed(), "tree", spread);
        tree t(secret);
        model m;
        for (int phase = 0; phase < 6; ++phase) {
            const std::uint64_t insertions = phase % 2 == 0 ? 90 : 20;  // of a hundred
            for (int i = 0; i < 6000; ++i) {
                if (uniform_below(random, 100) < insertions || m.items().empty()) {
                    const item x =
                        item_of(uniform_below(random, spread), uniform_below(random, 10'000));
                    REQUIRE(t.insert(x) == m.insert(t, x));
                } else {
                    const item x = t.select(uniform_below(random, t.size()));
                    REQUIRE(t.erase(x));
                    REQUIRE_FALSE(t.erase(x));
                    REQUIRE_FALSE(t.contains(x));
                    m.erase(t, x);
                }
            }
            require_same(t, m, random);
        }
        while (t.size() > 0) REQUIRE(t.erase(t.select(uniform_below(random, t.size()))));
        CHECK(t.total() == fingerprint{});
        CHECK(t.insert(item_of(1, 1)));
        CHECK(t.size() == 1);
    }
}

TEST_CASE("a tree that was copied goes on by itself") {
    tree a(secret);
    for (std::uint64_t i = 0; i < 1000; ++i) a.insert(item_of(i << 50, i));
    tree b = a;
    CHECK(b.erase(item_of(std::uint64_t{7} << 50, 7)));
    CHECK(a.size() == 1000);
    CHECK(a.contains(item_of(std::uint64_t{7} << 50, 7)));
    b = a;
    CHECK(a.total() == b.total());
}

TEST_CASE("fingerprints under different secrets have nothing in common") {
    tree a(secret), b(hash_key{1, 3});
    a.insert(item_of(1, 1));
    b.insert(item_of(1, 1));
    CHECK(a.total().sum != b.total().sum);
}

TEST_CASE("a cell has neighbours of the same size, and begins anew after the last") {
    using replication::position_cell;
    const item_position p{0x8000'0000'0000'0001, 0xF000'0000'0000'0003};
    CHECK(position_cell::of(p, 0).first == item_position{});
    CHECK(position_cell::of(p, 0).last() == item_position{top, top});
    CHECK(position_cell::of(p, 1).first == item_position{std::uint64_t{1} << 63, 0});
    CHECK(position_cell::of(p, 1).after(1).first == item_position{});
    CHECK(position_cell::of(p, 64).after(1).first == item_position{p.token + 1, 0});
    CHECK(position_cell::of(p, 68).after(1).first == item_position{p.token + 1, 0});
    CHECK(position_cell::of(p, 128).last() == p);
    CHECK(position_cell::of(p, 128).after(top).first == item_position{p.token + 1, p.hash - 1});
    CHECK(position_cell::of(p, 100).after(std::uint64_t{1} << 36).first ==
          item_position{p.token + 1, 0xF000'0000'0000'0000});
}
