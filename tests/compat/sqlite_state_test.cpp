// SPDX-License-Identifier: BSL-1.0
// The state on disk of each release opens with all rows, members and sessions. writers/state.cpp says what it holds.

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <span>
#include <string>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/wire.hpp>

#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("the rows of each release are in its store, and Raft's snapshot only says so") {
    const std::string node = GENERATE("closed/a", "closed/b", "killed/a", "killed/b");
    for (const auto& release : since_0_2("state")) {
        CAPTURE(release, node);
        const folder_copy copy(release / node);
        const sqlite_ledger state{adapt::sqlite_state::open(copy.path() / "ledger.state").value()};
        CHECK(state.lines() == checkpointed_lines());
        CHECK(state.rows.get("") == "first");
        CHECK(state.rows.failure().empty());

        const auto bytes = snapshot_in(copy.path() / "ledger");
        REQUIRE(bytes.at(0) == std::byte{2});
        const auto snapshot = decode<consensus::raft_snapshot>(std::span(bytes).subspan(1)).value();
        CHECK(hex_of(snapshot.state) == "0101");
    }
}

TEST_CASE("the cluster on disk of each release has its state, members and sessions, and goes on") {
    const std::string how = GENERATE("closed", "killed");
    for (const auto& release : since_0_2("state")) {
        const folder_copy copy(release / how);
        const consensus::configuration members{.voters = {"a", "b"},
                                               .disks = ledger_disks(release / how)};
        std::vector<std::string> lines = checkpointed_lines();
        lines.emplace_back("last");
        for (const std::uint64_t boot : {20U, 30U}) {
            CAPTURE(release, how, boot);
            sqlite_node a(copy.path(), "a", boot);
            sqlite_node b(copy.path(), "b", boot + 1);
            run_until({&a, &b}, [&] { return a.leads() || b.leads(); });

            // The old client repeats a command of the store and one of the log, and then sends a new one.
            sqlite_node& leader = a.leads() ? a : b;
            for (const std::uint64_t sequence : {4U, 5U})
                leader.propose({.client = ledger_client, .sequence = sequence, .command = "again"});
            lines.push_back("today " + std::to_string(boot));
            const std::uint64_t index = leader.propose(
                {.client = ledger_client, .sequence = boot, .command = lines.back()});
            for (const sqlite_node* const node : {&a, &b}) {
                run_until({&a, &b}, [&] { return node->protocol().log().applied() >= index; });
                CHECK(node->lines() == lines);
                CHECK(node->protocol().log().members() == members);
                CHECK(node->protocol().status().sessions == 1);
            }
        }
    }
}

TEST_CASE("a node of each release without a snapshot takes its cluster id from a record") {
    for (const auto& folder : since_0_2("state/founded")) {
        CAPTURE(folder);
        const folder_copy log_copy(folder / "a/ledger");
        adapt::posix_files files;
        auto log = record_log<adapt::posix_files>::open(files, log_copy.path()).value();
        REQUIRE(log.covered() == 0);
        std::uint64_t cluster_id = 0;
        const auto find_id = [&](std::uint64_t, std::span<const std::byte> record) {
            if (record[0] != std::byte{2}) return;
            // The version, the disk, the term with bit 63 and the vote precede the id.
            reader r(record.subspan(1 + 8 + 10));
            (void)r.string();
            cluster_id = r.fixed<std::uint64_t>();
        };
        REQUIRE(log.replay(find_id).has_value());
        REQUIRE(cluster_id != 0);

        const folder_copy copy(folder);
        sqlite_node a(copy.path(), "a", 20, {"a"});
        run_until({&a}, [&] { return a.leads(); });
        CHECK(a.protocol().log().cluster_id() == cluster_id);
    }
}

TEST_CASE("a new member installs the rows that the leader of each release has sent") {
    for (const auto& file : since_0_2("state/transfer.txt")) {
        CAPTURE(file);
        const auto packets = named_bytes(file);
        REQUIRE(packets.size() > 1);
        const test::temporary_folder folder;
        sqlite_node b(folder.path(), "b", 12);
        for (const auto& [offset, packet] : packets) b.receive("a", channel::stream, packet);
        run_until({&b}, [&] { return b.protocol().log().applied() > 0; });
        CHECK(b.lines() == checkpointed_lines());
        CHECK(b.protocol().log().members().learners == std::vector<std::string>{"b"});
        CHECK(b.protocol().status().sessions == 1);
    }
}

TEST_CASE("since 0.3.0 a state has pages with checksums, also in its write-ahead log") {
    for (const auto& folder : since_0_3("files/killed_state")) {
        CAPTURE(folder);
        // SQLite's header has the number of reserved bytes of a page, and the lowest byte of `user_version`.
        const std::string file = content_of(folder / "state-1.sqlite");
        CHECK(file.at(20) == 12);
        CHECK(file.at(63) == 2);
        const std::string value = "only in the log";
        REQUIRE(!file.contains(value));
        REQUIRE(content_of(folder / "state-1.sqlite-wal").contains("seal"));

        const folder_copy copy(folder);
        const auto state = adapt::sqlite_state::open(copy.path()).value();
        CHECK(state.get("") == value);
        CHECK(state.failure().empty());
    }
}

TEST_CASE("a state on disk of a newer version is refused and not changed") {
    for (const auto& folder : since_0_2("state/closed/a/ledger.state")) {
        CAPTURE(folder);
        const folder_copy copy(folder);
        const std::filesystem::path file = copy.path() / files_in(folder).begin()->first;
        REQUIRE(file.extension() == ".sqlite");
        sqlite3* db = nullptr;
        REQUIRE(sqlite3_open(file.c_str(), &db) == SQLITE_OK);
        CHECK(sqlite3_exec(db, "PRAGMA user_version = 3", nullptr, nullptr, nullptr) == SQLITE_OK);
        sqlite3_close(db);

        const std::string before = content_of(file);
        const auto opened = adapt::sqlite_state::open(copy.path());
        REQUIRE(!opened.has_value());
        CHECK(opened.error().code == adapt::sqlite_errc::unsupported_version);
        CHECK((content_of(file) == before));
    }
}
