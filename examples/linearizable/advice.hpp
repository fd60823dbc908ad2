// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a user of the program can do about a history that it refuses.

#include <string>

#include <coterie/check/recorded_error.hpp>

#include "common/shell.hpp"

namespace linearizable_tool {

[[nodiscard]] inline std::string advice(const coterie::check::recorded_error& error) {
    using enum coterie::check::recorded_errc;
    const std::string field = *error.field == '\0' ? "" : examples::shell_word(error.field);
    const std::string ignore =
        "if the lines are in order, pass --ignore-field " + (field.empty() ? "time" : field);
    switch (error.code) {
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
            return "rename it to value or key, or pass --ignore-field " +
                   (field.empty() ? "NAME" : field) + " if it does not matter";
        case duplicate_field: return "remove one of them";
        case unreadable_time: return "expected a number or ISO 8601; " + ignore;
        case time_goes_back: return "expected one run and one clock; " + ignore;
        case unknown_order:
            if (field.empty())
                return "give each event a time of one clock; " + ignore + " --ignore-field index";
            return "if " + field +
                   " is a clock that all clients share, give it to each event as time; " + ignore;
        case equal_times: return "record finer times; " + ignore;
        case unclear_key: return "give every call a key, and write all keys in one way";
    }
    return "see docs/check.md";
}

}  // namespace linearizable_tool
