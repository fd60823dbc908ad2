// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `basic_swim` removes a member for good. A removal travels as the state `left` together with the member's profile,
// which names the process. The row of the member stays as a tombstone.

#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_message.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

template <class Lazy>
expected<void, swim_errc> basic_swim<Lazy>::remove(std::string_view name, steady_time now,
                                                   output& out) {
    const steady_time t = notice_pause(now);
    const std::optional<row_id> id = rows_.id_of(name);
    if (!id.has_value()) return unexpected(swim_errc::unknown_member);
    believe_removed(*id, t, out);
    return {};
}

template <class Lazy>
void basic_swim<Lazy>::believe_removed(row_id id, steady_time t, output& out) {
    detail::member_row& row = rows_[id];
    if (row.is_removed) return;
    if (row.state == member_state::suspect) end_suspicion(id);
    if (id == self || id == probe_.target) probe_.target = nobody;
    rows_.set_state(id, member_state::left, t);
    row.is_removed = true;
    row.removed_process = process_of(row.profile());
    if (id != self) removed_.push_back(id);
    spread(id, t);
    tell(swim_event_kind::removed, id, out);
}

// The removed process may have raised its incarnation behind a partition, so the incarnation alone does not tell old
// updates from new ones. Only the profile of a later process ends a removal.
template <class Lazy>
bool basic_swim<Lazy>::is_outdated_by_removal(row_id id, const swim_news& n, steady_time t) {
    const detail::member_row& row = rows_[id];
    if (row.removed_process == 0) return false;
    const bool has_profile = n.is == swim_news::kind::profile;
    const bool is_of_removed = has_profile && process_of(n.profile) == row.removed_process;
    if (!row.is_removed) return is_of_removed;
    if (has_profile && !is_of_removed && n.profile_incarnation > row.incarnation) return false;
    // The sender has missed the removal, or has joined after it.
    if (n.state != member_state::left) spread(id, t);
    return true;
}

template <class Lazy>
void basic_swim<Lazy>::end_removal(row_id id) {
    if (std::exchange(rows_[id].is_removed, false)) std::erase(removed_, id);
}

// Many members may be removed at once. Their tombstones must outlast the gossip, and some exchanges of the whole state.
template <class Lazy>
void basic_swim<Lazy>::forget_surplus_removal(steady_time t) {
    constexpr int least_intervals = 300;
    if (removed_.size() <= options_.max_removed) return;
    const row_id oldest = removed_.front();
    if (t - rows_[oldest].since >= least_intervals * options_.probe_interval) forget(oldest);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
