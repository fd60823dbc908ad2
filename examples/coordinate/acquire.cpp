// SPDX-License-Identifier: BSL-1.0
#include "coordinate/acquire.hpp"

#include <algorithm>
#include <chrono>
#include <expected>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

#include "coordinate/connection.hpp"
#include "coordinate/delay_reporter.hpp"
#include "coordinate/runner.hpp"
#include "coordinate/times.hpp"

namespace coordinate {

namespace {

using coterie::steady_clock;
using coterie::steady_time;
using coterie::coordination::store_errc;

/// One call of `acquire`. Each step returns the exit status if it gives up.
class acquisition {
public:
    acquisition(const wanted& what, const lease_times& times, const connection& client,
                const runner& run)
        : what_(what),
          times_(times),
          client_(client),
          run_(run),
          until_(times.wait.has_value() ? steady_clock::now() + *times.wait : steady_time::max()),
          has_queued_(what.was_held) {}

    std::expected<coterie::adapt::holding, int> result() {
        while (!run_.stopped().stop_requested()) {
            const auto keys = client_->read(what_.range);
            asked_at_ = steady_clock::now();
            if (!keys.has_value()) {
                if (const auto status = after_error(keys.error())) return std::unexpected(*status);
                continue;
            }
            const std::optional<std::string> holder = what_.find_holder(*keys);
            if (holder.has_value() && is_last_try()) return std::unexpected(give_up(*holder));
            if (holder.has_value()) what_.announce(*keys);
            // A short wait could end before the store has responded. With 0 the store gets its usual time.
            const std::chrono::nanoseconds rest = until_ - asked_at_;
            const bool waits = holder.has_value() || rest >= store_timeout;
            std::optional<delay_reporter> reporter;
            if (holder.has_value()) reporter.emplace(client_);
            auto held = what_.take(waits ? rest : std::chrono::nanoseconds(0));
            if (held.has_value()) return *std::move(held);
            if (const auto status = after_attempt(held.error(), waits))
                return std::unexpected(*status);
        }
        return std::unexpected(run_.status());
    }

private:
    [[nodiscard]] bool is_last_try() const { return asked_at_ >= until_; }

    [[nodiscard]] int give_up(const std::string& holder) const {
        if (!times_.wait.has_value() || times_.wait->count() == 0)
            return fail(fmt::format("{}: {}", what_.name, holder), not_had);
        return fail(fmt::format("{}: not acquired within {}; {}", what_.name, text_of(*times_.wait),
                                holder),
                    not_had);
    }

    std::optional<int> after_attempt(store_errc error, bool has_waited) {
        if (error == store_errc::timed_out && is_last_try()) return give_up(what_.refusal);
        // When a wait is over, the next read shows whether another still has it or the store is silent.
        const bool is_over = has_waited && steady_clock::now() >= until_;
        if (error == store_errc::timed_out || (error == store_errc::unavailable && is_over))
            return std::nullopt;
        if (error == store_errc::misconfigured &&
            coterie::adapt::coordinator::reason().contains("stop_time")) {
            return fail(fmt::format(
                "{}; expected a shorter --grace than {}, or a server that allows longer "
                "leases (ZooKeeper: maxSessionTimeout)",
                client_.explain(error), text_of(times_.grace)));
        }
        if (error != store_errc::no_lease) return after_error(error);
        has_queued_ = true;
        if (is_last_try()) return fail(client_.explain(error));
        note(what_.name + ": the place in the queue was lost; waiting again");
        // Whoever removed this place may have removed the holder's too, and its command needs time to stop.
        run_.pause(times_.lease.stop_time);
        return std::nullopt;
    }

    std::optional<int> after_error(store_errc error) {
        if (run_.stopped().stop_requested()) return run_.status();
        const bool is_silence = error == store_errc::unavailable || error == store_errc::no_answer;
        const std::string why = client_.explain(error);
        if (!has_queued_ || steady_clock::now() >= until_) return fail(why);
        if (std::exchange(told_, why) != why) note(why + "; tries again");
        // Silence has taken its time already, whereas a refusal comes at once.
        if (!is_silence) run_.pause(std::chrono::seconds(1));
        return std::nullopt;
    }

    const wanted& what_;
    const lease_times& times_;
    const connection& client_;
    const runner& run_;
    steady_time until_;
    steady_time asked_at_;
    bool has_queued_;
    std::string told_;
};

}  // namespace

std::string name_in(const coterie::coordination::key_value& place) {
    return place.value.empty() ? place.key : place.value;
}

std::string first_in(const wanted::keys& queue) {
    return name_in(
        *std::ranges::min_element(queue, {}, &coterie::coordination::key_value::created));
}

wanted wanted_lock(const std::string& name, const std::string& value, const connection& client,
                   const runner& run) {
    return {.name = name,
            .range = coterie::coordination::queue_of(name),
            .find_holder =
                [](const wanted::keys& queue) {
                    return queue.empty() ? std::nullopt
                                         : std::optional(first_in(queue) + " has it");
                },
            .announce =
                [name](const wanted::keys& queue) {
                    note(fmt::format("{}: held by {}; waiting", name, first_in(queue)));
                },
            .take =
                [name, value, &client, &run](std::chrono::nanoseconds wait) {
                    return client->lock(name, {.value = value, .wait = wait}, run.stopped());
                }};
}

std::expected<coterie::adapt::holding, int> acquire(const wanted& what, const lease_times& times,
                                                    const connection& client, const runner& run) {
    auto held = acquisition(what, times, client, run).result();
    if (held.has_value() && held->acquired().is_restored) note_restored();
    return held;
}

}  // namespace coordinate
