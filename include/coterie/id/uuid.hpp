// SPDX-License-Identifier: BSL-1.0
#pragma once

// A UUID of RFC 9562: 128 bits, written as 36 characters of hexadecimal with hyphens. Take version 7 for new keys: it
// begins with 48 bits of Unix milliseconds and sorts by time. Take version 4 where the time of creation is a secret:
// all its bits are random. If nothing asks for the UUID format, take a ULID: it is shorter and has six more random
// bits.
//
//   v7   127              80 79    76 75         64 63    62 61                       0
//        | unix_ts_ms : 48 | ver : 4 | rand_a : 12 | var : 2 |      rand_b : 62       |
//
// The order by value, by bytes and by text (in one case) is the same.
// Source: RFC 9562, "Universally Unique IDentifiers (UUIDs)", 2024.

#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <ratio>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/detail/blob.hpp>
#include <coterie/id/detail/hex.hpp>
#include <coterie/id/detail/streams.hpp>
#include <coterie/id/detail/text128.hpp>
#include <coterie/id/detail/text_x86.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/ulid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The family of a UUID: the top bits of its ninth byte.
/// Source: RFC 9562, section 4.1.
enum class uuid_variant : std::uint8_t {
    ncs,        ///< 0xx: Apollo NCS, and the nil UUID
    rfc9562,    ///< 10x: this RFC and its predecessors; `version()` has a meaning only here
    microsoft,  ///< 110: early Windows GUIDs
    future,     ///< 111: reserved, and the max UUID
};

[[nodiscard]] constexpr const char* describe(uuid_variant variant) noexcept {
    switch (variant) {
        case uuid_variant::ncs: return "NCS";
        case uuid_variant::rfc9562: return "RFC 9562";
        case uuid_variant::microsoft: return "Microsoft";
        case uuid_variant::future: return "reserved";
    }
    return "unknown variant";
}

/// A UUID of any version. A regular type; the default is the nil UUID.
class uuid {
public:
    /// The number of characters of its text.
    static constexpr std::size_t max_text_size = 36;

    constexpr uuid() = default;

    /// Reads 36 characters, "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx", in upper or lower case.
    ///
    /// Errors: wrong_length; invalid_character (a missing or misplaced hyphen among them). Any version
    /// and variant is taken. Never reads past `text`. Complexity: constant.
    [[nodiscard]] static constexpr expected<uuid, parse_error> parse(
        std::string_view text) noexcept;

    /// Reads as `parse` does, and also text in braces, after "urn:uuid:", or without any hyphens.
    [[nodiscard]] static constexpr expected<uuid, parse_error> parse_lenient(
        std::string_view text) noexcept;

    /// Makes a UUID of its 16 bytes, big-endian. Any 16 bytes are a UUID of some kind.
    [[nodiscard]] static constexpr uuid from_bytes(std::span<const std::byte, 16> bytes) noexcept;

    /// Makes an id of bytes of unchecked length, such as a vector, a string or a database blob.
    /// Errors: wrong_length.
    template <detail::blob Blob>
    [[nodiscard]] static expected<uuid, parse_error> from_blob(const Blob& blob) noexcept {
        return from_blob(std::data(blob), static_cast<std::size_t>(std::size(blob)));
    }
    [[nodiscard]] static expected<uuid, parse_error> from_blob(const void* data,
                                                               std::size_t size) noexcept {
        return detail::id_of_blob<uuid, 16>(data, size);
    }

    /// Makes a UUID of two words: bits 127 to 64, and 63 to 0.
    [[nodiscard]] static constexpr uuid from_words(std::uint64_t high, std::uint64_t low) noexcept;

    /// Makes a UUID with the same 128 bits as a ULID. It sets no version and no variant, so it is a version 7 only by
    /// chance.
    [[nodiscard]] static constexpr uuid from_ulid(const ulid& id) noexcept;

    /// Makes a version 4 UUID with 122 of these random bits.
    [[nodiscard]] static constexpr uuid compose_v4(std::span<const std::byte, 16> random) noexcept;

    /// Makes a version 7 UUID of a time and 74 of these random bits. Errors: before_epoch, time_exhausted (48 bits).
    [[nodiscard]] static constexpr expected<uuid, id_errc> compose_v7(
        sys_milliseconds t, std::span<const std::byte, 10> random) noexcept;

    /// Returns the smallest version 7 UUID of a millisecond: the begin of a search by time.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<uuid, id_errc> min_at(sys_milliseconds t) noexcept;

    /// Returns the largest version 7 UUID of a millisecond: the end of a search by time, included.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<uuid, id_errc> max_at(sys_milliseconds t) noexcept;

    /// `min_at` and `max_at` also take a time in any other unit, and round it down.
    template <class Duration>
    [[nodiscard]] static constexpr expected<uuid, id_errc> min_at(
        std::chrono::sys_time<Duration> t) noexcept {
        return min_at(detail::whole_milliseconds(t));
    }
    template <class Duration>
    [[nodiscard]] static constexpr expected<uuid, id_errc> max_at(
        std::chrono::sys_time<Duration> t) noexcept {
        return max_at(detail::whole_milliseconds(t));
    }

    /// Returns whether all bits are zero, as in a default id.
    [[nodiscard]] constexpr bool is_nil() const noexcept { return bits_ == detail::bits128(); }

    /// Returns the family of the UUID.
    [[nodiscard]] constexpr uuid_variant variant() const noexcept;

    /// Returns the four version bits: 1 to 8 if the variant is rfc9562. For other variants they have no meaning.
    [[nodiscard]] constexpr unsigned version() const noexcept {
        return static_cast<unsigned>(bits_.high >> 12 & 0xF);
    }

    /// Returns the time when the UUID was made, by the clock of its maker, rounded down. Returns nothing unless the
    /// version is 1, 6 or 7.
    [[nodiscard]] constexpr std::optional<sys_milliseconds> timestamp() const noexcept;

    /// Returns the next version 7 UUID of the same millisecond: the 74 random bits plus one.
    /// Errors: not_time_ordered if it is no version 7; no_successor if the random bits are all ones.
    [[nodiscard]] constexpr expected<uuid, id_errc> successor() const noexcept;

    /// Returns the ULID with the same 128 bits. The ULID of a version 7 UUID has the same time.
    [[nodiscard]] constexpr ulid to_ulid() const noexcept {
        return ulid::from_words(bits_.high, bits_.low);
    }

    /// Returns the 16 bytes, big-endian. They sort as the ids do.
    [[nodiscard]] constexpr std::array<std::byte, 16> bytes() const noexcept {
        return bits_.bytes();
    }
    [[nodiscard]] constexpr std::uint64_t high() const noexcept { return bits_.high; }
    [[nodiscard]] constexpr std::uint64_t low() const noexcept { return bits_.low; }

    /// Writes the 36 characters, in lower case and without a terminating zero. Returns: the end of the text.
    constexpr char* to_chars(std::span<char, max_text_size> out) const noexcept;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::string to_string() const;

    /// Returns the value of std::hash.
    [[nodiscard]] constexpr std::size_t hash() const noexcept { return bits_.hash(); }

    friend constexpr auto operator<=>(const uuid&, const uuid&) = default;

private:
    static constexpr std::uint64_t version_bits = 0xF000;
    static constexpr std::uint64_t variant_bits = std::uint64_t{3} << 62;
    static constexpr std::uint64_t rfc_variant = std::uint64_t{2} << 62;

    explicit constexpr uuid(const detail::bits128& bits) noexcept : bits_(bits) {}

    // A v7 of a millisecond and the bits around version and variant, which are overwritten.
    static constexpr expected<uuid, id_errc> v7_from(sys_milliseconds t, std::uint64_t rand_a,
                                                     std::uint64_t rand_b) noexcept;

    detail::bits128 bits_;
};

inline namespace literals {

/// Makes a UUID of a literal such as "017f22e2-79b0-7cc3-98c4-dc0c0c07398f"_uuid. Invalid text does not compile.
consteval uuid operator""_uuid(const char* text, std::size_t size) {
    return detail::id_literal<uuid>(text, size);
}

}  // namespace literals

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <>
inline constexpr bool is_id<uuid> = true;

/// Whether a text begins with "urn:uuid:", in any case.
constexpr bool has_urn_prefix(std::string_view text) noexcept {
    constexpr std::string_view urn = "urn:uuid:";
    if (text.size() < urn.size()) return false;
    for (std::size_t i = 0; i < urn.size(); ++i) {
        const char c = text[i];
        if ((c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c) != urn[i]) return false;
    }
    return true;
}

/// The text of a UUID (text128.hpp).
struct uuid_text {
    static constexpr std::size_t size = uuid_size;
    static constexpr auto encode = uuid_encode;
    static constexpr auto write = write_uuid_text;
    static constexpr auto read = read_uuid_text;

    [[nodiscard]] static constexpr expected<bits128, parse_error> decode(
        std::string_view text) noexcept {
        return uuid_decode(text, true, 0);
    }
    [[nodiscard]] static constexpr expected<bits128, parse_error> decode_lenient(
        std::string_view text) noexcept;
};

constexpr expected<bits128, parse_error> uuid_text::decode_lenient(std::string_view text) noexcept {
    const std::size_t brace = text.starts_with('{') ? 1 : 0;
    const std::size_t prefix = has_urn_prefix(text) ? 9 : brace;
    const std::size_t digits =
        text.size() - prefix - brace;  // of a text of neither length, a guess
    const bool hyphens =
        digits == 36 || (digits != 32 && text.size() > prefix + 8 && text[prefix + 8] == '-');
    const std::size_t end = prefix + (hyphens ? 36 : 32);
    if (text.size() != end + brace) {
        return wrong_length(text.size(), end + brace);
    }
    const auto bits = uuid_decode(text.substr(prefix, end - prefix), hyphens, prefix);
    if (bits.has_value() && brace != 0 && text[end] != '}') {
        return unexpected(parse_error{parse_errc::invalid_character, end});
    }
    return bits;
}

}  // namespace detail

constexpr expected<uuid, parse_error> uuid::parse(std::string_view text) noexcept {
    return detail::parse_id<uuid, detail::uuid_text>(text);
}

constexpr expected<uuid, parse_error> uuid::parse_lenient(std::string_view text) noexcept {
    return detail::id_of<uuid>(detail::uuid_text::decode_lenient(text));
}

constexpr uuid uuid::from_bytes(
    std::span<const std::byte, 16> bytes) noexcept {  // For any other length, call from_blob.
    return uuid(detail::bits128::from_bytes(bytes));
}

constexpr uuid uuid::from_words(std::uint64_t high, std::uint64_t low) noexcept {
    return uuid({high, low});
}

constexpr uuid uuid::from_ulid(const ulid& id) noexcept { return from_words(id.high(), id.low()); }

constexpr uuid uuid::compose_v4(std::span<const std::byte, 16> random) noexcept {
    const auto bits = detail::bits128::from_bytes(random);
    return from_words((bits.high & ~version_bits) | 0x4000,
                      (bits.low & ~variant_bits) | rfc_variant);
}

constexpr expected<uuid, id_errc> uuid::v7_from(sys_milliseconds t, std::uint64_t rand_a,
                                                std::uint64_t rand_b) noexcept {
    const auto unix_ms = detail::unix_ms48(t);
    if (!unix_ms.has_value()) return unexpected(unix_ms.error());
    return from_words(*unix_ms << 16 | 0x7000 | (rand_a & 0xFFF),
                      (rand_b & ~variant_bits) | rfc_variant);
}

constexpr expected<uuid, id_errc> uuid::compose_v7(sys_milliseconds t,
                                                   std::span<const std::byte, 10> random) noexcept {
    return v7_from(t, detail::load<std::uint16_t, std::endian::big>(random.data()),
                   detail::load<std::uint64_t, std::endian::big>(random.data() + 2));
}

constexpr expected<uuid, id_errc> uuid::min_at(sys_milliseconds t) noexcept {
    return v7_from(t, 0, 0);
}

constexpr expected<uuid, id_errc> uuid::max_at(sys_milliseconds t) noexcept {
    return v7_from(t, ~std::uint64_t{0}, ~std::uint64_t{0});
}

constexpr uuid_variant uuid::variant() const noexcept {
    const auto top = bits_.low >> 61;
    if (top < 4) return uuid_variant::ncs;
    if (top < 6) return uuid_variant::rfc9562;
    return top == 6 ? uuid_variant::microsoft : uuid_variant::future;
}

constexpr std::optional<sys_milliseconds> uuid::timestamp() const noexcept {
    if (variant() != uuid_variant::rfc9562) return std::nullopt;
    if (version() == 7) return detail::from_unix_ms48(bits_.high >> 16);
    // Versions 1 and 6 count 100 ns since the Gregorian reform, in differently ordered pieces.
    std::uint64_t ticks = 0;
    if (version() == 6) {
        ticks = bits_.high >> 16 << 12 | (bits_.high & 0xFFF);
    } else if (version() == 1) {
        ticks = (bits_.high & 0xFFF) << 48 | (bits_.high >> 16 & 0xFFFF) << 32 | bits_.high >> 32;
    } else {
        return std::nullopt;
    }
    using ticks_100ns = std::chrono::duration<std::int64_t, std::ratio<1, 10'000'000>>;
    constexpr std::chrono::sys_days gregorian = std::chrono::year{1582} / 10 / 15;
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> it is
    return std::chrono::floor<std::chrono::milliseconds>(
        gregorian + ticks_100ns(static_cast<std::int64_t>(ticks)));
}

constexpr expected<uuid, id_errc> uuid::successor() const noexcept {
    if (variant() != uuid_variant::rfc9562 || version() != 7) {
        return unexpected(id_errc::not_time_ordered);
    }
    if ((~bits_.low & ~variant_bits) != 0) return from_words(bits_.high, bits_.low + 1);
    if ((~bits_.high & 0xFFF) != 0) return from_words(bits_.high + 1, rfc_variant);
    return unexpected(id_errc::no_successor);
}

constexpr char* uuid::to_chars(std::span<char, max_text_size> out) const noexcept {
    return detail::write_id<detail::uuid_text>(bits_, out);
}

COTERIE_DETAIL_CONSTEXPR std::string uuid::to_string() const { return coterie::to_string(*this); }

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id

template <>
struct std::hash<coterie::id::uuid> {
    /// Lets `keyed_hash` hash the bytes with its secret key.
    using compares_all_bytes = void;

    constexpr std::size_t operator()(const coterie::id::uuid& x) const noexcept { return x.hash(); }
};
