// SPDX-License-Identifier: BSL-1.0
#pragma once

// The replicator's exchange with its peers. Its functions are defined in impl/replicator/: mesh_links.hpp has the peers and
// the messages, mesh_relay.hpp passes on the deltas of others, and mesh_sync.hpp fetches what this node lacks.
//
// The mesh keeps two independent facts about a former peer. An absent node may have updates or lack some, so readiness and
// stops wait for it. A link that `has_left` only takes the node's last deltas. An absent node that sends again may get such a link.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/peer_wait.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/detail/delta_exchange.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/mesh_message.hpp>
#include <coterie/replication/detail/replicator/peer_link.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>
#include <coterie/replication/detail/replicator/state_summary.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

template <crdt::delta_lattice State>
class delta_mesh {
public:
    using shared = shared_state<State>;
    using message = mesh_message<State>;
    using link = peer_link<State>;
    /// Its events are the changes that peers have brought. It must be empty before each call.
    using output = protocol_output<std::string, message, shared>;

    delta_mesh(const std::vector<std::string>& names, const crdt::anti_entropy_options& options,
               std::chrono::nanoseconds relay_delay)
        : exchange_(0, shared{.is_second_hand = true}, options), relay_delay_(relay_delay) {
        for (const std::string& name : names) add_peer(name);
    }

    /// Requires: no other start of any node has this session; nothing was sent yet.
    void run_on(const std::string& name, std::uint64_t session, std::size_t max_message) {
        name_ = name;
        remove_peer(name);
        exchange_.run_on(session, max_message);
        max_summary_ = max_message / 2;
    }
    /// These are told to the peers.
    void set_incarnation(std::uint64_t incarnation) noexcept { own_.incarnation = incarnation; }
    void decline_handoffs() noexcept { own_.declines_handoff = true; }
    void keep_in_memory() noexcept { own_.is_in_memory = true; }
    /// From now on a peer in memory is no replica.
    void count_only_disks() noexcept { counts_memory_ = false; }

    /// Returns the state. Whoever changes it after the start must `publish` the delta.
    [[nodiscard]] shared& state() noexcept { return exchange_.state(); }
    [[nodiscard]] const shared& state() const noexcept { return exchange_.state(); }

    /// Sends an own delta to all peers. Returns: the position that a peer confirms when it has it.
    std::uint64_t publish(shared delta, steady_time now) {
        if (delta.value != State()) ++version_;
        return enqueue(std::move(delta), std::nullopt, now);
    }
    /// Relays all that a peer may lack. No node then gets a later delta of this one without the whole present state.
    void relay_all(steady_time now) { relay(steady_time::max(), now); }
    /// Returns the position that covers the whole present state.
    std::uint64_t flush(steady_time now) {
        relay_all(now);
        return publish({}, now);
    }

    void add_peer(const std::string& name);
    void remove_peer(const std::string& name);
    /// Removes a peer, and remembers that it may have updates or lack some.
    void lose_peer(const std::string& name);
    /// Removes a peer, but still takes its deltas.
    void retire_peer(const std::string& name);
    /// Sets the nodes that the host is to meet, by their names or addresses.
    void set_seeds(const std::vector<std::string>& names);
    void stop_awaiting(const std::string& seed) {
        if (seeds_.contains(seed)) seeds_[seed] = false;
    }
    /// Does without the state of a node. It stays a peer or an absent node, so claims and stops still wait for it.
    void give_up_on(const std::string& name) {
        given_up_.insert(name);
        review_at_ = steady_time::min();
    }
    [[nodiscard]] std::span<const link> links() const noexcept { return exchange_.peers(); }
    [[nodiscard]] const link* find_peer(const std::string& name) const {
        const auto found = std::ranges::find(links(), name, &link::at);
        return found == links().end() || found->has_left ? nullptr : &*found;
    }
    [[nodiscard]] std::vector<std::string> peers() const;
    /// Returns whether claims and stops wait for a link. A listed peer that is gone keeps its link, in case that it returns.
    [[nodiscard]] bool is_present(const link& peer) const {
        const ledger& handoffs = state().handoffs;
        // The header of a new start can come before its entry in the ledger.
        const bool has_returned = peer.has_id() && !handoffs.at(peer.id()).is_gone;
        return !peer.has_left && (has_returned || !handoffs.is_gone(peer.at));
    }
    /// Returns the known nodes that are no peers, and their versions.
    [[nodiscard]] const std::map<std::string, std::uint64_t>& absent() const noexcept {
        return absent_;
    }
    /// Counts the peers that have come, gone or restarted.
    [[nodiscard]] std::uint64_t peer_changes() const noexcept { return peer_changes_; }

    /// Returns the position that each peer which is a replica has confirmed, the largest first.
    [[nodiscard]] std::vector<std::uint64_t> confirmed() const;
    /// Returns a text that says how many peers have confirmed a position, on disk and in memory.
    [[nodiscard]] std::string describe_holders(std::uint64_t position) const;
    /// Returns whether some node has confirmed this position, even if it is no peer any more.
    [[nodiscard]] bool was_confirmed(std::uint64_t position) const noexcept {
        return most_confirmed_ > 0 && most_confirmed_ >= position;
    }
    /// The same, for the nodes that are replicas.
    [[nodiscard]] bool was_replicated(std::uint64_t position) const noexcept {
        return most_confirmed_by_replica_ >= position;
    }

    /// Asks each peer for all that it has now. Returns: the round that its `synced` reaches when that has arrived.
    std::uint64_t begin_round() noexcept { return wanted_round_ = last_round_ + 1; }
    /// Returns the present peers that have not finished a round, or have not confirmed a position.
    [[nodiscard]] std::vector<std::string> peers_before(std::uint64_t round,
                                                        std::uint64_t position = 0) const;
    [[nodiscard]] bool is_complete() const noexcept { return own_.level == data_level::complete; }
    /// Takes the present state for the cluster's data.
    void declare_complete() noexcept {
        own_.level = data_level::complete;
        may_be_far_behind_ = false;
    }
    /// Returns whose state this node needs to have the cluster's data, or an empty text.
    [[nodiscard]] std::string find_awaited() const;
    /// Returns all nodes whose states it needs.
    [[nodiscard]] std::vector<peer_wait> waits() const;

    /// Tells the peers of a stop. A node that departs takes no more deltas. Returns: the result of `flush`.
    std::uint64_t begin_stop(bool departs, steady_time now, output& out);
    /// Returns a known node that stays and may lack a part of the value, or an empty text.
    [[nodiscard]] std::string find_lagging() const;

    [[nodiscard]] expected<void, crdt::anti_entropy_errc> receive(const std::string& from,
                                                                  const message& m, steady_time now,
                                                                  output& out);
    void tick(steady_time now, output& out);
    /// Returns `steady_time::max()` if nothing is due.
    [[nodiscard]] steady_time next_deadline() const noexcept;

    [[nodiscard]] crdt::anti_entropy_status status() const noexcept;
    [[nodiscard]] std::uint64_t relayed() const noexcept { return relayed_; }

private:
    /// Nodes may come and go for years.
    static constexpr std::size_t most_former_peers = 64;

    struct held_delta {
        shared delta;
        std::string sender;
        std::uint64_t session;  // of the sender
        std::uint64_t up_to;  // A peer has the delta if it has confirmed this number to the sender.
        steady_time relay_at;
    };

    std::uint64_t enqueue(shared delta, const std::optional<std::string>& only, steady_time now) {
        exchange_.make_room();
        exchange_.buffer(std::move(delta), {.only = only});
        exchange_.wake(now);
        return exchange_.next();
    }

    [[nodiscard]] bool counts_as_replica(const link& peer) const noexcept {
        return counts_memory_ || !peer.start.heard.is_in_memory;
    }
    void note_peer_change();
    void note_versions();
    expected<void, crdt::anti_entropy_errc> take_exchange(
        link& from, const crdt::anti_entropy_message<shared>& m, steady_time now, output& out);
    [[nodiscard]] bool take_header(link& from, const link_header& header, steady_time now);
    void take_report(link& from, const progress_report& report, steady_time now);
    [[nodiscard]] link_header header_for(const link& to) const noexcept;
    [[nodiscard]] steady_time time_to_talk(const link& to) const noexcept;
    void talk(link& to, steady_time now, output& out);
    void add_headers(output& out);

    [[nodiscard]] std::uint64_t end_of_held() const noexcept { return first_held_ + held_.size(); }
    [[nodiscard]] const held_delta& held_at(std::uint64_t position) const {
        return held_[static_cast<std::size_t>(position - first_held_)];
    }
    void hold(const link& sender, const shared& news, bool came_in_parts, steady_time now);
    [[nodiscard]] std::optional<steady_time> relay_time(const held_delta& held,
                                                        const link& to) const;
    void relay(steady_time due_by, steady_time now);
    void relay_to(link& to, steady_time due_by, steady_time now);
    [[nodiscard]] progress_report progress() const;
    void report_progress(output& out);
    /// Reports are not acknowledged, so they take the stream. One that is lost all the same costs needless relays.
    static void send_report(const link& to, const progress_report& report, output& out) {
        out.messages.push_back(
            {.to = to.at, .message = {.report = report}, .via = channel::stream});
    }

    void fetch(steady_time now, output& out);
    void extend_fetch(steady_time now);
    void send_state(link& to, const state_summary& summary, steady_time now, output& out);
    [[nodiscard]] bool is_round_due(const link& with) const noexcept;
    void advance_rounds(link& with, steady_time now);
    [[nodiscard]] std::vector<std::string> unheard() const;
    void review_level();

    std::string name_;
    crdt::detail::delta_exchange<link, output> exchange_;
    link_header own_;  // the part that is equal for all peers
    std::uint64_t last_header_ = 0;
    std::map<std::string, std::uint64_t> absent_;
    std::map<std::string, bool> seeds_;  // and whether each is awaited
    std::set<std::string> given_up_;
    std::uint64_t peer_changes_ = 0;
    std::uint64_t version_ = 1;  // counts the changes of the value
    std::uint64_t most_confirmed_ = 0;
    std::uint64_t most_confirmed_by_replica_ = 0;
    bool counts_memory_ = true;

    std::chrono::nanoseconds relay_delay_;
    std::deque<held_delta> held_;  // in the order of their arrival
    std::uint64_t first_held_ = 0;
    progress_report reported_;
    steady_time review_at_ = steady_time::max();  // when to relay and to report
    std::uint64_t relayed_ = 0;

    std::size_t max_summary_ = 0;
    steady_time fetch_until_ = steady_time::max();
    bool may_be_far_behind_ = true;
    std::uint64_t last_round_ = 0;
    std::uint64_t wanted_round_ = 1;
    std::uint64_t round_for_level_ = 1;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail
