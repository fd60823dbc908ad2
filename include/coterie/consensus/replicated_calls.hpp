// SPDX-License-Identifier: BSL-1.0
#pragma once

// Commands and reads with a timeout, for a `replicated` state on a host or on a handle for other threads.
// consensus/replicated.hpp includes this header.
//
//   shared.submit(1, 2s, [](call_result<int, raft_errc> count) { ... });                          // on the host's thread
//   auto count = handle.read([](const counter& c) { return c.count; }, 2s, asio::use_future);     // on any thread

#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/consensus/detail/client_calls.hpp>
#include <coterie/consensus/detail/leader_calls.hpp>
#include <coterie/consensus/detail/machine_versions.hpp>
#include <coterie/consensus/raft_calls.hpp>  // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

struct replicated_status;

/// The calls that `replicated<Machine>` has on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result`, in place of the request's
/// event.
template <class Front, class Machine>
class replicated_calls : public raft_calls<Front> {
public:
    /// The result is this node's `replicated_status`, also if the protocol has stopped.
    template <class Token, class Status = replicated_status>
    auto status(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::status_call<Status>(), timeout,
                                     std::forward<Token>(token));
    }

    /// Asks all members for their versions. The result has a `member_version` for each. It waits for an election timeout
    /// if one is silent. Causes: removed; unknown_member if this node knows no cluster yet.
    template <class Token>
    auto member_versions(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::versions_call(), timeout, std::forward<Token>(token));
    }
    /// Raises the cluster's version to at least `version`, from any member. Then no member can be rolled back below it.
    ///
    /// It waits until all members have reported their versions. Causes: old_member; those of `change_members`.
    template <class Token>
    auto raise_version(std::uint32_t version, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::raise_call(version), timeout,
                                     std::forward<Token>(token));
    }

    /// Has a command applied once, on all nodes. The result is what `apply` has returned. After a timeout or a
    /// cancellation, this node does not send the command again.
    ///
    /// Causes: those of basic_replicated::submit; lost.
    template <class Token>
    auto submit(typename Machine::command command, saturated_nanoseconds timeout,
                Token&& token) const {
        return this->starter().start(detail::submit_call<Machine>(std::move(command)), timeout,
                                     std::forward<Token>(token));
    }

    /// Reads linearizably. The result is what `query(const Machine&)` returns. The query runs on the host's thread, when the
    /// state has every command that was acknowledged before this call. It must not return a pointer into the state.
    ///
    /// It waits for a leader. Causes: no_leader, if it has timed out without one; busy; unreadable; storage_failed.
    template <class Query, class Token>
    auto read(Query query, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::read_call<Machine, Query>(std::move(query), true),
                                     timeout, std::forward<Token>(token));
    }

    /// Begins a backup. The result is its first `backup_part`. Requires: consensus/backup.hpp is included. Causes: see
    /// basic_replicated::backup. Its timeout or cancellation ends the backup, as does that of `continue_backup`.
    template <class Token>
    auto backup(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::backup_call<Machine>(std::nullopt), timeout,
                                     std::forward<Token>(token));
    }
    /// Gets the next part of a backup. Causes: see basic_replicated::continue_backup.
    template <class Token>
    auto continue_backup(std::uint64_t number, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::backup_call<Machine>(number), timeout,
                                     std::forward<Token>(token));
    }
    /// Ends a backup whose next part nobody wants, and frees its memory. The result has no value.
    template <class Token>
    auto cancel_backup(std::uint64_t number, saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::cancel_backup_call<Machine>{{}, number}, timeout,
                                     std::forward<Token>(token));
    }
    /// Compares the states of all members at one index. The result is a `verification`. Requires: consensus/verify.hpp is
    /// included. Causes: see basic_replicated::verify_replicas.
    template <class Token>
    auto verify_replicas(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::verify_call<Machine>(), timeout,
                                     std::forward<Token>(token));
    }

protected:
    // NOLINTNEXTLINE(bugprone-crtp-constructor-accessibility): Front may derive through further classes
    replicated_calls() = default;

    template <class Event>
    [[nodiscard]] static std::optional<coterie::detail::responses> responses_in(const Event& e) {
        using enum coterie::detail::call_series;
        if (e.what == Event::readable || e.what == Event::read_failed)
            return {{reads, e.number, e.number}};
        const bool is_task = e.what == Event::backup_ready || e.what == Event::verified;
        if (is_task || e.what == Event::answered || e.what == Event::lost)
            return {{requests, e.number, e.number}};
        return std::nullopt;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
