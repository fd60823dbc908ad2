// SPDX-License-Identifier: BSL-1.0
#pragma once

// Joins a protocol with the SWIM of its host, so that all protocols of a node share one.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/resolver_event.hpp>
#include <coterie/membership/split_brain_resolver.hpp>
#include <coterie/membership/swim.hpp>
#include <coterie/membership/swim_event.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// Calls `on_verdict(name, state)` when a member comes or goes. It shares the `swim` or `split_brain_resolver` that the
/// host runs as "members", or else adds a `swim` with these options. Returns: the members, for the life of the host.
template <class OnVerdict>
[[nodiscard]] expected<const membership::member_list*, host_error> watch_members(
    host& node, membership::swim_options options, OnVerdict on_verdict) {
    constexpr std::string_view name = "members";
    const auto on_gossip = [on_verdict](const membership::swim_event& e) {
        using kind = membership::swim_event_kind;
        using state = membership::member_state;
        if (e.what == kind::joined || e.what == kind::restarted) on_verdict(e.member, state::alive);
        if (e.what == kind::failed) on_verdict(e.member, state::dead);
        if (e.what == kind::left || e.what == kind::removed) on_verdict(e.member, state::left);
    };
    if (node.runs<membership::split_brain_resolver>(name)) {
        auto& resolver = *node.find<membership::split_brain_resolver>(name);
        resolver.subscribe([on_gossip](const membership::resolver_event& e) {
            if (e.what == membership::resolver_event_kind::gossip) on_gossip(e.gossip);
        });
        return &resolver.protocol().members();
    }
    if (!node.runs<membership::swim>(name)) {
        const membership::swim_identity self{.name = node.name(), .address = node.address()};
        const auto added = node.add(name, membership::swim(self, std::move(options)));
        if (!added.has_value()) return unexpected(added.error());
    }
    auto& swim = *node.find<membership::swim>(name);
    swim.subscribe(on_gossip);
    return &swim.protocol().members();
}

/// Returns the contacts of that SWIM, whoever has added it. Requires: `watch_members` has succeeded.
template <class Host>
const std::vector<std::string>& contacts_of(const Host& node) {
    if (node.template runs<membership::swim>("members"))
        return node.template find<membership::swim>("members")->protocol().contacts();
    return node.template find<membership::split_brain_resolver>("members")->protocol().contacts();
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
