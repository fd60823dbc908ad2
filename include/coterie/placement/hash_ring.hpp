// SPDX-License-Identifier: BSL-1.0
#pragma once

// Which nodes hold the copies of a key: consistent hashing on a ring.
//
//   const auto ring = placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "d"}}).value();
//   for (const auto n : ring.replicas_of_key("cart 17"))
//       std::puts(ring.nodes()[n].name.c_str());
//
// Each node has points on a ring of all 64-bit numbers. A key belongs to the node of the first point at or after its
// token, and its copies belong to the next nodes. When a node comes or goes, only its own copies move. The calls that
// end in `_key` hash the key in the same way on every machine. The others take a token: see token.hpp.
//
// Sources: Karger et al., "Consistent Hashing and Random Trees", STOC 1997; DeCandia et al., "Dynamo: Amazon's Highly Available
// Key-value Store", SOSP 2007, section 4.2.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/unfused.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/placement/detail/next_nodes.hpp>
#include <coterie/placement/detail/spread.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/placement/token.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// The number of copies and points of a ring. All machines must use the same options.
struct ring_options {
    /// The number of copies of each key, 1 to 16: `replicas` returns so many nodes.
    std::uint32_t copies = 3;
    /// The number of points of a node with weight 1: 1 to 65,536. More points share keys more evenly, and take more
    /// memory.
    std::uint32_t points = 128;
    /// A number that changes the place of all keys.
    std::uint64_t seed = 0;

    /// Returns a message that names an invalid option, or null if all are valid.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        if (copies < 1 || copies > 16) return "copies: expected 1 to 16";
        if (points < 1 || points > 65'536) return "points: expected 1 to 65,536";
        return nullptr;
    }
};

struct moved_range;

/// Tells which nodes hold the copies of a key. A regular type; to change its nodes, make another ring.
///
/// Each next copy goes to the zone with the fewest copies of the key, and there to the rack with the fewest.
/// Thread safety: as of a vector. Memory: for each point at most 24 + 4 * copies bytes.
class hash_ring {
public:
    /// Makes a ring. Errors: placement_errc. Complexity: that of sorting the points, and of a walk over them.
    [[nodiscard]] static expected<hash_ring, placement_errc> make(std::vector<node> nodes,
                                                                  ring_options options = {});

    /// Returns the nodes, sorted by name.
    [[nodiscard]] const node_table<node>& nodes() const noexcept { return nodes_; }
    /// Returns the number of points.
    [[nodiscard]] std::size_t points() const noexcept { return points_.size(); }
    /// Returns the options that the ring was made with.
    [[nodiscard]] const ring_options& options() const noexcept { return options_; }

    /// Returns the nodes that hold the copies of a key, the preferred one first. A key is a string, bytes or an integer.
    template <placement_key Key>
    [[nodiscard]] node_list replicas_of_key(const Key& key) const noexcept {
        return replicas(key_token(key));
    }
    /// Returns the first node of `replicas_of_key(key)`.
    template <placement_key Key>
    [[nodiscard]] node_index owner_of_key(const Key& key) const noexcept {
        return owner(key_token(key));
    }
    /// Returns the first `count` nodes for a key: those that hold its copies, and then those that stand in for them.
    template <placement_key Key>
    [[nodiscard]] std::vector<node_index> preference_list_of_key(const Key& key,
                                                                 std::size_t count) const {
        return preference_list(key_token(key), count);
    }

    /// Returns the nodes that hold the copies of a key with this hash, the preferred one first. These are `copies`
    /// nodes, or all.
    ///
    /// Complexity: constant on average; it does not allocate.
    [[nodiscard]] node_list replicas(hash_token hash) const noexcept {
        return {nodes_.indexes(), list_at(arc_of(hash.value()))};
    }
    /// Returns the first node of `replicas(hash)`.
    [[nodiscard]] node_index owner(hash_token hash) const noexcept { return replicas(hash)[0]; }
    /// Returns the last hash of the range that begins with `hash` and has the same nodes.
    ///
    /// Complexity: as `replicas`.
    [[nodiscard]] std::uint64_t same_until(hash_token hash) const noexcept {
        const std::uint64_t end = points_[arc_of(hash.value())].at;
        return hash.value() <= end ? end : std::numeric_limits<std::uint64_t>::max();
    }
    /// Returns the first `count` nodes for a key: `replicas`, and then the nodes that stand in, in this order, when
    /// these fail.
    ///
    /// Complexity: it passes points until it has met `count` nodes, and enough of each zone or rack.
    [[nodiscard]] std::vector<node_index> preference_list(hash_token hash, std::size_t count) const;

    /// Rings are equal if they have the same nodes and place all keys alike, even by different options.
    friend bool operator==(const hash_ring& a, const hash_ring& b) {
        return a.copies_ == b.copies_ && a.nodes_ == b.nodes_ && a.points_ == b.points_;
    }

private:
    friend class bounded_loads;
    friend std::vector<moved_range> moved(const hash_ring& from, const hash_ring& to);

    /// Where a node has a point. Its arc begins after the point before.
    struct point {
        std::uint64_t at;
        std::uint32_t owner;  // its position in nodes()

        friend auto operator<=>(const point&, const point&) = default;
    };

    hash_ring() = default;
    void add_points(const ring_options& options, std::size_t count);
    void add_lists();
    [[nodiscard]] std::size_t arc_of(std::uint64_t hash) const noexcept {
        std::size_t arc = first_from_[static_cast<std::size_t>(hash >> shift_)];
        while (arc < points_.size() && points_[arc].at < hash) ++arc;
        return arc == points_.size() ? 0 : arc;
    }
    [[nodiscard]] std::span<const std::uint32_t> list_at(std::size_t arc) const noexcept {
        return {lists_.data() + arc * copies_, copies_};
    }

    node_table<node> nodes_;
    detail::topology where_;
    std::vector<point> points_;
    std::vector<std::uint32_t> lists_;  // positions in nodes(), copies_ a point
    std::vector<std::uint32_t>
        first_from_;  // by the highest bits of a hash: the first point from there on
    std::size_t copies_ = 0;
    unsigned shift_ = 0;
    ring_options options_;
};

// --- details ---------------------------------------------------------------------------------------

inline expected<hash_ring, placement_errc> hash_ring::make(std::vector<node> nodes,
                                                           ring_options options) {
    if (options.find_bad() != nullptr) return unexpected(placement_errc::invalid_option);
    auto sorted = detail::sorted(std::move(nodes));
    if (!sorted.has_value()) return unexpected(sorted.error());
    double count = 0;
    for (const node& n : *sorted) count += coterie::detail::unfused(n.weight * options.points) + 1;
    if (!(count < std::numeric_limits<std::int32_t>::max()))
        return unexpected(placement_errc::too_large);
    hash_ring ring;
    ring.options_ = options;
    ring.nodes_ = *std::move(sorted);
    ring.where_ = detail::topology(ring.nodes_);
    ring.copies_ = std::min<std::size_t>(options.copies, ring.nodes_.size());
    ring.add_points(options, static_cast<std::size_t>(count));
    ring.add_lists();
    return ring;
}

inline void hash_ring::add_points(const ring_options& options, std::size_t count) {
    points_.reserve(count);
    for (std::uint32_t n = 0; n < nodes_.size(); ++n) {
        // The first points of a node stay when its weight grows. The smallest weight has one.
        const double wanted = coterie::detail::unfused(nodes_[n].weight * options.points) + 0.5;
        const auto many = std::max<std::uint64_t>(static_cast<std::uint64_t>(wanted), 1);
        std::uint64_t state = detail::hash_of_name(nodes_[n].name, options.seed);
        for (std::uint64_t i = 0; i < many; ++i) {
            state += 0x9E37'79B9'7F4A'7C15;
            points_.push_back({coterie::detail::mix64(state), n});
        }
    }
    std::ranges::sort(points_);
    // About as many parts as points, so that a hash is near its point.
    const auto bits = static_cast<unsigned>(std::bit_width(points_.size()));
    shift_ = 64 - bits;
    first_from_.reserve(std::size_t{1} << bits);
    std::uint32_t first = 0;
    for (std::uint64_t part = 0; part < std::uint64_t{1} << bits; ++part) {
        while (first < points_.size() && points_[first].at < part << shift_) ++first;
        first_from_.push_back(first);
    }
}

inline void hash_ring::add_lists() {
    detail::next_nodes next(where_, copies_);
    lists_.resize(points_.size() * copies_);
    // The first time round only shows what comes after the last point.
    for (std::size_t i = points_.size(); i-- > 0;) next.pass(points_[i].owner);
    for (std::size_t i = points_.size(); i-- > 0;) {
        next.pass(points_[i].owner);
        std::ranges::copy(next.list(), lists_.begin() + static_cast<std::ptrdiff_t>(i * copies_));
    }
}

inline std::vector<node_index> hash_ring::preference_list(hash_token hash,
                                                          std::size_t count) const {
    if (count == 0) return {};
    std::vector<std::uint32_t> order;
    order.reserve(std::min(count, nodes_.size()));
    std::vector<bool> is_passed(nodes_.size());
    detail::list_watch list(where_, count);
    for (std::size_t i = arc_of(hash.value()); !list.is_known();
         i = i + 1 == points_.size() ? 0 : i + 1) {
        const std::uint32_t n = points_[i].owner;
        if (is_passed[n]) continue;
        is_passed[n] = true;
        list.pass(n);
        order.push_back(n);
    }
    return detail::spread(order, count, where_, nodes_);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
