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
// A CRDT is only written: its value without the metadata cannot be merged. The options of the retry module are
// only read, and a missing key keeps its default. Reading throws adapt::json_error, which names the key, and then changes
// nothing. Needs nlohmann-json 3.11 or later.
//
// An unset register is null, and a set is an array. A map is an object if its keys are strings, integers or ids, and
// otherwise an array of pairs. A lamport_clock is a number.
//
// The C++ type of a policy selects the kind of backoff, jitter and window. proportional_jitter adds the key `jitter`,
// from 0 to 1. A missing key takes its default even with `get_to`; in `throttled`, it takes the value from `backoff`.
// unlimited_attempts is 4294967295.

#include <concepts>
#include <type_traits>
#include <utility>

#include <nlohmann/json.hpp>  // IWYU pragma: export
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/detail/json/json_options.hpp>
#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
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
        T read{};
        coterie::adapt::detail::read_json(coterie::adapt::detail::json_input<Json>{value, ""},
                                          read);
        x = std::move(read);
    }

    template <class Json>
        requires coterie::detail::library_crdt<T>
    static void from_json(const Json& /*value*/, T& /*x*/) {
        static_assert(!std::is_class_v<Json>,
                      "a CRDT cannot be read from JSON, which omits its metadata: send or store it "
                      "with coterie::encode, and read it with coterie::decode");
    }
};

namespace nlohmann {

/// Compares JSON with the value of a CRDT. The `from_json` above lets JSON convert to a CRDT, so `==` would be ambiguous.
template <class Json, coterie::detail::library_crdt T>
    requires std::same_as<Json, json> || std::same_as<Json, ordered_json>
bool operator==(const Json& value, const T& x) {
    return value == Json(x);
}

}  // namespace nlohmann
