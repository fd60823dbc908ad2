// SPDX-License-Identifier: BSL-1.0
#pragma once

// Divides the events of a replicated map between its application and its store, for `store_driver` and
// `adapt::store_thread`.

#include <variant>

#include <coterie/core/callback.hpp>
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <class Event>
struct event_dispatcher {
    using answer = std::variant_alternative_t<0, Event>;
    using operation = std::variant_alternative_t<1, Event>;

    callback<void(const answer&)> on_answer;
    callback<void(const ready_for_change&)> on_ready;

    /// Calls a callback of the application, or else `on_operation(operation)` or `on_sync()`.
    void operator()(const Event& e, auto on_operation, auto on_sync) {
        if (const auto* a = std::get_if<answer>(&e)) {
            if (on_answer) on_answer(*a);
        } else if (const auto* o = std::get_if<operation>(&e)) {
            on_operation(*o);
        } else if (const auto* r = std::get_if<ready_for_change>(&e)) {
            if (on_ready) on_ready(*r);
        } else {
            on_sync();
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
