// SPDX-License-Identifier: BSL-1.0
#pragma once

// A retry budget (retry/retry_budget.hpp) that allows retries for a ratio of the calls in flight.
//
// Source: Envoy's retry budget.

#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/share.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

namespace detail {

/// Allows retries for a `ratio` of the calls in flight, and at least `min_concurrency`.
///
/// A call is in flight from on_call to on_end. It counts as a retry from its first retry on. Complexity: one atomic
/// operation.
template <class Sharing>
class basic_concurrency_budget : public no_budget {
public:
    /// Requires: 0 <= ratio <= 1.
    struct options {
        double ratio = 0.2;
        std::uint32_t min_concurrency = 3;

        /// Returns a message that names an invalid option, or null.
        [[nodiscard]] constexpr const char* find_bad() const noexcept {
            if (!(0 <= ratio && ratio <= 1)) return "ratio: expected 0 to 1";
            return nullptr;
        }
    };

    basic_concurrency_budget() noexcept : basic_concurrency_budget(options{}) {}
    explicit basic_concurrency_budget(const options& o) noexcept
        : options_(coterie::detail::checked(o)) {}

    basic_concurrency_budget(const basic_concurrency_budget&) = delete;
    basic_concurrency_budget& operator=(const basic_concurrency_budget&) = delete;

    /// The hooks; see no_budget.
    void on_call(steady_time) noexcept { in_flight_.fetch_add(one_call); }
    [[nodiscard]] bool try_retry(steady_time, error_class, std::uint32_t attempt) noexcept;
    void on_end(std::uint32_t attempts) noexcept {
        in_flight_.fetch_sub(attempts > 1 ? one_call + 1 : one_call);
    }

    /// Returns how many calls are in flight.
    [[nodiscard]] std::uint32_t calls() const noexcept {
        return static_cast<std::uint32_t>(in_flight_.load() >> 32);
    }
    /// Returns how many of the calls in flight have been retried.
    [[nodiscard]] std::uint32_t retries() const noexcept {
        return static_cast<std::uint32_t>(in_flight_.load());
    }

private:
    static constexpr std::uint64_t one_call = std::uint64_t{1} << 32;

    options options_;
    typename Sharing::template cell<std::uint64_t> in_flight_{
        0};  // calls, and in the lower half retries
};

}  // namespace detail

/// Allows retries for a part of the calls in flight, as Envoy does. Threads share it.
///
/// The defaults are 20 % of the calls in flight, and at least 3.
using concurrency_budget = detail::basic_concurrency_budget<coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

template <class Sharing>
inline bool detail::basic_concurrency_budget<Sharing>::try_retry(steady_time, error_class,
                                                                 std::uint32_t attempt) noexcept {
    if (attempt > 1) return true;  // the call has its place among the retries
    std::uint64_t old = in_flight_.load();
    for (;;) {
        const std::uint64_t share = coterie::detail::most_of_share(options_.ratio, old >> 32);
        const std::uint64_t least = options_.min_concurrency;
        if (static_cast<std::uint32_t>(old) >= (share > least ? share : least)) return false;
        if (in_flight_.compare_exchange_weak(old, old + 1)) return true;
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
