// SPDX-License-Identifier: BSL-1.0
#pragma once

// How `swim` fills its messages and passes on what it knows. Included by membership/swim.hpp.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/basic_swim.hpp>
#include <coterie/membership/member_list.hpp>
#include <coterie/membership/member_state.hpp>
#include <coterie/membership/swim_message.hpp>
#include <coterie/membership/swim_timing.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

// --- details: messages -----------------------------------------------------------------------------

template <class Lazy>
void basic_swim<Lazy>::encode_belief(writer& w, row_id id, bool with_profile) const {
    const detail::member_row& row = rows_[id];
    if (row.state == member_state::alive && row.profile_incarnation == row.incarnation)
        return w.raw(row.news());
    swim_news n{.state = row.state, .name = row.name(), .incarnation = row.incarnation};
    if (row.state == member_state::suspect) n.accuser = suspicions_.last_accuser(row.suspicion);
    if (row.state == member_state::alive || row.is_removed || (with_profile && is_up(row.state))) {
        n.is = swim_news::kind::profile;
        n.profile = row.profile();
        n.profile_incarnation = row.profile_incarnation;
    }
    n.encode(w);
}

// Fills a datagram: what its receiver must object to, then what is to be passed on. Broadcasts have a share of their own, so
// that neither keeps the other waiting.
template <class Lazy>
void basic_swim<Lazy>::send(std::string_view to, swim_kind kind, std::uint32_t sequence,
                            output& out, row_id asked_for) {
    news_.clear();
    writer w(news_);
    if (asked_for != nobody)
        swim_news{.is = swim_news::kind::target,
                  .name = rows_[asked_for].name(),
                  .origin = process_of(rows_[asked_for].profile())}
            .encode(w);
    const std::size_t most = options_.max_packet - head_size;
    if (std::exchange(must_object_, false)) encode_belief(w, self, false);
    const row_id receiver = is_everybody_alive() ? nobody : rows_.id_of(to).value_or(nobody);
    const member_state believed = receiver == nobody ? member_state::alive : rows_[receiver].state;
    const bool is_to_removed = receiver != nobody && rows_[receiver].is_removed;
    if (is_to_removed || (options_.tells_suspects && believed != member_state::alive)) {
        const std::size_t before = news_.size();
        encode_belief(w, receiver, false);
        if (news_.size() > most) news_.resize(before);
    }
    // A broadcast is sent only a few times, and a member that is down would use one of them up.
    const bool has_broadcasts = !broadcasts_.is_empty() && is_up(believed);
    // News would count as told, over a link that may carry nothing.
    const std::size_t room = is_doubted(to) ? news_.size() : most;
    const std::size_t limit = retransmit_limit(options_.retransmit_multiplier, rows_.count_up());
    const auto fits = [&](std::size_t before, std::size_t within) {
        if (news_.size() <= within) return true;
        news_.resize(before);
        return false;
    };
    std::size_t reserved = 0;
    if (!std::exchange(gives_way_, false) && has_broadcasts)
        reserved = std::min(room - news_.size(), broadcasts_.front().size());
    if (!rumors_.is_empty()) {
        const std::size_t within = room - reserved;
        rows_.prefetch(rumors_.upcoming(96));
        rows_.prefetch_news(rumors_.upcoming(40));
        rumors_.send(
            limit,
            [&](row_id id) {
                const std::size_t before = news_.size();
                encode_belief(w, id, false);
                // What is too large to stand beside this broadcast would wait for as long as there are some.
                gives_way_ = gives_way_ || news_.size() - before + reserved > most;
                return fits(before, within);
            },
            [&] { return news_.size() + shortest_news > within; });
    }
    if (has_broadcasts) {
        broadcasts_.send(limit, [&](const detail::queued_broadcast& b) {
            const std::size_t before = news_.size();
            swim_news{.is = swim_news::kind::broadcast,
                      .name = b.member,
                      .origin = b.origin,
                      .number = b.number,
                      .payload = b.payload}
                .encode(w);
            return fits(before, room);
        });
    }
    out.messages.push_back(
        {.to = std::string(to), .message = message(kind, process_, sequence, news_)});
}

// All that this node knows, in parts. Each part can be taken in without the others.
template <class Lazy>
void basic_swim<Lazy>::send_state(std::string_view to, swim_kind kind, output& out,
                                  std::uint32_t sequence) {
    if (sequence == 0) sequence = next_sequence();
    std::vector<std::byte> part;
    writer w(part);
    const auto send_part = [&](std::size_t size, bool is_last) {
        out.messages.push_back(
            {.to = std::string(to),
             .message = message(kind, process_, sequence, std::span(part).first(size), is_last),
             .via = channel::stream});
        part.erase(part.begin(), part.begin() + static_cast<std::ptrdiff_t>(size));
    };
    for (row_id id = 0; id < rows_.bound(); ++id) {
        if (rows_[id].announcement == nullptr) continue;
        const std::size_t before = part.size();
        encode_belief(w, id, true);
        if (before > 0 && part.size() > options_.max_state_part) send_part(before, false);
    }
    send_part(part.size(), true);
}

template <class Lazy>
void basic_swim<Lazy>::gossip(steady_time t, output& out) {
    pass_gossip_times(t);
    if (rumors_.is_empty() && broadcasts_.is_empty()) return;
    if (rows_.up().empty()) {
        // Who comes is told all.
        rumors_.clear();
        broadcasts_.clear();
        return;
    }
    const std::size_t fanout =
        std::max<std::size_t>(options_.gossip_fanout, rows_[self].state == member_state::left);
    const auto to =
        choose(fanout, [&](row_id id) { return doubts_.empty() || !is_doubted(rows_[id].name()); });
    for (const row_id id : to) {
        if (rumors_.is_empty() && broadcasts_.is_empty()) return;
        send(rows_[id].name(), swim_kind::gossip, 0, out);
    }
}

template <class Lazy>
void basic_swim<Lazy>::exchange_state(steady_time t, output& out) {
    push_pull_at_ =
        saturating_add(t, push_pull_interval(options_.push_pull_interval, rows_.count_up()));
    const bool is_needless = std::exchange(has_just_joined_, false) && rows_.count_up() > 32;
    if (is_needless || rows_[self].state == member_state::left) return;
    for (const row_id id : choose(1, [](row_id) { return true; }))
        send_state(rows_[id].name(), swim_kind::state_request, out);
    // Those through which this node has joined know others, should all have forgotten each other.
    if (options_.contacts.empty()) return;
    next_contact_ = (next_contact_ + 1) % options_.contacts.size();
    const std::string& contact = options_.contacts[next_contact_];
    const auto known = rows_.id_of(contact);
    if (!known.has_value() || !is_up(rows_[*known].state))
        send_state(contact, swim_kind::state_request, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
