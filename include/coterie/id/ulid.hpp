// SPDX-License-Identifier: BSL-1.0
#pragma once

// A ULID: 48 bits of Unix milliseconds, then 80 random bits, written as 26 characters of Crockford's base 32. Use it
// for keys that sort by time, that any machine makes without asking others, and that travel as text. Do not use it
// where the time of creation is a secret.
//
//   bits 127                      80 79                                             0
//       |        unix_ms : 48       |                  random : 80                  |
//
// The order by value, by text and by bytes is the same. This header has the value. To make new ULIDs, see generate.hpp
// and ulid_generator.hpp.
// Source: the ULID specification, github.com/ulid/spec.

#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/detail/blob.hpp>
#include <coterie/id/detail/crockford.hpp>
#include <coterie/id/detail/streams.hpp>
#include <coterie/id/detail/text128.hpp>
#include <coterie/id/detail/text_x86.hpp>
#include <coterie/id/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// A 128-bit id that sorts by its time. A regular type; the default is all zero bits.
class ulid {
public:
    /// The number of characters of its text.
    static constexpr std::size_t max_text_size = 26;

    constexpr ulid() = default;

    /// Reads the 26 characters of the specification, in upper or lower case.
    ///
    /// Errors: wrong_length; invalid_character (I, L, O and U among them); out_of_range for what needs
    /// more than 128 bits ("8ZZZ..."). Never reads past `text`. Complexity: constant.
    [[nodiscard]] static constexpr expected<ulid, parse_error> parse(
        std::string_view text) noexcept;

    /// Reads as `parse` does, and also takes I and L for 1, and O for 0, for text that people type.
    [[nodiscard]] static constexpr expected<ulid, parse_error> parse_lenient(
        std::string_view text) noexcept;

    /// Makes a ULID of its 16 bytes, big-endian. Any 16 bytes are a ULID.
    [[nodiscard]] static constexpr ulid from_bytes(std::span<const std::byte, 16> bytes) noexcept;

    /// Makes an id of bytes of unchecked length, such as a vector, a string or a database blob.
    /// Errors: wrong_length.
    template <detail::blob Blob>
    [[nodiscard]] static expected<ulid, parse_error> from_blob(const Blob& blob) noexcept {
        return from_blob(std::data(blob), static_cast<std::size_t>(std::size(blob)));
    }
    [[nodiscard]] static expected<ulid, parse_error> from_blob(const void* data,
                                                               std::size_t size) noexcept {
        return detail::id_of_blob<ulid, 16>(data, size);
    }

    /// Makes a ULID of two words: bits 127 to 64, and 63 to 0.
    [[nodiscard]] static constexpr ulid from_words(std::uint64_t high, std::uint64_t low) noexcept;

    /// Makes the id of a time and 80 random bits. Errors: before_epoch, time_exhausted (48 bits).
    [[nodiscard]] static constexpr expected<ulid, id_errc> compose(
        sys_milliseconds t, std::span<const std::byte, 10> random) noexcept;

    /// Returns the smallest id of a millisecond: the begin of a search by time.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<ulid, id_errc> min_at(sys_milliseconds t) noexcept;

    /// Returns the largest id of a millisecond: the end of a search by time, included.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<ulid, id_errc> max_at(sys_milliseconds t) noexcept;

    /// `min_at` and `max_at` also take a time in any other unit, and round it down.
    template <class Duration>
    [[nodiscard]] static constexpr expected<ulid, id_errc> min_at(
        std::chrono::sys_time<Duration> t) noexcept {
        return min_at(detail::whole_milliseconds(t));
    }
    template <class Duration>
    [[nodiscard]] static constexpr expected<ulid, id_errc> max_at(
        std::chrono::sys_time<Duration> t) noexcept {
        return max_at(detail::whole_milliseconds(t));
    }

    /// Returns whether all bits are zero, as in a default id.
    [[nodiscard]] constexpr bool is_nil() const noexcept { return bits_ == detail::bits128(); }

    /// Returns the time when the id was made, by the clock of its maker. (Calendar functions of <chrono> end in the
    /// year 32767.)
    [[nodiscard]] constexpr sys_milliseconds timestamp() const noexcept;

    /// Returns the 80 bits that are not time.
    [[nodiscard]] constexpr std::array<std::byte, 10> random() const noexcept;

    /// Returns the next id of the same millisecond: the random bits plus one. It never changes the time.
    /// Errors: no_successor, if the random bits are all ones.
    [[nodiscard]] constexpr expected<ulid, id_errc> successor() const noexcept;

    /// Returns the 16 bytes, big-endian. They sort as the ids do.
    [[nodiscard]] constexpr std::array<std::byte, 16> bytes() const noexcept {
        return bits_.bytes();
    }
    [[nodiscard]] constexpr std::uint64_t high() const noexcept { return bits_.high; }
    [[nodiscard]] constexpr std::uint64_t low() const noexcept { return bits_.low; }

    /// Writes the 26 characters, in upper case and without a terminating zero. Returns: the end of the text.
    constexpr char* to_chars(std::span<char, max_text_size> out) const noexcept;
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::string to_string() const;

    /// Returns the value of std::hash.
    [[nodiscard]] constexpr std::size_t hash() const noexcept { return bits_.hash(); }

    friend constexpr auto operator<=>(const ulid&, const ulid&) = default;

private:
    explicit constexpr ulid(const detail::bits128& bits) noexcept : bits_(bits) {}

    detail::bits128 bits_;
};

inline namespace literals {

/// Makes a ULID of a literal such as "01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid. Invalid text does not compile.
consteval ulid operator""_ulid(const char* text, std::size_t size) {
    return detail::id_literal<ulid>(text, size);
}

}  // namespace literals

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <>
inline constexpr bool is_id<ulid> = true;

/// The text of a ULID (text128.hpp).
struct ulid_text {
    static constexpr std::size_t size = crockford_size;
    static constexpr auto encode = crockford_encode;
    static constexpr auto decode = crockford_decode<crockford_aliases::none>;
    static constexpr auto write = write_ulid_text;
    static constexpr auto read = read_ulid_text;

    [[nodiscard]] static constexpr expected<bits128, parse_error> decode_lenient(
        std::string_view text) noexcept {
        if (text.size() != size) return wrong_length(text.size(), size);
        return crockford_decode<crockford_aliases::i_l_o>(text);
    }
};

}  // namespace detail

constexpr expected<ulid, parse_error> ulid::parse(std::string_view text) noexcept {
    return detail::parse_id<ulid, detail::ulid_text>(text);
}

constexpr expected<ulid, parse_error> ulid::parse_lenient(std::string_view text) noexcept {
    return detail::id_of<ulid>(detail::ulid_text::decode_lenient(text));
}

constexpr ulid ulid::from_bytes(
    std::span<const std::byte, 16> bytes) noexcept {  // For any other length, call from_blob.
    return ulid(detail::bits128::from_bytes(bytes));
}

constexpr ulid ulid::from_words(std::uint64_t high, std::uint64_t low) noexcept {
    return ulid({high, low});
}

constexpr expected<ulid, id_errc> ulid::min_at(sys_milliseconds t) noexcept {
    const auto unix_ms = detail::unix_ms48(t);
    if (!unix_ms.has_value()) return unexpected(unix_ms.error());
    return from_words(*unix_ms << 16, 0);
}

constexpr expected<ulid, id_errc> ulid::max_at(sys_milliseconds t) noexcept {
    const auto unix_ms = detail::unix_ms48(t);
    if (!unix_ms.has_value()) return unexpected(unix_ms.error());
    return from_words(*unix_ms << 16 | 0xFFFF, ~std::uint64_t{0});
}

constexpr expected<ulid, id_errc> ulid::compose(sys_milliseconds t,
                                                std::span<const std::byte, 10> random) noexcept {
    const auto unix_ms = detail::unix_ms48(t);
    if (!unix_ms.has_value()) return unexpected(unix_ms.error());
    return from_words(*unix_ms << 16 | detail::load<std::uint16_t, std::endian::big>(random.data()),
                      detail::load<std::uint64_t, std::endian::big>(random.data() + 2));
}

constexpr sys_milliseconds ulid::timestamp() const noexcept {
    return detail::from_unix_ms48(bits_.high >> 16);
}

constexpr std::array<std::byte, 10> ulid::random() const noexcept {
    std::array<std::byte, 10> out{};
    detail::store<std::endian::big>(static_cast<std::uint16_t>(bits_.high & 0xFFFF), out.data());
    detail::store<std::endian::big>(bits_.low, out.data() + 2);
    return out;
}

constexpr expected<ulid, id_errc> ulid::successor() const noexcept {
    const std::uint64_t low = bits_.low + 1;
    const std::uint64_t high = bits_.high + (low == 0 ? 1 : 0);
    if (high >> 16 != bits_.high >> 16) return unexpected(id_errc::no_successor);
    return from_words(high, low);
}

constexpr char* ulid::to_chars(std::span<char, max_text_size> out) const noexcept {
    return detail::write_id<detail::ulid_text>(bits_, out);
}

COTERIE_DETAIL_CONSTEXPR std::string ulid::to_string() const { return coterie::to_string(*this); }

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id

template <>
struct std::hash<coterie::id::ulid> {
    /// Lets `keyed_hash` hash the bytes with its secret key.
    using compares_all_bytes = void;

    constexpr std::size_t operator()(const coterie::id::ulid& x) const noexcept { return x.hash(); }
};
