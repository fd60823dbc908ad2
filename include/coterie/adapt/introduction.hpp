// SPDX-License-Identifier: BSL-1.0
#pragma once

// The packets of a session: what they begin with, and what the packets of a handshake say. That is the sender, the
// receiver, the sender's challenge, and the challenge that it answers. For session.hpp; programs need only the limits.
//
//   handshake  0 type   1-24 random number   25- introduction, padded to 1,200 bytes with the seal
//   payload    0 type   1-8  session         9-16 sequence number   17- text and its seal
//   lost       0 type   1-8  session: "I do not have it", without a seal

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The longest name of a node or a cluster, in bytes.
inline constexpr std::size_t max_session_name = 127;
/// The longest greeting, in bytes.
inline constexpr std::size_t max_greeting = 800;
/// The size of each packet of a handshake, in bytes.
///
/// An answer is as large as its question, so nobody can use a node to flood another one. Packets of 1,200 bytes pass
/// wherever IPv6 does.
inline constexpr std::size_t handshake_size = 1200;

/// The type of a packet: its first byte. Another version of the format uses other numbers.
enum class packet_type : std::uint8_t {
    hello = 1,  ///< a challenge: begins a handshake
    reply,      ///< a challenge, and the answer to a hello
    confirm,    ///< the answer to a reply
    payload,    ///< a payload of the host
    lost,       ///< the sender does not have the session of a payload
};

/// 16 random bytes that the peer must repeat. A packet that has them is newer than they are, so it is no recording.
using challenge = std::array<std::byte, 16>;

/// The content of a packet of a handshake. A view: texts and greeting are in the packet.
struct introduction {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out.
    challenge own = {};       ///< the challenge of the sender
    challenge answered = {};  ///< the challenge of the receiver that is answered; none in a hello
    std::uint64_t boot = 0;   ///< a number that each start of the sender has for itself
    std::string_view from = {};
    std::string_view to = {};  ///< the name of the receiver; may be empty in a hello
    std::span<const std::byte> greeting = {};
    // NOLINTEND(readability-redundant-member-init)
};

/// The largest size of an introduction, in bytes.
inline constexpr std::size_t max_introduction =
    2 * sizeof(challenge) + sizeof(std::uint64_t) + 2 * (1 + max_session_name) + 2 + max_greeting;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

// --- details ---------------------------------------------------------------------------------------

/// Both challenges, the boot in 8 bytes, two texts, the greeting. Later versions may append to it.
template <>
struct coterie::codec<coterie::adapt::introduction> {
    static void encode(writer& w, const adapt::introduction& x) {
        w.raw(x.own);
        w.raw(x.answered);
        w.fixed(x.boot);
        w.string(x.from);
        w.string(x.to);
        w.bytes(x.greeting);
    }
    /// Errors: invalid_value where a name or the greeting is too long, or the sender has no name.
    [[nodiscard]] static expected<adapt::introduction, decode_error> decode(reader& r) {
        adapt::introduction x;
        for (adapt::challenge* c : {&x.own, &x.answered}) {
            std::ranges::copy(r.raw(c->size()), c->begin());
        }
        x.boot = r.fixed<std::uint64_t>();
        x.from = r.string();
        x.to = r.string();
        x.greeting = r.bytes();
        const bool fits = !x.from.empty() && x.from.size() <= adapt::max_session_name &&
                          x.to.size() <= adapt::max_session_name &&
                          x.greeting.size() <= adapt::max_greeting;
        if (r.ok() && !fits) return r.fail(decode_errc::invalid_value);
        return r.result(x);
    }
};
