// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a user of the program can do about a history that it refuses.

#include <string_view>

#include <coterie/check/recorded_error.hpp>

namespace linearizable_tool {

[[nodiscard]] constexpr std::string_view advice(coterie::check::recorded_errc code) {
    using enum coterie::check::recorded_errc;
    switch (code) {
        case not_an_event:
        case no_events:
            return "expected a process, a type (invoke, ok, fail or info), a call and a value, in "
                   "one format for the whole file";
        case out_of_range: return "expected one that fits into 64 bits";
        case already_open: return "give each client a process of its own";
        case nothing_open: return "check whether the beginning of the history is missing";
        case wrong_operation: return "expected the call, the key and the argument of the invoke";
        case truncated: return "get the whole file, or remove that event";
        case too_deep: return "expected at most 100";
        case unknown_call: return "rename the call, or choose another --object";
        case wrong_value: return "correct the value, or choose another --object";
        case no_operations: return "check that it is the right file";
        case unknown_drain: return "remove it and what follows";
        case unknown_field:
            return "rename it to value or key, or say --ignore-field NAME if it does not matter";
        case duplicate_field: return "remove one of them";
        case unreadable_time:
            return "expected a number or ISO 8601; if the lines are in order, say --ignore-field "
                   "time";
        case time_goes_back:
            return "expected one run and one clock; if the lines are in order, say --ignore-field "
                   "time";
        case unknown_order:
            return "give each event a time; if the lines are in order, say --ignore-field time "
                   "--ignore-field index";
        case equal_times: return "record finer times";
        case unclear_key: return "give every call a key, and write all keys in one way";
    }
    return "see docs/check.md";
}

}  // namespace linearizable_tool
