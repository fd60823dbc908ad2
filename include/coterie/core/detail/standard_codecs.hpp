// SPDX-License-Identifier: BSL-1.0
#pragma once

// The codecs that core/fields.hpp adds for enums, floating-point numbers, times, containers, tuples and variants.
//
// Class templates are recognised by their members, so that their headers need not be included. A class that derives
// from one does not match, because its own members would be lost. A codec that has the bytes of another type names it
// as `encoded_as`, for the signature of a CRDT.

#include <algorithm>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/assert.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// The codec of a type for which `codec` has no specialisation. It is empty if the type is not supported.
template <class T>
struct default_codec {};

// --- numbers ---------------------------------------------------------------------------------------

/// Encodes a T as the number that it converts to.
template <class T, class Number>
struct number_codec {
    using encoded_as = Number;

    static constexpr void encode(writer& w, T x) {
        codec<Number>::encode(w, static_cast<Number>(x));
    }
    [[nodiscard]] static constexpr expected<T, decode_error> decode(reader& r) {
        return r.result(static_cast<T>(r.value<Number>()));
    }
};

template <>
struct default_codec<char> : number_codec<char, std::uint8_t> {};

// Only an enum with a fixed underlying type can be initialised from a number. For any other enum, the compiler chooses
// the type, and converting a number from hostile bytes is undefined.
template <class E>
    requires std::is_enum_v<E> && requires(std::underlying_type_t<E> number) { E{number}; } &&
             encodable<std::underlying_type_t<E>>
struct default_codec<E> : number_codec<E, std::underlying_type_t<E>> {};

/// Encodes the IEEE 754 bits, with one encoding for both zeros and one for all NaNs.
template <class Real, class Bits, Bits Infinity, Bits Nan>
struct real_codec {
    // Comparisons of bits still work with -ffast-math.
    static constexpr Bits canonical(Bits bits) noexcept {
        const Bits magnitude = bits & (~Bits{0} >> 1);
        if (magnitude == 0) return 0;
        return magnitude > Infinity ? Nan : bits;
    }
    static constexpr void encode(writer& w, Real x) { w.fixed(canonical(std::bit_cast<Bits>(x))); }
    [[nodiscard]] static constexpr expected<Real, decode_error> decode(reader& r) {
        const Bits bits = r.fixed<Bits>();
        if (bits != canonical(bits)) return r.fail(decode_errc::invalid_value);
        return r.result(std::bit_cast<Real>(bits));
    }
};

template <std::same_as<float> Real>
struct default_codec<Real> : real_codec<Real, std::uint32_t, 0x7F800000, 0x7FC00000> {};
template <std::same_as<double> Real>
struct default_codec<Real>
    : real_codec<Real, std::uint64_t, 0x7FF0000000000000, 0x7FF8000000000000> {};

// --- times -----------------------------------------------------------------------------------------

template <template <class, class> class Duration, class Rep, class Period>
    requires requires(const Duration<Rep, Period>& x) {
        typename Duration<Rep, Period>::period;
        { x.count() } -> std::same_as<Rep>;
    } && encodable<Rep>
struct default_codec<Duration<Rep, Period>> {
    using type = Duration<Rep, Period>;

    static constexpr void encode(writer& w, const type& x) { codec<Rep>::encode(w, x.count()); }
    [[nodiscard]] static constexpr expected<type, decode_error> decode(reader& r) {
        return r.result(type(r.value<Rep>()));
    }
};

template <template <class, class> class Time, class Clock, class Duration>
    requires requires(const Time<Clock, Duration>& x) {
        { x.time_since_epoch() } -> std::same_as<Duration>;
    } && encodable<Duration>
struct default_codec<Time<Clock, Duration>> {
    using type = Time<Clock, Duration>;
    using encoded_as = Duration;

    static constexpr void encode(writer& w, const type& x) {
        codec<Duration>::encode(w, x.time_since_epoch());
    }
    [[nodiscard]] static constexpr expected<type, decode_error> decode(reader& r) {
        return r.result(type(r.value<Duration>()));
    }
};

// --- containers ------------------------------------------------------------------------------------

template <class C>
concept keyed_container = requires(C& x, typename C::value_type element) {
    typename C::key_type;
    x.insert(x.end(), std::move(element)) != x.end();
    x.size();
};
template <class C>
concept map_container = keyed_container<C> && requires { typename C::mapped_type; };
template <class C>
concept unordered_container = keyed_container<C> && requires { typename C::hasher; };
template <class C>
concept sequence_container = requires(C& x, typename C::value_type element) {
    x.push_back(std::move(element));
    x.begin() != x.end();
    x.size();
};
template <class C>
concept forward_container = requires(C& x, typename C::value_type element) {
    x.insert_after(x.before_begin(), std::move(element));
    x.reverse();
};

/// Encodes a container in the layout of a std::vector of `Element`.
template <class C, class Element>
struct container_codec {
    using encoded_as = std::vector<Element>;

    static void encode(writer& w, const C& x) {
        if constexpr (keyed_container<C>) static_assert(check_key<typename C::key_type>());
        std::size_t size = 0;
        if constexpr (forward_container<C>) {
            for (auto at = x.begin(); at != x.end(); ++at) ++size;
        } else {
            size = x.size();
        }
        w.varint(size);
        if constexpr (unordered_container<C>) {
            write_sorted(w, x);
        } else {
            for (const auto& element : x) write(w, element);
        }
    }

    [[nodiscard]] static expected<C, decode_error> decode(reader& r) {
        const std::size_t size = r.count();
        if (!count_memory(r, size)) return unexpected(r.error());
        C x;
        std::span<const std::byte> previous;
        for (std::size_t i = 0; i < size; ++i) {
            const std::size_t begin = r.offset();
            auto element = r.read<Element>();
            if (!element.has_value() || (r.offset() == begin && !decode_no_bytes(r))) break;
            const auto bytes = r.read_since(begin);
            const bool is_sorted = !unordered_container<C> || compare_bytes(previous, bytes) <= 0;
            if (!is_sorted || !append(x, *std::move(element)))
                return unexpected(decode_error{decode_errc::invalid_value, begin});
            previous = bytes;
        }
        if constexpr (forward_container<C>) x.reverse();
        return r.result(std::move(x));
    }

private:
    /// Writes the elements in the order of their encodings.
    static void write_sorted(writer& w, const C& x) {
        std::vector<std::byte> bytes;
        std::vector<std::size_t> ends;
        writer unsorted(bytes);
        for (const auto& element : x) {
            write(unsorted, element);
            ends.push_back(bytes.size());
        }
        std::vector<std::span<const std::byte>> parts(ends.size());
        for (std::size_t i = 0, begin = 0; i < ends.size(); begin = ends[i++])
            parts[i] = std::span(bytes).subspan(begin, ends[i] - begin);
        std::sort(parts.begin(), parts.end(),
                  [](auto a, auto b) { return compare_bytes(a, b) < 0; });
        for (const auto part : parts) w.raw(part);
    }
    static void write(writer& w, const auto& element) {
        if constexpr (map_container<C>) {
            // A conversion to Element would copy the key and the value.
            const std::size_t begin = w.size();
            codec<typename C::key_type>::encode(w, element.first);
            codec<typename C::mapped_type>::encode(w, element.second);
            if (w.size() == begin) w.boolean(false);
        } else {
            encode_element<Element>(w, element);
        }
    }

    static bool count_memory(reader& r, std::size_t size) {
        if constexpr (sequence_container<C> && requires(C& x) { x[0]; }) {
            if constexpr (requires(C& x) { x.pop_front(); }) {
#ifdef __GLIBCXX__
                // A deque has a block of 512 bytes and a table of blocks, also if it is empty or was moved from.
                r.count_memory(2, 640 + sizeof(Element));
#else
                // In libc++, the block of a deque has 4,096 bytes or 16 elements.
                r.count_memory(1, 128);
                if (size > 0) r.count_memory(16, 256 + sizeof(Element));
#endif
            }
            // An array that doubles holds three times its elements.
            return r.count_memory(size, 3 * sizeof(Element));
        } else {
            // A node has up to four words of links. A hash table has fewer, and its buckets.
            return r.count_memory(size, sizeof(Element) + 6 * sizeof(void*));
        }
    }

    /// Returns false if the element is a duplicate or out of order.
    static bool append(C& x, Element&& element) {
        if constexpr (forward_container<C>) {
            x.push_front(std::move(element));
            return true;
        } else {
            const auto size = x.size();
            if constexpr (keyed_container<C>) {
                auto at = x.insert(x.end(), std::move(element));
                if (!unordered_container<C> && ++at != x.end()) return false;
            } else {
                x.push_back(std::move(element));
            }
            return x.size() > size;
        }
    }
};

template <template <class...> class C, class T, class... Rest>
    requires std::same_as<typename C<T, Rest...>::value_type, T> &&
             (sequence_container<C<T, Rest...>> || forward_container<C<T, Rest...>> ||
              keyed_container<C<T, Rest...>>) &&
             encodable<T>
struct default_codec<C<T, Rest...>> : container_codec<C<T, Rest...>, T> {};

template <template <class...> class C, class Key, class Value, class... Rest>
    requires map_container<C<Key, Value, Rest...>> && encodable<Key> && encodable<Value>
struct default_codec<C<Key, Value, Rest...>>
    : container_codec<C<Key, Value, Rest...>, std::pair<Key, Value>> {};

// --- tuples and variants ---------------------------------------------------------------------------

template <template <class...> class Tuple, class... T>
    requires(std::tuple_size<Tuple<T...>>::value == sizeof...(T)) &&
            (encodable_with_default<T> && ...)
struct default_codec<Tuple<T...>> {
    static constexpr void encode(writer& w, const Tuple<T...>& x) {
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            using std::get;
            (codec<T>::encode(w, get<I>(x)), ...);
        }(std::index_sequence_for<T...>());
    }
    [[nodiscard]] static constexpr expected<Tuple<T...>, decode_error> decode(reader& r) {
        // Braces evaluate their elements from left to right.
        return r.result(Tuple<T...>{r.value<T>()...});
    }
};

/// Reads the number of fields of a struct. Errors: unsupported_version if it is above `known`.
constexpr std::size_t read_field_count(reader& r, std::size_t known) noexcept {
    const std::uint64_t count = r.varint();
    if (count > known) (void)r.fail(decode_errc::unsupported_version);
    return r.ok() ? static_cast<std::size_t>(count) : 0;
}

/// An alternative such as std::monostate is encoded as a struct without fields, so that it can get fields later.
template <class T>
concept variant_alternative = encodable<T> || (std::is_empty_v<T> && std::is_aggregate_v<T>);

template <template <class...> class Variant, class... T>
    requires requires(const Variant<T...>& x) { x.valueless_by_exception(); } &&
             (variant_alternative<T> && ...)
struct default_codec<Variant<T...>> {
    using type = Variant<T...>;

    static constexpr void encode(writer& w, const type& x) {
        COTERIE_ASSERT(!x.valueless_by_exception());
        w.varint(x.index());
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            using std::get;
            ((x.index() == I ? write(w, get<I>(x)) : void()), ...);
        }(std::index_sequence_for<T...>());
    }
    [[nodiscard]] static constexpr expected<type, decode_error> decode(reader& r) {
        const std::uint64_t index = r.varint();
        if (index >= sizeof...(T)) return r.fail(decode_errc::unsupported_version);
        return [&]<std::size_t... I>(std::index_sequence<I...>) {
            using read_function = expected<type, decode_error> (*)(reader&);
            constexpr read_function readers[] = {&read<I, T>...};
            return readers[index](r);
        }(std::index_sequence_for<T...>());
    }

private:
    template <class U>
    static constexpr void write(writer& w, const U& x) {
        if constexpr (encodable<U>) {
            codec<U>::encode(w, x);
        } else {
            w.varint(0);
        }
    }

    template <std::size_t I, class U>
    static constexpr expected<type, decode_error> read(reader& r) {
        if constexpr (encodable<U>) {
            auto x = r.read<U>();
            if (!x.has_value()) return unexpected(x.error());
            return type(std::in_place_index<I>, *std::move(x));
        } else {
            read_field_count(r, 0);
            return r.result(type(std::in_place_index<I>));
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
