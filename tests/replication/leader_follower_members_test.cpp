// SPDX-License-Identifier: BSL-1.0

// Changes of the members of `leader_follower`. Each node restarts with the list of its first start, and nobody calls
// `set_members` unless a test says so.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower_event.hpp>
#include <coterie/replication/leader_follower_members.hpp>
#include <coterie/replication/leader_follower_message.hpp>
#include <coterie/replication/leader_follower_options.hpp>

#include "core/bytes.hpp"
#include "replication/leader_follower_cluster.hpp"
#include "support/catch.hpp"
#include "support/scenarios/seeds.hpp"

namespace coterie::test {

namespace {

using replication::leader_follower_errc;
using replication::shipping_mode;
using name_list = std::vector<std::string>;

/// A cluster in which "a" leads epoch 1, and all nodes have applied "x".
struct changing_cluster {
    changing_cluster(const name_list& first, const replication::leader_follower_options& options)
        : c(first, options) {
        for (const std::string& name : first) c.configure(name, first);
        REQUIRE(c.lead("a", 1).has_value());
        write("a", "x");
    }

    void run() { c.run(std::chrono::seconds(2)); }
    void write(const std::string& leader, const std::string& command) {
        REQUIRE(c.append(leader, command).has_value());
        run();
    }
    /// Starts a node that knows no members.
    void add(const std::string& name) {
        c.configure(name, {});
        c.add(name);
    }
    void admit(const std::string& leader, const std::string& name) {
        REQUIRE(c.call(leader, [&](auto& n, steady_time now, auto& out) {
            return n.admit(name, now, out).has_value();
        }));
    }
    void drop(const std::string& leader, const std::string& name) {
        REQUIRE(c.call(leader, [&](auto& n, steady_time now, auto& out) {
            return n.drop(name, now, out).has_value();
        }));
    }
    void set_members(const std::string& name, const name_list& members) {
        c.call(name, [&](auto& n, steady_time, auto&) { n.set_members(members); });
    }
    [[nodiscard]] bool is_in_sync(const std::string& leader, const std::string& name) const {
        return std::ranges::any_of(c.events(leader, leader_follower_cluster::kind::in_sync),
                                   [&](const auto& e) { return e.node == name; });
    }
    /// Runs for two seconds, in which all messages travel in one version.
    void run_in_version(std::uint8_t version) {
        for (int step = 0; step < 20; ++step) {
            for (; !c.mail().empty(); c.mail().pop_front())
                c.deliver(in_version(version, c.mail().front()));
            c.wait(std::chrono::milliseconds(100));
            c.tick();
        }
        c.mail().clear();
    }

    leader_follower_cluster c;
};

/// An operator who follows the manual, while nodes restart, and messages and unfinished writes are lost.
class membership_run : changing_cluster {
public:
    membership_run(std::uint64_t seed, shipping_mode mode)
        : changing_cluster({"a", "b", "c"}, {.mode = mode, .kept_bytes = 0}),
          random_(seed),
          is_synchronous_(mode == shipping_mode::synchronous) {
        c.on_event([this](const std::string& name, const auto& e) { hear(name, e); });
    }

    /// Returns the number of acknowledged commands. It fails the test if one is lost.
    std::size_t play() {
        for (int step = 0; step < 150; ++step) {
            act();
            pass_time();
        }
        c.heal();
        for (const std::string& name : c.members()) c.set_writing(name, true);
        fail_over();
        run();
        write(leader_, "last");
        const name_list state = c.state(leader_);
        for (const std::string& command : acknowledged_)
            REQUIRE(std::ranges::count(state, command) == 1);
        REQUIRE(acknowledged_.contains("last"));
        REQUIRE(c.faults().empty());
        return acknowledged_.size();
    }

private:
    std::string any_of(const auto& names) {
        const name_list all(names.begin(), names.end());
        return all[random_() % all.size()];
    }
    void hear(const std::string& name, const leader_follower_cluster::event& e) {
        if (e.what == e.acknowledged) {
            for (std::uint64_t index = e.first; index <= e.index; ++index) {
                const auto bytes = c[name].log().command(index);
                acknowledged_.emplace(reinterpret_cast<const char*>(bytes.data()), bytes.size());
            }
        }
        if (name != leader_ || c[name].epoch() != epoch_) return;
        if (e.what == e.in_sync && admitted_.contains(e.node)) eligible_.insert(e.node);
        if (e.what == e.acknowledged && !leaving_.empty()) {
            members_.erase(leaving_);
            eligible_.erase(std::exchange(leaving_, {}));
        }
    }
    void act() {
        const std::string node = any_of(c.members());
        switch (random_() % 12) {
            case 0: return c.restart(node);
            case 1: return c.isolate(node);
            case 2:
            case 3: return c.heal();
            case 4: return c.set_writing(node, random_() % 3 != 0);
            case 5: return c.save_snapshot(node);
            case 6: return fail_over();
            case 7: return begin_removal();
            case 8:
            case 9: return admit_or_drop();
            default: break;
        }
        for (const std::string& name : c.members())
            if (c[name].is_leader()) REQUIRE(c.append(name, std::to_string(++commands_)));
    }
    void pass_time() {
        c.wait(std::chrono::milliseconds(100));
        c.tick();
        for (auto left = random_() % 40; left > 0 && !c.mail().empty(); --left) {
            std::swap(c.mail().front(), c.mail()[random_() % c.mail().size()]);
            if (random_() % 8 == 0)
                c.mail().pop_front();
            else
                c.deliver_next();
        }
    }
    void admit_or_drop() {
        if (!c[leader_].is_leader()) return;
        std::string node = any_of(members_);
        if (c.members().size() < 7 && leaving_.empty() && random_() % 3 == 0) {
            node = std::string(1, static_cast<char>('a' + c.members().size()));
            add(node);
            members_.insert(node);
        }
        if (node == leader_ || node == leaving_) return;
        if (is_synchronous_ && eligible_.erase(node) > 0) {
            admitted_.erase(node);
            return drop(leader_, node);
        }
        admitted_.insert(node);
        admit(leader_, node);
    }
    // The removed node goes on running, which is the worse case.
    void begin_removal() {
        const std::string node = any_of(members_);
        if (!leaving_.empty() || eligible_.size() < 3 || eligible_ != members_) return;
        leaving_ = node;
        if (is_synchronous_) eligible_.erase(node);
        fail_over();
    }
    void fail_over() {
        std::set<std::string> asked = eligible_;
        const std::size_t needed = is_synchronous_ ? 1 : members_.size() - 1;
        // The nodes that are not in sync yet must be replaced by others, so the operator waits for them.
        if (asked.size() < needed) asked = members_;
        while (asked.size() > needed) asked.erase(any_of(asked));
        ++epoch_;
        admitted_.clear();
        std::string best;
        for (const std::string& name : asked) {
            REQUIRE(c.follow(name, epoch_).has_value());
            c.finish_writes(name);
            if (best.empty() || c[name].position() > c[best].position()) best = name;
        }
        leader_ = best;
        if (best == leaving_) leaving_.clear();
        if (!leaving_.empty()) {
            name_list rest(members_.begin(), members_.end());
            std::erase(rest, leaving_);
            set_members(best, rest);
        }
        REQUIRE(c.lead(best, epoch_).has_value());
        for (const auto& follower : c[best].status().followers)
            if (is_synchronous_ && !eligible_.contains(follower.node)) drop(best, follower.node);
    }

    rng random_;
    bool is_synchronous_;
    std::uint64_t epoch_ = 1;
    std::uint64_t commands_ = 0;
    std::string leader_ = "a";
    std::string leaving_;
    std::set<std::string> members_{"a", "b", "c"};
    std::set<std::string> eligible_ = members_;
    std::set<std::string> admitted_;
    std::set<std::string> acknowledged_;
};

template <class T>
void check_stored_as(const T& value, const std::string& hex) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    encode_newest(w, value);
    CHECK(to_hex(bytes) == to_hex(from_hex(hex)));
    reader whole(bytes);
    CHECK(decode_version<T>(whole) == value);
    while (!bytes.empty()) {
        bytes.pop_back();
        reader truncated(bytes);
        CHECK_FALSE(decode_version<T>(truncated).has_value());
    }
}

}  // namespace

TEST_CASE("an admitted node gets the entries of every later leader") {
    const auto mode = GENERATE(shipping_mode::asynchronous, shipping_mode::semi_synchronous,
                               shipping_mode::synchronous);
    const std::string successor = GENERATE("a", "b", "c");
    const std::string before = GENERATE("nothing", "restart", "snapshot and restart");
    CAPTURE(describe(mode), successor, before);
    changing_cluster t({"a", "b"}, {.mode = mode});
    t.add("c");
    t.admit("a", "c");
    t.run();
    REQUIRE(t.is_in_sync("a", "c"));
    for (const std::string& name : t.c.members()) {
        if (before == "snapshot and restart") t.c.save_snapshot(name);
        if (before != "nothing") t.c.restart(name);
    }
    REQUIRE(t.c.lead(successor, 2).has_value());
    t.write(successor, "y");
    for (const std::string& name : t.c.members()) CHECK(t.c.state(name) == name_list{"x", "y"});
}

TEST_CASE("a node that is admitted by a snapshot keeps the members") {
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous, .kept_bytes = 0});
    t.c.save_snapshot("a");
    t.add("c");
    t.admit("a", "c");
    t.run();
    REQUIRE(t.c["c"].status().snapshots_installed == 1);
    t.c.restart("c");
    CHECK(t.c["c"].members() == name_list{"a", "b", "c"});
}

TEST_CASE("a synchronous leader reports a new node in sync only after all members have stored it") {
    const std::string slow = GENERATE("a", "b", "c");
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous});
    t.add("c");
    t.c.set_writing(slow, false);
    t.admit("a", "c");
    t.run();
    CHECK_FALSE(t.is_in_sync("a", "c"));
    t.c.set_writing(slow, true);
    t.run();
    CHECK(t.is_in_sync("a", "c"));
}

TEST_CASE("a member that was dropped during an admission learns of it before it is in sync") {
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous});
    t.c.crash("b");
    t.drop("a", "b");
    t.add("c");
    t.admit("a", "c");
    t.run();
    REQUIRE(t.is_in_sync("a", "c"));
    t.c.start("b");
    t.admit("a", "b");
    t.run();
    REQUIRE(t.is_in_sync("a", "b"));
    t.c.restart("b");
    CHECK(t.c["b"].members() == name_list{"a", "b", "c"});
}

TEST_CASE("an earlier set_members does not undo an admission") {
    const std::string successor = GENERATE("a", "b");
    const bool is_new = GENERATE(false, true);
    CAPTURE(successor, is_new);
    changing_cluster t(is_new ? name_list{"a", "b"} : name_list{"a", "b", "c"},
                       {.mode = shipping_mode::synchronous});
    if (is_new)
        t.add("c");
    else
        t.drop("a", "c");
    t.set_members(successor, {"a", "b"});
    t.admit("a", "c");
    t.run();
    REQUIRE(t.c.lead(successor, 2).has_value());
    t.write(successor, "y");
    CHECK(t.c.state("c") == name_list{"x", "y"});
}

TEST_CASE("a removal that is planned during an admission takes effect") {
    changing_cluster t({"a", "b", "c"}, {});
    t.add("d");
    t.admit("a", "d");
    t.set_members("b", {"a", "b", "d"});
    t.run();
    CHECK(t.c["b"].members() == name_list{"a", "b", "d"});
}

TEST_CASE("a removed node acknowledges nothing for a leader that restarts with its old list") {
    const std::string successor = GENERATE("a", "b");
    changing_cluster t({"a", "b", "c"}, {});
    t.set_members("a", {"a", "b"});
    REQUIRE(t.c.lead("a", 2).has_value());
    t.write("a", "y");
    t.c.restart(successor);
    t.c.cut("a", "b");
    REQUIRE(t.c.lead(successor, 3).has_value());
    t.write(successor, "z");
    CHECK(t.c.acknowledged(successor) == 0);
    CHECK(t.c.state("c") == name_list{"x"});
}

TEST_CASE("a follower gets no entry of an epoch before the members of that epoch") {
    changing_cluster t({"a", "b", "c"}, {});
    t.set_members("a", {"a", "b"});
    REQUIRE(t.c.lead("a", 2).has_value());
    t.c.mail().clear();
    REQUIRE(t.c.append("a", "y").has_value());
    t.c.settle();
    CHECK(t.c["b"].position().epoch == 1);
    t.run();
    CHECK(t.c["b"].members() == name_list{"a", "b"});
    CHECK(t.c.state("b") == name_list{"x", "y"});
}

TEST_CASE("a late heartbeat does not bring back an earlier list") {
    changing_cluster t({"a", "b"}, {});
    t.admit("a", "c");
    const auto late = t.c.mail().front();
    t.admit("a", "d");
    t.run();
    t.c.restart("b");
    REQUIRE(t.c.deliver(late));
    CHECK(t.c["b"].members() == name_list{"a", "b", "c", "d"});
}

TEST_CASE("a node that knows that it lacks acknowledged entries refuses to lead") {
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous});
    t.add("c");
    t.admit("a", "c");
    REQUIRE(t.c.deliver(t.c.mail().back()));
    CHECK(t.c.lead("c", 2) == std::unexpected(leader_follower_errc::behind));
    t.run();
    CHECK(t.c.lead("c", 2).has_value());
}

TEST_CASE("synchronous followers refuse a dropped node as their leader, and keep their entries") {
    changing_cluster t({"a", "b", "c"}, {.mode = shipping_mode::synchronous});
    const bool has_stored_members = GENERATE(false, true);
    if (has_stored_members) t.set_members("c", {"a", "b", "c"});
    t.c.isolate("c");
    t.drop("a", "c");
    t.write("a", "y");
    t.c.crash("a");
    t.c.heal();
    REQUIRE(t.c.fail_over(2, {"c"}) == "c");
    t.drop("c", "a");
    t.write("c", "z");
    CHECK(t.c.acknowledged("c") == 0);
    CHECK(t.c.events("c", leader_follower_cluster::kind::other_cluster).size() == 1);
    CHECK(t.c.events("c", leader_follower_cluster::kind::log_reverted).empty());
    REQUIRE(t.c.fail_over(3, {"b"}) == "b");
    t.drop("b", "a");
    t.run();
    CHECK(t.c.state("b") == name_list{"x", "y"});
    CHECK(t.c.state("c") == name_list{"x", "y"});
}

TEST_CASE("nodes of earlier releases admit a node, and get the members once they are upgraded") {
    const auto version = static_cast<std::uint8_t>(GENERATE(1, 2));
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous});
    t.add("c");
    t.admit("a", "c");
    REQUIRE(t.c.append("a", "y").has_value());
    t.run_in_version(version);
    CHECK(t.is_in_sync("a", "c"));
    CHECK(t.c.state("c") == name_list{"x", "y"});
    CHECK(t.c["b"].members() == name_list{"a", "b"});
    t.run();
    CHECK(t.c["b"].members() == name_list{"a", "b", "c"});
}

TEST_CASE("a synchronous node also waits for a node that only its configuration names") {
    changing_cluster t({"a", "b"}, {.mode = shipping_mode::synchronous});
    t.admit("a", "c");
    t.run();
    t.c.configure("b", {"a", "b", "d"});
    t.c.restart("b");
    CHECK(t.c["b"].members() == name_list{"a", "b", "c", "d"});
}

TEST_CASE("a cluster whose members never change stores none, and follows its configuration") {
    changing_cluster t({"a", "b", "c"}, {.mode = shipping_mode::synchronous});
    t.drop("a", "c");
    t.admit("a", "c");
    t.run();
    for (const std::string& name : t.c.members()) {
        t.c.configure(name, {"a", "b"});
        t.c.restart(name);
        CHECK(t.c[name].members() == name_list{"a", "b"});
    }
}

TEST_CASE("version 3 of log shipping has the documented bytes") {
    const replication::shipping_members members{.epoch = 3, .admissions = 1, .names = {"a", "b"}};
    const std::string list = "03 01 02 0161 0162";
    const std::string marker = "818080808080808040";
    const std::string empty_log = "00 00 00";
    check_stored_as(replication::shipping_record{.epoch = 4, .entries = {}, .members = members},
                    "03" + marker + list + "04" + empty_log);
    check_stored_as(
        replication::shipping_snapshot{.epoch = 4, .log = {}, .state = {}, .members = members},
        "03" + marker + list + "04 00" + empty_log + "00");
    check_stored_as(
        replication::shipping_message{
            .cluster = 7, .epoch = 3, .index = 4, .tag = 9, .sequence = 5, .members = members},
        "03 c0 0900000000000000 0000000000000000 05 00 00 07 03 04" + empty_log + list);
}

TEST_CASE("random changes of the members lose no acknowledged entry", "[slow]") {
    const auto mode = GENERATE(shipping_mode::semi_synchronous, shipping_mode::synchronous);
    const std::uint64_t seeds = seeds_or(100);
    std::size_t acknowledged = 0;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
        CAPTURE(describe(mode), seed);
        acknowledged += membership_run(seed, mode).play();
    }
    CHECK(acknowledged > 5 * seeds);
}

}  // namespace coterie::test
