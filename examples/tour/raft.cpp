// SPDX-License-Identifier: BSL-1.0

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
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
#include <coterie/trace/node_id.hpp>
#include <coterie/trace/space_time_diagram.hpp>
#include <coterie/trace/trace.hpp>

#include "tour/chapters.hpp"

namespace tour {
namespace {

/// The replicated state machine: a number that each command increments.
struct counter {
    using command = bool;
    using answer = std::uint64_t;
    answer apply(const command& /*increment*/) { return ++count; }

    std::uint64_t count = 0;
    COTERIE_FIELDS(count)
};

using namespace coterie;
using std::chrono::milliseconds;
using std::chrono::seconds;
using shared_counter = consensus::replicated<counter>;

constexpr std::string_view raft_columns = "{:>4}  {:<26}{}{:>8}{:>6}{:>9}\n";

/// Five nodes, each of which submits four increments a second.
class raft_cluster {
public:
    explicit raft_cluster(trace::trace& recorder) {
        world_.record_to(&recorder);
        for (const char* name : {"a", "b", "c", "d", "e"})
            net_.add(name, [this](host& node) { start_raft(node); });
    }

    [[nodiscard]] sim::world& world() noexcept { return world_; }
    [[nodiscard]] std::uint64_t submitted() const noexcept { return submitted_; }
    [[nodiscard]] std::size_t elections() const noexcept { return elections_; }
    [[nodiscard]] steady_time last_election() const noexcept { return last_election_; }

    /// Returns the leader of the latest term.
    [[nodiscard]] trace::node_id leader() {
        trace::node_id latest = 0;
        std::uint64_t term = 0;
        for (trace::node_id id = 0; id < world_.node_count(); ++id) {
            const shared_counter* const replica = find(id);
            if (replica == nullptr || replica->log().role() != consensus::raft_role::leader)
                continue;
            if (replica->log().term() > term) latest = id;
            term = std::max(term, replica->log().term());
        }
        return latest;
    }

    /// Returns the number of nodes whose counter equals the number of submitted increments.
    [[nodiscard]] std::size_t exact_replicas() {
        std::size_t exact = 0;
        for (trace::node_id id = 0; id < world_.node_count(); ++id) {
            const shared_counter* const replica = find(id);
            if (replica != nullptr && replica->machine().count == submitted_) ++exact;
        }
        return exact;
    }

    /// Returns a row of the table: each node's counter, the leader, and the commands in flight.
    [[nodiscard]] std::string row(std::string_view phase) {
        std::string counts;
        std::size_t pending = 0;
        for (trace::node_id id = 0; id < world_.node_count(); ++id) {
            const shared_counter* const replica = find(id);
            if (replica == nullptr) {
                counts += "   -";
                continue;
            }
            counts += fmt::format("{:4}", replica->machine().count);
            pending += replica->status().under_way;
        }
        const std::string time = fmt::format("{} s", world_.now().time_since_epoch() / seconds(1));
        return fmt::format(raft_columns, time, phase, counts, world_.at(leader()).name(),
                           find(leader())->log().term(), pending);
    }

private:
    void start_raft(host& node) {
        auto& shared = *node.add("sum", shared_counter({.name = node.name(),
                                                        .boot = node.boot(),
                                                        .first_voters = {"a", "b", "c", "d", "e"}}))
                            .value();
        shared.on_event([this, &node](const auto& event) {
            if (event.what != event.leader_changed || event.node != node.name()) return;
            ++elections_;
            last_election_ = world_.now();
            world_.at(*world_.find(event.node)).note(fmt::format("leads in term {}", event.number));
        });
        node.after(milliseconds(50), [&] { keep_incrementing(node, shared); });
    }

    void keep_incrementing(host& node, hosted<shared_counter>& shared) {
        ++submitted_;
        shared.submit(true, {});  // The table shows the counts, so no callback is needed.
        node.after(milliseconds(250), [&] { keep_incrementing(node, shared); });
    }

    /// Returns null for a node that is down.
    [[nodiscard]] const shared_counter* find(trace::node_id id) {
        const auto* const node = world_.program<sim::host>(id);
        return node == nullptr ? nullptr : &node->find<shared_counter>("sum")->protocol();
    }

    sim::world world_{1};
    sim::host_network net_{world_};
    std::uint64_t submitted_ = 0;
    std::size_t elections_ = 0;
    steady_time last_election_;
};

}  // namespace

report raft(const run_options& /*options*/) {
    trace::trace recorder;
    raft_cluster cluster(recorder);
    sim::world& world = cluster.world();
    std::string table = fmt::format(raft_columns, "time", "state after", "   a   b   c   d   e",
                                    "leader", "term", "pending");
    world.run_for(seconds(4));
    table += cluster.row("the first election");

    // The diagram starts shortly before the crash, and ends shortly after the next election.
    const trace::node_id first = cluster.leader();
    const steady_time drawn_from = world.now();
    world.run_for(milliseconds(60));
    world.crash(first);
    world.run_for(milliseconds(2940));
    world.record_to(nullptr);
    const steady_time drawn_until = cluster.last_election() + milliseconds(20);
    table += cluster.row(fmt::format("leader {} crashes", world.at(first).name()));

    world.restart(first);
    world.run_for(seconds(1));
    table += cluster.row(fmt::format("{} restarts", world.at(first).name()));

    const trace::node_id second = cluster.leader();
    std::vector<trace::node_id> majority;
    for (trace::node_id id = 0; id < world.node_count(); ++id) {
        if (id != first && id != second) majority.push_back(id);
    }
    world.partition({{first, second}, majority});
    world.run_for(seconds(4));
    table += cluster.row(
        fmt::format("{} and {} are cut off", world.at(second).name(), world.at(first).name()));

    world.heal();
    world.run_for(seconds(3));
    table += cluster.row("the partition heals");

    return {.setup =
                "Nodes a to e replicate a counter with Raft, and each submits four increments "
                "a second. An increment is pending until a majority has stored it. The table "
                "shows each node's counter.",
            .table = table,
            .result = fmt::format("The cluster elected {} leaders in turn. {} increments were "
                                  "submitted, and {} of {} nodes counted exactly that many.",
                                  cluster.elections(), cluster.submitted(),
                                  cluster.exact_replicas(), world.node_count()),
            .svg = to_svg(recorder, {.title = "Raft: the leader crashes, and the next term begins",
                                     .part = {.from = drawn_from, .until = drawn_until}})};
}

}  // namespace tour
