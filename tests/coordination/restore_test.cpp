// SPDX-License-Identifier: BSL-1.0

// After a store was restored from a backup, watches list again and holders lose what they had.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/consensus/restore.hpp>
#include <coterie/coordination/client.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/request.hpp>

#include "coordination/scripted_store.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"

using namespace coterie;
using coordination::all_below;
using coordination::client;
using coordination::erase;
using coordination::put;
using coordination::request;
using std::chrono::seconds;
using test::scripted_store;
using enum coordination::client_event_kind;

namespace {

void write(scripted_store& s, const std::string& key, int times) {
    for (int i = 0; i < times; ++i) s.change(put(key, std::to_string(i)));
}

/// Checks that a watch has the keys of the store. Returns: how often it was told of a restore.
int restores_of(const scripted_store& s, std::uint64_t watch) {
    coordination::configuration copy;
    int restores = 0;
    for (const auto& e : s.events(watch)) {
        copy.take(e, {});
        restores += e.is_restored ? 1 : 0;
    }
    const auto all = s.keys.read({.what = request::list, .keys = all_below("s/")}).keys;
    CHECK(copy.keys().size() == all.size());
    for (const auto& k : all) CHECK((copy.find(k.key) != nullptr && *copy.find(k.key) == k));
    return restores;
}

}  // namespace

TEST_CASE("a watch lists again after a restore, even if the store has passed the old revision") {
    const int writes_after_restore = GENERATE(0, 100);
    scripted_store s;
    s.change(put("s/a", "backup"));
    const coordination::keyspace backup = s.keys;
    const auto watch = s.call(&client::watch, all_below("s/"), 0U);
    SECTION("a value goes back") { write(s, "s/a", 50); }
    SECTION("a key vanishes") { write(s, "s/b", 50); }
    SECTION("a key comes back") { s.change(erase("s/a")); }
    s.restart_with(backup);
    write(s, "other", writes_after_restore);
    s.run_for(seconds(25));
    CHECK(restores_of(s, watch) == 1);
    s.change(put("s/c", "new"));
    CHECK(restores_of(s, watch) == 1);
}

TEST_CASE("a watch that resumes from a revision beyond the store's lists again") {
    scripted_store s;
    s.change(put("s/a", "backup"));
    CHECK(restores_of(s, s.call(&client::watch, all_below("s/"), 50U)) == 1);
}

TEST_CASE("a restart without a restore repeats no change and costs no lock") {
    scripted_store s;
    write(s, "s/a", 1);
    write(s, "s/b", 1);
    const auto held = s.lock("door");
    const auto watch = s.call(&client::watch, all_below("s/"), 0U);
    s.run_for(seconds(1));
    s.restart_with(s.keys);
    s.change(erase("s/a"));
    write(s, "s/b", 2);
    s.run_for(seconds(60));
    CHECK(restores_of(s, watch) == 0);
    std::string told;
    for (const auto& e : s.events(watch))
        for (const auto& k : e.keys) told += (e.what == listed ? "=" : "+") + k.key;
    CHECK(told == "=s/a=s/b+s/a+s/b+s/b");
    CHECK(s.client.holds(held, s.now));
}

TEST_CASE("a restore ends the lease, so that no lock that was given back returns") {
    scripted_store s;
    const auto given_back = s.lock("door");
    const auto held = s.lock("window");
    const coordination::keyspace backup = s.keys;
    s.end(given_back);
    write(s, "other", 50);
    const auto before = s.last(s.lock("gate")).token;
    s.restart_with(backup);
    s.run_for(seconds(5));
    CHECK(s.last(held).what == lost);
    CHECK(test::has_substring(s.last(held).reason, "restored"));
    const auto again = s.last(s.lock("door"));
    CHECK(again.what == acquired);
    CHECK(again.token < before);
    CHECK(again.is_restored);
    write(s, "other", 50);
    CHECK_FALSE(s.last(s.lock("gate")).is_restored);
}

TEST_CASE("after a jump, watches list again and no lost revision passes a compare-and-set") {
    scripted_store s;
    s.change(put("s/kept", "backup"));
    const std::uint64_t kept = s.keys.revision();
    coordination::keyspace backup = s.keys;
    const auto watch = s.call(&client::watch, all_below("s/"), 0U);
    s.change(put("s/a", "lost"));
    const std::uint64_t gone = s.keys.revision();
    REQUIRE(backup.skip_revisions(1'000));
    s.restart_with(backup);
    s.run_for(seconds(5));
    CHECK(s.last(watch).what == listed);
    CHECK(s.last(watch).keys.size() == 1);
    s.change(put("s/a", "new"));
    const auto has_revision = [&](const std::string& key, std::uint64_t revision) {
        const request compare{.what = request::commit, .changes = {.when = {{key, revision}}}};
        return s.keys.apply(compare).error == coordination::store_errc::none;
    };
    CHECK(has_revision("s/kept", kept));
    CHECK_FALSE(has_revision("s/a", gone));
}

// This store names no cluster, so the client knows as little as one of 0.3.0.
TEST_CASE("after a jump, nobody renews the locks of the backup, and they last until they expire") {
    scripted_store s;
    const auto given_back = s.lock("door");
    const auto held = s.lock("window");
    coordination::keyspace backup = s.keys;
    s.end(given_back);
    const auto before = s.last(s.lock("gate")).token;
    REQUIRE(backup.skip_revisions(1'000));
    s.restart_with(backup);
    s.run_for(seconds(25));
    CHECK(s.last(held).what == lost);
    const auto again = s.lock("door");
    CHECK(s.events(again).empty());
    for (const auto& [number, lease] : backup.leases())
        s.keys.apply({.what = request::expire, .lease = number, .revision = lease.renewals});
    s.run_for(seconds(1));
    CHECK(s.last(again).what == acquired);
    CHECK(s.last(again).token > before);
}

// The repetition is the documented limit: a backup does not know that it was restored before.
TEST_CASE("tokens repeat if a backup is restored twice, unless the second jump adds the first") {
    const coordination::keyspace backup;
    const auto first_token_after = [&](std::uint64_t jump) {
        scripted_store s;
        s.keys = backup;
        REQUIRE(s.keys.skip_revisions(jump));
        return s.last(s.lock("door")).token;
    };
    const std::uint64_t jump = consensus::restore_options().revision_jump;
    const auto first = first_token_after(jump);
    CHECK(first_token_after(jump) == first);
    CHECK(first_token_after(backup.revision() + jump + jump) > first);
}

// The second holder is the documented limit: the backup lacks the lease, and so the time at which it ends.
TEST_CASE("a store that restarts without a lease grants its lock while the holder still holds it") {
    const bool is_restored = GENERATE(false, true);
    scripted_store before;
    coordination::keyspace keys = before.keys;
    const auto held = before.lock("door");
    if (is_restored) REQUIRE(keys.skip_revisions(consensus::restore_options().revision_jump));

    scripted_store after;
    after.keys = keys;
    const auto taken = after.lock("door");
    CHECK(after.client.holds(taken, after.now));
    CHECK(before.client.holds(held, before.now));
    if (is_restored) CHECK(after.last(taken).token > before.last(held).token);
    CHECK_FALSE(before.client.holds(held, before.now + coordination::client_options().lease.ttl));
}

TEST_CASE("a lease ends when another cluster renews it, but not when a server names none") {
    scripted_store s;
    const auto held = s.lock("door");
    const auto renew_with = [&](const std::vector<coordination::key_value>& keys) {
        s.script = [keys](const std::string&, const request& q) -> scripted_store::response {
            if (q.what != request::renew) return {};
            return coordination::reply{.lease = q.lease, .ttl = seconds(10), .keys = keys};
        };
        s.run_for(seconds(4));
        return s.client.holds(held, s.now);
    };
    CHECK(renew_with({{.key = {}, .value = "cluster 1", .created = 0}}));
    CHECK(renew_with({{.key = {}, .value = "cluster 1", .created = 7}}));
    CHECK(renew_with({}));
    CHECK_FALSE(renew_with({{.key = {}, .value = "cluster 1", .created = 9}}));
    CHECK(test::has_substring(s.last(held).reason, "restored"));
}

TEST_CASE("a renewal with the revision of a replica that is behind costs no lock") {
    scripted_store s;
    const auto held = s.lock("door");
    s.script = [](const std::string&, const request& q) -> scripted_store::response {
        if (q.what != request::renew) return {};
        return coordination::reply{.revision = 1, .ttl = seconds(10)};
    };
    s.run_for(seconds(30));
    CHECK(s.client.holds(held, s.now));
}
