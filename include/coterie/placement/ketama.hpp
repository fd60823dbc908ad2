// SPDX-License-Identifier: BSL-1.0
#pragma once

// The consistent hashing of memcached clients. A key goes to the same server as in libmemcached with
// MEMCACHED_BEHAVIOR_KETAMA_WEIGHTED. Use it to share a cache with such clients. For a new system take hash_ring,
// which also places replicas.
//
//   const auto ring = placement::ketama::make({{.host = "cache-a"}, {.host = "cache-b", .weight = 2}}).value();
//   ring.servers()[ring.owner_of_key("session:17")].host;
//
// Source: the behaviour of libmemcached 1.1.4.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/placement/detail/md5.hpp>
#include <coterie/placement/node.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

/// A memcached server, as the other clients name it.
struct ketama_server {
    /// The name, address or socket path. It is hashed as text, so all clients must spell it alike.
    std::string host;
    /// The TCP port, or 0 for a Unix socket. With a host that is no absolute path, 0 counts as 11211.
    std::uint16_t port = 11211;
    /// The server's relative share of the keys. As in libmemcached, 0 counts as 1.
    std::uint32_t weight = 1;

    friend bool operator==(const ketama_server&, const ketama_server&) = default;
};

/// Maps keys to the same servers as libmemcached's weighted ketama. Thread safety: as of a vector.
class ketama {
public:
    /// Makes a ring. List the servers in the order of the other clients: if two points collide, the first server wins.
    ///
    /// Errors: no_nodes; invalid_name for an empty host; duplicate_name for the same host and port twice; too_large
    /// for more than 65,536 servers. Complexity: sorts about 160 points for each server.
    [[nodiscard]] static expected<ketama, placement_errc> make(std::vector<ketama_server> servers);

    /// Returns the servers, in the order in which they were given.
    [[nodiscard]] const std::vector<ketama_server>& servers() const noexcept { return servers_; }

    /// Returns the position of a key's server in `servers()`. Complexity: one MD5 and a binary search.
    [[nodiscard]] std::size_t owner_of_key(std::string_view key) const noexcept {
        const std::uint32_t hash = detail::md5(key)[0];
        const auto next = std::partition_point(points_.begin(), points_.end(),
                                               [hash](const point& p) { return p.first < hash; });
        return (next == points_.end() ? points_.front() : *next).second;
    }

private:
    using point =
        std::pair<std::uint32_t, std::uint32_t>;  // The position on the ring, and the server.

    ketama(std::vector<ketama_server> servers, std::vector<point> points)
        : servers_(std::move(servers)), points_(std::move(points)) {}

    std::vector<ketama_server> servers_;
    std::vector<point> points_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Returns the text that a server's points are derived from. The default port is not part of it.
inline std::string ketama_label(const ketama_server& server) {
    const bool is_default =
        server.port == 11211 || (server.port == 0 && !server.host.starts_with('/'));
    return is_default ? server.host : server.host + ':' + std::to_string(server.port);
}

inline std::uint32_t ketama_weight(const ketama_server& server) noexcept {
    return server.weight == 0 ? 1 : server.weight;
}

/// Returns the number of a server's digests. Each digest gives four points.
inline std::uint32_t ketama_digests(std::uint32_t weight, std::uint64_t total_weight,
                                    std::size_t servers) noexcept {
    // libmemcached rounds each step to a float, so each of 25 equal servers has 39 digests instead of 40.
    // The volatile keeps these roundings where the compiler would reorder the steps or use more precision.
    volatile float rounded = static_cast<float>(total_weight);
    const volatile float own = static_cast<float>(weight);
    rounded = own / rounded;
    rounded = rounded * 40;
    rounded = rounded * static_cast<float>(servers);
    return static_cast<std::uint32_t>(rounded);
}

}  // namespace detail

inline expected<ketama, placement_errc> ketama::make(std::vector<ketama_server> servers) {
    if (servers.empty()) return unexpected(placement_errc::no_nodes);
    if (servers.size() > 65'536) return unexpected(placement_errc::too_large);
    std::vector<std::string> labels;
    std::uint64_t total_weight = 0;
    for (const ketama_server& server : servers) {
        if (server.host.empty()) return unexpected(placement_errc::invalid_name);
        labels.push_back(detail::ketama_label(server));
        total_weight += detail::ketama_weight(server);
    }
    std::ranges::sort(labels);
    if (std::ranges::adjacent_find(labels) != labels.end())
        return unexpected(placement_errc::duplicate_name);

    std::vector<point> points;
    for (std::uint32_t index = 0; index < servers.size(); ++index) {
        const std::string prefix = detail::ketama_label(servers[index]) + '-';
        const std::uint32_t digests = detail::ketama_digests(detail::ketama_weight(servers[index]),
                                                             total_weight, servers.size());
        for (std::uint32_t i = 0; i < digests; ++i) {
            for (const std::uint32_t position : detail::md5(prefix + std::to_string(i)))
                points.emplace_back(position, index);
        }
    }
    std::ranges::sort(points);
    return ketama(std::move(servers), std::move(points));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
