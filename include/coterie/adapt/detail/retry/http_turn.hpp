// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lets one thread at a time use an http_client. It stands in for std::recursive_timed_mutex, whose timed lock the
// ThreadSanitizer of g++ 12 does not see, so that it would report races in users' programs.

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <thread>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A mutex for std::unique_lock. It is recursive, because one expression may use two settings of a client.
class http_turn {
public:
    void lock() {
        std::unique_lock guard(mutex_);
        released_.wait(guard, [this] { return try_to_enter(); });
    }

    bool try_lock_until(std::chrono::steady_clock::time_point end) {
        std::unique_lock guard(mutex_);
        return released_.wait_until(guard, end, [this] { return try_to_enter(); });
    }

    void unlock() {
        const std::lock_guard guard(mutex_);
        if (--depth_ == 0) released_.notify_all();
    }

private:
    bool try_to_enter() noexcept {
        if (depth_ > 0 && owner_ != std::this_thread::get_id()) return false;
        owner_ = std::this_thread::get_id();
        ++depth_;
        return true;
    }

    std::mutex mutex_;
    std::condition_variable released_;
    std::thread::id owner_;
    std::size_t depth_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
