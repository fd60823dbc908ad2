// SPDX-License-Identifier: BSL-1.0
#pragma once

// Locks, leaders, configuration, worker ids and registrations for programs with threads. The store is etcd
// (adapt/etcd.hpp), ZooKeeper (adapt/zookeeper.hpp), a cluster of this library (adapt/server_link.hpp), or in memory,
// for tests.
//
//   adapt::memory_store store;
//   adapt::coordinator c(store.connect());
//   auto lock = c.lock("jobs/nightly", {.wait = 1min});
//   if (!lock.has_value()) return complain(lock.error());
//   while (lock->is_held() && work()) {}                              // or watch lock->lost(), a std::stop_token
//   c.commit_while(*lock, {.then = {put("jobs/last", "today")}});     // not done if another has the lock by now
//
// coordination/client.hpp does the same without threads, and is used here.

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/coordinator/handler_thread.hpp>
#include <coterie/adapt/detail/coordinator/signal_threads.hpp>
#include <coterie/adapt/protocol_thread.hpp>
#include <coterie/adapt/store_link.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/fencing_token.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/random.hpp>
#include <coterie/id/lease.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

namespace detail {

/// Passes an event to a thread that waits for it. Only `acquired` may still turn out otherwise.
struct event_waiter {
    using event = coordination::client_event;

    std::mutex mutex;
    std::condition_variable wake;
    std::optional<event> found;

    void tell(const event& e) {
        const std::lock_guard lock(mutex);
        if (!found || found->what == event::acquired) found = e;
        wake.notify_all();
    }
    event wait() {
        std::unique_lock lock(mutex);
        wake.wait(lock, [this] { return found.has_value(); });
        return *found;  // NOLINT(bugprone-unchecked-optional-access): it waits for that
    }
};

}  // namespace detail

class coordinator;

/// A lock, a worker id, a watch or a key, held by a coordinator.
///
/// It ends with this object, or with its coordinator. Thread safety: `is_held` and `lost` from any thread.
class holding {
public:
    holding(holding&& other) noexcept = default;
    holding& operator=(holding&& other) noexcept {
        std::swap(in_, other.in_);
        std::swap(state_, other.state_);
        return *this;
    }
    /// Gives it back, without waiting for the store. A watch waits for its own handler, which is not called afterwards.
    ~holding();

    /// Returns whether a lock or a worker id is held at this moment. It may be lost a moment later: so send the token
    /// with each write.
    [[nodiscard]] bool is_held() const;
    /// Returns when `is_held` turns false if the lease is not renewed. The time is one of boottime_clock, which other
    /// processes on this machine share.
    [[nodiscard]] steady_time held_until() const noexcept;
    /// Returns a token that requests a stop when the lock is lost. It comes lease_options::stop_time before another one
    /// can have the lock. Its callbacks may block, and may run beside handlers and other callbacks. They must not throw.
    [[nodiscard]] std::stop_token lost() const { return state_->lost.get_token(); }
    /// Returns the fencing token. It is larger than that of every earlier holder.
    [[nodiscard]] coordination::fencing_token token() const noexcept {
        return state_->acquired.token;
    }
    /// Returns the event `acquired`. It has the token of each lock, or the number of the worker id.
    [[nodiscard]] const coordination::client_event& acquired() const noexcept {
        return state_->acquired;
    }
    /// Returns the lease of a worker id, for id/snowflake_generator.hpp. It is extended as long as this object lives.
    [[nodiscard]] const id::renewable_lease& worker() const noexcept { return state_->worker; }
    /// Returns the event that ended it, with `error` and `reason`, or null. It shows why a `keep` has failed.
    [[nodiscard]] const coordination::client_event* ended() const noexcept {
        return state_->has_ended ? &state_->ended : nullptr;
    }
    /// Gives it back, and waits until others may have it. Errors: no_lease if it was lost or given back before;
    /// in_handler if a handler of the coordinator calls it: then it is given back without waiting. If the store refuses,
    /// that is the error, and the coordinator goes on trying.
    [[nodiscard]] expected<void, coordination::store_errc> release();

private:
    friend coordinator;

    struct state {
        std::uint64_t number = 0;
        coordination::client_event acquired;
        coordination::client_event ended;  // Other threads read it only after `has_ended`.
        std::atomic<bool> has_ended = false;
        std::stop_source lost;
        detail::event_waiter signalled;  // The callbacks of `lost` have returned.
        std::shared_ptr<detail::watch_handler> handler;
        id::renewable_lease worker{id::worker_lease{.expires = wall_time::min()}};
    };
    /// What outlives the coordinator.
    struct life {
        std::atomic<coordinator*> owner;
        std::atomic<steady_time::rep> held_until{steady_time::min().time_since_epoch().count()};
    };
    holding(std::shared_ptr<life> in, std::shared_ptr<state> s)
        : in_(std::move(in)), state_(std::move(s)) {}

    /// Gives it up on this side. Returns: its coordinator, if there is one still.
    coordinator* leave();
    void cancel_handler() {
        if (state_ != nullptr && state_->handler != nullptr) state_->handler->cancel();
    }

    std::shared_ptr<life> in_;
    std::shared_ptr<state> state_;
};

/// A client of a store, for programs with threads: locks, transactions, watches.
///
/// Thread safety: any number of threads. The thread that renews the lease runs none of your code. A second thread calls
/// the handlers of watches, one at a time. Further threads call the callbacks of `holding::lost()`, so that none waits for
/// another. In handlers and callbacks, the calls that wait for the store fail with in_handler.
class coordinator {
public:
    using errc = coordination::store_errc;
    template <class T>
    using result = expected<T, errc>;
    using event = coordination::client_event;

    /// Requires: options.find_bad() == nullptr. `servers` may be empty if the link needs none.
    explicit coordinator(std::unique_ptr<store_link> link,
                         coordination::client_options options = {});
    coordinator(const coordinator&) = delete;
    coordinator& operator=(const coordinator&) = delete;
    /// Gives everything back, and waits at most two seconds for that. Threads that still wait for an answer get
    /// `cancelled`. First it requests all stops, and waits for handlers and callbacks. Requires: none of these calls it.
    ~coordinator();

    /// Waits for a lock, until `options.wait` has passed or `stop` is requested. Errors: timed_out; cancelled; no_lease
    /// if somebody has removed its place; invalid (see is_lock_name); those of the store. Once it is in the queue, it
    /// outlasts refusals and outages.
    [[nodiscard]] result<holding> lock(std::string name, coordination::lock_options options = {},
                                       const std::stop_token& stop = {}) {
        return lock_all({std::move(name)}, std::move(options), stop);
    }
    /// Waits for several locks, in the order of their names, so that two clients never wait for each other.
    [[nodiscard]] result<holding> lock_all(std::vector<std::string> names,
                                           coordination::lock_options options = {},
                                           const std::stop_token& stop = {});
    /// Waits for a worker id that no other client has. Errors: as of `lock`; invalid if `options.find_bad()` names an option.
    [[nodiscard]] result<holding> claim_worker(coordination::worker_options options = {},
                                               const std::stop_token& stop = {});

    /// Reads all keys of a range.
    [[nodiscard]] result<std::vector<coordination::key_value>> read(coordination::key_range keys);
    /// Carries out a transaction once. Returns: its revision. Errors: refused if a condition does not hold; no_answer
    /// if nobody knows whether it was done.
    [[nodiscard]] result<std::uint64_t> commit(coordination::transaction t);
    /// Carries out a transaction if a lock is still held. Errors: as for `commit`; also refused if another client has
    /// the lock.
    [[nodiscard]] result<std::uint64_t> commit_while(const holding& lock,
                                                     coordination::transaction t);

    /// Calls `handler(event)` with all keys, and then with each change. The watch ends with the returned object. See
    /// client::watch. A handler that is behind by client_options::max_backlog_bytes gets all keys again.
    [[nodiscard]] holding watch(coordination::key_range keys, callback<void(const event&)> handler,
                                std::uint64_t after = 0);
    /// Puts a key, and puts it again if the lease was lost. The key ends with the returned object. If somebody removes
    /// the key, it stays away. To change the value, keep the key again, and then destroy the older object.
    [[nodiscard]] holding keep(std::string key, std::string value);
    /// Sets the handler for the exceptions of watch handlers. It is called within a catch block, and the watch goes on.
    /// Without it they are printed to stderr. Requires: no watch has begun; the handler does not throw.
    void on_exception(callback<void()> handler) { exception_handler_ = std::move(handler); }

    /// Returns the text of the server or the link for the last error that this thread got from any coordinator, such
    /// as "etcdserver: permission denied". It may be empty.
    [[nodiscard]] static std::string reason() { return last_reason(); }
    /// Returns counters and state of the client, and why a watch, a key or a wait is behind.
    [[nodiscard]] coordination::client_status status() {
        return thread_->call([](client& c, steady_time, output&) { return c.status(); });
    }

private:
    friend holding;
    using client = coordination::client;
    using output = client::output;
    using state = holding::state;
    using event_kind =
        coordination::client_event_kind;  // g++ 12 fails on event::released in templates
    using waiter = detail::event_waiter;

    // Calls `f(client, now, out)` on the thread; `listener` gets the events of the number that it returns.
    template <class Begin>
    std::uint64_t begin(Begin&& f, callback<void(const event&)> listener);
    // The same, and waits for the one answer.
    template <class Begin>
    event ask(Begin&& f);
    // The same, and waits until it is held.
    template <class Begin>
    result<holding> acquire(Begin&& f, const std::stop_token& stop);
    void end(const state& s);
    event end_and_wait(state& s);
    void take(const event& e);
    void steer_watch(std::uint64_t number, detail::watch_order order);
    static void note(state& s, const event& e);
    void signal_end(const std::shared_ptr<state>& s);
    void report_exception() {
        exception_handler_ ? exception_handler_() : coterie::detail::print_exception();
    }
    [[nodiscard]] bool is_in_handler() const noexcept { return owner_of_thread() == this; }
    COTERIE_DETAIL_PROCESS_WIDE static const coordinator*& owner_of_thread() noexcept {
        thread_local const coordinator* owner = nullptr;
        return owner;
    }
    static result<std::uint64_t> revision_of(const event& e);
    [[nodiscard]] static errc error_of(const event& e);
    [[nodiscard]] static unexpected<errc> fail(errc error) {
        last_reason().clear();
        return unexpected(error);
    }
    COTERIE_DETAIL_PROCESS_WIDE static std::string& last_reason() {
        thread_local std::string text;
        return text;
    }
    [[nodiscard]] static std::uint64_t random_seed();

    std::unique_ptr<store_link> link_;
    client* client_ = nullptr;  // the thread's
    // They belong to the thread, which renews the lease. So they never call users' code.
    std::map<std::uint64_t, callback<void(const event&)>> listeners_;
    callback<void()> exception_handler_;
    detail::signal_threads signals_;
    detail::handler_thread handlers_;
    std::shared_ptr<holding::life> life_ = std::make_shared<holding::life>(this);
    std::unique_ptr<protocol_thread<client>> thread_;
};

// --- details: holding ------------------------------------------------------------------------------

inline coordinator* holding::leave() {
    const auto in = std::exchange(in_, nullptr);
    if (in == nullptr) return nullptr;
    state_->worker.renew(wall_time::min());  // no more ids before another may make some
    return in->owner.load(std::memory_order_acquire);
}

// NOLINTNEXTLINE(bugprone-exception-escape): only where there is no memory
inline holding::~holding() {
    cancel_handler();
    if (coordinator* const in = leave()) in->end(*state_);
}

inline bool holding::is_held() const { return boottime_clock::now() < held_until(); }

inline steady_time holding::held_until() const noexcept {
    if (in_ == nullptr || state_->has_ended) return steady_time::min();
    return steady_time(std::chrono::nanoseconds(in_->held_until.load(std::memory_order_acquire)));
}

inline expected<void, coordination::store_errc> holding::release() {
    coordinator* const in = leave();
    if (in == nullptr) return coordinator::fail(coordination::store_errc::no_lease);
    if (in->is_in_handler()) {
        cancel_handler();
        in->end(*state_);
        return coordinator::fail(coordination::store_errc::in_handler);
    }
    const coordination::client_event e = in->end_and_wait(*state_);
    cancel_handler();
    if (e.what == coordination::client_event::released) return {};
    return unexpected(coordinator::error_of(e));
}

// --- details: coordinator --------------------------------------------------------------------------

inline std::uint64_t coordinator::random_seed() {
    std::uint64_t seed = 0;
    // Only while a machine starts is there none yet.
    while (!system_entropy::fill(std::as_writable_bytes(std::span(&seed, 1))).has_value())
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    return seed;
}

inline coordinator::coordinator(std::unique_ptr<store_link> link,
                                coordination::client_options options)
    : link_(std::move(link)),
      handlers_(options.max_backlog_bytes, [this](std::uint64_t watch, detail::watch_order order) {
          steer_watch(watch, order);
      }) {
    link_->know(options.servers);
    if (options.servers.empty()) options.servers.emplace_back("store");
    thread_ = std::make_unique<protocol_thread<client>>(
        client(std::move(options), rng(random_seed())),
        [this](const std::string& to, coordination::store_message&& m) {
            if (const std::string* failed = client_->take_failed_server())
                link_->fail_over(*failed);
            link_->send(to, std::move(m));
        },
        [this](const event& e) { take(e); });
    // A client sends nothing before its first call, so this comes in time.
    thread_->post([this](client& c, steady_time, output&) { client_ = &c; });
    link_->open([this](coordination::store_message&& m) {
        thread_->post([this, m = std::move(m)](client& c, steady_time now, output& out) {
            // Responses come regularly, so a claim that waits also learns that the clock was corrected.
            c.set_wall(system_clock().now(), now);
            [[maybe_unused]] const auto taken = c.receive({}, m, now, out);
            const steady_time until = c.held_until().value_or(steady_time::min());
            life_->held_until.store(until.time_since_epoch().count(), std::memory_order_release);
        });
    });
}

inline coordinator::~coordinator() {
    COTERIE_ASSERT(!is_in_handler() && "a coordinator must not be destroyed in its own handler");
    life_->owner = nullptr;
    (void)thread_->call([this](client&, steady_time, output&) {
        for (auto& [number, listener] : std::exchange(listeners_, {}))
            listener({.what = event::released, .number = number, .is_last = true});
        return true;
    });
    // A stop callback may wait for the holder's work, so the locks stay until it has returned.
    handlers_.stop();
    signals_.stop();
    const auto closed = std::make_shared<waiter>();
    begin([](client& c, steady_time now, output& out) { return c.close(now, out); },
          [closed](const event& e) { closed->tell(e); });
    {
        std::unique_lock lock(closed->mutex);
        closed->wake.wait_for(lock, std::chrono::seconds(2),
                              [&] { return closed->found.has_value(); });
    }
    thread_->stop();
    life_->held_until = steady_time::min().time_since_epoch().count();
    link_.reset();  // it still posts answers to the thread, which nobody reads
}

template <class Begin>
std::uint64_t coordinator::begin(Begin&& f, callback<void(const event&)> listener) {
    return thread_->call([&](client& c, steady_time now, output& out) {
        const std::uint64_t number = f(c, now, out);
        listeners_[number] = std::move(listener);
        return number;
    });
}

template <class Begin>
auto coordinator::ask(Begin&& f) -> event {
    if (is_in_handler()) return {.what = event_kind::failed, .error = errc::in_handler};
    const auto answer = std::make_shared<waiter>();
    begin(std::forward<Begin>(f), [answer](const event& e) { answer->tell(e); });
    return answer->wait();
}

/// Tells who has begun it, and forgets what has ended.
inline void coordinator::take(const event& e) {
    const auto at = listeners_.find(e.number);
    if (at == listeners_.end()) return;
    at->second(e);
    if (e.is_last) listeners_.erase(at);
}

inline void coordinator::steer_watch(std::uint64_t number, detail::watch_order order) {
    thread_->post([number, order](client& c, steady_time now, output& out) {
        if (order == detail::watch_order::pause)
            c.pause_watch(number, now, out);
        else
            c.list_again(number, now, out);
    });
}

/// Ends a call whose events nobody needs any more.
inline void coordinator::end(const state& s) {
    (void)thread_->call([&](client& c, steady_time now, output& out) {
        // The last event of a watch frees its backlog.
        if (s.handler == nullptr) listeners_.erase(s.number);
        c.end(s.number, now, out);
        return true;
    });
}

inline auto coordinator::end_and_wait(state& s) -> event {
    const bool is_ending = thread_->call([&](client& c, steady_time now, output& out) {
        s.worker.renew(wall_time::min());  // An extension may have come since `leave`.
        c.end(s.number, now, out);
        return listeners_.contains(s.number);
    });
    return is_ending ? s.signalled.wait() : event{.what = event::lost};
}

inline auto coordinator::error_of(const event& e) -> errc {
    last_reason() = e.reason;
    switch (e.what) {
        case event::lost: return errc::no_lease;
        case event::timed_out: return errc::timed_out;
        case event::refused: return errc::refused;
        case event::released: return errc::cancelled;
        default: return e.error;
    }
}

inline auto coordinator::revision_of(const event& e) -> result<std::uint64_t> {
    if (e.what == event::committed) return e.revision;
    return unexpected(error_of(e));
}

/// Keeps what the holder looks at as the events say.
inline void coordinator::note(state& s, const event& e) {
    if (e.what == event::acquired) {
        s.acquired = e;
        s.worker.replace({.worker = e.worker,
                          .expires = e.until,
                          .fencing_token = e.token.value,
                          .from = e.from});
    }
    if (e.what == event::extended) s.worker.renew(e.until);
    if (!e.is_last) return;
    s.ended = e;
    s.worker.renew(wall_time::min());
    s.has_ended = true;
}

inline void coordinator::signal_end(const std::shared_ptr<state>& s) {
    signals_.post([this, s] {
        owner_of_thread() = this;
        s->lost.request_stop();
        s->signalled.tell(s->ended);
    });
}

template <class Begin>
auto coordinator::acquire(Begin&& f, const std::stop_token& stop) -> result<holding> {
    if (is_in_handler()) return fail(errc::in_handler);
    const auto told = std::make_shared<waiter>();
    auto held = std::make_shared<state>();
    held->number = begin(std::forward<Begin>(f), [this, told, held](const event& e) {
        note(*held, e);
        if (e.is_last) signal_end(held);
        told->tell(e);
    });
    {
        const std::stop_callback give_up(stop, [&] {
            end(*held);
            told->tell({.what = event_kind::released});
        });
        told->wait();
    }
    // A stop may have come between the event and the end of its callback, and has then given the lock back.
    const event e = told->wait();
    if (e.what == event_kind::acquired) return holding(life_, std::move(held));
    return unexpected(error_of(e));
}

inline auto coordinator::lock_all(std::vector<std::string> names,
                                  coordination::lock_options options, const std::stop_token& stop)
    -> result<holding> {
    return acquire(
        [&](client& c, steady_time now, output& out) {
            return c.lock_all(std::move(names), std::move(options), now, out);
        },
        stop);
}

inline auto coordinator::claim_worker(coordination::worker_options options,
                                      const std::stop_token& stop) -> result<holding> {
    return acquire(
        [&](client& c, steady_time now, output& out) {
            return c.claim_worker(std::move(options), system_clock().now(), now, out);
        },
        stop);
}

inline auto coordinator::read(coordination::key_range keys)
    -> result<std::vector<coordination::key_value>> {
    event e = ask(
        [&](client& c, steady_time now, output& out) { return c.read(std::move(keys), now, out); });
    if (e.what == event::listed) return std::move(e.keys);
    return unexpected(error_of(e));
}

inline auto coordinator::commit(coordination::transaction t) -> result<std::uint64_t> {
    return revision_of(ask(
        [&](client& c, steady_time now, output& out) { return c.commit(std::move(t), now, out); }));
}

inline auto coordinator::commit_while(const holding& lock, coordination::transaction t)
    -> result<std::uint64_t> {
    if (lock.in_ == nullptr) return fail(errc::refused);  // given back, or moved away
    return revision_of(ask([&](client& c, steady_time now, output& out) {
        return c.guarded(lock.state_->number, std::move(t), now, out);
    }));
}

inline holding coordinator::watch(coordination::key_range keys,
                                  callback<void(const event&)> handler, std::uint64_t after) {
    auto held = std::make_shared<state>();
    held->handler = std::make_shared<detail::watch_handler>(
        [this, held, handler = std::move(handler)](const event& e) mutable {
            owner_of_thread() = this;
            note(*held, e);
            coterie::detail::try_catch([&] { handler(e); }, [this] { report_exception(); });
            if (e.is_last) signal_end(held);
        });
    const auto pass_on = [this, to = held->handler](const event& e) { handlers_.post(to, e); };
    held->number = begin([&](client& c, steady_time now,
                             output& out) { return c.watch(std::move(keys), after, now, out); },
                         pass_on);
    return {life_, std::move(held)};
}

inline holding coordinator::keep(std::string key, std::string value) {
    auto held = std::make_shared<state>();
    held->number =
        begin([&](client& c, steady_time now,
                  output& out) { return c.keep(std::move(key), std::move(value), now, out); },
              [this, held](const event& e) {
                  note(*held, e);
                  if (e.is_last) signal_end(held);
              });
    return {life_, std::move(held)};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
