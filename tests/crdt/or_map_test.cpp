// SPDX-License-Identifier: BSL-1.0
#include <coterie/causality/causal_context.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/or_map.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>

#include "crdt/replicas.hpp"
#include "crdt/specifications/or_map.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coterie::causality::replica_id;
using coterie::crdt::crdt_errc;
using coterie::test::largest;
using coterie::test::or_map_case;
using coterie::test::or_map_of_largest_case;

namespace {

using set = crdt::or_set<std::string>;

constexpr replica_id a{1, 0}, b{2, 0};

}  // namespace

TEST_CASE("an or_map of or_sets has what was added and not removed, by element, key or all") {
    test::check_specification<or_map_case>(60, 100);
}

TEST_CASE("an or_map of lattices without dots has what no remove has seen") {
    test::check_order(largest{3}, largest{4});
    test::check_specification<or_map_of_largest_case>(60, 60);
}

TEST_CASE("two replicas that create a key at once have created one value (loro#759)") {
    using inner = crdt::or_map<std::string, crdt::mv_register<int>>;
    crdt::or_map<std::string, inner> x, y;
    const auto set_field = [](auto& m, replica_id r, const char* key, const char* field, int v) {
        REQUIRE(m.update(r, key, [&](inner& i) {
                     return i.update(r, field, [&](auto& reg) { return reg.assign(r, v); });
                 }).has_value());
    };
    set_field(x, a, "cfg", "logo", 1);
    set_field(y, b, "cfg", "bg", 2);
    x.merge(y);
    y.merge(x);
    CHECK(x == y);
    const auto cfg = x.find("cfg");
    REQUIRE(cfg.has_value());
    CHECK(cfg->keys() == std::vector<std::string>{"bg", "logo"});
    CHECK(cfg->find("logo")->values() == std::vector<int>{1});
    CHECK(cfg->find("bg")->values() == std::vector<int>{2});
}

TEST_CASE("a key that was removed leaves nothing, and begins anew") {
    crdt::or_map<std::string, set> x, y;
    (void)x.update(a, "k", [](set& s) { return s.add(a, "ann"); });
    y.merge(x);
    x.remove(a, "k");
    CHECK_FALSE(x.contains("k"));
    CHECK_FALSE(x.find("k").has_value());
    (void)x.update(a, "k", [](set& s) { return s.add(a, "sue"); });
    y.merge(x);
    CHECK(y.find("k")->contains("sue"));
    CHECK_FALSE(y.find("k")->contains("ann"));
}

TEST_CASE("an update that a remove does not know of survives, and the key with it") {
    crdt::or_map<std::string, set> x, y;
    (void)x.update(a, "k", [](set& s) { return s.add(a, "ann"); });
    y.merge(x);
    x.remove(a, "k");
    (void)y.update(b, "k", [](set& s) { return s.add(b, "bob"); });
    x.merge(y);
    y.merge(x);
    CHECK(x == y);
    CHECK(x.find("k")->contains("bob"));
    CHECK_FALSE(x.find("k")->contains("ann"));
}

TEST_CASE("a remove of what has not arrived outlives the removal of its key (riak_dt#99)") {
    using sets = crdt::or_map<std::string, set>;
    sets there, here;
    REQUIRE(there.update(a, "field", [&](set& s) { return s.add(a, "z"); }).has_value());
    const auto read = there.find("field")->observed("z");
    REQUIRE(here.update(b, "field", [&](set& s) { return s.remove_observed(read); }).has_value());
    here.remove(b, "field");
    here.merge(there);
    CHECK_FALSE(here.contains("field"));
    there.merge(here);
    CHECK(there == here);
}

TEMPLATE_TEST_CASE("a map of counters has what each replica had counted when no remove knew of it",
                   "", (crdt::or_map<std::uint32_t, crdt::g_counter<>>),
                   (crdt::or_map<std::uint32_t, crdt::pn_counter<>>),
                   (crdt::or_map<std::uint32_t, crdt::or_map<std::uint32_t, crdt::g_counter<>>>),
                   (crdt::or_map<std::uint32_t, crdt::or_map<std::uint32_t, crdt::pn_counter<>>>)) {
    test::check_specification<test::counters_case<TestType>>(60, 100);
}

TEST_CASE("of a counter a remove takes what it has seen, by replica (riak_dt#98)") {
    using amounts = crdt::or_map<std::string, crdt::pn_counter<>>;
    const auto count = [](amounts& m, replica_id r, std::uint64_t n) {
        REQUIRE(m.update(r, "apples", [&](auto& c) { return c.increment(r, n); }).has_value());
    };
    amounts x;
    count(x, a, 3);
    amounts y = x;
    count(y, b, 1);
    x.remove_unless_concurrently_updated(a, "apples");
    CHECK_FALSE(x.contains("apples"));
    for (int i = 0; i < 100; ++i) count(x, a, 2);
    CHECK(x.find("apples")->value() == 200);
    x.merge(y);
    y.merge(x);
    CHECK(x == y);
    CHECK(x.find("apples")->value() == 201);
    // A replica that counts on while somebody else removes says all that it had said.
    amounts z = x;
    z.remove_unless_concurrently_updated({3, 0}, "apples");
    count(x, a, 5);
    x.merge(z);
    CHECK(x.find("apples")->value() == 205);
}

TEST_CASE("a counter that is read from a map does not wrap") {
    crdt::or_map<int, crdt::pn_counter<>> map;
    constexpr auto almost_all = (std::uint64_t{1} << 63) - 1;
    REQUIRE(map.update(a, 1, [&](auto& c) { return c.decrement(a, almost_all); }).has_value());
    auto counter = map.find(1).value();
    CHECK(counter.decrement(b, 2) == coterie::unexpected(crdt_errc::counter_overflow));
    CHECK(counter.decrement(b, 1).has_value());
}

TEST_CASE("only the latest total of a replica counts, whichever deltas are missing") {
    using amounts = crdt::or_map<std::string, crdt::g_counter<>>;
    const auto add = [](amounts& m, replica_id r, int n) {
        return m.update(r, "k", [&](auto& c) { return c.increment(r, n); }).value();
    };
    amounts x, y;
    y.merge(add(x, a, 3));
    const auto late = add(x, a, 1);
    y.merge(add(x, a, 1));
    CHECK(y.find("k")->value() == 5);
    CHECK(y.find("k")->value_of(a) == 5);

    // The lagging replica counts what it adds, and nothing of the total that is out of date.
    x.merge(add(y, b, 10));
    CHECK(x.find("k")->value() == 15);
    CHECK(y.find("k")->value() == 15);

    // A total that begins anew shows that the earlier ones were removed.
    const auto removed = x.remove_unless_concurrently_updated(a, "k");
    y.merge(add(x, a, 2));
    CHECK(y.find("k")->value_of(a) == 2);
    y.merge(removed);
    y.merge(late);
    CHECK(y.find("k")->value() == 2);
    CHECK(x == y);
}

TEST_CASE("bounded_counters in a map: nothing is taken twice, in whatever order updates arrive") {
    using stocks =
        crdt::or_map<std::uint32_t, crdt::or_map<std::uint32_t, crdt::bounded_counter<>>>;
    STATIC_REQUIRE_FALSE(stocks::is_removable);
    STATIC_REQUIRE((crdt::or_map<int, crdt::pn_counter<>>::is_removable));
    std::mt19937_64 random(test::seed());
    for (int round = 0; round < 60; ++round) {
        std::vector<stocks> states(3), deltas;
        std::int64_t truth = 0;
        for (int step = 0; step < 80; ++step) {
            const std::size_t i = random() % 3, j = random() % 3;
            const replica_id me{i + 1, 0}, other{j + 1, 0};
            const std::uint64_t n = random() % 6, what = random() % 6;
            if (what == 5) {
                states[i].merge(deltas.empty() || n < 3 ? states[j]
                                                        : deltas[random() % deltas.size()]);
                continue;
            }
            const auto delta = states[i].update(me, 7, [&](auto& inner) {
                return inner.update(me, 8, [&](crdt::bounded_counter<>& c) {
                    return what < 2   ? c.increment(me, n)
                           : what < 4 ? c.decrement(me, n)
                                      : c.transfer(me, other, n);
                });
            });
            if (!delta.has_value()) {
                REQUIRE(delta.error() == crdt_errc::not_enough_quota);
                continue;
            }
            deltas.push_back(*delta);
            const auto moved = static_cast<std::int64_t>(n);
            truth += what < 2 ? moved : what < 4 ? -moved : 0;
            REQUIRE(truth >= 0);
        }
        stocks all;
        std::ranges::shuffle(deltas, random);
        for (const auto& d : deltas) all.merge(d);
        const auto value = all.contains(7) ? all.find(7)->find(8)->value() : 0;
        REQUIRE(value == static_cast<std::uint64_t>(truth));
    }
}

TEST_CASE("an update that fails changes nothing") {
    crdt::or_map<std::string, set> x;
    (void)x.update(a, "k", [](set& s) { return s.add(a, "ann"); });
    const auto before = x;
    const auto failed = x.update(a, "k", [](set&) -> coterie::expected<set, crdt_errc> {
        return coterie::unexpected(crdt_errc::dots_exhausted);
    });
    CHECK(failed == coterie::unexpected(crdt_errc::dots_exhausted));
    CHECK(x == before);
    const auto untouched = x.update(a, "new", [](set& s) { return s.remove(a, "nothing"); });
    REQUIRE(untouched.has_value());
    CHECK(x == before);
}

TEST_CASE("an or_map of flags") {
    crdt::or_map<std::string, crdt::ew_flag<>> x;
    (void)x.update(a, "on", [](auto& f) { return f.enable(a); });
    CHECK(x.find("on")->is_enabled());
    (void)x.update(a, "on", [](auto& f) { return f.disable(a); });
    // A flag without marks is a value without dots: the key is gone.
    CHECK_FALSE(x.contains("on"));
    CHECK_FALSE(x.find_or_default("on").is_enabled());
}

TEST_CASE("the default value of an absent key has the context of the map") {
    crdt::or_map<std::string, set> x;
    REQUIRE(x.update(a, "k", [](set& s) { return s.add(a, "ann"); }).has_value());
    const set before_remove = x.find_or_default("k");
    CHECK(before_remove.contains("ann"));
    x.remove(a, "k");

    set absent = x.find_or_default("k");
    absent.merge(before_remove);
    CHECK(absent.empty());
    REQUIRE(absent.add(a, "bob").has_value());
    REQUIRE(x.update(a, "k", [&](set&) { return absent; }).has_value());
    CHECK(x.find_or_default("k").contains("bob"));
}

TEST_CASE("an update fails if its function copies or encodes the map without the lent value") {
    using sets = crdt::or_map<std::string, set>;
    sets x;
    REQUIRE(x.update(a, "k", [](set& s) { return s.add(a, "ann"); }).has_value());
    const sets before = x;
    const int use = GENERATE(0, 1, 2);
    const auto result = x.update(a, "k", [&](set& s) {
        if (use == 0) (void)encode(x);
        if (use == 1) (void)sets(x);
        if (use == 2) (void)x.delta_since(before);
        return s.add(a, "bob");
    });
    CHECK(result == coterie::unexpected(crdt_errc::update_in_progress));
    CHECK(x == before);
}

TEST_CASE("a value and its map share their context, and change it independently") {
    crdt::or_map<std::string, set> x;
    const auto add = [&x](std::uint64_t r) {
        REQUIRE(x.update({r, 1}, "k", [r](set& s) { return s.add({r, 1}, "ann"); }).has_value());
    };
    for (std::uint64_t r = 1; r <= 20; ++r) add(r);
    auto merged = decltype(x)();
    merged.merge(x);
    using coterie::causality::detail::context_access;
    for (const auto& map : {x, merged, decode<decltype(x)>(encode(x)).value()})
        CHECK(&context_access::read(map.find("k")->context()) ==
              &context_access::read(map.context()));

    const set first = x.find("k").value();
    set second = x.find("k").value();
    REQUIRE(second.add({21, 1}, "bob").has_value());
    add(22);
    CHECK(first.context() == merged.context());
    CHECK(second.context().contains({{21, 1}, 1}));
    CHECK_FALSE(second.context().contains({{22, 1}, 1}));
    CHECK_FALSE(x.context().contains({{21, 1}, 1}));
}

TEST_CASE("hostile bytes of or_maps") {
    crdt::or_map<std::string, set> x;
    (void)x.update(a, "k", [](set& s) { return s.add(a, "ann"); });
    (void)x.update(b, "k", [](set& s) { return s.add(b, "bob"); });
    (void)x.update(b, "l", [](set& s) { return s.add(b, ""); });
    test::check_hostile_bytes(x);
    crdt::or_map<std::uint32_t, largest> y;
    (void)y.update(a, 7, [](largest& v) { return v.raise(5); });
    (void)y.update(b, 9, [](largest& v) { return v.raise(6); });
    test::check_hostile_bytes(y);
}

TEST_CASE("bytes in which an event stands under two keys are refused") {
    using marks = crdt::rw_set<std::uint8_t, std::uint8_t>;
    using texts =
        crdt::or_map<std::uint8_t, crdt::mv_register<std::uint8_t, std::uint8_t>, std::uint8_t>;
    using nested = crdt::or_map<std::uint8_t, texts, std::uint8_t>;
    const auto check = [](auto type, std::vector<int> numbers, std::size_t second) {
        std::vector<std::byte> bytes;
        for (const int n : numbers) bytes.push_back(static_cast<std::byte>(n));
        REQUIRE(decode<decltype(type)>(bytes).has_value());
        bytes[second] = std::byte{1};  // the counter of the second event
        const auto twice = decode<decltype(type)>(bytes);
        REQUIRE_FALSE(twice.has_value());
        CHECK(twice.error().code == decode_errc::invalid_value);
    };
    // Context: replica 7 with 2 events, no cloud. Keys 3 and 4, each with an event of its own.
    check(marks(), {1, 7, 2, 0, 2, 3, 1, 7, 1, 1, 4, 1, 7, 2, 1}, 13);
    check(texts(), {1, 7, 2, 0, 2, 3, 1, 7, 1, 9, 4, 1, 7, 2, 9}, 13);
    check(nested(), {1, 7, 2, 0, 2, 3, 1, 5, 1, 7, 1, 9, 4, 1, 5, 1, 7, 2, 9}, 17);
}

TEST_CASE("an or_map finds a dot that was used twice: under two keys, or in one value") {
    using lists = crdt::or_map<std::string, crdt::or_map<std::string, crdt::or_set<int>>>;
    const auto add = [](const char* key, const char* list, int x) {
        return [=](lists& m) {
            const replica_id r{1, 1};
            REQUIRE(m.update(r, key, [&](auto& inner) {
                         return inner.update(r, list, [&](auto& s) { return s.add(r, x); });
                     }).has_value());
        };
    };
    test::check_reused_dot_is_found<lists>(add("k", "l", 1), add("k", "l", 2));
    test::check_reused_dot_is_found<lists>(add("k", "l", 1), add("k", "m", 1));
    test::check_reused_dot_is_found<lists>(add("k", "l", 1), add("n", "l", 1));

    using amounts = crdt::or_map<std::string, crdt::pn_counter<>>;
    const auto count = [](std::uint64_t n) {
        return [=](amounts& m) {
            const replica_id r{1, 1};
            REQUIRE(m.update(r, "k", [&](auto& c) { return c.increment(r, n); }).has_value());
        };
    };
    test::check_reused_dot_is_found<amounts>(count(1), count(2));
}

TEST_CASE("a nested map finds a dot that was used under two inner keys") {
    using document = crdt::or_map<std::string, crdt::or_map<std::string, set>>;
    const auto with = [](const char* outer, const char* inner, const char* element) {
        document d;
        (void)d.update(a, outer, [&](auto& fields) {
            return fields.update(a, inner, [&](set& s) { return s.add(a, element); });
        });
        return d;
    };
    const document first = with("k", "f", "x");
    CHECK_FALSE(first.find_reused_dot(with("k", "f", "x")).has_value());
    CHECK(first.find_reused_dot(with("k", "f", "y")).has_value());
    CHECK(first.find_reused_dot(with("k", "g", "x")).has_value());
    CHECK(first.find_reused_dot(with("l", "f", "x")).has_value());
}

#if COTERIE_DETAIL_CONSTEXPR_CONTAINERS
TEST_CASE("a value in static storage is ready before any code runs") {
    static constinit set words;
    static constinit crdt::pn_counter<> counter;
    static constinit crdt::or_map<int, crdt::ew_flag<>> map;
    CHECK(words.empty());
    CHECK(counter.value() == 0);
    CHECK(map.empty());
}
#endif

TEST_CASE("the context of a temporary value outlives it") {
    crdt::or_map<int, set> map;
    REQUIRE(map.update(a, 7, [](set& names) { return names.add(a, "ann"); }));
    const auto& events = map.find_or_default(7).context();
    static_assert(!std::is_reference_v<decltype(map.find_or_default(7).context())>);
    CHECK(events == map.context());
}

TEST_CASE("a loop over the result of find keeps the value alive") {
    crdt::or_map<int, set> map;
    REQUIRE(map.update(a, 7, [](set& names) { return names.add(a, "ann"); }));
    static_assert(std::is_same_v<decltype(*map.find(7)), const set>);
    static_assert(std::is_same_v<decltype(map.find(7).value()), const set>);
    std::string all;
    for (const std::string& name : *map.find(7)) all += name;
    CHECK(all == "ann");
}

TEST_CASE("the result of find works as a std::optional") {
    crdt::or_map<int, set> map;
    REQUIRE(map.update(a, 7, [](set& names) { return names.add(a, "ann"); }));
    const std::optional<set> plain = map.find(7);
    auto found = map.find(7);
    CHECK((found == plain && plain == found && found == map.find(7) && found == *plain));
    CHECK((found != std::nullopt && found != map.find(8) && found <= plain && plain <= found));
    CHECK((map.find(8) == map.find(9) && map.find(8) == std::as_const(map).find(9)));
    CHECK((std::as_const(map).find(9) == map.find(8) && map.find(8) == std::nullopt));
    CHECK(((map.empty() ? std::nullopt : map.find(7)) == plain));
    CHECK(((map.empty() ? std::optional<set>() : map.find(7)) == plain));
    CHECK(((map.empty() ? plain : found) == plain));
    CHECK(encode(found) == encode(plain));

    REQUIRE(found->add(a, "bob"));
    CHECK(found->size() == 2);
    CHECK(map.find(7)->size() == 1);
    found = std::nullopt;
    found = set();
    found = {};
    CHECK_FALSE(found.has_value());
    found = plain;
    CHECK((found == plain));
}

TEST_CASE("a remove can uncover the overwritten value of a register, but not in an lww_map") {
    using title = crdt::lww_register<std::string, int>;
    crdt::or_map<int, title> here;
    crdt::or_map<int, title> there;
    const auto shown = [&here] {
        const title found = here.find(7).value();
        return *found.get_if();
    };
    REQUIRE(here.update(a, 7, [](title& name) { return name.assign_at(a, 1, "old"); }));
    REQUIRE(there.update(b, 7, [](title& name) { return name.assign_at(b, 2, "new"); }));
    here.merge(there);
    CHECK(shown() == "new");
    here.merge(there.remove(b, 7));
    CHECK(shown() == "old");

    crdt::lww_map<int, std::string, int> ours;
    crdt::lww_map<int, std::string, int> theirs;
    ours.assign_at(a, 1, 7, "old");
    ours.merge(theirs.assign_at(b, 2, 7, "new"));
    ours.merge(theirs.remove_at(b, 3, 7));
    CHECK_FALSE(ours.contains(7));
}
