// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) for the commands and reads of `replicated`.

#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/consensus/detail/leader_calls.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// It stands in for `stored_machine`, whose header includes this one.
template <class Machine>
concept reads_store = requires(Machine& m) { m.store()->failed_accesses(); };

template <class Machine>
class submit_call : public coterie::detail::call_type<typename Machine::answer, raft_errc,
                                                      coterie::detail::call_effect::writes> {
public:
    explicit submit_call(typename Machine::command command) : command_(std::move(command)) {}

    [[nodiscard]] expected<std::uint64_t, call_error<raft_errc>> begin(auto& state, steady_time now,
                                                                       auto& out) const {
        const auto number = state.submit(command_, now, out);
        if (number.has_value()) return *number;
        return this->not_applied(call_code_of(number.error()), number.error());
    }

    std::optional<typename submit_call::result> take(const auto& hosted, const auto& e) const {
        if (e.what == e.answered) return typename submit_call::result(std::in_place, e.answer);
        if (const std::optional<raft_errc> why = hosted.protocol().stopped_by())
            return this->indeterminate(call_errc::stopped, *why);
        if (hosted.protocol().log().is_removed()) {
            const bool was_sent = e.number <= hosted.protocol().last_sent_;
            return unexpected(
                call_error<raft_errc>{call_errc::failed, was_sent, raft_errc::removed});
        }
        return this->indeterminate(call_errc::failed, raft_errc::lost);
    }

    static coterie::detail::abandoned abandon(auto& state, std::uint64_t number,
                                              steady_time /*now*/, auto& /*out*/) {
        return state.withdraw(number);
    }

private:
    typename Machine::command command_;
};

/// A reference into the state would not outlive the next command, so the result is a value.
template <class Machine, class Query>
using query_value = std::remove_cvref_t<std::invoke_result_t<Query&, const Machine&>>;

template <class Machine, class Query>
class read_call : public coterie::detail::call_type<query_value<Machine, Query>, raft_errc,
                                                    coterie::detail::call_effect::none,
                                                    coterie::detail::call_series::reads> {
public:
    read_call(Query query, bool waits_for_leader)
        : query_(std::move(query)), waits_for_leader_(waits_for_leader) {}

    [[nodiscard]] bool can_retry(const call_error<raft_errc>& why) const noexcept {
        // Comparing the optional itself would instantiate std::is_error_code_enum before adapt/error_code.hpp specializes it.
        return waits_for_leader_ && why.cause.has_value() && *why.cause == raft_errc::no_leader;
    }

    [[nodiscard]] expected<std::uint64_t, call_error<raft_errc>> begin(auto& state, steady_time now,
                                                                       auto& out) const {
        const auto number = state.read(now, out);
        if (number.has_value()) return *number;
        // Any node may read, so the only leader that can be missing is that of the cluster.
        const bool is_leaderless = number.error() == raft_errc::not_leader;
        const raft_errc why = is_leaderless ? raft_errc::no_leader : number.error();
        return this->not_applied(call_code_of(why), why);
    }

    std::optional<typename read_call::result> take(auto& hosted, const auto& e) {
        const auto& state = hosted.protocol();
        if (const std::optional<raft_errc> why = state.stopped_by())
            return this->not_applied(call_errc::stopped, *why);
        if (e.what == e.read_failed && state.log().is_removed())
            return this->not_applied(call_errc::failed, raft_errc::removed);
        if (e.what == e.read_failed)
            return this->not_applied(call_errc::failed, raft_errc::no_leader);
        std::optional<typename read_call::result> found;
        if constexpr (std::is_void_v<query_value<Machine, Query>>) {
            query_(state.machine());
            found.emplace();
        } else {
            found.emplace(std::in_place, query_(state.machine()));
        }
        if (state.store_failures() == 0) return found;
        // To the query, a row that could not be read has looked like a missing one. The tick stops the node.
        hosted.call([](auto& failed, steady_time now, auto& out) { failed.tick(now, out); });
        return this->not_applied(call_errc::stopped, raft_errc::storage_failed);
    }

private:
    Query query_;
    bool waits_for_leader_;
};

/// What the calls for backups and comparisons have in common.
template <class Value, class Cause>
struct task_call : coterie::detail::call_type<Value, Cause, coterie::detail::call_effect::none> {
    template <class T>
    [[nodiscard]] static call_result<T, Cause> with_call_error(expected<T, Cause> result) {
        if (result.has_value()) return *std::move(result);
        call_errc code = call_errc::failed;
        if (result.error() == Cause::busy) code = call_errc::overloaded;
        if (result.error() == Cause::node_stopped) code = call_errc::stopped;
        return task_call::not_applied(code, result.error());
    }
};

// consensus/backup.hpp and consensus/verify.hpp define these.
template <class Machine>
class backup_call;
template <class Machine>
struct cancel_backup_call;
template <class Machine>
class verify_call;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
