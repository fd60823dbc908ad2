// SPDX-License-Identifier: BSL-1.0
#pragma once

// A coroutine of a simulated node. It runs until it waits for time or a message, and ends when its node crashes.
//
//   sim::task<> client(sim::node& self, sim::network<message>& net) {
//       for (;;) {
//           net.send(self, server, ping{});
//           const auto answer = co_await net.receive(self, 100ms);      // or none
//           co_await self.sleep(1s);
//       }
//   }
//
// A task starts at once. One task can await another, and owns it. Parameters by reference must outlive the task; the
// node, the network and everything in the world do. A task may be destroyed wherever it waits, before or after its
// world, but must not destroy itself.
//
// An exception of a task comes out of the `co_await` that waits for it. If nobody awaits the task, the exception leaves
// the program of the node, as one from a handler does (sim/world.hpp).

#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <utility>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/sim/detail/anchor.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

namespace detail {

template <class Result>
struct task_promise;

/// Who goes on when a task has ended.
struct continuation {
    std::coroutine_handle<> next;
    anchor in_task;
};

}  // namespace detail

/// A coroutine of a simulated node. Destroying it ends it where it waits.
template <class Result = void>
class [[nodiscard]] task {
public:
    using promise_type = detail::task_promise<Result>;

    task(task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
    task& operator=(task&& other) noexcept {
        std::swap(handle_, other.handle_);
        return *this;
    }
    task(const task&) = delete;
    task& operator=(const task&) = delete;
    ~task() {
        if (handle_) handle_.destroy();
    }

    /// Returns whether the coroutine has ended.
    [[nodiscard]] bool done() const noexcept { return handle_.done(); }

    /// Waits for the end of the coroutine, and gives its result. Only one caller may wait.
    [[nodiscard]] auto operator co_await() const noexcept {
        struct awaiter {
            std::coroutine_handle<promise_type> handle;
            detail::continuation after{};

            [[nodiscard]] bool await_ready() const noexcept { return handle.done(); }
            void await_suspend(std::coroutine_handle<> next) noexcept {
                COTERIE_ASSERT(!handle.promise().awaiting);
                after.next = next;
                // The old value is empty. If a temporary were assigned, g++ 12 would warn of a dangling pointer to it.
                std::construct_at(&handle.promise().awaiting, after, after.in_task);
            }
            Result await_resume() const { return handle.promise().take(); }
        };
        return awaiter{handle_};
    }

private:
    friend promise_type;
    explicit task(std::coroutine_handle<promise_type> handle) noexcept : handle_(handle) {}

    std::coroutine_handle<promise_type> handle_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The exception of a task that has ended and that nobody awaits, until the end of the present event.
struct COTERIE_DETAIL_PROCESS_WIDE unclaimed_exception {
    static bool is_there() noexcept { return is_there_; }
    static void put(const std::exception_ptr& e) noexcept {
        if (std::exchange(is_there_, true)) return;
        held_ = e;
    }
    /// Returns: the exception, or null if there is none.
    static std::exception_ptr take() noexcept {
        is_there_ = false;
        return std::exchange(held_, nullptr);
    }

private:
    // Known without a look at the other, which costs more.
    static inline constinit thread_local bool is_there_ = false;
    static inline thread_local std::exception_ptr held_;
};

struct task_promise_base {
    anchored<continuation> awaiting;
    std::exception_ptr exception;

    struct final_awaiter {
        [[nodiscard]] bool await_ready() const noexcept { return false; }
        template <class Promise>
        std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> done) const noexcept {
            task_promise_base& ended = done.promise();
            if (const continuation* const after = ended.awaiting.release()) return after->next;
            if (ended.exception) unclaimed_exception::put(ended.exception);
            return std::noop_coroutine();
        }
        void await_resume() const noexcept {}
    };

    [[nodiscard]] std::suspend_never initial_suspend() const noexcept { return {}; }
    [[nodiscard]] final_awaiter final_suspend() const noexcept { return {}; }
    void unhandled_exception() noexcept { exception = std::current_exception(); }
    /// Throws the exception with which the task has ended, if there is one.
    void claim() const {
        if (!exception) return;
        if (unclaimed_exception::is_there()) (void)unclaimed_exception::take();
        std::rethrow_exception(exception);
    }
};

template <class Result>
struct task_promise : task_promise_base {
    std::optional<Result> result;

    task<Result> get_return_object() {
        return task<Result>(std::coroutine_handle<task_promise>::from_promise(*this));
    }
    template <class T>
    void return_value(T&& value) {
        result.emplace(std::forward<T>(value));
    }
    Result take() {
        claim();
        return *std::move(result);
    }
};

template <>
struct task_promise<void> : task_promise_base {
    task<void> get_return_object() {
        return task<void>(std::coroutine_handle<task_promise>::from_promise(*this));
    }
    void return_void() const noexcept {}
    void take() const { claim(); }
};

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim
