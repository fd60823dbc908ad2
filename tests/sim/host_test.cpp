// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/sim/host.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/trace.hpp>

#include "sim/world_cluster.hpp"
#include "support/catch.hpp"
#include "support/exception_suite.hpp"
#include "support/host_suite.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using test::own_version;
using test::parcel;
using test::postbox;
using test::promiser;
using test::world_cluster;

namespace {

void add_promiser(host& node) { (void)node.add("promises", promiser()); }

/// Refuses a snapshot or a record that holds one number.
struct picky_promiser : promiser {
    std::uint64_t refused = 0;

    coterie::expected<void, int> restore(persist_token token, const snapshot& s) {
        if (s == refused) return coterie::unexpected(1);
        promiser::restore(token, s);
        return {};
    }
    coterie::expected<void, parse_errc> replay(persist_token token, const record& r) {
        if (r == refused) return coterie::unexpected(parse_errc::out_of_range);
        promiser::replay(token, r);
        return {};
    }
};

/// Writes down all that it is sent, and tells nobody.
struct archive : test::quiet_protocol {
    using message = parcel;
    using event = nothing;
    using record = std::string;
    using snapshot = std::string;
    using output = protocol_output<address, message, event, record>;

    persist_token last = 0;

    void restore(persist_token token, const snapshot&) { last = token; }
    void replay(persist_token token, const record&) { last = token; }
    coterie::expected<void, error> receive(const address&, const message& m, steady_time,
                                           output& out) {
        out.records.push_back({++last, m.content});
        return {};
    }
};

/// Counts by records, and takes over larger counts as a follower does that is far behind: by a snapshot that takes a token.
struct follower : test::quiet_protocol {
    using message = parcel;  // 0: count one more; else jump ahead by so many
    using event = std::uint64_t;
    using record = std::uint64_t;
    using snapshot = parcel;
    using output = protocol_output<address, message, event, record, snapshot>;

    persist_token last = 0;
    std::uint64_t count = 0;

    void restore(persist_token token, const snapshot& s) { last = token, count = s.number; }
    void replay(persist_token token, const record& r) {
        is_in_order = is_in_order && token == last + 1 && r == count + 1;
        last = token, count = r;
    }
    coterie::expected<void, error> receive(const address&, const message& m, steady_time,
                                           output& out) {
        if (m.number == 0) {
            out.records.push_back({++last, ++count});
            if (m.content.size() > 100) out.snapshot = {last, {count, m.content}};
        } else {
            count += m.number;
            out.snapshot = {++last, {count, m.content}};
        }
        out.events.push_back({.event = count, .after = last});
        return {};
    }

    bool is_in_order = true;
};

/// Writes one record, and answers each message so many times as it says, once that is durable.
struct echo : test::quiet_protocol {
    using message = parcel;
    using event = nothing;
    using record = std::uint64_t;
    using output = protocol_output<address, message, event, record>;
    using snapshot = record;

    persist_token last = 0;

    void restore(persist_token token, const snapshot&) { last = token; }
    void replay(persist_token token, const record&) { last = token; }
    coterie::expected<void, error> receive(const address& from, const message& m, steady_time,
                                           output& out) {
        ++received;
        if (last == 0) out.records.push_back({++last, 0});
        for (std::uint64_t i = 0; i < m.number; ++i)
            out.messages.push_back({.to = from, .message = {}, .after = last});
        return {};
    }
};

/// Stores each message that it receives.
struct version_notes : test::quiet_protocol {
    using message = own_version;
    using event = nothing;
    using record = own_version;
    using snapshot = own_version;
    using output = protocol_output<address, message, event, record>;

    std::vector<int> replayed{};

    void restore(persist_token, const snapshot&) {}
    void replay(persist_token, const record& r) { replayed.push_back(r.version); }
    coterie::expected<void, error> receive(const address&, const message& m, steady_time,
                                           output& out) {
        out.records.push_back({++received, m});
        return {};
    }
};

void ask(world_cluster& nodes, const std::string& from, const std::string& to) {
    nodes.at(from).find<promiser>("promises")->call([&](auto&, steady_time, auto& out) {
        out.messages.push_back({to, {0, "more"}});
    });
}

}  // namespace

TEST_CASE("a host in the world carries datagrams") {
    world_cluster nodes;
    check_datagrams(nodes);
}

TEST_CASE("a host in the world carries streams, whatever the links lose") {
    world_cluster nodes;
    nodes.world().links().set_profile({.loss = 0.1, .duplication = 0.1, .corruption = 0.1});
    check_streams(nodes);
}

TEST_CASE("a restart in the world breaks the streams") {
    world_cluster nodes;
    check_broken_stream(nodes);
}

TEST_CASE("a promise that was heard in the world is on the disk") {
    for (std::uint64_t i = 0; i < 20; ++i) {
        world_cluster nodes(test::seed() + i);
        nodes.world().links().set_profile({.loss = 0.05});
        check_promises(nodes, 20);
    }
}

TEST_CASE("nodes of a world are upgraded one after the other") {
    world_cluster nodes;
    check_rolling_upgrade(nodes);
}

TEST_CASE("nodes of a world say which versions they speak") {
    world_cluster nodes;
    check_unheard_version(nodes);
}

TEST_CASE("a node of a world goes back to an older program") {
    world_cluster nodes;
    check_older_program(nodes);
}

TEST_CASE("a message that is too large for the streams of a world is refused aloud") {
    world_cluster nodes;
    check_too_large(nodes);
}

TEST_CASE("a host in the world tells a protocol its true limits") {
    world_cluster nodes(test::seed(), {.max_message = 17 << 20});
    check_traits(nodes);
}

TEST_CASE("a value that names its version is sent and stored in that version") {
    world_cluster nodes;
    for (const char* name : {"a", "b"})
        nodes.start(name, [](host& node) { REQUIRE(node.add("notes", version_notes())); });
    // Without `version_of`, a would send version 1 to a node that it has not heard, and b would store version 2.
    for (const std::uint8_t version : {std::uint8_t{2}, std::uint8_t{1}}) {
        nodes.at("a").find<version_notes>("notes")->call([&](auto&, steady_time, auto& out) {
            out.messages.push_back({.to = "b", .message = {version}});
        });
        nodes.world().run_for(1s);
    }
    nodes.restart("b");
    CHECK(nodes.at("b").find<version_notes>("notes")->protocol().replayed == std::vector{2, 1});
}

TEST_CASE("a protocol that refuses its snapshot or a record is not added") {
    world_cluster nodes;
    picky_promiser picky;
    std::string error;
    nodes.start("a", [&](host& node) {
        const auto added = node.add("promises", picky);
        error = added.has_value() ? "" : to_string(added.error());
    });
    // The snapshot covers 8 promises, and two records follow it.
    for (int i = 0; i < 10; ++i) {
        nodes.at("a").find<picky_promiser>("promises")->call([](auto& p, auto now, auto& out) {
            REQUIRE(p.receive("a", parcel(), now, out).has_value());
        });
        nodes.world().run_for(1s);
    }
    const auto restart_refusing = [&](std::uint64_t number) {
        picky.refused = number;
        nodes.restart("a");
        return error;
    };
    CHECK(restart_refusing(8) == "cannot decode what is stored: restore failed");
    CHECK(restart_refusing(9) ==
          "cannot decode what is stored: record 9: replay failed: out of range");
    REQUIRE(restart_refusing(0).empty());
    CHECK(nodes.at("a").find<picky_promiser>("promises")->protocol().promised == 10);
}

TEST_CASE("the trace says that a record was too large for the log") {
    world_cluster nodes;
    trace::trace events;
    nodes.world().record_to(&events);
    nodes.start("a", [](host& node) { REQUIRE(node.add("mail", test::measuring_postbox())); });
    nodes.at("a").find<test::measuring_postbox>("mail")->call([](auto& p, steady_time, auto& out) {
        out.records.push_back({1, std::string(p.told.max_record, 'x')});
    });
    nodes.world().run_for(1s);
    nodes.world().record_to(nullptr);
    CHECK(nodes.world().at(nodes.id("a")).state() == sim::node_state::down);
    std::string notes;
    for (const trace::trace_event& e : events)
        if (e.kind == trace::trace_kind::note) notes += e.text;
    CHECK(notes == "records/mail: the record is too large");
}

TEST_CASE("timers of a program in the world") {
    world_cluster nodes;
    check_timers(nodes);
}

TEST_CASE("calls go on while a write is under way, and its answers wait") {
    world_cluster nodes;
    nodes.world().links().set_profile({.delay = sim::latency::constant(1ms)});
    std::vector<std::uint64_t> heard;
    nodes.start("server", add_promiser);
    nodes.start("client", [&](host& node) {
        node.add("promises", promiser()).value()->on_event([&](const promiser::event& e) {
            heard.push_back(e.number);
        });
    });
    nodes.disk("server").set_profile({.sync = sim::latency::constant(10ms)});
    const promiser& p = nodes.at("server").find<promiser>("promises")->protocol();
    for (int i = 0; i < 3; ++i) {
        ask(nodes, "client", "server");
        nodes.world().run_for(2ms);
    }
    // The second and the third came while the first was written, and are one group.
    CHECK(p.promised == 3);
    CHECK(p.durable == 0);
    CHECK(heard.empty());
    nodes.world().run_for(8ms);
    CHECK(p.durable == 1);
    CHECK(heard == std::vector<std::uint64_t>{1});
    nodes.world().run_for(10ms);
    CHECK(p.durable == 3);
    CHECK(heard.size() == 3);
    CHECK(nodes.at("server").status().groups == 2);
}

TEST_CASE("a full disk holds answers back, and loses nothing") {
    world_cluster nodes;
    std::uint64_t heard = 0;
    nodes.start("server", add_promiser);
    nodes.start("client", [&](host& node) {
        node.add("promises", promiser()).value()->on_event([&](const promiser::event& e) {
            heard += e.number;
        });
    });
    ask(nodes, "client", "server");
    nodes.world().run_for(1s);
    REQUIRE(heard == 1);
    nodes.disk("server").set_profile({.capacity = nodes.disk("server").size()});
    for (int i = 0; i < 3; ++i) ask(nodes, "client", "server");
    nodes.world().run_for(1s);
    CHECK(heard == 1);
    CHECK(nodes.at("server").status().is_disk_full);
    CHECK(nodes.at("server").storage_problem() ==
          "records/promises/00000000000000000001.log: the disk is full");
    nodes.disk("server").set_profile({});
    nodes.world().run_for(1s);
    CHECK(heard == 1 + 2 + 3 + 4);
    CHECK_FALSE(nodes.at("server").status().is_disk_full);
    CHECK(nodes.at("server").storage_problem().empty());
}

TEST_CASE("a node that finds no room to start is started again until there is") {
    int without_room = 0;
    for (std::uint64_t i = 0; i < 20; ++i) {
        world_cluster nodes(test::seed() + i);
        std::uint64_t heard = 0;
        nodes.start("server", add_promiser);
        nodes.start("client", [&](host& node) {
            node.add("promises", promiser()).value()->on_event([&](const promiser::event& e) {
                heard = e.number;
            });
        });
        ask(nodes, "client", "server");
        nodes.world().run_for(1s);
        REQUIRE(heard == 1);
        // Whether the mark of the last sync was written is a matter of luck. If not, the record must be written anew.
        nodes.world().crash(nodes.id("server"));
        nodes.disk("server").set_profile({.capacity = 0});
        nodes.world().restart(nodes.id("server"));
        nodes.world().run_for(5s);
        without_room += nodes.world().at(nodes.id("server")).state() == sim::node_state::down;
        nodes.disk("server").set_profile({});
        nodes.world().run_for(2s);
        ask(nodes, "client", "server");
        nodes.world().run_for(1s);
        CHECK(heard == 2);
    }
    CHECK(without_room > 0);
}

TEST_CASE("a protocol whose records do not fit the disk is given no more messages", "[slow]") {
    world_cluster nodes;
    const auto add_archive = [](host& node) { (void)node.add("archive", archive()); };
    nodes.start("a", add_archive);
    nodes.start("b", add_archive);
    nodes.disk("b").set_profile({.capacity = 1'000});
    const archive& full = nodes.at("b").find<archive>("archive")->protocol();
    const auto send = [&](int parcels) {
        for (int i = 0; i < parcels; ++i) {
            nodes.at("a").find<archive>("archive")->call([](archive&, steady_time, auto& out) {
                out.messages.push_back({.to = "b",
                                        .message = {0, std::string(4'000'000, 'x')},
                                        .via = channel::stream});
            });
            nodes.world().run_for(1s);
        }
    };
    send(24);
    const std::uint64_t taken = full.last;
    CHECK(taken > 64 / 4);
    CHECK(taken < 24);
    CHECK(nodes.at("b").status().overloaded > 0);
    nodes.disk("b").set_profile({});
    nodes.world().run_for(1s);
    send(3);
    CHECK(full.last > taken);
    CHECK_FALSE(nodes.at("b").status().is_disk_full);
}

TEST_CASE("a state that is taken over is durable before what follows it, whenever the node crashes",
          "[slow]") {
    world_cluster nodes;
    std::uint64_t told = 0;
    nodes.start("a", [&](host& node) {
        node.add("count", follower()).value()->on_event([&](std::uint64_t n) {
            REQUIRE(n > told);
            told = n;
        });
    });
    rng random(test::seed(), "follower");
    for (int i = 1; i <= 3'000; ++i) {
        const bool jumps = bernoulli(random, 0.1) || i == 3'000;
        // Some snapshots are written in several parts.
        const std::size_t size = bernoulli(random, 0.05) ? 5'000'000 : 100;
        nodes.at("a").find<follower>("count")->call([&](follower& f, steady_time now, auto& out) {
            (void)f.receive("a", {jumps ? 1'000U : 0U, std::string(size, 'x')}, now, out);
        });
        nodes.world().run_for(std::chrono::microseconds(uniform_below(random, 3'000)));
        if (!bernoulli(random, 0.05) || i == 3'000) continue;
        nodes.restart("a");
        const follower& f = nodes.at("a").find<follower>("count")->protocol();
        REQUIRE(f.is_in_order);
        REQUIRE(f.count >= told);
    }
    CHECK(told > 100'000);
    nodes.world().run_for(1s);
    CHECK(told == nodes.at("a").find<follower>("count")->protocol().count);
}

TEST_CASE("a disk that fails crashes the node, and nothing that waits for it is sent") {
    world_cluster nodes;
    int answers = 0;
    nodes.start("server", add_promiser);
    nodes.start("client", [&](host& node) {
        node.add("promises", promiser()).value()->on_event([&](const promiser::event&) {
            ++answers;
        });
    });
    nodes.disk("server").set_profile({.failure = 1, .survival = 0});
    ask(nodes, "client", "server");
    nodes.world().run_for(1s);
    CHECK(nodes.world().at(nodes.id("server")).state() == sim::node_state::down);
    CHECK(answers == 0);
    nodes.disk("server").set_profile({});
    nodes.restart("server");
    ask(nodes, "client", "server");
    nodes.world().run_for(1s);
    CHECK(answers == 1);
}

TEST_CASE("a stream that is full refuses, says so, and says when there is room again") {
    world_cluster nodes(test::seed(), {.max_queue = 10'000});
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", test::collecting(at_a));
    nodes.start("b", test::collecting(at_b));
    nodes.world().hold(nodes.id("a"), nodes.id("b"));
    for (std::uint64_t i = 0; i < 20; ++i)
        post(nodes, "a", "b", {i, std::string(1'000, 'x')}, channel::stream);
    const postbox& sender = nodes.at("a").find<postbox>("mail")->protocol();
    nodes.world().run_for(1s);
    const std::size_t refused = sender.streams.size();
    CHECK(sender.streams == std::vector<stream_state>(refused, stream_state::full));
    CHECK(refused > 10);
    nodes.world().release(nodes.id("a"), nodes.id("b"));
    nodes.world().run_for(1s);
    CHECK(sender.streams.back() == stream_state::ready);
    CHECK(at_b.size() == 20 - refused);
    post(nodes, "a", "b", {99, "again"}, channel::stream);
    nodes.world().run_for(1s);
    CHECK(at_b.back().content.number == 99);
}

TEST_CASE("a cut breaks a stream, and what comes after it never overtakes a gap") {
    world_cluster nodes;
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", test::collecting(at_a));
    nodes.start("b", test::collecting(at_b));
    post(nodes, "a", "b", {0, ""}, channel::stream);
    nodes.world().run_for(10ms);
    nodes.world().cut(nodes.id("a"), nodes.id("b"));
    post(nodes, "a", "b", {1, ""}, channel::stream);
    nodes.world().heal();
    // The sender does not know yet that 1 is lost.
    post(nodes, "a", "b", {2, ""}, channel::stream);
    nodes.world().run_for(2s);
    const postbox& sender = nodes.at("a").find<postbox>("mail")->protocol();
    CHECK(sender.streams == std::vector{stream_state::broken});
    CHECK(at_b.size() == 1);
    post(nodes, "a", "b", {3, ""}, channel::stream);
    nodes.world().run_for(1s);
    REQUIRE(at_b.size() == 2);
    CHECK(at_b[1].content.number == 3);
}

TEST_CASE("a node of the world sends itself streams without end") {
    world_cluster nodes(test::seed(), {.max_queue = 10'000});
    std::vector<postbox::event> at_a;
    nodes.start("a", test::collecting(at_a));
    for (std::uint64_t i = 0; i < 20; ++i) {
        post(nodes, "a", "a", {i, std::string(5'000 - 200 * i, 'x')}, channel::stream);
        nodes.world().run_for(1ms);
    }
    CHECK(at_a.size() == 20);
    CHECK(nodes.at("a").find<postbox>("mail")->protocol().streams.empty());
}

TEST_CASE("a stream that was refused behind a cut is broken after it") {
    world_cluster nodes;
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", test::collecting(at_a));
    nodes.start("b", test::collecting(at_b));
    nodes.world().links().set_profile({.delay = sim::latency::constant(1ms)});
    post(nodes, "a", "b", {0, ""}, channel::stream);
    nodes.world().run_for(10ms);
    // b has forgotten the stream, and cannot say so.
    nodes.restart("b");
    post(nodes, "a", "b", {1, ""}, channel::stream);
    nodes.world().run_for(1500us);
    nodes.world().cut(nodes.id("b"), nodes.id("a"));
    nodes.world().run_for(100ms);
    nodes.world().heal();
    nodes.world().run_for(5s);
    const postbox& sender = nodes.at("a").find<postbox>("mail")->protocol();
    CHECK(sender.streams == std::vector{stream_state::broken});
    post(nodes, "a", "b", {2, ""}, channel::stream);
    nodes.world().run_for(1s);
    REQUIRE(!at_b.empty());
    CHECK(at_b.back().content.number == 2);
}

TEST_CASE("answers that wait for the disk are bounded, also where they need no record", "[slow]") {
    world_cluster nodes;
    nodes.start("a", [](host& node) { (void)node.add("echo", echo()); });
    nodes.start("b", [](host& node) { (void)node.add("echo", echo()); });
    nodes.disk("b").set_profile({.capacity = 0});
    constexpr std::uint64_t answers = 10'000;
    for (int i = 0; i < 100; ++i) {
        nodes.at("a").find<echo>("echo")->call([](echo&, steady_time, auto& out) {
            out.messages.push_back({.to = "b", .message = {answers, ""}});
        });
        nodes.world().run_for(10ms);
    }
    const echo& b = nodes.at("b").find<echo>("echo")->protocol();
    CHECK(b.received <= host::max_waiting_answers / answers + 1);
    CHECK(b.received + nodes.at("b").status().overloaded == 100);
    nodes.disk("b").set_profile({});
    nodes.world().run_for(1s);
    CHECK(nodes.at("a").find<echo>("echo")->protocol().received == b.received * answers);
}

TEST_CASE("what several calls of one handler write keeps its order") {
    world_cluster nodes;
    nodes.start("a", [](host& node) {
        hosted<follower>& count = *node.add("count", follower()).value();
        const auto receive = [&count](std::uint64_t jump) {
            count.call([&](follower& f, steady_time now, auto& out) {
                (void)f.receive("a", {jump, ""}, now, out);
            });
        };
        count.on_event([receive](std::uint64_t n) {
            if (n != 1) return;
            receive(1'000);  // a state that takes a token, and then a record
            receive(0);
        });
        node.after(0ms, [receive] { receive(0); });
    });
    nodes.world().run_for(1s);
    nodes.restart("a");
    const follower& f = nodes.at("a").find<follower>("count")->protocol();
    CHECK(f.is_in_order);
    CHECK(f.count >= 1'002);
}

TEST_CASE("a handler may put another one in its place") {
    world_cluster nodes;
    std::vector<int> told;
    std::weak_ptr<int> seen;
    nodes.start("a", [&](host& node) {
        hosted<postbox>& mail = *node.add("mail", postbox()).value();
        auto kept = std::make_shared<int>(1);
        seen = kept;
        mail.on_event([&told, &seen, &mail, kept = std::move(kept)](const postbox::event&) {
            const auto& all = told;
            mail.on_event([&told](const postbox::event&) { told.push_back(2); });
            if (all.empty()) told.push_back(seen.expired() ? 0 : 1);
        });
    });
    for (std::uint64_t i = 0; i < 2; ++i) post(nodes, "a", "a", {i, ""});
    nodes.world().run_for(1s);
    CHECK(told == std::vector{1, 2});
}

TEST_CASE("the disk is full as long as one of the protocols waits for room") {
    world_cluster nodes;
    nodes.start("a", [](host& node) {
        (void)node.add("large", archive());
        (void)node.add("small", archive());
    });
    const auto note = [&](const char* name, std::size_t size) {
        nodes.at("a").find<archive>(name)->call([&](archive& a, steady_time now, auto& out) {
            (void)a.receive("a", {0, std::string(size, 'x')}, now, out);
        });
    };
    for (const char* name : {"large", "small"}) note(name, 1);
    nodes.world().run_for(1s);
    nodes.disk("a").set_profile({.capacity = nodes.disk("a").size() + 1'000});
    note("large", 2'000);
    nodes.world().run_for(10ms);
    CHECK(nodes.at("a").status().is_disk_full);
    note("small", 10);
    nodes.world().run_for(10ms);
    CHECK(nodes.at("a").status().groups == 3);
    CHECK(nodes.at("a").status().is_disk_full);
    nodes.disk("a").set_profile({});
    nodes.world().run_for(1s);
    CHECK_FALSE(nodes.at("a").status().is_disk_full);
}

TEST_CASE("cancelled timers in the world") {
    world_cluster nodes;
    check_cancelled_timers(nodes);
}

TEST_CASE("a node outlives handlers and timers that throw in the world") {
    world_cluster nodes;
    check_throwing_handlers(nodes);
}

TEST_CASE("a node outlives a decoder that throws in the world") {
    world_cluster nodes;
    check_throwing_decoder(nodes);
}

TEST_CASE("the caller of `call` gets its own exception in the world") {
    world_cluster nodes;
    check_throwing_call(nodes);
}

TEST_CASE("a node recovers after `add` has thrown in the world") {
    world_cluster nodes;
    check_throwing_recovery(nodes);
}

TEST_CASE("a protocol that throws stops its node in the world") {
    world_cluster nodes;
    check_throwing_protocol(nodes, GENERATE(channel::datagram, channel::stream));
}
