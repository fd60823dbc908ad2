// SPDX-License-Identifier: BSL-1.0

// A thousand clients, and a server that stands still for five seconds: what reaches it then and afterwards, by how
// the clients retry.
//
//   herd                                       a few policies, side by side
//   herd --policy equal --base 200 --budget ratio --gate breaker
//   herd --svg herd.svg --seed 7
//   herd --scene reconnect                     all clients lose their server at once, with and without jitter
//   herd --delays --policy proportional --base 1000 --attempts 5
//
// Exit status: 2 for bad input.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "common/herd.hpp"
#include "common/overload.hpp"
#include "common/program.hpp"
#include "herd/delays.hpp"
#include "herd/reconnect.hpp"

namespace {

using examples::bad_input;

/// What is shown to who names no policy.
std::vector<examples::herd_policy> usual_policies() {
    return {{.backoff = "at-once"},
            {.backoff = "none"},
            {.backoff = "full"},
            {.backoff = "decorrelated"},
            {.backoff = "full", .budget = "ratio"},
            {.backoff = "full", .budget = "token"},
            {.backoff = "full", .budget = "ratio", .hedges = true},
            {.backoff = "full", .gate = "throttle"},
            {.backoff = "full", .gate = "rate"},
            {.backoff = "full", .gate = "concurrency"},
            {.backoff = "full", .budget = "ratio", .gate = "breaker"}};
}

std::vector<std::string> strings(std::span<const std::string> names) {
    return {names.begin(), names.end()};
}

// A reconnect loop starts slowly, as gRPC's does, and does not give up.
constexpr double reconnect_base_ms = 1000;
constexpr unsigned most_attempts = 1000;

/// Returns the jitters that the scene "reconnect" compares.
std::vector<examples::herd_policy> each_jitter(examples::herd_policy policy) {
    std::vector<examples::herd_policy> policies;
    for (const char* jitter : {"none", "proportional", "equal", "full", "decorrelated"}) {
        policy.backoff = jitter;
        policies.push_back(policy);
    }
    return policies;
}

/// Plays a scene with each policy, and shows the progress if that takes a while.
template <class Run>
std::vector<Run> play_each(const examples::overload_options& options,
                           const std::vector<examples::herd_policy>& policies,
                           Run (*play)(const examples::overload_options&,
                                       const examples::herd_policy&)) {
    std::vector<Run> runs;
    for (const auto& p : policies) {
        if (options.clients > 2000)
            fmt::print(stderr, "\r{}/{} policies", runs.size(), policies.size());
        runs.push_back(play(options, p));
    }
    if (options.clients > 2000) fmt::print(stderr, "\r{:20}\r", "");
    return runs;
}

int run(int argc, char** argv) {
    CLI::App app{"", "herd"};
    examples::set_help_text(
        app,
        {.summary =
             "Simulates a thundering herd: many clients retry against one server after an outage.",
         .details = "It compares retry policies: exponential backoff with jitter, retry budgets, "
                    "circuit breakers, throttling and hedged requests. It shows the request rate "
                    "over time, and how long the server takes to recover.\n"
                    "With --scene stall, the server stalls while calls arrive at random times. "
                    "Budgets and admission control help there, and jitter does not. With --scene "
                    "reconnect, all clients lose their server at once, and jitter helps. The "
                    "defaults of that scene are --base 1000 and --attempts 1000.",
         .example = "herd --policy full --budget ratio --gate breaker"});
    examples::overload_options options;
    examples::herd_policy policy;
    std::int64_t outage = options.stands_still.count();
    std::string scene = "stall";
    bool prints_delays = false;
    std::string svg;
    app.add_option("--scene", scene, "what happens to the server")
        ->check(examples::one_of({"stall", "reconnect"}))
        ->capture_default_str();
    auto* const named =
        app.add_option("--policy", policy.backoff,
                       "backoff policy, where at-once has no backoff, constant has a fixed delay, "
                       "and the others name the jitter of an exponential backoff")
            ->default_str("a comparison of several")
            ->check(examples::one_of(strings(examples::backoff_names())));
    const auto own = [named](CLI::Option* option) { option->needs(named); };
    own(app.add_option("--base", policy.base_ms, "base delay of the backoff, in ms")
            ->check(examples::between(0.001, 1e6))
            ->capture_default_str());
    own(app.add_option("--cap", policy.cap_ms, "cap on the delay of the backoff, in ms")
            ->check(examples::between(0.001, 1e7))
            ->capture_default_str());
    own(app.add_option("--jitter", policy.jitter_percent,
                       "range of proportional jitter to either side, in percent")
            ->check(examples::between(0.0, 100.0))
            ->capture_default_str());
    own(app.add_option("--attempts", policy.attempts,
                       "number of attempts for each call, including the first")
            ->check(examples::between(1U, most_attempts))
            ->capture_default_str());
    own(app.add_option("--budget", policy.budget, "retry budget that all clients share")
            ->check(examples::one_of(strings(examples::budget_names())))
            ->capture_default_str());
    own(app.add_option("--gate", policy.gate,
                       "admission control that all clients share: a circuit breaker, an adaptive "
                       "throttle, a rate limit or a concurrency limit")
            ->check(examples::one_of(strings(examples::gate_names())))
            ->capture_default_str());
    own(app.add_flag("--hedges", policy.hedges,
                     "send a hedged request after 50 ms without a response"));
    own(app.add_flag("--delays", prints_delays,
                     "print the delays of the policy instead of simulating a scene"));
    app.add_option("--clients", options.clients, "number of clients")
        ->check(examples::between(1U, 100'000U))
        ->capture_default_str();
    app.add_option("--outage", outage, "duration of the outage, in seconds")
        ->check(examples::between(0, 60))
        ->capture_default_str();
    app.add_option("--seed", options.seed,
                   "seed of the simulation; the same seed gives the same result")
        ->check(examples::whole_number())
        ->capture_default_str();
    app.add_option("--svg", svg, "draw the request rates into this SVG file")
        ->default_str("none")
        ->type_name("FILE")
        ->check(examples::writable_file());
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    const bool is_reconnect = scene == "reconnect";
    if (is_reconnect && app.count("--base") == 0)
        policy.base_ms = std::min(reconnect_base_ms, policy.cap_ms);
    if (is_reconnect && app.count("--attempts") == 0) policy.attempts = most_attempts;
    if (policy.cap_ms < policy.base_ms) {
        fmt::print(stderr, "herd: --cap {}: expected {} ms or more, the value of --base\n",
                   policy.cap_ms, policy.base_ms);
        return bad_input;
    }
    const auto warn_if_given = [&](std::initializer_list<const char*> ignored,
                                   const std::string& cause) {
        for (const char* option : ignored) {
            if (app.count(option) != 0)
                fmt::print(stderr, "herd: warning: {} has no effect with {}\n", option, cause);
        }
    };
    const std::string named_policy = "--policy " + policy.backoff;
    if (policy.backoff == "at-once") warn_if_given({"--base"}, named_policy);
    if (policy.backoff == "at-once" || policy.backoff == "constant")
        warn_if_given({"--cap"}, named_policy);
    if (policy.backoff != "proportional") warn_if_given({"--jitter"}, named_policy);
    options.stands_still = std::chrono::seconds(outage);

    const bool is_comparison = named->count() == 0;
    if (prints_delays) {
        warn_if_given({"--budget", "--gate", "--hedges", "--outage", "--svg"}, "--delays");
        fmt::print("{}", herd::draw_delays(options, policy));
    } else if (is_reconnect) {
        warn_if_given({"--budget", "--gate", "--hedges"}, "--scene reconnect");
        policy.budget = "none";
        policy.gate = "none";
        policy.hedges = false;
        const auto runs =
            play_each(options, is_comparison ? each_jitter(policy) : std::vector{policy},
                      herd::play_reconnect);
        fmt::print("{}", herd::draw_reconnect(options, runs));
        if (!svg.empty()) examples::write_file(svg, herd::reconnect_svg(options, runs));
    } else {
        const auto runs = play_each(options, is_comparison ? usual_policies() : std::vector{policy},
                                    examples::play_herd);
        fmt::print("{}", draw_herd(options, runs));
        if (is_comparison)
            fmt::print(
                "   These clients are not synchronized, so jitter does not help. Compare with: "
                "herd --scene reconnect\n");
        if (!svg.empty()) examples::write_file(svg, herd_svg(options, runs));
    }
    return 0;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("herd", run, argc, argv); }
