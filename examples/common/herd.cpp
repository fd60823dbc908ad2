// SPDX-License-Identifier: BSL-1.0
#include "common/herd.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/adaptive_throttle.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/concurrency_limit.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/hedging_policy.hpp>
#include <coterie/retry/pipeline.hpp>
#include <coterie/retry/retry_budget.hpp>
#include <coterie/retry/retry_state.hpp>
#include <coterie/retry/token_bucket.hpp>

#include "common/load_picture.hpp"

namespace examples {

namespace {

using namespace std::chrono_literals;
namespace retry = coterie::retry;
using coterie::steady_time;
using std::chrono::nanoseconds;

/// A backoff that is chosen while the program runs.
template <retry::backoff_policy... Backoffs>
struct backoff_of_any {
    using state_type = std::variant<std::monostate, typename Backoffs::state_type...>;

    nanoseconds next(state_type& state, coterie::rng& random) const {
        return std::visit(
            [&]<class Backoff>(const Backoff& backoff) {
                using its_state = Backoff::state_type;
                if (!std::holds_alternative<its_state>(state)) state = its_state();
                return backoff.next(std::get<its_state>(state), random);
            },
            chosen);
    }

    std::variant<Backoffs...> chosen;
};

using any_backoff =
    backoff_of_any<retry::constant_backoff<>, retry::exponential_backoff<retry::no_jitter>,
                   retry::exponential_backoff<>, retry::exponential_backoff<retry::equal_jitter>,
                   retry::exponential_backoff<retry::proportional_jitter>,
                   retry::decorrelated_jitter>;

/// A budget that is chosen while the program runs.
class any_budget {
public:
    explicit any_budget(const std::string& name) {
        if (name == "token") chosen_.emplace<retry::token_budget>();
        if (name == "ratio") chosen_.emplace<retry::ratio_budget>();
        if (name == "concurrency") chosen_.emplace<retry::concurrency_budget>();
        if (name == "quota") chosen_.emplace<retry::quota_budget>();
    }

    void on_call(steady_time now) {
        std::visit([&](auto& b) { b.on_call(now); }, chosen_);
    }
    void on_failure(steady_time now, retry::error_class e) {
        std::visit([&](auto& b) { b.on_failure(now, e); }, chosen_);
    }
    bool try_retry(steady_time now, retry::error_class e, std::uint32_t attempt) {
        return std::visit([&](auto& b) { return b.try_retry(now, e, attempt); }, chosen_);
    }
    void on_success(steady_time now, std::optional<retry::error_class> cause) {
        std::visit([&](auto& b) { b.on_success(now, cause); }, chosen_);
    }
    void on_end(std::uint32_t attempts) {
        std::visit([&](auto& b) { b.on_end(attempts); }, chosen_);
    }

private:
    std::variant<retry::no_budget, retry::token_budget, retry::ratio_budget,
                 retry::concurrency_budget, retry::quota_budget>
        chosen_;
};

nanoseconds milliseconds(double ms) { return nanoseconds(static_cast<std::int64_t>(ms * 1e6)); }

any_backoff backoff_of(const herd_policy& p) {
    const nanoseconds base = milliseconds(p.base_ms), cap = milliseconds(p.cap_ms);
    if (p.backoff == "at-once") return {retry::constant_backoff<>{1ms}};
    if (p.backoff == "constant") return {retry::constant_backoff<>{base}};
    if (p.backoff == "none") return {retry::exponential_backoff<retry::no_jitter>{base, cap}};
    if (p.backoff == "equal") return {retry::exponential_backoff<retry::equal_jitter>{base, cap}};
    if (p.backoff == "proportional") {
        const retry::proportional_jitter jitter(p.jitter_percent / 100);
        return {retry::exponential_backoff<retry::proportional_jitter>{
            .base = base, .cap = cap, .jitter = jitter}};
    }
    if (p.backoff == "decorrelated") return {retry::decorrelated_jitter{base, cap}};
    return {retry::exponential_backoff<>{base, cap}};
}

/// What is drawn: from five seconds before the outage to 25 after it.
struct window {
    std::size_t first, outage_begins, outage_ends, last;

    explicit window(const overload_options& o) {
        const auto slices = [](std::chrono::seconds s) {
            return static_cast<std::size_t>(std::max(s, 0s) / overload_outcome::slice);
        };
        first = slices(o.fails_after - 5s);
        outage_begins = slices(o.fails_after);
        outage_ends = slices(o.fails_after + o.stands_still);
        last = slices(o.fails_after + o.stands_still +
                      std::min<std::chrono::seconds>(o.watched_after, 25s));
    }
};

std::string recovery_of(const overload_outcome& outcome) {
    if (!outcome.recovered_after.has_value()) return "never";
    return fmt::format("{} s", outcome.recovered_after->count());
}

load_picture picture_of(const overload_options& options, std::span<const herd_run> runs) {
    const window w(options);
    load_picture picture{
        .title = fmt::format("Requests that reach a server that stalls for {} s",
                             options.stands_still.count()),
        .caption =
            "Dashed: the server's capacity. Right: the time from the end of the outage until 90 % "
            "of the calls succeed.",
        .slice = overload_outcome::slice,
        .outage_begins = w.outage_begins - w.first,
        .outage_ends = w.outage_ends - w.first,
        .capacity = static_cast<double>(overload_outcome::slice / options.work),
        .rows = {}};
    for (const herd_run& run : runs) {
        const auto drawn = std::span(run.outcome.requests).subspan(w.first, w.last - w.first);
        picture.rows.push_back({run.policy.describe(), drawn, recovery_of(run.outcome)});
    }
    return picture;
}

}  // namespace

std::string herd_policy::describe() const {
    std::string text = backoff == "at-once"    ? "immediate retry"
                       : backoff == "constant" ? "constant delay"
                       : backoff == "none"     ? "no jitter"
                                               : backoff + " jitter";
    if (budget != "none") text += ", " + budget + " budget";
    if (gate != "none") text += ", " + gate;
    if (gate == "rate" || gate == "concurrency") text += " limit";
    if (hedges) text += ", hedges";
    return text;
}

delay_sequence herd_policy::delays() const {
    return [chosen = backoff_of(*this), state = any_backoff::state_type()](
               coterie::rng& random) mutable { return chosen.next(state, random); };
}

std::span<const std::string> backoff_names() {
    static const std::vector<std::string> names{"at-once", "constant",     "none",        "full",
                                                "equal",   "proportional", "decorrelated"};
    return names;
}

std::span<const std::string> budget_names() {
    static const std::vector<std::string> names{"none", "token", "ratio", "concurrency", "quota"};
    return names;
}

std::span<const std::string> gate_names() {
    static const std::vector<std::string> names{"none", "breaker", "throttle", "rate",
                                                "concurrency"};
    return names;
}

herd_run play_herd(const overload_options& options, const herd_policy& policy) {
    overload_breaker breaker(overload_breaker_options);
    retry::adaptive_throttle throttle(retry::throttle_options{.window = retry::time_window{10s}});
    retry::token_bucket rate(
        {.per_second = 0.8 * static_cast<double>(1s / options.work), .burst = 50}, overload_start);
    retry::concurrency_limit limit;
    retry::hedge_budget hedges;
    overload_guards guards{.hedges = policy.hedges ? &hedges : nullptr};
    if (policy.gate == "breaker") guards.gate = shared_gate(retry::breaker_gate{breaker});
    if (policy.gate == "throttle") guards.gate = shared_gate(retry::throttle_gate{throttle});
    if (policy.gate == "rate") guards.gate = shared_gate(retry::rate_gate{rate});
    if (policy.gate == "concurrency") guards.gate = shared_gate(retry::concurrency_gate{limit});
    const retry::retry_policy<any_backoff> decided{
        .backoff = backoff_of(policy), .max_attempts = policy.attempts, .is_idempotent = true};
    any_budget budget(policy.budget);
    return {policy, play_overload(options, decided, budget, guards)};
}

std::string draw_herd(const overload_options& options, std::span<const herd_run> runs) {
    const window w(options);
    const unsigned most = picture_of(options, runs).peak();
    const double slices_a_second = static_cast<double>(1s / overload_outcome::slice);
    std::size_t width = 0;
    for (const herd_run& run : runs) width = std::max(width, run.policy.describe().size());
    std::string text = fmt::format("   {:{}}  {:<{}}{}{:<{}}    recovery time  requests per call\n",
                                   "", width, "before", w.outage_begins - w.first,
                                   outage_heading(w.outage_ends - w.outage_begins), "after",
                                   w.last - w.outage_ends);
    for (const herd_run& run : runs) {
        text += fmt::format("   {:{}}  ", run.policy.describe(), width);
        for (std::size_t s = w.first; s < w.last; ++s)
            text += load_bar(run.outcome.requests[s], most);
        text += fmt::format("  {:>15} {:>18.2f}\n", recovery_of(run.outcome),
                            run.outcome.requests_a_call);
    }
    text += fmt::format(
        "\n   Each bar is {} ms. The highest is {:.0f} requests per second, and the server handles "
        "{:.0f}.\n",
        overload_outcome::slice / 1ms, most * slices_a_second,
        static_cast<double>(1s / options.work));
    return text;
}

std::string herd_svg(const overload_options& options, std::span<const herd_run> runs) {
    return load_svg(picture_of(options, runs));
}

}  // namespace examples
