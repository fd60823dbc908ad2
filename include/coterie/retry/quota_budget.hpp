// SPDX-License-Identifier: BSL-1.0
#pragma once

// A retry budget (retry/retry_budget.hpp) that only successful calls refill.
//
// Source: the retry quota of AWS's SDKs ("standard" mode).

#include <atomic>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Allows retries while there are tokens. A retry takes some, and more of them after a timeout.
///
/// A call that succeeds at a retry gives back what this retry took. A call that succeeds at once gives back a little.
/// So calls that always fail empty the budget, and healthy calls fill it slowly.
///
/// Complexity: one atomic load if the budget is full or has too little, else one compare-exchange.
template <class Sharing>
class basic_quota_budget : public no_budget {
public:
    /// Requires: 0 <= each <= tokens, 0 < tokens <= 10^9.
    struct options {
        std::int32_t tokens = 500;
        std::int32_t retry_cost = tokens < 5 ? tokens : 5;
        /// The cost of a retry after an ambiguous failure, such as a timeout.
        std::int32_t timeout_retry_cost = tokens < 10 ? tokens : 10;
        std::int32_t no_retry_increment = 1;

        /// Returns a message that names an invalid option, or null.
        [[nodiscard]] constexpr const char* find_bad() const noexcept {
            if (tokens < 1 || tokens > 1'000'000'000) return "tokens: expected 1 to 10^9";
            if (retry_cost < 0 || retry_cost > tokens) return "retry_cost: expected 0 to tokens";
            if (timeout_retry_cost < 0 || timeout_retry_cost > tokens) {
                return "timeout_retry_cost: expected 0 to tokens";
            }
            if (no_retry_increment < 0 || no_retry_increment > tokens) {
                return "no_retry_increment: expected 0 to tokens";
            }
            return nullptr;
        }
    };

    basic_quota_budget() noexcept : basic_quota_budget(options{}) {}
    explicit basic_quota_budget(const options& o) noexcept
        : options_(coterie::detail::checked(o)), missing_(0) {}

    basic_quota_budget(const basic_quota_budget&) = delete;
    basic_quota_budget& operator=(const basic_quota_budget&) = delete;

    /// The hooks; see no_budget.
    [[nodiscard]] bool try_retry(steady_time, error_class e, std::uint32_t) noexcept;
    void on_success(steady_time, std::optional<error_class> cause) noexcept {
        give(cause ? cost(*cause) : options_.no_retry_increment);
    }
    void on_unsent(steady_time, std::optional<error_class> cause) noexcept {
        if (cause) give(cost(*cause));
    }

    /// Returns the number of tokens.
    [[nodiscard]] std::int32_t tokens() const noexcept {
        return options_.tokens - missing_.load(std::memory_order_relaxed);
    }

private:
    std::int32_t cost(error_class e) const noexcept {
        return e == error_class::ambiguous ? options_.timeout_retry_cost : options_.retry_cost;
    }
    void give(std::int32_t tokens) noexcept;

    options options_;
    typename Sharing::template cell<std::int32_t> missing_;
};

}  // namespace detail

/// Allows retries while they help, as AWS's SDKs do. Threads share it.
///
/// A retry takes 5 of 500 tokens, and 10 after a timeout. Only successes give tokens back.
using quota_budget = detail::basic_quota_budget<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline bool detail::basic_quota_budget<Sharing>::try_retry(steady_time, error_class e,
                                                           std::uint32_t) noexcept {
    std::int32_t missing = missing_.load(std::memory_order_relaxed);
    do {
        if (options_.tokens - missing < cost(e)) return false;
    } while (
        !missing_.compare_exchange_weak(missing, missing + cost(e), std::memory_order_relaxed));
    return true;
}

template <class Sharing>
inline void detail::basic_quota_budget<Sharing>::give(std::int32_t tokens) noexcept {
    std::int32_t missing = missing_.load(std::memory_order_relaxed);
    while (missing != 0 &&
           !missing_.compare_exchange_weak(missing, missing > tokens ? missing - tokens : 0,
                                           std::memory_order_relaxed)) {
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
