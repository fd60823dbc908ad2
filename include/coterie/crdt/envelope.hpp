// SPDX-License-Identifier: BSL-1.0
#pragma once

// Turns a replicated value, or a delta, into bytes to be stored or sent, and back. The bytes are a magic number, a
// version, the type, the value and a checksum. Equal values have equal bytes. Bytes that were cut, damaged or belong
// to another type are an error that says where.
//
//   std::vector<std::byte> bytes = crdt::seal(cart);
//   auto theirs = crdt::open<crdt::or_set<std::string>>(bytes);   // expected<..., decode_error>
//
//   bytes   0-3  "CRDT"     4  version     5  type     6-  signature, then the value     last 4  CRC-32C of the rest
//
// The signature says how elements, keys, timestamps and replicas are encoded. Types with one encoding open as each
// other, such as std::uint32_t and std::uint64_t, and so does a struct with more or fewer trailing fields. A type with
// a codec of your own matches any type, unless the codec has a `static constexpr std::string_view name_on_wire`. CRDTs
// of your own have numbers from 128 to 255: see wire_type.hpp.
//
// The version is 5 if the type has an or_counter. It is 4 if the signature describes a struct, a variant or a duration, or
// if the value needs padding. Otherwise it is 3. Envelopes of the versions 1 and 2 open too. They have no signature, so
// only their type is checked.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/blob.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/decoded_memory.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A lattice that `seal` and `open` take.
///
/// It needs a codec and a `type_on_wire`. For your own types see `user_wire_type`.
template <class L>
concept sealable = lattice<L> && encodable<L> && requires {
    { L::type_on_wire } -> std::convertible_to<wire_type>;
    requires detail::is_assigned(L::type_on_wire);
};

/// Returns the bytes of a value, with its type and a checksum.
///
/// A value that takes more memory than `open` allows for its bytes is padded. If `open` would still refuse it, the call
/// fails as `try_seal(value).value()` does, and so throws: a codec may refuse its own value, or a value may nest more than
/// 1,024 deep, which is a tree of about 500 levels.
///
/// Complexity: linear. The value is also decoded once, unless it holds only numbers, ids and strings. A set
/// or map of structs of these is decoded only if it is large enough that it might need padding.
template <sealable L>
[[nodiscard]] std::vector<std::byte> seal(const L& value);

/// Returns the bytes of `seal` in a string. They are no text.
template <sealable L>
[[nodiscard]] std::string seal_to_string(const L& value) {
    return coterie::detail::blob_string(crdt::seal(value));
}

/// Returns the result of `seal`, if `open` accepts it.
///
/// Errors: those that `open` would return, such as limit_exceeded for a value that nests too deeply, or the error of a
/// codec that refuses its own value. Complexity: that of `seal` and `open`.
template <sealable L>
[[nodiscard]] expected<std::vector<std::byte>, decode_error> try_seal(const L& value);

/// Returns the bytes of a value, if `open` with the same limits accepts them.
template <sealable L>
[[nodiscard]] expected<std::vector<std::byte>, decode_error> try_seal(const L& value,
                                                                      const decode_limits& limits);

/// Returns the value that `bytes` hold.
///
/// The input may have any size. The value may take 256 MiB of memory, or 128 times the size of the input if that is
/// more, and may nest 1,024 values deep, which takes about 400 kB of stack. Pass limits for bytes that you do not trust.
///
/// Errors: truncated; damaged if the checksum is wrong; invalid_value with the mismatch no_envelope, or with other_type,
/// also for another type of element, key, timestamp or replica; unsupported_version; those of the value's codec. The
/// checksum is tested before anything is decoded. Complexity: linear.
template <sealable L>
[[nodiscard]] expected<L, decode_error> open(std::span<const std::byte> bytes);

/// Returns the value that `bytes` hold, within the given limits.
template <sealable L>
[[nodiscard]] expected<L, decode_error> open(std::span<const std::byte> bytes,
                                             const decode_limits& limits);

/// Opens any contiguous bytes or characters, such as a std::string.
template <sealable L, coterie::detail::foreign_blob Blob>
[[nodiscard]] expected<L, decode_error> open(const Blob& bytes) {
    return crdt::open<L>(coterie::detail::blob_bytes(bytes));
}

/// Opens any contiguous bytes or characters, within the given limits.
template <sealable L, coterie::detail::foreign_blob Blob>
[[nodiscard]] expected<L, decode_error> open(const Blob& bytes, const decode_limits& limits) {
    return crdt::open<L>(coterie::detail::blob_bytes(bytes), limits);
}

/// Opens `size` bytes at `data`. Requires: size >= 0.
template <sealable L, coterie::detail::blob_element Byte, std::integral Size>
[[nodiscard]] expected<L, decode_error> open(const Byte* data, Size size) {
    return crdt::open<L>(coterie::detail::blob_bytes(data, size));
}

/// Opens `size` bytes at `data`, within the given limits. Requires: size >= 0.
template <sealable L, coterie::detail::blob_element Byte, std::integral Size>
[[nodiscard]] expected<L, decode_error> open(const Byte* data, Size size,
                                             const decode_limits& limits) {
    return crdt::open<L>(coterie::detail::blob_bytes(data, size), limits);
}

// --- details ---------------------------------------------------------------------------------------

namespace detail {

inline constexpr std::array envelope_magic{std::byte{'C'}, std::byte{'R'}, std::byte{'D'},
                                           std::byte{'T'}};
inline constexpr std::size_t checksum_size = 4;

/// A type whose bytes have changed since the first envelope.
template <class L>
concept has_later_envelope = requires { codec<L>::envelope_version; };

inline constexpr std::uint8_t version_with_signature = 3;
inline constexpr std::uint8_t version_with_padding = 4;
inline constexpr std::uint8_t newest_envelope_version = 5;
inline constexpr std::uint8_t padding_tag = 127;  // No type has this number.
inline constexpr std::size_t memory_per_byte = 128;

template <class L>
inline constexpr std::uint8_t version_without_signature = 1;
template <has_later_envelope L>
inline constexpr std::uint8_t version_without_signature<L> = codec<L>::envelope_version;

template <class L>
std::vector<std::byte> signature_bytes() {
    std::vector<std::byte> bytes;
    writer w(bytes);
    write_crdt_signature<L>(w);
    return bytes;
}

/// `type` is the signature, or the type alone in a version without one.
template <class L>
std::vector<std::byte> seal_as(std::uint8_t version, std::span<const std::byte> type,
                               const L& value, std::size_t padding = 0) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.raw(envelope_magic);
    w.version(version);
    if (padding != 0) {
        w.fixed(padding_tag);
        w.bytes(std::vector<std::byte>(padding));
    }
    w.raw(type);
    encode_to(w, value);
    w.fixed(crc32c(bytes));
    return bytes;
}

/// Returns the oldest version that can hold a value, so that as many releases as possible can open it.
inline std::uint8_t envelope_version_for(std::span<const std::byte> signature,
                                         bool is_padded) noexcept {
    return std::max(first_version_of(signature),
                    is_padded ? version_with_padding : version_with_signature);
}

template <class L>
std::vector<std::byte> seal_with_signature(const L& value, std::size_t padding = 0) {
    const std::vector<std::byte> signature = signature_bytes<L>();
    return seal_as(envelope_version_for(signature, padding != 0), signature, value, padding);
}

/// Returns the default limits, raised in proportion to an input of `size` bytes.
constexpr decode_limits limits_for_input(std::size_t size) noexcept {
    constexpr std::size_t most = ~std::size_t{0}, least = decode_limits().max_memory;
    const std::size_t memory = size > most / memory_per_byte ? most : size * memory_per_byte;
    const std::size_t bytes = decode_limits().max_bytes;
    return coterie::detail::stored_limits(size > bytes ? size : bytes,
                                          memory > least ? memory : least);
}

/// Returns the most memory that a value may take without padding. The same types may take more memory on the reader's
/// platform, so half of the limit stays free.
constexpr std::size_t memory_without_padding(std::size_t size) noexcept {
    return limits_for_input(size).max_memory / 2;
}

/// Tells an envelope from a damaged one, and both from bytes that never were one.
[[nodiscard]] inline expected<void, decode_error> check_frame(
    std::span<const std::byte> bytes) noexcept {
    constexpr std::size_t shortest = envelope_magic.size() + 2 + checksum_size;
    const auto head = bytes.first(std::min(bytes.size(), envelope_magic.size()));
    const bool has_magic = std::equal(head.begin(), head.end(), envelope_magic.begin());
    constexpr decode_error no_envelope{decode_errc::invalid_value, 0, decode_mismatch::no_envelope};
    if (bytes.size() < shortest)
        return unexpected(has_magic ? decode_error{decode_errc::truncated, bytes.size()}
                                    : no_envelope);

    // The sum is taken over the right magic number. If it fits beside a wrong one, damage has hit just that number.
    const std::size_t end = bytes.size() - checksum_size;
    const std::uint32_t sum = crc32c(bytes.first(end).subspan(head.size()), crc32c(envelope_magic));
    const bool fits = reader(bytes.subspan(end)).fixed<std::uint32_t>() == sum;
    if (has_magic && fits) return {};
    return unexpected(has_magic || fits ? decode_error{decode_errc::damaged, end} : no_envelope);
}

/// Reads the bytes of an envelope before its checksum. Requires: they begin with the magic number.
template <class L>
[[nodiscard]] expected<L, decode_error> read_envelope(reader& r) {
    const auto other_type = [](std::size_t offset) {
        return unexpected(
            decode_error{decode_errc::invalid_value, offset, decode_mismatch::other_type});
    };
    (void)r.raw(envelope_magic.size());
    const std::uint8_t version = r.version(newest_envelope_version);
    if (version >= version_with_signature) {
        const std::size_t begin = r.offset();
        const bool is_padded = reader(r).fixed<std::uint8_t>() == padding_tag;
        if (is_padded) {
            (void)r.fixed<std::uint8_t>();
            (void)r.bytes();
        }
        const std::size_t signature = r.offset();
        check_signature(r, signature_bytes<L>());
        if (!r.ok() && r.error().code == decode_errc::invalid_value)
            return other_type(r.error().offset);
        // The writer takes a later version only for what needs it, so a value has one envelope.
        if (r.ok() && version != envelope_version_for(r.read_since(signature), is_padded))
            return unexpected(decode_error{decode_errc::unsupported_version, begin - 1});
    } else if (version == 0 || version > version_without_signature<L>) {
        r.fail(decode_errc::unsupported_version);
    } else if (r.fixed<std::uint8_t>() != static_cast<std::uint8_t>(L::type_on_wire)) {
        return other_type(r.offset() - 1);
    }
    if constexpr (has_later_envelope<L>) {
        if (r.ok() && codec<L>::has_version(r) != (version > 1))
            return unexpected(decode_error{decode_errc::invalid_value, r.offset()});
    }
    return coterie::detail::read_to_end<L>(r);
}

/// Reads back the envelope of a value, and pads it if `open` would not allow the memory. Errors: those of the decoder.
template <class L>
[[nodiscard]] expected<void, decode_error> make_openable(std::vector<std::byte>& bytes,
                                                         const L& value) {
    const std::span<const std::byte> sealed(bytes.data(), bytes.size() - checksum_size);
    reader r(sealed, coterie::detail::stored_limits());
    if (const auto read = read_envelope<L>(r); !read.has_value()) return unexpected(read.error());
    const std::size_t memory = r.limits().max_memory - coterie::detail::wire_access::memory_left(r);
    if (memory > memory_without_padding(bytes.size()))
        bytes = seal_with_signature(value, memory / (memory_per_byte / 2) + 1 - bytes.size());
    return {};
}

}  // namespace detail

template <sealable L>
std::vector<std::byte> seal(const L& value) {
    std::vector<std::byte> bytes = detail::seal_with_signature(value);
    if constexpr (!detail::is_flat<L>) {
        const auto bound = detail::most_decoded_memory(value, bytes.size());
        if (bound.has_value() && *bound <= detail::memory_without_padding(bytes.size()))
            return bytes;
        detail::make_openable(bytes, value).value();
    }
    return bytes;
}

template <sealable L>
expected<std::vector<std::byte>, decode_error> try_seal(const L& value) {
    std::vector<std::byte> bytes = detail::seal_with_signature(value);
    const auto read_back = detail::make_openable(bytes, value);
    if (!read_back.has_value()) return unexpected(read_back.error());
    return bytes;
}

template <sealable L>
expected<std::vector<std::byte>, decode_error> try_seal(const L& value,
                                                        const decode_limits& limits) {
    std::vector<std::byte> bytes = detail::seal_with_signature(value);
    const auto read_back = crdt::open<L>(bytes, limits);
    if (!read_back.has_value()) return unexpected(read_back.error());
    return bytes;
}

template <sealable L>
expected<L, decode_error> open(std::span<const std::byte> bytes) {
    return crdt::open<L>(bytes, detail::limits_for_input(bytes.size()));
}

template <sealable L>
expected<L, decode_error> open(std::span<const std::byte> bytes, const decode_limits& limits) {
    if (const auto framed = detail::check_frame(bytes); !framed.has_value())
        return unexpected(framed.error());
    reader r(bytes.first(bytes.size() - detail::checksum_size), limits);
    return detail::read_envelope<L>(r);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt
