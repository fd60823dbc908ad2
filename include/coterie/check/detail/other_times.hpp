// SPDX-License-Identifier: BSL-1.0
#pragma once

// Looks for times among the other fields, if no event has a `time`. A number that rises with each process may be a clock,
// but also a counter or a version. So where it contradicts the lines, only what is surely a clock may reorder them.

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/check/detail/event_order.hpp>
#include <coterie/check/detail/other_fields.hpp>
#include <coterie/check/detail/words.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

/// The values of one field, or of a pair such as `start` and `end`, taken as times.
class other_clock {
public:
    /// `events` are in the order of their indices or lines. `fields` has the field of an event by its number in the text.
    other_clock(std::vector<event_place> events, const std::map<std::size_t, other_field*>& fields)
        : events_(std::move(events)) {
        for (event_place& e : events_) {
            const auto found = fields.find(e.event);
            if (found == fields.end()) continue;
            const other_field& f = *found->second;
            const std::string text =
                recorded_value::parse(f.value).value_or(recorded_value()).characters();
            e.time = time_of(text);
            is_named_ = is_named_ && names_time(plain_name(f.name), e.is_call);
            // Seconds since 1970 have had ten digits since 2001.
            is_wall_ = is_wall_ && e.time.has_value() &&
                       (e.time->lacks_date || e.time->whole >= 1'000'000'000);
            if (!e.time.has_value()) e.time = time_of_day_in(text);
        }
        pass_midnight(events_);
        compare_with_lines();
    }

    /// Whether these are the times of the events: they confirm the lines, or are a wall clock in joined logs.
    [[nodiscard]] bool is_time() const {
        return is_named_ && rises_ && (!back_.has_value() || (is_wall_ && joint_ && takes_time_));
    }

    /// Returns the number of an event at which these values make the order of the lines doubtful.
    [[nodiscard]] std::optional<std::size_t> doubt() const {
        if (!rises_) return std::nullopt;
        if (!is_named_) return joint_ && !falls_ ? back_ : std::nullopt;
        const bool is_live = is_wall_ ? is_one_live_log(events_) : operations_overlap(events_);
        return joint_ || !is_live ? back_ : std::nullopt;
    }

    [[nodiscard]] const std::vector<event_place>& events() const { return events_; }

private:
    void compare_with_lines() {
        std::map<std::string_view, std::size_t> ends;
        for (std::size_t i = 0; i < events_.size(); ++i) ends[events_[i].process] = i + 1;
        std::map<std::string_view, std::optional<event_time>> last;
        std::optional<event_time> latest;
        std::size_t end = 0;  // of the events of all processes so far
        for (std::size_t i = 0; i < events_.size(); ++i) {
            const event_place& e = events_[i];
            if (!e.time.has_value()) continue;
            if (e.time < latest && !back_.has_value()) back_ = e.event;
            joint_ = joint_ || (e.time < latest && end <= i);
            latest = std::max(latest, e.time);
            end = std::max(end, ends[e.process]);
            const auto before = std::exchange(last[e.process], e.time);
            if (!before.has_value()) continue;
            rises_ = rises_ || before < e.time;
            falls_ = falls_ || e.time < before;
            takes_time_ = takes_time_ || (before < e.time && !e.is_call);
        }
    }

    std::vector<event_place> events_;
    bool is_named_ = true, is_wall_ = true;
    bool rises_ = false, falls_ = false;  // within a process
    bool takes_time_ = false;             // A version is the same in a call and in its response.
    bool joint_ = false;               // The values go back where all earlier processes have ended.
    std::optional<std::size_t> back_;  // the first event at which they go back
};

/// Gives the events the times of another field, if they have none. That field loses its name, since it is not skipped.
///
/// Returns: its name, or an empty one. Errors: a field that leaves the order in doubt.
[[nodiscard]] inline expected<std::string, recorded_error> take_other_times(
    std::vector<event_place>& events, std::vector<other_field>& fields) {
    std::vector<const event_place*> clients(events.size());
    std::size_t count = 0;
    for (const event_place& e : events) {
        if (e.time.has_value()) return {};
        if (!e.process.empty()) clients[e.event] = &e, ++count;
    }
    std::map<std::string, std::map<std::size_t, other_field*>> columns;
    for (other_field& f : fields) {
        if (clients[f.event] == nullptr || f.value.empty()) continue;
        const bool is_call = clients[f.event]->is_call;
        std::string name = f.name.empty() ? std::to_string(f.column) : plain_name(f.name);
        if (names_time(name, is_call) && !names_time(name, !is_call)) name.clear();
        columns[name].try_emplace(f.event, &f);
    }
    std::optional<recorded_error> error;
    for (const auto& [_, column] : columns) {
        if (2 * column.size() <= count) continue;
        const other_clock clock(events, column);
        if (clock.is_time()) {
            events = clock.events();
            std::string name = column.begin()->second->name;
            for (const auto& entry : column) entry.second->name.clear();
            return name;
        }
        if (const auto at = clock.doubt(); at.has_value() && !error.has_value()) {
            const other_field& f = *column.find(*at)->second;
            error = with_field(
                {recorded_errc::unknown_order, f.line, f.name.empty() ? 0 : f.column}, f.name);
        }
    }
    if (error.has_value()) return unexpected(*error);
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail
