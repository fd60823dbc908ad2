// SPDX-License-Identifier: BSL-1.0

#include "id/other_schemes.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include <fmt/format.h>

#include <coterie/id/bits128.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

namespace id_tool {
namespace {

using coterie::parse_errc;
using coterie::parse_error;
using coterie::id::sys_milliseconds;
using coterie::id::ulid;
using coterie::id::uuid;
using examples::explanation;
using read_result = std::expected<explanation, parse_error>;

constexpr std::string_view digits =
    "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
constexpr std::string_view lower_digits = "0123456789abcdefghijklmnopqrstuvwxyz";

std::unexpected<parse_error> refuse(parse_errc why, std::size_t position) {
    return std::unexpected(parse_error{why, position});
}

/// Why a text is not `size` characters of an alphabet; nothing if it is.
std::expected<void, parse_error> check(std::string_view text, std::size_t size,
                                       std::string_view alphabet) {
    if (text.size() != size) return refuse(parse_errc::wrong_length, std::min(text.size(), size));
    if (const std::size_t bad = text.find_first_not_of(alphabet); bad < size)
        return refuse(parse_errc::invalid_character, bad);
    return {};
}

sys_milliseconds seconds_since_1970(std::uint32_t seconds) {
    return sys_milliseconds(std::chrono::seconds(seconds));
}

std::uint32_t load32(std::span<const std::byte> bytes) {
    std::uint32_t value = 0;
    for (const std::byte b : bytes.first(4)) value = value << 8 | std::to_integer<std::uint32_t>(b);
    return value;
}

// Source: segmentio/ksuid: 32 bits of seconds since 2014-05-13, 128 random bits, in base 62.
read_result read_ksuid(std::string_view text) {
    if (const auto fits = check(text, 27, digits); !fits) return std::unexpected(fits.error());
    std::array<std::byte, 20> bytes{};
    for (const char c : text) {
        auto carry = static_cast<unsigned>(digits.find(c));
        for (std::size_t i = bytes.size(); i-- > 0; carry >>= 8) {
            carry += std::to_integer<unsigned>(bytes[i]) * 62;
            bytes[i] = static_cast<std::byte>(carry & 0xFF);
        }
        if (carry != 0) return refuse(parse_errc::out_of_range, 0);
    }
    constexpr std::uint32_t epoch = 1'400'000'000;
    const std::uint32_t seconds = load32(bytes);
    return explanation{
        .kind = "KSUID",
        .text = std::string(text),
        .time = seconds_since_1970(epoch) + std::chrono::seconds(seconds),
        .fields = {{"timestamp", 32, std::to_string(seconds), "s since 2014-05-13T16:53:20.000Z"},
                   {"random", 128, "0x" + examples::hex(std::span(bytes).subspan(4)), {}}},
        .bytes = {bytes.begin(), bytes.end()},
        .notes = {}};
}

// Source: MongoDB's BSON specification.
read_result read_object_id(std::string_view text) {
    if (const auto fits = check(text, 24, "0123456789abcdefABCDEF"); !fits)
        return std::unexpected(fits.error());
    const auto padded = uuid::parse_lenient(std::string(text) + "00000000")->bytes();
    const auto bytes = std::span(padded).first(12);
    const std::uint32_t seconds = load32(bytes);
    return explanation{.kind = "ObjectId",
                       .text = examples::hex(bytes),
                       .time = seconds_since_1970(seconds),
                       .fields = {{"timestamp", 32, std::to_string(seconds), "s since 1970"},
                                  {"process", 40, "0x" + examples::hex(bytes.subspan(4, 5)),
                                   "random, or a machine id"},
                                  {"counter", 24, "0x" + examples::hex(bytes.subspan(9)), {}}},
                       .bytes = {bytes.begin(), bytes.end()},
                       .notes = {}};
}

// Source: f4b6a3/tsid-creator: 13 characters of the alphabet of ULIDs are 64 bits.
read_result read_tsid(std::string_view text) {
    constexpr std::size_t size = 13;
    if (text.size() != size) return refuse(parse_errc::wrong_length, std::min(text.size(), size));
    const auto padded = ulid::parse(std::string(size, '0') + std::string(text));
    if (!padded) return refuse(padded.error().code, padded.error().position - size);
    const uuid words = uuid::from_ulid(*padded);
    if (words.high() != 0) return refuse(parse_errc::out_of_range, 0);
    return explain_tsid(words.low());
}

// Source: paralleldrive/cuid: "c", then in base 36 the time, a counter, a fingerprint of the host, random.
read_result read_cuid(std::string_view text) {
    if (const auto fits = check(text, 25, lower_digits); !fits)
        return std::unexpected(fits.error());
    if (text.front() != 'c') return refuse(parse_errc::invalid_character, 0);
    std::int64_t ms = 0;
    for (const char c : text.substr(1, 8))
        ms = ms * 36 + static_cast<std::int64_t>(lower_digits.find(c));
    const auto part = [text](std::size_t at, std::size_t size) {
        return std::string(text.substr(at, size));
    };
    return explanation{.kind = "CUID",
                       .text = std::string(text),
                       .time = sys_milliseconds(std::chrono::milliseconds(ms)),
                       .fields = {{"timestamp", 0, part(1, 8), "ms since 1970, in base 36"},
                                  {"counter", 0, part(9, 4), {}},
                                  {"host", 0, part(13, 4), {}},
                                  {"random", 0, part(17, 8), {}}},
                       .bytes = {},
                       .notes = {}};
}

explanation without_time(std::string kind, std::string_view text) {
    return {.kind = std::move(kind),
            .text = std::string(text),
            .time = {},
            .fields = {},
            .bytes = {},
            .notes = {"recognized only by its length and its characters"}};
}

// Source: paralleldrive/cuid2, with its default length.
read_result read_cuid2(std::string_view text) {
    if (const auto fits = check(text, 24, lower_digits); !fits)
        return std::unexpected(fits.error());
    if (text.front() <= '9') return refuse(parse_errc::invalid_character, 0);
    return without_time("CUID2", text);
}

// Source: ai/nanoid, with its default length and alphabet. One of digits alone comes once in 10^16.
read_result read_nanoid(std::string_view text) {
    if (const auto fits = check(text, 21, std::string(digits) + "_-"); !fits)
        return std::unexpected(fits.error());
    if (text.find_first_not_of("0123456789") == std::string_view::npos)
        return refuse(parse_errc::invalid_character, 0);
    return without_time("NanoID", text);
}

// Source: jetify-com/typeid, specification 0.3: the type, "_", and a UUID in the alphabet of ULIDs. Without a
// type there is no "_".
read_result read_typeid(std::string_view text) {
    constexpr std::size_t suffix_size = 26, longest_type = 63;
    const std::size_t separator = text.rfind('_');
    const bool has_type = separator != std::string_view::npos;
    const std::size_t start = has_type ? separator + 1 : 0;
    const std::string_view type = text.substr(0, has_type ? separator : 0),
                           suffix = text.substr(start);
    constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyz";
    if (const std::size_t bad = type.find_first_not_of("abcdefghijklmnopqrstuvwxyz_");
        bad < type.size())
        return refuse(parse_errc::invalid_character, bad);
    if (text.starts_with('_')) return refuse(parse_errc::invalid_character, 0);
    if (type.ends_with('_')) return refuse(parse_errc::invalid_character, separator - 1);
    if (type.size() > longest_type) return refuse(parse_errc::wrong_length, longest_type);
    if (suffix.size() != suffix_size) return refuse(parse_errc::wrong_length, text.size());
    if (const std::size_t bad = suffix.find_first_not_of(std::string(letters) + "0123456789");
        bad < suffix.size())
        return refuse(parse_errc::invalid_character, start + bad);
    const auto bits = ulid::parse(suffix);
    if (!bits) return refuse(bits.error().code, start + bits.error().position);
    const uuid inner = uuid::from_ulid(*bits);
    explanation e = examples::explain(inner);
    e.notes = {fmt::format("the same bits as a {}: {}", e.kind, e.text)};
    e.kind = has_type ? fmt::format("TypeID, {}", type) : "TypeID";
    e.text = text;
    return e;
}

constexpr std::array all_schemes{
    scheme{"ksuid", "KSUID", read_ksuid},   scheme{"objectid", "ObjectId", read_object_id},
    scheme{"tsid", "TSID", read_tsid},      scheme{"cuid", "CUID", read_cuid},
    scheme{"cuid2", "CUID2", read_cuid2},   scheme{"typeid", "TypeID", read_typeid},
    scheme{"nanoid", "NanoID", read_nanoid}};

}  // namespace

std::span<const scheme> schemes() { return all_schemes; }

explanation explain_tsid(std::uint64_t value) {
    constexpr std::int64_t epoch = 1'577'836'800'000;
    constexpr unsigned tail = 22;
    const auto bits = ulid::from_words(0, value);
    const auto bytes = bits.bytes();
    return {.kind = "TSID",
            .text = bits.to_string().substr(13),
            .time = sys_milliseconds(
                std::chrono::milliseconds(epoch + static_cast<std::int64_t>(value >> tail))),
            .fields = {{"timestamp", 64 - tail, std::to_string(value >> tail),
                        "ms since 2020-01-01T00:00:00.000Z"},
                       {"tail", tail, std::to_string(value & ((1U << tail) - 1)),
                        "a node of 0 to 20 bits, then a counter"}},
            .bytes = {bytes.begin() + 8, bytes.end()},
            .notes = {fmt::format("as a number: {}", value)}};
}

}  // namespace id_tool
