// SPDX-License-Identifier: BSL-1.0
#include <coterie/crdt/detail/sorted_rows.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <utility>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

struct named_row {
    std::uint64_t key;
    std::string text;

    friend bool operator==(const named_row&, const named_row&) = default;
};
struct key_of {
    const std::uint64_t& operator()(const named_row& x) const noexcept { return x.key; }
};
using rows = crdt::detail::sorted_rows<named_row, key_of>;
using plain_rows = std::map<std::uint64_t, std::string>;

void check_same(const rows& some, const plain_rows& plain) {
    REQUIRE(some.size() == plain.size());
    REQUIRE(some.empty() == plain.empty());
    auto x = some.begin();
    for (const auto& [key, text] : plain) REQUIRE(*x++ == named_row{key, text});
    REQUIRE(x == some.end());
    if (plain.empty()) return;
    REQUIRE(some.front().key == plain.begin()->first);
    REQUIRE(some.back().key == plain.rbegin()->first);
}

/// Rows of which each key is below `keys`, put in at random.
std::pair<rows, plain_rows> any_rows(std::mt19937_64& random, std::uint64_t count,
                                     std::uint64_t keys) {
    std::pair<rows, plain_rows> made;
    for (std::uint64_t i = 0; i < count; ++i) {
        const std::uint64_t key = random() % keys;
        const std::string text = std::to_string(random() % 10);
        const bool is_new = made.second.emplace(key, text).second;
        REQUIRE(made.first.insert({key, text}) == is_new);
    }
    check_same(made.first, made.second);
    return made;
}

}  // namespace

TEST_CASE("sorted_rows are a map, for any number of rows") {
    std::mt19937_64 random(test::seed());
    for (const std::uint64_t count : {0U, 3U, 130U, 2'000U}) {
        auto [some, plain] = any_rows(random, count, 2 * count + 1);
        for (std::uint64_t key = 0; key < 2 * count + 2; ++key) {
            const auto at = plain.lower_bound(key);
            const auto found = some.lower_bound(key);
            REQUIRE((found == some.end()) == (at == plain.end()));
            if (at != plain.end()) REQUIRE(found->key == at->first);
            const named_row* const same = some.find(key);
            REQUIRE((same != nullptr) == plain.contains(key));
            if (same != nullptr) REQUIRE(same->text == plain.at(key));
        }

        rows copy = some;
        REQUIRE(copy == some);
        rows moved = std::move(copy);
        REQUIRE(moved == some);
        REQUIRE(copy.empty());  // NOLINT(bugprone-use-after-move): it is empty then
        REQUIRE(copy.insert({1, "again"}));

        const auto is_out = [](std::uint64_t key) { return key % 3 == 0 || key / 100 % 2 == 0; };
        moved.erase_if([&](const named_row& x) { return is_out(x.key); });
        plain_rows rest = plain;
        std::erase_if(rest, [&](const auto& x) { return is_out(x.first); });
        check_same(moved, rest);

        while (!plain.empty()) {
            const std::uint64_t key = random() % (2 * count + 1);
            REQUIRE(some.erase(key) == (plain.erase(key) == 1));
            if (plain.size() % 64 == 0) check_same(some, plain);
        }
        check_same(some, plain);
        REQUIRE(some.insert({1, "again"}));
        check_same(some, {{1, "again"}});
    }
}

TEST_CASE("sorted_rows that are appended are equal to those that were inserted") {
    rows appended, inserted;
    for (std::uint64_t key = 0; key < 1'000; ++key) {
        appended.append({key, ""});
        REQUIRE(inserted.insert({999 - key, ""}));
    }
    CHECK(appended == inserted);
    CHECK(inserted.erase(std::uint64_t{500}));
    CHECK_FALSE(appended == inserted);
}

TEST_CASE("sorted_rows are joined, and told beside each other, few with many and many with many") {
    std::mt19937_64 random(test::seed());
    for (const auto& [mine, theirs] :
         {std::pair(0U, 5U), {5U, 0U}, {5U, 7U}, {3'000U, 4U}, {4U, 3'000U}, {900U, 1'500U}}) {
        auto [some, plain] = any_rows(random, mine, 4'000);
        auto [more, plain_more] = any_rows(random, theirs, 4'000);

        auto next = plain.begin();
        some.for_each_beside(more, [&](const named_row& x, const named_row* other) {
            REQUIRE(x == named_row{next->first, next->second});
            ++next;
            const auto at = plain_more.find(x.key);
            REQUIRE((other != nullptr) == (at != plain_more.end()));
            if (other != nullptr) REQUIRE(other->text == at->second);
        });
        REQUIRE(next == plain.end());

        some.join(std::move(more), [](named_row& own, named_row&& x) { own.text += x.text; });
        for (const auto& [key, text] : plain_more) plain[key] += text;
        check_same(some, plain);
    }
}
