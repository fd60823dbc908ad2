// SPDX-License-Identifier: BSL-1.0
#pragma once

// The thread that calls the handlers of the watches of adapt/coordinator.hpp, and the bounded queue before it.
//
// A watch whose events do not fit its limit loses its changes and pauses. It lists its keys again only while the handlers
// make progress. A list can be far above the limit, so the watches take turns, and share the room for one such event.

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/callback.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// What the queue demands of a watch. Each `pause` is followed by a `list_again`, unless the watch ends.
enum class watch_order : std::uint8_t {
    pause,
    list_again
};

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

    enum class stage : std::uint8_t {
        current,
        paused,
        listing
    };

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
    std::uint64_t number_ = 0;  // of its watch
    stage at_ = stage::current;
    bool has_missed_restore_ = false;
};

/// Calls handlers one at a time, in the order of their events. Thread safety: any number of threads.
class handler_thread {
public:
    using event = coordination::client_event;

    /// `steer(watch, order)` is called under a lock, which keeps the orders in sequence. It must not wait.
    handler_thread(std::size_t max_backlog_bytes, callback<void(std::uint64_t, watch_order)> steer)
        : max_backlog_bytes_(max_backlog_bytes), steer_(std::move(steer)) {}
    handler_thread(const handler_thread&) = delete;
    handler_thread& operator=(const handler_thread&) = delete;
    ~handler_thread() { stop(); }

    /// Queues an event, or pauses its watch.
    void post(const std::shared_ptr<watch_handler>& to, const event& e);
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
    using stage = watch_handler::stage;
    using clock = std::chrono::steady_clock;

    struct delivery {
        std::shared_ptr<watch_handler> to;
        event what;
        std::size_t bytes = 0;  // that count for its watch; 0 in the shared room
    };

    // The store may refuse one range for long, and the other watches must not wait for that.
    static constexpr std::chrono::seconds longest_turn{1};

    [[nodiscard]] static std::size_t bytes_of(const event& e) noexcept {
        std::size_t bytes = sizeof(delivery);
        for (const coordination::key_value& k : e.keys)
            bytes += sizeof k + k.key.size() + k.value.size();
        return bytes;
    }
    [[nodiscard]] bool enqueue(const std::shared_ptr<watch_handler>& to, const event& e);
    void release(const delivery& d) noexcept;
    template <class Predicate>
    void drop(const watch_handler& of, Predicate is_dropped);
    void end(const std::shared_ptr<watch_handler>& watch, const event& last);
    void begin_turn();
    void run();

    const std::size_t max_backlog_bytes_;
    std::mutex mutex_;  // of the rest
    callback<void(std::uint64_t, watch_order)> steer_;
    std::condition_variable wake_;
    std::deque<delivery> queue_;
    std::deque<std::shared_ptr<watch_handler>> paused_;  // in the order of their turns
    std::shared_ptr<watch_handler> in_turn_;             // Its list is under way.
    clock::time_point turn_ends_;
    bool is_shared_room_taken_ = false;
    bool is_stopping_ = false;
    std::thread thread_{[this] { run(); }};
};

inline void handler_thread::post(const std::shared_ptr<watch_handler>& to, const event& e) {
    const std::lock_guard lock(mutex_);
    wake_.notify_one();
    if (e.is_last) return end(to, e);
    if (is_stopping_ || to->is_cancelled_) return;
    to->has_missed_restore_ = to->has_missed_restore_ || e.is_restored;
    if (to->at_ == stage::paused || (to->at_ == stage::listing && e.what != event::listed)) return;
    const bool has_room = enqueue(to, e);
    if (in_turn_ == to) in_turn_ = nullptr;
    to->at_ = has_room ? stage::current : stage::paused;
    if (has_room) return;
    // A list stays, or a watch with steady changes might never get one through.
    drop(*to, [](const event& queued) { return queued.what == event::changed; });
    to->number_ = e.number;
    paused_.push_back(to);
    steer_(e.number, watch_order::pause);
}

inline bool handler_thread::enqueue(const std::shared_ptr<watch_handler>& to, const event& e) {
    std::size_t bytes = bytes_of(e);
    if (bytes > max_backlog_bytes_ - to->backlog_bytes_) {
        // Those who wait for their turn come first.
        const bool is_next = to->waiting_ == 0 && in_turn_ == nullptr && paused_.empty();
        const bool may_share = to->at_ == stage::listing || is_next;
        if (is_shared_room_taken_ || !may_share) return false;
        is_shared_room_taken_ = true;
        bytes = 0;
    }
    ++to->waiting_;
    to->backlog_bytes_ += bytes;
    queue_.push_back({.to = to, .what = e, .bytes = bytes});
    if (e.what == event::listed)
        queue_.back().what.is_restored = std::exchange(to->has_missed_restore_, false);
    return true;
}

inline void handler_thread::release(const delivery& d) noexcept {
    if (d.what.is_last) return;
    --d.to->waiting_;
    d.to->backlog_bytes_ -= d.bytes;
    if (d.bytes == 0) is_shared_room_taken_ = false;
}

template <class Predicate>
void handler_thread::drop(const watch_handler& of, Predicate is_dropped) {
    if (of.waiting_ == 0) return;
    const auto goes = [&](const delivery& d) { return d.to.get() == &of && is_dropped(d.what); };
    for (const delivery& d : queue_)
        if (goes(d)) release(d);
    // NOLINTNEXTLINE(misc-include-cleaner): <deque> has erase_if
    std::erase_if(queue_, goes);
}

inline void handler_thread::end(const std::shared_ptr<watch_handler>& watch, const event& last) {
    drop(*watch, [](const event& /*queued*/) { return true; });
    // NOLINTNEXTLINE(misc-include-cleaner): <deque> has erase
    if (watch->at_ == stage::paused) std::erase(paused_, watch);
    if (in_turn_ == watch) in_turn_ = nullptr;
    // The end of a watch does not wait for the backlog of others.
    if (!is_stopping_ && !watch->is_cancelled_) queue_.push_front({.to = watch, .what = last});
}

inline void handler_thread::begin_turn() {
    if (in_turn_ != nullptr && clock::now() >= turn_ends_) in_turn_ = nullptr;
    if (paused_.empty() || in_turn_ != nullptr || is_shared_room_taken_ || is_stopping_) return;
    in_turn_ = std::move(paused_.front());
    paused_.pop_front();
    turn_ends_ = clock::now() + longest_turn;
    in_turn_->at_ = stage::listing;
    steer_(in_turn_->number_, watch_order::list_again);
}

inline void handler_thread::run() {
    for (;;) {
        std::unique_lock lock(mutex_);
        for (begin_turn(); queue_.empty(); begin_turn()) {
            if (is_stopping_) return;
            if (in_turn_ == nullptr)
                wake_.wait(lock);
            else
                wake_.wait_until(lock, turn_ends_);
        }
        const delivery next = std::move(queue_.front());
        queue_.pop_front();
        release(next);
        lock.unlock();
        next.to->call(next.what);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
