// SPDX-License-Identifier: BSL-1.0
#pragma once

// Connects a replicated map on a host with a store on its own thread, so that the host never waits for the disk.
//
//   auto& map = *node.add("names", names(node, ring)).value();
//   map.on_event(adapt::store_thread(map, node.executor(), *std::move(store)));
//
// Changes that wait are done together, with one sync. With a store that never waits, such as memory_store,
// replication/store_driver.hpp is faster.
//
// If the store throws, the operation or the sync ends with store_errc::failed. Then the host counts and logs the
// exception, and it comes out of io_context::run.

#include <condition_variable>
#include <exception>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#else
#include <asio/post.hpp>
#endif

#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_access.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/detail/leaderless/event_dispatcher.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Handles the events of a replicated map on a thread, and owns its store.
///
/// The map still limits the waiting changes: replica_options::max_waiting. The destructor drops waiting changes, syncs
/// once and waits for that. Then nothing is called any more. Thread safety: that of the host; its executor calls all
/// callbacks.
template <class Map, class Store, class Executor>
class store_thread {
public:
    using event = typename Map::event;
    using answer = std::variant_alternative_t<0, event>;
    using operation = std::variant_alternative_t<1, event>;
    using result = typename operation::result;
    using outcome = expected<void, replication::store_errc>;

    /// Begins the thread. `on` runs posted functions on the host's thread or strand.
    ///
    /// `on_answer` is called at the end of each request that has no callback. `on_disk` is called when the result of a
    /// sync differs from the one before; at first all is well. `on_ready` is called when this node is ready for the end
    /// of a change of the ring.
    store_thread(hosted<Map>& map, Executor on, Store store,
                 callback<void(const answer&)> on_answer = {}, callback<void(outcome)> on_disk = {},
                 callback<void(const replication::ready_for_change&)> on_ready = {})
        : link_(std::make_shared<link>(map, std::move(on), std::move(on_disk))),
          dispatch_{std::move(on_answer), std::move(on_ready)},
          thread_([link = link_, store = std::move(store)]() mutable { link->run(store); }) {}
    store_thread(store_thread&&) noexcept = default;
    store_thread& operator=(store_thread&&) = delete;
    ~store_thread() {
        if (link_ == nullptr) return;
        link_->map = nullptr;
        link_->stop();
        thread_.join();
    }

    /// Does what an event of the map asks for.
    void operator()(const event& e) {
        dispatch_(
            e,
            [this](const operation& o) {
                // The replica matches results by their order, so the job is there even if the copy throws.
                job& next = link_->asked.emplace_back();
                link_->hand_over_soon();
                next.asked.emplace(o);
            },
            [this] {
                link_->is_sync_asked = true;
                link_->hand_over_soon();
            });
    }

private:
    /// An operation and its result. Either is empty if users' code has thrown while it was made.
    struct job {
        std::optional<operation> asked;
        std::optional<result> done;
    };
    /// Jobs pass between the threads by splicing, since a move of a key or a value may throw.
    using jobs = std::list<job>;

    /// What the two threads share. What was posted to the host may outlive the map.
    struct link : std::enable_shared_from_this<link> {
        link(hosted<Map>& m, Executor e, callback<void(outcome)> f)
            : map(&m), on(std::move(e)), on_disk(std::move(f)), secret(m.protocol().secret()) {}

        // Called by the host.
        void hand_over_soon();
        void hand_over();
        void stop();
        void collect();

        // Called by the thread.
        void run(Store& store);
        void perform(Store& store, job& j);
        [[nodiscard]] outcome sync_store(Store& store);
        void tell(jobs& ended, std::optional<outcome> sync);

        // The host's.
        hosted<Map>* map;
        Executor on;
        callback<void(outcome)> on_disk;
        outcome disk;
        result failure{.outcome = unexpected(replication::store_errc::failed)};
        jobs asked;
        bool is_sync_asked = false;
        bool is_handing_over = false;

        // The thread's.
        std::vector<std::exception_ptr> thrown;

        const hash_key secret;

        std::mutex mutex;  // of the rest
        std::condition_variable wake;
        jobs waiting;
        bool wants_sync = false;
        bool is_stopping = false;
        jobs done;
        std::optional<outcome> synced;
        bool is_told = false;  // that something is there to collect
    };

    std::shared_ptr<link> link_;
    replication::detail::event_dispatcher<event> dispatch_;
    std::thread thread_;
};

// --- details ---------------------------------------------------------------------------------------

// After what else the host does now, so that the thread is woken once for all of it.
template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::hand_over_soon() {
    if (std::exchange(is_handing_over, true)) return;
    asio::post(on, [self = this->shared_from_this()] {
        if (self->map != nullptr) self->hand_over();
    });
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::hand_over() {
    is_handing_over = false;
    {
        const std::lock_guard lock(mutex);
        waiting.splice(waiting.end(), asked);
        wants_sync = std::exchange(is_sync_asked, false) || wants_sync;
    }
    wake.notify_one();
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::stop() {
    {
        const std::lock_guard lock(mutex);
        is_stopping = true;
    }
    wake.notify_one();
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::run(Store& store) {
    jobs todo;
    std::unique_lock lock(mutex);
    for (;;) {
        wake.wait(lock, [this] { return !waiting.empty() || wants_sync || is_stopping; });
        if (is_stopping) break;
        std::swap(todo, waiting);
        const bool syncs = std::exchange(wants_sync, false);
        lock.unlock();
        for (job& j : todo) perform(store, j);
        // Reads need not wait for the sync.
        if (!todo.empty()) tell(todo, std::nullopt);
        if (syncs) tell(todo, sync_store(store));
        lock.lock();
    }
    lock.unlock();
    // Nobody is left to hear of a failure or an exception.
    [[maybe_unused]] const outcome last = sync_store(store);
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::perform(Store& store, job& j) {
    if (!j.asked.has_value()) return;
    const auto fail = [&] {
        j.done.reset();
        thrown.push_back(std::current_exception());
    };
    coterie::detail::try_catch([&] { carry_out(store, *j.asked, secret, j.done.emplace()); }, fail);
    j.asked.reset();
}

template <class Map, class Store, class Executor>
auto store_thread<Map, Store, Executor>::link::sync_store(Store& store) -> outcome {
    outcome reported = unexpected(replication::store_errc::failed);
    coterie::detail::try_catch([&] { reported = store.sync(); },
                               [this] { thrown.push_back(std::current_exception()); });
    return reported;
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::tell(jobs& ended, std::optional<outcome> sync) {
    const std::lock_guard lock(mutex);
    done.splice(done.end(), ended);
    if (sync.has_value()) synced = sync;
    if (!std::exchange(is_told, true))
        asio::post(on, [self = this->shared_from_this()] { self->collect(); });
    // Each exception gets a handler of its own, after the one that reports the failure.
    for (std::exception_ptr& exception : thrown) {
        asio::post(on, [self = this->shared_from_this(), exception = std::move(exception)] {
            if (self->map == nullptr) return;
            coterie::detail::try_catch([&] { std::rethrow_exception(exception); },
                                       [&] { coterie::detail::call_access::pass_on(self->map); });
        });
    }
    thrown.clear();
}

template <class Map, class Store, class Executor>
void store_thread<Map, Store, Executor>::link::collect() {
    if (map == nullptr) return;
    jobs ended;
    std::optional<outcome> sync;
    {
        const std::lock_guard lock(mutex);
        std::swap(ended, done);
        sync = std::exchange(synced, std::nullopt);
        is_told = false;
    }
    map->call([&](Map& m, steady_time now, auto& out) {
        for (job& j : ended) m.done(j.done.has_value() ? *j.done : failure, now, out);
        if (sync.has_value()) m.synced(*sync, now, out);
    });
    if (map == nullptr || !sync.has_value()) return;
    // Comparing the expected as a whole would keep adapt/error_code.hpp from being included after this header.
    if (sync->has_value() ? disk.has_value() : !disk.has_value() && sync->error() == disk.error())
        return;
    disk = *sync;
    if (on_disk) on_disk(disk);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
