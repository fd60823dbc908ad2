// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hashes for tables with keys from strangers. Anyone who knows how a table hashes can choose names that all fall into
// one bucket. Each lookup then takes as long as there are names. A secret key prevents that.
//
//   std::unordered_map<std::string, account, keyed_hash<std::string>> accounts;       // the key of this process
//   keyed_hash<std::string> by_name(hash_key{1, 2});                                  // a key of your own
//
// For a type of yours with a std::hash, values that collide in std::hash collide with every key. Give the type a
// member instead:
//
//   std::uint64_t hash(const hash_key& key) const { return hash_of(key, customer, number); }
//
// Nothing that a user sees may depend on a key: no order, no byte, no iteration.
// Source: Crosby, Wallach, "Denial of Service via Algorithmic Complexity Attacks", USENIX Security 2003; Aumasson,
// Bernstein, "SipHash: a fast short-input PRF", INDOCRYPT 2012.

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <optional>  // std::hash
#include <span>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/detail/key_encoding.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/hashable.hpp>
#include <coterie/core/os_entropy.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The secret of a hash table: 128 random bits. A regular type.
struct hash_key {
    std::uint64_t k0 = 0;
    std::uint64_t k1 = 0;

    friend constexpr bool operator==(const hash_key&, const hash_key&) = default;
};

/// Returns the hash key of this process.
///
/// The first call takes it from the operating system. A child of fork() keeps it, because it has its parent's tables.
/// If the system has no secure bytes (early in its boot), the key is made of the time and of addresses. Most strangers
/// cannot guess that one, but it is no secret.
/// Complexity: a comparison and a load, after the first call. Thread safety: any number of threads.
[[nodiscard]] COTERIE_DETAIL_PROCESS_WIDE const hash_key& process_hash_key() noexcept;

/// Returns the default key of hash tables: that of the process, or of a `hash_key_scope`.
[[nodiscard]] const hash_key& default_hash_key() noexcept;

/// Sets the default key of hash tables that this thread makes, while it lives.
///
/// A simulated world uses it, so that the cost of its programs follows from its seed. The latest scope counts. Scopes
/// end in the reverse order.
class hash_key_scope {
public:
    /// Sets the default key. Requires: the key lives longer than the scope.
    explicit hash_key_scope(const hash_key& key) noexcept;
    hash_key_scope(const hash_key_scope&) = delete;
    hash_key_scope& operator=(const hash_key_scope&) = delete;
    ~hash_key_scope();

private:
    const hash_key* before_;
};

/// Returns the hash of some values, in their order, with a secret key.
///
/// It hashes the content, and never changes, so it serves for tokens and fingerprints. A type whose `==` ignores a
/// part of its content needs `keyed_hash`. Integers, enums and values of up to 32 fixed bytes (ids, by their
/// `bytes()`) are multiplied by both halves of the key. Texts and longer bytes go through SipHash-1-3. Pairs, tuples,
/// optionals, variants and ordered containers are hashed by their parts. Other types are hashed by their member
/// `hash(key)`, by their COTERIE_FIELDS, or else by std::hash. Only that last way differs between platforms.
/// Returns: 64 bits, each of which depends on the key. Complexity: linear in the size of the values. Thread safety:
/// any.
template <class... T>
    requires(sizeof...(T) > 0)
[[nodiscard]] constexpr std::uint64_t hash_of(const hash_key& key, const T&... values);

namespace detail {

/// Whether a hash is so cheap that a table of the standard library should not keep it beside the value.
template <class T>
inline constexpr bool hashes_fast = false;

/// Whether `hash_of` takes a T; with `Portable`, whether it does so without std::hash.
template <class T, bool Portable = false>
[[nodiscard]] constexpr bool has_keyed_hash();

template <class T>
concept has_portable_hash = has_keyed_hash<T, true>();

/// The result of `keyed_hash`, with all 64 bits.
template <class T>
[[nodiscard]] constexpr std::uint64_t hash_by_equality(const hash_key& key, const T& x);

}  // namespace detail

/// A type that `hash_of` can hash.
template <class T>
concept keyed_hashable = std::equality_comparable<T> && detail::has_keyed_hash<T>();

/// The hash function for a standard hash table, with a secret key.
///
/// Equal values have equal hashes. It returns `hash_of`, unless a type has a hash of its own that `hash_of` passes over:
/// a std::hash beside its fields, bytes or elements, or either kind of hash in a field of a struct.
///
/// Do not compare two tables with different keys by ==. They also iterate in different orders.
template <class T>
class keyed_hash {
public:
    keyed_hash() noexcept : key_(default_hash_key()) {}
    explicit constexpr keyed_hash(const hash_key& key) noexcept : key_(key) {}

    /// Returns the hash of a value. If it is slow, its type says that it may throw: libstdc++ then stores the results.
    [[nodiscard]] constexpr std::size_t operator()(const T& x) const
        noexcept(detail::hashes_fast<T>) {
        return static_cast<std::size_t>(detail::hash_by_equality(key_, x));
    }

    /// Returns the key.
    [[nodiscard]] constexpr const hash_key& key() const noexcept { return key_; }

private:
    hash_key key_;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Both halves of a product, folded into one word.
[[nodiscard]] constexpr std::uint64_t folded(std::uint64_t a, std::uint64_t b) noexcept {
    const product128 p = multiply(a, b);
    return p.high ^ p.low;
}

/// A hash of words. Both factors of each product are secret, so that no word can be chosen that makes one zero, and
/// a difference of two words becomes an unknown one. The constants keep a poor key from being no key: they are the
/// golden ratio's bits, and those of the square roots of 2 and 3.
class word_hash {
public:
    explicit constexpr word_hash(const hash_key& key) noexcept
        : state_(key.k0 ^ 0x9E3779B97F4A7C15U),
          first_(key.k1 ^ 0x6A09E667F3BCC909U),
          last_(key.k0 ^ 0xBB67AE8584CAA73BU) {}

    constexpr void absorb(std::uint64_t word) noexcept { state_ = folded(state_ ^ word, first_); }
    [[nodiscard]] constexpr std::uint64_t finish() const noexcept { return folded(state_, last_); }

private:
    std::uint64_t state_;
    std::uint64_t first_;
    std::uint64_t last_;
};

/// SipHash with `Compress` rounds for each word and `Finish` rounds at the end.
///
/// Its authors propose 2 and 4, and hash tables use 1 and 3, as those of Rust, Ruby and CPython do.
template <int Compress, int Finish>
[[nodiscard]] constexpr std::uint64_t siphash(const hash_key& key,
                                              std::span<const std::byte> bytes) noexcept {
    std::uint64_t v0 = key.k0 ^ 0x736F6D6570736575U, v1 = key.k1 ^ 0x646F72616E646F6DU;
    std::uint64_t v2 = key.k0 ^ 0x6C7967656E657261U, v3 = key.k1 ^ 0x7465646279746573U;
    const auto rounds = [&](int count) {
        for (int i = 0; i < count; ++i) {
            v0 += v1, v2 += v3;
            v1 = std::rotl(v1, 13) ^ v0, v3 = std::rotl(v3, 16) ^ v2;
            v0 = std::rotl(v0, 32) + v3, v2 += v1;
            v3 = std::rotl(v3, 21) ^ v0, v1 = std::rotl(v1, 17) ^ v2;
            v2 = std::rotl(v2, 32);
        }
    };
    const auto absorb = [&](std::uint64_t word) {
        v3 ^= word;
        rounds(Compress);
        v0 ^= word;
    };
    const std::byte* at = bytes.data();
    std::size_t left = bytes.size();
    for (; left >= 8; at += 8, left -= 8) absorb(load<std::uint64_t, std::endian::little>(at));
    std::uint64_t last = static_cast<std::uint64_t>(bytes.size()) << 56;
    if (left >= 4) {  // two loads that overlap
        const auto low = load<std::uint32_t, std::endian::little>(at);
        const auto high = load<std::uint32_t, std::endian::little>(at + left - 4);
        last |= low | static_cast<std::uint64_t>(high) << 8 * (left - 4);
    } else if (left > 0) {
        for (const std::size_t i : {std::size_t{0}, left / 2, left - 1})
            last |= std::to_integer<std::uint64_t>(at[i]) << 8 * i;
    }
    absorb(last);
    v2 ^= 0xFF;
    rounds(Finish);
    return v0 ^ v1 ^ v2 ^ v3;
}

/// What two values must share to have equal hashes.
enum class hashed_by : std::uint8_t {
    content,
    equality
};

template <class Variant>
inline constexpr bool has_portable_alternatives = false;
template <template <class...> class Variant, class... T>
inline constexpr bool has_portable_alternatives<Variant<T...>> = (has_portable_hash<T> && ...);

template <class T, bool Portable>
constexpr bool has_keyed_hash() {
    if constexpr (hashed_as_word<T> || hashes_itself<T> || has_fields<T> ||
                  hashed_by_its_bytes<T> || hashed_as_bytes<T> ||
                  (hashed_as_variant<T> && !Portable)) {
        return true;
    } else if constexpr (hashed_as_range<T>) {
        return has_keyed_hash<typename T::value_type, Portable>();
    } else if constexpr (hashed_as_tuple<T>) {
        return []<std::size_t... I>(std::index_sequence<I...>) {
            using std::get;
            return (has_keyed_hash<std::remove_cvref_t<decltype(get<I>(std::declval<T&>()))>,
                                   Portable>() &&
                    ...);
        }(std::make_index_sequence<std::tuple_size<T>::value>());
    } else if constexpr (hashed_as_optional<T>) {
        return has_keyed_hash<std::remove_cvref_t<decltype(*std::declval<const T&>())>, Portable>();
    } else if constexpr (hashed_as_variant<T>) {
        return has_portable_alternatives<std::remove_cv_t<T>>;
    } else {
        // A message passes here, so that check_key can say why it is refused.
        return holds_protobuf<T> || (Portable ? hashed_wide<T> : hashable<T>);
    }
}

template <class T>
    requires hashed_as_word<T> || hashed_as_words<T>
inline constexpr bool hashes_fast<T> = true;
template <class T>
    requires(!hashes_itself<T> &&
             requires(const T& x) {
                 { x.bytes() } -> hashed_as_words;
             })
inline constexpr bool hashes_fast<T> = true;

template <hashed_by Rule, class T>
constexpr void absorb(word_hash& h, const hash_key& key, const T& x);

template <class T>
void absorb_encoding(word_hash& h, const hash_key& key, const T& x) {
    const key_encoding scope;
    h.absorb(siphash<1, 3>(key, encoding<T>::of(x)));
}

template <class T>
struct fields_codec;

/// A struct whose encoding may differ between equal values. That of a user's own codec must not.
template <class T, hashed_by Rule>
concept hashed_field_by_field =
    Rule == hashed_by::equality && encoding<T>::template is_by<fields_codec<T>> &&
    has_own_hash_inside<T>();

template <hashed_by Rule, class T>
void absorb_fields(word_hash& h, const hash_key& key, const T& x) {
    if constexpr (hashed_field_by_field<T, Rule>) {
        const auto absorb_field = [&]<class Field>(const Field& field) {
            if constexpr (has_own_hash_inside<Field>()) {
                absorb<Rule>(h, key, field);
            } else {
                absorb_encoding(h, key, field);
            }
        };
        x.coterie_fields()([&](const auto&... fields) { (absorb_field(fields), ...); });
    } else {
        absorb_encoding(h, key, x);
    }
}

template <hashed_by Rule, class T>
constexpr void absorb_parts(word_hash& h, const hash_key& key, const T& x) {
    if constexpr (has_fields<T>) {
        absorb_fields<Rule>(h, key, x);
    } else if constexpr (hashed_by_its_bytes<T>) {
        absorb<Rule>(h, key, x.bytes());
    } else if constexpr (hashed_as_words<T>) {
        for (std::size_t i = 0; i < x.size(); i += 8)
            h.absorb(
                load<std::uint64_t, std::endian::little>(std::as_bytes(std::span(x)).data() + i));
    } else if constexpr (hashed_as_bytes<T>) {
        h.absorb(siphash<1, 3>(key, std::as_bytes(std::span(x.data(), x.size()))));
    } else if constexpr (hashed_as_range<T>) {
        h.absorb(x.size());
        for (const typename T::value_type& element : x) absorb<Rule>(h, key, element);
    } else if constexpr (hashed_as_tuple<T>) {
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            using std::get;
            (absorb<Rule>(h, key, get<I>(x)), ...);
        }(std::make_index_sequence<std::tuple_size<T>::value>());
    } else if constexpr (hashed_as_optional<T>) {
        h.absorb(x.has_value() ? 1 : 0);
        if (x.has_value()) absorb<Rule>(h, key, *x);
    } else if constexpr (hashed_as_variant<T>) {
        h.absorb(x.index());
        if (!x.valueless_by_exception()) visit([&](const auto& y) { absorb<Rule>(h, key, y); }, x);
    } else if constexpr (hashed_wide<T>) {
        h.absorb(std::hash<T>::wide(x));
    } else if constexpr (Rule == hashed_by::equality && hashed_in_any_order<T>) {
        // Equal hash tables can differ in their order, which a sum ignores.
        std::uint64_t sum = 0;
        for (const auto& element : x) sum += hash_by_equality(key, element);
        h.absorb(sum);
    } else if constexpr (Rule == hashed_by::equality && !hashable<T>) {
        // This is a part of a field, so it has a codec.
        absorb_encoding(h, key, x);
    } else if constexpr (!holds_protobuf<T>) {
        h.absorb(std::hash<T>()(x));
    }
}

/// A JSON value is a range of JSON values, for which `has_keyed_hash` would never come to an end.
template <class T>
concept has_hashable_parts =
    !requires { requires std::same_as<typename T::value_type, T>; } && has_keyed_hash<T>();

/// Whether this thread is inside the std::hash of a T.
template <class T>
inline constinit thread_local bool is_in_std_hash = false;

/// A user's std::hash may itself be built on `keyed_hash` of the same type. That inner call hashes the parts, and by
/// default with the key of the outer one, so that it stays the same for the life of a table.
template <class T>
void absorb_std_hash(word_hash& h, const hash_key& key, const T& x) {
    if constexpr (has_hashable_parts<T>) {
        if (is_in_std_hash<T>) return absorb_parts<hashed_by::equality>(h, key, x);
    }
    const scoped_value inside(is_in_std_hash<T>, true);
    const hash_key_scope scope(key);
    h.absorb(std::hash<T>()(x));
}

template <class T, hashed_by Rule>
concept hashed_by_own_std_hash = Rule == hashed_by::equality && has_parts<T> && has_own_std_hash<T>;

template <hashed_by Rule, class T>
constexpr void absorb(word_hash& h, const hash_key& key, const T& x) {
    if constexpr (hashed_as_word<T> && std::is_enum_v<T>) {
        absorb<Rule>(h, key, static_cast<std::underlying_type_t<T>>(x));
    } else if constexpr (std::same_as<T, char>) {
        // It has a sign on some processors only. Stored tokens are those of x86-64, where it has one.
        absorb<Rule>(h, key, static_cast<signed char>(x));
    } else if constexpr (hashed_as_word<T>) {
        h.absorb(static_cast<std::uint64_t>(x));
    } else if constexpr (hashes_itself<T>) {
        h.absorb(x.hash(key));
    } else if constexpr (Rule == hashed_by::equality && std::floating_point<T>) {
        // The library's tables take all NaNs for one key.
        h.absorb(detail::has_nan(x) ? 1 : std::hash<T>()(x));
    } else if constexpr (hashed_by_own_std_hash<T, Rule>) {
        absorb_std_hash(h, key, x);
    } else {
        absorb_parts<Rule>(h, key, x);
    }
}

template <class T>
constexpr std::uint64_t hash_by_equality(const hash_key& key, const T& x) {
    static_assert(check_key<T>());
    word_hash h(key);
    absorb<hashed_by::equality>(h, key, x);
    return h.finish();
}

/// The key of the scope that this thread is in; null: of none.
COTERIE_DETAIL_PROCESS_WIDE inline constinit thread_local const hash_key* scoped_hash_key = nullptr;

/// A key from a source, or from the time and from addresses where it gives none.
template <entropy_source Source>
[[nodiscard]] hash_key drawn_hash_key(Source&& source) noexcept {
    std::byte bytes[16];
    if (source.fill(bytes)) {
        return {load<std::uint64_t, std::endian::little>(bytes),
                load<std::uint64_t, std::endian::little>(bytes + 8)};
    }
#ifdef _WIN32
    // The C library that MinGW uses has no timespec_get.
    const ::timespec now{.tv_sec = std::time(nullptr), .tv_nsec = std::clock()};
#else
    std::timespec now{};
    (void)std::timespec_get(&now, TIME_UTC);
#endif
    static constexpr char in_the_program = 0;
    const auto word = [](const auto x) { return mix64(static_cast<std::uint64_t>(x)); };
    return {word(now.tv_nsec) ^ word(std::bit_cast<std::uintptr_t>(&now)),
            word(now.tv_sec) + word(std::bit_cast<std::uintptr_t>(&in_the_program))};
}

}  // namespace detail

inline const hash_key& process_hash_key() noexcept {
    static const hash_key key = detail::drawn_hash_key(system_entropy());
    return key;
}

inline const hash_key& default_hash_key() noexcept {
    return detail::scoped_hash_key != nullptr ? *detail::scoped_hash_key : process_hash_key();
}

inline hash_key_scope::hash_key_scope(const hash_key& key) noexcept
    : before_(std::exchange(detail::scoped_hash_key, &key)) {}
inline hash_key_scope::~hash_key_scope() { detail::scoped_hash_key = before_; }

template <class... T>
    requires(sizeof...(T) > 0)
constexpr std::uint64_t hash_of(const hash_key& key, const T&... values) {
    static_assert((detail::check_key<T>() && ...));
    detail::word_hash h(key);
    (detail::absorb<detail::hashed_by::content>(h, key, values), ...);
    return h.finish();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
