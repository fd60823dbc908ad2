// SPDX-License-Identifier: BSL-1.0

// The values that debugger_test.py prints with gdb. What gdb must print stands above each of them.

#include <cstdint>
#include <optional>
#include <string>

#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

namespace {

void stop_here() { asm volatile(""); }

}  // namespace

int main() {
    using namespace coterie;
    using causality::replica_id;
    using std::string;
    const replica_id ann{1, 0}, bob{2, 5};
    const auto noon = causality::hybrid_timestamp::compose(
        sys_milliseconds(std::chrono::milliseconds(1'700'000'000'123)), 7);
    manual_clock still(noon->physical());

    // gdb: 01ARZ3NDEKTSV4RRFFQ69G5FAV (2016-07-30 23:54:10.259 UTC)
    const auto ulid = *id::ulid::parse("01ARZ3NDEKTSV4RRFFQ69G5FAV");
    // gdb: 017f22e2-79b0-7cc3-98c4-dc0c0c07398f (2022-02-22 19:22:22.000 UTC)
    const auto uuid_v7 = *id::uuid::parse("017f22e2-79b0-7cc3-98c4-dc0c0c07398f");
    // gdb: 1ec9414c-232a-6b00-b3c8-9f6bdeced846 (2022-02-22 19:22:22.000 UTC)
    const auto uuid_v6 = *id::uuid::parse("1ec9414c-232a-6b00-b3c8-9f6bdeced846");
    // gdb: 919108f7-52d1-4320-9bac-f847db4148a8
    const auto uuid_v4 = *id::uuid::parse("919108f7-52d1-4320-9bac-f847db4148a8");
    // gdb: 175928847299117063 (2016-04-30 11:18:25.796 UTC)
    const auto discord = *id::snowflake<id::layouts::discord>::from_value(175'928'847'299'117'063);
    // gdb: 32768 (1970-01-01 00:00:01.010 UTC)
    const auto safe = *id::snowflake<id::layouts::js_safe53_since<1000>>::from_value(32'768);

    // gdb: 2.5
    const replica_id replica = bob;
    // gdb: 2.5:17
    const causality::dot<> dot{bob, 17};
    // gdb: 9 at "bob"
    const causality::lamport_timestamp<string> lamport{9, "bob"};
    // gdb: 1700000000123,7 (2023-11-14 22:13:20.123 UTC)
    const auto hybrid = *noon;
    // gdb: 1700000000123,2 (2023-11-14 22:13:20.123 UTC)
    causality::hybrid_logical_clock<manual_clock&> hybrid_clock({}, still);
    // gdb: 1700000000123,1 (2023-11-14 22:13:20.123 UTC)
    causality::atomic_hybrid_logical_clock<manual_clock&> atomic_hybrid({}, still);
    // gdb: 2
    causality::lamport_clock lamport_clock;
    // gdb: 1
    causality::atomic_lamport_clock atomic_clock;
    // gdb: version_vector of 2 = {[1.0] = 3, [2.5] = 1}
    causality::version_vector<> versions;
    // gdb: vector_clock of 1 = {["ann"] = 1}
    causality::vector_clock<string> vector_clock;
    // gdb: {1.0: 1-2 4 7-8, 2.5: 3}
    causality::causal_context<> context;

    // gdb: g_set of 2 = {3, 5}
    crdt::g_set<int> grown;
    // gdb: two_phase_set of 1 = {5}
    crdt::two_phase_set<int> two_phase;
    // gdb: or_set of 2 = {"pears", "apples"}
    crdt::or_set<string> cart;
    // gdb: or_set of 0
    const crdt::or_set<string> nothing;
    // gdb: rw_set of 1 = {"apples"}
    crdt::rw_set<string> wishes;
    // gdb: lww_map of 1 = {["name"] = "Ann"}
    crdt::lww_map<string, string> profile;
    // gdb: or_map of 2 = {["fruit"] = set of 1 = {"plums"}, ["nuts"] = set of 1 = {"almonds"}}
    crdt::or_map<string, crdt::or_set<string>> lists;
    // gdb: or_map of 1 = {["likes"] = 3}
    crdt::or_map<string, crdt::pn_counter<>> counts;
    // gdb: or_map of 1 = {["likes"] = 7}
    crdt::or_map<string, crdt::g_counter<>> grown_counts;
    // gdb: or_map of 1 = {["score"] = 9}
    crdt::or_map<string, crdt::max_register<int>> scores;
    // gdb: or_map of 1 = {["tags"] = set of 1 = {"new"}}
    crdt::or_map<string, crdt::rw_set<string>> tags;
    // gdb: or_map of 1 = {["a"] = map of 1 = {["b"] = 1}}
    crdt::or_map<string, crdt::or_map<string, crdt::pn_counter<>>> nested;
    // gdb: or_map of 1 = {["on"] = marked by 1}
    crdt::or_map<string, crdt::ew_flag<>> switches;
    // gdb: 12
    crdt::g_counter<> likes;
    // gdb: -4
    crdt::pn_counter<> balance;
    // gdb: -3
    crdt::or_counter<> line;
    // gdb: or_map of 1 = {["tea"] = 5}
    crdt::or_map<string, crdt::or_counter<>> lines;
    // gdb: 6
    crdt::bounded_counter<> stock;
    // gdb: lww_register = {value = "Ann", timestamp = 1700000000123,7 (2023-11-14 22:13:20.123 UTC), replica = 1.0}
    crdt::lww_register<string> name;
    // gdb: lww_register without a value
    const crdt::lww_register<string> no_name;
    // gdb: mv_register of 2 = {"red", "blue"}
    crdt::mv_register<string> colour;
    // gdb: 17
    crdt::max_register<int> best;
    // gdb: no value
    const crdt::min_register<int> least;
    // gdb: enabled
    crdt::ew_flag<> on;
    // gdb: disabled
    crdt::dw_flag<> off;
    // gdb: g_set of 400 = {0, 1, 2, [...] 197, 198, 199...}
    crdt::g_set<int> many;
    // gdb: or_set of 150 = {1, 2, 3, [...] 148, 149, 150}
    crdt::or_set<int> reordered;

    const bool has_time = hybrid_clock.now() && hybrid_clock.now() && hybrid_clock.now() &&
                          atomic_hybrid.now() && atomic_hybrid.now();
    bool is_done = has_time && lamport_clock.tick().has_value() &&
                   lamport_clock.tick().has_value() && atomic_clock.tick().has_value() &&
                   vector_clock.increment("ann").has_value();
    versions.raise(ann, 3);
    versions.raise(bob, 1);
    for (const std::uint64_t counter : {1, 2, 4, 7, 8}) context.insert({ann, counter});
    context.insert({bob, 3});
    grown.add(5);
    grown.add(3);
    two_phase.add(3);
    two_phase.add(5);
    two_phase.remove(3);
    is_done = is_done && cart.add(ann, "pears") && cart.add(bob, "apples");
    is_done = is_done && wishes.add(ann, "pears") && wishes.remove(ann, "pears") &&
              wishes.add(ann, "apples");
    profile.assign_at(ann, hybrid, "name", "Ann");
    profile.assign_at(ann, hybrid, "age", "7");
    profile.remove_at(bob, hybrid, "age");
    is_done = is_done &&
              lists.update(ann, "fruit", [&](auto& set) { return set.add(ann, "plums"); }) &&
              lists.update(ann, "nuts", [&](auto& set) { return set.add(ann, "almonds"); }) &&
              counts.update(ann, "likes", [&](auto& count) { return count.increment(ann, 5); }) &&
              counts.update(bob, "likes", [&](auto& count) { return count.decrement(bob, 2); });
    is_done =
        is_done &&
        grown_counts.update(ann, "likes", [&](auto& count) { return count.increment(ann, 7); }) &&
        scores.update(ann, "score", [&](auto& score) { return score.assign(9); }) &&
        tags.update(ann, "tags", [&](auto& set) { return set.add(ann, "new"); }) &&
        switches.update(ann, "on", [&](auto& flag) { return flag.enable(ann); }) &&
        nested.update(ann, "a", [&](auto& map) {
            return map.update(ann, "b", [&](auto& count) { return count.increment(ann, 1); });
        });
    is_done = is_done && likes.increment(ann, 7) && likes.increment(bob, 5) &&
              balance.increment(ann, 1) && balance.decrement(bob, 5) && stock.increment(ann, 10) &&
              stock.transfer(ann, bob, 5) && stock.decrement(bob, 4);
    name.assign_at(ann, hybrid, "Ann");
    is_done = is_done && line.increment(ann, 1) && line.decrement(bob, 4) &&
              lines.increment(ann, "tea", 2) && lines.increment(ann, "tea", 3);
    crdt::mv_register<string> other;
    is_done = is_done && colour.assign(ann, "red") && other.assign(bob, "blue");
    colour.merge(other);
    best.assign(17);
    best.assign(3);
    is_done = is_done && on.enable(ann) && off.disable(ann);
    for (int i = 0; i < 400; ++i) many.add(i);
    crdt::or_set<int> origin;
    const auto late = origin.add(ann, 1).value();
    for (int i = 2; i <= 150; ++i) reordered.merge(origin.add(ann, i).value());
    reordered.merge(late);
    stop_here();
    return is_done ? 0 : 1;
}
