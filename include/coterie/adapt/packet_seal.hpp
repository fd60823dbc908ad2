// SPDX-License-Identifier: BSL-1.0
#pragma once

// A seal shows the receiver of a packet every change. It is a policy of `session`. `unsealed`, in this header, is a
// checksum without a key: for loopback, for tests, and for links that are protected otherwise. For all others, take
// adapt/sodium.hpp.

#include <array>
#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Why a session refuses a packet, or cannot make one.
enum class session_errc : std::uint8_t {
    /// The packet is malformed, or has an unknown version. To do: upgrade this node if the sender is newer;
    /// else ignore it.
    malformed,
    /// The packet was changed or forged, or sealed for another link, direction or cluster. To do: give both nodes the
    /// same keys and cluster.
    broken_seal,
    /// The packet was sealed with a key that is not in the key ring. To do: add the key.
    unknown_key,
    /// The key ring has no key to seal with. To do: add one.
    no_key,
    /// The packet comes from another node than expected, or is for another node. To do: check names and addresses.
    other_peer,
    /// The packet comes from a node with the name of this one, or is an own packet that came back. To do: give each
    /// node a name of its own.
    same_name,
    /// The packet responds to an old challenge. To do: nothing: it is a late packet of a handshake.
    stale,
    /// The sender has a session that this side does not have, or no longer. To do: send the reply: it begins a new
    /// handshake.
    unknown_session,
    /// The packet was accepted before, or is too old to know; on a stream it is not the next one. To do: ignore a
    /// datagram; close a stream.
    repeated,
    /// There is no session yet. To do: wait for the end of the handshake.
    not_established,
    /// The system has no secure random bytes for a challenge. To do: try again later.
    no_entropy,
    /// The session belongs to the process that has forked this one. To do: begin a new handshake; close a stream.
    forked,
};

[[nodiscard]] constexpr const char* describe(session_errc code) noexcept {
    switch (code) {
        case session_errc::malformed: return "malformed session packet";
        case session_errc::broken_seal: return "packet authentication failed";
        case session_errc::unknown_key: return "packet encrypted with an unknown key";
        case session_errc::no_key: return "no encryption key";
        case session_errc::other_peer: return "packet with an unexpected sender or recipient";
        case session_errc::same_name: return "the peer has the name of this node";
        case session_errc::stale: return "stale handshake packet";
        case session_errc::unknown_session: return "packet of an unknown session";
        case session_errc::repeated: return "replayed packet";
        case session_errc::not_established: return "the session is not established";
        case session_errc::no_entropy: return "no secure random bytes";
        case session_errc::forked: return "the session has ended with a fork";
    }
    return "unknown session error";
}

/// The number of a packet. Under one key each packet needs another one.
using seal_number = std::array<std::byte, 24>;

/// A way to protect packets: it seals them in place, and opens them.
///
/// `seal` gets a text, and after it `overhead` bytes for the seal. `open` gets the same bytes and returns the text: a
/// part of them, or of `buffer`, which it may write. Both also get the number of the packet, and data that sender and
/// receiver must agree on and that is not sent. `open` fails if anything differs.
template <class S>
concept packet_seal = requires(const S& s, const seal_number& number,
                               std::span<const std::byte> agreed, std::span<std::byte> packet,
                               std::span<const std::byte> sealed, std::vector<std::byte>& buffer) {
    { S::overhead } -> std::convertible_to<std::size_t>;
    { s.seal(number, agreed, packet) } -> std::same_as<expected<void, session_errc>>;
    {
        s.open(number, agreed, sealed, buffer)
    } -> std::same_as<expected<std::span<const std::byte>, session_errc>>;
};

/// A checksum (CRC-32C) in place of a seal. Everybody can read and forge such packets.
///
/// Complexity: linear; copies nothing. Thread safety: any number of threads.
struct unsealed {
    static constexpr std::size_t overhead = sizeof(std::uint32_t);

    /// Writes the checksum. Never fails. Requires: packet.size() >= overhead.
    [[nodiscard]] static expected<void, session_errc> seal(const seal_number& number,
                                                           std::span<const std::byte> agreed,
                                                           std::span<std::byte> packet) noexcept {
        const auto text = packet.first(packet.size() - overhead);
        coterie::detail::store<std::endian::little>(sum(number, agreed, text),
                                                    packet.data() + text.size());
        return {};
    }

    /// Returns the text, a part of `packet`. Errors: broken_seal. Requires: packet.size() >= overhead.
    [[nodiscard]] static expected<std::span<const std::byte>, session_errc> open(
        const seal_number& number, std::span<const std::byte> agreed,
        std::span<const std::byte> packet, std::vector<std::byte>& /*buffer*/) noexcept {
        const auto text = packet.first(packet.size() - overhead);
        const auto found =
            coterie::detail::load<std::uint32_t, std::endian::little>(packet.data() + text.size());
        if (found != sum(number, agreed, text)) return unexpected(session_errc::broken_seal);
        return text;
    }

private:
    static std::uint32_t sum(const seal_number& number, std::span<const std::byte> agreed,
                             std::span<const std::byte> text) noexcept {
        return crc32c(text, crc32c(number, crc32c(agreed)));
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
