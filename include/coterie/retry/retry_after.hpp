// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads when a server asks to be called again: the header Retry-After of HTTP, in seconds or as a date.
//
//   const auto after = retry::parse_retry_after("120", now);                                // 2 min
//   const auto after = retry::parse_retry_after("Fri, 31 Dec 1999 23:59:59 GMT", now);      // zero: that is over
//   if (!after) return retry::failure{retry::error_class::throttled};                       // the ordinary backoff
//   return retry::failure{retry::error_class::throttled, *after};
//   return retry::failure{retry::error_class::throttled, retry::retry_after_at(date, now)}; // of a date that is read
//
// A date that has passed means "now". Do not give the difference `date - now` to on_failure(). It is negative for
// such a date, and a negative duration means that the server forbids a retry.
//
// Source: RFC 9110, section 10.2.3 (Retry-After) and section 5.6.7 (dates, with the two obsolete forms).

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// Returns the time from `now` until `date`; zero if the date has passed.
///
/// Use it instead of `date - now`, which is negative for a past date and then forbids the retry.
/// The date may have any whole unit. The longest result is 292 years.
template <class Duration>
[[nodiscard]] constexpr std::chrono::nanoseconds retry_after_at(
    std::chrono::sys_time<Duration> date, wall_time now) noexcept;

/// Reads the text of a Retry-After header. Returns the time to wait.
///
/// The text is a number of seconds or a date, and may have white space and line ends around it. The number may have a
/// fraction, as in "0.25", which is rounded up to nanoseconds. The result is never negative. A number that is too large
/// gives the longest duration.
///
/// `date` is the text of the response's Date header. A date in `text` is measured from it, so that the wait does not
/// depend on the client's clock. If `date` is empty or malformed, `now` stands in.
///
/// Errors: invalid_character; wrong_length if the text is cut off; out_of_range for a day or a time that does not
/// exist. Complexity: linear in the text.
[[nodiscard]] constexpr expected<std::chrono::nanoseconds, parse_error> parse_retry_after(
    std::string_view text, wall_time now, std::string_view date = {}) noexcept;

/// Reads a date of HTTP, such as "Sun, 06 Nov 1994 08:49:37 GMT".
///
/// The obsolete forms "Sunday, 06-Nov-94 08:49:37 GMT" and "Sun Nov  6 08:49:37 1994" are read too. Upper and lower
/// case differ, and there may be no spaces around the date.
///
/// A year of two digits is the last one with these digits that is at most 50 years after `now`. The name of the day
/// must be a real one, and is not compared with the date. The leap second 23:59:60 is read as the second after it.
/// Errors: as of parse_retry_after().
[[nodiscard]] constexpr expected<std::chrono::sys_seconds, parse_error> parse_http_date(
    std::string_view text, wall_time now) noexcept;

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// A date of HTTP, read from left to right. The first error stays; what is read after it means nothing.
class http_date_reader {
public:
    explicit constexpr http_date_reader(std::string_view text) noexcept : text_(text) {}

    [[nodiscard]] constexpr expected<std::chrono::sys_seconds, parse_error> read(
        wall_time now) noexcept;

private:
    static constexpr std::array<std::string_view, 7> days{
        "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};
    static constexpr std::array<std::string_view, 12> months{
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};

    struct date {
        int year = 0;
        unsigned month = 0, day = 0;
        std::size_t day_at = 0;
    };

    constexpr bool skip(std::string_view expected) noexcept {
        if (!text_.substr(at_).starts_with(expected)) return false;
        at_ += expected.size();
        return true;
    }
    constexpr void expect(std::string_view expected) noexcept {
        if (skip(expected)) return;
        while (at_ < text_.size() && text_[at_] == expected.front()) {
            ++at_;
            expected.remove_prefix(1);
        }
        fail_here();
    }
    constexpr void fail(parse_errc code, std::size_t position) noexcept {
        if (!has_failed_) error_ = {code, position};
        has_failed_ = true;
    }
    constexpr void fail_here() noexcept {
        const bool is_cut_off = at_ >= text_.size();
        fail(is_cut_off ? parse_errc::wrong_length : parse_errc::invalid_character, at_);
    }
    constexpr unsigned digits(int count) noexcept;
    constexpr unsigned below(unsigned limit) noexcept;
    constexpr unsigned month() noexcept;
    constexpr date fixed_or_850(bool is_850) noexcept;
    constexpr std::chrono::seconds time_of_day() noexcept;
    constexpr std::chrono::sys_seconds whole(const date& d, std::chrono::seconds time) noexcept;
    /// Whether it comes later in its year than `now` does.
    static constexpr bool is_later_in_year(const date& d, std::chrono::seconds time,
                                           wall_time now) noexcept;
    static constexpr int full_year(const date& d, std::chrono::seconds time,
                                   wall_time now) noexcept;

    std::string_view text_;
    std::size_t at_ = 0;
    bool has_failed_ = false;
    parse_error error_{};
};

constexpr unsigned http_date_reader::digits(int count) noexcept {
    unsigned value = 0;
    for (int i = 0; i < count; ++i, ++at_) {
        const char c = at_ < text_.size() ? text_[at_] : '\0';
        if (c < '0' || c > '9') return fail_here(), 0;
        value = value * 10 + static_cast<unsigned>(c - '0');
    }
    return value;
}

/// Two digits. Errors: out_of_range if they are not below the limit.
constexpr unsigned http_date_reader::below(unsigned limit) noexcept {
    const std::size_t from = at_;
    const unsigned value = digits(2);
    if (value >= limit) fail(parse_errc::out_of_range, from);
    return value;
}

constexpr unsigned http_date_reader::month() noexcept {
    for (unsigned m = 0; m < months.size(); ++m)
        if (skip(months[m])) return m + 1;
    return fail_here(), 0;
}

constexpr http_date_reader::date http_date_reader::fixed_or_850(bool is_850) noexcept {
    const std::string_view separator = is_850 ? "-" : " ";
    expect(", ");
    date d{.day_at = at_};
    d.day = digits(2);
    expect(separator);
    d.month = month();
    expect(separator);
    d.year = static_cast<int>(digits(is_850 ? 2 : 4));
    expect(" ");
    return d;
}

constexpr std::chrono::seconds http_date_reader::time_of_day() noexcept {
    const unsigned hour = below(24);
    expect(":");
    const unsigned minute = below(60);
    expect(":");
    const bool may_leap = hour == 23 && minute == 59;
    const unsigned second = below(may_leap ? 61 : 60);
    return std::chrono::hours(hour) + std::chrono::minutes(minute) + std::chrono::seconds(second);
}

constexpr std::chrono::sys_seconds http_date_reader::whole(const date& d,
                                                           std::chrono::seconds time) noexcept {
    const std::chrono::year_month_day day{std::chrono::year(d.year), std::chrono::month(d.month),
                                          std::chrono::day(d.day)};
    if (!day.ok()) return fail(parse_errc::out_of_range, d.day_at), std::chrono::sys_seconds{};
    return std::chrono::sys_days(day) + time;
}

constexpr bool http_date_reader::is_later_in_year(const date& d, std::chrono::seconds time,
                                                  wall_time now) noexcept {
    // NOLINTNEXTLINE(misc-include-cleaner): <chrono> it is
    const auto today = std::chrono::floor<std::chrono::days>(now);
    const std::chrono::year_month_day n(today);
    const std::chrono::month_day day{std::chrono::month(d.month), std::chrono::day(d.day)};
    const std::chrono::month_day present{n.month(), n.day()};
    return day > present || (day == present && time > now - today);
}

constexpr int http_date_reader::full_year(const date& d, std::chrono::seconds time,
                                          wall_time now) noexcept {
    const int present{
        std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(now)).year()};
    const int latest = present + 50;
    const int year = latest - (latest - d.year) % 100;
    return year == latest && is_later_in_year(d, time, now) ? year - 100 : year;
}

constexpr expected<std::chrono::sys_seconds, parse_error> http_date_reader::read(
    wall_time now) noexcept {
    bool is_long = false, is_day = false;
    for (const std::string_view name : days) {
        if (is_day) break;
        is_long = skip(name);
        is_day = is_long || skip(name.substr(0, 3));
    }
    if (!is_day) fail_here();
    date d;
    std::chrono::seconds time{};
    if (is_long || !skip(" ")) {
        d = fixed_or_850(is_long);
        time = time_of_day();
        expect(" GMT");
        if (is_long) d.year = full_year(d, time, now);
    } else {
        d.month = month();
        expect(" ");
        d.day_at = at_;
        d.day = skip(" ") ? digits(1) : digits(2);
        expect(" ");
        time = time_of_day();
        expect(" ");
        d.year = static_cast<int>(digits(4));
    }
    if (at_ < text_.size()) fail_here();
    const auto result = has_failed_ ? std::chrono::sys_seconds{} : whole(d, time);
    if (has_failed_) return unexpected(error_);
    return result;
}

constexpr std::string_view without_blanks(std::string_view text) noexcept {
    constexpr std::string_view blank = " \t\r\n\f\v";
    const std::size_t first = text.find_first_not_of(blank);
    if (first == std::string_view::npos) return {};
    return text.substr(first, text.find_last_not_of(blank) - first + 1);
}

}  // namespace detail

template <class Duration>
constexpr std::chrono::nanoseconds retry_after_at(std::chrono::sys_time<Duration> date,
                                                  wall_time now) noexcept {
    using std::chrono::nanoseconds, std::chrono::seconds;
    constexpr auto most = std::chrono::duration_cast<seconds>(nanoseconds::max());
    // NOLINTBEGIN(misc-include-cleaner): <chrono> it is
    const std::chrono::sys_seconds from = std::chrono::floor<seconds>(now);
    const std::chrono::sys_seconds to = std::chrono::floor<seconds>(date);
    // NOLINTEND(misc-include-cleaner)
    if (to < from) return {};
    // A date beyond the range of `now` is that far from it as well; else the difference has no 36 bits.
    if (to.time_since_epoch() > 2 * most || to - from >= most) return nanoseconds::max();
    const nanoseconds left = nanoseconds(to - from) + (date - to) - (now - from);
    return left.count() > 0 ? left : nanoseconds::zero();
}

constexpr expected<std::chrono::nanoseconds, parse_error> parse_retry_after(
    std::string_view text, wall_time now, std::string_view date) noexcept {
    const std::string_view value = detail::without_blanks(text);
    if (value.empty()) return unexpected(parse_error{parse_errc::wrong_length, text.size()});
    const auto first = static_cast<std::size_t>(value.data() - text.data());
    if ((value.front() < '0' || value.front() > '9') && value.front() != '.') {
        auto until = parse_http_date(value, now);
        if (!until) {
            until.error().position += first;
            return unexpected(until.error());
        }
        const auto sent = parse_http_date(detail::without_blanks(date), now);
        if (!sent) return retry_after_at(*until, now);
        // The server's date may not fit a wall_time, so both dates move until it is the epoch.
        return retry_after_at(*until - sent->time_since_epoch(), wall_time());
    }
    constexpr auto most_seconds =
        std::chrono::duration_cast<std::chrono::seconds>(std::chrono::nanoseconds::max()).count();
    if (value == ".") return unexpected(parse_error{parse_errc::wrong_length, first + 1});
    const std::size_t point = value.find('.');
    std::int64_t seconds = 0, fraction = 0, unit = 1'000'000'000;
    bool has_rest = false;
    for (std::size_t i = 0; i < value.size(); ++i) {
        if (i == point) continue;
        const char c = value[i];
        if (c < '0' || c > '9') {
            return unexpected(parse_error{parse_errc::invalid_character, first + i});
        }
        if (i > point) {
            unit /= 10;
            fraction += unit * (c - '0');
            if (unit == 0 && c != '0') has_rest = true;
        } else if (seconds <= most_seconds) {
            seconds = seconds * 10 + (c - '0');
        }
    }
    constexpr auto longest = std::chrono::nanoseconds::max();
    const std::chrono::nanoseconds part(fraction + (has_rest ? 1 : 0));
    if (seconds > most_seconds || part > longest - std::chrono::seconds(seconds)) return longest;
    return std::chrono::seconds(seconds) + part;
}

constexpr expected<std::chrono::sys_seconds, parse_error> parse_http_date(std::string_view text,
                                                                          wall_time now) noexcept {
    return detail::http_date_reader(text).read(now);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry
