// SPDX-License-Identifier: BSL-1.0
#pragma once

// Encodes and decodes whole values, and has the codecs of integers, strings and simple containers. core/wire.hpp
// describes the format, and includes this header.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/decode_error.hpp>
#include <coterie/core/detail/blob.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/layout_search.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/wire_word.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/reader.hpp>
#include <coterie/core/writer.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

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
    { codec<T>::decode(r) } -> std::same_as<expected<T, decode_error>>;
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
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR std::vector<std::byte> encode(const T& x) {
    std::vector<std::byte> out;
    writer w(out);
    encode_to(w, x);
    return out;
}

/// Returns the encoding of a value in a string. The bytes are those of `encode`, and are no text.
template <encodable T>
[[nodiscard]] std::string encode_to_string(const T& x) {
    return detail::blob_string(coterie::encode(x));
}

/// Decodes a value from all of `input`.
///
/// Errors: all of decode_errc. Complexity: linear in the input; memory as the limits say.
template <encodable T>
[[nodiscard]] constexpr expected<T, decode_error> decode(std::span<const std::byte> input,
                                                         const decode_limits& limits = {});

/// Decodes a value from any contiguous bytes or characters, such as a std::string.
template <encodable T, detail::foreign_blob Blob>
[[nodiscard]] expected<T, decode_error> decode(const Blob& input,
                                               const decode_limits& limits = {}) {
    return coterie::decode<T>(detail::blob_bytes(input), limits);
}

/// Decodes a value from `size` bytes at `data`. Requires: size >= 0.
template <encodable T, detail::blob_element Byte, std::integral Size>
[[nodiscard]] expected<T, decode_error> decode(const Byte* data, Size size,
                                               const decode_limits& limits = {}) {
    return coterie::decode<T>(detail::blob_bytes(data, size), limits);
}

/// Returns the encoding of a value, if `decode` with the same limits accepts it.
///
/// `encode` knows no limits. Use this for bytes that must be readable later, while the value still exists.
/// Errors: those that `decode` would return. Complexity: that of `encode` and `decode`.
template <encodable T>
[[nodiscard]] COTERIE_DETAIL_CONSTEXPR expected<std::vector<std::byte>, decode_error> try_encode(
    const T& x, const decode_limits& limits = {}) {
    std::vector<std::byte> bytes = coterie::encode(x);
    const auto back = coterie::decode<T>(bytes, limits);
    if (!back.has_value()) return unexpected(back.error());
    return bytes;
}

// --- details ---------------------------------------------------------------------------------------

template <encodable T>
constexpr expected<T, decode_error> decode(std::span<const std::byte> input,
                                           const decode_limits& limits) {
    reader r(input, limits);
    return detail::read_to_end<T>(r);
}

// --- details: codecs of the standard's types ---------------------------------------------------------

namespace detail {

/// Compares bytes lexicographically, as memcmp does.
inline int compare_bytes(std::span<const std::byte> a, std::span<const std::byte> b) noexcept {
    const std::size_t common = a.size() < b.size() ? a.size() : b.size();
    const int order = common == 0 ? 0 : std::memcmp(a.data(), b.data(), common);
    if (order != 0 || a.size() == b.size()) return order;
    return a.size() < b.size() ? -1 : 1;
}

/// Reaches the private state of a writer and a reader.
struct wire_access {
    static std::vector<std::byte>& output(writer& w) noexcept { return *w.out_; }
    static std::size_t memory_left(const reader& r) noexcept { return r.memory_; }
};

/// The encoding of a value, for headers that do not include this one.
template <class T>
struct encoding {
    /// Whether the type has this codec of the library, and none of its own.
    template <class Codec>
    static constexpr bool is_by = std::is_base_of_v<Codec, codec<T>>;

    [[gnu::noinline]] static std::vector<std::byte> of(const T& x)
        requires encodable<T>
    {
        return coterie::encode(x);
    }
    /// Returns the bytes by which replicas compare the value.
    static std::vector<std::byte> for_digest(const T& x) {
        const digest_encoding scope;
        return of(x);
    }
    static int compare(const T& a, const T& b) {
        return compare_bytes(for_digest(a), for_digest(b));
    }
};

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

/// Reads the zero after an element that has no bytes. 0.1.0 wrote none. Returns: r.ok().
constexpr bool decode_no_bytes(reader& r) {
    if (!is_named_6e15778(r) && r.boolean()) (void)r.fail(decode_errc::invalid_value);
    return r.ok();
}

/// Reads the count of a column. In bytes of 0.1.0 it may exceed what follows, since elements may have no bytes.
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
    [[nodiscard]] static constexpr expected<T, decode_error> decode(reader& r) {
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
    [[nodiscard]] static constexpr expected<bool, decode_error> decode(reader& r) {
        return r.result(r.boolean());
    }
};

/// Nothing takes no bytes.
template <>
struct codec<nothing> {
    static constexpr void encode(writer&, const nothing&) {}
    [[nodiscard]] static constexpr expected<nothing, decode_error> decode(reader& r) {
        return r.result(nothing{});
    }
};

template <>
struct codec<std::string> {
    static COTERIE_DETAIL_CONSTEXPR void encode(writer& w, const std::string& x) { w.string(x); }
    [[nodiscard]] static expected<std::string, decode_error> decode(reader& r) {
        const std::string_view text = r.string();
        if (!r.count_memory(text.size() + 1, 1)) return unexpected(r.error());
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
    [[nodiscard]] static constexpr expected<std::vector<T>, decode_error> decode(reader& r) {
        const std::size_t size = detail::decode_count(r);
        std::vector<T> x;
        x.reserve(r.reservable(size, sizeof(T)));
        for (std::size_t i = 0; i < size; ++i) {
            const std::size_t begin = r.offset();
            auto element = r.read<T>();
            if (!element.has_value()) return unexpected(element.error());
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
    [[nodiscard]] static constexpr expected<std::array<T, N>, decode_error> decode(reader& r) {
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
    [[nodiscard]] static constexpr expected<std::pair<A, B>, decode_error> decode(reader& r) {
        auto first = r.read<A>();
        if (!first.has_value()) return unexpected(first.error());
        auto second = r.read<B>();
        if (!second.has_value()) return unexpected(second.error());
        return std::pair<A, B>(*std::move(first), *std::move(second));
    }
};

template <encodable T>
struct codec<std::optional<T>> {
    static constexpr void encode(writer& w, const std::optional<T>& x) {
        w.boolean(x.has_value());
        if (x.has_value()) codec<T>::encode(w, *x);
    }
    [[nodiscard]] static constexpr expected<std::optional<T>, decode_error> decode(reader& r) {
        if (!r.boolean()) return r.result(std::optional<T>());
        auto x = r.read<T>();
        if (!x.has_value()) return unexpected(x.error());
        return std::optional<T>(*std::move(x));
    }
};

/// Ids and everything else that is a fixed array of bytes.
template <detail::byte_array_value T>
struct codec<T> {
    static constexpr std::size_t size =
        std::tuple_size_v<decltype(std::declval<const T&>().bytes())>;

    static constexpr void encode(writer& w, const T& x) { w.raw(x.bytes()); }
    [[nodiscard]] static constexpr expected<T, decode_error> decode(reader& r) {
        const auto view = r.raw(size);
        if (!r.ok()) return unexpected(r.error());
        auto x = T::from_bytes(view.template first<size>());
        if constexpr (std::same_as<decltype(x), T>) {
            return x;
        } else {
            if (!x.has_value()) return r.fail(decode_errc::invalid_value);
            return *std::move(x);
        }
    }
};

// It is here because it needs the codec of a vector.
COTERIE_DETAIL_CONSTEXPR std::vector<std::uint64_t> reader::varint_column() {
    return value<std::vector<std::uint64_t>>();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
