// SPDX-License-Identifier: BSL-1.0

// The fault test of long absences from a replicated map. Nodes crash, are cut off and lose power together, for times on
// both sides of the grace period, and also while they catch up. An operator empties each store that its node refuses.
//
// Each key is written once and deleted at most once. No read may return a deleted key, or miss another one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;

namespace {

class absences {
public:
    absences(std::uint64_t seed, test::fault_counts& counts)
        : counts_(&counts), random_(seed, "absences"), nodes_(nodes_of(seed)) {}

    void run() {
        map_.run(std::chrono::seconds(3));
        map_.lose_if([this](const auto&) { return bernoulli(random_, 0.02); });
        for (int step = 0; step < 40; ++step) {
            if (bernoulli(random_, 0.4)) strike();
            if (bernoulli(random_, 0.4)) mend();
            for (int request = 0; request < 4; ++request) use_map();
            if (bernoulli(random_, 0.5)) empty_refused_store();
            map_.run(any_time());
        }
        check_recovery();
    }

private:
    /// Ten days of the default would take too long. The other options are the defaults.
    static constexpr std::chrono::seconds grace{20};

    static std::vector<std::string> nodes_of(std::uint64_t seed) {
        std::vector<std::string> nodes{"a", "b", "c", "d", "e"};
        nodes.resize(static_cast<std::size_t>(3 + seed % 3));
        return nodes;
    }
    const std::string& any_node() { return nodes_[uniform_below(random_, nodes_.size())]; }
    std::chrono::milliseconds any_time() {
        const std::chrono::milliseconds longest = bernoulli(random_, 0.3) ? 2 * grace : grace / 10;
        return std::chrono::milliseconds(
            uniform_between(random_, std::int64_t{0}, longest.count()));
    }

    void strike() {
        if (bernoulli(random_, 0.2)) {
            ++(*counts_)["outages"];
            for (const std::string& name : nodes_) map_.crash(name);
            map_.wait(2 * any_time());
            for (const std::string& name : nodes_)
                if (bernoulli(random_, 0.8)) start(name);
        } else if (bernoulli(random_, 0.5)) {
            map_.isolate(any_node());
        } else {
            map_.crash(any_node());
        }
    }
    void mend() {
        if (bernoulli(random_, 0.5)) map_.heal();
        for (const std::string& name : nodes_)
            if (!map_.is_running(name) && bernoulli(random_, 0.7)) start(name);
    }
    /// The node may crash again between any two messages.
    void start(const std::string& name) {
        map_.start(name);
        if (!bernoulli(random_, 0.3)) return;
        for (int left = uniform_between(random_, 0, 40); left > 0 && !map_.mail().empty(); --left)
            map_.deliver_next();
        map_.restart(name);
    }
    void empty_refused_store() {
        for (const std::string& name : nodes_) {
            if (!map_.is_running(name) || map_[name].status().copies.store_refused == 0) continue;
            ++(*counts_)["refused stores"];
            map_.wipe(name);
            start(name);
            return;
        }
    }

    void use_map() {
        const std::string& through = any_node();
        if (!map_.is_running(through)) return;
        if (keys_ == 0 || bernoulli(random_, 0.25)) return write(through, keys_++, "value");
        const int key = uniform_between(random_, 0, keys_ - 1);
        if (bernoulli(random_, 0.3) && has_value_.contains(key))
            return write(through, key, std::nullopt);
        if (read(through, key)) ++(*counts_)["reads"];
    }
    void write(const std::string& through, int key, const std::optional<std::string>& value) {
        // A deletion must have a later timestamp than the write, and one that fails may still take effect.
        map_.run(std::chrono::milliseconds(2));
        if (has_value_.contains(key) && has_value_.at(key)) has_value_.erase(key);
        if (map_.write(through, std::to_string(key), value).result != replication::outcome::ok)
            return;
        has_value_[key] = value.has_value();
    }
    /// Returns: whether the read succeeds.
    bool read(const std::string& through, int key) {
        const auto response = map_.read(through, std::to_string(key));
        if (response.result != replication::outcome::ok) return false;
        CAPTURE(key, through);
        if (has_value_.contains(key)) REQUIRE((response.value.has_value()) == has_value_.at(key));
        return true;
    }

    void check_recovery() {
        map_.lose_if({});
        map_.heal();
        for (const std::string& name : nodes_)
            if (!map_.is_running(name)) map_.start(name);
        for (std::size_t round = 0; round <= nodes_.size(); ++round) {
            map_.run(grace);
            empty_refused_store();
        }
        for (int key = 0; key < keys_; ++key) REQUIRE(read(any_node(), key));
        for (const std::string& name : nodes_) {
            const auto status = map_[name].status().copies;
            REQUIRE(status.store_refused == 0);
            REQUIRE(status.complete == status.ranges);
            (*counts_)["purged keys"] += status.forgotten;
        }
    }

    test::fault_counts* counts_;
    rng random_;
    std::vector<std::string> nodes_;
    test::small_texts map_{nodes_, 3, {.copies = {.grace = grace}}};
    int keys_ = 0;
    std::map<int, bool> has_value_;  // for the keys whose last write was acknowledged
};

test::fault_counts run_absences(std::uint64_t seeds) {
    test::fault_counts counts;
    for (std::uint64_t seed = test::seed(); seed - test::seed() < seeds; ++seed) {
        CAPTURE(seed);
        absences(seed, counts).run();
    }
    return counts;
}

}  // namespace

TEST_CASE("long absences of replicas revive no key and lose none", "[slow]") {
    test::fault_counts counts = run_absences(20);
    CHECK(counts["outages"] >= 20);
    CHECK(counts["refused stores"] >= 10);
    CHECK(counts["purged keys"] >= 20);
    CHECK(counts["reads"] >= 200);
}

TEST_CASE("long absences of replicas revive no key in 1,000 seeds", "[.sweep]") {
    const std::uint64_t seeds = test::seeds_or(1000);
    test::fault_counts counts = run_absences(seeds);
    test::print_counts(std::to_string(seeds) + " seeds from " + std::to_string(test::seed()),
                       counts);
    CHECK(counts["reads"] >= seeds);
}
