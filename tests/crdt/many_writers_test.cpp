// SPDX-License-Identifier: BSL-1.0

// Sets with many blocks of dots, whose deltas arrive in any order and by way of other states.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

TEST_CASE("a set has what was added and not removed, however its deltas are shuffled and grouped") {
    using names = coterie::crdt::or_set<std::string, std::uint64_t>;
    const std::uint64_t writers = GENERATE(1U, 3U, 400U);
    coterie::rng random(coterie::test::seed());
    names origin;
    std::set<std::string> model;
    std::vector<names> deltas;
    for (int i = 0; i < 3'000; ++i) {
        const std::string name = std::string(random() % 2 * 20, '.') + std::to_string(i % 1'000);
        const std::uint64_t writer = random() % writers;
        if (random() % 4 == 0) {
            deltas.push_back(origin.remove(writer, name));
            model.erase(name);
        } else {
            deltas.push_back(origin.add(writer, name).value());
            model.insert(name);
        }
    }
    std::shuffle(deltas.begin(), deltas.end(), random);

    for (const std::size_t group_size : {1U, 7U, 1'000U}) {
        CAPTURE(writers, group_size);
        names replica;
        for (std::size_t first = 0; first < deltas.size(); first += group_size) {
            names group;
            for (std::size_t i = first; i < std::min(first + group_size, deltas.size()); ++i)
                group.merge(deltas[i]);
            replica.merge(group);
            replica.merge(deltas[random() % (first + 1)]);
        }
        CHECK(replica.size() == model.size());
        CHECK((std::set<std::string>(replica.begin(), replica.end()) == model));
        CHECK((replica == origin));
    }
}

TEST_CASE("a set that lacks some of its shuffled deltas is like one that got them in order") {
    using numbers = coterie::crdt::or_set<int, std::uint64_t>;
    coterie::rng random(coterie::test::seed());
    numbers origin;
    numbers ordered;
    std::vector<int> model;
    std::vector<numbers> deltas;
    for (int element = 1; element <= 1'200; ++element) {
        const numbers delta = origin.add(1, element).value();
        if (random() % 4 == 0) continue;
        deltas.push_back(delta);
        ordered.merge(delta);
        model.push_back(element);
    }
    std::shuffle(deltas.begin(), deltas.end(), random);
    numbers shuffled;
    for (const numbers& delta : deltas) shuffled.merge(delta);

    // The set shrinks through all of its layouts.
    while (!model.empty()) {
        REQUIRE(std::vector<int>(shuffled.begin(), shuffled.end()) == model);
        REQUIRE_FALSE(shuffled.contains(0));
        REQUIRE((shuffled == ordered && ordered == shuffled));
        REQUIRE(coterie::encode(shuffled) == coterie::encode(ordered));
        REQUIRE(shuffled.delta_since({}).size() == model.size());
        for (int i = 0; i < 20 && !model.empty(); ++i) {
            const int element = model[random() % model.size()];
            shuffled.merge(ordered.remove(2, element));
            std::erase(model, element);
        }
    }
}
