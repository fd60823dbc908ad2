// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value of a recorded history: a number, a string, a name, nothing, or a collection of them. It is kept as text in
// the notation of Clojure, in one spelling for equal values.
//
//   check::recorded_value(3).text();                  // "3"
//   check::recorded_value::parse("#{2, +1}")->text(); // "#{1 2}"

#include <charconv>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coterie/check/detail/edn_reader.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// A value of a recorded history: a number, a text, a name or a collection.
///
/// Lists count as vectors, and 1.0 counts as 1. Tags such as `#inst` and metadata are left out. Values are ordered by length, then by
/// characters, which is the order of numbers that are not negative.
class recorded_value {
public:
    /// Makes nil.
    recorded_value() = default;

    /// Makes a whole number.
    // NOLINTNEXTLINE(google-explicit-constructor): a number is a value, as in a comparison
    recorded_value(std::integral auto number) : text_(std::to_string(number)) {}

    /// Reads a value in the notation of Clojure or JSON. Returns: nothing if the text is no value, or more than one.
    [[nodiscard]] static std::optional<recorded_value> parse(std::string_view text) {
        detail::edn_reader in(text);
        auto value = read(in);
        return in.rest().empty() ? value : std::nullopt;
    }

    /// Returns the vector [a b].
    [[nodiscard]] static recorded_value pair_of(const recorded_value& a, const recorded_value& b) {
        return recorded_value("[" + a.text_ + " " + b.text_ + "]");
    }

    /// Returns the vector with one more element; [x] if this is nil.
    [[nodiscard]] recorded_value appended(const recorded_value& x) const {
        if (!is_sequence() || text_ == "[]") return recorded_value("[" + x.text_ + "]");
        return recorded_value(text_.substr(0, text_.size() - 1) + " " + x.text_ + "]");
    }

    /// The next value of a reader. For the library's own headers.
    [[nodiscard]] static std::optional<recorded_value> read(detail::edn_reader& in) {
        std::string text;
        if (!in.read(&text)) return std::nullopt;
        return recorded_value(std::move(text));
    }

    /// Returns the text of the value: `3`, `"x"`, `:name`, `[1 2]`, `nil`.
    [[nodiscard]] const std::string& text() const noexcept { return text_; }
    [[nodiscard]] std::string to_string() const { return text_; }

    /// Returns whether the value is nil.
    [[nodiscard]] bool is_nil() const noexcept { return text_ == "nil"; }
    /// Returns whether the value is a vector, a list or a set.
    [[nodiscard]] bool is_sequence() const noexcept {
        return text_.starts_with('[') || text_.starts_with("#{");
    }

    /// Returns the number, if the value is a whole number that fits.
    [[nodiscard]] std::optional<std::int64_t> number() const {
        std::int64_t x = 0;
        const char* const end = text_.data() + text_.size();
        const auto [stop, error] = std::from_chars(text_.data(), end, x);
        return error == std::errc() && stop == end ? std::optional(x) : std::nullopt;
    }

    /// Returns the characters of a string, the name of a keyword, or the text of another value.
    [[nodiscard]] std::string characters() const {
        if (text_.starts_with(':')) return text_.substr(1);
        if (!text_.starts_with('"')) return text_;
        std::string all;
        detail::edn_reader(text_).read_characters(all);
        return all;
    }

    /// Returns the elements of a vector, a list or a set; nothing for other values.
    [[nodiscard]] std::vector<recorded_value> elements() const {
        std::vector<recorded_value> all;
        if (!is_sequence()) return all;
        std::string_view inner = text_;
        inner.remove_prefix(inner.find_first_of("[{") + 1);
        inner.remove_suffix(1);
        for (const std::string_view x : detail::split_elements(inner))
            all.push_back(recorded_value(std::string(x)));
        return all;
    }

    friend bool operator==(const recorded_value&, const recorded_value&) = default;
    friend std::strong_ordering operator<=>(const recorded_value& a, const recorded_value& b) {
        const auto by_length = a.text_.size() <=> b.text_.size();
        return by_length != 0 ? by_length : a.text_.compare(b.text_) <=> 0;
    }

private:
    explicit recorded_value(std::string text) : text_(std::move(text)) {}

    std::string text_ = "nil";
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check

template <>
struct std::hash<coterie::check::recorded_value> {
    std::size_t operator()(const coterie::check::recorded_value& x) const noexcept {
        return std::hash<std::string>()(x.text());
    }
};
