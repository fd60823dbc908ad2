// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the two Raft logs of a node, of the keys and of the coordination store, are both asked.

#include <expected>
#include <string>

#include <coterie/consensus/configuration.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/name_list.hpp"

namespace kv {

/// Returns whether the log has ever had an entry.
template <class Raft>
[[nodiscard]] bool has_entries(const Raft& log) {
    return log.log().next() > 1;
}

/// Returns the voters whose vote counts.
[[nodiscard]] inline name_list counted_voters(const coterie::consensus::configuration& members) {
    name_list all = members.voters;
    std::erase_if(all, [&](const std::string& name) { return !members.counts(name); });
    return all;
}

/// Returns whether a node is the only member.
[[nodiscard]] inline bool is_only_member(const coterie::consensus::configuration& members,
                                         const std::string& name) {
    return members.members() == name_list{name};
}

/// Makes this node, which has `name`, the only member of a new cluster with the entries that it has.
template <class Replicated>
[[nodiscard]] std::expected<void, coterie::consensus::raft_errc> go_on_alone(
    coterie::hosted<Replicated>& state, const std::string& name) {
    return state.call([&](Replicated& r, coterie::steady_time now, auto& out) {
        const auto forced =
            r.with_log(now, out, [&](auto& log) { return log.force_members({name}, now, out); });
        if (!forced.has_value()) return forced;
        // The node would elect itself anyway, but only after an election timeout.
        return r.with_log(now, out, [&](auto& log) { return log.campaign(now, out); });
    });
}

}  // namespace kv
