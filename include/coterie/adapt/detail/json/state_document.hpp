// SPDX-License-Identifier: BSL-1.0
#pragma once

// The object around a JSON state: the name of the format, its version, and the type.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/json_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

inline constexpr std::string_view state_format_name = "coterie.crdt";
inline constexpr std::uint32_t state_format_version = 1;

template <class T>
constexpr bool check_state_type() {
    static_assert(
        has_crdt_form<T>,
        "only the CRDTs of the library and structs with COTERIE_CRDT_FIELDS have a JSON "
        "state: put a plain value into an lww_register, and store a CRDT of your own with "
        "coterie::encode");
    return has_crdt_form<T>;
}

/// Refuses the description of another type. It follows `own`, which bounds the recursion.
///
/// Structs and variants may grow, so only their common parts are compared. A value that uses another part is refused later.
template <class Json>
void check_written_type(const state_input<Json>& written, const Json& own) {
    const Json& theirs = written.value;
    if (own.is_object() && theirs.is_object()) {
        for (const auto& [key, part] : own.template get_ref<const typename Json::object_t&>()) {
            if (written.has(key)) detail::check_written_type(written.member(key), part);
        }
        return;
    }
    if (own.is_array() && theirs.is_array() && !theirs.empty()) {
        for (std::size_t i = 0; i < std::min(own.size(), theirs.size()); ++i)
            detail::check_written_type(written.element(i), own[i]);
        if (own.size() == theirs.size() || own.front() == "variant") return;
    }
    if (own.is_string() && own == theirs) return;
    const auto name_of = [](const Json& type) {
        if (type.is_object()) return std::string("a struct");
        if (!type.is_array() || type.empty()) return detail::quote_state_value(type);
        return detail::quote_state_value(type.front()) + " of " + std::to_string(type.size() - 1) +
               (type.size() == 2 ? " type" : " types");
    };
    written.place.refuse("expected " + name_of(own) + ", got " + name_of(theirs),
                         state_json_errc::other_type);
}

template <class Json, class T>
void write_state_document(Json& document, const T& state) {
    const state_output<Json> out{document, {}};
    out.member("format").value = std::string(state_format_name);
    out.member("version").value = state_format_version;
    out.member("type").value = state_type_names<Json>().template of<T>();
    try {
        out.put("state", state);
    } catch (const state_refusal& refusal) {
        throw json_error(refusal.error.path, refusal.error.reason);
    }
}

template <class Json, class T>
void read_state_document(const Json& document, T& state) {
    const state_input<Json> in{document, {}};
    if (document.is_discarded()) in.place.refuse("the text is no JSON", state_json_errc::no_state);
    if (!in.has("format") || in.member("format").text() != state_format_name) {
        in.place.refuse(
            R"("format": "coterie.crdt" is missing. A value without its metadata cannot be read: )"
            "write the state with adapt::state_to_json",
            state_json_errc::no_state);
    }
    // A newer version may have other keys, so the version comes first.
    const state_input<Json> version = in.member("version");
    const auto number = version.template as<std::uint32_t>();
    if (number == 0) version.expect("a version from 1");
    if (number > state_format_version) {
        version.place.refuse("expected version " + std::to_string(state_format_version) + ", got " +
                                 std::to_string(number),
                             state_json_errc::unsupported_version);
    }
    in.allow_keys({"format", "version", "type", "state"});
    detail::check_written_type(in.member("type"), state_type_names<Json>().template of<T>());
    in.member("state").read(state);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
