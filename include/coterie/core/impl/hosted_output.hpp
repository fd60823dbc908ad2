// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a host carries out the output of a protocol, and holds back what waits for a record. core/host.hpp includes this
// header.

#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/basic_host.hpp>
#include <coterie/core/detail/counted_scope.hpp>
#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/detail/protocol_hooks.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {

/// Calls `use` for all that waits for no more than `durable`, and moves the rest to `held`.
template <class List, class T, class Use>
void pass_or_hold(List& all, persist_token durable, std::vector<T>& held, Use use) {
    for (T& x : all) {
        if (x.after <= durable) {
            use(x);
        } else {
            held.push_back(std::move(x));
        }
    }
}

/// Calls `use` for all that waits for no more than `durable`, in order, and keeps the rest.
template <class T, class Use>
void release(std::vector<T>& held, persist_token durable, Use use) {
    std::size_t kept = 0;
    for (std::size_t i = 0; i < held.size(); ++i) {
        if (held[i].after <= durable) {
            use(held[i]);
        } else if (kept++ != i) {
            held[kept - 1] = std::move(held[i]);
        }
    }
    while (held.size() > kept) held.pop_back();
}

}  // namespace detail

template <hostable_protocol P>
void hosted<P>::carry_out() {
    guard([this] {
        persist();
        // A request for the address of a new member must leave before the messages that acknowledge the change.
        if constexpr (detail::hook::take_changed_members::is_in<P>) {
            if (auto names = protocol_.take_changed_members())
                host_->take_members(name_, *std::move(names));
        }
        host_->schedule(*this);
        if (carrying_out_ > 0) return;
        send_and_tell();
        host_->arm();
    });
    // Nothing that comes from an unknown state may reach the disk, a peer or a handler.
    if (is_torn_) out_.clear();
}

// What handlers and streams ask for meanwhile is carried out by the same loop, after what was asked before.
template <hostable_protocol P>
void hosted<P>::send_and_tell() {
    const detail::counted_scope carrying(carrying_out_);
    while (!out_.messages.empty() || !out_.events.empty()) {
        done_.clear();
        std::swap(out_, done_);
        if constexpr (requires { done_.addresses; }) {
            for (const peer_address& a : done_.addresses) host_->learn(a.peer, a.address);
        }
        if (host_->has_log())
            for (const auto& e : done_.events) detail::observe(*host_->observer_, *this, e.event);
        detail::pass_or_hold(done_.messages, durable_, held_messages_,
                             [this](const auto& m) { send(m); });
        detail::pass_or_hold(done_.events, durable_, held_events_,
                             [this](const auto& e) { tell(e.event); });
    }
}

template <hostable_protocol P>
void hosted<P>::persisted(persist_token token) {
    durable_ = token;
    guard([&] {
        const detail::counted_scope carrying(carrying_out_);
        detail::release(held_messages_, token, [this](const auto& m) { send(m); });
        detail::release(held_events_, token, [this](const auto& e) { tell(e.event); });
    });
    if constexpr (is_persistent) step([&] { protocol_.persisted(token, now(), out_); });
}

template <hostable_protocol P>
void hosted<P>::tell(const event& e) {
    for (auto& listener : listeners_) host_->run_guarded([&] { listener.second(e); });
    if constexpr (requires { this->responses_in(e); }) {
        const auto responses = this->responses_in(e);
        if (responses.has_value() && calls_.respond(*responses, &e)) return;
    }
    host_->run_guarded([&] { handler_(e); });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
