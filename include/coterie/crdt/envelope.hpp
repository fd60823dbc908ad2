// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns a replicated value, or a delta, into bytes to be stored or sent, and back. The bytes are a magic number, a
// version, the type, the value and a checksum. Equal values have equal bytes. Bytes that were cut, damaged or belong
// to another type are an error that says where.
//
//   std::vector<std::byte> bytes = crdt::seal(cart);
//   auto theirs = crdt::open<crdt::or_set<std::string>>(bytes);   // std::expected<..., decode_error>
//
//   bytes   0-3  "CRDT"     4  version     5  type     6-  signature, then the value     last 4  CRC-32C of the rest
//
// The signature says how elements, keys, timestamps and replicas are encoded. Types with one encoding open as each
// other, such as std::uint32_t and std::uint64_t. A type with a codec of your own matches any type, unless the codec
// has a `static constexpr std::string_view name_on_wire`. CRDTs of your own have numbers from 128 to 255: see
// wire_type.hpp.
//
// The version is 3. Envelopes of the versions 1 and 2 open too. They have no signature, so only their type is checked.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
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

/// Returns the bytes of a value in the envelope of version 1 or 2, for a reader that is not yet upgraded.
///
/// `open` cannot check the types of elements in such bytes. Complexity: linear.
template <sealable L>
[[nodiscard]] std::vector<std::byte> seal_without_signature(const L& value);

/// Returns the value that `bytes` hold.
///
/// The input may have any size. The value may take 256 MiB of memory, or 128 times the size of the input if that is
/// more. Pass limits for bytes that you do not trust.
///
/// Errors: truncated; damaged if the checksum is wrong; invalid_value for another magic number, another type, or
/// another type of element, key, timestamp or replica; unsupported_version; those of the value's codec. The checksum
/// is tested before anything is decoded. Complexity: linear.
template <sealable L>
[[nodiscard]] std::expected<L, decode_error> open(std::span<const std::byte> bytes);

/// Returns the value that `bytes` hold, within the given limits.
template <sealable L>
[[nodiscard]] std::expected<L, decode_error> open(std::span<const std::byte> bytes,
                                                  const decode_limits& limits);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

inline constexpr std::array envelope_magic{std::byte{'C'}, std::byte{'R'}, std::byte{'D'},
                                           std::byte{'T'}};
inline constexpr std::size_t checksum_size = 4;

/// A type whose bytes have changed since the first envelope.
template <class L>
concept has_later_envelope = requires { codec<L>::envelope_version; };

inline constexpr std::uint8_t version_with_signature = 3;

template <class L>
inline constexpr std::uint8_t version_without_signature = 1;
template <has_later_envelope L>
inline constexpr std::uint8_t version_without_signature<L> = codec<L>::envelope_version;

template <class L>
std::vector<std::byte> seal_as(std::uint8_t version, const L& value) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.raw(envelope_magic);
    w.version(version);
    if (version == version_with_signature) {
        write_crdt_signature<L>(w);
    } else {
        w.fixed(static_cast<std::uint8_t>(L::type_on_wire));
    }
    encode_to(w, value);
    w.fixed(crc32c(bytes));
    return bytes;
}

/// Returns the default limits, raised in proportion to an input of `size` bytes.
constexpr decode_limits limits_for_input(std::size_t size) noexcept {
    constexpr std::size_t memory_per_byte = 128, most = ~std::size_t{0};
    const std::size_t memory = size > most / memory_per_byte ? most : size * memory_per_byte;
    decode_limits limits;
    if (size > limits.max_bytes) limits.max_bytes = size;
    if (size > limits.max_elements) limits.max_elements = size;
    if (memory > limits.max_memory) limits.max_memory = memory;
    return limits;
}

}  // namespace detail

template <sealable L>
std::vector<std::byte> seal(const L& value) {
    return detail::seal_as(detail::version_with_signature, value);
}

template <sealable L>
std::vector<std::byte> seal_without_signature(const L& value) {
    return detail::seal_as(detail::version_without_signature<L>, value);
}

template <sealable L>
std::expected<L, decode_error> open(std::span<const std::byte> bytes) {
    return crdt::open<L>(bytes, detail::limits_for_input(bytes.size()));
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
    const std::uint8_t version = r.version(detail::version_with_signature);
    if (version == detail::version_with_signature) {
        std::vector<std::byte> signature;
        writer w(signature);
        detail::write_crdt_signature<L>(w);
        detail::check_signature(r, signature);
    } else if (version == 0 || version > detail::version_without_signature<L>) {
        r.fail(decode_errc::unsupported_version);
    } else if (r.fixed<std::uint8_t>() != static_cast<std::uint8_t>(L::type_on_wire)) {
        r.fail(decode_errc::invalid_value);
    }
    if constexpr (detail::has_later_envelope<L>) {
        if (r.ok() && codec<L>::has_version(r) != (version > 1))
            return std::unexpected(decode_error{decode_errc::invalid_value, r.offset()});
    }
    return coterie::detail::read_to_end<L>(r);
}

}  // namespace coterie::inline v0::crdt
