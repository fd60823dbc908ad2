// SPDX-License-Identifier: BSL-1.0

// Removals, forwarded changes, and the bytes of version 3.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/detail/raft_notice.hpp>
#include <coterie/consensus/entry_run.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/verify.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/latency.hpp>

#include "consensus/operated_cluster.hpp"
#include "core/bytes.hpp"
#include "support/catch.hpp"

namespace coterie::test::notices {

namespace {

using consensus::change_kind;
using consensus::raft_errc;
using std::chrono::milliseconds;
using std::chrono::seconds;

template <class Value, class Cause = raft_errc, class Make>
std::string error_of(operated_cluster& c, Make make) {
    const auto result = c.result_of<call_result<Value, Cause>>(make);
    return result.has_value() ? "" : to_string(result.error());
}

std::string change_on(operated_cluster& c, const std::string& at, change_kind what,
                      const std::string& name) {
    return error_of<consensus::configuration>(
        c, [&](auto done) { c.on(at).change_member(what, name, seconds(30), done); });
}

void check_knows_removal(operated_cluster& c, const std::string& name) {
    c.wait_for(name, consensus::replicated_event_kind::removed, "");
    const std::uint64_t elections = c.log_on(name).status().elections;
    c.world.run_for(seconds(5));
    const auto status = c.result_of<call_result<consensus::replicated_status, raft_errc>>(
        [&](auto done) { c.on(name).status(seconds(1), done); });
    CHECK(status.value().raft.elections == elections);
    CHECK(status->raft.is_removed);
    CHECK(status->under_way == 0);

    const std::string removed = "this node was removed from its cluster (not applied)";
    const auto query = [](const number_set&) { return true; };
    CHECK(error_of<bool>(c, [&](auto done) { c.on(name).submit(0, seconds(1), done); }) == removed);
    CHECK(error_of<bool>(c, [&](auto done) { c.on(name).read(query, seconds(1), done); }) ==
          removed);
    CHECK(error_of<std::string>(c, [&](auto done) { c.on(name).leader(seconds(1), done); }) ==
          removed);
    const auto back_up = [&](auto done) { c.on(name).backup(seconds(1), done); };
    CHECK((error_of<consensus::backup_part, consensus::backup_errc>(c, back_up)) == removed);
    const auto verify = [&](auto done) { c.on(name).verify_replicas(seconds(1), done); };
    CHECK((error_of<consensus::verification, consensus::verify_errc>(c, verify)) == removed);
    CHECK(change_on(c, name, change_kind::add_voter, name) == removed);
    CHECK(c.why_not_ready(name, seconds(1)) == "log: this node was removed from its cluster");
}

}  // namespace

TEST_CASE("a removed member learns it, and can be added again") {
    operated_cluster c;
    std::string name = c.follower();
    SECTION("a follower") { c.change(change_kind::remove, name); }
    SECTION("a follower that removes itself") {
        CHECK(change_on(c, name, change_kind::remove, name).empty());
    }
    SECTION("the leader, by a follower") {
        name = c.leader();
        CHECK(change_on(c, c.follower(), change_kind::remove, name).empty());
    }
    SECTION("a learner that is down") {
        c.change(change_kind::add_learner, name);
        c.wait_for_writes();
        c.crash(name);
        c.change(change_kind::remove, name);
        c.start(name);
    }
    SECTION("a leader that is cut off, with a command in flight") {
        const std::string other = name;
        name = c.leader();
        for (const std::string& peer : c.running())
            if (peer != name) c.world.cut(c.id_of(name), c.id_of(peer));
        CHECK(error_of<bool>(c, [&](auto done) {
                  c.on(name).submit(0, seconds(30), done);
                  CHECK(change_on(c, other, change_kind::remove, name).empty());
                  c.world.heal();
              }) == "this node was removed from its cluster (outcome unknown)");
    }
    check_knows_removal(c, name);
    c.restart(name);
    check_knows_removal(c, name);

    c.change(change_kind::add_voter, name);
    CHECK(c.why_not_ready(name, seconds(5)).empty());
    const auto leader = c.result_of<call_result<std::string, raft_errc>>(
        [&](auto done) { c.on(name).leader(seconds(1), done); });
    CHECK(leader.value() == c.leader());
    c.check_survives({"a", "b", "c"});
}

TEST_CASE("a member that has missed its removal can leave") {
    operated_cluster c;
    c.stop_writing();
    const std::string name = c.follower();
    c.crash(name);
    c.change(change_kind::remove, name);
    c.world.run_for(seconds(1));
    c.start(name);
    CHECK(c.result_of<bool>([&](auto done) { c.host_of(name).leave(seconds(5), done); }));
}

TEST_CASE("the repair of an empty disk is no removal") {
    operated_cluster c;
    const std::string name = c.follower();
    c.wipe(name);
    c.start(name);
    c.wait_for(c.leader(), consensus::replicated_event_kind::disk_lost, name);
    c.change(change_kind::remove, name);
    c.world.run_for(seconds(5));
    CHECK(!c.log_on(name).is_removed());
}

TEST_CASE("a change waits for the first leader") {
    operated_cluster c({.name = {}, .first_voters = {"a"}});
    c.wipe("a");
    c.start("a");
    CHECK(change_on(c, "a", change_kind::add_learner, "b").empty());
}

TEST_CASE("a follower passes on the leader's refusal") {
    operated_cluster c;
    c.crash(c.follower());
    c.world.run_for(seconds(2));
    CHECK(change_on(c, c.follower(), change_kind::remove, c.leader()) ==
          "too few of the remaining voters respond (not applied)");
    CHECK(change_on(c, c.follower(), change_kind::add_voter, "") ==
          "this change of membership is invalid (not applied)");
}

TEST_CASE("concurrent changes are appended once, though messages are lost, repeated and late") {
    for (std::uint64_t offset = 0; offset < 10; ++offset) {
        CAPTURE(offset);
        operated_cluster c({.name = {}, .first_voters = {"a", "b", "c"}}, {}, offset);
        c.stop_writing();
        const std::uint64_t first = c.log_on("a").log().next();
        c.world.links().set_profile(
            {.delay = sim::latency::uniform(milliseconds(1), milliseconds(60)),
             .loss = 0.1,
             .duplication = 0.5});

        std::size_t ended = 0;
        std::size_t succeeded = 0;
        std::size_t unknown = 0;
        const auto count = [&](const auto& members) {
            ++ended;
            if (members.has_value())
                ++succeeded;
            else if (members.error().is_indeterminate)
                ++unknown;
        };
        for (const std::string& name : c.running())
            for (const char* suffix : {"1", "2", "3"})
                c.on(name).change_member(change_kind::add_learner, name + suffix, seconds(50),
                                         count);
        c.wait_until([&] { return ended == 9; });
        c.world.run_for(seconds(5));

        std::size_t entries = 0;
        for (const consensus::entry_mark& mark : c.log_on("a").log().marks())
            if (mark.index >= first && mark.kind == consensus::entry_kind::members) ++entries;
        CHECK(entries == c.log_on("a").members().learners.size());
        CHECK(entries >= succeeded);
        CHECK(entries <= succeeded + unknown);
        CHECK(succeeded == 9);
    }
}

// The bytes follow from docs/formats.md.
TEST_CASE("version 3 has the documented bytes, and only what needs it has that version") {
    const consensus::configuration members{.voters = {"a"}, .version = 5};
    const std::string members_hex = "0101610000000002050000000000";
    CHECK(to_hex(encode(members)) == members_hex);
    CHECK(decode<consensus::configuration>(from_hex(members_hex)) == members);
    CHECK(!decode<consensus::configuration>(from_hex("0101610000000002000000000000")).has_value());

    const consensus::detail::raft_notice notice{
        .kind = consensus::detail::notice_kind::change_request,
        .number = 1,
        .start = 2,
        .applied = 3,
        .applied_term = 4,
        .members = members,
        .machine_version = 9,
        .priority = 10,
        .ticket = 5,
        .changes = {{change_kind::remove, "b"}},
        .raised_version = 11,
        .outcome = {.ticket = 6, .request = 7, .index = 8, .refusal = raft_errc::busy}};
    const std::vector<std::byte> bytes =
        from_hex("040102030405060708090000000a0000000b00000001" + members_hex + "01020162");
    CHECK(encode(notice) == bytes);
    CHECK(encode(decode<consensus::detail::raft_notice>(bytes).value()) == bytes);

    using record = consensus::raft_record<int>;
    record stored;
    stored.cluster_id = 1;
    stored.entries.push_members(1, {.voters = {"a"}});
    CHECK(versioned_codec<record>::version_of(stored) == 2);
    stored.entries.push_members(1, members);
    CHECK(versioned_codec<record>::version_of(stored) == 3);
}

}  // namespace coterie::test::notices
