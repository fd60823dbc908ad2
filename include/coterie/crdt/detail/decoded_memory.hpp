// SPDX-License-Identifier: BSL-1.0
#pragma once

// An upper bound of the memory that a decoder counts for a set or map of plain structs. It spares `seal` the trial
// decoding of such a value.
//
// The size of the encoding is no bound by itself, because one byte stands for a whole struct with default values. So the
// bound is a generous amount for each row, plus a multiple of the encoding for strings and vectors.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/wire_type.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// The memory that a decoder may count for each row, and for each byte of the encoding.
struct memory_rates {
    std::uint64_t per_row = 0;
    std::uint64_t per_byte = 1;
    bool is_known = true;

    friend memory_rates operator+(const memory_rates& a, const memory_rates& b) {
        return {a.per_row + b.per_row, std::max(a.per_byte, b.per_byte), a.is_known && b.is_known};
    }
};

/// The heap memory of a key, an element or a field. It is known only for types of a fixed depth.
template <class T>
struct heap_of {
    static memory_rates rates() { return {.is_known = scalar_or_string<T>}; }
};
template <class T>
struct heap_of<std::optional<T>> : heap_of<T> {};
template <scalar_or_string T>
struct heap_of<std::vector<T>> {
    // An element has at least one byte, and a growing vector counts it at most three times.
    static memory_rates rates() { return {.per_byte = 3 * sizeof(T) + 1}; }
};

template <class Struct, class... Field>
struct heap_of_fields {
    static memory_rates rates() {
        const memory_rates omitted{
            .per_row = coterie::detail::fields_codec<Struct>::default_memory(sizeof...(Field))};
        return (omitted + ... + heap_of<Field>::rates());
    }
};
template <class Struct>
struct deduce_fields {
    template <class... Field>
    heap_of_fields<Struct, Field...> operator()(const Field&... /*fields*/) const {
        return {};
    }
};
template <is_encoded_by<coterie::detail::fields_codec> T>
struct heap_of<T> : decltype(std::declval<const T&>().coterie_fields()(deduce_fields<T>())){};

/// Returns the rates of a row with these parts. While its arrays grow, a container counts a part at most six times.
template <class... Part>
memory_rates rates_of_row() {
    constexpr std::uint64_t overhead = 1024;
    const memory_rates row{.per_row = overhead + 8 * (sizeof(Part) + ...)};
    return (row + ... + heap_of<Part>::rates());
}

template <class Value, wire_type... Types>
concept is_one_of = ((Value::type_on_wire == Types) || ...);

/// A CRDT that has one row for each dot, also as the value of an or_map.
template <class Value>
concept has_row_per_dot =
    is_one_of<Value, wire_type::or_counter, wire_type::or_set, wire_type::rw_set,
              wire_type::mv_register, wire_type::lww_register, wire_type::or_map>;

template <class Value>
struct rows_of {
    static memory_rates rates() { return {.is_known = false}; }
};
template <template <class...> class Crdt, class... T>
    requires has_row_per_dot<Crdt<T...>> ||
             is_one_of<Crdt<T...>, wire_type::g_set, wire_type::lww_map>
struct rows_of<Crdt<T...>> {
    static memory_rates rates() { return rates_of_row<T...>(); }
};
template <template <class...> class Map, class Key, has_row_per_dot Value, class Replica>
    requires is_one_of<Map<Key, Value, Replica>, wire_type::or_map>
struct rows_of<Map<Key, Value, Replica>> {
    static memory_rates rates() { return rates_of_row<Key, Replica>() + rows_of<Value>::rates(); }
};

/// Returns the bound for a value whose encoding has `bytes` bytes. Returns nothing if only a decoder can tell.
template <class Value>
std::optional<std::uint64_t> most_decoded_memory(const Value& value, std::size_t bytes) {
    const memory_rates rates = rows_of<Value>::rates();
    if (!rates.is_known) return std::nullopt;
    std::uint64_t rows = 1;
    if constexpr (requires { live_dot_count(value); }) {
        // A range of the causal context takes less memory than a row.
        rows = live_dot_count(value) + value.context().range_count();
    } else if constexpr (requires {
                             { value.rows() } -> std::same_as<std::size_t>;
                         }) {
        rows = value.rows();
    } else if constexpr (requires {
                             { value.size() } -> std::same_as<std::size_t>;
                         }) {
        rows = value.size();
    }
    return rows * rates.per_row + bytes * rates.per_byte;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
