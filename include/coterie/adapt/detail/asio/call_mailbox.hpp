// SPDX-License-Identifier: BSL-1.0
#pragma once

// Carries calls from any thread to a hosted protocol, and their results back. Private to adapt/asio_handle.hpp.
//
// Calls that arrive together are begun on one output, so they share one record and one message to each peer. Completion
// handlers run outside the host's own functions, so they may do anything with it.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#else
#include <asio/post.hpp>  // IWYU pragma: keep
#endif

#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_access.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/hosted.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A call with its completion handler, whatever its protocol is.
class mailed_call {
public:
    mailed_call() = default;
    mailed_call(const mailed_call&) = delete;
    mailed_call& operator=(const mailed_call&) = delete;
    virtual ~mailed_call() = default;

    /// Makes an error the result of a call that was not begun.
    virtual void refuse(call_errc code, const std::string& reason) = 0;
    /// Returns whether the handler names an executor, as futures and coroutines do.
    [[nodiscard]] virtual bool has_executor() const noexcept = 0;
    /// Returns whether the handler only makes a `std::future` ready.
    [[nodiscard]] virtual bool sets_future() const noexcept = 0;
    /// Passes the result to the handler, here if its executor allows that.
    virtual void dispatch(std::shared_ptr<mailed_call> self) = 0;
    /// Passes the result to the handler later, on its executor or else on Asio's system executor.
    virtual void post(std::shared_ptr<mailed_call> self) = 0;

    // These three belong to the strand, once the call is submitted.
    coterie::detail::call_table::owned_call request;  // The table of the protocol takes it.
    std::shared_ptr<mailed_call> in_table;  // The call owns itself while the table has its request.
    call_id id;

    std::atomic<bool> is_cancelled = false;
};

class call_mailbox : public std::enable_shared_from_this<call_mailbox> {
public:
    using call = std::shared_ptr<mailed_call>;

    call_mailbox(strand on, coterie::detail::any_hosted& target, std::size_t max_calls)
        : max_calls_(max_calls), on_(std::move(on)), target_(&target) {}

    // Any thread may call these two.

    void submit(call c);
    void cancel(const call& c);

    // These belong to the strand.

    /// Takes a call that was submitted, and has its result.
    void finish(call c);
    /// Completes all calls that are here, and refuses later ones. Requires: the host has halted.
    void close(const std::string& reason);
    /// Forgets the host and its io_context, which handles may outlive. Requires: it is closed.
    void detach();
    /// Runs work that blocks on a new thread, for which `detach` waits. Returns: false if too many such threads run.
    bool start_worker(auto work) {
        constexpr std::size_t most_workers = 8;
        std::erase_if(workers_, [](const auto& worker) {
            return worker.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
        });
        if (workers_.size() == most_workers) return false;
        workers_.push_back(std::async(std::launch::async, std::move(work)));
        return true;
    }

private:
    // A thread that was woken often makes its next call at once. If the first such call were written alone, the others would
    // wait for its sync and then for their own. So for this time, the calls wait until as many have come as threads were woken.
    static constexpr std::chrono::microseconds linger{200};

    [[nodiscard]] coterie::detail::call_table& table() const {
        return coterie::detail::call_access::calls_of(*target_);
    }
    void schedule();
    void drain();
    [[nodiscard]] bool expects_more_calls() const;
    void take_refused();
    void begin(call c);
    std::size_t reverse_adjacent_futures();
    void deliver(bool is_within_host);

    const std::size_t max_calls_;

    // The mutex guards these.
    std::mutex mutex_;
    std::optional<strand> on_;
    std::size_t in_flight_ = 0;
    std::vector<call> submitted_;
    std::vector<call> cancelled_;
    std::vector<call> refused_;
    bool is_scheduled_ = false;
    std::optional<std::string> closed_by_;

    // These belong to the strand.
    coterie::detail::any_hosted* target_;
    std::deque<call> finished_;
    std::size_t newly_finished_ = 0;  // They still count as in flight.
    std::size_t woken_ = 0;           // futures that the last delivery has set
    steady_time woken_at_;
    std::vector<std::future<void>> workers_;
};

// --- details ---------------------------------------------------------------------------------------

inline void call_mailbox::submit(call c) {
    std::unique_lock lock(mutex_);
    if (!closed_by_.has_value() && in_flight_ < max_calls_) {
        ++in_flight_;
        submitted_.push_back(std::move(c));
        return schedule();
    }
    c->refuse(closed_by_.has_value() ? call_errc::stopped : call_errc::overloaded,
              closed_by_.value_or(""));
    // A plain callback expects the strand. After a stop, that is safe only if somebody is seen to run the io_context.
    const bool is_run = !closed_by_.has_value() ||
                        (on_.has_value() && on_->get_inner_executor().running_in_this_thread());
    if (is_run && !c->has_executor()) {
        refused_.push_back(std::move(c));
        return schedule();
    }
    lock.unlock();
    c->post(c);
}

inline void call_mailbox::cancel(const call& c) {
    if (c->is_cancelled.exchange(true)) return;
    const std::scoped_lock lock(mutex_);
    if (closed_by_.has_value()) return;
    cancelled_.push_back(c);
    schedule();
}

inline void call_mailbox::finish(call c) {
    finished_.push_back(std::move(c));
    if (newly_finished_++ > 0) return;
    const std::scoped_lock lock(mutex_);
    schedule();
}

// It posts with the mutex held, so that the host and its io_context cannot end meanwhile.
inline void call_mailbox::schedule() {
    if (!on_.has_value() || std::exchange(is_scheduled_, true)) return;
    // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
    asio::post(*on_, [self = shared_from_this()] { self->drain(); });
}

inline void call_mailbox::drain() {
    std::unique_lock lock(mutex_);
    is_scheduled_ = false;
    if (expects_more_calls()) {
        schedule();
        lock.unlock();
        return std::this_thread::yield();
    }
    std::vector<call> submitted = std::exchange(submitted_, {});
    const std::vector<call> cancelled = std::exchange(cancelled_, {});
    take_refused();
    lock.unlock();
    for (call& c : submitted) begin(std::move(c));
    if (!submitted.empty()) table().carry_out();
    for (const call& c : cancelled) table().cancel(c->id);
    // A caller who has its result must find room for its next call.
    lock.lock();
    in_flight_ -= std::exchange(newly_finished_, 0);
    lock.unlock();
    woken_ = reverse_adjacent_futures();
    deliver(false);
    woken_at_ = steady_clock::now();
}

inline bool call_mailbox::expects_more_calls() const {
    const bool has_other_work = !finished_.empty() || !cancelled_.empty() || !refused_.empty();
    return !has_other_work && !submitted_.empty() && submitted_.size() < woken_ &&
           steady_clock::now() < woken_at_ + linger;
}

inline void call_mailbox::take_refused() {
    for (call& c : std::exchange(refused_, {})) finished_.push_back(std::move(c));
}

inline void call_mailbox::begin(call c) {
    mailed_call& mailed = *c;
    if (mailed.is_cancelled) {
        mailed.refuse(call_errc::cancelled, {});
        return finish(std::move(c));
    }
    mailed.in_table = std::move(c);
    mailed.id = table().begin_detached(std::move(mailed.request));
}

// A thread with many futures waits for its oldest. If that one were set first, the thread would wake and sleep again for each
// of the others. Callbacks and coroutines keep their places, because they can observe the order. Returns: the number of futures.
inline std::size_t call_mailbox::reverse_adjacent_futures() {
    const auto is_future = [](const call& c) { return c->sets_future(); };
    std::size_t futures = 0;
    for (auto last = finished_.begin(); last != finished_.end();) {
        const auto first = std::find_if(last, finished_.end(), is_future);
        last = std::find_if_not(first, finished_.end(), is_future);
        std::reverse(first, last);
        futures += static_cast<std::size_t>(last - first);
    }
    return futures;
}

// Each call leaves the queue only for its turn, because a handler may stop or destroy the host. What is finished meanwhile
// waits for the next round.
inline void call_mailbox::deliver(bool is_within_host) {
    for (std::size_t left = finished_.size(); left > 0 && !finished_.empty(); --left) {
        const call c = std::move(finished_.front());
        finished_.pop_front();
        // A coroutine often owns the host, so it must not resume while the host is on the stack.
        const bool is_posted = is_within_host && c->has_executor();
        coterie::detail::try_catch([&] { is_posted ? c->post(c) : c->dispatch(c); },
                                   [this] { coterie::detail::call_access::pass_on(target_); });
    }
}

inline void call_mailbox::close(const std::string& reason) {
    std::unique_lock lock(mutex_);
    if (!closed_by_.has_value()) closed_by_ = reason;
    cancelled_.clear();
    for (call& c : std::exchange(submitted_, {})) {
        c->refuse(call_errc::stopped, reason);
        refused_.push_back(std::move(c));
    }
    take_refused();
    lock.unlock();
    deliver(true);
}

inline void call_mailbox::detach() {
    std::unique_lock lock(mutex_);
    on_.reset();
    target_ = nullptr;
    // The last callbacks may have made further calls.
    take_refused();
    lock.unlock();
    for (const call& c : std::exchange(finished_, {})) c->post(c);
    workers_.clear();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
