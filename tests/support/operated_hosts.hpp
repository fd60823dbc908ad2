// SPDX-License-Identifier: BSL-1.0
#pragma once

// Simulated hosts as an operator handles them: by name, with a client that keeps writing. The tests of the recipes in
// the operations pages derive from it. It makes no call on a protocol, so it hides no step of a recipe.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"

namespace coterie::test {

using node_names = std::vector<std::string>;
/// Each write adds a number that no other write has.
using written_numbers = std::set<std::uint64_t>;

/// Hosts that each run one `Protocol` under the name "log".
template <class Protocol>
class operated_hosts {
public:
    explicit operated_hosts(std::uint64_t seed) : world(seed) { write_later(); }
    operated_hosts(const operated_hosts&) = delete;
    operated_hosts& operator=(const operated_hosts&) = delete;
    virtual ~operated_hosts() = default;

    /// Starts a new node, or one that is down.
    void start(const std::string& name) {
        if (world.find(name).has_value())
            world.restart(id_of(name));
        else
            network_.add(name, [this](host& node) { run_node(node); });
        REQUIRE(is_running(name));
    }
    void crash(const std::string& name) { world.crash(id_of(name)); }
    void restart(const std::string& name) {
        crash(name);
        start(name);
    }
    /// Crashes a node, and empties its disk.
    void wipe(const std::string& name) {
        if (is_running(name)) crash(name);
        disk_of(name) = sim::disk(world.random("disk", ++wiped_));
    }
    [[nodiscard]] sim::disk& disk_of(const std::string& name) {
        return world.at(id_of(name)).disk();
    }
    [[nodiscard]] bool is_running(const std::string& name) {
        return world.at(id_of(name)).state() != sim::node_state::down;
    }
    [[nodiscard]] node_names running() {
        node_names names;
        for (trace::node_id id = 0; id < world.node_count(); ++id)
            if (is_running(world.at(id).name())) names.push_back(world.at(id).name());
        return names;
    }
    [[nodiscard]] hosted<Protocol>& on(const std::string& name) {
        return *world.program<sim::host>(id_of(name))->template find<Protocol>("log");
    }
    [[nodiscard]] trace::node_id id_of(const std::string& name) const {
        const std::optional<trace::node_id> id = world.find(name);
        if (!id.has_value()) FAIL("no node is named " << name);
        return id.value_or(0);
    }

    template <class Condition>
    void wait_until(Condition condition) {
        REQUIRE(world.run_until(std::move(condition), std::chrono::seconds(60)));
    }
    /// Makes a call by `make(callback)`, and returns its result.
    template <class Result, class Make>
    Result result_of(Make make) {
        std::vector<Result> results;
        make([&](Result result) { results.push_back(std::move(result)); });
        wait_until([&] { return !results.empty(); });
        return results.front();
    }
    [[nodiscard]] sim::host& host_of(const std::string& name) {
        return *world.program<sim::host>(id_of(name));
    }
    /// Returns why a node is not ready within a time, or an empty text.
    std::string why_not_ready(const std::string& name,
                              std::chrono::milliseconds limit = std::chrono::seconds(5)) {
        const auto ready = result_of<call_result<void, nothing>>(
            [&](auto done) { host_of(name).wait_until_ready(limit, done); });
        return ready.has_value() ? "" : ready.error().reason;
    }
    /// Waits until some more writes are acknowledged.
    void wait_for_writes(std::size_t count = 20) {
        // The writes that have waited for a leader are acknowledged at once, and must not count.
        const std::size_t before = acknowledged.size();
        wait_until([&] { return acknowledged.size() > before; });
        world.run_for(std::chrono::milliseconds(200));
        const std::size_t wanted = acknowledged.size() + count;
        wait_until([&] { return acknowledged.size() >= wanted; });
    }
    /// Stops the client, and lets its last writes reach all nodes.
    void stop_writing() {
        is_writing = false;
        world.run_for(std::chrono::seconds(3));
    }
    /// Returns the number of acknowledged writes that a state lacks.
    [[nodiscard]] std::size_t lost_in(const written_numbers& state) const {
        std::size_t lost = 0;
        for (const std::uint64_t number : acknowledged)
            if (!state.contains(number)) ++lost;
        return lost;
    }

    bool is_writing = true;
    written_numbers acknowledged;
    sim::world world;

private:
    /// The program of a node.
    virtual void run_node(host& node) = 0;
    /// Sends a write to a node, and adds its number to `acknowledged` once it is.
    virtual void write(const std::string& name, std::uint64_t number) = 0;

    void write_later() {
        world.after(std::chrono::milliseconds(50), [this] {
            if (is_writing)
                for (const std::string& name : running()) write(name, ++written_);
            write_later();
        });
    }

    std::uint64_t written_ = 0;
    std::uint64_t wiped_ = 0;
    sim::host_network network_{world};
};

}  // namespace coterie::test
