// SPDX-License-Identifier: BSL-1.0
#pragma once

// Circuit breakers that call a function on each change of state, for logs and metrics. In everything else they are
// the breakers of circuit_breaker.hpp.
//
//   retry::watched_breaker<> breaker({.open_for = 5s}, [](retry::breaker_state from, retry::breaker_state to) {
//       std::printf("%s -> %s\n", describe(from), describe(to));
//   });
//
// A breaker has no timer. It reports the change to half open at the first try_acquire() after `open_for`.

#include <array>
#include <cstddef>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/detail/sharing.hpp>
#include <coterie/retry/call_window.hpp>
#include <coterie/retry/circuit_breaker.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The function that a watched breaker calls with its old and its new state.
///
/// It may use the breaker. It must not throw or destroy the breaker.
using breaker_callback = callback<void(breaker_state from, breaker_state to)>;

namespace detail {

/// The changes of state that the callback has not seen yet. The lock of the breaker guards the queue.
///
/// The callback cannot run under that lock, because other threads spin on it. Without a queue, two threads could
/// then report their changes in the wrong order, and a gauge would keep the wrong state.
class breaker_changes {
public:
    explicit breaker_changes(breaker_callback on_change) : on_change_(std::move(on_change)) {
        COTERIE_ASSERT(static_cast<bool>(on_change_));
    }

    /// Adds a change. A full queue merges it with the newest one, so that the last report is still the true state.
    void push(breaker_state from, breaker_state to) noexcept {
        if (size_ == capacity) from = changes_[(first_ + --size_) % capacity].from;
        if (from != to) changes_[(first_ + size_++) % capacity] = {from, to};
    }

    /// Reports all changes, unless another call does so already. Requires: the lock is held.
    void deliver(auto& lock) noexcept {
        if (is_delivering_) return;
        is_delivering_ = true;
        while (size_ > 0) {
            const change next = changes_[first_];
            first_ = (first_ + 1) % capacity;
            --size_;
            lock.release();
            on_change_(next.from, next.to);
            lock.acquire();
        }
        is_delivering_ = false;
    }

private:
    struct change {
        breaker_state from;
        breaker_state to;
    };

    static constexpr std::size_t capacity = 32;

    breaker_callback on_change_;
    std::array<change, capacity> changes_{};
    std::size_t first_ = 0;
    std::size_t size_ = 0;
    bool is_delivering_ = false;
};

}  // namespace detail

/// A circuit_breaker that reports each change of state to a callback.
///
/// Its constructor takes the options and a breaker_callback. The callback runs inside the call that made the change.
template <call_window Window = count_window>
using watched_breaker =
    detail::basic_circuit_breaker<Window, coterie::detail::single_owner, detail::breaker_changes>;

/// An atomic_circuit_breaker that reports each change of state to a callback.
///
/// The callback sees the changes in order, one at a time, and blocks no other thread. The thread that runs it also
/// reports the changes that other threads make meanwhile. If more than 32 changes wait, the newest are merged.
template <call_window Window = count_window>
using atomic_watched_breaker =
    detail::basic_circuit_breaker<Window, coterie::detail::shared_by_threads,
                                  detail::breaker_changes>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
