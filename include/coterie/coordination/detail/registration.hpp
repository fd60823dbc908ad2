// SPDX-License-Identifier: BSL-1.0
#pragma once

// A key that exists as long as its client, for `client::keep`: which process serves what, and where. If the client
// loses its lease and gets another one, it puts the key again.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/lease.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail {

/// Puts a key with each lease of its client.
class registration_task {
public:
    registration_task(std::string key, std::string value)
        : key_(std::move(key)), value_(std::move(value)) {}

    void advance(const task_context& c) {
        const lease& own = c.store.own();
        if (lease_ != 0 && own.number() != lease_) {
            // What was put has ended with its lease.
            c.store.take_back(c.number);
            lease_ = modified_ = 0;
            retry_at_ = steady_time::max();
            is_putting_ = false;
        }
        if (is_done_ || (is_ending_ && lease_ != 0)) return;
        if (is_ending_) return finish({.what = client_event::released}, c);
        if (lease_ == 0) retry_at_ = steady_time::max();
        if (!own.is_held(c.now)) return c.store.want_lease(c.now);
        if (lease_ != 0 && c.now < retry_at_) return;
        lease_ = own.number();
        is_putting_ = true;
        retry_at_ = steady_time::max();
        c.commit({.then = {put(key_, value_, own_lease)}});
    }
    void take(const session_result& r, const task_context& c);
    /// Another client may have the key by now; it stays then.
    void stop(const task_context& c) {
        if (std::exchange(is_ending_, true)) return;
        if (is_putting_ && c.store.take_back(c.number)) is_putting_ = false;
        if (!is_putting_) give_back(c);
    }

    [[nodiscard]] bool is_done() const noexcept { return is_done_; }
    [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept {
        return retry_at_ == steady_time::max() ? std::nullopt : std::optional(retry_at_);
    }

private:
    void give_back(const task_context& c) {
        retry_at_ = steady_time::max();
        if (modified_ == 0) return finish({.what = client_event::released}, c);
        c.give_back(
            {.when = {{.key = key_, .modified = modified_}}, .then = {coordination::erase(key_)}});
    }
    void finish(client_event e, const task_context& c) {
        is_done_ = true;
        c.tell(std::move(e));
    }

    std::string key_;
    std::string value_;
    std::uint64_t lease_ = 0;  // that the key has
    std::uint64_t modified_ = 0;
    steady_time retry_at_ = steady_time::max();
    bool is_putting_ = false;  // and has no answer yet
    bool was_put_ = false;
    bool is_ending_ = false;
    bool is_done_ = false;
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL void registration_task::take(const session_result& r, const task_context& c) {
    const store_errc error = r.answer.error;
    const bool is_refused = error != store_errc::none && error != store_errc::unavailable;
    if (r.what == request_kind::grant) {
        if (lease_ != 0) return;
        // A store that has taken the key once is likely to take it again, for example when it is no longer full.
        if (!was_put_) return finish(failure(r.answer), c);
        retry_at_ = saturating_add(c.now, std::chrono::seconds(1));
        return;
    }
    if (lease_ != c.store.own().number()) return;  // the next lease is on its way
    if (!std::exchange(is_putting_, false)) return finish({.what = client_event::released}, c);
    if (error == store_errc::none) modified_ = r.answer.revision;
    if (is_ending_) return give_back(c);
    if (is_refused && !was_put_) return finish(failure(r.answer), c);
    was_put_ = was_put_ || error == store_errc::none;
    if (error != store_errc::none)
        retry_at_ = saturating_add(c.now, std::chrono::seconds(1));
    else
        c.tell({.what = client_event::committed, .revision = modified_});
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail
