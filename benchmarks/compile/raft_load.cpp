// SPDX-License-Identifier: BSL-1.0
// Three simulated hosts commit commands as fast as they can. tools/bench_compile.py builds this program with and without
// separate compilation, and compares their processor times. No system call hides the cost of a call across units here.
#include <chrono>
#include <cstdio>

#include <coterie/consensus/raft_options.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

namespace {

using namespace coterie;

constexpr int commands = 100'000;
constexpr int in_flight_on_each_node = 4;

struct counter {
    using command = int;
    using answer = int;

    answer apply(const command& amount) { return count += amount; }

    int count = 0;
    COTERIE_FIELDS(count)
};

void keep_submitting(hosted<consensus::replicated<counter>>& shared, int& committed) {
    shared.submit(1, [&](const auto& count) {
        if (count.has_value()) ++committed;
        keep_submitting(shared, committed);
    });
}

}  // namespace

int main() {
    int committed = 0;
    sim::world world(1);
    sim::host_network net(world);
    for (const char* name : {"a", "b", "c"}) {
        net.add(name, [&committed](host& node) {
            const consensus::raft_identity identity{.name = node.name(),
                                                    .first_voters = {"a", "b", "c"}};
            auto& shared = *node.add("counter", consensus::replicated<counter>(identity)).value();
            for (int i = 0; i < in_flight_on_each_node; ++i) keep_submitting(shared, committed);
        });
    }
    const bool is_done =
        world.run_until([&] { return committed >= commands; }, std::chrono::hours(1));
    // Equal hashes show that both builds have done the same work.
    std::printf("%llu\n", static_cast<unsigned long long>(world.hash()));
    return is_done ? 0 : 1;
}
