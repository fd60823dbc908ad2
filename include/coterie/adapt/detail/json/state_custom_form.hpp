// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value in a JSON state whose type has only its own `to_json` and `from_json`. These may lose something, and replicas
// would then diverge. So the writer reads each such value back.

#include <cmath>
#include <cstddef>
#include <exception>
#include <new>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/detail/json/field_input.hpp>
#include <coterie/adapt/detail/json/field_output.hpp>
#include <coterie/adapt/detail/json/json_input.hpp>
#include <coterie/adapt/detail/json/own_json.hpp>
#include <coterie/adapt/detail/json/state_form.hpp>
#include <coterie/adapt/detail/json/state_scalar_forms.hpp>
#include <coterie/adapt/json.hpp>  // IWYU pragma: keep
#include <coterie/core/detail/same_value.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <class T>
concept has_custom_json = has_serializer<T> || (has_any_to_json<nlohmann::json, T> &&
                                                has_any_from_json<nlohmann::json, T> &&
                                                (probed_type<T> || !needs_json_probe<T>));

/// Calls `f(input)` for a value and all of its parts, and refuses those that lie too deep.
template <class Json, class F>
void for_each_json_part(const state_input<Json>& in, const F& f) {
    in.place.check_depth();
    f(in);
    if (in.value.is_array()) {
        for (std::size_t i = 0; i < in.size(); ++i) detail::for_each_json_part(in.element(i), f);
    } else if (in.value.is_object()) {
        for (const auto& [key, part] : in.value.template get_ref<const typename Json::object_t&>())
            detail::for_each_json_part(state_input<Json>{part, in.place.member(key)}, f);
    }
}

/// Refuses a value that would change on its way through a text, JavaScript or jsonb.
template <class Json>
void check_portable_json(const state_input<Json>& in) {
    const state_place& place = in.place;
    const bool has_key = place.key != nullptr;
    if (in.value.is_binary() || !detail::is_portable_text(in.text()) ||
        (has_key && !detail::is_portable_text({place.key, place.size_or_index})))
        place.refuse("the type's to_json writes bytes that are no text");
    if (!in.value.is_number()) return;
    const auto number = in.value.template get<double>();
    if (!std::isfinite(number)) place.refuse("the type's to_json writes NaN or infinity");
    if (in.value.is_number_integer() && std::abs(number) > static_cast<double>(max_safe_integer))
        place.refuse("the type's to_json writes an integer that JavaScript rounds: write a string");
}

template <class T>
struct custom_form {
    static const char* type(auto& /*names*/) { return "custom"; }

    template <class Json>
    static void write(const state_output<Json>& out, const T& x) {
        detail::write_json_field(out.value, x);
        const state_input<Json> written{out.value, out.place};
        detail::for_each_json_part(written, &check_portable_json<Json>);
        if (!coterie::detail::is_same_value(written.template as<T>(), x))
            out.place.refuse("the type's from_json reads another value than its to_json was given");
    }

    template <class Json>
    static void read(const state_input<Json>& in, T& x) {
        // A user's function may copy or print the JSON, and both recurse.
        detail::for_each_json_part(in, [](const state_input<Json>& /*part*/) {});
        try {
            detail::read_json_field(json_input<Json>{in.value, ""}, x);
        } catch (const std::bad_alloc&) {
            throw;
        } catch (const std::exception& e) {
            in.place.refuse(e.what());
        }
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
