// SPDX-License-Identifier: BSL-1.0
#pragma once

// Draws the run of a failure. A diagram has room for the labels of about 100 messages. Of a longer run it shows all
// faults, the messages around each of them, and the messages that lead up to the failure.

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <set>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

inline bool is_traffic(const trace::trace_event& e) {
    return trace::is_of_message(e.kind) || e.kind == trace::trace_kind::note;
}

/// Returns for each event before `end` whether it is close to a fault or to the end.
inline std::vector<bool> choose_events(const trace::trace& run, std::size_t end) {
    // A message is two events. The failure gets half of the room, and its causes share the rest.
    constexpr std::size_t room = 200;
    std::vector<std::size_t> causes;
    std::vector<std::size_t> notes;
    for (std::size_t i = 0; i < end; ++i) {
        if (run[i].kind == trace::trace_kind::note) notes.push_back(i);
        if (!is_traffic(run[i]) && run[i].kind != trace::trace_kind::start) causes.push_back(i);
    }
    // A few notes are the operations that shrinking has left, and many are a program's log.
    if (notes.size() <= 10) causes.insert(causes.end(), notes.begin(), notes.end());

    std::vector<bool> is_chosen(end, end <= room);
    const auto choose_around = [&](std::size_t event, std::size_t reach) {
        const std::size_t last = std::min(event + reach, end);
        for (std::size_t i = event - std::min(event, reach); i < last; ++i) is_chosen[i] = true;
    };
    if (notes.size() <= room / 2)
        for (const std::size_t note : notes) is_chosen[note] = true;
    choose_around(end, room / 2);
    for (const std::size_t event : causes) choose_around(event, room / 4 / causes.size());
    return is_chosen;
}

inline std::string failure_svg(const trace::trace& run, const scenario_result& result) {
    const steady_time until =
        result.failed_at.value_or(run.empty() ? steady_time() : run[run.size() - 1].at);
    std::size_t end = 0;
    while (end < run.size() && run[end].at <= until) ++end;

    // A message is drawn with all its events or not at all. Otherwise it would seem never to arrive.
    const std::vector<bool> is_chosen = choose_events(run, end);
    std::set<trace::message_number> messages;
    for (std::size_t i = 0; i < end; ++i)
        if (is_chosen[i] && trace::is_of_message(run[i].kind)) messages.insert(run[i].message);

    trace::trace excerpt;
    for (trace::node_id id = 0; id < run.nodes(); ++id) excerpt.name_node(id, run.name(id));
    for (const trace::network_state& state : run.network())
        if (state.at <= until) excerpt.separate(state.at, state.group_of_node, state.blocked);
    for (std::size_t i = 0; i < end; ++i) {
        const trace::trace_event e = run[i];
        if (is_chosen[i] || !is_traffic(e) || messages.contains(e.message))
            excerpt.record(e.at, e.kind, e.node, e.peer, e.message, e.text);
    }

    std::string title = result.failure.substr(0, result.failure.find('\n'));
    const bool has_gaps = excerpt.size() < end;
    if (has_gaps) title += " (only messages near the faults and the failure are drawn)";
    const std::string kind = result.failure.substr(0, result.failure.find_first_of(":\n"));
    excerpt.record(until, trace::trace_kind::fault, trace::no_node, trace::no_node, 0, kind);
    return trace::to_svg(excerpt, {.title = title, .is_excerpt = has_gaps});
}

/// Draws the run of a failure into a file. Returns: a line for the report.
inline std::string draw_failure(const trace::trace& run, const scenario_result& result,
                                const std::string& path) {
    const std::string svg = failure_svg(run, result);
    bool is_written = false;
    if (std::FILE* const file = std::fopen(path.c_str(), "wb")) {
        is_written = std::fwrite(svg.data(), 1, svg.size(), file) == svg.size();
        is_written = std::fclose(file) == 0 && is_written;
    }
    return is_written ? "drawn in " + path + "\n" : path + " cannot be written\n";
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
