// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks strong eventual consistency: replicas that have seen the same changes are in the same state, in whatever order
// the changes came.
//
//   std::vector<check::observation<causality::version_vector<>, crdt::or_set<int>>> seen;
//   seen.push_back({replica, changes_seen, state});        // as often as you like
//   const check::verdict v = check::convergent(std::span(std::as_const(seen)));
//
// The scenario itself must check that all replicas see all changes in the end, because only it knows when the end is.
// Source: Shapiro et al., "Conflict-free Replicated Data Types", SSS 2011.

#include <concepts>
#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/verdict.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The state of a replica at one moment, and the changes that it has seen.
///
/// `Seen` is any type that compares changes.
template <std::equality_comparable Seen, std::equality_comparable State>
struct observation {
    client_id replica;
    Seen seen;
    State state;
};

/// Checks that replicas with equal changes are in equal states.
///
/// Offending: two indices into the list. Complexity: a comparison for each observation and each different set of
/// changes before it.
template <class Seen, class State>
[[nodiscard]] verdict convergent(std::span<const observation<Seen, State>> all) {
    std::vector<std::size_t> firsts;  // of each set of changes, the first that saw just these
    for (std::size_t i = 0; i < all.size(); ++i) {
        bool is_known = false;
        for (std::size_t k = 0; k < firsts.size() && !is_known; ++k) {
            const auto& first = all[firsts[k]];
            if (!(first.seen == all[i].seen)) continue;
            is_known = true;
            if (first.state == all[i].state) continue;
            return detail::no("replicas " + std::to_string(first.replica) + " and " +
                                  std::to_string(all[i].replica) +
                                  " have seen the same changes and differ",
                              {firsts[k], i});
        }
        if (!is_known) firsts.push_back(i);
    }
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
