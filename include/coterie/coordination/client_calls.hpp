// SPDX-License-Identifier: BSL-1.0
#pragma once

// Locks, reads and transactions with a timeout, for a `client` on a host or on a handle for other threads.
// coordination/client.hpp includes this header.
//
//   store.lock("jobs/nightly", {}, 5s, [](call_result<client_event, store_errc> held) { if (held) work(held->token); });

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/detail/store_calls.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// The calls that a `client` has on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result<client_event, store_errc>`, in
/// place of that event. Later events with the same number, such as `lost`, go to the event handler.
template <class Front>
class client_calls : public coterie::detail::call_front<Front> {
public:
    /// Waits for a lock. The result is the event `acquired`, with the fencing token and the number of the lock. After a
    /// timeout or a cancellation, the client leaves the queue and does not keep the lock.
    template <class Token>
    auto lock(std::string name, lock_options options, saturated_nanoseconds timeout,
              Token&& token) const {
        return lock_all({std::move(name)}, std::move(options), timeout, std::forward<Token>(token));
    }
    /// Waits for several locks. See `lock` and client::lock_all.
    template <class Token>
    auto lock_all(std::vector<std::string> names, lock_options options,
                  saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::lock_call(std::move(names), std::move(options)),
                                     timeout, std::forward<Token>(token));
    }
    /// Gives back the lock with this number. The result is the event `released`. The cause is `refused` if the lock is no
    /// longer held.
    template <class Token>
    auto unlock(std::uint64_t lock, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::release_call(lock), timeout,
                                     std::forward<Token>(token));
    }

    /// Reads all keys of a range. The result is the event `listed`.
    template <class Token>
    auto read(key_range keys, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::list_call(std::move(keys)), timeout,
                                     std::forward<Token>(token));
    }
    /// Carries out a transaction once. The result is the event `committed`. The cause is `refused` if a condition does not
    /// hold.
    template <class Token>
    auto commit(transaction t, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::commit_call(std::nullopt, std::move(t)), timeout,
                                     std::forward<Token>(token));
    }
    /// Carries out a transaction if the lock with this number is still held. See `commit`.
    template <class Token>
    auto guarded(std::uint64_t lock, transaction t, saturated_nanoseconds timeout,
                 Token&& token) const {
        return this->starter().start(detail::commit_call(lock, std::move(t)), timeout,
                                     std::forward<Token>(token));
    }

protected:
    [[nodiscard]] static std::optional<coterie::detail::responses> responses_in(
        const client_event& e) {
        return {{.first = e.number, .last = e.number}};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
