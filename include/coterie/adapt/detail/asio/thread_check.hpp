// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells whether a thread may call a host: on its strand, or while no other thread runs its io_context.

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#else
#include <asio/post.hpp>  // IWYU pragma: keep
#endif

#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/sockets.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// It never accuses a correct program, but it can miss a wrong call. Thread safety: any thread may call.
class thread_check {
public:
    [[nodiscard]] bool may_call(const strand& on) {
        const std::thread::id self = std::this_thread::get_id();
        const std::thread::id last = last_caller_.load(std::memory_order_relaxed);
        if (last == self) return true;
        const bool is_first = last == std::thread::id();
        if (!is_first && !on.running_in_this_thread() && is_run_elsewhere(on)) return false;
        last_caller_.store(self, std::memory_order_relaxed);
        return true;
    }

private:
    static constexpr std::chrono::milliseconds patience{250};

    struct probe {
        std::mutex mutex;
        std::condition_variable has_run;
        bool is_run = false;
    };

    // Asio does not tell whether a thread runs an io_context: one that has returned from `run_for` leaves no trace. So this
    // posts a probe, which only another thread can run. A correct program waits here once each time that it passes the host
    // to another thread without stopping the io_context.
    [[nodiscard]] static bool is_run_elsewhere(const strand& on) {
        if (on.get_inner_executor().context().stopped()) return false;
        const auto shared = std::make_shared<probe>();
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        asio::post(on, [shared] {
            const std::scoped_lock lock(shared->mutex);
            shared->is_run = true;
            shared->has_run.notify_one();
        });
        std::unique_lock lock(shared->mutex);
        return shared->has_run.wait_for(lock, patience, [&] { return shared->is_run; });
    }

    std::atomic<std::thread::id> last_caller_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
