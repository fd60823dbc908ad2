// SPDX-License-Identifier: BSL-1.0
#pragma once

// The options of `swim` (membership/swim.hpp). The defaults are those of hashicorp/memberlist for a local network.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::membership {

/// The order in which a node probes the others.
enum class probe_order : std::uint8_t {
    round_robin,  ///< each member once in a round: a dead member is found within 2n - 3 intervals
    random,       ///< a random member each time, as in the first paper on SWIM; for comparison
};

/// What a node does when a member announces a new address.
enum class address_change : std::uint8_t {
    accepted,  ///< the newest announcement counts at once
    after_death,  ///< the new address counts when the member at the old one is believed dead or has left
};

/// The name, address and start number of a node.
struct swim_identity {
    /// The name that peers use: 1 to 127 bytes. On a host it must be the host's name.
    std::string name;
    std::string address;     ///< where others reach it: up to 255 bytes
    std::uint64_t boot = 0;  ///< a seed for this start; a host adds its own, so 0 is fine
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::string metadata{};  ///< a text of the application that all members see, up to 512 bytes
    /// A number above every earlier incarnation of this node, if you know one. With 1, the node asks the others.
    /// To save that exchange, store `status().incarnation` and restart with one more.
    std::uint64_t incarnation = 1;
};

/// Times, numbers and limits of `swim`.
struct swim_options {
    // Finding out who is dead.
    /// Between probes; > 0, up to a day.
    std::chrono::nanoseconds probe_interval = std::chrono::seconds(1);
    /// How long a member may take to answer. Then the node asks through others. Below probe_interval.
    std::chrono::nanoseconds probe_timeout = std::chrono::milliseconds(500);
    std::size_t indirect_probes = 3;  ///< members through which the node asks; at most 8
    probe_order order = probe_order::round_robin;

    // Suspicion: see `suspicion_timeout` and `suspicion_time`.
    /// The shortest time to object, in probe intervals; it also grows with the logarithm of the members.
    std::size_t suspicion_multiplier = 4;
    /// the time to object is so many times as long while nobody confirms the suspicion; 1 to 100
    std::size_t suspicion_max_multiplier = 6;
    /// the number of confirmations after which the time to object is shortest; at most 7
    std::size_t confirmations = 2;
    /// The number of levels of `local_health`. With 1, the node never doubts itself.
    int health_levels = 8;
    /// Whether each ping to a suspected member tells it of the suspicion, so that it can object at once.
    bool tells_suspects = true;

    // Passing on news.
    /// The time between two rounds of news; > 0.
    std::chrono::nanoseconds gossip_interval = std::chrono::milliseconds(200);
    std::size_t gossip_fanout = 3;  ///< members that get news each time; at most 8
    /// How often a node passes news on: this, times the logarithm of the members.
    std::size_t retransmit_multiplier = 4;
    /// The time between exchanges of the whole state with some member. It is longer in large clusters. 0: never.
    std::chrono::nanoseconds push_pull_interval = std::chrono::seconds(30);

    // Coming and going.
    /// The names of members to join through, if the host does not find any itself.
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::vector<std::string> contacts{};
    /// How long a node remembers members that are dead or have left. Make it longer than the partitions that should
    /// heal. 0: for ever.
    std::chrono::nanoseconds forget_after = std::chrono::hours(24);
    address_change moves = address_change::accepted;

    // Limits.
    std::size_t max_members = 65'536;  ///< other members that a node remembers, with the dead ones
    /// The largest datagram, in bytes: 1,060 to 1,190. It must still fit a datagram with the bytes that the host adds.
    std::size_t max_packet = 1'100;
    std::size_t max_state_part = std::size_t{256} << 10;  ///< a larger state goes in parts
    std::size_t max_metadata = 512;                       ///< of a member, in bytes; at most 512
    std::size_t max_broadcast = 512;  ///< the largest message of an application; at most 512
    /// The number of unreachable members that a node reports, and of reports about one member; at most 8.
    std::size_t max_reports = 4;

    /// Whether timers begin at a random moment of their interval. If false, the nodes of a test tick together.
    bool staggers = true;

    /// How many removed members a node remembers. It forgets the oldest of any more, 300 probe intervals after their
    /// removal at the earliest.
    std::size_t max_removed = 64;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] constexpr const char* find_bad() const noexcept {
        COTERIE_DETAIL_REFUSE_NO_LIMIT(probe_interval, "it also paces joins and refutations");
        COTERIE_DETAIL_REFUSE_NO_LIMIT(probe_timeout, "it must be below probe_interval");
        COTERIE_DETAIL_REFUSE_OVERFLOW(gossip_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(push_pull_interval);
        COTERIE_DETAIL_REFUSE_OVERFLOW(forget_after);
        if (probe_interval.count() <= 0 || probe_interval > std::chrono::hours(24))
            return "probe_interval: expected more than 0 and at most a day";
        if (probe_timeout.count() <= 0 || probe_timeout >= probe_interval)
            return "probe_timeout: expected more than 0 and less than probe_interval";
        if (indirect_probes > 8) return "indirect_probes: expected at most 8";
        // A longer time to object would overflow in a large cluster.
        const auto most_intervals =
            static_cast<std::uint64_t>(std::chrono::seconds(1'000'000) / probe_interval);
        if (suspicion_multiplier == 0 || suspicion_multiplier > most_intervals)
            return "suspicion_multiplier: expected 1 to 1000000 s / probe_interval";
        if (suspicion_max_multiplier == 0 || suspicion_max_multiplier > 100)
            return "suspicion_max_multiplier: expected 1 to 100";
        if (confirmations > 7) return "confirmations: expected at most 7";
        if (health_levels <= 0) return "health_levels: expected more than 0";
        if (gossip_interval.count() <= 0) return "gossip_interval: expected more than 0";
        if (gossip_fanout > 8) return "gossip_fanout: expected at most 8";
        if (max_members == 0) return "max_members: expected more than 0";
        if (max_packet < 1'060 || max_packet > 1'190) return "max_packet: expected 1060 to 1190";
        if (max_state_part == 0) return "max_state_part: expected more than 0";
        if (max_metadata > 512) return "max_metadata: expected at most 512";
        if (max_broadcast > 512) return "max_broadcast: expected at most 512";
        if (max_reports > 8) return "max_reports: expected at most 8";
        return nullptr;
    }

    /// Returns options for nodes in different places: slower, and more patient.
    [[nodiscard]] static swim_options wan() {
        swim_options o;
        o.probe_interval = std::chrono::seconds(5);
        o.probe_timeout = std::chrono::seconds(3);
        o.suspicion_multiplier = 6;
        o.confirmations = 4;
        o.gossip_interval = std::chrono::milliseconds(500);
        o.gossip_fanout = 4;
        o.push_pull_interval = std::chrono::minutes(1);
        return o;
    }
    /// Returns options for nodes on one machine.
    [[nodiscard]] static swim_options loopback() {
        swim_options o;
        o.probe_timeout = std::chrono::milliseconds(200);
        o.indirect_probes = 1;
        o.suspicion_multiplier = 3;
        o.confirmations = 1;
        o.gossip_interval = std::chrono::milliseconds(100);
        o.retransmit_multiplier = 2;
        o.push_pull_interval = std::chrono::seconds(15);
        return o;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::membership
