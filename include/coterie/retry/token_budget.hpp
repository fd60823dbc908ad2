// SPDX-License-Identifier: BSL-1.0
#pragma once

// A retry budget (retry/retry_budget.hpp) that stops retries when too many attempts fail.
//
// Source: gRPC proposal A6 ("Retry throttling").

#include <atomic>
#include <cstdint>
#include <optional>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Allows retries while more than half of its tokens are left.
///
/// Each failure takes a token, and each success gives back `token_ratio`. Retries end when more than token_ratio / (1
/// + token_ratio) of all attempts fail: 9 % with the defaults.
///
/// Complexity: one atomic load if the budget is full or is only asked, else one compare-exchange.
template <class Sharing>
class basic_token_budget : public no_budget {
public:
    /// The most tokens, and what a success gives back. Both are kept to three decimals.
    ///
    /// Requires: 0.001 <= max_tokens <= 1000; a token_ratio that is 0, or at least 0.001, and at most max_tokens.
    struct options {
        double max_tokens = 10;
        double token_ratio = 0.1;

        /// Returns a message that names an invalid option, or null.
        [[nodiscard]] constexpr const char* find_bad() const noexcept {
            using coterie::detail::thousandths;
            if (!(0 < max_tokens && max_tokens <= 1000) || thousandths(max_tokens) == 0) {
                return "max_tokens: expected 0.001 to 1000";
            }
            if (token_ratio != 0 &&
                !(0 < token_ratio && token_ratio <= 1000 && thousandths(token_ratio) > 0 &&
                  thousandths(token_ratio) <= thousandths(max_tokens))) {
                return "token_ratio: expected 0, or 0.001 to max_tokens";
            }
            return nullptr;
        }
    };

    basic_token_budget() noexcept : basic_token_budget(options{}) {}
    explicit basic_token_budget(const options& o) noexcept
        : max_(coterie::detail::thousandths(coterie::detail::checked(o).max_tokens)),
          ratio_(coterie::detail::thousandths(o.token_ratio)),
          missing_(0) {}

    basic_token_budget(const basic_token_budget&) = delete;
    basic_token_budget& operator=(const basic_token_budget&) = delete;

    /// The hooks; see no_budget.
    void on_failure(steady_time, error_class) noexcept { take(1000); }
    void on_success(steady_time, std::optional<error_class>) noexcept {
        if (missing_.load(std::memory_order_relaxed) != 0) take(-ratio_);
    }
    [[nodiscard]] bool try_retry(steady_time, error_class, std::uint32_t) const noexcept {
        const std::int32_t missing = missing_.load(std::memory_order_relaxed);
        return missing == 0 || max_ - missing > max_ / 2;
    }

    /// Returns the number of tokens.
    [[nodiscard]] double tokens() const noexcept {
        return (max_ - missing_.load(std::memory_order_relaxed)) / 1000.0;
    }

private:
    void take(std::int32_t thousandths) noexcept;

    std::int32_t max_;
    std::int32_t ratio_;
    typename Sharing::template cell<std::int32_t>
        missing_;  // from max_: nothing when it is full, which is the usual case
};

}  // namespace detail

/// Allows retries while few attempts fail, as gRPC does. Threads share it.
///
/// Each failure takes one of 10 tokens, and each success gives back 0.1. There are retries while more than half of
/// the tokens are left.
using token_budget = detail::basic_token_budget<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline void detail::basic_token_budget<Sharing>::take(std::int32_t thousandths) noexcept {
    std::int32_t missing = missing_.load(std::memory_order_relaxed);
    for (;;) {
        std::int32_t next = missing + thousandths;
        if (next > max_) next = max_;
        if (next < 0) next = 0;
        if (missing_.compare_exchange_weak(missing, next, std::memory_order_relaxed)) return;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
