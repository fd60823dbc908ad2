// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tokens: the 64-bit numbers by which keys are placed. A token must be spread evenly over all 64 bits, and must be the
// same on every machine. The calls that end in `_key` make it from the key itself:
//
//   ring.owner_of_key("cart 17");                      // the same as ring.owner(placement::key_token("cart 17"))
//   ring.owner_of_key(user_id);
//
// The other calls take a `hash_token`, which can also hold a hash of your own, such as hash64 of core/hash.hpp:
//
//   ring.owner(placement::hash_token(hash64("cart 17")));

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::placement {

namespace detail {

template <class T, class... Others>
concept one_of = (std::same_as<std::remove_cvref_t<T>, Others> || ...);

template <class T>
concept key_byte = one_of<T, char, char8_t, signed char, unsigned char, std::byte>;

// Whether char and wchar_t have a sign depends on the machine, so their tokens would too.
template <class T>
concept integer_key = std::integral<T> && sizeof(T) <= 8 && !one_of<T, bool, char, wchar_t>;

template <class T>
concept c_string_key = one_of<std::decay_t<T>, char*, const char*, char8_t*, const char8_t*>;

template <class T>
concept byte_array_key = std::is_bounded_array_v<T> && key_byte<std::remove_extent_t<T>>;

template <class T>
concept byte_range_key = requires(const T& key) {
    { key.size() } -> std::convertible_to<std::size_t>;
    { *key.data() } -> key_byte;
};

/// The hash of keys and of the names of nodes. Stored data was placed by it, so it never changes.
template <class Byte>
constexpr std::uint64_t stable_hash(const Byte* bytes, std::size_t size,
                                    std::uint64_t seed) noexcept {
    std::uint64_t hash = coterie::detail::mix64(seed ^ size);
    std::uint64_t word = 0;
    for (std::size_t i = 0; i < size; ++i) {
        word = word << 8 | static_cast<unsigned char>(bytes[i]);
        if (i % 8 == 7 || i + 1 == size)
            hash = coterie::detail::mix64(hash ^ std::exchange(word, 0)) + 0x9E37'79B9'7F4A'7C15;
    }
    return hash;
}

}  // namespace detail

/// A type whose values can be placed: a string, contiguous bytes, or an integer of up to 64 bits.
template <class T>
concept placement_key = detail::integer_key<T> || detail::c_string_key<T> ||
                        detail::byte_array_key<T> || detail::byte_range_key<T>;

/// The token of a key, from `key_token` or from a hash of your own. It converts to a number, but no number converts to it.
class hash_token {
public:
    constexpr hash_token() = default;
    /// Takes a hash that is uniform, and the same on every machine. An id is not uniform, and a std::hash is neither.
    ///
    /// A 64-bit hash is the token. A hash of 32 bits or fewer is first spread over 64 bits, because all such hashes would
    /// lie on one node. Zero stays zero. An `int` between -2^20 and 2^20 is taken for a literal token, and stays too.
    template <std::convertible_to<std::uint64_t> Hash>
    constexpr explicit hash_token(const Hash& hash) noexcept
        : unspread_(static_cast<std::uint64_t>(hash)), value_(unspread_) {
        if constexpr (std::integral<Hash> && sizeof(Hash) <= 4) {
            constexpr std::uint64_t literals = std::uint64_t{1} << 20;
            const bool is_literal =
                std::same_as<Hash, int> && (value_ < literals || 0 - value_ < literals);
            if (!is_literal) value_ = coterie::detail::mix64(value_ & 0xFFFF'FFFF);
        }
    }
    // clang-format off: compilers quote this line in their error
    /// Refuses a plain number. Every number converts to this parameter, but matches the explicit constructor better.
    // NOLINTNEXTLINE(google-explicit-constructor): to be found in place of a conversion
    hash_token(long double) = delete;  // A number is no token: pass a key to the call that ends in _key, or wrap a uniform hash in hash_token(hash).
    // clang-format on

    /// Returns the token, which is the key's place on a ring or in a Maglev table.
    [[nodiscard]] constexpr std::uint64_t value() const noexcept { return value_; }
    /// \copydoc value
    // NOLINTNEXTLINE(google-explicit-constructor): to compare with the ranges of a ring
    constexpr operator std::uint64_t() const noexcept { return value_; }
    /// Returns the hash before it was spread. `rendezvous` and `jump_hash` read this, because they mix it themselves.
    [[nodiscard]] constexpr std::uint64_t unspread() const noexcept { return unspread_; }

private:
    std::uint64_t unspread_ = 0;
    std::uint64_t value_ = 0;
};

/// Returns the token of a key, which is the same on every machine and in every release.
///
/// A string is its bytes. A pointer to char, or an array of char, ends before its first zero. An integer is the 8
/// big-endian bytes of its value, whatever its type. docs/placement.md defines the hash. It is not hash64, and it does
/// not protect against an attacker who chooses keys.
/// Requires: a pointer is not null. Complexity: linear in the bytes.
template <placement_key Key>
[[nodiscard]] constexpr hash_token key_token(const Key& key) noexcept {
    // Names of nodes have the seed 0 by default. With another seed, a key that equals such a name is not special.
    constexpr std::uint64_t seed = 0x6A09'E667'F3BC'C909;
    if constexpr (detail::integer_key<Key>) {
        std::byte bytes[8]{};
        coterie::detail::store<std::endian::big>(static_cast<std::uint64_t>(key), bytes);
        return hash_token(detail::stable_hash(bytes, sizeof(bytes), seed));
    } else if constexpr (detail::c_string_key<Key>) {
        constexpr std::size_t most = std::is_bounded_array_v<Key> ? std::extent_v<Key> : SIZE_MAX;
        std::size_t size = 0;
        while (size < most && key[size] != 0) ++size;
        return hash_token(detail::stable_hash(key, size, seed));
    } else if constexpr (detail::byte_array_key<Key>) {
        return hash_token(detail::stable_hash(key, std::extent_v<Key>, seed));
    } else {
        return hash_token(
            detail::stable_hash(key.data(), static_cast<std::size_t>(key.size()), seed));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::placement
