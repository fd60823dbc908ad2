// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every store must do for coordination/client.hpp. The suite is run in the simulated world (tests/coordination/) and against real
// servers (tests/adapt/etcd_test.cpp, tests/adapt/zookeeper_test.cpp and others), with the same checks.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/election.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"
#include "support/has_substring.hpp"

namespace coterie::test {

/// A store and its clients, which have names. What the clients are told is kept.
class coordination_bench {
public:
    using client = coordination::client;
    using event = coordination::client_event;
    using action = callback<void(client&, steady_time, client::output&)>;

    coordination_bench() = default;
    coordination_bench(const coordination_bench&) = delete;
    coordination_bench& operator=(const coordination_bench&) = delete;
    virtual ~coordination_bench() = default;

    /// Adds a client, and says what is special about it. The bench sets `servers`.
    virtual void add(const std::string& name, coordination::client_options options = {}) = 0;
    /// Calls `f(client, now, out)`, and returns when that is done.
    virtual void call(const std::string& name, action f) = 0;
    /// All that a client was told so far.
    virtual std::vector<event> events(const std::string& name) = 0;
    /// Lets things happen until the condition holds. Returns: false if that takes far too long.
    virtual bool run_until(callback<bool()> condition) = 0;
    /// Lets this time pass.
    virtual void run_for(std::chrono::nanoseconds d) = 0;

    /// The client does nothing for this time, and then goes on as if nothing had happened.
    virtual void pause(const std::string& name, std::chrono::nanoseconds d) = 0;
    /// Nothing that the client sends arrives, and nothing arrives there; or all does again.
    virtual void cut_off(const std::string& name, bool is_cut) = 0;
    /// The client is gone, without a word to the store.
    virtual void kill(const std::string& name) = 0;

    /// Begins something at a client. Returns: its number.
    template <class F>
    std::uint64_t begin(const std::string& name, F&& f) {
        std::uint64_t number = 0;
        call(name,
             [&](client& c, steady_time now, client::output& out) { number = f(c, now, out); });
        return number;
    }
    std::uint64_t lock(const std::string& name, const std::string& what,
                       coordination::lock_options options = {}) {
        return begin(name, [&](client& c, steady_time now, auto& out) {
            return c.lock(what, options, now, out);
        });
    }
    std::uint64_t commit(const std::string& name, const coordination::transaction& t) {
        return begin(name,
                     [&](client& c, steady_time now, auto& out) { return c.commit(t, now, out); });
    }
    void end(const std::string& name, std::uint64_t number) {
        call(name,
             [&](client& c, steady_time now, client::output& out) { c.end(number, now, out); });
    }
    bool holds(const std::string& name, std::uint64_t lock) {
        bool is_held = false;
        call(name,
             [&](client& c, steady_time now, client::output&) { is_held = c.holds(lock, now); });
        return is_held;
    }
    /// Waits for an event of a kind about a number. Returns: the first one.
    event wait_for(const std::string& name, std::uint64_t number, event::kind what) {
        event found;
        std::string others;
        const bool has_come = run_until([&] {
            others.clear();
            for (const event& e : events(name)) {
                if (e.number != number) continue;
                found = e;
                if (e.what == what) return true;
                others.append(" ").append(describe(e.what));
            }
            return false;
        });
        INFO(name << " waits for " << describe(what) << " of " << number << ", and got:" << others);
        REQUIRE(has_come);
        return found;
    }
    /// Waits until a client sees that this many hold a lock or wait for it.
    void wait_for_queue(const std::string& name, const std::string& lock, std::size_t length) {
        const auto watch = begin(name, [&](client& c, steady_time now, auto& out) {
            return c.watch(coordination::queue_of(lock), 0, now, out);
        });
        REQUIRE(run_until([&] { return watched(name, watch).keys().size() == length; }));
        end(name, watch);
    }
    /// The keys that a watch has told of so far.
    coordination::configuration watched(const std::string& name, std::uint64_t watch) {
        coordination::configuration copy;
        for (const event& e : events(name))
            if (e.number == watch) copy.take(e, {});
        return copy;
    }
};

/// A lock goes from one holder to the next in the order in which they asked, with growing tokens; release and giving up a wait leave
/// nobody behind.
inline void check_lock(coordination_bench& b) {
    using enum coordination::client_event_kind;
    for (const char* name : {"a", "b", "c"}) b.add(name);
    const auto at_a = b.lock("a", "jobs/nightly");
    const auto first = b.wait_for("a", at_a, acquired);
    CHECK(b.holds("a", at_a));
    const auto at_b = b.lock("b", "jobs/nightly");
    // A server that has just started may be slow to grant a lease. So b has its place before c
    // asks, and c has its lease before it waits for a short time: without one, the wait fails.
    b.wait_for_queue("a", "jobs/nightly", 2);
    const coordination::lock_options only_if_free{.wait = std::chrono::nanoseconds(0)};
    b.wait_for("c", b.lock("c", "jobs/hourly", only_if_free), acquired);
    b.wait_for("c", b.lock("c", "jobs/nightly", only_if_free), timed_out);
    const auto given_up = b.lock("c", "jobs/nightly", {.wait = std::chrono::milliseconds(300)});
    b.wait_for("c", given_up, timed_out);
    const auto at_c = b.lock("c", "jobs/nightly");
    CHECK_FALSE(b.holds("b", at_b));
    b.end("a", at_a);
    const auto second = b.wait_for("b", at_b, acquired);
    CHECK(second.token > first.token);
    b.end("b", at_b);
    CHECK(b.wait_for("c", at_c, acquired).token > second.token);
    b.end("c", at_c);
    b.wait_for("c", at_c, released);
}

/// A holder that is paused or cut off is told that its lock is lost; what it writes under it is refused; another gets the lock.
inline void check_lost_holder(coordination_bench& b) {
    using enum coordination::client_event_kind;
    using std::chrono::seconds;
    b.add("a", {.lease = {.ttl = seconds(2)}});
    b.add("b", {.lease = {.ttl = seconds(2)}});
    const auto old = b.lock("a", "door");
    b.wait_for("a", old, acquired);
    const auto next = b.lock("b", "door");
    b.pause("a", seconds(6));
    b.wait_for("b", next, acquired);
    const auto write = b.begin("a", [&](auto& c, steady_time now, auto& out) {
        return c.guarded(old, {.then = {coordination::put("written", "late")}}, now, out);
    });
    b.wait_for("a", write, refused);
    b.wait_for("a", old, lost);
    b.cut_off("b", true);
    b.wait_for("b", next, lost);
    const auto unheard = b.lock("b", "other door", {.wait = std::chrono::milliseconds(300)});
    CHECK(b.wait_for("b", unheard, failed).error == coordination::store_errc::unavailable);
    b.cut_off("b", false);
    const auto again = b.lock("a", "door");
    b.wait_for("a", again, acquired);
}

/// A transaction is carried out if its conditions hold, and all of it or nothing. Who watches is told of each change once.
inline void check_transactions(coordination_bench& b) {
    using enum coordination::client_event_kind;
    using coordination::absent;
    using coordination::put;
    b.add("a");
    b.add("b");
    const auto watch = b.begin("b", [](auto& c, steady_time now, auto& out) {
        return c.watch(coordination::all_below("limits/"), 0, now, out);
    });
    b.wait_for("b", watch, listed);
    const auto first =
        b.wait_for("a",
                   b.commit("a", {.when = {absent("limits/x")},
                                  .then = {put("limits/x", "1"), put("limits/y", "1")}}),
                   committed);
    const auto no =
        b.wait_for("a",
                   b.commit("a", {.when = {absent("limits/x")},
                                  .then = {put("limits/x", "2"), put("limits/z", "2")}}),
                   refused);
    REQUIRE(no.keys.size() == 1);
    CHECK(no.keys.front().value == "1");
    CHECK(no.keys.front().modified == first.revision);
    b.wait_for("a",
               b.commit("a", {.when = {unchanged(no.keys.front())},
                              .then = {put("limits/x", "3"), coordination::erase("limits/y")}}),
               committed);
    coordination::configuration copy;
    REQUIRE(b.run_until([&] {
        copy = b.watched("b", watch);
        const auto* x = copy.find("limits/x");
        return x != nullptr && x->value == "3";
    }));
    CHECK(copy.keys().size() == 1);
}

/// Another program that writes to the same store, such as etcdctl or zkCli.
struct foreign_client {
    callback<void(const std::string& key, const std::string& value)> put;
    callback<void(const std::string& prefix)> erase_below;
};

/// Keys of another program are read and watched under their names, and a condition on one fails once it was replaced.
inline void check_foreign_writer(coordination_bench& b, foreign_client& other) {
    using enum coordination::client_event_kind;
    b.add("a");
    const auto watch = b.begin("a", [](auto& c, steady_time now, auto& out) {
        return c.watch(coordination::all_below("limits/"), 0, now, out);
    });
    b.wait_for("a", watch, listed);
    const std::vector<std::string> names{"limits/plain", "limits/max size", "limits/größe",
                                         "limits/50%"};
    for (const std::string& name : names) other.put(name, "1");
    REQUIRE(b.run_until([&] { return b.watched("a", watch).keys().size() == names.size(); }));
    const coordination::configuration before = b.watched("a", watch);
    const auto swap = [&](const std::string& name) {
        REQUIRE(before.find(name) != nullptr);
        return b.commit(
            "a", {.when = {unchanged(*before.find(name))}, .then = {coordination::put(name, "2")}});
    };
    b.wait_for("a", swap("limits/max size"), committed);
    b.wait_for("a", swap("limits/größe"), committed);
    other.erase_below("limits/");
    other.put("limits/plain", "again");
    CHECK(b.wait_for("a", swap("limits/plain"), refused).keys.at(0).value == "again");
    REQUIRE(b.run_until([&] {
        const coordination::configuration now = b.watched("a", watch);
        return now.keys().size() == 1 && now.keys().begin()->second.value == "again";
    }));
}

/// When an operator removes their keys, the holder and the waiters of a lock or a worker id lose it, and nothing else.
inline void check_removed_keys(coordination_bench& b, foreign_client& other) {
    using enum coordination::client_event_kind;
    for (const char* name : {"a", "b", "c"}) b.add(name);
    const auto held = b.lock("a", "door");
    const auto untouched = b.lock("a", "window");
    const auto worker = b.begin(
        "a", [](auto& c, steady_time now, auto& out) { return c.claim_worker({}, {}, now, out); });
    for (const auto number : {held, untouched, worker}) b.wait_for("a", number, acquired);
    const auto second = b.lock("b", "door");
    b.wait_for_queue("a", "door", 2);
    const auto third = b.lock("c", "door");
    b.wait_for_queue("a", "door", 3);
    other.erase_below("door/");
    other.erase_below("workers/");
    CHECK(test::has_substring(b.wait_for("a", held, lost).reason, "door/~"));
    CHECK(test::has_substring(b.wait_for("a", worker, lost).reason, ".holder"));
    b.wait_for("b", second, lost);
    b.wait_for("c", third, lost);
    CHECK_FALSE(b.holds("a", held));
    CHECK(b.holds("a", untouched));
    b.wait_for("b", b.lock("b", "door"), acquired);
}

}  // namespace coterie::test
