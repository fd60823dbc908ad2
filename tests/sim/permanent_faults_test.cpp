// SPDX-License-Identifier: BSL-1.0
#include <coterie/sim/permanent_faults.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/cluster_operator.hpp>
#include <coterie/sim/explore.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/parse_fault_script.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/test.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using sim::fault_kind;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

using links_heard = std::set<std::string>;

/// Nodes that each broadcast ten times a second.
struct chatting_cluster {
    explicit chatting_cluster(trace::node_id size) : operators(world, sim::node_names(size)) {
        for (const std::string& name : sim::node_names(size))
            world.add(name, [this](sim::node& self) { start(self); });
    }
    void start(sim::node& self) {
        net.on_message(self, [this, &self](trace::node_id from, int) {
            heard.insert(world.at(from).name() + '>' + self.name());
        });
        chat(self);
    }
    void chat(sim::node& self) {
        net.broadcast(self, 0);
        self.after(milliseconds(100), [this, &self] { chat(self); });
    }
    /// Runs a script of up to 10 s. Returns the links that carry messages afterwards.
    links_heard after(const std::string& script) {
        sim::run_script(world, sim::parse_fault_script(script).value());
        world.run_for(seconds(10));
        heard.clear();
        world.run_for(seconds(1));
        return heard;
    }

    links_heard heard;
    sim::world world{1};
    sim::network<int> net{world};
    sim::cluster_operator operators;
};

/// It is ready once each peer has responded since its start, or was given up.
struct roll_call : protocol_defaults {
    using address = std::string;
    using message = bool;  // true: a request
    using error = nothing;
    using output = protocol_output<address, message, nothing>;

    expected<void, error> receive(const address& from, message is_request, steady_time,
                                  output& out) {
        if (is_request)
            out.messages.push_back({.to = from, .message = false});
        else
            silent.erase(from);
        return {};
    }
    std::string why_not_ready(steady_time, steady_time, output& out) const {
        for (const std::string& name : silent)
            out.messages.push_back({.to = name, .message = true});
        return silent.empty() ? "" : "waits for " + *silent.begin();
    }
    [[nodiscard]] std::vector<peer_wait> waits(steady_time) const {
        std::vector<peer_wait> all;
        if (!names_its_waits) return all;
        for (const std::string& name : silent)
            all.push_back({.peer = name, .cause = wait_cause::contact});
        return all;
    }
    void give_up_on(const std::string& name) { silent.erase(name); }

    std::set<std::string> silent;
    bool names_its_waits = false;
};

auto call_the_roll(bool names_its_waits) {
    return [names_its_waits](sim::trial& run) {
        run.add_hosts([&](host& node) {
            roll_call protocol;
            protocol.silent = {run.names.begin(), run.names.end()};
            protocol.names_its_waits = names_its_waits;
            std::ignore = node.add("roll", std::move(protocol)).value();
        });
        run.play();
    };
}

sim::test_options quiet_options(bool are_faults_permanent) {
    return {.operations = 0,
            .seeds = {.count = 8},
            .shrink_runs = 60,
            .diagram_directory = "",
            .report = nullptr,
            .permanent_faults = are_faults_permanent};
}

}  // namespace

TEST_CASE("a permanent fault outlasts a restart, a heal and the calm") {
    const auto after_keeping = [](const std::string& how) {
        return chatting_cluster(3).after("at 1s keep n3 " + how +
                                         "\nat 2s restart n3\nat 3s heal\nfrom 4s calm");
    };
    CHECK(after_keeping("down") == links_heard{"n1>n2", "n2>n1"});
    CHECK(after_keeping("isolated") == links_heard{"n1>n2", "n2>n1"});
    CHECK(after_keeping("deaf") == links_heard{"n1>n2", "n2>n1", "n3>n1", "n3>n2"});
}

TEST_CASE("a node that is added later does not reach an isolated one") {
    chatting_cluster c(3);
    CHECK(c.after("at 1s keep n3 isolated\nat 2s scale up n4") ==
          links_heard{"n1>n2", "n1>n4", "n2>n1", "n2>n4", "n4>n1", "n4>n2"});
}

TEST_CASE("permanent faults and lost disks leave a majority") {
    chatting_cluster c(3);
    c.after(
        "at 1s keep n3 down\nat 2s keep n2 deaf\nat 3s disk n1 empty\nat 4s replace n1\n"
        "at 5s scale down n1\nat 6s stop n1 for 1s\nat 7s stop n3");
    CHECK(c.operators.working_members() == std::vector<std::string>{"n1", "n2"});
    for (const fault_kind kind : {fault_kind::keep_deaf, fault_kind::disk_empty,
                                  fault_kind::replace, fault_kind::scale_down})
        CHECK(c.operators.completed(kind) == 0);
    CHECK(c.operators.completed(fault_kind::stop) == 1);
    c.after("at 12s replace n3");
    CHECK(c.operators.working_members() == std::vector<std::string>{"n1", "n2", "n3-2"});
}

TEST_CASE("a permanent fault begins when the running procedure has ended") {
    chatting_cluster c(3);
    bool may_end = false;
    c.operators.steps.repair = [&](sim::node&, const sim::step_done& done) { done(may_end); };
    c.after("at 1s disk n1 empty\nat 2s keep n3 down");
    CHECK(c.operators.completed(fault_kind::keep_down) == 0);
    may_end = true;
    CHECK(c.after("") == links_heard{"n1>n2", "n2>n1"});
}

TEST_CASE("drawn permanent faults take a minority, of each kind and size") {
    std::set<fault_kind> kinds;
    std::set<std::size_t> sizes;
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        sim::fault_script script;
        sim::add_permanent_faults(script, seconds(30), sim::node_names(6), rng(seed));
        std::set<std::string> nodes;
        for (const sim::fault& f : script.faults) {
            kinds.insert(f.kind);
            CHECK(nodes.insert(f.node).second);
            CHECK(f.at < seconds(30));
        }
        CHECK(std::ranges::is_sorted(script.faults, {}, &sim::fault::at));
        sizes.insert(nodes.size());
    }
    CHECK(kinds.size() == 3);
    CHECK(sizes == std::set<std::size_t>{1, 2});
}

TEST_CASE("only permanent faults find a wait for a node that never returns", "[slow]") {
    CHECK(sim::test(quiet_options(false), call_the_roll(false)));

    const sim::test_result found = sim::test(quiet_options(true), call_the_roll(false));
    INFO(found.report);
    CHECK(test::has_substring(found.report, "a working node is not ready: "));
    CHECK(test::has_substring(found.report, "roll: waits for n"));
    CHECK(test::has_substring(found.report, "keep n"));
    REQUIRE(found.failure.has_value());
    const sim::test_scenario again(quiet_options(true), call_the_roll(false));
    const std::string script = to_string(found.failure.value_or(sim::found_failure()).shrunk.setup);
    CHECK_FALSE(sim::replay(again, script).value().passed);
}

TEST_CASE("the operator of a test gives up a contact that is named and gone", "[slow]") {
    const sim::test_result result = sim::test(quiet_options(true), call_the_roll(true));
    INFO(result.report);
    CHECK(result);
}
