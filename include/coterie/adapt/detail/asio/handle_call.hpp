// SPDX-License-Identifier: BSL-1.0
#pragma once

// Passes the result of a call to an Asio completion handler, and defines the call objects that every handle has.
// Private to adapt/asio_handle.hpp.

#include <concepts>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/dispatch.hpp>
#include <boost/asio/executor_work_guard.hpp>
#else
#include <asio/dispatch.hpp>
#include <asio/executor_work_guard.hpp>
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/call_mailbox.hpp>
#include <coterie/adapt/detail/asio/handler_executor.hpp>
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_access.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/nothing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class Result, class Handler>
class handle_call final : public mailed_call {
public:
    /// `cancel_at` is the time at which the token cancels the call, if that comes before the timeout.
    handle_call(call_mailbox& mailbox, std::optional<steady_time> cancel_at, Handler handler)
        : mailbox_(&mailbox),
          cancel_at_(cancel_at),
          work_(detail::executor_of(handler)),
          handler_(std::move(handler)) {}

    /// Takes the result from the table of calls.
    void finish(Result outcome) {
        if (is_ended_by_token(outcome)) outcome.error().code = call_errc::cancelled;
        result_.emplace(std::move(outcome));
        mailbox_->finish(std::move(in_table));
    }

    void refuse(call_errc code, const std::string& reason) override {
        result_.emplace(unexpect, typename Result::error_type{.code = code, .reason = reason});
    }

    [[nodiscard]] bool has_executor() const noexcept override {
        return detail::is_own_executor(work_.get_executor());
    }

    // The handler of `use_future` has no public name.
    [[nodiscard]] bool sets_future() const noexcept override {
        return requires(Handler& handler) {
            { handler.get_future() } -> std::same_as<std::future<Result>>;
        };
    }

    void dispatch(std::shared_ptr<mailed_call> self) override {
        if (has_executor())
            asio::dispatch(work_.get_executor(), [this, self = std::move(self)] { complete(); });
        else
            complete();
    }

    void post(std::shared_ptr<mailed_call> self) override {
        auto run = [this, self = std::move(self)] { complete(); };
        if (has_executor())
            detail::post_to(work_.get_executor(), std::move(run));
        else
            detail::post_to_system(std::move(run));
    }

    /// Gives back what a successful result holds, if its caller has cancelled meanwhile. Most calls need none.
    callback<void(const Result&)> undo;

private:
    using executor = handler_executor<Handler>;

    // A protocol can also time out by a limit of its own, before the deadline.
    [[nodiscard]] bool is_ended_by_token(const Result& outcome) const {
        return cancel_at_.has_value() && !outcome.has_value() &&
               outcome.error().code == call_errc::timed_out && boottime_clock::now() >= *cancel_at_;
    }

    // This is the last moment to see a cancellation. Asio's `||` would drop a result that comes after one.
    void complete() {
        if (!result_.has_value()) return;
        if (undo && is_cancelled && result_->has_value()) {
            undo(*result_);
            refuse(call_errc::cancelled, {});
        }
        Handler handler = std::move(handler_);
        std::move(handler)(*std::move(result_));
    }

    call_mailbox* mailbox_;  // The host owns the mailbox for longer than it has calls.
    std::optional<steady_time> cancel_at_;
    asio::executor_work_guard<executor> work_;  // The handler's io_context keeps running meanwhile.
    Handler handler_;
    std::optional<Result> result_;
};

template <class P, class F>
using function_value =
    std::remove_cvref_t<std::invoke_result_t<F&, P&, steady_time, typename P::output&>>;

/// Calls a function of the user with the protocol. It has its result at once.
template <class P, class F>
class function_call : public coterie::detail::call_type<function_value<P, F>, nothing,
                                                        coterie::detail::call_effect::writes,
                                                        coterie::detail::call_series::polled> {
public:
    explicit function_call(F f) : f_(std::move(f)) {}

    auto poll(P& protocol, steady_time now, typename P::output& out) {
        [[maybe_unused]] std::uint64_t failures = 0;
        if constexpr (has_store) failures = protocol.store_failures();
        std::optional<typename function_call::result> found;
        if constexpr (std::is_void_v<function_value<P, F>>) {
            f_(protocol, now, out);
            found.emplace();
        } else {
            found.emplace(std::in_place, f_(protocol, now, out));
        }
        // A function that reads no row still works after a failure, so that it can ask for the cause.
        if constexpr (has_store)
            if (protocol.store_failures() != failures)
                found.emplace(
                    this->indeterminate(call_errc::stopped, {}, protocol.storage_problem()));
        return found;
    }

private:
    static constexpr bool has_store = requires(P& p) { p.store_failures(); };
    F f_;
};

/// Passes on the result of `host::wait_until_ready`, which keeps the timeout, so that the error has its reason.
class ready_call
    : public coterie::detail::call_type<void, nothing, coterie::detail::call_effect::none,
                                        coterie::detail::call_series::polled> {
public:
    ready_call(coterie::detail::any_hosted* target, saturated_nanoseconds timeout)
        : target_(target), timeout_(timeout) {}

    std::optional<result> poll(auto& /*protocol*/, steady_time /*now*/, auto& /*out*/) {
        if (result_ == nullptr) {
            result_ = std::make_shared<std::optional<result>>();
            coterie::detail::call_access::host_of(*target_).wait_until_ready(
                timeout_, [kept = result_](result outcome) { *kept = std::move(outcome); });
        }
        return *result_;
    }

    static constexpr bool ends_at_stop = true;

private:
    coterie::detail::any_hosted* target_;
    saturated_nanoseconds timeout_;
    std::shared_ptr<std::optional<result>> result_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
