// SPDX-License-Identifier: BSL-1.0
#pragma once

// A thread with a queue of jobs. adapt/sqlite_state.hpp has one that writes, and one that reads ahead.

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>

#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Runs jobs in order. Declare it after the members that its jobs use. Thread safety: any thread may call.
class job_thread {
public:
    /// Waits for the running job, and drops the other jobs.
    ~job_thread() {
        {
            const std::lock_guard lock(mutex_);
            is_stopping_ = true;
        }
        wake_.notify_one();
        thread_.join();
    }

    void post(callback<void()> job) {
        const std::lock_guard lock(mutex_);
        jobs_.push_back(std::move(job));
        wake_.notify_one();
    }
    /// Returns whether a job is running or waiting.
    [[nodiscard]] bool is_busy() {
        const std::lock_guard lock(mutex_);
        return !jobs_.empty();
    }

private:
    void run() {
        std::unique_lock lock(mutex_);
        for (;;) {
            wake_.wait(lock, [this] { return is_stopping_ || !jobs_.empty(); });
            if (is_stopping_) return;
            callback<void()> job = std::move(jobs_.front());
            lock.unlock();
            job();
            job.reset();  // Freeing the job's data may take long, so it must not block `post`.
            lock.lock();
            jobs_.pop_front();
        }
    }

    std::mutex mutex_;
    std::condition_variable wake_;
    std::deque<callback<void()>> jobs_;  // The first job is running.
    bool is_stopping_ = false;
    std::thread thread_{[this] { run(); }};
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
