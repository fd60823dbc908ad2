// SPDX-License-Identifier: BSL-1.0
#pragma once

// Encodes values as bytes, and decodes them. Each value has exactly one encoding, so equal values are equal bytes. A
// decoder accepts any input. It never reads past the end, keeps to the limits for memory and depth, and says what was
// wrong and where.
//
//   struct point { std::int64_t x, y; };
//   template <> struct coterie::codec<point> {
//       static void encode(writer& w, const point& p) { w.svarint(p.x); w.svarint(p.y); }
//       static std::expected<point, decode_error> decode(reader& r) {
//           const point p{.x = r.svarint(), .y = r.svarint()};
//           return r.result(p);
//       }
//   };
//   std::vector<std::byte> bytes = encode(point{3, -4});
//   std::expected<point, decode_error> back = decode<point>(bytes);
//
// A reader keeps its first error, and returns zeros and empty spans from then on. So a decoder reads everything and
// asks once, at the end. Integers are LEB128 varints (signed ones zigzag) or little-endian words. Floating-point
// numbers get a codec from core/fields.hpp, whose COTERIE_FIELDS also replaces a codec like the one above.
//
// A decoder also reads what earlier releases wrote. Such a value may encode to other bytes today: see `wire_release`.

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline v0 {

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

/// The reason why bytes cannot be decoded, and the offset of the wrong value.
struct decode_error {
    decode_errc code;
    std::size_t offset;

    /// Appends "invalid value at byte 7" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        detail::append_error_at(out, code, "byte", offset);
    }

    friend constexpr bool operator==(const decode_error&, const decode_error&) = default;
};

/// The release that wrote some bytes.
///
/// Two releases wrote a `retry::call_record` and a `crdt::or_map` of counters in different layouts under one version.
/// A decoder tries both layouts, unless the caller names the release. Bytes of later releases name their layout.
enum class wire_release : std::uint8_t {
    unknown,         ///< the decoder finds the layout
    commit_6e15778,  ///< the first release
    commit_ec43dc4,  ///< the second release
};

/// The limits of a decoder. The defaults suit a message between peers.
struct decode_limits {
    std::size_t max_bytes = 64 * 1024 * 1024;  ///< bytes of the whole input
    std::size_t max_elements = 1 << 24;  ///< elements of one column, or characters of one string
    std::size_t max_depth = 64;          ///< values within values
    /// Bytes that decoding holds at any time. Some values take a hundred times as much memory as their encoding.
    std::size_t max_memory = 256 * 1024 * 1024;
    /// The release that wrote the bytes. The decoder then accepts no old layout of another release.
    wire_release written_by = wire_release::unknown;

    /// Returns the limits for bytes that a release stored: its name, and the defaults that it had.
    ///
    /// 6e15778 had no limit of memory, so use its limits only for bytes that you trust.
    [[nodiscard]] static constexpr decode_limits of(wire_release release) noexcept {
        decode_limits limits{.written_by = release};
        if (release == wire_release::commit_6e15778) limits.max_memory = ~std::size_t{0};
        return limits;
    }
};

namespace detail {

class layout_search;
struct wire_access;

/// An unsigned integer that has a fixed size on the wire. Not bool, whose bytes are 0 and 1 alone, and
/// nothing beyond 64 bits, which some compilers call integral as well.
template <class T>
concept wire_word = std::unsigned_integral<T> && sizeof(T) <= 8 && !std::same_as<T, bool>;

/// An integer that has a codec: a number, and no character.
template <class T>
concept wire_integer =
    (wire_word<T> || (std::signed_integral<T> && sizeof(T) <= 8)) && !std::same_as<T, char> &&
    !std::same_as<T, wchar_t> && !std::same_as<T, char8_t> && !std::same_as<T, char16_t> &&
    !std::same_as<T, char32_t>;

}  // namespace detail

/// Appends encoded values to a vector of bytes, which the caller owns and may reuse.
///
/// Complexity: amortised constant for each byte. Thread safety: none.
class writer {
public:
    explicit constexpr writer(std::vector<std::byte>& out) noexcept : out_(&out) {}

    /// An unsigned integer in 1 to 10 bytes of 7 bits, least significant first.
    constexpr void varint(std::uint64_t value);
    /// A signed integer, zigzag: 0, -1, 1, -2 ... become 0, 1, 2, 3 ...
    constexpr void svarint(std::int64_t value);
    /// An unsigned integer in sizeof(T) bytes, little-endian.
    template <detail::wire_word T>
    constexpr void fixed(T value);
    /// One byte, 0 or 1.
    constexpr void boolean(bool value) { fixed<std::uint8_t>(value ? 1 : 0); }
    /// The version of the format that follows, one byte.
    constexpr void version(std::uint8_t number) { fixed(number); }
    /// Bytes as they are, without a length.
    constexpr void raw(std::span<const std::byte> bytes);
    /// A length and that many bytes.
    constexpr void bytes(std::span<const std::byte> bytes);
    /// A length and that many characters.
    constexpr void string(std::string_view text);
    /// A count and that many varints, one after another.
    constexpr void varint_column(std::span<const std::uint64_t> values);
    /// A count and that many little-endian integers: on most machines one copy.
    template <detail::wire_word T>
    constexpr void fixed_column(std::span<const T> values);

    /// Returns the number of bytes in the vector.
    [[nodiscard]] constexpr std::size_t size() const noexcept { return out_->size(); }
    /// Returns a view of the bytes from an offset on. It is valid until more is written. Requires: offset <= size().
    [[nodiscard]] constexpr std::span<const std::byte> written_since(std::size_t offset) const {
        COTERIE_ASSERT(offset <= out_->size());
        return std::span<const std::byte>(*out_).subspan(offset);
    }

private:
    friend struct detail::wire_access;

    std::vector<std::byte>* out_;
};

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
    constexpr std::vector<std::uint64_t> varint_column();
    /// The inverse of writer::fixed_column.
    template <detail::wire_word T>
    constexpr std::vector<T> fixed_column();
    /// Reads a value with its codec. Errors: those of the codec; limit_exceeded if it is too deep.
    template <class T>
    constexpr std::expected<T, decode_error> read();
    /// Reads a value with its codec. After an error it returns a default-constructed one.
    template <std::default_initializable T>
    constexpr T value();

    /// Returns true if there was no error so far.
    [[nodiscard]] constexpr bool ok() const noexcept { return !failed_; }
    /// The first error. Requires: !ok().
    [[nodiscard]] constexpr decode_error error() const noexcept;
    /// Reports that the value read last is invalid. The first error stays. Returns: that error.
    constexpr std::unexpected<decode_error> fail(decode_errc code) noexcept;
    /// Returns `value`, or the first error.
    template <class T>
    constexpr std::expected<std::remove_cvref_t<T>, decode_error> result(T&& value) const;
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
    constexpr std::expected<T, decode_error> read_with_codec();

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

/// Encodes and decodes a type. Specialise it for your own types.
///
/// There are codecs for integers, bool and std::string. There are also codecs for std::vector, std::array, std::pair
/// and std::optional of types with a codec. Every type with a fixed array of bytes has one too, such as ids: it needs
/// a member `bytes()` and a static `from_bytes`. core/fields.hpp adds structs, enums and the other standard types.
template <class T>
struct codec;

/// A type that has a codec.
template <class T>
concept encodable = requires(writer& w, reader& r, const T& x) {
    codec<T>::encode(w, x);
    { codec<T>::decode(r) } -> std::same_as<std::expected<T, decode_error>>;
};

/// A type with a codec and a default value, which `reader::value` can return.
template <class T>
concept encodable_with_default = encodable<T> && std::default_initializable<T>;

/// Appends the encoding of a value to a writer.
template <encodable T>
constexpr void encode_to(writer& w, const T& x) {
    codec<T>::encode(w, x);
}

/// Returns the encoding of a value.
template <encodable T>
[[nodiscard]] constexpr std::vector<std::byte> encode(const T& x) {
    std::vector<std::byte> out;
    writer w(out);
    encode_to(w, x);
    return out;
}

/// Decodes a value from all of `input`.
///
/// Errors: all of decode_errc. Complexity: linear in the input; memory as the limits say.
template <encodable T>
[[nodiscard]] constexpr std::expected<T, decode_error> decode(std::span<const std::byte> input,
                                                              const decode_limits& limits = {});

// --- details: writer -------------------------------------------------------------------------------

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

constexpr void writer::varint(std::uint64_t value) {
    if (value < 0x80) return out_->push_back(static_cast<std::byte>(value));
    detail::number_run<10> run;
    run.varint(value);
    raw(run.bytes());
}

constexpr void writer::svarint(std::int64_t value) {
    const auto bits = static_cast<std::uint64_t>(value);
    varint(bits << 1 ^ (value < 0 ? ~std::uint64_t{0} : 0));
}

template <detail::wire_word T>
constexpr void writer::fixed(T value) {
    std::array<std::byte, sizeof(T)> word{};
    detail::store<std::endian::little>(value, word.data());
    raw(word);
}

constexpr void writer::raw(std::span<const std::byte> bytes) {
    out_->insert(out_->end(), bytes.begin(), bytes.end());
}

constexpr void writer::bytes(std::span<const std::byte> bytes) {
    varint(bytes.size());
    raw(bytes);
}

constexpr void writer::string(std::string_view text) {
    varint(text.size());
    if consteval {
        for (const char c : text) out_->push_back(static_cast<std::byte>(c));
    } else {
        raw(std::as_bytes(std::span(text)));  // one copy
    }
}

constexpr void writer::varint_column(std::span<const std::uint64_t> values) {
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

// --- details: reader -------------------------------------------------------------------------------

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

constexpr std::unexpected<decode_error> reader::fail(decode_errc code) noexcept {
    set_error(code, last_);
    return std::unexpected(error_);
}

constexpr bool reader::finish() noexcept {
    if (remaining() != 0) set_error(decode_errc::trailing_bytes, offset_);
    return ok();
}

template <class T>
constexpr std::expected<std::remove_cvref_t<T>, decode_error> reader::result(T&& value) const {
    if (failed_) return std::unexpected(error_);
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

constexpr std::vector<std::uint64_t> reader::varint_column() {
    return value<std::vector<std::uint64_t>>();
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
constexpr std::expected<T, decode_error> reader::read() {
    if (depth_ >= limits_.max_depth) set_error(decode_errc::limit_exceeded, offset_);
    if (failed_) return std::unexpected(error_);
    if consteval {
        return read_with_codec<T, false>();
    } else {
        return read_with_codec<T, true>();
    }
}

// With one return statement, the compiler builds the value where the caller wants it. In a constant expression g++ 12
// destroys such a value too early, so there it is moved.
template <class T, bool InPlace>
constexpr std::expected<T, decode_error> reader::read_with_codec() {
    ++depth_;
    auto x = codec<T>::decode(*this);
    --depth_;
    // A codec may return an error of its own, or forget to ask for one that happened.
    if (!x.has_value()) set_error(x.error().code, x.error().offset);
    if (failed_) x = std::unexpected(error_);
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

// --- details: layouts of earlier releases ----------------------------------------------------------

namespace detail {

/// Finds the release whose layout some bytes have, by reading them in each.
///
///   for (layout_search search(r);;) {
///       auto x = ...;                        // This asks layout_search::layout(r) where the layouts differ.
///       if (search.is_settled()) return x;   // Otherwise the reader is back at the start.
///   }
///
/// Only the outermost search tries layouts. One release wrote all parts of a value, and a wrong layout often shows
/// only in the bytes after a part. A valid reading wins over an error, then a likely one over an unlikely one, then
/// the one that gets further, then that of ec43dc4. Bytes are read at most three times, and once if no codec asks.
class layout_search {
public:
    explicit constexpr layout_search(reader& r) noexcept
        : r_(&r),
          offset_(r.offset_),
          reserve_(r.reserve_),
          memory_(r.memory_),
          is_outermost_(r.layout_ == wire_release::unknown && r.ok()) {
        if (is_outermost_) begin(wire_release::commit_ec43dc4);
    }

    /// Returns whether the reading that has just ended counts. If it does not, rewinds the reader for the next one.
    [[nodiscard]] constexpr bool is_settled() noexcept {
        if (!is_outermost_) return true;
        if (r_->is_layout_used_ && try_another()) return false;
        r_->layout_ = wire_release::unknown;
        return true;
    }

    /// Returns the release whose layout to read. Requires: a search is running.
    [[nodiscard]] static constexpr wire_release layout(reader& r) noexcept {
        r.is_layout_used_ = true;
        return r.layout_;
    }
    /// Reports that the value read last is valid in this layout, but that the release hardly wrote it.
    static constexpr void mark_unlikely(reader& r) noexcept { r.is_layout_unlikely_ = true; }

private:
    enum class outcome : std::uint8_t {
        error,
        unlikely,
        likely
    };
    using rank = std::pair<outcome, std::size_t>;

    [[nodiscard]] constexpr rank rank_of_reading() const noexcept {
        if (!r_->ok()) return {outcome::error, r_->error_.offset};
        return {r_->is_layout_unlikely_ ? outcome::unlikely : outcome::likely, r_->offset_};
    }

    constexpr bool try_another() noexcept {
        const rank now = rank_of_reading();
        if (r_->layout_ == wire_release::commit_6e15778) {
            return now <= first_ && rewind(wire_release::commit_ec43dc4);
        }
        if (is_repeated_ || now == rank(outcome::likely, r_->input_.size())) return false;
        first_ = now;
        is_repeated_ = true;
        return rewind(wire_release::commit_6e15778);
    }

    constexpr bool rewind(wire_release next) noexcept {
        r_->reread_ += r_->offset_ - offset_;
        r_->offset_ = r_->last_ = offset_;
        r_->reserve_ = reserve_;
        r_->memory_ = memory_;
        r_->failed_ = false;
        // A reader that is used directly searches once for each value. Without this limit, hostile bytes could make
        // each of these searches run to the end of the input.
        if (r_->reread_ / 64 > r_->input_.size()) r_->fail(decode_errc::limit_exceeded);
        begin(next);
        return true;
    }

    constexpr void begin(wire_release next) noexcept {
        r_->layout_ = next;
        r_->is_layout_used_ = r_->is_layout_unlikely_ = false;
    }

    reader* r_;
    std::size_t offset_, reserve_, memory_;
    bool is_outermost_;
    bool is_repeated_ = false;
    rank first_;
};

/// Whether the caller says that 6e15778 wrote the bytes. Only then does a decoder accept what that release wrote
/// and later ones refuse as hostile.
[[nodiscard]] constexpr bool is_named_6e15778(const reader& r) noexcept {
    return r.limits().written_by == wire_release::commit_6e15778;
}

/// Reads a value from all bytes that are left, in the layout of whichever release wrote them.
template <class T>
constexpr std::expected<T, decode_error> read_to_end(reader& r) {
    for (layout_search search(r);;) {
        auto x = r.read<T>();
        (void)r.finish();
        if (!search.is_settled()) continue;
        if (!r.ok()) return std::unexpected(r.error());
        return x;
    }
}

}  // namespace detail

template <encodable T>
constexpr std::expected<T, decode_error> decode(std::span<const std::byte> input,
                                                const decode_limits& limits) {
    reader r(input, limits);
    return detail::read_to_end<T>(r);
}

// --- details: codecs of the standard's types ---------------------------------------------------------

namespace detail {

/// A type that is a fixed array of bytes, some of which may be invalid.
template <class T>
concept byte_array_value = requires(const T& x) {
    std::tuple_size<decltype(x.bytes())>::value;
    T::from_bytes(std::span<const std::byte, std::tuple_size_v<decltype(x.bytes())>>(x.bytes()));
};

/// Writes an element of a column. One that has no bytes takes a zero: so a count is never larger than what follows
/// it, and a few bytes cannot ask for endless elements.
template <class T>
constexpr void encode_element(writer& w, const T& x) {
    const std::size_t begin = w.size();
    codec<T>::encode(w, x);
    if (w.size() == begin) w.boolean(false);
}

/// Reads the zero after an element that has no bytes. 6e15778 wrote none. Returns: r.ok().
constexpr bool decode_no_bytes(reader& r) {
    if (!is_named_6e15778(r) && r.boolean()) (void)r.fail(decode_errc::invalid_value);
    return r.ok();
}

/// Reads the count of a column. In bytes of 6e15778 it may exceed what follows, since elements may have no bytes.
constexpr std::size_t decode_count(reader& r) {
    if (!is_named_6e15778(r)) return r.count();
    const std::uint64_t number = r.varint();
    if (number > r.limits().max_elements) (void)r.fail(decode_errc::limit_exceeded);
    return r.ok() ? static_cast<std::size_t>(number) : 0;
}

}  // namespace detail

/// Unsigned integers as varints, signed ones as zigzag varints, single bytes as they are.
template <detail::wire_integer T>
struct codec<T> {
    static constexpr void encode(writer& w, T x) {
        if constexpr (sizeof(T) == 1) {
            w.fixed(static_cast<std::uint8_t>(x));
        } else if constexpr (std::signed_integral<T>) {
            w.svarint(x);
        } else {
            w.varint(x);
        }
    }
    static constexpr std::expected<T, decode_error> decode(reader& r) {
        if constexpr (sizeof(T) == 1) {
            return r.result(static_cast<T>(r.fixed<std::uint8_t>()));
        } else if constexpr (std::signed_integral<T>) {
            const std::int64_t x = r.svarint();
            if (x != static_cast<T>(x)) return r.fail(decode_errc::out_of_range);
            return r.result(static_cast<T>(x));
        } else {
            const std::uint64_t x = r.varint();
            if (x != static_cast<T>(x)) return r.fail(decode_errc::out_of_range);
            return r.result(static_cast<T>(x));
        }
    }
};

template <>
struct codec<bool> {
    static constexpr void encode(writer& w, bool x) { w.boolean(x); }
    static constexpr std::expected<bool, decode_error> decode(reader& r) {
        return r.result(r.boolean());
    }
};

/// Nothing takes no bytes.
template <>
struct codec<nothing> {
    static constexpr void encode(writer&, const nothing&) {}
    static constexpr std::expected<nothing, decode_error> decode(reader& r) {
        return r.result(nothing{});
    }
};

template <>
struct codec<std::string> {
    static constexpr void encode(writer& w, const std::string& x) { w.string(x); }
    static std::expected<std::string, decode_error> decode(reader& r) {
        const std::string_view text = r.string();
        if (!r.count_memory(text.size() + 1, 1)) return std::unexpected(r.error());
        return std::string(text);
    }
};

/// A column: a count, then the elements. Those that have no bytes take a zero each.
template <encodable T>
struct codec<std::vector<T>> {
    static constexpr void encode(writer& w, const std::vector<T>& x) {
        w.varint(x.size());
        for (const auto& element : x) detail::encode_element<T>(w, element);
    }
    static constexpr std::expected<std::vector<T>, decode_error> decode(reader& r) {
        const std::size_t size = detail::decode_count(r);
        std::vector<T> x;
        x.reserve(r.reservable(size, sizeof(T)));
        for (std::size_t i = 0; i < size; ++i) {
            const std::size_t begin = r.offset();
            auto element = r.read<T>();
            if (!element.has_value()) return std::unexpected(element.error());
            if (r.offset() == begin && !detail::decode_no_bytes(r)) break;
            if constexpr (!std::is_nothrow_move_constructible_v<T>) {
                // The vector would grow by copying such elements, which doubles the memory that they own.
                if (x.size() == x.capacity()) {
                    std::vector<T> larger;
                    larger.reserve(2 * x.size());
                    for (T& old : x) larger.push_back(std::move(old));
                    x.swap(larger);
                }
            }
            x.push_back(*std::move(element));
        }
        return r.result(std::move(x));
    }
};

template <encodable_with_default T, std::size_t N>
struct codec<std::array<T, N>> {
    static constexpr void encode(writer& w, const std::array<T, N>& x) {
        for (const T& element : x) codec<T>::encode(w, element);
    }
    static constexpr std::expected<std::array<T, N>, decode_error> decode(reader& r) {
        std::array<T, N> x{};
        for (T& element : x) element = r.value<T>();
        return r.result(std::move(x));
    }
};

template <encodable A, encodable B>
struct codec<std::pair<A, B>> {
    static constexpr void encode(writer& w, const std::pair<A, B>& x) {
        codec<A>::encode(w, x.first);
        codec<B>::encode(w, x.second);
    }
    static constexpr std::expected<std::pair<A, B>, decode_error> decode(reader& r) {
        auto first = r.read<A>();
        if (!first.has_value()) return std::unexpected(first.error());
        auto second = r.read<B>();
        if (!second.has_value()) return std::unexpected(second.error());
        return std::pair<A, B>(*std::move(first), *std::move(second));
    }
};

template <encodable T>
struct codec<std::optional<T>> {
    static constexpr void encode(writer& w, const std::optional<T>& x) {
        w.boolean(x.has_value());
        if (x.has_value()) codec<T>::encode(w, *x);
    }
    static constexpr std::expected<std::optional<T>, decode_error> decode(reader& r) {
        if (!r.boolean()) return r.result(std::optional<T>());
        auto x = r.read<T>();
        if (!x.has_value()) return std::unexpected(x.error());
        return std::optional<T>(*std::move(x));
    }
};

/// Ids and everything else that is a fixed array of bytes.
template <detail::byte_array_value T>
struct codec<T> {
    static constexpr std::size_t size =
        std::tuple_size_v<decltype(std::declval<const T&>().bytes())>;

    static constexpr void encode(writer& w, const T& x) { w.raw(x.bytes()); }
    static constexpr std::expected<T, decode_error> decode(reader& r) {
        const auto view = r.raw(size);
        if (!r.ok()) return std::unexpected(r.error());
        auto x = T::from_bytes(view.template first<size>());
        if constexpr (std::same_as<decltype(x), T>) {
            return x;
        } else {
            if (!x.has_value()) return r.fail(decode_errc::invalid_value);
            return *std::move(x);
        }
    }
};

}  // namespace coterie::inline v0
