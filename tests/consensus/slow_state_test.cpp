// SPDX-License-Identifier: BSL-1.0

// A node whose state is slow to verify, or whose store hangs, does not hold up its cluster.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <thread>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/raft_cluster.hpp"
#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"

namespace {

using std::chrono::seconds;

const std::thread::id test_thread = std::this_thread::get_id();
std::atomic<int> decodes_on_test_thread;
std::atomic<int> decodes_elsewhere;

/// Its codec refuses a text that ends with a question mark.
struct long_text {
    using command = std::string;
    using answer = bool;
    answer apply(const command& more) {
        text += more;
        return true;
    }

    std::string text;
};

}  // namespace

template <>
struct coterie::codec<long_text> {
    static void encode(writer& w, const long_text& x) { w.string(x.text); }
    static std::expected<long_text, decode_error> decode(reader& r) {
        ++(std::this_thread::get_id() == test_thread ? decodes_on_test_thread : decodes_elsewhere);
        long_text found{r.value<std::string>()};
        if (found.text.ends_with('?')) return r.fail(decode_errc::invalid_value);
        return r.result(found);
    }
};

namespace {

using namespace coterie;
using text_node = consensus::replicated<long_text>;

/// Its first snapshot is due after four commands, and has 1.2 MB.
struct long_text_cluster : test::raft_cluster<text_node, consensus::replicated_options> {
    explicit long_text_cluster(const names& voters, bool verifies_in_background = true)
        : raft_cluster(voters, {.raft = {.kept_entries = 0},
                                .snapshot_after_bytes = 1'100'000,
                                .verifies_in_background = verifies_in_background}) {
        run(seconds(5));
        decodes_on_test_thread = 0;
        decodes_elsewhere = 0;
    }
    void append(int count, char filler) {
        for (int i = 0; i < count; ++i) {
            REQUIRE(call(leader(), [&](text_node& node, steady_time now, output& out) {
                        return node.submit(std::string(300'000, filler), now, out);
                    }).has_value());
            run(std::chrono::milliseconds(1));
        }
    }
};

struct hanging_disks {
    std::map<std::string, consensus::simulated_state::disk> disks;
};

struct hanging_cluster : hanging_disks, test::ledger_cluster<consensus::simulated_state> {
    hanging_cluster()
        : ledger_cluster(1, {.raft = {.max_uncommitted_bytes = 20'000}}, [this](host& node) {
              return std::optional<consensus::simulated_state>(
                  {disks[node.name()], node.random()()});
          }) {}
    bool is_stalled(trace::node_id id) {
        return with(id, [](auto& h) { return h.protocol().status().is_storage_stalled; });
    }
};

}  // namespace

TEST_CASE("a large snapshot is verified on another thread, before it replaces entries",
          "[concurrent]") {
    long_text_cluster c({"a"});
    c.append(4, 'x');
    CHECK(c["a"].status().state_bytes > 1'200'000);
    CHECK(c["a"].status().raft.first == 1);
    const std::uint64_t covered = c["a"].status().raft.applied;
    c.append(1, 'y');
    c.run(seconds(1));
    CHECK(c["a"].status().raft.first == covered + 1);
    CHECK(decodes_on_test_thread == 0);
    CHECK(decodes_elsewhere == 1);

    c.restart("a");
    c.run(seconds(5));
    CHECK((c["a"].machine().text == std::string(1'200'000, 'x') + std::string(300'000, 'y')));
}

TEST_CASE("a large state that its codec does not decode replaces no entries", "[concurrent]") {
    const bool in_background = GENERATE(true, false);
    long_text_cluster c({"a"}, in_background);
    c.append(4, '?');
    c.run(seconds(1));
    CHECK(c["a"].status().unreadable_snapshots == 1);
    CHECK(c["a"].status().raft.first == 1);
    CHECK(decodes_elsewhere == (in_background ? 1 : 0));
}

TEST_CASE("a follower that cannot load a large state gets a later one", "[concurrent]") {
    long_text_cluster c({"a", "b", "c"});
    const std::string leader = c.leader();
    const std::string late = leader == "a" ? "b" : "a";
    c.crash(late);
    c.append(4, 'x');
    c.run(seconds(1));
    c.append(1, '?');
    c.start(late);
    c.run(seconds(5));
    CHECK(c[late].status().unreadable_snapshots > 0);
    c.append(1, 'y');
    c.run(seconds(70));
    CHECK((c[late].machine().text == c[leader].machine().text));
}

TEST_CASE("a node may end, or be copied, while its snapshot is verified", "[concurrent]") {
    long_text_cluster c({"a"});
    c.append(4, 'x');
    const text_node copy = c["a"];
    c.restart("a");
    c.run(seconds(5));
    CHECK((c["a"].machine().text == copy.machine().text));
}

TEST_CASE("a leader whose store hangs hands over, says why, and catches up afterwards") {
    hanging_cluster c;
    const trace::node_id sick = c.leader();
    const trace::node_id client = (sick + 1) % 3;
    c.write(client, 5, 10, 1'000);
    c.disks[c.world.at(sick).name()].is_hanging = true;
    // These are five times the backlog that the node takes.
    c.write(client, 100, 10, 1'250);
    CHECK(c.status(sick).role == consensus::raft_role::follower);
    CHECK(c.is_stalled(sick));
    CHECK(!c.is_stalled(client));
    c.world.run_for(seconds(30));
    CHECK(c.events[consensus::replicated_event_kind::storage_stalled] == 1);

    c.disks[c.world.at(sick).name()].is_hanging = false;
    c.check_converges();
    CHECK(!c.is_stalled(sick));
}

TEST_CASE("a store that hangs for a few seconds, or without commands, changes no leader") {
    hanging_cluster c;
    const trace::node_id first = c.leader();
    c.write(first, 5, 10, 100);
    bool& is_hanging = c.disks[c.world.at(first).name()].is_hanging;
    is_hanging = true;
    c.world.run_for(seconds(30));
    c.write((first + 1) % 3, 1, 10, 100);
    c.world.run_for(seconds(5));
    is_hanging = false;
    c.world.run_for(seconds(30));
    CHECK(c.leader() == first);
    CHECK(c.events[consensus::replicated_event_kind::storage_stalled] == 0);
}
