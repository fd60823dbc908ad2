// SPDX-License-Identifier: BSL-1.0
#pragma once

// How one alarm serves the timers of a program, the deadlines of its protocols, and deferred callbacks. core/host.hpp
// includes this header.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <optional>
#include <utility>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/host_timer.hpp>
#include <coterie/core/hosted.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL host_timer host::set_timer(steady_time when, callback<void()> f) {
    assert_own_thread();
    const host_timer timer{when, ++last_timer_};
    // Timeouts of one length come in order, and then the hint saves the search.
    if (spare_timer_.empty()) {
        timers_.emplace_hint(timers_.end(), timer, std::move(f));
    } else {
        spare_timer_.key() = timer;
        spare_timer_.mapped() = std::move(f);
        timers_.insert(timers_.end(), std::move(spare_timer_));
    }
    arm();
    return timer;
}

COTERIE_DETAIL_DECL bool host::cancel_timer(host_timer timer) {
    if (timer.serial == 0) return false;
    assert_own_thread();
    const auto at = timers_.find(timer);
    if (at == timers_.end()) return false;
    // The function is destroyed outside of the map, since its captures may cancel timers too.
    const callback<void()> cancelled = take_timer(at);
    arm();
    return true;
}

// The next timer reuses the node, so that one which repeats or moves allocates nothing.
COTERIE_DETAIL_DECL callback<void()> host::take_timer(timer_map::iterator at) {
    spare_timer_ = timers_.extract(at);
    return std::move(spare_timer_.mapped());
}

COTERIE_DETAIL_DECL void host::on_alarm() {
    assert_own_thread();
    const steady_time time = now();
    alarm_.reset();
    if (deferred_until_ <= time || is_halted_) complete_deferred_calls();
    run_timers(time);
    wake_protocols(time);
    if (check_ready_at_ <= time || is_halted_) complete_ready_waits();
    if (has_log()) observer_->woke();
    arm();
    if (!thrown_.empty()) rethrow_next();
}

// What these timers set for now comes with the next alarm, so that nothing else waits for ever.
COTERIE_DETAIL_DECL void host::run_timers(steady_time time) {
    std::size_t due = 0;
    for (auto at = timers_.begin(); at != timers_.end() && at->first.when <= time; ++at) ++due;
    for (; due > 0 && !is_halted_; --due) {
        if (timers_.empty() || timers_.begin()->first.when > time) return;
        run_guarded(take_timer(timers_.begin()));
    }
}

COTERIE_DETAIL_DECL void host::wake_protocols(steady_time time) {
    due_.clear();
    for (auto at = deadlines_.begin(); at != deadlines_.end() && at->first.first <= time; ++at)
        due_.push_back(at->second);
    for (detail::any_hosted* p : due_)
        if (!is_halted_) p->wake();
}

COTERIE_DETAIL_DECL void host::defer_calls(detail::any_hosted& p, std::chrono::nanoseconds delay) {
    deferring_.push_back(&p);
    deferred_until_ = std::min(deferred_until_, saturating_add(now(), delay));
    arm();
}

COTERIE_DETAIL_DECL void host::complete_deferred_calls() {
    deferred_until_ = steady_time::max();
    for (detail::any_hosted* p : std::exchange(deferring_, {})) p->calls_.complete_deferred();
}

COTERIE_DETAIL_DECL void host::schedule(detail::any_hosted& p) {
    const steady_time due = p.next_deadline().value_or(steady_time::max());
    if (due == p.turn_.first || deadlines_.empty()) return;
    auto entry = deadlines_.extract(p.turn_);
    entry.key().first = p.turn_.first = due;
    deadlines_.insert(std::move(entry));
}

COTERIE_DETAIL_DECL void host::arm() {
    steady_time due = thrown_.empty() ? std::min(deferred_until_, check_ready_at_) : now();
    if (!is_halted_ && !timers_.empty()) due = std::min(due, timers_.begin()->first.when);
    if (!is_halted_ && !deadlines_.empty()) due = std::min(due, deadlines_.begin()->first.first);
    const auto next = due == steady_time::max() ? std::nullopt : std::optional(due);
    if (next == alarm_) return;
    alarm_ = next;
    set_alarm(next);
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
