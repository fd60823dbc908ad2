// SPDX-License-Identifier: BSL-1.0
#pragma once

// The thread that calls the handlers of the watches of adapt/coordinator.hpp, and the bounded queue before it.

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The handler of one watch. Thread safety: any thread may cancel it.
class watch_handler {
public:
    using code = callback<void(const coordination::client_event&)>;

    explicit watch_handler(code f) : code_(std::make_shared<code>(std::move(f))) {}

    /// Waits until the handler has returned, unless it is the caller. It is not called again.
    void cancel() {
        is_cancelled_ = true;  // The mutex is not fair, so further events must not compete for it.
        const std::lock_guard lock(running_);
        code_.reset();
    }

private:
    friend class handler_thread;

    void call(const coordination::client_event& e) {
        const std::lock_guard lock(running_);
        if (is_cancelled_) return;
        const std::shared_ptr<code> alive = code_;  // The handler may cancel itself.
        (*alive)(e);
        if (e.is_last) cancel();
    }

    std::atomic<bool> is_cancelled_ = false;
    std::recursive_mutex running_;
    std::shared_ptr<code> code_;
    // The mutex of the handler_thread guards the rest.
    std::size_t waiting_ = 0;
    std::size_t backlog_bytes_ = 0;
    bool awaits_list_ = false;
    bool has_missed_restore_ = false;
};

/// Calls handlers one at a time, in the order of their events. Thread safety: any number of threads.
class handler_thread {
public:
    using event = coordination::client_event;

    explicit handler_thread(std::size_t max_backlog_bytes)
        : max_backlog_bytes_(max_backlog_bytes) {}
    handler_thread(const handler_thread&) = delete;
    handler_thread& operator=(const handler_thread&) = delete;
    ~handler_thread() { stop(); }

    /// Queues an event. Returns: false if it has dropped changes, so that the watch must list its keys again.
    [[nodiscard]] bool post(const std::shared_ptr<watch_handler>& to, event e);
    /// Waits until the handlers have taken the events that were posted before.
    void stop() {
        {
            const std::lock_guard lock(mutex_);
            is_stopping_ = true;
        }
        wake_.notify_one();
        if (thread_.joinable()) thread_.join();
    }

private:
    struct delivery {
        std::shared_ptr<watch_handler> to;
        event what;
        std::size_t bytes = 0;
    };

    [[nodiscard]] static std::size_t bytes_of(const event& e) noexcept {
        std::size_t bytes = sizeof(delivery);
        for (const coordination::key_value& k : e.keys)
            bytes += sizeof k + k.key.size() + k.value.size();
        return bytes;
    }
    void drop_backlog(watch_handler& of);
    void run();

    const std::size_t max_backlog_bytes_;
    std::mutex mutex_;  // of the rest
    std::condition_variable wake_;
    std::deque<delivery> queue_;
    bool is_stopping_ = false;
    std::thread thread_{[this] { run(); }};
};

inline bool handler_thread::post(const std::shared_ptr<watch_handler>& to, event e) {
    const std::lock_guard lock(mutex_);
    const bool is_too_far_behind = to->backlog_bytes_ > max_backlog_bytes_;
    if (is_too_far_behind || e.is_last) drop_backlog(*to);
    if (is_stopping_ || to->is_cancelled_) return true;
    if (e.what == event::changed && to->awaits_list_) return !is_too_far_behind;
    if (e.what == event::listed) {
        to->awaits_list_ = false;
        e.is_restored = std::exchange(to->has_missed_restore_, false) || e.is_restored;
    }
    // The first event is free, or a large list would cause another one before the handler could take it.
    const std::size_t bytes = to->waiting_++ == 0 ? 0 : bytes_of(e);
    to->backlog_bytes_ += bytes;
    // The end of a watch does not wait for the backlog of others.
    const auto place = e.is_last ? queue_.begin() : queue_.end();
    queue_.insert(place, {.to = to, .what = std::move(e), .bytes = bytes});
    wake_.notify_one();
    return true;
}

inline void handler_thread::drop_backlog(watch_handler& of) {
    if (of.waiting_ == 0) return;
    for (const delivery& d : queue_)
        if (d.to.get() == &of && d.what.is_restored) of.has_missed_restore_ = true;
    // NOLINTNEXTLINE(misc-include-cleaner): <deque> has erase_if
    std::erase_if(queue_, [&of](const delivery& d) { return d.to.get() == &of; });
    of.waiting_ = 0;
    of.backlog_bytes_ = 0;
    of.awaits_list_ = true;
}

inline void handler_thread::run() {
    for (;;) {
        std::unique_lock lock(mutex_);
        wake_.wait(lock, [this] { return is_stopping_ || !queue_.empty(); });
        if (queue_.empty()) return;
        const delivery next = std::move(queue_.front());
        queue_.pop_front();
        --next.to->waiting_;
        next.to->backlog_bytes_ -= next.bytes;
        lock.unlock();
        next.to->call(next.what);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
