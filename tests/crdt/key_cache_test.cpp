// SPDX-License-Identifier: BSL-1.0

// The cache of keys and the index of dots point to entries. This test frees and moves entries in every way that a map
// can, and compares each lookup with a model.

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/random.hpp>
#include <coterie/crdt/detail/apply_change.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

using counters = crdt::or_map<std::string, crdt::pn_counter<>>;
using model = std::map<std::string, std::int64_t>;

constexpr causality::replica_id counting_replica{1, 1};
constexpr std::uint64_t key_count = 150;

std::string key_of(std::uint64_t number) {
    return "a key on the heap, " + std::to_string(number % key_count);
}

counters increment(counters& map, const std::string& key) {
    const auto add_one = [](auto& count) { return count.increment(counting_replica); };
    return map.update(counting_replica, key, add_one).value();
}

model found_in(const counters& map) {
    model found;
    for (std::uint64_t i = 0; i < key_count; ++i) {
        if (const auto count = map.find(key_of(i))) found[key_of(i)] = count->value();
    }
    return found;
}

void change_and_undo(counters& map, rng& random) {
    const crdt::detail::transaction<counters> never_kept(map);
    map.remove_unless_concurrently_updated(counting_replica, key_of(random()));
    if (random() % 4 == 0) map.clear_unless_concurrently_updated(counting_replica);
    for (int i = 0; i < 12; ++i) increment(map, key_of(random()));
}

}  // namespace

TEST_CASE("a map finds exactly its keys after removes, merges, undos, copies and moves") {
    rng random(test::seed());
    counters source;
    counters replica;
    model counts;
    for (int step = 0; step < 2'000; ++step) {
        const std::string key = key_of(random());
        const std::uint64_t action = random() % 100;
        if (action < 70) {
            replica.merge(increment(source, key));
            ++counts[key];
        } else if (action < 90) {
            const counters delta = source.remove_unless_concurrently_updated(counting_replica, key);
            replica.merge(action % 2 == 0 ? delta : source);
            counts.erase(key);
        } else if (action < 97) {
            change_and_undo(source, random);
        } else if (action < 99) {
            std::swap(source, replica);
        } else {
            replica = source;
        }
        if (action < 70) continue;
        REQUIRE(found_in(source) == counts);
        REQUIRE(found_in(replica) == counts);
    }
}
