// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the texts of ulid and uuid have in common: one length, a fast way that may decline, a portable way, and
// a literal. For the library's own headers.
//
// What differs is in a type Text. Its functions are constants, not functions that call others: through those,
// compilers inline less.
//   Text::size                         the number of characters
//   Text::encode(bits, out)            writes them
//   Text::decode(text)                 reads them; the length is right
//   Text::decode_lenient(text)         reads a text of any length and of other spellings
//   Text::write(bits, out, level)      the same as encode and decode by vector instructions; false where
//   Text::read(text, bits, level)      they are not there, or where the text is none

#include <cstddef>
#include <span>
#include <string_view>
#include <type_traits>

#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/detail/text_x86.hpp>
#include <coterie/id/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

/// The id of bits that were read, or the error.
template <class Id>
[[nodiscard]] constexpr expected<Id, parse_error> id_of(
    const expected<bits128, parse_error>& bits) noexcept {
    if (!bits.has_value()) return unexpected(bits.error());
    return Id::from_words(bits->high, bits->low);
}

/// Reads a text strictly.
template <class Id, class Text>
[[nodiscard]] constexpr expected<Id, parse_error> parse_id(std::string_view text) noexcept {
    if (text.size() != Text::size) return wrong_length(text.size(), Text::size);
    if (!std::is_constant_evaluated()) {
        if (bits128 fast; Text::read(text, fast, best_text_level()))
            return Id::from_words(fast.high, fast.low);
    }
    return id_of<Id>(Text::decode(text));
}

/// Stays out of line, so that write_id is short enough to be inlined.
template <class Text>
[[gnu::noinline]] void write_portably(bits128 bits, std::span<char, Text::size> out) noexcept {
    Text::encode(bits, out);
}

/// Writes a text. Returns: its end.
template <class Text>
constexpr char* write_id(const bits128& bits, std::span<char, Text::size> out) noexcept {
    if (std::is_constant_evaluated()) {
        Text::encode(bits, out);
    } else {
        if (!Text::write(bits, out, best_text_level())) [[unlikely]]
            write_portably<Text>(bits, out);
    }
    return out.data() + out.size();
}

/// The id of a literal, parsed strictly by the compiler.
template <class Id>
consteval Id id_literal(const char* text, std::size_t size) {
    const auto id = Id::parse(std::string_view(text, size));
    if (!id.has_value()) invalid_id_literal();
    return *id;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
