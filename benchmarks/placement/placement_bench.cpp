// SPDX-License-Identifier: BSL-1.0

// The three copies of a key among 1,000 nodes with 128 points each. The floors are to read a random place of an array of the
// ring's size, to walk a std::map of the same points, and to sort them.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/rendezvous.hpp>
#include <coterie/placement/token.hpp>

#include "placement/numbered.hpp"
#include "support/measure.hpp"

namespace {

using namespace coterie::placement;
using bench::numbered;

/// Hashes of keys, drawn before they are needed.
const std::vector<std::uint64_t>& hashes() {
    static const std::vector<std::uint64_t> drawn = [] {
        coterie::rng random(1);
        std::vector<std::uint64_t> all(1 << 16);
        for (std::uint64_t& hash : all) hash = random();
        return all;
    }();
    return drawn;
}

template <class Look>
auto each_key(Look look) {
    (void)look(hashes()[0]);  // builds its table before the time starts
    return [look, i = std::size_t{0}]() mutable { return look(hashes()[++i & 0xFFFF]); };
}

const hash_ring& ring() {
    static const hash_ring made = hash_ring::make(numbered(1'000)).value();
    return made;
}

const std::vector<std::pair<std::uint64_t, std::uint32_t>>& points() {
    static const auto drawn = [] {
        coterie::rng random(2);
        std::vector<std::pair<std::uint64_t, std::uint32_t>> all;
        for (std::uint32_t i = 0; i < 128'000; ++i) all.emplace_back(random(), i / 128);
        return all;
    }();
    return drawn;
}

std::uint64_t walk_map(std::uint64_t hash) {
    static const std::map<std::uint64_t, std::uint32_t> map(points().begin(), points().end());
    std::uint64_t found[3] = {~0U, ~0U, ~0U};
    std::size_t count = 0;
    for (auto at = map.lower_bound(hash); count < 3; ++at) {
        if (at == map.end()) at = map.begin();
        if (at->second != found[0] && at->second != found[1]) found[count++] = at->second;
    }
    return found[0] + found[1] + found[2];
}

std::uint32_t sum_of_three(node_list list) {
    return list[0].sorted_position() + list[1].sorted_position() + list[2].sorted_position();
}

std::uint64_t read_array(std::uint64_t hash) {
    static const std::vector<std::uint64_t> array(128'000 * 28 / sizeof(std::uint64_t), 1);
    return array[(hash >> 32) * array.size() >> 32];
}

[[maybe_unused]] const bool registered = [] {
    bench::measure_call("read_a_random_place", {}, each_key(read_array));
    bench::measure_call("walk_a_map_for_3_of_1000", {}, each_key(walk_map));
    bench::measure_call("ring_3_of_1000", bench::at_most("read_a_random_place", 12),
                        each_key([](std::uint64_t hash) {
                            const auto list = ring().replicas(hash_token(hash));
                            return sum_of_three(list);
                        }));
    bench::measure_call("ring_3_of_1000_beside_the_map",
                        bench::at_most("walk_a_map_for_3_of_1000", 0.1),
                        each_key([](std::uint64_t hash) {
                            const auto list = ring().replicas(hash_token(hash));
                            return sum_of_three(list);
                        }));
    bench::measure_call("sort_128000_points", {}, [] {
        auto sorted = points();
        std::sort(sorted.begin(), sorted.end());
        return sorted[5].first;
    });
    bench::measure_call("make_a_ring_of_1000", bench::at_most("sort_128000_points", 3),
                        [] { return hash_ring::make(numbered(1'000))->points(); });
    bench::measure_call("jump_among_1000", "read_a_random_place", each_key([](std::uint64_t hash) {
                            return jump_hash(hash_token(hash), 1'000);
                        }));
    bench::measure_call(
        "maglev_among_1000", "read_a_random_place",
        [look = each_key([table = maglev::make(numbered(1'000)).value()](std::uint64_t hash) {
             return table.owner(hash_token(hash)).sorted_position();
         })]() mutable { return look(); });
    bench::measure_call(
        "rendezvous_among_30", "read_a_random_place",
        [look = each_key([nodes = rendezvous::make(numbered(30)).value()](std::uint64_t hash) {
             return nodes.owner(hash_token(hash)).sorted_position();
         })]() mutable { return look(); });
    return true;
}();

}  // namespace
