// SPDX-License-Identifier: BSL-1.0
#pragma once

// A struct with COTERIE_FIELDS or COTERIE_CRDT_FIELDS in a JSON state: an object with the names of its fields.

#include <algorithm>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/text/crdt_content.hpp>
#include <coterie/adapt/detail/text/named_fields.hpp>
#include <coterie/adapt/json_error.hpp>
#include <coterie/core/detail/hash_traits.hpp>
#include <coterie/core/detail/type_tag.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class T>
struct named_fields_form {
    static constexpr bool is_crdt = coterie::detail::crdt_fields<T>;

    template <class Json>
    static Json type(state_type_names<Json>& names) {
        auto& open = names.open_structs;
        const void* const tag = &coterie::detail::tag_of<T>;
        if (std::ranges::find(open, tag) != open.end()) return "recursive";
        open.push_back(tag);
        Json fields(Json::value_t::object);
        const T any = T();
        coterie::detail::for_each_named_field(
            any, [&]<class Field>(std::string_view name, const Field& /*field*/) {
                fields[std::string(name)] = names.template of<Field>();
            });
        open.pop_back();
        return fields;
    }

    /// An empty CRDT is omitted, so that a program without that field reads the state until the field's first update.
    /// A plain struct has all its fields, because another language does not know their defaults.
    static void write(const auto& out, const T& x) {
        out.start_object();
        coterie::detail::for_each_named_field(
            x, [&out]<class Field>(std::string_view name, const Field& field) {
                if constexpr (is_crdt) {
                    if (field == Field()) return;
                }
                out.put(name, field);
            });
    }

    static void read(const auto& in, T& x) {
        if (!in.value.is_object()) in.expect("an object");
        for (auto at = in.value.begin(); at != in.value.end(); ++at) {
            bool is_known = false;
            coterie::detail::for_each_named_field(
                x, [&]<class Field>(std::string_view name, Field& field) {
                    if (name != at.key()) return;
                    is_known = true;
                    field = in.template get<Field>(name);
                });
            if (!is_known) {
                in.place.member(at.key()).refuse("unknown field, whose content would be lost",
                                                 state_json_errc::unsupported_version);
            }
        }
    }
};

/// A class that derives from such a struct has its tag, but the macro does not name its members.
template <coterie::detail::crdt_fields T>
    requires coterie::detail::has_fields<T>
struct crdt_form<T> : named_fields_form<T> {};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
