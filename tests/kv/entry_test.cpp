// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/entry.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/replication/value.hpp>

#include "support/catch.hpp"

using namespace coterie;
using kv::entry;
using kind = kv::entry_update::kind;
using causality::hybrid_timestamp;

namespace {

replication::write_stamp at(std::uint64_t ms, std::uint64_t who = 1) {
    return {.time = hybrid_timestamp::from_word(ms << 16), .writer = {.id = who, .incarnation = 1}};
}

entry text(const std::string& what, std::uint64_t ms, std::int64_t deadline = 0) {
    return *entry().apply({.base = {.since = {}, .text = what}, .number = deadline}, at(ms));
}

/// One of two replicas makes a change of what a client has read.
entry added(const entry& read, entry replica, std::uint64_t ms, std::uint64_t who) {
    auto u = read.change(kind::add, static_cast<std::int64_t>(ms));
    u.number = 1;
    return replica.apply(u, at(ms, who)).value();
}

/// The bytes of an entry with any parts.
std::optional<entry> decoded(const std::optional<std::string>& what, bool has_member,
                             bool has_number, std::uint64_t changed = 20) {
    crdt::or_set<std::string> members;
    if (has_member) (void)members.add({.id = 1, .incarnation = 1}, "m");
    crdt::pn_counter<> number;
    if (has_number) (void)number.increment({.id = 1, .incarnation = 1});
    std::vector<std::byte> bytes;
    writer w(bytes);
    encode_to(w, at(changed).time);
    encode_to(w, at(10).time);
    encode_to(w, at(10).writer);
    encode_to(w, what);
    encode_to(w, kv::deadline_register());
    w.boolean(has_member || has_number);
    if (has_member || has_number) {
        encode_to(w, number);
        encode_to(w, members);
    }
    const auto e = decode<entry>(bytes);
    return e.has_value() ? std::optional(*e) : std::nullopt;
}

}  // namespace

TEST_CASE("an INCR at a replica that has missed the SET carries it along", "[entry]") {
    const entry read = text("5", 10);
    entry all = added(read, entry(), 20, 1);
    CHECK(all.text() == "6");
    all.merge(added(all, entry(), 30, 2));
    CHECK(all.text() == "7");
}

TEST_CASE("first INCRs at two nodes meet, also after the end of a key", "[entry]") {
    entry a = added(entry(), entry(), 20, 1);
    a.merge(added(entry(), entry(), 20, 2));
    CHECK(a.text() == "2");

    const entry old = text("5", 10, 100);
    CHECK(old.type(99) == kv::entry_type::text);
    CHECK(old.type(100) == kv::entry_type::none);
    a = added(old, old, 150, 1);
    a.merge(added(old, entry(), 160, 2));
    CHECK(a.text() == "2");
    CHECK(a.type(200) == kv::entry_type::text);
}

// The node that has made the SET is ahead of the one that has made the EXPIRE.
TEST_CASE("of two first INCRs, one is lost if only the other has read an old deletion", "[entry]") {
    const entry deletion = entry().apply({}, at(10)).value();
    entry all = added(deletion, deletion, 20, 1);
    all.merge(added(entry(), entry(), 20, 2));
    // This is the documented limit: nodes do not forget a deletion at the same instant.
    CHECK(all.text() == "1");
}

TEST_CASE("a key can end before the time of its text", "[entry]") {
    const entry old = text("5", 300, 200);
    const entry next = added(old, old, 310, 1);
    CHECK(next.text() == "1");
    CHECK(next.type(310) == kv::entry_type::text);
}

TEST_CASE("who adds to an emptied set takes no later deadline away", "[entry]") {
    const auto insert = [](const entry& read, entry replica, const char* member, std::uint64_t ms) {
        auto u = read.change(kind::insert, static_cast<std::int64_t>(ms));
        u.members = {member};
        return replica.apply(u, at(ms, ms)).value();
    };
    const auto expire = [](const entry& read, std::int64_t deadline, std::uint64_t ms) {
        auto u = read.change(kind::expire, static_cast<std::int64_t>(ms));
        u.number = deadline;
        return entry().apply(u, at(ms)).value();
    };
    entry emptied = insert(entry(), entry(), "a", 10);
    emptied.merge(expire(emptied, 1000, 20));
    auto u = emptied.change(kind::remove, 30);
    u.removed = emptied.members().observed("a");
    emptied.merge(entry().apply(u, at(30)).value());
    REQUIRE(emptied.type(30) == kv::entry_type::none);

    entry next = insert(emptied, emptied, "b", 40);
    CHECK(next.deadline() == 0);
    next.merge(emptied);
    CHECK(next.deadline() == 0);
    next.merge(expire(next, 2000, 50));
    // Another client has read the key before all that. Its replica may know of it or not.
    entry here = next, there = next;
    here.merge(insert(emptied, next, "c", 60));
    there.merge(insert(emptied, emptied, "c", 60));
    CHECK(here.deadline() == 2000);
    CHECK(there.deadline() == 2000);
}

TEST_CASE("an entry that has ended is deleted from that time on", "[entry]") {
    const entry e = text("5", 10, 100);
    CHECK(!e.is_deleted_before(at(100).time));
    CHECK(e.is_deleted_before(at(102).time));
    CHECK(!text("5", 10).is_deleted_before(at(102).time));
}

TEST_CASE("an entry that no change leads to is refused", "[entry]") {
    CHECK(decoded("5", false, true)->text() == "6");
    CHECK(decoded(std::nullopt, true, true)->type(0) == kv::entry_type::set);
    CHECK(!decoded("5", true, false).has_value());
    CHECK(!decoded("x", false, true).has_value());
    CHECK(!decoded("x", false, false, 9).has_value());
}

TEST_CASE("copies of a set share their members until one of them changes", "[entry]") {
    const auto insert = [](entry& into, const char* member, std::uint64_t ms) {
        auto u = into.change(kind::insert, static_cast<std::int64_t>(ms));
        u.members = {member};
        REQUIRE(into.apply(u, at(ms)).has_value());
    };
    entry first;
    insert(first, "a", 10);
    const auto bytes = encode(first);
    entry second = first;
    CHECK(&second.members() == &first.members());
    insert(second, "b", 20);
    CHECK(first.members().size() == 1);
    CHECK(encode(first) == bytes);
    // An encoding that was remembered does not outlive a change.
    CHECK(decode<entry>(encode(second)) == second);
    insert(second, "c", 30);
    CHECK(decode<entry>(encode(second)).value().members().size() == 3);
}

TEST_CASE("a large set that this process holds is not decoded again", "[entry]") {
    entry large;
    auto u = large.change(kind::insert, 10);
    for (int i = 0; i < 5000; ++i) u.members.push_back("member " + std::to_string(i));
    REQUIRE(large.apply(u, at(10)).has_value());
    auto bytes = encode(large);
    const entry same = decode<entry>(bytes).value();
    CHECK(&same.members() == &large.members());
    CHECK(same.fingerprint({.k0 = 1, .k1 = 2}) != large.fingerprint({.k0 = 3, .k1 = 4}));

    *std::ranges::find(bytes.rbegin(), bytes.rend(), std::byte{'m'}) = std::byte{'n'};
    CHECK(decode<entry>(bytes).value() != large);
    bytes = encode(large);
    bytes.pop_back();
    CHECK(!decode<entry>(bytes).has_value());
}
