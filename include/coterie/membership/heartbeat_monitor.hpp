// SPDX-License-Identifier: BSL-1.0
#pragma once

// Watches many nodes with a failure detector for each. Reports which nodes are newly suspected, and which are trusted
// again. It has no clock and no socket: the caller hands over each heartbeat and each tick.
//
//   membership::heartbeat_monitor<std::string> monitor;       // a phi_accrual for each node
//   monitor.start(now);
//   monitor.watch("db-1", now);
//   monitor.heartbeat("db-1", now, changes);                  // for each one that comes
//   monitor.tick(now, changes);                               // no later than monitor.next_deadline()
//
// A process that was paused accuses nobody. Each suspicion waits for one more tick, and meanwhile the caller reads the
// messages that have come. After a longer pause (pause_detector.hpp) the silence of every node counts from the end of
// the pause. The detectors learn nothing from heartbeats that waited. A node that died in the pause is suspected as
// soon as one that dies at its end.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/row_index.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/membership/detail/deadline_heap.hpp>
#include <coterie/membership/failure_detector.hpp>
#include <coterie/membership/pause_detector.hpp>
#include <coterie/membership/phi_accrual.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// A change of a node's state: it is suspected now, or trusted again.
template <class Node>
struct suspicion_change {
    Node node;
    bool is_suspected;

    friend bool operator==(const suspicion_change&, const suspicion_change&) = default;
};

/// How often the caller ticks, and the largest number of watched nodes.
struct heartbeat_monitor_options {
    pause_detector_options ticks = {};
    /// The largest number of watched nodes.
    std::uint32_t max_nodes = 10'000;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept { return ticks.find_bad(); }

    friend bool operator==(const heartbeat_monitor_options&,
                           const heartbeat_monitor_options&) = default;
};

/// A failure detector for each of many nodes. A value.
///
/// A node is suspected one tick interval after the `suspect_at()` of its detector. Requires: `start` comes first, time
/// never steps back, and between two ticks the caller reads the messages that have come.
/// Complexity: a heartbeat is logarithmic in the number of nodes. A tick is also linear in the nodes that are due. The
/// first call after a pause visits every node. Thread safety: none.
template <keyed_hashable Node, failure_detector Detector = phi_accrual<>>
class heartbeat_monitor {
public:
    using change = suspicion_change<Node>;

    /// Makes a monitor without nodes. Each node will get a copy of `detector`.
    explicit heartbeat_monitor(const Detector& detector = Detector(),
                               const heartbeat_monitor_options& options = {})
        : detector_(detector), pauses_(options.ticks), max_nodes_(options.max_nodes) {}

    /// Makes the first tick.
    void start(steady_time now) { pauses_.tick(now); }

    /// Expects heartbeats of a node from now on, and suspects the node if none comes. A node that is already watched
    /// stays as it is. Returns: whether the node is watched; false if there are too many.
    [[nodiscard]] bool watch(const Node& node, steady_time now);

    /// Stops watching a node. Returns: whether it was watched.
    bool forget(const Node& node);

    /// Takes note of a heartbeat that has been read. Returns: whether the node is watched. The heartbeat of another
    /// node changes nothing.
    bool heartbeat(const Node& node, steady_time now, std::vector<change>& changes);

    /// Appends the nodes that are suspected now to `changes`.
    void tick(steady_time now, std::vector<change>& changes);

    /// Returns when to tick next: after one interval, or as soon as a node has been silent for too long.
    [[nodiscard]] std::optional<steady_time> next_deadline() const;

    /// Returns whether a node is suspected. A node that is not watched is not suspected.
    [[nodiscard]] bool is_suspected(const Node& node) const;

    /// Returns the detector of a node, to ask how sure it is, or null if the node is not watched. It is valid until the
    /// next change.
    [[nodiscard]] const Detector* find(const Node& node) const;

    /// Returns the number of watched nodes.
    [[nodiscard]] std::size_t size() const noexcept { return nodes_.size(); }

private:
    using row = detail::deadline_heap::row;

    // How far a suspicion is. `silent`: the detector suspects the node, and one more tick has to pass.
    enum class state : std::uint8_t {
        trusted,
        silent,
        suspected
    };

    struct watched {
        Node node;
        Detector detector;
        state is = state::trusted;
    };

    [[nodiscard]] std::uint64_t hash(const Node& node) const {
        return coterie::detail::hash_in_table(index_.key(), node);
    }
    [[nodiscard]] std::optional<row> row_of(const Node& node) const;
    void make_room();
    void trust(row r);
    void resume(steady_time now);

    Detector detector_;
    pause_detector pauses_;
    std::uint32_t max_nodes_;
    std::vector<watched> nodes_;
    detail::deadline_heap due_;  // a row for each of nodes_; never for who is suspected
    coterie::detail::row_index index_;
};

// --- details ---------------------------------------------------------------------------------------

template <keyed_hashable Node, failure_detector Detector>
auto heartbeat_monitor<Node, Detector>::row_of(const Node& node) const -> std::optional<row> {
    if (!index_.is_built()) return std::nullopt;
    const auto found = index_.find(hash(node), [&](std::uint64_t r) {
        return coterie::detail::is_same_key(nodes_[static_cast<std::size_t>(r)].node, node);
    });
    if (!found) return std::nullopt;
    return static_cast<row>(*found);
}

template <keyed_hashable Node, failure_detector Detector>
void heartbeat_monitor<Node, Detector>::make_room() {
    if (index_.is_built() && index_.has_room(1)) return;
    index_.reset(nodes_.size() < 4 ? 8 : 2 * nodes_.size());
    for (std::size_t r = 0; r < nodes_.size(); ++r)
        index_.insert(hash(nodes_[r].node), r, [](std::uint64_t) { return false; });
}

template <keyed_hashable Node, failure_detector Detector>
bool heartbeat_monitor<Node, Detector>::watch(const Node& node, steady_time now) {
    if (row_of(node)) return true;
    if (nodes_.size() >= max_nodes_) return false;
    make_room();
    // The copy may throw, so the index learns of the node afterwards.
    nodes_.push_back({node, detector_});
    index_.insert(hash(node), nodes_.size() - 1, [](std::uint64_t) { return false; });
    nodes_.back().detector.restart(now);
    due_.push(nodes_.back().detector.suspect_at().value_or(steady_time::max()));
    return true;
}

template <keyed_hashable Node, failure_detector Detector>
bool heartbeat_monitor<Node, Detector>::forget(const Node& node) {
    const auto r = row_of(node);
    if (!r) return false;
    index_.erase(hash(node), *r);
    due_.erase(*r);
    const std::size_t last = nodes_.size() - 1;
    if (*r != last) {
        index_.replace(hash(nodes_[last].node), last, *r);
        nodes_[*r] = std::move(nodes_[last]);
    }
    nodes_.pop_back();
    return true;
}

/// What its detector says counts again.
template <keyed_hashable Node, failure_detector Detector>
void heartbeat_monitor<Node, Detector>::trust(row r) {
    nodes_[r].is = state::trusted;
    due_.set(r, nodes_[r].detector.suspect_at().value_or(steady_time::max()));
}

/// After a pause nobody has been silent yet. Who was suspected before still is.
template <keyed_hashable Node, failure_detector Detector>
void heartbeat_monitor<Node, Detector>::resume(steady_time now) {
    for (row r = 0; r < nodes_.size(); ++r) {
        nodes_[r].detector.restart(now);
        if (nodes_[r].is != state::suspected) trust(r);
    }
}

template <keyed_hashable Node, failure_detector Detector>
bool heartbeat_monitor<Node, Detector>::heartbeat(const Node& node, steady_time now,
                                                  std::vector<change>& changes) {
    if (pauses_.notice(now)) resume(now);
    const auto r = row_of(node);
    if (!r) return false;
    watched& w = nodes_[*r];
    if (pauses_.is_settled())
        w.detector.heartbeat(now);
    else
        w.detector.restart(now);  // it may have come long ago
    if (w.is == state::suspected) changes.push_back({node, false});
    trust(*r);
    return true;
}

template <keyed_hashable Node, failure_detector Detector>
void heartbeat_monitor<Node, Detector>::tick(steady_time now, std::vector<change>& changes) {
    if (pauses_.tick(now)) resume(now);
    while (!nodes_.empty()) {
        const row r = due_.first();
        if (due_.due(r) > now || due_.due(r) == steady_time::max()) return;
        if (nodes_[r].is == state::trusted) {
            nodes_[r].is = state::silent;
            due_.set(r, saturating_add(now, pauses_.tick_interval()));
        } else {
            nodes_[r].is = state::suspected;
            due_.set(r, steady_time::max());
            changes.push_back({nodes_[r].node, true});
        }
    }
}

template <keyed_hashable Node, failure_detector Detector>
std::optional<steady_time> heartbeat_monitor<Node, Detector>::next_deadline() const {
    const steady_time tick = pauses_.next_tick();
    if (nodes_.empty()) return tick;
    const steady_time first = due_.due(due_.first());
    return first < tick ? first : tick;
}

template <keyed_hashable Node, failure_detector Detector>
bool heartbeat_monitor<Node, Detector>::is_suspected(const Node& node) const {
    const auto r = row_of(node);
    return r && nodes_[*r].is == state::suspected;
}

template <keyed_hashable Node, failure_detector Detector>
const Detector* heartbeat_monitor<Node, Detector>::find(const Node& node) const {
    const auto r = row_of(node);
    return r ? &nodes_[*r].detector : nullptr;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
