// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder directories/ of 0.3.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/directories.cpp -o build/$R/directories
//   build/$R/directories tests/data/releases/$R/directories

#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <stdexcept>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/ring_manager.hpp>

#include "compat/directory_values.hpp"
#include "compat/library_cluster.hpp"
#include "compat/library_values.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// One start of two replicas. Node a takes snapshots, and node b has only records.
void run_replicators(std::uint64_t boot) {
    folder_host a("replicator", "a", boot);
    folder_host b("replicator", "b", boot + 1);
    auto& on_a =
        *a.add("views", view_replicator({.peers = {"b"}, .snapshot_after_bytes = 1})).value();
    auto& on_b = *b.add("views", view_replicator({.peers = {"a"}})).value();
    folder_host::run({&a, &b});
    count_views(on_a, "home", 300);
    count_views(on_b, "home", 20);
    count_views(on_b, "help", 1);
    folder_host::run({&a, &b});
}

/// Node b has joined the ring of a, and the change that removes a is in progress.
void write_ring() {
    using replication::ring_manager;
    folder_host a("ring", "a", 11);
    folder_host b("ring", "b", 12);
    auto& on_a = *a.add("ring", ring_manager("a", first_view(), {.is_new_cluster = true})).value();
    auto& on_b = *b.add("ring", ring_manager("b", first_view())).value();
    const auto begin_change = [&](const char* letters) {
        folder_host::run({&a, &b});
        on_a.call([&](auto& manager, auto now, auto&) {
            manager.propose_change(ring_of(letters), now).value();
        });
        folder_host::run({&a, &b});
    };
    begin_change("ab");
    report_ready(on_a);
    report_ready(on_b);
    begin_change("b");
}

/// The leader a has admitted c. It has the members in a snapshot, and the followers have them in records.
void write_leader_follower() {
    using replication::leader_follower;
    folder_host a("shipping", "a", 11);
    folder_host b("shipping", "b", 12);
    folder_host c("shipping", "c", 13);
    auto& leader = *a.add("shipped", leader_follower({.name = "a", .members = {"a", "b"}})).value();
    b.add("shipped", leader_follower({.name = "b"})).value();
    c.add("shipped", leader_follower({.name = "c"})).value();
    const auto call = [&](auto f) {
        leader.call(f);
        folder_host::run({&a, &b, &c});
    };
    call([](auto& p, auto now, auto& out) { p.lead(5, now, out).value(); });
    call([](auto& p, auto now, auto& out) { p.admit("c", now, out).value(); });
    call([](auto& p, auto now, auto& out) { p.append(bytes_of("first"), now, out).value(); });
    call([](auto& p, auto, auto& out) {
        p.apply([](auto, auto) {});
        p.save_snapshot(bytes_of("after first"), out);
    });
}

/// The holder of a worker id has died, and its lease has ended. The times before its claim are a gap.
void write_worker_ids() {
    folder_host a("workers", "a", 11, {.key = small_segments.key});
    folder_host holder("workers", "holder", 12);
    const auto server = coordination::add_replicated_server(
                            a, "workers", {.name = "a", .boot = a.boot(), .first_voters = {"a"}})
                            .value();
    folder_host::run({&a});
    if (claim_worker(a, holder, claimed_at) != coordination::client_event_kind::acquired)
        throw std::runtime_error("the worker id was not acquired");
    while (!server.keys->protocol().machine().leases().empty()) folder_host::run({&a});
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    // The second start takes over the counts of the first.
    run_replicators(11);
    run_replicators(13);
    write_ring();
    write_leader_follower();
    write_worker_ids();
} catch (const std::exception& e) {
    std::fprintf(stderr, "directories: %s\n", e.what());
    return 1;
}
