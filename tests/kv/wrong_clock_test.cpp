// SPDX-License-Identifier: BSL-1.0

// One wrong wall clock may make its own node unavailable. It never loses a write, revives a key or stops other nodes,
// and the node recovers once its clock does. The expected values come from the true time of the simulation.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/clock_faults.hpp"
#include "kv/dynamo_cluster.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using test::set_clock_error;
using trace::node_id;

namespace {

using reply_callback = std::function<void(std::string)>;

/// Three nodes of each engine, with the same calls.
struct raft_nodes : test::raft_cluster {
    explicit raft_nodes(std::uint64_t seed) : raft_cluster(seed, 3) { world.run_for(seconds(3)); }
    void begin(node_id at, const kv::words& command, reply_callback then) {
        send(at, {command}, std::move(then));
    }
    std::string reply_to(node_id at, const kv::words& command) { return ask(at, command); }
    auto first_page(node_id at) { return scan(at, 0); }
};
struct dynamo_nodes : test::dynamo_cluster {
    explicit dynamo_nodes(std::uint64_t seed) : dynamo_cluster(seed, 3, 3, true) {
        world.run_for(seconds(3));
        is_new = false;
    }
    void begin(node_id at, const kv::words& command, reply_callback then) {
        ask(at, command, std::move(then));
    }
    auto first_page(node_id at) { return scan(at, 0, 3); }
};

constexpr auto ok_reply = "+OK\r\n";
constexpr auto one_reply = ":1\r\n";
constexpr auto zero_reply = ":0\r\n";

/// Returns a value that is large enough for the expiry sweep.
std::string swept_value() { return std::string(100, 'x'); }

bool is_refusal(const std::string& reply) { return reply.starts_with("-CLUSTERDOWN"); }

/// Returns one error of each effect: keys look expired, keys look alive, and the date is before all commands.
std::vector<nanoseconds> large_errors() {
    return {5 * 365 * hours(24), -hours(1), test::clock_errors(sim::world(1)).back()};
}

enum class onset : std::uint8_t {
    step,
    boot,
    boot_in_isolation,
    step_in_isolation,
    step_beside_dead_node,
    boot_beside_dead_node
};

/// Makes the clock of one node wrong. The node `dead` goes down in the cases that ask for it.
void begin_fault(sim::world& w, onset how, node_id wrong, node_id dead, nanoseconds error) {
    using enum onset;
    const bool is_isolated = how == boot_in_isolation || how == step_in_isolation;
    if (is_isolated) w.partition({{wrong}, {(wrong + 1) % 3, (wrong + 2) % 3}});
    if (how == step_beside_dead_node || how == boot_beside_dead_node) w.crash(dead);
    // The other clocks are forgotten after five seconds.
    if (how != step && how != boot) w.run_for(seconds(7));
    set_clock_error(w, wrong, error);
    if (how == boot || how == boot_in_isolation || how == boot_beside_dead_node) w.restart(wrong);
    if (!is_isolated) return;
    w.run_for(seconds(3));
    w.heal();
}

/// Calls `run(nodes, wrong, healthy)` after each kind of fault. Before it, the key "live" has 1000 s left, the key
/// "ended" has expired unseen, and the cluster has been idle for longer than any TTL that the tests set.
template <class Nodes, class Run>
void after_each_fault(Run run) {
    std::uint64_t seed = 0;
    for (const nanoseconds error : large_errors())
        for (const onset how :
             {onset::step, onset::boot, onset::boot_in_isolation, onset::step_in_isolation,
              onset::step_beside_dead_node, onset::boot_beside_dead_node}) {
            Nodes nodes(++seed);
            const auto wrong = static_cast<node_id>(seed % 7 % 3);
            const node_id healthy = (wrong + 1) % 3;
            CAPTURE(seed, error / seconds(1), how);
            REQUIRE(nodes.reply_to(healthy, {"SET", "live", swept_value(), "EX", "1040"}) ==
                    ok_reply);
            REQUIRE(nodes.reply_to(healthy, {"SET", "ended", "1", "EX", "38"}) == ok_reply);
            nodes.world.run_for(seconds(40));
            begin_fault(nodes.world, how, wrong, (wrong + 2) % 3, error);
            run(nodes, wrong, healthy);
        }
}

/// Corrects the clock, and waits until all nodes have compared theirs.
void end_fault(sim::world& w, node_id wrong) {
    set_clock_error(w, wrong, seconds(0));
    w.restart((wrong + 2) % 3);
    w.run_for(seconds(4));
}

/// Clients that write each key once, with a TTL, and look for it at any node.
template <class Nodes>
class ttl_clients {
public:
    /// Clocks that are closer than a second count as equal.
    static constexpr auto slack = milliseconds(1200);

    explicit ttl_clients(std::uint64_t seed) : nodes_(seed), random_(seed, "clients") {}

    /// Returns the violations.
    std::vector<std::string> run() {
        constexpr auto duration = seconds(60);
        sim::world& w = nodes_.world;
        test::spoil_clock(w, any_node(), duration, 200'000);
        for (const steady_time end = w.now() + duration + seconds(25); w.now() < end;) {
            const node_id at = any_node();
            if (keys_.empty() || bernoulli(random_, 0.2))
                write(at);
            else
                read(at, keys_.size() - 1 - uniform_below(random_, keys_.size()) % 30);
            w.run_for(milliseconds(1) * uniform_below(random_, 300U));
        }
        if (checked_ < 100) violations_.emplace_back("too few reads were checked");
        return violations_;
    }

private:
    struct lifetime {
        steady_time least_end;
        std::optional<steady_time> most_end;  // once the write is acknowledged
    };

    node_id any_node() { return static_cast<node_id>(uniform_below(random_, 3U)); }
    void write(node_id at) {
        const std::size_t key = keys_.size();
        const seconds ttl(2 + uniform_below(random_, 18U));
        keys_.push_back({.least_end = nodes_.world.now() + ttl - slack, .most_end = {}});
        nodes_.begin(
            at, {"SET", std::to_string(key), swept_value(), "EX", std::to_string(ttl / seconds(1))},
            [this, key, ttl](const std::string& reply) {
                if (reply == ok_reply) keys_[key].most_end = nodes_.world.now() + ttl + slack;
            });
    }
    void read(node_id at, std::size_t key) {
        const lifetime life = keys_[key];
        if (!life.most_end.has_value()) return;
        const bool has_ended = nodes_.world.now() > *life.most_end;
        const std::string name = std::to_string(key);
        nodes_.begin(at, {"EXISTS", name}, [=, this](const std::string& reply) {
            if (reply.starts_with(':')) ++checked_;
            if (reply == zero_reply && nodes_.world.now() < life.least_end)
                violations_.push_back(name + " is lost");
            if (reply == one_reply && has_ended) violations_.push_back(name + " outlives its TTL");
        });
    }

    Nodes nodes_;
    rng random_;
    std::vector<lifetime> keys_;
    std::vector<std::string> violations_;
    std::size_t checked_ = 0;
};

template <class Nodes>
void check_ttl_clients(std::uint64_t seeds) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        CAPTURE(seed);
        CHECK(ttl_clients<Nodes>(seed).run() == std::vector<std::string>());
    }
}

}  // namespace

TEMPLATE_TEST_CASE("a node with a wrong clock neither ends nor revives a key", "[wrong_clock]",
                   raft_nodes, dynamo_nodes) {
    after_each_fault<TestType>([](TestType& nodes, node_id wrong, node_id healthy) {
        for (int round = 0; round < 3; ++round) {
            const std::string ended = nodes.reply_to(wrong, {"EXISTS", "ended"});
            if (!is_refusal(ended)) CHECK(ended == zero_reply);
            const std::string live = nodes.reply_to(wrong, {"EXISTS", "live"});
            if (!is_refusal(live)) CHECK(live == one_reply);
            if (const auto page = nodes.first_page(wrong); page.has_value()) {
                std::set<std::string> listed;
                for (const kv::key_page::item& item : page->keys) listed.insert(item.key);
                CHECK(listed == std::set<std::string>{"live"});
            }
            nodes.world.run_for(seconds(1));
        }
        CHECK(nodes.reply_to(healthy, {"EXISTS", "live", "live", "ended"}) == ":2\r\n");
        end_fault(nodes.world, wrong);
        for (node_id n = 0; n < 3; ++n)
            CHECK(nodes.reply_to(n, {"EXISTS", "live", "live", "ended"}) == ":2\r\n");
    });
}

TEMPLATE_TEST_CASE("a deadline that a node with a wrong clock acknowledges is right",
                   "[wrong_clock]", raft_nodes, dynamo_nodes) {
    after_each_fault<TestType>([](TestType& nodes, node_id wrong, node_id healthy) {
        const steady_time began = nodes.world.now();
        const std::string at =
            std::to_string(nodes.world.wall_now().time_since_epoch() / seconds(1) + 31);
        std::vector<std::string> acknowledged;
        for (const kv::words& command :
             {kv::words{"SET", "relative", "1", "EX", "30"}, {"SET", "absolute", "1", "EXAT", at}})
            nodes.begin(wrong, command, [&, key = command[1]](const std::string& reply) {
                if (reply == ok_reply) acknowledged.push_back(key);
            });
        nodes.world.run_for(seconds(6));
        for (const std::string& key : acknowledged)
            CHECK(nodes.reply_to(healthy, {"EXISTS", key}) == one_reply);
        end_fault(nodes.world, wrong);
        nodes.world.run_for(began + seconds(29) - nodes.world.now());
        for (const std::string& key : acknowledged)
            CHECK(nodes.reply_to(wrong, {"EXISTS", key}) == one_reply);
        nodes.world.run_for(seconds(5));
        for (const std::string& key : acknowledged)
            CHECK(nodes.reply_to(wrong, {"EXISTS", key}) == zero_reply);
    });
}

TEMPLATE_TEST_CASE("a step of the clock while a command waits does not change its TTL",
                   "[wrong_clock]", raft_nodes, dynamo_nodes) {
    for (const nanoseconds error : test::clock_errors(sim::world(1))) {
        CAPTURE(error / seconds(1));
        TestType nodes(1);
        // After a start, raft waits for the leader and dynamo for the other clocks.
        set_clock_error(nodes.world, 0, error);
        nodes.world.restart(0);
        std::string reply;
        nodes.begin(0, {"SET", "key", "1", "EX", "30"},
                    [&](std::string r) { reply = std::move(r); });
        set_clock_error(nodes.world, 0, seconds(0));
        REQUIRE(nodes.world.run_until([&] { return !reply.empty(); }, seconds(3)));
        REQUIRE(reply == ok_reply);
        CHECK(nodes.reply_to(1, {"TTL", "key"}) == ":30\r\n");
    }
}

TEMPLATE_TEST_CASE("a clock that drifts does not change when keys end", "[wrong_clock]", raft_nodes,
                   dynamo_nodes) {
    for (const int drift : {100'000, -100'000}) {
        CAPTURE(drift);
        TestType nodes(1);
        REQUIRE(nodes.reply_to(1, {"SET", "key", swept_value(), "EX", "100"}) == ok_reply);
        nodes.world.set_drift(0, sim::ppm(drift));
        nodes.world.run_for(seconds(98));
        CHECK(nodes.reply_to(0, {"EXISTS", "key"}) == one_reply);
        nodes.world.run_for(seconds(4));
        CHECK(nodes.reply_to(0, {"EXISTS", "key"}) == zero_reply);
    }
}

TEST_CASE("the sweep of a node that was cut off with a wrong clock deletes no live key",
          "[wrong_clock]") {
    // The partition ends at each moment between two comparisons of the clocks.
    for (auto cut_off = milliseconds(3000); cut_off < milliseconds(4000);
         cut_off += milliseconds(125)) {
        CAPTURE(cut_off.count());
        dynamo_nodes nodes(1);
        REQUIRE(nodes.reply_to(1, {"SET", "key", swept_value(), "EX", "30"}) == ok_reply);
        nodes.world.partition({{0}, {1, 2}});
        nodes.world.run_for(seconds(7));
        set_clock_error(nodes.world, 0, seconds(40));
        if (cut_off % milliseconds(500) == milliseconds(0)) nodes.world.restart(0);
        nodes.world.run_for(cut_off);
        nodes.world.heal();
        nodes.world.run_for(seconds(3));
        set_clock_error(nodes.world, 0, seconds(0));
        REQUIRE(nodes.reply_to(1, {"PERSIST", "key"}) == one_reply);
        nodes.world.run_for(seconds(60));
        for (node_id n = 0; n < 3; ++n) CHECK(nodes.reply_to(n, {"EXISTS", "key"}) == one_reply);
    }
}

TEST_CASE("raft keys end in time after all nodes were down", "[wrong_clock]") {
    for (const nanoseconds error : test::clock_errors(sim::world(1))) {
        CAPTURE(error / seconds(1));
        raft_nodes nodes(1);
        REQUIRE(nodes.ask(0, {"SET", "ended", "1", "EX", "58"}) == ok_reply);
        REQUIRE(nodes.ask(0, {"SET", "live", "1", "EX", "70"}) == ok_reply);
        for (node_id n = 0; n < 3; ++n) nodes.world.crash(n);
        nodes.world.run_for(minutes(1));
        set_clock_error(nodes.world, 0, error);
        for (node_id n = 0; n < 3; ++n) nodes.world.restart(n);
        for (node_id n = 0; n < 3; ++n)
            CHECK(nodes.ask(n, {"EXISTS", "live", "live", "ended"}) == ":2\r\n");
    }
}

TEST_CASE("a glitch of all clocks ends no raft keys", "[wrong_clock]") {
    for (const node_id size : {1U, 3U}) {
        test::raft_cluster nodes(1, size);
        nodes.world.run_for(seconds(3));
        REQUIRE(nodes.ask(0, {"SET", "key", "1", "EX", "20"}) == ok_reply);
        for (const nanoseconds error : {hours(1), -hours(1), hours(0)}) {
            for (node_id n = 0; n < size; ++n) set_clock_error(nodes.world, n, error);
            nodes.world.run_for(seconds(3));
            CHECK(nodes.ask(0, {"PERSIST", "other"}) == zero_reply);
            CHECK(nodes.ask(0, {"EXISTS", "key"}) == one_reply);
        }
        nodes.world.run_for(seconds(12));
        CHECK(nodes.ask(0, {"EXISTS", "key"}) == zero_reply);
    }
}

TEST_CASE("a raft node with a wrong clock stops nobody, and recovers", "[wrong_clock]") {
    after_each_fault<raft_nodes>([](raft_nodes& nodes, node_id wrong, node_id healthy) {
        nodes.world.run_for(seconds(2));
        CHECK(nodes.ask(healthy, {"SET", "key", "1", "EX", "30"}) == ok_reply);
        CHECK(nodes.ask(wrong, {"INCR", "counter"}) == one_reply);
        end_fault(nodes.world, wrong);
        CHECK(nodes.ask(wrong, {"EXPIRE", "key", "20"}) == one_reply);
        CHECK(nodes.ask(healthy, {"TTL", "key"}) == ":20\r\n");
    });
}

TEMPLATE_TEST_CASE("keys live for their TTL under random faults of one clock", "[wrong_clock]",
                   raft_nodes, dynamo_nodes) {
    check_ttl_clients<TestType>(test::seeds_or(4));
}

TEMPLATE_TEST_CASE("random faults of one clock: a sweep", "[.sweep]", raft_nodes, dynamo_nodes) {
    check_ttl_clients<TestType>(test::seeds_or(1000));
}
