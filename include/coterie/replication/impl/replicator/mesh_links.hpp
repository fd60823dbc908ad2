// SPDX-License-Identifier: BSL-1.0
#pragma once

// How a `delta_mesh` keeps its peers and exchanges messages with them. replication/replicator.hpp includes this header.
//
// A node greets a peer by requesting a report, which shows whether that peer reads version 2. If so, each side sends its
// `link_header` whenever that changes, and again at each interval while it waits for something.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/anti_entropy_status.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/delta_mesh.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/peer_link.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <crdt::delta_lattice State>
void delta_mesh<State>::add_peer(const std::string& name) {
    if (find_peer(name) != nullptr) return;
    remove_peer(name);
    stop_awaiting(name);
    exchange_.add_peer(name).next_held = end_of_held();
    begin_round();
    note_peer_change();
}

template <crdt::delta_lattice State>
void delta_mesh<State>::remove_peer(const std::string& name) {
    if (find_peer(name) != nullptr || absent_.contains(name)) note_peer_change();
    exchange_.remove_peer(name);
    absent_.erase(name);
    review_at_ = steady_time::min();
}

template <crdt::delta_lattice State>
void delta_mesh<State>::lose_peer(const std::string& name) {
    if (name == name_ || absent_.contains(name)) return;
    note_versions();
    const link* const former = find_peer(name);
    const std::uint64_t version = former != nullptr ? former->start.version : 0;
    remove_peer(name);
    if (absent_.size() < most_former_peers) absent_[name] = version;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::retire_peer(const std::string& name) {
    if (name == name_) return;
    if (std::ranges::count_if(links(), &link::has_left) >= std::ptrdiff_t{most_former_peers})
        exchange_.remove_peer(std::string(std::ranges::find_if(links(), &link::has_left)->at));
    add_peer(name);
    note_peer_change();
    link& leaver = *exchange_.find(name);
    leaver.has_left = true;
    // The exchange keeps and sends nothing for a peer whose state is due.
    leaver.offer = leaver.state_from = exchange_.next() + 1;
    leaver.outgoing.reset();
    leaver.end_backoff({});
}

template <crdt::delta_lattice State>
void delta_mesh<State>::set_seeds(const std::vector<std::string>& names) {
    std::erase_if(seeds_,
                  [&](const auto& seed) { return std::ranges::count(names, seed.first) == 0; });
    for (const std::string& name : names)
        seeds_.try_emplace(name, name != name_ && exchange_.find(name) == nullptr);
    review_at_ = steady_time::min();
}

template <crdt::delta_lattice State>
std::vector<std::string> delta_mesh<State>::peers() const {
    std::vector<std::string> names;
    for (const link& p : links())
        if (!p.has_left) names.push_back(p.at);
    std::sort(names.begin(), names.end());
    return names;
}

template <crdt::delta_lattice State>
std::vector<std::uint64_t> delta_mesh<State>::confirmed() const {
    std::vector<std::uint64_t> positions;
    for (const link& p : links())
        if (!p.has_left && counts_as_replica(p)) positions.push_back(p.position());
    std::sort(positions.rbegin(), positions.rend());
    return positions;
}

template <crdt::delta_lattice State>
std::string delta_mesh<State>::describe_holders(std::uint64_t position) const {
    std::size_t on_disk = 0;
    std::size_t in_memory = 0;
    for (const link& p : links()) {
        if (p.has_left || p.position() < position) continue;
        ++(p.start.heard.is_in_memory ? in_memory : on_disk);
    }
    return "peers that have the update: " + std::to_string(on_disk) + " on disk, " +
           std::to_string(in_memory) + " in memory";
}

template <crdt::delta_lattice State>
crdt::anti_entropy_status delta_mesh<State>::status() const noexcept {
    crdt::anti_entropy_status counts = exchange_.status();
    const auto left = static_cast<std::uint64_t>(std::ranges::count_if(links(), &link::has_left));
    counts.peers -= left;
    counts.peers_behind -= left;
    return counts;
}

template <crdt::delta_lattice State>
expected<void, crdt::anti_entropy_errc> delta_mesh<State>::receive(const std::string& from,
                                                                   const message& m,
                                                                   steady_time now, output& out) {
    // An absent node may have left SWIM before this one met it, and still have updates to hand over.
    if (is_complete() && absent_.contains(from) && exchange_.find(from) == nullptr) {
        auto still_absent = absent_.extract(from);
        retire_peer(from);
        absent_.insert(std::move(still_absent));
    }
    link* const sender = exchange_.find(from);
    if (sender == nullptr) return exchange_.refuse(crdt::anti_entropy_errc::unknown_peer);
    // What an earlier start of this node lacked is not all that this one lacks. The report tells of the new session.
    if (m.is_request() || (m.header.has_value() && m.header->receiver != exchange_.session())) {
        send_report(*sender, progress(), out);
        return {};
    }
    if (m.is_of_0_3_0()) return exchange_.refuse(crdt::anti_entropy_errc::old_release);
    if (m.header.has_value() && !take_header(*sender, *m.header, now))
        return exchange_.refuse(crdt::anti_entropy_errc::other_type);
    if (m.report.has_value()) take_report(*sender, *m.report, now);
    if (m.summary.has_value()) send_state(*sender, *m.summary, now, out);

    expected<void, crdt::anti_entropy_errc> taken;
    if (m.exchange.has_value()) taken = take_exchange(*sender, *m.exchange, now, out);
    peer_start& start = sender->start;
    start.retries = 0;
    if (start.number == 0) {
        note_peer_change();
        start.number = peer_changes_;
    }
    const round_response& response = start.heard.response;
    if (start.round > 0 && response.round == start.round && response.position <= sender->received)
        start.synced = response;
    review_level();
    fetch(now, out);
    add_headers(out);
    return taken;
}

template <crdt::delta_lattice State>
expected<void, crdt::anti_entropy_errc> delta_mesh<State>::take_exchange(
    link& from, const crdt::anti_entropy_message<shared>& m, steady_time now, output& out) {
    // Otherwise two nodes that leave at once could hand over to each other.
    if (own_.is_departing && crdt::detail::carries_delta(m)) return {};

    const bool is_part = m.part.has_value() && !m.part->is_acknowledgement;
    const bool lacked_state = from.lacks_state();
    const auto taken = exchange_.receive(&from, m, now, out);
    for (const auto& change : out.events) hold(from, change.event, is_part, now);
    if (is_part && taken.has_value() && from.start.fetched > 0) extend_fetch(now);
    most_confirmed_ = std::max(most_confirmed_, from.position());
    if (counts_as_replica(from))
        most_confirmed_by_replica_ = std::max(most_confirmed_by_replica_, from.position());
    if (lacked_state && !from.lacks_state()) send_report(from, progress(), out);
    review_at_ = std::min(review_at_, exchange_.after_interval(now));
    return taken;
}

/// Returns false if the peer has another type. It then counts as silent, but gets headers, so that it reports the fault too.
template <crdt::delta_lattice State>
bool delta_mesh<State>::take_header(link& from, const link_header& header, steady_time now) {
    exchange_.hear_of(from, header.session, now);
    peer_start& start = from.start;
    start.reads_headers = true;
    reader type(header.type);
    if (!header.type.empty() && !crdt::detail::reads_signature_of<State>(type)) return false;
    if (header.number <= start.heard.number) return true;
    if (header.is_departing && !start.heard.is_departing) start.version = version_;
    if (header.wants_reply) start.is_reply_due = true;
    start.heard = header;
    return true;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::take_report(link& from, const progress_report& report, steady_time now) {
    exchange_.hear_of(from, report.session, now);
    from.start.report = report;
    from.start.reads_headers = true;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::tick(steady_time now, output& out) {
    if (now >= review_at_) {
        relay(now, now);
        report_progress(out);
        review_at_ = held_.empty() ? steady_time::max() : exchange_.after_interval(now);
    }
    review_level();
    for (link& p : exchange_.peers()) advance_rounds(p, now);
    exchange_.tick(now, out);
    fetch(now, out);
    for (link& p : exchange_.peers())
        if (now >= time_to_talk(p)) talk(p, now, out);
    add_headers(out);
}

template <crdt::delta_lattice State>
steady_time delta_mesh<State>::next_deadline() const noexcept {
    steady_time due = std::min(review_at_, fetch_until_);
    for (const link& p : links()) due = std::min(due, time_to_talk(p));
    return std::min(due, exchange_.next_deadline().value_or(steady_time::max()));
}

template <crdt::delta_lattice State>
link_header delta_mesh<State>::header_for(const link& to) const noexcept {
    link_header header = own_;
    header.session = exchange_.session();
    header.receiver = to.session.value_or(0);
    header.round = to.start.round;
    header.response = to.start.given;
    // A node fetches before it offers, because it cannot tell its outdated rows from those that the peer lacks.
    const bool fetches_first =
        may_be_far_behind_ && to.received == 0 && to.start.heard.level == data_level::complete;
    if (to.has_id() && !fetches_first) header.offer = to.offer;
    return header;
}

template <crdt::delta_lattice State>
steady_time delta_mesh<State>::time_to_talk(const link& to) const noexcept {
    constexpr steady_time at_once = steady_time::min();
    constexpr steady_time never = steady_time::max();
    const peer_start& start = to.start;
    if (start.is_reply_due) return at_once;
    if (to.has_left) return never;
    if (!start.reads_headers) return start.retry_at;
    if (is_round_due(to) || start.heard.round > start.given.round || header_for(to) != start.told)
        return at_once;

    const bool awaits_level = !is_complete() && start.heard.level != data_level::complete;
    const bool awaits_response = start.heard.response.round < start.round;
    return to.offer != 0 || awaits_response || awaits_level ? start.retry_at : never;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::talk(link& to, steady_time now, output& out) {
    peer_start& start = to.start;
    const bool is_reply = std::exchange(start.is_reply_due, false);
    if (now >= start.retry_at) ++start.retries;
    if (!is_reply) start.retry_at = exchange_.after_interval(now);
    if (!start.reads_headers) return out.messages.push_back({.to = to.at, .message = {}});

    const bool is_news = header_for(to) != start.told;
    start.told = header_for(to);
    const link_header request{.wants_reply = !is_reply && (!is_news || !to.has_id())};
    out.messages.push_back({.to = to.at,
                            .message = {.header = request},
                            .via = is_news ? channel::stream : channel::datagram});
}

template <crdt::delta_lattice State>
void delta_mesh<State>::add_headers(output& out) {
    for (auto& m : out.messages) {
        const link& to = *exchange_.find(m.to);
        if (!to.start.reads_headers || m.message.report.has_value()) continue;
        link_header header = header_for(to);
        header.number = ++last_header_;
        header.wants_reply = m.message.header.value_or(header).wants_reply;
        if (!m.message.exchange.has_value()) header.type = crdt::detail::signature_of_type<State>();
        m.message.header = std::move(header);
    }
}

template <crdt::delta_lattice State>
std::uint64_t delta_mesh<State>::begin_stop(bool departs, steady_time now, output& out) {
    decline_handoffs();
    own_.is_departing = departs;
    may_be_far_behind_ = false;
    relay_all(now);
    note_versions();
    const std::uint64_t position = flush(now);
    tick(now, out);
    return position;
}

template <crdt::delta_lattice State>
void delta_mesh<State>::note_versions() {
    for (link& p : exchange_.peers())
        if (!p.is_behind(exchange_.next()) && p.next_held == end_of_held())
            p.start.version = version_;
}

template <crdt::delta_lattice State>
std::string delta_mesh<State>::find_lagging() const {
    for (const auto& [name, version] : absent_)
        if (version < version_) return name;
    for (const link& p : links())
        if (p.start.version < version_ && is_present(p)) return p.at;
    return {};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
