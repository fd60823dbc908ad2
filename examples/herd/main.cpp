// SPDX-License-Identifier: BSL-1.0

// A thousand clients, and a server that stands still for five seconds: what reaches it then and afterwards, by how
// the clients retry.
//
//   herd                                       a few policies, side by side
//   herd --policy equal --base 200 --budget ratio --gate breaker
//   herd --svg herd.svg --seed 7
//
// Exit status: 2 for bad input.

#include <chrono>
#include <cstdint>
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

int run(int argc, char** argv) {
    CLI::App app{"", "herd"};
    examples::set_help_text(
        app,
        {.summary =
             "Simulates a thundering herd: many clients retry against one server after an outage.",
         .details = "It compares retry policies: exponential backoff with jitter, retry budgets, "
                    "circuit breakers, throttling and hedged requests. It shows the request rate "
                    "over time, and how long the server takes to recover.",
         .example = "herd --policy full --budget ratio --gate breaker"});
    examples::overload_options options;
    examples::herd_policy policy;
    std::int64_t outage = options.stands_still.count();
    std::string svg;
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
    own(app.add_option("--attempts", policy.attempts,
                       "number of attempts for each call, including the first")
            ->check(examples::between(1U, 1000U))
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
    if (policy.cap_ms < policy.base_ms) {
        fmt::print(stderr, "herd: --cap {}: expected {} ms or more, as --base has\n", policy.cap_ms,
                   policy.base_ms);
        return bad_input;
    }
    const auto warn_if_given = [&](const char* option) {
        if (app.count(option) != 0)
            fmt::print(stderr, "herd: warning: {} has no effect with --policy {}\n", option,
                       policy.backoff);
    };
    if (policy.backoff == "at-once") warn_if_given("--base");
    if (policy.backoff == "at-once" || policy.backoff == "constant") warn_if_given("--cap");
    options.stands_still = std::chrono::seconds(outage);

    const auto policies =
        named->count() != 0 ? std::vector<examples::herd_policy>{policy} : usual_policies();
    std::vector<examples::herd_run> runs;
    for (const auto& p : policies) {
        if (options.clients > 2000)
            fmt::print(stderr, "\r{}/{} policies", runs.size(), policies.size());
        runs.push_back(play_herd(options, p));
    }
    if (options.clients > 2000) fmt::print(stderr, "\r{:20}\r", "");
    fmt::print("{}", draw_herd(options, runs));
    if (!svg.empty()) examples::write_file(svg, herd_svg(options, runs));
    return 0;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("herd", run, argc, argv); }
