// SPDX-License-Identifier: BSL-1.0
//
// Seeded partitions of a cluster of `split_brain_resolver`, for each strategy. Two sides never both stay active, and the
// side that a model of the strategy names does stay active.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>

#include <coterie/core/random.hpp>
#include <coterie/membership/resolver_options.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/links.hpp>
#include <coterie/sim/node_clock.hpp>
#include <coterie/trace/node_id.hpp>

#include "membership/resolver_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"

namespace coterie::test {
namespace {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;
using trace::node_id;

enum class cut_kind : std::uint8_t {
    symmetric,
    one_way,    // one side hears the other, and is not heard
    staggered,  // the links between the sides fail one by one
    peeled,     // the nodes of one side go over to it one by one
    scattered,  // any links fail, each in one direction
    turbulent,  // a partition with joins, restarts, pauses, delayed messages and perhaps a heal
};
constexpr std::array cut_names{"symmetric", "one-way",   "staggered",
                               "peeled",    "scattered", "turbulent"};

class partition_run {
public:
    partition_run(strategy_kind strategy, cut_kind cut, std::uint64_t seed)
        : strategy_(strategy),
          cut_(cut),
          random_(seed, "partition"),
          cluster_(make_cluster(seed)) {}

    /// Returns whether a side has stayed active.
    bool run() {
        cluster_.ends_processes = below(2) == 0;
        REQUIRE(cluster_.found());
        disturb_network_and_clocks();
        cluster_.world.run_for(within(seconds(10)));
        choose_sides();
        inject();
        cluster_.world.run_for(span_ + (cut_ == cut_kind::turbulent ? seconds(130) : seconds(40)));
        for (int i = 0; i < 150 && !cluster_.is_settled(); ++i) cluster_.world.run_for(seconds(10));

        const node_ids active = cluster_.active();
        CAPTURE(size_, first_, active, is_wan_, cluster_.describe_nodes());
        INFO(cluster_.violations);
        CHECK(cluster_.violations.empty());
        CHECK(cluster_.is_settled());
        CHECK(is_connected(active));
        if (cut_ <= cut_kind::one_way) CHECK(active == modelled_survivors());
        if (cut_ == cut_kind::staggered && !modelled_survivors().empty()) CHECK(!active.empty());
        return !active.empty();
    }

private:
    node_id below(std::size_t bound) { return static_cast<node_id>(uniform_below(random_, bound)); }
    nanoseconds within(nanoseconds most) {
        return nanoseconds(uniform_below(random_, static_cast<std::uint64_t>(most.count())));
    }

    resolver_cluster make_cluster(std::uint64_t seed) {
        membership::resolver_options options{.founders = size_};
        if (is_wan_) {
            options.swim = membership::swim_options::wan();
        } else if (below(2) == 0) {
            options.stability = {.quiet_for = seconds(7), .unstable_for = seconds(5)};
            if (below(2) == 0) options.stop_after = seconds(10);
        }
        return make_resolver_cluster(seed, strategy_, options);
    }

    void disturb_network_and_clocks() {
        const bool is_rough = cut_ >= cut_kind::peeled;
        cluster_.world.links().set_profile(
            {.delay = sim::latency::uniform(milliseconds(1),
                                            is_wan_ ? milliseconds(300) : milliseconds(20)),
             .loss = is_rough ? 0.04 * below(3) : 0,
             .duplication = 0.02});
        for (node_id id = 0; id < size_ && is_rough; ++id)
            cluster_.world.set_drift(id, sim::ppm(100'000 * (std::int64_t{below(3)} - 1)));
    }

    void choose_sides() {
        for (node_id id = 0; id < size_; ++id) second_.push_back(id);
        for (node_id count = 1 + below(size_ - 1); count > 0; --count) {
            const auto chosen = second_.begin() + below(second_.size());
            first_.push_back(*chosen);
            second_.erase(chosen);
        }
        std::ranges::sort(first_);
    }

    void cut_later(node_id from, node_id to, nanoseconds delay) {
        cluster_.world.after(delay, [this, from, to] { cluster_.world.cut(from, to); });
    }

    void inject() {
        switch (cut_) {
            case cut_kind::symmetric: return cluster_.world.partition({first_});
            case cut_kind::one_way:
                for (const node_id a : first_)
                    for (const node_id b : second_) cluster_.world.cut(a, b);
                return;
            case cut_kind::staggered:
                for (const node_id a : first_) {
                    for (const node_id b : second_) {
                        cut_later(a, b, within(span_));
                        cut_later(b, a, within(span_));
                    }
                }
                return;
            case cut_kind::peeled: return peel();
            case cut_kind::scattered: return scatter();
            case cut_kind::turbulent: return stir();
        }
    }

    void peel() {
        node_ids gone;
        for (const node_id id : first_) {
            gone.push_back(id);
            cluster_.world.partition({gone});
            cluster_.world.run_for(within(span_));
        }
    }

    void scatter() {
        const node_id tenths = 1 + below(5);
        for (node_id from = 0; from < size_; ++from) {
            for (node_id to = 0; to < size_; ++to) {
                if (from != to && below(10) < tenths) cut_later(from, to, within(span_));
            }
        }
    }

    // Fewer than `founders` nodes start anew, since so many may found a second cluster.
    void stir() {
        sim::world& world = cluster_.world;
        const auto split_at = within(seconds(10));
        world.after(split_at, [this] { cluster_.world.partition({first_}); });
        for (node_id count = below(std::min<node_id>(size_, 4)); count > 0; --count) {
            if (below(2) == 0) {
                world.after(within(span_), [&world, id = below(size_)] { world.restart(id); });
            } else {
                world.after(within(2 * split_at + nanoseconds(1)), [this] { add_to_a_side(); });
            }
        }
        for (node_id count = below(3); count > 0; --count) {
            const node_id id = below(size_);
            const auto begin = within(span_);
            world.after(begin, [&world, id] { world.pause(id); });
            world.after(begin + within(seconds(90)), [&world, id] { world.resume(id); });
        }
        for (node_id count = below(2 * size_); count > 0; --count) {
            world.after(within(span_),
                        [this, from = below(size_), to = below(size_)] { delay_link(from, to); });
        }
        if (below(2) == 0) world.after(split_at + within(seconds(70)), [&world] { world.heal(); });
    }

    void add_to_a_side() {
        const bool is_split = !is_open(first_.front(), second_.front());
        const node_id id = cluster_.add();
        (below(2) == 0 ? first_ : second_).push_back(id);
        if (is_split) cluster_.world.partition({first_});
    }

    void delay_link(node_id from, node_id to) {
        if (from == to || !is_open(from, to)) return;
        sim::world& world = cluster_.world;
        world.hold(from, to);
        world.after(within(seconds(60)), [&world, from, to] {
            if (world.links().state_of(from, to) == sim::links::state::held)
                world.release(from, to);
        });
    }

    [[nodiscard]] bool is_open(node_id from, node_id to) const {
        return cluster_.world.links().state_of(from, to) != sim::links::state::cut;
    }

    /// Whether the nodes are one side: links that work in both directions join them.
    [[nodiscard]] bool is_connected(const node_ids& nodes) const {
        node_ids reached(nodes.begin(), nodes.begin() + (nodes.empty() ? 0 : 1));
        for (std::size_t i = 0; i < reached.size(); ++i) {
            for (const node_id id : nodes) {
                const bool is_new = std::ranges::find(reached, id) == reached.end();
                if (is_new && is_open(reached[i], id) && is_open(id, reached[i]))
                    reached.push_back(id);
            }
        }
        return reached.size() == nodes.size();
    }

    /// The table of strategies in docs/split-brain.md. Node 0 has the lowest name, and is the oldest.
    [[nodiscard]] node_ids modelled_survivors() const {
        const node_ids& with_0 = first_.front() == 0 ? first_ : second_;
        const node_ids& without_0 = first_.front() == 0 ? second_ : first_;
        const node_ids& larger = without_0.size() > with_0.size() ? without_0 : with_0;
        switch (strategy_) {
            case strategy_kind::majority:
            case strategy_kind::lease: return larger;
            case strategy_kind::quorum: return larger.size() > size_ / 2 ? larger : node_ids{};
            case strategy_kind::oldest: return with_0.size() == 1 ? larger : with_0;
            case strategy_kind::referee:
                return std::ranges::binary_search(first_, node_id{1}) ? first_ : second_;
            case strategy_kind::everybody: break;
        }
        return {};
    }

    strategy_kind strategy_;
    cut_kind cut_;
    rng random_;
    node_id size_ = below(20) == 0 ? 15 : 2 + below(8);
    bool is_wan_ = below(4) == 0;
    nanoseconds span_ = seconds(1) + within(seconds(90));  // of the faults
    node_ids first_;
    node_ids second_;
    resolver_cluster cluster_;
};

/// Runs so many partitions for each strategy. Returns: a table of the runs in which a side has stayed active.
std::string run_partitions(std::uint64_t count) {
    std::string table;
    for (std::size_t strategy = 0; strategy < strategy_names.size(); ++strategy) {
        std::array<int, cut_names.size()> runs{};
        std::array<int, cut_names.size()> survived{};
        for (std::uint64_t i = 0; i < count; ++i) {
            const std::uint64_t run_seed = seed() + i;
            const std::size_t cut = run_seed % cut_names.size();
            INFO(strategy_names[strategy] << ", " << cut_names[cut] << ", seed " << run_seed);
            partition_run run(static_cast<strategy_kind>(strategy), static_cast<cut_kind>(cut),
                              run_seed);
            runs[cut] += 1;
            survived[cut] += run.run() ? 1 : 0;
        }
        table += strategy_names[strategy];
        for (std::size_t cut = 0; cut < cut_names.size(); ++cut) {
            table += std::string(", ") + cut_names[cut] + ' ' + std::to_string(survived[cut]) +
                     '/' + std::to_string(runs[cut]);
        }
        table += '\n';
    }
    return table;
}

TEST_CASE("one side at most stays active, in one partition of each kind") { run_partitions(6); }

TEST_CASE("one side at most stays active, in 60 partitions for each strategy", "[slow]") {
    run_partitions(60);
}

TEST_CASE("one side at most stays active, in 2,000 partitions for each strategy", "[.sweep]") {
    std::fputs(run_partitions(seeds_or(2'000)).c_str(), stdout);
}

}  // namespace
}  // namespace coterie::test
