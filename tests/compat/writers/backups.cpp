// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder backups/ of 0.3.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/backups.cpp -lsqlite3 -o build/$R/backups
//   build/$R/backups tests/data/releases/$R/backups

#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/replicated.hpp>

#include "compat/ledger_backups.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// Fills a ledger, and writes its digest and its backup into the folder.
void back_up(folder_host& node, auto& shared, const std::filesystem::path& folder) {
    run_until({&node}, [&] { return shared.protocol().log().leader() == node.name(); });
    for (const std::string& line : checkpointed_lines()) {
        bool is_applied = false;
        shared.submit(line, [&](const auto& count) { is_applied = count.has_value(); });
        run_until({&node}, [&] { return is_applied; });
    }
    std::ofstream(folder / "digest.txt") << digest_at(node, shared);

    consensus::backup_part part;
    shared.backup([&](const auto& first) { part = first.value(); });
    run_until({&node}, [&] { return part.is_last; });
    adapt::posix_files files;
    consensus::backup_file file(files, folder / "ledger.backup", node.boot());
    file.write(part.bytes).value();
    file.commit().value();
}

/// The log of node a stays, since it has the entries of a comparison.
void write_in_memory() {
    using replica = consensus::replicated<ledger>;
    folder_host a("memory", "a", 11, {.key = small_segments.key});
    auto& shared =
        *a.add("ledger", replica({.name = "a", .boot = a.boot(), .first_voters = {"a"}})).value();
    back_up(a, shared, "memory");
    std::filesystem::create_directory("memory/x");
    restore_as_x("memory/ledger.backup", ledger(), "memory");
}

void write_on_disk() {
    {
        sqlite_node a("disk", "a", 11, {"a"});
        back_up(a, a.shared(), "disk");
    }
    // The folder state/ has such nodes.
    std::filesystem::remove_all("disk/a");
    std::filesystem::create_directory("disk/x");
    restore_as_x("disk/ledger.backup",
                 sqlite_ledger{adapt::sqlite_state::open("disk/x/ledger.state").value()}, "disk");
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_in_memory();
    write_on_disk();
} catch (const std::exception& e) {
    std::fprintf(stderr, "backups: %s\n", e.what());
    return 1;
}
