// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes with callbacks, for a `replicated_map` on a host. replication/replicated_map.hpp includes this header.
//
//   map.write("sky", "blue", [](auto written) { if (!written) std::puts(describe(written.error())); });

#include <expected>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/request_callbacks.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/store_event.hpp>

namespace coterie::inline v0::replication {

/// Why a read or a write has failed.
struct request_error {
    explicit request_error(not_sent why) noexcept : refusal(why) {}
    request_error(outcome how, unsigned responses_needed, unsigned responses) noexcept
        : result(how), needed(responses_needed), got(responses) {}

    /// Returns true if a write may have taken effect, or may still do so.
    [[nodiscard]] bool is_indeterminate() const noexcept { return result != outcome::refused; }

    /// Appends the reason, and for a request that was sent the number of responses.
    void append_to(std::string& text) const {
        if (refusal.has_value()) return void(text += describe(*refusal));
        text.append(describe(result)).append(" (").append(std::to_string(got));
        text.append(" of ").append(std::to_string(needed)).append(" responses)");
    }

    std::optional<not_sent> refusal;    ///< why nothing was sent; empty if the request was sent
    outcome result = outcome::refused;  ///< never ok
    unsigned needed = 0;                ///< the responses that the request needed
    unsigned got = 0;                   ///< the responses that came
};

[[nodiscard]] constexpr const char* describe(const request_error& e) noexcept {
    return e.refusal.has_value() ? describe(*e.refusal) : describe(e.result);
}

/// The functions that `hosted<replicated_map<Key, Value>>` has beside those of every hosted protocol.
///
/// The host calls a callback once, after the call has returned, in place of the event `answered`. A host that ends
/// destroys the callbacks of requests in flight without calling them.
/// Requires: a `store_driver` handles the other events. Thread safety: that of the host.
template <class Hosted, class Key, class Value>
class map_requests : public coterie::detail::request_callbacks<Hosted, store_event<Key, Value>> {
public:
    /// The value that was read or written, if enough replicas have responded.
    using request_result = std::expected<Value, request_error>;

    /// Reads a key, by default from a majority of its replicas.
    void read(const Key& key, callback<void(request_result)> done) {
        read(key, {}, std::move(done));
    }
    /// \copydoc read
    void read(const Key& key, const read_options& options, callback<void(request_result)> done) {
        send(std::move(done), [&](auto& map, steady_time now, auto& out) {
            return map.read(key, options, now, out);
        });
    }
    /// Reads a key for a client that has seen the value `seen`. It waits for replicas that know no less.
    void read_since(const Key& key, const Value& seen, const read_options& options,
                    callback<void(request_result)> done) {
        send(std::move(done), [&](auto& map, steady_time now, auto& out) {
            return map.read_since(key, seen, options, now, out);
        });
    }

    /// Writes a key, and by default waits for a majority of its replicas.
    void write(const Key& key, const typename Value::update& update,
               callback<void(request_result)> done) {
        write(key, update, {}, std::move(done));
    }
    /// \copydoc write
    void write(const Key& key, const typename Value::update& update, const write_options& options,
               callback<void(request_result)> done) {
        send(std::move(done), [&](auto& map, steady_time now, auto& out) {
            return map.write(key, update, options, now, out);
        });
    }

protected:
    bool take_response(const store_event<Key, Value>& e) {
        const auto* const a = std::get_if<answered<Value>>(&e);
        return a != nullptr && this->complete({a->request}, e);
    }

private:
    friend Hosted;
    map_requests() = default;

    template <class Begin>
    void send(callback<void(request_result)> done, Begin begin) {
        this->request(false, std::move(done), begin,
                      [](const store_event<Key, Value>& e) -> request_result {
                          const auto& a = *std::get_if<answered<Value>>(&e);
                          if (a.result == outcome::ok) return a.value;
                          return request_result(std::unexpect, a.result, a.needed, a.got);
                      });
    }
};

}  // namespace coterie::inline v0::replication
