// SPDX-License-Identifier: BSL-1.0

// Faults that other replicated stores have had. Each is forced by a script. The script shows that the coordinator is free of it, and
// finds it again where it is planted.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <coterie/quorum/consistency_level.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/ring_view.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using namespace std::chrono_literals;
using quorum::consistency_level;

namespace {

using store = map_cluster<text>;
using names = std::vector<std::string>;

const names three{"a", "b", "c"}, five{"a", "b", "c", "d", "e"};

std::string text_of(const store::answer& a) { return a.value.value_or("nothing"); }

names all_but(const names& all, const names& some) {
    names rest;
    std::ranges::copy_if(all, std::back_inserter(rest),
                         [&](const std::string& n) { return std::ranges::count(some, n) == 0; });
    return rest;
}

/// What a client was told of a write, and what a later read sees.
struct told_and_seen {
    bool is_told_ok = false;
    std::string seen;

    [[nodiscard]] bool is_lost() const { return is_told_ok && seen != "new"; }
};

}  // namespace

// --- quorums that do not meet --------------------------------------------------------------------------

namespace {

/// Two replicas are cut off from the third and from all others. The third takes a write, then the two are read.
told_and_seen write_across_a_partition(const write_options& options) {
    store s(five);
    s.write("a", "k", "old", {.w = 3});
    const names r = s.replicas("k");
    s.part({{r[0], r[1]}, all_but(five, {r[0], r[1]})});
    s.notice();
    const auto id = s.begin_write(r[2], "k", "new", options);
    s.settle();
    const auto told = s.answer_to(id);
    return {told.has_value() && told->result == outcome::ok, text_of(s.read(r[0], "k", {.r = 2}))};
}

}  // namespace

TEST_CASE("a sloppy quorum is not taken for a strong one", "[traps]") {
    const write_options sloppy{.w = 2, .is_sloppy = true};
    const write_options with_primaries{.w = 2, .pw = 2, .is_sloppy = true};
    CHECK(write_across_a_partition(sloppy).is_lost());  // though R + W > N
    CHECK(!write_across_a_partition({.w = 2}).is_told_ok);
    CHECK(!write_across_a_partition(with_primaries).is_told_ok);

    CHECK(with_mutant("strict_counts_fallbacks",
                      [] { return write_across_a_partition({.w = 2}).is_lost(); }));
    for (const auto m : {"primaries_ignored", "fallback_is_primary"})
        CHECK(with_mutant(m, [&] { return write_across_a_partition(with_primaries).is_lost(); }));
}

TEST_CASE("a sloppy read counts as many replicas as PR asks for", "[traps]") {
    const auto can_read = [](const read_options& options) {
        store s(five);
        const names r = s.replicas("k");
        s.isolate(r[0]);
        s.isolate(r[1]);
        s.notice();
        return s.begin_read(r[2], "k", options).has_value();
    };
    CHECK(can_read({.r = 2, .is_sloppy = true}));
    CHECK(can_read({.r = 2, .pr = 1, .is_sloppy = true}));
    CHECK(!can_read({.r = 2, .pr = 2, .is_sloppy = true}));
    for (const auto m : {"primaries_ignored", "fallback_is_primary"})
        CHECK(with_mutant(m, [&] { return can_read({.r = 2, .pr = 2, .is_sloppy = true}); }));
}

TEST_CASE("EACH_QUORUM needs each data centre, LOCAL_QUORUM its own", "[traps]") {
    const names east{"east/a", "east/b"}, west{"west/a", "west/b", "west/c", "west/d"};
    names all = east;
    all.insert(all.end(), west.begin(), west.end());
    const auto is_sent = [&](consistency_level level) {
        store s(all, 6);
        s.part({east, west});
        s.notice();
        const auto id = s.begin_write("west/a", "k", "v", {.level = level});
        if (!id.has_value()) {
            CHECK(id.error() == not_sent::unavailable);
            CHECK(s.mail().empty());
            return false;
        }
        return s.wait_for(id).result == outcome::ok;
    };
    CHECK(!is_sent(consistency_level::each_quorum));
    CHECK(is_sent(consistency_level::local_quorum));
    CHECK(with_mutant("level_ignores_zones",
                      [&] { return is_sent(consistency_level::each_quorum); }));
}

// --- reads -----------------------------------------------------------------------------------------------

namespace {

/// Only one replica has a new value yet. It is read there; then that replica is out of reach, and the others are read.
names read_twice_during_a_write(const read_options& options) {
    store s(three);
    s.write("a", "k", "old", {.w = 3});
    const auto write = s.begin_write("a", "k", "new");
    s.lose_if([&](const store::letter& l) { return l.what.request == *write && l.to != "a"; });
    s.settle();
    const std::string first = text_of(s.read_and_stop("a", "k", options));
    s.isolate("a");
    s.notice();
    return {first, text_of(s.read("b", "k", options))};
}

const names new_then_old{"new", "old"}, new_then_new{"new", "new"};

}  // namespace

TEST_CASE("a read does not see less than one before it, if it is atomic", "[traps]") {
    CHECK(read_twice_during_a_write({}) == new_then_old);
    CHECK(read_twice_during_a_write({.is_atomic = true}) == new_then_new);
    CHECK(read_twice_during_a_write({.repair = read_repair::blocking}) == new_then_new);
    CHECK(with_mutant("no_write_back", [] {
              return read_twice_during_a_write({.is_atomic = true});
          }) == new_then_old);
}

namespace {

/// A write reaches one replica, and its client is told that it may have happened. Then somebody reads it, and the disk of that
/// replica is lost.
names read_before_and_after_a_disk_is_lost(const read_options& options) {
    store s(three);
    s.write("a", "k", "old", {.w = 3});
    s.isolate("a");
    CHECK(s.write("a", "k", "new").result == outcome::timeout);
    s.heal();
    const std::string first = text_of(s.read_and_stop("a", "k", options));
    s.mail().clear();
    s.wipe("a");
    s.start("a");
    return {first, text_of(s.read("b", "k", {.r = 3}))};
}

}  // namespace

TEST_CASE("a failed write that was seen is not lost, if the read was atomic", "[traps]") {
    CHECK(read_before_and_after_a_disk_is_lost({}) == new_then_old);
    CHECK(read_before_and_after_a_disk_is_lost({.is_atomic = true}) == new_then_new);
    CHECK(with_mutant("no_write_back", [] {
              return read_before_and_after_a_disk_is_lost({.is_atomic = true});
          }) == new_then_old);
}

TEST_CASE("a repair does not need all replicas", "[traps]") {
    auto options = store::plain();
    options.requests.speculate_at = 990;
    const auto read_without_c = [&](bool is_known, const read_options& how) {
        store s(three, 3, options);
        s.write("a", "k", "old", {.w = 3});
        s.isolate("b");
        s.write("a", "k", "new", {.w = 2});
        s.heal();
        s.isolate("c");
        if (is_known) s.notice();
        const auto id = s.begin_read("b", "k", how);
        s.run(500ms);
        CHECK(text_of(s.answer_to(id).value()) == "new");
        CHECK(s.at("b", "k").value_or("nothing") == "new");
    };
    for (const bool is_known : {true, false}) {
        read_without_c(is_known, {.repair = read_repair::blocking});
        read_without_c(is_known, {.is_atomic = true});
    }
}

TEST_CASE("a slow replica costs a read one question more", "[traps]") {
    auto options = store::plain();
    options.requests.speculate_at = 990;
    store s(three, 3, options);
    s.write("a", "k", "v", {.w = 3});
    const names r = all_but(s.replicas("k"), {"a"});
    s.hold_back([&](const store::letter& l) { return l.from == r[0]; });
    const auto id = s.begin_read("a", "k", {.r = 2});
    s.settle();
    CHECK(!s.answer_to(id).has_value());
    s.run(50ms);
    CHECK(text_of(s.answer_to(id).value()) == "v");
    CHECK(s["a"].status().requests.speculative == 1);
    s.release();
    s.settle();
    CHECK(s["a"].status().requests.under_way == 0);
    CHECK(s["a"].status().requests.timeouts == 0);
}

TEST_CASE("a fingerprint that differs is no answer", "[traps]") {
    const auto read_where_it_is_old = [] {
        store s(three);
        s.write("a", "k", "old", {.w = 3});
        s.isolate("c");
        s.write("a", "k", "new", {.w = 2});
        s.heal();
        return text_of(s.read("c", "k", {.r = 2, .by_fingerprint = true}));
    };
    CHECK(read_where_it_is_old() == "new");
    CHECK(with_mutant("fingerprint_ignored", read_where_it_is_old) == "old");

    store s(three);
    s.write("a", "k", "v", {.w = 3});
    std::size_t values = 0;
    s.lose_if([&](const store::letter& l) {
        if (std::holds_alternative<state_answer<text>>(l.what.what)) ++values;
        return false;
    });
    CHECK(text_of(s.read("a", "k", {.r = 3, .by_fingerprint = true})) == "v");
    CHECK(values == 1);
}

// --- answers ---------------------------------------------------------------------------------------------

TEST_CASE("a replica that answers twice is one replica", "[traps]") {
    const auto write_to_one = [] {
        store s(three);
        s.isolate("b");
        s.isolate("c");
        s.repeat(2);
        return s.write("a", "k", "v", {.w = 2});
    };
    const auto told = write_to_one();
    CHECK(told.result == outcome::timeout);
    CHECK(told.needed == 2);
    CHECK(told.got == 1);
    CHECK(with_mutant("answer_counts_twice", write_to_one).result == outcome::ok);
}

TEST_CASE("an answer to an earlier request does not count", "[traps]") {
    const auto is_second_write_ok = [] {
        store s(three);
        s.hold_back([](const store::letter& l) { return l.from != "a"; });
        CHECK(s.write("a", "k", "first").result == outcome::timeout);
        s.lose_if([](const store::letter& l) { return l.to != "a"; });
        const auto second = s.begin_write("a", "k", "second");
        s.release();
        s.settle();
        return s.answer_to(second).has_value();
    };
    CHECK(!is_second_write_ok());
    CHECK(with_mutant("late_answer_counts", is_second_write_ok));
}

TEST_CASE("a write is on as many disks as DW asks for", "[traps]") {
    const auto write_and_crash_all = [] {
        store s(three);
        s.write("a", "k", "old", {.w = 3, .dw = 3});
        for (const std::string& name : three) s.hold_syncs(name);
        const auto id = s.begin_write("a", "k", "new", {.w = 2, .dw = 2});
        s.settle();
        s.finish_sync("b");
        s.settle();
        const bool is_told_ok = s.answer_to(id).has_value();
        for (const char* name : {"a", "c"}) s.crash(name);
        for (const char* name : {"a", "c"}) s.start(name);
        s.isolate("b");
        s.notice();
        return told_and_seen{is_told_ok, text_of(s.read("a", "k", {.r = 2}))};
    };
    CHECK(!write_and_crash_all().is_told_ok);
    for (const auto m : {"durable_ignored", "durable_too_early"})
        CHECK(with_mutant(m, write_and_crash_all).is_lost());
}

TEST_CASE("who has too much to do says so at once", "[traps]") {
    auto options = store::plain();
    options.requests.max_requests = 2;
    store s(three, 3, options);
    const auto first = s.begin_read("a", "k");
    const auto second = s.begin_write("a", "k", "v");
    const std::size_t sent = s.mail().size();
    CHECK(s.begin_read("a", "k").error() == not_sent::overloaded);
    CHECK(s.begin_write("a", "k", "w").error() == not_sent::overloaded);
    CHECK(s.mail().size() == sent);
    CHECK(s["a"].status().requests.unavailable == 2);
    CHECK(s.wait_for(first).result == outcome::ok);
    CHECK(s.wait_for(second).result == outcome::ok);
    CHECK(text_of(s.read("a", "k")) == "v");
}

namespace {

/// From now on a node refuses all requests: it knows a ring that is two steps newer.
void make_refuse(store& s, const std::string& name) {
    ring_view newer = s.view();
    newer.begin_change(newer.now());
    newer.end_change();
    s.call(name, [&](store::map& n, steady_time, store::output&) { n.set_ring(newer); });
}

}  // namespace

TEST_CASE("another replica sends the value if the first one refuses", "[traps]") {
    store s(five);
    const names r = s.replicas("k");
    const std::string other = all_but(five, r)[0];
    s.write(other, "k", "v", {.w = 3});
    make_refuse(s, r[0]);
    const auto read = s.read(other, "k", {.r = 2, .by_fingerprint = true});
    CHECK(read.result == outcome::ok);
    CHECK(text_of(read) == "v");
}

TEST_CASE("a fingerprint that comes after the answer still leads to a repair", "[traps]") {
    auto options = store::plain();
    options.requests.speculate_at = 990;
    store s(three, 3, options);
    s.write("a", "k", "old", {.w = 3});
    const std::string slow = all_but(s.replicas("k"), {"a"})[0];
    s.isolate(slow);
    s.write("a", "k", "new", {.w = 2});
    s.run(1s);
    s.heal();
    s.hold_back([&](const store::letter& l) { return l.from == slow; });
    const auto id = s.begin_read("a", "k", {.r = 2, .by_fingerprint = true});
    s.run(50ms);
    CHECK(text_of(s.answer_to(id).value()) == "new");
    s.release();
    s.settle();
    CHECK(s.at(slow, "k").value_or("nothing") == "new");
    CHECK(s["a"].status().requests.under_way == 0);
}

TEST_CASE("somebody stands in for a replica that refuses after the answer", "[traps]") {
    store s(five);
    const names r = s.replicas("k");
    make_refuse(s, r[2]);
    CHECK(s.write(r[0], "k", "v", {.w = 2}).result == outcome::ok);
    s.run(10s);
    CHECK(text_of(s.read(r[0], "k", {.r = 2})) == "v");
    CHECK(s.at(r[2], "k") != text());
}

// --- deletions -------------------------------------------------------------------------------------------

namespace {

replicated_map_options with_grace(std::chrono::nanoseconds grace) {
    auto options = store::plain();
    options.copies.grace = grace;
    options.copies.page_interval = 1s;
    return options;
}

/// A replica is away for so long, and misses a deletion.
std::string read_after_a_missed_deletion(std::chrono::nanoseconds away) {
    store s(three, 3, with_grace(1min));
    s.write("a", "k", "v", {.w = 3});
    s.isolate("c");
    s.write("a", "k", std::nullopt, {.w = 2});
    s.run(away);
    s.heal();
    return text_of(s.read("a", "k", {.r = 3}));
}

}  // namespace

TEST_CASE("what was deleted comes back only after the grace", "[traps]") {
    CHECK(read_after_a_missed_deletion(30s) == "nothing");
    CHECK(read_after_a_missed_deletion(2min) == "v");
    CHECK(with_mutant("deletion_forgotten_early",
                      [] { return read_after_a_missed_deletion(30s); }) == "v");
}

TEST_CASE("a hint does not bring back what was deleted", "[traps]") {
    const auto read_after_an_old_hint = [] {
        store s(five, 3, with_grace(1min));
        const names r = s.replicas("k");
        s.isolate(r[2]);
        s.write(r[0], "k", "v", {.w = 2});
        s.run(1s);
        for (const std::string& name : all_but(five, r))  // who stands in
            if (s.at(name, "k") != text()) s.isolate(name);
        s.write(r[0], "k", std::nullopt, {.w = 2});
        s.run(2min);
        s.heal();
        s.run(1min);
        return text_of(s.read(r[0], "k", {.r = 3}));
    };
    CHECK(read_after_an_old_hint() == "nothing");
    CHECK(with_mutant("hint_never_expires", read_after_an_old_hint) == "v");
}

namespace {

const write_options to_one_disk{.w = 1, .dw = 1, .is_sloppy = true};

/// One of two nodes has the key, and is out of reach. The other one takes a write, and hands it over. The answer to that is held back,
/// and a second write is taken meanwhile.
struct late_handover {
    store s;
    std::string home = s.replicas("k")[0], other = home == "a" ? "b" : "a";

    explicit late_handover(const replicated_map_options& options) : s({"a", "b"}, 1, options) {
        s.isolate(home);
        s.notice();
        CHECK(s.write(other, "k", "first", to_one_disk).result == outcome::ok);
        s.hold_back([this](const store::letter& l) { return l.from == home; });
        s.heal();
        s.notice();
        s.run(100ms);
        CHECK(s.at(home, "k").value_or("nothing") == "first");
        s.lose_if([this](const store::letter& l) { return l.to == home; });
        CHECK(s.write(other, "k", "second", to_one_disk).result == outcome::ok);
    }
    /// The answer comes. Returns: what is read a minute later.
    std::string read_later() {
        s.release();
        s.settle();
        s.lose_if({});
        s.run(1min);
        return text_of(s.read(other, "k"));
    }
};

}  // namespace

TEST_CASE("an answer to a node that was restarted does not make it forget", "[traps]") {
    late_handover l(with_grace(10min));
    l.s.crash(l.other);
    l.s.start(l.other);
    l.s.run(3s);
    CHECK(l.read_later() == "second");
}

TEST_CASE("a write that comes during a handover is handed over as well", "[traps]") {
    late_handover l(store::plain());
    CHECK(l.read_later() == "second");
}

// --- a changing ring -------------------------------------------------------------------------------------

namespace {

/// Replicas a, b, c become a, d, e. Some nodes are out of reach while a write is made; afterwards others are.
told_and_seen write_while_the_ring_changes(const names& away, const names& away_later,
                                           bool does_change_end) {
    store s(five);
    s.view() = ring_view(ring_of(three));
    s.tell_view();
    s.write("a", "k", "old", {.w = 3});
    s.view().begin_change(ring_of({"a", "d", "e"}));
    s.tell_view({"a", "d", "e"});
    for (const std::string& name : away) s.isolate(name);
    const bool is_told_ok = s.write("a", "k", "new").result == outcome::ok;
    s.heal();
    if (does_change_end) {
        s.view().end_change();
        s.tell_view();
    }
    for (const std::string& name : away_later) s.isolate(name);
    s.notice();
    return {is_told_ok, text_of(s.read(does_change_end ? "d" : "b", "k"))};
}

}  // namespace

TEST_CASE("quorums meet while the ring changes", "[traps]") {
    const auto write_to_old_ones = [] {
        return write_while_the_ring_changes({"d", "e"}, {"a"}, true);
    };
    const auto write_to_new_ones = [] {
        return write_while_the_ring_changes({"b", "c"}, {"a"}, false);
    };
    CHECK(!write_to_old_ones().is_told_ok);
    CHECK(!write_to_new_ones().is_told_ok);
    const auto with_both = write_while_the_ring_changes({"c", "e"}, {"a"}, true);
    CHECK(with_both.is_told_ok);
    CHECK(!with_both.is_lost());
    CHECK(with_mutant("old_quorum_alone", write_to_old_ones).is_lost());
    CHECK(with_mutant("new_quorum_alone", write_to_new_ones).is_lost());
    CHECK(!with_mutant("pending_not_written", [] {
               return write_while_the_ring_changes({}, {}, true);
           }).is_told_ok);
}

TEST_CASE("who knows only the old ring cannot write by it", "[traps]") {
    const auto write_by_the_old_ring = [] {
        store s(five);
        s.view() = ring_view(ring_of(three));
        s.tell_view();
        s.write("a", "k", "old", {.w = 3});
        s.view().begin_change(ring_of({"a", "d", "e"}));
        s.view().end_change();
        s.tell_view({"a", "c", "d", "e"});
        s.isolate("a");
        s.notice();
        const auto told = s.write("b", "k", "new");
        return told_and_seen{told.result == outcome::ok, text_of(s.read("d", "k"))};
    };
    CHECK(!write_by_the_old_ring().is_told_ok);
    CHECK(with_mutant("old_ring_accepted", write_by_the_old_ring).is_lost());
}
