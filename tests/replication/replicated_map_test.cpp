// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include <coterie/crdt/or_set.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;

namespace {

using names = std::vector<std::string>;

const names five{"a", "b", "c", "d", "e"};

template <class Store>
std::size_t copies(const Store& s, const names& nodes, const std::string& key) {
    return static_cast<std::size_t>(std::ranges::count_if(nodes, [&](const std::string& name) {
        return s.at(name, key) != decltype(s.at(name, key))();
    }));
}

}  // namespace

TEST_CASE("a write can be read at every node", "[replicated_map]") {
    map_cluster<text> s(five);
    CHECK(s.write("a", "colour", "red").result == outcome::ok);
    for (const std::string& name : five) {
        const auto read = s.read(name, "colour");
        CHECK(read.result == outcome::ok);
        REQUIRE(read.value.has_value());
        CHECK(*read.value.get_if() == "red");
        CHECK_FALSE(s.read(name, "size").value.has_value());
    }
    CHECK(copies(s, five, "colour") == 3);
    CHECK(copies(s, s.replicas("colour"), "colour") == 3);
    CHECK(s.write("b", "colour", std::nullopt).result == outcome::ok);
    CHECK_FALSE(s.read("c", "colour").value.has_value());
    CHECK(s.read("c", "colour").value.is_deleted());
}

TEST_CASE("what cannot succeed is not sent", "[replicated_map]") {
    map_cluster<text> s(five);
    CHECK(s.begin_write("a", "k", "v", {.w = 4}).error() == not_sent::invalid_option);
    CHECK(s.begin_read("a", "k", {.is_atomic = true, .is_sloppy = true}).error() ==
          not_sent::invalid_option);
    CHECK(s.begin_read("a", "k", {.level = quorum::consistency_level::any}).error() ==
          not_sent::invalid_option);
    const names r = s.replicas("k");
    s.isolate(r[0]);
    s.isolate(r[1]);
    s.notice();
    const std::string other = *std::ranges::find_if(
        five, [&](const std::string& n) { return std::ranges::count(r, n) == 0; });
    CHECK(s.begin_write(other, "k", "v").error() == not_sent::unavailable);
    CHECK(s.begin_read(other, "k").error() == not_sent::unavailable);
    CHECK(s.mail().empty());
    // With one replica and two that stand in it can be written; later the others get it.
    CHECK(s.begin_write(other, "k", "v", {.pw = 2, .is_sloppy = true}).error() ==
          not_sent::unavailable);
    CHECK(s.write(other, "k", "v", {.w = 3, .is_sloppy = true}).result == outcome::ok);
    CHECK(copies(s, r, "k") == 1);
    s.heal();
    s.notice();
    s.run(10s);
    CHECK(copies(s, r, "k") == 3);
    CHECK(copies(s, five, "k") == 3);  // and those that stood in have forgotten it
}

TEST_CASE("a write that too few replicas take has an unknown end", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.isolate("b");
    s.isolate("c");
    const auto written = s.write("a", "k", "v");
    CHECK(written.result == outcome::timeout);
    CHECK(written.needed == 2);
    CHECK(written.got == 1);
    s.heal();
    CHECK(s.read("a", "k").value.value_or("nothing") == "v");  // it has happened after all
}

TEST_CASE("a read repairs replicas that are behind", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.write("a", "k", "old");
    s.isolate("c");
    s.write("a", "k", "new", {.w = 2});
    s.heal();
    CHECK(s.at("c", "k").value_or("nothing") == "old");
    CHECK(s.read("c", "k").value.value_or("nothing") == "new");
    CHECK(s.at("c", "k").value_or("nothing") == "new");
}

TEST_CASE("a read whose repair cannot begin ends once", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.isolate("c");
    s.write("a", "k", "v", {.w = 2});
    s.run(1s);
    s.heal();
    const auto read = s.begin_read("a", "k", {.r = 3, .repair = read_repair::blocking});
    std::deque<map_cluster<text>::letter> late;
    while (!s.mail().empty()) {
        const auto l = s.mail().front();
        s.mail().pop_front();
        if (l.from == "b")
            late.push_back(l);
        else
            s.deliver(l);
    }
    s.call("a", [](auto& m, steady_time now, auto&) { m.set_reachable("c", false, now); });
    for (const auto& l : late) s.deliver(l);
    CHECK(s.answer_to(read)->result == outcome::partial);
    // Later requests do not get in each other's way.
    const auto first = s.begin_read("a", "k");
    const auto second = s.begin_read("a", "k");
    s.settle();
    CHECK(s.answer_to(first).has_value());
    CHECK(s.answer_to(second).has_value());
}

TEST_CASE("fingerprints stand for values that are the same", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    s.write("a", "k", "old");
    s.isolate("c");
    s.write("a", "k", "new", {.w = 2});
    s.heal();
    const auto read = s.read("c", "k", {.by_fingerprint = true});
    CHECK(*read.value.get_if() == "new");
    CHECK(s.read("a", "k", {.r = 3, .by_fingerprint = true}).value.value_or("nothing") == "new");
    CHECK(s.at("c", "k").value_or("nothing") == "new");
}

TEST_CASE("writes that do not know of each other both stay", "[replicated_map]") {
    map_cluster<texts> s(five);
    s.write("a", "cart", {.value = "apples"});
    s.write("b", "cart", {.value = "pears"});
    const auto both = s.read("c", "cart").value;
    CHECK(both.values().size() == 2);
    s.write("d", "cart", {.seen = both.context(), .value = "apples, pears"});
    CHECK(s.read("e", "cart").value.values() == names{"apples, pears"});
    s.write("d", "cart", {.seen = s.read("a", "cart").value.context(), .value = {}});
    CHECK(s.read("e", "cart").value.is_deleted());
}

TEST_CASE("a replica that is slow to make an update does not hold it up", "[replicated_map]") {
    map_cluster<texts> s(five);
    const names r = s.replicas("cart");
    const std::string other = *std::ranges::find_if(
        five, [&](const std::string& n) { return std::ranges::count(r, n) == 0; });
    s.isolate(r[0]);  // and nobody knows
    CHECK(s.write(other, "cart", {.value = "apples"}).result == outcome::ok);
    s.heal();
    // The first one has made it as well, and answers late.
    s.lose_if([&](const auto& l) { return l.from == r[0]; });
    CHECK(s.write(other, "cart", {.value = "pears"}).result == outcome::ok);
    s.lose_if({});
    CHECK(s.read(other, "cart", {.r = 3}).value.values().size() == 2);
}

namespace {

struct add {
    std::string what;
    auto operator()(crdt::or_set<std::string>& s, const causality::replica_id& me) const {
        return s.add(me, what);
    }
    friend bool operator==(const add&, const add&) = default;
};

}  // namespace

template <>
struct coterie::codec<add> {
    static void encode(writer& w, const add& x) { w.string(x.what); }
    static coterie::expected<add, decode_error> decode(reader& r) {
        return r.result(add{std::string(r.string())});
    }
};

TEST_CASE("a CRDT is a value", "[replicated_map]") {
    using basket = lattice_value<crdt::or_set<std::string>, add>;
    map_cluster<basket> s(five);
    s.write("a", "cart", {"apples"});
    s.write("b", "cart", {"pears"});
    CHECK(s.read("c", "cart").value.state().size() == 2);
}

TEST_CASE("an answer that must be durable waits for the disk", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c"});
    for (const char* name : {"a", "b", "c"}) s.hold_syncs(name);
    const auto id = s.begin_write("a", "k", "v", {.w = 2, .dw = 2});
    const auto quick = s.begin_write("a", "k2", "v", {.w = 3, .is_durable = false});
    s.settle();
    CHECK(s.answer_to(quick)->result == outcome::ok);
    CHECK(!s.answer_to(id).has_value());
    CHECK(s.read("b", "k").value.value_or("nothing") == "v");  // reads go on
    s.finish_sync("a");
    s.settle();
    CHECK(!s.answer_to(id).has_value());
    s.finish_sync("c");
    s.settle();
    CHECK(s.answer_to(id)->result == outcome::ok);
}

TEST_CASE("a read finds a quorum also where several replicas are silent", "[replicated_map]") {
    auto options = map_cluster<text>::plain();
    options.requests.speculate_at = 990;
    map_cluster<text> s({"a", "b", "c", "d", "e"}, 5, options);
    s.write("a", "colour", "red", {.w = 5});
    // The two that are asked first, and nobody has noticed it.
    std::vector<std::string> others = s.replicas("colour");
    std::erase(others, "a");
    s.isolate(others.at(0));
    s.isolate(others.at(1));
    const auto read = s.read("a", "colour", {.r = 3});
    CHECK(read.result == outcome::ok);
    CHECK(*read.value.get_if() == "red");
}

TEST_CASE("a node can show its own copy alone", "[replicated_map]") {
    map_cluster<text> s({"a", "b", "c", "d"});
    const std::string key = "k";
    const auto replicas = s.replicas(key);
    s.isolate(replicas[2]);
    s.write(replicas[0], key, "v", {.w = 2});
    s.heal();
    const auto own = [&](const std::string& node) {
        return s.read(node, key, {.repair = read_repair::none, .is_own = true}).value;
    };
    CHECK(own(replicas[0]).value_or("nothing") == "v");
    CHECK(own(replicas[2]) == text());
    for (const char* name : {"a", "b", "c", "d"})
        if (std::ranges::count(replicas, name) == 0)
            CHECK(s.begin_read(name, key, {.is_own = true}).error() == not_sent::unavailable);
}

TEST_CASE("replicas compare all keys at once when they are asked to", "[replicated_map]") {
    auto options = map_cluster<text>::plain();
    options.copies.compare_interval = 1000h;
    options.copies.is_new_cluster = true;
    options.requests.hint_after = 0s;
    map_cluster<text> s({"a", "b", "c"}, 3, options);
    s.run(1min);
    s.isolate("c");
    s.write("a", "k", "v", {.w = 2});
    s.run(1min);
    s.heal();
    s.run(10min);
    CHECK(s.at("c", "k") == text());
    s.call("c", [](auto& n, steady_time now, auto&) { n.compare_now(now); });
    CHECK(s["c"].status().copies.to_compare > 0);
    s.run(1min);
    CHECK(s.at("c", "k").value_or("nothing") == "v");
    CHECK(s["c"].status().copies.to_compare == 0);
}

TEST_CASE("compare_now reaches a replica that does not answer at first", "[replicated_map]") {
    auto options = map_cluster<text>::plain();
    options.copies.compare_interval = 1000h;
    options.copies.is_new_cluster = true;
    options.requests.hint_after = 0s;
    const std::vector<std::string> all{"a", "b", "c", "d", "e"};
    map_cluster<text> s(all, 3, options);
    const auto compare_everywhere = [&] {
        for (const std::string& name : all)
            s.call(name, [](auto& n, steady_time now, auto&) { n.compare_now(now); });
    };
    s.run(1min);
    s.isolate("c");
    for (int i = 0; i < 100; ++i) s.write("a", std::to_string(i), "v", {.w = 2});
    compare_everywhere();
    SECTION("it is back much later") {
        s.run(1min);
        // Nobody waits for a replica that is down.
        for (const std::string& name : all) CHECK(s[name].status().copies.to_compare == 0);
        const auto compared = s["a"].status().copies.compared;
        s.run(10min);
        CHECK(s["a"].status().copies.compared == compared);
        s.heal();
    }
    SECTION("the call is repeated just after a comparison has timed out") {
        s.run(6s);
        s.heal();
        compare_everywhere();
    }
    s.run(1min);
    int missing = 0;
    for (int i = 0; i < 100; ++i) {
        const std::string key = std::to_string(i);
        for (const std::string& name : s.replicas(key))
            missing += s.at(name, key) == text() ? 1 : 0;
    }
    CHECK(missing == 0);
}
