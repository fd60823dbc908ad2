// SPDX-License-Identifier: BSL-1.0
#pragma once

// Appends with a timeout, for `leader_follower` on a host or on a handle for other threads.
// replication/leader_follower.hpp includes this header.
//
//   log.append(encode(command), 2s, [](call_result<std::uint64_t, leader_follower_errc> index) { ... });

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/leader_follower_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

namespace detail {

class append_call : public coterie::detail::call_type<std::uint64_t, leader_follower_errc,
                                                      coterie::detail::call_effect::writes> {
public:
    explicit append_call(std::vector<std::byte> command) : command_(std::move(command)) {}

    [[nodiscard]] expected<std::uint64_t, error> begin(auto& log, steady_time now, auto& out) {
        // The log has its own copy, so this one does not wait for the acknowledgement.
        const auto index = log.append(std::exchange(command_, {}), now, out);
        if (index.has_value()) return index_ = *index;
        const leader_follower_errc why = index.error();
        if (why == leader_follower_errc::busy) return not_applied(call_errc::overloaded, why);
        const bool names_leader = why == leader_follower_errc::not_leader && !log.leader().empty();
        return not_applied(call_errc::failed, why, names_leader ? log.leader() + " leads" : "");
    }

    [[nodiscard]] std::optional<result> take(const auto& /*hosted*/,
                                             const leader_follower_event& e) const {
        if (e.what == leader_follower_event::kind::acknowledged) return index_;
        return indeterminate(call_errc::failed, leader_follower_errc::not_leader);
    }

private:
    std::vector<std::byte> command_;
    std::uint64_t index_ = 0;
};

}  // namespace detail

/// The calls that `leader_follower` has on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result` whose cause is a
/// `leader_follower_errc`. The event handler still gets all events.
template <class Front>
class leader_follower_calls : public coterie::detail::call_front<Front> {
public:
    /// Appends a command. The result is the index of its entry, and comes when that is as safe as the mode makes it.
    ///
    /// Causes: busy, too_large; not_leader, which is indeterminate if this node has lost its epoch after the append.
    template <class Token>
    auto append(std::vector<std::byte> command, saturated_nanoseconds timeout,
                Token&& token) const {
        return this->starter().start(detail::append_call(std::move(command)), timeout,
                                     std::forward<Token>(token));
    }

protected:
    [[nodiscard]] static std::optional<coterie::detail::responses> responses_in(
        const leader_follower_event& e) {
        if (e.what != leader_follower_event::kind::acknowledged &&
            e.what != leader_follower_event::kind::unknown)
            return std::nullopt;
        return {{.first = e.first, .last = e.index, .is_shared = true}};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
