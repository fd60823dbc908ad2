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
                s.found, [this](const udp::endpoint& at) { return datagrams_.has_session(at); });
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

    /// Names a seed that may be another node. Returns: an empty text if there is none.
    [[nodiscard]] std::string describe_awaited() const {
        for (const seed& s : seeds_) {
            const bool leads_here =
                !s.found.empty() &&
                std::ranges::all_of(s.found, [this](const auto& at) { return is_own(at); });
            if (!leads_here && s.address != net_.options().advertise)
                return "the seed " + s.address + " has not responded";
        }
        return {};
    }

private:
    struct seed {
        std::string address;
        std::vector<udp::endpoint> found;
        attempts reaching;
        steady_time refresh_at;
    };

    static constexpr std::size_t attempts_before_warning = 8;

    [[nodiscard]] bool is_own(const udp::endpoint& at) const {
        const udp::endpoint own = parse_endpoint(net_.options().listen).value_or(udp::endpoint());
        if (!own.address().is_unspecified() || at.port() != own.port()) return at == own;
        // A wildcard stands for the addresses of this machine, and only those can be bound.
        return detail::bind(net_.on(), {at.address(), 0}, true).has_value();
    }

    void greet(seed& s, steady_time now) {
        s.refresh_at = saturating_add(now, net_.options().silence);
        net_.resolve(s.address, [this, &s](const std::vector<udp::endpoint>& found) {
            s.found = found;
            std::vector<udp::endpoint> silent = found;
            std::erase_if(silent, [this](const auto& at) { return datagrams_.has_session(at); });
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
