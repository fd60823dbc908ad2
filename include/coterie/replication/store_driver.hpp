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
          on_answer_(std::move(on_answer)),
          wait_for_sync_(std::move(wait_for_sync)),
          on_ready_(std::move(on_ready)) {}

    /// Carries out what the event asks for.
    void operator()(const event& e) {
        if (const auto* a = std::get_if<answer>(&e)) {
            if (on_answer_) on_answer_(*a);
        } else if (const auto* o = std::get_if<operation>(&e)) {
            carry_out(store_, *o, map_->protocol().secret(), result_);
            map_->call([this](Map& m, steady_time now, auto& out) { m.done(result_, now, out); });
        } else if (const auto* r = std::get_if<ready_for_change>(&e)) {
            if (on_ready_) on_ready_(*r);
        } else if (wait_for_sync_) {
            wait_for_sync_([this] { sync(); });
        } else {
            sync();
        }
    }

    /// Returns the store.
    [[nodiscard]] const Store& store() const noexcept { return store_; }

private:
    void sync() {
        const auto done = store_.sync();
        map_->call([&](Map& m, steady_time now, auto& out) { m.synced(done, now, out); });
    }

    hosted<Map>* map_;
    Store store_;
    result result_;
    callback<void(const answer&)> on_answer_;
    callback<void(callback<void()>)> wait_for_sync_;
    callback<void(const ready_for_change&)> on_ready_;
};

}  // namespace coterie::inline v0::replication
