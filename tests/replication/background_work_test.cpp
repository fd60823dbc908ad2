// SPDX-License-Identifier: BSL-1.0

// What replicas do without a client: its bytes are bounded, it backs off when it fails, and it repairs damage.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/replication/basic_replica.hpp>
#include <coterie/replication/replica.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/store_operation.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::replication;
using namespace coterie::test;
using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;

namespace {

using names = std::vector<std::string>;
using operation = store_operation<std::string, text>;

/// Three nodes with the default options. All have the keys "0", "1" and so on.
struct filled_store : small_texts {
    explicit filled_store(std::size_t count, std::size_t bytes = 10)
        : small_texts({"a", "b", "c"}, 3, {}) {
        run(seconds(3));
        for (std::size_t i = 0; i < count; ++i)
            write("a", std::to_string(i), std::string(bytes, 'x'), {.w = 3});
        run(seconds(2));
    }

    [[nodiscard]] replica_status status(const std::string& name) const {
        return (*this)[name].status().copies;
    }
    [[nodiscard]] bool is_complete(const std::string& name) const {
        return status(name).complete == status(name).ranges;
    }
    void replace_disk(const std::string& name) {
        wipe(name);
        start(name);
    }
    void compare_now(const std::string& name) {
        call(name, [](auto& m, steady_time now, auto&) { m.compare_now(now); });
    }
    void accept_loss(const std::string& name, const std::string& lost) {
        call(name, [&](auto& m, steady_time now, auto&) { m.accept_loss(lost, now); });
    }
    /// The merges of a node fail for the keys that `fails` chooses. Returns a count of these failures.
    template <class F>
    const int& refuse_merges(const std::string& name, store_errc why, F fails) {
        fail_if(name, [=, this](const operation& o) -> std::optional<store_errc> {
            if (o.action != store_action::merge || !fails(o.key)) return std::nullopt;
            ++failures_;
            return why;
        });
        return failures_;
    }

private:
    int failures_ = 0;
};

}  // namespace

TEST_CASE("an idle replica reads at its scan rate, whatever the size of its values",
          "[background_work]") {
    const std::size_t bytes = GENERATE(std::size_t{100'000}, std::size_t{3} << 20);
    filled_store s(bytes < 1'000'000 ? 30 : 2, bytes);
    const std::size_t before = s.scanned_rows("a");
    const std::uint64_t passes = s.status("a").passes;
    s.run(seconds(20));
    CHECK((s.scanned_rows("a") - before) * bytes <= 20 * replica_options().scan_rate + 2 * bytes);
    CHECK(s.status("a").passes > passes);
}

TEST_CASE("a replica reads each value once to fill a new disk", "[background_work]") {
    filled_store s(40, 200'000);
    const std::size_t before = s.scanned_rows("a") + s.scanned_rows("b");
    s.replace_disk("c");
    s.run(std::chrono::milliseconds(1));
    CHECK(s.keys("c").size() == 40);
    // The background scan of both peers may read a page meanwhile.
    CHECK(s.scanned_rows("a") + s.scanned_rows("b") - before <= 40 + 2 * 6);
}

TEST_CASE("a driver that knows only scans of a range still serves a fetch", "[background_work]") {
    using copies = replica<std::string, text>;
    copies a({.name = "a", .boot = 1}, ring_of({"a", "b"}, 2));
    copies::output out;
    const fetch_request both{{5, 6}};
    REQUIRE(a.receive("b", {.request = copies::message::replica_request, .what = both}, {}, out)
                .has_value());
    const auto asked = std::get<operation>(out.events.at(0).event);
    CHECK((asked.token == 5 && asked.last == 5 && asked.limit > 1));
    operation::result found{.entries = {{.token = 5, .key = "k", .value = {}}}};
    a.done(found, {}, out);
    CHECK(std::get<fetch_answer<std::string, text>>(out.messages.at(0).message.what).done == 1);
}

TEST_CASE("a large hint for a dead node is retried with growing pauses", "[background_work]") {
    small_texts s({"a", "b", "c", "d"}, 3, {});
    s.run(seconds(3));
    const names replicas = s.replicas("k");
    s.crash(replicas[2]);
    s.write(replicas[0], "k", std::string(std::size_t{2} << 20, 'x'));
    s.run(seconds(1));
    int sent = 0;
    s.hold_back([&](const small_texts::letter& l) {
        sent += std::holds_alternative<write_request<std::string, text>>(l.what.what) &&
                        l.to == replicas[2]
                    ? 1
                    : 0;
        return false;
    });
    s.run(minutes(3));
    CHECK(sent > 2);
    CHECK(sent < 12);
}

TEST_CASE("copying into a full store backs off, and goes on when there is room",
          "[background_work]") {
    filled_store s(1);
    const int& failures =
        s.refuse_merges("c", store_errc::no_space, [](const std::string&) { return true; });
    s.replace_disk("c");
    s.run(minutes(5));
    CHECK(failures < 25);
    CHECK(!s.is_complete("c"));
    s.fail_if("c", {});
    s.run(seconds(70));
    CHECK(s.keys("c").size() == 1);
    CHECK(s.is_complete("c"));
}

TEST_CASE("a key that cannot be copied blocks only itself", "[background_work]") {
    filled_store s(20);
    SECTION("it is too large for the store") {
        const int& failures = s.refuse_merges("c", store_errc::too_large,
                                              [](const std::string& key) { return key == "7"; });
        s.replace_disk("c");
        s.run(minutes(20));
        CHECK(failures <= 2 * 11);  // Each of two peers is asked after 1 s, 2 s, and so on.
    }
    SECTION("its peers cannot read it") {
        for (const char* name : {"a", "b"}) s.fail_scans_at(name, "7");
        s.replace_disk("c");
        s.run(minutes(20));
        CHECK(s.status("a").store_failures + s.status("b").store_failures > 0);
    }
    CHECK(s.is_complete("c"));
    CHECK(s.keys("c").size() == 19);
    CHECK(s.status("c").blocked == 1);
    CHECK(s.read("c", "8", {.is_own = true}).result == outcome::ok);
    CHECK(s.read("c", "7", {.is_own = true}).result == outcome::partial);

    // A restart does not make it forget that the key is missing.
    s.start("c");
    s.run(seconds(5));
    CHECK(s.read("c", "7", {.is_own = true}).result == outcome::partial);

    s.fail_if("c", {});
    for (const char* name : {"a", "b"}) s.fail_scans_at(name, std::nullopt);
    s.compare_now("c");
    s.run(seconds(2));
    CHECK(s.status("c").blocked == 0);
    CHECK(s.read("c", "7", {.is_own = true}).value == s.at("a", "7"));
}

TEST_CASE("a value from the future keeps no range from becoming complete", "[background_work]") {
    filled_store s(20);
    // No peer can correct the clock.
    s.isolate("a");
    s.shift_clock("a", hours(1));
    s.restart("a");
    s.write("a", "future", "v", {.w = 1});
    s.heal();
    s.replace_disk("c");
    s.run(seconds(10));
    CHECK(s.is_complete("c"));
    CHECK(s.keys("c").size() == 20);
    CHECK(s.status("c").blocked == 1);
}

TEST_CASE("a scan that fails again and again backs off", "[background_work]") {
    filled_store s(3);
    s.fail_scans_at("a", "1");
    s.run(minutes(5));
    CHECK(s.status("a").store_failures > 0);
    CHECK(s.status("a").store_failures < 15);
}

TEST_CASE("a key that vanishes from the store is copied again", "[background_work]") {
    filled_store s(20);
    s.isolate("a");
    s.lose_row("a", "7");
    s.run(seconds(1));
    CHECK(s.status("a").damaged == 1);
    CHECK(s.read("a", "7", {.is_own = true}).result == outcome::partial);
    CHECK(s.read("a", "8", {.is_own = true}).result == outcome::ok);
    s.heal();
    s.run(seconds(30));
    CHECK(s.read("a", "7", {.is_own = true}).value == s.at("b", "7"));
    CHECK(s.status("a").damaged == 1);
    CHECK(s.status("a").blocked == 0);
    CHECK(s.status("a").keys == 20);
}

TEST_CASE("a requested verification reads the store once, without pauses", "[background_work]") {
    filled_store s(12, 500'000);
    s.lose_row("a", "7");
    const std::size_t before = s.scanned_rows("a");
    s.call("a", [](auto& m, steady_time now, auto&) { m.verify_now(now); });
    CHECK(s.status("a").to_verify == 1'000'000);
    s.run(std::chrono::milliseconds(1));
    CHECK(s.status("a").to_verify == 0);
    CHECK(s.status("a").damaged == 1);
    CHECK(s.scanned_rows("a") - before == 11);
}

TEST_CASE("a requested comparison is awaited until its keys are in the store",
          "[background_work]") {
    filled_store s(0);
    s.isolate("c");
    s.write("a", "k", "v");
    s.heal();
    s.lose_if([](const small_texts::letter& l) {
        return std::holds_alternative<fetch_answer<std::string, text>>(l.what.what);
    });
    s.compare_now("c");
    s.run(minutes(2));
    CHECK(s["c"].awaited_peers() == names{"a", "b"});
    s.lose_if({});
    s.run(seconds(40));
    CHECK(s["c"].awaited_peers().empty());
    CHECK(s.keys("c").size() == 1);
}

TEST_CASE("an operator accepts the loss of a dead replica", "[background_work]") {
    filled_store s(20);
    s.crash("b");
    names alive{"c"};
    std::size_t left = 0;
    SECTION("beside one that is whole") { left = 20; }
    SECTION("beside another new disk") {
        s.replace_disk("a");
        alive.push_back("a");
    }
    SECTION("and of the other one") {
        s.crash("a");
        s.replace_disk("c");
        s.accept_loss("c", "a");
        s.run(minutes(1));
        CHECK(!s.is_complete("c"));
    }
    if (s.is_running("a")) s.replace_disk("c");
    s.run(minutes(2));
    CHECK(!s.is_complete("c"));
    for (const std::string& name : alive) s.accept_loss(name, "b");
    s.run(seconds(30));
    for (const std::string& name : alive) CHECK(s.is_complete(name));
    CHECK(s.keys("c").size() == left);

    s.start("c");
    s.run(seconds(1));
    CHECK(s.is_complete("c"));
    // What the node has is not lost if it comes back after all.
    s.start("b");
    s.run(minutes(2));
    CHECK(s.keys("c").size() == 20);
}

TEST_CASE("a scan returns each key of a replica once, in bounded pages", "[background_work]") {
    filled_store s(12, 300'000);
    const auto page_of = [&](std::uint64_t first) {
        const auto request =
            s.call("a", [&](auto& m, steady_time, auto& out) { return m.scan(first, 100, out); });
        REQUIRE(request.has_value());
        const bool is_ok = s.answer_to(*request).value().result == outcome::ok;
        const auto page =
            s.call("a", [&](auto& m, steady_time, auto&) { return m.take_page(*request); });
        return is_ok ? std::optional(page) : std::nullopt;
    };
    std::multiset<std::string> found;
    for (std::uint64_t first = 0;;) {
        const auto page = page_of(first).value();
        CHECK(page.entries.size() <= 4);
        for (const auto& e : page.entries) found.insert(e.key);
        first = page.last + 1;
        if (first == 0) break;
    }
    CHECK(found.size() == 12);
    CHECK(std::set(found.begin(), found.end()).size() == 12);
    s.isolate("a");
    s.replace_disk("a");
    CHECK(!page_of(0).has_value());
}
