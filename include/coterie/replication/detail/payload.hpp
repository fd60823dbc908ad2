// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks that a key with its value or update can travel in a store_message, and that the receiver can decode it.

#include <cstddef>
#include <expected>
#include <utility>
#include <vector>

#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline v0::replication::detail {

/// The limits of a payload as long as no host has named any.
inline constexpr decode_limits any_payload{.max_bytes = ~std::size_t{0},
                                           .max_elements = ~std::size_t{0},
                                           .max_depth = ~std::size_t{0},
                                           .max_memory = ~std::size_t{0}};

/// Returns the limits that a host leaves for the payload of a message.
[[nodiscard]] constexpr decode_limits payload_limits(const host_traits& host) noexcept {
    // The other fields are a few numbers and the name of a node. A fetch_answer nests its entries two levels deep.
    constexpr std::size_t other_fields = 320, other_levels = 2;
    decode_limits limits = host.limits;
    if (host.max_message < limits.max_bytes) limits.max_bytes = host.max_message;
    if (limits.max_bytes > other_fields) limits.max_bytes -= other_fields;
    if (limits.max_depth > other_levels) limits.max_depth -= other_levels;
    return limits;
}

/// Encodes a key and its companion into `scratch`, and decodes them within the limits. Errors: those of the decoder.
template <encodable Key, encodable T>
[[nodiscard]] std::expected<void, decode_errc> read_back(const Key& key, const T& x,
                                                         const decode_limits& limits,
                                                         std::vector<std::byte>& scratch) {
    scratch.clear();
    writer w(scratch);
    encode_to(w, key);
    encode_to(w, x);
    const auto decoded = decode<std::pair<Key, T>>(scratch, limits);
    if (!decoded.has_value()) return std::unexpected(decoded.error().code);
    return {};
}

}  // namespace coterie::inline v0::replication::detail
