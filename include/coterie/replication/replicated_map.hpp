// SPDX-License-Identifier: BSL-1.0
#pragma once

// A map that a cluster holds together, without a leader. Each key is on a few nodes. Every node runs one map object,
// which carries out the requests of its clients and holds its share of the keys.
//
//   using names = replication::replicated_map<std::string, replication::last_writer_wins<std::string>>;
//   auto& map = *node.add("names", names(node, ring)).value();
//   map.on_event(replication::store_driver(map, store));
//   map.write("colour", "red", [](auto written) { ... });
//
// It is a `coordinator` and a `replica`. Their headers list all options and events.
// Without a host, call `run_on` before `start` to set the message limit. Each sent request ends with one `answered`.
//
// An exception out of `read`, `read_since` or `write` reaches the caller, and no callback is called. If the store throws,
// the replica refuses that request and goes on, and the exception comes out of the host's event loop. The store must stay
// usable. If the decoder of a message throws, the message is lost. The host stops if the encoder throws, or if a key or a
// value throws while the map handles a message, a timeout or a store's result.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/detail/integrity.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/map_calls.hpp>     // IWYU pragma: export
#include <coterie/replication/map_requests.hpp>  // IWYU pragma: export
#include <coterie/replication/replica.hpp>
#include <coterie/replication/ring_view.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// Times and limits of a replicated map.
struct replicated_map_options {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns
    coordinator_options requests{};
    replica_options copies{};
    // NOLINTEND(readability-redundant-member-init)

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (const char* const bad = requests.find_bad()) return bad;
        return copies.find_bad();
    }
};

/// Counters of a replicated map, for operators.
struct replicated_map_status {
    coordinator_status requests;
    replica_status copies;

    /// Appends them as name=value.
    void append_to(std::string& out) const {
        requests.append_to(out);
        copies.append_to(out);
    }
};

// clang 16 needs a declaration of a constrained template before a class names it as a friend.
template <class Key, replicated_value Value>
class clustered_map;

/// A map that a cluster holds together, each key on a few nodes.
///
/// It is a protocol (core/protocol.hpp). Thread safety: none.
template <class Key, replicated_value Value>
class replicated_map {
public:
    using address = std::string;
    using message = store_message<Key, Value>;
    using event = store_event<Key, Value>;
    using output = store_output<Key, Value>;
    using error = store_message_errc;
    /// On a host, `read`, `read_since` and `write` also take a timeout and a callback.
    template <class Front>
    using hosted_calls = map_calls<Front, Key, Value>;
    /// On a host, they also take a callback alone.
    template <class Hosted>
    using hosted_requests = map_requests<Hosted, Key, Value>;

    /// Makes the map of one node, with the machine's wall clock. For a map on a host, use the constructor that takes
    /// the host.
    explicit replicated_map(const store_identity<Key>& identity, const ring_view& view,
                            const replicated_map_options& options = {})
        : replicated_map(identity, view, options, system_clock()) {}
    /// Makes a map with another wall clock. A clock that is no temporary must outlive this object.
    template <class Clock>
    replicated_map(const store_identity<Key>& identity, const ring_view& view,
                   const replicated_map_options& options, Clock&& clock)
        // NOLINTNEXTLINE(readability-redundant-casting): a copy, unless it is a reference
        : requests_(identity, view, options.requests, static_cast<Clock>(clock)),
          copies_(identity, view, options.copies, std::forward<Clock>(clock)) {
        requests_.clock_ = copies_.clock_;
    }
    /// Makes the map of a host's node (core/host.hpp), with the host's clock. See store_identity for the last two arguments.
    template <class Host>
        requires requires(const Host& node) { node.wall_clock(); }
    replicated_map(const Host& node, const ring_view& view,
                   const replicated_map_options& options = {}, const hash_key& secret = {},
                   std::uint64_t (*token_of)(const Key&) = detail::default_token<Key>)
        : replicated_map(
              {.name = node.name(), .boot = node.boot(), .token_of = token_of, .secret = secret},
              view, options, node.wall_clock()) {}

    /// Reads or writes a key: see basic_coordinator.
    [[nodiscard]] expected<std::uint64_t, not_sent> read(const Key& key,
                                                         const read_options& options,
                                                         steady_time now, output& out) {
        return requests_.read(key, options, now, out);
    }
    /// \copydoc read
    [[nodiscard]] expected<std::uint64_t, not_sent> read_since(const Key& key, const Value& seen,
                                                               const read_options& options,
                                                               steady_time now, output& out) {
        return requests_.read_since(key, seen, options, now, out);
    }
    /// \copydoc read
    [[nodiscard]] expected<std::uint64_t, not_sent> write(const Key& key,
                                                          const typename Value::update& update,
                                                          const write_options& options,
                                                          steady_time now, output& out) {
        return requests_.write(key, update, options, now, out);
    }

    /// Takes the results of a store: see basic_replica. A driver calls these functions.
    void done(store_result<Key, Value>& result, steady_time now, output& out) {
        integrity_.guard([&] { copies_.done(result, now, out); });
    }
    /// \copydoc done
    void synced(expected<void, store_errc> result, steady_time now, output& out) {
        integrity_.guard([&] { copies_.synced(result, now, out); });
    }

    /// Tells whether a node is in reach. membership/swim.hpp knows it, for example.
    void set_reachable(const std::string& node, bool is_reachable, steady_time now) {
        requests_.set_reachable(node, is_reachable, now);
        if (is_reachable) copies_.reach(node, now);
    }
    /// Compares or copies keys: see basic_replica.
    void compare_now(steady_time now) { copies_.compare_now(now); }
    /// \copydoc compare_now
    void pause_copying(bool is_paused) noexcept { copies_.pause_copying(is_paused); }
    /// \copydoc compare_now
    void pause_serving(bool is_paused, steady_time now) noexcept {
        copies_.pause_serving(is_paused, now);
    }
    /// \copydoc compare_now
    void verify_now(steady_time now) noexcept { copies_.verify_now(now); }
    /// \copydoc compare_now
    [[nodiscard]] std::vector<std::string> awaited_peers() const { return copies_.awaited_peers(); }
    /// Stops waiting for a dead node, and so may lose acknowledged writes: see basic_replica.
    void accept_loss(const std::string& node, steady_time now) { copies_.accept_loss(node, now); }
    /// Reads a page of this node's own keys: see basic_replica.
    std::optional<std::uint64_t> scan(std::uint64_t first, std::size_t max_keys, output& out) {
        return integrity_.guard([&] { return copies_.scan(first, max_keys, out); });
    }
    /// \copydoc scan
    scanned_page<Key, Value> take_page(std::uint64_t request) {
        return integrity_.guard([&] { return copies_.take_page(request); });
    }
    /// Takes note of a step of the ring.
    void set_ring(const ring_view& view) {
        requests_.set_ring(view);
        integrity_.guard([&] { copies_.set_ring(view); });
    }
    /// See `member_protocol`.
    auto take_changed_members() { return requests_.take_changed_members(); }

    /// Returns false once an exception of a key's or a value's code has left the state unknown. Then discard the map; a
    /// host stops. An exception out of `read`, `read_since` or `write` leaves the map intact, and nothing is sent.
    [[nodiscard]] bool is_intact() const noexcept { return integrity_.is_intact(); }

    /// Returns the secret that `carry_out` needs.
    [[nodiscard]] const hash_key& secret() const noexcept { return copies_.secret(); }

    /// Adds the host's boot number to its own, and takes the limits of its messages.
    void run_on(const host_traits& host) {
        requests_.run_on(host);
        copies_.run_on(host);
    }
    /// See `stop_progress`. Requests finish and the store is synced. A node that leaves also hands off the keys that it
    /// holds for others.
    std::string continue_stop(const stop_progress& stop, steady_time now, output& out) {
        std::string awaited = copies_.sync_for_stop(stop.stage == stop_stage::departing, out);
        if (stop.stage == stop_stage::finishing)
            return requests_.has_requests_in_flight() ? "requests are in flight" : "";
        if (!stop.is_leaving || !awaited.empty()) return awaited;
        const auto is_reachable = [this](const auto& node) { return requests_.is_reachable(node); };
        return integrity_.guard([&] { return copies_.hand_off_all(is_reachable, now); });
    }
    /// Fails the leave of a node that is in the ring.
    [[nodiscard]] bool is_still_member() const noexcept { return copies_.ranges_.size() > 0; }
    /// See `map_calls::wait_until_healthy`. Returns: what it waits for, or an empty text. `since` is the time of the first call.
    std::string why_not_healthy(steady_time since, steady_time now, output& out) {
        return integrity_.guard([&] { return copies_.why_not_healthy(since, now, out); });
    }
    /// See `host::wait_until_ready`. The store works, and each range that has a quorum was compared. The node then stays ready
    /// when peers fail. An empty or restored node is not ready before it has been healthy.
    std::string why_not_ready(steady_time since, steady_time now, output& out) {
        return integrity_.guard([&] { return copies_.why_not_ready(since, now, out); });
    }
    /// See `host::waits`. It lists replicas whose keys are missing here, and silent ones without which keys lack a quorum.
    [[nodiscard]] std::vector<peer_wait> waits(steady_time now) const {
        return copies_.waits([this](const auto& node) { return requests_.is_reachable(node); },
                             now);
    }
    /// See `replica::outdated_option`.
    [[nodiscard]] std::string outdated_option() const { return copies_.outdated_option(); }
    /// As core/protocol.hpp asks.
    void start(steady_time now, output& out) {
        requests_.start(now, out);
        integrity_.guard([&] { copies_.start(now, out); });
    }
    [[nodiscard]] expected<void, error> receive(const address& from, const message& m,
                                                steady_time now, output& out) {
        return integrity_.guard([&] {
            // Both parts share one clock, and either may wait for it.
            if (m.is_about_clocks()) {
                const auto taken = copies_.receive(from, m, now, out);
                requests_.resume_writes(now, out);
                return taken;
            }
            if (m.is_for_replica()) return copies_.receive(from, m, now, out);
            if (!copies_.admits(from, now, out) || may_have_outdated_value(m.request))
                return expected<void, error>();
            return requests_.receive(from, m, now, out);
        });
    }
    void tick(steady_time now, output& out) {
        integrity_.guard([&] { requests_.tick(now, out); });
        integrity_.guard([&] { copies_.tick(now, out); });
    }
    [[nodiscard]] std::optional<steady_time> next_deadline() const {
        const auto a = requests_.next_deadline(), b = copies_.next_deadline();
        return a.has_value() && (!b.has_value() || *a < *b) ? a : b;
    }
    [[nodiscard]] replicated_map_status status() const {
        return {requests_.status(), copies_.status()};
    }

private:
    template <class K, replicated_value V>
    friend class clustered_map;

    void set_first_ring(std::uint64_t hash) noexcept { copies_.label_.set_first_ring(hash); }
    /// A request that began before this node withheld its store may have read a deleted key there. It must time out.
    [[nodiscard]] bool may_have_outdated_value(std::uint64_t request) {
        if (!copies_.label_.is_withheld()) return false;
        const auto* const found = requests_.find(request);
        return found != nullptr && found->began <= copies_.label_.withheld_at();
    }

    basic_coordinator<Key, Value> requests_;
    basic_replica<Key, Value> copies_;
    detail::integrity integrity_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
