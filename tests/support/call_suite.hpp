// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a call completes, whatever its protocol and its host are. The suite runs for each subject of support/call_subjects.hpp: in
// the simulated world (tests/sim/host_calls_test.cpp), and on sockets (tests/adapt/asio_calls_test.cpp), where it makes the calls
// both on the strand and through a handle.

#include <chrono>
#include <cstddef>
#include <deque>
#include <expected>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>

#include "support/catch.hpp"
#include "support/host_cluster.hpp"
#include "support/host_protocols.hpp"

namespace coterie::test {

/// The hosts of the suite allow this many calls in flight.
inline constexpr std::size_t suite_max_calls = 4;

/// A result, without the types of its protocol.
struct call_ending {
    std::string kind;  // "ok", or the code and whether the call was applied
    std::string reason;
};

[[nodiscard]] inline std::string not_applied(call_errc code) {
    return describe(code) + std::string(", not applied");
}
[[nodiscard]] inline std::string outcome_unknown(call_errc code) {
    return describe(code) + std::string(", outcome unknown");
}

template <class Value, class Cause>
[[nodiscard]] call_ending ending_of(const call_result<Value, Cause>& result) {
    if (result.has_value()) return {"ok", ""};
    const call_error<Cause>& e = result.error();
    return {e.is_indeterminate ? outcome_unknown(e.code) : not_applied(e.code), e.reason};
}

/// Begins a write on node a, and returns a function that cancels it.
using call_maker =
    callback<callback<void()>(std::chrono::nanoseconds timeout, callback<void(call_ending)> done)>;

/// Returns a maker that calls the protocol directly.
template <class Subject>
[[nodiscard]] call_maker calls_on_host(host_cluster& nodes) {
    return [&nodes](std::chrono::nanoseconds timeout, callback<void(call_ending)> done) {
        auto* const target = nodes.at("a").find<typename Subject::protocol>("subject");
        const call_id id = Subject::write(
            *target, timeout,
            [done = std::move(done)](const auto& result) mutable { done(ending_of(result)); });
        return callback<void()>([target, id] { target->cancel(id); });
    };
}

/// A cluster in which a first call has succeeded. Each check needs a new one.
class call_suite {
public:
    call_suite(host_cluster& nodes, void (*program)(host&), call_maker make)
        : nodes_(&nodes), make_(std::move(make)) {
        for (const char* name : {"a", "b", "c"}) nodes.start(name, program);
        succeed();
    }
    call_suite(const call_suite&) = delete;
    call_suite& operator=(const call_suite&) = delete;
    /// The host must not call into this object afterwards, and no call may have ended twice.
    ~call_suite() {
        nodes_->stop("a");
        for (const tracked_call& c : calls_) CHECK(c.endings.size() == 1);
    }

    using check = void (call_suite::*)();
    [[nodiscard]] static std::vector<std::pair<std::string, check>> all_checks() {
        return {{"results", &call_suite::check_results},
                {"deadline", &call_suite::check_deadline},
                {"cancellation", &call_suite::check_cancellation},
                {"stop", &call_suite::check_stop},
                {"graceful stop", &call_suite::check_graceful_stop},
                {"failure", &call_suite::check_failure},
                {"bound", &call_suite::check_bound},
                {"throwing callbacks", &call_suite::check_throwing_callbacks}};
    }

private:
    static constexpr std::chrono::minutes for_ever{5};

    struct tracked_call {
        std::vector<call_ending> endings;
        callback<void()> cancel;
    };

    tracked_call& begin(std::chrono::nanoseconds timeout = for_ever, bool throws = false) {
        tracked_call& c = calls_.emplace_back();
        c.cancel = make_(timeout, [&c, throws](call_ending ending) {
            c.endings.push_back(std::move(ending));
            if (throws) throw std::runtime_error("of a callback");
        });
        CHECK(c.endings.empty());  // No callback runs within the call that began it.
        return c;
    }

    const call_ending& wait_for(const tracked_call& c) {
        REQUIRE(run_until([&] { return !c.endings.empty(); }));
        return c.endings.front();
    }
    void succeed() { REQUIRE(wait_for(begin()).kind == "ok"); }

    bool run_until(const auto& condition) {
        for (;;) {
            try {
                return nodes_->run_until(condition);
            } catch (const std::runtime_error& e) {
                caught_.emplace_back(e.what());
            }
        }
    }
    void run_for(std::chrono::milliseconds time) {
        const steady_time end = nodes_->at("a").now() + time;
        REQUIRE(run_until([&] { return nodes_->at("a").now() >= end; }));
    }

    /// Returns a call that was sent, and gets no response.
    tracked_call& begin_in_vain(std::chrono::nanoseconds timeout = for_ever) {
        nodes_->stop("b");
        nodes_->stop("c");
        tracked_call& c = begin(timeout);
        run_for(std::chrono::milliseconds(20));
        return c;
    }

    // A late cancellation does not end a call a second time.
    void check_results() {
        std::vector<tracked_call*> together;
        together.reserve(suite_max_calls);
        while (together.size() < suite_max_calls) together.push_back(&begin());
        for (tracked_call* c : together) CHECK(wait_for(*c).kind == "ok");
        for (tracked_call* c : together) c->cancel();
        succeed();
    }

    void check_deadline() {
        CHECK(wait_for(begin({})).kind == not_applied(call_errc::timed_out));
        // On a loaded machine, a short timeout may pass before a handle has sent its call.
        std::string kind = not_applied(call_errc::timed_out);
        for (std::chrono::milliseconds timeout(100);
             kind == not_applied(call_errc::timed_out) && timeout.count() < 10'000; timeout *= 4) {
            const steady_time began = nodes_->at("a").now();
            kind = wait_for(begin_in_vain(timeout)).kind;
            CHECK(nodes_->at("a").now() >= began + timeout);
        }
        CHECK(kind == outcome_unknown(call_errc::timed_out));
    }

    void check_cancellation() {
        tracked_call& cancelled = begin_in_vain();
        const tracked_call& other = begin();
        cancelled.cancel();
        cancelled.cancel();
        CHECK(cancelled.endings.empty());
        CHECK(wait_for(cancelled).kind == outcome_unknown(call_errc::cancelled));
        CHECK(other.endings.empty());
    }

    void check_stop() {
        const tracked_call& in_flight = begin_in_vain();
        nodes_->stop("a");
        CHECK(wait_for(in_flight).kind == outcome_unknown(call_errc::stopped));
        CHECK(in_flight.endings.front().reason == "the host was stopped");
        CHECK(wait_for(begin()).kind == not_applied(call_errc::stopped));
        CHECK(nodes_->at("a").failure().empty());
    }

    void check_graceful_stop() {
        host& node = nodes_->at("a");
        const tracked_call& in_flight = begin();
        // The timer comes after a handle has passed its call to the host.
        node.after(std::chrono::microseconds(1), [&node] { node.stop(for_ever); });
        CHECK(wait_for(in_flight).kind == "ok");
        REQUIRE(run_until([&] { return node.is_stopped(); }));
        CHECK(node.left_behind().empty());
    }

    /// Its state is unknown after any message.
    struct brittle : postbox {
        static std::expected<void, error> receive(const address&, const message&, steady_time,
                                                  output&) {
            throw std::runtime_error("of a protocol");
        }
    };

    void check_failure() {
        const tracked_call& in_flight = begin_in_vain();
        host& node = nodes_->at("a");
        node.add("brittle", brittle()).value()->call([](brittle&, steady_time, auto& out) {
            out.messages.push_back({.to = "a", .message = {}});
        });
        CHECK(wait_for(in_flight).kind == outcome_unknown(call_errc::stopped));
        CHECK(node.failure() ==
              "an exception has left the state of brittle unknown: of a protocol");
        CHECK(in_flight.endings.front().reason == node.failure());
        const call_ending& late = wait_for(begin());
        CHECK(late.kind == not_applied(call_errc::stopped));
        CHECK(late.reason == node.failure());
        REQUIRE(run_until([&] { return !caught_.empty(); }));
        CHECK(caught_ == std::vector<std::string>{"of a protocol"});
    }

    void check_bound() {
        const tracked_call& first = begin_in_vain();
        for (std::size_t i = 1; i < suite_max_calls; ++i) begin();
        CHECK(wait_for(begin()).kind == not_applied(call_errc::overloaded));
        CHECK(first.endings.empty());
    }

    void check_throwing_callbacks() {
        const std::vector<const tracked_call*> together{&begin(for_ever, true),
                                                        &begin(for_ever, true), &begin()};
        for (const tracked_call* c : together) CHECK(wait_for(*c).kind == "ok");
        succeed();
        REQUIRE(run_until([&] { return caught_.size() >= 2; }));
        CHECK(caught_ == std::vector<std::string>(2, "of a callback"));
        CHECK(nodes_->at("a").status().exceptions == 2);
        CHECK(nodes_->at("a").failure().empty());
    }

    host_cluster* nodes_;
    call_maker make_;
    std::deque<tracked_call> calls_;
    std::vector<std::string> caught_;
};

}  // namespace coterie::test
