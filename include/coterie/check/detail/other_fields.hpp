// SPDX-License-Identifier: BSL-1.0
#pragma once

// The fields of events that the reader does not use. Jepsen's tests add any fields, so most of them are skipped. But a
// field that may hold an outcome, an argument or a key is an error: a verdict without it would be about another history.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/check/detail/words.hpp>
#include <coterie/check/recorded_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// A field whose value is not nil. The value is a view of the text. The numbers in the preamble of a log line are fields
/// without a name, whose `column` counts them.
struct other_field {
    std::size_t event;  // its number in the text
    std::string name;
    std::string_view value;
    std::size_t line, column;
};

inline recorded_error with_field(recorded_error error, std::string_view name) {
    if (name.size() < sizeof error.field) name.copy(error.field, name.size());
    return error;
}

/// Returns whether a value only says that a call succeeded.
inline bool says_success(std::string_view value) {
    return is_one_of(plain_name(value.substr(0, 20)), " true ok success succeeded done ");
}

/// Returns whether a field, by its plain name, can stand in for `time` in a call or in a response.
inline bool names_time(std::string_view name, bool is_call) {
    for (const std::string_view unit : {"ns", "us", "ms", "nanos", "micros", "millis", "sec", "at"})
        if (name.size() > unit.size() && name.ends_with(unit)) name.remove_suffix(unit.size());
    if (name.size() > 4 && name.ends_with("time")) name.remove_suffix(4);
    return is_one_of(name, " time timestamp @timestamp ts t at when date clock wall nano unix ") ||
           is_one_of(name, is_call ? " start started begin call invoke invoked "
                                   : " end ended finish finished return completed ");
}

/// Looks at the other fields of the events of clients, one after another.
class field_check {
public:
    /// Takes a field of a call. `value` is that of the event, and `has_key` says whether the event has a `key`.
    void add_of_call(const other_field& f, std::string_view value, bool has_key) {
        const std::string name = plain_name(f.name);
        harmless_[name] = true;
        if (is_one_of(name, arguments) && value == "nil") refuse(f);
        if (!is_one_of(name, keys) || has_key) return;
        if (first_keys_.try_emplace(name, f.value).first->second != f.value) refuse(f);
    }

    /// Takes a field of an `ok`. `is_copy` says whether the field has the value of the event.
    void add_of_ok(const other_field& f, std::string_view call, std::string_view value,
                   bool is_copy) {
        const std::string name = plain_name(f.name);
        const bool reads = is_one_of(call, " read get dequeue drain ");
        if (is_copy && value != "nil") return;
        if (is_one_of(name, statuses) && (says_success(f.value) || f.value == "200")) return;
        if (is_one_of(name, outcomes) && !reads && says_success(f.value)) return;
        if (is_one_of(name, statuses) || is_one_of(name, outcomes)) return refuse(f);
        if (reads && value != "nil") harmless_[name] = true;
        if (((reads && value == "nil") || f.value == "false") && !is_about_the_run(name))
            doubtful_.emplace_back(name, &f);
    }

    /// Returns the error of a field that cannot be skipped. A field that only reads without a value have may be what they
    /// found. One that is false in a response, and is in no call, may say that the call had no effect.
    [[nodiscard]] std::optional<recorded_error> error() {
        for (const auto& [name, f] : doubtful_)
            if (!harmless_.contains(name)) refuse(*f);
        return error_;
    }

private:
    static constexpr std::string_view
        outcomes =
            " result results res ret retval return returned returnvalue output out response resp "
            "reply answer val values readvalue got found observed ",
        statuses =
            " status outcome success succeeded ok swapped applied committed acquired granted ",
        arguments = " val values arg args argument arguments input delta by amount ",
        keys = " k keys object obj register reg variable var path resource lock queue counter ";

    static bool is_about_the_run(std::string_view name) {
        for (const std::string_view part : {"time", "latency", "duration", "elapsed"})
            if (name.find(part) != std::string_view::npos) return true;
        return names_time(name, false) ||
               is_one_of(name, " node host server thread client exception debug comment note ");
    }

    void refuse(const other_field& f) {
        if (!error_.has_value() || f.line < error_->line)
            error_ = with_field({recorded_errc::unknown_field, f.line, f.column}, f.name);
    }

    std::map<std::string, bool> harmless_;
    std::map<std::string, std::string_view> first_keys_;
    std::vector<std::pair<std::string, const other_field*>> doubtful_;
    std::optional<recorded_error> error_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
