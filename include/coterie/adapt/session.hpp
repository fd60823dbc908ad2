// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out which node is at the other end of a socket, and refuses recorded packets. A session stands between the
// socket and the code that decodes messages. It seals and opens the packets of one link, and does no I/O.
//
//   adapt::session<adapt::unsealed> link({.cluster = "orders", .name = "a", .via = channel::datagram});
//   link.begin(packet);                         // send it, and again until is_established()
//   const auto r = link.receive(packet, reply); // send `reply` if it is not empty, whatever `r` says
//   link.seal(payload, packet);                 // once established
//
// Each side draws a random challenge and believes only packets that name it. So packets from before are refused. Three
// packets, all sealed and of one size, carry the challenges x and y:
//
//   hello {x}  ->      <-  reply {y, answers x}      confirm {x, answers y}  ->
//
// A challenge begins at most one session. If both sides begin at once, both replies carry the same two challenges, and
// so begin the same session. A hello alone is not believed, and changes nothing.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/association.hpp>
#include <coterie/adapt/detail/fork_check.hpp>
#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/os_entropy.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// Options of a session: the name of this node, and of its cluster. Names have 1 to max_session_name bytes.
struct session_options {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out.
    std::string cluster;  ///< the name of the cluster; both sides need the same
    std::string name;     ///< the name of this node; no other node of the cluster has it
    /// What the peer is told about this node: at most max_greeting bytes.
    std::vector<std::byte> greeting = {};
    channel via = channel::datagram;  ///< the kind of channel that carries the packets
    std::string peer = {};            ///< the node that must be at the other end; empty: any
    // NOLINTEND(readability-redundant-member-init)
    /// A random number for this start of the process, the same for all of its sessions. With 0, each session draws its
    /// own, and a peer takes each new session for a restart.
    std::uint64_t boot = 0;

    /// Returns the name of the first invalid option and what was expected, or null.
    [[nodiscard]] COTERIE_DETAIL_CONSTEXPR const char* find_bad() const noexcept {
        if (cluster.empty() || cluster.size() > max_session_name)
            return "cluster: expected 1 to 127 bytes";
        if (name.empty() || name.size() > max_session_name) return "name: expected 1 to 127 bytes";
        if (greeting.size() > max_greeting) return "greeting: expected at most 800 bytes";
        if (peer.size() > max_session_name || peer == name)
            return "peer: expected at most 127 bytes, and another node than name";
        return nullptr;
    }
};

/// The kind of a packet that a session has accepted.
enum class packet_kind : std::uint8_t {
    payload,    ///< a payload from the peer
    handshake,  ///< a packet of a handshake that began no session
    /// A session has begun: the first one, or another one with the same start of the peer.
    established,
    restarted,  ///< the peer was restarted, and a new session has begun; the old one is over
};

[[nodiscard]] constexpr const char* describe(packet_kind k) noexcept {
    switch (k) {
        case packet_kind::payload: return "payload";
        case packet_kind::handshake: return "handshake";
        case packet_kind::established: return "session established";
        case packet_kind::restarted: return "peer restarted";
    }
    return "not a kind of packet";
}

/// A packet that a session has accepted.
struct received {
    packet_kind kind = packet_kind::handshake;
    std::span<const std::byte> payload;  ///< valid until the next call, and as long as the packet
};

/// One end of a link: of a connection, or of the datagrams between two addresses.
///
/// Datagrams may be lost, repeated and reordered. Each payload is accepted once, unless 1,024 newer ones have overtaken
/// it. On a stream the next packet must be the one that was sealed next; after any error, close the connection.
///
/// `Entropy` may be a reference: then many sessions share one source.
///
/// Pass a datagram from an unknown address to a spare session. If that accepts it, bind the session to the address and make
/// a new spare. Drop sessions that are not established within a few seconds.
///
/// No two packets may be sealed under one number. So a session cannot be copied, and in a child of fork() it ends, as does
/// a handshake that has begun. When a virtual machine is restored from a snapshot, end its sessions. Complexity: linear
/// in the packet. Buffers grow in the first calls; after that, payloads allocate nothing. Thread safety: none.
template <packet_seal Seal, entropy_source Entropy = os_entropy>
class session {
public:
    /// The number of bytes that `seal` adds.
    static constexpr std::size_t overhead = association::header_size + Seal::overhead;

    /// Requires: names and greeting within their limits, and a peer with another name.
    explicit session(session_options options, Seal seal = Seal(), Entropy entropy = Entropy());
    session(const session&) = delete;
    session& operator=(const session&) = delete;
    session(session&&) noexcept = default;
    session& operator=(session&&) noexcept = default;
    ~session() = default;

    /// Appends the packet that begins a handshake. Call it again from time to time until the session is established.
    ///
    /// In an established session it begins a new one. The old session lasts until the peer has answered. A stream has
    /// only one session: there it appends nothing. Errors: no_entropy, no_key; then nothing is appended.
    [[nodiscard]] expected<void, session_errc> begin(std::vector<std::byte>& packet);

    /// Takes a packet from the peer. Afterwards `reply` holds a packet to send back, or nothing, also after an error.
    ///
    /// Errors: all but not_established and forked. A refused packet changes nothing. Requires: `packet` is no part of
    /// `reply`.
    [[nodiscard]] expected<received, session_errc> receive(std::span<const std::byte> packet,
                                                           std::vector<std::byte>& reply);

    /// Frees the memory that `receive` has used for a payload, which is invalid then.
    void free_payload() noexcept { opened_ = std::vector<std::byte>(); }

    /// Appends the packet of a payload. Requires: `payload` is no part of `packet`.
    ///
    /// Errors: not_established, forked, no_key; then nothing is appended.
    [[nodiscard]] expected<void, session_errc> seal(std::span<const std::byte> payload,
                                                    std::vector<std::byte>& packet);

    /// Returns whether the peer has answered a challenge of this side. The peer may not know that yet. Then it loses
    /// the first payloads and says so, and a new handshake follows by itself.
    [[nodiscard]] bool is_established() const noexcept {
        return association_.is_some() && !process_.is_inherited();
    }
    /// Returns the name of the peer; before the session is established, the expected one.
    [[nodiscard]] const std::string& peer() const noexcept {
        return is_established() ? peer_ : options_.peer;
    }
    /// Returns what the peer says about itself; empty before the session is established.
    [[nodiscard]] std::span<const std::byte> greeting() const noexcept { return greeting_; }
    /// Returns a number that changes with each restart of the peer; 0 before the session is established.
    [[nodiscard]] std::uint64_t peer_boot() const noexcept { return peer_boot_; }

private:
    using result = expected<received, session_errc>;

    static constexpr std::size_t lost_size = 9;

    void forget_inherited();
    expected<void, session_errc> draw_challenge();
    expected<void, session_errc> append_handshake(packet_type type, introduction said,
                                                  std::vector<std::byte>& packet);
    expected<introduction, session_errc> open_handshake(std::span<const std::byte> packet);

    result receive_hello(std::span<const std::byte> packet, std::vector<std::byte>& reply);
    result receive_answer(std::span<const std::byte> packet, std::vector<std::byte>& reply);
    result receive_payload(std::span<const std::byte> packet, std::vector<std::byte>& reply);
    result receive_lost(std::span<const std::byte> packet, std::vector<std::byte>& reply);
    packet_kind establish(const introduction& said);

    [[nodiscard]] link_ends ends(std::string_view peer) const noexcept {
        return {options_.via, options_.cluster, options_.name, peer};
    }
    static std::uint64_t id_of(std::span<const std::byte> packet) noexcept {
        return coterie::detail::load<std::uint64_t, std::endian::little>(packet.data() + 1);
    }

    session_options options_;
    [[no_unique_address]] Seal seal_;
    [[no_unique_address]] Entropy entropy_;
    detail::fork_check process_;          // that owns the challenge and the association
    std::optional<challenge> challenge_;  // that nobody has answered
    association association_;
    std::uint64_t sealed_when_lost_ = 0;  // association_.sealed() when the peer last had lost it
    std::string peer_;
    std::vector<std::byte> greeting_;
    std::uint64_t peer_boot_ = 0;
    std::vector<std::byte> opened_;
};

// --- details ---------------------------------------------------------------------------------------

template <packet_seal Seal, entropy_source Entropy>
session<Seal, Entropy>::session(session_options options, Seal seal, Entropy entropy)
    : options_(std::move(options)),
      seal_(std::forward<Seal>(seal)),
      entropy_(std::forward<Entropy>(entropy)) {
    static_assert(1 + sizeof(seal_number) + max_introduction + Seal::overhead <= handshake_size);
    COTERIE_DETAIL_REQUIRE_VALID(options_);
}

template <packet_seal Seal, entropy_source Entropy>
expected<void, session_errc> session<Seal, Entropy>::begin(std::vector<std::byte>& packet) {
    forget_inherited();
    if (is_established() && options_.via == channel::stream) return {};
    if (const auto drawn = draw_challenge(); !drawn) return drawn;
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it was drawn before
    return append_handshake(packet_type::hello, {.own = *challenge_, .to = options_.peer}, packet);
}

template <packet_seal Seal, entropy_source Entropy>
expected<received, session_errc> session<Seal, Entropy>::receive(std::span<const std::byte> packet,
                                                                 std::vector<std::byte>& reply) {
    forget_inherited();
    reply.clear();
    if (packet.empty()) return unexpected(session_errc::malformed);
    switch (static_cast<packet_type>(packet[0])) {
        case packet_type::hello: return receive_hello(packet, reply);
        case packet_type::reply:
        case packet_type::confirm: return receive_answer(packet, reply);
        case packet_type::payload: return receive_payload(packet, reply);
        case packet_type::lost: return receive_lost(packet, reply);
    }
    return unexpected(session_errc::malformed);
}

template <packet_seal Seal, entropy_source Entropy>
expected<void, session_errc> session<Seal, Entropy>::seal(std::span<const std::byte> payload,
                                                          std::vector<std::byte>& packet) {
    if (!association_.is_some()) return unexpected(session_errc::not_established);
    if (process_.is_inherited()) return unexpected(session_errc::forked);
    return association_.seal(seal_, payload, packet);
}

// The challenge must go too: both processes could begin a session with it, and it numbers the packets.
template <packet_seal Seal, entropy_source Entropy>
void session<Seal, Entropy>::forget_inherited() {
    if (!process_.is_inherited()) return;
    process_ = {};
    challenge_.reset();
    association_ = {};
    greeting_.clear();
    peer_boot_ = 0;
}

template <packet_seal Seal, entropy_source Entropy>
expected<void, session_errc> session<Seal, Entropy>::draw_challenge() {
    if (challenge_.has_value()) return {};
    challenge drawn;
    std::array<std::byte, sizeof(options_.boot)> boot;
    if (!entropy_.fill(drawn) || !entropy_.fill(boot)) {
        return unexpected(session_errc::no_entropy);
    }
    challenge_ = drawn;
    if (options_.boot == 0) {
        options_.boot = coterie::detail::load<std::uint64_t, std::endian::little>(boot.data());
    }
    return {};
}

template <packet_seal Seal, entropy_source Entropy>
expected<void, session_errc> session<Seal, Entropy>::append_handshake(
    packet_type type, introduction said, std::vector<std::byte>& packet) {
    seal_number number;
    if (!entropy_.fill(number)) return unexpected(session_errc::no_entropy);
    said.boot = options_.boot;
    said.from = options_.name;
    said.greeting = options_.greeting;
    const std::size_t begin = packet.size();
    writer w(packet);
    w.fixed(static_cast<std::uint8_t>(type));
    w.raw(number);
    encode_to(w, said);
    packet.resize(begin + handshake_size);
    const auto sealed = seal_.seal(number, agreed_on(ends({}), type),
                                   std::span(packet).subspan(begin + 1 + number.size()));
    if (!sealed) packet.resize(begin);
    return sealed;
}

template <packet_seal Seal, entropy_source Entropy>
expected<introduction, session_errc> session<Seal, Entropy>::open_handshake(
    std::span<const std::byte> packet) {
    if (packet.size() != handshake_size) return unexpected(session_errc::malformed);
    const auto type = static_cast<packet_type>(packet[0]);
    seal_number number;
    std::ranges::copy(packet.subspan(1, number.size()), number.begin());
    const auto text =
        seal_.open(number, agreed_on(ends({}), type), packet.subspan(1 + number.size()), opened_);
    if (!text) return unexpected(text.error());

    reader r(*text);
    const auto said = r.read<introduction>();
    if (!said) return unexpected(session_errc::malformed);
    if (said->from == options_.name) return unexpected(session_errc::same_name);
    const bool is_for_any = type == packet_type::hello && said->to.empty();
    const bool is_from_peer = options_.peer.empty() || said->from == options_.peer;
    if ((said->to != options_.name && !is_for_any) || !is_from_peer) {
        return unexpected(session_errc::other_peer);
    }
    return *said;
}

template <packet_seal Seal, entropy_source Entropy>
expected<received, session_errc> session<Seal, Entropy>::receive_hello(
    std::span<const std::byte> packet, std::vector<std::byte>& reply) {
    const auto hello = open_handshake(packet);
    if (!hello) return unexpected(hello.error());
    introduction answer{.answered = hello->own, .to = hello->from};
    packet_type type = packet_type::reply;
    if (is_established() && hello->own == association_.peers()) {
        // The peer has not heard that it was answered.
        type = packet_type::confirm;
        answer.own = association_.own();
    } else {
        if (const auto drawn = draw_challenge(); !drawn) return unexpected(drawn.error());
        // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it was drawn before
        answer.own = *challenge_;
    }
    const auto answered = append_handshake(type, answer, reply);
    if (!answered) return unexpected(answered.error());
    return received{};
}

template <packet_seal Seal, entropy_source Entropy>
expected<received, session_errc> session<Seal, Entropy>::receive_answer(
    std::span<const std::byte> packet, std::vector<std::byte>& reply) {
    const auto said = open_handshake(packet);
    if (!said) return unexpected(said.error());
    const bool is_new = challenge_.has_value() && said->answered == *challenge_;
    const bool is_present = is_established() && said->answered == association_.own() &&
                            said->own == association_.peers();
    if (!is_new && !is_present) return unexpected(session_errc::stale);
    if (static_cast<packet_type>(packet[0]) == packet_type::reply) {
        const auto confirmed = append_handshake(
            packet_type::confirm, {.own = said->answered, .answered = said->own, .to = said->from},
            reply);
        if (!confirmed) return unexpected(confirmed.error());
    }
    return received{is_new ? establish(*said) : packet_kind::handshake, {}};
}

template <packet_seal Seal, entropy_source Entropy>
packet_kind session<Seal, Entropy>::establish(const introduction& said) {
    const bool is_other_life = is_established() && said.boot != peer_boot_;
    // NOLINTNEXTLINE(bugprone-unchecked-optional-access): it was drawn before
    association_ = association(ends(said.from), *challenge_, said.own);
    challenge_.reset();  // it has begun this session, and begins no other
    sealed_when_lost_ = 0;
    peer_ = said.from;
    greeting_.assign(said.greeting.begin(), said.greeting.end());
    peer_boot_ = said.boot;
    return is_other_life ? packet_kind::restarted : packet_kind::established;
}

template <packet_seal Seal, entropy_source Entropy>
expected<received, session_errc> session<Seal, Entropy>::receive_payload(
    std::span<const std::byte> packet, std::vector<std::byte>& reply) {
    if (packet.size() < overhead) return unexpected(session_errc::malformed);
    if (!is_established() || id_of(packet) != association_.id()) {
        reply.assign(packet.begin(), packet.begin() + lost_size);
        reply[0] = static_cast<std::byte>(packet_type::lost);
        return unexpected(session_errc::unknown_session);
    }
    const auto payload = association_.open(seal_, packet, opened_);
    if (!payload) return unexpected(payload.error());
    return received{packet_kind::payload, *payload};
}

template <packet_seal Seal, entropy_source Entropy>
expected<received, session_errc> session<Seal, Entropy>::receive_lost(
    std::span<const std::byte> packet, std::vector<std::byte>& reply) {
    if (packet.size() != lost_size) return unexpected(session_errc::malformed);
    // Whoever has seen a packet of this session can write one of these. So it ends nothing, and each payload that was
    // sealed lets one begin a handshake.
    const bool is_heeded = is_established() && id_of(packet) == association_.id() &&
                           association_.sealed() != sealed_when_lost_ &&
                           options_.via == channel::datagram;
    if (!is_heeded) return unexpected(session_errc::unknown_session);
    if (const auto begun = begin(reply); !begun) return unexpected(begun.error());
    sealed_when_lost_ = association_.sealed();
    return received{};
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
