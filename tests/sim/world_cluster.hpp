// SPDX-License-Identifier: BSL-1.0
#pragma once

// Simulated hosts, for the suites that every host runs.

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

#include <coterie/core/callback.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/host_cluster.hpp"
#include "support/seed.hpp"

namespace coterie::test {

/// The nodes of a simulated world.
class world_cluster final : public host_cluster {
public:
    explicit world_cluster(std::uint64_t seed = test::seed(), const sim::host_limits& limits = {})
        : world_(seed), net_(world_, limits) {}

    void start(const std::string& name, callback<void(host&)> program) override {
        net_.add(name, std::move(program));
    }
    void restart(const std::string& name) override { world_.restart(id(name)); }
    void stop(const std::string& name) override { world_.program<sim::host>(id(name))->stop(); }
    host& at(const std::string& name) override { return *world_.program<sim::host>(id(name)); }
    bool run_until(callback<bool()> condition) override {
        // A condition may send something, and then waits for what comes of it.
        for (int i = 0; i < 100'000 && !condition(); ++i)
            world_.run_for(std::chrono::milliseconds(1));
        return condition();
    }

    [[nodiscard]] trace::node_id id(const std::string& name) const { return *world_.find(name); }
    [[nodiscard]] sim::world& world() { return world_; }
    [[nodiscard]] sim::disk& disk(const std::string& name) { return world_.at(id(name)).disk(); }

private:
    sim::world world_;
    sim::host_network net_;
};

}  // namespace coterie::test
