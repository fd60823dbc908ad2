// SPDX-License-Identifier: BSL-1.0
#pragma once

// Connects a replicated map on a host with its store. It carries out what the map asks for, and returns the results.
//
//   auto& map = *node.add("names", names(identity, view)).value();
//   map.on_event(store_driver(map, memory_store<std::string, value>()));
//
// It uses the store on the host's thread. `wait_for_sync` decides how it waits for a sync.

#include <utility>
#include <variant>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/detail/leaderless/event_dispatcher.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline v0::replication {

/// Connects a replicated map on a host with its store, which it owns. Thread safety: that of the host.
template <class Map, class Store>
class store_driver {
public:
    using event = typename Map::event;
    using answer = std::variant_alternative_t<0, event>;
    using operation = std::variant_alternative_t<1, event>;
    using result = typename operation::result;

    /// Calls `on_answer` at the end of each request that has no callback. `wait_for_sync(then)` must call `then()` when
    /// the time of a sync has passed; without it, a sync is done at once. Calls `on_ready` when this node is ready for
    /// the end of a change of the ring.
    store_driver(hosted<Map>& map, Store store, callback<void(const answer&)> on_answer = {},
                 callback<void(callback<void()>)> wait_for_sync = {},
                 callback<void(const ready_for_change&)> on_ready = {})
        : map_(&map),
          store_(std::move(store)),
          dispatch_{std::move(on_answer), std::move(on_ready)},
          wait_for_sync_(std::move(wait_for_sync)) {}

    /// Carries out what the event asks for.
    void operator()(const event& e) {
        dispatch_(
            e, [this](const operation& o) { perform(o); },
            [this] { wait_for_sync_ ? wait_for_sync_([this] { sync(); }) : sync(); });
    }

    /// Returns the store.
    [[nodiscard]] const Store& store() const noexcept { return store_; }

private:
    void perform(const operation& o) {
        carry_out(store_, o, map_->protocol().secret(), result_);
        map_->call([this](Map& m, steady_time now, auto& out) { m.done(result_, now, out); });
    }
    void sync() {
        const auto done = store_.sync();
        map_->call([&](Map& m, steady_time now, auto& out) { m.synced(done, now, out); });
    }

    hosted<Map>* map_;
    Store store_;
    result result_;
    detail::event_dispatcher<event> dispatch_;
    callback<void(callback<void()>)> wait_for_sync_;
};

}  // namespace coterie::inline v0::replication
