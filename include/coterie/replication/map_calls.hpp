// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes with a timeout, for a `replicated_map` on a host or on a handle for other threads.
// replication/replicated_map.hpp includes this header.
//
//   map.write("sky", "blue", 2s, [](auto written) { if (!written) std::puts(to_string(written.error()).c_str()); });

#include <optional>
#include <utility>
#include <variant>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/detail/leaderless/map_call.hpp>
#include <coterie/replication/request_error.hpp>  // IWYU pragma: export
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The calls that `replicated_map<Key, Value>` has on a host.
///
/// `token` is a callback, or on a handle any Asio completion token. It gets a `call_result<Value, request_error>`, in place
/// of the event `answered`. A request also times out by the coordinator's own limit, if that is shorter.
/// Requires: a `store_driver` handles the other events.
template <class Front, class Key, class Value>
class map_calls : public coterie::detail::call_front<Front> {
public:
    /// Reads a key, by default from a majority of its replicas.
    template <class Token>
    auto read(Key key, saturated_nanoseconds timeout, Token&& token) const {
        return read(std::move(key), read_options(), timeout, std::forward<Token>(token));
    }
    /// \copydoc read
    template <class Token>
    auto read(Key key, const read_options& options, saturated_nanoseconds timeout,
              Token&& token) const {
        return this->starter().start(
            detail::map_read<Key, Value>(std::move(key), std::nullopt, options), timeout,
            std::forward<Token>(token));
    }
    /// Reads a key for a client that has seen the value `seen`. It waits for replicas that know no less.
    template <class Token>
    auto read_since(Key key, Value seen, const read_options& options, saturated_nanoseconds timeout,
                    Token&& token) const {
        return this->starter().start(
            detail::map_read<Key, Value>(std::move(key), std::move(seen), options), timeout,
            std::forward<Token>(token));
    }

    /// Writes a key, and by default waits for a majority of its replicas. The result is the value that was written.
    template <class Token>
    auto write(Key key, typename Value::update update, saturated_nanoseconds timeout,
               Token&& token) const {
        return write(std::move(key), std::move(update), write_options(), timeout,
                     std::forward<Token>(token));
    }
    /// \copydoc write
    template <class Token>
    auto write(Key key, typename Value::update update, const write_options& options,
               saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(
            detail::map_write<Key, Value>(std::move(key), std::move(update), options), timeout,
            std::forward<Token>(token));
    }

    /// Completes when this node has compared its ranges with a majority, its store works, and a majority of each key's
    /// replicas has responded since the call. The result has no value.
    ///
    /// Wait for it on a node that you have started, before you stop the next one or give up a disk. Unlike
    /// `host::wait_until_ready`, it fails on all nodes while any key lacks a quorum. A timeout says what is awaited.
    template <class Token>
    auto wait_until_healthy(saturated_nanoseconds timeout, Token&& token) const {
        return this->starter().start(detail::health_call(), timeout, std::forward<Token>(token));
    }

protected:
    [[nodiscard]] static std::optional<coterie::detail::responses> responses_in(
        const store_event<Key, Value>& e) {
        const auto* const response = std::get_if<answered<Value>>(&e);
        if (response == nullptr) return std::nullopt;
        return {{.first = response->request, .last = response->request}};
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
