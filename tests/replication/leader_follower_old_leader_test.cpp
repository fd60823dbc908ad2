// SPDX-License-Identifier: BSL-1.0

// A start script calls `lead` on an old primary, which lacks entries or has lost its disk.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

using namespace coterie;
using replication::leader_follower;
using replication::shipping_mode;
using std::chrono::milliseconds;
using std::chrono::seconds;

namespace {

constexpr trace::node_id a = 0;
constexpr trace::node_id b = 1;
constexpr trace::node_id c = 2;

class three_hosts {
public:
    explicit three_hosts(shipping_mode mode, std::uint64_t seed = 1) : world(seed) {
        for (const char* name : {"a", "b", "c"}) {
            net_.add(name, [this, mode](host& node) {
                const leader_follower protocol({.name = node.name(), .members = {"a", "b", "c"}},
                                               {.mode = mode});
                auto& log = *node.add("log", protocol).value();
                log.on_event([this, &log](const leader_follower::event& e) {
                    if (e.what == leader_follower::event::other_cluster) ++rejections;
                    log.call([](auto& l, steady_time, auto&) { l.apply([](auto, auto) {}); });
                });
            });
        }
    }

    host& node(trace::node_id id) { return *world.program<sim::host>(id); }
    hosted<leader_follower>& on(trace::node_id id) {
        return *node(id).find<leader_follower>("log");
    }
    void call(trace::node_id id, auto f) {
        on(id).call([&](auto& log, steady_time now, auto& out) { REQUIRE(f(log, now, out)); });
    }
    void lead(trace::node_id id) {
        ++epoch;
        call(id, [this](auto& log, auto now, auto& out) { return log.lead(epoch, now, out); });
    }
    void accept_loss(trace::node_id id) {
        call(id,
             [this](auto& log, auto now, auto& out) { return log.accept_loss(epoch, now, out); });
    }
    /// Returns as soon as the last entry is acknowledged.
    void write(trace::node_id id, int count) {
        int acknowledged = 0;
        for (int i = 0; i < count; ++i)
            on(id).append(encode(i), seconds(2),
                          [&](const auto& index) { acknowledged += index ? 1 : 0; });
        REQUIRE(world.run_until([&] { return acknowledged == count; }, seconds(3)));
    }
    void stop(trace::node_id id) {
        bool has_stopped = false;
        node(id).stop(seconds(5), [&](bool /*is_clean*/) { has_stopped = true; });
        REQUIRE(world.run_until([&] { return has_stopped; }, seconds(6)));
        world.crash(id);
    }
    void wipe(trace::node_id id) {
        world.crash(id);
        world.at(id).disk().wipe();
        world.restart(id);
    }
    /// Returns how many commands of an epoch a node has.
    int commands(trace::node_id id, std::uint64_t of_epoch) {
        const auto& log = on(id).protocol().log();
        int count = 0;
        for (std::uint64_t index = 1; index <= log.last(); ++index)
            count += !log.begins_epoch(index) && log.epoch_at(index) == of_epoch ? 1 : 0;
        return count;
    }
    bool is_ready(trace::node_id id) {
        std::optional<bool> has_succeeded;
        node(id).wait_until_ready(seconds(3),
                                  [&](const auto& r) { has_succeeded = r.has_value(); });
        REQUIRE(world.run_until([&] { return has_succeeded.has_value(); }, seconds(4)));
        return has_succeeded == true;
    }

    sim::world world;
    std::uint64_t epoch = 0;
    int rejections = 0;

private:
    sim::host_network net_{world};
};

const std::vector<peer_wait> rejects_a{{"log", "a", wait_cause::log_reverted}};

}  // namespace

TEST_CASE("restarted followers keep their entries when an old primary leads again") {
    const auto mode = GENERATE(shipping_mode::semi_synchronous, shipping_mode::synchronous);
    // With a long tail, the old primary begins its new epoch after all that the others have committed.
    const int unacknowledged = GENERATE(0, 50);
    CAPTURE(mode, unacknowledged);
    three_hosts s(mode);
    s.lead(a);
    s.write(a, 1);
    s.world.run_for(seconds(1));
    s.world.partition({{a}});
    for (int i = 0; i < unacknowledged; ++i)
        s.on(a).append(encode(i), seconds(1), [](const auto&) {});
    s.world.run_for(seconds(2));
    s.world.crash(a);
    s.world.heal();

    s.lead(b);
    if (mode == shipping_mode::synchronous)
        s.call(b, [](auto& log, auto now, auto& out) { return log.drop("a", now, out); });
    s.write(b, 20);
    for (const auto id : {b, c}) s.stop(id);
    for (const auto id : {a, b, c}) s.world.restart(id);
    s.lead(a);
    CHECK_FALSE(s.is_ready(a));
    CHECK(s.rejections > 0);
    for (const auto id : {b, c}) {
        CHECK(s.commands(id, 2) == 20);
        CHECK(s.node(id).waits() == rejects_a);
    }

    s.lead(b);
    s.world.run_for(seconds(3));
    for (const auto id : {a, b, c}) CHECK(s.commands(id, 2) == 20);
    CHECK(s.is_ready(c));
}

TEST_CASE("a leader that stops tells its followers of its last commit, which they store") {
    three_hosts s(shipping_mode::semi_synchronous);
    s.lead(b);
    s.write(b, 1);
    s.world.run_for(seconds(1));
    s.world.crash(a);
    s.write(b, 20);
    for (const auto id : {b, c}) s.stop(id);
    for (const auto id : {a, c}) s.world.restart(id);
    s.lead(a);
    s.world.run_for(seconds(3));
    CHECK(s.commands(c, 1) == 21);
    CHECK(s.node(c).waits() == rejects_a);
}

TEST_CASE("asynchronous followers keep their log for an empty leader, until accept_loss") {
    for (std::uint64_t seed = 1; seed <= 50; ++seed) {
        CAPTURE(seed);
        three_hosts s(shipping_mode::asynchronous, seed);
        rng random(seed);
        // The start script of the primary leads again.
        const auto crash_some = [&](auto between) {
            for (int i = 0; i < 8; ++i) {
                between();
                s.world.run_for(milliseconds(uniform_between(random, 0, i % 2 == 0 ? 5 : 300)));
                const auto id = uniform_between(random, a, c);
                s.world.restart(id);
                if (id == a) s.lead(a);
            }
        };
        s.lead(a);
        s.write(a, 20);
        s.world.run_for(seconds(1));
        s.wipe(a);
        s.lead(a);
        crash_some([&] { s.write(a, 1); });
        s.world.run_for(seconds(2));
        CHECK_FALSE(s.is_ready(a));
        CHECK(s.node(a).waits().size() == 2);
        for (const auto id : {b, c}) {
            CHECK(s.commands(id, 1) == 20);
            CHECK(s.node(id).waits() == rejects_a);
        }

        const bool keeps_old_log = seed % 2 == 0;
        const auto accept = [&] {
            for (const auto id : {b, c}) s.accept_loss(id);
        };
        if (keeps_old_log) {
            s.lead(b);
        } else {
            crash_some(accept);
            accept();
        }
        s.world.run_for(seconds(3));
        for (const auto id : {a, b, c}) {
            CHECK(s.commands(id, 1) == (keeps_old_log ? 20 : 0));
            CHECK(s.on(id).protocol().position() == s.on(b).protocol().position());
        }
        CHECK(s.node(c).waits().empty());
    }
}

TEST_CASE("an asynchronous leader with a part of the log, or a first one, waits for nobody") {
    three_hosts s(shipping_mode::asynchronous);
    s.world.crash(c);
    s.lead(a);
    s.write(a, 1);
    CHECK(s.is_ready(a));
    s.world.run_for(seconds(1));
    s.world.crash(b);
    s.write(a, 5);
    s.world.restart(b);
    s.lead(b);
    s.world.run_for(seconds(2));
    CHECK(s.commands(a, 1) == 1);
    CHECK(s.rejections == 0);
}

TEST_CASE("only asynchronous mode has accept_loss") {
    leader_follower log({.name = "a"});
    leader_follower::output out;
    CHECK(log.accept_loss(1, {}, out).error() == replication::leader_follower_errc::other_mode);
}

TEST_CASE("a record with a commit index has version 4, and the bytes of docs/formats.md") {
    using record = replication::shipping_record;
    record stored{.epoch = 3, .entries = {}};
    stored.entries.begin_epoch(3);
    CHECK(versioned_codec<record>::version_of(stored) == 1);
    const std::vector<std::byte> rest = encode(stored);

    stored.committed = 1;
    CHECK(versioned_codec<record>::version_of(stored) == 4);
    std::vector<std::byte> bytes;
    for (const int byte : {0x82, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x40, 0x01})
        bytes.push_back(static_cast<std::byte>(byte));
    bytes.insert(bytes.end(), rest.begin(), rest.end());
    CHECK(encode(stored) == bytes);
    CHECK(decode<record>(bytes) == stored);

    // The log has no such entry.
    for (const int index : {0, 2}) {
        bytes[9] = static_cast<std::byte>(index);
        CHECK_FALSE(decode<record>(bytes).has_value());
    }
}
