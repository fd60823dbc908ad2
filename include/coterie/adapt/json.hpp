// SPDX-License-Identifier: BSL-1.0
#pragma once

// Converts values to and from nlohmann::json and nlohmann::ordered_json.
//
//   nlohmann::json reply = {{"id", id}, {"version", clock}, {"cart", cart}};
//   auto policy = config.at("retry").get<retry::retry_policy<>>();
//
// Ids and clocks are written and read. A Snowflake is a string, because JavaScript rounds numbers above 2^53. One of at
// most 53 bits is also read from a number.
//
// A CRDT is only written: its value without the metadata cannot be merged. adapt/crdt_json.hpp writes and reads its whole
// state. The options of the retry module are only read, and a missing key keeps its default. Reading throws
// adapt::json_error, which names the key, and then changes nothing. Needs nlohmann-json 3.11 or later.
//
// An unset register is null, and a set is an array. A map is an object if its keys are strings, integers or ids, and
// otherwise an array of pairs. A lamport_clock is a number.
//
// A struct with COTERIE_FIELDS is an object with the names of its fields, and is written and read. A missing key keeps
// the field's default. The struct's own `to_json`, `from_json` or `adl_serializer` takes precedence. docs/core.md lists
// the JSON of each kind of field.
//
// The C++ type of a policy selects the kind of backoff, jitter and window. proportional_jitter adds the key `jitter`,
// from 0 to 1. A missing key takes its default even with `get_to`; in `throttled`, it takes the value from `backoff`.
// The constants "no_limit", "unlimited_attempts" and "automatic" are strings with their names.
//
// `lease` and `when_full` have no default, so their keys are required. `when_full` is "refuse" or "evict".

#include <concepts>
#include <type_traits>
#include <utility>

#include <nlohmann/json.hpp>  // IWYU pragma: export
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/json/field_input.hpp>
#include <coterie/adapt/detail/json/field_output.hpp>
#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/detail/json/json_options.hpp>
#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/json_error.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class T>
concept json_writable =
    requires(nlohmann::json& value, const T& x) { detail::write_json(value, x); };

template <class T>
concept json_readable = json_options<T> || (json_writable<T> && !coterie::detail::library_crdt<T>);

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

/// Converts the ids, clocks, CRDTs and retry options of the library.
template <class T>
    requires coterie::adapt::detail::json_writable<T> || coterie::adapt::detail::json_readable<T>
struct nlohmann::adl_serializer<T, void> {
    template <class Json>
        requires coterie::adapt::detail::json_writable<T>
    static void to_json(Json& value, const T& x) {
        coterie::adapt::detail::write_json(value, x);
    }

    template <class Json>
        requires coterie::adapt::detail::json_readable<T>
    static void from_json(const Json& value, T& x) {
        T read = coterie::adapt::detail::before_reading<T>();
        coterie::adapt::detail::read_json(coterie::adapt::detail::json_input<Json>{value, ""},
                                          read);
        x = std::move(read);
    }

    /// nlohmann-json prefers this form, for which it constructs no default.
    template <class Json>
        requires coterie::adapt::detail::has_required_options<T>
    static T from_json(const Json& value) {
        T read = coterie::adapt::detail::before_reading<T>();
        from_json(value, read);
        return read;
    }

    template <class Json>
        requires coterie::detail::library_crdt<T>
    static void from_json(const Json& /*value*/, T& /*x*/) {
        static_assert(!std::is_class_v<Json>,
                      "this JSON of a CRDT omits its metadata, and cannot be read: use "
                      "adapt::state_to_json and adapt::state_from_json of adapt/crdt_json.hpp, or "
                      "coterie::encode and coterie::decode");
    }
};

/// Converts a struct with COTERIE_FIELDS. It fixes no argument, so a user's serializer is more specialised and wins.
///
/// A user's `to_json` may be declared after this class is instantiated, so only the bodies ask for it.
template <class T, class Enable>
    requires coterie::detail::plain_struct<T>
struct nlohmann::adl_serializer<T, Enable> {
    struct coterie_reads_fields;

    template <class Json>
        requires(!requires(const T& x) { x.operator Json(); })
    static void to_json(Json& value, const T& x) {
        coterie::adapt::detail::write_json_struct(value, x);
    }

    template <class Json>
    static void from_json(const Json& value, T& x) {
        coterie::adapt::detail::read_json_struct(value, x);
    }
};

namespace nlohmann {

/// Compares JSON with a CRDT or a struct. Each `from_json` above lets JSON convert to them, so `==` would be ambiguous.
template <class Json, class T>
    requires(std::same_as<Json, json> || std::same_as<Json, ordered_json>) &&
            (coterie::detail::library_crdt<T> || coterie::detail::plain_struct<T>)
bool operator==(const Json& value, const T& x) {
    return value == Json(x);
}

}  // namespace nlohmann
