// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads a struct with COTERIE_FIELDS from JSON, and the types that its fields can have. field_output.hpp writes them.

#include <chrono>
#include <cmath>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <ratio>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/json/field_output.hpp>
#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/detail/json/json_options.hpp>
#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/json/own_json.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/adapt/detail/text/duration_unit.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/core/decode_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class Json, class T>
void read_json_field(const json_input<Json>& in, T& x);

/// Leads `json_fields` to `read_json_field`.
template <class T>
struct json_field {
    T& value;
};

template <class Json, class T>
void read_json(const json_input<Json>& in, json_field<T>& x) {
    detail::read_json_field(in, x.value);
}

/// Keys that are missing keep the values of `x`.
template <class Json, class T>
void read_json_fields(const json_input<Json>& in, T& x) {
    // The JSON of a recursive struct could otherwise overflow the stack.
    if (constexpr auto most = decode_limits().max_depth; in.depth >= most)
        throw json_error(in.path, "nested more than " + std::to_string(most) + " levels deep");
    json_fields<Json> fields(in);
    coterie::detail::for_each_named_field(x, [&]<class Field>(std::string_view name, Field& value) {
        json_field<Field> field{value};
        fields(name, field);
    });
    fields.reject_unknown();
}

/// Reads by a user's conversion, and adds the path to its error.
template <class Json, class T>
void read_json_own(const json_input<Json>& in, T& x) {
    try {
        if constexpr (requires { in.value.template get<T>(); }) {
            x = in.value.template get<T>();
        } else {
            x = other_json<Json>(in.value).template get<T>();
        }
    } catch (const nlohmann::json::exception& e) {
        throw json_error(in.path, e.what());
    }
}

template <class Json, class T>
void read_json_number(const json_input<Json>& in, T& x) {
    using limits = std::numeric_limits<T>;
    if constexpr (std::floating_point<T>) {
        double number = 0;
        read_json(in, number);
        // The shortest text of the largest float is a little above it.
        const double most =
            static_cast<double>(limits::max()) * (1 + static_cast<double>(limits::epsilon()) / 4);
        if (std::isfinite(number) && std::abs(number) > most)
            in.expected("a number that fits a float");
        x = static_cast<T>(number);
    } else if constexpr (std::signed_integral<T>) {
        const auto number =
            in.value.is_number_integer() ? parse_key<T>(in.value.dump()) : std::nullopt;
        if (!number.has_value())
            in.expected("an integer from " + std::to_string(limits::min()) + " to " +
                        std::to_string(limits::max()));
        x = *number;
    } else {
        read_json(in, x);
    }
}

/// Reads a count in the unit of the type, or a duration as the options have it if the type holds that exactly.
template <class Json, class Rep, class Period>
void read_json_duration(const json_input<Json>& in, std::chrono::duration<Rep, Period>& x) {
    using type = std::chrono::duration<Rep, Period>;
    const std::string unit = coterie::detail::unit_of<Period>();
    const std::string_view text = in.text();
    if (text == "no_limit") {
        x = type::max();
        return;
    }
    Json count;
    if (text.ends_with(unit))
        count = Json::parse(text.substr(0, text.size() - unit.size()), nullptr, false);
    if (!count.is_number_integer() && !(std::floating_point<Rep> && count.is_number())) {
        std::chrono::nanoseconds exact{};
        read_json(in, exact);
        if constexpr (std::floating_point<Rep>) {
            count = type(exact).count();
        } else {
            using scale = std::ratio_divide<std::nano, Period>;
            const std::int64_t whole = exact.count() / scale::den;
            if (exact.count() % scale::den != 0 ||
                whole > std::numeric_limits<std::int64_t>::max() / scale::num)
                in.expected("a whole number of " + unit);
            count = whole * scale::num;
        }
    }
    Rep ticks{};
    detail::read_json_number(json_input<Json>{count, in.path}, ticks);
    x = type(ticks);
}

template <class Json, class... T>
void read_json_variant(const json_input<Json>& in, std::variant<T...>& x) {
    json_fields<Json> fields(in);
    if (!fields.has("index")) throw json_error(in.path_of("index"), "missing key");
    std::size_t index = in.member("index", in.value["index"]).integer(sizeof...(T) - 1);
    fields("index", index);
    [&]<std::size_t... I>(std::index_sequence<I...>) {
        const auto read = [&fields]<class Held>(Held& held) {
            json_field<Held> field{held};
            fields("value", field);
        };
        ((index == I ? read(x.template emplace<I>()) : void()), ...);
    }(std::index_sequence_for<T...>());
    fields.require_all();
}

template <class Json>
void require_array(const json_input<Json>& in, std::size_t size) {
    if (!in.value.is_array() || in.value.size() != size)
        in.expected("an array of size " + std::to_string(size));
}

/// The element of a container, without the const of a map's key.
template <class T>
struct json_element : std::type_identity<typename T::value_type> {};
template <coterie::detail::map_field T>
struct json_element<T>
    : std::type_identity<std::pair<typename T::key_type, typename T::mapped_type>> {};

template <class Json, class T>
void read_json_array(const json_input<Json>& in, T& x) {
    if (!in.value.is_array()) in.expected("an array");
    x.clear();
    for (std::size_t i = 0; i < in.value.size(); ++i) {
        auto element = detail::before_reading<typename json_element<T>::type>();
        detail::read_json_field(in.element(i), element);
        if constexpr (requires { x.before_begin(); }) {
            x.push_front(std::move(element));
        } else if constexpr (requires { typename T::key_type; }) {
            x.insert(x.end(), std::move(element));
            if (x.size() == i) throw json_error(in.element(i).path, "repeats an earlier element");
        } else {
            x.push_back(std::move(element));
        }
    }
    if constexpr (requires { x.before_begin(); }) x.reverse();
}

template <class Json, class T>
void read_json_object(const json_input<Json>& in, T& x) {
    if (!in.value.is_object()) in.expected("an object");
    x.clear();
    for (auto at = in.value.begin(); at != in.value.end(); ++at) {
        const json_input<Json> member = in.member(at.key(), at.value());
        auto key = parse_key<typename T::key_type>(at.key());
        if (!key.has_value()) throw json_error(member.path, "the key is not valid for this map");
        auto value = detail::before_reading<typename T::mapped_type>();
        detail::read_json_field(member, value);
        if (!x.emplace(*std::move(key), std::move(value)).second)
            throw json_error(member.path, "repeats an earlier key");
    }
}

template <class Json, coterie::detail::plain_struct T>
void read_json_struct(const Json& value, T& x) {
    if constexpr (has_from_json<Json, T>) {
        call_from_json(value, x);
    } else if constexpr (has_from_json<other_json<Json>, T>) {
        call_from_json(other_json<Json>(value), x);
    } else {
        T read = T();
        detail::read_json_fields(json_input<Json>{value, ""}, read);
        x = std::move(read);
    }
}

/// A struct whose serializer is the library's, and reads its fields.
template <class Json, class T>
concept read_by_fields = coterie::detail::plain_struct<T> && !has_any_from_json<Json, T> &&
                         requires { typename nlohmann::adl_serializer<T>::coterie_reads_fields; };

template <class Json, class T>
void read_json_field(const json_input<Json>& in, T& x) {
    namespace kinds = coterie::detail;
    if constexpr (read_by_fields<Json, T>) {
        detail::read_json_fields(in, x);
    } else if constexpr (requires(Json& out) { detail::write_json(out, x); } &&
                         !kinds::library_crdt<T>) {
        x = T();
        read_json(in, x);
        // NOLINTNEXTLINE(bugprone-branch-clone): has_any_from_json also holds for numbers, so it comes last
    } else if constexpr (has_serializer<T> || (probed_type<T> && has_any_from_json<Json, T>)) {
        detail::read_json_own(in, x);
    } else if constexpr (json_as_number<T>) {
        typename json_number<T>::type number{};
        detail::read_json_number(in, number);
        x = static_cast<T>(number);
    } else if constexpr (std::is_arithmetic_v<T>) {
        detail::read_json_number(in, x);
    } else if constexpr (std::same_as<T, std::string>) {
        if (!in.value.is_string()) in.expected("a string");
        x = in.text();
    } else if constexpr (kinds::duration_field<T>) {
        detail::read_json_duration(in, x);
    } else if constexpr (kinds::time_field<T>) {
        typename T::duration since{};
        detail::read_json_field(in, since);
        x = T(since);
    } else if constexpr (kinds::optional_field<T>) {
        x.reset();
        if (in.value.is_null()) return;
        auto held = detail::before_reading<typename T::value_type>();
        detail::read_json_field(in, held);
        x.emplace(std::move(held));
    } else if constexpr (kinds::variant_field<T>) {
        detail::read_json_variant(in, x);
    } else if constexpr (requires { std::tuple_size<T>::value; } && json_container<T>) {
        detail::require_array(in, x.size());
        for (std::size_t i = 0; i < x.size(); ++i) detail::read_json_field(in.element(i), x[i]);
    } else if constexpr (kinds::tuple_field<T>) {
        detail::require_array(in, std::tuple_size_v<T>);
        [[maybe_unused]] std::size_t i = 0;
        std::apply([&](auto&... parts) { (detail::read_json_field(in.element(i++), parts), ...); },
                   x);
    } else if constexpr (json_object_map<T>) {
        detail::read_json_object(in, x);
    } else if constexpr (json_container<T>) {
        detail::read_json_array(in, x);
    } else if constexpr (has_any_from_json<Json, T>) {
        detail::read_json_own(in, x);
    } else {
        constexpr bool is_readable = kinds::empty_field<T>;
        static_assert(
            is_readable,
            "a field cannot be read from JSON: give its type COTERIE_FIELDS or a from_json");
        json_fields<Json>(in).reject_unknown();
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
