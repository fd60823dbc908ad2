// SPDX-License-Identifier: BSL-1.0
#pragma once

// The call objects (core/detail/call_front.hpp) of a replicator.

#include <chrono>
#include <cstdint>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/replication/replicator_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <class F>
class update_call : public coterie::detail::call_type<void, crdt::crdt_errc,
                                                      coterie::detail::call_effect::writes> {
public:
    update_call(F change, const update_options& options, std::chrono::nanoseconds timeout)
        : change_(std::move(change)), options_(options), timeout_(timeout) {}

    expected<std::uint64_t, error> begin(auto& replica, steady_time now, auto& out) {
        const auto number = replica.update(change_, options_, now, out);
        if (!number.has_value()) return not_applied(call_errc::failed, number.error());
        replica.catch_up_by(saturating_add(now, timeout_ / 2));
        return *number;
    }
    static std::optional<result> take(const auto& /*hosted*/, const auto& /*event*/) {
        return result();
    }

    /// The call keeps its place until the update is durable, so `max_calls` bounds the memory behind a stalled disk.
    static coterie::detail::abandoned abandon(auto& replica, std::uint64_t number,
                                              steady_time /*now*/, auto& out) {
        replica.stop_waiting(number, out);
        return coterie::detail::abandoned::in_flight;
    }

private:
    F change_;
    update_options options_;
    std::chrono::nanoseconds timeout_;
};

template <class State, class Query,
          class Value = std::decay_t<std::invoke_result_t<Query&, const State&>>>
class read_call
    : public coterie::detail::call_type<Value, crdt::crdt_errc, coterie::detail::call_effect::none,
                                        coterie::detail::call_series::polled> {
public:
    using result = call_result<Value, crdt::crdt_errc>;

    explicit read_call(Query query) : query_(std::move(query)) {}

    std::optional<result> poll(const auto& replica, steady_time /*now*/, const auto& /*out*/) {
        if constexpr (std::is_void_v<Value>) {
            query_(replica.state());
            return result();
        } else {
            return result(std::in_place, query_(replica.state()));
        }
    }

private:
    Query query_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
