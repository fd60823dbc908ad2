// SPDX-License-Identifier: BSL-1.0
#include "kv/load/load_history.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>

#include "kv/load/load_call.hpp"

namespace kv {

namespace {

std::int64_t number_in(const std::string& text) {
    std::int64_t n = 0;
    std::from_chars(text.data(), text.data() + text.size(), n);
    return n;
}

/// Gives each INCR of unknown outcome the number that it may have made: of those that nobody was answered the least to the
/// call that began first. Another way would explain no more. What is left has not been seen.
std::map<const load_record*, std::int64_t> guess_numbers(std::span<const load_record> records) {
    struct counter {
        std::set<std::int64_t> answered;
        std::int64_t largest = 0;
        std::vector<const load_record*> unknown;
    };
    std::map<std::size_t, counter> counters;
    for (const load_record& r : records) {
        if (r.call.type != load_type::number) continue;
        counter& c = counters[r.call.key];
        if (r.answer.number.has_value()) {
            c.answered.insert(*r.answer.number);
            c.largest = std::max(c.largest, *r.answer.number);
        }
        if (r.answer.text.has_value()) c.largest = std::max(c.largest, number_in(*r.answer.text));
        if (r.call.what == load_action::increment && r.answer.outcome == load_outcome::unknown)
            c.unknown.push_back(&r);
    }
    std::map<const load_record*, std::int64_t> guessed;
    for (auto& [key, c] : counters) {
        std::ranges::sort(c.unknown, {}, &load_record::invoked);
        std::int64_t next = 1;
        for (const load_record* const r : c.unknown) {
            while (c.answered.contains(next)) ++next;
            if (next > c.largest) break;
            guessed[r] = next++;
        }
    }
    return guessed;
}

std::string swap_to(std::int64_t n) {
    return n == 1 ? "[nil 1]" : fmt::format("[{} {}]", n - 1, n);
}

}  // namespace

std::string history_text(std::span<const load_record> records) {
    struct event {
        coterie::steady_time at;
        bool is_end;  // of two events at one time the beginning is first: they may overlap
        const load_record* of;
    };
    const auto guessed = guess_numbers(records);
    std::vector<event> events;
    for (const load_record& r : records) {
        const bool is_increment = r.call.what == load_action::increment;
        if (is_increment && r.answer.outcome == load_outcome::not_done) continue;
        if (is_increment && !r.answer.number.has_value() && !guessed.contains(&r)) continue;
        events.push_back({r.invoked, false, &r});
        events.push_back({r.ended, true, &r});
    }
    std::ranges::sort(events, {}, [](const event& e) {
        return std::tuple(e.at.time_since_epoch(), e.is_end, e.of);
    });

    std::string text;
    for (const event& e : events) {
        const load_record& r = *e.of;
        const load_answer& a = r.answer;
        std::string_view call = "cas", type = "invoke";
        std::string value = "nil", error;
        if (r.call.what == load_action::read) {
            call = "read";
            if (e.is_end) value = a.text.value_or("nil");
        } else if (r.call.what == load_action::write || r.call.what == load_action::erase) {
            call = "write";
            if (r.call.what == load_action::write) value = std::to_string(r.call.value);
        } else if (r.call.what == load_action::write_if_absent) {
            value = fmt::format("[nil {}]", r.call.value);
        } else {
            value = swap_to(a.number.has_value() ? *a.number : guessed.at(&r));
        }
        if (e.is_end) {
            // SET NX answers nothing where there is a value.
            const bool is_refused = r.call.what == load_action::write_if_absent &&
                                    a.outcome == load_outcome::done && !a.text.has_value();
            type = a.outcome == load_outcome::unknown                  ? "info"
                   : a.outcome == load_outcome::not_done || is_refused ? "fail"
                                                                       : "ok";
            if (!a.error.empty()) {
                error = fmt::format(", :error \"{}\"", a.error);
                std::replace(error.begin() + 10, error.end() - 1, '"', '\'');
            }
        }
        fmt::format_to(std::back_inserter(text),
                       "{{:process {}, :type :{}, :f :{}, :key \"{}{}\", :value {}, :time {}{}}}\n",
                       r.client, type, call, load_type_names[static_cast<std::size_t>(r.call.type)],
                       r.call.key, value, e.at.time_since_epoch().count(), error);
    }
    return text;
}

}  // namespace kv
