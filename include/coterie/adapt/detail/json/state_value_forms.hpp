// SPDX-License-Identifier: BSL-1.0
#pragma once

// Structs and standard types in a JSON state, and the choice of a form for each type.
//
// A struct, an enum and a standard type ignore a user's `to_json`. That is written for a reader, and may omit a part.

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/adapt/detail/json/field_input.hpp>
#include <coterie/adapt/detail/json/json_values.hpp>
#include <coterie/adapt/detail/json/state_crdt_forms.hpp>
#include <coterie/adapt/detail/json/state_custom_form.hpp>
#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/json/state_scalar_forms.hpp>
#include <coterie/adapt/detail/json/state_struct_form.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/fields.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

struct empty_form {
    static const char* type(auto& /*names*/) { return "empty"; }
    static void write(const auto& out, const auto& /*x*/) { out.start_object(); }
    static void read(const auto& in, auto& /*x*/) { in.allow_keys({}); }
};

template <class Optional>
struct optional_form {
    using held = Optional::value_type;

    /// A value that may itself be null stands in an array.
    static constexpr bool is_wrapped() {
        return coterie::detail::optional_field<held> ||
               std::derived_from<state_form<held>, custom_form<held>>;
    }

    static auto type(auto& names) { return names.template with<held>("optional"); }
    static void write(const auto& out, const Optional& x) {
        if (x.has_value()) (is_wrapped() ? out.append() : out).write(*x);
    }
    static void read(const auto& in, Optional& x) {
        if (in.value.is_null()) return;
        if (is_wrapped() && in.size() != 1) in.expect("null or an array of size 1");
        x.emplace((is_wrapped() ? in.element(0) : in).template as<held>());
    }
};

template <class Variant>
struct variant_form;
template <class... T>
struct variant_form<std::variant<T...>> {
    static auto type(auto& names) { return names.template with<T...>("variant"); }
    static void write(const auto& out, const std::variant<T...>& x) {
        out.put("index", static_cast<std::uint32_t>(x.index()));
        std::visit([&out](const auto& held) { out.put("value", held); }, x);
    }
    static void read(const auto& in, std::variant<T...>& x) {
        in.allow_keys({"index", "value"});
        const auto index = in.template get<std::uint32_t>("index");
        if (index >= sizeof...(T)) {
            in.place.member("index").refuse("unknown alternative of a variant",
                                            state_json_errc::unsupported_version);
        }
        const auto value = in.member("value");
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            ((index == I ? value.read(x.template emplace<I>()) : void()), ...);
        }(std::index_sequence_for<T...>());
    }
};

/// A pair or a tuple.
template <class Tuple>
struct tuple_form;
template <template <class...> class Tuple, class... T>
struct tuple_form<Tuple<T...>> {
    static auto type(auto& names) {
        return names.template with<std::remove_const_t<T>...>("tuple");
    }
    static void write(const auto& out, const Tuple<T...>& x) {
        out.start_array();
        std::apply([&](const auto&... parts) { (out.append().write(parts), ...); }, x);
    }
    static void read(const auto& in, Tuple<T...>& x) {
        if (in.size() != sizeof...(T))
            in.expect("an array of size " + std::to_string(sizeof...(T)));
        [[maybe_unused]] std::size_t i = 0;
        std::apply([&](auto&... parts) { (in.element(i++).read(parts), ...); }, x);
    }
};

/// Any container. A map is a list of pairs, because the key of an object cannot hold every string.
template <class List>
struct list_form {
    using element = json_element<List>::type;

    static auto type(auto& names) { return names.template with<element>("list"); }

    static void write(const auto& out, const List& x) {
        out.start_array();
        if constexpr (requires { typename List::hasher; }) {
            // Equal containers iterate in different orders.
            std::vector<std::pair<std::vector<std::byte>, const typename List::value_type*>> sorted;
            sorted.reserve(x.size());
            for (const auto& part : x) sorted.emplace_back(coterie::encode(element(part)), &part);
            std::ranges::sort(sorted, [](const auto& a, const auto& b) {
                return coterie::detail::compare_bytes(a.first, b.first) < 0;
            });
            for (const auto& [bytes, part] : sorted) out.append().write(*part);
        } else {
            for (const typename List::value_type& part : x) out.append().write(part);
        }
    }

    static void read(const auto& in, List& x) {
        const std::size_t size = in.size();
        if constexpr (requires { std::tuple_size<List>::value; }) {
            if (size != x.size()) in.expect("an array of size " + std::to_string(x.size()));
            for (std::size_t i = 0; i < size; ++i) in.element(i).read(x[i]);
        } else if constexpr (requires { x.before_begin(); }) {
            for (std::size_t i = size; i > 0; --i)
                x.push_front(in.element(i - 1).template as<element>());
        } else {
            for (std::size_t i = 0; i < size; ++i) {
                x.insert(x.end(), in.element(i).template as<element>());
                if (x.size() == i) in.place.element(i).refuse("repeats an earlier key");
            }
        }
    }
};

/// Stands in for a missing form, so that its assertion is the only error.
template <class T>
struct missing_form {
    static_assert(!has_crdt_form<T>,
                  "a JSON state is checked by its decoder, but a type in this CRDT has no codec: "
                  "give it COTERIE_FIELDS, or specialise coterie::codec");
    static_assert(has_crdt_form<T>,
                  "a type in this CRDT has no JSON: give it COTERIE_FIELDS, or a to_json and a "
                  "from_json");

    static const char* type(auto& /*names*/) { return ""; }
    static void write(const auto& /*out*/, const T& /*x*/) {}
    static void read(const auto& /*in*/, T& /*x*/) {}
};

template <class T>
concept char_string = std::same_as<typename T::traits_type::char_type, char> &&
                      std::convertible_to<const T&, std::string_view>;

template <class T>
auto choose_state_form() {
    namespace kinds = coterie::detail;
    using kinds::is_instance_of;
    using std::type_identity;
    if constexpr (has_crdt_form<T>) {
        return std::conditional<encodable<T>, crdt_form<T>, missing_form<T>>();
    } else if constexpr (kinds::plain_struct<T>) {
        return type_identity<named_fields_form<T>>();
    } else if constexpr (std::same_as<T, bool>) {
        return type_identity<bool_form>();
    } else if constexpr (std::integral<T> || std::is_enum_v<T>) {
        return type_identity<integer_form<T>>();
    } else if constexpr (std::same_as<T, float> || std::same_as<T, double>) {
        return type_identity<real_form<T>>();
    } else if constexpr (char_string<T>) {
        return type_identity<string_form<T>>();
    } else if constexpr (std::same_as<T, causality::replica_id>) {
        return type_identity<replica_id_form>();
    } else if constexpr (std::same_as<T, causality::hybrid_timestamp>) {
        return type_identity<hybrid_timestamp_form>();
    } else if constexpr (json_string<T>) {
        return type_identity<id_form<T>>();
    } else if constexpr (is_instance_of<T, causality::lamport_timestamp>) {
        return type_identity<lamport_timestamp_form<T>>();
    } else if constexpr (is_instance_of<T, causality::version_vector> ||
                         is_instance_of<T, causality::vector_clock>) {
        return type_identity<clock_form<T>>();
    } else if constexpr (kinds::duration_field<T>) {
        return type_identity<duration_form<T>>();
    } else if constexpr (kinds::time_field<T>) {
        return type_identity<time_point_form<T>>();
    } else if constexpr (kinds::optional_field<T>) {
        return type_identity<optional_form<T>>();
    } else if constexpr (kinds::variant_field<T>) {
        return type_identity<variant_form<T>>();
    } else if constexpr (kinds::tuple_field<T>) {
        return type_identity<tuple_form<T>>();
    } else if constexpr (kinds::empty_field<T>) {
        return type_identity<empty_form>();
    } else if constexpr (has_custom_json<T>) {
        return type_identity<custom_form<T>>();
    } else {
        return std::conditional<kinds::container_field<T>, list_form<T>, missing_form<T>>();
    }
}

template <class T>
struct state_form : decltype(detail::choose_state_form<T>())::type {};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
