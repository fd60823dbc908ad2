// SPDX-License-Identifier: BSL-1.0
#pragma once

// Greets the seeds of a host. Private to adapt/asio_host.hpp.
//
// One name may stand for all nodes. Say that a and b start while it lists only them, and c and d while it lists only
// those. Each node has then met a seed, and yet there are two clusters. So the search never ends: a seed that has responded
// is resolved again regularly, and those of its endpoints that have no session are greeted.

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/adapt/detail/asio/datagram_links.hpp>
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

template <packet_seal Seal>
class seed_search {
public:
    seed_search(network<Seal>& net, datagram_links<Seal>& datagrams)
        : net_(net), datagrams_(datagrams) {
        for (const std::string& address : net.options().seeds)
            seeds_.emplace_back().address = address;
    }

    /// Does what is due. Never calls a protocol.
    void upkeep(steady_time now) {
        for (seed& s : seeds_) {
            const bool has_responded = std::ranges::any_of(
                s.found,
                [this](const udp::endpoint& at) { return datagrams_.peer_at(at) != nullptr; });
            if (has_responded) {
                s.reaching.succeed();
                if (now >= s.refresh_at) greet(s, now);
            } else if (now >= s.reaching.next) {
                if (s.reaching.count == attempts_before_warning) warn(s);
                s.reaching.begin(net_.options().reconnect, net_.random(), now);
                greet(s, now);
            }
            net_.wake_by(has_responded ? s.refresh_at : s.reaching.next);
        }
    }

    /// See `host::nodes_at_seeds`.
    [[nodiscard]] std::vector<std::string> nodes() const {
        const udp::endpoint own = parse_endpoint(net_.options().listen).value_or(udp::endpoint());
        const auto is_own_family = [&](const auto& at) { return at.protocol() == own.protocol(); };
        std::vector<std::string> names;
        for (const seed& s : seeds_) {
            if (s.address == net_.options().advertise) continue;
            if (s.found.empty()) names.push_back(s.address);
            for (const udp::endpoint& at : s.found) {
                // A name such as localhost lists a node in both families, and it may listen in only one.
                if (!is_own_family(at) && std::ranges::any_of(s.found, is_own_family)) continue;
                const auto* const peer = datagrams_.peer_at(at);
                if (!is_own(at, own)) names.push_back(peer != nullptr ? peer->name : s.address);
            }
        }
        return names;
    }

private:
    struct seed {
        std::string address;
        std::vector<udp::endpoint> found;
        attempts reaching;
        steady_time refresh_at;
    };

    static constexpr std::size_t attempts_before_warning = 8;

    [[nodiscard]] bool is_own(const udp::endpoint& at, const udp::endpoint& own) const {
        if (parse_endpoint(net_.options().advertise) == at) return true;
        if (!own.address().is_unspecified() || at.port() != own.port()) return at == own;
        // A wildcard stands for the addresses of this machine, and only those can be bound.
        return detail::bind(net_.on(), {at.address(), 0}, true).has_value();
    }

    void greet(seed& s, steady_time now) {
        s.refresh_at = saturating_add(now, net_.options().silence);
        net_.resolve(s.address, [this, &s](const std::vector<udp::endpoint>& found) {
            s.found = found;
            std::vector<udp::endpoint> silent = found;
            std::erase_if(silent,
                          [this](const auto& at) { return datagrams_.peer_at(at) != nullptr; });
            datagrams_.greet(s.address, silent);
        });
    }

    // A dead seed is normal for a node that has other peers.
    void warn(const seed& s) {
        if (datagrams_.size() > 0 || s.found.empty()) return;
        net_.log_unreachable("the seed " + s.address,
                             net_.options().tcp_only
                                 ? "no other node responds; check the key and the cluster name"
                                 : "no other node responds by UDP; check the firewall, the key and "
                                   "the cluster name");
    }

    network<Seal>& net_;
    datagram_links<Seal>& datagrams_;
    std::vector<seed> seeds_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
