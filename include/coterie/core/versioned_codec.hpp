// SPDX-License-Identifier: BSL-1.0
#pragma once

// Codecs with versions, for clusters that are upgraded node by node. A node with version n also speaks n - 1. It sends
// each peer the newest version that both know.
//
//   template <> struct coterie::versioned_codec<ping> {
//       static constexpr std::uint8_t oldest = 1;
//       static constexpr std::uint8_t newest = 2;
//       static void encode(writer& w, const ping& p, std::uint8_t version) {
//           w.varint(p.number);
//           if (version >= 2) w.string(p.note);                          // new in version 2
//       }
//       static expected<ping, decode_error> decode(reader& r, std::uint8_t version) {
//           ping p{.number = r.varint()};
//           if (version >= 2) p.note = r.string();
//           return r.result(p);
//       }
//   };
//
// Records and snapshots on a disk also have versions. They are written in the newest one.
//
// If the value decides on its version, add `static std::uint8_t version_of(const T&)`. The value is then written and
// sent in that version, whatever the peer speaks.
// Return the oldest version that holds the whole value. An older program then rejects a value instead of losing a field.
//
// A node sends `oldest` until it hears from a peer. A peer drops a message in an unsupported version, and replies with its
// own. A stream then reports `broken`. Raise `oldest` only when no node and no stored record or snapshot uses it.

#include <concepts>
#include <cstdint>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Encodes a type in each version that a node speaks. Specialise it for your messages.
///
/// A type that has only a `codec` has one version.
template <class T>
struct versioned_codec {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 1;

    /// Appends a value. Requires: oldest <= version <= newest.
    static void encode(writer& w, const T& x, std::uint8_t /*version*/)
        requires encodable<T>
    {
        codec<T>::encode(w, x);
    }
    /// Reads a value. Requires: oldest <= version <= newest.
    [[nodiscard]] static expected<T, decode_error> decode(reader& r, std::uint8_t /*version*/)
        requires encodable<T>
    {
        return codec<T>::decode(r);
    }
};

/// A type with a codec for each of its versions.
template <class T>
concept versioned = requires(writer& w, reader& r, const T& x, std::uint8_t version) {
    requires 0 < versioned_codec<T>::oldest;
    requires versioned_codec<T>::oldest <= versioned_codec<T>::newest;
    versioned_codec<T>::encode(w, x, version);
    { versioned_codec<T>::decode(r, version) } -> std::same_as<expected<T, decode_error>>;
};

/// Encodes a value in its newest version, or in its `version_of`, after the number of that version.
template <versioned T>
void encode_newest(writer& w, const T& x) {
    std::uint8_t version = versioned_codec<T>::newest;
    if constexpr (requires { versioned_codec<T>::version_of(x); })
        version = versioned_codec<T>::version_of(x);
    w.version(version);
    versioned_codec<T>::encode(w, x, version);
}

/// Decodes a value after the number of its version. Errors: unsupported_version; those of the codec.
template <versioned T>
[[nodiscard]] expected<T, decode_error> decode_version(reader& r) {
    const std::uint8_t version = r.version(versioned_codec<T>::newest);
    if (r.ok() && version < versioned_codec<T>::oldest)
        return r.fail(decode_errc::unsupported_version);
    if (!r.ok()) return unexpected(r.error());
    return versioned_codec<T>::decode(r, version);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
