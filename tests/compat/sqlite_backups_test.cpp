// SPDX-License-Identifier: BSL-1.0
// The backups of each release restore, and the directories that it has restored open. writers/backups.cpp wrote them.

#include <filesystem>
#include <string>
#include <vector>

#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/consensus/replicated.hpp>

#include "compat/directory_values_0_4.hpp"
#include "compat/ledger_backups.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::library;

namespace {

void check_in_memory(const std::filesystem::path& folder, const std::string& name,
                     const std::filesystem::path& release) {
    using replica = consensus::replicated<ledger>;
    folder_host node(folder, name, 20, {});
    auto& shared = *node.add("ledger", replica({.name = name, .boot = node.boot()})).value();
    folder_host::run({&node});
    CHECK(shared.protocol().machine().lines == checkpointed_lines());
    CHECK(shared.protocol().log().members().voters == std::vector{name});
    // During a rolling upgrade, nodes of the release compare their digests with today's.
    CHECK(std::to_string(digest_at(node, shared)) == content_of(release / "digest.txt"));
}

void check_on_disk(const std::filesystem::path& folder, const std::filesystem::path& release) {
    sqlite_node x(folder, "x", 20);
    run_until({&x}, [&] { return x.leads(); });
    CHECK(x.lines() == checkpointed_lines());
    CHECK(std::to_string(digest_at(x, x.shared())) == content_of(release / "digest.txt"));
}

}  // namespace

TEST_CASE("the backup of a state in memory of each release founds a cluster") {
    for (const auto& release : since_0_3("backups/memory")) {
        CAPTURE(release);
        const test::temporary_folder folder;
        std::filesystem::create_directory(folder.path() / "x");
        CHECK(!restore_as_x(release / "ledger.backup", ledger(), folder.path()).has_rows);
        check_in_memory(folder.path(), "x", release);
    }
}

TEST_CASE("the backup of a state on disk of each release founds a cluster") {
    for (const auto& release : since_0_3("backups/disk")) {
        CAPTURE(release);
        const test::temporary_folder folder;
        std::filesystem::create_directory(folder.path() / "x");
        const auto store = folder.path() / "x/ledger.state";
        const auto summary =
            restore_as_x(release / "ledger.backup",
                         sqlite_ledger{adapt::sqlite_state::open(store).value()}, folder.path());
        CHECK(summary.has_rows);
        check_on_disk(folder.path(), release);
    }
}

TEST_CASE("the directories that each release has restored have the state of the backup") {
    for (const auto& release : since_0_3("backups")) {
        CAPTURE(release);
        const folder_copy copy(release);
        check_in_memory(copy.path() / "memory", "x", release / "memory");
        check_on_disk(copy.path() / "disk", release / "disk");
    }
}

TEST_CASE("the entries of a comparison in the log of each release leave the state as it is") {
    for (const auto& release : since_0_3("backups/memory")) {
        CAPTURE(release);
        const folder_copy copy(release);
        check_in_memory(copy.path(), "a", release);
    }
}

TEST_CASE("version 2 of a backup, and the directory restored from it, keep the raised version") {
    for (const auto& release : since_0_4("directories_0_4/raised")) {
        CAPTURE(release);
        // The version follows the eight magic bytes.
        CHECK(content_of(release / "ledger.backup").at(8) == 2);
        const folder_copy restored_then(release);
        const test::temporary_folder restored_now;
        std::filesystem::create_directory(restored_now.path() / "x");
        const auto summary =
            restore_as_x(release / "ledger.backup", upgraded_ledger(), restored_now.path());
        CHECK(summary.cluster_version == 7);
        for (const auto& folder : {restored_then.path(), restored_now.path()}) {
            folder_host x(folder, "x", 20, {});
            const auto& replica = add_upgraded_ledger(x)->protocol();
            folder_host::run({&x});
            CHECK(replica.status().raft.cluster_version == 7);
            CHECK(replica.machine().lines == upgraded_lines());
        }
    }
}
