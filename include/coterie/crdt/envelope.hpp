// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns a replicated value, or a delta, into bytes to be stored or sent, and back. The bytes are a magic number, a
// version, the type, the value and a checksum. Equal values have equal bytes. Bytes that were cut, damaged or belong
// to another type are an error that says where.
//
//   std::vector<std::byte> bytes = crdt::seal(cart);
//   auto theirs = crdt::open<crdt::or_set<std::string>>(bytes);   // std::expected<..., decode_error>
//
//   bytes   0-3  "CRDT"     4  version     5  type     6-  the value's codec     last 4  CRC-32C of the rest
//
// The version is 2 for an or_map of g_counters or pn_counters, and 1 for all other types. Such maps of earlier
// releases have the version 1, and open too.
//
// The type is that of the value alone. The types of elements, and of values in a map, are not in the bytes. Types of
// your own have numbers from 128 to 255: see wire_type.hpp.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline v0::crdt {

/// A lattice that `seal` and `open` take.
///
/// It needs a codec and a `type_on_wire`. For your own types see `user_wire_type`.
template <class L>
concept sealable = lattice<L> && encodable<L> && requires {
    { L::type_on_wire } -> std::convertible_to<wire_type>;
    requires detail::is_assigned(L::type_on_wire);
};

/// Returns the bytes of a value, with its type and a checksum. Complexity: linear.
template <sealable L>
[[nodiscard]] std::vector<std::byte> seal(const L& value);

/// Returns the value that `bytes` hold.
///
/// Errors: truncated; damaged if the checksum is wrong; invalid_value for another magic number or another type;
/// unsupported_version; those of the value's codec. The checksum is tested before anything is decoded. Complexity:
/// linear; memory as the limits say.
template <sealable L>
[[nodiscard]] std::expected<L, decode_error> open(std::span<const std::byte> bytes,
                                                  const decode_limits& limits = {});

// --- details ---------------------------------------------------------------------------------------

namespace detail {

inline constexpr std::array envelope_magic{std::byte{'C'}, std::byte{'R'}, std::byte{'D'},
                                           std::byte{'T'}};
inline constexpr std::size_t checksum_size = 4;

/// A type whose bytes have changed since the first envelope.
template <class L>
concept has_later_envelope = requires { codec<L>::envelope_version; };

template <class L>
inline constexpr std::uint8_t envelope_version = 1;
template <has_later_envelope L>
inline constexpr std::uint8_t envelope_version<L> = codec<L>::envelope_version;

}  // namespace detail

template <sealable L>
std::vector<std::byte> seal(const L& value) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.raw(detail::envelope_magic);
    w.version(detail::envelope_version<L>);
    w.fixed(static_cast<std::uint8_t>(L::type_on_wire));
    encode_to(w, value);
    w.fixed(crc32c(bytes));
    return bytes;
}

template <sealable L>
std::expected<L, decode_error> open(std::span<const std::byte> bytes, const decode_limits& limits) {
    constexpr std::size_t header = detail::envelope_magic.size() + 2;
    if (bytes.size() < header + detail::checksum_size) {
        return std::unexpected(decode_error{decode_errc::truncated, bytes.size()});
    }
    const auto sealed = bytes.first(bytes.size() - detail::checksum_size);
    reader checksum(bytes.subspan(sealed.size()));
    if (checksum.fixed<std::uint32_t>() != crc32c(sealed)) {
        return std::unexpected(decode_error{decode_errc::damaged, sealed.size()});
    }
    reader r(sealed, limits);
    for (const std::byte wanted : detail::envelope_magic) {
        if (r.fixed<std::uint8_t>() != std::to_integer<std::uint8_t>(wanted))
            r.fail(decode_errc::invalid_value);
    }
    const std::uint8_t version = r.version(detail::envelope_version<L>);
    if (version == 0) r.fail(decode_errc::unsupported_version);
    if (r.fixed<std::uint8_t>() != static_cast<std::uint8_t>(L::type_on_wire)) {
        r.fail(decode_errc::invalid_value);
    }
    if constexpr (detail::has_later_envelope<L>) {
        if (r.ok() && codec<L>::has_version(r) != (version > 1))
            return std::unexpected(decode_error{decode_errc::invalid_value, header});
    }
    return coterie::detail::read_to_end<L>(r);
}

}  // namespace coterie::inline v0::crdt
