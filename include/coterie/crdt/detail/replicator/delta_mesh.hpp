// SPDX-License-Identifier: BSL-1.0
#pragma once

// Anti-entropy in which one update costs one delta for each peer.
//
// `anti_entropy` forwards each delta that it receives, which costs (n - 1)^2 deltas in a full mesh. Here a receiver holds
// the delta instead, and the writer reports which of its peers have acknowledged it. The receiver relays the delta only
// to a peer that the writer does not reach, or that has not acknowledged it after `relay_delay`. So an update still
// gets everywhere in a chain, across a broken link, and after its writer has died.
//
// A report covers only the writer's own updates, because only those go to all its peers. Whole states and relayed deltas
// are second-hand, and whatever is new in them is relayed to all.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/detail/delta_buffer.hpp>
#include <coterie/crdt/detail/replicator/mesh_message.hpp>
#include <coterie/crdt/detail/replicator/shared_state.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

template <delta_lattice State>
class delta_mesh {
public:
    using shared = shared_state<State>;
    using message = mesh_message<State>;
    /// Its events are the changes that peers have brought.
    using output = protocol_output<std::string, message, shared>;

    delta_mesh(const std::vector<std::string>& names, const anti_entropy_options& options,
               std::chrono::nanoseconds relay_delay)
        : exchange_(0, {}, shared{.is_second_hand = true}, options), relay_delay_(relay_delay) {
        exchange_.forwards_ = false;
        for (const std::string& name : names) add_peer(name);
    }

    /// Requires: no other start of any node has this session; nothing was sent yet.
    void run_on(const std::string& name, std::uint64_t session, std::size_t max_message) {
        name_ = name;
        remove_peer(name);
        exchange_.session_ = session;
        std::size_t& part = exchange_.options_.max_part_bytes;
        part = std::min(part, max_message / 2 + 1);
    }

    /// Returns the state. Whoever changes it after the start must `publish` the delta.
    [[nodiscard]] shared& state() noexcept { return exchange_.state_; }
    [[nodiscard]] const shared& state() const noexcept { return exchange_.state_; }

    /// Sends an own delta to all peers. Returns: the number that a peer confirms when it has it.
    std::uint64_t publish(shared delta, steady_time now) {
        enqueue(std::move(delta), {}, now);
        ++version_;
        return exchange_.next_;
    }
    /// Relays all that a peer may lack, without waiting for the reports.
    void relay_all(steady_time now) { relay(steady_time::max(), now); }

    void add_peer(const std::string& name) {
        exchange_.add_peer(name);
        links_.try_emplace(name, link{.next_held = end_of_held(), .is_vouched_for = is_complete_});
        absent_.erase(name);
    }
    void remove_peer(const std::string& name) {
        exchange_.remove_peer(name);
        links_.erase(name);
        absent_.erase(name);
        std::erase_if(leavers_, [&name](const peer& p) { return p.at == name; });
    }
    /// Removes a peer, and remembers that it may have updates or lack some.
    void lose_peer(const std::string& name) {
        if (name == name_) return;
        note_versions();
        const auto former = links_.extract(name);
        if (absent_.size() < most_former_peers)
            absent_.try_emplace(name, former.empty() ? 0 : former.mapped().version);
        exchange_.remove_peer(name);
    }
    /// Removes a peer, but still takes its deltas, which its farewell may have overtaken.
    void retire_peer(const std::string& name) {
        const peer* const known = exchange_.find(name);
        peer leaver = known != nullptr ? *known : peer{.at = name, .state_from = 1};
        leaver.outgoing.reset();
        remove_peer(name);
        leavers_.push_back(std::move(leaver));
        if (leavers_.size() > most_former_peers) leavers_.pop_front();
    }
    [[nodiscard]] bool has_peer(const std::string& name) const { return links_.contains(name); }
    [[nodiscard]] std::vector<std::string> peers() const {
        std::vector<std::string> names;
        names.reserve(links_.size());
        for (const auto& entry : links_) names.push_back(entry.first);
        return names;
    }

    /// Returns whether this node has merged a whole state that a peer sent to this session.
    [[nodiscard]] bool has_state_of(const std::string& name) const {
        const auto found = links_.find(name);
        return found != links_.end() && found->second.has_sent_state;
    }
    /// Returns whether this node has peers, and each has reported that it knows the same nodes as this one.
    [[nodiscard]] bool is_full_mesh() const {
        const auto agrees = [own = hash_of_nodes()](const auto& entry) {
            const std::optional<progress_report>& report = entry.second.report;
            return report.has_value() && report->nodes == own;
        };
        return !links_.empty() && std::ranges::all_of(links_, agrees);
    }
    /// Returns the number that each peer has confirmed, the largest first.
    [[nodiscard]] std::vector<std::uint64_t> confirmed() const {
        std::vector<std::uint64_t> numbers;
        numbers.reserve(links_.size());
        for (const peer& p : exchange_.peers_) numbers.push_back(confirmed_by(p));
        std::sort(numbers.rbegin(), numbers.rend());
        return numbers;
    }

    /// Returns whether some node has confirmed this number, even if it is no peer any more.
    [[nodiscard]] bool was_confirmed(std::uint64_t number) const noexcept {
        return most_confirmed_ > 0 && most_confirmed_ >= number;
    }
    /// Takes no more deltas, and sends all that a peer may lack. Returns: the number that covers the whole state.
    std::uint64_t depart(steady_time now, output& out);
    /// Returns a known node that stays and may lack a part of the state, or an empty text.
    [[nodiscard]] std::string find_lagging() const;
    /// Returns a node whose state this one needs to have the cluster's data, or an empty text.
    std::string find_awaited();
    /// Asks the peers whether they have the cluster's data, if an absent node is awaited.
    void ask_if_complete(steady_time now, output& out);

    expected<void, anti_entropy_errc> receive(const std::string& from, const message& m,
                                              steady_time now, output& out);
    void tick(steady_time now, output& out);
    /// Returns `steady_time::max()` if nothing is due.
    [[nodiscard]] steady_time next_deadline() const noexcept {
        return std::min(review_at_, exchange_.next_deadline().value_or(steady_time::max()));
    }

    [[nodiscard]] anti_entropy_status status() const noexcept { return exchange_.status(); }
    [[nodiscard]] std::uint64_t relayed() const noexcept { return relayed_; }

private:
    using exchange = anti_entropy<shared, std::string>;
    using peer = typename exchange::peer;

    /// Nodes may come and go for years.
    static constexpr std::size_t most_former_peers = 64;

    struct link {
        std::uint64_t next_held = 0;  // The peer needs no held delta before this position.
        std::optional<progress_report> report = std::nullopt;  // its latest
        bool has_sent_state = false;
        bool is_vouched_for = false;  // This node was complete before it sent its state there.
        bool vouches = false;
        std::uint64_t version = 0;  // the last that the peer had in full, or at which it departed
    };
    struct held_delta {
        shared delta;
        std::string sender;
        std::uint64_t session;  // of the sender
        std::uint64_t up_to;  // A peer has the delta if it has confirmed this number to the sender.
        steady_time relay_at;
    };

    [[nodiscard]] static std::uint64_t confirmed_by(const peer& p) noexcept {
        return p.lacks_state() ? 0 : p.confirmed;
    }
    [[nodiscard]] std::uint64_t hash_of_nodes() const {
        std::uint64_t sum = hash_of(hash_key(), name_);
        for (const auto& entry : links_) sum += hash_of(hash_key(), entry.first);
        return sum;
    }
    [[nodiscard]] std::uint64_t end_of_held() const noexcept { return first_held_ + held_.size(); }
    [[nodiscard]] const held_delta& held_at(std::uint64_t position) const {
        return held_[static_cast<std::size_t>(position - first_held_)];
    }

    void enqueue(shared delta, delta_route<std::string> to, steady_time now) {
        exchange_.make_room();
        exchange_.buffer(std::move(delta), std::move(to));
        exchange_.wake(now);
    }
    void take_report(link& from, const progress_report& report) const;
    [[nodiscard]] std::optional<steady_time> relay_time(const held_delta& held,
                                                        const peer& to) const;
    void relay(steady_time due_by, steady_time now);
    void relay_to(const peer& to, std::uint64_t& position, steady_time due_by, steady_time now);
    [[nodiscard]] progress_report progress() const;
    void report_progress(output& out);
    bool request_reports(output& out) const;
    /// Reports are not acknowledged, so they take the stream. One that is lost all the same costs needless relays.
    static void send_report(const std::string& to, const progress_report& report, output& out) {
        out.messages.push_back({.to = to, .message = {.report = report}, .via = channel::stream});
    }
    void send_notice(const std::string& to, notice what, output& out) const {
        progress_report report = progress();
        report.confirmed[report.session] = static_cast<std::uint64_t>(what);
        send_report(to, report, out);
    }
    void note_versions();
    expected<void, anti_entropy_errc> take_exchange(peer& sender,
                                                    const typename exchange::message& m,
                                                    steady_time now, output& out);
    void pass_messages(output& out);

    std::string name_;
    exchange exchange_;
    typename exchange::output exchanged_;
    std::chrono::nanoseconds relay_delay_;
    std::map<std::string, link> links_;
    std::deque<held_delta> held_;  // in the order of their arrival
    std::uint64_t first_held_ = 0;
    progress_report reported_;
    steady_time review_at_ = steady_time::max();  // when to relay and to report
    std::uint64_t relayed_ = 0;

    std::uint64_t version_ = 1;  // counts the changes of the state
    std::uint64_t most_confirmed_ = 0;
    // The known nodes that are no peers, and their versions.
    std::map<std::string, std::uint64_t> absent_;
    std::deque<peer> leavers_;
    steady_time ask_at_ = steady_time::min();
    bool is_complete_ = false;
    bool is_departing_ = false;
};

template <delta_lattice State>
expected<void, anti_entropy_errc> delta_mesh<State>::receive(const std::string& from,
                                                             const message& m, steady_time now,
                                                             output& out) {
    const bool is_delta = m.exchange.has_value() &&
                          (m.exchange->delta.has_value() ||
                           (m.exchange->part.has_value() && !m.exchange->part->is_acknowledgement));
    // Otherwise two nodes that leave at once could hand over to each other.
    if (is_delta && is_departing_) return {};
    peer* const sender = exchange_.find(from);
    if (sender == nullptr) {
        const auto leaver = std::ranges::find(leavers_, from, &peer::at);
        if (!is_delta || leaver == leavers_.end())
            return exchange_.refuse(anti_entropy_errc::unknown_peer);
        return take_exchange(*leaver, *m.exchange, now, out);
    }
    link& known = links_[from];
    if (m.report.has_value()) {
        take_report(known, *m.report);
        if (find_awaited().empty() && known.is_vouched_for &&
            m.report->tells(notice::asks_if_complete))
            send_notice(from, notice::is_complete, out);
    }
    if (m.is_request()) send_report(from, progress(), out);
    if (!m.exchange.has_value()) return {};

    const bool lacked_state = sender->lacks_state();
    const std::optional<std::uint64_t> session = sender->session;
    const auto taken = take_exchange(*sender, *m.exchange, now, out);
    most_confirmed_ = std::max(most_confirmed_, confirmed_by(*sender));
    if (session.has_value() && session != sender->session) {
        known.version = 0;
        known.is_vouched_for = is_complete_;
    }
    // A node that has just started waits for this report, to know that it has caught up.
    if (lacked_state && !sender->lacks_state()) send_report(from, progress(), out);
    return taken;
}

template <delta_lattice State>
expected<void, anti_entropy_errc> delta_mesh<State>::take_exchange(
    peer& sender, const typename exchange::message& m, steady_time now, output& out) {
    const auto taken = exchange_.receive_from(&sender, m, now, exchanged_);
    for (auto& change : exchanged_.events) {
        ++version_;
        held_.push_back({.delta = change.event.delta,
                         .sender = sender.at,
                         .session = m.session,
                         .up_to = sender.received,
                         .relay_at = saturating_add(now, relay_delay_)});
        out.events.push_back(std::move(change.event.delta));
    }
    pass_messages(out);
    review_at_ = std::min(review_at_, exchange_.after_interval(now));
    return taken;
}

template <delta_lattice State>
void delta_mesh<State>::take_report(link& from, const progress_report& report) const {
    const auto own = report.confirmed.find(exchange_.session_);
    const bool is_state_here = own != report.confirmed.end() && own->second > 0;
    if (is_state_here) from.has_sent_state = true;
    if (is_state_here && report.tells(notice::is_complete)) from.vouches = true;
    if (report.tells(notice::departs)) from.version = version_;
    from.report = report;
}

template <delta_lattice State>
void delta_mesh<State>::tick(steady_time now, output& out) {
    if (now >= review_at_) {
        relay(now, now);
        report_progress(out);
        const bool is_pending = request_reports(out) || !held_.empty();
        review_at_ = is_pending ? exchange_.after_interval(now) : steady_time::max();
    }
    exchange_.tick(now, exchanged_);
    pass_messages(out);
}

/// Returns when a delta is to be relayed to a peer, or nothing if the peer has it.
template <delta_lattice State>
std::optional<steady_time> delta_mesh<State>::relay_time(const held_delta& held,
                                                         const peer& to) const {
    constexpr steady_time at_once = steady_time::min();
    if (held.sender == to.at) return std::nullopt;
    const auto sender = links_.find(held.sender);
    if (held.delta.is_second_hand || sender == links_.end() || !to.session.has_value())
        return at_once;

    const std::optional<progress_report>& report = sender->second.report;
    if (!report.has_value() || report->session != held.session) return held.relay_at;
    const auto confirmed = report->confirmed.find(*to.session);
    if (confirmed == report->confirmed.end()) return at_once;
    if (confirmed->second < held.up_to) return held.relay_at;
    return std::nullopt;
}

template <delta_lattice State>
void delta_mesh<State>::relay(steady_time due_by, steady_time now) {
    std::uint64_t first_needed = end_of_held();
    for (const peer& p : exchange_.peers_) {
        std::uint64_t& position = links_[p.at].next_held;
        // The whole state that it is going to get has all held deltas.
        if (!p.is_state_sent()) position = end_of_held();
        relay_to(p, position, due_by, now);
        first_needed = std::min(first_needed, position);
    }
    for (; first_held_ < first_needed; ++first_held_) held_.pop_front();
}

/// A delta that is due takes all earlier ones with it, so a relay never reorders the updates of a writer.
template <delta_lattice State>
void delta_mesh<State>::relay_to(const peer& to, std::uint64_t& position, steady_time due_by,
                                 steady_time now) {
    std::uint64_t end_of_due = end_of_held();
    for (; end_of_due > position; --end_of_due) {
        const std::optional<steady_time> time = relay_time(held_at(end_of_due - 1), to);
        if (time.has_value() && *time <= due_by) break;
    }
    if (position < end_of_due) {
        shared missing{.is_second_hand = true};
        for (; position < end_of_due; ++position) {
            if (relay_time(held_at(position), to).has_value())
                missing.merge(held_at(position).delta);
        }
        enqueue(std::move(missing), {.only = to.at}, now);
        ++relayed_;
    }
    while (position < end_of_held() && !relay_time(held_at(position), to).has_value()) ++position;
}

/// A silent peer is left out, so that the others relay to it without a delay.
template <delta_lattice State>
progress_report delta_mesh<State>::progress() const {
    progress_report report;
    report.session = exchange_.session_;
    report.nodes = hash_of_nodes();
    for (const peer& p : exchange_.peers_) {
        if (p.session.has_value() && !p.is_silent()) report.confirmed[*p.session] = confirmed_by(p);
    }
    return report;
}

template <delta_lattice State>
void delta_mesh<State>::report_progress(output& out) {
    progress_report report = progress();
    if (report == reported_) return;
    for (const peer& p : exchange_.peers_) {
        if (!p.lacks_state() && !p.is_silent()) send_report(p.at, report, out);
    }
    reported_ = std::move(report);
}

/// Asks again for the reports that `has_state_of` needs, since an idle peer sends no other. Returns: whether any is missing.
template <delta_lattice State>
bool delta_mesh<State>::request_reports(output& out) const {
    bool is_any_missing = false;
    for (const peer& p : exchange_.peers_) {
        if (p.lacks_state() || has_state_of(p.at)) continue;
        out.messages.push_back({.to = p.at, .message = {}});
        is_any_missing = true;
    }
    return is_any_missing;
}

template <delta_lattice State>
void delta_mesh<State>::pass_messages(output& out) {
    for (auto& m : exchanged_.messages)
        out.messages.push_back(
            {.to = std::move(m.to), .message = {.exchange = std::move(m.message)}, .via = m.via});
    exchanged_.clear();
}

template <delta_lattice State>
std::uint64_t delta_mesh<State>::depart(steady_time now, output& out) {
    is_departing_ = true;
    relay_all(now);
    note_versions();
    for (const peer& p : exchange_.peers_) send_notice(p.at, notice::departs, out);
    // Only a peer that has not begun to depart acknowledges this empty delta.
    enqueue({}, {}, now);
    return exchange_.next_;
}

template <delta_lattice State>
void delta_mesh<State>::note_versions() {
    for (const peer& p : exchange_.peers_) {
        link& known = links_[p.at];
        if (!p.is_behind(exchange_.next_) && known.next_held == end_of_held())
            known.version = version_;
    }
}

template <delta_lattice State>
std::string delta_mesh<State>::find_lagging() const {
    for (const auto& [name, version] : absent_)
        if (version < version_) return name;
    for (const auto& [name, known] : links_)
        if (known.version < version_) return name;
    return {};
}

// The peers may all be as new as this node. So an absent node is awaited too, unless a peer vouches for its own state.
template <delta_lattice State>
std::string delta_mesh<State>::find_awaited() {
    if (is_complete_) return {};
    bool is_vouched = false;
    for (const auto& [name, known] : links_) {
        if (!known.has_sent_state) return name;
        is_vouched = is_vouched || known.vouches;
    }
    if (!is_vouched && !absent_.empty()) return absent_.begin()->first;
    is_complete_ = !links_.empty();
    return {};
}

template <delta_lattice State>
void delta_mesh<State>::ask_if_complete(steady_time now, output& out) {
    if (absent_.empty() || now < ask_at_) return;
    ask_at_ = exchange_.after_interval(now);
    for (const peer& p : exchange_.peers_) send_notice(p.at, notice::asks_if_complete, out);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail
