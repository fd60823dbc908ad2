// SPDX-License-Identifier: BSL-1.0
//
// The client of etcd in the simulated world, where messages are late, connections break, and each release of etcd has
// its own faults.
#include <coterie/adapt/etcd_protocol.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/http_transport.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "adapt/simulated_etcd.hpp"
#include "support/catch.hpp"
#include "support/coordination_suite.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

/// One release for each combination of the differences that the simulated server has.
constexpr std::array<test::etcd_version, 4> etcd_versions{{{4, 23}, {5, 6}, {5, 21}, {6, 2}}};

class etcd_world final : public test::coordination_bench {
public:
    /// Consecutive seeds take the releases in turn.
    explicit etcd_world(std::uint64_t seed) : world_(seed), net_(world_) {
        const test::etcd_version version = etcd_versions[seed % etcd_versions.size()];
        net_.add("etcd", [version](host& node) {
            REQUIRE(node.add("coordination", test::simulated_etcd(version)).has_value());
        });
    }

    /// Calls `f(server, now, out)`.
    template <class F>
    void at_server(const F& f) {
        world_.program<sim::host>(*world_.find("etcd"))
            ->find<test::simulated_etcd>("coordination")
            ->call(f);
    }
    const test::simulated_etcd& server() {
        const test::simulated_etcd* found = nullptr;
        at_server([&found](test::simulated_etcd& s, steady_time, auto&) { found = &s; });
        return *found;
    }
    void compact(std::uint64_t revision) {
        at_server([revision](test::simulated_etcd& s, steady_time now, auto& out) {
            s.compact(revision, now, out);
        });
    }
    void set_read_time(std::chrono::nanoseconds d) {
        at_server([d](test::simulated_etcd& s, steady_time, auto&) { s.set_read_time(d); });
    }
    /// Watches the keys below "k/".
    std::uint64_t watch(const std::string& name, std::uint64_t after) {
        return begin(name, [after](client& c, steady_time now, auto& out) {
            return c.watch(coordination::all_below("k/"), after, now, out);
        });
    }
    /// Returns: the revision of the change.
    std::uint64_t change(const std::string& name, const coordination::change& what) {
        return wait_for(name, commit(name, {.then = {what}}), event::committed).revision;
    }

    void add(const std::string& name, coordination::client_options options = {}) override {
        options.servers = {"etcd"};
        net_.add(name, [this, name, options](host& node) {
            auto* c = node.add("coordination",
                               test::simulated_etcd_client(client(options, rng(node.random()()))))
                          .value();
            c->on_event([this, name](const event& e) { events_[name].push_back(e); });
        });
    }
    void call(const std::string& name, action f) override {
        world_.program<sim::host>(*world_.find(name))
            ->find<test::simulated_etcd_client>("coordination")
            ->call([&f](test::simulated_etcd_client& c, steady_time now, auto& out) {
                c.call(f, now, out);
            });
    }
    std::vector<event> events(const std::string& name) override { return events_[name]; }
    bool run_until(callback<bool()> condition) override {
        for (int i = 0; i < 100'000 && !condition(); ++i)
            world_.run_for(std::chrono::milliseconds(1));
        return condition();
    }
    void run_for(std::chrono::nanoseconds d) override { world_.run_for(d); }
    void pause(const std::string& name, std::chrono::nanoseconds d) override {
        world_.pause(*world_.find(name));
        world_.run_for(d);
        world_.resume(*world_.find(name));
    }
    void cut_off(const std::string& name, bool is_cut) override {
        if (!is_cut) return world_.heal();
        world_.cut(*world_.find(name), *world_.find("etcd"));
        world_.cut(*world_.find("etcd"), *world_.find(name));
    }
    void kill(const std::string& name) override { world_.crash(*world_.find(name)); }

private:
    sim::world world_;
    sim::host_network net_;
    std::map<std::string, std::vector<event>> events_;
};

/// Compares all events of the client "watcher" with the server's own record. Returns: the last revision that it was told.
std::uint64_t check_watcher(etcd_world& b) {
    const test::simulated_etcd& server = b.server();
    const auto is_elsewhere = [](const auto& k) { return !k.key.starts_with("k/"); };
    std::uint64_t seen = 0;
    for (const coordination::client_event& e : b.events("watcher")) {
        if (e.what == coordination::client_event::released) continue;
        const bool is_list = e.what == coordination::client_event::listed;
        REQUIRE((is_list || e.what == coordination::client_event::changed));
        REQUIRE_FALSE(e.is_restored);
        REQUIRE(e.revision >= seen);
        auto expected = is_list ? server.keys_at(e.revision) : server.changes();
        std::erase_if(expected, [&](const auto& k) {
            return is_elsewhere(k) || (!is_list && (k.modified <= seen || k.modified > e.revision));
        });
        REQUIRE(e.keys == expected);
        seen = e.revision;
    }
    return seen;
}

/// Runs a watcher, a writer and the holders of a lock under faults of the network and of the server.
void check_etcd_faults(std::uint64_t seed) {
    using std::chrono::milliseconds;
    etcd_world b(seed);
    rng random(seed);
    for (const char* name : {"watcher", "writer", "a", "b"}) b.add(name);
    std::uint64_t watch = b.watch("watcher", 0);
    b.wait_for("watcher", watch, coordination::client_event::listed);
    std::map<std::string, std::uint64_t> locks;
    const auto write = [&] {
        const std::string key =
            (random() % 4 == 0 ? "other/" : "k/") + std::to_string(random() % 2);
        b.commit("writer", {.then = {random() % 2 == 0 ? coordination::put(key, "value")
                                                       : coordination::erase(key)}});
        b.run_for(milliseconds(random() % 200));
    };
    for (int step = 0; step < 40; ++step) {
        const milliseconds time(random() % 20'000);
        const std::string holder = random() % 2 == 0 ? "a" : "b";
        switch (random() % 8) {
            case 0: b.run_for(time); break;
            case 1: b.compact(b.server().revision() - random() % 2); break;
            case 2: b.set_read_time(milliseconds(random() % 2 == 0 ? 0 : random() % 4000)); break;
            case 3:
                b.at_server(
                    [time](test::simulated_etcd& s, steady_time now, auto&) { s.lag(now + time); });
                break;
            case 4:
                b.cut_off("watcher", true);
                write();
                b.run_for(time);
                b.cut_off("watcher", false);
                break;
            case 5:
                b.end("watcher", watch);
                write();
                if (random() % 2 == 0) b.compact(b.server().revision());
                watch = b.watch("watcher", check_watcher(b));
                break;
            case 6:
                if (const auto held = locks.extract(holder))
                    b.end(holder, held.mapped());
                else
                    locks[holder] = b.lock(holder, "door");
                break;
            default: write();
        }
    }
    b.set_read_time({});
    for (const auto& [holder, number] : locks) b.end(holder, number);
    b.run_for(std::chrono::minutes(1));
    const std::uint64_t last = b.change("writer", coordination::put("k/last", "value"));
    // Only an audit notices a stream that the server alone has given up, and audits back off for up to 1,000 s.
    for (int i = 0; i < 102 && check_watcher(b) < last; ++i) b.run_for(std::chrono::seconds(10));
    CHECK(check_watcher(b) >= last);
    CHECK_FALSE(b.server().has_crashed());
}

}  // namespace

TEST_CASE("The client of etcd does in the simulated world what every store must") {
    for (std::uint64_t i = 0; i < 20; ++i) {
        const std::uint64_t seed = test::seed() + i;
        CAPTURE(seed);
        {
            etcd_world b(seed);
            check_lock(b);
        }
        {
            etcd_world b(seed);
            check_lost_holder(b);
        }
        {
            etcd_world b(seed);
            check_transactions(b);
        }
    }
}

TEST_CASE("Under faults a watch of etcd gets each change once, and no release of etcd crashes") {
    for (std::uint64_t i = 0; i < 40; ++i) {
        const std::uint64_t seed = test::seed() + i;
        CAPTURE(seed);
        check_etcd_faults(seed);
    }
}

TEST_CASE("A watch stays open on an idle etcd of each release") {
    for (std::uint64_t i = 0; i < etcd_versions.size(); ++i) {
        CAPTURE(test::seed() + i);
        etcd_world b(test::seed() + i);
        b.add("watcher");
        b.wait_for("watcher", b.watch("watcher", 0), coordination::client_event::listed);
        b.run_for(std::chrono::hours(1));
        CHECK(b.server().created_watches() == 1);
    }
}

TEST_CASE("A resumed watch misses no removal, wherever etcd has compacted") {
    const std::uint64_t past_seen = GENERATE(0U, 1U, 2U);
    for (std::uint64_t i = 0; i < etcd_versions.size(); ++i) {
        CAPTURE(test::seed() + i, past_seen);
        etcd_world b(test::seed() + i);
        for (const char* name : {"watcher", "writer"}) b.add(name);
        const std::uint64_t seen = b.change("writer", coordination::put("k/gone", "value"));
        const std::uint64_t first = b.watch("watcher", 0);
        b.wait_for("watcher", first, coordination::client_event::listed);
        b.end("watcher", first);
        b.run_for(std::chrono::minutes(1));
        REQUIRE(b.change("writer", coordination::erase("k/gone")) == seen + 1);
        const std::uint64_t last = b.change("writer", coordination::put("k/new", "value"));
        b.compact(seen + past_seen);
        b.watch("watcher", seen);
        b.run_for(std::chrono::seconds(1));
        CHECK(check_watcher(b) >= last);
    }
}

TEST_CASE("A slow etcd survives audits and looks at a queue that time out") {
    const bool is_lock = GENERATE(false, true);
    for (std::uint64_t i = 0; i < etcd_versions.size(); ++i) {
        CAPTURE(test::seed() + i, is_lock);
        etcd_world b(test::seed() + i);
        for (const char* name : {"watcher", "writer"}) b.add(name);
        b.change("writer", coordination::put("k/a", "value"));
        b.set_read_time(std::chrono::seconds(3));
        if (is_lock) {
            b.lock("writer", "door");
        } else {
            b.wait_for("watcher", b.watch("watcher", 0), coordination::client_event::listed);
            // An unchanged store is not audited.
            b.change("writer", coordination::put("other", "value"));
        }
        b.run_for(std::chrono::seconds(20));
        CHECK_FALSE(b.server().has_crashed());
    }
}

TEST_CASE("A cancelled transaction of conditions alone does not crash etcd") {
    test::simulated_etcd server({.minor = 5, .patch = 0});
    test::simulated_etcd::output out;
    const steady_time now(std::chrono::hours(1));
    server.start(now, out);
    server.set_read_time(std::chrono::seconds(3));
    const auto send_and_cancel = [&](const adapt::etcd_call& call) {
        REQUIRE(server.receive("a", {.path = call.path, .text = call.text}, now, out));
        REQUIRE(server.receive("a", {.what = adapt::http_kind::close}, now, out));
    };
    const auto commit = [](coordination::transaction t) {
        return adapt::etcd_call_for(
            {.what = coordination::request::commit, .changes = std::move(t)});
    };
    send_and_cancel(commit({.then = {coordination::put("k", "value")}}));
    send_and_cancel(commit({.when = {coordination::absent("k")}}));
    CHECK_FALSE(server.has_crashed());
    // A transaction that fetches the key does.
    send_and_cancel(
        {.path = "/v3/kv/txn", .text = R"({"success":[{"request_range":{"key":"aw=="}}]})"});
    CHECK(server.has_crashed());
}
