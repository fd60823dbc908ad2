// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a program and its host call a hosted protocol, and what an exception does then. core/host.hpp includes this header.

#include <concepts>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_table.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/detail/type_tag.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

template <hostable_protocol P>
template <std::invocable<P&, steady_time, typename P::output&> F>
decltype(auto) hosted<P>::call(F&& f) {
    host_->assert_own_thread();
    start();
    const auto invoke = [&]() -> decltype(auto) {
        const detail::counted_scope inside(host_->protocols_on_stack_);
        return std::forward<F>(f)(protocol_, now(), out_);
    };
    const auto go_on = [this] {
        tear_unless_intact();
        carry_out();
    };
    if constexpr (std::is_void_v<std::invoke_result_t<F, P&, steady_time, output&>>) {
        detail::on_exception(invoke, go_on);
        carry_out();
    } else {
        auto result = detail::on_exception(invoke, go_on);
        carry_out();
        return result;
    }
}

// The host cannot tell whether the caller's own code or the protocol has thrown, so it asks the protocol.
template <hostable_protocol P>
void hosted<P>::tear_unless_intact() {
    if constexpr (detail::hook::is_intact::is_in<P>) {
        if (!protocol_.is_intact()) tear();
    }
}

template <hostable_protocol P>
template <class Work>
void hosted<P>::guard(Work&& work) {
    if (is_torn_) return;
    const detail::counted_scope inside(host_->protocols_on_stack_);
    detail::try_catch(work, [this] {
        host_->keep_exception();
        tear();
    });
}

template <hostable_protocol P>
void hosted<P>::start() {
    if (is_started_) return;
    is_started_ = true;
    guard([this] {
        protocol_.start(now(), out_);
        persist();
    });
}

template <hostable_protocol P>
void hosted<P>::step(callback<void()> work) {
    start();
    if (host_->is_halted_) return;
    guard(work);
    carry_out();
}

template <hostable_protocol P>
void hosted<P>::wake() {
    const steady_time time = now();
    const std::optional<steady_time> due = next_deadline();
    if (!due.has_value() || *due > time) return host_->schedule(*this);
    step([this, time, ticks = is_started_] {
        if (ticks) protocol_.tick(time, out_);
    });
}

template <hostable_protocol P>
void hosted<P>::stream_changed(const std::string& peer, stream_state state) {
    if constexpr (detail::hook::stream_changed::is_in<P>)
        step([&] { protocol_.stream_changed(peer, state, now(), out_); });
}

template <hostable_protocol P>
void hosted<P>::met(const std::string& peer) {
    if constexpr (detail::hook::met::is_in<P>) step([&] { protocol_.met(peer, now(), out_); });
}

template <hostable_protocol P>
void hosted<P>::prepare_call() {
    start();
    // The output has one place for a snapshot, and an earlier call on this output may have taken it.
    if constexpr (is_persistent) {
        if (out_.snapshot.has_value()) guard([this] { persist(); });
    }
}

template <hostable_protocol P>
template <class Call, class Done>
call_id hosted<P>::call_once(Call what, std::optional<steady_time> deadline, Done done) {
    host_->assert_own_thread();
    const detail::counted_scope beginning(calls_.beginnings);
    detail::call_table::owned_call made =
        detail::make_call(this, std::move(what), deadline, std::move(done));
    return call([&](P&, steady_time, output&) { return calls_.begin(made); });
}

inline steady_time detail::any_hosted::now() const { return host_->now(); }

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL detail::any_hosted::any_hosted(host& on, std::string name,
                                                   const type_tag* type) noexcept
    : host_(&on), name_(std::move(name)), calls_(on, *this), type_(type) {}

COTERIE_DETAIL_DECL detail::any_hosted::~any_hosted() = default;

COTERIE_DETAIL_DECL bool detail::any_hosted::cancel(call_id id) {
    host_->assert_own_thread();
    return calls_.cancel(id);
}

COTERIE_DETAIL_DECL void detail::any_hosted::tear() {
    is_torn_ = true;
    if (host_->is_halted_) return;
    const std::string what = current_exception_text();
    if (host_->has_log()) host_->observer_->threw(this, what);
    host_->halt_on_failure("an exception has left the state of " + name_ + " unknown: " + what);
    host_->on_protocol_failure();
    host_->report_failure();
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI
