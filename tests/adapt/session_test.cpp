// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/session.hpp>
#include <coterie/core/expected.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/introduction.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/entropy.hpp>

#include "adapt/session_world.hpp"
#include "core/child.hpp"
#include "support/allocation_counter.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using adapt::packet_kind;
using adapt::session_errc;
using adapt::session_options;
using adapt::unsealed;
using test::bytes;
using test::owned_bytes;

namespace {

using link_end = test::seeded_session<unsealed>;

link_end end_of(session_options options) {
    static std::uint64_t drawn = 0;
    return link_end(std::move(options), {}, seeded_entropy(test::seed() + ++drawn));
}

/// The packets of a handshake, and the two ends after it.
struct established_link {
    link_end a;
    link_end b;
    bytes hello;
    bytes reply;
    bytes confirm;

    established_link(session_options of_a, session_options of_b)
        : a(end_of(std::move(of_a))), b(end_of(std::move(of_b))) {
        bytes nothing;
        REQUIRE(a.begin(hello).has_value());
        REQUIRE(b.receive(hello, reply).value().kind == packet_kind::handshake);
        REQUIRE_FALSE(b.is_established());
        REQUIRE(a.receive(reply, confirm).value().kind == packet_kind::established);
        REQUIRE(b.receive(confirm, nothing).value().kind == packet_kind::established);
        REQUIRE(nothing.empty());
    }
    explicit established_link(channel via = channel::datagram)
        : established_link({.cluster = "c", .name = "a", .via = via},
                           {.cluster = "c", .name = "b", .via = via}) {}
};

bytes sealed(link_end& from, std::string_view text) {
    bytes packet;
    REQUIRE(from.seal(owned_bytes(text), packet).has_value());
    return packet;
}

coterie::expected<bytes, session_errc> opened(link_end& by, const bytes& packet) {
    bytes reply;
    const auto got = by.receive(packet, reply);
    if (!got) return coterie::unexpected(got.error());
    REQUIRE(got->kind == packet_kind::payload);
    return bytes(got->payload.begin(), got->payload.end());
}

session_errc refused(link_end& by, const bytes& packet) {
    bytes reply;
    const auto got = by.receive(packet, reply);
    REQUIRE_FALSE(got.has_value());
    return got.error();
}

}  // namespace

TEST_CASE("three packets establish a session, and payloads pass in both directions") {
    for (const channel via : {channel::datagram, channel::stream}) {
        established_link link(
            {.cluster = "c", .name = "a", .greeting = owned_bytes("I am a"), .via = via, .boot = 7},
            {.cluster = "c", .name = "b", .greeting = owned_bytes("I am b"), .via = via});
        CHECK(link.a.peer() == "b");
        CHECK(link.b.peer() == "a");
        CHECK(std::ranges::equal(link.a.greeting(), owned_bytes("I am b")));
        CHECK(std::ranges::equal(link.b.greeting(), owned_bytes("I am a")));
        CHECK(link.b.peer_boot() == 7);
        CHECK(link.a.peer_boot() != 0);  // drawn by the session
        for (const bytes* packet : {&link.hello, &link.reply, &link.confirm}) {
            CHECK(packet->size() == adapt::handshake_size);
        }
        for (const std::string text : {"", "one", "two"}) {
            CHECK(sealed(link.a, text).size() == text.size() + link_end::overhead);
            CHECK(opened(link.a, sealed(link.b, text)) == owned_bytes(text));
        }
    }
}

TEST_CASE("two nodes find each other on a network that loses, repeats and reorders") {
    for (std::uint64_t i = 0; i < 700; ++i) {
        INFO(i);
        test::check_convergence(test::seed() + i, unsealed{});
    }
}

TEST_CASE("who replays everything to anyone gets nothing accepted twice, or after a restart") {
    for (const channel via : {channel::datagram, channel::stream}) {
        std::size_t accepted = 0;
        for (std::uint64_t i = 0; i < 150; ++i) {
            INFO(i);
            accepted += test::check_adversary(test::seed() + i, via, unsealed{});
        }
        CHECK(accepted > 150);
    }
}

TEST_CASE("what was recorded before both were restarted is refused") {
    for (std::uint64_t i = 0; i < 50; ++i) {
        test::session_world<unsealed> world(test::seed() + i, channel::datagram, {});
        const auto talk = [&] {
            world.begin(i % 2);
            world.deliver_all();
            for (const std::size_t node : test::two_nodes) world.seal(node);
            world.deliver_all();
        };
        talk();
        REQUIRE(world.accepted(0) + world.accepted(1) == 2);
        const std::size_t recorded = world.recorded();
        for (const std::size_t node : test::two_nodes) world.restart(node);
        world.replay_all(recorded);
        world.deliver_all();
        CHECK_FALSE(world.link(0).is_established());
        CHECK_FALSE(world.link(1).is_established());
        talk();
        world.replay_all(recorded);
        world.deliver_all();
        CHECK(world.accepted(0) + world.accepted(1) == 2);
        CHECK(world.sessions(0) + world.sessions(1) == 2);
    }
}

TEST_CASE("what an earlier life of the peer has said is refused, and does not bring it back") {
    established_link link;
    std::vector<bytes> recorded{link.hello, link.confirm, sealed(link.a, "1"), sealed(link.a, "2")};
    CHECK(opened(link.b, recorded[2]) == owned_bytes("1"));

    link_end restarted = end_of({.cluster = "c", .name = "a"});
    bytes hello, reply, confirm, answer;
    REQUIRE(restarted.begin(hello).has_value());
    REQUIRE(link.b.receive(hello, reply).value().kind == packet_kind::handshake);
    CHECK(opened(link.b, recorded[3]) == owned_bytes("2"));  // nobody has answered yet
    recorded.push_back(sealed(link.a, "3"));
    REQUIRE(restarted.receive(reply, confirm).value().kind == packet_kind::established);
    REQUIRE(link.b.receive(confirm, answer).value().kind == packet_kind::restarted);
    const std::uint64_t boot = link.b.peer_boot();

    for (const bytes& packet : recorded) {
        const auto got = link.b.receive(packet, answer);
        // An old hello is answered with a challenge, which a recording cannot answer.
        CHECK((got.has_value() ? got->kind == packet_kind::handshake : true));
        CHECK(got.has_value() == (&packet == recorded.data()));
        CHECK(link.b.peer_boot() == boot);
    }
    CHECK(opened(link.b, sealed(restarted, "4")) == owned_bytes("4"));
    CHECK(opened(restarted, sealed(link.b, "5")) == owned_bytes("5"));
}

TEST_CASE("a peer that was restarted and says nothing is found by the next payload") {
    established_link link;
    link_end restarted = end_of({.cluster = "c", .name = "b"});
    bytes lost, hello, reply, confirm, nothing;
    const bytes packet = sealed(link.a, "to b");
    CHECK(restarted.receive(packet, lost).error() == session_errc::unknown_session);
    CHECK(lost.size() < packet.size());
    // Only who has seen the session can say so, only after a payload, and it ends nothing.
    bytes guessed = lost;
    guessed[3] ^= std::byte{1};
    CHECK(refused(link.a, guessed) == session_errc::unknown_session);
    REQUIRE(link.a.receive(lost, hello).value().kind == packet_kind::handshake);
    CHECK(refused(link.a, lost) == session_errc::unknown_session);
    CHECK(opened(link.a, sealed(link.b, "from the old b")) == owned_bytes("from the old b"));

    REQUIRE(restarted.receive(hello, reply).has_value());
    CHECK(link.a.receive(reply, confirm).value().kind == packet_kind::restarted);
    CHECK(restarted.receive(confirm, nothing).value().kind == packet_kind::established);
    CHECK(opened(restarted, sealed(link.a, "again")) == owned_bytes("again"));
}

TEST_CASE("a lost confirmation is repeated") {
    link_end a = end_of({.cluster = "c", .name = "a"});
    link_end b = end_of({.cluster = "c", .name = "b"});
    bytes hello, reply, confirm, nothing;
    REQUIRE(a.begin(hello).has_value());
    REQUIRE(b.receive(hello, reply).has_value());
    REQUIRE(a.receive(reply, confirm).has_value());
    SECTION("when the reply comes again") {
        REQUIRE(a.receive(reply, confirm).value().kind == packet_kind::handshake);
    }
    SECTION("when the other side begins") {
        REQUIRE(b.begin(hello).has_value());
        hello.erase(hello.begin(), hello.begin() + adapt::handshake_size);  // it was appended
        REQUIRE(a.receive(hello, confirm).value().kind == packet_kind::handshake);
    }
    REQUIRE(b.receive(confirm, nothing).value().kind == packet_kind::established);
    CHECK(nothing.empty());
    CHECK(opened(a, sealed(b, "1")) == owned_bytes("1"));
    CHECK(opened(b, sealed(a, "2")) == owned_bytes("2"));
}

TEST_CASE("a session is renewed over datagrams, and never on a stream") {
    established_link link({.cluster = "c", .name = "a", .boot = 1},
                          {.cluster = "c", .name = "b", .boot = 2});
    bytes hello, reply, confirm, nothing;
    const bytes before = sealed(link.a, "before");
    REQUIRE(link.a.begin(hello).has_value());
    REQUIRE(link.b.receive(hello, reply).has_value());
    CHECK(opened(link.b, before) == owned_bytes("before"));
    CHECK(link.a.receive(reply, confirm).value().kind == packet_kind::established);
    CHECK(link.b.receive(confirm, nothing).value().kind == packet_kind::established);
    CHECK(refused(link.b, before) == session_errc::unknown_session);
    CHECK(opened(link.b, sealed(link.a, "after")) == owned_bytes("after"));

    established_link connection(channel::stream);
    REQUIRE(connection.a.begin(nothing).has_value());
    CHECK(nothing.empty());
    const bytes lost = [&] {
        bytes packet = sealed(connection.a, "");
        packet.resize(9);
        packet[0] = static_cast<std::byte>(adapt::packet_type::lost);
        return packet;
    }();
    CHECK(refused(connection.a, lost) == session_errc::unknown_session);
}

TEST_CASE("a payload opens on its own link and in its own direction alone") {
    const adapt::challenge x{std::byte{1}}, y{std::byte{2}}, z{std::byte{3}};
    const adapt::link_ends ends{channel::datagram, "c", "a", "b"};
    adapt::association from(ends, x, y);
    bytes packet, buffer;
    REQUIRE(from.seal(unsealed{}, owned_bytes("text"), packet).has_value());
    struct place {
        adapt::link_ends ends;
        adapt::challenge own, peers;
        bool opens;
    };
    const place places[] = {
        {{channel::datagram, "c", "b", "a"}, y, x, true},
        {{channel::stream, "c", "b", "a"}, y, x, false},
        {{channel::datagram, "d", "b", "a"}, y, x, false},
        {{channel::datagram, "c", "d", "a"}, y, x, false},  // to another node
        {{channel::datagram, "c", "b", "d"}, y, x, false},  // from another node
        {{channel::datagram, "c", "a", "b"}, y, x, false},  // back to its sender
        {{channel::datagram, "c", "a", "b"}, x, y, false},
        {{channel::datagram, "c", "b", "a"}, x, y, false},
        {{channel::datagram, "c", "b", "a"}, z, x, false},  // of another session
        {{channel::datagram, "c", "b", "a"}, y, z, false},
        {{channel::datagram, "cb", "", "a"}, y, x, false},  // the same letters
    };
    for (const place& p : places) {
        INFO(describe(p.ends.via) << ' ' << p.ends.cluster << ' ' << p.ends.own << ' '
                                  << p.ends.peer);
        adapt::association to(p.ends, p.own, p.peers);
        const auto payload = to.open(unsealed{}, packet, buffer);
        CHECK(payload.has_value() == p.opens);
        if (!payload) CHECK(payload.error() == session_errc::broken_seal);
    }
}

TEST_CASE("a handshake is of one cluster, one channel, and the two nodes that it names") {
    const auto answer_of = [](session_options to, const bytes& packet) {
        link_end end = end_of(std::move(to));
        bytes reply;
        const auto got = end.receive(packet, reply);
        CHECK(reply.empty() == !got.has_value());
        CHECK_FALSE(end.is_established());
        return got.has_value() ? coterie::expected<void, session_errc>()
                               : coterie::unexpected(got.error());
    };
    const auto hello_to = [](std::string peer) {
        bytes hello;
        REQUIRE(end_of({.cluster = "c", .name = "a", .peer = std::move(peer)})
                    .begin(hello)
                    .has_value());
        return hello;
    };
    CHECK(answer_of({.cluster = "c", .name = "b"}, hello_to("")).has_value());
    CHECK(answer_of({.cluster = "c", .name = "b"}, hello_to("b")).has_value());
    CHECK(answer_of({.cluster = "c", .name = "b", .peer = "a"}, hello_to("b")).has_value());
    CHECK(answer_of({.cluster = "c", .name = "b", .peer = "d"}, hello_to("b")).error() ==
          session_errc::other_peer);
    CHECK(answer_of({.cluster = "c", .name = "b"}, hello_to("d")).error() ==
          session_errc::other_peer);
    CHECK(answer_of({.cluster = "c", .name = "a"}, hello_to("")).error() ==
          session_errc::same_name);
    CHECK(answer_of({.cluster = "d", .name = "b"}, hello_to("")).error() ==
          session_errc::broken_seal);
    CHECK(answer_of({.cluster = "c", .name = "b", .via = channel::stream}, hello_to("")).error() ==
          session_errc::broken_seal);
    // A reply to another node, whose challenge is the same.
    const auto end_with = [](const char* name) {
        return link_end({.cluster = "c", .name = name}, {}, seeded_entropy(1));
    };
    link_end a = end_with("a"), d = end_with("d");
    link_end b = end_of({.cluster = "c", .name = "b"});
    bytes hello_of_a, hello_of_d, reply;
    REQUIRE((a.begin(hello_of_a).has_value() && d.begin(hello_of_d).has_value()));
    REQUIRE(b.receive(hello_of_a, reply).has_value());
    CHECK(refused(d, reply) == session_errc::other_peer);
    CHECK(a.receive(reply, hello_of_a).has_value());
}

TEST_CASE("every packet that was cut or has a wrong bit is refused, and changes nothing") {
    link_end a = end_of({.cluster = "c", .name = "a"});
    link_end b = end_of({.cluster = "c", .name = "b"});
    bytes hello;
    REQUIRE(a.begin(hello).has_value());
    const bytes confirm = test::receive_after_faults(a, test::receive_after_faults(b, hello));
    CHECK(test::receive_after_faults(b, confirm).empty());
    const bytes packet = sealed(a, "some payload");
    CHECK(test::receive_after_faults(b, packet).empty());
    CHECK(refused(b, packet) == session_errc::repeated);
    // The session that is lost.
    bytes lost;
    const bytes other = sealed(a, "");
    REQUIRE_FALSE(end_of({.cluster = "c", .name = "b"}).receive(other, lost).has_value());
    CHECK(test::receive_after_faults(a, lost).size() == adapt::handshake_size);
}

TEST_CASE("datagrams may come in any order, the next packet of a stream is the next one") {
    established_link datagrams(channel::datagram);
    established_link connection(channel::stream);
    for (established_link* link : {&datagrams, &connection}) {
        const bytes first = sealed(link->a, "1"), second = sealed(link->a, "2");
        const bool any_order = link == &datagrams;
        CHECK(opened(link->b, second).has_value() == any_order);
        CHECK(opened(link->b, first) == owned_bytes("1"));
        CHECK(opened(link->b, second).has_value() != any_order);
        CHECK(refused(link->b, first) == session_errc::repeated);
    }
    const bytes late = sealed(datagrams.a, "late"), later = sealed(datagrams.a, "later");
    for (int i = 0; i < 1022; ++i) (void)sealed(datagrams.a, "");
    CHECK(opened(datagrams.b, sealed(datagrams.a, "")).has_value());
    CHECK(refused(datagrams.b, late) == session_errc::repeated);
    CHECK(opened(datagrams.b, later) == owned_bytes("later"));
}

#if COTERIE_COUNTS_ALLOCATIONS
TEST_CASE("payloads allocate nothing once the buffers have grown") {
    established_link link;
    const bytes payload(1000);
    bytes packet, reply;
    const auto pass = [&] {
        packet.clear();
        return link.a.seal(payload, packet).has_value() &&
               link.b.receive(packet, reply).has_value();
    };
    REQUIRE(pass());
    bool passed = true;
    CHECK(test::allocations_of([&] {
              for (int i = 0; i < 100; ++i) passed = passed && pass();
          }).total == 0);
    CHECK(passed);
}
#endif

TEST_CASE("packets are laid out as the headers say") {
    const auto with_checksum = [](const bytes& agreed, const bytes& number, bytes packet,
                                  std::size_t text) {
        const auto sum = crc32c(std::span(packet).subspan(text), crc32c(number, crc32c(agreed)));
        for (const unsigned shift : {0U, 8U, 16U, 24U})
            packet.push_back(static_cast<std::byte>(sum >> shift));
        return packet;
    };
    const auto append = [](bytes& to, std::initializer_list<int> octets) {
        for (const int octet : octets) to.push_back(static_cast<std::byte>(octet));
    };

    // A payload, between a with the challenge 1 0 0 ... and b with 2 0 0 ...
    const adapt::challenge x{std::byte{1}}, y{std::byte{2}};
    adapt::association from({channel::stream, "cl", "a", "b"}, x, y);
    bytes packet, expected, agreed, number(24);
    REQUIRE(from.seal(unsealed{}, owned_bytes("A"), packet).has_value());
    packet.clear();
    REQUIRE(from.seal(unsealed{}, owned_bytes("B"), packet).has_value());
    append(expected, {4, 3, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 'B'});
    append(agreed, {1, 4, 2, 'c', 'l', 1, 'a', 1, 'b', 2});
    agreed.resize(agreed.size() + 15);
    number[0] = number[16] = std::byte{1};
    CHECK(packet == with_checksum(agreed, number, expected, 17));

    // A hello. Its challenge and its number are what the entropy source gives first and third.
    link_end a(
        {.cluster = "cl", .name = "a", .greeting = owned_bytes("hi"), .peer = "b", .boot = 0x0102},
        {}, seeded_entropy(1));
    packet.clear();
    REQUIRE(a.begin(packet).has_value());
    seeded_entropy entropy(1);
    bytes own(16), boot(8);
    REQUIRE((entropy.fill(own).has_value() && entropy.fill(boot).has_value() &&
             entropy.fill(number).has_value()));
    expected = {std::byte{1}};
    expected.insert(expected.end(), number.begin(), number.end());
    expected.insert(expected.end(), own.begin(), own.end());
    expected.resize(expected.size() + 16);
    append(expected, {2, 1, 0, 0, 0, 0, 0, 0, 1, 'a', 1, 'b', 2, 'h', 'i'});
    expected.resize(1200 - 4);
    agreed.clear();
    append(agreed, {0, 1, 2, 'c', 'l'});
    CHECK(packet == with_checksum(agreed, number, expected, 25));
}

namespace {

/// Gives so many fills, then none.
struct scarce_entropy {
    int* left;
    seeded_entropy source{1};
    coterie::expected<void, entropy_errc> fill(std::span<std::byte> out) noexcept {
        if (--*left < 0) return coterie::unexpected(entropy_errc::not_ready);
        return source.fill(out);
    }
};

}  // namespace

TEST_CASE("without randomness there is no handshake, and nothing changes") {
    established_link other;
    for (int fills = 0; fills < 5; ++fills) {
        INFO(fills);
        int left = fills;
        adapt::session<unsealed, scarce_entropy> b({.cluster = "c", .name = "b"}, {}, {&left});
        bytes packet = owned_bytes("kept"), reply, confirm, nothing;
        link_end a = end_of({.cluster = "c", .name = "a"});
        CHECK(b.begin(packet).has_value() == (fills >= 3));
        CHECK(packet.size() == 4 + (fills >= 3 ? adapt::handshake_size : 0));
        if (fills < 3) continue;
        packet.erase(packet.begin(), packet.begin() + 4);
        REQUIRE(a.receive(packet, reply).has_value());
        const auto got = b.receive(reply, confirm);
        CHECK(got.has_value() == (fills == 4));
        CHECK(b.is_established() == (fills == 4));
        if (got) continue;
        CHECK(got.error() == session_errc::no_entropy);
        CHECK(confirm.empty());
        left = 1;
        CHECK(b.receive(reply, confirm).value().kind == packet_kind::established);
        CHECK(a.receive(confirm, nothing).value().kind == packet_kind::established);
    }
}

TEST_CASE("sessions may share a source of randomness") {
    seeded_entropy entropy(test::seed());
    using sharing = adapt::session<unsealed, seeded_entropy&>;
    sharing a({.cluster = "c", .name = "a"}, {}, entropy),
        b({.cluster = "c", .name = "b"}, {}, entropy);
    bytes hello, reply, confirm;
    REQUIRE((a.begin(hello).has_value() && b.receive(hello, reply).has_value()));
    CHECK(a.receive(reply, confirm).value().kind == packet_kind::established);
}

TEST_CASE("before the session is established nothing is sealed") {
    link_end a = end_of({.cluster = "c", .name = "a", .peer = "b"});
    bytes packet = owned_bytes("kept");
    CHECK(a.seal(owned_bytes("text"), packet).error() == session_errc::not_established);
    CHECK(packet == owned_bytes("kept"));
    CHECK(a.peer() == "b");
    CHECK(a.greeting().empty());
    // Nor by one that was moved from: it would repeat its numbers.
    established_link link;
    link_end moved = std::move(link.a);
    CHECK(link.a.seal(owned_bytes("text"), packet).error() ==
          session_errc::not_established);  // NOLINT
    CHECK(opened(link.b, sealed(moved, "text")) == owned_bytes("text"));
}

TEST_CASE("a child of fork seals nothing in its parent's session, and can begin its own") {
    const channel via = GENERATE(channel::datagram, channel::stream);
    established_link link(via);
    const test::child_result child = test::in_child([&](int descriptor) {
        const auto note = [descriptor](bool holds) {
            test::write_all(descriptor, holds ? "y" : "n", 1);
        };
        bytes packet;
        note(!link.a.is_established());
        const auto refusal = link.a.seal(owned_bytes("child"), packet);
        note(!refusal.has_value() && to_string(refusal.error()).find("fork") != std::string::npos);
        note(packet.empty());

        bytes reply;
        bytes confirm;
        note(link.a.begin(packet).has_value() && link.b.receive(packet, reply).has_value() &&
             link.a.receive(reply, confirm).has_value() &&
             link.b.receive(confirm, reply).has_value());
        packet.clear();
        note(link.a.seal(owned_bytes("child"), packet).has_value() &&
             link.b.receive(packet, reply).has_value());
    });
    CHECK(child.output == "yyyyy");
    CHECK(opened(link.b, sealed(link.a, "parent")) == owned_bytes("parent"));
}

// Both processes would number their packets by the same challenge.
TEST_CASE("a child of fork does not finish its parent's handshake") {
    link_end a = end_of({.cluster = "c", .name = "a"});
    link_end b = end_of({.cluster = "c", .name = "b"});
    bytes hello;
    bytes reply;
    bytes confirm;
    REQUIRE(a.begin(hello).has_value());
    REQUIRE(b.receive(hello, reply).has_value());
    const test::child_result child = test::in_child([&](int descriptor) {
        const auto got = a.receive(reply, confirm);
        const bool is_stale = !got.has_value() && got.error() == session_errc::stale;
        test::write_all(descriptor, is_stale && !a.is_established() ? "y" : "n", 1);
    });
    CHECK(child.output == "y");
    CHECK(a.receive(reply, confirm).value().kind == packet_kind::established);
}
