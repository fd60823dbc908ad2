// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/host.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace.hpp>
#include <coterie/trace/trace_window.hpp>

#include "common/file.hpp"
#include "common/text_input.hpp"
#include "tour/chapters.hpp"

namespace tour {

namespace {

/// What the machines have in common: a number that goes up by one with each command.
struct counter {
    using command = bool;
    using answer = std::uint64_t;
    answer apply(const command&) { return ++count; }

    std::uint64_t count = 0;
    COTERIE_FIELDS(count)
};

using namespace coterie;
using namespace std::chrono_literals;
using shared_counter = consensus::replicated<counter>;

/// Five machines that all count, four times a second each.
class raft_cluster {
public:
    explicit raft_cluster(trace::trace& recorder) {
        world_.record_to(&recorder);
        for (const char* name : {"a", "b", "c", "d", "e"})
            net_.add(name, [this](host& node) { run(node); });
    }

    [[nodiscard]] sim::world& world() noexcept { return world_; }
    [[nodiscard]] std::uint64_t submitted() const noexcept { return submitted_; }

    /// When the last leader was elected.
    [[nodiscard]] steady_time led_from() const noexcept { return led_from_; }

    /// The node that leads, with the latest term.
    [[nodiscard]] trace::node_id leader() {
        trace::node_id latest = 0;
        std::uint64_t term = 0;
        for (trace::node_id id = 0; id < world_.node_count(); ++id) {
            const shared_counter* const c = find(id);
            if (c == nullptr || c->log().role() != consensus::raft_role::leader) continue;
            if (c->log().term() > term) latest = id;
            term = std::max(term, c->log().term());
        }
        return latest;
    }

    /// A line: each node's count, who leads, and what waits.
    void print() {
        std::string counts;
        std::size_t waiting = 0;
        for (trace::node_id id = 0; id < world_.node_count(); ++id) {
            const shared_counter* const c = find(id);
            counts += c == nullptr ? "    x" : fmt::format("{:5}", c->machine().count);
            if (c != nullptr) waiting += c->status().under_way;
        }
        fmt::print("   {:5.1f}s{}   {} in term {:<6}{:>3}\n",
                   std::chrono::duration<double>(world_.now().time_since_epoch()).count(), counts,
                   world_.at(leader()).name(), find(leader())->log().term(), waiting);
    }

private:
    void run(host& node) {
        auto& shared = *node.add("sum", shared_counter({.name = node.name(),
                                                        .boot = node.boot(),
                                                        .first_voters = {"a", "b", "c", "d", "e"}}))
                            .value();
        shared.on_event([this, &node](const auto& e) {
            if (e.what != e.leader_changed || e.node != node.name()) return;
            led_from_ = world_.now();
            world_.at(*world_.find(e.node)).note(fmt::format("leads in term {}", e.number));
        });
        node.after(50ms, [&] { count_on(node, shared); });
    }
    void count_on(host& node, hosted<shared_counter>& shared) {
        ++submitted_;
        shared.submit(true, {});  // The table shows the counts, so no callback is needed.
        node.after(250ms, [&] { count_on(node, shared); });
    }
    [[nodiscard]] const shared_counter* find(trace::node_id id) {
        const auto* const on = world_.program<sim::host>(id);
        return on == nullptr ? nullptr : &on->find<shared_counter>("sum")->protocol();
    }

    sim::world world_{1};
    sim::host_network net_{world_};
    std::uint64_t submitted_ = 0;
    steady_time led_from_{};
};

}  // namespace

void a_lost_leader(const telling& how) {
    fmt::print(
        "Five machines have one number in common, and each adds 1 to it four times a second. One "
        "of "
        "them\n"
        "leads: a command counts once three of the five have it on disk. A column for each "
        "machine:\n\n"
        "     time    a    b    c    d    e   who leads      no answer yet\n");
    trace::trace recorder;
    raft_cluster c(recorder);
    sim::world& world = c.world();
    world.run_for(4s);
    c.print();

    const trace::node_id first = c.leader();
    fmt::print("           --- {} crashes\n", world.at(first).name());
    const steady_time crash = world.now();
    world.run_for(60ms);
    world.crash(first);
    world.run_for(2940ms);
    world.record_to(nullptr);
    c.print();

    const trace::node_id second = c.leader();
    const steady_time elected = c.led_from();
    world.restart(first);
    world.run_for(1s);
    std::vector<trace::node_id> others;
    for (trace::node_id id = 0; id < world.node_count(); ++id)
        if (id != first && id != second) others.push_back(id);
    world.partition({{first, second}, others});
    fmt::print("           --- {} is back; the network cuts {} and {} off\n",
               world.at(first).name(), world.at(first).name(), world.at(second).name());
    world.run_for(4s);
    c.print();

    fmt::print("           --- the network is whole again\n");
    world.heal();
    world.run_for(3s);
    c.print();
    fmt::print(
        "\n{} commands were submitted, and each of them was counted once. Those that the smaller "
        "part "
        "could not\n"
        "have confirmed waited until it was back.\n",
        c.submitted());

    const std::string path =
        std::filesystem::absolute(how.diagram.empty() ? "leader.svg" : how.diagram).string();
    if (examples::try_write_file(
            path, to_svg(recorder, {.title = "A leader is lost, and the next term begins",
                                    .part = {.from = crash, .until = elected + 20ms}})))
        fmt::print("The election, with its terms, is drawn in {}.\n", examples::for_terminal(path));
    else
        fmt::print("{} cannot be written, or the election would be drawn in it.\n",
                   examples::for_terminal(path));
}

}  // namespace tour
