// SPDX-License-Identifier: BSL-1.0

// Keys and values of a replicated map that cannot travel: they are too large, or their codec does not read them back.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/range_reconciler.hpp>
#include <coterie/replication/store_event.hpp>

#include "replication/even_number.hpp"
#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::seconds;

namespace {

constexpr std::size_t limit = 40'000;

/// Three nodes with the default options, whose messages have up to `limit` bytes.
template <class Value>
struct narrow_store : map_cluster<Value> {
    narrow_store() : map_cluster<Value>({"a", "b", "c"}, 3, {}) {
        this->limit_messages(limit);
        for (const char* name : {"a", "b", "c"}) this->start(name);
        this->run(seconds(3));
    }
};

}  // namespace

TEST_CASE("a key or a value above the message limit is refused at the call", "[replicated_map]") {
    narrow_store<text> s;
    const std::string large(limit, 'x');
    const auto too_large = coterie::unexpected(not_sent::too_large);
    CHECK(s.begin_write("a", "k", large) == too_large);
    CHECK(s.begin_write("a", "k", large, {.is_atomic = true}) == too_large);
    CHECK(s.begin_write("a", large, "v") == too_large);
    CHECK(s.begin_read("a", large) == too_large);
    CHECK(s.mail().empty());
    CHECK(s["a"].status().requests.under_way == 0);
    CHECK(s.write("a", "k", large.substr(500)).result == outcome::ok);
    CHECK(s.read("b", "k").result == outcome::ok);
}

TEST_CASE("a value does not grow above the message limit", "[replicated_map]") {
    narrow_store<texts> s;
    const std::string x(limit / 2, 'x'), y(limit / 2, 'y');
    CHECK(s.begin_write("a", "k", {.value = x + y}) == coterie::unexpected(not_sent::too_large));
    SECTION("by an update") {
        CHECK(s.write("a", "k", {.value = x}).result == outcome::ok);
        CHECK(s.write("b", "k", {.value = y}).result == outcome::refused);
    }
    SECTION("by a merge") {
        const auto first = s.begin_write("a", "k", {.value = x});
        s.write("b", "k", {.value = y});
        s.wait_for(first);
    }
    const auto all = s.read("c", "k", {.r = 3});
    REQUIRE(all.result == outcome::ok);
    CHECK(s.write("c", "k", {.seen = all.value.context(), .value = "small"}).result == outcome::ok);
    CHECK(s.read("a", "k", {.r = 3}).value.values().size() == 1);
}

TEST_CASE("keys are copied in messages that the host carries", "[copying]") {
    narrow_store<text> s;
    for (int i = 0; i < 20; ++i) s.write("a", std::to_string(i), std::string(limit / 3, 'x'));
    s.wipe("b");
    s.start("b");
    s.run(seconds(5));
    CHECK(s.keys("b").size() == 20);
    CHECK(s["b"].status().copies.complete == s["b"].status().copies.ranges);
}

TEST_CASE("copies that are too large together keep no other key from being copied", "[copying]") {
    narrow_store<texts> s;
    s.isolate("a");
    for (const char* name : {"a", "b"})
        s.write(name, "large", {.value = std::string(limit * 2 / 3, name[0])}, {.w = 1});
    for (int i = 0; i < 20; ++i)
        s.write("b", std::to_string(i), {.value = std::string(limit / 3, 'x')});
    s.crash("b");
    s.crash("c");
    s.start("b");  // It has forgotten its hints.
    s.heal();
    s.run(seconds(300));
    CHECK(s.at("a", "large").values().size() == 2);
    CHECK(s.keys("a").size() == 21);
}

TEST_CASE("a reconciler keeps its messages below the limit of its host", "[range_reconciler]") {
    range_reconciler<8> empty(1, {}), full(2, {});
    empty.run_on({.max_message = limit});
    full.run_on({.max_message = limit});
    for (std::uint64_t i = 0; i < 5000; ++i) full.insert({.token = i << 51});
    range_reconciler<8>::output asked, answered;
    CHECK(empty.reconcile("full", 0, ~std::uint64_t{0}, {}, asked).has_value());
    for (std::size_t i = 0; i < asked.messages.size(); ++i) {
        CHECK(full.receive("empty", asked.messages[i].message, {}, answered).has_value());
        CHECK(encode(answered.messages.back().message).size() <= limit);
        CHECK(empty.receive("full", answered.messages.back().message, {}, asked).has_value());
    }
    CHECK(asked.events.back().event.missing_here == 5000);
}

TEST_CASE("what its codec does not read back is refused at the call", "[replicated_map]") {
    using numbers = coordinator<even_number, last_writer_wins<even_number>>;
    numbers c({.name = "a"}, ring_of({"a"}));
    numbers::output out;
    const auto unreadable = coterie::unexpected(not_sent::unreadable);
    const even_number odd{1}, even{2};
    CHECK(c.write(even, odd, {}, {}, out) == unreadable);
    CHECK(c.write(odd, even, {}, {}, out) == unreadable);
    CHECK(c.read(odd, {}, {}, out) == unreadable);
    CHECK(out.messages.empty());
    CHECK(c.write(even, even, {}, {}, out).has_value());
}
