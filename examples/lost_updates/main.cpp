// SPDX-License-Identifier: BSL-1.0

// Writes that a replicated store has accepted and then loses, by its settings. Each is forced by a script in the simulated world,
// and followed by the settings that keep it.
//
//   lost_updates        the same table each time

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/token.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_driver.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "common/help.hpp"
#include "common/program.hpp"

namespace {

using namespace coterie;
using namespace std::chrono_literals;
using replication::read_options;
using replication::write_options;

using one_value = replication::last_writer_wins<std::string>;
using all_values = replication::siblings<std::string>;

std::string text_of(const one_value& v) { return v.value_or("nothing"); }
std::string text_of(const all_values& v) {
    std::vector<std::string> all = v.values();
    std::sort(all.begin(), all.end());
    std::string text;
    for (const std::string& one : all) text += (text.empty() ? "" : ", ") + one;
    return text;
}
one_value::update update_to(const std::string& text, const one_value* /*kind*/) { return text; }
all_values::update update_to(const std::string& text, const all_values* /*kind*/) {
    return {.value = text};
}

/// Five machines. Three of them hold the one key that there is. What is on a disk is lost when its machine crashes.
template <class Value>
class cluster {
public:
    using map = replication::replicated_map<std::string, Value>;
    using result = typename hosted<map>::request_result;
    enum machine : std::uint8_t {
        a,
        b,
        c,  // the replicas
        d,
        e
    };

    explicit cluster(std::chrono::nanoseconds grace = 240h) {
        const auto ring =
            placement::hash_ring::make(
                {{.name = "1"}, {.name = "2"}, {.name = "3"}, {.name = "4"}, {.name = "5"}})
                .value();
        replication::replicated_map_options options;
        options.copies.grace = grace;
        options.copies.page_interval = options.copies.hint_retry = 10s;
        for (const auto n : ring.preference_list(placement::hash_token(token_of(key)), 5))
            net_.add(ring.nodes()[n].name, [this, ring, options](host& node) mutable {
                // Not for a disk that is new later.
                options.copies.is_new_cluster =
                    static_cast<sim::host&>(node).machine().incarnation() == 1;
                auto& m = *node.add("colours", map(node, ring, options)).value();
                m.on_event(
                    replication::store_driver(m, replication::memory_store<std::string, Value>()));
            });
        world.run_for(1s);
    }

    /// Returns: what the client is told.
    std::string write(machine at, const std::string& text, const write_options& options) {
        const result told = wait_for(at, [&](hosted<map>& m, auto done) {
            m.write(key, update_to(text, static_cast<const Value*>(nullptr)), options, done);
        });
        return told.has_value() ? "ok" : "timeout";
    }
    /// The same with a client that tries again elsewhere.
    std::string write(machine at, machine then, const std::string& text,
                      const write_options& options) {
        const std::string told = write(at, text, options);
        return told == "ok" ? told : told + ", then " + write(then, text, options);
    }
    std::string read(machine at, const read_options& options) {
        const auto ask = [&](hosted<map>& m, auto done) { m.read(key, options, done); };
        return text_of(wait_for(at, ask).value());
    }

    sim::world world{1};

private:
    static std::uint64_t token_of(const std::string& k) { return hash_of(hash_key{}, k); }

    template <class Ask>
    result wait_for(machine at, Ask ask) {
        world.run_for(10ms);  // of two writes in a millisecond, either may be the later one
        std::optional<result> told;
        ask(*world.template program<sim::host>(at)->template find<map>("colours"),
            [&told](const result& r) { told = r; });
        world.run_until([&] { return told.has_value(); }, 5s);
        return told.value();
    }

    const std::string key = "colour";
    sim::host_network net_{world};
};

/// A line of the table.
struct line {
    std::string settings, told, seen;
    std::string in_the_end;  // what all replicas have when they have had time to meet
};

/// "red" was there before. A client has written "blue" and was told `told`.
template <class Value>
line finish(cluster<Value>& s, std::string settings, std::string told, std::string seen) {
    s.world.heal();
    s.world.run_for(1min);
    return {std::move(settings), std::move(told), std::move(seen), s.read(s.a, {.r = 3})};
}

line miss_a_write(std::string settings, unsigned r, unsigned w) {
    cluster<one_value> s;
    s.write(s.a, "red", {.w = 3});
    s.world.partition({{s.c}});
    std::string told = s.write(s.a, "blue", {.w = w});
    s.world.heal();
    std::string seen = s.read(s.c, {.r = r});
    return finish(s, std::move(settings), std::move(told), std::move(seen));
}

line part(std::string settings, unsigned primaries) {
    cluster<one_value> s;
    s.write(s.a, "red", {.w = 3});
    s.world.partition({{s.a, s.b}, {s.c, s.d, s.e}});
    std::string told = s.write(s.c, s.a, "blue", {.w = 2, .pw = primaries, .is_sloppy = true});
    std::string seen = s.read(s.b, {.r = 2, .pr = primaries, .is_sloppy = true});
    return finish(s, std::move(settings), std::move(told), std::move(seen));
}

line lose_a_disk(std::string settings, unsigned w) {
    cluster<one_value> s;
    s.write(s.a, "red", {.w = 3});
    s.world.partition({{s.a}});
    std::string told = s.write(s.a, s.b, "blue", {.w = w});
    s.world.restart(s.a);
    s.world.heal();
    std::string seen = s.read(s.b, {.r = 2});
    return finish(s, std::move(settings), std::move(told), std::move(seen));
}

template <class Value>
line disagree_on_the_time(std::string settings, bool reads_first) {
    cluster<Value> s;
    s.world.step_clock(s.e, 400ms);
    s.write(s.e, "red", {.w = 3});
    if (reads_first) s.read(s.d, {.r = 2});
    std::string told = s.write(s.d, "blue", {.w = 2});
    std::string seen = s.read(s.b, {.r = 2});
    return finish(s, std::move(settings), std::move(told), std::move(seen));
}

line stay_away(std::string settings, std::chrono::nanoseconds grace) {
    cluster<one_value> s(grace);
    s.write(s.a, "red", {.w = 3});
    s.world.partition({{s.a, s.b, s.c}, {s.d, s.e}});
    std::string told = s.write(s.d, "blue", {.w = 2, .is_sloppy = true});
    s.world.run_for(2h);
    s.world.heal();
    s.world.run_for(1min);
    std::string seen = s.read(s.b, {.r = 2});
    return finish(s, std::move(settings), std::move(told), std::move(seen));
}

void print(const std::string& title, const std::vector<line>& lines) {
    fmt::print("\n{}\n", title);
    for (const line& l : lines) {
        const bool is_seen = l.seen.find("blue") != l.seen.npos;
        const bool is_kept = l.in_the_end.find("blue") != l.in_the_end.npos;
        fmt::print("  {:<34}  {:<16}  {:<10}  {}\n", l.settings, l.told, l.seen,
                   !is_kept  ? "permanently"
                   : is_seen ? "no"
                             : "temporarily");
    }
}

int run(int argc, char** argv) {
    CLI::App app{"", "lost_updates"};
    examples::set_help_text(
        app, {.summary =
                  "Shows which settings of a leaderless replicated store lose acknowledged writes.",
              .details = "It simulates five cases: R + W <= N, a sloppy quorum, a lost disk, last "
                         "writer wins with clock skew, and expired hinted handoff. Each case also "
                         "runs with settings that keep the write.",
              .example = "lost_updates"});
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    fmt::print("A key has the value red on three of five nodes. A client then writes blue.\n\n");
    fmt::print("  {:<34}  {:<16}  {:<10}  {}\n", "settings", "client's result", "later read",
               "write lost");
    print("One replica misses the write, and then serves a read.",
          {miss_a_write("R=1, W=1", 1, 1), miss_a_write("R=2, W=2", 2, 2)});
    print("A partition cuts off two replicas, and clients use both sides.",
          {part("sloppy, R=2, W=2", 0), part("sloppy, R=2, W=2, PR=2, PW=2", 2)});
    print("A replica is cut off, accepts the write, and loses its disk.",
          {lose_a_disk("W=1", 1), lose_a_disk("W=2", 2)});
    print("The node that wrote red has a clock that is 400 ms ahead.",
          {disagree_on_the_time<one_value>("last writer wins", false),
           disagree_on_the_time<one_value>("last writer wins, after a read", true),
           disagree_on_the_time<all_values>("siblings", false)});
    print("All replicas are unreachable for two hours, and fallback nodes keep hints.",
          {stay_away("sloppy, W=2, hints for 1 hour", 1h),
           stay_away("sloppy, W=2, hints for 3 hours", 3h)});
    return 0;
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("lost_updates", run, argc, argv); }
