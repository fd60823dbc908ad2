// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder state/ of 0.2.0 or a later release. Run these commands in the root of the project, with the
// release's commit in R:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/state.cpp -lsqlite3 -o build/$R/state
//   build/$R/state tests/data/releases/$R/state

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <span>
#include <stdexcept>
#include <string>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/core/wire.hpp>

#include "compat/library_values.hpp"
#include "compat/sqlite_ledger.hpp"

namespace {

using namespace coterie;
using namespace coterie::test::library;

/// Appends a packet to transfer.txt if it has a part of the rows. The names sort in the order of the parts.
void record_part(std::span<const std::byte> packet) {
    // The name of the protocol and two versions precede the message.
    const auto m =
        decode<sqlite_node::replica::message>(packet.subspan(sizeof "ledger" + 2)).value();
    if (m.kind != consensus::raft_kind::snapshot || m.part.empty()) return;
    const std::string offset = std::to_string(m.offset);
    std::ofstream file("transfer.txt", std::ofstream::app);
    file << std::string(4 - offset.size(), '0') << offset << ' ' << hex_of(packet) << '\n';
}

void change_b(sqlite_node& leader, consensus::change_kind what) {
    leader.with_log(
        [&](auto& log, auto now, auto& out) { return log.change_member(what, "b", now, out); });
}

/// Node a begins alone. Node b joins after a checkpoint, so its rows came over the network.
void write_cluster() {
    sqlite_node a("closed", "a", 11, {"a"});
    sqlite_node b("closed", "b", 12);
    a.on_packet = [](std::span<const std::byte> packet) { record_part(packet); };
    run_until({&a}, [&] { return a.leads(); });
    // Only the record that has the cluster id is of version 2, and the first snapshot replaces it.
    std::filesystem::create_directory("founded");
    std::filesystem::copy("closed/a", "founded/a", std::filesystem::copy_options::recursive);
    if (a.propose({.sequence = 77, .acknowledged = 10}) != ledger_client)
        throw std::runtime_error("another session");
    std::uint64_t sequence = 0;
    std::uint64_t index = 0;
    for (const std::string& line : checkpointed_lines())
        index = a.propose({.client = ledger_client, .sequence = ++sequence, .command = line});
    run_until({&a}, [&] { return a.protocol().log().log().first() >= index; });

    change_b(a, consensus::change_kind::add_learner);
    run_until({&a, &b}, [&] { return b.lines() == checkpointed_lines(); });
    sqlite_node::run({&a, &b});
    change_b(a, consensus::change_kind::add_voter);
    a.propose({.client = ledger_client, .sequence = ++sequence, .command = "last"});
    run_until({&a, &b}, [&] { return b.lines().back() == "last"; });
    // A copy of the open files is what a killed process leaves. In 0.2.0 closing the nodes changes no file.
    std::filesystem::copy("closed", "killed", std::filesystem::copy_options::recursive);
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 || !std::filesystem::create_directories(argv[1]))
        throw std::runtime_error("expected one argument: a folder that does not exist yet");
    std::filesystem::current_path(argv[1]);
    write_cluster();
} catch (const std::exception& e) {
    std::fprintf(stderr, "state: %s\n", e.what());
    return 1;
}
