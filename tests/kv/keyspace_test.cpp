// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/keyspace.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"
#include "support/catch.hpp"

using namespace coterie;

namespace {

constexpr std::int64_t start = 1'800'000'000'000;  // a time

/// What a node makes of words that a client has sent at a time.
std::string run(kv::keyspace& keys, std::initializer_list<kv::words> commands, std::int64_t now) {
    std::vector<kv::operation> operations;
    for (const kv::words& words : commands)
        operations.push_back(kv::parse_operation(words, now).value());
    for (kv::operation& o : operations) kv::count_ttl_from(o, now);
    const kv::command_batch batch(now, now, operations);
    const auto copy = decode<kv::command_batch>(encode(batch));
    REQUIRE(copy.has_value());
    CHECK(*copy == batch);
    std::string replies;
    for (const std::string& reply : keys.apply(*copy)) replies += reply;
    return replies;
}

std::string run(kv::keyspace& keys, const kv::words& words, std::int64_t now) {
    return run(keys, {words}, now);
}

/// What Redis says, by the shortest way that is right.
class naive_keys {
public:
    std::string apply(const kv::words& c, std::int64_t now) {
        std::erase_if(all_, [&](const auto& e) { return e.second.ends <= now; });
        const std::string& name = c[0];
        const std::string key = c.size() > 1 ? c[1] : "";
        const auto at = all_.find(key);
        const bool is_there = at != all_.end();
        const bool is_set = is_there && !at->second.text.has_value();
        if (name == "SET") {
            const bool keeps = std::ranges::count(c, "KEEPTTL") > 0;
            if (std::ranges::count(c, is_there ? "NX" : "XX") > 0) return "$-1\r\n";
            const std::int64_t ends = keeps && is_there ? at->second.ends : never;
            all_[key] = {.text = c[2], .ends = ends};
            if (c.size() > 4 && c[3] == "PX") all_[key].ends = now + std::stoll(c[4]);
            return "+OK\r\n";
        }
        if (name == "MSET") {
            for (std::size_t i = 1; i < c.size(); i += 2) all_[c[i]] = {.text = c[i + 1]};
            return "+OK\r\n";
        }
        if (name == "DEL") {
            std::int64_t n = 0;
            for (const std::string& k : std::span(c).subspan(1))
                n += static_cast<std::int64_t>(all_.erase(k));
            return number(n);
        }
        if (name == "EXISTS")
            return number(std::ranges::count_if(
                std::span(c).subspan(1), [&](const std::string& k) { return all_.contains(k); }));
        if (name == "MGET") {
            std::string all = "*" + std::to_string(c.size() - 1) + "\r\n";
            for (const std::string& k : std::span(c).subspan(1))
                all += all_.contains(k) && all_[k].text ? bulk(*all_[k].text) : "$-1\r\n";
            return all;
        }
        if (name == "PEXPIRE") {
            if (is_there) at->second.ends = now + std::stoll(c[2]);
            return number(is_there);
        }
        if (name == "PERSIST")
            return number(is_there && std::exchange(at->second.ends, never) != never);
        if (name == "PTTL")
            return number(!is_there ? -2 : at->second.ends == never ? -1 : at->second.ends - now);
        if (name == "TYPE") return !is_there ? "+none\r\n" : is_set ? "+set\r\n" : "+string\r\n";

        const bool wants_set = name.starts_with("S");
        if (is_there && is_set != wants_set)
            return "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n";
        if (name == "GET") return is_there ? bulk(*at->second.text) : "$-1\r\n";
        if (name == "INCRBY") {
            const std::string before = is_there ? *at->second.text : "0";
            const bool is_number = !before.empty() && std::ranges::all_of(before, [](char d) {
                return '0' <= d && d <= '9';
            }) && (before.size() == 1 || before[0] != '0');
            if (!is_number) return "-ERR value is not an integer or out of range\r\n";
            const std::int64_t after = std::stoll(before) + std::stoll(c[2]);
            all_[key].text = std::to_string(after);
            return number(after);
        }
        std::set<std::string> members = is_there ? at->second.members : std::set<std::string>();
        const std::size_t size = members.size();
        if (name == "SCARD") return number(static_cast<std::int64_t>(size));
        if (name == "SISMEMBER") return number(members.contains(c[2]));
        if (name == "SMEMBERS") {
            std::string all = "*" + std::to_string(size) + "\r\n";
            for (const std::string& m : members) all += bulk(m);
            return all;
        }
        for (const std::string& m : std::span(c).subspan(2)) {
            if (name == "SADD") members.insert(m);
            if (name == "SREM") members.erase(m);
        }
        const std::int64_t ends = is_there ? at->second.ends : never;
        const auto changed = static_cast<std::int64_t>(name == "SADD" ? members.size() - size
                                                                      : size - members.size());
        all_.erase(key);
        if (!members.empty()) all_[key] = {.text = {}, .members = members, .ends = ends};
        return number(changed);
    }

private:
    static constexpr std::int64_t never = std::int64_t{1} << 62;
    struct entry {
        std::optional<std::string> text;
        std::set<std::string> members = {};
        std::int64_t ends = never;
    };

    static std::string number(std::int64_t n) { return ":" + std::to_string(n) + "\r\n"; }
    static std::string bulk(const std::string& s) {
        return "$" + std::to_string(s.size()) + "\r\n" + s + "\r\n";
    }

    std::map<std::string, entry> all_;
};

kv::words draw_command(rng& random) {
    const auto any = [&](std::initializer_list<std::string> of) {
        return of.begin()[uniform_below(random, of.size())];
    };
    const auto key = [&] { return any({"a", "b", "c", "d"}); };
    const auto value = [&] { return any({"1", "41", "007", "x", "", "\r\n+OK\r\n"}); };
    const std::string time = std::to_string(uniform_between(random, 1, 300));
    switch (uniform_below(random, 20)) {
        case 0: return {"SET", key(), value()};
        case 1: return {"SET", key(), value(), "PX", time};
        case 2: return {"SET", key(), value(), "PX", time, any({"NX", "XX"})};
        case 3: return {"SET", key(), value(), any({"NX", "XX", "KEEPTTL"})};
        case 4: return {"MSET", key(), value(), key(), value()};
        case 5: return {"DEL", key(), key()};
        case 6: return {"EXISTS", key(), key(), key()};
        case 7: return {"MGET", key(), key()};
        case 8: return {"PEXPIRE", key(), any({time, "-1"})};
        case 9: return {"PERSIST", key()};
        case 10: return {"PTTL", key()};
        case 11: return {"TYPE", key()};
        case 12: return {"INCRBY", key(), time};
        case 13: return {"SADD", key(), value(), value()};
        case 14: return {"SREM", key(), value(), value()};
        case 15: return {"SMEMBERS", key()};
        case 16: return {"SISMEMBER", key(), value()};
        case 17: return {"SCARD", key()};
        default: return {"GET", key()};
    }
}

}  // namespace

TEST_CASE("commands have the replies of a naive model") {
    rng random(1);
    for (int i = 0; i < 200; ++i) {
        kv::keyspace keys;
        naive_keys naive;
        std::int64_t now = start;
        for (int n = 0; n < 200; ++n) {
            now += static_cast<std::int64_t>(uniform_below(random, 50));
            const kv::words first = draw_command(random), second = draw_command(random);
            CAPTURE(i, n, first, second);
            std::string expected = naive.apply(first, now);
            expected += naive.apply(second, now);
            REQUIRE(run(keys, {first, second}, now) == expected);
        }
        const std::vector<std::byte> bytes = encode(keys);
        const auto copy = decode<kv::keyspace>(bytes);
        REQUIRE(copy.has_value());
        CHECK(encode(*copy) == bytes);
    }
}

TEST_CASE("keys on disk have the replies of keys in memory, also after an import") {
    rng random(2);
    for (int i = 0; i < 100; ++i) {
        kv::keyspace memory;
        std::int64_t now = start;
        for (int n = 0; n < i; ++n) (void)run(memory, draw_command(random), now += 10);
        consensus::simulated_state::disk disk;
        kv::keyspace stored(std::make_shared<consensus::simulated_state>(disk, 1));
        stored.import_state(memory);
        for (int n = 0; n < 200; ++n) {
            now += static_cast<std::int64_t>(uniform_below(random, 50));
            const kv::words first = draw_command(random), second = draw_command(random);
            CAPTURE(i, n, first, second);
            REQUIRE(run(stored, {first, second}, now) == run(memory, {first, second}, now));
            if (n % 7 == 0) stored.reload();
            REQUIRE(stored.size() == memory.size());
            REQUIRE(stored.has_ended("a", now + 100) == memory.has_ended("a", now + 100));
            REQUIRE(stored.scan(0, 2).cursor == memory.scan(0, 2).cursor);
            REQUIRE(stored.scan(0, 9).keys.size() == memory.size());
        }
    }
}

TEST_CASE("a large set and many keys expire at once on disk, and their rows go little by little") {
    consensus::simulated_state::disk disk;
    kv::keyspace keys(std::make_shared<consensus::simulated_state>(disk, 1));
    const auto rows = [&] {
        std::size_t count = 0;
        keys.store()->scan("", [&](auto, auto) { return ++count > 0; });
        return count;
    };
    for (int i = 0; i < 2'000; ++i) {
        (void)run(keys,
                  {{"SADD", "set", std::to_string(i)}, {"SET", std::to_string(i), "v", "PX", "10"}},
                  start);
    }
    (void)run(keys, {"PEXPIRE", "set", "5"}, start);
    CHECK(run(keys, {{"SCARD", "set"}, {"GET", "999"}}, start + 10) == ":0\r\n$-1\r\n");
    CHECK(keys.scan(0, 10'000).keys.empty());
    CHECK(rows() > 5'000);
    CHECK(run(keys, {{"SADD", "set", "7"}, {"SCARD", "set"}}, start + 10) == ":1\r\n:1\r\n");
    for (int i = 0; i < 40; ++i) (void)run(keys, {"DEL", "set"}, start + 10);
    CHECK(rows() == 1);
    CHECK(keys.size() == 0);
}

TEST_CASE("many keys expire at once in memory, and are freed little by little") {
    kv::keyspace keys;
    for (int i = 1'000; i < 3'000; ++i)
        run(keys, {"SET", std::to_string(i), "7", "PX", "10"}, start);
    run(keys, {{"SADD", "set", "old"}, {"PEXPIRE", "set", "10"}}, start);
    const kv::keyspace earlier = keys;
    const std::vector<std::byte> earlier_bytes = encode(keys);
    CHECK(keys.encoded_size() >= earlier_bytes.size());
    CHECK(keys.encoded_size() <= earlier_bytes.size() / 4 * 5);

    // Nothing shows whether a node still holds them.
    kv::keyspace without;
    const std::initializer_list<kv::words> commands{
        {"GET", "2999"},        {"INCR", "2998"}, {"DEL", "2997"}, {"SET", "2996", "v", "KEEPTTL"},
        {"SADD", "set", "new"}, {"SCARD", "set"}};
    for (kv::keyspace* const each : {&keys, &without}) {
        CHECK(run(*each, commands, start + 10) == "$-1\r\n:1\r\n:0\r\n+OK\r\n:1\r\n:1\r\n");
        CHECK(each->size() == 3);
        CHECK(each->scan(0, 10).keys.size() == 3);
    }
    CHECK(encode(keys) == encode(without));
    CHECK(keys.state_digest() == without.state_digest());

    CHECK(keys.encoded_size() > earlier.encoded_size() / 2);
    for (int i = 0; i < 40; ++i) run(keys, {"DEL", "other"}, start + 10);
    CHECK(keys.encoded_size() == without.encoded_size());
    CHECK(encode(earlier) == earlier_bytes);
}

TEST_CASE("a snapshot lists keys of any bytes in the order of std::string") {
    rng random(3);
    kv::keyspace keys;
    std::set<std::string> sorted;
    for (int i = 0; i < 2'000; ++i) {
        std::string key(uniform_below(random, 30), 'k');
        for (auto more = uniform_below(random, 4); more > 0; --more)
            key += "\0k\xff"[uniform_below(random, 3)];
        run(keys, {"SET", key, "v"}, start);
        sorted.insert(key);
    }
    std::vector<std::byte> wanted;
    writer w(wanted);
    w.svarint(start);
    w.varint(sorted.size());
    for (const std::string& key : sorted) {
        w.string(key);
        w.svarint(0);
        w.boolean(false);
        w.string("v");
    }
    CHECK(encode(keys) == wanted);
    kv::keyspace loaded = decode<kv::keyspace>(wanted).value();
    for (const std::string& key : sorted) REQUIRE(run(loaded, {"DEL", key}, start) == ":1\r\n");
    CHECK(loaded.encoded_size() == 0);
}

TEST_CASE("equal keys have equal bytes, whatever came before") {
    kv::keyspace a, b;
    run(a, {{"SADD", "s", "1", "2", "3"}, {"SET", "t", "x", "PX", "50"}}, start);
    run(b, {{"SET", "t", "y"}, {"SET", "u", "y", "PX", "20"}, {"SADD", "s", "3", "4"}}, start - 30);
    run(b, {{"SREM", "s", "4"}, {"SADD", "s", "2", "1"}, {"SET", "t", "x", "PX", "50"}}, start);
    CHECK(encode(a) == encode(b));
}

TEST_CASE("a key that has ended is gone for all, whatever their clocks say") {
    kv::keyspace keys;
    run(keys, {"SET", "a", "1", "PX", "100"}, start);
    CHECK(run(keys, {"GET", "a"}, start + 99) == "$1\r\n1\r\n");
    CHECK(run(keys, {"GET", "a"}, start + 100) == "$-1\r\n");
    CHECK(run(keys, {"GET", "a"}, start) == "$-1\r\n");
    // By a clock that is late a key lives as long, too.
    run(keys, {"SET", "a", "1", "PX", "100"}, start - 50'000);
    CHECK(run(keys, {"PTTL", "a"}, start + 150) == ":50\r\n");
    CHECK(run(keys, {"GET", "a"}, start + 199) == "$1\r\n1\r\n");
    CHECK(run(keys, {"GET", "a"}, start + 200) == "$-1\r\n");
    // Where a clock has jumped ahead, its node names a time of all beside its own.
    const std::int64_t ahead = start + 5'000'000;
    keys.apply({start + 200, ahead, {*kv::parse_operation({"SET", "a", "1", "PX", "100"}, ahead)}});
    CHECK(run(keys, {"PTTL", "a"}, start + 250) == ":50\r\n");
}

TEST_CASE("operations that no client can send are refused") {
    const auto is_taken = [](const kv::operation& o) {
        const kv::command_batch batch(start, start, {o});
        return decode<kv::command_batch>(encode(batch)).has_value();
    };
    using kv::action;
    CHECK(is_taken({.what = action::set, .keys = {"a", "b"}, .values = {"1", "2"}}));
    CHECK_FALSE(is_taken({.what = action::set, .keys = {"a", "b"}, .values = {"1"}}));
    CHECK_FALSE(is_taken({.what = action::contains, .keys = {"a"}}));
    for (int a = 0; a <= static_cast<int>(kv::last_action); ++a)
        CHECK_FALSE(is_taken({.what = static_cast<action>(a)}));
}

TEST_CASE("damaged bytes are refused, or are other keys") {
    kv::keyspace keys;
    run(keys, {{"SADD", "s", "1", "2", "3"}, {"SET", "t", "x", "PX", "50"}, {"SET", "u", "12"}},
        start);
    const kv::command_batch batch(start, start,
                                  {*kv::parse_operation({"MSET", "a", "1", "b", "2"}, start),
                                   *kv::parse_operation({"SISMEMBER", "s", "3"}, start)});
    const auto damage = [](const std::vector<std::byte>& right, auto use) {
        for (std::size_t i = 0; i < right.size(); ++i)
            for (int value = 0; value < 256; ++value) {
                std::vector<std::byte> wrong = right;
                wrong[i] = static_cast<std::byte>(value);
                use(wrong);
            }
    };
    damage(encode(keys), [](const std::vector<std::byte>& wrong) {
        const auto read = decode<kv::keyspace>(wrong);
        if (read.has_value()) REQUIRE(encode(*read) == wrong);
        REQUIRE(decode<kv::keyspace::verified_as>(wrong).has_value() == read.has_value());
    });
    damage(encode(batch), [&](const std::vector<std::byte>& wrong) {
        const auto read = decode<kv::command_batch>(wrong);
        if (!read.has_value()) return;
        REQUIRE(encode(*read) == wrong);
        kv::keyspace changed = keys;
        REQUIRE(changed.apply(*read).size() == read->size());
    });
}

TEST_CASE("a scan lists each lasting key once, across writes, copies and snapshots") {
    rng random(1);
    kv::keyspace keys;
    std::map<std::string, bool> lasting;  // Whether each is a set.
    for (int i = 0; i < 300; ++i) {
        const std::string key = "lasting" + std::to_string(i);
        lasting[key] = i % 3 == 0;
        run(keys, kv::words{i % 3 == 0 ? "SADD" : i % 3 == 1 ? "SET" : "INCRBY", key, "1"}, start);
    }
    std::map<std::string, bool> found;
    std::int64_t now = start;
    std::uint64_t cursor = 0;
    do {
        const std::size_t count = 1 + uniform_below(random, 5);
        const kv::key_page page = keys.scan(cursor, count);
        CHECK((page.keys.size() == count || page.cursor == 0));
        CHECK(page.cursor < std::uint64_t{1} << 53);
        for (const auto& [key, is_set] : page.keys)
            if (lasting.contains(key)) CHECK(found.emplace(key, is_set).second);
        cursor = page.cursor;
        for (int i = 0; i < 5; ++i) run(keys, draw_command(random), now += 20);
        REQUIRE(keys.scan(0, 1'000).keys.size() == keys.size());
        keys = cursor % 2 == 0 ? kv::keyspace(keys) : decode<kv::keyspace>(encode(keys)).value();
    } while (cursor != 0);
    CHECK(found == lasting);
}

TEST_CASE("a page of long keys ends before its count") {
    kv::keyspace keys;
    for (const char c : {'a', 'b', 'c'})
        run(keys, kv::words{"SET", std::string(600'000, c), "1"}, start);
    const kv::key_page first = keys.scan(0, 100);
    CHECK(first.keys.size() == 2);
    CHECK(keys.scan(first.cursor, 100).keys.size() == 1);
}

TEST_CASE("the replies to one entry of the log are bounded") {
    kv::keyspace keys;
    run(keys, kv::words{"SET", "a", std::string(1'000'000, 'x')}, start);
    const std::vector<kv::operation> reads(200, kv::parse_operation({"GET", "a"}, start).value());
    const kv::keyspace::answer replies = keys.apply({start, start, reads});
    const auto is_value = [](const std::string& reply) { return reply.starts_with('$'); };
    CHECK(std::ranges::count_if(replies, is_value) == kv::most_answer / 1'000'000);
    CHECK(replies.back().starts_with("-ERR response too large"));
}

TEST_CASE("a read that is too large does not fail the next one of a pipeline") {
    kv::keyspace keys;
    run(keys, {{"SET", "a", std::string(1'000'000, 'x')}, {"SET", "b", "1"}}, start);
    const std::vector<kv::operation> reads{
        {.what = kv::action::get_all, .keys = kv::words(100, "a")},
        {.what = kv::action::get, .keys = {"b"}}};
    CHECK(keys.read(reads, start) == "-" + std::string(kv::too_large_answer) + "\r\n$1\r\n1\r\n");
}
