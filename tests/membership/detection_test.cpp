// SPDX-License-Identifier: BSL-1.0

// How soon somebody asks a member that is dead, and how often a healthy one is accused: the numbers of membership.json.
//
// Nodes go in step, so that an interval is a period of the paper. Suspicions last for ever: nobody is taken for dead.
// Each test has a seed of its own, always the same.

#include <algorithm>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

#include "membership/cluster.hpp"
#include "membership/published.hpp"
#include "support/catch.hpp"
#include "support/sanitized.hpp"
#include "support/skip.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using test::number;

namespace {

constexpr double exactly = std::numeric_limits<double>::infinity();

membership::swim_options in_periods(membership::probe_order order) {
    membership::swim_options o;
    o.order = order;
    o.staggers = false;
    o.indirect_probes = 0;
    o.health_levels = 1;
    o.suspicion_multiplier = 100'000;
    // News are sent once. Who has missed an objection hears it with the answer to its next ping.
    o.gossip_fanout = 0;
    o.retransmit_multiplier = 0;
    o.push_pull_interval = 0s;
    o.max_reports = 0;
    return o;
}

/// Calls `f(accuser, accused)` for each probe that is not answered in the next period.
template <class F>
void run_period(test::cluster& nodes, F&& f) {
    nodes.on_event([&](const test::cluster_event& e) {
        if (e.what == membership::swim_event_kind::unanswered) f(e.at, e.member);
    });
    nodes.run_for(1s);
}

}  // namespace

// Nothing arrives. So each member is as good as dead to all others, and each gives a trial.
TEST_CASE("a dead member is asked as soon as published") {
    test::for_each_row(test::published("swim_detection"), [](const auto& column) {
        const auto n = static_cast<std::size_t>(number(column("N")));
        if (test::is_sanitized && n > 128) {
            test::skip("clusters of more than 128 nodes are too slow under a sanitizer");
            return;
        }
        const bool is_random = column("mode") == "random";
        test::cluster nodes(n,
                            in_periods(is_random ? membership::probe_order::random
                                                 : membership::probe_order::round_robin),
                            n);
        nodes.set_loss(1);
        nodes.run_for(1s);
        test::sample periods;
        while (periods.count < test::tries(8'000)) {
            std::vector<bool> is_found(n);
            std::size_t found = 0;
            int period = 0;
            while (found < n) {
                ++period;
                run_period(nodes, [&](std::size_t, std::size_t dead) {
                    if (is_found[dead]) return;
                    is_found[dead] = true;
                    ++found;
                    periods.add(period);
                });
            }
        }
        test::check_mean(periods, number(column("mean_periods")), number(column("se")));
        const auto others = static_cast<double>(n - 1);
        if (is_random) test::check_mean(periods, 1 / (1 - std::pow(1 - 1 / others, others)), 0);
    });
}

// A member dies at any moment of an observer's round.
TEST_CASE("one observer asks a dead member as soon as published") {
    test::for_each_row(test::published("swim_round_robin_single_observer"), [](const auto& column) {
        const auto n = static_cast<std::size_t>(number(column("N")));
        const std::size_t worst = 2 * (n - 1) - 1;
        test::cluster nodes(n, in_periods(membership::probe_order::round_robin), n);
        nodes.set_loss(1);
        nodes.run_for(1s);
        // Of each observer: who is dead, and for how many periods. It is negative until the member dies.
        struct trial {
            std::size_t dead = 0;
            std::int64_t periods = 0;
        };
        std::vector<trial> trials(n);
        rng random(1, "observer", n);
        const auto begin = [&](std::size_t observer) {
            const std::size_t other = uniform_below(random, n - 1);
            trials[observer] = {
                .dead = other + (other >= observer ? 1 : 0),
                .periods = -static_cast<std::int64_t>(uniform_below(random, n - 1))};
        };
        for (std::size_t i = 0; i < n; ++i) begin(i);
        test::sample periods;
        double longest = 0;
        while (periods.count < test::tries(3'000)) {
            for (trial& t : trials) ++t.periods;
            run_period(nodes, [&](std::size_t observer, std::size_t asked) {
                const trial t = trials[observer];
                if (t.dead != asked || t.periods <= 0) return;
                periods.add(static_cast<double>(t.periods));
                longest = std::max(longest, static_cast<double>(t.periods));
                begin(observer);
            });
        }
        test::check_mean(periods, number(column("mean")), 0);
        CHECK(longest <= static_cast<double>(worst));
        CHECK(std::stod(column("max_bound").template get<std::string>()) <=
              static_cast<double>(worst));
    });
}

TEST_CASE("a healthy member is accused as often as published") {
    test::for_each_row(test::published("swim_false_accusation"), [](const auto& column) {
        const auto n = static_cast<std::size_t>(number(column("N")));
        membership::swim_options o = in_periods(membership::probe_order::random);
        o.indirect_probes = static_cast<std::size_t>(number(column("k")));
        test::cluster nodes(n, o, n);
        nodes.set_loss(number(column("loss")));
        nodes.run_for(1s);
        double accused = 0;
        double trials = 0;
        for (; trials < test::tries(15'000); trials += static_cast<double>(n)) {
            std::vector<bool> is_accused(n);
            run_period(nodes, [&](std::size_t, std::size_t member) { is_accused[member] = true; });
            accused += static_cast<double>(std::count(is_accused.begin(), is_accused.end(), true));
        }
        const double expected = number(column("closed_form"));
        test::check_share(accused / trials, trials, number(column("mc_prob")),
                          number(column("trials")), expected);
        test::check_share(accused / trials, trials, expected, exactly, expected);
    });
}
