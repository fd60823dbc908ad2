// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/sim/task.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/network.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/stderr_of.hpp"

using namespace std::chrono_literals;
using namespace coterie;

namespace {

struct idle {
    explicit idle(sim::node& /*self*/) {}
};

enum class wait_for : std::uint8_t {
    time,
    message,
    message_or_time,
    other_task
};
constexpr std::array every_wait = {wait_for::time, wait_for::message, wait_for::message_or_time,
                                   wait_for::other_task};

/// Waits for a second, or for a message that comes then, and says that it went on.
sim::task<> waits(wait_for what, sim::node& self, sim::network<int>& net, sim::task<>& other,
                  int& went_on) {
    const std::string in_the_frame(100, 'x');
    switch (what) {
        case wait_for::time: co_await self.sleep(1s); break;
        case wait_for::message: (void)co_await net.receive(self); break;
        case wait_for::message_or_time: (void)co_await net.receive(self, 1s); break;
        case wait_for::other_task: co_await other; break;
    }
    went_on += static_cast<int>(in_the_frame.size() / 100);
}

sim::task<> sleeps(sim::node& self) { co_await self.sleep(1s); }

/// Two nodes, and a task on the first one that waits.
struct waiting_world {
    explicit waiting_world(wait_for what) {
        waiting.emplace(waits(what, world->at(a), *net, *other, went_on));
        world->after(1s, [this] {
            if (net) net->send(world->at(b), a, 7);
        });
    }

    std::optional<sim::world> world{test::seed()};
    std::optional<sim::network<int>> net{*world};
    trace::node_id a = world->add<idle>("a");
    trace::node_id b = world->add<idle>("b");
    std::optional<sim::task<>> other{sleeps(world->at(a))};
    std::optional<sim::task<>> waiting;
    int went_on = 0;
};

/// Throws when it is asked to.
struct thrower : protocol_defaults {
    using address = std::string;
    using message = int;
    using error = int;
    using output = protocol_output<address, int, int>;

    static coterie::expected<void, error> receive(const address& /*from*/, int m,
                                                  steady_time /*now*/, output& /*out*/) {
        throw m;
    }
};

/// The program of a node that sends a number to node a after a second.
void run_thrower(host& node) {
    hosted<thrower>& p = *node.add("thrower", thrower()).value();
    node.after(1s, [&p] {
        p.call([](thrower&, steady_time, auto& out) { out.messages.push_back({"a", 5}); });
    });
}

/// Runs a program that throws an int after 1.5 s, and checks what is said of it.
template <class Program>
void check_reported(Program program) {
    sim::world world(42);
    trace::trace recorder;
    world.record_to(&recorder);
    const auto n = world.add("thrower", std::move(program));
    const std::string text = test::stderr_of([&] { CHECK_THROWS_AS(world.run_for(10s), int); });
    CHECK(text == "exception out of thrower at 1500ms, seed 42\n");
    CHECK(world.now() == steady_time(1500ms));
    CHECK(world.at(n).state() == sim::node_state::down);
    world.run_for(1s);
    world.restart(n);
    CHECK(world.at(n).state() == sim::node_state::up);
}

}  // namespace

TEST_CASE("a task that is destroyed where it waits is never resumed") {
    constexpr std::array<void (*)(waiting_world&), 4> ends = {
        // Between two events.
        [](waiting_world& w) {
            w.world->run_for(500ms);
            w.waiting.reset();
        },
        // By a timer of its node.
        [](waiting_world& w) { w.world->at(w.a).after(500ms, [&w] { w.waiting.reset(); }); },
        // Just before it would go on, by another node.
        [](waiting_world& w) {
            w.world->at(w.b).after(999'999'999ns, [&w] { w.waiting.reset(); });
        },
        // After a crash of its node.
        [](waiting_world& w) {
            w.world->run_for(500ms);
            w.world->restart(w.a);
            w.waiting.reset();
        },
    };
    for (const wait_for what : every_wait) {
        for (const auto end : ends) {
            CAPTURE(static_cast<int>(what));
            waiting_world w(what);
            end(w);
            w.world->run_for(10s);
            CHECK(w.went_on == 0);
            // The message is there for the next one.
            w.waiting.emplace(
                waits(wait_for::message, w.world->at(w.a), *w.net, *w.other, w.went_on));
            CHECK(w.went_on == 1);
        }
    }
}

TEST_CASE("a task that waits may outlive its network, its world and the task that it awaits") {
    constexpr std::array<void (*)(waiting_world&), 4> ends = {
        [](waiting_world& w) {
            // One message is on its way, and one waits for a program that stands still.
            w.net->send(w.world->at(w.a), w.b, 1);
            w.world->pause(w.b);
            w.world->run_for(10ms);
            w.net->send(w.world->at(w.a), w.b, 2);
            w.net.reset();
            w.world->resume(w.b);
            w.waiting.reset();
            w.world->run_for(10s);
        },
        [](waiting_world& w) {
            w.net.reset();
            w.world.reset();
        },
        [](waiting_world& w) { w.world.reset(); },
        [](waiting_world& w) { w.other.reset(); },
    };
    for (const wait_for what : every_wait) {
        for (const auto end : ends) {
            waiting_world w(what);
            w.world->run_for(500ms);
            end(w);
            w.waiting.reset();
            CHECK(w.went_on == 0);
        }
    }
}

TEST_CASE("a task that waits on another node's clock ends with its own") {
    sim::world world(test::seed());
    int went_on = 0;
    const auto a = world.add<idle>("a");
    const auto b = world.add("b", [&](sim::node&) -> sim::task<> {
        co_await world.at(a).sleep(1s);
        ++went_on;
    });
    world.run_for(500ms);
    world.crash(b);
    world.run_for(10s);
    CHECK(went_on == 0);
}

TEST_CASE("a host may end before its node, whatever it waits for") {
    sim::world world(test::seed());
    sim::host_network net(world);
    const auto a = world.add<idle>("a");
    std::optional<sim::host> host(std::in_place, world.at(a), net, run_thrower);
    net.add("b", run_thrower);
    world.run_until(steady_time(900ms));
    host.reset();  // its timer is set, and b will send to it
    world.run_for(1s);
    CHECK(world.at(a).state() == sim::node_state::up);
}

TEST_CASE("an exception out of a program is reported with its node and its time") {
    SECTION("of a timer") {
        check_reported([](sim::node& self) { self.after(1500ms, [] { throw 5; }); });
    }
    SECTION("of a coroutine") {
        check_reported([](sim::node& self) -> sim::task<> {
            co_await self.sleep(1500ms);
            throw 5;
        });
    }
    SECTION("of a task that it awaits") {
        check_reported([](sim::node& self) -> sim::task<> {
            co_await sleeps(self);
            co_await [](sim::node& same) -> sim::task<> {
                co_await same.sleep(500ms);
                throw 5;
            }(self);
        });
    }
    SECTION("of a task that nobody awaits") {
        std::optional<sim::task<>> detached;
        check_reported([&](sim::node& self) {
            detached.emplace([](sim::node& same) -> sim::task<> {
                co_await same.sleep(1500ms);
                throw 5;
            }(self));
        });
    }
}

TEST_CASE("an exception out of a protocol is reported by its host, one at the start by add") {
    sim::world world(42);
    sim::host_network net(world);
    net.add("a", run_thrower);
    CHECK(test::stderr_of([&] { CHECK_THROWS_AS(world.run_for(2s), int); }) ==
          "exception out of a at 1s, seed 42\n");
    CHECK(test::stderr_of([&] {
              CHECK_THROWS_AS(world.add("m",
                                        [](sim::node& self) -> sim::task<> {
                                            if (self.incarnation() == 1) throw 5;
                                            co_return;
                                        }),
                              int);
          }) == "exception out of m at 1s, seed 42\n");
    world.after(1s, [] { throw 5; });
    CHECK(test::stderr_of([&] { CHECK_THROWS_AS(world.run_for(1s), int); }) ==
          "exception out of the simulation at 2s, seed 42\n");
}

TEST_CASE("who awaits a task may catch its exception") {
    sim::world world(test::seed());
    std::string caught;
    world.add("n", [&](sim::node& self) -> sim::task<> {
        for (const auto pause : {0ms, 5ms}) {
            try {
                (void)co_await [](sim::node& same, std::chrono::nanoseconds d) -> sim::task<int> {
                    co_await same.sleep(d);
                    throw std::runtime_error("no");
                }(self, pause);
            } catch (const std::runtime_error& e) {
                caught += e.what();
            }
        }
    });
    CHECK(test::stderr_of([&] { world.run_for(1s); }).empty());
    CHECK(caught == "nono");
}

TEST_CASE("what a crash destroys may restart its node (madsim, risingwave#7979)") {
    struct supervisor {
        explicit supervisor(sim::node& n) : self(n) {
            self.after(1s, [this] { ++ticks; });
        }
        supervisor(const supervisor&) = delete;
        supervisor& operator=(const supervisor&) = delete;
        ~supervisor() {
            if (self.incarnation() < 3) self.world().restart(self.id());
        }
        sim::node& self;
        int ticks = 0;
    };
    sim::world world(test::seed());
    const auto n = world.add<supervisor>("n");
    world.crash(n);
    world.run_for(2s);
    CHECK(world.at(n).incarnation() == 2);
    REQUIRE(world.program<supervisor>(n) != nullptr);
    CHECK(world.program<supervisor>(n)->ticks == 1);
    world.crash(n);
    world.run_for(2s);
    world.crash(n);
    CHECK(world.at(n).state() == sim::node_state::down);
}

TEST_CASE("timers that are set for now let everything else happen (libuv#4245)") {
    sim::world world(test::seed());
    int rounds = 0;
    bool is_enough = false;
    const auto n = world.add<idle>("n");
    callback<void()> again;
    again = [&] {
        ++rounds;
        if (!is_enough) world.at(n).after(0ns, [&] { again(); });
    };
    world.at(n).after(1s, [&] { again(); });
    world.after(1s, [&] { is_enough = true; });
    world.run_for(2s);
    CHECK(is_enough);
    CHECK(rounds < 10);
}
