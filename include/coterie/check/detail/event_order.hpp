// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the order in which recorded events happened, from their lines, indices and times. Linearizability depends on
// that order, so a text whose order stays open is an error.

#include <algorithm>
#include <charconv>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/check/detail/words.hpp>
#include <coterie/check/recorded_error.hpp>

namespace coterie::inline v0::check::detail {

/// A time in any unit, with 18 decimal places.
struct event_time {
    std::int64_t whole = 0, fraction = 0;

    friend std::strong_ordering operator<=>(const event_time&, const event_time&) = default;
};

inline std::int64_t take_fraction(std::string_view& text) {
    const std::string_view digits = take_digits(text);
    std::int64_t fraction = 0;
    for (std::size_t i = 0; i < 18; ++i)
        fraction = 10 * fraction + (i < digits.size() ? digits[i] - '0' : 0);
    return fraction;
}

/// Reads a decimal number as a time.
inline std::optional<event_time> time_of_number(std::string_view text) {
    std::string number;
    if (text.find_first_of("eE") != text.npos && append_decimal_number(number, text)) text = number;
    event_time t;
    const bool is_negative = text.starts_with('-');
    const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), t.whole);
    text.remove_prefix(static_cast<std::size_t>(stop - text.data()));
    // A negative fraction orders the times with the same whole part correctly, also between -1 and 0.
    if (take_one_of(text, ".")) t.fraction = take_fraction(text) * (is_negative ? -1 : 1);
    return error == std::errc() && text.empty() ? std::optional(t) : std::nullopt;
}

/// Finds the first time of day in a text, with its date and zone if it has them: 2026-03-04T05:06:07.108+01:00.
inline std::optional<event_time> time_of_day_in(std::string_view text) {
    // In a pattern, 0 is any digit, and ? is any character.
    const auto has = [&](std::size_t at, std::string_view pattern) {
        const std::string_view part = text.substr(at, pattern.size());
        return std::equal(
            pattern.begin(), pattern.end(), part.begin(), part.end(),
            [](char p, char c) { return p == '0' ? is_digit(c) : p == '?' || p == c; });
    };
    const auto two = [&](std::size_t at) -> std::int64_t {
        return 10 * (text[at] - '0') + (text[at + 1] - '0');
    };
    std::size_t at = 0;
    while (at < text.size() && !(is_digit(text[at]) && has(at, "00:00:00"))) ++at;
    if (at == text.size()) return std::nullopt;
    event_time t{3600 * two(at) + 60 * two(at + 3) + two(at + 6)};
    if (at >= 11 && has(at - 11, "0000?00?00")) {
        // The year begins in March here, so that a leap day is its last one.
        const std::int64_t month = (two(at - 6) + 9) % 12;
        const std::int64_t year = 100 * two(at - 11) + two(at - 9) - month / 10;
        t.whole += 86'400 * (365 * year + year / 4 - year / 100 + year / 400 +
                             (153 * month + 2) / 5 + two(at - 3));
    }
    text.remove_prefix(at + 8);
    if (take_one_of(text, ".,")) t.fraction = take_fraction(text);
    take_one_of(text, " ");
    const std::int64_t ahead = text.starts_with('+') ? 60 : -60;
    if (take_one_of(text, "+-") && has(0, "00"))
        t.whole -= ahead * (60 * two(0) + (has(2, ":00") ? two(3) : has(2, "00") ? two(2) : 0));
    return t;
}

/// What the order of an event depends on. Events of the nemesis have no process and no time here.
struct event_place {
    std::size_t event;  // its number in the text
    std::string_view process;
    bool is_call;
    std::optional<std::int64_t> index;
    std::optional<event_time> time;
    std::size_t line, column;
};

/// Sorts events into the order in which they happened.
class event_order {
public:
    explicit event_order(std::vector<event_place>& events) : events_(events) {}

    /// Returns: whether the times have changed the order.
    std::expected<bool, recorded_error> sort() {
        const bool is_indexed = sort_by_index();
        const auto untimed = std::find_if(events_.begin(), events_.end(), [](const auto& e) {
            return !e.process.empty() && !e.time.has_value();
        });
        if (times_ascend()) {
            if (is_indexed || untimed == events_.end()) return false;
            return check_indices();
        }
        if (is_one_live_log()) {
            if (is_indexed) return false;
            sort_live_log();
            return true;
        }
        if (untimed != events_.end()) return error(recorded_errc::unknown_order, *untimed);
        return sort_by_time();
    }

private:
    /// Events are sorted by their time, then by a phase within that time, then by their place before.
    using key = std::tuple<std::optional<event_time>, int, std::size_t>;

    static std::unexpected<recorded_error> error(recorded_errc code, const event_place& e) {
        return std::unexpected(recorded_error{code, e.line, e.column});
    }

    template <class Key>
    void reorder(std::vector<Key> keys) {
        std::sort(keys.begin(), keys.end());
        std::vector<event_place> sorted;
        sorted.reserve(keys.size());
        for (const Key& k : keys)
            sorted.push_back(events_[std::get<std::tuple_size_v<Key> - 1>(k)]);
        events_ = std::move(sorted);
    }

    /// Returns: whether each event has an index of its own.
    bool sort_by_index() {
        std::vector<std::pair<std::int64_t, std::size_t>> keys;
        for (const event_place& e : events_) {
            if (!e.index.has_value()) return false;
            keys.emplace_back(*e.index, keys.size());
        }
        std::sort(keys.begin(), keys.end());
        const auto is_same = [](const auto& a, const auto& b) { return a.first == b.first; };
        if (std::adjacent_find(keys.begin(), keys.end(), is_same) != keys.end()) return false;
        reorder(std::move(keys));
        return true;
    }

    [[nodiscard]] bool times_ascend() const {
        std::optional<event_time> latest;
        for (const event_place& e : events_) {
            if (e.time.has_value() && e.time < latest) return false;
            latest = std::max(latest, e.time);
        }
        return true;
    }

    /// Indices that begin again show that logs were joined.
    [[nodiscard]] std::expected<bool, recorded_error> check_indices() const {
        std::optional<std::int64_t> last;
        for (const event_place& e : events_) {
            if (!e.is_call || e.process.empty() || !e.index.has_value()) continue;
            if (e.index <= last) return error(recorded_errc::unknown_order, e);
            last = e.index;
        }
        return false;
    }

    /// Whether threads wrote one log while they ran. A thread reads the clock and then appends, so times may be slightly
    /// out of order. But no time is before the lines that were there when its thread last appended, and operations overlap.
    [[nodiscard]] bool is_one_live_log() const {
        std::map<std::string_view, std::optional<event_time>> known;
        std::optional<event_time> latest;
        bool was_call = false, overlaps = false;
        for (const event_place& e : events_) {
            if (e.process.empty()) continue;
            auto& of_process = known[e.process];
            if (e.time.has_value() && e.time < of_process) return false;
            of_process = latest = std::max(latest, e.time);
            overlaps = (std::exchange(was_call, e.is_call) && e.is_call) || overlaps;
        }
        return overlaps;
    }

    /// Lines and times are both true here. An operation begins after its line is written, and ends before its time is read.
    void sort_live_log() {
        std::vector<key> keys;
        std::optional<event_time> latest;
        for (const event_place& e : events_) {
            latest = std::max(latest, e.time);
            keys.emplace_back(e.is_call || !e.time.has_value() ? latest : e.time, 0, keys.size());
        }
        reorder(std::move(keys));
    }

    /// Of equal times the calls come first, so that the operations are concurrent. A process that returns and calls
    /// again at one time comes between the calls and the returns of the others. Two of those have no such order.
    std::expected<bool, recorded_error> sort_by_time() {
        std::map<std::string_view, std::optional<event_time>> last;
        std::map<std::optional<event_time>, std::string_view> calls_again;
        bool is_clock = false;  // A number that is constant for each process is that of a thread.
        for (const event_place& e : events_) {
            if (e.process.empty()) continue;
            const auto before = std::exchange(last[e.process], e.time);
            if (e.time < before) return error(recorded_errc::time_goes_back, e);
            is_clock = is_clock || (before.has_value() && before < e.time);
            if (e.is_call && e.time == before &&
                calls_again.try_emplace(e.time, e.process).first->second != e.process)
                return error(recorded_errc::equal_times, e);
        }
        if (!is_clock) return error(recorded_errc::unknown_order, events_.back());
        std::vector<key> keys;
        for (const event_place& e : events_) {
            const auto again = calls_again.find(e.time);
            const bool is_between = again != calls_again.end() && again->second == e.process;
            keys.emplace_back(e.time, is_between ? 1 : e.is_call ? 0 : 2, keys.size());
        }
        reorder(std::move(keys));
        return true;
    }

    std::vector<event_place>& events_;
};

}  // namespace coterie::inline v0::check::detail
