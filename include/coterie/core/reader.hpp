// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads integers, strings and columns from bytes that may hold anything. Include core/wire.hpp, which
// describes the format and has the codecs.

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/decode_error.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/wire_word.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {
class layout_search;
}  // namespace detail

/// Reads encoded values from bytes that may hold anything.
///
/// It does not own the bytes. It keeps the first error, and every later read returns zero or nothing. Check `ok()` in
/// loops, and return `result(value)` at the end. Thread safety: none.
class reader {
public:
    explicit constexpr reader(std::span<const std::byte> input,
                              const decode_limits& limits = {}) noexcept;

    /// The inverse of writer::varint. Errors: truncated, not_minimal, out_of_range.
    constexpr std::uint64_t varint() noexcept;
    /// The inverse of writer::svarint. Errors: as varint.
    constexpr std::int64_t svarint() noexcept;
    /// The inverse of writer::fixed. Errors: truncated.
    template <detail::wire_word T>
    constexpr T fixed() noexcept;
    /// Errors: truncated; invalid_value for anything but 0 and 1.
    constexpr bool boolean() noexcept;
    /// Reads a format version and returns it. Errors: truncated; unsupported_version if it is above `newest`.
    constexpr std::uint8_t version(std::uint8_t newest) noexcept;
    /// A view of the next `size` bytes. Errors: truncated.
    constexpr std::span<const std::byte> raw(std::size_t size) noexcept;
    /// A view of a length-prefixed run of bytes. Errors: as varint; limit_exceeded, truncated.
    constexpr std::span<const std::byte> bytes() noexcept;
    /// A view of a length-prefixed text; its characters are not checked. Errors: as bytes.
    std::string_view string() noexcept;
    /// A count of elements of which each takes at least `min_size` bytes. Requires: min_size > 0.
    /// Errors: as varint; limit_exceeded; truncated if the remaining bytes cannot hold so many.
    constexpr std::size_t count(std::size_t min_size = 1) noexcept;
    /// Counts the memory of `number` elements of `size` bytes, before a decoder allocates it.
    /// Errors: memory_exceeded, where all that was counted is above the limit. Returns: ok().
    constexpr bool count_memory(std::size_t number, std::size_t size) noexcept;
    /// Counts the memory of a vector of `number` elements of `size` bytes. Returns: for how many of them to
    /// reserve room. All reservations of a reader together take no more memory than its input; beyond them
    /// the vector doubles as elements come. Errors: memory_exceeded; then it returns 0.
    constexpr std::size_t reservable(std::size_t number, std::size_t size) noexcept;
    /// The inverse of writer::varint_column.
    COTERIE_DETAIL_CONSTEXPR std::vector<std::uint64_t> varint_column();
    /// The inverse of writer::fixed_column.
    template <detail::wire_word T>
    constexpr std::vector<T> fixed_column();
    /// Reads a value with its codec. Errors: those of the codec; limit_exceeded if it is too deep.
    template <class T>
    [[nodiscard]] constexpr expected<T, decode_error> read();
    /// Reads a value with its codec. After an error it returns a default-constructed one.
    template <std::default_initializable T>
    constexpr T value();

    /// Returns true if there was no error so far.
    [[nodiscard]] constexpr bool ok() const noexcept { return !failed_; }
    /// The first error. Requires: !ok().
    [[nodiscard]] constexpr decode_error error() const noexcept;
    /// Reports that the value read last is invalid. The first error stays. Returns: that error.
    constexpr unexpected<decode_error> fail(decode_errc code) noexcept;
    /// Returns `value`, or the first error.
    template <class T>
    [[nodiscard]] constexpr expected<std::remove_cvref_t<T>, decode_error> result(T&& value) const;
    /// Reports an error if bytes are left. Returns: ok().
    constexpr bool finish() noexcept;

    /// Returns the number of bytes that were read.
    [[nodiscard]] constexpr std::size_t offset() const noexcept { return offset_; }
    /// Returns a view of the bytes that were read from an offset on. Requires: offset <= offset().
    [[nodiscard]] constexpr std::span<const std::byte> read_since(std::size_t offset) const {
        COTERIE_ASSERT(offset <= offset_);
        return input_.subspan(offset, offset_ - offset);
    }
    /// Returns the number of bytes that are left.
    [[nodiscard]] constexpr std::size_t remaining() const noexcept {
        return input_.size() - offset_;
    }
    [[nodiscard]] constexpr const decode_limits& limits() const noexcept { return limits_; }

private:
    friend class detail::layout_search;
    friend struct detail::wire_access;

    template <class T, bool InPlace>
    constexpr expected<T, decode_error> read_with_codec();

    constexpr std::uint64_t long_varint() noexcept;
    constexpr void set_error(decode_errc code, std::size_t offset) noexcept;

    std::span<const std::byte> input_;
    decode_limits limits_;
    std::size_t offset_ = 0;
    std::size_t last_ = 0;  // where the value read last begins
    std::size_t depth_ = 0;
    std::size_t reserve_;       // bytes that may still be reserved
    std::size_t memory_;        // bytes that may still be allocated
    std::uint64_t reread_ = 0;  // bytes that were read in one layout and then again in another
    decode_error error_{};
    bool failed_ = false;
    wire_release layout_;  // the release that the caller named, or that is being tried
    bool is_layout_used_ = false;
    bool is_layout_unlikely_ = false;
};

// --- details ---------------------------------------------------------------------------------------

template <class T>
struct codec;

constexpr reader::reader(std::span<const std::byte> input, const decode_limits& limits) noexcept
    : input_(input),
      limits_(limits),
      reserve_(input.size()),
      memory_(limits.max_memory),
      layout_(limits.written_by) {
    if (input.size() > limits.max_bytes) set_error(decode_errc::limit_exceeded, limits.max_bytes);
}

constexpr void reader::set_error(decode_errc code, std::size_t offset) noexcept {
    if (failed_) return;
    failed_ = true;
    error_ = {code, offset};
}

constexpr decode_error reader::error() const noexcept {
    COTERIE_ASSERT(failed_);
    return error_;
}

constexpr unexpected<decode_error> reader::fail(decode_errc code) noexcept {
    set_error(code, last_);
    return unexpected(error_);
}

constexpr bool reader::finish() noexcept {
    if (remaining() != 0) set_error(decode_errc::trailing_bytes, offset_);
    return ok();
}

template <class T>
constexpr expected<std::remove_cvref_t<T>, decode_error> reader::result(T&& value) const {
    if (failed_) return unexpected(error_);
    return std::forward<T>(value);
}

constexpr std::uint64_t reader::varint() noexcept {
    if (failed_ || offset_ >= input_.size() || input_[offset_] >= std::byte{0x80})
        return long_varint();
    last_ = offset_;
    return std::to_integer<std::uint64_t>(input_[offset_++]);
}

constexpr std::uint64_t reader::long_varint() noexcept {
    if (failed_) return 0;
    last_ = offset_;
    std::uint64_t value = 0;
    std::size_t at = offset_;
    for (unsigned shift = 0; at < input_.size(); shift += 7) {
        const auto byte = std::to_integer<std::uint64_t>(input_[at++]);
        if (shift == 63 && byte > 1) {
            set_error(decode_errc::out_of_range, last_);
            return 0;
        }
        value |= (byte & 0x7F) << shift;
        if (byte < 0x80) {
            if (byte == 0 && shift != 0) {
                set_error(decode_errc::not_minimal, last_);
                return 0;
            }
            offset_ = at;
            return value;
        }
    }
    set_error(decode_errc::truncated, last_);
    return 0;
}

constexpr std::int64_t reader::svarint() noexcept {
    const std::uint64_t bits = varint();
    return static_cast<std::int64_t>(bits >> 1 ^ (0 - (bits & 1)));
}

template <detail::wire_word T>
constexpr T reader::fixed() noexcept {
    const auto word = raw(sizeof(T));
    return ok() ? detail::load<T, std::endian::little>(word.data()) : T{0};
}

constexpr bool reader::boolean() noexcept {
    const auto byte = fixed<std::uint8_t>();
    if (byte > 1) set_error(decode_errc::invalid_value, last_);
    return byte == 1;
}

constexpr std::uint8_t reader::version(std::uint8_t newest) noexcept {
    const auto number = fixed<std::uint8_t>();
    if (number > newest) set_error(decode_errc::unsupported_version, last_);
    return failed_ ? std::uint8_t{0} : number;
}

constexpr std::span<const std::byte> reader::raw(std::size_t size) noexcept {
    if (failed_) return {};
    last_ = offset_;
    if (size > remaining()) {
        set_error(decode_errc::truncated, last_);
        return {};
    }
    offset_ += size;
    return input_.subspan(last_, size);
}

constexpr std::span<const std::byte> reader::bytes() noexcept {
    const std::size_t begin = offset_;
    const std::size_t size = count();
    const auto view = raw(size);
    if (ok()) last_ = begin;
    return view;
}

inline std::string_view reader::string() noexcept {
    const auto view = bytes();
    return {reinterpret_cast<const char*>(view.data()), view.size()};
}

constexpr std::size_t reader::count(std::size_t min_size) noexcept {
    COTERIE_ASSERT(min_size > 0);
    const std::uint64_t number = varint();
    if (number > limits_.max_elements) {
        set_error(decode_errc::limit_exceeded, last_);
    } else if (number > remaining() / min_size) {
        set_error(decode_errc::truncated, last_);
    }
    return failed_ ? 0 : static_cast<std::size_t>(number);
}

constexpr bool reader::count_memory(std::size_t number, std::size_t size) noexcept {
    if (size != 0 && number > memory_ / size) {
        set_error(decode_errc::memory_exceeded, last_);
    } else {
        memory_ -= number * size;
    }
    return ok();
}

constexpr std::size_t reader::reservable(std::size_t number, std::size_t size) noexcept {
    COTERIE_ASSERT(size > 0);
    if (!count_memory(number, size)) return 0;
    const std::size_t most = reserve_ / size;
    if (number > most) {
        // A part from which doubling leads to `number`, and not far beyond it. The last time that a vector grows
        // it holds the half beside the whole.
        const auto doublings = std::bit_width((number - 1) / (most == 0 ? 1 : most));
        const std::size_t first = ((number - 1) >> doublings) + 1;
        const std::size_t last = first << doublings;
        if (!count_memory(last / 2 + (last - number), size)) return 0;
        number = first > most ? 0 : first;
    }
    reserve_ -= number * size;
    return number;
}

template <detail::wire_word T>
constexpr std::vector<T> reader::fixed_column() {
    std::size_t size = count(sizeof(T));
    if (!count_memory(size, sizeof(T))) size = 0;
    const auto words = raw(size * sizeof(T));
    std::vector<T> values(size);
    for (std::size_t i = 0; i < size; ++i) {
        values[i] = detail::load<T, std::endian::little>(words.data() + i * sizeof(T));
    }
    return values;
}

template <class T>
constexpr expected<T, decode_error> reader::read() {
    if (depth_ >= limits_.max_depth) set_error(decode_errc::limit_exceeded, offset_);
    if (failed_) return unexpected(error_);
    if (std::is_constant_evaluated()) {
        return read_with_codec<T, false>();
    } else {
        return read_with_codec<T, true>();
    }
}

// With one return statement, the compiler builds the value where the caller wants it. In a constant expression g++ 12
// destroys such a value too early, so there it is moved.
template <class T, bool InPlace>
constexpr expected<T, decode_error> reader::read_with_codec() {
    ++depth_;
    auto x = codec<T>::decode(*this);
    --depth_;
    // A codec may return an error of its own, or forget to ask for one that happened.
    if (!x.has_value()) set_error(x.error().code, x.error().offset);
    if (failed_) x = unexpected(error_);
    if constexpr (InPlace) {
        return x;
    } else {
        return decltype(x)(std::move(x));
    }
}

template <std::default_initializable T>
constexpr T reader::value() {
    auto x = read<T>();
    if (!x.has_value()) return T{};
    return *std::move(x);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
