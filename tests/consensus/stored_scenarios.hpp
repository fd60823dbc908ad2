// SPDX-License-Identifier: BSL-1.0
#pragma once

// The fault scenarios that every `state_store` must pass under Raft.
//
// A `Disk` is the disk of one node. It is constructed from a seed and the `fault_counts`, and has these members:
//
//   store              the type of the store
//   has_threads        whether the store works in real time
//   open(host&)        returns the store, or the text of an error
//   crash(stop)        calls `stop`, which destroys the store, and loses what a crash may lose
//   inject()           lets some fault occur soon; `mend()` ends all of them
//   flip_bit()         returns whether a bit has flipped
//   has_struck()       whether a fault has occurred that excuses a failure of the store

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/linearizable.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/consensus/basic_replicated.hpp>
#include <coterie/consensus/peer_progress.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/sim/clock_faults.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/latency.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"

namespace coterie::test {

/// With these, a few commands make a checkpoint, and a follower that misses them needs the rows.
inline constexpr consensus::replicated_options tiny_log{
    .raft = {.snapshot_part_bytes = 300, .kept_entries = 0, .max_catch_up_bytes = 0},
    .snapshot_after_bytes = 1'000};

/// Thrown when a node fails without a cause, so that a test can also expect that.
struct unexplained_failure : std::runtime_error {
    using std::runtime_error::runtime_error;
};

/// A base class, so that the disks outlive the nodes.
template <class Disk>
struct faulty_disks {
    faulty_disks(std::uint64_t seed, fault_counts& counts) {
        for (const char* name : {"a", "b", "c"})
            disks.try_emplace(name, 3 * seed + disks.size(), counts);
    }

    std::map<std::string, Disk> disks;
};

/// A `ledger_cluster` on disks with faults. It records the history of its clients.
template <class Disk>
class faulty_ledger : faulty_disks<Disk>, public ledger_cluster<typename Disk::store> {
    using base = ledger_cluster<typename Disk::store>;

public:
    using base::world;
    /// A store with threads may get no processor for a long simulated time.
    static constexpr std::chrono::seconds patience{Disk::has_threads ? 3'600 : 120};

    faulty_ledger(std::uint64_t seed, const consensus::replicated_options& options,
                  fault_counts& counts)
        : faulty_disks<Disk>(seed, counts),
          base(seed, options,
               [this](host& node) { return this->disks.at(node.name()).open(node); }),
          counts_(&counts) {
        if (Disk::has_threads) pace();
        first = this->leader(patience);
        late = (first + 1) % 3;
        this->write(first, 1, 1, 1);
    }

    Disk& disk(trace::node_id id) { return this->disks.at(world.at(id).name()); }
    bool is_down(trace::node_id id) { return world.at(id).state() == sim::node_state::down; }
    /// Returns why a node that is up has stopped or has not started, or an empty string.
    std::string failure(trace::node_id id) {
        if (!this->runs(id)) return this->errors[world.at(id).name()];
        return this->with(id, [](auto& h) -> std::string {
            if constexpr (requires { h.protocol().machine().rows.failure(); })
                return h.protocol().machine().rows.failure();
            return {};
        });
    }

    /// A node whose store has failed must have a cause. If that may be a flipped bit, the node never returns.
    void crash(trace::node_id id) {
        if (is_down(id)) return;
        const std::string why = failure(id);
        if (!why.empty() && id == flipped) {
            ++(*counts_)["retired nodes"];
            this->members.erase(id);
        } else if (!why.empty()) {
            ++(*counts_)["stopped nodes"];
            if (!disk(id).has_struck()) throw unexplained_failure(why);
        }
        if (this->runs(id)) (*counts_)["transfers"] += this->status(id).snapshots_installed;
        disk(id).crash([&] { world.crash(id); });
        this->errors.erase(world.at(id).name());
    }
    void restart(trace::node_id id) {
        crash(id);
        if (!this->members.contains(id)) return;
        world.restart(id);
        world.run_for(std::chrono::nanoseconds(1));
    }

    /// Begins a write, or a linearizable read. Requires: the node runs.
    void begin_write(trace::node_id id, const memory_ledger::command& c) {
        const auto call = invoke({check::key_value_call::put, c.first, c.second});
        this->submit(id, c, [this, call] { complete(call, {}, "writes"); });
    }
    void begin_read(trace::node_id id, const std::string& key) {
        const auto call = invoke({check::key_value_call::get, key});
        const auto value_of = [key](const auto& machine) {
            return machine.rows.get(key).value_or("");
        };
        const auto take = [this, call](const auto& value) {
            if (value.has_value()) complete(call, *value, "reads");
        };
        this->with(id, [&](auto& h) {
            if constexpr (requires { h.protocol().machine().rows.failure(); })
                h.read(value_of, std::chrono::seconds(5), take);
        });
    }
    void check_history() const {
        const check::verdict verdict = check::linearizable(history_, check::key_value_model());
        if (!verdict) FAIL(verdict.reason);
    }

    trace::node_id first = 0;               ///< the first leader
    trace::node_id late = 0;                ///< one of its followers
    std::optional<trace::node_id> flipped;  ///< the node on whose disk a bit has flipped

private:
    // The threads of the stores need real time, of which the simulation would leave them none.
    void pace() {
        std::this_thread::sleep_for(std::chrono::microseconds(100));
        world.after(std::chrono::milliseconds(5), [this] { pace(); });
    }

    // Several events may share one simulated time, and the history must have their order.
    steady_time next_instant() { return steady_time(std::chrono::nanoseconds(++instants_)); }
    check::operation_id invoke(check::key_value_input input) {
        return history_.invoke(history_.size(), std::move(input), next_instant());
    }
    void complete(check::operation_id call, std::string output, const char* kind) {
        history_.complete(call, std::move(output), next_instant());
        ++(*counts_)[kind];
    }

    fault_counts* counts_;
    check::history_of<check::key_value_model> history_;
    std::int64_t instants_ = 0;
};

/// All nodes crash at once, after their logs were compacted. Each must start again.
template <class Disk>
void check_crash_of_all(faulty_ledger<Disk>& c) {
    c.write(c.first, 200, 50, 100);
    const auto has_short_log = [&c] {
        return c.status(c.late).last + 1 - c.status(c.late).first < 30;
    };
    REQUIRE(c.world.run_until(has_short_log, c.patience));
    for (trace::node_id id = 0; id < 3; ++id) c.crash(id);
    for (trace::node_id id = 0; id < 3; ++id) c.restart(id);
    for (trace::node_id id = 0; id < 3; ++id)
        if (const std::string why = c.failure(id); !why.empty()) throw unexplained_failure(why);
}

/// Crashes nodes so many steps of the simulation after a transfer has begun. The bits of `victims` are the follower and
/// the leader. Returns: whether the follower had made a checkpoint of its own after the transfer by then.
template <class Disk>
bool check_crash_in_transfer(std::uint64_t seed, int victims, int steps, fault_counts& counts) {
    CAPTURE(seed, victims, steps);
    consensus::replicated_options options = tiny_log;
    options.raft.max_catch_up_bytes = 2'000;
    faulty_ledger<Disk> c(seed, options, counts);
    c.crash(c.late);
    const std::uint64_t needed = c.status(c.first).last + 1;
    // A slow disk may cost the first leader its role, so neither of the others may have the entries.
    const trace::node_id third = (c.first + 2) % 3;
    while (c.status(c.first).first <= needed || c.status(third).first <= needed)
        c.write(c.first, 24, 12, 60);
    c.restart(c.late);
    const auto sends_rows = [&c](trace::node_id id) {
        return std::ranges::any_of(c.status(id).followers, [](const auto& f) {
            return f.state == consensus::progress_state::snapshot;
        });
    };
    REQUIRE(
        c.world.run_until([&] { return sends_rows(c.first) || sends_rows(third); }, c.patience));
    const trace::node_id leader = sends_rows(c.first) ? c.first : third;
    std::uint64_t installed_at = 0;
    for (int step = 0; step < steps; ++step) {
        if (step % 24 == 0) c.submit(leader, c.next_command(12, 60));
        c.world.step();
        if (installed_at == 0 && c.status(c.late).snapshots_installed > 0)
            installed_at = c.status(c.late).first;
    }
    const bool is_done = installed_at != 0 && c.status(c.late).first > installed_at;
    if ((victims & 1) != 0) c.restart(c.late);
    if ((victims & 2) != 0) c.restart(leader);
    c.check_converges(c.patience);
    return is_done;
}

/// Ends all faults. Then the nodes must converge.
template <class Disk>
void check_recovery(faulty_ledger<Disk>& c) {
    c.world.heal();
    for (trace::node_id id = 0; id < 3; ++id) c.disk(id).mend();
    // A store may not have reported a fault of its disk yet, and would stop its node during the check.
    for (trace::node_id id = 0; id < 3; ++id)
        if (c.is_down(id) || !c.failure(id).empty() || c.disk(id).has_struck()) c.restart(id);
    if (c.flipped.has_value() && c.members.contains(*c.flipped)) {
        // The node gets time to pass its damage on. Its own rows must be right, unless it reports an error.
        const trace::node_id id = *c.flipped;
        c.world.run_for(std::chrono::seconds(3));
        const ledger_rows found = c.runs(id) ? c.rows(id) : ledger_rows();
        if (c.failure(id).empty()) {
            const auto count = c.with(id, [](auto& h) { return h.protocol().machine().count; });
            REQUIRE((found == c.replay(found, count)));
        }
        c.crash(id);
        c.members.erase(id);
    }
    c.check_converges(c.patience);
}

/// Clients write and read through crashes, partitions, lost messages, wrong clocks and the faults of the disks.
template <class Disk>
void check_random_faults(std::uint64_t seed, int steps, fault_counts& counts) {
    using std::chrono::milliseconds;
    CAPTURE(seed);
    rng random(seed);
    consensus::replicated_options options = tiny_log;
    options.raft.snapshot_part_bytes = uniform_between(random, 20UZ, 2'000UZ);
    options.raft.max_catch_up_bytes = uniform_between(random, 0UZ, 4'000UZ);
    options.snapshot_after_bytes = uniform_between(random, 0UZ, 3'000UZ);
    faulty_ledger<Disk> c(seed, options, counts);
    c.world.links().set_profile(
        {.delay = sim::latency::uniform(std::chrono::microseconds(200), milliseconds(8)),
         .loss = seed % 2 == 0 ? 0.05 : 0.0,
         .duplication = 0.05});
    sim::fault_script wrong_clocks;
    const std::vector<std::string> names{"a", "b", "c"};
    sim::add_clock_faults(wrong_clocks, {.duration = steps * milliseconds(40)}, names,
                          rng(seed, "clock faults"));
    sim::run_script(c.world, wrong_clocks);
    // The first write is not in the history.
    const std::string unrecorded = c.acknowledged.begin()->second.first;
    // One flip in a run, because the cluster can spare one node.
    const int flips_at = seed % 3 == 0 ? uniform_between(random, 0, steps - 1) : steps;
    for (int step = 0; step < steps; ++step) {
        const auto id = static_cast<trace::node_id>(uniform_below(random, 3));
        if (step >= flips_at && !c.flipped.has_value() && c.disk(id).flip_bit()) c.flipped = id;
        const bool works = c.runs(id) && c.failure(id).empty();
        const std::uint64_t what = uniform_below(random, 100);
        const std::string key = "key" + std::to_string(uniform_below(random, 30));
        if (what < 2 && works) {
            c.crash(id);
        } else if (what < 12 && !works) {
            c.restart(id);
        } else if (what == 12) {
            c.world.partition({{id}});
        } else if (what < 17) {
            c.world.heal();
        } else if (what < 60 && works) {
            c.begin_write(id, c.next_command(30, uniform_between(random, 1UZ, 100UZ)));
        } else if (what < 90 && works && key != unrecorded) {
            c.begin_read(id, key);
        } else if (what >= 97) {
            c.disk(id).inject();
        }
        c.world.run_for(milliseconds(uniform_below(random, 80)));
    }
    check_recovery(c);
    c.check_history();
}

}  // namespace coterie::test
