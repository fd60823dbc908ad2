// SPDX-License-Identifier: BSL-1.0
//
// Writes the folder restored/ of 0.3.0, the only release whose restored clusters serve without a first voter. The backup
// has the number 1. unstarted/ has the logs of a, b and c after the restore. served/ has those of a and b after they
// have acknowledged the number 2. Run these commands in the root of the project, with R=2a987345:
//
//   mkdir -p build/$R && git archive $R include | tar -x -C build/$R
//   g++ -std=c++23 -Ibuild/$R/include -Itests tests/compat/writers/restored.cpp -o build/$R/restored
//   build/$R/restored tests/data/releases/$R/restored

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <filesystem>
#include <fstream>
#include <ios>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <coterie/consensus/backup.hpp>  // IWYU pragma: keep
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/number_set.hpp"

namespace {

using namespace coterie;
using replicated_numbers = consensus::replicated<test::number_set>;

hosted<replicated_numbers>& first_replica(sim::world& world) {
    return *world.program<sim::host>(0)->find<replicated_numbers>("log");
}

void add_number(sim::world& world, std::uint64_t number) {
    bool is_added = false;
    first_replica(world).submit(number, [&](const auto& is_new) { is_added = is_new.has_value(); });
    world.run_for(std::chrono::seconds(10));
    if (!is_added) throw std::runtime_error("the cluster does not serve");
}

void export_log(sim::node& from, const std::filesystem::path& to) {
    std::filesystem::create_directories(to / from.name());
    const auto files = from.disk().list("records/log").value();
    for (const auto& file : files) {
        std::string bytes(file.size, '\0');
        bytes.resize(
            from.disk()
                .read("records/log/" + file.name, 0, std::as_writable_bytes(std::span(bytes)))
                .value());
        std::ofstream(to / from.name() / file.name, std::ios::binary) << bytes;
    }
}

void write_restored(const std::filesystem::path& folder) {
    const std::vector<std::string> voters{"a", "b", "c"};
    sim::world world(1);
    sim::host_network network(world);
    for (const std::string& name : voters)
        network.add(name, [&](host& node) {
            (void)node.add("log", replicated_numbers({.name = node.name(), .first_voters = voters}))
                .value();
        });
    add_number(world, 1);
    std::vector<std::byte> backup;
    first_replica(world).backup([&](const auto& part) { backup = part.value().bytes; });
    world.run_for(std::chrono::seconds(1));

    for (trace::node_id id = 0; id < 3; ++id) {
        world.crash(id);
        world.at(id).disk().wipe();
        test::number_set machine;
        std::span<const std::byte> unread = backup;
        (void)consensus::restore_backup([&] { return std::exchange(unread, {}); },
                                        {.name = voters[id], .first_voters = voters}, machine,
                                        world.at(id).disk(), "records/log")
            .value();
        export_log(world.at(id), folder / "unstarted");
    }
    world.restart(0);
    world.restart(1);
    add_number(world, 2);
    export_log(world.at(0), folder / "served");
    export_log(world.at(1), folder / "served");
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2) throw std::runtime_error("usage: restored FOLDER");
    write_restored(argv[1]);
} catch (const std::exception& e) {
    std::fprintf(stderr, "%s\n", e.what());
    return 1;
}
