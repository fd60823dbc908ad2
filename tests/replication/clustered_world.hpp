// SPDX-License-Identifier: BSL-1.0
#pragma once

// Simulated hosts with a `clustered_map` on a `logged_store`, and clients that know what they must read.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/split_brain.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/clustered_map.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

namespace coterie::test {

enum class membership_by : std::uint8_t {
    swim,
    resolver
};

class clustered_world {
public:
    using cluster = replication::clustered_map<std::string, text>;
    using names = std::vector<std::string>;
    using change_result = call_result<replication::ring_view, replication::ring_errc>;
    static constexpr int key_count = 60;

    explicit clustered_world(const names& founders, std::uint32_t replicas = 3,
                             std::uint64_t seed = 1, replication::clustered_map_options how = {},
                             membership_by members = membership_by::swim)
        : world(seed),
          copies(replicas),
          first_ring(ring_of(founders, copies)),
          options(std::move(how)),
          net_(world),
          random_(seed, "clients"),
          members_(members),
          founders_(founders.size()) {
        for (const std::string& name : founders) start(name);
        world.run_for(std::chrono::seconds(5));
    }

    /// Starts a node with `first_ring` and `options` as they are now. Its disk stays from an earlier start.
    void start(const std::string& name) {
        if (const auto known = world.find(name))
            world.restart(*known);
        else
            net_.add(name, [this](host& node) { run_node(node); });
    }
    /// Starts a node that runs SWIM and no map.
    void start_without_map(const std::string& name) {
        net_.add(name, [](host& node) {
            const membership::swim_identity self{.name = node.name(), .address = node.address()};
            REQUIRE(node.add("members", membership::swim(self)).has_value());
        });
    }
    /// Returns what a node lacks to be ready, or an empty text.
    std::string why_not_ready(const std::string& name) {
        std::string reason = "no result";
        world.program<sim::host>(id(name))->wait_until_ready(
            std::chrono::seconds(1),
            [&](const auto& result) { reason = result.has_value() ? "" : result.error().reason; });
        world.run_for(std::chrono::seconds(2));
        return reason;
    }
    void crash(const std::string& name) {
        running_.erase(name);
        world.crash(id(name));
    }
    void wipe(const std::string& name) {
        crash(name);
        world.at(id(name)).disk().wipe();
    }
    void isolate(const names& some) {
        std::vector<trace::node_id> side;
        for (const std::string& name : some) side.push_back(id(name));
        world.partition({side});
    }

    [[nodiscard]] trace::node_id id(const std::string& name) const {
        return world.find(name).value_or(world.node_count());
    }
    [[nodiscard]] const cluster& operator[](const std::string& name) const {
        return running_.at(name);
    }
    [[nodiscard]] replication::replica_status store_of(const std::string& name) const {
        return running_.at(name).map().protocol().status().copies;
    }
    /// Requires: membership_by::resolver.
    [[nodiscard]] const membership::split_brain_resolver& resolver_of(const std::string& name) {
        auto* const node = world.program<sim::host>(id(name));
        return node->find<membership::split_brain_resolver>("members")->protocol();
    }
    [[nodiscard]] placement::hash_ring ring(const names& nodes) const {
        return ring_of(nodes, copies);
    }

    /// Begins a change of the ring. Its result is put into `result`.
    void begin_change(const std::string& through, const names& nodes,
                      std::optional<change_result>& result,
                      std::chrono::seconds timeout = std::chrono::minutes(5)) {
        running_.at(through).ring().change(ring(nodes), timeout,
                                           [&result](change_result r) { result = std::move(r); });
    }
    change_result wait_for(const std::optional<change_result>& result) {
        REQUIRE(world.run_until([&] { return result.has_value(); }, std::chrono::minutes(10)));
        return result.value();  // NOLINT(bugprone-unchecked-optional-access): see above
    }
    change_result change(const std::string& through, const names& nodes,
                         std::chrono::seconds timeout = std::chrono::minutes(5)) {
        std::optional<change_result> result;
        begin_change(through, nodes, result, timeout);
        return wait_for(result);
    }

    /// Makes a write or a read through some running node in each interval, until `stop_load`.
    void start_load(std::chrono::milliseconds interval) {
        is_loaded_ = true;
        next_request(interval);
    }
    void stop_load() {
        is_loaded_ = false;
        world.run_for(std::chrono::seconds(2));
    }
    /// Writes each key once, and waits.
    void write_all(const std::string& through) {
        const std::uint64_t before = writes;
        for (int key = 0; key < key_count; ++key) write(running_.at(through), key);
        world.run_for(std::chrono::seconds(2));
        REQUIRE(writes == before + key_count);
    }
    /// Reads each key. Returns: how many reads have succeeded. A wrong value counts in `stale_reads`.
    std::uint64_t read_all(const std::string& through) {
        const std::uint64_t before = reads;
        for (int key = 0; key < key_count; ++key) read(running_.at(through), key);
        world.run_for(std::chrono::seconds(2));
        return reads - before;
    }

    sim::world world;
    std::uint32_t copies;  ///< in the rings that `ring` makes
    replication::ring_view first_ring;
    std::string map_name = "names";
    replication::clustered_map_options options;
    std::uint64_t writes = 0;    ///< that were acknowledged
    std::uint64_t reads = 0;     ///< that have succeeded
    std::uint64_t failures = 0;  ///< requests that have ended with an error
    /// The reads that have missed a write which was acknowledged before they began.
    std::uint64_t stale_reads = 0;

private:
    void add_resolver(host& node) const {
        membership::resolver_options resolving{.founders = founders_};
        resolving.swim.contacts = {"a", "b"};
        membership::split_brain_resolver resolver({.name = node.name(), .address = node.address()},
                                                  membership::keep_majority{}, resolving);
        const auto added = node.add("members", std::move(resolver));
        REQUIRE(added.has_value());
    }
    void run_node(host& node) {
        if (members_ == membership_by::resolver) add_resolver(node);
        sim::disk& disk = static_cast<sim::host&>(node).machine().disk();
        auto store = replication::logged_store<std::string, text, sim::disk>::open(disk, "store");
        const auto added = cluster::add(node, map_name, first_ring, options);
        REQUIRE(store.has_value());
        REQUIRE(added.has_value());
        added->map().on_event(replication::store_driver(added->map(), *std::move(store)));
        running_.insert_or_assign(node.name(), *added);
    }

    void next_request(std::chrono::milliseconds interval) {
        if (!is_loaded_) return;
        auto through = running_.begin();
        std::advance(through, uniform_below(random_, running_.size()));
        const int key = uniform_between(random_, 0, key_count - 1);
        if (bernoulli(random_, 0.5))
            write(through->second, key);
        else
            read(through->second, key);
        world.after(interval, [this, interval] { next_request(interval); });
    }
    // The values count up, and so must their timestamps.
    void write(const cluster& through, int key) {
        const std::uint64_t number = ++last_value_;
        through.map().write(std::to_string(key), std::to_string(number), std::chrono::seconds(1),
                            [this, key, number](const auto& result) {
                                ++(result.has_value() ? writes : failures);
                                if (result.has_value())
                                    acknowledged_[key] = std::max(acknowledged_[key], number);
                            });
    }
    void read(const cluster& through, int key) {
        through.map().read(std::to_string(key), std::chrono::seconds(1),
                           [this, least = acknowledged_[key]](const auto& result) {
                               ++(result.has_value() ? reads : failures);
                               if (!result.has_value()) return;
                               const std::string* const found = result->get_if();
                               if ((found == nullptr ? 0 : std::stoull(*found)) < least)
                                   ++stale_reads;
                           });
    }

    sim::host_network net_;
    rng random_;
    membership_by members_;
    std::size_t founders_;
    std::map<std::string, cluster> running_;
    std::map<int, std::uint64_t> acknowledged_;
    std::uint64_t last_value_ = 0;
    bool is_loaded_ = false;
};

}  // namespace coterie::test
