// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the calls of a hosted protocol complete (core/detail/call_table.hpp). core/host.hpp includes this header.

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
#include <coterie/core/hosted.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL call_table::call_table(host& on, any_hosted& owner) noexcept
    : host_(&on), owner_(&owner) {}

COTERIE_DETAIL_DECL call_id call_table::begin(any_call* call, std::optional<steady_time> deadline) {
    const std::uint64_t serial = ++host_->last_call_;
    taken_call taken =
        waiting_.extract(waiting_.try_emplace({.serial = serial}, call, deadline).first);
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
        defer(std::move(taken),
              call->has_succeeded() ? std::chrono::milliseconds(0) : refusal_delay);
        return {};
    }
    awaited->serial = serial;
    taken.key() = *awaited;
    wait(std::move(taken), *awaited);
    return *awaited;
}

COTERIE_DETAIL_DECL void call_table::wait(taken_call taken, call_id awaited) {
    const call_id id{awaited.series, awaited.number, taken.key().serial};
    if (std::exchange(taken.key(), id) != id) moved_[id.serial] = id;
    entry& e = taken.mapped();
    host_->cancel_timer(e.timer);
    steady_time wake_at = e.deadline.value_or(steady_time::max());
    if (is_polled(id)) {
        // Many calls are polled less often, so that they leave the thread to the election that they wait for.
        const auto slowdown = static_cast<std::int64_t>(1 + waiting_.size() / 1'000);
        wake_at = std::min(wake_at, saturating_add(host_->now(), slowdown * poll_interval));
    }
    if (wake_at != steady_time::max())
        e.timer = host_->set_timer(wake_at, [this, id] { on_timer(id); });
    waiting_.insert(std::move(taken));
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
        taken_call taken = waiting_.extract(at);
        any_call* const call = taken.mapped().call;
        any_call::next_step awaited;
        const auto fail = [&] {
            call->fail(call_errc::exception, true, current_exception_text());
            host_->keep_exception();
        };
        if (call != nullptr) try_catch([&] { awaited = call->take(event); }, fail);
        // A call that goes on waiting for the same request has had no use for this event.
        is_taken = is_taken || !awaited.has_value() || is_polled(*awaited);
        if (awaited.has_value())
            wait(std::move(taken), *awaited);
        else if (call != nullptr)
            complete(std::move(taken));
    }
    return is_taken && !to.is_shared;
}

COTERIE_DETAIL_DECL void call_table::on_timer(call_id id) {
    // The call stays in the table until the protocol has responded. If that throws, `stop` finds it there.
    const auto at = waiting_.find(id);
    if (at == waiting_.end()) return;
    taken_call taken;
    owner_->step([&] {
        if (at->second.deadline <= host_->now())
            taken = give_up(at, call_errc::timed_out);
        else if (const any_call::next_step awaited = at->second.call->advance())
            wait(waiting_.extract(at), *awaited);
        else
            taken = waiting_.extract(at);
    });
    if (!taken.empty()) complete(std::move(taken));
}

COTERIE_DETAIL_DECL bool call_table::cancel(call_id id) {
    const auto moved = moved_.find(id.serial);
    const auto at = waiting_.find(moved == moved_.end() ? id : moved->second);
    if (at == waiting_.end() || at->second.call == nullptr) return false;
    // What the protocol does about it may complete other calls, which must not happen within this one.
    const counted_scope inside(beginnings);
    owner_->step([&] { defer(give_up(at, call_errc::cancelled), {}); });
    return true;
}

COTERIE_DETAIL_DECL auto call_table::give_up(entries::iterator at, call_errc why) -> taken_call {
    const call_id id = at->first;
    const abandoned outcome = at->second.call->abandon();
    const std::string reason = why == call_errc::stopped ? host::stopped_text : "";
    at->second.call->fail(why, outcome != abandoned::never_sent, reason);
    taken_call taken = waiting_.extract(at);
    // The protocol still works on it, so it also keeps its place within `max_calls`.
    if (outcome == abandoned::in_flight) waiting_.try_emplace(id, nullptr, std::nullopt);
    return taken;
}

COTERIE_DETAIL_DECL bool call_table::has_callers() const noexcept {
    for (const auto& [id, waiting] : waiting_)
        if (waiting.call != nullptr) return true;
    return false;
}

COTERIE_DETAIL_DECL void call_table::give_up_waits() {
    for (auto next = waiting_.begin(); next != waiting_.end();) {
        const auto at = next++;
        if (at->second.call != nullptr && at->second.call->ends_at_stop())
            defer(give_up(at, call_errc::stopped), {});
    }
}

COTERIE_DETAIL_DECL void call_table::stop() {
    for (auto at = waiting_.begin(); at != waiting_.end(); at = waiting_.begin()) {
        taken_call taken = waiting_.extract(at);
        if (taken.mapped().call == nullptr) continue;
        taken.mapped().call->fail(call_errc::stopped, true, host_->stop_reason_.value_or(""));
        deferred_.push_back(std::move(taken));
    }
    if (beginnings > 0) return host_->defer_calls(*owner_, {});
    complete_deferred();
}

COTERIE_DETAIL_DECL void call_table::drop_released_forms() noexcept {
    std::erase_if(waiting_, [](const auto& w) { return !w.second.deadline.has_value(); });
    std::erase_if(deferred_, [](const taken_call& t) { return !t.mapped().deadline.has_value(); });
}

COTERIE_DETAIL_DECL void call_table::retire(taken_call& taken) {
    host_->cancel_timer(taken.mapped().timer);
    moved_.erase(taken.key().serial);
}

COTERIE_DETAIL_DECL void call_table::complete(taken_call taken) {
    if (beginnings > 0) return defer(std::move(taken), {});
    retire(taken);
    host_->run_guarded([&] { taken.mapped().call->complete(); });
}

COTERIE_DETAIL_DECL void call_table::defer(taken_call taken, std::chrono::nanoseconds delay) {
    retire(taken);
    deferred_.push_back(std::move(taken));
    if (deferred_.size() == 1) host_->defer_calls(*owner_, delay);
}

COTERIE_DETAIL_DECL void call_table::complete_deferred() {
    for (const taken_call& taken : std::exchange(deferred_, {}))
        host_->run_guarded([&] { taken.mapped().call->complete(); });
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
