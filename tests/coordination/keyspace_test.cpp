// SPDX-License-Identifier: BSL-1.0
//
// Keys, leases and changes beside a specification that is as simple as can be: it keeps all that ever was.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/coordination/keyspace.hpp>
#include <coterie/coordination/lock.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using coordination::change;
using coordination::key_range;
using coordination::key_value;
using coordination::keyspace;
using coordination::reply;
using coordination::request;
using coordination::request_kind;
using coordination::store_errc;

namespace {

/// What a keyspace must do, without regard to cost or size.
class specification {
public:
    std::map<std::string, key_value> keys;
    std::map<std::uint64_t, std::pair<std::chrono::nanoseconds, std::uint64_t>> leases;
    std::vector<key_value> changes;  // all that ever were
    std::uint64_t revision = 1;

    [[nodiscard]] reply answer(store_errc error) const {
        return {.error = error, .revision = revision};
    }

    reply apply(const request& q) {
        const auto lease = leases.find(q.lease);
        switch (q.what) {
            case request_kind::grant:
                if (lease == leases.end())
                    leases[q.lease] = {std::clamp<std::chrono::nanoseconds>(q.ttl, 100ms, 24h), 1};
                else
                    ++lease->second.second;
                return {.revision = revision, .lease = q.lease, .ttl = leases[q.lease].first};
            case request_kind::renew:
                if (lease == leases.end()) return answer(store_errc::no_lease);
                ++lease->second.second;
                return {.revision = revision, .lease = q.lease, .ttl = lease->second.first};
            case request_kind::expire:
                if (lease == leases.end() || lease->second.second > q.revision)
                    return answer(store_errc::refused);
                return end(q.lease);
            case request_kind::revoke:
                return lease == leases.end() ? answer(store_errc::no_lease) : end(q.lease);
            default: return commit(q.changes);
        }
    }

    reply end(std::uint64_t lease) {
        leases.erase(lease);
        std::vector<change> all;
        for (const auto& [name, k] : keys)
            if (k.lease == lease) all.push_back(coordination::erase(name));
        return carry_out(all);
    }

    reply commit(const coordination::transaction& t) {
        std::set<std::string> names;
        for (const change& c : t.then) {
            if (!names.insert(c.key).second) return answer(store_errc::invalid);
            if (c.lease != 0 && !leases.contains(c.lease)) return answer(store_errc::no_lease);
        }
        reply refusal = answer(store_errc::refused);
        bool holds = true;
        for (const auto& c : t.when) {
            const key_value found = keys.contains(c.key) ? keys[c.key] : key_value{.key = c.key};
            holds = holds && found.modified == c.modified;
            refusal.keys.push_back(found);
        }
        return holds ? carry_out(t.then) : refusal;
    }

    reply carry_out(const std::vector<change>& all) {
        std::vector<key_value> made;
        for (const change& c : all) {
            const auto at = keys.find(c.key);
            if (!c.value && at == keys.end()) continue;
            const std::uint64_t created = at == keys.end() ? revision + 1 : at->second.created;
            if (c.value)
                made.push_back({c.key, *c.value, created, revision + 1, c.lease});
            else
                made.push_back({.key = c.key, .modified = revision + 1});
        }
        if (!made.empty()) ++revision;
        for (const key_value& k : made) {
            changes.push_back(k);
            if (k.exists())
                keys[k.key] = k;
            else
                keys.erase(k.key);
        }
        return answer(store_errc::none);
    }

    [[nodiscard]] reply list(const key_range& range) const {
        reply all = answer(store_errc::none);
        for (const auto& [name, k] : keys)
            if (range.contains(name)) all.keys.push_back(k);
        return all;
    }
    [[nodiscard]] reply poll(const key_range& range, std::uint64_t after) const {
        reply news = answer(store_errc::none);
        for (const key_value& c : changes)
            if (c.modified > after && range.contains(c.key)) news.keys.push_back(c);
        return news;
    }
    /// The place before one's own in the queue of a lock.
    [[nodiscard]] reply preceding(const std::string& key, std::uint64_t before) const {
        const std::string lock = key.substr(0, key.find("/~"));
        reply one = answer(store_errc::none);
        for (const auto& [name, k] : keys)
            if (coordination::is_place(name) && name.substr(0, name.find("/~")) == lock &&
                k.created < before && (one.keys.empty() || one.keys.front().created < k.created))
                one.keys = {k};
        return one;
    }
};

/// Requests that meet each other: few keys, few leases, conditions that often hold.
class requests {
public:
    requests(std::uint64_t seed, const specification& s) : random_(seed, "requests"), now_(&s) {}

    request next() {
        constexpr std::uint64_t most = 4;
        switch (draw(12)) {
            case 0: return {.what = request_kind::grant, .lease = 1 + draw(most), .ttl = 1s};
            case 1: return {.what = request_kind::renew, .lease = 1 + draw(most)};
            case 2:
                if (draw(2) == 0) return {.what = request_kind::revoke, .lease = 1 + draw(most)};
                return {.what = request_kind::expire, .lease = 1 + draw(most), .revision = draw(3)};
            case 3: return {.what = request_kind::list, .keys = range()};
            case 4:
                return {
                    .what = request_kind::preceding,
                    .revision = draw(now_->revision + 2),
                    .keys = {.key = (draw(2) == 0 ? "a/~" : "a/b/~") + std::to_string(draw(4))}};
            case 5:
            case 6:
                return {
                    .what = request_kind::poll,
                    .revision = now_->revision - draw(std::min<std::uint64_t>(now_->revision, 30)),
                    .keys = range()};
            default: return {.what = request_kind::commit, .changes = changes()};
        }
    }

private:
    std::uint64_t draw(std::uint64_t n) { return random_() % n; }
    std::string key() {
        static constexpr const char* folders[] = {"a/~", "a/b/~", "a/", "b"};
        return folders[draw(4)] + std::to_string(draw(4));
    }
    key_range range() {
        if (draw(2) == 0) return {.key = key()};
        return coordination::all_below(draw(2) == 0 ? "a/" : draw(2) == 0 ? "" : "a/b/~");
    }
    coordination::transaction changes() {
        coordination::transaction t;
        for (std::uint64_t n = draw(3); n > 0; --n) {
            const std::string name = key();
            const auto at = now_->keys.find(name);
            const bool is_true = draw(4) != 0;
            t.when.push_back({name, is_true ? (at == now_->keys.end() ? 0 : at->second.modified)
                                            : draw(now_->revision + 1)});
        }
        for (std::uint64_t n = draw(4); n > 0; --n)
            t.then.push_back(draw(3) == 0 ? coordination::erase(key())
                                          : coordination::put(key(), std::string(draw(20), 'x'),
                                                              draw(2) == 0 ? draw(5) : 0));
        return t;
    }

    rng random_;
    const specification* now_;
};

/// A poll gives each change that it was asked for, or says that it gives all keys.
void check_poll(const specification& s, const keyspace& k, const request& q) {
    const reply got = k.read(q);
    CHECK(k.has_news(q.keys, q.revision) == (got.is_whole || !got.keys.empty()));
    REQUIRE(got == [&] {
        reply wanted = got.is_whole ? s.list(q.keys) : s.poll(q.keys, q.revision);
        wanted.is_whole = got.is_whole;
        return wanted;
    }());
}

/// Does both the same. Returns: how many polls came too late for single changes.
int compare(std::uint64_t seed) {
    INFO("seed " << seed);
    specification s;
    keyspace k({.max_history = 20});
    requests source(seed, s);
    int whole = 0;
    for (int i = 0; i < 400; ++i) {
        const request q = source.next();
        INFO("request " << i << ", " << describe(q.what));
        REQUIRE(*decode<request>(encode(q)) == q);
        if (q.what == request_kind::list) {
            REQUIRE(k.read(q) == s.list(q.keys));
        } else if (q.what == request_kind::preceding) {
            REQUIRE(k.read(q) == s.preceding(q.keys.key, q.revision));
        } else if (q.what == request_kind::poll) {
            check_poll(s, k, q);
            whole += k.read(q).is_whole ? 1 : 0;
        } else {
            const reply got = k.apply(q);
            REQUIRE(got == s.apply(q));
            REQUIRE(*decode<reply>(encode(got)) == got);
        }
        if (i % 50 == 0) {
            // A snapshot on another node goes on like this one.
            const auto bytes = encode(k);
            k = decode<keyspace>(bytes).value();
            REQUIRE(encode(k) == bytes);
        }
    }
    CHECK(k.size() == s.keys.size());
    CHECK(k.leases().size() == s.leases.size());
    return whole;
}

}  // namespace

TEST_CASE("A keyspace does what its specification says") {
    int whole = 0;
    for (std::uint64_t i = 0; i < 200; ++i) whole += compare(test::seed() + i);
    CHECK(whole > 100);  // polls of changes that are forgotten
}

TEST_CASE("A keyspace keeps to its limits") {
    using coordination::put;
    const auto commit = [](keyspace& k, std::vector<change> then) {
        return k.apply({.what = request_kind::commit, .changes = {.then = std::move(then)}}).error;
    };
    keyspace k({.max_changes = 2, .max_request_bytes = 1'000, .max_bytes = 1'000, .max_leases = 1});
    CHECK(commit(k, {put("a", ""), put("b", ""), put("c", "")}) == store_errc::too_large);
    CHECK(commit(k, {put("a", std::string(1'000, 'x'))}) == store_errc::too_large);
    CHECK(commit(k, {put("", "")}) == store_errc::invalid);
    CHECK(k.apply({.what = request_kind::grant, .lease = 1, .ttl = 1s}).error == store_errc::none);
    CHECK(k.apply({.what = request_kind::grant, .lease = 1, .ttl = 1s}).error == store_errc::none);
    CHECK(k.apply({.what = request_kind::grant, .lease = 2, .ttl = 1s}).error ==
          store_errc::too_large);
    CHECK(k.apply({.what = request_kind::grant, .lease = 0, .ttl = 1s}).error ==
          store_errc::invalid);

    // A full store can be emptied, also by those who count up in a key as they do so.
    int n = 0;
    while (commit(k, {put("n", "9"), put("k" + std::to_string(n), std::string(50, 'x'))}) ==
           store_errc::none)
        ++n;
    CHECK(n > 3);
    CHECK(commit(k, {put("new", "")}) == store_errc::none);
    while (commit(k, {put("new" + std::to_string(n), "")}) == store_errc::none) ++n;
    CHECK(commit(k, {put("n", "10")}) == store_errc::none);
    CHECK(commit(k, {put("n", "11"), coordination::erase("k0")}) == store_errc::none);
}

TEST_CASE("A keyspace decodes no state that none can have", "[slow]") {
    keyspace k({.max_history = 20});
    specification s;
    requests source(test::seed(), s);
    for (int i = 0; i < 200; ++i) {
        const request q = source.next();
        if (q.what < request_kind::list || q.what == request_kind::expire) {
            k.apply(q);
            s.apply(q);
        }
    }
    const auto bytes = encode(k);
    rng random(test::seed(), "damage");
    int taken = 0;
    for (int i = 0; i < 20'000; ++i) {
        auto damaged = bytes;
        for (std::uint64_t n = 1 + random() % 3; n > 0; --n)
            damaged[random() % damaged.size()] = static_cast<std::byte>(random());
        if (random() % 4 == 0) damaged.resize(random() % damaged.size());
        auto got = decode<keyspace>(damaged);
        if (!got.has_value()) continue;
        ++taken;
        // Whatever it is, it goes on without a fault.
        for (int j = 0; j < 5; ++j) {
            const request q = source.next();
            if (q.what < request_kind::list || q.what == request_kind::expire)
                got->apply(q);
            else
                (void)got->read(q);
        }
    }
    CHECK(taken > 0);
}
