// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_swim` raises, confirms and ends a suspicion.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include <coterie/core/clock.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/detail/suspicion_table.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_options.hpp>
#include <coterie/membership/swim_timing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

template <class Lazy>
void basic_swim<Lazy>::accuse(row_id id, std::uint32_t accuser, steady_time t, output& out) {
    const detail::member_row& row = rows_[id];
    if (row.state == member_state::alive) {
        believe(id, member_state::suspect, row.incarnation, accuser, t, out);
    } else if (row.state == member_state::suspect) {
        if (suspicions_.confirm(row.suspicion, accuser)) {
            // The shorter time may be over already, above all at a node that gets its messages late. The member then
            // has one more interval to object. A deadline in the past would also look like a pause of this process.
            if (std::max(suspicions_.next_deadline().value_or(t), judge_from_) < t)
                judge_from_ = saturating_add(t, options_.probe_interval);
            spread(id, t);
        }
    }
}

template <class Lazy>
void basic_swim<Lazy>::end_suspicion(row_id id) {
    const std::uint32_t place = rows_[id].suspicion;
    if (const auto moved = suspicions_.end(place)) rows_[*moved].suspicion = place;
}

template <class Lazy>
detail::suspicion_terms basic_swim<Lazy>::terms() const {
    const std::size_t members = rows_.count_up();
    const nanoseconds least =
        suspicion_timeout(options_.suspicion_multiplier, members, options_.probe_interval);
    // Where there are too few who could confirm it, nobody waits for them.
    const std::size_t expected = members < options_.confirmations + 2 ? 0 : options_.confirmations;
    return {.expected = expected,
            .least = least,
            .most = least * static_cast<std::int64_t>(options_.suspicion_max_multiplier)};
}

template <class Lazy>
void basic_swim<Lazy>::judge_suspects(steady_time t, output& out) {
    if (t < judge_from_) return;
    while (suspicions_.next_deadline().value_or(steady_time::max()) <= t) {
        const row_id late = suspicions_.first();
        believe(late, member_state::dead, rows_[late].incarnation, process_, t, out);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
