// SPDX-License-Identifier: BSL-1.0

// After any schedule of partitions, all nodes that are up find each other again.
//
// There are 200 schedules, or as many as COTERIE_TEST_SEEDS says.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/membership/swim_timing.hpp>

#include "membership/cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// How long it may take after the end of the last partition, for that many members, the crashed among them.
///
/// A suspicion from before the end may still come to its verdict. From then on a node tells each member that it believes dead
/// of that, one after another. Where k are dead and u are up it tells min(1, k / u) of them in a probe interval, so that it
/// comes to each within max(k, u) intervals. Who is alive objects. An interval is up to `health_levels` times as long for a
/// node that had trouble itself. What has been learned last takes a moment to spread.
std::chrono::nanoseconds time_to_merge(const membership::swim_options& o, std::size_t members) {
    const auto verdict =
        membership::suspicion_timeout(o.suspicion_multiplier, members, o.probe_interval) *
        static_cast<int>(o.suspicion_max_multiplier);
    const auto told = o.probe_interval * o.health_levels * static_cast<int>(members);
    return verdict + told + 5s;
}

class schedule {
public:
    schedule(std::size_t members, std::uint64_t seed)
        : members_(members),
          nodes_(members, options_, seed),
          random_(seed, "schedule"),
          is_up_(members, true) {}

    /// Returns: how long it took until all had found each other again, or the time that it may take.
    std::chrono::nanoseconds run() {
        nodes_.run_for(5s);
        for (std::uint64_t left = 1 + uniform_below(random_, 4); left > 0; --left) {
            if (bernoulli(random_, .3)) crash_somebody();
            make_trouble();
            nodes_.run_for(some_time());
            if (bernoulli(random_, .5)) nodes_.heal();
            if (bernoulli(random_, .5)) nodes_.run_for(some_time());
        }
        nodes_.heal();
        const auto healed_at = nodes_.now();
        const auto limit = time_to_merge(options_, members_);
        while (!is_merged() && nodes_.now() - healed_at < limit) nodes_.run_for(100ms);
        return nodes_.now() - healed_at;
    }

    /// Whether each that is up knows that all others are up that are, and no others.
    [[nodiscard]] bool is_merged() const {
        for (std::size_t a = 0; a < members_; ++a)
            for (std::size_t b = 0; b < members_ && is_up_[a]; ++b)
                if ((nodes_.belief(a, b) == membership::member_state::alive) != is_up_[b])
                    return false;
        return true;
    }

    test::cluster& nodes() { return nodes_; }
    [[nodiscard]] std::chrono::nanoseconds limit() const {
        return time_to_merge(options_, members_);
    }

private:
    // From a second to four minutes; each factor of two is as likely.
    std::chrono::nanoseconds some_time() {
        return std::chrono::milliseconds(uniform_between(random_, 1'000, 2'000)) *
               (1 << uniform_below(random_, 7));
    }

    void crash_somebody() {
        const std::size_t chosen = uniform_below(random_, members_);
        if (std::ranges::count(is_up_, true) <= 2 || !is_up_[chosen]) return;
        is_up_[chosen] = false;
        nodes_.crash(chosen);
    }

    // Parts, or single links that carry nothing one way, or both.
    void make_trouble() {
        const std::uint64_t kind = uniform_below(random_, 3);
        if (kind != 0) {
            std::vector<std::vector<std::uint32_t>> parts(2 + uniform_below(random_, members_ - 1));
            for (std::uint32_t i = 0; i < members_; ++i)
                parts[uniform_below(random_, parts.size())].push_back(i);
            nodes_.partition(parts);
        }
        if (kind == 1) return;
        const double share = .1 * static_cast<double>(1 + uniform_below(random_, 9));
        for (std::size_t a = 0; a < members_; ++a)
            for (std::size_t b = 0; b < members_; ++b)
                if (a != b && bernoulli(random_, share)) nodes_.cut(a, b);
    }

    std::size_t members_;
    membership::swim_options options_;
    test::cluster nodes_;
    rng random_;
    std::vector<bool> is_up_;
};

}  // namespace

TEST_CASE("all find each other again after any partitions") {
    for (std::uint64_t i = 0; i < test::seeds_or(200); ++i) {
        INFO("schedule " << i);
        schedule s(3 + i % 7, test::seed() + i);
        const auto took = s.run();
        REQUIRE(took < s.limit());
        s.nodes().run_for(1min);
        REQUIRE(s.is_merged());
    }
}

TEST_CASE("two that are left find each other among any number of dead") {
    for (std::uint32_t members = 3; members <= 18; ++members) {
        INFO(members << " members");
        const membership::swim_options o;
        test::cluster nodes(members, o, test::seed());
        nodes.run_for(5s);
        nodes.partition({{0}, {1}});
        for (std::uint32_t i = 2; i < members; ++i) nodes.crash(i);
        const auto knows_other = [&] {
            return nodes.belief(0, 1) == membership::member_state::alive &&
                   nodes.belief(1, 0) == membership::member_state::alive;
        };
        nodes.run_for(5min);
        REQUIRE_FALSE(knows_other());
        nodes.heal();
        nodes.run_for(time_to_merge(o, members));
        REQUIRE(knows_other());
    }
}
