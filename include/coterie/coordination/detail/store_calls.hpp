// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) behind coordination/client_calls.hpp.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail {

using coterie::detail::abandoned;
using coterie::detail::call_effect;

/// A call whose result is the first event about it, unless that is an error.
template <call_effect Effect>
struct store_call : coterie::detail::call_type<client_event, store_errc, Effect> {
    using result = call_result<client_event, store_errc>;
    using begun = expected<std::uint64_t, call_error<store_errc>>;

    [[nodiscard]] static std::optional<result> take(const auto& /*hosted*/, const client_event& e) {
        const auto fail = [&](call_errc code, store_errc why) {
            const bool is_indeterminate = store_call::writes && why == store_errc::no_answer;
            return unexpected(call_error<store_errc>{code, is_indeterminate, why, e.reason});
        };
        switch (e.what) {
            case client_event_kind::failed: return fail(call_errc::failed, e.error);
            case client_event_kind::refused: return fail(call_errc::failed, store_errc::refused);
            case client_event_kind::lost: return fail(call_errc::failed, store_errc::no_lease);
            case client_event_kind::timed_out:
                return fail(call_errc::timed_out, store_errc::timed_out);
            // Somebody has ended the wait by its number.
            case client_event_kind::released:
                return fail(call_errc::cancelled, store_errc::cancelled);
            default: return e;
        }
    }
};

/// It has no lasting effect: a lock that its caller has given up is given back, even if the store has granted it.
class lock_call : public store_call<call_effect::none> {
public:
    static constexpr bool can_undo = true;
    static constexpr bool ends_at_stop = true;

    lock_call(std::vector<std::string> names, lock_options options)
        : names_(std::move(names)), options_(std::move(options)) {}

    [[nodiscard]] begun begin(auto& client, steady_time now, auto& out) {
        return client.lock_all(std::move(names_), std::move(options_), now, out);
    }
    static abandoned abandon(auto& client, std::uint64_t number, steady_time now, auto& out) {
        client.end(number, now, out);
        return abandoned::in_flight;
    }
    static void undo(auto& client, const client_event& acquired, steady_time now, auto& out) {
        client.end(acquired.number, now, out);
    }

private:
    std::vector<std::string> names_;
    lock_options options_;
};

class release_call : public store_call<call_effect::writes> {
public:
    explicit release_call(std::uint64_t lock) : lock_(lock) {}

    [[nodiscard]] begun begin(auto& client, steady_time now, auto& out) const {
        if (!client.holds(lock_, now))
            return not_applied(call_errc::failed, store_errc::refused, "the lock is not held");
        client.end(lock_, now, out);
        return lock_;
    }
    [[nodiscard]] static std::optional<result> take(const auto& hosted, const client_event& e) {
        if (!e.is_last) return std::nullopt;
        if (e.what == client_event_kind::released) return e;
        return store_call::take(hosted, e);
    }

private:
    std::uint64_t lock_;
};

class list_call : public store_call<call_effect::none> {
public:
    explicit list_call(key_range keys) : keys_(std::move(keys)) {}

    [[nodiscard]] begun begin(auto& client, steady_time now, auto& out) {
        return client.read(std::move(keys_), now, out);
    }

private:
    key_range keys_;
};

class commit_call : public store_call<call_effect::writes> {
public:
    commit_call(std::optional<std::uint64_t> lock, transaction t)
        : lock_(lock), transaction_(std::move(t)) {}

    [[nodiscard]] begun begin(auto& client, steady_time now, auto& out) {
        if (lock_.has_value()) return client.guarded(*lock_, std::move(transaction_), now, out);
        return client.commit(std::move(transaction_), now, out);
    }
    static abandoned abandon(auto& client, std::uint64_t number, steady_time /*now*/,
                             auto& /*out*/) {
        return client.withdraw(number) ? abandoned::never_sent : abandoned::in_flight;
    }

private:
    std::optional<std::uint64_t> lock_;
    transaction transaction_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail
