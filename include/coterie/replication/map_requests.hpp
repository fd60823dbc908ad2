// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes without a timeout of their own, for a `replicated_map` on a host. replication/replicated_map.hpp includes this header.
//
//   map.write("sky", "blue", [](auto written) { if (!written) std::puts(describe(written.error())); });

#include <optional>
#include <utility>

#include <coterie/core/call_error.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/detail/leaderless/map_call.hpp>
#include <coterie/replication/map_calls.hpp>      // IWYU pragma: export
#include <coterie/replication/request_error.hpp>  // IWYU pragma: export
#include <coterie/replication/store_event.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The functions that `hosted<replicated_map<Key, Value>>` has beside those of every hosted protocol, and beside its calls with a timeout.
///
/// The host calls a callback once, after the call has returned, in place of the event `answered`. A host that stops
/// calls them with an error. A host that is destroyed, or crashes in a simulation, calls none of them.
/// Requires: a `store_driver` handles the other events. Thread safety: that of the host.
template <class Hosted, class Key, class Value>
class map_requests : public map_calls<Hosted, Key, Value> {
public:
    using map_calls<Hosted, Key, Value>::read;
    using map_calls<Hosted, Key, Value>::read_since;
    using map_calls<Hosted, Key, Value>::write;

    /// The value that was read or written, if enough replicas have responded.
    using request_result = expected<Value, request_error>;

    /// Reads a key, by default from a majority of its replicas.
    void read(const Key& key, callback<void(request_result)> done) {
        read(key, {}, std::move(done));
    }
    /// \copydoc read
    void read(const Key& key, const read_options& options, callback<void(request_result)> done) {
        request(detail::map_read<Key, Value>(key, std::nullopt, options), std::move(done));
    }
    /// Reads a key for a client that has seen the value `seen`. It waits for replicas that know no less.
    void read_since(const Key& key, const Value& seen, const read_options& options,
                    callback<void(request_result)> done) {
        request(detail::map_read<Key, Value>(key, seen, options), std::move(done));
    }

    /// Writes a key, and by default waits for a majority of its replicas.
    void write(const Key& key, const typename Value::update& update,
               callback<void(request_result)> done) {
        write(key, update, {}, std::move(done));
    }
    /// \copydoc write
    void write(const Key& key, const typename Value::update& update, const write_options& options,
               callback<void(request_result)> done) {
        request(detail::map_write<Key, Value>(key, update, options), std::move(done));
    }

private:
    friend Hosted;
    map_requests() = default;

    template <class Call>
    void request(Call call, callback<void(request_result)> done) {
        auto pass_on = [done = std::move(done)](typename Call::result result) mutable {
            if (!done) return;
            if (result.has_value()) return done(*std::move(result));
            done(unexpected(cause_of(result.error())));
        };
        static_cast<Hosted&>(*this).call_once(std::move(call), std::nullopt, std::move(pass_on));
    }

    [[nodiscard]] static request_error cause_of(const call_error<request_error>& error) {
        if (error.cause.has_value()) return *error.cause;
        request_error cause(error.is_indeterminate ? outcome::timeout : outcome::refused, 0, 0);
        cause.is_stopped = error.code == call_errc::stopped;
        return cause;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
