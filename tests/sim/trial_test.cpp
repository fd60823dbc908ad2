// SPDX-License-Identifier: BSL-1.0

// sim::test: the faults and operations of a run, and each way in which it can fail.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <set>
#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/explore.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"

namespace {
namespace trial_test {

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

sim::test_options few_seeds(trace::node_id nodes = 1, trace::node_id clients = 0) {
    return {.nodes = nodes,
            .clients = clients,
            .seeds = {.count = 3},
            .diagram_directory = "",
            .report = nullptr};
}

struct tally {
    explicit tally(sim::node& /*self*/) {}
    void add() { ++count; }
    int count = 0;
};

void forgets_in_a_crash(sim::trial& run) {
    run.add_nodes<tally>();
    run.play([&](trace::node_id id, int) { run.world.on<tally>(id, &tally::add); });
    run.expect(run.program<tally>(0).count == run.operations(), "lost count");
}

TEST_CASE("a failing test shrinks to a setup that replays, on any number of threads",
          "[concurrent]") {
    sim::test_options options = few_seeds();
    const sim::test_result result = sim::test(options, forgets_in_a_crash);
    REQUIRE_FALSE(result);
    const auto shrunk = result.failure.value().shrunk;
    CHECK(shrunk.setup.operations == 1);
    CHECK(shrunk.setup.faults.faults.size() == 2);
    CHECK_THAT(result.report, Catch::Matchers::StartsWith("seed 1 fails: lost count\n"));
    CHECK_THAT(result.report, Catch::Matchers::ContainsSubstring(to_string(shrunk.setup)));
    const sim::test_scenario scenario(options, forgets_in_a_crash);
    CHECK(sim::replay(scenario, to_string(shrunk.setup)).value() == shrunk.result);

    options.threads = 3;
    CHECK(sim::test(options, forgets_in_a_crash).report == result.report);
}

TEST_CASE("one server crashes, and the link to its client fails") {
    sim::test_options options = few_seeds(1, 1);
    options.minority_down = true;
    const sim::test_scenario scenario(options, forgets_in_a_crash);
    std::set<sim::fault_kind> kinds;
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        const auto faults = scenario.setup(seed).faults.faults;
        CHECK(std::ranges::is_sorted(faults, {}, &sim::fault::at));
        for (const sim::fault& f : faults) {
            kinds.insert(f.kind);
            if (f.to.empty()) CHECK(f.node != "c1");
        }
    }
    using enum sim::fault_kind;
    for (const auto kind : {crash, pause, partition, cut, link, links, step, disk_failing})
        CHECK(kinds.contains(kind));
}

TEST_CASE("each operation runs once, on a node that is up, and faults count from play") {
    CHECK(sim::test(few_seeds(2), [](sim::trial& run) {
        std::vector<int> numbers;
        run.add_nodes([&](sim::node& self) {
            run.expect(self.incarnation() == 1 || run.world.now() >= steady_time(hours(1)),
                       "early restart");
        });
        run.run_for(hours(1));
        run.play([&](trace::node_id id, int number) {
            run.expect(run.world.at(id).state() == sim::node_state::up, "not up");
            numbers.push_back(number);
        });
        std::vector<int> all(100);
        std::iota(all.begin(), all.end(), 0);
        run.expect(numbers == all, "wrong operations");
    }));
}

TEST_CASE("slow clients finish, and the whole calm follows") {
    CHECK(sim::test(few_seeds(1, 2), [](sim::trial& run) {
        std::set<int> numbers;
        steady_time last;
        run.add_nodes<tally>();
        run.add_clients([&](sim::node& self, int number) -> sim::task<> {
            co_await self.sleep(seconds(5));
            run.expect(numbers.insert(number).second, "repeated");
            last = run.world.now();
        });
        run.world.after(seconds(40), [&] { run.world.crash(0); });
        run.play();
        run.expect(numbers.size() == 100, "left out");
        run.expect(run.world.now() >= last + seconds(30), "short calm");
        run.expect(run.world.at(0).state() == sim::node_state::up, "down");
    }));
}

TEST_CASE("a client that is stuck fails the test") {
    const auto result = sim::test(few_seeds(1, 1), [](sim::trial& run) {
        sim::network<int> net(run.world);
        run.add_nodes<tally>();
        run.add_clients([&](sim::node& self, int) -> sim::task<> { co_await net.receive(self); });
        run.play();
    });
    CHECK_THAT(result.report, Catch::Matchers::StartsWith("seed 1 fails: no progress"));
}

TEST_CASE("a crash of a client ends only the operation that is in flight") {
    const bool is_in_flight = GENERATE(false, true);
    const auto result = sim::test(few_seeds(1, 1), [&](sim::trial& run) {
        int begun = 0;
        int completed = 0;
        run.add_nodes<tally>();
        run.add_clients([&](sim::node& self, int number) -> sim::task<> {
            run.expect(number == begun++, "left out or repeated");
            if (number == 0)
                run.world.after(milliseconds(1), [&run, id = self.id()] { run.world.crash(id); });
            if (is_in_flight) co_await self.sleep(milliseconds(10));
            ++completed;
        });
        run.play();
        run.expect(completed == run.operations() - (is_in_flight ? 1 : 0), "miscounted");
    });
    CAPTURE(is_in_flight, result.report);
    CHECK(result);
}

TEST_CASE("an invariant that one event breaks ends the body there") {
    bool has_gone_on = false;
    const auto result = sim::test(few_seeds(), [&](sim::trial& run) {
        bool holds = true;
        run.add_nodes<tally>();
        run.world.after(seconds(7), [&] { holds = false; });
        run.world.after(seconds(7), [&] { holds = true; });
        run.always("blink", [&] { return holds; });
        run.play();
        has_gone_on = true;
    });
    CHECK(result.failure.value().result.failure == "blink");
    CHECK(result.failure.value().result.failed_at == steady_time(seconds(7)));
    CHECK_FALSE(has_gone_on);
}

TEST_CASE("the exception of an operation names its node, and shrinks") {
    const auto result = sim::test(few_seeds(), [](sim::trial& run) {
        run.add_nodes<tally>();
        run.play([](trace::node_id, int number) {
            if (number == 4) throw std::runtime_error("fifth");
        });
    });
    CHECK_THAT(result.report,
               Catch::Matchers::StartsWith("seed 1 fails: threw \"fifth\": exception out of n1"));
    CHECK(result.failure.value().shrunk.setup.operations == 5);
}

TEST_CASE("a test that would check nothing does not pass") {
    const auto report = [](void (*body)(sim::trial&), trace::node_id clients = 0) {
        return sim::test(few_seeds(1, clients), body).report;
    };
    CHECK_THAT(report([](sim::trial&) {}), Catch::Matchers::ContainsSubstring("must call play"));
    CHECK_THAT(report([](sim::trial& run) { run.play(); }),
               Catch::Matchers::ContainsSubstring("add the node n1"));
    CHECK_THAT(report(forgets_in_a_crash, 1), Catch::Matchers::ContainsSubstring("add_clients"));
    const auto undecided = [](sim::trial& run) {
        run.expect(check::verdict{check::answer::unknown, "too long", {}}, "stale");
    };
    CHECK_THAT(report(undecided), Catch::Matchers::ContainsSubstring("given up: too long"));
    CHECK(sim::test_options{.seeds = {.count = 0}}.find_bad() != nullptr);
}

TEST_CASE("a service that never works does not pass") {
    const auto silent = sim::test(few_seeds(), [](sim::trial& run) {
        check::history_of<check::register_model<int>> history;
        run.add_nodes<tally>();
        run.play([&](trace::node_id id, int) { (void)run.record(history, id, {}); });
    });
    CHECK_THAT(silent.report, Catch::Matchers::StartsWith("no recorded operation has completed"));
    const auto crashing = sim::test(few_seeds(), [](sim::trial& run) {
        run.add_nodes(
            [&](sim::node& self) { self.after(milliseconds(50), [&] { run.world.crash(0); }); });
        run.play();
    });
    CHECK_THAT(crashing.report,
               Catch::Matchers::StartsWith("seed 1 fails: crash loop in the calm: n1"));
}

TEST_CASE("a late invariant and a wait within an operation are refused") {
    const auto late = sim::test(few_seeds(), [](sim::trial& run) {
        run.add_nodes<tally>();
        run.play();
        run.always("never checked", [] { return true; });
    });
    CHECK_THAT(late.report, Catch::Matchers::ContainsSubstring("always before play"));
    const auto nested = sim::test(few_seeds(), [](sim::trial& run) {
        run.add_nodes<tally>();
        run.play([&](trace::node_id, int) { run.run_for(seconds(1)); });
    });
    CHECK_THAT(nested.report, Catch::Matchers::ContainsSubstring("use world.after"));
}

TEST_CASE("a damaged regression test does not pass") {
    const sim::test_scenario scenario(few_seeds(), forgets_in_a_crash);
    for (const char* text :
         {"", "nodes 1", "operations 1", "nodes 1\noperations 1\nat 1s restart n9",
          "nodes 1\noperations 1\nat 700s restart n1"})
        CHECK_THAT(sim::replay(scenario, text).value().failure,
                   Catch::Matchers::StartsWith("invalid setup"));
}

TEST_CASE("a majority crashes with any profile, unless the test forbids it") {
    const auto body = [](sim::trial& run) {
        run.add_nodes<tally>();
        run.always("both down", [&] {
            return run.world.program<tally>(0) != nullptr || run.world.program<tally>(1) != nullptr;
        });
        run.play();
    };
    sim::test_options options = few_seeds(3);
    options.faults = {.weights = {.freeze = 0}};
    CHECK_FALSE(sim::test(options, body));
    options.minority_down = true;
    CHECK(sim::test(options, body));
}

TEST_CASE("after a failure, a call in flight ends before the variables of the body") {
    std::string order;
    const sim::test_scenario scenario(few_seeds(1, 1), [&](sim::trial& run) {
        const coterie::detail::scope_exit local([&] { order += "body "; });
        run.add_nodes<tally>();
        run.add_clients([&](sim::node& self, int) -> sim::task<> {
            const coterie::detail::scope_exit in_flight([&] { order += "call "; });
            run.fail("now");
            co_await self.sleep(seconds(1));
        });
        run.play();
    });
    CHECK(scenario.run(scenario.setup(1), nullptr).failure == "now");
    CHECK(order == "call body ");
}

TEST_CASE("record tells completed, failed and unknown operations apart") {
    using model = check::register_model<int>;
    using result = call_result<int, int>;
    check::history_of<model> history;
    const auto tested = sim::test(few_seeds(), [&](sim::trial& run) {
        history = {};
        const auto write = [&](int value) {
            return run.record(history, 0, {.kind = check::register_call::write, .value = value});
        };
        write(1)(call_result<void, int>());
        write(2)(result(unexpect, call_error<int>{.code = call_errc::overloaded}));
        write(3)(result(unexpect,
                        call_error<int>{.code = call_errc::timed_out, .is_indeterminate = true}));
        write(4)(expected<int, int>(unexpect, 0));
        const auto respond = run.record(history, 1, {.kind = check::register_call::read});
        run.run_for(seconds(3));
        respond(result(2));
        respond({.value = 1});
        write(5)();
        run.run_for(seconds(3));
        run.expect_linearizable(history, model());
    });
    std::vector<check::outcome> outcomes;
    for (const auto& operation : history) outcomes.push_back(operation.result);
    using enum check::outcome;
    CHECK(outcomes == std::vector{completed, failed, unknown, unknown, completed, completed});
    CHECK_THAT(tested.report, Catch::Matchers::StartsWith("seed 1 fails: not linearizable: "));
    CHECK(tested.failure.value().result.failed_at == steady_time(seconds(3)));
}

struct plain_message {
    int number;
};
// Its codec does not compile, because its field has none.
struct nested_message {
    plain_message inner;
    COTERIE_FIELDS(inner)
};
struct coded_message {
    int number = 0;
    std::string text = "hello";
    COTERIE_FIELDS(number, text)
};

// The number in a message differs from run to run, but the label of the message does not show that.
template <class Make>
void check_content_is_compared(Make make) {
    for (const int step : {0, 1}) {
        int outside = 0;
        const auto result = sim::test(few_seeds(), [&](sim::trial& run) {
            sim::network<decltype(make(0))> net(run.world);
            run.add_nodes<tally>();
            outside += step;
            net.send(run.world.at(0), 0, make(outside));
            run.play();
        });
        if (step == 0)
            CHECK(result);
        else
            CHECK_THAT(result.report,
                       Catch::Matchers::StartsWith(
                           "seed 1 is not deterministic: the runs differ from event 1 on") &&
                           Catch::Matchers::ContainsSubstring("(send of n1 at 0s)"));
    }
}

TEST_CASE("nondeterminism in the content of a message is found") {
    check_content_is_compared([](int n) { return coded_message{n}; });
    check_content_is_compared(
        [](int n) { return std::variant<nested_message, plain_message>(plain_message{n}); });
    check_content_is_compared([](int n) { return std::vector(3, static_cast<std::byte>(n)); });
}

TEST_CASE("a failure that does not repeat is reported, and not shrunk") {
    int runs = 0;
    const auto result = sim::test(few_seeds(), [&](sim::trial& run) {
        run.add_nodes<tally>();
        run.play();
        run.expect(++runs != 2, "once");
    });
    CHECK_THAT(result.report,
               Catch::Matchers::StartsWith("seed 2 fails: once\nseed 2 is not deterministic"));
    CHECK(result.failure.value().shrunk.runs == 0);
}

}  // namespace trial_test
}  // namespace
