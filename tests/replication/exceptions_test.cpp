// SPDX-License-Identifier: BSL-1.0
//
// What an exception of users' code leaves behind. Each case lets the n-th call throw, for each n.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "replication/leader_follower_cluster.hpp"
#include "support/catch.hpp"
#include "support/fragile.hpp"

using namespace coterie;

namespace {

using test::blown_fuse;
using test::fragile;
using fragile_register = replication::last_writer_wins<fragile>;

replication::store_identity<fragile> identity_of_a() { return {.name = "a", .boot = 1}; }

/// Returns whether `work` threw when the n-th call of a `fragile` did.
bool throws_at(int n, auto work) {
    fragile::calls.arm(n);
    try {
        work();
    } catch (const blown_fuse&) {
        return true;
    }
    REQUIRE(fragile::calls.disarm() > 0);
    return false;
}

/// Checks that `begin(map, out)` begins a request or leaves no trace, wherever it throws.
template <class Value>
void check_all_or_nothing(auto begin) {
    using map_type = replication::replicated_map<fragile, Value>;
    const auto ring =
        placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}, {.copies = 3});
    for (int n = 1;; ++n) {
        CAPTURE(n);
        map_type map(identity_of_a(), ring.value(), {.requests = {.max_requests = 2}});
        typename map_type::output out;
        const auto earlier = map.read(fragile(1), {}, steady_time(), out).value();
        const std::size_t sent = out.messages.size();
        if (!throws_at(n, [&] { begin(map, out); })) {
            CHECK(n > 1);
            return;
        }
        CHECK(map.is_intact());
        CHECK(out.messages.size() == sent);
        CHECK(map.status().requests.under_way == 1);
        CHECK(map.status().requests.reads == 1);
        CHECK(map.status().requests.writes == 0);

        // The next request gets the same slot, and must find no value in it.
        const auto later = map.read(fragile(2), {}, steady_time(), out);
        REQUIRE(later.has_value());
        map.tick(steady_time(std::chrono::seconds(10)), out);
        std::vector<std::uint64_t> ended;
        for (const auto& e : out.events) {
            const auto* const answer = std::get_if<replication::answered<Value>>(&e.event);
            if (answer == nullptr) continue;
            ended.push_back(answer->request);
            CHECK((answer->value == Value()));
        }
        CHECK(ended == std::vector{earlier, *later});
    }
}

/// The only node of a cluster, which the test drives without a host.
struct lone_map {
    using map_type = replication::replicated_map<fragile, fragile_register>;
    using operation = replication::store_operation<fragile, fragile_register>;

    /// Calls the map. Only here does the fuse count.
    void call(auto work) {
        fragile::calls.arm(calls_left);
        work();
        calls_left = fragile::calls.disarm();
    }
    void settle() {
        while (!out.messages.empty() || !out.events.empty()) {
            const map_type::output asked = std::exchange(out, {});
            for (const auto& m : asked.messages)
                call([&] { map.receive("a", m.message, now, out).value(); });
            for (const auto& e : asked.events) handle(e.event);
        }
    }
    void handle(const map_type::event& e) {
        if (const auto* const asked = std::get_if<operation>(&e)) {
            operation::result result;
            carry_out(store, *asked, map.secret(), result);
            call([&] { map.done(result, now, out); });
        } else if (std::holds_alternative<replication::sync_request>(e)) {
            call([&] { map.synced({}, now, out); });
        } else if (const auto* const answer = std::get_if<0>(&e)) {
            successes += answer->result == replication::outcome::ok ? 1 : 0;
        }
    }

    map_type map{identity_of_a(),
                 placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value()};
    replication::memory_store<fragile, fragile_register> store;
    map_type::output out;
    steady_time now;
    int calls_left = 0;
    int successes = 0;
};

using text_register = replication::last_writer_wins<std::string>;
using text_registers = replication::replicated_map<std::string, text_register>;

/// The only node of a cluster, on a simulated host. It counts the exceptions that its driver lets out.
struct driven_map {
    explicit driven_map(callback<void(callback<void()>)> wait_for_sync = {}) {
        net.add("a", [&](host& node) {
            const auto ring = placement::hash_ring::make({{.name = "a"}}, {.copies = 1}).value();
            map = node.add("map", text_registers(node, ring)).value();
            replication::store_driver driver(
                *map, test::fragile_store<std::string, text_register>(store_calls), {},
                std::move(wait_for_sync));
            map->on_event([this, driver = std::move(driver)](const auto& e) mutable {
                try {
                    driver(e);
                } catch (const blown_fuse&) {
                    ++exceptions;
                }
            });
        });
        world.run_for(std::chrono::seconds(5));
    }
    /// Returns the outcome of a durable write, if it ends before its timeout.
    std::optional<replication::outcome> write(const std::string& text) {
        ended.reset();
        map->write("key", text, {.w = 1, .dw = 1}, [this](const auto& written) {
            ended = written.has_value() ? replication::outcome::ok : written.error().result;
        });
        world.run_for(std::chrono::milliseconds(10));
        return ended;
    }

    test::fuse store_calls;
    int exceptions = 0;
    std::optional<replication::outcome> ended;
    hosted<text_registers>* map = nullptr;
    sim::world world{1};
    sim::host_network net{world};
};

}  // namespace

TEST_CASE("a read that throws leaves the map as it was") {
    check_all_or_nothing<fragile_register>([](auto& map, auto& out) {
        const auto begun = map.read(fragile(7), {}, steady_time(), out);
        REQUIRE(begun.has_value());
    });
    fragile_register seen;
    REQUIRE(seen.apply(fragile(8), {}).has_value());
    // With r = 4 the read is refused, and the cleaning of its slot throws too.
    const unsigned replicas = GENERATE(2U, 4U);
    check_all_or_nothing<fragile_register>([&](auto& map, auto& out) {
        const auto begun = map.read_since(fragile(7), seen, {.r = replicas}, steady_time(), out);
        REQUIRE(begun.has_value() == (replicas == 2));
    });
}

TEST_CASE("a write that throws leaves the map as it was") {
    const bool is_atomic = GENERATE(false, true);
    check_all_or_nothing<fragile_register>([&](auto& map, auto& out) {
        const auto begun =
            map.write(fragile(7), fragile(8), {.is_atomic = is_atomic}, steady_time(), out);
        REQUIRE(begun.has_value());
    });
    check_all_or_nothing<replication::siblings<fragile>>([](auto& map, auto& out) {
        const auto begun = map.write(fragile(7), {.value = fragile(8)}, {}, steady_time(), out);
        REQUIRE(begun.has_value());
    });
}

TEST_CASE("a map is not intact after an exception while it took a message or a result") {
    for (int n = 1;; ++n) {
        CAPTURE(n);
        lone_map node;
        node.map.start(node.now, node.out);
        node.settle();
        node.calls_left = n;
        try {
            REQUIRE(
                node.map.write(fragile(7), fragile(8), {.dw = 1}, node.now, node.out).has_value());
            node.settle();
            REQUIRE(node.map.read(fragile(7), {}, node.now, node.out).has_value());
            node.settle();
        } catch (const blown_fuse&) {
            CHECK_FALSE(node.map.is_intact());
            continue;
        }
        CHECK(n > 1);
        CHECK(node.calls_left > 0);
        CHECK(node.map.is_intact());
        CHECK(node.successes == 2);
        return;
    }
}

TEST_CASE("an exception of the store fails the request, and the node goes on") {
    // A durable write calls get, put, commit and sync.
    const int n = GENERATE(1, 2, 3, 4);
    CAPTURE(n);
    driven_map node;
    node.store_calls.arm(n);
    CHECK(node.write("lost") == replication::outcome::partial);
    CHECK(node.exceptions == 1);
    CHECK(node.map->protocol().is_intact());
    CHECK(node.write("kept") == replication::outcome::ok);
    CHECK(node.exceptions == 1);
}

TEST_CASE("a sync ends once, wherever wait_for_sync throws") {
    enum class when : std::uint8_t {
        never,
        before_the_sync,
        after_the_sync
    };
    when throws = when::never;
    callback<void()> late;
    driven_map node([&](callback<void()> then) {
        if (throws == when::before_the_sync) {
            late = std::move(then);
        } else {
            then();
        }
        if (std::exchange(throws, when::never) != when::never) throw blown_fuse();
    });
    throws = when::before_the_sync;
    CHECK(node.write("first") == replication::outcome::partial);
    late();
    throws = when::after_the_sync;
    CHECK(node.write("second") == replication::outcome::ok);
    CHECK(node.write("third") == replication::outcome::ok);
    CHECK(node.exceptions == 2);
}

TEST_CASE("a leader_follower is not intact after apply has thrown") {
    const int n = GENERATE(1, 2, 3, 4);
    test::leader_follower_cluster cluster({"a", "b"});
    cluster.set_applying("b", false);
    REQUIRE(cluster.lead("a", 1).has_value());
    for (const char* command : {"x", "y", "z"}) REQUIRE(cluster.append("a", command).has_value());
    cluster.run(std::chrono::milliseconds(200));
    replication::leader_follower follower = cluster["b"];
    const bool has_thrown = throws_at(n, [&] {
        follower.apply([](std::uint64_t, std::span<const std::byte>) { fragile::calls.use(); });
    });
    CHECK(has_thrown == (n <= 3));
    CHECK(follower.is_intact() == !has_thrown);
}

TEST_CASE("a leader_follower is not intact after the loading of a snapshot has thrown") {
    const int n = GENERATE(1, 2);
    const replication::leader_follower_identity identity{.name = "a", .members = {"a"}};
    replication::leader_follower before(identity,
                                        {.mode = replication::shipping_mode::asynchronous});
    replication::leader_follower::output out;
    before.start(steady_time(), out);
    REQUIRE(before.lead(1, steady_time(), out).has_value());
    REQUIRE(before.append(encode(1), steady_time(), out).has_value());
    before.persisted(out.records.back().token, steady_time(), out);
    before.apply([](std::uint64_t, std::span<const std::byte>) {});
    before.save_snapshot(encode(1), out);
    REQUIRE(out.snapshot.has_value());

    replication::leader_follower restarted(identity);
    restarted.restore(out.snapshot->covers, out.snapshot->snapshot);
    out.clear();
    restarted.start(steady_time(), out);
    const bool has_thrown = throws_at(n, [&] {
        restarted.install_snapshot(out, [](std::span<const std::byte>) {
            fragile::calls.use();
            return true;
        });
    });
    CHECK(has_thrown == (n == 1));
    CHECK(restarted.is_intact() == !has_thrown);
}
