// SPDX-License-Identifier: BSL-1.0
// The logs of each release open with all values, take more, and open again. writers/library.cpp says what they hold.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/leader_follower_options.hpp>
#include <coterie/replication/logged_store.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("the record logs of each release have all records, and take more") {
    const std::string name = GENERATE("log", "log_with_snapshot", "log_killed");
    const std::uint64_t covered = name == "log_with_snapshot" ? 6 : 0;
    for (const auto& release : releases()) {
        const folder_copy copy(release / name);
        for (const std::uint64_t last : {9U, 10U}) {
            CAPTURE(release, name, last);
            adapt::posix_files files;
            auto log = record_log<adapt::posix_files>::open(files, copy.path()).value();
            CHECK(log.covered() == covered);
            CHECK(log.synced() == last);
            CHECK(log.read_snapshot().value() == bytes_of(covered == 0 ? "" : "the state"));
            std::uint64_t next = covered + 1;
            const auto check = [&](std::uint64_t number, std::span<const std::byte> record) {
                CHECK(number == next++);
                CHECK(hex_of(record) == hex_of(log_record(number)));
            };
            REQUIRE(log.replay(check).has_value());
            CHECK(next == last + 1);
            CHECK(log.append(log_record(next)).value() == next);
            REQUIRE(log.sync().has_value());
        }
    }
}

TEST_CASE("the high-water mark of each release reveals a lost segment") {
    for (const auto& folder : since_0_2("library/log")) {
        CAPTURE(folder);
        const folder_copy copy(folder);
        REQUIRE(std::filesystem::remove(copy.path() / "00000000000000000009.log"));
        adapt::posix_files files;
        const auto refused = record_log<adapt::posix_files>::open(files, copy.path());
        REQUIRE(!refused.has_value());
        CHECK(refused.error().code == record_log_errc::missing);
        // No other file tells of the loss.
        REQUIRE(std::filesystem::remove(copy.path() / "durable"));
        CHECK(record_log<adapt::posix_files>::open(files, copy.path()).value().synced() == 8);
    }
}

TEST_CASE("the logs of the clusters are of version 2 since 0.2.0") {
    for (const auto& cluster : since_0_2("library/cluster")) {
        CAPTURE(cluster);
        for (const char* const name : {"a/ledger", "b/ledger", "a/coordination-keys", "a/shipped"})
            CHECK(snapshot_in(cluster / name).at(0) == std::byte{2});
        const folder_copy copy(cluster / "b/shipped");
        adapt::posix_files files;
        auto log = record_log<adapt::posix_files>::open(files, copy.path()).value();
        std::set<std::byte> versions;
        const auto note = [&](std::uint64_t, auto record) { versions.insert(record[0]); };
        REQUIRE(log.replay(note).has_value());
        CHECK(versions.contains(std::byte{2}));
    }
}

TEST_CASE("the logged store of each release has all rows, and takes more") {
    for (const auto& release : releases()) {
        const folder_copy copy(release / "logged_store");
        adapt::posix_files files;
        check_store([&] {
            using store = replication::logged_store<std::string, text_value, adapt::posix_files>;
            return store::open(files, copy.path()).value();
        });
    }
}

TEST_CASE("the Raft cluster of each release has its state, members and sessions, and goes on") {
    using replica = consensus::replicated<ledger>;
    for (const auto& release : releases()) {
        const consensus::configuration members{
            .voters = {"a", "b"}, .learners = {"c"}, .disks = ledger_disks(release / "cluster")};
        const folder_copy copy(release / "cluster");
        std::vector<std::string> lines{"first", std::string(1000, 'x'), "last"};
        for (const std::uint64_t boot : {20U, 30U}) {
            CAPTURE(release, boot);
            folder_host a(copy.path(), "a", boot), b(copy.path(), "b", boot + 1);
            auto* const on_a = a.add("ledger", replica({.name = "a", .boot = a.boot()})).value();
            auto* const on_b = b.add("ledger", replica({.name = "b", .boot = b.boot()})).value();
            const auto check_both = [&] {
                folder_host::run({&a, &b});
                for (const auto* const node : {on_a, on_b}) {
                    CHECK(node->protocol().machine().lines == lines);
                    CHECK(node->protocol().log().members() == members);
                    CHECK(node->protocol().status().sessions == 1);
                }
            };
            if (boot == 20) {
                for (const auto* const node : {on_a, on_b})
                    CHECK(node->protocol().log().term() == 1);
                CHECK(on_a->protocol().log().vote() == "a");
            }
            check_both();

            // The old client repeats a command of the snapshot and one of the records, and then sends a new one.
            auto* const leader = on_a->protocol().log().leader() == "a" ? on_a : on_b;
            lines.push_back("today " + std::to_string(boot));
            for (const std::uint64_t sequence : {std::uint64_t{2}, std::uint64_t{3}, boot}) {
                const auto proposed = leader->call([&](replica& r, auto now, auto& out) {
                    return r.with_log(now, out, [&](replica::raft_type& log) {
                        return log.propose({.client = ledger_client,
                                            .sequence = sequence,
                                            .command = lines.back()},
                                           now, out);
                    });
                });
                REQUIRE(proposed.has_value());
            }
            check_both();
        }
    }
}

TEST_CASE("the coordination store of each release has its keys, leases and history, and goes on") {
    using namespace coordination;
    for (const auto& release : releases()) {
        const folder_copy copy(release / "cluster");
        const key_value holder{"jobs/~1.1", "holder", 3, 3, wide};
        std::vector<key_value> all{holder, {"limit", "2", 2, 4}};
        std::vector<key_value> history{
            {"limit", "1", 2, 2}, {"gone", "soon", 2, 2}, holder, all[1], {"gone", "", 0, 4}};
        for (const std::uint64_t revision : {4U, 5U}) {
            CAPTURE(release, revision);
            folder_host a(copy.path(), "a", 20 + revision);
            const auto added =
                add_replicated_server(a, "coordination", {.name = "a", .boot = a.boot()}).value();
            added.keys->on_event({});  // Otherwise the server would end the lease during the run.
            folder_host::run({&a});
            const keyspace& keys = added.keys->protocol().machine();
            CHECK(keys.revision() == revision);
            CHECK(keys.read({.what = request::list, .keys = all_below("")}).keys == all);
            CHECK(keys.read({.what = request::poll, .revision = 1, .keys = all_below("")}).keys ==
                  history);
            REQUIRE(keys.leases().size() == 1);
            const keyspace::lease& held = keys.leases().at(wide);
            CHECK((held.ttl == std::chrono::seconds(10)));
            CHECK(held.renewals == 2);
            CHECK((held.keys.size() == 1 && held.keys.contains(holder.key)));

            const request add{.what = request::commit, .changes = {.then = {put("new", "3")}}};
            REQUIRE(added.keys->call(
                [&](auto& k, auto now, auto& out) { return k.submit(add, now, out).has_value(); }));
            folder_host::run({&a});
            all.push_back({"new", "3", 5, 5});
            history.push_back(all.back());
        }
    }
}

TEST_CASE("the leader and follower of each release have their logs, and go on") {
    using replication::leader_follower;
    for (const auto& release : releases()) {
        const folder_copy copy(release / "cluster");
        std::string after_first = "last";
        for (const std::uint64_t epoch : {6U, 7U}) {
            CAPTURE(release, epoch);
            folder_host a(copy.path(), "a", 20 + epoch), b(copy.path(), "b", 30 + epoch);
            auto* const leader =
                a.add("shipped", leader_follower({.name = "a", .members = {"a", "b"}})).value();
            auto* const follower = b.add("shipped", leader_follower({.name = "b"})).value();
            CHECK(leader->protocol().epoch() == epoch - 1);
            CHECK(follower->protocol().epoch() == epoch - 1);
            leader->call([&](leader_follower& p, auto now, auto& out) {
                CHECK(p.install_snapshot(out, [](std::span<const std::byte> state) {
                    return hex_of(state) == hex_of(bytes_of("after first"));
                }));
                REQUIRE(p.lead(epoch, now, out).has_value());
                REQUIRE(p.append(bytes_of("today"), now, out).has_value());
            });
            folder_host::run({&a, &b});
            after_first += "today";
            for (auto* const node : {leader, follower}) {
                std::string applied;
                node->call([&](leader_follower& p, auto, auto&) {
                    p.apply([&](std::uint64_t, auto command) { applied += hex_of(command); });
                });
                CHECK(applied == hex_of(bytes_of((node == leader ? "" : "first") + after_first)));
            }
        }
    }
}

TEST_CASE("a host accepts the packet of each release's host, and sends the same") {
    using replication::leader_follower;
    for (const auto& release : releases()) {
        auto packet = named_bytes(release / "packets.txt").at("shipped");
        const folder_copy copy(release / "cluster");
        folder_host a(copy.path() / "new", "a", 1), b(copy.path() / "new", "b", 2);
        auto* const follower = b.add("shipped", leader_follower({.name = "b"})).value();
        b.receive("a", channel::stream, packet);
        CHECK(follower->protocol().epoch() == 5);
        CHECK(follower->protocol().leader() == "a");
        // Since 0.4.0, a leader with an empty log asks all members before it sends its first entry. Only the
        // asynchronous mode still begins as the earlier releases did.
        replication::leader_follower_options options;
        if (std::ranges::count(since_0_4("library"), release) == 0)
            options.mode = replication::shipping_mode::asynchronous;
        a.add("shipped", leader_follower({.name = "a", .members = {"a", "b"}}, options))
            .value()
            ->call([](auto& p, auto now, auto& out) { REQUIRE(p.lead(5, now, out).has_value()); });
        folder_host::run({&a});
        // The byte after the protocol's name is the newest version that the sender reads.
        // NOLINTNEXTLINE(misc-include-cleaner): the header of the message specialises it
        packet.at(sizeof "shipped") = std::byte{versioned_codec<leader_follower::message>::newest};
        CHECK(hex_of(a.first_packet) == hex_of(packet));
    }
}
