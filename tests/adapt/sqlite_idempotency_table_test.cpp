// SPDX-License-Identifier: BSL-1.0

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/core/expected.hpp>

#include <sqlite3.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <latch>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/retry/idempotency_table.hpp>

#include "adapt/sqlite_disk.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/has_substring.hpp"
#include "support/seed.hpp"
#include "support/struct_kinds.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::call_claim;
using adapt::sqlite_call_errc;
using std::chrono::seconds;

namespace {

using table = adapt::sqlite_idempotency_table<std::string, manual_steady_clock&>;

/// A table on a simulated disk. Its work returns the key and the number of the run, and some padding.
struct service {
    explicit service(std::uint64_t seed = 1) : disk(seed) { reopen(); }

    auto open() {
        options.vfs = disk.name();
        return table::open("calls", options, clock);
    }
    void reopen() {
        calls.reset();
        calls.emplace(open().value());
    }
    /// The process dies without another write, and then the power fails.
    void crash() {
        disk.fail_after(0, SQLITE_IOERR);
        calls.reset();
        disk.crash();
        disk.mend();
        reopen();
    }
    auto run(const std::string& key, std::string_view request = "request") {
        return calls->run(key, request, [&](call_claim claim) {
            claims.push_back(claim);
            return key + " " + std::to_string(++runs[key]) + std::string(padding, '.');
        });
    }
    [[nodiscard]] std::size_t bytes() const {
        std::size_t sum = 0;
        for (const auto& [name, file] : disk.files()) sum += file->now.size();
        return sum;
    }

    test::sqlite_disk disk;
    manual_steady_clock clock{steady_time(seconds(5000))};
    adapt::sqlite_idempotency_options options{.remember_for = seconds(100)};
    std::optional<table> calls;
    std::map<std::string, int> runs;
    std::vector<call_claim> claims;
    std::size_t padding = 0;
};

std::optional<sqlite_call_errc> error_of(const auto& result) {
    return result.has_value() ? std::nullopt : std::optional(result.error().code);
}

}  // namespace

TEST_CASE("the work of a key runs once, and its response survives a restart") {
    service s;
    CHECK(s.run("a") == "a 1");
    CHECK(s.run("a") == "a 1");
    s.reopen();
    CHECK(s.run("a") == "a 1");
    CHECK(error_of(s.run("a", "another request")) == sqlite_call_errc::mismatch);
    CHECK(s.run("b") == "b 1");
    REQUIRE(s.claims.size() == 2);
    CHECK(s.claims[0].token < s.claims[1].token);
    CHECK(!s.claims[1].is_rerun);
}

TEST_CASE("a key is any 1 to 1024 bytes, and stays text") {
    service s;
    CHECK(error_of(s.run("")) == sqlite_call_errc::bad_key);
    CHECK(error_of(s.run(std::string(1025, 'k'))) == sqlite_call_errc::bad_key);
    CHECK(s.runs.empty());
    for (const std::string& key : {std::string("7"), std::string("007"), std::string("7\0", 2),
                                   std::string("\xFF"), std::string(1024, 'k')}) {
        CHECK(s.run(key) == key + " 1");
        CHECK(s.run(key) == key + " 1");
    }
}

TEST_CASE("a request is text in any form, or a value with a codec") {
    service s;
    const auto work = [] { return "done"; };
    CHECK(s.calls->run("text", "pay", work) == "done");
    CHECK(s.calls->run("text", std::string("pay"), work) == "done");
    CHECK(s.calls->run("text", std::string_view("payment").substr(0, 3), work) == "done");
    using order = std::pair<std::string, int>;
    CHECK(s.calls->run("order", order{"tea", 2}, work) == "done");
    CHECK(s.calls->run("order", order{"tea", 2}, work) == "done");
    CHECK(error_of(s.calls->run("order", order{"tea", 3}, work)) == sqlite_call_errc::mismatch);
}

TEST_CASE("work in flight is never run beside itself, however long it takes") {
    service s;
    const auto slow = [&] {
        s.clock.advance(seconds(1000));
        CHECK(s.run("other") == "other 1");  // This erases the expired claim from the file.
        CHECK(error_of(s.run("a")) == sqlite_call_errc::in_progress);
        CHECK(error_of(s.run("a", "another request")) == sqlite_call_errc::mismatch);
        return "slow";
    };
    CHECK(s.calls->run("a", "request", slow) == "slow");
    s.crash();
    CHECK(s.run("a") == "slow");
}

TEST_CASE("with default options, slow work keeps out each retry and each other connection") {
    const test::temporary_folder folder;
    const std::string path = (folder.path() / "calls.sqlite").string();
    manual_steady_clock clock;
    auto calls = table::open(path, {}, clock).value();
    const auto again = [] { return "ran again"; };
    const auto slow = [&] {
        for (const seconds pause : {seconds(31), seconds(3600), seconds(1'000'000)}) {
            clock.advance(pause);
            CHECK(error_of(calls.run("a", "request", again)) == sqlite_call_errc::in_progress);
            CHECK(table::open(path, {}, clock).error().code == adapt::sqlite_errc::in_use);
        }
        return "slow";
    };
    CHECK(calls.run("a", "request", slow) == "slow");
    CHECK(calls.run("a", "request", again) == "slow");
}

TEST_CASE("a retry takes over work that outlasts max_work_time, and the first run is fenced") {
    service s;
    // The longer limit also outlasts the claim in the file.
    const seconds limit(GENERATE(10, 1000));
    const bool fails = GENERATE(false, true);
    s.options.max_work_time = limit;
    s.reopen();
    using fallible = coterie::expected<std::string, int>;
    const auto hung = [&](call_claim first) -> fallible {
        s.clock.advance(limit - seconds(1));
        CHECK(error_of(s.run("a")) == sqlite_call_errc::in_progress);
        s.clock.advance(seconds(1));
        CHECK(error_of(s.run("a", "another request")) == sqlite_call_errc::mismatch);
        CHECK(s.run("a") == "a 1");
        CHECK(s.claims.at(0).is_rerun);
        CHECK(s.claims.at(0).token > first.token);
        return fails ? fallible(coterie::unexpect, 503) : fallible("late");
    };
    const auto late = s.calls->run("a", "request", hung);
    CHECK(error_of(late) == (fails ? std::nullopt : std::optional(sqlite_call_errc::fenced)));
    s.crash();
    CHECK(s.run("a") == "a 1");

    const auto late_but_alone = [&] {
        s.clock.advance(2 * limit);
        return "alone";
    };
    CHECK(s.calls->run("b", "request", late_but_alone) == "alone");
    CHECK(s.run("b") == "alone");
}

TEST_CASE("work that was taken over leaves the claim of its successor alone", "[concurrent]") {
    const test::temporary_folder folder;
    manual_steady_clock clock;
    const std::string path = (folder.path() / "calls.sqlite").string();
    auto calls = table::open(path, {.max_work_time = seconds(10)}, clock).value();
    const bool fails = GENERATE(false, true);
    std::latch has_taken_over(1);
    std::latch may_return(1);
    const auto successor = [&] {
        has_taken_over.count_down();
        may_return.wait();
        return "second";
    };
    std::string response;
    std::thread retrying;
    using fallible = coterie::expected<std::string, int>;
    const auto hung = [&] {
        clock.advance(seconds(10));
        retrying = std::thread([&] { response = calls.run("a", "request", successor).value(); });
        has_taken_over.wait();
        return fails ? fallible(coterie::unexpect, 503) : fallible("first");
    };
    CHECK(calls.run("a", "request", hung).has_value() == fails);
    const auto third = [] { return "third"; };
    CHECK(error_of(calls.run("a", "request", third)) == sqlite_call_errc::in_progress);
    may_return.count_down();
    retrying.join();
    CHECK(response == "second");
    CHECK(calls.run("a", "request", third) == "second");
}

TEST_CASE("work that throws or returns an error runs again, and is told so") {
    service s;
    using fallible = coterie::expected<std::string, int>;
    SECTION("it throws") {
        const auto throws = []() -> std::string { throw std::runtime_error("down"); };
        CHECK_THROWS_AS(s.calls->run("a", "request", throws).has_value(), std::runtime_error);
    }
    SECTION("it returns an error") {
        const auto result =
            s.calls->run("a", "request", []() -> fallible { return coterie::unexpected(503); });
        CHECK(result.value().error() == 503);
    }
    CHECK(s.run("a") == "a 1");
    CHECK(s.claims.at(0).is_rerun);
    const auto replayed = s.calls->run("a", "request", []() -> fallible { return "again"; });
    CHECK(replayed.value().value() == "a 1");
}

TEST_CASE("the table in a file gives the verdicts of the table in memory") {
    rng random(test::seed(), "sqlite calls");
    service s;
    retry::idempotency_table<std::string, std::string> model(
        {.remember_for = seconds(100), .lease = no_limit, .when_full = retry::when_full::refuse});
    std::map<retry::claim_verdict, int> seen;
    for (int i = 0; i < 1500; ++i) {
        s.clock.advance(seconds(uniform_between(random, 0, 4)));
        const std::string key = std::to_string(uniform_between(random, 0, 30));
        const std::uint64_t request = bernoulli(random, 0.9) ? 1 : 2;
        const auto expected = model.begin(key, request, s.clock.now());
        const int runs = s.runs[key];
        const auto response = s.run(key, std::to_string(request));
        ++seen[expected.verdict];
        REQUIRE(s.runs[key] == runs + (expected.verdict == retry::claim_verdict::run ? 1 : 0));
        if (expected.verdict == retry::claim_verdict::run) {
            REQUIRE(
                model.complete(key, expected.token, response.value(), s.clock.now()).has_value());
            if (bernoulli(random, 0.05)) s.reopen();
        } else if (expected.verdict == retry::claim_verdict::replay) {
            REQUIRE(response == *expected.result);
        } else {
            REQUIRE(error_of(response) == sqlite_call_errc::mismatch);
        }
    }
    CHECK(seen.size() == 3);
}

TEST_CASE("neither a clock that starts anew nor the time between two runs expires a response") {
    service s;
    s.clock.advance(seconds(500));
    CHECK(s.run("a") == "a 1");
    s.calls.reset();
    SECTION("a reboot") { s.clock = manual_steady_clock(steady_time(seconds(3))); }
    SECTION("a long downtime") { s.clock.advance(seconds(1'000'000)); }
    s.reopen();
    s.clock.advance(seconds(99));
    CHECK(s.run("a") == "a 1");
    s.clock.advance(seconds(1));
    CHECK(s.run("a") == "a 2");
    CHECK(!s.claims.back().is_rerun);
}

TEST_CASE("expired responses make room in the file, and tokens go on") {
    service s;
    s.padding = 2000;
    for (int i = 0; i < 1000; ++i) {
        s.clock.advance(seconds(10));
        REQUIRE(s.run(std::to_string(i)).has_value());
    }
    s.reopen();
    // Ten responses are remembered, and all of them together were 2 MB.
    CHECK(s.bytes() < 200'000);
    REQUIRE(s.run("last").has_value());
    CHECK(s.claims.back().token == 1001);
}

TEST_CASE("a crash at any write of a takeover keeps the one response that was given") {
    bool is_taken_over = false;
    for (std::uint64_t writes = 0; !is_taken_over; ++writes) {
        service s(test::seed() + writes);
        s.options.max_work_time = seconds(10);
        s.reopen();
        std::optional<std::string> given;
        const auto first = s.calls->run("a", "request", [&] {
            s.clock.advance(seconds(10));
            s.disk.fail_after(writes, SQLITE_IOERR);
            if (const auto second = s.run("a")) given = *second;
            s.disk.mend();
            return "first";
        });
        is_taken_over = given.has_value();
        REQUIRE(first.has_value() == s.claims.empty());
        if (first.has_value()) given = *first;
        s.crash();
        const std::string response = s.run("a").value();
        if (given.has_value()) REQUIRE(response == *given);
    }
}

TEST_CASE("a crash at any write never runs a completed request again") {
    int reruns = 0;
    bool is_finished = false;
    for (std::uint64_t writes = 0; !is_finished; ++writes) {
        service s(test::seed() + writes);
        s.padding = 5000;
        std::map<std::string, std::string> responses;
        s.disk.fail_after(writes, SQLITE_IOERR);
        for (const char* const key : {"a", "b", "c"})
            if (const auto response = s.run(key)) responses[key] = *response;
        is_finished = responses.size() == 3;
        s.crash();

        for (const char* const key : {"a", "b", "c"}) {
            const int runs = s.runs[key];
            const std::string response = s.run(key).value();
            if (responses.contains(key)) {
                REQUIRE(response == responses[key]);
                REQUIRE(s.runs[key] == 1);
            } else if (runs == 1 && s.runs[key] == 2) {
                REQUIRE(s.claims.back().is_rerun);
                ++reruns;
            }
        }
        for (std::size_t i = 1; i < s.claims.size(); ++i)
            REQUIRE(s.claims[i - 1].token < s.claims[i].token);
    }
    CHECK(reruns > 0);
}

TEST_CASE("a disk that fills up is an error before the work runs, and retries are still answered") {
    rng random(test::seed(), "full disk");
    for (int round = 0; round < 12; ++round) {
        service s;
        s.padding = round % 2 == 0 ? 100 : 65'000;
        const std::string first = s.run("first").value();
        s.disk.set_capacity(s.bytes() + uniform_below(random, std::size_t{1'500'000}));
        std::string key;
        std::optional<sqlite_call_errc> error;
        for (int i = 0; !error.has_value(); ++i) {
            key = std::to_string(i);
            error = error_of(s.run(key));
        }
        REQUIRE(error == sqlite_call_errc::no_space);
        CHECK(s.runs[key] == 0);
        CHECK(s.run("first") == first);
        s.crash();
        CHECK(s.run("first") == first);
        s.disk.set_capacity(std::size_t{1} << 30);
        CHECK(s.run(key).has_value());
        CHECK(s.runs[key] == 1);
    }
}

TEST_CASE("calls in flight keep their room while others fill the disk") {
    service s;
    s.disk.set_capacity(1'500'000);
    int depth = 0;
    // Each call starts the next one from its work, until the table refuses.
    const auto nest = [&](const auto& self) -> std::optional<sqlite_call_errc> {
        return error_of(s.calls->run(std::to_string(++depth), "request", [&] {
            const auto inner = self(self);
            CHECK(inner.value_or(sqlite_call_errc::no_space) == sqlite_call_errc::no_space);
            return std::string(65'000, '.');
        }));
    };
    CHECK(nest(nest) == std::nullopt);
    CHECK(depth > 4);
}

TEST_CASE("a response that cannot be stored is an error, and its work does not run again") {
    service s;
    CHECK(s.run("earlier") == "earlier 1");
    const auto breaks_disk = [&] {
        s.disk.fail_after(0, SQLITE_IOERR);
        return "done";
    };
    CHECK(error_of(s.calls->run("a", "request", breaks_disk)) ==
          sqlite_call_errc::response_not_stored);
    CHECK(error_of(s.run("a")) == sqlite_call_errc::response_not_stored);
    CHECK(error_of(s.run("b")) == sqlite_call_errc::store_failed);
    CHECK(s.run("earlier") == "earlier 1");
    s.disk.mend();
    SECTION("the next request stores it") {
        CHECK(s.run("earlier") == "earlier 1");
        s.crash();
    }
    SECTION("closing stores it") { s.reopen(); }
    CHECK(s.run("a") == "done");
    CHECK(s.claims.size() == 1);
}

TEST_CASE("a response of another type is an error, and its work does not run again") {
    service s;
    CHECK(s.run("a") == "a 1");
    s.calls.reset();
    auto flags = adapt::sqlite_idempotency_table<bool>::open("calls", {.vfs = s.disk.name()});
    const auto result = flags.value().run("a", "request", [] { return true; });
    CHECK(error_of(result) == sqlite_call_errc::unreadable_response);
}

// This pins a documented limit: a response is stored without its type.
TEST_CASE("a response of another type is replayed if its bytes decode") {
    const test::temporary_folder folder;
    const std::string path = (folder.path() / "calls.sqlite").string();
    const auto three = [] { return 3; };
    CHECK(adapt::sqlite_idempotency_table<int>::open(path)->run("a", "request", three) == 3);
    // The zigzag encoding of 3 is 6.
    const auto unsigned_three = [] { return 3U; };
    CHECK(adapt::sqlite_idempotency_table<unsigned>::open(path)->run("a", "request",
                                                                     unsigned_three) == 6U);
}

// This pins a documented limit: the older file is a whole table.
TEST_CASE("a file that is restored from a backup runs the later requests again") {
    const test::temporary_folder folder;
    const std::string path = (folder.path() / "calls.sqlite").string();
    const std::string backup = (folder.path() / "backup.sqlite").string();
    using numbers = adapt::sqlite_idempotency_table<int>;
    int runs = 0;
    const auto work = [&] { return ++runs; };
    CHECK(numbers::open(path)->run("earlier", "request", work) == 1);
    std::filesystem::copy_file(path, backup);
    CHECK(numbers::open(path)->run("later", "request", work) == 2);
    CHECK(numbers::open(backup)->run("earlier", "request", work) == 1);
    CHECK(numbers::open(backup)->run("later", "request", work) == 3);
}

TEST_CASE("a table opens only its own kind of file, and only once") {
    const test::temporary_folder folder;
    using strings = adapt::sqlite_idempotency_table<>;
    const std::string calls = (folder.path() / "calls.sqlite").string();
    const std::string store = (folder.path() / "store.sqlite").string();
    CHECK(test::has_substring(to_string(strings::open(calls, {.remember_for = seconds(0)}).error()),
                              "remember_for"));
    CHECK(test::has_substring(
        to_string(strings::open(calls, {.max_work_time = seconds(0)}).error()), "max_work_time"));
    CHECK(!std::filesystem::exists(calls));
    {
        const auto first = strings::open(calls);
        REQUIRE(first.has_value());
        CHECK(strings::open(calls).error().code == adapt::sqlite_errc::in_use);
    }
    REQUIRE(adapt::sqlite_rows::open(store, {}).has_value());
    CHECK(strings::open(store).error().code == adapt::sqlite_errc::foreign);
    CHECK(adapt::sqlite_rows::open(calls, {}).error().code == adapt::sqlite_errc::foreign);
}

TEST_CASE("a dump of a file of version 1 replays its responses") {
    const test::temporary_folder folder;
    const std::string path = (folder.path() / "calls.sqlite").string();
    std::string dump;
    std::ifstream file(test::project_data_dir() / "sqlite_calls_1.sql");
    REQUIRE(std::getline(file, dump, '\0'));
    const bool is_damaged = GENERATE(false, true);
    if (is_damaged) dump.replace(dump.find("626f6f6b6564"), 2, "63");  // "booked" becomes "cooked"
    sqlite3* db = nullptr;
    REQUIRE(::sqlite3_open(path.c_str(), &db) == SQLITE_OK);
    CHECK(::sqlite3_exec(db, dump.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK);
    ::sqlite3_close(db);

    auto calls = adapt::sqlite_idempotency_table<>::open(path);
    if (is_damaged) {
        CHECK(calls.error().code == adapt::sqlite_errc::damaged);
        return;
    }
    const auto work = [](call_claim c) {
        return std::to_string(c.token) + (c.is_rerun ? " again" : "");
    };
    CHECK(calls.value().run("text", "25 EUR", work) == "booked");
    CHECK(calls->run("pair", std::pair<std::string, int>("tea", 2), work) == "ordered");
    CHECK(calls->run("interrupted", "25 EUR", work) == "4 again");
}

TEST_CASE("threads: of many retries at once, one runs the work", "[concurrent]") {
    const test::temporary_folder folder;
    auto calls =
        adapt::sqlite_idempotency_table<int>::open((folder.path() / "calls.sqlite").string())
            .value();
    constexpr int keys = 50;
    std::atomic<int> runs{0};
    std::vector<std::vector<int>> responses(4);
    std::vector<std::thread> threads;
    threads.reserve(responses.size());
    for (std::vector<int>& mine : responses) {
        threads.emplace_back([&] {
            while (mine.size() < keys) {
                const auto response = calls.run(std::to_string(mine.size()), "request", [&] {
                    std::this_thread::yield();
                    return ++runs;
                });
                if (response.has_value()) {
                    mine.push_back(*response);
                } else if (response.error().code != sqlite_call_errc::in_progress) {
                    return;
                }
            }
        });
    }
    for (std::thread& t : threads) t.join();
    CHECK(runs == keys);
    for (const std::vector<int>& mine : responses) CHECK(mine == responses[0]);
}

TEST_CASE("a retry gets its response after the defaults of its request have become constant") {
    namespace kinds = test::struct_kinds;
    const auto check_retry = [](const auto& request, auto retried) {
        service s;
        const auto again = [] { return std::string("ran again"); };
        REQUIRE(s.calls->run("key", request, [] { return std::string("paid"); }).has_value());
        s.reopen();
        CHECK(s.calls->run("key", retried, again).value_or("refused") == "paid");
        retried.amount = 0;
        CHECK(s.calls->run("key", retried, again).error().code == sqlite_call_errc::mismatch);
    };
    check_retry(kinds::with_constructor(), kinds::aggregate());
    check_retry(kinds::with_list(), kinds::declared_constant());
    // The first has the bytes that 0.3.0 wrote for the second, on each compiler.
    check_retry(kinds::declared_constant(), kinds::aggregate());
}

namespace {

/// A request in a process whose settings give this fee.
template <int Setting>
struct with_fee {
    with_fee() : fee(Setting) {}
    int fee;
    COTERIE_FIELDS(fee)
};

}  // namespace

TEST_CASE("a request with another computed default is no retry") {
    service s;
    const auto work = [] { return std::string("paid"); };
    REQUIRE(s.calls->run("key", with_fee<0>(), work).has_value());
    CHECK(s.calls->run("key", with_fee<5>(), work).error().code == sqlite_call_errc::mismatch);
}
