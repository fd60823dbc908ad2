// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks that a key with its value or update can travel in a store_message, and that the receiver can decode it.

#include <cstddef>
#include <initializer_list>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/host_traits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// The limits of a payload as long as no host has named any.
inline constexpr decode_limits any_payload{.max_bytes = ~std::size_t{0},
                                           .max_elements = ~std::size_t{0},
                                           .max_depth = ~std::size_t{0},
                                           .max_memory = ~std::size_t{0}};

// The other fields of a message are a few numbers and the name of a node. A fetch_answer nests its entries two levels deep.
inline constexpr std::size_t other_fields = 320, other_levels = 2;

/// Returns the limits that a host leaves for the payload of a message.
[[nodiscard]] constexpr decode_limits payload_limits(const host_traits& host) noexcept {
    decode_limits limits = host.limits;
    if (host.max_message < limits.max_bytes) limits.max_bytes = host.max_message;
    if (limits.max_bytes > other_fields) limits.max_bytes -= other_fields;
    if (limits.max_depth > other_levels) limits.max_depth -= other_levels;
    return limits;
}

/// Returns the limits of a message that travels in parts. It can hold one full message from each of 16 replicas.
[[nodiscard]] constexpr decode_limits limits_in_parts(decode_limits limits) noexcept {
    constexpr std::size_t factor = 16, most = ~std::size_t{0};
    for (std::size_t* const n : {&limits.max_bytes, &limits.max_elements, &limits.max_memory})
        *n = *n > most / factor ? most : *n * factor;
    return limits;
}

/// Encodes a key and its companion into `scratch`.
template <encodable Key, encodable T>
void encode_payload(const Key& key, const T& x, std::vector<std::byte>& scratch) {
    scratch.clear();
    writer w(scratch);
    encode_to(w, key);
    encode_to(w, x);
}

/// Returns whether the result of `encode_payload` is within the limits. It is decoded only if its size leaves a doubt.
template <encodable Key, encodable T>
[[nodiscard]] bool fits(const std::vector<std::byte>& payload, const decode_limits& limits) {
    // Some values take a hundred times as much memory as their encoding.
    const std::size_t size = payload.size();
    if (size > limits.max_bytes) return false;
    if (size <= limits.max_memory / 128 && size <= limits.max_elements / 8) return true;
    return decode<std::pair<Key, T>>(payload, limits).has_value();
}

/// Encodes a key and its companion into `scratch`, and decodes them within the limits. Errors: those of the decoder.
template <encodable Key, encodable T>
[[nodiscard]] expected<void, decode_errc> read_back(const Key& key, const T& x,
                                                    const decode_limits& limits,
                                                    std::vector<std::byte>& scratch) {
    encode_payload(key, x, scratch);
    const auto decoded = decode<std::pair<Key, T>>(scratch, limits);
    if (!decoded.has_value()) return unexpected(decoded.error().code);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
