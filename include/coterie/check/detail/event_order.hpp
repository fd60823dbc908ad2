// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the order in which recorded events happened, from their lines, indices and times. Linearizability depends on
// that order, so a text whose order stays open is an error.

#include <algorithm>
#include <charconv>
#include <compare>
#include <cstddef>
#include <cstdint>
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
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// A time in any unit, with 18 decimal places.
struct event_time {
    std::int64_t whole = 0, fraction = 0;
    bool lacks_date = false;  // of a time of day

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

/// Finds the first time of day in a text, with its date and zone if it has them: 2026-03-04T05:06:07.108+01:00,
/// 04 Mar 2026 05:06:07 GMT, 5:06:07 PM.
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
    const auto digit_before = [&](std::size_t at, std::size_t n) {
        return at >= n && is_digit(text[at - n]);
    };
    // Three digits before a colon are of a year, and one digit before a whole time is no hour either.
    const auto follows_hour = [&](std::size_t at) {
        return digit_before(at, 1) && has(at, ":00:00") &&
               !(digit_before(at, 2) ? digit_before(at, 3) : has(at, ":00:00:"));
    };
    std::size_t colon = text.find(':');
    while (colon != text.npos && !follows_hour(colon)) colon = text.find(':', colon + 1);
    if (colon == text.npos) return std::nullopt;
    const std::size_t at = colon - (digit_before(colon, 2) ? 2 : 1);
    const std::int64_t hour = at + 2 == colon ? two(at) : text[at] - '0';
    event_time t{3600 * hour + 60 * two(colon + 1) + two(colon + 4)};
    const auto add_date = [&](std::size_t year_at, std::int64_t month, std::int64_t day) {
        // The year begins in March here, so that a leap day is its last one.
        month = (month + 9) % 12;
        const std::int64_t year = 100 * two(year_at) + two(year_at + 2) - month / 10;
        t.whole += 86'400 *
                   (365 * year + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day);
    };
    static constexpr std::string_view months = "JanFebMarAprMayJunJulAugSepOctNovDec";
    const std::size_t month =
        at >= 12 && has(at - 12, "00?????0000") ? months.find(text.substr(at - 9, 3)) : months.npos;
    if (at >= 11 && has(at - 11, "0000?00?00")) {
        add_date(at - 11, two(at - 6), two(at - 3));
    } else if (month != months.npos) {
        add_date(at - 5, static_cast<std::int64_t>(month / 3) + 1, two(at - 12));
    } else {
        t.lacks_date = true;
    }
    text.remove_prefix(colon + 6);
    if (take_one_of(text, ".,")) t.fraction = take_fraction(text);
    take_one_of(text, " ");
    std::string_view rest = text;
    const std::string_view half = take_word(rest, " \t],");
    if (is_one_of(half, " AM am ") && hour == 12) t.whole -= 43'200;
    if (is_one_of(half, " PM pm ") && hour < 12) t.whole += 43'200;
    const std::int64_t ahead = text.starts_with('+') ? 60 : -60;
    if (take_one_of(text, "+-") && has(0, "00"))
        t.whole -= ahead * (60 * two(0) + (has(2, ":00") ? two(3) : has(2, "00") ? two(2) : 0));
    return t;
}

/// Reads a number, a time of day, or a time of ISO 8601 or of HTTP.
inline std::optional<event_time> time_of(std::string_view text) {
    if (const auto t = time_of_number(text)) return t;
    const auto t = time_of_day_in(text);
    if (!t.has_value()) return t;
    // Another form of date, or the name of a zone, would be lost, and the order with it.
    if (t->lacks_date) return text.find(':') <= 2 ? t : std::nullopt;
    const bool knows_zone = is_digit(text.back()) || text.ends_with("GMT") || text.ends_with("UTC");
    return text[4] == '-' || knows_zone ? t : std::nullopt;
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

inline bool times_ascend(const std::vector<event_place>& events) {
    std::optional<event_time> latest;
    for (const event_place& e : events) {
        if (e.time.has_value() && e.time < latest) return false;
        latest = std::max(latest, e.time);
    }
    return true;
}

/// Times of day that go back and are all in the night have passed midnight. Moves those after it to the next day.
inline void pass_midnight(std::vector<event_place>& events) {
    constexpr std::int64_t hour = 3600;
    const auto may_be_at_night = [](const event_place& e) {
        return !e.time.has_value() ||
               (e.time->lacks_date && (e.time->whole < 6 * hour || e.time->whole >= 18 * hour));
    };
    if (!std::all_of(events.begin(), events.end(), may_be_at_night) || times_ascend(events)) return;
    for (event_place& e : events)
        if (e.time.has_value() && e.time->whole < 6 * hour) e.time->whole += 24 * hour;
}

inline bool operations_overlap(const std::vector<event_place>& events) {
    bool was_call = false;
    for (const event_place& e : events)
        if (!e.process.empty() && std::exchange(was_call, e.is_call) && e.is_call) return true;
    return false;
}

/// Whether threads wrote one log while they ran. A thread reads the clock and then appends, so times may be slightly
/// out of order. But no time is before the lines that were there when its thread last appended, and operations overlap.
inline bool is_one_live_log(const std::vector<event_place>& events) {
    std::map<std::string_view, std::optional<event_time>> known;
    std::optional<event_time> latest;
    for (const event_place& e : events) {
        if (e.process.empty()) continue;
        auto& of_process = known[e.process];
        if (e.time.has_value() && e.time < of_process) return false;
        of_process = latest = std::max(latest, e.time);
    }
    return operations_overlap(events);
}

/// Sorts events into the order in which they happened.
class event_order {
public:
    /// Sorts the events by their indices, if each has its own.
    explicit event_order(std::vector<event_place>& events)
        : events_(events), is_indexed_(sort_by_index()) {}

    /// Returns: whether the times have changed the order.
    [[nodiscard]] expected<bool, recorded_error> sort() {
        pass_midnight(events_);
        const auto untimed = std::find_if(events_.begin(), events_.end(), lacks_time);
        if (times_ascend(events_)) {
            if (is_indexed_ || untimed == events_.end()) return false;
            return check_indices();
        }
        if (is_one_live_log(events_)) {
            if (is_indexed_) return false;
            sort_live_log();
            return true;
        }
        if (untimed != events_.end()) return error(recorded_errc::unknown_order, *untimed);
        if (const event_place* e = restarted()) return error(recorded_errc::unknown_order, *e);
        return sort_by_time();
    }

    /// Whether some event of a client has only its line to place it.
    [[nodiscard]] bool rests_on_lines() const {
        return !is_indexed_ && std::any_of(events_.begin(), events_.end(), lacks_time);
    }

private:
    /// Events are sorted by their time, then by a phase within that time, then by their place before.
    using key = std::tuple<std::optional<event_time>, int, std::size_t>;

    static bool lacks_time(const event_place& e) {
        return !e.process.empty() && !e.time.has_value();
    }

    static unexpected<recorded_error> error(recorded_errc code, const event_place& e) {
        return unexpected(recorded_error{code, e.line, e.column});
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

    /// Indices that begin again show that logs were joined.
    [[nodiscard]] expected<bool, recorded_error> check_indices() const {
        std::optional<std::int64_t> last;
        for (const event_place& e : events_) {
            if (!e.is_call || e.process.empty() || !e.index.has_value()) continue;
            if (e.index <= last) return error(recorded_errc::unknown_order, e);
            last = e.index;
        }
        return false;
    }

    /// If all processes begin at 0, or all at 1, each may have a clock of its own. Returns: the first event of the last.
    [[nodiscard]] const event_place* restarted() const {
        std::map<std::string_view, bool> has_begun;
        const event_place* first = nullptr;
        for (const event_place& e : events_) {
            if (e.process.empty() || std::exchange(has_begun[e.process], true)) continue;
            if (e.time != event_time{0} && e.time != event_time{1}) return nullptr;
            if (first != nullptr && e.time != first->time) return nullptr;
            first = &e;
        }
        return has_begun.size() > 1 ? first : nullptr;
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
    expected<bool, recorded_error> sort_by_time() {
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
    bool is_indexed_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
