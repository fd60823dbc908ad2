// SPDX-License-Identifier: BSL-1.0

// What a request costs: three nodes of `replicated_map` in one process, with values of 100 bytes in memory, and messages handed over
// in a loop. The floor is what a request must do at least: one operation on the map of each replica.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>

#include "support/measure.hpp"

namespace {

using namespace coterie;
using namespace coterie::replication;

using text = std::array<std::uint8_t, 100>;
using value = last_writer_wins<text>;
using key = std::uint64_t;
using map = replicated_map<key, value>;
using store = memory_store<key, value>;

constexpr std::uint64_t keys = 1 << 16;
constexpr hash_key secret{.k0 = 1, .k1 = 2};

std::uint64_t token_of(const key& k) { return coterie::detail::mix64(k); }

/// Requests go in turn to all keys, in an order that nobody can predict.
key next_key() {
    static std::uint64_t at = 0;
    return coterie::detail::mix64(++at) % keys;
}

class cluster {
public:
    cluster() {
        const auto ring =
            placement::hash_ring::make({{.name = "a"}, {.name = "b"}, {.name = "c"}}).value();
        for (const char* name : {"a", "b", "c"}) {
            nodes_.push_back(
                {.name = name,
                 .it = map({.name = name, .boot = 1, .token_of = token_of, .secret = secret},
                           ring_view(ring))});
        }
        for (node& n : nodes_) {
            n.it.start(now_, out_);
            carry_out(n);
        }
        deliver();
        for (key k = 0; k < keys; ++k) write(k);
        // Each node has compared its keys with the others, so that it may answer reads.
        for (int i = 0; i < 100; ++i) {
            now_ += std::chrono::milliseconds(100);
            for (node& n : nodes_) {
                n.it.tick(now_, out_);
                carry_out(n);
            }
            deliver();
        }
    }

    /// Returns: how many replicas have answered.
    unsigned write(key k) {
        (void)nodes_[0].it.write(k, text{1, 2, 3}, {.w = 2}, now_, out_);
        return run();
    }
    unsigned read(key k) {
        (void)nodes_[0].it.read(k, {.r = 2}, now_, out_);
        return run();
    }

private:
    struct node {
        std::string name;
        map it;
        store copies{};
    };
    struct letter {
        const std::string* from;
        outgoing<std::string, map::message> what;
    };

    unsigned run() {
        got_ = 0;
        now_ += std::chrono::microseconds(1);
        carry_out(nodes_[0]);
        deliver();
        return got_;
    }
    void carry_out(node& n) {
        for (auto& m : out_.messages) letters_.push_back({&n.name, std::move(m)});
        out_.messages.clear();
        while (!out_.events.empty()) {
            events_.clear();
            std::swap(out_.events, events_);
            for (const auto& [e, after] : events_) {
                if (const auto* a = std::get_if<answered<value>>(&e)) {
                    got_ = a->got;
                } else if (const auto* o = std::get_if<store_operation<key, value>>(&e)) {
                    replication::carry_out(n.copies, *o, secret, result_);
                    n.it.done(result_, now_, out_);
                } else {
                    n.it.synced({}, now_, out_);
                }
            }
            for (auto& m : out_.messages) letters_.push_back({&n.name, std::move(m)});
            out_.messages.clear();
        }
    }
    void deliver() {
        while (!letters_.empty()) {
            delivered_.clear();
            std::swap(letters_, delivered_);
            for (const letter& l : delivered_) {
                node& to = nodes_[static_cast<std::size_t>(l.what.to[0] - 'a')];
                (void)to.it.receive(*l.from, l.what.message, now_, out_);
                carry_out(to);
            }
        }
    }

    std::vector<node> nodes_;
    steady_time now_{std::chrono::hours(1)};
    map::output out_;
    decltype(map::output::events) events_;
    std::vector<letter> letters_, delivered_;
    store_result<key, value> result_;
    unsigned got_ = 0;
};

/// Three maps that only do what must be done.
class three_maps {
public:
    three_maps() {
        for (key k = 0; k < keys; ++k) write(k);
    }
    bool write(key k) {
        for (store& s : all_) (void)s.put(token_of(k), k, what_);
        return true;
    }
    bool read(key k) {
        bool is_there = true;
        for (const store& s : all_) is_there = is_there && s.get(token_of(k), k, what_).value();
        return is_there;
    }

private:
    std::array<store, 3> all_;
    stored<value> what_;
};

[[maybe_unused]] const bool registered = [] {
    bench::measure_call("three_puts", {},
                        [maps = three_maps()]() mutable { return maps.write(next_key()); });
    bench::measure_call("three_gets", {},
                        [maps = three_maps()]() mutable { return maps.read(next_key()); });
    bench::measure("write_w2", bench::at_most("three_puts", 10), [](benchmark::State& state) {
        cluster all;
        for (auto _ : state) bench::require(all.write(next_key()) >= 2, "a quorum responds");
    });
    bench::measure("read_r2", bench::at_most("three_gets", 10), [](benchmark::State& state) {
        cluster all;
        for (auto _ : state) bench::require(all.read(next_key()) >= 2, "a quorum responds");
    });
    return true;
}();

}  // namespace
