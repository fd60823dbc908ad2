// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>

#include "core/child.hpp"
#include "core/protocol_archetype.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using coterie::channel;
using coterie::outgoing;
using coterie::outgoing_event;
using coterie::persist_request;
using coterie::persist_token;
using coterie::persistent_protocol;
using coterie::protocol;
using coterie::protocol_output;
using coterie::snapshot_request;
using coterie::steady_time;
using coterie::stream_protocol;
using coterie::stream_state;
using coterie::test::broken_precondition;
using coterie::test::courier;
using coterie::test::courier_errc;
using coterie::test::courier_status;

namespace {

constexpr steady_time at(std::chrono::nanoseconds t) { return steady_time(t); }

// --- what is a protocol, and what is not -------------------------------------------------------------

struct no_status {
    void append_to(std::string&) const;
};

// The shape without storage; what follows takes one part away or bends it.
struct complete {
    using address = int;
    using message = std::string;
    using error = int;
    using output = protocol_output<int, std::string, int>;
    void start(steady_time, output&);
    coterie::expected<void, error> receive(const address&, const message&, steady_time, output&);
    void tick(steady_time, output&);
    std::optional<steady_time> next_deadline() const;
    no_status status() const;
};

struct without_address {
    using message = std::string;
    using error = int;
    using output = complete::output;
    void start(steady_time, output&);
    coterie::expected<void, error> receive(int, const message&, steady_time, output&);
    void tick(steady_time, output&);
    std::optional<steady_time> next_deadline() const;
    no_status status() const;
};
struct without_start : complete {
    void start() = delete;
};
struct without_tick : complete {
    void tick() = delete;
};
struct without_status : complete {
    void status() = delete;
};
struct status_without_text : complete {
    int status() const;
};
struct status_changes_it : complete {
    no_status status();
};
struct receives_nothing : complete {
    void receive(int, const std::string&, steady_time, output&);
};
struct fails_otherwise : complete {
    coterie::expected<void, std::string> receive(int, const std::string&, steady_time, output&);
};
struct takes_messages_apart : complete {
    coterie::expected<void, int> receive(int, std::string&, steady_time, output&);
};
struct deadline_changes_it : complete {
    std::optional<steady_time> next_deadline();
};
struct deadline_always : complete {
    steady_time next_deadline() const;
};
struct wall_deadline : complete {
    std::optional<coterie::wall_time> next_deadline() const;
};
struct own_output : complete {
    struct output {
        std::vector<int> messages;
        std::vector<int> events;
        void clear();
    };
    void start(steady_time, output&);
    coterie::expected<void, int> receive(int, const std::string&, steady_time, output&);
    void tick(steady_time, output&);
};
struct output_without_clear : complete {
    struct output {
        std::vector<int> messages;
        std::vector<int> events;
    };
    void start(steady_time, output&);
    coterie::expected<void, int> receive(int, const std::string&, steady_time, output&);
    void tick(steady_time, output&);
};

// The shape with storage.
struct persisting : complete {
    using record = int;
    using snapshot = std::string;
    using output = protocol_output<int, std::string, int, int, std::string>;
    void start(steady_time, output&);
    coterie::expected<void, int> receive(int, const std::string&, steady_time, output&);
    void tick(steady_time, output&);
    void restore(persist_token, const snapshot&);
    void replay(persist_token, const record&);
    void persisted(persist_token, steady_time, output&);
};
struct without_restore : persisting {
    void restore() = delete;
};
struct without_replay : persisting {
    void replay() = delete;
};
struct without_persisted : persisting {
    void persisted() = delete;
};
struct persists_without_records : persisting {
    using output = complete::output;
    void start(steady_time, output&);
    coterie::expected<void, int> receive(int, const std::string&, steady_time, output&);
    void tick(steady_time, output&);
    void persisted(persist_token, steady_time, output&);
};

struct with_streams : complete {
    void stream_changed(int, stream_state, steady_time, output&);
};
struct streams_without_state : complete {
    void stream_changed(int, steady_time, output&);
};

template <class O>
concept has_records = requires(O& out) { out.records; };
template <class O>
concept has_snapshot = requires(O& out) { out.snapshot; };

// --- a driver ----------------------------------------------------------------------------------------

// Calls `use` for each that waits for nothing after a token, and keeps the rest.
template <class T, class Use>
void release(std::vector<T>& waiting, persist_token durable, Use&& use) {
    std::vector<T> rest;
    for (T& x : std::exchange(waiting, {})) {
        if (x.after <= durable) {
            use(x);
        } else {
            rest.push_back(std::move(x));
        }
    }
    waiting = std::move(rest);
}

// A disk that takes its time. A crash spares what is durable, and some of what was to be written next.
class slow_disk {
public:
    /// Begins to write. Returns: false where a token does not follow on the last one.
    bool write(courier::output& out) {
        bool are_in_order = true;
        for (auto& request : out.records) {
            are_in_order = are_in_order && request.token == last_ + 1;
            last_ = request.token;
            records_.push_back(std::move(request));
        }
        if (out.snapshot.has_value()) next_snapshot_ = std::move(out.snapshot);
        return are_in_order;
    }

    /// More of what was to be written is durable now, up to a token.
    void advance(persist_token up_to) {
        for (const auto& [token, record] : records_) {
            if (token > durable_ && token <= up_to && record.text.has_value())
                notes_.push_back(*record.text);
        }
        durable_ = up_to;
        if (!next_snapshot_.has_value() || next_snapshot_->covers > durable_) return;
        snapshot_ = std::exchange(next_snapshot_, std::nullopt);
        std::erase_if(records_, [this](const auto& r) { return r.token <= snapshot_->covers; });
    }

    /// What a program finds when it starts again.
    void recover(courier& protocol) {
        std::erase_if(records_, [this](const auto& r) { return r.token > durable_; });
        next_snapshot_.reset();
        last_ = durable_;
        if (snapshot_.has_value()) protocol.restore(snapshot_->covers, snapshot_->snapshot);
        for (const auto& [token, record] : records_) protocol.replay(token, record);
    }

    [[nodiscard]] persist_token last() const { return last_; }
    [[nodiscard]] persist_token durable() const { return durable_; }
    [[nodiscard]] std::size_t records() const { return records_.size(); }
    /// The texts of all notes that were ever durable, in the order of their numbers.
    [[nodiscard]] const std::vector<std::string>& notes() const { return notes_; }

private:
    std::optional<snapshot_request<courier::snapshot>> snapshot_, next_snapshot_;
    std::vector<persist_request<courier::record>> records_;
    persist_token last_ = 0;
    persist_token durable_ = 0;
    std::vector<std::string> notes_;
};

// What a node is made of besides its protocol: a disk and an application, which a crash spares, and what waits for
// the disk, which it does not.
struct machine {
    courier protocol;
    slow_disk disk{};
    persist_token told = 0;
    std::vector<outgoing<int, courier::message>> messages{};
    std::vector<outgoing_event<courier::event>> events{};
    std::vector<courier::event> application{};
    int crashes = 0;
};

struct packet {
    int to;
    courier::message message;
};

// What a protocol could get wrong: it changes what is asked for, and knows what is durable.
using mistake = void (*)(courier::output&, persist_token durable);

// Drives two couriers, 0 and 1, as protocol.hpp says, in a bad world. Packets are lost, repeated and overtaken. The
// disks write a part of what waits, and tell of it later; the nodes go on meanwhile. Both crash at any point.
class world {
public:
    struct troubles {
        double loss = 0;
        double repeat = 0;
        double crash = 0;
        mistake planted = nullptr;
    };

    world(std::uint64_t seed, troubles t) : troubles_(t), random_(seed, "world") {
        for (int node : {0, 1}) call(node, [this](courier& c) { c.start(now_, out_); });
    }

    /// Each node sends notes until so many are durable; and lets happen what then happens.
    /// Returns: whether there was an end to it.
    bool run(std::size_t notes) {
        for (int steps = 0; steps < 100'000; ++steps) {
            bool is_done = network_.empty();
            for (const int node : {0, 1}) {
                const machine& m = at(node);
                if (m.disk.notes().size() < notes) send(node);
                is_done = is_done && m.disk.notes().size() >= notes && m.told == m.disk.last() &&
                          m.protocol.status().waiting == 0;
            }
            if (is_done) return true;
            step(uniform_between(random_, 0, 1));
        }
        return false;
    }

    [[nodiscard]] const machine& at(int node) const {
        return machines_[static_cast<std::size_t>(node)];
    }
    machine& at(int node) { return machines_[static_cast<std::size_t>(node)]; }

    /// Whether each note that was durable at its sender was delivered under its number, and the application saw
    /// them in order, none twice, and missed at most one for each crash.
    [[nodiscard]] bool kept_its_promise(int receiver) const {
        const machine& m = at(receiver);
        const auto& sent = at(1 - receiver).disk.notes();
        std::uint64_t last = 0;
        for (const auto& [number, text] : m.application) {
            if (number <= last || number > sent.size() || text != sent[number - 1]) return false;
            last = number;
        }
        return m.protocol.status().delivered == sent.size() &&
               m.application.size() + static_cast<std::size_t>(m.crashes) >= sent.size();
    }

    std::uint64_t refused = 0;
    bool are_tokens_in_order = true;

private:
    void send(int node) {
        call(node, [this](courier& c) {
            if (c.send("note " + std::to_string(next_note_), now_, out_).has_value()) ++next_note_;
        });
    }

    void step(int node) {
        now_ += std::chrono::microseconds(uniform_between(random_, 1, 1000));
        machine& m = at(node);
        if (bernoulli(random_, troubles_.crash)) return crash(node);
        switch (uniform_between(random_, 0, 2)) {
            case 0: deliver(); break;
            case 1:
                m.disk.advance(uniform_between(random_, m.disk.durable(), m.disk.last()));
                send_what_may_leave(node);
                break;
            default:
                if (m.told == m.disk.durable()) break;
                m.told = m.disk.durable();
                call(node, [&](courier& c) { c.persisted(m.told, now_, out_); });
        }
        for (const int each : {0, 1}) {
            const auto due = at(each).protocol.next_deadline();
            if (due.has_value() && now_ >= *due)
                call(each, [this](courier& c) { c.tick(now_, out_); });
        }
    }

    void deliver() {
        if (network_.empty()) return;
        const auto place = network_.begin() +
                           uniform_between(random_, std::ptrdiff_t{0}, std::ssize(network_) - 1);
        packet p = *place;
        if (!bernoulli(random_, troubles_.repeat)) network_.erase(place);
        if (bernoulli(random_, troubles_.loss)) return;
        call(p.to, [&](courier& c) {
            refused += c.receive(1 - p.to, p.message, now_, out_).has_value() ? 0U : 1U;
        });
    }

    void crash(int node) {
        machine& m = at(node);
        ++m.crashes;
        m.messages.clear();
        m.events.clear();
        m.disk.advance(uniform_between(random_, m.disk.durable(), m.disk.last()));
        m.protocol = courier(1 - node, 10ms);
        m.disk.recover(m.protocol);
        m.told = m.disk.durable();
        call(node, [this](courier& c) { c.start(now_, out_); });
    }

    template <class F>
    void call(int node, F&& f) {
        machine& m = at(node);
        f(m.protocol);
        if (troubles_.planted != nullptr) troubles_.planted(out_, m.disk.durable());
        are_tokens_in_order = m.disk.write(out_) && are_tokens_in_order;
        std::ranges::move(out_.messages, std::back_inserter(m.messages));
        std::ranges::move(out_.events, std::back_inserter(m.events));
        out_.clear();
        send_what_may_leave(node);
    }

    void send_what_may_leave(int node) {
        machine& m = at(node);
        release(m.messages, m.disk.durable(), [this](auto& message) {
            network_.push_back({message.to, std::move(message.message)});
        });
        release(m.events, m.disk.durable(),
                [&m](auto& event) { m.application.push_back(std::move(event.event)); });
    }

    troubles troubles_;
    coterie::rng random_;
    steady_time now_{};
    std::array<machine, 2> machines_{machine{courier(1, 10ms)}, machine{courier(0, 10ms)}};
    std::vector<packet> network_;
    courier::output out_;
    int next_note_ = 1;
};

/// Whether one of a thousand worlds with crashes shows the harm that a mistake does.
bool is_found_out(mistake planted) {
    for (std::uint64_t seed = 0; seed < 1000; ++seed) {
        world w(seed, {.loss = 0.2, .repeat = 0.2, .crash = 0.02, .planted = planted});
        if (!w.run(50) || !w.kept_its_promise(0) || !w.kept_its_promise(1)) return true;
    }
    return false;
}

}  // namespace

TEST_CASE("a protocol has every part of the shape, and exactly that shape") {
    STATIC_REQUIRE(protocol<complete>);
    STATIC_REQUIRE(protocol<courier>);
    STATIC_REQUIRE(protocol<own_output>);
    STATIC_REQUIRE(coterie::monitored_protocol<complete>);
    STATIC_REQUIRE_FALSE(protocol<without_address>);
    STATIC_REQUIRE_FALSE(protocol<without_start>);
    STATIC_REQUIRE_FALSE(protocol<without_tick>);
    STATIC_REQUIRE_FALSE(coterie::monitored_protocol<without_status>);
    STATIC_REQUIRE_FALSE(coterie::monitored_protocol<status_without_text>);
    STATIC_REQUIRE_FALSE(coterie::monitored_protocol<status_changes_it>);
    STATIC_REQUIRE_FALSE(protocol<receives_nothing>);
    STATIC_REQUIRE_FALSE(protocol<fails_otherwise>);
    STATIC_REQUIRE_FALSE(protocol<takes_messages_apart>);
    STATIC_REQUIRE_FALSE(protocol<deadline_changes_it>);
    STATIC_REQUIRE_FALSE(protocol<deadline_always>);
    STATIC_REQUIRE_FALSE(protocol<wall_deadline>);
    STATIC_REQUIRE_FALSE(protocol<output_without_clear>);
    STATIC_REQUIRE_FALSE(protocol<int>);
}

TEST_CASE("a persistent protocol also takes back what it wrote, and has records in its output") {
    STATIC_REQUIRE(persistent_protocol<courier>);
    STATIC_REQUIRE(persistent_protocol<persisting>);
    STATIC_REQUIRE(coterie::recoverable_protocol<persisting>);
    STATIC_REQUIRE_FALSE(persistent_protocol<complete>);
    STATIC_REQUIRE(protocol<without_restore>);
    STATIC_REQUIRE_FALSE(coterie::recoverable_protocol<without_restore>);
    STATIC_REQUIRE(protocol<without_replay>);
    STATIC_REQUIRE_FALSE(coterie::recoverable_protocol<without_replay>);
    STATIC_REQUIRE(protocol<without_persisted>);
    STATIC_REQUIRE_FALSE(persistent_protocol<without_persisted>);
    STATIC_REQUIRE(protocol<persists_without_records>);
    STATIC_REQUIRE_FALSE(persistent_protocol<persists_without_records>);
}

TEST_CASE("a stream protocol is told of its streams") {
    STATIC_REQUIRE(stream_protocol<with_streams>);
    STATIC_REQUIRE(protocol<streams_without_state>);
    STATIC_REQUIRE_FALSE(stream_protocol<streams_without_state>);
    STATIC_REQUIRE_FALSE(stream_protocol<courier>);
    CHECK(coterie::to_string(stream_state::ready) == "ready");
    CHECK(coterie::to_string(stream_state::full) == "full");
    CHECK(coterie::to_string(stream_state::broken) == "broken");
    CHECK(coterie::to_string(stream_state::too_large) == "too large");
}

TEST_CASE("an output holds records only where there are any, and clear keeps its memory") {
    STATIC_REQUIRE(has_records<protocol_output<int, int, int, int>>);
    STATIC_REQUIRE(has_snapshot<protocol_output<int, int, int, int>>);
    STATIC_REQUIRE_FALSE(has_records<protocol_output<int, int, int>>);
    STATIC_REQUIRE_FALSE(has_snapshot<protocol_output<int, int, int>>);

    protocol_output<int, std::string, char, double> out;
    out.records.push_back({.token = 1, .record = 0.5});
    out.snapshot = {.covers = 1, .snapshot = 0.5};
    out.messages.push_back({.to = 7, .message = "hello"});
    out.events.push_back({.event = 'e'});
    const auto* const records = out.records.data();
    const auto* const messages = out.messages.data();
    const auto* const events = out.events.data();
    out.clear();
    CHECK(out.records.empty());
    CHECK_FALSE(out.snapshot.has_value());
    CHECK(out.messages.empty());
    CHECK(out.events.empty());
    CHECK(out.records.data() == records);
    CHECK(out.messages.data() == messages);
    CHECK(out.events.data() == events);
    CHECK(out.messages.capacity() > 0);

    protocol_output<int, std::string, char> plain;
    plain.messages.push_back({.to = 7, .message = "hello"});
    plain.events.push_back({.event = 'e'});
    plain.clear();
    CHECK(plain.messages.empty());
    CHECK(plain.events.empty());
    CHECK(plain.messages.capacity() > 0);
}

TEST_CASE("messages, events and requests are equal where all of them is") {
    using message = outgoing<int, std::string>;
    const message m{1, "a", 2, channel::stream};
    CHECK(m == message{1, "a", 2, channel::stream});
    CHECK(m != message{2, "a", 2, channel::stream});
    CHECK(m != message{1, "b", 2, channel::stream});
    CHECK(m != message{1, "a", 3, channel::stream});
    CHECK(m != message{1, "a", 2, channel::datagram});
    CHECK(message{1, "a"} == message{1, "a", 0, channel::datagram});
    CHECK(outgoing_event<int>{1, 2} == outgoing_event<int>{1, 2});
    CHECK(outgoing_event<int>{1, 2} != outgoing_event<int>{2, 2});
    CHECK(outgoing_event<int>{1, 2} != outgoing_event<int>{1, 3});
    CHECK(persist_request<int>{1, 5} == persist_request<int>{1, 5});
    CHECK(persist_request<int>{1, 5} != persist_request<int>{2, 5});
    CHECK(persist_request<int>{1, 5} != persist_request<int>{1, 6});
    CHECK(snapshot_request<int>{1, 5} == snapshot_request<int>{1, 5});
    CHECK(snapshot_request<int>{1, 5} != snapshot_request<int>{2, 5});
    CHECK(snapshot_request<int>{1, 5} != snapshot_request<int>{1, 6});
}

TEST_CASE("the archetype says what each message and event waits for, and goes on meanwhile") {
    courier node(0, 10ms);
    courier::output out;
    node.start(at(0ms), out);
    CHECK(node.send("mine", at(1ms), out).has_value());
    CHECK(node.receive(0, {1, "a"}, at(1ms), out).has_value());
    CHECK(out.records ==
          std::vector<persist_request<courier::record>>{{1, {1, "mine"}}, {2, {1, std::nullopt}}});
    CHECK(out.messages == std::vector<outgoing<int, courier::message>>{{0, {1, "mine"}, 1},
                                                                       {0, {1, std::nullopt}, 2}});
    CHECK(out.events == std::vector<outgoing_event<courier::event>>{{{1, "a"}, 2}});
    CHECK(node.status() == courier_status{.waiting = 1, .delivered = 1, .unwritten = 2});
    out.clear();
    node.persisted(1, at(2ms), out);
    CHECK(node.status().unwritten == 1);
    CHECK(node.receive(0, {1, "a"}, at(2ms), out).has_value());
    CHECK(out.messages.empty());  // an answer waits already
    node.persisted(2, at(3ms), out);
    CHECK(node.receive(0, {1, "a"}, at(3ms), out).has_value());
    CHECK(out.messages.size() == 1);
    CHECK(out.records.empty());
    CHECK(out.events.empty());
}

TEST_CASE("while the disk stands still the archetype asks for nothing twice") {
    courier node(1, 10ms);
    courier::output out;
    CHECK(node.send("a", at(0ms), out).has_value());
    for (int i = 1; i < 100; ++i) {
        CHECK(node.receive(1, {1, "x"}, at(i * 10ms), out).has_value());
        node.tick(at(i * 10ms), out);
    }
    CHECK(out.messages.size() == 2);
    CHECK(out.records.size() == 2);
    node.persisted(2, at(1s), out);
    node.tick(at(1s), out);
    CHECK(out.messages.size() == 3);
}

TEST_CASE(
    "the archetype goes on after a restart where its records end, with a snapshot or without") {
    courier node(1, 10ms);
    courier::output out;
    for (std::uint64_t i = 1; i <= courier::records_per_snapshot; ++i) {
        CHECK(node.receive(1, {i, "x"}, at(0ms), out).has_value());
        node.persisted(i, at(0ms), out);
        CHECK(out.snapshot.has_value() == (i == courier::records_per_snapshot));
    }
    CHECK(node.send("a", at(0ms), out).has_value());
    node.persisted(courier::records_per_snapshot + 1, at(0ms), out);
    REQUIRE(out.snapshot ==
            snapshot_request<courier::snapshot>{courier::records_per_snapshot,
                                                {courier::records_per_snapshot, 0, {}}});

    courier from_records(1, 10ms);
    for (const auto& [token, record] : out.records) from_records.replay(token, record);
    courier from_snapshot(1, 10ms);
    from_snapshot.restore(out.snapshot->covers, out.snapshot->snapshot);
    from_snapshot.replay(out.records.back().token, out.records.back().record);
    for (courier* again : {&from_records, &from_snapshot}) {
        CHECK(again->status() == node.status());
        courier::output later;
        again->start(at(0ms), later);
        CHECK(later.messages == std::vector<outgoing<int, courier::message>>{{1, {1, "a"}}});
        CHECK(again->send("b", at(0ms), later).has_value());
        CHECK(later.records == std::vector<persist_request<courier::record>>{
                                   {courier::records_per_snapshot + 2, {2, "b"}}});
    }
}

TEST_CASE("the archetype appends to an output and never clears it") {
    courier sender(1, 10ms);
    courier::output out;
    out.events.push_back({.event = {99, "kept"}});
    CHECK(sender.send("a", at(0ms), out).has_value());
    sender.persisted(1, at(1ms), out);
    sender.tick(at(10ms), out);
    CHECK(out.events.size() == 1);
    CHECK(out.messages.size() == 2);
    CHECK(out.messages[0] == out.messages[1]);
}

TEST_CASE("what the archetype refuses is counted and changes nothing else") {
    courier node(1, 10ms);
    courier::output out;
    CHECK(node.send("a", at(5ms), out).has_value());
    CHECK(node.receive(1, {1, "x"}, at(5ms), out).has_value());
    out.clear();
    courier_status expected = node.status();
    const auto due = node.next_deadline();
    CHECK(node.receive(2, {2, "y"}, at(9ms), out).error() == courier_errc::unknown_sender);
    CHECK(node.receive(1, {3, "y"}, at(9ms), out).error() == courier_errc::gap);
    CHECK(node.receive(1, {2, std::nullopt}, at(9ms), out).error() == courier_errc::never_sent);
    expected.refused = 3;
    CHECK(node.status() == expected);
    CHECK(coterie::to_string(expected) == "waiting=1 delivered=1 unwritten=2 refused=3");
    for (int i = 0; i < 3; ++i)
        CHECK(node.send("b", at(5ms), out).has_value());  // no time has passed
    out.clear();
    CHECK(node.send("c", at(9ms), out).error() == courier_errc::full);
    CHECK(out.records.empty());
    CHECK(out.messages.empty());
    CHECK(out.events.empty());
    CHECK(node.next_deadline() == due);
}

TEST_CASE(
    "the archetype has a deadline only while something is due, and ticks before it do nothing") {
    courier sender(1, 10ms);
    courier::output out;
    sender.start(at(0ms), out);
    CHECK_FALSE(sender.next_deadline().has_value());
    CHECK(sender.send("a", at(1ms), out).has_value());
    CHECK(sender.next_deadline() == at(11ms));
    out.clear();
    sender.persisted(1, at(2ms), out);
    sender.tick(at(11ms) - 1ns, out);
    CHECK(out.messages.empty());
    CHECK(sender.next_deadline() == at(11ms));
    sender.tick(at(11ms), out);
    CHECK(out.messages.size() == 1);
    CHECK(sender.next_deadline() == at(21ms));
    CHECK(sender.receive(1, {1, std::nullopt}, at(12ms), out).has_value());
    CHECK_FALSE(sender.next_deadline().has_value());
}

TEST_CASE("time that steps back is a broken precondition of the archetype") {
    CHECK(broken_precondition([] {
              courier node(1, 10ms);
              courier::output out;
              node.tick(at(5ms), out);
              node.tick(at(5ms), out);
              node.tick(at(5ms) - 1ns, out);
          }) == "now >= now_");
}

TEST_CASE("in a good world every note arrives once and in order, with nothing refused") {
    world w(coterie::test::seed(), {});
    CHECK(w.run(50));
    for (const int node : {0, 1}) {
        CHECK(w.kept_its_promise(node));
        CHECK(w.at(node).application.size() >= 50);
    }
    CHECK(w.refused == 0);
    CHECK(w.are_tokens_in_order);
}

TEST_CASE(
    "through loss, repetition, reordering and crashes no note is lost and none arrives twice") {
    int crashes = 0;
    for (std::uint64_t i = 0; i < 40; ++i) {
        const std::uint64_t seed = coterie::test::seed() + i;
        world w(seed, {.loss = 0.2, .repeat = 0.2, .crash = i % 2 == 0 ? 0 : 0.02});
        CAPTURE(seed);
        REQUIRE(w.run(50));
        REQUIRE(w.refused == 0);
        REQUIRE(w.are_tokens_in_order);
        for (const int node : {0, 1}) {
            REQUIRE(w.kept_its_promise(node));
            // Snapshots keep the log short.
            REQUIRE(w.at(node).disk.records() < 2 * courier::records_per_snapshot);
            crashes += w.at(node).crashes;
        }
    }
    CHECK(crashes > 100);
}

TEST_CASE("in the same worlds each mistake with slow storage is found out", "[slow]") {
    // Messages leave before what they rest on is durable.
    CHECK(is_found_out([](courier::output& out, persist_token) {
        for (auto& m : out.messages) m.after = 0;
    }));
    // The application is told before it is written that it was.
    CHECK(is_found_out([](courier::output& out, persist_token) {
        for (auto& e : out.events) e.after = 0;
    }));
    // The late acknowledgement of an earlier write is taken for that of the last one.
    CHECK(is_found_out([](courier::output& out, persist_token durable) {
        for (auto& m : out.messages) m.after = std::min(m.after, durable + 1);
    }));
    // A snapshot takes the place of a record that came after it.
    CHECK(is_found_out([](courier::output& out, persist_token) {
        if (out.snapshot.has_value()) ++out.snapshot->covers;
    }));
}
