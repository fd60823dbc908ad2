// SPDX-License-Identifier: BSL-1.0
#pragma once

// What every host must do, whatever it runs on. The suite is run in the simulated world (tests/sim/host_test.cpp) and on
// real sockets and files (tests/adapt/asio_host_suite_test.cpp), with the same protocols and the same programs.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/nothing.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/status_text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/host_cluster.hpp"  // IWYU pragma: export
#include "support/host_protocols.hpp"

namespace coterie::test {

/// A greeting that has a language since its second version. `Newest` is what a node speaks.
template <std::uint8_t Newest>
struct greeting {
    std::string text;
    std::string language = "unknown";
};

/// Greets back, once.
template <std::uint8_t Newest>
struct greeter : quiet_protocol {
    using message = greeting<Newest>;
    using event = message;
    using output = protocol_output<address, message, event>;

    std::vector<stream_state> streams{};

    void stream_changed(const address&, stream_state s, steady_time, output&) {
        streams.push_back(s);
    }

    coterie::expected<void, error> receive(const address& from, const message& m, steady_time,
                                           output& out) {
        ++received;
        out.events.push_back({m});
        if (m.text == "hello") out.messages.push_back({from, {"welcome", "English"}});
        return {};
    }
};

/// A value whose only content is the version in which it was encoded.
struct own_version {
    std::uint8_t version = 0;
};

}  // namespace coterie::test

template <>
struct coterie::versioned_codec<coterie::test::own_version> {
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static std::uint8_t version_of(const test::own_version& x) { return x.version; }
    static void encode(writer&, const test::own_version&, std::uint8_t) {}
    static coterie::expected<test::own_version, decode_error> decode(reader&,
                                                                     std::uint8_t version) {
        return test::own_version{version};
    }
};

template <std::uint8_t Newest>
struct coterie::versioned_codec<coterie::test::greeting<Newest>> {
    using greeting = test::greeting<Newest>;
    static constexpr std::uint8_t oldest = Newest == 1 ? 1 : Newest - 1;
    static constexpr std::uint8_t newest = Newest;

    static void encode(writer& w, const greeting& g, std::uint8_t version) {
        w.string(g.text);
        if (version >= 2) w.string(g.language);
    }
    static coterie::expected<greeting, decode_error> decode(reader& r, std::uint8_t version) {
        greeting g{.text = std::string(r.string())};
        if (version >= 2) g.language = r.string();
        return r.result(std::move(g));
    }
};

namespace coterie::test {

/// A node whose postbox keeps what comes in a vector.
inline callback<void(host&)> collecting(std::vector<postbox::event>& got) {
    return [&got](host& node) {
        node.add("mail", postbox()).value()->on_event([&got](const postbox::event& e) {
            got.push_back(e);
        });
    };
}

inline void post(host_cluster& nodes, const std::string& from, const std::string& to, parcel p,
                 channel via = channel::datagram) {
    nodes.at(from).find<postbox>("mail")->call([&](postbox&, steady_time, postbox::output& out) {
        out.messages.push_back({.to = to, .message = std::move(p), .via = via});
    });
}

/// Datagrams arrive, at other nodes and at the own one; a large one arrives as well.
inline void check_datagrams(host_cluster& nodes) {
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", collecting(at_a));
    nodes.start("b", collecting(at_b));
    post(nodes, "a", "b", {1, "to b"});
    post(nodes, "a", "a", {2, "to myself"});
    REQUIRE(nodes.run_until([&] { return at_a.size() == 1 && at_b.size() == 1; }));
    CHECK(at_b[0].from == "a");
    CHECK(at_b[0].content == parcel{1, "to b"});
    CHECK(at_a[0].from == "a");
    post(nodes, "b", "a", {3, std::string(300'000, 'x')});
    REQUIRE(nodes.run_until([&] { return at_a.size() == 2; }));
    CHECK(at_a[1].content.content.size() == 300'000);
    post(nodes, "a", "nobody", {4, "lost"});
    post(nodes, "a", "b", {5, "refuse me"});
    REQUIRE(nodes.run_until([&] { return nodes.at("b").status().refused == 1; }));
    CHECK(at_b.size() == 1);
}

/// What goes by the stream arrives in order and once, in both directions.
inline void check_streams(host_cluster& nodes) {
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", collecting(at_a));
    nodes.start("b", collecting(at_b));
    constexpr std::uint64_t count = 300;
    for (std::uint64_t i = 0; i < count; ++i) {
        const parcel p{i, std::string(i * i % 5'000, 'x')};
        post(nodes, "a", "b", p, channel::stream);
        post(nodes, "b", "a", p, channel::stream);
    }
    REQUIRE(nodes.run_until([&] { return at_a.size() == count && at_b.size() == count; }));
    const auto is_in_order = [](const std::vector<postbox::event>& got) {
        for (std::uint64_t i = 0; i < got.size(); ++i) {
            if (got[i].content.number != i || got[i].content.content.size() != i * i % 5'000)
                return false;
        }
        return true;
    };
    CHECK(is_in_order(at_a));
    CHECK(is_in_order(at_b));
}

/// Who restarts is told that his streams are gone, and so are those who sent to him; new ones work.
inline void check_broken_stream(host_cluster& nodes) {
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", collecting(at_a));
    nodes.start("b", collecting(at_b));
    post(nodes, "a", "b", {1, "before"}, channel::stream);
    REQUIRE(nodes.run_until([&] { return at_b.size() == 1; }));
    nodes.restart("b");
    const postbox& sender = nodes.at("a").find<postbox>("mail")->protocol();
    std::uint64_t number = 1;
    // The first ones may be lost with the old stream.
    REQUIRE(nodes.run_until([&] {
        if (at_b.size() < 2) post(nodes, "a", "b", {++number, "after"}, channel::stream);
        return at_b.size() >= 2;
    }));
    REQUIRE(nodes.run_until(
        [&] { return std::ranges::count(sender.streams, stream_state::broken) >= 1; }));
}

/// A number that was heard is on the disk, whenever its node is killed.
inline void check_promises(host_cluster& nodes, int restarts) {
    std::uint64_t heard = 0;
    std::set<std::uint64_t> all_heard;
    bool is_new = true;
    const auto program = [&](host& node) {
        node.add("promises", promiser()).value()->on_event([&](const promiser::event& e) {
            is_new = is_new && all_heard.insert(e.number).second;
            heard = std::max(heard, e.number);
        });
    };
    nodes.start("client", program);
    nodes.start("server", program);
    const auto ask = [&] {
        nodes.at("client")
            .find<promiser>("promises")
            ->call([](promiser&, steady_time, promiser::output& out) {
                out.messages.push_back({"server", {0, "more"}});
            });
    };
    for (int i = 0; i < restarts; ++i) {
        const std::uint64_t goal = heard + 5;
        REQUIRE(nodes.run_until([&] {
            ask();
            return heard >= goal;
        }));
        // Some questions are on their way, and some records.
        for (int more = 0; more < i % 4; ++more) ask();
        nodes.restart("server");
        const promiser& p = nodes.at("server").find<promiser>("promises")->protocol();
        REQUIRE(p.promised >= heard);
        REQUIRE(p.last >= p.promised);
        if (heard > 20) REQUIRE(p.snapshots == 1);
    }
    CHECK(is_new);
}

/// Lets a node greet another one. Returns: its protocol.
template <std::uint8_t Newest>
const greeter<Newest>& greet(host_cluster& nodes, const char* from, const char* to,
                             channel via = channel::datagram) {
    hosted<greeter<Newest>>* const there = nodes.at(from).find<greeter<Newest>>("greetings");
    there->call([&](greeter<Newest>&, steady_time, auto& out) {
        out.messages.push_back({.to = to, .message = {"hello", "Latin"}, .via = via});
    });
    return there->protocol();
}

/// Nodes are upgraded one after the other. Those of version 2 and of version 1 understand each other meanwhile.
inline void check_rolling_upgrade(host_cluster& nodes) {
    std::vector<std::string> at_a;
    std::vector<std::string> at_b;
    bool is_new = false;
    nodes.start("a", [&](host& node) {
        node.add("greetings", greeter<2>()).value()->on_event([&](const greeting<2>& g) {
            at_a.push_back(g.text + ", " + g.language);
        });
    });
    nodes.start("b", [&](host& node) {
        const auto keep = [&](const auto& g) { at_b.push_back(g.text + ", " + g.language); };
        if (is_new)
            node.add("greetings", greeter<2>()).value()->on_event(keep);
        else
            node.add("greetings", greeter<1>()).value()->on_event(keep);
    });
    greet<2>(nodes, "a", "b");
    REQUIRE(nodes.run_until([&] { return at_a.size() == 1; }));
    CHECK(at_b == std::vector<std::string>{"hello, unknown"});
    CHECK(at_a == std::vector<std::string>{"welcome, unknown"});
    is_new = true;
    nodes.restart("b");
    // b answers in the old version as long as it does not know that a is new, and a learns from the answer.
    REQUIRE(nodes.run_until([&] {
        greet<2>(nodes, "a", "b");
        return at_a.back() == "welcome, English" && at_b.back() == "hello, Latin";
    }));
    CHECK(nodes.at("a").status().undecodable == 0);
    CHECK(nodes.at("b").status().undecodable == 0);
}

/// A node that was not heard of is sent a version that it does not speak any more, and says so.
inline void check_unheard_version(host_cluster& nodes) {
    int welcomes = 0;
    nodes.start("old", [&](host& node) {
        node.add("greetings", greeter<2>()).value()->on_event([&](const greeting<2>& g) {
            welcomes += g.text == "welcome";
        });
    });
    nodes.start("new", [](host& node) { (void)node.add("greetings", greeter<3>()).value(); });
    const greeter<2>& old = greet<2>(nodes, "old", "new", channel::stream);
    REQUIRE(nodes.run_until([&] { return !old.streams.empty(); }));
    greet<2>(nodes, "old", "new", channel::stream);
    REQUIRE(nodes.run_until([&] { return welcomes == 1; }));
    CHECK(old.streams == std::vector{stream_state::broken});
    CHECK(nodes.at("new").status().undecodable == 1);
}

/// A node that is known to speak version 3 goes back to a program that does not.
inline void check_older_program(host_cluster& nodes) {
    int welcomes = 0;
    bool is_back = false;
    nodes.start("a", [&](host& node) {
        node.add("greetings", greeter<3>()).value()->on_event([&](const greeting<3>& g) {
            welcomes += g.text == "welcome";
        });
    });
    nodes.start("b", [&](host& node) {
        if (is_back)
            (void)node.add("greetings", greeter<2>()).value();
        else
            (void)node.add("greetings", greeter<3>()).value();
    });
    const auto is_welcome = [&] { return greet<3>(nodes, "a", "b"), welcomes > 0; };
    REQUIRE(nodes.run_until(is_welcome));
    is_back = true;
    nodes.restart("b");
    welcomes = 0;
    REQUIRE(nodes.run_until(is_welcome));
}

/// A message that no stream takes is refused aloud, and those around it arrive.
inline void check_too_large(host_cluster& nodes) {
    std::vector<postbox::event> at_a;
    std::vector<postbox::event> at_b;
    nodes.start("a", collecting(at_a));
    nodes.start("b", collecting(at_b));
    post(nodes, "a", "b", {1, "small"}, channel::stream);
    post(nodes, "a", "b", {2, std::string(17 << 20, 'x')}, channel::stream);
    post(nodes, "a", "b", {3, "small"}, channel::stream);
    REQUIRE(nodes.run_until([&] { return at_b.size() == 2; }));
    CHECK(at_b.back().content.number == 3);
    CHECK(nodes.at("a").find<postbox>("mail")->protocol().streams ==
          std::vector{stream_state::too_large});
}

/// A postbox that keeps what its host tells it, and that can write records.
struct measuring_postbox : postbox {
    using record = std::string;
    using snapshot = std::string;
    using output = protocol_output<address, message, event, record>;

    host_traits told{};
    std::size_t received_bytes = 0;

    void run_on(const host_traits& traits) { told = traits; }
    void restore(persist_token, const snapshot&) {}
    void replay(persist_token, const record&) {}
    coterie::expected<void, error> receive(const address&, const message& m, steady_time, output&) {
        received_bytes = m.content.size();
        return {};
    }
    void stream_changed(const address&, stream_state s, steady_time, output&) {
        streams.push_back(s);
    }
};

/// The largest message of `host_traits` arrives, and one more byte is refused. Requires: `max_message` of the hosts
/// is above 16 MiB, where the default limits of a decoder end.
inline void check_traits(host_cluster& nodes) {
    for (const char* name : {"a", "b"})
        nodes.start(name, [](host& node) { REQUIRE(node.add("mail", measuring_postbox())); });
    hosted<measuring_postbox>& a = *nodes.at("a").find<measuring_postbox>("mail");
    const measuring_postbox& b = nodes.at("b").find<measuring_postbox>("mail")->protocol();
    const host_traits told = a.protocol().told;
    CHECK(told.boot == nodes.at("a").boot());
    CHECK(told.max_record == record_log_options().max_record_bytes - 1);
    REQUIRE(told.max_message > decode_limits().max_elements);
    REQUIRE(told.max_message <= told.limits.max_elements);
    // The number of a parcel takes one byte, and the length of its content four.
    const std::size_t largest = told.max_message - 5;
    for (const std::size_t size : {largest + 1, largest}) {
        a.call([&](auto&, steady_time, auto& out) {
            out.messages.push_back(
                {.to = "b", .message = {0, std::string(size, 'x')}, .via = channel::stream});
        });
    }
    REQUIRE(
        nodes.run_until([&] { return b.received_bytes + nodes.at("b").status().undecodable > 0; }));
    CHECK(b.received_bytes == largest);
    CHECK(a.protocol().streams == std::vector{stream_state::too_large});
}

/// Timers of the program, in order; and what it says of itself.
inline void check_timers(host_cluster& nodes) {
    using namespace std::chrono_literals;
    std::vector<int> fired;
    std::optional<steady_time> begun;
    std::optional<steady_time> ended;
    nodes.start("a", [&](host& node) {
        (void)node.add("mail", postbox());
        begun = node.now();
        node.after(30ms, [&] { fired.push_back(3), ended = node.now(); });
        node.after(10ms, [&] { fired.push_back(1); });
        node.after(10ms, [&] { fired.push_back(2); });
        node.after(0ms, [&] { fired.push_back(0); });
    });
    REQUIRE(nodes.run_until([&] { return ended.has_value(); }));
    CHECK(fired == std::vector{0, 1, 2, 3});
    CHECK(*ended - *begun >= 30ms);
    CHECK(nodes.at("a").status_text().find("\nmail received=0") != std::string::npos);
    CHECK(nodes.at("a").add("mail", postbox()).error().code == host_errc::name_taken);
    CHECK(nodes.at("a").add("", postbox()).error().code == host_errc::bad_name);
}

/// A timer that is cancelled never fires, also if it is due together with the one that cancels it.
inline void check_cancelled_timers(host_cluster& nodes) {
    using namespace std::chrono_literals;
    std::vector<int> fired;
    nodes.start("a", [](host&) {});
    host& node = nodes.at("a");
    const steady_time due = node.now() + 10ms;
    host_timer second;
    const host_timer first = node.set_timer(due, [&] {
        fired.push_back(1);
        CHECK(node.cancel_timer(second));
    });
    second = node.set_timer(due, [&] { fired.push_back(2); });
    const host_timer third = node.set_timer(1ms, [&] { fired.push_back(3); });
    node.set_timer(due + 10ms, [&] { fired.push_back(4); });
    node.after(std::chrono::hours::max(), [&] { fired.push_back(5); });
    CHECK(node.cancel_timer(third));
    CHECK(!node.cancel_timer(third));
    CHECK(!node.cancel_timer({}));
    REQUIRE(nodes.run_until([&] { return fired.size() >= 2; }));
    CHECK(fired == std::vector{1, 4});
    CHECK(!node.cancel_timer(first));
}

}  // namespace coterie::test
