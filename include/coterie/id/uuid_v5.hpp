// SPDX-License-Identifier: BSL-1.0
#pragma once

// Name-based UUIDs. The same namespace and name give the same UUID on every machine and in every library:
//
//   id::uuid site = id::uuid_v5(id::uuid_namespace_dns, "www.example.com");
//
// Use them to derive an id from a key that you already have, so that a repeated import creates no duplicates. They
// do not sort by time. They do not hide the name either, because anybody can test a guess.
// Source: RFC 9562, sections 5.5 and 6.6.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <coterie/id/detail/sha1.hpp>
#include <coterie/id/uuid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The namespace of fully qualified domain names.
inline constexpr uuid uuid_namespace_dns = "6ba7b810-9dad-11d1-80b4-00c04fd430c8"_uuid;

/// The namespace of URLs.
inline constexpr uuid uuid_namespace_url = "6ba7b811-9dad-11d1-80b4-00c04fd430c8"_uuid;

/// The namespace of ISO object identifiers.
inline constexpr uuid uuid_namespace_oid = "6ba7b812-9dad-11d1-80b4-00c04fd430c8"_uuid;

/// The namespace of X.500 distinguished names.
inline constexpr uuid uuid_namespace_x500 = "6ba7b814-9dad-11d1-80b4-00c04fd430c8"_uuid;

/// Returns the version 5 UUID of a name. Any UUID can be the namespace.
///
/// The bytes of the name are hashed as they are, so case and encoding matter. Complexity: linear in the name.
[[nodiscard]] constexpr uuid uuid_v5(const uuid& name_space, std::string_view name) noexcept;

/// Returns the version 5 UUID of a binary name.
[[nodiscard]] constexpr uuid uuid_v5(const uuid& name_space,
                                     std::span<const std::byte> name) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class Bytes>
constexpr uuid hash_name(const uuid& name_space, Bytes name) noexcept {
    sha1 hash;
    hash.append(name_space.bytes());
    hash.append(name);
    const auto digest = hash.finish();
    const std::uint32_t with_version = (digest[1] & 0xFFFF'0FFF) | 0x5000;
    const std::uint32_t with_variant = (digest[2] & 0x3FFF'FFFF) | 0x8000'0000;
    return uuid::from_words(std::uint64_t{digest[0]} << 32 | with_version,
                            std::uint64_t{with_variant} << 32 | digest[3]);
}

}  // namespace detail

constexpr uuid uuid_v5(const uuid& name_space, std::string_view name) noexcept {
    return detail::hash_name(name_space, name);
}

constexpr uuid uuid_v5(const uuid& name_space, std::span<const std::byte> name) noexcept {
    return detail::hash_name(name_space, name);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
