// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder library/ of a release. Run these commands in the root of the project, with the release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/library.cpp -lsqlite3 -lsodium -o build/$R/library
//   build/$R/library tests/data/releases/$R/library

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <coterie/adapt/packet_seal.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/logged_store.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_codecs.hpp"
#include "compat/library_sessions.hpp"
#include "compat/library_values.hpp"
#include "compat/writers/store_batches.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

void write_codecs() {
    std::ofstream file("codecs.txt");
    for_each_sample([&](const std::string& name, const auto& value) {
        file << name << ' ' << hex_of(encode(value)) << '\n';
    });
}

void write_conversation(const char* path, const auto& seal, channel via) {
    std::ofstream file(path);
    converse(seal, via, [&](const std::string& name, const std::vector<std::byte>& packet) {
        file << name << ' ' << hex_of(packet) << '\n';
        return packet;
    });
}

/// Writes the records 1 to 9. Without `syncs_last` the log is that of a process that was killed before its last sync.
void write_log(const char* folder, std::uint64_t snapshot_covers, bool syncs_last) {
    adapt::posix_files files;
    auto log = record_log<adapt::posix_files>::open(files, folder, small_segments).value();
    for (std::uint64_t number = 1; number <= 9; ++number) {
        log.append(log_record(number)).value();
        (number < 9 || syncs_last ? log.sync() : log.write()).value();
    }
    if (snapshot_covers == 0) return;
    log.begin_snapshot(snapshot_covers).value();
    log.add_to_snapshot(bytes_of("the ")).value();
    log.add_to_snapshot(bytes_of("state")).value();
    log.finish_snapshot().value();
}

void write_logged_store() {
    adapt::posix_files files;
    auto store = replication::logged_store<std::string, text_value, adapt::posix_files>::open(
                     files, "logged_store", small_segments)
                     .value();
    put_ballast(store);
    put_first_rows(store);
    put_later_rows(store);
}

void write_sqlite_stores() {
    using store_type = adapt::sqlite_store<std::string, text_value>;
    std::filesystem::create_directories("sqlite/killed");
    std::filesystem::create_directories("sqlite/closed");
    {
        // The second sync moves the rows from the list of recent changes to their table.
        auto store = store_type::open("sqlite/closed/store.sqlite", {.recent_bytes = 1}).value();
        put_first_rows(store);
        store.set_mark(2).value();
        store.commit().value();
        store.sync().value();
    }
    auto store = store_type::open("sqlite/closed/store.sqlite").value();
    put_later_rows(store);
    // A copy of the open files is what a killed process leaves: the last batch is only in the write-ahead log.
    std::filesystem::copy("sqlite/closed", "sqlite/killed");
}

/// Node a begins alone. Node b joins after a snapshot, so it has a state that came over the network.
void write_ledger() {
    using replica = consensus::replicated<ledger>;
    folder_host a("cluster", "a", 11), b("cluster", "b", 12);
    consensus::replicated_options options{.raft = {.kept_entries = 0},
                                          .snapshot_after_bytes = 1000};
    auto& leader =
        *a.add("ledger", replica({.name = "a", .boot = a.boot(), .first_voters = {"a"}}, options))
             .value();
    b.add("ledger", replica({.name = "b", .boot = b.boot()}, options)).value();
    const auto with_log = [&](auto f) {
        const std::uint64_t index = leader.call([&](replica& r, steady_time now, auto& out) {
            return r.with_log(now, out, [&](auto& log) { return f(log, now, out); }).value();
        });
        folder_host::run({&a, &b});
        return index;
    };
    const auto propose = [&](const consensus::session_command<std::string>& c) {
        return with_log([&](auto& log, auto now, auto& out) { return log.propose(c, now, out); });
    };
    const auto change = [&](consensus::change_kind what, const char* node) {
        with_log([&](auto& log, auto now, auto& out) {
            return log.change_member(what, node, now, out);
        });
    };
    folder_host::run({&a, &b});
    if (propose({.sequence = 77}) != ledger_client) throw std::runtime_error("another session");
    propose({.client = ledger_client, .sequence = 1, .command = "first"});
    change(consensus::change_kind::add_learner, "c");
    propose({.client = ledger_client, .sequence = 2, .command = std::string(1000, 'x')});
    change(consensus::change_kind::add_learner, "b");
    change(consensus::change_kind::add_voter, "b");
    propose({.client = ledger_client, .sequence = 3, .acknowledged = 1, .command = "last"});
}

/// The first requests are in the snapshot, and the last ones are in records.
void write_coordination() {
    folder_host a("cluster", "a", 11);
    const auto server =
        coordination::add_replicated_server(a, "coordination",
                                            {.name = "a", .boot = a.boot(), .first_voters = {"a"}},
                                            {}, {.snapshot_after_bytes = 700})
            .value();
    // The server hears nothing of the keys. Otherwise it would end the lease during these runs.
    server.keys->on_event({});
    for (const coordination::request& q : coordination_requests()) {
        server.keys->call([&](auto& keys, steady_time now, auto& out) {
            return keys.submit(q, now, out).value();
        });
        folder_host::run({&a});
    }
}

/// Also writes the first packet that the leader's host sends.
void write_leader_follower() {
    using replication::leader_follower;
    folder_host a("cluster", "a", 11), b("cluster", "b", 12);
    auto& leader = *a.add("shipped", leader_follower({.name = "a", .members = {"a", "b"}})).value();
    b.add("shipped", leader_follower({.name = "b"})).value();
    const auto call = [&](auto f) {
        leader.call(f);
        folder_host::run({&a, &b});
    };
    call([](auto& p, auto now, auto& out) { p.lead(5, now, out).value(); });
    std::ofstream("packets.txt") << "shipped " << hex_of(a.first_packet) << '\n';
    call([](auto& p, auto now, auto& out) { p.append(bytes_of("first"), now, out).value(); });
    call([](auto& p, auto, auto& out) {
        p.apply([](auto, auto) {});
        p.save_snapshot(bytes_of("after first"), out);
    });
    call([](auto& p, auto now, auto& out) { p.append(bytes_of("last"), now, out).value(); });
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_codecs();
    write_conversation("session_unsealed.txt", adapt::unsealed(), channel::datagram);
    const auto keys = adapt::key_ring::parse(key_file).value();
    write_conversation("session_sealed.txt", adapt::sodium_seal(keys), channel::stream);
    write_log("log", 0, true);
    write_log("log_with_snapshot", 6, true);
    write_log("log_killed", 0, false);
    write_logged_store();
    write_sqlite_stores();
    write_ledger();
    write_coordination();
    write_leader_follower();
} catch (const std::exception& e) {
    std::fprintf(stderr, "library: %s\n", e.what());
    return 1;
}
