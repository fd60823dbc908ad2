// SPDX-License-Identifier: BSL-1.0
#pragma once

// What `basic_swim` tells the others of itself, and how it queues updates for gossip.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/detail/broadcast_queue.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_options.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

template <class Lazy>
std::vector<std::byte> basic_swim<Lazy>::encode_own_profile() const {
    std::vector<std::byte> links;
    writer lw(links);
    const std::size_t own = identity_.address.size() + identity_.metadata.size();
    for (const doubt& d : doubts_) {
        if (!d.report.has_value()) continue;
        const std::string_view name = rows_[d.target].name();
        if (!can_send(own + links.size() + name.size() + 2)) break;
        lw.fixed(static_cast<std::uint8_t>(*d.report));
        lw.string(name);
    }
    std::vector<std::byte> profile;
    writer w(profile);
    member_profile{.process = process_,
                   .rival = rival_,
                   .address = identity_.address,
                   .metadata = identity_.metadata,
                   .unreachable = links}
        .encode(w);
    return profile;
}

template <class Lazy>
void basic_swim<Lazy>::store_own_profile() {
    const std::vector<std::byte> profile = encode_own_profile();
    rows_.announce(self, {.name = identity_.name,
                          .profile_incarnation = rows_[self].incarnation,
                          .profile = profile});
}

template <class Lazy>
void basic_swim<Lazy>::announce(steady_time t) {
    if (rows_[self].incarnation < max_incarnation) ++rows_[self].incarnation;
    store_own_profile();
    note_reporter(self);
    announced_ = next_sequence();
    spread(self, t);
}

template <class Lazy>
void basic_swim<Lazy>::spread(row_id id, steady_time t) {
    wake_gossip(t);
    rumors_.put(id);
}

template <class Lazy>
void basic_swim<Lazy>::spread_broadcast(detail::queued_broadcast b, steady_time t) {
    wake_gossip(t);
    broadcasts_.add(std::move(b));
}

// Gossip keeps its rhythm while there is nothing to tell.
template <class Lazy>
void basic_swim<Lazy>::wake_gossip(steady_time t) {
    if (rumors_.is_empty() && broadcasts_.is_empty() && gossip_at_ < t) pass_gossip_times(t);
}

// Moves the next time of gossip on until it is after `t`.
template <class Lazy>
void basic_swim<Lazy>::pass_gossip_times(steady_time t) {
    if (gossip_at_ > t) return;
    const auto passed = (t - gossip_at_) / options_.gossip_interval + 1;
    gossip_at_ = saturating_add(gossip_at_, passed * options_.gossip_interval);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
