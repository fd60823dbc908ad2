// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the calls of a hosted protocol begin and complete (core/detail/call_table.hpp). core/host.hpp includes this header.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hosted.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// An entry of the table: a call object (core/detail/call_front.hpp) with its callback. Any thread may construct it.
template <class Hosted, class Call, class Done>
class typed_call final : public any_call {
public:
    typed_call(Hosted* hosted, Call call, std::optional<steady_time> deadline, Done done)
        : any_call(deadline, is_polled, Call::ends_at_stop),
          hosted_(hosted),
          call_(std::move(call)),
          done_(std::move(done)) {}

    next_step advance() override {
        if constexpr (is_polled) {
            return conclude(call_.poll(hosted_->protocol_, hosted_->now(), hosted_->out_));
        } else {
            auto number = call_.begin(hosted_->protocol_, hosted_->now(), hosted_->out_);
            if (!number.has_value()) return conclude(unexpected(std::move(number.error())));
            request_ = {.series = static_cast<std::uint8_t>(Call::series), .number = *number};
            return request_;
        }
    }

    next_step take([[maybe_unused]] const void* event) override {
        if constexpr (is_polled)
            return request_;
        else
            return conclude(
                call_.take(*hosted_, *static_cast<const typename Hosted::event*>(event)));
    }

    [[nodiscard]] bool has_succeeded() const noexcept override {
        return result_.has_value() && result_->has_value();
    }

    abandoned abandon() override {
        auto& protocol = hosted_->protocol_;
        const std::uint64_t number = request_.number;
        if (!is_polled && request_ == call_id()) return abandoned::never_sent;
        if constexpr (requires { call_.abandon(protocol, number, hosted_->now(), hosted_->out_); })
            return call_.abandon(protocol, number, hosted_->now(), hosted_->out_);
        else
            return is_polled ? abandoned::forgotten : abandoned::in_flight;
    }

    void fail(call_errc code, bool may_be_sent, const std::string& reason) override {
        error why{.code = code, .is_indeterminate = may_be_sent && Call::writes, .reason = reason};
        // The error of the last attempt tells why the time was not enough.
        if (code == call_errc::timed_out && result_.has_value()) why.cause = result_->error().cause;
        if constexpr (requires { call_.awaited(); }) {
            if (code == call_errc::timed_out) why.reason = call_.awaited();
        }
        result_.emplace(unexpect, std::move(why));
    }

    void complete() override {
        if (result_.has_value()) done_(*std::move(result_));
    }

private:
    using error = typename Call::error;
    using result = typename Call::result;
    static constexpr bool is_polled = Call::series == call_series::polled;

    next_step conclude(std::optional<result> found) {
        if (!found.has_value()) return request_;
        const result& outcome = result_.emplace(*std::move(found));
        if constexpr (requires { call_.can_retry(outcome.error()); }) {
            if (!outcome.has_value() && call_.can_retry(outcome.error())) return request_ = {};
        }
        return std::nullopt;
    }

    Hosted* hosted_;
    Call call_;
    Done done_;
    call_id request_;  // The default has the series `polled`, and stands for no request.
    std::optional<result> result_;
};

// `make_unique` would compile another kind of `unique_ptr` for each call and callback.
template <class Hosted, class Call, class Done>
call_table::owned_call make_call(Hosted* hosted, Call call, std::optional<steady_time> deadline,
                                 Done done) {
    return call_table::owned_call(
        new typed_call<Hosted, Call, Done>(hosted, std::move(call), deadline, std::move(done)));
}

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL call_table::call_table(host& on, any_hosted& owner) noexcept
    : host_(&on), owner_(&owner) {}

COTERIE_DETAIL_DECL call_id call_table::begin(owned_call& call) {
    owner_->prepare_call();
    const std::uint64_t serial = ++host_->last_call_;
    const std::optional<steady_time> deadline = call->deadline_;
    any_call::next_step awaited;
    if (host_->stop_reason_.has_value()) {
        call->fail(call_errc::stopped, false, *host_->stop_reason_);
    } else if (deadline.has_value() && *deadline <= host_->now()) {
        call->fail(call_errc::timed_out, false, {});
    } else if (deadline.has_value() && waiting_.size() >= host_->traits().max_calls) {
        call->fail(call_errc::overloaded, false, {});
    } else {
        awaited = call->advance();
    }
    if (!awaited.has_value()) {
        const auto delay = call->has_succeeded() ? std::chrono::milliseconds(0) : refusal_delay;
        defer(std::move(call), delay);
        return {};
    }
    awaited->serial = serial;
    call->id_ = *awaited;
    wait(std::move(call), *awaited);
    return *awaited;
}

COTERIE_DETAIL_DECL call_id call_table::begin_detached(owned_call call) {
    const counted_scope inside(host_->protocols_on_stack_);
    const auto fail = [&] {
        const std::string what = current_exception_text();
        host_->keep_exception();
        owner_->tear_unless_intact();
        if (call == nullptr) return;  // The table has taken the call, and will complete it.
        // A polled call may have done half of its work. A request is all or nothing while its protocol is intact.
        call->fail(call_errc::exception, owner_->is_torn_ || call->is_polled_, what);
        call->complete();
    };
    call_id id;
    try_catch([&] { id = begin(call); }, fail);
    return id;
}

COTERIE_DETAIL_DECL void call_table::carry_out() { owner_->carry_out(); }

COTERIE_DETAIL_DECL void call_table::wait(owned_call&& call, call_id awaited) {
    const call_id id{awaited.series, awaited.number, call->id_.serial};
    if (call->id_ != id) moved_[id.serial] = id;
    call->id_ = id;
    host_->cancel_timer(call->timer_);
    steady_time wake_at = call->deadline_.value_or(steady_time::max());
    if (is_polled(id)) {
        // Many calls are polled less often, so that they leave the thread to the election that they wait for.
        const auto slowdown = static_cast<std::int64_t>(1 + waiting_.size() / 1'000);
        wake_at = std::min(wake_at, saturating_add(host_->now(), slowdown * poll_interval));
    }
    if (wake_at != steady_time::max())
        call->timer_ = host_->set_timer(wake_at, [this, id] { on_timer(id); });
    waiting_[id] = std::move(call);
}

COTERIE_DETAIL_DECL auto call_table::take_out(entries::iterator at) -> owned_call {
    owned_call call = std::move(at->second);
    waiting_.erase(at);
    return call;
}

COTERIE_DETAIL_DECL bool call_table::respond(const responses& to, const void* event) {
    const auto series = static_cast<std::uint8_t>(to.series);
    // Callbacks may begin calls, and this event is no response to those.
    const std::uint64_t last_serial = host_->last_call_;
    bool is_taken = false;
    call_id id{.series = series, .number = to.first};
    for (auto at = waiting_.upper_bound(id); at != waiting_.end(); at = waiting_.upper_bound(id)) {
        id = at->first;
        if (id.series != series || id.number > to.last) break;
        if (id.serial > last_serial) continue;
        owned_call call = take_out(at);
        any_call::next_step awaited;
        const auto fail = [&] {
            call->fail(call_errc::exception, true, current_exception_text());
            host_->keep_exception();
        };
        if (call != nullptr) try_catch([&] { awaited = call->take(event); }, fail);
        // A call that goes on waiting for the same request has had no use for this event.
        is_taken = is_taken || !awaited.has_value() || is_polled(*awaited);
        if (awaited.has_value())
            wait(std::move(call), *awaited);
        else if (call != nullptr)
            complete(std::move(call));
    }
    return is_taken && !to.is_shared;
}

COTERIE_DETAIL_DECL void call_table::on_timer(call_id id) {
    // The call stays in the table until the protocol has responded. If that throws, `stop` finds it there.
    const auto at = waiting_.find(id);
    if (at == waiting_.end()) return;
    owned_call call;
    owner_->step([&] {
        if (at->second->deadline_ <= host_->now())
            call = give_up(at, call_errc::timed_out);
        else if (const any_call::next_step awaited = at->second->advance())
            wait(take_out(at), *awaited);
        else
            call = take_out(at);
    });
    if (call != nullptr) complete(std::move(call));
}

COTERIE_DETAIL_DECL bool call_table::cancel(call_id id) {
    const auto moved = moved_.find(id.serial);
    const auto at = waiting_.find(moved == moved_.end() ? id : moved->second);
    if (at == waiting_.end() || at->second == nullptr) return false;
    // What the protocol does about it may complete other calls, which must not happen within this one.
    const counted_scope inside(beginnings);
    owner_->step([&] { defer(give_up(at, call_errc::cancelled), {}); });
    return true;
}

COTERIE_DETAIL_DECL auto call_table::give_up(entries::iterator at, call_errc why) -> owned_call {
    const call_id id = at->first;
    const abandoned outcome = at->second->abandon();
    const std::string reason = why == call_errc::stopped ? host::stopped_text : "";
    at->second->fail(why, outcome != abandoned::never_sent, reason);
    owned_call call = take_out(at);
    // The protocol still works on it, so it also keeps its place within `max_calls`.
    if (outcome == abandoned::in_flight) waiting_[id] = nullptr;
    return call;
}

COTERIE_DETAIL_DECL bool call_table::has_callers() const noexcept {
    for (const auto& [id, waiting] : waiting_)
        if (waiting != nullptr) return true;
    return false;
}

COTERIE_DETAIL_DECL void call_table::give_up_waits() {
    for (auto next = waiting_.begin(); next != waiting_.end();) {
        const auto at = next++;
        if (at->second != nullptr && at->second->ends_at_stop_)
            defer(give_up(at, call_errc::stopped), {});
    }
}

COTERIE_DETAIL_DECL void call_table::stop() {
    for (auto at = waiting_.begin(); at != waiting_.end(); at = waiting_.begin()) {
        owned_call call = take_out(at);
        if (call == nullptr) continue;
        call->fail(call_errc::stopped, true, host_->stop_reason_.value_or(""));
        deferred_.push_back(std::move(call));
    }
    if (beginnings > 0) return host_->defer_calls(*owner_, {});
    complete_deferred();
}

COTERIE_DETAIL_DECL void call_table::drop_released_forms() noexcept {
    const auto has_no_deadline = [](const owned_call& call) {
        return call == nullptr || !call->deadline_.has_value();
    };
    std::erase_if(waiting_, [&](const auto& entry) { return has_no_deadline(entry.second); });
    deferred_.erase_if(has_no_deadline);
}

COTERIE_DETAIL_DECL void call_table::retire(const any_call& call) {
    host_->cancel_timer(call.timer_);
    moved_.erase(call.id_.serial);
}

COTERIE_DETAIL_DECL void call_table::complete(owned_call call) {
    if (beginnings > 0) return defer(std::move(call), {});
    retire(*call);
    host_->run_guarded([&] { call->complete(); });
}

COTERIE_DETAIL_DECL void call_table::defer(owned_call&& call, std::chrono::nanoseconds delay) {
    retire(*call);
    deferred_.push_back(std::move(call));
    if (deferred_.size() == 1) host_->defer_calls(*owner_, delay);
}

COTERIE_DETAIL_DECL void call_table::complete_deferred() {
    for (const owned_call& call : std::exchange(deferred_, {}))
        host_->run_guarded([&] { call->complete(); });
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
