// SPDX-License-Identifier: BSL-1.0

// Calls as a program written for 6e15778 makes them. tools/compat.py checks that the names exist; this checks what they do.

#define COTERIE_NO_DEPRECATION_WARNINGS

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/retry/call_record.hpp>
#include <coterie/retry/gate.hpp>
#include <coterie/retry/idempotency_table.hpp>
#include <coterie/retry/retry_call.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/fault_script.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/linearizable.hpp>
#include <coterie/sim/network.hpp>
#include <coterie/sim/recorded.hpp>
#include <coterie/sim/trace_text.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

namespace {

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// Writes each number that it receives, and passes on one less. It has no status, restore or replay.
struct countdown {
    using address = sim::node_id;
    using message = int;
    using error = int;
    using output = protocol_output<address, message, std::string, int>;

    std::vector<int> written;

    void start(steady_time /*now*/, output& /*out*/) {}
    void tick(steady_time /*now*/, output& /*out*/) {}
    void persisted(persist_token /*token*/, steady_time /*now*/, output& /*out*/) {}
    [[nodiscard]] std::optional<steady_time> next_deadline() const { return {}; }
    std::expected<void, error> receive(const address& from, const int& n, steady_time /*now*/,
                                       output& out) {
        written.push_back(n);
        out.records.push_back({written.size(), n});
        out.events.push_back(std::to_string(n));
        if (n > 0) out.messages.push_back({from, n - 1});
        return {};
    }
};

/// A store without a ledger, which keeps only the four members that a record had.
struct store_without_ledger {
    retry::memory_call_store<int, int> records;

    [[nodiscard]] const retry::call_record<int>* find(int key) const { return records.find(key); }
    void put(int key, retry::call_record<int> r) {
        records.put(key, {r.fingerprint, r.token, {}, r.until, r.result});
    }
    void erase(int key) { records.erase(key); }
    [[nodiscard]] std::size_t size() const { return records.size(); }
    [[nodiscard]] auto front(bool is_done) const { return records.front(is_done); }
};

}  // namespace

TEST_CASE("a generator runs on a manual clock with the default sleeper") {
    manual_clock clock(wall_time(seconds(1'700'000'000)));
    id::snowflake_generator<id::layouts::twitter, manual_clock&> ids(
        id::static_lease(3), {.clock = {.max_wait = milliseconds(2)}}, clock);
    for (int made = 0; made < 4096; ++made) REQUIRE(ids.next().has_value());
    CHECK(ids.next().error().code == id::id_errc::sequence_exhausted);
    clock.advance(milliseconds(1));
    CHECK(ids.next().has_value());
}

TEST_CASE("a store without a ledger does not run an evicted call again that had no time limit") {
    retry::idempotency_table<int, int, store_without_ledger> calls(
        {.remember_for = no_limit, .capacity = 1});
    const steady_time issued(seconds(100));
    for (const int key : {1, 2})
        REQUIRE(calls.complete(key, calls.begin(key, 7, issued).token, 42, issued).has_value());
    CHECK(calls.begin(1, 7, issued + seconds(1), issued).verdict == retry::claim_verdict::expired);
}

TEST_CASE("a retry environment takes a manual clock and a blocking sleeper") {
    manual_steady_clock clock;
    blocking_sleeper sleeper;
    rng random(1);
    const retry::retry_environment here{clock, sleeper, random};
    CHECK(&here.clock == &clock);
}

TEST_CASE("a protocol of the first shape runs on its host, and finds its journal after a crash") {
    STATIC_REQUIRE(persistent_protocol<countdown>);
    using program = sim::protocol_host<countdown>;
    sim::trace record;
    sim::world world(1);
    world.record_to(&record);
    sim::network<int> net(world);
    std::vector<sim::journal<int>> logs(2);
    const auto make = [](sim::node& /*self*/, std::span<const int> found) {
        return countdown{{found.begin(), found.end()}};
    };
    const sim::node_id a = world.add<program>("a", net, logs[0], make);
    const sim::node_id b = world.add<program>("b", net, logs[1], make);
    world.run_for(milliseconds(1));
    std::vector<std::string> events;
    world.program<program>(b)->on_event([&](const std::string& e) { events.push_back(e); });
    world.program<program>(a)->call(
        [b](countdown& /*p*/, steady_time /*now*/, auto& out) { out.messages.push_back({b, 4}); });
    world.run_for(seconds(1));
    CHECK(events == std::vector<std::string>{"4", "2", "0"});

    world.crash(b);
    world.restart(b);
    world.run_for(seconds(1));
    CHECK(world.program<program>(b)->protocol().written == std::vector{4, 2, 0});
    CHECK(sim::to_text(record).contains("crash"));
}

TEST_CASE("an output takes bare events, and keeps what the others wait for") {
    struct event {
        int number;
        std::string text;
    };
    protocol_output<int, int, event> out;
    out.events.push_back({1, "braces"});
    out.events.push_back({.number = 2, .text = "names"});
    out.events.push_back({.event = {3, "waits"}, .after = 7});
    auto waiting = out.events.back();
    out.events.push_back(waiting);
    out.events.emplace_back(4, "arguments");
    out.events.emplace_back(event{5, "waits"}, 8U);
    std::vector<std::pair<int, persist_token>> seen;
    for (const auto& e : out.events) {
        const event& bare = e;
        seen.emplace_back(bare.number, e.after);
    }
    CHECK(seen == std::vector<std::pair<int, persist_token>>{
                      {1, 0}, {2, 0}, {3, 7}, {3, 7}, {4, 0}, {5, 8}});
}

TEST_CASE("the events of an output still go to and from the vector of ec43dc4") {
    const std::vector<outgoing_event<int>> two{{1, 0}, {2, 7}};
    protocol_output<int, int, int> out{.addresses = {}, .messages = {}, .events = two};
    CHECK(std::vector<outgoing_event<int>>(out.events) == two);
    out.events = {};
    CHECK(out.events.empty());
    out.events = two;
    CHECK(out.events == two);
    out.events = {{.event = 3, .after = 9}};
    CHECK(out.events.at(0).after == 9);
}

TEST_CASE("anti_entropy takes its session from the options that come first") {
    using replica = crdt::anti_entropy<crdt::g_set<int>, int>;
    replica here({.session = 9, .interval = milliseconds(5)}, {1});
    replica::output out;
    here.start(steady_time(), out);
    REQUIRE(out.messages.size() == 1);
    CHECK(out.messages[0].message.session == 9);
    CHECK(here.next_deadline() == steady_time(milliseconds(5)));
    REQUIRE(here.update(steady_time(), [](auto& set) { return set.add(7); }).has_value());
    CHECK(here.buffered() == 1);
}

TEST_CASE("an idempotency table runs on a store without a ledger") {
    using retry::claim_verdict;
    retry::idempotency_table<int, int, store_without_ledger> table({.remember_for = hours(1)}, {},
                                                                   41);
    const steady_time issued{hours(5)};
    const auto first = table.begin(1, 7, issued, issued);
    CHECK(first.token == 42);
    REQUIRE(table.abandon(1, first.token).has_value());

    const auto second = table.begin(1, 7, issued, issued);
    REQUIRE(second.verdict == claim_verdict::run);
    REQUIRE(table.complete(1, second.token, 200, issued + seconds(1)).has_value());
    CHECK(table.begin(1, 7, issued + seconds(2), issued).verdict == claim_verdict::replay);
    CHECK(table.begin(1, 7, issued + hours(2), issued).verdict == claim_verdict::expired);
    CHECK(table.horizon() == issued + seconds(1));
}

TEST_CASE("a record that was made without `since` does not run again once it is forgotten") {
    const steady_time issued{hours(5)};
    retry::memory_call_store<int, int> store;
    store.put(1, {.fingerprint = 7, .token = 1, .until = issued + hours(1), .result = 200});
    retry::idempotency_table<int, int> table({}, std::move(store), 1);
    CHECK(table.begin(1, 7, issued + hours(2), issued).verdict == retry::claim_verdict::expired);
}

TEST_CASE("a last token never lowers the one in a ledger") {
    for (const auto& [given, next] : {std::pair{3U, 11U}, std::pair{20U, 21U}}) {
        retry::memory_call_store<int, int> store;
        store.set_ledger({.last_token = 10});
        retry::idempotency_table<int, int> table({}, std::move(store), given);
        CHECK(table.begin(1, 7, steady_time()).token == next);
    }
}

TEST_CASE("a throttle needs no release") {
    struct throttle {
        int accepted = 0;
        void on_accepted(steady_time /*now*/) { ++accepted; }
    } own;
    const retry::throttle_gate<throttle> gate{own};
    gate.leave({}, steady_time(), retry::gate_outcome::nothing);
    gate.leave({}, steady_time(), retry::gate_outcome::answered);
    CHECK(own.accepted == 1);
}

TEST_CASE("a recorded register holds whole numbers") {
    const std::string log =
        "INFO  jepsen.util - 0\t:invoke\t:write\t3\n"
        "INFO  jepsen.util - 0\t:ok\t:write\t3\n"
        "INFO  jepsen.util - 1\t:invoke\t:read\tnil\n"
        "INFO  jepsen.util - 1\t:ok\t:read\t";
    const auto fresh = sim::parse_register_log(log + "3\n").value();
    CHECK(fresh[0].input.value == 3);
    CHECK(sim::linearizable(fresh, sim::register_model<std::int64_t>{}).answer == sim::answer::yes);
    const auto stale = sim::parse_register_log(log + "nil\n").value();
    CHECK(sim::linearizable(stale, sim::recorded_register{}).answer == sim::answer::no);
    const auto text = sim::parse_register_log(log + "\"three\"\n");
    CHECK(text.error() == sim::recorded_error{sim::recorded_errc::wrong_value, 3});
}

TEST_CASE("names that moved keep their meaning") {
    CHECK(std::string(sim::describe(sim::disk_errc::full)) == "the disk is full");
    CHECK(sim::parse_fault_script("at 6s crash n3").value().faults.size() == 1);
    [[maybe_unused]] const causality::kernel_clock_error from_braces = {};
}
