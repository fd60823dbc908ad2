// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder formats_0_5/ of 0.5.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/formats_0_5.cpp -o build/$R/formats_0_5
//   build/$R/formats_0_5 tests/data/releases/$R/formats_0_5

#include <chrono>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <stdexcept>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>
#include <coterie/replication/leader_follower.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"
#include "compat/protocol_samples_0_5.hpp"
#include "compat/sample.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// The leader a has committed two entries in the epoch 5. The follower b was stopped, and has a commit index for both.
/// The follower c was killed, and has one for the first only.
void write_commit_indexes() {
    using replication::leader_follower;
    folder_host a("committed", "a", 11);
    folder_host b("committed", "b", 12);
    folder_host c("committed", "c", 13);
    auto& leader =
        *a.add("shipped", leader_follower({.name = "a", .members = {"a", "b", "c"}})).value();
    b.add("shipped", leader_follower({.name = "b"})).value();
    c.add("shipped", leader_follower({.name = "c"})).value();
    const auto call = [&](auto f) {
        leader.call(f);
        folder_host::run({&a, &b, &c});
    };
    call([](auto& p, auto now, auto& out) { p.lead(5, now, out).value(); });
    for (const char* const entry : {"first", "second"})
        call(
            [entry](auto& p, auto now, auto& out) { p.append(bytes_of(entry), now, out).value(); });

    bool has_stopped = false;
    b.stop(std::chrono::seconds(5), [&](bool is_clean) { has_stopped = is_clean; });
    folder_host::run({&a, &b, &c});
    if (!has_stopped) throw std::runtime_error("the follower has not stopped");
    std::filesystem::remove_all("committed/a");
}

/// The generator of the worker 3 has a lock file beside its mark. The copy keeps that file, as a crash would.
void write_lock_file() {
    std::filesystem::create_directory("running");
    const id::snowflake_generator ids(id::layouts::discord{}, id::static_lease(3),
                                      adapt::file_mark::create("running/worker.mark").value());
    std::filesystem::copy("running", "locked");
    std::filesystem::remove_all("running");
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_samples("commit_index.txt", commit_index_samples());
    write_samples("raft_waits.txt", raft_wait_samples());
    write_commit_indexes();
    write_lock_file();
} catch (const std::exception& e) {
    std::fprintf(stderr, "formats_0_5: %s\n", e.what());
    return 1;
}
