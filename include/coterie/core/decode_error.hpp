// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors and the limits of a decoder. core/wire.hpp describes the format, and includes this header.

#include <cstddef>
#include <cstdint>

#include <coterie/core/error.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The reasons why bytes cannot be decoded.
enum class decode_errc : std::uint8_t {
    /// The input ends inside a value. To do: pass all bytes of the message.
    truncated,
    /// The value ends before the input does. To do: pass the bytes of one value alone.
    trailing_bytes,
    /// An integer takes more bytes than it needs. To do: treat the sender as faulty.
    not_minimal,
    /// An integer does not fit its type. To do: check that both sides use the same type.
    out_of_range,
    /// The type has no such value, or it is not in canonical form. To do: treat the sender as faulty.
    invalid_value,
    /// The value is larger or deeper than the limits allow. To do: see decode_limits.
    limit_exceeded,
    /// This code does not know the version of the format. To do: upgrade it.
    unsupported_version,
    /// The checksum does not fit the bytes. To do: ask for the message again.
    damaged,
    /// The value needs more memory than the limits allow. To do: see decode_limits.
    memory_exceeded,
};

[[nodiscard]] constexpr const char* describe(decode_errc code) noexcept {
    switch (code) {
        case decode_errc::truncated: return "input ends inside a value";
        case decode_errc::trailing_bytes: return "bytes left over after the value";
        case decode_errc::not_minimal: return "integer not in its shortest form";
        case decode_errc::out_of_range: return "integer out of range";
        case decode_errc::invalid_value: return "invalid value";
        case decode_errc::limit_exceeded: return "limit exceeded";
        case decode_errc::unsupported_version: return "unsupported format version";
        case decode_errc::damaged: return "checksum does not match";
        case decode_errc::memory_exceeded: return "more memory needed than the limit allows";
    }
    return "unknown decode error";
}

/// Why `crdt::open` has refused bytes as `invalid_value`, if they are no damaged value but something else.
enum class decode_mismatch : std::uint8_t {
    /// The code of the error says all that is known.
    none,
    /// The envelope is whole, and holds another type. To do: open it as the type that was sealed.
    other_type,
    /// The bytes do not begin as an envelope does. To do: read the bytes of `encode` by `decode`, or check the file's name.
    no_envelope,
};

[[nodiscard]] constexpr const char* describe(decode_mismatch mismatch) noexcept {
    switch (mismatch) {
        case decode_mismatch::none: return "no mismatch";
        case decode_mismatch::other_type: return "another type was sealed";
        case decode_mismatch::no_envelope: return "no envelope of crdt::seal";
    }
    return "unknown mismatch";
}

/// The reason why bytes cannot be decoded, and the offset of the wrong value.
struct decode_error {
    decode_errc code;
    std::size_t offset;
    decode_mismatch mismatch = decode_mismatch::none;

    /// Appends "invalid value at byte 7" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        if (mismatch == decode_mismatch::none) {
            detail::append_error_at(out, code, "byte", offset);
        } else {
            detail::append_error_at(out, mismatch, "byte", offset);
        }
    }

    friend constexpr bool operator==(const decode_error&, const decode_error&) = default;
};

/// The release that wrote some bytes.
///
/// Two releases wrote a `retry::call_record` and a `crdt::or_map` of counters in different layouts under one version.
/// A decoder tries both layouts, unless the caller names the release. Bytes of later releases name their layout.
enum class wire_release : std::uint8_t {
    unknown,         ///< the decoder finds the layout
    commit_6e15778,  ///< 0.1.0
    commit_ec43dc4,  ///< 0.1.1
};

/// The limits of a decoder. The defaults suit a message between peers.
struct decode_limits {
    std::size_t max_bytes = 64 * 1024 * 1024;  ///< bytes of the whole input
    std::size_t max_elements = 1 << 24;  ///< elements of one column, or characters of one string
    std::size_t max_depth = 64;          ///< values within values; two for a tree's level
    /// Bytes that decoding holds at any time. Some values take a hundred times as much memory as their encoding.
    /// Each allocation is checked against an upper bound, which can be a few times the final size.
    std::size_t max_memory = 256 * 1024 * 1024;
    /// The release that wrote the bytes. The decoder then accepts no old layout of another release.
    wire_release written_by = wire_release::unknown;

    /// Returns the limits for bytes that a release stored: its name, and the defaults that it had.
    ///
    /// 0.1.0 had no limit of memory, so use its limits only for bytes that you trust.
    [[nodiscard]] static constexpr decode_limits of(wire_release release) noexcept {
        decode_limits limits{.written_by = release};
        if (release == wire_release::commit_6e15778) limits.max_memory = ~std::size_t{0};
        return limits;
    }
};

namespace detail {

/// Returns the limits of a value that was stored, or sent in parts. It may have grown far beyond a message, also in
/// depth. Only the stack limits the depth, since a decoder recurses.
[[nodiscard]] constexpr decode_limits stored_limits(std::size_t bytes = ~std::size_t{0},
                                                    std::size_t memory = ~std::size_t{0}) noexcept {
    return {.max_bytes = bytes, .max_elements = bytes, .max_depth = 1024, .max_memory = memory};
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI
