// SPDX-License-Identifier: BSL-1.0
// The completion tokens and the lifetime of a handle, and a host with its own thread. It also runs on Boost.Asio.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

// This header comes before Asio's, so that it can enable the coroutines of Asio 1.22 for clang.
#include <coterie/adapt/asio_retry.hpp>  // IWYU pragma: keep

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/awaitable.hpp>
#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/cancellation_signal.hpp>
#include <boost/asio/cancellation_type.hpp>
#include <boost/asio/co_spawn.hpp>  // IWYU pragma: keep
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#else
#include <asio/awaitable.hpp>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/cancellation_type.hpp>
#include <asio/co_spawn.hpp>  // IWYU pragma: keep
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>
#endif

#include <coterie/adapt/host_thread.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>

#include "adapt/handled_node.hpp"
#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/ports.hpp"
#include "support/tally.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::handles;

namespace {

std::uint64_t read_total(const test::tally& state) { return state.total; }

void rethrow_any(const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
}

asio::awaitable<void> add_and_read(tally_handle handle, handle_texts* came,
                                   std::unique_ptr<adapt::asio_host> owned) {
    came->push_back(text_of_call(co_await handle.submit(5, ample, asio::use_awaitable)));
    came->push_back(text_of_call(co_await handle.read(read_total, ample, asio::use_awaitable)));
    owned.reset();
    came->push_back(text_of_call(co_await handle.submit(1, ample, asio::use_awaitable)));
}

asio::awaitable<void> add_once(tally_handle handle, handle_texts* came) {
    came->push_back(text_of_call(co_await handle.submit(5, ample, asio::use_awaitable)));
}

}  // namespace

// NOLINTBEGIN(misc-include-cleaner): asio/co_spawn.hpp has it
TEST_CASE("a coroutine awaits calls, and may destroy the host between them") {
    handled_node n(true);
    handle_texts came;
    asio::co_spawn(n.io, add_and_read(n.handle, &came, std::move(n.node)), rethrow_any);
    n.io.run();
    CHECK(came ==
          handle_texts{"5", "5", "this node has stopped: the host was destroyed (not applied)"});
}

TEST_CASE("a coroutine on another io_context resumes there", "[concurrent]") {
    const test::temporary_folder folder;
    const auto node = adapt::host_thread::open(options_in(folder)).value();
    const tally_handle handle = node->add("tally", tally_node(true)).value();
    node->start();
    asio::io_context own;
    handle_texts came;
    std::thread::id resumed_on;
    asio::co_spawn(own, add_once(handle, &came),
                   [&](const std::exception_ptr&) { resumed_on = std::this_thread::get_id(); });
    own.run();
    CHECK(came == handle_texts{"5"});
    CHECK(resumed_on == std::this_thread::get_id());
}

TEST_CASE("cancelling a coroutine ends its call") {
    handled_node n(false);
    handle_texts came;
    asio::cancellation_signal signal;
    asio::co_spawn(n.io, add_once(n.handle, &came),
                   asio::bind_cancellation_slot(signal.slot(),
                                                [&](const std::exception_ptr&) { n.io.stop(); }));
    while (n.shared->protocol().status().under_way == 0) n.io.run_one();
    signal.emit(asio::cancellation_type::terminal);
    n.io.run();
    CHECK(came == handle_texts{"cancelled (not applied)"});
}
// NOLINTEND(misc-include-cleaner)

TEST_CASE("a destructor completes the calls with a timeout, and no others", "[concurrent]") {
    auto n = std::make_unique<handled_node>(false);
    const tally_handle handle = n->handle;
    handle_texts came;
    const auto note = [&](const auto& result) { came.push_back(text_of_call(result)); };
    n->shared->submit(1, [&](const auto&) { came.emplace_back("the released form"); });
    n->shared->submit(1, ample, note);
    auto begun = handle.submit(1, ample, asio::use_future);
    while (n->shared->protocol().status().under_way < 3) n->io.run_one();
    handle.submit(1, ample, note);
    n.reset();
    const std::string destroyed = "this node has stopped: the host was destroyed";
    CHECK(came == handle_texts{destroyed + " (outcome unknown)", destroyed + " (not applied)"});
    CHECK(text_of_call(begun.get()) == destroyed + " (outcome unknown)");
    // The io_context is gone too.
    CHECK(text_of_call(handle.submit(1, ample, asio::use_future).get()) ==
          destroyed + " (not applied)");
}

TEST_CASE("stop completes the callbacks of a handle before it reports") {
    handled_node n(false);
    handle_texts came;
    n.handle.submit(1, ample, [&](const auto&) { came.emplace_back("call"); });
    while (n.shared->protocol().status().under_way == 0) n.io.run_one();
    const auto on_stop = [&](bool has_succeeded) {
        CHECK(!has_succeeded);
        CHECK(n.node->left_behind().starts_with("tally: "));
        came.emplace_back("stop");
        n.handle.submit(1, ample, [&](const auto&) { came.emplace_back("late call"); });
    };
    // The late call comes from the io_context's thread, so its callback runs there too.
    n.node->after({}, [&] { n.node->stop(std::chrono::milliseconds(20), on_stop); });
    n.io.run();
    CHECK(came == handle_texts{"call", "stop", "late call"});
}

TEST_CASE("a host with its own thread serves request threads", "[concurrent]") {
    const test::temporary_folder folder;
    const auto node = adapt::host_thread::open(options_in(folder)).value();
    const tally_handle handle = node->add("tally", tally_node(true)).value();
    auto early = handle.submit(1'000, ample, asio::use_future);
    node->start();
    CHECK(text_of_call(early.get()) == "1000");
    std::atomic<int> succeeded = 0;
    const auto add_ones = [&, handle] {
        for (int i = 0; i < 25; ++i)
            if (handle.submit(1, ample, asio::use_future).get().has_value()) ++succeeded;
    };
    {
        std::vector<std::jthread> callers(4);
        for (std::jthread& caller : callers) caller = std::jthread(add_ones);
    }
    CHECK(succeeded == 100);
    CHECK(text_of_call(handle.read(read_total, ample, asio::use_future).get()) == "1100");
    const auto leader = [](const test::shared_tally& state, steady_time, const auto&) {
        return state.log().leader();
    };
    CHECK(handle.call(leader, ample, asio::use_future).get().value() == "a");
    CHECK(node->stop(ample));
    CHECK(text_of_call(handle.submit(1, ample, asio::use_future).get()) ==
          "this node has stopped: the host was stopped (not applied)");
}

TEST_CASE("another thread waits until a node is ready, and makes it leave", "[concurrent]") {
    const bool has_quorum = GENERATE(true, false);
    const test::temporary_folder folder;
    const auto node = adapt::host_thread::open(options_in(folder)).value();
    const tally_handle handle = node->add("tally", tally_node(has_quorum)).value();
    node->start();
    const auto why_not_ready = [&](std::chrono::nanoseconds timeout) {
        const auto ready = handle.wait_until_ready(timeout, asio::use_future).get();
        return ready ? "" : ready.error().reason;
    };
    if (has_quorum) {
        CHECK(why_not_ready(ample).empty());
    } else {
        CHECK(why_not_ready(std::chrono::milliseconds(20)).starts_with("tally: "));
    }
    const bool has_left = node->leave(std::chrono::milliseconds(100));
    CHECK(has_left == node->host().left_behind().empty());
    CHECK(node->stop(ample) == has_left);
    CHECK(why_not_ready(ample) == "the host was stopped");
}

TEST_CASE("a node is not ready before it has met a peer, unless its seed is itself") {
    asio::io_context io;
    const auto why_not_ready = [&](host& node, std::chrono::nanoseconds timeout) {
        std::string text;
        node.wait_until_ready(
            timeout, [&](const auto& ready) { text = ready ? "ready" : ready.error().reason; });
        while (text.empty()) io.run_one();
        return text;
    };
    const std::string seed = test::reserve_address();
    const std::string port = seed.substr(seed.rfind(':'));
    const auto open_seed = [&] {
        return adapt::asio_host::open(io, {.name = "a",
                                           .cluster = "test",
                                           .listen = "0.0.0.0" + port,
                                           .advertise = "localhost" + port,
                                           .seeds = {seed},
                                           .allow_open_network = true})
            .value();
    };
    CHECK(why_not_ready(*open_seed(), ample) == "ready");

    const auto joiner =
        adapt::asio_host::open(
            io, {.name = "b", .cluster = "test", .listen = "127.0.0.1:0", .seeds = {seed}})
            .value();
    CHECK(why_not_ready(*joiner, std::chrono::milliseconds(20)) ==
          "the seed " + seed + " has not responded");
    const auto running_seed = open_seed();
    CHECK(why_not_ready(*joiner, ample) == "ready");
}

TEST_CASE("a host with its own thread reports exceptions", "[concurrent]") {
    const test::temporary_folder folder;
    const auto node = adapt::host_thread::open(options_in(folder)).value();
    const tally_handle handle = node->add("tally", tally_node(true)).value();
    handle_texts caught;
    node->on_exception([&] {
        try {
            throw;
        } catch (const std::runtime_error& e) {
            caught.emplace_back(e.what());
        }
    });
    node->start();
    const auto submit = [&](std::uint64_t amount) {
        return text_of_call(handle.submit(amount, ample, asio::use_future).get());
    };
    CHECK(submit(test::tally_amount::fails_to_encode) ==
          "an exception was thrown: cannot encode (not applied)");
    CHECK(submit(1) == "1");
    const std::string stopped =
        "this node has stopped: an exception has left the state of tally unknown: cannot apply";
    CHECK(submit(test::tally_amount::fails_to_apply) == stopped + " (outcome unknown)");
    CHECK(submit(1) == stopped + " (not applied)");
    CHECK(!node->stop(ample));
    CHECK(caught == handle_texts{"cannot encode", "cannot apply"});
}

TEST_CASE("several threads may stop one host, and each gets the result", "[concurrent]") {
    const bool is_started = GENERATE(true, false);
    for (int round = 0; round < 20; ++round) {
        const test::temporary_folder folder;
        const auto node = adapt::host_thread::open(options_in(folder)).value();
        REQUIRE(node->add("tally", tally_node(true)).has_value());
        if (is_started) node->start();
        std::atomic<int> succeeded = 0;
        {
            std::vector<std::jthread> stoppers(4);
            for (std::jthread& stopper : stoppers)
                stopper = std::jthread([&] { succeeded += node->stop(ample) ? 1 : 0; });
        }
        CHECK(succeeded == 4);
    }
}

TEST_CASE("destroying a host in one of its callbacks names the cause") {
    const std::string where = GENERATE("call", "result", "event", "timer", "stop");
    CAPTURE(where);
    const test::temporary_folder folder;
    const std::string broken = test::broken_precondition([&] {
        asio::io_context io;
        auto node = adapt::asio_host::open(io, options_in(folder)).value();
        auto& shared = *node->add("tally", tally_node(true)).value();
        const auto destroy = [&node](const auto&...) { node.reset(); };
        if (where == "call") shared.call(destroy);
        if (where == "result") shared.submit(1, ample, destroy);
        if (where == "event") shared.on_event(destroy);
        if (where == "timer") node->after({}, destroy);
        if (where == "stop") node->stop(ample, destroy);
        io.run();
    });
    CHECK(broken.contains("a host must not be destroyed in its own callback"));
}

TEST_CASE("a call from a thread that does not run the host names its cause") {
    const test::temporary_folder folder;
    const std::string broken = test::broken_precondition([&] {
        const auto node = adapt::host_thread::open(options_in(folder)).value();
        auto& shared = *node->host().add("tally", tally_node(true)).value();
        const tally_handle handle = node->host().handle(shared);
        node->start();
        // The check can miss a call if the host's thread gets no processor for a while.
        for (int attempt = 0; attempt < 100; ++attempt) {
            handle.submit(1, ample, asio::use_future).wait();
            node->host().after(ample, [] {});
        }
    });
    CHECK(broken.contains("call the host on its strand; other threads need a handle"));
}

TEST_CASE("any thread may call a host whose io_context nobody runs", "[concurrent]") {
    handled_node n(true);
    handle_texts came;
    const auto note = [&](const auto& result) { came.push_back(text_of_call(result)); };
    n.shared->submit(1, ample, note);
    std::jthread([&] {
        while (came.empty()) n.io.run_one();
    }).join();
    n.shared->submit(2, ample, note);
    while (came.size() < 2) n.io.run_one();
    CHECK(came == handle_texts{"1", "3"});
}

TEST_CASE("a callback that throws after the host is gone does not end the process",
          "[concurrent]") {
    const tally_handle handle = handled_node(true).handle;
    auto alive = std::make_shared<int>();
    const std::weak_ptr<int> watched = alive;
    handle.submit(1, ample, [alive = std::move(alive)](const auto& result) {
        throw std::runtime_error(text_of_call(result));
    });
    // The callback is destroyed only after its exception has left it.
    while (!watched.expired()) std::this_thread::yield();
    CHECK(!handle.submit(1, ample, asio::use_future).get().has_value());
}
