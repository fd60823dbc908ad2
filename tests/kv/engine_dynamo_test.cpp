// SPDX-License-Identifier: BSL-1.0

// The engine without a leader in the simulated world: what clients may rely on while machines crash, links are cut and clocks differ.
// To try more storms: kv_slow_tests "[.sweep]".

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/clock_faults.hpp"
#include "kv/dynamo_cluster.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using kv::words;

namespace {

using cluster = test::dynamo_cluster;

bool is_error(const std::string& reply) { return reply.starts_with('-'); }
/// An error that says that nothing has been done.
bool is_surely_not(const std::string& reply) {
    return reply.starts_with("-CLUSTERDOWN") || reply.starts_with("-BUSY");
}
std::string integer(std::int64_t n) { return ":" + std::to_string(n) + "\r\n"; }
std::string bulk(const std::string& s) {
    return "$" + std::to_string(s.size()) + "\r\n" + s + "\r\n";
}
/// The texts of an array, or the one of a bulk.
std::vector<std::string> texts_of(const std::string& reply) {
    std::vector<std::string> lines, texts;
    for (std::size_t at = 0; at < reply.size();) {
        const std::size_t end = reply.find("\r\n", at);
        lines.push_back(reply.substr(at, end - at));
        at = end + 2;
    }
    for (std::size_t i = 1; i < lines.size(); ++i)
        if (lines[i - 1].starts_with('$')) texts.push_back(lines[i]);
    return texts;
}

/// Clients at all nodes while there are faults; and what they find out of order.
class storm {
public:
    /// With `has_wrong_clock`, the clock of one node is wrong by up to decades at times.
    explicit storm(std::uint64_t seed, bool has_wrong_clock)
        : all_(seed, 5, 3, has_wrong_clock), random_(seed, "clients"), owners_(4) {
        const sim::nemesis_profile rough{
            .duration = 3s,
            .between = 60ms * (1 + uniform_below(random_, 5U)),
            .lasting = 200ms,
            .weights = {.crash = 6, .step = 4, .drift = 0, .freeze = 0, .disk_failing = 0},
            .delay = 50ms,
            .step = 100ms,
            .sync = 50ms,
            .minority_down = bernoulli(random_, 0.5)};
        sim::run_script(all_.world,
                        sim::draw_script(rough, all_.names(), all_.world.random("faults")));
        if (has_wrong_clock)
            all_.world.after(200ms, [this] { test::spoil_clock(all_.world, 0, 3s, 500); });
    }

    /// Returns: what was wrong, or nothing.
    std::string run() {
        for (int i = 0; i < 4; ++i) go_on_sharing();
        for (owner& o : owners_) go_on(o);
        all_.world.run_for(200ms);
        all_.is_new = false;
        all_.world.run_for(5s);
        is_over_ = true;
        all_.world.run_for(8s);
        for (std::size_t n = 0; n < all_.size(); ++n)
            require(all_.reply_to(n, {"KV", "REPAIR"}) == "+OK\r\n", "KV REPAIR");
        all_.world.run_for(3s);
        judge_end();
        return wrong_;
    }
    [[nodiscard]] std::uint64_t acknowledged() const { return acknowledged_; }

private:
    void require(bool holds, const std::string& what) {
        if (!holds && wrong_.empty())
            wrong_ =
                what + " at " + std::to_string(all_.world.now().time_since_epoch() / 1ms) + " ms";
    }
    std::size_t any_node() { return uniform_below(random_, all_.size()); }
    void later(std::function<void()> f) {
        if (!is_over_)
            all_.world.after(1ms * (1 + uniform_below(random_, 40U)), [f = std::move(f)] { f(); });
    }

    // --- keys that all clients share -------------------------------------------------------------------

    struct counter {
        std::int64_t least = 0;  // acknowledged
        std::int64_t most = 0;   // attempted, unless it was surely not done
    };
    enum class member : std::uint8_t {
        unknown,
        there,
        gone
    };
    struct text {
        std::string newest;                         // acknowledged stamp
        std::map<std::string, std::string> values;  // by the stamps
    };

    void go_on_sharing() {
        const std::string number = std::to_string(uniform_below(random_, 3U));
        const std::uint64_t what = uniform_below(random_, 7U);
        const std::size_t node = any_node();
        if (what < 2) add(node, "counter" + number);
        if (what == 2) read_counter(node, "counter" + number);
        if (what == 3) insert(node, "set" + number);
        if (what == 4) read_set(node, "set" + number, bernoulli(random_, 0.7));
        if (what == 5) write(node, "text" + number);
        if (what == 6) read_text(node, "text" + number);
    }
    void add(std::size_t node, const std::string& key) {
        counter& c = counters_[key];
        ++c.most;
        all_.ask(node, {"INCR", key}, [this, &c, key, before = c.least](const std::string& reply) {
            if (!is_error(reply)) {
                ++c.least;
                ++acknowledged_;
                const std::int64_t n = std::stoll(reply.substr(1));
                require(n > before && n <= c.most, "INCR " + key + " gives " + reply);
            }
            if (is_surely_not(reply)) --c.most;
            require(!reply.starts_with("-WRONG"), "INCR " + key + " gives " + reply);
            later([this] { go_on_sharing(); });
        });
    }
    void read_counter(std::size_t node, const std::string& key) {
        counter& c = counters_[key];
        all_.ask(node, {"GET", key}, [this, &c, key, before = c.least](const std::string& reply) {
            if (!is_error(reply)) {
                const auto found = texts_of(reply);
                const std::int64_t n = found.empty() ? 0 : std::stoll(found.front());
                require(n >= before && n <= c.most, "GET " + key + " gives " + std::to_string(n) +
                                                        ", acknowledged are " +
                                                        std::to_string(before));
            }
            later([this] { go_on_sharing(); });
        });
    }
    void insert(std::size_t node, const std::string& key) {
        const std::string name = std::to_string(++last_member_);
        members_[key][name] = member::unknown;
        all_.ask(node, {"SADD", key, name}, [this, key, name](const std::string& reply) {
            if (!is_error(reply)) {
                ++acknowledged_;
                members_[key][name] = member::there;
                require(reply == integer(1), "SADD " + key + " gives " + reply);
            }
            if (is_surely_not(reply)) members_[key][name] = member::gone;
            later([this] { go_on_sharing(); });
        });
    }
    void check_set(const std::map<std::string, member>& before, const std::string& key,
                   const std::string& reply) {
        const auto found = texts_of(reply);
        const std::set<std::string> there(found.begin(), found.end());
        for (const auto& [name, how] : before) {
            if (how == member::there && members_[key][name] == member::there)
                require(there.contains(name), key + " has lost " + name);
            if (how == member::gone)
                require(!there.contains(name), key + " has " + name + " again");
        }
    }
    void read_set(std::size_t node, const std::string& key, bool removes) {
        all_.ask(node, {"SMEMBERS", key},
                 [this, key, removes, before = members_[key]](const std::string& reply) {
                     if (!is_error(reply)) check_set(before, key, reply);
                     for (auto& [name, how] : members_[key])
                         if (removes && how == member::there) return remove(key, name);
                     later([this] { go_on_sharing(); });
                 });
    }
    void remove(const std::string& key, const std::string& name) {
        members_[key][name] = member::unknown;
        all_.ask(any_node(), {"SREM", key, name}, [this, key, name](const std::string& reply) {
            if (is_surely_not(reply)) members_[key][name] = member::there;
            if (!is_error(reply)) {
                ++acknowledged_;
                members_[key][name] = member::gone;
                require(reply == integer(1), "SREM " + key + " gives " + reply);
            }
            later([this] { go_on_sharing(); });
        });
    }
    void write(std::size_t node, const std::string& key) {
        const std::string value = std::to_string(++last_member_);
        all_.ask(node, {"KV", "SET", key, value}, [this, key, value](const std::string& reply) {
            text& t = texts_[key];
            if (!is_error(reply)) {
                ++acknowledged_;
                const std::string stamp = texts_of(reply).at(0);
                t.newest = std::max(t.newest, stamp);
                require(t.values.emplace(stamp, value).second, "a stamp is used twice");
            }
            later([this] { go_on_sharing(); });
        });
    }
    void read_text(std::size_t node, const std::string& key) {
        all_.ask(node, {"KV", "STAMP", key},
                 [this, key, before = texts_[key].newest](const std::string& reply) {
                     if (!is_error(reply) && !before.empty()) {
                         const auto found = texts_of(reply);
                         require(!found.empty() && found[0] >= before,
                                 key + " is older than it was");
                     }
                     later([this] { go_on_sharing(); });
                 });
    }

    // --- keys of one client ----------------------------------------------------------------------------

    /// A client that runs one command after another, each at any node, on a key of its own. It knows what each reply must be. After a
    /// command of which nobody knows whether it was done it takes another key.
    struct owner {
        std::string key{};
        std::optional<std::int64_t> number{};
        std::set<std::string> members{};
    };

    void go_on(owner& o) {
        if (o.key.empty()) o = {.key = "own" + std::to_string(++last_member_)};
        const std::uint64_t what = uniform_below(random_, 14U);
        const std::string name(1, static_cast<char>('a' + uniform_below(random_, 3U)));
        const bool is_text = o.number.has_value(), is_set = !o.members.empty();
        const std::string wrong = "-WRONGTYPE";
        if (what == 0) {
            const auto n = static_cast<std::int64_t>(uniform_below(random_, 100U));
            return run(o, {"SET", o.key, std::to_string(n)}, "+OK\r\n", [&o, n] {
                o.number = n;
                o.members.clear();
            });
        }
        if (what == 1)
            return run(o, {"DEL", o.key}, integer(is_text || is_set), [&o] {
                o.number.reset();
                o.members.clear();
            });
        if (what < 5)
            return run(o, {"INCR", o.key}, is_set ? wrong : integer(o.number.value_or(0) + 1),
                       [&o, is_set] {
                           if (!is_set) o.number = o.number.value_or(0) + 1;
                       });
        if (what < 7)
            return run(o, {"GET", o.key},
                       is_set    ? wrong
                       : is_text ? bulk(std::to_string(*o.number))
                                 : "$-1\r\n",
                       [] {});
        if (what < 9)
            return run(o, {"SADD", o.key, name},
                       is_text ? wrong : integer(!o.members.contains(name)), [&o, is_text, name] {
                           if (!is_text) o.members.insert(name);
                       });
        if (what == 9)
            return run(o, {"SREM", o.key, name},
                       is_text ? wrong : integer(o.members.contains(name)),
                       [&o, name] { o.members.erase(name); });
        if (what == 10)
            return run(o, {"SISMEMBER", o.key, name},
                       is_text ? wrong : integer(o.members.contains(name)), [] {});
        if (what == 11)
            return run(o, {"SCARD", o.key},
                       is_text ? wrong : integer(static_cast<std::int64_t>(o.members.size())),
                       [] {});
        if (what == 12)
            return run(o, {"PEXPIRE", o.key, "3600000"}, integer(is_text || is_set), [] {});
        // It ends by all clocks before the next command.
        run(
            o, {"PEXPIRE", o.key, "300"}, integer(is_text || is_set),
            [&o] {
                o.number.reset();
                o.members.clear();
            },
            700ms);
    }
    void run(owner& o, const words& command, const std::string& expected,
             std::function<void()> done, std::chrono::nanoseconds pause = 0ns) {
        all_.ask(
            any_node(), command,
            [this, &o, command, expected, done = std::move(done), pause](const std::string& reply) {
                if (is_surely_not(reply)) return later([this, &o] { go_on(o); });
                if (reply.starts_with("-TIMEOUT")) {
                    o = {};
                } else {
                    std::string said;
                    for (const std::string& w : command) said += w + ' ';
                    require(reply.starts_with(expected),
                            said + "gives " + reply + ", expected " + expected);
                    ++acknowledged_;
                    done();
                }
                all_.world.after(pause, [this, &o] { later([this, &o] { go_on(o); }); });
            });
    }

    // --- the end ---------------------------------------------------------------------------------------

    void judge_end() {
        std::vector<std::string> keys;
        for (const auto& [key, c] : counters_) {
            keys.push_back(key);
            const auto found = texts_of(all_.reply_to(any_node(), {"GET", key}));
            const std::int64_t n = found.empty() ? 0 : std::stoll(found.front());
            require(n >= c.least && n <= c.most, key + " is " + std::to_string(n) + " at the end");
        }
        for (const auto& [key, all] : members_) {
            keys.push_back(key);
            check_set(all, key, all_.reply_to(any_node(), {"SMEMBERS", key}));
        }
        for (const auto& [key, t] : texts_) {
            keys.push_back(key);
            if (t.newest.empty()) continue;
            const auto stamp = texts_of(all_.reply_to(any_node(), {"KV", "STAMP", key}));
            require(!stamp.empty() && stamp[0] >= t.newest, key + " is old at the end");
            const auto known = t.values.find(stamp.empty() ? "" : stamp[0]);
            if (known != t.values.end())
                require(all_.reply_to(any_node(), {"GET", key}) == bulk(known->second),
                        key + " has another text");
        }
        for (const std::string& key : keys) {
            std::vector<std::string> copies;
            for (std::size_t n = 0; n < all_.size(); ++n)
                if (auto copy = all_.reply_to(n, {"KV", "COPY", key}); copy != "$-1\r\n")
                    copies.push_back(std::move(copy));
            if (copies.empty()) continue;
            require(copies.size() == 3 && std::ranges::count(copies, copies[0]) == 3,
                    "copies of " + key + " differ");
        }
    }

    cluster all_;
    rng random_;
    std::map<std::string, counter> counters_;
    std::map<std::string, std::map<std::string, member>> members_;
    std::map<std::string, text> texts_;
    std::vector<owner> owners_;
    std::uint64_t last_member_ = 0, acknowledged_ = 0;
    bool is_over_ = false;
    std::string wrong_;
};

void try_storms(std::uint64_t first, std::uint64_t count, bool has_wrong_clock = false) {
    std::uint64_t acknowledged = 0;
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        storm s(seed, has_wrong_clock);
        const std::string wrong = s.run();
        acknowledged += s.acknowledged();
        INFO("seed " << seed << ": " << wrong);
        CHECK(wrong.empty());
    }
    CHECK(acknowledged > 50 * count);
}

}  // namespace

TEST_CASE("no acknowledged command is lost in a storm", "[engine_dynamo]") { try_storms(1, 100); }

TEST_CASE("more storms over the engine without a leader", "[.sweep]") {
    try_storms(coterie::test::variable_or("COTERIE_FIRST_SEED", 1000), 3000);
}

TEST_CASE("no acknowledged command is lost in a storm with one wrong clock", "[wrong_clock]") {
    try_storms(1, test::seeds_or(20), true);
}

TEST_CASE("a dynamo node with a wrong clock stops nobody, and recovers", "[wrong_clock]") {
    for (const auto error : test::clock_errors(sim::world(1))) {
        CAPTURE(error / 1s);
        cluster all(1, 5, 3, true);
        all.world.run_for(3s);
        test::set_clock_error(all.world, 0, error);
        // A node that has no replica of a key forwards its INCR, and some of these reach the wrong clock.
        for (std::size_t i = 0; i < 20; ++i) {
            CHECK(all.reply_to(1 + i % 4, {"SET", std::to_string(i), "1"}) == "+OK\r\n");
            CHECK(all.reply_to(1 + i % 3, {"INCR", std::to_string(i)}) == integer(2));
        }
        test::set_clock_error(all.world, 0, 0s);
        all.world.run_for(3s);
        for (std::size_t i = 0; i < 20; ++i) {
            CHECK(all.reply_to(0, {"SET", std::to_string(i), "5"}) == "+OK\r\n");
            CHECK(all.reply_to(0, {"INCR", std::to_string(i)}) == integer(6));
        }
    }
}

TEST_CASE("a dynamo node that boots far ahead revives no deleted key", "[wrong_clock]") {
    cluster all(1, 3, 3, true);
    all.world.run_for(3s);
    all.is_new = false;
    REQUIRE(all.reply_to(0, {"SET", "key", "1"}) == "+OK\r\n");
    all.world.run_for(1s);
    all.world.crash(2);
    REQUIRE(all.reply_to(0, {"DEL", "key"}) == integer(1));
    test::set_clock_error(all.world, 0, 30 * 24h);
    all.world.restart(0);
    all.world.run_for(90s);
    test::set_clock_error(all.world, 0, 0s);
    all.world.crash(1);
    all.world.restart(2);
    all.world.run_for(5s);
    CHECK(all.reply_to(0, {"GET", "key"}) != bulk("1"));
    all.world.restart(1);
    all.world.run_for(5s);
    CHECK(all.reply_to(0, {"GET", "key"}) == "$-1\r\n");
}

TEST_CASE("commands answer as Redis does", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    std::size_t node = 0;
    const auto check = [&](const std::string& command, const std::string& reply) {
        words all_words(1);
        for (const char c : command)
            if (c == ' ')
                all_words.emplace_back();
            else
                all_words.back() += c;
        INFO(command);
        CHECK(all.reply_to(node++ % 3, all_words) == reply);
    };
    const std::string none = "$-1\r\n";
    const std::string wrong =
        "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
    const std::string no_number = "-ERR value is not an integer or out of range\r\n";

    check("GET a", none);
    check("SET a 5", "+OK\r\n");
    check("INCR a", ":6\r\n");
    check("DECRBY a 10", ":-4\r\n");
    check("GET a", bulk("-4"));
    check("TYPE a", "+string\r\n");
    check("SADD a x", wrong);
    check("SET a text", "+OK\r\n");
    check("INCR a", no_number);
    check("SET a 9223372036854775807", "+OK\r\n");
    check("INCR a", "-ERR increment or decrement would overflow\r\n");
    check("SET a -4", "+OK\r\n");
    check("INCRBY a 9223372036854775807", ":9223372036854775803\r\n");
    check("INCRBY a 3", ":9223372036854775806\r\n");
    check("INCR a", ":9223372036854775807\r\n");
    check("SET a 007", "+OK\r\n");
    check("INCR a", no_number);
    check("DEL a", ":1\r\n");
    check("INCRBY a 0", ":0\r\n");
    check("GET a", bulk("0"));
    check("MSET a 1 b 2", "+OK\r\n");
    check("MGET a b c", "*3\r\n" + bulk("1") + bulk("2") + none);
    check("EXISTS a a b c", ":3\r\n");
    check("DEL a a b c", ":2\r\n");
    check("DEL a", ":0\r\n");
    check("INCR a", ":1\r\n");

    check("SADD s x y x", ":2\r\n");
    check("SADD s x", ":0\r\n");
    check("SCARD s", ":2\r\n");
    check("GET s", wrong);
    check("INCR s", wrong);
    check("MGET s", "*1\r\n" + none);
    check("SREM s x z", ":1\r\n");
    check("SMEMBERS s", "*1\r\n" + bulk("y"));
    check("TTL s", ":-1\r\n");
    check("EXPIRE s 100", ":1\r\n");
    check("TTL s", ":100\r\n");
    check("PERSIST s", ":1\r\n");
    check("PERSIST s", ":0\r\n");
    check("EXPIRE s 1", ":1\r\n");
    check("SREM s y", ":1\r\n");
    check("TYPE s", "+none\r\n");
    check("SADD s z", ":1\r\n");  // a new set: the deadline is that of the old one
    all.world.run_for(2s);
    check("SMEMBERS s", "*1\r\n" + bulk("z"));
    check("EXPIRE s -1", ":1\r\n");
    check("EXPIRE s 10", ":0\r\n");

    check("SET e 7 PX 500", "+OK\r\n");
    check("INCR e", ":8\r\n");
    check("SET e 8 KEEPTTL", "+OK\r\n");
    all.world.run_for(1s);
    check("GET e", none);
    check("TTL e", ":-2\r\n");
    check("SET e 9 KEEPTTL", "+OK\r\n");
    check("GET e", bulk("9"));
    check("PEXPIRE e 100", ":1\r\n");
    all.world.run_for(1s);
    check("INCR e", ":1\r\n");
    check("SET e 1 NX", "-ERR NX and XX need the engine raft: they need consensus\r\n");
    check("KV COPY unknown", none);
}

TEST_CASE("the last SET or DEL stays, whatever the clocks say", "[engine_dynamo]") {
    cluster all(1, 5);
    for (trace::node_id n = 0; n < 5; ++n) all.world.step_clock(n, n * 100ms);
    all.world.run_for(1s);
    for (std::size_t i = 0; i < 300; ++i) {
        const std::string key = "key" + std::to_string(i % 10), text = std::to_string(i);
        REQUIRE(all.reply_to(4 - i % 5, {"SET", key, "before"}) == "+OK\r\n");
        REQUIRE(all.reply_to((i + 1) % 5, {"SET", key, text}) == "+OK\r\n");
        REQUIRE(all.reply_to(i % 3, {"GET", key}) == bulk(text));
        if (i % 3 != 0) continue;
        REQUIRE(all.reply_to(i % 5, {"DEL", key}) == integer(1));
        REQUIRE(all.reply_to((i + 2) % 5, {"GET", key}) == "$-1\r\n");
    }
}

TEST_CASE(
    "the only node of a ring follows its commands from before a restart with an earlier clock",
    "[engine_dynamo]") {
    constexpr auto start_time = 3s;
    const std::vector<words> changes{{"SET", "key", "7"},
                                     {"INCR", "key"},
                                     {"DEL", "key"},
                                     {"EXPIRE", "key", "100000000"},
                                     {"SET", "key", "40", "EX", "100000000"}};
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        INFO("seed " << seed);
        cluster one(seed, 1, 1);
        rng random(seed, "commands");
        one.world.run_for(start_time);
        one.is_new = false;
        std::optional<std::int64_t> value;
        for (int step = 0; step < 100; ++step) {
            if (bernoulli(random, 0.2)) {
                // Small steps end between the timestamps of one key, or on one of them.
                const std::array<std::chrono::milliseconds, 4> steps{10ms, 600ms, 1min, 240h};
                one.world.crash(0);
                one.world.step_clock(0, -(start_time + steps[uniform_below(random, steps.size())]));
                one.world.restart(0);
                one.world.run_for(start_time);
            }
            const words& change = changes[uniform_below(random, changes.size())];
            const std::string reply = one.reply_to(0, change);
            CAPTURE(step, change[0], reply);
            const bool replaces = change[0] == "SET" || change[0] == "DEL";
            if (replaces) REQUIRE_FALSE(is_error(reply));
            if (change[0] == "SET") value = std::stoll(change[2]);
            if (change[0] == "DEL") value.reset();
            if (change[0] == "INCR" && !is_surely_not(reply)) value = value.value_or(0) + 1;
            REQUIRE(one.reply_to(0, {"GET", "key"}) ==
                    (value.has_value() ? bulk(std::to_string(*value)) : "$-1\r\n"));
        }
    }
}

TEST_CASE("a node whose clock is far behind writes by the time of its peers", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.step_clock(0, -2s);
    all.world.run_for(1s);
    REQUIRE(all.reply_to(1, {"SET", "key", "1"}) == "+OK\r\n");
    CHECK(all.reply_to(0, {"SET", "key", "2"}) == "+OK\r\n");
    CHECK(all.reply_to(2, {"GET", "key"}) == bulk("2"));
    CHECK(all.reply_to(0, {"DEL", "key"}) == integer(1));
    CHECK(all.reply_to(2, {"GET", "key"}) == "$-1\r\n");
}

TEST_CASE("commands on a hot key are done together", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    std::multiset<std::string> numbers, additions, expected;
    for (int i = 1; i <= 100; ++i) {
        all.ask(0, {"INCRBY", "n", "2"}, [&](std::string r) { numbers.insert(std::move(r)); });
        all.ask(0, {"SADD", "s", std::to_string(i % 10)},
                [&](std::string r) { additions.insert(std::move(r)); });
        expected.insert(integer(2 * i));
    }
    all.world.run_for(5s);
    CHECK(numbers == expected);
    CHECK(additions.size() == 100);
    CHECK(additions.count(integer(1)) == 10);
    CHECK(all.reply_to(1, {"SCARD", "s"}) == integer(10));
    CHECK(std::stoi(all.status_of(0, "writes")) < 10);

    // Those of one client keep their order.
    CHECK(all.replies_to(1, {{"INCR", "n"}, {"DECRBY", "n", "3"}, {"INCR", "n"}, {"INCR", "n"}}) ==
          integer(201) + integer(198) + integer(199) + integer(200));
    CHECK(
        all.replies_to(1, {{"SADD", "s", "0", "x"}, {"SADD", "s", "x"}, {"SADD", "s", "x", "y"}}) ==
        integer(1) + integer(0) + integer(1));
    CHECK(all.replies_to(2, {{"SET", "t", "1"}, {"SET", "t", "2"}, {"MSET", "t", "3", "t", "4"}}) ==
          "+OK\r\n+OK\r\n+OK\r\n");
    CHECK(all.reply_to(0, {"GET", "t"}) == bulk("4"));

    // An error is of one command alone.
    const std::string overflow = "-ERR increment or decrement would overflow\r\n";
    CHECK(all.reply_to(0, {"SET", "n", "9223372036854775805"}) == "+OK\r\n");
    CHECK(all.replies_to(0, {{"INCR", "n"}, {"INCRBY", "n", "5"}, {"INCR", "n"}, {"INCR", "n"}}) ==
          integer(9223372036854775806) + overflow + integer(9223372036854775807) + overflow);
}

TEST_CASE("INCRs at two nodes can get one reply, and both count", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    std::vector<std::string> replies;
    for (const std::size_t node : {0U, 1U})
        all.ask(node, {"INCR", "n"}, [&](std::string r) { replies.push_back(std::move(r)); });
    all.world.run_for(1s);
    // This is the documented limit: neither node waits for the other.
    CHECK(replies == std::vector{integer(1), integer(1)});
    CHECK(all.reply_to(2, {"GET", "n"}) == bulk("2"));
}

TEST_CASE("what has waited for long is not begun any more", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    all.world.partition({{0}, {1, 2}});
    std::vector<std::string> replies;
    for (int i = 0; i < 20; ++i)
        all.ask(0, {"SET", "key", std::to_string(i)},
                [&](std::string r) { replies.push_back(std::move(r)); });
    all.world.run_for(20s);
    CHECK(replies.size() == 20);
    CHECK(all.status_of(0, "waiting") == "0");
}

TEST_CASE("a command of many keys is paced", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    words write{"MSET"}, read{"MGET"};
    for (int i = 0; i < 60'000; ++i) {
        write.push_back("key" + std::to_string(i));
        read.push_back(write.back());
        write.push_back("x");
    }
    CHECK(all.reply_to(0, write) == "+OK\r\n");
    std::string values = "*60000\r\n";
    for (int i = 0; i < 60'000; ++i) values += "$1\r\nx\r\n";
    CHECK((all.reply_to(1, read) == values));
}

TEST_CASE("an answer of many large texts has a limit", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    const std::string large(std::size_t{1} << 20, 'x');
    REQUIRE(all.reply_to(0, {"SET", "large", large}) == "+OK\r\n");
    words read{"MGET"};
    read.resize(61, "large");
    CHECK(all.reply_to(1, read).size() > 60 * large.size());
    read.resize(500, "large");
    CHECK(all.reply_to(1, read).starts_with("-ERR response too large"));
    CHECK(all.reply_to(1, {"MGET", "large"}).size() > large.size());
}

namespace {

/// Sends a pipeline to the second node. Returns the most keys that this node has in flight until it replies.
int most_in_flight(cluster& all, const std::vector<words>& commands) {
    int most = 0;
    const auto is_looking = std::make_shared<bool>(true);
    const std::function<void()> look = [&] {
        most = std::max(most, std::stoi(all.status_of(1, "under_way")));
        all.world.after(100us, [&look, is_looking] {
            if (*is_looking) look();
        });
    };
    look();
    CHECK(all.replies_to(1, commands) != "nothing");
    *is_looking = false;
    return most;
}

}  // namespace

TEST_CASE("each command fetches few large values at a time, and many small ones",
          "[engine_dynamo]") {
    const words command =
        GENERATE(words{"EXISTS"}, words{"TYPE"}, words{"TTL"}, words{"DEL"}, words{"EXPIRE", "100"},
                 words{"PERSIST"}, words{"INCR"}, words{"SET", "x"}, words{"SET", "x", "KEEPTTL"},
                 words{"SCARD"}, words{"SISMEMBER", "m"}, words{"SADD", "m"}, words{"SREM", "m"});
    const bool is_large = GENERATE(true, false);
    CAPTURE(command, is_large);
    cluster all(1, 3);
    all.world.run_for(1s);
    const bool is_of_set = command.front().starts_with('S') && command.front() != "SET";
    std::vector<words> pipeline;
    for (int i = 0; i < 200; ++i) {
        const std::string key = std::to_string(i);
        // Of these, 55 make the 8 MiB that a node fetches at a time.
        if (is_large)
            REQUIRE(!is_error(
                all.reply_to(0, {is_of_set ? "SADD" : "SET", key, std::string(150'000, 'x')})));
        words& next = pipeline.emplace_back(command);
        next.insert(next.begin() + 1, key);
    }
    CHECK((most_in_flight(all, pipeline) <= 56) == is_large);
}

TEST_CASE("reads that time out make no room for more, and their command ends", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    all.world.partition({{1}, {0, 2}});
    words command{GENERATE("EXISTS", "MGET", "DEL")};
    for (int i = 0; i < 10'000; ++i) command.push_back(std::to_string(i));
    CHECK(most_in_flight(all, {command}) <= 16);
    CHECK(std::stoi(all.status_of(1, "reads")) <= 16);
}

TEST_CASE("a long read lets other clients pass, and ends after five seconds", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    REQUIRE(all.reply_to(0, {"SET", "large", std::string(1'000'000, 'x')}) == "+OK\r\n");
    all.world.links().set_profile({.delay = sim::latency::constant(50ms)});
    words command(1'000, "large");
    command.front() = "EXISTS";
    std::string reply;
    all.ask(1, command, [&](std::string r) { reply = std::move(r); });
    CHECK(all.reply_to(1, {"SET", "small", "1"}) == "+OK\r\n");
    CHECK(all.replies_to(1, std::vector<words>(20, {"TTL", "small"})).starts_with(":-1\r\n"));
    CHECK(reply.empty());
    all.world.run_for(6s);
    CHECK(all.status_of(1, "waiting") == "0");
    CHECK(std::stoi(all.status_of(1, "reads")) < 1'000);
}

TEST_CASE("a node that was told of another number of copies does no harm", "[engine_dynamo]") {
    cluster all(1, 5, 2);
    all.world.run_for(1s);
    for (std::size_t i = 0; i < 20; ++i) {
        const std::string key = "key" + std::to_string(i);
        CHECK(is_error(all.reply_to(0, {"SET", key, "lost"})));
        CHECK(all.reply_to(1 + i % 4, {"GET", key}) != bulk("lost"));
    }
}

TEST_CASE("a node whose clock is far ahead spoils no key", "[engine_dynamo]") {
    cluster all(1, 3);
    all.world.run_for(1s);
    CHECK(all.reply_to(1, {"SET", "text", "old"}) == "+OK\r\n");
    CHECK(all.reply_to(1, {"SET", "short", "5", "EX", "1800"}) == "+OK\r\n");
    all.world.step_clock(static_cast<trace::node_id>(0), 1h);
    CHECK(all.reply_to(0, {"SET", "text", "future"}) == "+OK\r\n");
    CHECK(all.reply_to(2, {"GET", "text"}) == bulk("future"));
    CHECK(is_error(all.reply_to(0, {"INCR", "short"})));
    CHECK(all.reply_to(1, {"SET", "text", "new"}) == "+OK\r\n");
    CHECK(all.reply_to(1, {"SET", "short", "7", "EX", "1800"}) == "+OK\r\n");
    for (int i = 0; i < 5; ++i) {
        CHECK(all.reply_to(1, {"GET", "text"}) == bulk("new"));
        CHECK(all.reply_to(2, {"GET", "text"}) == bulk("new"));
        CHECK(all.reply_to(1, {"GET", "short"}) == bulk("7"));
        CHECK(all.reply_to(2, {"GET", "short"}) == bulk("7"));
        all.world.run_for(20s);
    }
}
