// SPDX-License-Identifier: BSL-1.0
#pragma once

// The text of ids as a programmer would write it without a library. The parsers reject what coterie's reject, but do
// not say where the mistake is.

#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>

namespace bench::plain {

struct decimal_text {
    static constexpr const char* format_name = "std::to_chars";
    static constexpr const char* parse_name = "std::from_chars";

    static char* format(std::uint64_t number, std::span<char> text) {
        return std::to_chars(text.data(), text.data() + text.size(), number).ptr;
    }

    static std::optional<std::uint64_t> parse(std::string_view text) {
        std::uint64_t number = 0;
        const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        if (error != std::errc() || stop != text.data() + text.size()) return std::nullopt;
        return number;
    }
};

struct bits128 {
    std::uint64_t high = 0;
    std::uint64_t low = 0;
    friend bool operator==(const bits128&, const bits128&) = default;
};

/// 128 bits as digits of `Format::bits` bits, in the places where `Format::pattern` has no dash.
template <class Format>
struct digit_text {
    static constexpr const char* format_name = "a loop over the digits";
    static constexpr const char* parse_name = format_name;

    static char* format(bits128 rest, std::span<char> text) {
        // With the loop unrolled, the compiler knows where the dashes are.
#pragma GCC unroll 36
        for (std::size_t i = 1; i <= size; ++i) {
            const std::size_t at = size - i;
            if (Format::pattern[at] == '-') {
                text[at] = '-';
                continue;
            }
            text[at] = Format::digits[rest.low % Format::digits.size()];
            rest.low = rest.low >> bits | rest.high << (64 - bits);
            rest.high >>= bits;
        }
        return text.data() + size;
    }

    static std::optional<bits128> parse(std::string_view text) {
        if (text.size() != size || value_of(text[0]) > value_of(Format::pattern[0])) {
            return std::nullopt;
        }
        bits128 parsed;
#pragma GCC unroll 36
        for (std::size_t at = 0; at < size; ++at) {
            if (Format::pattern[at] == '-') {
                if (text[at] != '-') return std::nullopt;
                continue;
            }
            const std::uint8_t digit = value_of(text[at]);
            if (digit == no_digit) return std::nullopt;
            parsed.high = parsed.high << bits | parsed.low >> (64 - bits);
            parsed.low = parsed.low << bits | digit;
        }
        return parsed;
    }

private:
    static constexpr std::size_t size = Format::pattern.size();
    static constexpr unsigned bits = Format::bits;
    static constexpr std::uint8_t no_digit = 0xFF;

    static constexpr auto values = [] {
        constexpr unsigned other_case = 'a' - 'A';
        std::array<std::uint8_t, 256> table{};
        table.fill(no_digit);
        std::uint8_t value = 0;
        for (const char digit : Format::digits) {
            const auto code = static_cast<unsigned char>(digit);
            table[code] = value;
            if (digit > '9') table[code ^ other_case] = value;
            ++value;
        }
        return table;
    }();

    static std::uint8_t value_of(char digit) { return values[static_cast<unsigned char>(digit)]; }
};

// Each pattern is the text of the largest id.

struct ulid_format {
    static constexpr unsigned bits = 5;
    static constexpr std::string_view digits = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
    static constexpr std::string_view pattern = "7ZZZZZZZZZZZZZZZZZZZZZZZZZ";
};

struct uuid_format {
    static constexpr unsigned bits = 4;
    static constexpr std::string_view digits = "0123456789abcdef";
    static constexpr std::string_view pattern = "ffffffff-ffff-ffff-ffff-ffffffffffff";
};

using ulid_text = digit_text<ulid_format>;
using uuid_text = digit_text<uuid_format>;

}  // namespace bench::plain
