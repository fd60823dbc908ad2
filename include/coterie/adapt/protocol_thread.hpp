// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs one protocol (core/protocol.hpp) on a thread of its own, for programs without an event loop. That thread gives
// messages and events to two functions of yours.
//
//   protocol_thread<coordination::client> c(std::move(client), send, on_event);
//   const auto number = c.call([](auto& p, steady_time now, auto& out) { return p.lock("jobs", {}, now, out); });

#include <algorithm>
#include <chrono>
#include <concepts>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A protocol and its thread. Only for protocols that write nothing to disk.
///
/// Time is `boottime_clock`: the sleep of a suspended machine counts, and is noticed within a second after it. Thread
/// safety: any number of threads.
template <protocol P>
    requires(!persistent_protocol<P>)
class protocol_thread {
public:
    using output = typename P::output;
    using message = typename P::message;
    using event = std::remove_cvref_t<decltype(std::declval<output&>().events[0].event)>;
    using action = callback<void(P&, steady_time, output&)>;

    /// Begins the thread. `send(to, message)` and `on_event(event)` must not wait for long, because the protocol's timers
    /// wait for them. `on_event` may call `post`, but not `call`.
    protocol_thread(P p, callback<void(const std::string&, message&&)> send,
                    callback<void(const event&)> on_event)
        : protocol_(std::move(p)),
          send_(std::move(send)),
          on_event_(std::move(on_event)),
          thread_([this] { run(); }) {}
    protocol_thread(const protocol_thread&) = delete;
    protocol_thread& operator=(const protocol_thread&) = delete;
    /// Waits until all posted functions are done.
    ~protocol_thread() { stop(); }

    /// Calls `f(protocol, now, out)` soon, on the thread.
    void post(action f) {
        const std::lock_guard lock(mutex_);
        posted_.push_back(std::move(f));
        // Once the mutex is free, `f` may run and another thread may destroy this object.
        wake_.notify_one();
    }

    /// Returns whether the caller is on the protocol's thread, as in its handlers.
    [[nodiscard]] bool is_here() const noexcept {
        return std::this_thread::get_id() == thread_.get_id();
    }

    /// Calls `f(protocol, now, out)` on the thread, and waits for it. Returns: the result of `f`. Requires: the caller
    /// is on another thread, before `stop`.
    template <std::invocable<P&, steady_time, output&> F>
    [[nodiscard]] auto call(F&& f) {
        using result = std::invoke_result_t<F, P&, steady_time, output&>;
        COTERIE_ASSERT(!is_here());
        std::mutex mutex;
        std::condition_variable done;
        std::optional<result> found;
        post([&](P& p, steady_time now, output& out) {
            result r = f(p, now, out);
            const std::lock_guard lock(mutex);
            found = std::move(r);
            done.notify_one();
        });
        std::unique_lock lock(mutex);
        done.wait(lock, [&] { return found.has_value(); });
        return *std::move(found);  // NOLINT(bugprone-unchecked-optional-access): it waits for that
    }

    /// Ends the thread after all posted functions. Afterwards nothing is called any more.
    void stop() {
        {
            const std::lock_guard lock(mutex_);
            stops_ = true;
        }
        wake_.notify_one();
        if (thread_.joinable()) thread_.join();
    }

private:
    void run() {
        protocol_.start(boottime_clock::now(), out_);
        std::vector<action> todo;
        std::unique_lock lock(mutex_);
        for (;;) {
            std::swap(todo, posted_);
            if (todo.empty() && stops_) return;
            lock.unlock();
            for (action& f : todo) {
                f(protocol_, boottime_clock::now(), out_);
                carry_out();
            }
            todo.clear();
            const auto due = protocol_.next_deadline();
            if (due && *due <= boottime_clock::now()) protocol_.tick(boottime_clock::now(), out_);
            carry_out();
            lock.lock();
            wait(lock);
        }
    }

    void wait(std::unique_lock<std::mutex>& lock) {
        const auto is_wanted = [this] { return !posted_.empty() || stops_; };
        const auto due = protocol_.next_deadline();
        if (!due) return wake_.wait(lock, is_wanted);
        // The condition's clock stands still while the machine sleeps.
        constexpr std::chrono::nanoseconds longest = std::chrono::seconds(1);
        wake_.wait_for(lock, std::min(longest, *due - boottime_clock::now()), is_wanted);
    }

    void carry_out() {
        for (auto& m : out_.messages) send_(m.to, std::move(m.message));
        const auto events = std::exchange(out_.events, {});
        out_.clear();
        for (const auto& e : events) on_event_(e.event);
    }

    P protocol_;
    callback<void(const std::string&, message&&)> send_;
    callback<void(const event&)> on_event_;
    output out_;
    std::mutex mutex_;  // of the rest
    std::condition_variable wake_;
    std::vector<action> posted_;
    bool stops_ = false;
    std::thread thread_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
