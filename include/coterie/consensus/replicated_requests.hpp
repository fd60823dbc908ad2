// SPDX-License-Identifier: BSL-1.0
#pragma once

// Commands and reads with callbacks, for a `replicated` state on a host. consensus/replicated.hpp includes this header.
//
//   hosted<replicated<counter>>& shared = *node.add("counter", replicated<counter>(identity)).value();
//   shared.submit(1, [](std::expected<std::int64_t, raft_errc> count) { ... });

#include <cstdint>
#include <expected>
#include <utility>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/request_callbacks.hpp>

namespace coterie::inline v0::consensus {

// consensus/backup.hpp and consensus/verify.hpp define these, and the functions that return them.
struct backup_part;
struct verification;
enum class backup_errc : std::uint8_t;
enum class verify_errc : std::uint8_t;

/// The functions that `hosted<replicated<Machine>>` has beside those of every hosted protocol.
///
/// The host calls a callback once, after the call has returned, in place of the request's event. A host that ends
/// destroys the callbacks of requests in flight without calling them. Thread safety: that of the host.
template <class Hosted, class Machine, class Event>
class replicated_requests : public coterie::detail::request_callbacks<Hosted, Event> {
public:
    /// What `apply` returned for a command, or why there is no such result.
    using submit_result = std::expected<typename Machine::answer, raft_errc>;
    /// This node's copy of the state, or why it may be stale. Use the pointer within the callback.
    using read_result = std::expected<const Machine*, raft_errc>;
    /// The next bytes of a backup, or why it has failed.
    using backup_result = std::expected<backup_part, backup_errc>;
    /// How the replicas compare, or why they were not compared.
    using verify_result = std::expected<verification, verify_errc>;

    /// Has a command applied once, on all nodes. It waits for a leader and a majority, without a timeout.
    ///
    /// Errors: those of basic_replicated::submit for a command that was not sent; lost if the outcome is unknown.
    void submit(const typename Machine::command& command, callback<void(submit_result)> done) {
        this->request(
            false, std::move(done),
            [&](auto& state, steady_time now, auto& out) {
                return state.submit(command, now, out);
            },
            [](const Event& e) -> submit_result {
                if (e.what == Event::lost) return std::unexpected(raft_errc::lost);
                return e.answer;
            });
    }

    /// Reads the state linearizably: it has every command that was acknowledged before this call, on any node.
    ///
    /// Errors: no_leader, as during an election or in a minority; busy; unreadable.
    void read(callback<void(read_result)> done) {
        this->request(
            true, std::move(done),
            [](auto& state, steady_time now, auto& out) {
                auto number = state.read(now, out);
                if (!number.has_value() && number.error() == raft_errc::not_leader)
                    number.error() = raft_errc::no_leader;
                return number;
            },
            [this](const Event& e) -> read_result {
                if (e.what == Event::read_failed) return std::unexpected(raft_errc::no_leader);
                return &static_cast<Hosted&>(*this).protocol().machine();
            });
    }

    /// Begins a backup, and gets its first part. Requires: consensus/backup.hpp is included. Errors: see
    /// basic_replicated::backup.
    void backup(callback<void(backup_result)> done);
    /// Gets the next part of a backup. Errors: see basic_replicated::continue_backup.
    void continue_backup(std::uint64_t number, callback<void(backup_result)> done);
    /// Compares the states of all members at one index. Requires: consensus/verify.hpp is included. Errors: see
    /// basic_replicated::verify_replicas.
    void verify_replicas(callback<void(verify_result)> done);

protected:
    bool take_response(const Event& e) {
        const bool is_read = e.what == Event::readable || e.what == Event::read_failed;
        const bool is_task = e.what == Event::backup_ready || e.what == Event::verified;
        return (is_read || is_task || e.what == Event::answered || e.what == Event::lost) &&
               this->complete({e.number, is_read}, e);
    }

private:
    friend Hosted;
    replicated_requests() = default;
};

}  // namespace coterie::inline v0::consensus
