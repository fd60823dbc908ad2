// SPDX-License-Identifier: BSL-1.0
#pragma once

// The whole state of a CRDT as JSON, with its metadata. A person can inspect it, a database can store it, and a program in
// another language can merge it. adapt/json.hpp writes only the value.
//
//   nlohmann::json stored = adapt::state_to_json(cart);
//   auto back = adapt::state_from_json<crdt::or_set<std::string>>(stored);  // expected; equal to `cart`
//
// It covers every CRDT of the library, structs with COTERIE_CRDT_FIELDS, and deltas. 64-bit integers are strings, because
// JavaScript rounds numbers above 2^53. Keys and rows may come in any order. docs/formats.md specifies the form and the
// merge of each type. Between C++ programs, `encode` and `decode` are smaller and faster.
//
// Elements, keys, values, timestamps and replicas need a codec. They may be numbers, strings, ids, clocks, standard types
// and structs with COTERIE_FIELDS. Any other type needs its own `to_json` and `from_json`. Needs nlohmann-json 3.11 or later.

#include <concepts>
#include <utility>

#include <nlohmann/json.hpp>  // IWYU pragma: export
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/json/state_causal_forms.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/json/state_crdt_forms.hpp>    // IWYU pragma: keep
#include <coterie/adapt/detail/json/state_document.hpp>
#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/json/state_value_forms.hpp>  // IWYU pragma: keep
#include <coterie/adapt/json.hpp>                           // IWYU pragma: export
#include <coterie/adapt/json_error.hpp>                     // IWYU pragma: export
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Returns the state of a CRDT with its type and the version of the form. Equal states have equal JSON.
///
/// `state_to_json<nlohmann::ordered_json>(x)` keeps the keys in the order of docs/formats.md.
/// Errors: throws json_error for a value that would not read back. That is one nested more than 256 levels deep, or one
/// whose own `to_json` loses something or writes an integer above 2^53.
/// Complexity: linear.
template <class Json = nlohmann::json, class T>
    requires std::same_as<Json, nlohmann::json> || std::same_as<Json, nlohmann::ordered_json>
[[nodiscard]] Json state_to_json(const T& state) {
    Json document;
    if constexpr (detail::check_state_type<T>()) detail::write_state_document(document, state);
    return document;
}

/// Reads what `state_to_json` has written, or another program by docs/formats.md.
///
/// A missing field of a struct takes its default. An unknown one is an error, since its content would be lost.
/// Errors: all of state_json_errc. It refuses each state that `decode` refuses, but for the order of its rows.
/// Complexity: that of a sort.
template <class T, class Json>
    requires std::same_as<Json, nlohmann::json> || std::same_as<Json, nlohmann::ordered_json>
[[nodiscard]] expected<T, state_json_error> state_from_json(const Json& document) {
    expected<T, state_json_error> state;
    try {
        if constexpr (detail::check_state_type<T>()) detail::read_state_document(document, *state);
    } catch (detail::state_refusal& refusal) {
        state = unexpected(std::move(refusal.error));
    }
    return state;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
