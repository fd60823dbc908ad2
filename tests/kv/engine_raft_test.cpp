// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/engine_raft.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/clock_faults.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/raft_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/chaos.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

using cluster = test::raft_cluster;

constexpr auto election_timeout = cluster::election_timeout;

/// One key of a store: a text, which may end by itself from some time on.
struct text_model {
    struct state {
        std::string text;  // empty: there is none
        bool may_end = false;
        friend bool operator==(const state&, const state&) = default;
    };
    using input = kv::words;
    using output = std::string;  // the reply

    [[nodiscard]] state initial() const { return {}; }
    [[nodiscard]] const std::string& key(const input& in) const { return in[1]; }
    [[nodiscard]] std::size_t hash(const state& s) const {
        return std::hash<std::string>()(s.text) + s.may_end;
    }

    [[nodiscard]] bool step(state& s, const input& in, const output* out) const {
        const auto gives = [&](const std::string& reply) {
            return out == nullptr || *out == reply;
        };
        // Who sees that it is gone is not alone.
        if (in[0] == "GET" && s.may_end && out != nullptr && *out == nil) s = {};
        if (in[0] == "GET")
            return gives(s.text.empty()
                             ? nil
                             : "$" + std::to_string(s.text.size()) + "\r\n" + s.text + "\r\n");
        if (in[0] == "SET") {
            const bool is_done = in.size() != 4 || s.text.empty();
            if (is_done) s = {in[2], in.size() == 5};
            return gives(is_done ? "+OK\r\n" : nil);
        }
        if (in[0] == "DEL") return gives(std::exchange(s, {}).text.empty() ? ":0\r\n" : ":1\r\n");
        s.text = std::to_string((s.text.empty() ? 0 : std::stoll(s.text)) + 1);  // INCR
        return gives(":" + s.text + "\r\n");
    }
    [[nodiscard]] bool only_reads(const input& in, const output* out) const {
        return in[0] == "GET" && (out == nullptr || *out != nil);
    }
    [[nodiscard]] std::string text(const input& in, const output* out) const {
        std::string all;
        for (const std::string& word : in) all += word + " ";
        return all + (out == nullptr ? "?" : *out);
    }

    static inline const std::string nil = "$-1\r\n";
};
static_assert(check::model<text_model>);

/// Clients at all nodes in a storm, and what they have seen.
class storm {
public:
    static constexpr auto duration = 8s;

    storm(std::uint64_t seed, trace::node_id nodes)
        : nodes_(seed, nodes, 0, seed % 2 == 0 ? kv::read_mode::by_index : kv::read_mode::by_lease),
          random_(seed, "clients") {
        const test::chaos how{.duration = duration,
                              .faults = 12,
                              .clock_error = 2s,
                              .drift = sim::ppm(500),
                              .lasting = 2s};
        test::unleash(nodes_.world, test::draw_setup(seed, nodes, 0, how).faults, duration);
        if (seed % 3 == 0) test::spoil_clock(nodes_.world, 0, duration, 500);
        for (trace::node_id client = 0; client < 2 * nodes; ++client) go_on(client, nodes);
    }

    /// Returns: what was wrong, or nothing.
    std::string run(trace::node_id nodes) {
        nodes_.world.run_for(duration);
        is_over_ = true;
        const steady_time calm = nodes_.world.now();
        for (trace::node_id n = 0; n < nodes; ++n)
            while (nodes_.ask(n, {"SET", "calm", std::to_string(n)}) != "+OK\r\n") {
            }
        if (nodes_.world.now() - calm > 10 * election_timeout) return "no progress in the calm";
        return check::linearizable(history_, text_model()).reason;
    }

private:
    kv::words draw_command() {
        const std::string value = std::to_string(1000 * ++values_);  // unlike all others
        const std::string key = uniform_below(random_, 2) == 0 ? "a" : "b";
        switch (uniform_below(random_, 8)) {
            case 0: return {"SET", key, value};
            case 1: return {"SET", key, value, "NX"};
            case 2: return {"DEL", key};
            case 3: return {"INCR", key};
            case 4: return {"SET", "ends", value, "PX", "300"};
            case 5:
            case 6: return {"GET", "ends"};
            default: return {"GET", key};
        }
    }

    void go_on(trace::node_id client, trace::node_id nodes) {
        if (is_over_) return;
        const auto next = [this, client, nodes] { go_on(client, nodes); };
        const kv::words command = draw_command();
        const steady_time now = nodes_.world.now();
        const auto id = history_.invoke(client, command, now);
        // The first of an answer and of the end of its patience: a node that crashes answers nothing.
        const auto is_done = std::make_shared<bool>(false);
        const auto finish = [this, next, is_done] {
            if (std::exchange(*is_done, true)) return;
            nodes_.world.after(std::chrono::microseconds(uniform_below(random_, 100'000)), next);
        };
        const bool is_up = nodes_.send(client % nodes, {command}, [=, this](std::string reply) {
            if (*is_done) return;
            if (reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-BUSY"))
                history_.fail(id, nodes_.world.now());
            else if (!reply.starts_with("-TIMEOUT"))
                history_.complete(id, std::move(reply), nodes_.world.now());
            finish();
        });
        if (!is_up) history_.fail(id, now);
        nodes_.world.after(is_up ? 2500ms : 100ms, finish);
    }

    cluster nodes_;
    rng random_;
    check::history_of<text_model> history_;
    std::uint64_t values_ = 0;
    bool is_over_ = false;
};

void check_storms(std::uint64_t seeds) {
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        const trace::node_id nodes = seed % 4 == 0 ? 5 : 3;
        INFO("seed " << seed);
        CHECK(storm(seed, nodes).run(nodes) == "");
    }
}

}  // namespace

TEST_CASE("what clients see in storms is linearizable, and the calm brings answers") {
    check_storms(test::seeds_or(200));
}

TEST_CASE("storms over the engine raft: a sweep", "[.sweep]") {
    check_storms(test::seeds_or(10'000));
}

TEST_CASE(
    "the judge of storms knows a stale read, a command done twice, and a key that comes back") {
    const auto judge = [](const std::vector<std::pair<kv::words, std::string>>& one_by_one) {
        check::history_of<text_model> h;
        steady_time now{};
        for (const auto& [command, reply] : one_by_one) {
            const auto id = h.invoke(0, command, now += 1ms);
            h.complete(id, reply, now += 1ms);
        }
        return check::linearizable(h, text_model()).answer;
    };
    using enum check::answer;
    const std::string nil = text_model::nil;
    CHECK(judge({{{"SET", "a", "1"}, "+OK\r\n"}, {{"GET", "a"}, "$1\r\n1\r\n"}}) == yes);
    CHECK(judge({{{"SET", "a", "1"}, "+OK\r\n"}, {{"GET", "a"}, nil}}) == no);
    CHECK(judge({{{"INCR", "a"}, ":1\r\n"}, {{"INCR", "a"}, ":3\r\n"}}) == no);
    const std::pair<kv::words, std::string> set{{"SET", "a", "1", "PX", "9"}, "+OK\r\n"};
    CHECK(judge({set, {{"GET", "a"}, "$1\r\n1\r\n"}, {{"GET", "a"}, nil}}) == yes);
    CHECK(judge({set, {{"GET", "a"}, nil}, {{"GET", "a"}, "$1\r\n1\r\n"}}) == no);
}

TEST_CASE("members are added and removed, and leaders hand over") {
    cluster nodes(1, 3, 1);
    nodes.world.run_for(3s);
    const trace::node_id first = nodes.leader();
    const std::string name = "n" + std::to_string(first + 1);
    const trace::node_id other = (first + 1) % 3;
    const std::string other_name = "n" + std::to_string(other + 1);
    CHECK(nodes.ask(3, {"GET", "a"}).starts_with("-CLUSTERDOWN this node is no member"));
    CHECK(nodes.administer(other, {"KV", "TRANSFER", other_name}) ==
          "-NOTLEADER " + name + " leads: ask that node\r\n");
    CHECK(nodes.administer(first, {"KV", "ADD", "n4"}) ==
          "-ERR n4: expected a node that runs; see KV NODES\r\n");
    nodes.meet(other, "n4");
    CHECK(nodes.administer(other, {"KV", "ADD", "n4"}) == "+OK\r\n");
    nodes.world.run_for(1s);
    CHECK(nodes.ask(3, {"SET", "a", "1"}) == "+OK\r\n");
    CHECK(nodes.field(3, "voters") == "n1 n2 n3 n4");
    nodes.world.restart(3);
    CHECK(nodes.ask(3, {"GET", "a"}) == "$1\r\n1\r\n");

    CHECK(nodes.administer(first, {"KV", "TRANSFER", other_name}) == "+OK\r\n");
    CHECK(nodes.leader() == other);
    CHECK(nodes.administer(other, {"KV", "TRANSFER", "nobody"}).starts_with("-ERR "));
    nodes.world.run_for(1s);
    CHECK(nodes.administer(other, {"KV", "REMOVE", name}) == "+OK\r\n");
    nodes.world.run_for(3s);
    CHECK(nodes.ask(other, {"GET", "a"}) == "$1\r\n1\r\n");
    CHECK(nodes.ask(first, {"GET", "a"})
              .starts_with("-CLUSTERDOWN this node is no member: it was removed"));
}

TEST_CASE("the first command to a founder with an empty disk is told what has happened") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        CAPTURE(seed);
        cluster nodes(seed, 1, 2);
        nodes.world.run_for(3s);
        for (const std::string name : {"n2", "n3"}) {
            nodes.meet(0, name);
            REQUIRE(nodes.administer(0, {"KV", "ADD", name}) == "+OK\r\n");
            nodes.world.run_for(1s);
        }
        nodes.world.crash(0);
        nodes.world.at(0).disk().wipe();
        nodes.world.run_for(3s + seed * 13ms);
        // The leader's heartbeat may come before the first claim.
        nodes.founding = kv::founding_state::undecided;
        nodes.world.restart(0);
        CHECK_THAT(
            nodes.ask(0, {"SET", "a", "1"}),
            Catch::Matchers::StartsWith("-CLUSTERDOWN this node has come back with an empty disk"));
    }
}

TEST_CASE("without a majority clients are told so, and whether it may have been done") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    const trace::node_id leader = nodes.leader();
    for (trace::node_id n = 0; n < 3; ++n)
        if (n != leader) nodes.world.crash(n);
    CHECK(nodes.ask(leader, {"SET", "a", "1"}).starts_with("-TIMEOUT "));
    nodes.world.run_for(3s);
    CHECK(nodes.ask(leader, {"SET", "a", "2"}).starts_with("-CLUSTERDOWN "));
    CHECK(nodes.ask(leader, {"GET", "a"}).starts_with("-CLUSTERDOWN "));
    for (trace::node_id n = 0; n < 3; ++n)
        if (n != leader) nodes.world.restart(n);
    CHECK(nodes.ask(leader, {"SET", "a", "3"}) == "+OK\r\n");
    CHECK(nodes.ask(leader, {"GET", "a"}) == "$1\r\n3\r\n");
}

TEST_CASE("more clients than commands may be under way are all served") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    for (trace::node_id n = 0; n < 3; ++n) {
        int answered = 0;
        for (int i = 0; i < 5000; ++i)
            nodes.send(n, {{"INCR", "a"}}, [&](const std::string& r) { answered += r[0] == ':'; });
        nodes.world.run_for(1s);
        CHECK(answered == 5000);
    }
    CHECK(nodes.ask(0, {"GET", "a"}) == "$5\r\n15000\r\n");
}

TEST_CASE("a node whose clock jumps ahead by years ends no keys") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    CHECK(nodes.ask(0, {"SET", "a", "1", "EX", "60"}) == "+OK\r\n");
    nodes.world.step_clock(1, 24h * 365 * 5);
    CHECK(nodes.ask(1, {"GET", "a"}) == "$1\r\n1\r\n");
    CHECK(nodes.ask(1, {"SET", "b", "1", "EX", "10"}) == "+OK\r\n");
    CHECK(nodes.ask(0, {"GET", "a"}) == "$1\r\n1\r\n");
    nodes.world.run_for(12s);
    CHECK(nodes.ask(0, {"GET", "b"}) == "$-1\r\n");
}

TEST_CASE("keys end in time after a node has begun with a clock that is an hour ahead") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    nodes.world.step_clock(1, 1h);
    nodes.world.restart(1);
    nodes.world.run_for(3s);
    CHECK(nodes.ask(1, {"SET", "a", "1"}) == "+OK\r\n");
    nodes.world.step_clock(1, -1h);
    CHECK(nodes.ask(0, {"SET", "b", "1", "PX", "2000"}) == "+OK\r\n");
    nodes.world.run_for(1s);
    CHECK(nodes.ask(2, {"GET", "b"}) == "$1\r\n1\r\n");
    nodes.world.run_for(1500ms);
    CHECK(nodes.ask(2, {"GET", "b"}) == "$-1\r\n");
}

TEST_CASE("keys end in time although the log has a time that is an hour ahead") {
    cluster nodes(1, 3);
    for (const auto error : {1h, 0h}) {
        for (trace::node_id n = 0; n < 3; ++n) {
            test::set_clock_error(nodes.world, n, error);
            nodes.world.restart(n);
        }
        nodes.world.run_for(3s);
        CHECK(nodes.ask(1, {"SET", "a", "1"}) == "+OK\r\n");
    }
    CHECK(nodes.ask(0, {"SET", "b", "1", "PX", "5000"}) == "+OK\r\n");
    nodes.world.run_for(4s);
    CHECK(nodes.ask(2, {"GET", "b"}) == "$1\r\n1\r\n");
    nodes.world.run_for(2s);
    CHECK(nodes.ask(2, {"GET", "b"}) == "$-1\r\n");
}

TEST_CASE("where the disks are full clients get errors, and answers once there is room") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    for (trace::node_id n = 0; n < 3; ++n) {
        sim::disk& disk = nodes.world.at(n).disk();
        disk.set_profile({.capacity = disk.size() + 1000});
    }
    const std::string large(2000, 'x');
    CHECK(nodes.ask(0, {"SET", "a", large}).starts_with("-TIMEOUT "));
    CHECK(nodes.ask(1, {"SET", "b", large}).starts_with("-"));
    for (trace::node_id n = 0; n < 3; ++n) nodes.world.at(n).disk().set_profile({});
    CHECK(nodes.ask(0, {"SET", "a", "1"}) == "+OK\r\n");
    CHECK(nodes.ask(2, {"MGET", "a", "b"}).starts_with("*2\r\n$1\r\n1\r\n"));
}

TEST_CASE("commands of a pipeline go together, and those that read beside those that write") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    CHECK(nodes.ask_all(1, {{"SET", "a", "1"}, {"INCR", "a"}, {"EXISTS", "a", "b"}}) ==
          "+OK\r\n:2\r\n:1\r\n");
    CHECK(nodes.ask_all(2, {{"GET", "a"}, {"GET", "b"}}) == "$1\r\n2\r\n$-1\r\n");
}

TEST_CASE("no client sees a part of a transaction, at any node") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    REQUIRE(nodes.ask(0, {"MSET", "a", "100", "b", "100"}) == "+OK\r\n");
    int replies = 0;
    // Each reader replies with two numbers of three digits, which must be equal.
    const auto check_equal = [&](const std::string& reply) {
        ++replies;
        CHECK(reply.starts_with("$3\r\n"));
        CHECK(reply.substr(4, 3) == reply.substr(reply.size() - 5, 3));
    };
    for (trace::node_id n = 0; n < 90; ++n) {
        nodes.send(
            n % 3, {{"INCR", "a"}, {"GET", "a"}, {"INCR", "b"}},
            [&](const std::string&) { ++replies; }, true);
        nodes.send((n + 1) % 3, {{"GET", "a"}, {"GET", "b"}}, check_equal, true);
        nodes.send((n + 2) % 3, {{"GET", "a"}, {"INCR", "c"}, {"GET", "b"}}, check_equal, true);
        nodes.world.run_for(1ms);
    }
    nodes.world.run_for(2s);
    CHECK(replies == 270);
    CHECK(nodes.ask(1, {"MGET", "a", "b"}) == "*2\r\n$3\r\n190\r\n$3\r\n190\r\n");
}

TEST_CASE("a transaction whose replies would be too large writes nothing") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    const std::string value(100'000, 'x');
    REQUIRE(nodes.ask(0, {"SET", "stored", value}) == "+OK\r\n");
    for (const kv::words& first :
         {kv::words{"SET", "stored", "short"}, {"SET", "new", value}, {"SADD", "set", value}}) {
        std::vector<kv::words> commands(
            200, kv::words{first[0] == "SET" ? "GET" : "SMEMBERS", first[1]});
        commands.insert(first[1] == "stored" ? commands.end() : commands.begin(), first);
        commands.push_back({"INCR", "n"});
        CHECK(nodes.transact(0, commands).starts_with("-EXECABORT "));
    }
    kv::words many(1'000, "stored");
    many.front() = "MGET";
    CHECK(nodes.transact(0, {{"INCR", "n"}, many}).starts_with("-EXECABORT "));
    CHECK(nodes.ask(0, {"EXISTS", "n", "new", "set"}) == ":0\r\n");
}

TEST_CASE("large replies are built in turns, and only a few for each client") {
    const auto reads = GENERATE(kv::read_mode::by_index, kv::read_mode::by_lease);
    const bool writes = GENERATE(false, true);
    cluster nodes(1, 3, 0, reads);
    nodes.world.run_for(3s);
    const std::string value(900'000, 'x');
    REQUIRE(nodes.ask(0, {"SET", "large", value}) == "+OK\r\n");
    std::vector<kv::words> commands(writes ? 2 : 32, {"GET", "large"});
    if (writes) commands.push_back({"INCR", "n"});
    std::map<steady_time, std::size_t> values_at;
    int answered = 0;
    const auto count = [&](const std::string& replies) {
        CHECK(replies.size() / value.size() == 2);
        values_at[nodes.world.now()] += replies.size() / value.size();
        ++answered;
    };
    for (int client = 0; client < 20; ++client) nodes.send(nodes.leader(), commands, count, writes);
    nodes.world.run_for(3s);
    CHECK(answered == 20);
    for (const auto& [time, values] : values_at) CHECK(values <= 12);
}

TEST_CASE("a scan continues at any node, and lists no key that has ended") {
    for (const kv::read_mode reads : {kv::read_mode::by_index, kv::read_mode::by_lease}) {
        cluster nodes(1, 3, 0, reads);
        nodes.world.run_for(3s);
        std::multiset<std::string> lasting, found;
        for (int i = 0; i < 20; ++i) {
            const std::string key = *lasting.insert(std::to_string(i));
            REQUIRE(nodes.ask_all(0, {{"SET", key, "1"}, {"SET", "brief" + key, "1", "EX", "5"}}) ==
                    "+OK\r\n+OK\r\n");
        }
        nodes.world.run_for(6s);
        std::uint64_t cursor = 0;
        trace::node_id at = 0;
        do {
            const kv::key_page page = nodes.scan(at++ % 3, cursor).value();
            for (const kv::key_page::item& item : page.keys) found.insert(item.key);
            cursor = page.cursor;
        } while (cursor != 0);
        CHECK(found == lasting);
    }
}

TEST_CASE("without a majority a scan fails") {
    cluster nodes(1, 3);
    nodes.world.run_for(3s);
    nodes.world.crash(1);
    nodes.world.crash(2);
    const auto page = nodes.scan(0, 0);
    REQUIRE_FALSE(page.has_value());
    CHECK(page.error() == kv::no_leader);
}

TEST_CASE("keys above the limit of memory refuse writes, until some are deleted") {
    cluster nodes(1, 1);
    nodes.max_state_bytes = 10'000;
    nodes.world.crash(0);
    nodes.world.restart(0);
    nodes.world.run_for(2s);
    int stored = 0;
    while (nodes.ask(0, {"SET", std::to_string(stored), std::string(1'000, 'v')}) == "+OK\r\n")
        REQUIRE(++stored < 14);
    CHECK(stored >= 9);
    CHECK(nodes.ask(0, {"INCR", "n"}).starts_with("-OOM "));
    CHECK(nodes.transact(0, {{"DEL", "0"}, {"SADD", "s", "m"}}).starts_with("-EXECABORT "));
    CHECK(nodes.ask(0, {"DEL", "0", "1", "2", "3", "4", "5"}) == ":6\r\n");
    nodes.world.run_for(10 * election_timeout);
    CHECK(nodes.ask(0, {"INCR", "n"}) == ":1\r\n");
}
