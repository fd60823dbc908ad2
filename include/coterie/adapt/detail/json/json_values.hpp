// SPDX-License-Identifier: BSL-1.0
#pragma once

// Ids, clocks and the values of CRDTs as JSON.

#include <algorithm>
#include <charconv>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/error.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The name of a type that is a string in JSON, for error messages. It is null for all other types.
template <class T>
inline constexpr const char* json_noun = nullptr;
template <>
inline constexpr const char* json_noun<id::ulid> = "a ULID";
template <>
inline constexpr const char* json_noun<id::uuid> = "a UUID";
template <class Layout>
inline constexpr const char* json_noun<id::snowflake<Layout>> = "a Snowflake id";
template <>
inline constexpr const char* json_noun<causality::hybrid_timestamp> = "a hybrid timestamp";
template <>
inline constexpr const char* json_noun<causality::replica_id> = "a replica id";

template <class T>
concept json_string = json_noun<T> != nullptr;

/// A Snowflake id that may come as a number. A wider id may have been rounded on its way, which no reader can see.
template <class T>
concept exact_in_javascript = (T::max_value >> 53 == 0);

/// A type whose text can be the key of an object.
template <class T>
concept json_key =
    json_string<T> || std::same_as<T, std::string> || (std::integral<T> && !std::same_as<T, bool>);

template <json_key T>
std::string key_text(const T& x) {
    if constexpr (json_string<T>) {
        return coterie::to_string(x);
    } else if constexpr (std::integral<T>) {
        return std::to_string(x);
    } else {
        return x;
    }
}

/// Returns the value that has a text, or nothing.
template <json_key T>
std::optional<T> parse_key(std::string_view text) {
    if constexpr (std::same_as<T, causality::replica_id>) {
        const auto point = text.find('.');
        if (point == std::string_view::npos) return std::nullopt;
        const auto id = parse_key<decltype(T::id)>(text.substr(0, point));
        const auto incarnation = parse_key<decltype(T::incarnation)>(text.substr(point + 1));
        if (!id.has_value() || !incarnation.has_value()) return std::nullopt;
        return T{*id, *incarnation};
    } else if constexpr (json_string<T>) {
        const auto x = T::parse(text);
        return x.has_value() ? std::optional(*x) : std::nullopt;
    } else if constexpr (std::integral<T>) {
        T x{};
        const auto result = std::from_chars(text.data(), text.data() + text.size(), x);
        // The comparison rejects trailing characters and leading zeros.
        return result.ec == std::errc() && key_text(x) == text ? std::optional(x) : std::nullopt;
    } else {
        return T(text);
    }
}

template <class Json, json_string T>
void write_json(Json& out, const T& x) {
    out = key_text(x);
}

template <class Json, json_string T>
void read_json(const json_input<Json>& in, T& x) {
    const bool is_number = exact_in_javascript<T> && in.value.is_number_integer();
    const std::optional<T> parsed =
        is_number ? parse_key<T>(in.value.dump()) : parse_key<T>(in.text());
    if (!parsed.has_value())
        in.expected(std::string(json_noun<T>) +
                    (is_number || in.value.is_string() ? "" : " as a string"));
    x = *parsed;
}

/// Writes a value as a field of a struct. field_output.hpp defines it.
template <class Json, class T>
void write_json_field(Json& out, const T& x);

/// Returns an element of a CRDT as nlohmann-json converts it, or else as a field.
template <class Json, class T>
Json json_of(const T& x) {
    Json out;
    if constexpr (std::is_constructible_v<Json, const T&>) {
        out = x;
    } else {
        detail::write_json_field(out, x);
    }
    return out;
}

/// Writes an object if the keys have a text, and otherwise an array of pairs.
template <class Json, class Map>
void write_json_map(Json& out, const Map& map) {
    constexpr bool is_object = json_key<std::remove_cvref_t<decltype((*map.begin()).first)>>;
    out = is_object ? Json::object() : Json::array();
    for (const auto& [key, value] : map) {
        if constexpr (is_object) {
            out[key_text(key)] = json_of<Json>(value);
        } else {
            out.push_back(Json::array({json_of<Json>(key), json_of<Json>(value)}));
        }
    }
}

// --- Clocks

/// The name of a replica as a value. An integer stays a number.
template <class Replica>
struct json_replica {
    Replica& name;
};

template <class Json, json_key Replica>
void read_json(const json_input<Json>& in, json_replica<Replica>& x) {
    if constexpr (json_string<Replica>) {
        read_json(in, x.name);
    } else if constexpr (std::integral<Replica>) {
        const auto name =
            in.value.is_number_integer() ? parse_key<Replica>(in.value.dump()) : std::nullopt;
        if (!name.has_value()) in.expected("the number of a replica");
        x.name = *name;
    } else {
        if (!in.value.is_string()) in.expected("a string");
        x.name = in.text();
    }
}

/// Reads an object with the keys "replica" and `key`.
template <class Json, class Replica>
void read_json_stamp(const json_input<Json>& in, Replica& replica, const char* key,
                     std::uint64_t& number) {
    json_fields<Json> fields(in);
    json_replica<Replica> name{replica};
    fields("replica", name);
    fields(key, number);
    fields.require_all();
}

template <class Json, json_key Replica>
void write_json(Json& out, const causality::dot<Replica>& x) {
    out = Json::object({{"replica", x.replica}, {"counter", x.counter}});
}

template <class Json, json_key Replica>
void read_json(const json_input<Json>& in, causality::dot<Replica>& x) {
    read_json_stamp(in, x.replica, "counter", x.counter);
    if (x.counter > causality::max_counter)
        throw json_error(in.path_of("counter"),
                         "expected at most " + std::to_string(causality::max_counter));
}

template <class Json, json_key Replica>
void write_json(Json& out, const causality::lamport_timestamp<Replica>& x) {
    out = Json::object({{"time", x.time}, {"replica", x.replica}});
}

template <class Json, json_key Replica>
void read_json(const json_input<Json>& in, causality::lamport_timestamp<Replica>& x) {
    read_json_stamp(in, x.replica, "time", x.time);
}

template <class Json>
void write_json(Json& out, const std::same_as<causality::lamport_clock> auto& x) {
    out = x.time();
}

template <class Json>
void read_json(const json_input<Json>& in, causality::lamport_clock& x) {
    x = causality::lamport_clock(in.template integer<std::uint64_t>());
}

template <class Json, json_key Replica>
void write_json(Json& out, const causality::version_vector<Replica>& x) {
    write_json_map(out, x);
}

template <class Json, json_key Replica>
void read_json(const json_input<Json>& in, causality::version_vector<Replica>& x) {
    if (!in.value.is_object()) in.expected("an object of replicas and counters");
    std::vector<std::pair<Replica, std::uint64_t>> entries;
    for (auto at = in.value.begin(); at != in.value.end(); ++at) {
        const json_input<Json> counter{at.value(), in.path_of(at.key())};
        std::optional<Replica> replica = parse_key<Replica>(at.key());
        if (!replica.has_value())
            throw json_error(counter.path, "the key is not the name of a replica");
        entries.emplace_back(std::move(*replica), counter.integer(causality::max_counter));
    }
    // In any other order, each insertion would move the replicas behind it.
    std::ranges::sort(entries);
    for (const auto& [replica, counter] : entries) x.raise(replica, counter);
}

template <class Json, json_key Replica>
void write_json(Json& out, const causality::vector_clock<Replica>& x) {
    write_json_map(out, x);
}

template <class Json, json_key Replica>
void read_json(const json_input<Json>& in, causality::vector_clock<Replica>& x) {
    causality::version_vector<Replica> events;
    read_json(in, events);
    x = causality::vector_clock<Replica>(std::move(events));
}

// --- CRDTs

template <class Json, coterie::detail::library_crdt T>
void write_json(Json& out, const T& x) {
    if constexpr (coterie::detail::crdt_map<T>) {
        write_json_map(out, x);
    } else if constexpr (coterie::detail::crdt_fields<T>) {
        out = Json::object();
        coterie::detail::for_each_named_field(x, [&out](std::string_view name, const auto& field) {
            out[std::string(name)] = json_of<Json>(field);
        });
    } else if constexpr (coterie::detail::crdt_set<T>) {
        out = Json::array();
        for (const auto& member : x) out.push_back(json_of<Json>(member));
    } else if constexpr (std::is_pointer_v<decltype(coterie::detail::crdt_content(x))>) {
        out = nullptr;
        if (const auto* const value = coterie::detail::crdt_content(x)) out = json_of<Json>(*value);
    } else {
        out = json_of<Json>(coterie::detail::crdt_content(x));
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
