// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives one duration option no_limit, and each value that the maximum of a standard unit overflows to.
// tools/header_rules.py fails if an option has no such check.

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <coterie/core/clock.hpp>

#include "support/catch.hpp"

/// Checks that `field` takes no_limit. The other arguments are valid options.
#define CHECK_NO_LIMIT(field, ...) CHECK_DURATION_OPTION(true, field, __VA_ARGS__)
/// Checks that `field` refuses no_limit, with a reason.
#define CHECK_FINITE(field, ...) CHECK_DURATION_OPTION(false, field, __VA_ARGS__)

#define CHECK_DURATION_OPTION(takes_no_limit, field, ...)                                \
    [] {                                                                                 \
        auto options = __VA_ARGS__;                                                      \
        ::coterie::test::check_duration(options, options.field, #field, takes_no_limit); \
    }()

namespace coterie::test {

/// Returns the negative values that the standard units' maxima become as a `Duration`, without a signed overflow.
template <class Duration>
std::vector<Duration> overflowed_maxima() {
    std::vector<Duration> all;
    const auto add = [&all]<class Unit>(Unit most) {
        if constexpr (std::is_convertible_v<Unit, Duration>) {
            const std::uint64_t product = static_cast<std::uint64_t>(most.count()) *
                                          static_cast<std::uint64_t>(Duration(Unit(1)).count());
            const Duration wrapped(static_cast<std::int64_t>(product));
            if (wrapped.count() < 0) all.push_back(wrapped);
        }
    };
    add(std::chrono::microseconds::max());
    add(std::chrono::milliseconds::max());
    add(std::chrono::seconds::max());
    add(std::chrono::minutes::max());
    add(std::chrono::hours::max());
    // NOLINTBEGIN(misc-include-cleaner): <chrono> has the calendar's units
    add(std::chrono::days::max());
    add(std::chrono::weeks::max());
    add(std::chrono::months::max());
    add(std::chrono::years::max());
    // NOLINTEND(misc-include-cleaner)
    return all;
}

/// Checks that `message` names a field of `path` and contains `part`. An empty `part` expects no message.
inline void check_duration_message(const char* message, std::string_view path,
                                   std::string_view part) {
    const std::string text = message == nullptr ? "" : message;
    INFO(path << " gives: " << text);
    REQUIRE(text.empty() == part.empty());
    if (part.empty()) return;
    CHECK(path.find(text.substr(0, text.find(": expected "))) != std::string_view::npos);
    CHECK(text.find(part) != std::string::npos);
}

template <class Options, class Time>
void check_duration(const Options& options, Time& field, std::string_view path,
                    bool takes_no_limit) {
    check_duration_message(options.find_bad(), path, "");
    field = no_limit;
    check_duration_message(options.find_bad(), path, takes_no_limit ? "" : ", since ");
    for (const auto wrapped : overflowed_maxima<decltype(field - field)>()) {
        field = Time(wrapped);
        check_duration_message(options.find_bad(), path, "coterie::no_limit");
        if (takes_no_limit)
            check_duration_message(options.find_bad(), path, "held in a coarser unit");
    }
}

template <class Options, class Time>
void check_duration(const Options& options, std::optional<Time>& field, std::string_view path,
                    bool takes_no_limit) {
    check_duration_message(options.find_bad(), path, "");
    check_duration(options, field.emplace(), path, takes_no_limit);
}

}  // namespace coterie::test
