// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the addresses of nodes by asking other hosts. Private to adapt/asio_host.hpp.
//
// A follower sends nothing to other followers until its leader is dead, and the leader may have been the only node that
// knew them all. So protocols name their members in advance, and the host looks up at once those for which it has no
// address. It also looks up an unknown node for which it has a message, and a member that it cannot reach, which may have
// moved. Nothing else causes a request.
//
// The host greets each address that it is told. The handshake proves who is there, and gives that node the address of
// this one. So it is enough if one of two members looks up the other.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/thread_pool.hpp>
#else
#include <asio/thread_pool.hpp>
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/adapt/detail/asio/datagram_links.hpp>
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/saved_addresses.hpp>
#include <coterie/adapt/detail/asio/stream_links.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/protocol.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Asks peers for addresses, responds to their requests, and saves the addresses of members. It never calls a protocol.
template <packet_seal Seal>
class address_lookup {
public:
    using peer_type = peer<Seal>;

    address_lookup(network<Seal>& net, datagram_links<Seal>& datagrams, stream_links<Seal>& streams)
        : net_(net), datagrams_(datagrams), streams_(streams), saved_(net) {}

    /// Tells that the system has chosen the port of this node's address.
    void note_free_port() noexcept { has_free_port_ = true; }
    /// Keeps the addresses of members in the directory from now on. Requires: the host has locked it.
    [[nodiscard]] expected<void, host_error> use_directory(asio::thread_pool& disk) {
        return saved_.open(disk, has_free_port_);
    }
    /// Returns whether no address is being written to the directory.
    [[nodiscard]] bool is_idle() const noexcept { return saved_.is_idle(); }

    /// Sends no more requests, because a protocol such as SWIM tells this host all addresses.
    void leave_to_gossip() {
        has_gossip_ = true;
        lookups_.clear();
    }

    void close() {
        is_closed_ = true;
        saved_.close();
    }

    /// Replaces the members of a protocol.
    void set_members(const std::string& protocol, std::vector<std::string> names) {
        std::erase_if(names, [&](const std::string& name) { return !can_look_up(name); });
        for (const std::string& name : names)
            if (members_[name]++ == 0) add_member(name);
        for (const std::string& name : std::exchange(members_of_[protocol], std::move(names))) {
            if (--members_[name] > 0) continue;
            members_.erase(name);
            lookups_.erase(name);
        }
        // The request leaves before the messages of this call. So a Raft follower asks its leader for a new member before
        // it acknowledges the change, and has the response before the change commits with its vote.
        if (std::exchange(has_new_lookups_, false)) ask(boottime_clock::now());
    }

    /// Takes note of a message for a node that the host does not know.
    void miss_unknown(const std::string& name) {
        if (can_look_up(name)) want(name, 1);
    }
    /// Takes note of a failed attempt to reach a peer.
    void miss(const peer_type& p) {
        if (members_.contains(p.name)) want(p.name, 1);
    }

    /// Takes note of an address from `host::learn`.
    void learn(const peer_type& p) {
        lookups_.erase(p.name);
        save(p.name, p.learned);
    }

    /// Takes note of a new or restarted peer. It may know what nobody knew so far.
    void meet(peer_type& p) {
        lookups_.erase(p.name);
        save(p.name, p.told);
        for (auto& [name, l] : lookups_) {
            if (has_address(name)) continue;
            l.asking.succeed();
            if (members_.contains(name)) l.requests_left = requests_for_member;
        }
        if (!lookups_.empty()) net_.wake_by(next_round_);
    }

    /// Takes a message from a peer. Returns: false if it is no address_message.
    bool receive(peer_type& from, std::span<const std::byte> packet) {
        const auto m = address_message::from_packet(packet);
        if (!m.has_value()) return false;
        if (m->is_response) {
            for (const peer_address& node : m->nodes) try_address(node);
        } else {
            respond(from, *m);
        }
        return true;
    }

    /// Does what is due.
    void upkeep(steady_time now) {
        saved_.upkeep(now);
        if (lookups_.empty()) return;
        if (now < next_round_) return net_.wake_by(next_round_);
        ask(now);
    }

private:
    /// The search for one node.
    struct lookup {
        attempts asking;
        std::size_t requests_left = 0;
        std::size_t addresses_left = 0;  // that are still tried since the last request
    };

    // A member that nobody knows is not asked for without end, so that an idle cluster becomes silent. A message for it, or
    // a new peer, resumes the search.
    static constexpr std::size_t requests_for_member = 8;
    // However many nodes are missed, requests for them are this far apart.
    static constexpr std::chrono::milliseconds shortest_round{50};
    // So many peers get each request.
    static constexpr std::size_t fanout = 5;

    // --- what is wanted ---

    // A configured address wins over any that a peer could tell.
    [[nodiscard]] bool can_look_up(const std::string& name) const {
        const auto& options = net_.options();
        return is_node_name(name) && name != options.name && !options.peers.contains(name);
    }

    [[nodiscard]] bool has_address(const std::string& name) const {
        const peer_type* const p = net_.find(name);
        return p != nullptr && !p->address(0).empty();
    }

    void add_member(const std::string& name) {
        if (!has_address(name)) {
            lookups_.erase(name);  // Its backoff begins anew.
            want(name, requests_for_member);
            has_new_lookups_ = true;
            return;
        }
        const peer_type& p = *net_.find(name);
        save(name, p.address(0));
        // A follower would wait for its leader, which calls the old address.
        if (saved_.has_moved() && !is_linked(p)) greet(p.address(0));
    }

    void want(const std::string& name, std::size_t requests) {
        if (has_gossip_) return;
        if (!lookups_.contains(name) && lookups_.size() >= net_.options().max_peers) return;
        lookup& l = lookups_[name];
        l.requests_left = std::max(l.requests_left, requests);
        net_.wake_by(std::max(l.asking.next, next_round_));
    }

    void save(const std::string& name, const std::string& address) {
        const auto is_member = [this](const std::string& node) { return members_.contains(node); };
        if (is_member(name)) saved_.save(name, address, is_member);
    }

    // --- requests ---

    void ask(steady_time now) {
        const auto& backoff = net_.options().reconnect;
        address_message request;
        bool is_repeated = false;
        steady_time next = steady_time::max();
        for (auto& [name, l] : lookups_) {
            const bool has_room = request.nodes.size() < address_message::most_nodes;
            if (l.requests_left > 0 && now >= l.asking.next && has_room) {
                is_repeated = is_repeated || l.asking.count > 0;
                --l.requests_left;
                l.addresses_left = fanout;
                l.asking.begin(backoff, net_.random(), now);
                request.nodes.push_back({.peer = name, .address = {}});
            }
            if (l.requests_left > 0) next = std::min(next, l.asking.next);
        }
        forget_finished(now);
        if (!request.nodes.empty()) send_request(request, is_repeated, now);
        net_.wake_by(std::max(next, next_round_));
    }

    // A finished lookup stays for its responses, and so that the next failure continues its backoff. That of a member
    // without an address stays for `meet`.
    void forget_finished(steady_time now) {
        std::erase_if(lookups_, [&](const auto& entry) {
            const auto& [name, l] = entry;
            return l.requests_left == 0 &&
                   now >= saturating_add(l.asking.next, net_.options().silence) &&
                   (!members_.contains(name) || has_address(name));
        });
    }

    // A request never waits for a handshake: it would be reported as a lost message if that peer is down. Peers without a
    // link are greeted instead, and get the next request.
    void send_request(const address_message& request, bool is_repeated, steady_time now) {
        next_round_ = saturating_add(now, shortest_round);
        std::vector<peer_type*> linked;
        std::vector<peer_type*> unlinked;
        for (auto& [name, p] : net_.peers()) {
            if (is_linked(p)) {
                linked.push_back(&p);
            } else if (!p.configured.empty() || (members_.contains(name) && has_address(name))) {
                unlinked.push_back(&p);
            }
        }
        for (peer_type* p : choose(linked)) send(*p, request);
        if (!is_repeated && !linked.empty()) return;
        for (const peer_type* p : choose(unlinked)) greet(p->address(0));
    }

    static bool is_linked(const peer_type& p) noexcept {
        return p.stream != nullptr || p.datagrams != nullptr;
    }

    std::vector<peer_type*> choose(const std::vector<peer_type*>& among) {
        std::vector<peer_type*> chosen(std::min(fanout, among.size()));
        std::sample(among.begin(), among.end(), chosen.begin(), chosen.size(), net_.random());
        return chosen;
    }

    // --- responses ---

    // A response without addresses still tells that this host understands requests.
    void respond(peer_type& to, const address_message& request) {
        address_message response{.is_response = true, .nodes = {}};
        for (const peer_address& wanted : request.nodes) {
            const peer_type* const p = net_.find(wanted.peer);
            if (p == nullptr) continue;
            // What a node advertises is meant for all peers, but a configured address may work only from here.
            const std::string& address = p->told.empty() ? p->address(0) : p->told;
            if (is_node_address(address))
                response.nodes.push_back({.peer = p->name, .address = address});
        }
        send(to, response);
    }

    // The peer's address may be older than the one here, so it replaces none. If the node is there, its handshake does.
    void try_address(const peer_address& node) {
        const auto asked = lookups_.find(node.peer);
        if (asked == lookups_.end() || asked->second.addresses_left == 0) return;
        --asked->second.addresses_left;
        peer_type* const p = net_.find_or_add(node.peer);
        if (p == nullptr || node.address == p->told || node.address == p->learned) return;
        if (p->address(0).empty()) {
            p->learned = node.address;
            asked->second.requests_left = 0;
            save(p->name, p->learned);
        }
        greet(node.address);
    }

    // --- what leaves ---

    void send(peer_type& to, const address_message& m) {
        if (is_closed_) return;
        for (const std::vector<std::byte>& packet : m.to_packets(net_.options().max_datagram))
            if (!streams_.try_send(to, packet)) datagrams_.try_send(to, packet);
    }

    void greet(const std::string& address) {
        if (!is_closed_ && !has_gossip_) datagrams_.greet(address);
    }

    network<Seal>& net_;
    datagram_links<Seal>& datagrams_;
    stream_links<Seal>& streams_;
    saved_addresses<Seal> saved_;
    std::map<std::string, std::vector<std::string>> members_of_;  // by protocol
    std::map<std::string, std::size_t> members_;  // and how often the protocols name each
    std::map<std::string, lookup> lookups_;
    steady_time next_round_ = steady_time::min();  // Only a new member is asked for earlier.
    bool has_new_lookups_ = false;
    bool has_free_port_ = false;
    bool has_gossip_ = false;
    bool is_closed_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
