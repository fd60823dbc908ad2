// SPDX-License-Identifier: BSL-1.0
#pragma once

// A replicated map whose cluster manages itself. One call adds SWIM, a `ring_manager` and a `replicated_map` to a host,
// and joins them: the map skips dead nodes, every node stores and follows the view of the ring, and a change of the ring
// is one call.
//
//   using names = replication::clustered_map<std::string, replication::last_writer_wins<std::string>>;
//   const names cluster = names::add(node, "names", first_ring).value();
//   cluster.map().on_event(replication::store_driver(cluster.map(), std::move(store)));
//   cluster.ring().change(larger_ring, 10min, [](auto view) { ... });
//
// Use `replicated_map` alone if something else distributes the views.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/checked.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim.hpp>  // IWYU pragma: keep
#include <coterie/membership/swim_options.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/detail/leaderless/key_hash.hpp>
#include <coterie/replication/detail/watch_members.hpp>
#include <coterie/replication/replicated_map.hpp>  // IWYU pragma: export
#include <coterie/replication/ring_manager.hpp>    // IWYU pragma: export
#include <coterie/replication/value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication {

/// The options of a `clustered_map`.
struct clustered_map_options {
    /// `is_new_cluster` and `is_restored` of its `copies` also apply to the stored view.
    replicated_map_options map{};
    /// The nodes of the view are added to its `contacts`. Name a live node there if all of these may be gone.
    membership::swim_options members{};
    hash_key secret{};  ///< see store_identity
    /// Whether changes of the ring are refused. A node without a stored view then need not ask the others for it.
    bool is_ring_fixed = false;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (const char* const bad = map.find_bad()) return bad;
        if (map.copies.compare_interval.count() <= 0)
            return "compare_interval: expected more than 0, or no node could copy its ranges";
        return members.find_bad();
    }
};

/// Refers to the three protocols of a clustered map on one host. Copies are cheap, and valid as long as the host.
///
/// Thread safety: that of the host. Other threads use handles of `map()` and `ring()`.
template <class Key, replicated_value Value>
class clustered_map {
public:
    using map_type = replicated_map<Key, Value>;

    /// Adds the protocols to a host, which needs a directory for the view.
    ///
    /// `first_ring` is the ring that the cluster began with. It is the same on all nodes for ever, also on those that
    /// join later; the stored view and later views of other nodes take its place. `name` has 1 to 47 characters. A `swim`
    /// or a `split_brain_resolver` that the host runs as "members" is shared, and keeps its options. The event handlers
    /// of all protocols stay free for the program. See store_identity for `token_of`. Errors: host_errc.
    /// Requires: valid options.
    [[nodiscard]] static expected<clustered_map, host_error> add(
        host& node, std::string_view name, const ring_view& first_ring,
        const clustered_map_options& options = {},
        std::uint64_t (*token_of)(const Key&) = detail::default_token<Key>);

    /// Returns the map, to read and write. Connect it with its store by `on_event`.
    [[nodiscard]] hosted<map_type>& map() const noexcept { return *map_; }
    /// Returns the manager of the ring, which has the calls `change` and `abort_change`.
    [[nodiscard]] hosted<ring_manager>& ring() const noexcept { return *ring_; }
    /// Returns the members that SWIM knows.
    [[nodiscard]] const membership::member_list& members() const noexcept { return *members_; }

    /// Returns the current view.
    [[nodiscard]] const ring_view& view() const noexcept { return ring_->protocol().view(); }
    /// Returns what each node of the next ring has reported. See `ring_manager::progress`.
    [[nodiscard]] const auto& progress() const noexcept { return ring_->protocol().progress(); }
    /// Returns whether this node is outside the ring and has handed off all its keys, so that it may stop for good.
    [[nodiscard]] bool is_drained() const {
        const replica_status store = map_->protocol().status().copies;
        const bool is_outside = ring_->protocol().is_confirmed() && !view().has_node(node_->name());
        // The keys are counted by the first pass over the store.
        return is_outside && store.passes > 0 && store.keys == 0;
    }
    /// Stops waiting for a dead node after this one has lost its disk. **Writes that only the dead node had are lost.**
    void accept_loss(const std::string& node) const {
        map_->call([&](map_type& m, steady_time now, auto&) { m.accept_loss(node, now); });
        ring_->call([&](ring_manager& r, steady_time, auto& out) { r.accept_loss(node, out); });
    }

    /// Returns a name for a further protocol that only nodes of this cluster may share: the prefix and the cluster's id.
    [[nodiscard]] std::string protocol_name(std::string_view prefix) const {
        std::string name = std::string(prefix) + ' ';
        for (std::size_t digit = id_digits; digit-- > 0;)
            name += "0123456789abcdef"[(ring_->protocol().cluster() >> (4 * digit)) & 15];
        return name;
    }

private:
    static constexpr std::size_t id_digits = 16;
    static constexpr std::chrono::milliseconds report_interval{200};
    static constexpr auto patient_polls = std::chrono::seconds(10) / report_interval;

    explicit clustered_map(host& node) : node_(&node) {}
    void watch_contacts(std::map<std::string, int> polls_alive = {}) const;
    void on_view() const;
    void report_progress(std::uint64_t number) const;

    host* node_;
    hosted<ring_manager>* ring_ = nullptr;
    hosted<map_type>* map_ = nullptr;
    const membership::member_list* members_ = nullptr;
};

// --- details ---------------------------------------------------------------------------------------

template <class Key, replicated_value Value>
auto clustered_map<Key, Value>::add(host& node, std::string_view name, const ring_view& first_ring,
                                    const clustered_map_options& options,
                                    std::uint64_t (*token_of)(const Key&))
    -> expected<clustered_map, host_error> {
    const replica_options copies = coterie::detail::checked(options).map.copies;
    if (name.empty() || name.size() > host::max_protocol_name - id_digits - 1)
        return unexpected(host_error{host_errc::bad_name, "that of a clustered map 1 to 47"});
    clustered_map cluster(node);
    const ring_manager_options managing{.is_new_cluster = copies.is_new_cluster,
                                        .is_restored = copies.is_restored,
                                        .is_ring_fixed = options.is_ring_fixed};
    const auto ring =
        node.add(std::string(name) + " ring", ring_manager(node.name(), first_ring, managing));
    if (!ring.has_value()) return unexpected(ring.error());
    cluster.ring_ = *ring;
    map_type unstarted(node, cluster.view(), options.map, options.secret, token_of);
    unstarted.set_first_ring(cluster.ring_->protocol().cluster());
    unstarted.pause_serving(!cluster.ring_->protocol().is_confirmed(), node.now());
    // Nodes with different first rings must not meet, because the writes of one would miss the reads of the other.
    const auto map = node.add(cluster.protocol_name(name), std::move(unstarted));
    if (!map.has_value()) return unexpected(map.error());
    cluster.map_ = *map;

    membership::swim_options gossip = options.members;
    for (const placement::node& n : cluster.view().now().nodes()) gossip.contacts.push_back(n.name);
    const auto on_verdict = [cluster](const std::string& peer, membership::member_state state) {
        cluster.map_->call(
            [&](map_type& m, steady_time now, auto&) { m.set_reachable(peer, is_up(state), now); });
    };
    const auto members = detail::watch_members(node, std::move(gossip), on_verdict);
    if (!members.has_value()) return unexpected(members.error());
    cluster.members_ = *members;
    cluster.ring_->subscribe([cluster](const ring_view&) { cluster.on_view(); });
    cluster.watch_contacts();
    // A call would start the map before the program has connected its store.
    node.after(std::chrono::nanoseconds(0), [cluster] { cluster.on_view(); });
    return cluster;
}

/// Repeats itself until the view is confirmed. A contact that keeps responding only to SWIM does not run this map.
template <class Key, replicated_value Value>
void clustered_map<Key, Value>::watch_contacts(std::map<std::string, int> polls_alive) const {
    if (ring_->protocol().is_confirmed()) return;
    const auto& listed = detail::contacts_of(*node_);
    std::set<std::string> awaited;
    for (const std::string& name : listed)
        if (!node_->has_given_up_on(name)) awaited.insert(name);
    for (const std::string& name : node_->nodes_at_seeds()) awaited.insert(name);
    for (const membership::member member : members()) {
        const std::string name(member.name());
        int& polls = polls_alive[name];
        polls = member.state() == membership::member_state::alive ? polls + 1 : 0;
        if (polls > patient_polls) awaited.erase(name);
    }
    ring_->call([&](ring_manager& r, steady_time, auto&) { r.set_contacts(awaited); });
    node_->after(report_interval, [=, *this] { watch_contacts(polls_alive); });
}

template <class Key, replicated_value Value>
void clustered_map<Key, Value>::on_view() const {
    map_->call([this](map_type& m, steady_time now, auto&) {
        m.set_ring(view());
        m.pause_serving(!ring_->protocol().is_confirmed(), now);
        // The map has ignored the verdicts on nodes that were outside its view.
        for (const membership::member member : members())
            m.set_reachable(std::string(member.name()), is_up(member.state()), now);
    });
    if (view().next() != nullptr) report_progress(view().number());
}

/// Repeats itself until the change with this number is over.
template <class Key, replicated_value Value>
void clustered_map<Key, Value>::report_progress(std::uint64_t number) const {
    if (view().number() != number) return;
    const replica_status store = map_->protocol().status().copies;
    ring_->call([&](ring_manager& r, steady_time now, auto&) {
        r.report(number, store.complete, store.ranges, store.ready_for == number, now);
    });
    node_->after(report_interval, [*this, number] { report_progress(number); });
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication
