// SPDX-License-Identifier: BSL-1.0

// The steps of docs/raft-operations.md under load, with two programs of which the old one cannot decode the new command.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/sim/host.hpp>

#include "consensus/versioned_counters.hpp"
#include "support/catch.hpp"
#include "support/operated_hosts.hpp"
#include "support/seed.hpp"

namespace coterie::test::rolling_upgrade {

namespace {

using consensus::raft_errc;
using std::chrono::seconds;
using old_service = consensus::replicated<old_counter>;
using new_service = consensus::replicated<new_counter>;

constexpr const char* too_old =
    "this program is too old for its cluster: expected machine_version 1 or later, found 0";

class cluster final : public operated_hosts<new_service> {
public:
    explicit cluster(bool takes_snapshots) : operated_hosts(seed()) {
        if (takes_snapshots) options_ = {.raft = {.kept_entries = 0}, .snapshot_after_bytes = 500};
        for (const char* name : {"a", "b", "c"}) start(name);
        wait_for_writes();
    }

    /// Stops a node, and starts it with another program.
    void install(const std::string& name, bool is_new) {
        if (is_running(name))
            REQUIRE(result_of<bool>([&](auto done) { host_of(name).stop(seconds(5), done); }));
        is_new_[name] = is_new;
        restart(name);
    }
    void roll(bool is_new, const node_names& names = {"a", "b", "c"}) {
        for (const std::string& name : names) {
            install(name, is_new);
            REQUIRE(refusal.empty());
            REQUIRE(why_not_ready(name).empty());
            wait_for_writes();
        }
    }
    template <class Value, class Make>
    std::string error_of(Make make) {
        const auto result = result_of<call_result<Value, raft_errc>>(make);
        return result.has_value() ? "" : to_string(result.error());
    }
    std::string raise(const std::string& name, std::uint32_t version = 1) {
        return error_of<void>(
            [&](auto done) { on(name).raise_version(version, seconds(5), done); });
    }
    std::string set_label(const std::string& name) {
        return error_of<std::uint64_t>(
            [&](auto done) { on(name).submit("new", seconds(5), done); });
    }
    hosted<old_service>* old_on(const std::string& name) {
        return host_of(name).find<old_service>("log");
    }

    std::string refusal;  // of the last start
    std::size_t failed = 0;

private:
    void run_node(host& node) override {
        consensus::raft_identity identity{.name = node.name()};
        if (node.name() != "d") identity.first_voters = {"a", "b", "c"};
        const auto note = [&](const auto& added) {
            refusal = added.has_value() ? "" : to_string(added.error());
        };
        if (is_new_[node.name()])
            note(node.add("log", new_service(identity, options_)));
        else
            note(node.add("log", old_service(identity, options_)));
    }
    void write(const std::string& name, std::uint64_t /*number*/) override {
        const auto take = [this](const auto& count) {
            if (count.has_value())
                CHECK(acknowledged.insert(*count).second);
            else if (count.error().is_indeterminate || count.error().code != call_errc::stopped)
                ++failed;
        };
        if (is_new_[name])
            on(name).submit(1U, seconds(5), take);
        else if (old_on(name) != nullptr)
            old_on(name)->submit(1U, seconds(5), take);
    }

    consensus::replicated_options options_;
    std::map<std::string, bool> is_new_;
};

}  // namespace

TEST_CASE("an upgrade and its rollback fail no command") {
    for (const bool takes_snapshots : {false, true}) {
        CAPTURE(takes_snapshots);
        cluster c(takes_snapshots);
        c.roll(true, {"a"});
        CHECK(c.raise("a").starts_with("a member does not support this version: "));
        c.roll(true, {"b", "c"});
        for (const char* name : {"a", "b", "c"})
            CHECK(c.set_label(name) == "the command needs a higher cluster version (not applied)");
        c.roll(false);
        c.roll(true);

        CHECK(c.raise("b", 2).ends_with("has version 1 (not applied)"));
        CHECK(c.raise("b").empty());
        for (const char* name : {"a", "b", "c"}) CHECK(c.set_label(name).empty());
        CHECK(c.raise("c", 0).empty());
        c.roll(true);
        c.stop_writing();
        CHECK(c.failed == 0);
        for (const char* name : {"a", "b", "c"}) {
            CHECK(c.on(name).protocol().machine().count == c.acknowledged.size());
            CHECK(c.on(name).protocol().machine().label == "new");
            CHECK(c.on(name).protocol().status().raft.cluster_version == 1);
        }
    }
}

TEST_CASE("a raise trusts no report from before the call") {
    cluster c(false);
    c.roll(true);
    const auto versions = [&] {
        std::string text;
        const auto all =
            c.result_of<call_result<std::vector<consensus::member_version>, raft_errc>>(
                [&](auto done) { c.on("a").member_versions(seconds(5), done); });
        for (const consensus::member_version& m : all.value())
            text += m.node + (m.has_responded ? std::to_string(m.machine_version) : "?");
        return text;
    };
    CHECK(versions() == "a1b1c1");
    c.crash("c");
    CHECK(c.raise("a") == "timed out: c does not respond (not applied)");
    CHECK(versions() == "a1b1c?");
    c.roll(false, {"c"});
    CHECK(c.raise("a") == "a member does not support this version: c has version 0 (not applied)");
    CHECK(versions() == "a1b1c0");
}

TEST_CASE("a node that is too old says so, and goes on after its upgrade") {
    for (const bool takes_snapshots : {false, true}) {
        for (const bool has_label : {false, true}) {
            CAPTURE(takes_snapshots, has_label);
            cluster c(takes_snapshots);
            c.roll(true);
            REQUIRE(c.raise("a").empty());
            if (has_label) REQUIRE(c.set_label("a").empty());
            c.wait_for_writes();

            c.start("d");
            CHECK(!c.error_of<consensus::configuration>([&](auto done) {
                        c.on("a").change_member(consensus::change_kind::add_voter, "d", seconds(3),
                                                done);
                    }).empty());
            CHECK_THAT(c.why_not_ready("d"), Catch::Matchers::EndsWith(too_old));
            CHECK(c.old_on("d")->protocol().stopped_by() == raft_errc::old_program);
            CHECK(!c.on("a").protocol().log().members().counts("d"));
            c.roll(true, {"d"});

            // Node d may have the raise and the label in one record.
            for (const char* name : {"c", "d"}) {
                c.install(name, false);
                CHECK_THAT(c.refusal, Catch::Matchers::ContainsSubstring(too_old));
                c.roll(true, {name});
            }
        }
    }
}

TEST_CASE("a backup and forced members keep the version") {
    cluster c(false);
    c.roll(true);
    std::vector<std::byte> file;
    const auto back_up = [&] {
        const auto part = c.result_of<call_result<consensus::backup_part, consensus::backup_errc>>(
            [&](auto done) { c.on("a").backup(seconds(5), done); });
        REQUIRE(part.value().is_last);
        file = part->bytes;
    };
    const auto source = [&] {
        return [unread = std::span<const std::byte>(file)]() mutable {
            return std::exchange(unread, {});
        };
    };
    back_up();
    CHECK(consensus::check_backup<old_counter>(source()).has_value());
    // By docs/formats.md, the version follows the magic bytes.
    CHECK(file[8] == std::byte{1});
    REQUIRE(c.raise("a").empty());
    back_up();
    CHECK(file[8] == std::byte{2});
    CHECK(consensus::check_backup<new_counter>(source()).value().cluster_version == 1);
    const auto refused = consensus::check_backup<old_counter>(source());
    REQUIRE(!refused.has_value());
    CHECK_THAT(to_string(refused.error()),
               Catch::Matchers::EndsWith("expected machine_version 1 or later"));

    c.crash("b");
    c.crash("c");
    CHECK(c.error_of<void>([&](auto done) {
               c.on("a").raise_version(1, std::chrono::milliseconds(100), done);
           }).empty());
    c.on("a").call([](new_service& replica, steady_time now, auto& out) {
        replica.with_log(
            now, out, [&](auto& log) { REQUIRE(log.force_members({"a"}, now, out).has_value()); });
    });
    CHECK(c.set_label("a").empty());
}

}  // namespace coterie::test::rolling_upgrade
