// SPDX-License-Identifier: BSL-1.0

// What the library promises to be the same everywhere although it computes with real numbers: delays, simulations,
// strategies, probabilities, throttles, suspicions, places of keys. Each is compared with tests/data/same_results.txt, to
// the last bit, in programs that are compiled in different ways: see tests/CMakeLists.txt.

#include <array>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/random.hpp>
#include <coterie/membership/phi.hpp>
#include <coterie/membership/phi_accrual.hpp>
#include <coterie/placement/bounded_loads.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/maglev.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/rendezvous.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/quorum/analysis.hpp>
#include <coterie/quorum/answer_time.hpp>
#include <coterie/quorum/at_least.hpp>
#include <coterie/quorum/delay.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/optimize.hpp>
#include <coterie/quorum/parse.hpp>
#include <coterie/quorum/pbs.hpp>
#include <coterie/quorum/strategy.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>

#include "support/catch.hpp"
#include "support/golden.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using quorum::delay;

namespace {

/// The results in order, each a line: its name, and its bits or a digest of many.
class table {
public:
    void add(std::string_view name, double result) {
        std::array<char, 96> line{};
        const int size = std::snprintf(line.data(), line.size(), "%-40.*s %a\n",
                                       static_cast<int>(name.size()), name.data(), result);
        text_.append(line.data(), static_cast<std::size_t>(size));
    }

    /// The digest of what `draw` returns in so many calls.
    template <class Draw>
    void add_all(std::string_view name, int count, Draw draw) {
        std::uint64_t digest = 0;
        for (int i = 0; i < count; ++i) {
            const auto drawn = draw();
            digest = detail::mix64(digest ^ std::bit_cast<std::uint64_t>(drawn));
        }
        add(name, static_cast<double>(digest >> 11));
    }

    [[nodiscard]] const std::string& text() const noexcept { return text_; }

private:
    std::string text_;
};

// What LinkedIn measured (see docs/quorum.md).
constexpr quorum::mixture<quorum::pareto, quorum::exponential> ssd{
    .9122, quorum::pareto{delay(.235), 10}, quorum::exponential{1.66}};
constexpr quorum::mixture<quorum::pareto, quorum::exponential> disk{
    .38, quorum::pareto{delay(1.05), 1.51}, quorum::exponential{.183}};

void add_delays(table& t) {
    rng random(1);
    const auto draw_from = [&](std::string_view name, const auto& d) {
        t.add_all(name, 10'000, [&] { return d(random).count(); });
    };
    draw_from("exponential", quorum::exponential{.183});
    draw_from("pareto", quorum::pareto{delay(1.05), 1.51});
    draw_from("mixture", disk);
    t.add_all("cdf", 10'000, [&] { return disk.cdf(delay(30 * uniform_real(random))); });
    for (const double q : {.1, .5, .999}) {
        t.add("answer_time, 2 of 3", quorum::answer_time(2, 3, disk, q).count());
        t.add("answer_time, 7 of 9", quorum::answer_time(7, 9, ssd, q).count());
    }
}

void add_simulations(table& t) {
    const quorum::wars model{disk, ssd, ssd, ssd};
    const auto add = [&](const quorum::nrw& c, const auto& of) {
        rng random(42);
        const quorum::staleness seen = simulate(c, of, 10'000, random);
        for (const double q : {.01, .5, .9, .999}) {
            t.add("read_latency", seen.read_latency(q).value.count());
            t.add("write_latency", seen.write_latency(q).value.count());
            t.add("time_to", seen.time_to(q).value.count());
        }
        int ms = 0;
        t.add_all("consistency", 100, [&] { return seen.consistency(delay(ms++)).low; });
        t.add("within_versions", seen.within_versions(3, 1ms));
    };
    for (const quorum::nrw c : {quorum::nrw{3, 1, 1}, {3, 2, 1}, {5, 2, 2}}) {
        add(c, model);
        add(c, quorum::wan{model, 75.3ms});
        t.add("older_read_probability", older_read_probability(c, 1.7));
    }
}

/// A grid of nodes of different capacity and speed.
quorum::workload uneven(unsigned nodes) {
    quorum::workload work{.reads = {{0.9, 3}, {0.7, 2}, {0.35, 1}}};
    rng random(nodes);
    for (unsigned i = 0; i < nodes; ++i)
        work.nodes.push_back({1 + uniform_real(random), .5 + uniform_real(random),
                              std::chrono::microseconds(uniform_between(random, 100, 9000))});
    return work;
}

void add_quorums(table& t) {
    const std::vector<double> up{.9, .99, .93, .87, .999, .95, .9, .97, .91};
    t.add("probability_of_at_least", quorum::probability_of_at_least(6, up));
    t.add("miss_probability", quorum::nrw{9, 2, 3}.miss_probability(3));
    for (const char* text : {"a*b*c + d*e*f + g*h*i", "choose(5, a, b, c, d, e, f, g, h, i)",
                             "choose(2, a*b*c, choose(2, d, e, f), a*h*i)"}) {
        const auto reads = quorum::parse(text);
        REQUIRE(reads.has_value());
        t.add("availability",
              quorum::availability(*reads, std::span(up).first(reads->node_count())).value_or(-1));
        const auto system = quorum::quorum_system::from_reads(*reads);
        const quorum::workload work = uneven(system.node_count());
        for (const auto what : {quorum::objective::load, quorum::objective::network_load,
                                quorum::objective::latency}) {
            const auto plan = quorum::optimize(system, what, work);
            REQUIRE(plan.has_value());
            t.add("bound", plan->bound);
            t.add("load", plan->cost.load);
            t.add("capacity", plan->cost.capacity);
            t.add("network load", plan->cost.network_load);
            t.add("latency", plan->cost.latency.count());
            for (const auto& side : {plan->chosen.reads(), plan->chosen.writes()})
                for (const auto& quorum : side) t.add("  asks a quorum", quorum.probability);
        }
    }
}

template <class Backoff>
void add_backoff(table& t, std::string_view name, const Backoff& backoff) {
    rng random(7);
    typename Backoff::state_type state;
    t.add_all(name, 10'000, [&, tries = 0]() mutable {
        if (++tries % 20 == 0) state = {};
        return static_cast<std::int64_t>(backoff.next(state, random).count());
    });
}

void add_retries(table& t) {
    using namespace retry;
    add_backoff(t, "exponential_backoff",
                exponential_backoff<>{.base = 101'303ns, .cap = 2000h, .multiplier = 1.7});
    add_backoff(t, "exponential_backoff, 20 %",
                exponential_backoff<proportional_jitter>{
                    .base = 101'303ns, .cap = 2000h, .multiplier = 1.3});
    add_backoff(t, "linear_backoff",
                linear_backoff<>{.base = 103'301ns, .step = 333333h + 1ns, .cap = 2000000h});
    add_backoff(t, "constant_backoff, 20 %",
                constant_backoff<proportional_jitter>{.delay = 101'303'777ns});
    add_backoff(t, "decorrelated_jitter", decorrelated_jitter{.base = 10ms, .cap = 20s});

    rng random(9);
    steady_time now(1000s);
    adaptive_throttle refusing({.k = 1.1});
    t.add_all("adaptive_throttle", 10'000, [&] {
        now += 7ms;
        const double p = refusing.reject_probability(now);
        if (refusing.try_acquire(now, random) && bernoulli(random, .6)) refusing.on_accepted(now);
        return p;
    });
    cubic_throttle cubic(now);
    const auto answer_next = [&] {
        now += std::chrono::microseconds(uniform_between(random, 100, 9000));
        if (!cubic.try_acquire(now)) return;
        if (bernoulli(random, .05))
            cubic.on_throttled(now);
        else
            cubic.on_accepted(now);
    };
    t.add_all("cubic_throttle, rate", 10'000, [&] { return answer_next(), cubic.fill_rate(); });
    t.add_all("cubic_throttle, time", 10'000, [&] {
        answer_next();
        return static_cast<std::int64_t>(cubic.ready_at(now).time_since_epoch().count());
    });
}

template <class Distribution>
void add_detector(table& t, std::string_view name) {
    rng random(11);
    t.add_all(name, 10'000, [&] { return Distribution::phi(50 * (uniform_real(random) - .2)); });
    steady_time now(1000s);
    membership::phi_accrual<Distribution> detector({.window = 100});
    t.add_all("  suspects at", 10'000, [&] {
        now += std::chrono::nanoseconds(uniform_between(random, 900'000'000, 1'300'000'000));
        detector.heartbeat(now);
        return static_cast<std::int64_t>(detector.suspect_at()->time_since_epoch().count());
    });
}

void add_detectors(table& t) {
    add_detector<membership::normal>(t, "phi");
    add_detector<membership::akka_compatible>(t, "phi, akka_compatible");
    add_detector<membership::exponential>(t, "phi, exponential");
}

void add_placement(table& t) {
    using namespace placement;
    rng random(13);
    std::vector<node> nodes;
    for (int i = 0; i < 50; ++i)
        nodes.push_back({.name = "node " + std::to_string(i),
                         .weight = i % 2 == 0 ? (i + .5) / 32 : .01 + uniform_real(random),
                         .zone = std::to_string(i % 5)});
    const auto token = [&] { return hash_token(random()); };
    const auto number = [](node_index n) { return std::uint64_t{n.sorted_position()}; };
    const auto ring = hash_ring::make(nodes, {.points = 32}).value();
    t.add_all("hash_ring", 10'000, [&] {
        const auto list = ring.replicas(token());
        return number(list[0]) << 40 | number(list[1]) << 20 | number(list[2]);
    });
    bounded_loads loads(ring, 1.1);
    t.add_all("bounded_loads", 10'000, [&] { return number(loads.add(token())); });
    const auto drawing = rendezvous::make(nodes).value();
    t.add_all("rendezvous", 10'000, [&] { return number(drawing.owner(token())); });
    const auto entries = maglev::make(nodes, 10'000).value();
    t.add_all("maglev", 10'000, [&] { return number(entries.owner(token())); });
    t.add_all("jump_hash", 10'000,
              [&] { return std::uint64_t{jump_hash(token(), 1'000'000'000)}; });
}

}  // namespace

TEST_CASE("results are the same everywhere, to the last bit") {
    table t;
    add_delays(t);
    add_simulations(t);
    add_quorums(t);
    add_retries(t);
    add_detectors(t);
    add_placement(t);
    CHECK(test::is_golden(t.text(), "same_results.txt"));
}
