// SPDX-License-Identifier: BSL-1.0
#pragma once

// Appends integers, strings and columns to a vector of bytes. core/wire.hpp describes the format, and includes this
// header.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <type_traits>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/wire_word.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Appends encoded values to a vector of bytes, which the caller owns and may reuse.
///
/// Complexity: amortised constant for each byte. Thread safety: none.
class writer {
public:
    explicit constexpr writer(std::vector<std::byte>& out) noexcept : out_(&out) {}

    /// An unsigned integer in 1 to 10 bytes of 7 bits, least significant first.
    COTERIE_DETAIL_CONSTEXPR void varint(std::uint64_t value);
    /// A signed integer, zigzag: 0, -1, 1, -2 ... become 0, 1, 2, 3 ...
    COTERIE_DETAIL_CONSTEXPR void svarint(std::int64_t value);
    /// An unsigned integer in sizeof(T) bytes, little-endian.
    template <detail::wire_word T>
    constexpr void fixed(T value);
    /// One byte, 0 or 1.
    constexpr void boolean(bool value) { fixed<std::uint8_t>(value ? 1 : 0); }
    /// The version of the format that follows, one byte.
    constexpr void version(std::uint8_t number) { fixed(number); }
    /// Bytes as they are, without a length.
    COTERIE_DETAIL_CONSTEXPR void raw(std::span<const std::byte> bytes);
    /// A length and that many bytes.
    COTERIE_DETAIL_CONSTEXPR void bytes(std::span<const std::byte> bytes);
    /// A length and that many characters.
    COTERIE_DETAIL_CONSTEXPR void string(std::string_view text);
    /// A count and that many varints, one after another.
    COTERIE_DETAIL_CONSTEXPR void varint_column(std::span<const std::uint64_t> values);
    /// A count and that many little-endian integers: on most machines one copy.
    template <detail::wire_word T>
    constexpr void fixed_column(std::span<const T> values);

    /// Returns the number of bytes in the vector.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::size_t size() const noexcept {
        return out_->size();
    }
    /// Returns a view of the bytes from an offset on. It is valid until more is written. Requires: offset <= size().
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::span<const std::byte> written_since(
        std::size_t offset) const {
        COTERIE_ASSERT(offset <= out_->size());
        return std::span<const std::byte>(*out_).subspan(offset);
    }

private:
    friend struct detail::wire_access;

    std::vector<std::byte>* out_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A few numbers of at most `Most` bytes, put together on the stack: `writer::raw` appends them at once, which costs less than one
/// after another.
template <std::size_t Most>
class number_run {
public:
    constexpr void varint(std::uint64_t value) noexcept {
        for (; value >= 0x80; value >>= 7) bytes_[size_++] = static_cast<std::byte>(value | 0x80);
        bytes_[size_++] = static_cast<std::byte>(value);
    }
    template <wire_word T>
    constexpr void fixed(T value) noexcept {
        store<std::endian::little>(value, bytes_.data() + size_);
        size_ += sizeof(T);
    }
    [[nodiscard]] constexpr std::span<const std::byte> bytes() const noexcept {
        return std::span(bytes_).first(size_);
    }

private:
    std::array<std::byte, Most> bytes_;
    std::size_t size_ = 0;
};

}  // namespace detail

COTERIE_DETAIL_CONSTEXPR void writer::varint(std::uint64_t value) {
    if (value < 0x80) return out_->push_back(static_cast<std::byte>(value));
    detail::number_run<10> run;
    run.varint(value);
    raw(run.bytes());
}

COTERIE_DETAIL_CONSTEXPR void writer::svarint(std::int64_t value) {
    const auto bits = static_cast<std::uint64_t>(value);
    varint(bits << 1 ^ (value < 0 ? ~std::uint64_t{0} : 0));
}

template <detail::wire_word T>
constexpr void writer::fixed(T value) {
    std::array<std::byte, sizeof(T)> word{};
    detail::store<std::endian::little>(value, word.data());
    raw(word);
}

COTERIE_DETAIL_CONSTEXPR void writer::raw(std::span<const std::byte> bytes) {
    out_->insert(out_->end(), bytes.data(), bytes.data() + bytes.size());
}

COTERIE_DETAIL_CONSTEXPR void writer::bytes(std::span<const std::byte> bytes) {
    varint(bytes.size());
    raw(bytes);
}

COTERIE_DETAIL_CONSTEXPR void writer::string(std::string_view text) {
    varint(text.size());
#if COTERIE_DETAIL_CONSTEXPR_CONTAINERS
    if (std::is_constant_evaluated()) {
        for (const char c : text) out_->push_back(static_cast<std::byte>(c));
        return;
    }
#endif
    raw(std::as_bytes(std::span(text)));  // one copy
}

COTERIE_DETAIL_CONSTEXPR void writer::varint_column(std::span<const std::uint64_t> values) {
    varint(values.size());
    for (const std::uint64_t value : values) varint(value);
}

template <detail::wire_word T>
constexpr void writer::fixed_column(std::span<const T> values) {
    varint(values.size());
    const std::size_t begin = out_->size();
    out_->resize(begin + values.size() * sizeof(T));
    std::byte* to = out_->data() + begin;
    for (const T value : values) {
        detail::store<std::endian::little>(value, to);
        to += sizeof(T);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
