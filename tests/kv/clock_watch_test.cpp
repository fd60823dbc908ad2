// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/clock_watch.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/local_session.hpp"
#include "kv/server/clock_guard.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using kv::clock_state;
using kv::clock_watch;
using std::chrono::nanoseconds;

namespace {

constexpr steady_time begin(1h);
constexpr wall_time noon(std::chrono::sys_days(std::chrono::year(2026) / 1 / 1) + 12h);

/// A clock that is right, and others that are ahead of it.
class clocks {
public:
    explicit clocks(const std::vector<std::string>& others)
        : watch([this] { return wall; }, others) {
        watch.start(now, out);
        out.clear();
    }
    /// Another node answers, after a time for the round trip.
    bool hear(const std::string& from, nanoseconds ahead, nanoseconds trip = 0ms) {
        const std::int64_t asked = now.time_since_epoch().count();
        pass(trip);
        const auto time = (wall - trip / 2 + ahead).time_since_epoch().count();
        return watch.receive(from, {.asked = asked, .time = time}, now, out).has_value();
    }
    void pass(nanoseconds d) { now += d, wall += d; }
    [[nodiscard]] clock_state state() const { return watch.judge(now); }

    steady_time now = begin;
    wall_time wall = noon;
    clock_watch::output out;
    clock_watch watch;
};

/// Nodes that compare their clocks, with keys of their own.
class cluster {
public:
    explicit cluster(std::size_t size, std::vector<nanoseconds> ahead = {}, bool refuses = true)
        : world(7), net_(world), engines_(size), told(size) {
        for (std::size_t i = 0; i < size; ++i) names_.push_back("n" + std::to_string(i + 1));
        for (std::size_t i = 0; i < size; ++i)
            net_.add(names_[i], [this, i, refuses](host& node) {
                engines_[i] =
                    kv::guard_clock(node, std::make_unique<kv::test::local_engine>(),
                                    {.others = others_of(i), .refuses_writes = refuses},
                                    [this, i](const std::string& t) { told[i].push_back(t); })
                        .value();
            });
        for (std::size_t i = 0; i < ahead.size(); ++i)
            world.step_clock(static_cast<trace::node_id>(i), ahead[i]);
    }

    /// The replies to commands that a client sends at once.
    std::string ask(std::size_t node, const std::vector<kv::words>& commands) {
        std::vector<kv::operation> all;
        for (const auto& c : commands) all.push_back(kv::parse_operation(c, 0).value());
        const auto replies = std::make_shared<std::string>();
        for (std::size_t next = 0; next < all.size();) {
            const auto is_done = std::make_shared<bool>(false);
            world.on<sim::host>(static_cast<trace::node_id>(node), [&](host&) {
                next += engines_[node]->execute(
                    std::span(all).subspan(next),
                    [replies, is_done](const std::string& r) { *replies += r, *is_done = true; });
            });
            if (!world.run_until([&] { return *is_done; }, 5s)) return "nothing";
        }
        return *replies;
    }
    std::string offset_of(std::size_t node) { return engines_[node]->status().back().second; }

    sim::world world;

private:
    [[nodiscard]] std::vector<std::string> others_of(std::size_t i) const {
        std::vector<std::string> all = names_;
        all.erase(all.begin() + static_cast<std::ptrdiff_t>(i));
        return all;
    }

    sim::host_network net_;
    std::vector<std::string> names_;
    std::vector<std::unique_ptr<kv::engine>> engines_;

public:
    std::vector<std::vector<std::string>> told;
};

}  // namespace

TEST_CASE("a clock is wrong when most clocks differ from it to one side") {
    const auto state = [](const std::vector<nanoseconds>& others) {
        clocks c({"b", "c", "d", "e"});
        c.pass(1s);
        const char* const names[] = {"b", "c", "d", "e"};
        for (std::size_t i = 0; i < others.size(); ++i) CHECK(c.hear(names[i], others[i]));
        return c.state();
    };
    CHECK(state({}) == clock_state::right);
    CHECK(state({0s}) == clock_state::right);
    CHECK(state({1s}) == clock_state::doubtful);
    CHECK(state({0s, 1s}) == clock_state::right);
    CHECK(state({-1s, 1s}) == clock_state::right);
    CHECK(state({1s, 1s}) == clock_state::wrong);
    CHECK(state({-1s, -1h}) == clock_state::wrong);
    CHECK(state({0s, 1s, 1s}) == clock_state::doubtful);
    CHECK(state({0s, 0s, 1s, 1s}) == clock_state::right);
    CHECK(state({0s, 1s, 1s, 1s}) == clock_state::wrong);
    CHECK(state({250ms, 250ms}) == clock_state::right);
    CHECK(state({251ms, 251ms}) == clock_state::wrong);
}

TEST_CASE("what the round trip may hide is no difference") {
    clocks ahead({"b", "c"});
    CHECK(ahead.hear("b", -400ms, 400ms));
    CHECK(ahead.hear("c", -400ms, 400ms));
    CHECK(ahead.state() == clock_state::right);
    clocks c({"b", "c"});
    CHECK(c.hear("b", 400ms, 400ms));
    CHECK(c.hear("c", 400ms, 400ms));
    CHECK(c.state() == clock_state::right);
    CHECK(c.watch.offset(c.now) == -400ms);
    CHECK(c.hear("b", 400ms, 20ms));
    CHECK(c.hear("c", 400ms, 20ms));
    CHECK(c.state() == clock_state::wrong);
    // A surer reading stays.
    CHECK(c.hear("b", 300ms, 600ms));
    CHECK(c.hear("c", 300ms, 600ms));
    CHECK(c.watch.offset(c.now) == -400ms);
    // But the other clocks may be set.
    CHECK(c.hear("b", 0ms, 100ms));
    CHECK(c.hear("c", 0ms, 100ms));
    CHECK(c.watch.offset(c.now) == 0ms);
    CHECK(c.state() == clock_state::right);
}

TEST_CASE("a step of the own clock shows at once, and who was wrong stays so until others agree") {
    clocks c({"b", "c"});
    CHECK(c.state() == clock_state::starting);
    CHECK(c.hear("b", 0s));
    CHECK(c.state() == clock_state::starting);
    CHECK(c.hear("c", 0s));
    CHECK(c.state() == clock_state::right);
    c.wall += 2s;
    CHECK(c.state() == clock_state::wrong);
    CHECK(c.watch.offset(c.now) == 2s);
    c.watch.tick(c.now += 1s, c.out);
    c.wall += 1s;
    c.pass(1min);  // nobody answers any more
    CHECK(c.state() == clock_state::wrong);
    CHECK(c.hear("b", -2s));
    CHECK(c.state() == clock_state::wrong);
    CHECK(c.hear("b", 0s));
    CHECK(c.state() == clock_state::right);
}

TEST_CASE("a step of the own clock during a comparison does not move the cluster time") {
    wall_time wall = noon;
    nanoseconds step = 0s;  // after each reading
    clock_watch watch([&] { return std::exchange(wall, wall + step); }, {"b", "c"});
    clock_watch::output out;
    watch.start(begin, out);
    const kv::clock_message response{.asked = begin.time_since_epoch().count(),
                                     .time = noon.time_since_epoch().count()};
    CHECK(watch.receive("b", response, begin, out).has_value());
    CHECK(watch.receive("c", response, begin, out).has_value());
    step = 1h;
    CHECK(watch.cluster_time(begin, false) == noon);
}

TEST_CASE("answers to no question are refused") {
    clocks c({"b"});
    constexpr auto most = std::numeric_limits<std::int64_t>::max();
    for (const kv::clock_message& m : {kv::clock_message{.asked = 0, .time = 1},
                                       {.asked = most, .time = 1},
                                       {.asked = begin.time_since_epoch().count(), .time = most},
                                       {.asked = begin.time_since_epoch().count(), .time = -1}})
        CHECK(!c.watch.receive("b", m, c.now, c.out).has_value());
    CHECK(!c.hear("stranger", 0s));
    CHECK(c.out.messages.empty());
}

TEST_CASE("a node whose clock is wrong takes no writes, and says so once") {
    for (const auto& [ahead, text] :
         {std::pair(1'200ms, "1.2 s ahead of"), {-3'000ms, "3.0 s behind"}}) {
        cluster all(3, {0s, 0s, ahead});
        all.world.run_for(2s);
        CHECK(all.ask(0, {{"SET", "k", "1"}}) == "+OK\r\n");
        const std::string refusal = std::string("-CLUSTERDOWN the clock of this node is ") + text +
                                    " most others; nothing was done\r\n";
        CHECK(all.ask(2, {{"GET", "k"}, {"SET", "k", "1"}, {"DEL", "k"}, {"GET", "k"}}) ==
              "$-1\r\n" + refusal + refusal + "$-1\r\n");
        CHECK(all.offset_of(2) == std::to_string(ahead.count()));
        all.world.run_for(10s);
        all.world.step_clock(2, -ahead);
        CHECK(all.ask(2, {{"SET", "k", "1"}}) == "+OK\r\n");
        all.world.run_for(10s);
        REQUIRE(all.told[2].size() == 2);
        CHECK(all.told[2][0] == std::string("the clock of this node is ") + text +
                                    " most others, so it takes no writes; synchronize it with NTP");
        CHECK(all.told[2][1] == "the clock of this node agrees with most others again");
        CHECK(all.told[0].empty());
    }
}

TEST_CASE("the first writes wait until the others have told their time, for a second at most") {
    cluster all(3, {0s, 0s, 1min});
    CHECK(all.ask(2, {{"SET", "k", "1"}}).starts_with("-CLUSTERDOWN the clock"));
    CHECK(all.ask(0, {{"SET", "k", "1"}, {"GET", "k"}}) == "+OK\r\n$1\r\n1\r\n");
    cluster alone(3);
    alone.world.crash(0);
    alone.world.crash(1);
    CHECK(alone.ask(2, {{"SET", "k", "1"}}) == "+OK\r\n");
    CHECK(alone.world.now() >= steady_time(1s));
}

TEST_CASE("two nodes only tell that their clocks differ, and so do nodes that need no clocks") {
    cluster two(2, {0s, 2s});
    two.world.run_for(2s);
    CHECK(two.ask(0, {{"SET", "k", "1"}}) == "+OK\r\n");
    CHECK(two.ask(1, {{"SET", "k", "1"}}) == "+OK\r\n");
    CHECK(two.offset_of(0) == "-2000");
    CHECK(two.told[0].size() == 1);
    CHECK(two.told[1].size() == 1);
    cluster three(3, {0s, 0s, 2s}, false);
    three.world.run_for(2s);
    CHECK(three.ask(2, {{"SET", "k", "1"}}) == "+OK\r\n");
    CHECK(three.told[2].size() == 1);
}
