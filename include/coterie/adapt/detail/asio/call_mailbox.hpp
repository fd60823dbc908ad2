// SPDX-License-Identifier: BSL-1.0
#pragma once

// Carries calls from any thread to a hosted protocol, and their results back. Private to adapt/asio_handle.hpp.
//
// Calls that arrive together are begun on one output, so they share one record and one message to each peer. Completion
// handlers run outside the host's own functions, so they may do anything with it.

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#else
#include <asio/post.hpp>
#endif

#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/detail/call_access.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/hosted.hpp>

namespace coterie::inline v0::adapt::detail {

/// A call with its completion handler, whatever its protocol is.
class mailed_call : public std::enable_shared_from_this<mailed_call> {
public:
    mailed_call() = default;
    mailed_call(const mailed_call&) = delete;
    mailed_call& operator=(const mailed_call&) = delete;
    virtual ~mailed_call() = default;

    /// Passes the call to its protocol. It calls `call_mailbox::finish` when it has its result.
    virtual void begin() = 0;
    /// Makes an error the result of a call that was not begun.
    virtual void refuse(call_errc code, const std::string& reason) = 0;
    /// Returns whether the handler names an executor, as futures and coroutines do.
    [[nodiscard]] virtual bool has_executor() const noexcept = 0;
    /// Returns whether the handler only makes a `std::future` ready.
    [[nodiscard]] virtual bool sets_future() const noexcept = 0;
    /// Passes the result to the handler, here if its executor allows that.
    virtual void dispatch() = 0;
    /// Passes the result to the handler later, on its executor or else on Asio's system executor.
    virtual void post() = 0;

    call_id id;  // It belongs to the strand.
    std::atomic<bool> is_cancelled = false;
};

class call_mailbox : public std::enable_shared_from_this<call_mailbox> {
public:
    using call = std::shared_ptr<mailed_call>;
    /// Runs a function within one `hosted::call`.
    using batch_runner = callback<void(callback<void()>)>;

    call_mailbox(strand on, coterie::detail::any_hosted& target, batch_runner in_one_call,
                 std::size_t max_calls)
        : on_(std::move(on)),
          target_(&target),
          in_one_call_(std::move(in_one_call)),
          max_calls_(max_calls) {}

    // Any thread may call these two.

    void submit(const call& c);
    void cancel(const call& c);

    // These belong to the strand.

    /// Takes a call that was submitted, and has its result.
    void finish(const call& c);
    /// Completes all calls that are here, and refuses later ones. Requires: the host has halted.
    void close(const std::string& reason);
    /// Forgets the host and its io_context, which handles may outlive. Requires: it is closed.
    void detach();

private:
    void schedule();
    void drain();
    void reverse_adjacent_futures();
    void begin(const call& c);
    void deliver(std::size_t most, bool is_within_host);

    std::mutex mutex_;
    std::optional<strand> on_;
    coterie::detail::any_hosted* target_;
    batch_runner in_one_call_;
    std::size_t max_calls_;
    std::size_t in_flight_ = 0;
    std::vector<call> submitted_;
    std::vector<call> cancelled_;
    std::deque<call> finished_;
    bool is_scheduled_ = false;
    std::optional<std::string> closed_by_;
};

// --- details ---------------------------------------------------------------------------------------

inline void call_mailbox::submit(const call& c) {
    std::unique_lock lock(mutex_);
    if (!closed_by_.has_value() && in_flight_ < max_calls_) {
        ++in_flight_;
        submitted_.push_back(c);
        return schedule();
    }
    c->refuse(closed_by_.has_value() ? call_errc::stopped : call_errc::overloaded,
              closed_by_.value_or(""));
    // A plain callback expects the strand. After a stop, that is safe only if somebody is seen to run the io_context.
    const bool is_run = !closed_by_.has_value() ||
                        (on_.has_value() && on_->get_inner_executor().running_in_this_thread());
    if (is_run && !c->has_executor()) {
        finished_.push_back(c);
        return schedule();
    }
    lock.unlock();
    c->post();
}

inline void call_mailbox::cancel(const call& c) {
    if (c->is_cancelled.exchange(true)) return;
    const std::scoped_lock lock(mutex_);
    if (closed_by_.has_value()) return;
    cancelled_.push_back(c);
    schedule();
}

inline void call_mailbox::finish(const call& c) {
    const std::scoped_lock lock(mutex_);
    --in_flight_;
    finished_.push_back(c);
    schedule();
}

// It posts with the mutex held, so that the host and its io_context cannot end meanwhile.
inline void call_mailbox::schedule() {
    if (!on_.has_value() || std::exchange(is_scheduled_, true)) return;
    asio::post(*on_, [self = shared_from_this()] { self->drain(); });
}

inline void call_mailbox::drain() {
    std::unique_lock lock(mutex_);
    is_scheduled_ = false;
    const std::vector<call> submitted = std::exchange(submitted_, {});
    const std::vector<call> cancelled = std::exchange(cancelled_, {});
    const std::size_t finished = finished_.size();
    reverse_adjacent_futures();
    lock.unlock();
    if (!submitted.empty()) {
        in_one_call_([&] {
            for (const call& c : submitted) begin(c);
        });
    }
    for (const call& c : cancelled) coterie::detail::call_access::cancel(*target_, c->id);
    deliver(finished, false);
}

// A thread with many futures waits for its oldest. If that one were set first, the thread would wake and sleep again for each
// of the others. Callbacks and coroutines keep their places, because they can observe the order.
inline void call_mailbox::reverse_adjacent_futures() {
    const auto is_future = [](const call& c) { return c->sets_future(); };
    for (auto last = finished_.begin(); last != finished_.end();) {
        const auto first = std::find_if(last, finished_.end(), is_future);
        last = std::find_if_not(first, finished_.end(), is_future);
        std::reverse(first, last);
    }
}

inline void call_mailbox::begin(const call& c) {
    if (!c->is_cancelled) return c->begin();
    c->refuse(call_errc::cancelled, {});
    finish(c);
}

// Each call leaves the queue only for its turn, because a handler may stop or destroy the host.
inline void call_mailbox::deliver(std::size_t most, bool is_within_host) {
    for (; most > 0; --most) {
        std::unique_lock lock(mutex_);
        if (finished_.empty()) return;
        const call c = std::move(finished_.front());
        finished_.pop_front();
        lock.unlock();
        // A coroutine often owns the host, so it must not resume while the host is on the stack.
        const bool is_posted = is_within_host && c->has_executor();
        coterie::detail::try_catch([&] { is_posted ? c->post() : c->dispatch(); },
                                   [this] { coterie::detail::call_access::pass_on(target_); });
    }
}

inline void call_mailbox::close(const std::string& reason) {
    std::unique_lock lock(mutex_);
    if (!closed_by_.has_value()) closed_by_ = reason;
    cancelled_.clear();
    for (const call& c : std::exchange(submitted_, {})) {
        c->refuse(call_errc::stopped, reason);
        finished_.push_back(c);
    }
    const std::size_t finished = finished_.size();
    lock.unlock();
    deliver(finished, true);
}

inline void call_mailbox::detach() {
    std::unique_lock lock(mutex_);
    on_.reset();
    target_ = nullptr;
    // The last callbacks may have made further calls.
    const std::deque<call> refused = std::exchange(finished_, {});
    lock.unlock();
    for (const call& c : refused) c->post();
}

}  // namespace coterie::inline v0::adapt::detail
