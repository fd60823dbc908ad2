// SPDX-License-Identifier: BSL-1.0

// The completion tokens whose executors differ between the versions of Asio, or that only later versions have.
// `./dev check platforms newest` runs this file on the newest Asio and Boost.Asio.

// IWYU pragma: begin_keep
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>

// This header comes before Asio's, so that it can enable the coroutines of Asio 1.22 for clang.
#include <coterie/adapt/asio_retry.hpp>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio.hpp>
#else
#include <asio.hpp>
#endif

#include <coterie/adapt/host_thread.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/core/clock.hpp>

#include "adapt/handled_node.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"
// IWYU pragma: end_keep

using namespace coterie;
using namespace coterie::test::handles;

// NOLINTBEGIN(misc-include-cleaner): asio.hpp has Asio's names
namespace {

using submitted = decltype(std::declval<tally_handle>().submit(1, ample, asio::use_future).get());

constexpr const char* host_is_gone = "this node has stopped: the host was destroyed (not applied)";

/// A callback without an executor.
struct note_in {
    handle_texts* came;
    void operator()(const submitted& result) const { came->push_back(text_of_call(result)); }
};

/// Checks that a callback behaves as docs/hosts.md says, if `wrap` makes the token of it.
void check_callback(const auto& wrap) {
    handled_node n(true);
    handle_texts came;
    n.handle.submit(5, ample, wrap([&](const submitted& result) {
                        CHECK(n.node->executor().running_in_this_thread());
                        came.push_back(text_of_call(result));
                    }));
    while (came.empty()) n.io.run_one();

    n.handle.submit(1, ample, wrap(note_in{&came}));
    n.node.reset();
    CHECK(came == handle_texts{"5", host_is_gone});

    // Nobody runs the io_context any more.
    const auto late = std::make_shared<std::promise<std::thread::id>>();
    auto ran_on = late->get_future();
    n.handle.submit(
        1, ample, wrap([late](const submitted&) { late->set_value(std::this_thread::get_id()); }));
    CHECK(ran_on.get() != std::this_thread::get_id());
}

/// The same for a callback that is bound to another io_context.
void check_bound_callback(const auto& wrap) {
    asio::io_context own;
    handle_texts came;
    auto n = std::make_unique<handled_node>(true);
    const auto submit = [&, handle = n->handle] {
        handle.submit(5, ample, wrap(asio::bind_executor(own, note_in{&came})));
    };
    submit();
    while (own.poll() == 0) {
        n->io.run_one();
        REQUIRE(came.empty());
    }
    CHECK(came == handle_texts{"5"});

    // On the callback's own thread, it runs neither within the host's destructor nor within its call.
    own.restart();
    asio::post(own, [&] {
        submit();
        n.reset();
        submit();
        CHECK(came.size() == 1);
    });
    own.poll();
    CHECK(came == handle_texts{"5", host_is_gone, host_is_gone});
}

}  // namespace

TEST_CASE("a callback runs on its executor, or else on the strand of the host") {
    const auto as_it_is = [](auto callback) { return callback; };
    check_callback(as_it_is);
    check_bound_callback(as_it_is);
}

TEST_CASE("a detached call takes effect") {
    handled_node n(true);
    handle_texts came;
    n.handle.submit(5, ample, asio::detached);
    n.handle.submit(1, ample, note_in{&came});
    while (came.empty()) n.io.run_one();
    CHECK(came == handle_texts{"6"});
}

// A call of `lock` makes a second call with a plain callback, to give back a lock that reaches nobody.
TEST_CASE("a handle asks for a lock") {
    handled_node n(true);
    const coordination::client without_server({.servers = {"b"}}, rng(1));
    const auto locks = n.node->handle(*n.node->add("locks", without_server).value());
    auto held = locks.lock("job", {}, ample, asio::use_future);
    n.node.reset();
    CHECK(held.get().error().code == call_errc::stopped);
}

#if COTERIE_DETAIL_ASIO_VERSION >= 102600

using erased = asio::any_completion_handler<void(submitted)>;

TEST_CASE("an any_completion_handler behaves as the callback inside it") {
    const auto erase = [](auto callback) { return erased(std::move(callback)); };
    check_callback(erase);
    check_bound_callback(erase);
}

TEST_CASE("a future inside an any_completion_handler is set after the host is gone") {
    handled_node n(false);
    const auto submit = [&n] {
        const auto begin = [&n](erased done) { n.handle.submit(1, ample, std::move(done)); };
        return asio::async_initiate<const asio::use_future_t<>&, void(submitted)>(begin,
                                                                                  asio::use_future);
    };
    auto in_flight = submit();
    n.node.reset();
    CHECK(text_of_call(in_flight.get()) == host_is_gone);
    CHECK(text_of_call(submit().get()) == host_is_gone);
}

#endif

#if COTERIE_DETAIL_ASIO_VERSION >= 103100

TEST_CASE("cancel_after changes nothing for a call that ends in time") {
    const auto limit = [](auto callback) {
        return asio::cancel_after(ample / 2, std::move(callback));
    };
    check_callback(limit);
    check_bound_callback(limit);
}

TEST_CASE("cancel_after and cancel_at end a call of any thread") {
    const test::temporary_folder folder;
    const auto node = adapt::host_thread::open(options_in(folder)).value();
    const tally_handle handle = node->add("tally", tally_node(false)).value();
    node->start();
    const std::chrono::milliseconds soon(5);
    const auto past = std::chrono::system_clock::time_point::min();
    const auto outcome = [&](auto timeout, auto token) {
        return text_of_call(handle.submit(1, timeout, token).get());
    };
    const std::string cancelled = "cancelled (not applied)";
    const std::string timed_out = "timed out (not applied)";
    CHECK(outcome(ample, asio::cancel_after(soon, asio::use_future)) == cancelled);
    CHECK(outcome(ample, asio::cancel_at(past, asio::use_future)) == cancelled);
    CHECK(outcome(soon, asio::cancel_after(ample, asio::use_future)) == timed_out);
    const auto total = asio::cancellation_type::total;
    CHECK(outcome(2 * soon, asio::cancel_after(soon, total, asio::use_future)) == timed_out);

    asio::io_context own;
    asio::steady_timer timer(own);
    handle_texts came;
    const note_in note{&came};
    const auto await_each = [&]() -> asio::awaitable<void> {
        note(co_await handle.submit(1, ample, asio::cancel_after(soon, asio::use_awaitable)));
        note(co_await handle.submit(1, ample, asio::cancel_after(soon)));
        note(co_await handle.submit(1, ample, asio::cancel_at(past)));
        note(
            co_await handle.submit(1, ample, asio::cancel_after(timer, soon, asio::use_awaitable)));
    };
    asio::co_spawn(own, await_each(), asio::detached);
    own.run();
    CHECK(came == handle_texts(4, cancelled));
}

#endif
// NOLINTEND(misc-include-cleaner)
