// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/host_log.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <expected>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "adapt/observed_cluster.hpp"
#include "support/catch.hpp"
#include "support/host_protocols.hpp"

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

using lines = std::vector<std::string>;

/// A simulation whose nodes keep their logs.
struct logged {
    std::map<std::string, lines> logs;
    sim::world world{1};
    sim::host_network net{world};

    template <class Run>
    void add(const char* name, Run run, adapt::log_level least = adapt::log_level::info) {
        net.add(name, [this, run, least](host& node) {
            const auto keep = [&log = logs[node.name()]](adapt::log_level level,
                                                         std::string_view text) {
                log.push_back(std::string(describe(level)).append(" ").append(text));
            };
            adapt::on_log(node, keep, least);
            run(node);
        });
    }
    sim::host& operator[](const std::string& name) {
        return *world.program<sim::host>(*world.find(name));
    }
    std::ptrdiff_t count(const std::string& name, const std::string& start) {
        return std::ranges::count_if(logs[name],
                                     [&](const std::string& l) { return l.starts_with(start); });
    }
    hosted<test::shared_sum>& sum(const std::string& name) {
        return *(*this)[name].find<test::shared_sum>("sum");
    }
    void send(const char* protocol, const char* content) {
        (*this)["a"].find<test::postbox>(protocol)->call([&](auto&, steady_time, auto& out) {
            out.messages.push_back({.to = "b", .message = {.content = content}});
        });
        world.run_for(milliseconds(100));
    }
};

/// It cannot decode the messages of a postbox, and has the events of Raft.
struct flag_reader : test::quiet_protocol {
    using message = bool;
    using output = protocol_output<address, message, consensus::raft_event>;

    static std::expected<void, error> receive(const address&, bool, steady_time, output&) {
        return {};
    }
};

}  // namespace

TEST_CASE("the log has Raft's elections, leaders, members and snapshots") {
    logged run;
    for (const char* name : {"a", "b", "c"}) run.add(name, test::add_sum);
    run.world.run_for(seconds(5));
    const std::string first = run.sum("a").protocol().log().leader();
    REQUIRE(!first.empty());
    CHECK(run.count(first, "info sum: started an election") == 1);
    for (const char* name : {"a", "b", "c"}) {
        CHECK(run.count(name, "info sum: members: voters=(a b c)") == 1);
        CHECK(run.logs[name].back() == "info sum: " + first + " is the leader in term 1");
        CHECK(run.count(name, "warning") == 0);
    }

    run.world.crash(*run.world.find(first));
    run.world.run_for(seconds(10));
    const std::string second = run.sum(first == "a" ? "b" : "a").protocol().log().leader();
    REQUIRE(!second.empty());
    CHECK(run.count(second, "warning sum: no leader in term 1") == 1);
    CHECK(run.count(second, "info sum: " + second + " is the leader in term 2") == 1);

    for (int i = 0; i < 50; ++i) {
        run.sum(second).call([](auto& s, steady_time now, auto& out) {
            REQUIRE(s.submit(1, now, out).has_value());
        });
        run.world.run_for(milliseconds(100));
    }
    CHECK(run.count(second, "info sum: saving a snapshot of ") > 0);
    run.world.restart(*run.world.find(first));
    run.world.run_for(seconds(10));
    CHECK(run.count(first, "info sum: installed a snapshot from the leader") == 1);

    run.sum(second).call([](auto& s, steady_time now, auto& out) {
        REQUIRE(s.change_member(consensus::change_kind::add_learner, "d", now, out).has_value());
    });
    run.world.run_for(seconds(1));
    CHECK(run.count(first, "info sum: members: voters=(a b c) learners=(d)") == 1);
}

TEST_CASE("the log has the faults that Raft reports, and not its routine events") {
    logged run;
    run.add("a", [](host& node) {
        node.add("log", flag_reader()).value()->call([](auto&, steady_time, auto& out) {
            using enum consensus::raft_event::kind;
            for (const auto what :
                 {committed, disk_lost, log_reverted, other_cluster, majority_forced})
                out.events.push_back({.event = {.what = what, .node = "b"}});
        });
    });
    run.world.run_for(seconds(1));
    CHECK(run.logs["a"] ==
          lines{"error log: member b: it has lost its disk; replace it",
                "error log: member b: it has lost durable entries",
                "warning log: node b: it belongs to another cluster",
                "warning log: the members were forced; acknowledged commands may be lost"});
}

TEST_CASE("the log has SWIM's members, from the chosen level up") {
    logged run;
    run.add("a", test::add_swim);
    run.add("b", test::add_swim, adapt::log_level::warning);
    run.add("c", test::add_swim);
    run.world.run_for(seconds(3));
    run.world.crash(*run.world.find("c"));
    run.world.run_for(seconds(30));
    std::ranges::sort(run.logs["a"]);
    CHECK(run.logs["a"] == lines{"info members: member b joined", "info members: member c joined",
                                 "warning members: member c failed",
                                 "warning members: member c suspected"});
    CHECK(run.logs["b"] ==
          lines{"warning members: member c suspected", "warning members: member c failed"});
}

TEST_CASE("the log has refused messages, and suppresses repetitions for ten seconds") {
    logged run;
    run.add("a", [](host& node) {
        for (const char* name : {"post", "other", "missing"})
            REQUIRE(node.add(name, test::postbox()).has_value());
    });
    run.add("b", [](host& node) {
        REQUIRE(node.add("post", test::postbox()).has_value());
        REQUIRE(node.add("other", flag_reader()).has_value());
    });
    run.world.run_for(seconds(1));
    for (int i = 0; i < 20; ++i) run.send("post", "refuse me");
    run.send("other", "text");
    run.send("missing", "text");
    run.world.run_for(seconds(10));
    run.send("post", "refuse me");
    const lines expected{"warning post: refused a message from a",
                         "warning other: dropped a message from a: it cannot be decoded",
                         "warning dropped a message from a: its protocol does not run here",
                         "warning post: refused a message from a (19 more suppressed)"};
    CHECK(run.logs["b"] == expected);

    adapt::on_log(run["b"], {});
    run.send("missing", "text");
    CHECK(run["b"].status().unknown_protocol == 2);
    CHECK(run.logs["b"] == expected);
}

TEST_CASE("a name cannot add a line to the log") {
    logged run;
    run.add("a", test::add_swim);
    run.add("b\nerror", test::add_swim);
    run.world.run_for(seconds(3));
    CHECK(run.logs["a"] == lines{"info members: member b\\nerror joined"});
}

TEST_CASE("the log has a full disk, its recovery, and a disk that fails") {
    logged run;
    for (const char* name : {"a", "b", "c"}) run.add(name, test::add_sum);
    run.world.run_for(seconds(5));
    const auto write_with = [&run](const sim::disk_profile& profile) {
        run["a"].machine().disk().set_profile(profile);
        run.sum("b").call([](auto& s, steady_time now, auto& out) {
            REQUIRE(s.submit(1, now, out).has_value());
        });
        run.world.run_for(seconds(3));
    };
    write_with({.capacity = 0});
    CHECK(run.count("a", "error sum: cannot write records, and will retry: ") == 1);
    write_with({});
    CHECK(run.count("a", "info sum: records are written again") == 1);
    write_with({.failure = 1});
    CHECK(run.count("a", "error sum: cannot write records, and stops: ") == 1);
}

TEST_CASE("a log does not change a simulation") {
    const auto run = [](bool has_log) {
        sim::world world(7);
        sim::host_network net(world);
        for (const char* name : {"a", "b", "c"}) {
            net.add(name, [has_log](host& node) {
                if (has_log) adapt::on_log(node, [](auto, auto) {}, adapt::log_level::debug);
                test::add_sum(node);
                test::add_swim(node);
            });
        }
        world.run_for(seconds(20));
        return world.program<sim::host>(0)->status_text();
    };
    CHECK(run(true) == run(false));
}

TEST_CASE("a log reports exceptions, and may throw itself") {
    lines log;
    sim::world world(1);
    sim::host_network net(world);
    net.add("a", [&](host& node) {
        adapt::on_log(node, [&](adapt::log_level, std::string_view text) {
            log.emplace_back(text);
            throw std::logic_error("of the log");
        });
        node.after(seconds(1), [] { throw std::runtime_error("of a timer"); });
    });
    CHECK_THROWS_AS(world.run_for(seconds(2)), std::runtime_error);
    CHECK_THROWS_AS(world.run_for(seconds(2)), std::logic_error);
    world.run_for(seconds(2));
    CHECK(log == lines{"caught an exception: of a timer"});
    CHECK(world.program<sim::host>(0)->status().exceptions == 2);
}

TEST_CASE("the log has each lasting wait once, and no wait of a healthy start") {
    logged run;
    run.add("a", test::add_sum);
    run.add("b", test::add_sum);
    run.world.run_for(seconds(60));
    CHECK(run.count("a", "warning waits: sum: c has not responded") == 1);
    run.add("c", test::add_sum);
    run.world.run_for(seconds(60));
    CHECK(run.count("a", "warning waits: ") == 1);
    CHECK(run.count("c", "warning waits: ") == 0);
}

TEST_CASE("the log warns of outdated first voters, until the list is updated") {
    const std::string warning = "warning sum: first_voters differs from the voters ";
    lines listed{"c", "a", "b", "a"};
    logged run;
    for (const char* name : {"a", "b", "c"}) {
        run.add(name, [&listed](host& node) {
            const test::shared_sum sum({.name = node.name(), .first_voters = listed});
            REQUIRE(node.add("sum", sum).has_value());
        });
    }
    const auto warnings_after_restart = [&] {
        run.logs["a"].clear();
        run.world.restart(0);
        run.world.run_for(seconds(60));
        return run.count("a", warning);
    };
    run.world.run_for(seconds(10));
    CHECK(warnings_after_restart() == 0);

    run.sum("a").change_member(consensus::change_kind::remove, "c", seconds(10),
                               [](const auto& result) { REQUIRE(result.has_value()); });
    run.world.run_for(seconds(60));
    // One of the two follows, and its timer never expires.
    CHECK(run.count("a", warning + "(a b)") == 1);
    CHECK(run.count("b", warning + "(a b)") == 1);
    CHECK(warnings_after_restart() == 1);

    // The node replays the first configuration, which differs from this list for a moment.
    listed = {"a", "b"};
    CHECK(warnings_after_restart() == 0);
    listed = {};
    CHECK(warnings_after_restart() == 0);
}

TEST_CASE("the log warns of is_new_cluster at each start but the first") {
    using value = replication::last_writer_wins<int>;
    using store = replication::logged_store<int, value, sim::disk>;
    replication::clustered_map_options options{.map = {.copies = {.is_new_cluster = true}}};
    logged run;
    const auto run_node = [&options](host& node) {
        const auto ring =
            placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}).value();
        const auto cluster =
            replication::clustered_map<int, value>::add(node, "map", ring, options);
        sim::disk& disk = dynamic_cast<sim::host&>(node).machine().disk();
        auto& map = cluster.value().map();
        map.on_event(replication::store_driver(map, store::open(disk, "store").value()));
    };
    for (const char* name : {"a", "b", "c"}) run.add(name, run_node);
    const auto warnings_after_a_minute = [&] {
        run.world.run_for(seconds(60));
        return std::ranges::count_if(run.logs["a"], [](const std::string& line) {
            return line.starts_with("warning map") && line.contains("is_new_cluster is still set");
        });
    };
    CHECK(warnings_after_a_minute() == 0);
    run.world.restart(0);
    CHECK(warnings_after_a_minute() == 1);

    run.logs["a"].clear();
    options.map.copies.is_new_cluster = false;
    run.world.restart(0);
    CHECK(warnings_after_a_minute() == 0);
}

TEST_CASE("the log names what a stop leaves behind") {
    logged run;
    run.add("a", test::add_sum);
    run.sum("a").submit(1, seconds(60), [](const auto&) {});
    run["a"].stop(seconds(1));
    run.world.run_for(seconds(2));
    CHECK(run.count("a", "error stops before it is done: sum: ") == 1);
}
