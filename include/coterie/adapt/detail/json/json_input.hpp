// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads JSON strictly. nlohmann-json itself turns -1 into a large unsigned number and 2.5 into 2, ignores unknown
// keys, and does not say which key is wrong.

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/json_error.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/sim/duration_text.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// A JSON value and the path of keys that leads to it.
template <class Json>
struct json_input {
    const Json& value;
    std::string path;
    std::size_t depth = 0;

    [[nodiscard]] std::string path_of(std::string_view key) const {
        return (path.empty() ? path : path + '.') + clipped(key, longest_quote);
    }

    [[nodiscard]] json_input member(std::string_view key, const Json& part) const {
        return {part, path_of(key), depth + 1};
    }

    [[nodiscard]] json_input element(std::size_t index) const {
        return {value[index], path + '[' + std::to_string(index) + ']', depth};
    }

    [[noreturn]] void expected(const std::string& what) const {
        const std::string got = value.is_structured()
                                    ? std::string("an ") + value.type_name()
                                    : value.dump(-1, ' ', false, Json::error_handler_t::replace);
        throw json_error(path, "expected " + what + ", got " + clipped(got, longest_quote));
    }

    /// Returns the string, or an empty text if the value is no string.
    [[nodiscard]] std::string_view text() const {
        if (!value.is_string()) return {};
        return value.template get_ref<const typename Json::string_t&>();
    }

    template <std::integral T>
    [[nodiscard]] T integer(T most = std::numeric_limits<T>::max()) const {
        // A program may store a positive one as signed.
        if (!value.is_number_integer() ||
            (!value.is_number_unsigned() && value.template get<std::int64_t>() < 0) ||
            std::cmp_greater(value.template get<std::uint64_t>(), most)) {
            expected("an integer from 0 to " + std::to_string(most));
        }
        return value.template get<T>();
    }

    static constexpr std::size_t longest_quote = 60;
};

/// Reads the keys of an object one by one, and rejects all others.
template <class Json>
class json_fields {
public:
    explicit json_fields(const json_input<Json>& in) : in_(&in) {
        if (!in.value.is_object()) in.expected("an object");
    }

    /// Reads a key if it is there.
    template <class T>
    void operator()(std::string_view key, T& field) {
        known_.emplace_back(key);
        if (const auto found = in_->value.find(std::string(key)); found != in_->value.end())
            read_json(in_->member(key, *found), field);
    }

    /// Reads a key that has no default. `choices` says what its value may be.
    template <class T>
    void required(const char* key, T& field, const std::string& choices) {
        if (!has(key)) throw json_error(in_->path_of(key), "missing key; expected " + choices);
        (*this)(key, field);
    }

    [[nodiscard]] bool has(const char* key) const { return in_->value.contains(key); }

    void reject_unknown() const {
        for (auto at = in_->value.begin(); at != in_->value.end(); ++at) {
            if (std::ranges::find(known_, std::string_view(at.key())) != known_.end()) continue;
            std::string keys;
            for (const std::string_view key : known_) (keys += keys.empty() ? "" : ", ") += key;
            throw json_error(in_->path_of(at.key()),
                             keys.empty() ? "unknown key" : "unknown key; expected one of " + keys);
        }
    }

    /// Rejects the object unless it has exactly the keys that were read.
    void require_all() const {
        reject_unknown();
        for (const std::string_view key : known_) {
            if (!in_->value.contains(std::string(key)))
                throw json_error(in_->path_of(key), "missing key");
        }
    }

private:
    const json_input<Json>* in_;
    std::vector<std::string_view> known_;
};

template <class Json>
void read_json(const json_input<Json>& in, bool& x) {
    if (!in.value.is_boolean()) in.expected("true or false");
    x = in.value.template get<bool>();
}

template <class Json, std::integral T>
void read_json(const json_input<Json>& in, T& x) {
    x = in.template integer<T>();
}

template <class Json>
void read_json(const json_input<Json>& in, double& x) {
    if (!in.value.is_number()) in.expected("a number");
    x = in.value.template get<double>();
}

/// A duration needs a unit, because a bare number is seconds to one reader and milliseconds to another.
template <class Json>
void read_json(const json_input<Json>& in, std::chrono::nanoseconds& x) {
    const std::string_view text = in.text();
    if (text == "no_limit") {
        x = no_limit;
        return;
    }
    const std::size_t digits = sim::detail::count_decimal(text);
    for (const auto& unit : sim::detail::duration_units) {
        if (digits == 0 || text.substr(digits) != unit.name) continue;
        // sim::parse_duration ends at 100 hours, and an idempotency key may be kept for longer.
        const auto count = sim::detail::read_decimal(text.substr(0, digits),
                                                     static_cast<std::uint64_t>(unit.nanoseconds),
                                                     std::numeric_limits<std::int64_t>::max());
        if (!count.has_value())
            in.expected("whole nanoseconds up to 292 years, without a leading zero");
        x = std::chrono::nanoseconds(static_cast<std::int64_t>(*count));
        return;
    }
    in.expected(R"(a duration such as "250ms" (ns, us, ms, s, min or h))");
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
