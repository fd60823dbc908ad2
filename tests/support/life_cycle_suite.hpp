// SPDX-License-Identifier: BSL-1.0
#pragma once

// The stop and the readiness of a node, which every host has.

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>

#include "support/catch.hpp"
#include "support/host_cluster.hpp"

namespace coterie::test::life_cycle {

using texts = std::vector<std::string>;
inline constexpr std::chrono::seconds long_limit{40};
inline constexpr std::chrono::milliseconds short_limit{40};

/// Keeps a number, and gives it to the node "b" when it stops. The message 0 is the acknowledgement.
struct courier : protocol_defaults {
    using address = std::string;
    using message = int;
    using event = int;
    using record = int;
    using snapshot = int;
    using error = nothing;
    using output = protocol_output<address, message, event, record, snapshot>;

    void restore(persist_token /*token*/, const snapshot& value) { stored = value; }
    void replay(persist_token /*token*/, const record& value) { stored = value; }
    expected<void, error> receive(const address& from, const message& m, steady_time, output& out) {
        parcel = m;
        if (m != 0) out.messages.push_back({.to = from, .message = 0, .via = channel::stream});
        return {};
    }
    std::string continue_stop(const stop_progress& stop, steady_time, output& out) {
        const std::string stage = std::to_string(static_cast<int>(stop.stage)) +
                                  (stop.is_leaving ? " leaving" : "") +
                                  (parcel != 0 ? " loaded" : "");
        if (stages.empty() || stages.back() != stage) stages.push_back(stage);
        if (stop.stage == stop_stage::finishing || parcel == 0) return {};
        if (!std::exchange(has_sent, true))
            out.messages.push_back({.to = "b", .message = parcel, .via = channel::stream});
        return "b lacks the parcel";
    }
    std::string why_not_ready(steady_time /*since*/, steady_time, output&) const {
        return parcel == 0 ? "no parcel" : "";
    }

    int parcel = 0;
    int stored = 0;
    bool has_sent = false;
    texts stages;
};

inline void run_courier(host& node) { REQUIRE(node.add("courier", courier()).has_value()); }
inline hosted<courier>& courier_on(host& node) { return *node.find<courier>("courier"); }
inline void load(host& node) {
    courier_on(node).call([](courier& c, steady_time, auto&) { c.parcel = 7; });
}
inline void store(host& node) {
    courier_on(node).call([](courier&, steady_time, courier::output& out) {
        out.records.push_back({.token = 1, .record = 5});
    });
}

/// Returns what a stop or a leave of the node "a" reports.
inline bool stops_cleanly(host_cluster& nodes, std::chrono::nanoseconds limit,
                          bool is_leaving = false) {
    std::vector<bool> results;
    const auto done = [&](bool result) { results.push_back(result); };
    if (is_leaving) {
        nodes.at("a").leave(limit, done);
    } else {
        nodes.at("a").stop(limit, done);
    }
    REQUIRE(nodes.run_until([&] { return !results.empty(); }));
    CHECK(results.size() == 1);
    CHECK(nodes.at("a").is_stopped());
    return results.front();
}

inline void check_stop(host_cluster& nodes) {
    nodes.start("a", run_courier);
    host& a = nodes.at("a");
    const texts& stages = courier_on(a).protocol().stages;

    SECTION("it receives until the handover is acknowledged, and departs only then") {
        nodes.start("b", run_courier);
        load(a);
        CHECK(stops_cleanly(nodes, long_limit, true));
        CHECK(stages == texts{"0 leaving loaded", "1 leaving loaded", "1 leaving", "2 leaving"});
        CHECK(courier_on(nodes.at("b")).protocol().parcel == 7);
        CHECK(a.left_behind().empty());
    }
    SECTION("it names what it leaves behind, also to a later caller") {
        load(a);
        CHECK(!stops_cleanly(nodes, short_limit));
        CHECK(stages == texts{"0 loaded", "1 loaded", "2 loaded"});
        CHECK(a.left_behind() == "courier: b lacks the parcel");
        CHECK(!stops_cleanly(nodes, long_limit));
    }
    SECTION("a second call shortens the limit, and both get the result") {
        load(a);
        std::optional<bool> first;
        a.leave(no_limit, [&](bool result) { first = result; });
        CHECK(!stops_cleanly(nodes, {}));
        CHECK(first == false);
    }
    SECTION("it waits for the disk") {
        store(a);
        CHECK(stops_cleanly(nodes, long_limit));
        nodes.restart("a");
        CHECK(courier_on(nodes.at("a")).protocol().stored == 5);
    }
    SECTION("a leave turns a stop that is closing into a leave") {
        store(a);
        a.stop(long_limit);
        CHECK(stops_cleanly(nodes, long_limit, true));
        CHECK(stages == texts{"0", "1", "2", "0 leaving", "1 leaving", "2 leaving"});
    }
    SECTION("a node that has stopped cannot leave any more") {
        CHECK(stops_cleanly(nodes, long_limit));
        CHECK(!stops_cleanly(nodes, long_limit, true));
    }
    SECTION("a protocol is not called within one of its own functions") {
        courier_on(a).call([&](courier&, steady_time, auto&) {
            a.stop(long_limit);
            CHECK(stages.empty());
        });
        CHECK(stops_cleanly(nodes, long_limit));
    }
}

inline void check_readiness(host_cluster& nodes) {
    nodes.start("a", run_courier);
    host& a = nodes.at("a");
    texts results;
    const auto keep = [&](const call_result<void, nothing>& ready) {
        results.push_back(ready ? "ready" : to_string(ready.error()));
    };

    a.wait_until_ready(long_limit, keep);
    a.wait_until_ready(short_limit, keep);
    REQUIRE(nodes.run_until([&] { return results.size() == 1; }));
    load(a);
    REQUIRE(nodes.run_until([&] { return results.size() == 2; }));
    CHECK(results == texts{"timed out: courier: no parcel (not applied)", "ready"});

    // A node is not ready while it stops, nor afterwards.
    results.clear();
    a.stop(long_limit);
    a.wait_until_ready(long_limit, keep);
    REQUIRE(nodes.run_until([&] { return results.size() == 1; }));
    CHECK(!stops_cleanly(nodes, {}));
    a.wait_until_ready(long_limit, keep);
    CHECK(results.size() == 1);
    REQUIRE(nodes.run_until([&] { return results.size() == 2; }));
    CHECK(results == texts(2, "this node has stopped: the host was stopped (not applied)"));
}

}  // namespace coterie::test::life_cycle
