// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the parts of adapt/crdt_json.hpp share. Each type has a *form*, a struct with three static functions:
//
//   type(names)     returns the description of the type
//   write(out, x)   writes a value to a state_output
//   read(in, x)     reads a state_input into a value that is default-constructed, or throws state_refusal
//
// The JSON of a form is stored data. It never changes within a version.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/json_error.hpp>
#include <coterie/core/printable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The form of any type. state_value_forms.hpp defines it.
template <class T>
struct state_form;

/// The form of a CRDT. It is empty for other types.
template <class T>
struct crdt_form {};

template <class T>
concept has_crdt_form = requires { requires crdt_form<T>::is_crdt; };

/// The largest integer that a JavaScript number tells apart from the next one.
inline constexpr std::int64_t max_safe_integer = (std::int64_t{1} << 53) - 1;

/// Only a recursive struct comes near this depth. The limit keeps its JSON from overflowing the stack.
inline constexpr std::size_t max_state_depth = 256;

/// Carries an error to `state_from_json`.
struct state_refusal : std::exception {
    explicit state_refusal(state_json_error cause) : error(std::move(cause)) {}

    state_json_error error;
};

/// The place of a value in a document. It points to its parent, so that only an error builds a path.
struct state_place {
    const state_place* parent = nullptr;
    const char* key = nullptr;  // null for the element of an array
    std::size_t size_or_index = 0;
    std::size_t depth = 0;

    [[nodiscard]] state_place member(std::string_view name) const {
        return {this, name.data(), name.size(), depth + 1};
    }
    [[nodiscard]] state_place element(std::size_t index) const {
        return {this, nullptr, index, depth + 1};
    }

    [[nodiscard]] std::string path() const {
        if (parent == nullptr) return {};
        std::string text = parent->path();
        if (key == nullptr) return text + '[' + std::to_string(size_or_index) + ']';
        if (!text.empty()) text += '.';
        return text + clipped(std::string_view(key, size_or_index), longest_quote);
    }

    [[noreturn]] void refuse(std::string reason,
                             state_json_errc code = state_json_errc::invalid_state) const {
        throw state_refusal({code, path(), std::move(reason)});
    }

    void check_depth() const {
        if (depth > max_state_depth)
            refuse("nested more than " + std::to_string(max_state_depth) + " levels deep");
    }

    static constexpr std::size_t longest_quote = 60;
};

/// Returns a value for an error message. It names an array or an object, because `dump` recurses without a limit.
template <class Json>
std::string quote_state_value(const Json& value) {
    if (value.is_structured()) return std::string("an ") + value.type_name();
    return clipped(value.dump(-1, ' ', false, Json::error_handler_t::replace),
                   state_place::longest_quote);
}

/// A value to be read. It must not outlive the input that it is a part of.
template <class Json>
struct state_input {
    const Json& value;
    state_place place;

    [[noreturn]] void expect(const std::string& what) const {
        place.refuse("expected " + what + ", got " + detail::quote_state_value(value));
    }

    /// Returns the string, or an empty text if the value is no string.
    [[nodiscard]] std::string_view text() const {
        if (!value.is_string()) return {};
        return value.template get_ref<const std::string&>();
    }

    /// Refuses all but an object whose keys are among these.
    void allow_keys(std::initializer_list<std::string_view> keys) const {
        if (!value.is_object()) expect("an object");
        for (const auto& [key, part] : value.template get_ref<const typename Json::object_t&>()) {
            if (std::ranges::find(keys, std::string_view(key)) == keys.end())
                place.member(key).refuse("unknown key");
        }
    }

    [[nodiscard]] bool has(std::string_view key) const { return value.contains(key); }

    [[nodiscard]] state_input member(std::string_view key) const {
        const auto found = value.find(key);
        if (found == value.end()) place.member(key).refuse("missing key");
        return {*found, place.member(key)};
    }

    /// Returns the number of elements, and refuses all but an array.
    [[nodiscard]] std::size_t size() const {
        if (!value.is_array()) expect("an array");
        return value.size();
    }

    [[nodiscard]] state_input element(std::size_t index) const {
        return {value[index], place.element(index)};
    }

    template <class T>
    void read(T& x) const {
        place.check_depth();
        state_form<T>::read(*this, x);
    }

    template <class T>
    [[nodiscard]] T as() const {
        T x = T();
        read(x);
        return x;
    }

    template <class T>
    [[nodiscard]] T get(std::string_view key) const {
        return member(key).template as<T>();
    }
};

/// A value to be written. It is valid until its parent gets the next part.
template <class Json>
struct state_output {
    Json& value;
    state_place place;

    void start_object() const { value = Json(Json::value_t::object); }
    void start_array() const { value = Json(Json::value_t::array); }

    [[nodiscard]] state_output member(std::string_view key) const {
        return {value[std::string(key)], place.member(key)};
    }

    [[nodiscard]] state_output append() const {
        const std::size_t index = value.size();
        return {value.emplace_back(), place.element(index)};
    }

    template <class T>
    void write(const T& x) const {
        place.check_depth();
        state_form<T>::write(*this, x);
    }

    template <class T>
    void put(std::string_view key, const T& x) const {
        member(key).write(x);
    }
};

/// Builds the description of a type.
template <class Json>
struct state_type_names {
    /// The structs whose fields are being described, so that a recursive one ends.
    std::vector<const void*> open_structs;

    template <class T>
    [[nodiscard]] Json of() {
        return state_form<T>::type(*this);
    }

    /// Returns an array of a name and the descriptions of some types.
    template <class... Argument>
    [[nodiscard]] Json with(const char* name) {
        Json type(Json::value_t::array);
        type.emplace_back(name);
        (type.push_back(of<Argument>()), ...);
        return type;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
