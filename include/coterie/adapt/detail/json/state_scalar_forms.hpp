// SPDX-License-Identifier: BSL-1.0
#pragma once

// Numbers, strings, ids and times in a JSON state. Each survives JavaScript's numbers and PostgreSQL's jsonb.

#include <cmath>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/detail/json/field_output.hpp>
#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/detail/utf8.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

struct bool_form {
    static const char* type(auto& /*names*/) { return "bool"; }
    static void write(const auto& out, bool x) { out.value = x; }
    static void read(const auto& in, bool& x) {
        if (!in.value.is_boolean()) in.expect("true or false");
        x = in.value.template get<bool>();
    }
};

/// Reads a decimal string, or a number that JavaScript cannot have rounded.
template <class Wide, class Json>
Wide read_state_integer(const state_input<Json>& in, Wide least, Wide most) {
    std::optional<Wide> number = detail::parse_key<Wide>(in.text());
    if (in.value.is_number()) {
        if (std::abs(in.value.template get<double>()) > static_cast<double>(max_safe_integer))
            in.expect("a string, because JavaScript rounds such a number");
        const auto whole = in.value.template get<std::int64_t>();
        if (in.value.is_number_integer() && (std::signed_integral<Wide> || whole >= 0))
            number = static_cast<Wide>(whole);
    }
    if (!number.has_value() || *number < least || *number > most)
        in.expect("an integer from " + std::to_string(least) + " to " + std::to_string(most));
    return *number;
}

/// An integer, a char or an enum. All widths have one name, so a type can grow as it can in the binary form.
template <class T>
struct integer_form {
    using number = json_number<T>::type;
    using wide = std::conditional_t<std::is_signed_v<number>, std::int64_t, std::uint64_t>;

    static const char* type(auto& /*names*/) { return "integer"; }
    static void write(const auto& out, T x) {
        const wide whole{static_cast<number>(x)};
        if constexpr (sizeof(number) > sizeof(std::uint32_t)) {
            out.value = std::to_string(whole);
        } else {
            out.value = whole;
        }
    }
    static void read(const auto& in, T& x) {
        using limits = std::numeric_limits<number>;
        const wide whole = detail::read_state_integer<wide>(in, limits::min(), limits::max());
        x = static_cast<T>(static_cast<number>(whole));
    }
};

template <class Real>
struct real_form {
    using limits = std::numeric_limits<Real>;

    static const char* type(auto& /*names*/) {
        return std::same_as<Real, float> ? "float" : "double";
    }
    static void write(const auto& out, Real x) {
        if (std::isnan(x)) {
            out.value = "NaN";
        } else if (std::isinf(x)) {
            out.value = x < 0 ? "-Infinity" : "Infinity";
        } else {
            // The two zeros are equal, so they have one JSON.
            out.value = x == 0 ? 0.0 : static_cast<double>(x);
        }
    }
    static void read(const auto& in, Real& x) {
        const std::string_view text = in.text();
        if (text == "NaN") {
            x = limits::quiet_NaN();
        } else if (text == "Infinity" || text == "-Infinity") {
            x = text == "Infinity" ? limits::infinity() : -limits::infinity();
        } else {
            if (!in.value.is_number()) in.expect(R"(a number, "NaN", "Infinity" or "-Infinity")");
            const auto number = in.value.template get<double>();
            if (!(std::abs(number) <= static_cast<double>(limits::max())))
                in.expect("a number that fits the type");
            x = static_cast<Real>(number);
        }
    }
};

/// Returns whether a JSON string can hold these bytes everywhere. jsonb refuses the character zero.
inline bool is_portable_text(std::string_view text) noexcept {
    while (!text.empty()) {
        const auto next = coterie::detail::first_character(text);
        if (!next.is_valid || next.code == 0) return false;
        text.remove_prefix(next.size);
    }
    return true;
}

template <class String>
struct string_form {
    static const char* type(auto& /*names*/) { return "string"; }
    static void write(const auto& out, std::string_view x) {
        if (detail::is_portable_text(x)) {
            out.value = std::string(x);
        } else {
            out.member("base64").value = adapt::to_base64(x);
        }
    }
    static void read(const auto& in, String& x) {
        if (in.value.is_string()) {
            x.assign(in.text().data(), in.text().size());
            return;
        }
        if (!in.has("base64")) in.expect("a string");
        in.allow_keys({"base64"});
        const auto digits = in.member("base64");
        const std::optional<std::string> bytes = adapt::from_base64(digits.text());
        if (!digits.value.is_string() || !bytes.has_value()) digits.expect("base64 with padding");
        x.assign(bytes->data(), bytes->size());
    }
};

/// A ULID, a UUID or a Snowflake. Their specifications fix their texts.
template <class Id>
struct id_form {
    static const char* type(auto& /*names*/) {
        if (std::same_as<Id, id::ulid>) return "ulid";
        return std::same_as<Id, id::uuid> ? "uuid" : "snowflake";
    }
    static void write(const auto& out, const Id& x) { out.value = detail::key_text(x); }
    static void read(const auto& in, Id& x) {
        const std::optional<Id> parsed = detail::parse_key<Id>(in.text());
        if (!parsed.has_value()) in.expect(std::string(json_noun<Id>) + " as a string");
        x = *parsed;
    }
};

// The next two forms use no text of their types, which may change with a release.

struct replica_id_form {
    static const char* type(auto& /*names*/) { return "replica_id"; }
    static void write(const auto& out, const causality::replica_id& x) {
        out.value = std::to_string(x.id) + '.' + std::to_string(x.incarnation);
    }
    static void read(const auto& in, causality::replica_id& x) {
        const std::string_view text = in.text();
        const auto point = text.find('.');
        const auto id = detail::parse_key<std::uint64_t>(text.substr(0, point));
        const auto incarnation = detail::parse_key<std::uint64_t>(text.substr(point + 1));
        if (point == std::string_view::npos || !id.has_value() || !incarnation.has_value())
            in.expect(R"(a replica id such as "3.1")");
        x = {.id = *id, .incarnation = *incarnation};
    }
};

struct hybrid_timestamp_form {
    using timestamp = causality::hybrid_timestamp;

    static const char* type(auto& /*names*/) { return "hybrid_timestamp"; }
    static void write(const auto& out, timestamp x) {
        out.member("physical").value = x.word() >> 16;
        out.member("logical").value = x.logical();
    }
    static void read(const auto& in, timestamp& x) {
        in.allow_keys({"physical", "logical"});
        const auto physical = detail::read_state_integer<std::uint64_t>(in.member("physical"), 0,
                                                                        timestamp::max_physical);
        x = timestamp::from_word(physical << 16 | in.template get<std::uint16_t>("logical"));
    }
};

template <class Timestamp>
struct lamport_timestamp_form {
    static auto type(auto& names) {
        return names.template with<decltype(Timestamp::replica)>("lamport_timestamp");
    }
    static void write(const auto& out, const Timestamp& x) {
        out.put("time", x.time);
        out.put("replica", x.replica);
    }
    static void read(const auto& in, Timestamp& x) {
        in.allow_keys({"time", "replica"});
        in.member("time").read(x.time);
        in.member("replica").read(x.replica);
    }
};

/// The count alone. The unit is a part of the type, so no reader takes it for another unit.
template <class Duration>
struct duration_form {
    static auto type(auto& names) {
        auto description = names.template with<typename Duration::rep>("duration");
        description.emplace_back(std::to_string(Duration::period::num) + '/' +
                                 std::to_string(Duration::period::den));
        return description;
    }
    static void write(const auto& out, Duration x) { out.write(x.count()); }
    static void read(const auto& in, Duration& x) {
        x = Duration(in.template as<typename Duration::rep>());
    }
};

template <class Time>
struct time_point_form {
    static auto type(auto& names) { return names.template of<typename Time::duration>(); }
    static void write(const auto& out, Time x) { out.write(x.time_since_epoch()); }
    static void read(const auto& in, Time& x) {
        x = Time(in.template as<typename Time::duration>());
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
