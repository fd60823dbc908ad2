// SPDX-License-Identifier: BSL-1.0

// sim::test compares the replicas of Raft, in memory and on disk.

#include <chrono>
#include <map>
#include <string>
#include <utility>

#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/test.hpp>

#include "support/catch.hpp"

namespace {
namespace raft_replicas_test {

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::seconds;

// `mood` stands for rand(): it is not a part of the replicated state, and no message shows it.
struct sum_in_memory {
    using command = int;
    using answer = bool;
    answer apply(command amount) {
        sum += amount + mood;
        mood += mood_step;
        return true;
    }
    int sum = 0;
    COTERIE_FIELDS(sum)

    static inline int mood = 0;
    static inline int mood_step = 0;
};

struct sum_on_disk {
    using command = int;
    using answer = bool;
    answer apply(command amount) {
        sum_in_memory loaded{std::stoi(rows.get("sum").value_or("0"))};
        loaded.apply(amount);
        rows.put("sum", std::to_string(loaded.sum));
        return true;
    }
    consensus::state_store* store() { return &rows; }
    consensus::simulated_state rows;
};

// The writes never end, so the followers are often behind their leader.
template <class Hosted>
void keep_writing(host& node, Hosted& shared) {
    shared.submit(1, seconds(1), [&](const auto&) {
        node.after(milliseconds(5), [&] { keep_writing(node, shared); });
    });
}

template <class Make>
void check_replicas_are_compared(Make make) {
    const auto body = [&](sim::trial& run) {
        sum_in_memory::mood = 0;
        std::map<std::string, consensus::simulated_state::disk> disks;
        run.add_hosts([&](host& node) {
            auto machine = make(disks[node.name()]);
            consensus::replicated<decltype(machine)> replica(
                {.name = node.name(), .first_voters = run.names}, {}, std::move(machine));
            keep_writing(node, *node.add("sum", std::move(replica)).value());
        });
        run.play();
    };
    const sim::test_options options{.seeds = {.count = 1},
                                    .faults = {.duration = seconds(2), .calm = seconds(5)},
                                    .shrink_runs = 0,
                                    .diagram_directory = "",
                                    .report = nullptr};
    sum_in_memory::mood_step = 0;
    CHECK(sim::test(options, body));
    sum_in_memory::mood_step = 1;
    CHECK_THAT(sim::test(options, body).report,
               Catch::Matchers::StartsWith("seed 1 fails: replicas differ"));
}

TEST_CASE("an apply that is not deterministic is found after the calm") {
    check_replicas_are_compared([](auto& /*disk*/) { return sum_in_memory(); });
    check_replicas_are_compared([](auto& disk) { return sum_on_disk{{disk, 1}}; });
}

}  // namespace raft_replicas_test
}  // namespace
