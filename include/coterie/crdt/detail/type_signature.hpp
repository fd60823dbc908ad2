// SPDX-License-Identifier: BSL-1.0
#pragma once

// The signature in an envelope, which says how the parts of a value are encoded. Without it the varint 7 would open as
// the zigzag varint -4. It describes the encoding and not the C++ type, so it is the same on every platform, and a
// std::uint32_t still opens as a std::uint64_t.
//
// A signature is a tree in prefix order. A node is a tag, and for some tags a number. The tag of a CRDT is its
// wire_type, and its children are its template arguments. See docs/formats.md.

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/wire_type.hpp>

// Declarations are enough here, and the headers of the clocks would make envelope.hpp much larger.
namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// See causality/hybrid_timestamp.hpp and its neighbours.
class hybrid_timestamp;
template <class Replica>
struct lamport_timestamp;
template <replica_name Replica>
class version_vector;
template <replica_name Replica>
class vector_clock;
template <replica_name Replica>
class retired_replicas;
template <replica_name Replica>
class causal_context;
template <std::regular Value, replica_name Replica>
class dotted_version_vector_set;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality

// The codecs of core/fields.hpp. A program without that header has no type that they encode.
namespace coterie::inline COTERIE_DETAIL_ABI::detail {

template <class T>
struct default_codec;
template <class T>
struct fields_codec;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The tags that are no CRDT. They are stored, so their numbers never change.
enum class type_tag : std::uint8_t {
    opaque = 96,
    named = 97,
    nothing = 98,
    boolean = 99,
    byte = 100,
    signed_byte = 101,
    varint = 102,
    svarint = 103,
    fixed_unsigned = 104,
    binary32 = 105,
    binary64 = 106,
    fixed_bytes = 107,
    replica_id = 108,
    hybrid_timestamp = 109,
    list = 110,
    optional = 111,
    array = 112,
    pair = 113,
    counter_table = 114,
    causal_context = 115,
    dotted_version_vector_set = 116,
    // The tags from here on need version 4 of the envelope.
    fields = 117,
    variant = 118,
    duration = 119,
    enclosing = 120,
};

static_assert(!is_assigned(wire_type{static_cast<std::uint8_t>(type_tag::opaque)}));

/// Returns the number of template arguments of a CRDT. A struct, or one of a user, has the signature of its codec
/// as its child.
constexpr std::size_t child_count(wire_type type) noexcept {
    using enum wire_type;
    switch (type) {
        case g_counter:
        case pn_counter:
        case bounded_counter:
        case or_counter:
        case g_set:
        case two_phase_set:
        case max_register:
        case min_register:
        case ew_flag:
        case dw_flag:
        case fields: return 1;
        case or_set:
        case rw_set:
        case mv_register: return 2;
        case lww_register:
        case or_map: return 3;
        case lww_map: return 4;
    }
    return 1;
}

/// A node of a signature.
struct type_node {
    type_tag tag;
    std::uint64_t number = 0;
    std::uint64_t denominator = 0;  // A duration counts in units of number / denominator seconds.

    [[nodiscard]] constexpr bool has_number() const noexcept {
        using enum type_tag;
        return tag == named || tag == fixed_unsigned || tag == fixed_bytes || tag == array ||
               tag == duration || tag == enclosing;
    }
    /// Whether `number` counts the children. A later version of the type may append some.
    [[nodiscard]] constexpr bool is_extensible() const noexcept {
        return tag == type_tag::fields || tag == type_tag::variant;
    }
    [[nodiscard]] constexpr bool is_crdt() const noexcept {
        return is_assigned(wire_type{static_cast<std::uint8_t>(tag)});
    }
    [[nodiscard]] constexpr std::size_t children() const noexcept {
        if (is_crdt()) return child_count(wire_type{static_cast<std::uint8_t>(tag)});
        if (is_extensible()) return static_cast<std::size_t>(number);
        if (tag == type_tag::pair || tag == type_tag::dotted_version_vector_set) return 2;
        return tag >= type_tag::list && tag != type_tag::enclosing ? 1 : 0;
    }

    void write(writer& w) const {
        w.fixed(static_cast<std::uint8_t>(tag));
        if (has_number() || is_extensible()) w.varint(number);
        if (tag == type_tag::duration) w.varint(denominator);
    }
    static type_node read(reader& r) noexcept {
        type_node node{type_tag{r.fixed<std::uint8_t>()}};
        const bool is_known = node.tag >= type_tag::opaque && node.tag <= type_tag::enclosing;
        if (!is_known && !node.is_crdt()) (void)r.fail(decode_errc::invalid_value);
        if (node.has_number()) node.number = r.varint();
        if (node.is_extensible()) node.number = r.count();
        if (node.tag == type_tag::duration) node.denominator = r.varint();
        return node;
    }

    friend constexpr bool operator==(const type_node&, const type_node&) = default;
};

/// Writes the signature of a type that is encoded by its codec, with `write<Outer...>(w)`. `Outer` are the structs that
/// contain the type, so that a recursive struct ends the tree.
template <class T>
struct signature;

/// A signature of one node and its children.
template <type_node Node, class... Children>
struct signature_of {
    template <class... Outer>
    static void write(writer& w) {
        Node.write(w);
        (signature<Children>::template write<Outer...>(w), ...);
    }
};

template <type_tag Tag, class... Children>
using tagged = signature_of<type_node{Tag}, Children...>;

/// Returns the node of a type without parts.
template <class T>
type_node leaf_of() {
    using enum type_tag;
    if constexpr (coterie::detail::wire_integer<T>) {
        if (sizeof(T) == 1) return {std::signed_integral<T> ? signed_byte : byte};
        return {std::signed_integral<T> ? svarint : varint};
    } else if constexpr (std::same_as<T, float> || std::same_as<T, double>) {
        return {std::same_as<T, float> ? binary32 : binary64};
    } else if constexpr (coterie::detail::byte_array_value<T> && requires { codec<T>::size; }) {
        return {fixed_bytes, codec<T>::size};
    } else if constexpr (requires { codec<T>::name_on_wire; }) {
        const std::string_view name = codec<T>::name_on_wire;
        return {named, crc32c(std::as_bytes(std::span(name)))};
    } else {
        return {opaque};
    }
}

/// A tuple has the bytes of nested pairs.
template <class... T>
struct tuple_signature : tagged<type_tag::nothing> {};
template <class T>
struct tuple_signature<T> : signature<T> {};
template <class First, class Second, class... Rest>
struct tuple_signature<First, Second, Rest...>
    : tagged<type_tag::pair, First, tuple_signature<Second, Rest...>> {};
template <class... T>
struct signature<tuple_signature<T...>> : tuple_signature<T...> {};

/// An alternative without a codec, such as std::monostate, has the bytes of a struct without fields.
struct no_fields {};
template <>
struct signature<no_fields> : tagged<type_tag::fields> {};

/// The signature of a std::variant or a std::tuple.
template <class T>
struct product_signature;
template <template <class...> class Tuple, class... T>
struct product_signature<Tuple<T...>> : tuple_signature<T...> {};
template <template <class...> class Variant, class... T>
    requires requires(const Variant<T...>& x) { x.valueless_by_exception(); }
struct product_signature<Variant<T...>>
    : signature_of<type_node{type_tag::variant, sizeof...(T)},
                   std::conditional_t<encodable<T>, T, no_fields>...> {};

/// Returns the signature of a struct, when it is called with the fields.
struct fields_signature {
    template <class... Field>
    signature_of<type_node{type_tag::fields, sizeof...(Field)}, Field...> operator()(
        const Field&... /*fields*/) const {
        return {};
    }
};

template <class T, template <class> class Codec>
concept is_encoded_by = encodable<T> && coterie::detail::encoding<T>::template is_by<Codec<T>>;

/// Writes the signature of what the codec of a type writes.
template <class T, class... Outer>
void write_codec_signature(writer& w) {
    if constexpr ((std::same_as<T, Outer> || ...)) {
        // An enclosing node describes this struct. The number counts the other structs between the two.
        constexpr std::array is_this_struct{std::same_as<T, Outer>...};
        std::size_t between = 0;
        while (!is_this_struct[between]) ++between;
        type_node{type_tag::enclosing, between}.write(w);
    } else if constexpr (is_encoded_by<T, coterie::detail::fields_codec>) {
        using fields = decltype(std::declval<const T&>().coterie_fields()(fields_signature()));
        fields::template write<T, Outer...>(w);
    } else if constexpr (std::floating_point<T> ||
                         !is_encoded_by<T, coterie::detail::default_codec>) {
        leaf_of<T>().write(w);
    } else if constexpr (requires { typename codec<T>::encoded_as; }) {
        signature<typename codec<T>::encoded_as>::template write<Outer...>(w);
    } else if constexpr (requires { typename T::period; }) {
        type_node{type_tag::duration, T::period::num, T::period::den}.write(w);
        signature<typename T::rep>::write(w);
    } else {
        product_signature<T>::template write<Outer...>(w);
    }
}

/// Writes the signatures of the template arguments of one of the library's CRDTs.
template <wire_type Type, class L>
struct crdt_arguments {};
template <wire_type Type, template <class...> class Crdt, class First, class... Rest>
    requires(is_library_template(Type) && child_count(Type) == 1 + sizeof...(Rest))
struct crdt_arguments<Type, Crdt<First, Rest...>> {
    template <class... Outer>
    static void write(writer& w) {
        // An or_set stores unsigned integers in their full width.
        if constexpr (Type == wire_type::or_set && coterie::detail::wire_integer<First> &&
                      std::unsigned_integral<First> && sizeof(First) > 1) {
            type_node{type_tag::fixed_unsigned, sizeof(First)}.write(w);
        } else {
            signature<First>::template write<Outer...>(w);
        }
        (signature<Rest>::template write<Outer...>(w), ...);
    }
};

/// Writes the signature of a CRDT.
template <class L, class... Outer>
void write_crdt_signature(writer& w) {
    constexpr wire_type type = L::type_on_wire;
    w.fixed(static_cast<std::uint8_t>(type));
    if constexpr (requires { crdt_arguments<type, L>::write(w); }) {
        crdt_arguments<type, L>::template write<Outer...>(w);
    } else {
        for (std::size_t i = 0; i < child_count(type); ++i) write_codec_signature<L, Outer...>(w);
    }
}

template <class T>
struct signature {
    template <class... Outer>
    static void write(writer& w) {
        if constexpr (requires { requires is_assigned(T::type_on_wire); }) {
            write_crdt_signature<T, Outer...>(w);
        } else {
            write_codec_signature<T, Outer...>(w);
        }
    }
};

template <>
struct signature<nothing> : tagged<type_tag::nothing> {};
template <>
struct signature<bool> : tagged<type_tag::boolean> {};
template <>
struct signature<std::string> : tagged<type_tag::list, std::uint8_t> {};
template <class T>
struct signature<std::vector<T>> : tagged<type_tag::list, T> {};
template <class T>
struct signature<std::optional<T>> : tagged<type_tag::optional, T> {};
template <class A, class B>
struct signature<std::pair<A, B>> : tagged<type_tag::pair, A, B> {};
template <class T, std::size_t N>
struct signature<std::array<T, N>> : signature_of<type_node{type_tag::array, N}, T> {};
template <class T>
struct signature<std::array<T, 2>> : tagged<type_tag::pair, T, T> {};

template <>
struct signature<causality::replica_id> : tagged<type_tag::replica_id> {};
template <>
struct signature<causality::hybrid_timestamp> : tagged<type_tag::hybrid_timestamp> {};
template <class R>
struct signature<causality::lamport_timestamp<R>> : tagged<type_tag::pair, std::uint64_t, R> {};
template <class R>
struct signature<causality::version_vector<R>> : tagged<type_tag::counter_table, R> {};
template <class R>
struct signature<causality::vector_clock<R>> : tagged<type_tag::counter_table, R> {};
template <class R>
struct signature<causality::retired_replicas<R>> : tagged<type_tag::counter_table, R> {};
template <class R>
struct signature<causality::causal_context<R>> : tagged<type_tag::causal_context, R> {};
template <class T, class R>
struct signature<causality::dotted_version_vector_set<T, R>>
    : tagged<type_tag::dotted_version_vector_set, T, R> {};

/// Skips `trees` signatures. It does not recurse, because hostile bytes may nest without a limit.
inline void skip_signatures(reader& r, std::size_t trees) noexcept {
    for (; trees > 0 && r.ok(); --trees) trees += type_node::read(r).children();
}

/// Reads a tree from `r`, and fails at its first node that differs from the next tree of `own`. The depth of the
/// recursion is that of `own`, which is trusted.
inline void check_tree(reader& own, reader& r) noexcept {
    type_node wanted = type_node::read(own);
    type_node found = type_node::read(r);
    // A duration has the bytes of its count, so only two units can conflict.
    if (wanted.tag != found.tag) {
        if (wanted.tag == type_tag::duration) wanted = type_node::read(own);
        if (found.tag == type_tag::duration) found = type_node::read(r);
    }
    std::size_t compared = 0;
    if (wanted.tag != type_tag::opaque && found.tag != type_tag::opaque) {
        const bool is_same = wanted.is_extensible() ? wanted.tag == found.tag : wanted == found;
        if (!is_same) (void)r.fail(decode_errc::invalid_value);
        for (; compared < wanted.children() && compared < found.children() && r.ok(); ++compared)
            check_tree(own, r);
    }
    skip_signatures(own, wanted.children() - compared);
    skip_signatures(r, found.children() - compared);
}

/// Reads a signature, and fails at its first node that differs from `expected`. An opaque node matches any tree, but
/// not at the root.
inline void check_signature(reader& r, std::span<const std::byte> expected) noexcept {
    reader own(expected);
    const type_node root = type_node::read(own);
    if (r.fixed<std::uint8_t>() != static_cast<std::uint8_t>(root.tag))
        (void)r.fail(decode_errc::invalid_value);
    for (std::size_t i = 0; i < root.children() && r.ok(); ++i) check_tree(own, r);
}

/// Returns the signature of any type that has a codec.
template <class T>
[[nodiscard]] std::vector<std::byte> signature_of_type() {
    std::vector<std::byte> bytes;
    writer w(bytes);
    signature<T>::write(w);
    return bytes;
}

/// Reads a signature, and returns whether it describes T, or T with more or fewer trailing fields.
template <class T>
[[nodiscard]] bool reads_signature_of(reader& r) {
    const std::vector<std::byte> bytes = signature_of_type<T>();
    reader own(bytes);
    check_tree(own, r);
    return r.ok();
}

/// Returns the oldest version of the envelope that has all tags of a signature.
inline std::uint8_t first_version_of(std::span<const std::byte> signature) noexcept {
    std::uint8_t version = 3;
    for (reader r(signature); r.remaining() > 0 && r.ok();) {
        const type_node node = type_node::read(r);
        if (node.tag == type_tag{static_cast<std::uint8_t>(wire_type::or_counter)}) return 5;
        if (!node.is_crdt() && node.tag >= type_tag::fields) version = 4;
    }
    return version;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
