// SPDX-License-Identifier: BSL-1.0
#pragma once

// The codec of `ring_view`, to store a view or to send it. It writes the nodes and the options of each ring, and the
// decoder builds the rings from these.
//
//   const std::vector<std::byte> bytes = encode(view);
//   const auto back = decode<replication::ring_view>(bytes);

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>  // IWYU pragma: export
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/replication/ring_view.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

inline void encode_ring(writer& w, const placement::hash_ring& ring) {
    w.varint(ring.options().copies);
    w.varint(ring.options().points);
    w.varint(ring.options().seed);
    w.varint(ring.nodes().size());
    for (const placement::node& n : ring.nodes()) {
        w.string(n.name);
        w.fixed(std::bit_cast<std::uint64_t>(n.weight));
        w.string(n.zone);
        w.string(n.rack);
    }
}

/// Counts the memory of a ring before it is built, because one weight can stand for millions of points.
inline bool count_points(reader& r, const std::vector<placement::node>& nodes,
                         const placement::ring_options& options) {
    double points = 0;
    for (const placement::node& n : nodes) points += n.weight * options.points + 1;
    // `hash_ring::make` refuses the other numbers, and NaN.
    if (!(points > 0 && points < std::numeric_limits<std::int32_t>::max())) return true;
    return r.count_memory(static_cast<std::size_t>(points), 24 + 4 * std::size_t{options.copies});
}

[[nodiscard]] inline expected<placement::hash_ring, decode_error> decode_ring(reader& r) {
    const placement::ring_options options{
        .copies = r.value<std::uint32_t>(), .points = r.value<std::uint32_t>(), .seed = r.varint()};
    constexpr std::size_t smallest_node = 12;
    const std::size_t count = r.count(smallest_node);
    if (!r.count_memory(count, sizeof(placement::node))) return unexpected(r.error());
    std::vector<placement::node> nodes(count);
    for (placement::node& n : nodes) {
        n.name = r.string();
        n.weight = std::bit_cast<double>(r.fixed<std::uint64_t>());
        n.zone = r.string();
        n.rack = r.string();
    }
    if (!r.ok() || !count_points(r, nodes, options)) return unexpected(r.error());
    // Each ring has one encoding.
    if (!std::ranges::is_sorted(nodes, {}, &placement::node::name))
        return r.fail(decode_errc::invalid_value);
    auto ring = placement::hash_ring::make(std::move(nodes), options);
    if (!ring.has_value()) return r.fail(decode_errc::invalid_value);
    return *std::move(ring);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail

/// A version, the settled number, the ring, and optionally the next ring.
template <>
struct coterie::codec<coterie::replication::ring_view> {
    static void encode(writer& w, const replication::ring_view& view) {
        w.version(1);
        w.varint(view.settled());
        replication::detail::encode_ring(w, view.now());
        w.boolean(view.next() != nullptr);
        if (view.next() != nullptr) replication::detail::encode_ring(w, *view.next());
    }

    [[nodiscard]] static expected<replication::ring_view, decode_error> decode(reader& r) {
        if (r.version(1) == 0 && r.ok()) return r.fail(decode_errc::unsupported_version);
        const std::uint64_t settled = r.varint();
        auto now = replication::detail::decode_ring(r);
        if (!now.has_value()) return unexpected(now.error());
        replication::ring_view view(*std::move(now), settled);
        if (!r.boolean()) return r.result(std::move(view));
        auto next = replication::detail::decode_ring(r);
        if (!next.has_value()) return unexpected(next.error());
        if (settled == std::numeric_limits<std::uint64_t>::max())
            return r.fail(decode_errc::invalid_value);
        view.begin_change(*std::move(next));
        return view;
    }
};
