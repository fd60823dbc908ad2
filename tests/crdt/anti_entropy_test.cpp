// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/crdt/anti_entropy.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/or_set.hpp>

#include "core/bytes.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using coterie::crdt::anti_entropy_errc;

namespace {

using set = crdt::or_set<std::uint64_t, std::uint64_t>;
using node = crdt::anti_entropy<set, std::size_t>;

constexpr auto interval = 100ms;

using links_of_nodes = std::vector<std::vector<std::size_t>>;

/// How many entries a delta has.
std::uint64_t entries(const set& delta) { return delta.size(); }
std::uint64_t entries(const crdt::g_counter<std::size_t>& delta) {
    std::uint64_t n = 0;
    for (std::size_t r = 0; r < 15; ++r) n += delta.value_of(r) != 0 ? 1U : 0U;
    return n;
}
using rounds_by_key = crdt::lww_map<std::uint64_t, int, int, std::size_t>;
std::uint64_t entries(const rounds_by_key& delta) { return delta.rows(); }

/// Nodes with their links, and messages under way.
template <class State>
struct basic_network {
    using node = crdt::anti_entropy<State, std::size_t>;

    struct under_way {
        std::size_t from, to;
        typename node::message message;
    };
    std::vector<node> nodes;
    std::vector<under_way> messages;
    steady_time now{};
    std::uint64_t rows_sent = 0;

    explicit basic_network(const links_of_nodes& links, std::size_t max_deltas = 1024) {
        for (std::size_t i = 0; i < links.size(); ++i) {
            nodes.emplace_back(
                i + 1, links[i], State(),
                crdt::anti_entropy_options{.interval = interval, .max_deltas = max_deltas});
            with(i, [&](auto& n, auto& out) { n.start(now, out); });
        }
    }

    template <class F>
    void with(std::size_t i, F&& f) {
        typename node::output out;
        f(nodes[i], out);
        for (auto& m : out.messages) {
            if (m.message.delta.has_value()) rows_sent += entries(*m.message.delta);
            messages.push_back({i, m.to, std::move(m.message)});
        }
    }

    template <class F>
    void update(std::size_t i, F&& f) {
        REQUIRE(nodes[i].update(now, f).has_value());
    }
    void add(std::size_t i, std::uint64_t x) {
        update(i, [&](State& s) { return s.add(i + 1, x); });
    }

    void tick_all() {
        now += interval;
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            with(i, [&](auto& n, auto& out) { n.tick(now, out); });
        }
    }

    void deliver(const under_way& m) {
        with(m.to, [&](auto& n, auto& out) {
            REQUIRE(n.receive(m.from, m.message, now, out).has_value());
        });
    }

    /// All that is under way, and the answers.
    void deliver_all() {
        while (!messages.empty()) {
            const auto some = std::exchange(messages, {});
            for (const auto& m : some) deliver(m);
        }
    }

    [[nodiscard]] bool agree() const {
        return std::ranges::all_of(nodes,
                                   [&](const node& n) { return n.state() == nodes[0].state(); });
    }
};

using network = basic_network<set>;

links_of_nodes pair() { return {{1}, {0}}; }

/// Fifteen nodes: a binary tree, or a ring in which each knows the next two on both sides.
std::vector<std::vector<std::size_t>> tree() {
    std::vector<std::vector<std::size_t>> links(15);
    for (std::size_t i = 1; i < 15; ++i) {
        links[i].push_back((i - 1) / 2);
        links[(i - 1) / 2].push_back(i);
    }
    return links;
}
std::vector<std::vector<std::size_t>> mesh() {
    std::vector<std::vector<std::size_t>> links(15);
    for (std::size_t i = 0; i < 15; ++i)
        links[i] = {(i + 1) % 15, (i + 14) % 15, (i + 2) % 15, (i + 13) % 15};
    return links;
}

/// The experiment of arXiv:1803.02750, section V, with 15 nodes: in each round the nodes update, then all send, then
/// all of it arrives; and twelve quiet rounds. Gives the entries that were sent.
template <class State, class F>
std::uint64_t entries_sent(const links_of_nodes& links, int rounds, F&& update) {
    basic_network<State> net(links);
    net.tick_all();
    net.deliver_all();
    net.rows_sent = 0;
    for (int round = 0; round < rounds + 12; ++round) {
        if (round < rounds) update(net, round);
        net.tick_all();
        net.deliver_all();
    }
    REQUIRE(net.agree());
    for (const auto& n : net.nodes) {
        REQUIRE(n.status().buffered == 0);
        REQUIRE_FALSE(n.next_deadline().has_value());
    }
    return net.rows_sent;
}

/// Each node adds an element of its own a round.
std::uint64_t entries_of_a_set(const links_of_nodes& links) {
    std::uint64_t next = 0;
    return entries_sent<set>(links, 100, [&](auto& net, int) {
        for (std::size_t i = 0; i < 15; ++i) net.add(i, next++);
    });
}

/// Each node counts once a round.
std::uint64_t entries_of_a_counter(const links_of_nodes& links) {
    using counter = crdt::g_counter<std::size_t>;
    return entries_sent<counter>(links, 100, [](auto& net, int) {
        for (std::size_t i = 0; i < 15; ++i)
            net.update(i, [i](counter& c) { return c.increment(i); });
    });
}

/// Of a thousand keys, each of which belongs to a node, so many in a hundred are written each round.
std::uint64_t entries_of_a_map(const links_of_nodes& links, std::uint64_t percent) {
    return entries_sent<rounds_by_key>(links, 30, [percent](auto& net, int round) {
        const std::uint64_t written = 10 * percent;
        const std::uint64_t first = static_cast<std::uint64_t>(round) * written;
        for (std::uint64_t n = 0; n < written; ++n) {
            const std::uint64_t key = (first + n) % 1000;
            const std::size_t owner = key % 15;
            net.update(owner,
                       [&](rounds_by_key& m) { return m.assign_at(owner, round, key, round); });
        }
    });
}

/// The same where nodes send all that they got on to everybody.
std::uint64_t entries_sent_without(const links_of_nodes& links) {
    struct plain {
        std::set<std::uint64_t> state, news;
    };
    std::vector<plain> nodes(links.size());
    std::uint64_t sent = 0, next = 0;
    for (int round = 0; round < 112; ++round) {
        if (round < 100) {
            for (auto& n : nodes) {
                n.state.insert(next);
                n.news.insert(next++);
            }
        }
        std::vector<plain> arrived(nodes.size());
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            for (const std::size_t to : links[i]) {
                sent += nodes[i].news.size();
                arrived[to].news.insert(nodes[i].news.begin(), nodes[i].news.end());
            }
        }
        for (std::size_t i = 0; i < nodes.size(); ++i) {
            // A delta group is kept if any of it was new.
            const bool is_new = !std::ranges::includes(nodes[i].state, arrived[i].news);
            nodes[i].state.insert(arrived[i].news.begin(), arrived[i].news.end());
            nodes[i].news = is_new ? arrived[i].news : std::set<std::uint64_t>();
        }
    }
    return sent;
}

}  // namespace

TEST_CASE("anti-entropy has the shape of a protocol") {
    STATIC_REQUIRE(protocol<node>);
    STATIC_REQUIRE_FALSE(persistent_protocol<node>);
    STATIC_REQUIRE(encodable<node::message>);
}

TEST_CASE("in the experiment of Enes et al. no more entries are sent than with both rules",
          "[slow]") {
    CHECK(entries_of_a_set(tree()) == 21'000);
    CHECK(entries_of_a_set(mesh()) == 69'000);
    CHECK(entries_of_a_counter(tree()) == 21'000);
    CHECK(entries_of_a_counter(mesh()) == 69'000);
    for (const std::uint64_t percent : {10U, 30U, 60U, 100U}) {
        CHECK(entries_of_a_map(tree(), percent) == 4'200 * percent);
        CHECK(entries_of_a_map(mesh(), percent) == 13'800 * percent);
    }
}

TEST_CASE("in a mesh at least sixty times fewer entries are sent than without the two rules",
          "[slow]") {
    CHECK(entries_sent_without(mesh()) >= 60 * entries_of_a_set(mesh()));
}

TEST_CASE("messages are lost, repeated and reordered, and all agree in the end", "[slow]") {
    std::mt19937_64 random(test::seed());
    for (int run = 0; run < 30; ++run) {
        const bool is_small = random() % 2 == 0;
        network net(random() % 2 == 0 ? mesh() : tree(), is_small ? 2 : 1024);
        std::uint64_t next = 0;
        std::vector<network::under_way> old;
        for (int round = 0; round < 40; ++round) {
            for (std::size_t i = 0; i < 15; ++i) {
                if (random() % 3 == 0) net.add(i, next++);
                if (random() % 10 == 0) {
                    REQUIRE(
                        net.nodes[i]
                            .update(net.now,
                                    [&](set& s) { return s.remove(i + 1, random() % (next + 1)); })
                            .has_value());
                }
            }
            net.tick_all();
            auto some = std::exchange(net.messages, {});
            std::ranges::shuffle(some, random);
            for (const auto& m : some) {
                if (random() % 3 == 0) {
                    old.push_back(m);
                    continue;
                }
                net.deliver(m);
                if (!old.empty() && random() % 4 == 0) net.deliver(old[random() % old.size()]);
            }
            for (const auto& n : net.nodes) REQUIRE(n.status().buffered <= (is_small ? 2 : 1024));
        }
        for (int round = 0; round < 30 && (round < 2 || !net.agree()); ++round) {
            net.tick_all();
            net.deliver_all();
        }
        REQUIRE(net.agree());
        for (int round = 0; round < 3; ++round) {
            net.tick_all();
            net.deliver_all();
        }
        for (const auto& n : net.nodes) {
            CHECK(n.status().buffered == 0);
            CHECK_FALSE(n.next_deadline().has_value());
        }
    }
}

TEST_CASE(
    "a network that loses every third message, or any other n-th, does not keep replicas apart") {
    for (std::size_t each = 3; each <= 8; ++each) {
        for (std::size_t phase = 0; phase < each; ++phase) {
            CAPTURE(each, phase);
            network net({{1, 2}, {0, 2}, {0, 1}});
            std::size_t sent = phase;
            for (std::uint64_t round = 0; round < 300; ++round) {
                if (round < 3) net.add(round, round);
                net.tick_all();
                while (!net.messages.empty()) {
                    const auto some = std::exchange(net.messages, {});
                    for (const auto& m : some) {
                        if (++sent % each != 0) net.deliver(m);
                    }
                }
            }
            CHECK(net.agree());
            for (const node& n : net.nodes) CHECK_FALSE(n.next_deadline().has_value());
        }
    }
}

TEST_CASE("a peer that was silent for too long gets the whole state (horde#90)") {
    network net(pair(), 4);
    net.deliver_all();
    for (std::uint64_t x = 0; x < 40; ++x) {
        net.add(0, x);
        net.tick_all();
        net.messages.clear();  // nothing arrives
        CHECK(net.nodes[0].status().buffered <= 4);
    }
    CHECK(net.nodes[0].status().buffered == 0);
    net.tick_all();
    net.deliver_all();
    CHECK(net.nodes[0].status().states_sent == 2);
    CHECK(net.nodes[1].state().size() == 40);
    CHECK(net.agree());
}

TEST_CASE("peers that respond get no whole state, however many updates a round trip has") {
    const std::size_t max_deltas = GENERATE(1U, 2U, 3U, 16U);
    const links_of_nodes triangle{{1, 2}, {0, 2}, {0, 1}};
    const links_of_nodes chain{{1}, {0, 2}, {1}};
    for (const links_of_nodes& links : {triangle, chain}) {
        network net(links, max_deltas);
        net.deliver_all();
        for (std::uint64_t x = 0; x < 1000; ++x) {
            net.add(x % 7 == 0 ? 1 : 0, x);
            if (x % 50 == 0) net.tick_all();
            if (x % 200 == 0) net.deliver_all();
        }
        for (int round = 0; round < 3; ++round) {
            net.tick_all();
            net.deliver_all();
        }
        for (const node& n : net.nodes) {
            CHECK(n.state().size() == 1000);
            CHECK(n.status().states_sent == n.status().peers);
        }
    }
}

TEST_CASE("a state that is lost again is sent again") {
    network net(pair());
    net.messages.clear();
    net.add(0, 7);
    for (int round = 0; round < 5; ++round) {
        net.tick_all();
        // Only questions and answers arrive.
        while (!net.messages.empty()) {
            for (const auto& m : std::exchange(net.messages, {}))
                if (!m.message.delta.has_value() || m.message.delta->empty()) net.deliver(m);
        }
        CHECK_FALSE(net.agree());
        REQUIRE(net.nodes[0].next_deadline().has_value());
    }
    net.tick_all();
    net.deliver_all();
    CHECK(net.agree());
}

TEST_CASE("what was not acknowledged is sent again, at each interval and not before") {
    network net(pair());
    net.tick_all();
    net.deliver_all();
    net.add(0, 7);
    node::output out;
    net.nodes[0].tick(net.now, out);
    REQUIRE(out.messages.size() == 1);
    CHECK(out.messages[0].message.delta->size() == 1);
    CHECK(net.nodes[0].next_deadline() == net.now + interval);
    out.clear();
    net.nodes[0].tick(net.now + interval - 1ns, out);
    CHECK(out.messages.empty());
    net.nodes[0].tick(net.now + interval, out);
    CHECK(out.messages.size() == 1);
}

TEST_CASE("nothing goes back to where it came from") {
    network net(pair());
    net.tick_all();
    net.deliver_all();
    net.rows_sent = 0;
    net.add(0, 7);
    for (int round = 0; round < 5; ++round) {
        net.tick_all();
        net.deliver_all();
    }
    CHECK(net.rows_sent == 1);
}

TEST_CASE("what a peer changed is told, once and no more than that") {
    network net(pair());
    net.tick_all();
    net.deliver_all();
    net.add(0, 7);
    net.now += interval;
    node::output out, at_1;
    net.nodes[0].tick(net.now, out);
    REQUIRE(net.nodes[1].receive(0, out.messages[0].message, net.now, at_1).has_value());
    REQUIRE(at_1.events.size() == 1);
    CHECK(at_1.events[0].event.delta.contains(7));
    REQUIRE(net.nodes[1].receive(0, out.messages[0].message, net.now, at_1).has_value());
    CHECK(at_1.events.size() == 1);
    CHECK(at_1.messages.size() == 2);
}

TEST_CASE("messages that make no sense are refused and counted, and change nothing") {
    network net(pair());
    net.tick_all();
    net.deliver_all();
    net.add(0, 7);
    node::output out;
    auto& n = net.nodes[0];
    const set before = n.state();
    crdt::anti_entropy_status expected = n.status();
    const auto refuses = [&](anti_entropy_errc cause, std::size_t from, const node::message& m) {
        CHECK(n.receive(from, m, net.now, out) == coterie::unexpected(cause));
    };
    constexpr std::uint64_t most = ~std::uint64_t{0};
    refuses(anti_entropy_errc::unknown_peer, 5, {1, 1, std::nullopt});
    refuses(anti_entropy_errc::never_sent, 1, {1, 3, std::nullopt});  // the one that waits
    refuses(anti_entropy_errc::never_sent, 1, {1, most, std::nullopt, most});
    refuses(anti_entropy_errc::never_sent, 1, {1, 0, std::nullopt, most});
    refuses(anti_entropy_errc::ends_too_early, 1, {2, 0, set(), 1});
    refuses(anti_entropy_errc::ends_too_early, 1, {2, most - 1, set(), most});
    set other;
    (void)other.add(1, 8);  // as replica 1, which is node 0's own
    refuses(anti_entropy_errc::reused_dot, 1, {2, 1, other});
    expected.refused_unknown_peer = 1;
    expected.refused_never_sent = 3;
    expected.refused_ends_too_early = 2;
    expected.refused_reused_dot = 1;
    CHECK(n.status() == expected);
    CHECK(n.state() == before);
    CHECK(out.messages.empty());
    CHECK(out.events.empty());
    // An answer to an earlier life of this process says nothing.
    CHECK(n.receive(1, {77, 99, std::nullopt}, net.now, out).has_value());
    CHECK(n.status() == expected);
}

TEST_CASE("a status tells who lacks something, and what it cost") {
    network net(pair());
    CHECK(to_string(net.nodes[0].status()) ==
          "peers=1 peers_behind=1 buffered=0 early=0 deltas_sent=0 states_sent=1 questions_sent=0 "
          "refused_unknown_peer=0 refused_never_sent=0 refused_ends_too_early=0 "
          "refused_reused_dot=0");
    net.deliver_all();
    CHECK(net.nodes[0].status().peers_behind == 0);
    net.add(0, 7);
    CHECK(net.nodes[0].status().peers_behind == 1);
    CHECK(net.nodes[0].status().buffered == 1);
    net.tick_all();
    const auto first = std::exchange(net.messages, {});
    net.add(0, 8);
    net.tick_all();
    net.deliver(net.messages.front());  // overtakes the first
    CHECK(net.nodes[1].status().early == 1);
    CHECK(net.nodes[0].status().deltas_sent == 2);
    CHECK(net.nodes[0].status().questions_sent == 1);
    net.deliver(first.front());
    CHECK(net.nodes[1].status().early == 0);
    net.deliver_all();
    CHECK(net.nodes[0].status().peers_behind == 0);
    CHECK(net.nodes[0].status().buffered == 0);
    CHECK(net.agree());
}

TEST_CASE("an update that fails sends nothing") {
    network net(pair());
    net.tick_all();
    net.deliver_all();
    const auto failed =
        net.nodes[0].update(net.now, [](set&) -> coterie::expected<set, crdt::crdt_errc> {
            return coterie::unexpected(crdt::crdt_errc::dots_exhausted);
        });
    CHECK(failed == coterie::unexpected(crdt::crdt_errc::dots_exhausted));
    CHECK_FALSE(net.nodes[0].next_deadline().has_value());
}

TEST_CASE("peers come and go") {
    network net(links_of_nodes{{1}, {0}, {}});
    net.add(0, 7);
    net.nodes[0].add_peer(2);
    net.nodes[2].add_peer(0);
    for (int round = 0; round < 3; ++round) {
        net.tick_all();
        net.deliver_all();
    }
    CHECK(net.agree());
    net.nodes[0].remove_peer(1);
    net.add(0, 8);
    net.tick_all();
    net.deliver_all();
    CHECK(net.nodes[0].status().buffered == 0);
    CHECK(net.nodes[2].state().contains(8));
    CHECK_FALSE(net.nodes[1].state().contains(8));
}

TEST_CASE("a peer that comes back gets the whole state, whatever late answers it gives") {
    const std::uint64_t updates =
        GENERATE(0U, 9U);  // before the next tick: none, or more than are kept
    network net(pair(), 4);
    net.tick_all();
    net.deliver_all();
    net.add(0, 7);
    net.tick_all();
    const auto last = std::exchange(net.messages, {});
    net.nodes[0].remove_peer(1);
    net.deliver(last.at(0));
    const auto late = std::exchange(net.messages, {}).at(0);  // its answer
    REQUIRE(late.to == 0);
    net.add(0, 8);
    net.tick_all();
    net.nodes[0].add_peer(1);
    for (std::uint64_t x = 0; x < updates; ++x) net.add(0, 100 + x);
    const auto answer_late = [&] {
        node::output out;
        (void)net.nodes[0].receive(1, late.message, net.now, out);
    };
    answer_late();
    net.tick_all();
    REQUIRE(net.messages.size() == 1);
    net.messages.clear();  // the state is lost
    answer_late();
    for (int round = 0; round < 5; ++round) {
        net.tick_all();
        net.deliver_all();
    }
    CHECK(net.nodes[1].state().contains(8));
    CHECK(net.agree());
    CHECK(net.nodes[0].status().peers_behind == 0);
}

TEST_CASE("a state that takes long is sent once, since no question overtakes it") {
    struct under_way {
        steady_time arrival;
        std::size_t from;
        node::message message;
    };
    set large;
    for (std::uint64_t x = 0; x < 100; ++x) REQUIRE(large.add(1, x).has_value());
    node nodes[] = {{1, {1}, large}, {2, {0}}};
    std::vector<under_way> network;
    steady_time now{};
    steady_time stream_is_free[2]{};
    node::output out;
    const auto send = [&](std::size_t from) {
        for (auto& m : out.messages) {
            steady_time arrival = now + 1ms;
            const bool is_state = m.message.delta.has_value() && m.message.delta->size() >= 100;
            if (m.via == channel::stream || is_state) {  // too large for a datagram
                steady_time& free = stream_is_free[from];
                arrival = free = std::max(free, now) + (is_state ? 3s : 1ms);
            }
            network.push_back({arrival, from, std::move(m.message)});
        }
        out.clear();
    };
    for (const std::size_t i : {0U, 1U}) {
        nodes[i].start(now, out);
        send(i);
    }
    for (std::uint64_t x = 100; now < steady_time(10s); now += 10ms) {
        if (now < steady_time(5s) && now.time_since_epoch() % 500ms == 0ms)
            REQUIRE(nodes[0].update(now, [&](set& s) { return s.add(1, x++); }).has_value());
        for (const std::size_t i : {0U, 1U}) {
            nodes[i].tick(now, out);
            send(i);
        }
        for (const auto& m : std::exchange(network, {})) {
            if (m.arrival > now) {
                network.push_back(m);
                continue;
            }
            REQUIRE(nodes[1 - m.from].receive(m.from, m.message, now, out).has_value());
            send(1 - m.from);
        }
    }
    CHECK(nodes[0].status().states_sent == 1);
    CHECK(nodes[1].state().size() == 110);
    CHECK(nodes[0].status().peers_behind == 0);
    CHECK(nodes[0].state() == nodes[1].state());
}

TEST_CASE("a message decodes to what it was, and nothing else does") {
    network net(pair());
    net.add(0, 7);
    net.tick_all();
    std::vector<node::message> messages{{}, {1, 2, std::nullopt, 3, 4}};
    for (const auto& m : net.messages) messages.push_back(m.message);
    for (const node::message& m : messages) {
        const std::vector<std::byte> bytes = encode(m);
        CHECK(decode<node::message>(bytes) == m);
        for (std::size_t size = 0; size < bytes.size(); ++size)
            REQUIRE_FALSE(decode<node::message>(std::span(bytes).first(size)).has_value());
        for (std::size_t bit = 0; bit < 8 * bytes.size(); ++bit) {
            std::vector<std::byte> changed = bytes;
            changed[bit / 8] ^= static_cast<std::byte>(1U << bit % 8);
            REQUIRE_FALSE(decode<node::message>(changed).has_value());
        }
    }
}

TEST_CASE("the bytes of a message are these, for ever") {
    using message = crdt::anti_entropy_message<crdt::g_counter<std::uint8_t>>;
    crdt::g_counter<std::uint8_t> delta;
    REQUIRE(delta.increment(5, 300).has_value());
    CHECK(test::to_hex(encode(message{1, 2, std::nullopt, 3, 400})) == "019003030200b8dad3f6");
    CHECK(test::to_hex(encode(message{1, 3, delta, 2})) == "01000203010105ac02b91447c3");
}

TEST_CASE(
    "a peer that has lost what it had acknowledged gets all again, and takes no delta with a gap") {
    using message = node::message;
    node here(1, {1});
    std::optional<node> there;
    const auto begin_anew = [&](std::uint64_t session) {
        there.emplace(session, std::vector<std::size_t>{0});
    };
    begin_anew(2);
    steady_time now{};
    // What `here` sends to its peer, and what that answers.
    const auto deliver = [&](const message& m) {
        node::output out;
        REQUIRE(there->receive(0, m, now, out).has_value());
        return out.messages.at(0).message;
    };
    const auto answered = [&](const message& m) {
        node::output out;
        REQUIRE(here.receive(1, m, now, out).has_value());
    };
    const auto next = [&] {
        now += interval;
        node::output out;
        here.tick(now, out);
        REQUIRE(out.messages.size() == 1);
        return out.messages[0].message;
    };
    const auto add = [&](std::uint64_t x) {
        REQUIRE(here.update(now, [&](set& s) { return s.add(1, x); }).has_value());
    };

    add(10);
    const message late = deliver(next());
    answered(late);
    begin_anew(3);
    add(11);
    const message gap = deliver(next());
    CHECK(there->state().empty());
    CHECK(gap.up_to == 0);
    answered(gap);
    answered(late);  // an answer of the earlier life, repeated, changes nothing
    answered(deliver(next()));
    answered(deliver(next()));
    CHECK(there->state() == here.state());
    CHECK_FALSE(here.next_deadline().has_value());

    // One that says hello gets all, though nothing is new.
    begin_anew(4);
    node::output hello;
    there->start(now, hello);
    node::output out;
    REQUIRE(here.receive(1, hello.messages.at(0).message, now, out).has_value());
    answered(deliver(next()));
    CHECK(there->state() == here.state());
}
