// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/shared_index.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

struct counted {
    std::string key;
    int count = 0;
};
using ranked_key = std::pair<std::uint64_t, std::string>;
using listing = std::vector<std::pair<ranked_key, int>>;

listing list_from(const kv::shared_index<counted>& index, std::uint64_t first) {
    listing all;
    index.visit_from(first, [&](std::uint64_t rank, const counted& item) {
        all.push_back({{rank, item.key}, item.count});
        return true;
    });
    return all;
}

}  // namespace

TEST_CASE("an index is a sorted map, and its copies stay as they were on other threads") {
    const std::uint64_t ranks = GENERATE(1U, 7U, 1'000'000U);
    coterie::rng random(coterie::test::seed());
    kv::shared_index<counted> index;
    std::map<ranked_key, int> model;
    for (int round = 0; round < 30; ++round) {
        const listing before(model.begin(), model.end());
        listing of_copy;
        std::jthread reader([copy = index, &of_copy] { of_copy = list_from(copy, 0); });
        // The index grows, and then shrinks to nothing.
        const bool grows = round % 15 < 3;
        for (int step = 0; step < 1'000; ++step) {
            const std::uint64_t number = random() % 1'000;
            const ranked_key key(number % ranks, number == 0 ? "" : std::to_string(number));
            REQUIRE((index.find(key.first, key.second) != nullptr) == model.contains(key));
            if (!grows || random() % 4 == 0) {
                REQUIRE(index.erase(key.first, key.second) == (model.erase(key) == 1));
                continue;
            }
            const auto found = index.find_or_add(key.first, key.second);
            REQUIRE(found.second == !model.contains(key));
            found.first.count = ++model[key];
        }
        reader.join();
        REQUIRE(of_copy == before);
        REQUIRE(index.size() == model.size());
        const std::uint64_t rank = random() % 1'000 % (ranks + 1);
        const auto first = model.lower_bound({rank, ""});
        REQUIRE(list_from(index, rank) == listing(first, model.end()));
        REQUIRE(index.count_below(rank) ==
                static_cast<std::size_t>(std::distance(model.begin(), first)));
    }
}
