// SPDX-License-Identifier: BSL-1.0
// What the calls of a coordination client do beyond the suite of all calls (support/call_suite.hpp).
#include <chrono>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using coordination::client_event;
using std::chrono::seconds;

namespace {

using call_texts = std::vector<std::string>;

/// A server, and the clients x and y.
class two_callers {
public:
    two_callers() {
        net_.add("server", [](host& node) {
            const consensus::raft_identity alone{.name = "server", .first_voters = {"server"}};
            REQUIRE(coordination::add_replicated_server(node, "store", alone).has_value());
        });
        net_.add("x", [this](host& node) { x = add_client(node); });
        net_.add("y", [this](host& node) { y = add_client(node); });
        run();
    }

    /// Returns a callback that keeps its result as a text, and its event in `last`.
    auto note() {
        return [this](const call_result<client_event, coordination::store_errc>& result) {
            came_.push_back(result.has_value() ? describe(result->what)
                                               : to_string(result.error()));
            if (result.has_value()) last = *result;
        };
    }
    call_texts run(seconds time = seconds(5)) {
        world.run_for(time);
        return std::exchange(came_, {});
    }

    sim::world world{test::seed()};
    hosted<coordination::client>* x = nullptr;
    hosted<coordination::client>* y = nullptr;
    client_event last;

private:
    hosted<coordination::client>* add_client(host& node) {
        const coordination::client client({.servers = {"server"}}, rng(node.boot()));
        auto* const added = node.add("store", client).value();
        added->on_event([this](const client_event& e) {
            came_.push_back(std::string("event ") + describe(e.what));
        });
        return added;
    }

    sim::host_network net_{world};
    call_texts came_;
};

}  // namespace

TEST_CASE("a lock is taken, used and given back by calls") {
    two_callers c;
    c.x->lock("job", {}, seconds(5), c.note());
    CHECK(c.run() == call_texts{"acquired"});
    const std::uint64_t lock = c.last.number;
    const coordination::transaction write{.then = {coordination::put("done", "yes")}};
    c.x->guarded(lock, write, seconds(5), c.note());
    CHECK(c.run() == call_texts{"committed"});
    c.x->unlock(lock, seconds(5), c.note());
    CHECK(c.run() == call_texts{"released"});
    c.x->guarded(lock, write, seconds(5), c.note());
    c.x->unlock(lock, seconds(5), c.note());
    CHECK(c.run() == call_texts{"a condition does not hold (not applied)",
                                "a condition does not hold: the lock is not held (not applied)"});
    c.y->read({.key = "done"}, seconds(5), c.note());
    CHECK(c.run() == call_texts{"listed"});
    CHECK(c.last.keys.at(0).value == "yes");
}

TEST_CASE("a call that gives up on a lock never keeps it") {
    two_callers c;
    // Some of these timeouts end just as the store grants the lock.
    int given_up = 0;
    for (std::chrono::microseconds timeout(200); timeout < std::chrono::milliseconds(60);
         timeout += timeout / 8) {
        c.x->lock("job", {}, timeout, c.note());
        const call_texts came = c.run();
        if (came == call_texts{"acquired"}) {
            c.x->unlock(c.last.number, seconds(5), [](const auto&) {});
        } else {
            CHECK(came == call_texts{"timed out (not applied)"});
            ++given_up;
        }
        c.y->lock("job", {}, seconds(1), c.note());
        REQUIRE(c.run() == call_texts{"acquired"});
        c.y->unlock(c.last.number, seconds(5), c.note());
        CHECK(c.run() == call_texts{"released"});
    }
    CHECK(given_up > 0);
}

TEST_CASE("the loss of a lock that a call has taken is an event") {
    two_callers c;
    c.x->lock("job", {}, seconds(5), c.note());
    CHECK(c.run() == call_texts{"acquired"});
    c.world.partition({{0, 2}, {1}});
    CHECK(c.run(seconds(60)) == call_texts{"event lost"});
}

TEST_CASE("a transaction that times out before it is sent is never applied") {
    two_callers c;
    c.world.partition({{0, 2}, {1}});
    c.x->commit({.then = {coordination::put("late", "yes")}}, seconds(1), c.note());
    CHECK(c.run() == call_texts{"timed out (not applied)"});
    c.world.heal();
    CHECK(c.run(seconds(60)).empty());
    c.y->read({.key = "late"}, seconds(5), c.note());
    CHECK(c.run() == call_texts{"listed"});
    CHECK(c.last.keys.empty());
}
