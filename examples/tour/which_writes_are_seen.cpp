// SPDX-License-Identifier: BSL-1.0

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "tour/chapters.hpp"

namespace tour {

namespace {

using namespace coterie;
using namespace std::chrono_literals;

/// How all requests are done.
struct way {
    std::string_view title;
    bool is_sloppy;
    bool loses_hints;
};

/// Five nodes; each key is on three of them. Each write has a key of its own: its number.
class store_cluster {
public:
    explicit store_cluster(const way& how) : how_(how) {
        for (const char* name : {"a", "b", "c", "d", "e"})
            net_.add(name, [this](host& node) { run(node); });
        world_.run_for(1s);
    }

    /// Returns: what the writer is told.
    std::string_view write(const char* node, int number) {
        on(node).write(number, true, {.w = 2, .is_sloppy = how_.is_sloppy}, keep_result());
        world_.run_for(2s);
        if (result_.value().has_value()) return "ok";
        return result_->error().refusal.has_value() ? "not sent" : "timeout";
    }
    /// What b and e find: their names where they see the write, "-" where they do not, "?" where they get no answer.
    std::string readers(int number) {
        std::string found;
        for (const char* node : {"b", "e"}) {
            on(node).read(
                number,
                {.r = 2, .repair = replication::read_repair::none, .is_sloppy = how_.is_sloppy},
                keep_result());
            world_.run_for(10ms);
            if (!found.empty()) found += ' ';
            if (!result_.has_value() || !result_->has_value())
                found += '?';
            else
                found += (*result_)->value() != nullptr ? node : "-";
        }
        return found;
    }

    void split() { world_.partition({{0, 1}, {2, 3, 4}}); }
    void heal() { world_.heal(); }
    /// b and e learn who is in reach, as they would by membership/swim.hpp.
    void notice(std::string_view near_b, std::string_view near_e) {
        for (const char* other : {"a", "b", "c", "d", "e"}) {
            on("b").call([&](map& m, steady_time now, auto&) {
                m.set_reachable(other, near_b.find(*other) != near_b.npos, now);
            });
            on("e").call([&](map& m, steady_time now, auto&) {
                m.set_reachable(other, near_e.find(*other) != near_e.npos, now);
            });
        }
    }
    /// a holds what others miss, in memory.
    void restart_a() { world_.restart(0); }
    void wait(std::chrono::nanoseconds d) { world_.run_for(d); }

private:
    using value = replication::last_writer_wins<bool>;
    using map = replication::replicated_map<int, value>;
    using result = hosted<map>::request_result;

    /// All keys are at one place of the ring, which b, c and d have.
    static std::uint64_t place(const int& /*number*/) { return std::uint64_t{24} << 58; }

    void run(host& node) {
        const auto ring =
            placement::hash_ring::make(
                {{.name = "a"}, {.name = "b"}, {.name = "c"}, {.name = "d"}, {.name = "e"}},
                {.copies = 3})
                .value();
        replication::replicated_map_options options;
        // Replicas that compare their keys find what hints have not brought. Here they do not.
        options.copies.compare_interval = 0ns;
        auto& m =
            *node.add("writes", map({.name = node.name(), .boot = node.boot(), .token_of = place},
                                    ring, options, node.wall_clock()))
                 .value();
        m.on_event(replication::store_driver(m, replication::memory_store<int, value>()));
    }
    callback<void(result)> keep_result() {
        result_.reset();
        return [this](const result& r) { result_ = r; };
    }
    hosted<map>& on(const char* node) {
        return *world_.program<sim::host>(*world_.find(node))->find<map>("writes");
    }

    way how_;
    std::optional<result> result_;
    sim::world world_{1};
    sim::host_network net_{world_};
};

/// A write, and who has seen it at three times.
struct row {
    std::string_view what;
    std::string_view answer;
    std::string split{}, healed{}, later{};
};

void play(const way& how) {
    store_cluster c(how);
    std::vector<row> rows;
    const auto write = [&](const char* node, std::string_view what) {
        rows.push_back({.what = what, .answer = c.write(node, static_cast<int>(rows.size()))});
    };
    const auto look = [&](std::string row::* when) {
        for (std::size_t i = 0; i < rows.size(); ++i)
            rows[i].*when = c.readers(static_cast<int>(i));
    };
    write("b", "b, before the split");
    c.split();
    write("b", "b, as it happens");
    write("e", "e, as it happens");
    c.notice("ab", "cde");
    write("b", "b, who knows of it");
    write("e", "e, who knows of it");
    look(&row::split);
    if (how.loses_hints) c.restart_a();
    c.heal();
    c.notice("abcde", "abcde");
    look(&row::healed);
    c.wait(10s);
    look(&row::later);
    fmt::print("\n   {:<28}answer      split   healed   10 s later\n", how.title);
    for (const row& r : rows)
        fmt::print("     {:<26}{:<12}{:<8}{:<9}{}\n", r.what, r.answer, r.split, r.healed, r.later);
}

}  // namespace

void which_writes_are_seen(const telling&) {
    fmt::print(
        "Five machines hold a store together, without a leader. Each key is on three of them, here "
        "on b, c\n"
        "and d. A write waits for two copies, and so does a read: R + W > N. The network splits "
        "into a b and\n"
        "c d e. Clients of b and e write, and then both read each write. A letter says who sees "
        "it, - who does\n"
        "not, ? who gets no answer.\n");
    play({.title = "quorums", .is_sloppy = false, .loses_hints = false});
    play({.title = "sloppy quorums and hints", .is_sloppy = true, .loses_hints = false});
    play({.title = "the same, but a restarts", .is_sloppy = true, .loses_hints = true});
    fmt::print(
        "\nWith quorums the smaller part of the network cannot go on. A write that timed out may "
        "turn "
        "up later.\n"
        "Sloppy quorums take a instead of c or d, and every write succeeds. But R + W > N promises "
        "nothing then:\n"
        "e misses what b has written until a has handed it over. If a restarts with an empty "
        "memory, that is\n"
        "left to the next comparison of replicas, once a minute. Here there is none.\n");
}

}  // namespace tour
