// SPDX-License-Identifier: BSL-1.0
#pragma once

// Commands and reads without a timeout, for a `replicated` state on a host. consensus/replicated.hpp includes this header.
//
//   hosted<replicated<counter>>& shared = *node.add("counter", replicated<counter>(identity)).value();
//   shared.submit(1, [](expected<std::int64_t, raft_errc> count) { ... });

#include <cstdint>
#include <optional>
#include <utility>

#include <coterie/consensus/detail/client_calls.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated_calls.hpp>  // IWYU pragma: export
#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

// consensus/backup.hpp and consensus/verify.hpp define these, and the functions that return them.
struct backup_part;
struct verification;
enum class backup_errc : std::uint8_t;
enum class verify_errc : std::uint8_t;

/// The functions that `hosted<replicated<Machine>>` has beside those of every hosted protocol, and beside its calls with a timeout.
///
/// The host calls a callback once, after the call has returned, in place of the request's event. A host that stops
/// calls them with an error. A host that is destroyed, or crashes in a simulation, calls none of them.
/// Thread safety: that of the host.
template <class Hosted, class Machine, class Event>
class replicated_requests : public replicated_calls<Hosted, Machine> {
public:
    using replicated_calls<Hosted, Machine>::submit;
    using replicated_calls<Hosted, Machine>::read;
    using replicated_calls<Hosted, Machine>::backup;
    using replicated_calls<Hosted, Machine>::continue_backup;
    using replicated_calls<Hosted, Machine>::verify_replicas;

    /// What `apply` returned for a command, or why there is no such result.
    using submit_result = expected<typename Machine::answer, raft_errc>;
    /// This node's copy of the state, or why it may be stale. Use the pointer within the callback.
    using read_result = expected<const Machine*, raft_errc>;
    /// The next bytes of a backup, or why it has failed.
    using backup_result = expected<backup_part, backup_errc>;
    /// How the replicas compare, or why they were not compared.
    using verify_result = expected<verification, verify_errc>;

    /// Has a command applied once, on all nodes. It waits for a leader and a majority, without a timeout.
    ///
    /// Errors: node_stopped and those of basic_replicated::submit for a command that was not sent; lost if the outcome is unknown.
    void submit(const typename Machine::command& command, callback<void(submit_result)> done) {
        request(detail::submit_call<Machine>(command), std::move(done), raft_errc::node_stopped,
                raft_errc::lost);
    }

    /// Reads the state linearizably: it has every command that was acknowledged before this call, on any node.
    ///
    /// Requires: the machine is no `stored_machine`, because the library cannot check what the callback reads from a store.
    /// Errors: no_leader, as during an election or in a minority; busy; unreadable; storage_failed; node_stopped.
    void read(callback<void(read_result)> done) {
        static_assert(!detail::reads_store<Machine>,
                      "A damaged row would look missing here. Use read(query, timeout, done).");
        const auto address_of = [](const Machine& state) { return &state; };
        request(detail::read_call<Machine, decltype(address_of)>(address_of, false),
                std::move(done), raft_errc::node_stopped, raft_errc::node_stopped);
    }

    /// Begins a backup, and gets its first part. Requires: consensus/backup.hpp is included. Errors: see
    /// basic_replicated::backup.
    void backup(callback<void(backup_result)> done);
    /// Gets the next part of a backup. Errors: see basic_replicated::continue_backup.
    void continue_backup(std::uint64_t number, callback<void(backup_result)> done);
    /// Compares the states of all members at one index. Requires: consensus/verify.hpp is included. Errors: see
    /// basic_replicated::verify_replicas.
    void verify_replicas(callback<void(verify_result)> done);

private:
    friend Hosted;
    replicated_requests() = default;

    /// Makes a call whose callback gets only the cause of an error. The last two are for errors that have none.
    template <class Call, class Result, class Cause>
    void request(Call call, callback<void(Result)> done, Cause if_not_applied, Cause if_unknown) {
        auto pass_on = [=, done = std::move(done)](typename Call::result result) mutable {
            if (!done) return;
            if (result.has_value()) return done(Result(std::in_place, *std::move(result)));
            const call_error<Cause>& error = result.error();
            const Cause cause =
                error.is_indeterminate ? if_unknown : error.cause.value_or(if_not_applied);
            done(Result(unexpect, cause));
        };
        static_cast<Hosted&>(*this).call_once(std::move(call), std::nullopt, std::move(pass_on));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus
