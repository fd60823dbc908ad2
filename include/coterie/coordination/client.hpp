// SPDX-License-Identifier: BSL-1.0
#pragma once

// Locks, leaders, configuration, worker ids and registrations for processes that share a store. The store is one of
// this library (coordination/server.hpp, coordination/replicated_server.hpp), etcd (adapt/etcd.hpp) or ZooKeeper
// (adapt/zookeeper.hpp). For programs with threads, adapt/coordinator.hpp has the same as blocking calls.
//
//   void run_node(host& node) {
//       auto& c = *node.add("coordination", coordination::client({.servers = {"a", "b", "c"}}, rng(node.boot()))).value();
//       c.on_event([](const coordination::client_event& e) {
//           if (e.what == e.acquired) begin_to_work(e.token);
//           if (e.what == e.lost) stop_at_once();
//       });
//       c.call([](auto& c, steady_time now, auto& out) { c.lock("jobs/nightly", {}, now, out); });
//   }
//
// All that a client holds ends with its lease. The client gets the event `lost` before the store gives any of it to
// another.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/coordination/client_calls.hpp>    // IWYU pragma: export
#include <coterie/coordination/client_event.hpp>    // IWYU pragma: export
#include <coterie/coordination/client_options.hpp>  // IWYU pragma: export
#include <coterie/coordination/detail/registration.hpp>
#include <coterie/coordination/detail/store_calls.hpp>
#include <coterie/coordination/detail/task_context.hpp>
#include <coterie/coordination/detail/watch.hpp>
#include <coterie/coordination/lock.hpp>  // IWYU pragma: export
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/session.hpp>
#include <coterie/coordination/transaction.hpp>  // IWYU pragma: export
#include <coterie/coordination/worker_ids.hpp>   // IWYU pragma: export
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/status_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination {

/// Why a client refuses a message.
enum class client_errc : std::uint8_t {
    /// The message is a request, and a client serves none. To do: send it to a server.
    not_an_answer,
};

[[nodiscard]] constexpr const char* describe(client_errc) noexcept { return "not a response"; }

/// Counters and state of a client.
struct client_status {
    std::uint64_t lease = 0;        ///< the number of the lease; 0: none
    std::uint64_t lost_leases = 0;  ///< leases that ended before their time
    std::uint64_t requests = 0;     ///< requests that were sent, with repeated ones
    std::size_t waiting = 0;        ///< requests without an answer
    std::size_t tasks = 0;          ///< locks, watches and other calls that have not ended
    std::size_t behind = 0;         ///< calls and releases that try again after a failure
    /// The cause for one of them, as "limits/: permission denied by the store". It is empty if none is behind.
    std::string why_behind{};  // NOLINT(readability-redundant-member-init): or g++ warns without it

    /// Appends name=value for each field.
    void append_to(std::string& out) const {
        COTERIE_DETAIL_APPEND_FIELDS(out, lease, lost_leases, requests, waiting, tasks, behind,
                                     why_behind);
    }
};

/// A client of a store, without threads. Satisfies `protocol` and `stream_protocol`.
///
/// Each call returns a number. The events about this call have the same number. Complexity: logarithmic in the calls
/// that have not ended; linear when a lease begins or ends. Thread safety: none.
class client {
public:
    using address = std::string;
    using message = store_message;
    using event = client_event;
    using error = client_errc;
    using output = protocol_output<address, message, event>;
    /// On a host, locks, reads and transactions also take a timeout and a callback.
    template <class Front>
    using hosted_calls = client_calls<Front>;

    /// The number of a lease comes from `random`, the time and the host's boot number. Requires:
    /// options.find_bad() == nullptr; without a host, a different `random` for each client.
    client(client_options options, rng random)
        : session_(std::move(options), random), shared_{.random = random} {}

    /// Waits for a lock until all who asked before have given it back. Then comes the event `acquired`, with the
    /// fencing token, and later `lost` or `released`. If the lock is not acquired: `timed_out`, `failed` (invalid: see
    /// is_lock_name and `options.find_bad()`), or `lost` if somebody has removed its place. Once it is in the queue, the
    /// wait outlasts refusals and outages, and queues again if the lease ends.
    std::uint64_t lock(std::string name, lock_options options, steady_time now, output& out) {
        return lock_all({std::move(name)}, std::move(options), now, out);
    }
    /// Waits for several locks, in the order of their names, so that two clients never wait for each other. `keys` of
    /// `acquired` has the name of each lock, and its token as `created`.
    std::uint64_t lock_all(std::vector<std::string> names, lock_options options, steady_time now,
                           output& out);
    /// Puts a key, and puts it again if this client has lost its lease. The event `committed` comes each time.
    /// If several calls keep one key, the newest that has not ended sets the value.
    std::uint64_t keep(std::string key, std::string value, steady_time now, output& out) {
        return begin(detail::registration_task(std::move(key), std::move(value)), now, out);
    }
    /// Takes a worker id that no other client has. Events: `acquired`, then `extended` from time to time, then `lost`
    /// or `released`. Stop making ids before you give it back. The event is `failed` (invalid) if `options.find_bad()`
    /// names an option. Once it has found all ids taken, the wait outlasts refusals and outages.
    std::uint64_t claim_worker(worker_options options, wall_time wall, steady_time now,
                               output& out) {
        if (options.find_bad() != nullptr)
            return answer({.what = event::failed, .error = store_errc::invalid}, out);
        set_wall(wall, now);
        const detail::wait_limit limit(options.wait, session_.options(), now);
        return begin(detail::worker_task(std::move(options), limit, rng(shared_.random())), now,
                     out);
    }
    /// Tells the client the wall time. Call it every few seconds while a worker id is held or awaited. Otherwise the
    /// client does not notice a step of the clock, and an id that is not given back stays unused for longer: by
    /// max_drift_ppm of the time that has passed.
    void set_wall(wall_time wall, steady_time now) noexcept {
        shared_.wall = {.offset = wall.time_since_epoch() - now.time_since_epoch(), .told_at = now};
    }
    /// Watches a range of keys: first all keys, as `listed`, and then each change, as `changed`. With `after`, it
    /// begins with the changes since that revision. After a restore all keys come again. Once the store has served it,
    /// a watch outlasts refusals and outages: see `client_status::why_behind`.
    std::uint64_t watch(key_range keys, std::uint64_t after, steady_time now, output& out);
    /// Makes a watch ask the store for nothing until `list_again`, for a reader that has no room for its events.
    void pause_watch(std::uint64_t watch, steady_time now, output& out);
    /// Makes a watch go on with the event `listed`, for a reader that has dropped changes.
    void list_again(std::uint64_t watch, steady_time now, output& out);
    /// Reads all keys of a range. The event is `listed` or `failed`.
    std::uint64_t read(key_range keys, steady_time now, output& out);
    /// Carries out a transaction once. The event is `committed`, `refused` or `failed`. After the error no_answer,
    /// nobody knows whether it was done.
    std::uint64_t commit(transaction t, steady_time now, output& out);
    /// Carries out a transaction if a lock is still held. The event is `refused` if another client has the lock. If
    /// this client has lost the lock or given it back, the answer comes at once.
    std::uint64_t guarded(std::uint64_t lock, transaction t, steady_time now, output& out);

    /// Gives back what a call has taken, or ends its wait. The event `released` says when others may have it. Reads and
    /// transactions cannot be ended.
    void end(std::uint64_t number, steady_time now, output& out);
    /// Gives back everything. The event `released` with the returned number says when it is done.
    std::uint64_t close(steady_time now, output& out);

    /// Returns whether a lock is held now. Ask after each pause, because the event `lost` may not have come yet.
    [[nodiscard]] bool holds(std::uint64_t lock, steady_time now) const;
    /// Returns when the lease ends if it is not renewed. Until then `holds` stays true.
    [[nodiscard]] std::optional<steady_time> held_until() const noexcept {
        return session_.own().number() == 0 ? std::nullopt
                                            : std::optional(session_.own().lost_at());
    }
    /// Returns counters and state. Complexity: linear in the calls that have not ended.
    [[nodiscard]] client_status status() const;
    /// Returns the server that has failed a request or timed out since the last call, or null.
    ///
    /// A transport asks before it sends a message, and replaces its connection to that server. Requests that were in
    /// flight together count as one failure.
    [[nodiscard]] const std::string* take_failed_server() noexcept {
        return session_.take_failed_server();
    }

    /// Takes the boot number and the limits of the host. A call above the limits fails with `too_large`.
    void run_on(const host_traits& host) noexcept { session_.run_on(host); }
    /// Takes part in `host::stop`. Waits end, and changes in flight finish. A holder may still be working, so it gets the
    /// event `lost`, and its lock or worker id stays taken until the lease ends.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out);
    /// Takes part in `host::wait_until_ready`. A client is ready if a request that it has sent since then has succeeded.
    std::string why_not_ready(steady_time since, steady_time now, output& out);
    /// See `host::waits`. It lists the servers while a request waits, and each of them has failed it.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const;
    /// Returns whether the store has served a request.
    [[nodiscard]] bool has_proved_quorum() const noexcept {
        return session_.confirmed_at_ != steady_time::min();
    }
    /// The functions of `protocol` and `stream_protocol`.
    static void start(steady_time /*now*/, output& /*out*/) {}
    [[nodiscard]] expected<void, error> receive(const std::string& from, const message& m,
                                                steady_time now, output& out);
    void tick(steady_time now, output& out) { settle(now, out); }
    [[nodiscard]] std::optional<steady_time> next_deadline() const;
    void stream_changed(const std::string& peer, stream_state state, steady_time now, output& out) {
        if (state != stream_state::ready) session_.lose_server(peer, now);
        settle(now, out);
    }

private:
    friend detail::commit_call;

    /// A read, a transaction or the end of all: one answer, one event. Transactions have a limit of their own
    /// (session.hpp).
    struct single_request {
        steady_time until = steady_time::max();
        std::uint64_t question = 0;
        bool is_over = false;

        void advance(const detail::task_context& c) {
            if (c.now < until) return;
            is_over = true;
            c.store.drop(question);
            c.tell({.what = client_event::failed, .error = store_errc::unavailable});
        }
        [[nodiscard]] bool is_done() const noexcept { return is_over; }
        [[nodiscard]] std::optional<steady_time> next_deadline() const noexcept { return until; }
    };
    using task = std::variant<single_request, detail::lock_task, detail::watch_task,
                              detail::registration_task, detail::worker_task>;

    struct entry {
        task what;
        std::uint64_t question = 0;  // that has no answer yet
        steady_time due = steady_time::max();
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        detail::setback behind{};
    };
    using entries = std::map<std::uint64_t, entry>;

    [[nodiscard]] const detail::lock_task* find_lock(std::uint64_t number) const {
        const auto at = tasks_.find(number);
        return at == tasks_.end() ? nullptr : std::get_if<detail::lock_task>(&at->second.what);
    }
    /// Tells of a call that ends at once.
    std::uint64_t answer(client_event e, output& out) {
        e.number = next_++;
        e.is_last = true;
        out.events.push_back({std::move(e)});
        return next_ - 1;
    }
    /// Forgets a transaction that was not sent, without an event. Returns: false if it was sent.
    bool withdraw(std::uint64_t number) {
        return session_.take_back(number) && tasks_.erase(number) > 0;
    }
    std::uint64_t begin(task t, steady_time now, output& out);
    template <class Use>
    entries::iterator with(entries::iterator at, steady_time now, output& out, Use&& use);
    template <class Use>
    void steer(std::uint64_t number, steady_time now, output& out, Use use);
    entries::iterator advance(entries::iterator at, steady_time now, output& out);
    entries::iterator reschedule(entries::iterator at);
    void advance_due(steady_time now, output& out);
    void settle(steady_time now, output& out);
    void take(session_result& r, steady_time now, output& out);
    void tell_result(entries::iterator at, session_result& r, output& out);

    session session_;
    detail::shared_by_tasks shared_;
    entries tasks_;
    std::set<std::pair<steady_time, std::uint64_t>> due_;  // tasks that wait for a time
    std::uint64_t lease_ = 0;                              // that the tasks know of
    std::uint64_t next_ = 1;
    std::uint64_t stopped_before_ = 0;  // the first call after a stop has begun
};

// --- details ---------------------------------------------------------------------------------------

#if COTERIE_DETAIL_DEFINITIONS

/// Has a task do something. Returns: the next task.
template <class Use>
auto client::with(entries::iterator at, steady_time now, output& out, Use&& use)
    -> entries::iterator {
    entry& e = at->second;
    const detail::task_context c{session_,   at->first, now,    out.events,
                                 e.question, e.behind,  shared_};
    std::visit([&](auto& t) { use(t, c); }, e.what);
    return reschedule(at);
}

/// Has a task do what the user has asked for, and then all that follows. A task that has ended ignores it.
template <class Use>
void client::steer(std::uint64_t number, steady_time now, output& out, Use use) {
    const auto at = tasks_.find(number);
    if (at == tasks_.end()) return;
    with(at, now, out, use);
    settle(now, out);
}

/// Notes when a task is due next, or removes it if it is done. Returns: the next task.
COTERIE_DETAIL_DECL auto client::reschedule(entries::iterator at) -> entries::iterator {
    entry& e = at->second;
    bool is_done = false;
    steady_time due = steady_time::max();
    std::visit(
        [&](const auto& t) {
            is_done = t.is_done();
            if (!is_done) due = std::min(t.next_deadline().value_or(due), e.behind.retry_at);
        },
        e.what);
    if (due != e.due) {
        if (e.due != steady_time::max()) due_.erase({e.due, at->first});
        if (due != steady_time::max()) due_.emplace(due, at->first);
        e.due = due;
    }
    return is_done ? tasks_.erase(at) : std::next(at);
}

COTERIE_DETAIL_DECL std::uint64_t client::begin(task t, steady_time now, output& out) {
    const std::uint64_t number = next_++;
    // A handler may campaign again at each last event, so a refusal by an event would loop.
    if (stopped_before_ != 0 && !std::holds_alternative<single_request>(t)) return number;
    advance(tasks_.emplace(number, entry{.what = std::move(t)}).first, now, out);
    settle(now, out);
    return number;
}

COTERIE_DETAIL_DECL std::uint64_t client::lock_all(std::vector<std::string> names,
                                                   lock_options options, steady_time now,
                                                   output& out) {
    if (names.empty() || !std::ranges::all_of(names, is_lock_name) || options.find_bad() != nullptr)
        return answer({.what = event::failed, .error = store_errc::invalid}, out);
    const detail::wait_limit limit(options.wait, session_.options(), now);
    return begin(detail::lock_task(std::move(names), std::move(options.value), limit), now, out);
}

COTERIE_DETAIL_DECL std::uint64_t client::watch(key_range keys, std::uint64_t after,
                                                steady_time now, output& out) {
    return begin(detail::watch_task(std::move(keys), after), now, out);
}

COTERIE_DETAIL_DECL void client::pause_watch(std::uint64_t watch, steady_time now, output& out) {
    steer(watch, now, out, [](auto& t, const detail::task_context& c) {
        if constexpr (requires { t.pause(c); }) t.pause(c);
    });
}

COTERIE_DETAIL_DECL void client::list_again(std::uint64_t watch, steady_time now, output& out) {
    steer(watch, now, out, [](auto& t, const detail::task_context& c) {
        if constexpr (requires { t.list_again(c); }) t.list_again(c);
    });
}

COTERIE_DETAIL_DECL std::uint64_t client::read(key_range keys, steady_time now, output& out) {
    const std::uint64_t number = next_;
    const std::uint64_t question =
        session_.ask(number, {.what = request_kind::list, .keys = std::move(keys)}, now);
    const steady_time until = saturating_add(now, session_.options().timeout);
    return begin(single_request{.until = until, .question = question}, now, out);
}

COTERIE_DETAIL_DECL std::uint64_t client::commit(transaction t, steady_time now, output& out) {
    session_.commit(next_, std::move(t), now);
    return begin(single_request(), now, out);
}

COTERIE_DETAIL_DECL std::uint64_t client::guarded(std::uint64_t lock, transaction t,
                                                  steady_time now, output& out) {
    if (!holds(lock, now)) return answer({.what = event::refused}, out);
    find_lock(lock)->guard(t);
    return commit(std::move(t), now, out);
}

COTERIE_DETAIL_DECL void client::end(std::uint64_t number, steady_time now, output& out) {
    steer(number, now, out, [](auto& t, const detail::task_context& c) {
        if constexpr (requires { t.stop(c); }) t.stop(c);
    });
}

COTERIE_DETAIL_DECL std::uint64_t client::close(steady_time now, output& out) {
    tasks_.clear();
    due_.clear();
    shared_.kept.clear();
    lease_ = 0;
    session_.close(next_, now);
    return begin(single_request{.until = saturating_add(now, session_.options().timeout)}, now,
                 out);
}

COTERIE_DETAIL_DECL std::string client::continue_stop(const stop_progress& stop, steady_time now,
                                                      output& out) {
    if (stopped_before_ == 0) stopped_before_ = next_;
    const auto end_task = [&stop](auto& t, const detail::task_context& c) {
        if constexpr (requires { t.is_held(); }) {
            if (!t.is_held()) return t.stop(c);
            if (stop.stage != stop_stage::departing) return;
            c.store.reason_ = "the host was stopped";
            t.lose(c);
        }
    };
    for (auto at = tasks_.begin(); at != tasks_.end();) at = with(at, now, out, end_task);
    settle(now, out);
    // It waits neither for the calls that handlers make later, nor for a store whose servers have all failed.
    if (stop.stage != stop_stage::finishing || session_.is_unreachable()) return {};
    return session_.is_writing(stopped_before_ - 1) ? "changes are in flight" : "";
}

COTERIE_DETAIL_DECL std::string client::why_not_ready(steady_time since, steady_time now,
                                                      output& out) {
    if (session_.confirmed_at_ >= since) return {};
    session_.probe(now);
    settle(now, out);
    return "the store has not served a read through " +
           session_.options().servers[session_.server_];
}

COTERIE_DETAIL_DECL std::vector<peer_wait> client::waits(steady_time /*now*/) const {
    std::vector<peer_wait> all;
    if (session_.waiting() == 0 || !session_.is_unreachable()) return all;
    for (const std::string& name : session_.options().servers)
        all.push_back({.peer = name, .cause = wait_cause::quorum});
    return all;
}

COTERIE_DETAIL_DECL bool client::holds(std::uint64_t lock, steady_time now) const {
    const detail::lock_task* const t = find_lock(lock);
    return t != nullptr && t->is_held() && session_.own().is_held(now);
}

COTERIE_DETAIL_DECL client_status client::status() const {
    client_status all{.lease = session_.own().number(),
                      .lost_leases = session_.lost_leases(),
                      .requests = session_.sent(),
                      .waiting = session_.waiting(),
                      .tasks = tasks_.size()};
    const auto in_brackets = [](const std::string& reason) {
        return reason.empty() ? "" : " (" + reason + ')';
    };
    for (const auto& [number, e] : tasks_) {
        if (e.behind.error == store_errc::none) continue;
        if (++all.behind > 1) continue;
        all.why_behind =
            e.behind.key + ": " + describe(e.behind.error) + in_brackets(e.behind.reason);
    }
    for (const auto& [question, c] : session_.calls_) {
        if (c.refusal == store_errc::none) continue;
        if (++all.behind > 1) continue;
        all.why_behind =
            "the release of " + c.asked.changes.then.back().key + ": " + describe(c.refusal);
    }
    if (all.tasks > 0 && all.waiting > 0 && session_.is_unreachable()) {
        all.behind = std::max(all.behind, all.tasks);
        all.why_behind = "all servers fail" + in_brackets(session_.reason());
    }
    return all;
}

COTERIE_DETAIL_DECL auto client::receive(const std::string& /*from*/, const message& m,
                                         steady_time now, output& out) -> expected<void, error> {
    if (!m.is_answer) return unexpected(client_errc::not_an_answer);
    session_.receive(m, now);
    settle(now, out);
    return {};
}

COTERIE_DETAIL_DECL std::optional<steady_time> client::next_deadline() const {
    const std::optional<steady_time> next = session_.next_deadline();
    if (due_.empty() || (next && *next <= due_.begin()->first)) return next;
    return due_.begin()->first;
}

/// Tells a task of the time and of the lease.
COTERIE_DETAIL_DECL auto client::advance(entries::iterator at, steady_time now, output& out)
    -> entries::iterator {
    steady_time& retry_at = at->second.behind.retry_at;
    if (retry_at <= now) retry_at = steady_time::max();
    return with(at, now, out, [](auto& t, const detail::task_context& c) { t.advance(c); });
}

/// Each one once, though it may be due again.
COTERIE_DETAIL_DECL void client::advance_due(steady_time now, output& out) {
    if (due_.empty() || due_.begin()->first > now) return;
    std::vector<std::uint64_t> numbers;
    for (const auto& [when, number] : due_) {
        if (when > now) break;
        numbers.push_back(number);
    }
    for (const std::uint64_t number : numbers)
        if (const auto at = tasks_.find(number); at != tasks_.end()) advance(at, now, out);
}

/// Does what follows from the last call, until nothing does.
COTERIE_DETAIL_DECL void client::settle(steady_time now, output& out) {
    session_.tick(now);
    do {
        for (session_result& r : std::exchange(session_.results(), {})) take(r, now, out);
        if (std::exchange(lease_, session_.own().number()) != session_.own().number())
            for (auto at = tasks_.begin(); at != tasks_.end();) at = advance(at, now, out);
        else
            advance_due(now, out);
        for (const std::uint64_t number : std::exchange(shared_.woken, {}))
            if (const auto at = tasks_.find(number); at != tasks_.end()) advance(at, now, out);
    } while (!session_.results().empty());
    for (session::message& m : session_.messages()) out.messages.push_back(std::move(m));
    session_.messages().clear();
}

COTERIE_DETAIL_DECL void client::take(session_result& r, steady_time now, output& out) {
    const auto tell = [&r](auto& t, const detail::task_context& c) {
        if constexpr (requires { t.take(r, c); }) t.take(r, c);
    };
    if (r.owner == 0 && r.what == request_kind::grant)
        for (auto at = tasks_.begin(); at != tasks_.end();) at = with(at, now, out, tell);
    const auto at = tasks_.find(r.owner);
    if (at == tasks_.end()) return;
    if (std::holds_alternative<single_request>(at->second.what)) return tell_result(at, r, out);
    // The answer to a question that it has dropped may be among the results.
    if (r.question == 0 || r.question == at->second.question)
        with(at, now, out, tell);
    else
        with(at, now, out, [&r](auto& t, const detail::task_context& c) {
            if constexpr (requires { t.take_held(r, c); }) t.take_held(r, c);
        });
}

COTERIE_DETAIL_DECL void client::tell_result(entries::iterator at, session_result& r, output& out) {
    if (at->second.due != steady_time::max()) due_.erase({at->second.due, at->first});
    client_event e{.what = event::failed,
                   .number = r.owner,
                   .is_last = true,
                   .error = r.answer.error,
                   .revision = r.answer.revision,
                   .keys = std::move(r.answer.keys),
                   .reason = std::move(r.answer.reason)};
    if (r.answer.error == store_errc::refused) e.what = event::refused;
    if (r.answer.error == store_errc::none)
        e.what = r.what == request_kind::commit ? event::committed
                 : r.what == request_kind::list ? event::listed
                                                : event::released;
    tasks_.erase(at);
    out.events.push_back({std::move(e)});
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination
