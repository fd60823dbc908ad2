// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder files/ of 0.3.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/files.cpp -lsqlite3 -o build/$R/files
//   build/$R/files tests/data/releases/$R/files

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <stdexcept>
#include <string>
#include <utility>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>

#include "compat/address_sample.hpp"
#include "compat/default_samples.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"
#include "support/temporary_folder.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

void write_checksummed_mark() {
    adapt::file_mark::create("checksummed.mark").value();
    const adapt::file_mark mark("checksummed.mark", adapt::mark_format::checksummed);
    mark.store(sys_milliseconds(std::chrono::milliseconds(1'770'076'800'123))).value();
}

/// Three calls. A copy of the open files is what a process leaves that is killed during the third.
void write_calls() {
    std::filesystem::create_directories("calls/closed");
    auto calls = adapt::sqlite_idempotency_table<>::open("calls/closed/calls.sqlite").value();
    calls.run("text", "25 EUR", [] { return "booked"; }).value();
    // The fingerprint of this request covers a default that 0.3.0 writes.
    calls.run("struct", job_numbered<job_with_constructor>(7), [] { return "queued"; }).value();
    const auto copy_files = [] {
        std::filesystem::copy("calls/closed", "calls/killed");
        return "finished";
    };
    calls.run("last", "30 EUR", copy_files).value();
}

void put_job(auto& store, std::uint32_t number) {
    const auto key = job_numbered<job_with_constructor>(number);
    store.put(hash_of(hash_key{}, key), key, {.value = written(std::to_string(number), 1)}).value();
    store.commit().value();
    store.sync().value();
}

/// The jobs 0 to 3 as keys. The first are in the table of rows, and the last is among the recent changes.
void write_store_of_jobs() {
    using store_type = adapt::sqlite_store<job_with_constructor, text_value>;
    std::filesystem::create_directories("jobs/closed");
    {
        auto store = store_type::open("jobs/closed/store.sqlite", {.recent_bytes = 1}).value();
        for (const std::uint32_t number : {0U, 1U, 2U}) put_job(store, number);
    }
    auto store = store_type::open("jobs/closed/store.sqlite").value();
    put_job(store, 3);
    std::filesystem::copy("jobs/closed", "jobs/killed");
}

/// A state whose only row is in the checksummed frames of its write-ahead log. The logs in state/ are empty, since
/// those nodes have made a checkpoint.
void write_killed_state() {
    const test::temporary_folder folder;
    const auto directory = folder.path() / "ledger.state";
    // Rows wait in memory until they fill a part of the cache.
    sqlite_ledger state{adapt::sqlite_state::open(directory, {.cache_bytes = 1}).value()};
    folder_host a(folder.path(), "a", 11);
    sqlite_node::replica replica({.name = "a", .boot = a.boot(), .first_voters = {"a"}}, {},
                                 std::move(state));
    auto& shared = *a.add("ledger", std::move(replica)).value();
    run_until({&a}, [&] { return shared.protocol().log().leader() == "a"; });
    const std::string line = "only in the log";
    shared.submit(line, [](const auto& count) { (void)count.value(); });
    run_until({&a}, [&] {
        std::ifstream file(directory / "state-1.sqlite-wal");
        const std::string log(std::istreambuf_iterator<char>(file), {});
        return log.find("seal", log.find(line)) != std::string::npos;
    });
    std::filesystem::copy(directory, "killed_state");
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    if (!saved_addresses().write(".")) throw std::runtime_error("cannot write .addresses");
    write_checksummed_mark();
    write_calls();
    write_killed_state();
    write_store_of_jobs();
} catch (const std::exception& e) {
    std::fprintf(stderr, "files: %s\n", e.what());
    return 1;
}
