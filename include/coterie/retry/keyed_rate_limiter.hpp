// SPDX-License-Identifier: BSL-1.0
#pragma once

// Limits the rate of each key, such as a tenant or a client address, in bounded memory. For one limit on all requests
// together, use token_bucket.hpp.
//
//   retry::shared_keyed_rate_limiter<std::string> limiter({.rate = {.per_second = 10, .burst = 20}});
//   const auto admitted = limiter.try_take(tenant, now);
//   if (!admitted) respond_429(admitted.error().retry_after_seconds());
//
// No key gets more than its own token_bucket would allow, however many keys there are. An evicted key leaves its debt
// in a cell that it shares with other keys, and a key without a bucket starts from the debt of its cell. A flood of
// keys can therefore cause refusals for new keys. It does not affect protected keys: see keyed_rate_options.
//
// There are 8 * capacity cells of 8 bytes, which the constructor allocates. New keys suffer as a flood approaches
// 8 * capacity * per_second keys a second, and recover within the time that fills a bucket. A flood that repeats its
// keys also occupies the free protected buckets for `protect_for`.
//
// Source: the generic cell rate algorithm, ITU-T I.371; RFC 9110, section 10.2.3 (Retry-After).

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/detail/scope_exit.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export
#include <coterie/retry/deadline.hpp>
#include <coterie/retry/detail/bucket_table.hpp>
#include <coterie/retry/detail/token_meter.hpp>
#include <coterie/retry/token_bucket.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Options of a keyed_rate_limiter.
///
/// Requires: a valid rate, capacity > 0, protect_for >= 0.
struct keyed_rate_options {
    /// The limit of each key.
    token_rate rate{};
    /// The largest number of buckets. A key's second request protects it from eviction, until half of the buckets
    /// are protected. Choose at least twice the number of active keys.
    std::size_t capacity = 100'000;
    /// A protected key can lose its protection to another key once its bucket has been full for this long.
    std::chrono::nanoseconds protect_for = std::chrono::minutes(10);

    /// Returns a message that names an invalid option, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_OVERFLOW(protect_for);
        if (const char* const bad = rate.find_bad()) return bad;
        if (capacity == 0 || capacity > ~std::size_t{0} / 256) {
            return "capacity: expected more than 0, and few enough keys to reserve memory for";
        }
        if (protect_for.count() < 0) return "protect_for: expected at least 0";
        return nullptr;
    }
};

/// Says how long a key must wait after a refusal.
struct rate_refusal {
    /// The time until the key has enough tokens, if it takes no others meanwhile.
    std::chrono::nanoseconds wait{};

    /// Returns whether the request costs more than the burst. No wait helps then, and `wait` is the longest duration.
    [[nodiscard]] constexpr bool exceeds_burst() const noexcept {
        return wait == std::chrono::nanoseconds::max();
    }

    /// Returns the value for an HTTP Retry-After header: `wait` in seconds, rounded up, and at least 1.
    [[nodiscard]] constexpr std::int64_t retry_after_seconds() const noexcept {
        if (wait.count() <= 0) return 1;
        return (wait.count() - 1) / 1'000'000'000 + 1;
    }

    /// Appends "rate limit exceeded, retry after 3 s" to a string.
    void append_to(std::string& out) const {
        out += exceeds_burst() ? "cost exceeds the burst of the rate limit"
                               : "rate limit exceeded, retry after " +
                                     std::to_string(retry_after_seconds()) + " s";
    }

    friend constexpr bool operator==(const rate_refusal&, const rate_refusal&) = default;
};

namespace detail {

/// A rate limiter with a bucket for each key, for one thread or for many.
template <keyed_hashable Key, class Sharing>
class basic_keyed_rate_limiter {
public:
    explicit basic_keyed_rate_limiter(const keyed_rate_options& o = {},
                                      const hash_key& k = default_hash_key())
        : meter_(coterie::detail::checked(o).rate.per_second, o.rate.burst),
          protect_for_(meter_.units(steady_time(o.protect_for))),
          hasher_{k},
          table_(o.capacity) {}

    /// Takes tokens from the bucket of a key.
    ///
    /// Errors: a rate_refusal if there are not enough; then it takes none. If a copy of the key throws, nothing has
    /// changed. A clock that steps back adds no tokens, and makes the wait longer.
    [[nodiscard]] expected<void, rate_refusal> try_take(const Key& key, steady_time now,
                                                        std::uint32_t tokens = 1);

    /// Returns the number of keys that have a bucket. It is at most `capacity`.
    [[nodiscard]] std::size_t size() const noexcept {
        const auto held = hold(lock_);
        return table_.size();
    }

private:
    using table = bucket_table<Key>;

    /// Returns a guard, which releases the lock also if the comparison of two keys throws.
    [[nodiscard]] static auto hold(Sharing::lock& lock) noexcept {
        lock.acquire();
        return coterie::detail::scope_exit([&lock] { lock.release(); });
    }

    expected<void, rate_refusal> take(table::bucket& from, steady_time now,
                                      std::uint32_t tokens) const noexcept;

    token_meter meter_;
    std::int64_t protect_for_;  // in the units of the meter
    coterie::detail::key_hasher<Key> hasher_;
    [[no_unique_address]] mutable Sharing::lock lock_;
    table table_;
};

}  // namespace detail

/// Limits the rate of each key, for one thread.
///
/// It decides exactly as one token_bucket for each key while it has seen at most `capacity` keys. It also does so
/// while at most half as many make requests within the time that fills a bucket. Beyond that it may refuse more, and
/// the hash key decides which keys share a cell. A limiter that was moved from may only be assigned to, or destroyed.
///
/// Complexity: constant on average, whoever chooses the keys. A key without a bucket is copied, which allocates.
/// Memory: linear in `capacity`. Thread safety: none.
template <keyed_hashable Key>
using keyed_rate_limiter = detail::basic_keyed_rate_limiter<Key, coterie::detail::single_owner>;

/// A keyed_rate_limiter that threads share.
///
/// A spin lock protects it. Keys are hashed, copied and destroyed outside the lock. They are compared inside it, so
/// their `==` should be short.
template <keyed_hashable Key>
using shared_keyed_rate_limiter =
    detail::basic_keyed_rate_limiter<Key, coterie::detail::shared_by_threads>;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <keyed_hashable Key, class Sharing>
expected<void, rate_refusal> basic_keyed_rate_limiter<Key, Sharing>::try_take(
    const Key& key, steady_time now, std::uint32_t tokens) {
    const std::size_t hash = hasher_(key);
    {
        const auto held = hold(lock_);
        if (auto* const known = table_.find(key, hash)) {
            table_.touch(*known, meter_.units(now) - protect_for_);
            return take(*known, now, tokens);
        }
    }
    // The node is declared before the lock is taken, so that it is allocated and freed outside the lock.
    auto spare = table::make_node(key, hash);
    const auto held = hold(lock_);
    // Another thread may have added the key meanwhile.
    if (auto* const known = table_.find(key, hash)) return take(*known, now, tokens);
    return take(table_.insert(spare), now, tokens);
}

template <keyed_hashable Key, class Sharing>
expected<void, rate_refusal> basic_keyed_rate_limiter<Key, Sharing>::take(
    table::bucket& from, steady_time now, std::uint32_t tokens) const noexcept {
    if (const auto next = meter_.take(from.full_at, meter_.units(now), tokens)) {
        from.full_at = *next;
        return {};
    }
    const deadline ready(meter_.ready_at(from.full_at, now, tokens));
    return unexpected(rate_refusal{ready.remaining(now)});
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
