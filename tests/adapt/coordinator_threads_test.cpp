// SPDX-License-Identifier: BSL-1.0

// Handlers and stop callbacks that block or throw delay no renewal and no other signal.

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <numeric>
#include <optional>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/adapt/detail/coordinator/handler_thread.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "adapt/blocked_watches.hpp"
#include "adapt/faulty_link.hpp"
#include "adapt/lasting_service.hpp"
#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using adapt::coordinator;
using coordination::all_below;
using coordination::client_event;
using coordination::put;
using coordination::store_errc;
using std::chrono::minutes;
using std::chrono::seconds;
using test::comes_true;

namespace {

/// Blocks users' code until the test opens it.
class gate {
public:
    void pass() {
        ++arrivals_;
        is_open_.wait(false);
    }
    void open() {
        is_open_ = true;
        is_open_.notify_all();
    }
    [[nodiscard]] bool is_reached_by(int count) const {
        return comes_true([&] { return arrivals_ >= count; });
    }

private:
    std::atomic<int> arrivals_ = 0;
    std::atomic<bool> is_open_ = false;
};

/// The queue of three watches, behind a handler that blocks.
struct blocked_queue {
    using handler = adapt::detail::watch_handler;

    explicit blocked_queue(std::size_t max_backlog_bytes)
        : thread(max_backlog_bytes, [this](std::uint64_t watch, adapt::detail::watch_order order) {
              ++(order == adapt::detail::watch_order::pause ? pauses : lists.at(watch));
          }) {
        for (auto& h : handlers)
            h = std::make_shared<handler>([this](const client_event& e) { told.push_back(e); });
        thread.post(std::make_shared<handler>([this](const client_event&) { blocked.pass(); }),
                    {.what = client_event::listed});
        CHECK(blocked.is_reached_by(1));
    }
    void post(std::size_t watch, client_event e) {
        e.number = watch;
        thread.post(handlers.at(watch), e);
    }

    gate blocked;
    std::vector<client_event> told;
    std::atomic<int> pauses = 0;
    std::array<std::atomic<int>, 3> lists{};
    std::array<std::shared_ptr<handler>, 3> handlers;
    adapt::detail::handler_thread thread;
};

void set(coordinator& c, const std::string& key, const std::string& value) {
    REQUIRE(c.commit({.then = {put(key, value)}}).has_value());
}

}  // namespace

TEST_CASE("a handler that blocks delays no renewal, no call and no loss", "[concurrent]") {
    adapt::memory_store store;
    test::link_faults faults;
    gate blocked;
    coordinator c(faults.around(store.connect()), {.lease = {.ttl = seconds(1)}});
    const auto watch = c.watch({"key"}, [&](const client_event&) { blocked.pass(); });
    CHECK(blocked.is_reached_by(1));
    const auto lock = c.lock("door").value();
    const auto worker = c.claim_worker().value();
    CHECK(comes_true([&] { return faults.seen().renewals >= 4; }));
    faults.cut(true);
    for (const adapt::holding* held : {&lock, &worker})
        CHECK(comes_true([&] { return held->lost().stop_requested(); }));
    CHECK(worker.worker().current().expires == wall_time::min());
    faults.cut(false);
    blocked.open();
}

TEST_CASE("a callback that blocks delays no other lock's loss", "[concurrent]") {
    constexpr int count = 8;
    adapt::memory_store store;
    test::link_faults faults;
    gate blocked;
    coordinator c(faults.around(store.connect()), {.lease = {.ttl = seconds(1)}});
    const auto block = [&blocked] { blocked.pass(); };
    std::vector<std::unique_ptr<std::stop_callback<decltype(block)>>> callbacks;
    std::vector<adapt::holding> locks;
    for (int i = 0; i < count; ++i) {
        locks.push_back(c.lock("door" + std::to_string(i)).value());
        callbacks.push_back(
            std::make_unique<std::stop_callback<decltype(block)>>(locks.back().lost(), block));
    }
    faults.cut(true);
    CHECK(blocked.is_reached_by(count));
    faults.cut(false);

    // The lease, the handlers and the release of another lock work beside them too.
    std::atomic<bool> is_listed = false;
    const auto watch = c.watch({"key"}, [&](const client_event&) { is_listed = true; });
    CHECK(comes_true([&] { return is_listed.load(); }));
    CHECK(c.lock("window")->release().has_value());
    blocked.open();
}

TEST_CASE("a release and the end of a coordinator wait for the stop callbacks", "[concurrent]") {
    const bool is_released = GENERATE(true, false);
    adapt::memory_store store;
    coordinator other(store.connect());
    std::optional<coordinator> c(std::in_place, store.connect());
    auto lock = c->lock("door").value();
    std::optional<store_errc> own_call;
    std::size_t holders = 0;
    const std::stop_callback at_end(lock.lost(), [&, own = &*c] {
        own_call = own->read({"door"}).error();
        holders = other.read(coordination::queue_of("door"))->size();
    });
    if (is_released)
        CHECK(lock.release().has_value());
    else
        c.reset();
    CHECK(own_call == store_errc::in_handler);
    // A coordinator that ends lets its holders stop their work first.
    CHECK(holders == (is_released ? 0U : 1U));
}

TEST_CASE("a lock whose stop comes at the same time is held or cancelled", "[concurrent]") {
    adapt::memory_store store;
    coordinator c(store.connect());
    for (int round = 0; round < 300; ++round) {
        std::stop_source stop;
        std::jthread stopper([&] {
            std::this_thread::sleep_for(std::chrono::microseconds(round));
            stop.request_stop();
        });
        const auto lock = c.lock("door", {}, stop.get_token());
        stopper.join();
        if (lock.has_value())
            REQUIRE(c.commit_while(*lock, {}).has_value());
        else
            REQUIRE(lock.error() == store_errc::cancelled);
    }
}

TEST_CASE("an exception of a handler is reported, and its watch goes on", "[concurrent]") {
    adapt::memory_store store;
    std::vector<std::string> caught;
    std::atomic<int> limit = 0;
    coordinator c(store.connect());
    c.on_exception([&] {
        try {
            throw;
        } catch (const std::runtime_error& e) {
            caught.emplace_back(e.what());
        }
    });
    set(c, "limit", "ten");
    const auto watch = c.watch({"limit"}, [&](const client_event& e) {
        for (const auto& k : e.keys) {
            limit = k.value == "ten" ? -1 : std::stoi(k.value);
            if (limit < 0) throw std::runtime_error("no number");
        }
    });
    CHECK(comes_true([&] { return limit == -1; }));
    set(c, "limit", "7");
    CHECK(comes_true([&] { return limit == 7; }));
    CHECK(caught == std::vector<std::string>{"no number"});
}

TEST_CASE("handlers run one at a time, and get each change in order", "[concurrent]") {
    constexpr int count = 200;
    adapt::memory_store store;
    coordinator c(store.connect());
    set(c, "key", "0");
    // Nothing guards these, so that the thread sanitizer sees handlers that overlap.
    std::vector<std::vector<int>> seen(3);
    int events = 0;
    std::atomic<int> started = 0;
    std::atomic<int> finished = 0;
    std::vector<adapt::holding> watches;
    watches.reserve(seen.size());
    for (std::vector<int>& values : seen)
        watches.push_back(c.watch({"key"}, [&](const client_event& e) {
            for (const auto& k : e.keys) values.push_back(std::stoi(k.value));
            events += static_cast<int>(e.keys.size());
            if (e.what == client_event::listed) ++started;
            if (!e.keys.empty() && values.back() == count) ++finished;
        }));
    REQUIRE(comes_true([&] { return started == 3; }));
    for (int i = 1; i <= count; ++i) set(c, "key", std::to_string(i));
    REQUIRE(comes_true([&] { return finished == 3; }));
    watches.clear();
    std::vector<int> all(count + 1);
    std::iota(all.begin(), all.end(), 0);
    CHECK(seen == std::vector(3, all));
    CHECK(events == 3 * (count + 1));
}

TEST_CASE("a watch waits at its end for its own handler, and for no other", "[concurrent]") {
    adapt::memory_store store;
    coordinator c(store.connect());
    gate blocked;
    int calls = 0;
    auto captured = std::make_shared<int>();
    const std::weak_ptr<int> capture = captured;
    std::optional<adapt::holding> slow =
        c.watch({"key"}, [&, captured = std::move(captured)](const client_event&) {
            blocked.pass();
            ++calls;
        });
    CHECK(blocked.is_reached_by(1));
    for (int i = 0; i < 10; ++i) set(c, "key", "");
    (void)c.watch({"key"}, [&](const client_event&) { calls = -100; });

    auto ended = std::async(std::launch::async, [&] {
        slow.reset();
        return calls;
    });
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    blocked.open();
    const int calls_at_end = ended.get();
    CHECK(calls_at_end >= 1);
    CHECK(capture.expired());
    CHECK(c.watch({"key"}, [](const client_event&) {}).release().has_value());
    CHECK(calls == calls_at_end);
}

TEST_CASE("a handler may end its own watch, and begin calls that do not wait", "[concurrent]") {
    adapt::memory_store store;
    coordinator c(store.connect());
    gate blocked;
    std::optional<adapt::holding> watch;
    std::optional<adapt::holding> here;
    std::atomic<int> calls = 0;
    watch = c.watch({"key"}, [&](const client_event&) {
        blocked.pass();
        watch.reset();
        here = c.keep("here", std::to_string(c.status().tasks));
        ++calls;
    });
    set(c, "key", "");
    blocked.open();
    CHECK(comes_true([&] { return calls == 1 && !c.read({"here"})->empty(); }));
    CHECK(c.read({"here"})->front().value == "0");
    CHECK(calls == 1);
}

TEST_CASE("a handler that is too far behind gets all keys in place of the changes",
          "[concurrent]") {
    constexpr int count = 200;
    adapt::memory_store store;
    coordinator c(store.connect(), {.max_backlog_bytes = 10'000});
    gate blocked;
    coordination::configuration copy;
    std::size_t delivered = 0;
    int lists = 0;
    std::atomic<int> last = 0;
    std::optional<adapt::holding> watch = c.watch(all_below("s/"), [&](const client_event& e) {
        blocked.pass();
        copy.take(e, {});
        delivered += e.keys.size();
        lists += e.what == client_event::listed ? 1 : 0;
        if (const auto* found = copy.find("s/last")) last = std::stoi(found->value);
    });
    CHECK(blocked.is_reached_by(1));
    set(c, "s/early", "");
    for (int i = 1; i <= count; ++i) set(c, "s/last", std::to_string(i) + std::string(1'000, ' '));
    blocked.open();
    CHECK(comes_true([&] { return last == count; }));
    watch.reset();
    CHECK(lists >= 2);
    CHECK(delivered < count / 4);
    CHECK(copy.find("s/early") != nullptr);
}

TEST_CASE("watches behind a blocked handler hold at most max_backlog_bytes each", "[concurrent]") {
    adapt::memory_store store;
    test::check_backlog_limit([&] { return store.connect(); });
}

TEST_CASE("a list in the place of a dropped one still tells of the restore", "[concurrent]") {
    blocked_queue queue(1);
    queue.post(0, {.what = client_event::listed, .revision = 9});
    queue.post(0, {.what = client_event::listed, .revision = 2, .is_restored = true});
    queue.post(0, {.what = client_event::changed, .revision = 3});
    queue.blocked.open();
    CHECK(comes_true([&] { return queue.lists[0] == 1; }));
    queue.post(0, {.what = client_event::changed, .revision = 4});
    queue.post(0, {.what = client_event::listed, .revision = 6});
    queue.thread.stop();
    CHECK(queue.told == std::vector<client_event>{
                            {.what = client_event::listed, .revision = 9},
                            {.what = client_event::listed, .revision = 6, .is_restored = true}});
}

TEST_CASE("paused watches list in turn, and one without a response holds up no other",
          "[concurrent]") {
    blocked_queue queue(1);
    for (std::size_t watch = 0; watch < queue.lists.size(); ++watch)
        for (int i = 0; i < 2; ++i) queue.post(watch, {.what = client_event::changed});
    CHECK(queue.pauses == 3);
    CHECK(std::accumulate(queue.lists.begin(), queue.lists.end(), 0) == 0);

    queue.blocked.open();
    CHECK(comes_true([&] { return queue.lists[0] == 1; }));
    queue.post(0, {.what = client_event::released, .is_last = true});
    // The store never lists the second one.
    CHECK(comes_true([&] { return queue.lists[2] == 1; }));
    queue.post(2, {.what = client_event::listed});
    queue.thread.stop();
    CHECK(queue.lists[1] == 1);
    CHECK(queue.told == std::vector<client_event>{{.what = client_event::released, .is_last = true},
                                                  {.what = client_event::listed, .number = 2}});
}

TEST_CASE("destroying a coordinator in its own handler names the cause") {
    const std::string broken = test::broken_precondition([] {
        adapt::memory_store store;
        gate blocked;
        std::optional<coordinator> c(std::in_place, store.connect());
        const auto watch = c->watch({"key"}, [&](const client_event&) {
            blocked.pass();
            c.reset();
        });
        blocked.open();
        std::this_thread::sleep_for(minutes(1));
    });
    CHECK(broken.contains("must not be destroyed in its own handler"));
}

TEST_CASE("a service is current again after refusals, outages and slow handlers", "[concurrent]") {
    adapt::memory_store store;
    coordinator admin(store.connect(), {.lease = {.ttl = minutes(10)}});
    test::lasting_service service(admin, store.connect(), test::impatient(seconds(1)));
    test::check_drawn_faults(service, test::seed(), 6);
}

TEST_CASE("a service is current again after many refusals, outages and slow handlers", "[.sweep]") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
        CAPTURE(seed);
        adapt::memory_store store;
        coordinator admin(store.connect(), {.lease = {.ttl = minutes(10)}});
        test::lasting_service service(admin, store.connect(), test::impatient(seconds(1)));
        test::check_drawn_faults(service, test::seed() + seed, 10);
    }
}
