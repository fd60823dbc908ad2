// SPDX-License-Identifier: BSL-1.0
// The formats that date from 0.5.0 open as each release wrote them. writers/formats_0_5.cpp says what they hold.

#include <cstdint>
#include <string>
#include <vector>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/replication/leader_follower.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/protocol_samples_0_5.hpp"
#include "compat/sample_check.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("version 4 of a record of leader_follower has the bytes of each release") {
    check_samples(since_0_5("formats_0_5/commit_index.txt"), commit_index_samples());
}

TEST_CASE("the messages by which Raft names a wait have the bytes of each release") {
    check_samples(since_0_5("formats_0_5/raft_waits.txt"), raft_wait_samples());
}

TEST_CASE("the followers of each release reject an emptied leader, and keep what was committed") {
    using replication::leader_follower;
    for (const auto& folder : since_0_5("formats_0_5/committed")) {
        CAPTURE(folder);
        const folder_copy copy(folder);
        folder_host a(copy.path(), "a", 20);
        folder_host b(copy.path(), "b", 21);
        folder_host c(copy.path(), "c", 22);
        const auto add_to = [](folder_host& node) {
            const leader_follower protocol({.name = node.name(), .members = {"a", "b", "c"}});
            return node.add("shipped", protocol).value();
        };
        auto& on_a = *add_to(a);
        auto& on_b = *add_to(b);
        auto& on_c = *add_to(c);

        on_a.call([](auto& p, auto now, auto& out) { REQUIRE(p.lead(6, now, out).has_value()); });
        folder_host::run({&a, &b, &c});
        const std::vector<peer_wait> rejects_a{{"shipped", "a", wait_cause::log_reverted}};
        CHECK(b.waits() == rejects_a);
        CHECK(c.waits() == rejects_a);

        on_b.call([](auto& p, auto now, auto& out) { REQUIRE(p.lead(7, now, out).has_value()); });
        folder_host::run({&b, &c});
        std::string applied;
        on_c.call([&](leader_follower& p, auto, auto&) {
            p.apply([&](std::uint64_t, auto command) { applied += hex_of(command); });
        });
        CHECK(applied == hex_of(bytes_of("firstsecond")));
    }
}

// With another name, an old and a new process could both use the worker id during an upgrade.
TEST_CASE("a Snowflake generator locks the same file beside its mark as each release") {
    const test::temporary_folder today;
    const id::snowflake_generator ids(
        id::layouts::discord{}, id::static_lease(3),
        adapt::file_mark::create(today.path() / "worker.mark").value());
    for (const auto& folder : since_0_5("formats_0_5/locked")) {
        CAPTURE(folder);
        CHECK(files_in(folder).size() == 2);
        CHECK(files_in(today.path()) == files_in(folder));
    }
}
