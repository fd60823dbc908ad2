// SPDX-License-Identifier: BSL-1.0

// Maps of counters beside a hash table of the same rows. And maps with one large value: to read
// it, to change it and to replicate the change must not cost more as the value grows.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include <benchmark/benchmark.h>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "support/measure.hpp"
#include "support/plain.hpp"
#include "support/sweep.hpp"

namespace {

namespace crdt = coterie::crdt;
namespace plain = bench::plain;
using bench::element;
using bench::keep;
using bench::require;
using bench::time_each;
using bench::usual_target;
using coterie::causality::replica_id;

constexpr replica_id first{1, 1}, second{2, 1}, third{3, 1};

// --- maps of counters ------------------------------------------------------------------------------

template <class Key>
struct our_counters {
    crdt::or_map<Key, crdt::pn_counter<>> map;

    auto increment(const replica_id& r, const Key& key) { return map.increment(r, key); }
    void merge(const our_counters& other) { map.merge(other.map); }
    void merge(const decltype(map)& delta) { map.merge(delta); }
    [[nodiscard]] std::int64_t value(const Key& key) const {
        const auto counter = map.find(key);
        return counter ? counter->value() : 0;
    }
};

/// Each key has a share of each replica that has counted, with the dot of its last change.
template <class Key>
struct hashed_counters {
    struct share {
        plain::dot<> dot;
        std::int64_t up, down;
    };
    using delta = std::pair<Key, share>;

    std::unordered_map<Key, std::vector<share>> map;
    plain::sorted_clock<> seen;

    std::optional<delta> increment(const replica_id& r, const Key& key) {
        share& mine = share_of(key, r);
        mine.dot = seen.increment(r).value_or(mine.dot);
        ++mine.up;
        return delta(key, mine);
    }
    void merge(const delta& d) {
        if (seen.contains(d.second.dot)) return;
        share_of(d.first, d.second.dot.replica) = d.second;
        seen.merge(d.second.dot);
    }
    void merge(const hashed_counters& other) {
        for (auto mine = map.begin(); mine != map.end();) {
            const auto theirs = other.map.find(mine->first);
            std::erase_if(mine->second, [&](const share& s) {
                return other.seen.contains(s.dot) &&
                       (theirs == other.map.end() ||
                        std::ranges::count(theirs->second, s.dot, &share::dot) == 0);
            });
            if (mine->second.empty()) {
                mine = map.erase(mine);
            } else {
                ++mine;
            }
        }
        for (const auto& [key, shares] : other.map) {
            for (const share& s : shares)
                if (!seen.contains(s.dot)) map[key].push_back(s);
        }
        seen.merge(other.seen);
    }
    [[nodiscard]] std::int64_t value(const Key& key) const {
        std::int64_t sum = 0;
        if (const auto found = map.find(key); found != map.end())
            for (const share& s : found->second) sum += s.up - s.down;
        return sum;
    }

    share& share_of(const Key& key, const replica_id& r) {
        auto& shares = map[key];
        for (share& s : shares)
            if (s.dot.replica == r) return s;
        return shares.emplace_back(share{{r, 0}, 0, 0});
    }
};

/// Pairs of maps that have half of their keys in common.
template <class Map, class Key>
struct map_pool {
    const char* name;
    const std::vector<Key>& keys;
    std::size_t size;
    std::size_t count = bench::instances(size);
    std::size_t changes = std::min<std::size_t>(size, 10'000);

    std::vector<Map> mine{};
    double bytes = bench::heap_bytes_of([this] { return (mine = make(second, 0)).size(); });
    std::vector<Map> theirs = make(third, size);

    [[nodiscard]] const Key& key(std::size_t map, std::size_t i) const {
        return keys[2 * size * map + i];
    }

    [[nodiscard]] std::vector<Map> make(const replica_id& writer, std::size_t shift) const {
        std::vector<Map> maps(count);
        for (std::size_t m = 0; m < count; ++m) {
            for (std::size_t i = 0; i < size / 2; ++i) (void)maps[m].increment(first, key(m, i));
            for (std::size_t i = size / 2; i < size; ++i)
                (void)maps[m].increment(writer, key(m, i + shift));
        }
        return maps;
    }

    /// Times `call(map, key)` for keys that the map has, in no order.
    template <class Call>
    [[nodiscard]] double time_keys(Call call) const {
        std::vector<std::pair<std::size_t, const Key*>> order;
        order.reserve(count * changes);
        for (std::size_t i = 0; i < count * changes; ++i)
            order.emplace_back(i / changes, &key(i / changes, element<std::uint64_t>(i) % size));
        return time_each(order.size(),
                         [&](std::size_t i) { call(order[i].first, *order[i].second); });
    }

    [[nodiscard]] double merge_states() const {
        auto into = mine;
        const double cost = time_each(count, [&](std::size_t m) { into[m].merge(theirs[m]); });
        require(into[0].value(key(0, 0)) == 1 && into[0].value(key(0, 2 * size - 1)) == 1,
                "a merge has the keys of both");
        return cost;
    }

    // The rest changes `mine` and `theirs` for good, because to copy a large map takes longer than the work.

    double increment() {
        return time_keys([&](std::size_t m, const Key& k) { keep(mine[m].increment(second, k)); });
    }

    /// Requires: `theirs` has seen all of `mine`.
    double merge_deltas() {
        std::vector<decltype(mine[0].increment(second, keys[0]))> sent;
        (void)time_keys(
            [&](std::size_t m, const Key& k) { sent.push_back(mine[m].increment(second, k)); });
        std::size_t next = 0;
        const double cost =
            time_keys([&](std::size_t m, const Key&) { theirs[m].merge(*sent[next++]); });
        const Key& changed = key(0, element<std::uint64_t>(0) % size);
        require(theirs[0].value(changed) == mine[0].value(changed), "the deltas arrive");
        return cost;
    }
};

template <class Key>
void compare_counters(benchmark::State& state, std::size_t size) {
    std::vector<Key> keys(2 * size * bench::instances(size));
    for (std::size_t i = 0; i < keys.size(); ++i) keys[i] = element<Key>(i);
    map_pool<our_counters<Key>, Key> ours{"coterie", keys, size};
    map_pool<hashed_counters<Key>, Key> hashed{"hash table", keys, size};
    bench::contest all(state, size, ours, hashed);
    all.count("memory of a key", "bytes", usual_target,
              [](auto& p) { return p.bytes / static_cast<double>(p.count * p.size); });
    all.time("merge states, half common", usual_target, [](auto& p) { return p.merge_states(); });
    all.time("read", usual_target, [](auto& p) {
        return p.time_keys([&](std::size_t m, const Key& k) { keep(p.mine[m].value(k)); });
    });
    ours.theirs = ours.mine;
    hashed.theirs = hashed.mine;
    all.time("merge one delta", usual_target, [](auto& p) { return p.merge_deltas(); });
    all.time("increment", usual_target, [](auto& p) { return p.increment(); });
}

// --- one large value -------------------------------------------------------------------------------

/// A cost counts as independent of size if it is at most so many times that at `small_size`. Caches explain a part.
constexpr double growth_target = 20;
constexpr std::size_t small_size = 100;
constexpr const char* small_name = "100 elements";

struct our_groups {
    const char* name = "coterie";
    crdt::or_map<std::string, crdt::or_set<std::string>> groups;

    [[nodiscard]] bool has(const std::string& group, const std::string& user) const {
        const auto members = groups.find(group);
        return members && members->contains(user);
    }
};

struct plain_groups {
    const char* name = "hash table";
    std::map<std::string, plain::hashed_set<std::string>> groups;

    [[nodiscard]] bool has(const std::string& group, const std::string& user) const {
        const auto members = groups.find(group);
        return members != groups.end() && members->second.contains(user);
    }
};

void compare_reads(benchmark::State& state, std::size_t size) {
    const std::string group = "admins";
    std::vector<std::string> users(size);
    for (std::size_t i = 0; i < size; ++i) users[i] = element<std::string>(i);
    our_groups ours;
    for (const auto& user : users)
        require(ours.groups.update(first, group, [&](auto& s) { return s.add(first, user); })
                    .has_value(),
                "an update succeeds");
    plain_groups hashed;
    hashed.groups[group].add_all(first, users);
    // Both sides ask for the same few users, however many calls they make.
    std::vector<std::string> asked(64);
    for (std::size_t i = 0; i < asked.size(); ++i)
        asked[i] = users[element<std::uint64_t>(i) % size];
    bench::contest(state, size, ours, hashed).time("read one member", 2, [&](const auto& side) {
        return bench::time_repeated(
            [&](std::size_t i) { require(side.has(group, asked[i % 64]), "a member is found"); });
    });
}

class grow_only_value {
public:
    grow_only_value(const char* side, std::size_t size) : name(side), next_(size) {
        crdt::g_set<std::uint64_t> all;
        for (std::uint64_t i = 0; i < size; ++i) (void)all.add(i);
        require(map_.update(first, 0,
                            [&](auto& s) {
                                s.merge(all);
                                return all;
                            })
                    .has_value(),
                "an update succeeds");
    }

    auto add() {
        return map_.update(first, 0, [&](auto& s) { return s.add(next_++); }).value();
    }

    const char* name;

private:
    crdt::or_map<int, crdt::g_set<std::uint64_t>> map_;
    std::uint64_t next_;
};

/// So few that a small value stays small.
constexpr std::size_t additions = 4;

void compare_additions(benchmark::State& state, std::size_t size) {
    grow_only_value large("coterie", size), small(small_name, small_size);
    bench::contest all(state, size, large, small);
    all.time("add one", growth_target, [](auto& side) {
        return time_each(additions, [&](std::size_t) { keep(side.add()); });
    });
    all.count("delta of one add", "bytes", growth_target,
              [](auto& side) { return static_cast<double>(coterie::encode(side.add()).size()); });
}

/// Two nodes that replicate a document with many fields by anti-entropy, through bytes.
class replicated_document {
public:
    replicated_document(const char* side, std::size_t size) : name(side), next_(size) {
        document start;
        for (std::size_t i = 0; i < size; ++i)
            require(assign(start, i).has_value(), "an update succeeds");
        for (const int peer : {1, 0}) nodes_.emplace_back(1, std::vector{peer}, start);
        for (std::size_t i = 0; i < 2; ++i) nodes_[i].start(now_, out_[i]);
        exchange();
    }

    void replicate_new_field() {
        require(nodes_[0].update(now_, [&](document& d) { return assign(d, next_++); }).has_value(),
                "an update succeeds");
        now_ += std::chrono::milliseconds(100);
        exchange();
    }

    [[nodiscard]] bool agree() const { return nodes_[0].state() == nodes_[1].state(); }

    const char* name;

private:
    using fields = crdt::or_map<std::string, crdt::mv_register<std::uint64_t>>;
    using document = crdt::or_map<std::string, fields>;
    using node = crdt::anti_entropy<document, int>;

    static auto assign(document& d, std::size_t i) -> std::expected<document, crdt::crdt_errc> {
        return d.update(first, "profile", [&](auto& f) {
            return f.update(first, element<std::string>(i),
                            [&](auto& r) { return r.assign(first, i); });
        });
    }

    void exchange() {
        for (const std::size_t from : {0U, 1U, 0U, 1U}) {
            nodes_[from].tick(now_, out_[from]);
            for (const auto& sent : out_[from].messages) {
                const auto arrived = coterie::decode<node::message>(coterie::encode(sent.message));
                require(nodes_[1 - from]
                            .receive(static_cast<int>(from), arrived.value(), now_, out_[1 - from])
                            .has_value(),
                        "a message is accepted");
            }
            out_[from].clear();
        }
    }

    std::vector<node> nodes_;
    node::output out_[2];
    coterie::steady_time now_;
    std::size_t next_;
};

void compare_replication(benchmark::State& state, std::size_t size) {
    replicated_document large("coterie", size), small(small_name, small_size);
    bench::contest(state, size, large, small)
        .time("replicate one field", growth_target, [](auto& side) {
            return time_each(additions, [&](std::size_t) { side.replicate_new_field(); });
        });
    require(large.agree() && small.agree(), "the fields arrive");
}

[[maybe_unused]] const bool registered = [] {
    const auto sizes = {3UZ, 10UZ, 60UZ, 1000UZ, 100'000UZ, 1'000'000UZ};
    bench::sweep("or_map<u64, pn_counter>", sizes, compare_counters<std::uint64_t>);
    bench::sweep("or_map<string, pn_counter>", {3, 10, 60, 1000, 100'000},
                 compare_counters<std::string>);
    bench::sweep("or_map<string, or_set>", sizes, compare_reads);
    bench::sweep("or_map<int, g_set>", sizes, compare_additions);
    bench::sweep("anti_entropy of a nested or_map", {3, 10, 60, 1000, 100'000},
                 compare_replication);
    return true;
}();

}  // namespace
