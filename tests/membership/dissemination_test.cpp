// SPDX-License-Identifier: BSL-1.0

// How many rounds of gossip it takes until all know something, and how often some never do: the numbers of
// membership.json.
//
// Their model is that of `swim` where nodes go in step: each passes news on from the round after that in which it has
// heard it, to `fanout` others at a time, until it has sent so many datagrams as `retransmit_limit` says.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>

#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/membership/swim_timing.hpp>

#include "membership/cluster.hpp"
#include "membership/published.hpp"
#include "support/catch.hpp"
#include "support/sanitized.hpp"
#include "support/skip.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using test::number;

// A seed of its own, always the same.
TEST_CASE("gossip takes as many rounds, and misses somebody as often, as published") {
    membership::swim_options o;
    o.staggers = false;
    o.probe_interval = 24h;
    o.push_pull_interval = 0s;
    std::size_t n = 0;
    std::unique_ptr<test::cluster> nodes;
    test::for_each_row(test::published("gossip_dissemination"), [&](const auto& column) {
        const auto wanted = [&](const char* name) {
            return static_cast<std::size_t>(number(column(name)));
        };
        if (test::is_sanitized && wanted("N") > 128) {
            test::skip("clusters of more than 128 nodes are too slow under a sanitizer");
            return;
        }
        // To introduce many nodes to each other takes longer than a trial with them.
        if (n != wanted("N") || o.gossip_fanout != wanted("fanout") ||
            o.retransmit_multiplier != wanted("mult")) {
            n = wanted("N");
            o.gossip_fanout = wanted("fanout");
            o.retransmit_multiplier = wanted("mult");
            nodes = std::make_unique<test::cluster>(n, o, n);
            nodes->set_loss(1);
            while (nodes->status(0).news > 0) nodes->run_for(1s);
            nodes->run_for(o.gossip_interval / 2);
        }
        nodes->set_loss(number(column("loss")));
        std::size_t knowing = 0;
        nodes->on_event([&](const test::cluster_event& e) {
            if (e.what == membership::swim_event_kind::broadcast) ++knowing;
        });

        const std::size_t limit = membership::retransmit_limit(o.retransmit_multiplier, n);
        const std::size_t trials =
            std::clamp<std::size_t>(test::tries(200'000) / (n * limit), 20, 2'000);
        test::sample rounds;
        for (std::size_t i = 0; i < trials; ++i) {
            knowing = 1;
            nodes->broadcast(0, "news");
            for (std::size_t round = 1, last = 0; round <= last + limit; ++round) {
                const std::size_t before = knowing;
                nodes->run_for(o.gossip_interval);
                if (knowing == before) continue;
                last = round;
                if (knowing == n) rounds.add(static_cast<double>(round));
            }
        }
        const double its_trials = number(column("trials"));
        test::check_mean(rounds, number(column("mean_rounds_to_all")),
                         rounds.deviation() / std::sqrt(its_trials));
        const double count = static_cast<double>(trials);
        const double missed = 1 - rounds.count / count;
        const double published = number(column("frac_runs_incomplete"));
        test::check_share(missed, count, published, its_trials,
                          (missed * count + published * its_trials) / (count + its_trials));
    });
}
