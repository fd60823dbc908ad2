// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/coordinator.hpp>

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake_generator.hpp>

#include "support/catch.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using adapt::coordinator;
using coordination::client_event;
using coordination::put;
using coordination::store_errc;

namespace {

/// A way that leads nowhere.
struct dead_link final : adapt::store_link {
    void open(callback<void(message&&)> /*on_answer*/) override {}
    void send(const std::string& /*server*/, message&& /*question*/) override {}
};

/// Responds to requests in pairs, and fails the first two pairs. It records the calls that it gets.
struct failing_link final : adapt::store_link {
    explicit failing_link(std::vector<std::string>& record) : calls(&record) {}

    void open(callback<void(message&&)> on_answer) override { respond = std::move(on_answer); }
    void send(const std::string& server, message&& request) override {
        calls->push_back("send " + server);
        in_flight.push_back(request.number);
        if (in_flight.size() < 2) return;
        const store_errc error = ++pairs <= 2 ? store_errc::no_answer : store_errc::none;
        for (const std::uint64_t number : std::exchange(in_flight, {}))
            respond({.number = number, .is_answer = true, .answer = {.error = error}});
    }
    void fail_over(const std::string& server) override { calls->push_back("leave " + server); }

    std::vector<std::string>* calls;
    callback<void(message&&)> respond;
    std::vector<std::uint64_t> in_flight;
    int pairs = 0;
};

}  // namespace

TEST_CASE("requests that fail together cause one failover, before their retries", "[concurrent]") {
    const std::vector<std::string> servers =
        GENERATE(std::vector<std::string>{"a"}, std::vector<std::string>{"a", "b"});
    std::vector<std::string> calls;
    {
        coordinator c(std::make_unique<failing_link>(calls), {.servers = servers, .patience = 1h});
        auto other = std::async(std::launch::async, [&c] { return c.read({"x"}); });
        CHECK(c.read({"y"}).has_value());
        CHECK(other.get().has_value());
    }
    const std::string& next = servers.back();
    CHECK(calls == std::vector<std::string>{"send a", "send a", "leave a", "send " + next,
                                            "send " + next, "leave " + next, "send a", "send a"});
}

TEST_CASE("a lock is given back once, and what depends on it is refused afterwards",
          "[concurrent]") {
    adapt::memory_store store;
    coordinator c(store.connect());
    auto lock = c.lock("door");
    REQUIRE(lock.has_value());
    CHECK(lock->is_held());
    CHECK(c.commit_while(*lock, {.then = {put("x", "1")}}).has_value());
    CHECK(lock->release().has_value());
    CHECK(!lock->is_held());
    CHECK(lock->release() == std::unexpected(store_errc::no_lease));
    CHECK(c.commit_while(*lock, {.then = {put("x", "2")}}) == std::unexpected(store_errc::refused));
    CHECK(c.read({"x"})->front().value == "1");
}

TEST_CASE("a handler that would wait for its own coordinator is told so", "[concurrent]") {
    adapt::memory_store store;
    coordinator c(store.connect());
    std::promise<std::vector<store_errc>> told;
    std::optional<adapt::holding> lock = *c.lock("door");
    bool is_first = true;
    const auto watch = c.watch({"x"}, [&](const client_event&) {
        if (!std::exchange(is_first, false)) return;
        told.set_value({c.read({"x"}).error(), c.commit({.then = {put("x", "1")}}).error(),
                        c.lock("other").error(), lock->release().error()});
    });
    CHECK(told.get_future().get() == std::vector(4, store_errc::in_handler));
    CHECK(c.lock("door").has_value());  // given back all the same
}

TEST_CASE("who waits is told when the coordinator ends, and what it held outlives it",
          "[concurrent]") {
    adapt::memory_store store;
    std::optional<coordinator> c(std::in_place, store.connect());
    coordinator other(store.connect());
    const auto door = other.lock("door");
    auto held = c->lock("window");
    auto waiting = std::async(std::launch::async, [&c] { return c->lock("door").error(); });
    while (other.read(coordination::queue_of("door"))->size() < 2) {
    }
    c.reset();
    CHECK(waiting.get() == store_errc::cancelled);
    CHECK(!held->is_held());
    CHECK(held->lost().stop_requested());
    CHECK(held->release() == std::unexpected(store_errc::no_lease));
    CHECK(other.lock("window").has_value());
}

TEST_CASE("a store that cannot be reached keeps nobody waiting for ever", "[concurrent]") {
    coordinator c(std::make_unique<dead_link>(), {.patience = 50ms, .timeout = 300ms});
    CHECK(c.lock("door").error() == store_errc::unavailable);
    CHECK(c.lock("door", {.wait = 0ns}).error() == store_errc::unavailable);
    CHECK(c.claim_worker().error() == store_errc::unavailable);
    CHECK(c.read({"x"}).error() == store_errc::unavailable);
    CHECK(c.commit({.then = {put("x", "1")}}).error() == store_errc::unavailable);
    std::stop_source stop;
    stop.request_stop();
    CHECK(c.lock("door", {}, stop.get_token()).error() == store_errc::cancelled);
}

TEST_CASE("a thread gets the reason of its last error, and a holding the event that ended it") {
    adapt::memory_store store({.limits = {.max_ttl = 1s}});
    coordinator c(store.connect(), {.lease = {.stop_time = 3s}});
    CHECK(c.lock("door").error() == store_errc::misconfigured);
    CHECK(coordinator::reason().contains("stop_time"));
    CHECK(std::async(std::launch::async, coordinator::reason).get().empty());
    CHECK(c.lock("~").error() == store_errc::invalid);
    CHECK(coordinator::reason().empty());

    const auto here = c.keep("here", "");
    std::promise<void> has_ended;
    const std::stop_callback tell(here.lost(), [&] { has_ended.set_value(); });
    has_ended.get_future().wait();
    CHECK(here.ended()->error == store_errc::misconfigured);
    CHECK(c.watch({"key"}, [](const client_event&) {}).ended() == nullptr);
}

TEST_CASE(
    "a claimed worker id gives no timestamp of an earlier holder, though the clock is behind") {
    adapt::memory_store store;
    coordinator c(store.connect());
    const auto claim = c.claim_worker().value();
    test_environment behind(1, claim.acquired().from - 5s);
    id::snowflake_generator ids(behind, id::layouts::twitter{}, claim.worker(), no_mark());
    CHECK((ids.next().value().timestamp() >= claim.acquired().from));
}
