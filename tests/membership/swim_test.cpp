// SPDX-License-Identifier: BSL-1.0

// The rules of `swim`, one by one, with messages that are passed by hand. What follows from them in a cluster is tested in the
// simulated world, by the other files of this folder.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/text.hpp>
#include <coterie/membership/swim.hpp>

#include "membership/many_members.hpp"
#include "membership/one_node.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test;
using membership::swim_event_kind;

namespace {

using told = std::vector<membership::swim_event>;

}  // namespace

TEST_CASE("a member that is heard of joins, and its host learns where it is") {
    node a("a", 1);
    const auto b = profile_of("10.0.0.2:7101", 5, 0, "role=db");
    CHECK(a.take("b", message_of({alive("b", 3, b)})) == told{{swim_event_kind::joined, "b"}});
    CHECK(a.out.addresses == std::vector<peer_address>{{"b", "10.0.0.2:7101"}});
    const auto found = a.protocol.members().find("b");
    REQUIRE(found.has_value());
    CHECK(found->address() == "10.0.0.2:7101");
    CHECK(found->metadata() == "role=db");
    CHECK(found->incarnation() == 3);
    CHECK(a.take("b", message_of({alive("b", 3, b)})).empty());
    CHECK(a.protocol.members().count_up() == 2);
}

TEST_CASE("news of a higher incarnation counts, and of the same one the worse") {
    node a("a", 1);
    const auto b = profile_of("b:1");
    a.take("b", message_of({alive("b", 5, b)}));
    CHECK(a.take("c", message_of({believed("b", member_state::suspect, 4)})).empty());
    CHECK(a.take("c", message_of({believed("b", member_state::suspect, 5)})) ==
          told{{swim_event_kind::suspected, "b"}});
    CHECK(a.take("b", message_of({alive("b", 5, b)})).empty());
    CHECK(a.take("b", message_of({alive("b", 6, b)})) == told{{swim_event_kind::trusted, "b"}});
    CHECK(a.take("c", message_of({believed("b", member_state::dead, 6)})) ==
          told{{swim_event_kind::failed, "b"}});
    CHECK(a.take("b", message_of({alive("b", 7, b)})) == told{{swim_event_kind::joined, "b"}});
    CHECK(a.take("b", message_of({believed("b", member_state::left, 7)})) ==
          told{{swim_event_kind::left, "b"}});
    CHECK(a.take("c", message_of({believed("b", member_state::dead, 7)})).empty());
}

TEST_CASE("a node objects to being suspected, and above what was known of its earlier life") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    a.take("b", message_of({believed("a", member_state::suspect, 1)}, swim_kind::ping, 9));
    CHECK(a.protocol.status().incarnation == 2);
    CHECK(a.protocol.status().health == 1);
    // The answer says so, before anything else.
    REQUIRE(a.out.messages.size() == 1);
    CHECK(to_string(a.out.messages[0].message) == "ack 9, a alive, b alive");

    a.take("b", message_of({alive("a", 40, profile_of("a:7101", 3))}, swim_kind::state_answer));
    CHECK(a.protocol.status().incarnation == 41);
    a.take("b", message_of({believed("a", member_state::dead, 50)}));
    CHECK(a.protocol.status().incarnation == 51);
    CHECK(node("a", 1, {}, 1'000).protocol.status().incarnation == 1'000);
}

TEST_CASE("a member that starts anew is told of as that") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1", 5))}));
    CHECK(a.take("b", message_of({alive("b", 2, profile_of("b:1", 6))})) ==
          told{{swim_event_kind::restarted, "b"}});
    CHECK(a.take("b", message_of({alive("b", 3, profile_of("b:1", 6, 0, "new"))})) ==
          told{{swim_event_kind::changed, "b"}});
}

TEST_CASE("a new address for an old name is taken over as configured") {
    const auto old = profile_of("old:1", 5), fresh = profile_of("new:1", 6);
    for (const auto moves :
         {membership::address_change::accepted, membership::address_change::after_death}) {
        const bool is_patient = moves == membership::address_change::after_death;
        node a("a", 1, [&] {
            membership::swim_options options;
            options.moves = moves;
            return options;
        }());
        a.take("b", message_of({alive("b", 1, old)}));
        a.take("b", message_of({alive("b", 2, fresh)}));
        CHECK(a.protocol.members().find("b")->address() == (is_patient ? "old:1" : "new:1"));
        a.take("c", message_of({believed("b", member_state::dead, 2)}));
        a.take("b", message_of({alive("b", 3, fresh)}));
        CHECK(a.protocol.members().find("b")->address() == "new:1");
        CHECK(a.state_of("b") == member_state::alive);
    }
}

TEST_CASE("two processes of one name are reported to the one that hears of the other") {
    node a("a", 1);
    std::vector<std::byte> said;
    writer w(said);
    const auto me = a.protocol.members().find("a")->profile().process;
    // An earlier life of this node cannot have heard of it.
    CHECK(a.take("b", message_of({alive("a", 4, profile_of("x:1", 9))})).empty());
    CHECK(a.take("b", message_of({alive("a", 6, profile_of("x:1", 9, me))})) ==
          told{{swim_event_kind::name_conflict, "a", "x:1"}});
    CHECK(a.take("b", message_of({alive("a", 8, profile_of("x:1", 9, me))})).empty());
}

TEST_CASE("a node that has left takes no late response for a name conflict") {
    node a("a", 1);
    a.protocol.join("b", a.now, a.out);
    REQUIRE(a.out.messages.size() == 1);
    const std::uint32_t request = a.out.messages.front().message.sequence();
    a.protocol.leave(a.now, a.out);
    // The suspicion of an earlier process raises the incarnation above that in the response.
    CHECK(a.take("b", message_of({believed("a", member_state::suspect, 5)})).empty());
    const auto earlier = alive("a", 1, profile_of("a:1", 9));
    CHECK(a.take("b", message_of({earlier}, swim_kind::state_answer, request)).empty());
}

TEST_CASE("a member that does not answer has time to object, and is dead then") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    const told first = a.wait(2s);
    CHECK(first == told{{swim_event_kind::unanswered, "b"}, {swim_event_kind::suspected, "b"}});
    CHECK(a.state_of("b") == member_state::suspect);
    (void)a.wait(6s);
    CHECK(a.state_of("b") == member_state::dead);
}

TEST_CASE("an answer counts if it is that of the member, to this question") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    for (int i = 0; i < 20; ++i) {
        (void)a.wait(1s);
        for (const auto& m : swim::output(a.out).messages) {
            if (m.message.kind() != swim_kind::ping) continue;
            const std::uint32_t asked = m.message.sequence();
            a.take(m.to == "b" ? "c" : "b", message_of({}, swim_kind::ack, asked));
            a.take(m.to, message_of({}, swim_kind::ack, asked + 1));
            CHECK(a.protocol.status().late_answers == 2U * static_cast<unsigned>(i) + 2);
            a.take(m.to, message_of({}, swim_kind::ack, asked));
            break;
        }
    }
    CHECK(a.protocol.status().unanswered == 0);
    CHECK(a.protocol.members().find("b")->round_trip() > 0us);
}

TEST_CASE("a node that stood still takes nobody for dead") {
    for (const auto pause : {2s, 20s, 51s, 3600s}) {
        node a("a", 1);
        a.take("b",
               message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
        a.take("c", message_of({believed("b", member_state::suspect, 1)}));
        (void)a.wait(900ms);
        a.out.clear();
        a.now += pause;
        a.protocol.tick(a.now, a.out);
        CHECK(a.events().empty());
        CHECK(a.protocol.status().pauses == 1);
        // Its inbox has what the member said meanwhile.
        CHECK(a.take("b", message_of({alive("b", 2, profile_of("b:1"))})) ==
              told{{swim_event_kind::trusted, "b"}});
    }
}

TEST_CASE("a node that had trouble notices as well that it stood still") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    for (std::uint64_t i = 1; i < 8; ++i)
        a.take("c", message_of({believed("a", member_state::suspect, i)}));
    REQUIRE(a.protocol.status().health == 7);
    a.take("c", message_of({believed("b", member_state::suspect, 1)}));
    // In four seconds b is dead, unless it objects. It does so while this node stands still.
    (void)a.wait(2s);
    a.out.clear();
    a.now += 2100ms;
    a.protocol.tick(a.now, a.out);
    CHECK(a.events().empty());
    CHECK(a.protocol.status().pauses == 1);
    CHECK(a.take("b", message_of({alive("b", 2, profile_of("b:1"))})) ==
          told{{swim_event_kind::trusted, "b"}});
}

TEST_CASE("a node that leaves says so, and is left alone") {
    node a("a", 1), b("b", 2);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    b.take("a", message_of({alive("a", 1, profile_of("a:1"))}));
    a.out.clear();
    a.protocol.leave(a.now, a.out);
    REQUIRE(a.out.messages.size() == 1);
    CHECK_FALSE(a.protocol.has_left());
    CHECK(b.take("a", a.out.messages[0].message) == told{{swim_event_kind::left, "a"}});
    (void)a.wait(10s);
    CHECK(a.protocol.has_left());
    a.take("b", message_of({believed("a", member_state::suspect, 1)}));
    CHECK(a.protocol.members().find("a")->state() == member_state::left);
    (void)b.wait(60s);
    CHECK(b.protocol.status().probes == 0);
}

TEST_CASE("a broadcast is told once") {
    node a("a", 1);
    const swim_message hello = message_of({{.is = swim_news::kind::broadcast,
                                            .name = "b",
                                            .origin = 4,
                                            .number = 1,
                                            .payload = "hello"}});
    CHECK(a.take("b", hello) == told{{swim_event_kind::broadcast, "b", "hello"}});
    CHECK(a.take("c", hello).empty());
}

TEST_CASE("what is too large is refused, and what strangers ask for") {
    node a("a", 1);
    a.out.clear();
    CHECK(a.protocol.set_metadata(std::string(513, 'x'), a.now, a.out).error() ==
          membership::swim_errc::too_large);
    CHECK(a.protocol.broadcast(std::string(513, 'x'), a.now, a.out).error() ==
          membership::swim_errc::too_large);
    const swim_message request =
        message_of({{.is = swim_news::kind::target, .name = "b"}}, swim_kind::ping_request, 1);
    CHECK(a.protocol.receive("c", request, a.now, a.out).error() ==
          membership::swim_errc::unknown_member);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    CHECK(a.protocol.receive("c", request, a.now, a.out).error() ==
          membership::swim_errc::unknown_member);
    CHECK(a.protocol.status().refused_unknown_member == 2);
}

TEST_CASE("a full list forgets a member that is down for a new one, and refuses it otherwise") {
    membership::swim_options options;
    options.max_members = 2;
    node a("a", 1, options);
    const auto somewhere = profile_of("x:1");
    a.take("b", message_of({alive("b", 1, somewhere), alive("c", 1, somewhere),
                            alive("d", 1, somewhere)}));
    CHECK(a.protocol.members().size() == 3);
    CHECK(a.protocol.status().refused_members == 1);
    a.take("b", message_of({believed("c", member_state::dead, 1), alive("d", 1, somewhere)}));
    CHECK_FALSE(a.protocol.members().find("c").has_value());
    CHECK(a.state_of("d") == member_state::alive);
}

TEST_CASE("a node asks those that its host has met, until somebody has told of them") {
    node a("a", 1);
    const auto asked = [&] {
        std::vector<std::string> names;
        for (const auto& m : a.out.messages)
            if (m.message.kind() == swim_kind::state_request) names.push_back(m.to);
        return names;
    };
    a.out.clear();
    for (const char* peer : {"b", "c", "d"}) a.protocol.met(peer, a.now, a.out);
    CHECK(asked() == std::vector<std::string>{"b"});
    // While it is alone an answer may have got lost.
    (void)a.wait(6s);
    CHECK(asked() == std::vector<std::string>{"b", "c", "d", "b", "c", "d"});
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    (void)a.wait(4s);
    // And one of those that it knows now, as everybody who has just joined does.
    CHECK(std::ranges::count(asked(), "d") == 1);
    CHECK(asked().size() == 2);
}

TEST_CASE("large news are passed on while an application broadcasts without an end") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    const std::string metadata(512, 'x');
    const auto c =
        profile_of("server-12.rack-7.zone-a.example.com:7101", some_process, 0, metadata);
    a.take("b", message_of({alive("c", 1, c)}));
    std::size_t times_told = 0, broadcasts = 0;
    for (int i = 0; i < 20; ++i) {
        REQUIRE(a.protocol.broadcast(std::string(512, 'y'), a.now, a.out).has_value());
        (void)a.wait(200ms);
        for (const auto& m : a.out.messages)
            m.message.for_each([&](const swim_news& n, auto) {
                if (n.is == swim_news::kind::profile && n.name == "c") ++times_told;
                if (n.is == swim_news::kind::broadcast) ++broadcasts;
            });
    }
    CHECK(times_told >= 4);
    CHECK(broadcasts >= 10);
}

TEST_CASE("a member that is forgotten while it is to be asked is not mixed up with a new one") {
    membership::swim_options options;
    options.max_members = 2;
    node a("a", 1, options);
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    a.take("b", message_of({believed("c", member_state::dead, 1)}));
    a.take("b", message_of({{.is = swim_news::kind::target, .name = "c"},
                            alive("d", 1, profile_of("d:1"))},
                           swim_kind::ping_request, 1));
    CHECK(a.state_of("d") == member_state::alive);
    CHECK(a.out.messages.empty());
}

TEST_CASE("others get their time to answer, though this node is called late") {
    membership::swim_options options;
    options.probe_interval = 600ms;
    options.staggers = false;
    node a("a", 1, options);
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    (void)a.wait(1099ms);
    REQUIRE(a.protocol.status().probes == 1);
    a.out.clear();
    a.now += 201ms;
    a.protocol.tick(a.now, a.out);
    CHECK(a.protocol.status().pauses == 0);
    CHECK(a.events().empty());
    CHECK(a.wait(50ms).size() == 2);
}

TEST_CASE("without a time to forget the dead are remembered") {
    membership::swim_options options;
    options.forget_after = 0s;
    node a("a", 1, options);
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1"))}));
    a.take("b", message_of({believed("c", member_state::dead, 1)}));
    (void)a.wait(5s);
    CHECK(a.state_of("c") == member_state::dead);
}

TEST_CASE("a broadcast is refused where it would displace one that was never sent") {
    node a("a", 1);
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    for (int i = 0; i < 64; ++i) REQUIRE(a.protocol.broadcast("x", a.now, a.out).has_value());
    CHECK(a.protocol.broadcast("x", a.now, a.out).error() == membership::swim_errc::busy);
    (void)a.wait(1s);
    CHECK(a.protocol.broadcast("x", a.now, a.out).has_value());
}

TEST_CASE("each start is another process, whatever its boot number is") {
    const std::uint64_t boot = GENERATE(0U, 7U);
    node listener("z", 1);
    std::set<std::uint32_t> processes;
    std::set<std::chrono::nanoseconds> first_ticks;
    for (const auto& [name, hour] : {std::pair("a", 1), std::pair("b", 1), std::pair("a", 2)}) {
        const steady_time now(hour * 1h);
        swim s({.name = name, .address = "x:1", .boot = boot});
        swim::output out;
        s.start(now, out);
        processes.insert(s.members().find(name)->profile().process);
        first_ticks.insert(*s.next_deadline() - now);
        REQUIRE(s.broadcast("hello", now, out).has_value());
        REQUIRE(s.receive("z", message_of({}, swim_kind::ping, 1), now, out).has_value());
        CHECK(listener.take(name, out.messages.at(0).message) ==
              told{{swim_event_kind::broadcast, name, "hello"}});
    }
    CHECK(processes.size() == 3);
    CHECK(first_ticks.size() == 3);
}

TEST_CASE("the response to a request of an earlier process is no name conflict") {
    node a("a", 1, {}, 5);
    const auto earlier = profile_of("a:7101", 9);
    CHECK(a.take("b", message_of({alive("a", 4, earlier)}, swim_kind::state_answer, 1)).empty());
}

TEST_CASE("a confirmation that makes a suspicion overdue is no pause") {
    node a("a", 1);
    a.take("node-0", news_of_many(200, ""));
    a.take("node-0", message_of({believed("node-1", member_state::suspect, 1, 3)}));
    for (const steady_time end = a.now + 15s; a.now < end;) answer_round(a);
    for (const std::uint32_t accuser : {5U, 7U})
        a.take("node-0", message_of({believed("node-1", member_state::suspect, 1, accuser)}));
    a.protocol.tick(a.now, a.out);
    CHECK(a.state_of("node-1") == member_state::suspect);
    for (const steady_time end = a.now + 1s; a.now < end;) answer_round(a);
    CHECK(a.protocol.status().pauses == 0);
    CHECK(a.state_of("node-1") == member_state::dead);
}

TEST_CASE("the longest gossip interval leaves no deadline in the past") {
    node a("a", 1, {.gossip_interval = std::chrono::nanoseconds::max()});
    a.take("b", message_of({alive("b", 1, profile_of("b:1"))}));
    a.protocol.leave(a.now, a.out);
    CHECK(a.protocol.next_deadline() > a.now);
}

TEST_CASE("calls of join do not displace the configured contacts") {
    node a("a", 1, {.contacts = {"seed"}});
    for (int i = 0; i < 100; ++i) a.protocol.join(std::to_string(i), a.now, a.out);
    (void)a.wait(100s);
    CHECK(std::ranges::any_of(a.out.messages, [](const auto& m) { return m.to == "seed"; }));
}

TEST_CASE("a node sends and accepts only what its host carries") {
    const std::size_t most = GENERATE(400U, 2'000U);
    swim a({.name = "a", .address = "a:1"});
    a.run_on({.boot = 1, .max_message = most});
    const steady_time now(1h);
    swim::output out;
    a.start(now, out);
    CHECK(a.set_metadata(std::string(512, 'x'), now, out).has_value() == (most > 512));
    CHECK(a.broadcast(std::string(512, 'x'), now, out).has_value() == (most > 512));
    CHECK(a.set_metadata(std::string(300, 'x'), now, out).has_value());
    REQUIRE(a.receive("b", news_of_many(100, std::string(200, 'x')), now, out).has_value());
    for (const swim_kind kind : {swim_kind::ping, swim_kind::state_request})
        REQUIRE(a.receive("b", message_of({}, kind, 1), now, out).has_value());
    node b("b", 2);
    for (const auto& m : out.messages) {
        CHECK(encode(m.message).size() <= most);
        b.take("a", m.message);
    }
    CHECK(b.protocol.members().size() == 102);
}

TEST_CASE("a node that has left does not acknowledge probes of an earlier process") {
    node a("a", 1);
    a.protocol.leave(a.now, a.out);
    a.take("b", message_of({alive("a", 5, profile_of("a:7101", 9))}, swim_kind::ping, 1));
    CHECK(a.out.messages.empty());
}

TEST_CASE("reports of dead members do not keep a node from reporting a broken link") {
    node a("a", 1, {.max_reports = 1});
    std::vector<std::byte> reporter = profile_of("d:1");
    writer w(reporter);
    w.fixed(static_cast<std::uint8_t>(membership::link_report::both_ways));
    w.string("c");
    a.take("b", message_of({alive("b", 1, profile_of("b:1")), alive("c", 1, profile_of("c:1")),
                            alive("d", 1, reporter), believed("d", member_state::dead, 1)}));
    for (int i = 0; i < 200; ++i) {
        a.wait(100ms);
        for (const auto& m : swim::output(a.out).messages) {
            if (m.to != "b" || m.via != channel::datagram) continue;
            const bool is_ping = m.message.kind() == swim_kind::ping;
            a.take("b", message_of({}, is_ping ? swim_kind::ack : swim_kind::indirect_ack,
                                   m.message.sequence()));
        }
    }
    CHECK(a.protocol.broken_links() ==
          std::vector<membership::broken_link>{{"a", "c"}, {"c", "a"}});
}
