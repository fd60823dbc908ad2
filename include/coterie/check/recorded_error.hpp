// SPDX-License-Identifier: BSL-1.0
#pragma once

// The error of reading a recorded history: the reason, and the line.

#include <cstddef>
#include <cstdint>

#include <coterie/core/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The reasons why a recorded history could not be read.
enum class recorded_errc : std::uint8_t {
    /// The input is not an event. To do: check that the file has one of the formats in recorded_events.hpp.
    not_an_event,
    /// A number does not fit into 64 bits. To do: record a smaller one.
    out_of_range,
    /// A process invokes while its last operation is open. To do: give each client its own process.
    already_open,
    /// A process has a response, but no invocation. To do: check whether the beginning of the file is missing.
    nothing_open,
    /// The response belongs to another operation than the open one. To do: give each client its own process.
    wrong_operation,
    /// The input has no events. To do: check that it is the right file.
    no_events,
    /// The input ends in the middle of an event. To do: get the whole file, or remove that event.
    truncated,
    /// More than 100 collections are nested. To do: record flatter values.
    too_deep,
    /// The model does not have this call. To do: take the model of another object.
    unknown_call,
    /// The call cannot have this value. To do: check the value, or take the model of another object.
    wrong_value,
    /// No client invoked anything. To do: check that it is the right file.
    no_operations,
    /// A `drain` has no response, so it is unknown what the queue lost. To do: remove it and what follows.
    unknown_drain,
    /// A field that is not read may hold an outcome, an argument or a key. To do: rename it to `value` or `key`, or ignore it by name.
    unknown_field,
    /// An event has a field twice. To do: remove one of them.
    duplicate_field,
    /// A `time` is neither a number nor a time of ISO 8601. To do: record one of these.
    unreadable_time,
    /// The times of one process go back. To do: record one run, with a monotonic clock and a process for each client.
    time_goes_back,
    /// Times or indices contradict the order of the lines, and an event has no time. To do: give each event a `time`.
    unknown_order,
    /// In joined logs, two processes each return and call again at the same time. To do: record finer times.
    equal_times,
    /// Only some calls have a key, or one key is written in two ways, as 1 and "1". To do: write all keys in one way.
    unclear_key,
};

[[nodiscard]] constexpr const char* describe(recorded_errc code) noexcept {
    switch (code) {
        case recorded_errc::not_an_event: return "not a history event";
        case recorded_errc::out_of_range: return "a number is out of range";
        case recorded_errc::already_open: return "the process has an operation open already";
        case recorded_errc::nothing_open: return "the process has no operation open";
        case recorded_errc::wrong_operation: return "response does not match the invocation";
        case recorded_errc::no_events: return "the input has no history events";
        case recorded_errc::truncated: return "the input ends in the middle of an event";
        case recorded_errc::too_deep: return "collections nested too deeply";
        case recorded_errc::unknown_call: return "the model does not have this call";
        case recorded_errc::wrong_value: return "the call cannot have this value";
        case recorded_errc::no_operations: return "no client invoked anything until here";
        case recorded_errc::unknown_drain:
            return "a drain did not complete, so the elements it removed are unknown";
        case recorded_errc::unknown_field:
            return "this unknown field may hold an outcome, an argument or a key";
        case recorded_errc::duplicate_field: return "the event has this field twice";
        case recorded_errc::unreadable_time: return "the time cannot be read";
        case recorded_errc::time_goes_back: return "the time of the process goes back";
        case recorded_errc::unknown_order:
            return "the lines are out of order, and times are missing";
        case recorded_errc::equal_times:
            return "the lines are out of order, and equal times leave the order open";
        case recorded_errc::unclear_key: return "the key is not written like those before it";
    }
    return "unknown error of a recorded history";
}

/// The reason why a recorded history could not be read, and its place.
struct recorded_error {
    recorded_errc code;
    /// The line, counted from 1.
    std::size_t line;
    /// The column in bytes, counted from 1; 0 for the whole line.
    std::size_t column = 0;
    /// The name of the field at fault, if that is one of the user's own and the name fits; otherwise empty.
    char field[48] = {};

    /// Appends "line 7: the process has no operation open", or "line 1, column 81: ...", to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        out.append("line ");
        coterie::detail::append_decimal(out, line);
        if (column > 1) {
            out.append(", column ");
            coterie::detail::append_decimal(out, column);
        }
        out.append(": ");
        out.append(describe(code));
    }

    friend constexpr bool operator==(const recorded_error&, const recorded_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
