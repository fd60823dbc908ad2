// SPDX-License-Identifier: BSL-1.0
// The suite of calls (support/call_suite.hpp) on sockets: on the strand, through a handle, and from many threads.
#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/cancellation_type.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/use_future.hpp>

#include <coterie/adapt/asio_handle.hpp>
#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>

#include "adapt/socket_cluster.hpp"
#include "support/call_subjects.hpp"
#include "support/call_suite.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

template <class Subject>
adapt::asio_handle<typename Subject::protocol> subject_handle(test::socket_cluster& nodes) {
    adapt::asio_host& node = nodes.at("a");
    return node.handle(*node.find<typename Subject::protocol>("subject"));
}

template <class Subject>
test::call_maker calls_on_handle(test::socket_cluster& nodes) {
    return [&nodes](std::chrono::nanoseconds timeout, callback<void(test::call_ending)> done) {
        const auto signal = std::make_shared<asio::cancellation_signal>();
        auto handler = [done = std::move(done)](const auto& result) mutable {
            done(test::ending_of(result));
        };
        // Once the host has stopped, a callback without an executor would run on another thread than the test.
        if (nodes.at("a").is_stopped()) {
            Subject::write(subject_handle<Subject>(nodes), timeout,
                           asio::bind_executor(nodes.io(), std::move(handler)));
        } else {
            Subject::write(subject_handle<Subject>(nodes), timeout,
                           asio::bind_cancellation_slot(signal->slot(), std::move(handler)));
        }
        return callback<void()>([signal] { signal->emit(asio::cancellation_type::terminal); });
    };
}

template <class Subject>
void check_calls_on_sockets() {
    for (const bool uses_handle : {false, true}) {
        for (const auto& [name, check] : test::call_suite::all_checks()) {
            INFO(name << (uses_handle ? ", through a handle" : ", on the strand"));
            test::socket_cluster nodes(
                [](adapt::asio_host_options& o) { o.max_calls = test::suite_max_calls; });
            test::call_suite suite(nodes, Subject::run,
                                   uses_handle ? calls_on_handle<Subject>(nodes)
                                               : test::calls_on_host<Subject>(nodes));
            (suite.*check)();
        }
    }
}

/// What one request thread has seen.
struct caller_tally {
    std::atomic<int> begun = 0;
    std::atomic<int> succeeded = 0;
    std::atomic<int> stopped = 0;
    std::atomic<int> ended = 0;

    void count(const test::call_ending& ending) {
        if (ending.kind == "ok") ++succeeded;
        if (ending.kind == test::not_applied(call_errc::stopped)) ++stopped;
        ++ended;
    }
};

/// Calls with futures, callbacks, tiny timeouts and cancellations, until the node has refused several calls.
template <class Subject>
void call_until_stopped(const adapt::asio_handle<typename Subject::protocol>& handle,
                        caller_tally& seen) {
    const auto count = [&seen](const auto& result) { seen.count(test::ending_of(result)); };
    while (seen.stopped < 20) {
        seen.begun += 3;
        asio::cancellation_signal signal;
        Subject::write(handle, std::chrono::minutes(1),
                       asio::bind_cancellation_slot(signal.slot(), count));
        Subject::write(handle, std::chrono::microseconds(seen.begun % 2'000), count);
        auto future = Subject::write(handle, std::chrono::minutes(1), asio::use_future);
        signal.emit(asio::cancellation_type::terminal);
        count(future.get());
    }
}

template <class Subject>
void check_calls_from_threads(bool stops_first) {
    std::vector<caller_tally> seen(4);
    test::socket_cluster nodes;
    for (const char* name : {"a", "b", "c"}) nodes.start(name, Subject::run);
    const auto handle = subject_handle<Subject>(nodes);
    const auto strand = nodes.at("a").executor();
    const auto wait_until = [](const auto& condition) {
        while (!condition()) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    };
    {
        const std::jthread first_runner([&] { nodes.io().run(); });
        const std::jthread second_runner([&] { nodes.io().run(); });
        std::vector<std::jthread> callers;
        callers.reserve(seen.size());
        for (caller_tally& one : seen)
            callers.emplace_back([&, handle] { call_until_stopped<Subject>(handle, one); });
        for (const caller_tally& one : seen) wait_until([&] { return one.succeeded >= 20; });
        asio::post(strand, [&] { stops_first ? nodes.stop("a") : nodes.destroy("a"); });
        callers.clear();
        for (const caller_tally& one : seen) wait_until([&] { return one.ended >= one.begun; });
        nodes.io().stop();
    }
    nodes.destroy("a");
    for (const caller_tally& one : seen) CHECK(one.ended == one.begun);
}

template <class Subject>
void check_all_calls() {
    check_calls_on_sockets<Subject>();
    check_calls_from_threads<Subject>(true);
    check_calls_from_threads<Subject>(false);
}

}  // namespace

TEST_CASE("calls of Raft on sockets complete exactly once", "[concurrent]") {
    check_all_calls<test::raft_subject>();
}

TEST_CASE("calls of a replicated map on sockets complete exactly once", "[concurrent]") {
    check_all_calls<test::map_subject>();
}

TEST_CASE("calls of leader_follower on sockets complete exactly once", "[concurrent]") {
    check_all_calls<test::leader_follower_subject>();
}

TEST_CASE("calls of a coordination client on sockets complete exactly once", "[concurrent]") {
    check_all_calls<test::coordination_subject>();
}

TEST_CASE("a lock is given back if its call is cancelled just before the result arrives") {
    using subject = test::coordination_subject;
    const std::chrono::minutes timeout(1);
    std::vector<std::string> came;
    const auto note = [&](const auto& result) { came.push_back(test::ending_of(result).kind); };
    asio::io_context callers;
    asio::cancellation_signal signal;
    test::socket_cluster nodes;
    for (const char* name : {"a", "b"}) nodes.start(name, subject::run);
    const auto locks = subject_handle<subject>(nodes);
    const auto& client = nodes.at("a").find<subject::protocol>("subject")->protocol();
    locks.lock("job", {}, timeout,
               asio::bind_cancellation_slot(signal.slot(), asio::bind_executor(callers, note)));
    // The result waits in the caller's io_context. The first call of a client has the number 1.
    REQUIRE(nodes.run_until([&] { return client.holds(1, nodes.at("a").now()); }));
    signal.emit(asio::cancellation_type::terminal);
    locks.lock("job", {}, timeout, note);
    REQUIRE(nodes.run_until([&] {
        callers.poll();
        return came.size() == 2;
    }));
    CHECK(came == std::vector<std::string>{test::not_applied(call_errc::cancelled), "ok"});
}
