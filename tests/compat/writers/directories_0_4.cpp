// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder directories_0_4/ of 0.4.0 or a later release. Run these commands in the root of the project, with
// the release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/directories_0_4.cpp -lsqlite3 -o build/$R/directories_0_4
//   build/$R/directories_0_4 tests/data/releases/$R/directories_0_4

#include <chrono>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <optional>
#include <stdexcept>
#include <string>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_operation.hpp>

#include "compat/directory_values_0_4.hpp"
#include "compat/ledger_backups.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"
#include "compat/writers/store_batches.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// Node c has left, and has handed its 3 tickets to a peer. Node a has then stopped, and b was killed.
/// Node a takes snapshots, and node b has only records.
void write_tickets() {
    ticket_node a("tickets", "a", 11, {.peers = {"b", "c"}, .snapshot_after_bytes = 1});
    ticket_node b("tickets", "b", 12, {.peers = {"a", "c"}});
    ticket_node c("tickets", "c", 13, {.peers = {"a", "b"}});
    folder_host::run({&a, &b, &c});
    a.add_tickets(100);
    b.add_tickets(20);
    c.add_tickets(3);
    a.sell(30);
    folder_host::run({&a, &b, &c});

    unsigned clean_ends = 0;
    const auto count = [&](bool is_clean) { clean_ends += is_clean ? 1 : 0; };
    c.leave(call_timeout, count);
    folder_host::run({&a, &b, &c});
    a.stop(call_timeout, count);
    folder_host::run({&a, &b});
    if (clean_ends != 2) throw std::runtime_error("a handoff has failed");
    std::filesystem::remove_all("tickets/c");
}

/// The cluster has raised its version. Node a has that in a snapshot, and node b in a record. Node x was restored from
/// the backup.
void write_raised_version() {
    folder_host a("raised", "a", 11, {.key = small_segments.key});
    folder_host b("raised", "b", 12, {.key = small_segments.key});
    auto& shared = *add_upgraded_ledger(a, {"a", "b"}, {.snapshot_after_bytes = 1000});
    add_upgraded_ledger(b, {"a", "b"});
    folder_host::run({&a, &b});
    complete_call({&a, &b}, [&](auto done) {
        shared.raise_version(upgraded_ledger::machine_version, call_timeout, done);
    });
    for (const std::string& line : upgraded_lines())
        complete_call({&a, &b}, [&](auto done) { shared.submit(line, call_timeout, done); });

    consensus::backup_part part;
    shared.backup([&](const auto& first) { part = first.value(); });
    run_until({&a, &b}, [&] { return part.is_last; });
    adapt::posix_files files;
    consensus::backup_file file(files, "raised/ledger.backup", a.boot());
    file.write(part.bytes).value();
    file.commit().value();
    std::filesystem::create_directory("raised/x");
    restore_as_x("raised/ledger.backup", upgraded_ledger(), "raised");
}

/// The snapshot has the first label. If there is a `later` one, a record has that.
void write_labelled_log(const char* folder, const std::optional<replication::store_label>& later) {
    using store_type = replication::logged_store<std::string, text_value, adapt::posix_files>;
    adapt::posix_files files;
    auto store = store_type::open(files, folder, small_segments).value();
    put_ballast(store);
    store.set_label(first_label()).value();
    put_first_rows(store);
    if (later.has_value()) store.set_label(*later).value();
    put_later_rows(store);
}

/// In the copy of the open files, the later label is only in the write-ahead log.
void write_labelled_sqlite() {
    using store_type = adapt::sqlite_store<std::string, text_value>;
    std::filesystem::create_directory("labelled/closed");
    {
        auto store = store_type::open("labelled/closed/store.sqlite").value();
        store.set_label(first_label()).value();
        put_first_rows(store);
    }
    auto store = store_type::open("labelled/closed/store.sqlite").value();
    store.set_label(later_label()).value();
    put_later_rows(store);
    std::filesystem::copy("labelled/closed", "labelled/killed");
}

/// These marks have the default format.
void write_marks() {
    const sys_milliseconds time(std::chrono::milliseconds(1'770'076'800'123));
    adapt::file_mark::create("created.mark").value();
    adapt::file_mark::create("stored.mark").value().store(time).value();
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_tickets();
    write_raised_version();
    std::filesystem::create_directory("labelled");
    write_labelled_log("labelled/snapshot", std::nullopt);
    write_labelled_log("labelled/record", later_label());
    write_labelled_sqlite();
    write_marks();
} catch (const std::exception& e) {
    std::fprintf(stderr, "directories_0_4: %s\n", e.what());
    return 1;
}
