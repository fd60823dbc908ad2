// SPDX-License-Identifier: BSL-1.0
#pragma once

// What two nodes share after each has answered the other's challenge: numbers for sealed payloads, and the memory of
// opened ones. For session.hpp, which creates them.
//
// Source: RFC 4301, section 4.1, where each direction has a security association of its own.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/retry/replay_window.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The two ends of a link, as one of them sees it.
struct link_ends {
    channel via;
    std::string_view cluster;
    std::string_view own;
    std::string_view peer;
};

/// Returns the data that both ends know and every seal is bound to. These are the channel, the type of the packet and
/// the cluster.
[[nodiscard]] inline std::vector<std::byte> agreed_on(const link_ends& ends, packet_type type) {
    std::vector<std::byte> agreed{static_cast<std::byte>(ends.via), static_cast<std::byte>(type)};
    writer(agreed).string(ends.cluster);
    return agreed;
}

/// Seals and opens the payloads of one session. Two challenges make one association, never two.
///
/// The seal of a payload is bound to the cluster, the channel, both names and both challenges. So it opens only on its
/// own link and in its own direction. Its number is the sender's challenge and a sequence number, so no number comes
/// twice.
class association {
public:
    static constexpr std::size_t header_size = 17;

    /// Makes an association of no nodes.
    association() = default;
    association(const link_ends& ends, const challenge& own, const challenge& peers);
    association(const association&) = delete;  // a copy would seal with the same numbers
    association& operator=(const association&) = delete;
    association(association&&) noexcept = default;
    association& operator=(association&&) noexcept = default;
    ~association() = default;

    /// Returns whether it belongs to two nodes. One that was moved from does not.
    [[nodiscard]] bool is_some() const noexcept { return !agreed_sealing_.empty(); }
    /// Returns a number that is the same on both sides.
    [[nodiscard]] std::uint64_t id() const noexcept { return id_; }
    [[nodiscard]] const challenge& own() const noexcept { return own_; }
    [[nodiscard]] const challenge& peers() const noexcept { return peers_; }
    /// Returns the number of payloads that were sealed.
    [[nodiscard]] std::uint64_t sealed() const noexcept { return next_sealed_; }

    /// Appends the packet of a payload. Errors: those of the seal; then nothing is appended. Requires: is_some().
    template <packet_seal Seal>
    [[nodiscard]] expected<void, session_errc> seal(const Seal& policy,
                                                    std::span<const std::byte> payload,
                                                    std::vector<std::byte>& packet);

    /// Returns the payload of a packet with this id: a part of the packet, or of `buffer`. Errors: repeated, and those
    /// of the seal. Requires: is_some(), packet.size() >= header_size + Seal::overhead.
    template <packet_seal Seal>
    [[nodiscard]] expected<std::span<const std::byte>, session_errc> open(
        const Seal& policy, std::span<const std::byte> packet, std::vector<std::byte>& buffer);

private:
    static seal_number number_of(const challenge& senders, std::uint64_t sequence) noexcept;

    [[nodiscard]] bool is_due(std::uint64_t sequence) const noexcept {
        return via_ == channel::stream ? sequence == next_opened_
                                       : seen_.judge(sequence) == retry::replay_verdict::accepted;
    }

    channel via_ = channel::datagram;
    challenge own_ = {};
    challenge peers_ = {};
    std::uint64_t id_ = 0;
    std::uint64_t next_sealed_ = 0;
    std::uint64_t next_opened_ = 0;  // of a stream
    retry::replay_window<> seen_;    // of datagrams
    std::vector<std::byte> agreed_sealing_;
    std::vector<std::byte> agreed_opening_;
};

// --- details ---------------------------------------------------------------------------------------

inline association::association(const link_ends& ends, const challenge& own, const challenge& peers)
    : via_(ends.via),
      own_(own),
      peers_(peers),
      id_(coterie::detail::load<std::uint64_t, std::endian::little>(own.data()) ^
          coterie::detail::load<std::uint64_t, std::endian::little>(peers.data())),
      agreed_sealing_(agreed_on(ends, packet_type::payload)),
      agreed_opening_(agreed_sealing_) {
    writer sealing(agreed_sealing_);
    sealing.string(ends.own);
    sealing.string(ends.peer);
    sealing.raw(peers);
    writer opening(agreed_opening_);
    opening.string(ends.peer);
    opening.string(ends.own);
    opening.raw(own);
}

template <packet_seal Seal>
expected<void, session_errc> association::seal(const Seal& policy,
                                               std::span<const std::byte> payload,
                                               std::vector<std::byte>& packet) {
    const std::size_t begin = packet.size();
    std::array<std::byte, header_size> header{static_cast<std::byte>(packet_type::payload)};
    coterie::detail::store<std::endian::little>(id_, header.data() + 1);
    coterie::detail::store<std::endian::little>(next_sealed_, header.data() + 9);
    packet.insert(packet.end(), header.begin(), header.end());
    packet.insert(packet.end(), payload.begin(), payload.end());
    packet.resize(packet.size() + Seal::overhead);
    const auto sealed = policy.seal(number_of(own_, next_sealed_), agreed_sealing_,
                                    std::span(packet).subspan(begin + header_size));
    if (!sealed) {
        packet.resize(begin);
        return sealed;
    }
    ++next_sealed_;
    return {};
}

template <packet_seal Seal>
expected<std::span<const std::byte>, session_errc> association::open(
    const Seal& policy, std::span<const std::byte> packet, std::vector<std::byte>& buffer) {
    const auto sequence =
        coterie::detail::load<std::uint64_t, std::endian::little>(packet.data() + 9);
    if (!is_due(sequence)) return unexpected(session_errc::repeated);
    const auto payload = policy.open(number_of(peers_, sequence), agreed_opening_,
                                     packet.subspan(header_size), buffer);
    if (!payload) return payload;
    next_opened_ = sequence + 1;
    (void)seen_.accept(sequence);
    return payload;
}

inline seal_number association::number_of(const challenge& senders,
                                          std::uint64_t sequence) noexcept {
    seal_number number;
    std::ranges::copy(senders, number.begin());
    coterie::detail::store<std::endian::little>(sequence, number.data() + senders.size());
    return number;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
