// SPDX-License-Identifier: BSL-1.0

#include "quorum/cell.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coterie/core/printable.hpp>

namespace quorum_tool {
namespace {

constexpr std::string_view no_break_space = "\u00A0", narrow_space = "\u202F",
                           thin_space = "\u2009";

/// Each list of words in this file has a space before and after every word.
constexpr std::array<std::pair<time_unit, std::string_view>, 5> unit_spellings{{
    {{"ns", 1, 1e6}, " ns nsec nsecs nanos nanosec nanosecond nanoseconds nanosekunden "},
    {{"us", 1, 1e3},
     " us \u00B5s \u03BCs usec usecs \u00B5sec \u03BCsec micros microsec microsecs microsecond "
     "microseconds mikrosekunden "},
    {{"ms", 1, 1}, " ms msec msecs millis millisec millisecond milliseconds millisekunden "},
    {{"s", 1e3, 1}, " s sec secs second seconds sekunden "},
    {{"min", 6e4, 1}, " min mins minute minutes "},
}};

bool is_among(std::string_view word, std::string_view words) {
    return !word.contains(' ') && words.contains(' ' + std::string(word) + ' ');
}

bool is_upper(char c) { return c >= 'A' && c <= 'Z'; }
bool is_letter(char c) {
    return is_upper(c) || (c >= 'a' && c <= 'z') || static_cast<unsigned char>(c) >= 0x80;
}

std::string_view take_digits(std::string_view& text) {
    const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789"));
    text.remove_prefix(digits.size());
    return digits;
}

/// Takes the digits before the decimal separator, without their thousands separators.
std::string take_whole_part(std::string_view& text, char decimal) {
    std::string digits(take_digits(text));
    if (digits.empty() || digits.size() > 3 || digits.front() == '0') return digits;
    for (const std::string_view mark :
         std::array<std::string_view, 7>{decimal == '.' ? "," : ".", " ", "'", "\u2019",
                                         no_break_space, narrow_space, thin_space}) {
        if (!text.starts_with(mark)) continue;
        while (text.starts_with(mark)) {
            std::string_view rest = text.substr(mark.size());
            const std::string_view group = take_digits(rest);
            if (group.size() != 3) break;
            digits += group;
            text = rest;
        }
        break;
    }
    return digits;
}

/// A word of a name in lower case, and the character before it. That is '_' for the Ms of latencyMs.
struct name_word {
    std::string text;
    char before;
};

std::vector<name_word> words_of(std::string_view name) {
    std::vector<name_word> words;
    const auto is_inside = [](char c) { return is_letter(c) || is_digit(c) || c == '\''; };
    for (std::size_t at = 0; at < name.size();) {
        std::size_t end = at + 1;
        if (is_inside(name[at])) {
            while (end < name.size() && is_inside(name[end]) &&
                   (!is_upper(name[end]) || is_upper(name[end - 1])))
                ++end;
            const char before = at == 0 ? ' ' : is_inside(name[at - 1]) ? '_' : name[at - 1];
            std::string word = lower_case(name.substr(at, end - at));
            for (const std::string_view stem : {"latency", "delay", "duration", "rtt", "time"}) {
                // The s of "delays" is a plural, but the us of "delayus" is a unit.
                if (word.starts_with(stem) && word.size() > stem.size() + 1 &&
                    find_unit(word.substr(stem.size())) != nullptr) {
                    word.resize(stem.size());
                    end = at + stem.size();
                }
            }
            words.push_back({std::move(word), before});
        }
        at = end;
    }
    return words;
}

bool names_delay(const std::vector<name_word>& words, std::size_t i) {
    return is_among(words[i].text,
                    " latency latencies lat clat latenz latence latencia delay delays rtt duration "
                    "durations "
                    "elapsed ping responsetime ") ||
           (i > 0 && is_among(words[i].text, " time times ") &&
            is_among(words[i - 1].text, " response trip roundtrip "));
}

/// Returns whether a name says that its numbers are whole round trips.
bool names_round_trip(const std::vector<name_word>& words) {
    bool is_named = false;
    for (std::size_t i = 0; i < words.size(); ++i) {
        const name_word& word = words[i];
        const std::string joined = i == 0 ? "" : words[i - 1].text + word.text;
        const bool is_one_way = is_among(word.text, " half halved oneway ") || joined == "oneway" ||
                                (word.before == '/' && word.text == "2");
        if (is_one_way) return false;
        is_named |=
            is_among(word.text, " rtt rtts srtt ping roundtrip roundtrips roundtriptime ") ||
            is_among(joined, " roundtrip roundtrips ");
    }
    return is_named;
}

/// Returns whether a word is common in headers and surely no unit.
bool is_plain_word(std::string_view word) {
    return std::ranges::all_of(word, is_digit) ||
           is_among(
               word,
               " value values time times t x y sample measured measurement measurements data "
               "result results "
               "report run test benchmark took read write get put one way avg mean in of the ");
}

/// The first byte in UTF-8 tells the scripts from Greek to Korean from Latin letters, punctuation (E2) and emoji.
bool starts_other_script(char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte >= 0xCE && byte <= 0xED && byte != 0xE2;
}

/// Returns whether a text in lower case has a word that reports a failure.
bool reports_failure(std::string_view text) {
    if (text.contains("timed out")) return true;
    while (!text.empty()) {
        const std::string_view word = text.substr(0, text.find_first_of(" .:!"));
        if (is_among(word,
                     " timeout time-out timedout error err fail failed failure lost dropped "
                     "refused unreachable "))
            return true;
        text.remove_prefix(std::min(word.size() + 1, text.size()));
    }
    return false;
}

/// The title "measured for 60 s" says nothing about the unit of the numbers.
bool follows_number(const std::vector<name_word>& words, std::size_t i) {
    return i > 0 && words[i].before == ' ' && std::ranges::all_of(words[i - 1].text, is_digit);
}

/// "us" is also a country, "min" a minimum and "second" an ordinal, so their place in the name decides.
bool is_surely_unit(const std::vector<name_word>& words, std::size_t i) {
    const name_word& word = words[i];
    // "ops_per_sec" and "req/sec" are rates.
    if (i > 0 && (words[i - 1].text == "per" ||
                  (word.before == '/' && word.text.starts_with('s') && !names_delay(words, i - 1))))
        return false;
    if (!is_among(word.text, " us ns s min second ")) return true;
    if (word.text == "min" || word.text == "second") return false;
    const bool is_last = i + 1 == words.size();
    if (word.before == '(' || word.before == '[') return is_last || words[i + 1].before != '-';
    if (i > 0 && is_among(words[i - 1].text, " unit units ")) return true;
    if (!is_last) return false;
    return i == 0 || word.before == '_' || word.before == '.' || names_delay(words, i - 1) ||
           is_among(words[i - 1].text, " in time ");
}

}  // namespace

const time_unit* find_unit(std::string_view word) {
    if (word.empty() || !is_letter(word.front())) return nullptr;
    const std::string lower = lower_case(word);
    for (const auto& [unit, spellings] : unit_spellings)
        if (is_among(lower, spellings)) return &unit;
    return nullptr;
}

std::optional<quantity> read_quantity(std::string_view cell, char decimal) {
    if (decimal == 0) {
        const auto with_point = read_quantity(cell, '.');
        return with_point.has_value() ? with_point : read_quantity(cell, ',');
    }
    quantity read;
    const std::size_t end = cell.find_last_of("0123456789.") + 1;
    if (end == 0) return std::nullopt;
    if (const std::string_view suffix = trimmed(cell.substr(end)); !suffix.empty()) {
        read.unit = find_unit(suffix);
        if (read.unit == nullptr) return std::nullopt;
    }
    std::string_view rest = trimmed(cell.substr(0, end));
    std::string number = rest.starts_with('-') ? "-" : "";
    if (rest.starts_with('-') || rest.starts_with('+')) rest.remove_prefix(1);
    number += take_whole_part(rest, decimal);
    if (rest.starts_with(decimal) && (decimal == '.' || !number.empty())) {
        rest.remove_prefix(1);
        number += '.';
        number += take_digits(rest);
    }
    if (!rest.empty() && rest.front() != 'e' && rest.front() != 'E') return std::nullopt;
    number += rest;
    const char* const last = number.data() + number.size();
    const auto [stop, error] = std::from_chars(number.data(), last, read.value);
    if (error != std::errc{} || stop != last) return std::nullopt;
    return read;
}

bool looks_like_value(std::string_view cell) {
    if (cell.empty()) return false;
    const std::string lower = lower_case(cell);
    // The last word decides in "about 0.8".
    const std::string_view last = std::string_view(lower).substr(lower.rfind(' ') + 1);
    if (read_quantity(cell).has_value() ||
        (last.contains('.') && read_quantity(last).has_value()) ||
        (cell.starts_with('#') && cell.size() > 1) ||
        is_among(lower, " - -- ? * nan -nan inf -inf infinity na n/a null nil none ") ||
        (reports_failure(lower) && (reports_failure(last) || !meaning_of(cell).is_delay)))
        return true;
    // These are the minus sign and the full-width digits of Unicode.
    if (cell.starts_with("\u2212") || (cell >= "\uFF10" && cell < "\uFF1A")) return true;
    // A date or a time of day is no damaged number.
    if (cell.contains(':') || std::ranges::count(cell, '-') + std::ranges::count(cell, '/') > 1)
        return false;
    return !is_letter(cell.front()) && std::ranges::any_of(cell, is_digit) &&
           std::ranges::count_if(cell, is_letter) <= 4;
}

bool is_summary_label(std::string_view cell) {
    if (cell.empty() || is_digit(cell.front())) return cell.ends_with('%');
    // A host may be called max-3, so a label has only spaces between its words.
    const std::string label = lower_case(cell);
    const std::string_view first = std::string_view(label).substr(0, label.find_first_of(" :("));
    return is_among(first,
                    " total totals subtotal grand sum summary overall mean average avg median min "
                    "minimum max maximum std stdev stddev count p50 p75 p90 p95 p99 p99.9 p999 "
                    "summe gesamt mittelwert ");
}

column_meaning meaning_of(std::string_view name) {
    column_meaning meaning;
    const std::vector<name_word> words = words_of(name);
    meaning.is_round_trip = names_round_trip(words);
    bool is_timestamp = false;
    for (std::size_t i = 0; i < words.size(); ++i) {
        const name_word& word = words[i];
        const bool is_bracketed = word.before == '(' || word.before == '[';
        if (const time_unit* const unit = find_unit(word.text)) {
            if (follows_number(words, i) && !meaning.is_delay) continue;
            const bool is_sure = is_surely_unit(words, i) && !follows_number(words, i);
            if (!is_sure || (meaning.unit != nullptr && meaning.unit != unit))
                meaning.is_unit_unclear = true;
            if (is_sure) meaning.unit = unit;
        } else if ((is_bracketed && i + 1 == words.size() && meaning.unit == nullptr) ||
                   is_among(word.text, " ticks cycles hours ")) {
            meaning.is_unit_unclear = true;
        } else if (word.text != "in" && !is_digit(word.text.front())) {
            meaning.is_delay = names_delay(words, i);
            meaning.may_be_delay |= meaning.is_delay;
            is_timestamp |= is_among(word.text, " timestamp stamp ts epoch offset at ") ||
                            (i == 0 && is_among(word.text, " time t start end "));
        }
        // A word before the name of the delay says what was measured, as in "db_latency".
        if (names_delay(words, i)) {
            meaning.has_unknown_word = false;
        } else if (find_unit(word.text) == nullptr && !is_plain_word(word.text)) {
            meaning.has_unknown_word = true;
            meaning.has_other_script |= std::ranges::any_of(word.text, starts_other_script);
        }
        meaning.is_count |=
            is_among(word.text,
                     " count counts frequency freq samples occurrences weight anzahl "
                     "percentile percentage quantile cdf histogram ") ||
            (i + 1 < words.size() && is_among(word.text, " num number "));
    }
    meaning.may_be_delay |= meaning.unit != nullptr && !is_timestamp;
    return meaning;
}

bool names_other_unit(std::string_view note) {
    const std::vector<name_word> words = words_of(note);
    for (std::size_t i = 0; i < words.size(); ++i) {
        const time_unit* const unit = find_unit(words[i].text);
        if (unit == nullptr || unit->name == "ms" || follows_number(words, i)) continue;
        if (is_surely_unit(words, i) ||
            (i > 0 && (names_delay(words, i - 1) || words[i - 1].text == "in") &&
             (i + 1 == words.size() || words[i + 1].before != '-')))
            return true;
    }
    return false;
}

std::string in_quotes(std::string_view cell) { return '"' + coterie::clipped(cell, 40) + '"'; }

}  // namespace quorum_tool
