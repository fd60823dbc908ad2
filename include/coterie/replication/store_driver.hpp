// SPDX-License-Identifier: BSL-1.0
#pragma once

// Connects a replicated map on a host with its store. It carries out what the map asks for, and returns the results.
//
//   auto& map = *node.add("names", names(identity, view)).value();
//   map.on_event(store_driver(map, memory_store<std::string, value>()));
//
// It uses the store on the host's thread. `wait_for_sync` decides how it waits for a sync.
//
// If the store throws, the operation or the sync ends with store_errc::failed. Then the exception goes on to the host.

#include <cstdint>
#include <utility>
#include <variant>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/detail/leaderless/event_dispatcher.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_operation.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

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
        dispatch_(e, [this](const operation& o) { perform(o); }, [this] { begin_sync(); });
    }

    /// Returns the store.
    [[nodiscard]] const Store& store() const noexcept { return store_; }

private:
    void perform(const operation& o) {
        const auto fail = [this] {
            result_.outcome = unexpected(store_errc::failed);
            report_result();
        };
        coterie::detail::on_exception(
            [&] { carry_out(store_, o, map_->protocol().secret(), result_); }, fail);
        report_result();
    }
    void report_result() {
        map_->call([this](Map& m, steady_time now, auto& out) { m.done(result_, now, out); });
    }
    void begin_sync() {
        const std::uint64_t number = ended_syncs_;
        if (!wait_for_sync_) return sync(number);
        coterie::detail::on_exception([&] { wait_for_sync_([this, number] { sync(number); }); },
                                      [&] { fail_sync(number); });
    }
    // A `wait_for_sync` that throws may have called its argument, or may still call it. Each sync ends once, by its number.
    void sync(std::uint64_t number) {
        if (number != ended_syncs_) return;
        report_sync(coterie::detail::on_exception([this] { return store_.sync(); },
                                                  [&] { fail_sync(number); }));
    }
    void fail_sync(std::uint64_t number) {
        if (number == ended_syncs_) report_sync(unexpected(store_errc::failed));
    }
    void report_sync(expected<void, store_errc> done) {
        ++ended_syncs_;
        map_->call([&](Map& m, steady_time now, auto& out) { m.synced(done, now, out); });
    }

    hosted<Map>* map_;
    Store store_;
    result result_;
    std::uint64_t ended_syncs_ = 0;
    detail::event_dispatcher<event> dispatch_;
    callback<void(callback<void()>)> wait_for_sync_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
