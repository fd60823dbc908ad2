// SPDX-License-Identifier: BSL-1.0

// No result that was computed from a failed store reaches its caller, and the node stops.

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/stored_machine.hpp>  // IWYU pragma: keep
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/sim/world.hpp>

#include "consensus/damaged_rows.hpp"
#include "support/catch.hpp"

namespace {

using namespace coterie;
using std::chrono::seconds;
using test::row_finder;
using shared_finder = consensus::replicated<row_finder>;

/// A cluster of one node, which makes a checkpoint after each command.
struct finder_node {
    finder_node() {
        network.add("a", [this](host& node) { start(node); });
        world.run_for(seconds(5));
    }
    void start(host& node) {
        const consensus::replicated_options options{.raft = {.leases = true},
                                                    .snapshot_after_bytes = 1};
        shared = node.add("rows", shared_finder({.name = "a", .first_voters = {"a"}}, options,
                                                {test::damaged_rows(header)}))
                     .value();
        shared->on_event([this](const shared_finder::event& e) {
            if (e.what == shared_finder::event::storage_failed) ++stops;
        });
    }
    /// Returns a callback that notes how a call has ended.
    auto note() {
        return [this](const auto& result) {
            endings.push_back(result.has_value() ? "done" : to_string(result.error()));
        };
    }

    std::vector<std::byte> header;
    std::vector<std::string> endings;
    int stops = 0;
    hosted<shared_finder>* shared = nullptr;
    sim::world world{1};
    sim::host_network network{world};
};

bool has_sound_row(const row_finder& state) { return state.rows.get("sound").has_value(); }
bool has_damaged_row(const row_finder& state) { return state.rows.get("damaged").has_value(); }
void scan_all(const row_finder& state) {
    state.rows.scan("", [](std::string_view, std::string_view) { return true; });
}

}  // namespace

TEST_CASE("a query that meets a damaged row fails, as do later ones, and the node stops") {
    finder_node n;
    n.shared->read(has_sound_row, seconds(5), n.note());
    SECTION("a value") { n.shared->read(has_damaged_row, seconds(5), n.note()); }
    SECTION("a scan without a result") { n.shared->read(scan_all, seconds(5), n.note()); }
    n.shared->read(has_sound_row, seconds(5), n.note());
    REQUIRE(n.world.run_until([&] { return n.endings.size() == 3; }, seconds(10)));
    const std::string failed = "the state store has failed (not applied)";
    CHECK(n.endings == std::vector<std::string>{"done", failed, failed});
    CHECK(n.stops == 1);
}

TEST_CASE("a damaged row that is met outside of a query stops the node in its next turn") {
    finder_node n;
    n.shared->call([](shared_finder& node, steady_time now, auto&) {
        scan_all(node.machine());
        CHECK(node.next_deadline().value_or(steady_time::max()) <= now);
    });
    n.world.run_for(seconds(1));
    CHECK(n.stops == 1);
}

TEST_CASE("a query on the bare protocol fails at a damaged row, as do lease and stale reads then") {
    finder_node n;
    n.shared->call([](shared_finder& node, steady_time now, auto&) {
        constexpr auto failed = consensus::raft_errc::storage_failed;
        CHECK(node.read_by_lease(now).has_value());
        CHECK(node.query(has_sound_row).value());
        CHECK(node.query(has_damaged_row).error() == failed);
        CHECK(node.read_by_lease(now).error() == failed);
        CHECK(node.read_stale(seconds(60), now).error() == failed);
    });
}

TEST_CASE("a command that meets a damaged row has no result, and no session stores one") {
    finder_node n;
    n.shared->submit("sound", seconds(5), n.note());
    n.world.run_for(seconds(1));
    const std::vector<std::byte> before = n.header;
    n.shared->submit("damaged", seconds(5), n.note());
    n.world.run_for(seconds(1));
    CHECK(n.endings ==
          std::vector<std::string>{"done", "the state store has failed (outcome unknown)"});
    CHECK(n.header == before);
    CHECK(n.stops == 1);
}

TEST_CASE("a result that does not decode stops the node, and leaves a store that opens") {
    finder_node n;
    n.shared->submit("undecodable", seconds(5), n.note());
    n.world.run_for(seconds(1));
    CHECK(n.stops == 1);
    CHECK(n.shared->protocol().machine().rows.failure() == "a result of apply does not decode");
    n.shared = nullptr;
    n.world.restart(0);
    n.world.run_for(seconds(1));
    CHECK(n.shared != nullptr);
}
