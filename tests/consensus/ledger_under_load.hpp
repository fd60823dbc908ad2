// SPDX-License-Identifier: BSL-1.0
#pragma once

// Three simulated nodes with a ledger, in memory or on disk, that take writes while a test waits for something.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"

namespace coterie::test {

struct ledger_disks {
    std::map<std::string, consensus::simulated_state::disk> disks;
    std::set<std::string> memory_nodes;
};

struct ledger_under_load : ledger_disks, ledger_cluster<consensus::simulated_state> {
    ledger_under_load(std::uint64_t seed, const std::set<std::string>& without_store,
                      const consensus::replicated_options& options = {})
        : ledger_disks{{}, without_store},
          ledger_cluster(seed, options,
                         [this](host& node) -> std::optional<consensus::simulated_state> {
                             if (memory_nodes.contains(node.name())) return std::nullopt;
                             return consensus::simulated_state(disks[node.name()], node.random()());
                         }) {
        first = leader();
        follower = (first + 1) % 3;
        write(first, 1, 1, 1);
    }

    void restart(trace::node_id id) {
        if (world.at(id).state() != sim::node_state::down) world.crash(id);
        world.restart(id);
        world.run_for(std::chrono::nanoseconds(1));
    }
    /// Submits a write each millisecond, until `is_done()`.
    template <class Done>
    void load_until(trace::node_id writer, Done is_done) {
        for (int i = 0; !is_done(); ++i) {
            if (i == 5'000) FAIL("waited in vain");
            submit(writer, next_command(keys, 100));
            world.run_for(std::chrono::milliseconds(1));
        }
    }

    static constexpr std::size_t keys = 200;
    trace::node_id first = 0;     ///< the first leader
    trace::node_id follower = 0;  ///< one of its followers
};

inline const std::set<std::string> all_in_memory{"a", "b", "c"};

}  // namespace coterie::test
