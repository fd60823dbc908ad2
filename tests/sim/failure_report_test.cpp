// SPDX-License-Identifier: BSL-1.0

// What the report and the diagram of a failed sim::test say.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/check/model.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/detail/failure_diagram.hpp>
#include <coterie/sim/explore.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/trace/trace.hpp>

#include "support/catch.hpp"

namespace {
namespace failure_report_test {

using namespace coterie;
using Catch::Matchers::ContainsSubstring;
using model = check::register_model<int>;

sim::test_options quiet(trace::node_id clients = 0) {
    return {.clients = clients, .seeds = {.count = 8}, .diagram_directory = "", .report = nullptr};
}

std::string diagram_of(const sim::test_scenario& scenario, const std::string& setup) {
    trace::trace run;
    const sim::scenario_result result = sim::replay(scenario, setup, &run).value();
    return sim::detail::failure_svg(run, result);
}

TEST_CASE("a report and its diagram name a call by its node and by the number of its operation") {
    // The numbers of the clients and the indexes of the history would both give other names.
    const auto body = [](sim::trial& run) {
        check::history_of<model> history;
        run.add_nodes([](sim::node&) {});
        run.add_clients([&](sim::node&, int number) -> sim::task<> {
            if (number == 4)
                run.record(history, 12, {.kind = check::register_call::write, .value = 1})();
            if (number == 6)
                run.record(history, 1,
                           {.kind = check::register_call::read})(model::output{.value = 0});
            co_return;
        });
        run.play();
        run.expect_linearizable(history, model{.at_first = 0});
    };
    const sim::test_result result = sim::test(quiet(1), body);
    CHECK_THAT(
        result.report,
        ContainsSubstring("explains operation 6 of c1, read: 0; the register held 0 at first\n"
                          "  operation 4 of c1, write 1\n"
                          "  operation 6 of c1, read: 0\n"));
    const std::string svg =
        diagram_of({quiet(1), body}, to_string(result.failure.value().shrunk.setup));
    CHECK_THAT(svg, ContainsSubstring(">operation 4, write 1</text>") &&
                        ContainsSubstring(">operation 6, read: 0</text>"));
    CHECK_THAT(svg, !ContainsSubstring("operation 5"));
}

TEST_CASE("the verdict of any checker names the node of a client that has only one") {
    const sim::test_result result = sim::test(quiet(), [](sim::trial& run) {
        check::history_of<model> history;
        run.add_nodes([](sim::node&) {});
        run.play([&](trace::node_id id, int) {
            run.record(history, id, {})();
            run.record(history, 10, {})();
        });
        if (run.operations() == 100)
            run.expect(check::verdict{check::answer::no, "client 1 and client 10", {}}, "stale");
    });
    CHECK_THAT(result.report, ContainsSubstring("fails: stale: n2 and client 10\n"));
}

/// Fails if a node has started 20 times, which no short script brings about. After seed 4, one restart is enough.
void fail_after_restarts(sim::trial& run) {
    const std::uint64_t too_many = run.world.seed() <= 4 ? 20 : 2;
    run.add_nodes([&](sim::node& self) { run.expect(self.incarnation() < too_many, "restarted"); });
    run.play();
}

TEST_CASE("a long script gives way to the short one of a later seed") {
    sim::test_options options = quiet();
    options.seeds.first = 4;
    const sim::test_result result = sim::test(options, fail_after_restarts);
    const sim::found_failure& failure = result.failure.value();
    CHECK(failure.setup.seed == 4);
    CHECK(failure.shrunk.setup.faults.faults.size() == 2);
    const std::string seed = std::to_string(failure.shrunk.setup.seed);
    CHECK_THAT(result.report, Catch::Matchers::StartsWith("seed " + seed + " fails: restarted\n") &&
                                  ContainsSubstring("COTERIE_SEED=" + seed + '\n'));
}

TEST_CASE("a script that stays long says why, and still replays") {
    sim::test_options options = quiet();
    options.nodes = 1;
    options.seeds = {.first = 3, .count = 1};
    options.faults.duration = std::chrono::seconds(20);
    options.faults.calm = std::chrono::seconds(1);
    CHECK_THAT(sim::test(options, fail_after_restarts).report,
               ContainsSubstring("passes without any one of these faults"));

    options.shrink_runs = 5;
    const std::string report = sim::test(options, fail_after_restarts).report;
    CHECK_THAT(report, ContainsSubstring("used up shrink_runs"));
    const std::size_t begin = report.find("\nseed 3\n");
    const std::string script = report.substr(begin, report.find("to see it again") - begin);
    CHECK(sim::replay(sim::test_scenario(options, fail_after_restarts), script).value().failure ==
          "restarted");
}

TEST_CASE("a diagram labels a fast exchange, although a minute of heartbeats follows") {
    const sim::test_scenario scenario(quiet(), [](sim::trial& run) {
        sim::network<std::string> net(run.world);
        run.add_nodes([&](sim::node& self) -> sim::task<> {
            net.on_message(self, [&](auto from, const std::string& m) {
                if (m == "prepare") net.send(self, from, "abort");
            });
            while (true) {
                co_await self.sleep(std::chrono::milliseconds(50));
                net.broadcast(self, "beat");
            }
        });
        run.play([&](trace::node_id id, int) { net.broadcast(run.world.at(id), "prepare"); });
        run.fail("split");
    });
    CHECK_THAT(diagram_of(scenario, "seed 1\nnodes 3\noperations 1"),
               ContainsSubstring(">prepare</text>") && ContainsSubstring(">abort</text>"));
}

}  // namespace failure_report_test
}  // namespace
