// SPDX-License-Identifier: BSL-1.0

// Backups of a cluster that takes writes, the clusters that they found, and backups that must be refused.

#include <coterie/consensus/backup.hpp>
#include <coterie/consensus/raft_options.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/consensus/simulated_state.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/consensus/verify.hpp>  // IWYU pragma: keep
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/sleeper.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/host.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/ledger_under_load.hpp"
#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using namespace coterie;
using consensus::backup_errc;
using consensus::simulated_state;
using std::chrono::seconds;
using backup_bytes = std::vector<std::byte>;
using disk_ledger = test::stored_ledger<simulated_state>;
using next_part = std::expected<consensus::backup_part, backup_errc>;
using restored = std::expected<consensus::backup_summary, consensus::backup_error>;

constexpr const char* ledger_log = "records/ledger";

/// Returns a source that yields a few bytes at a time, so that frames are split.
consensus::backup_source source_of(std::span<const std::byte> bytes, std::size_t step = 1'000) {
    return [bytes, step]() mutable {
        const auto part = bytes.first(std::min(step, bytes.size()));
        bytes = bytes.subspan(part.size());
        return part;
    };
}

template <class Machine>
restored restore_to(sim::disk& files, Machine machine, const backup_bytes& bytes,
                    const consensus::raft_identity& identity = {
                        .name = "a", .boot = 1, .first_voters = {"a"}}) {
    manual_steady_clock clock;
    return consensus::restore_backup(source_of(bytes), identity, machine, files, ledger_log,
                                     manual_sleeper(clock));
}

struct backed_up_cluster : test::ledger_under_load {
    using ledger_under_load::ledger_under_load;

    /// Begins a backup, or continues one.
    void ask(trace::node_id id, std::optional<std::uint64_t> number = {}) {
        part.reset();
        const auto keep = [this](next_part p) { part = std::move(p); };
        with(id, [&](auto& h) { number ? h.continue_backup(*number, keep) : h.backup(keep); });
    }
    next_part& wait() {
        REQUIRE(world.run_until([&] { return part.has_value(); }, seconds(60)));
        return *part;
    }
    backup_bytes back_up(trace::node_id id) {
        backup_bytes bytes;
        for (ask(id);; ask(id, (*part)->number)) {
            load_until(first, [&] { return part.has_value(); });
            REQUIRE(part->has_value());
            CHECK((*part)->offset == bytes.size());
            bytes.insert(bytes.end(), (*part)->bytes.begin(), (*part)->bytes.end());
            if ((*part)->is_last) return bytes;
        }
    }
    /// Gives a node an empty disk and a backup. It stays down.
    restored restore(trace::node_id id, const backup_bytes& bytes,
                     std::vector<std::string> voters) {
        if (runs(id)) world.crash(id);
        const std::string& name = world.at(id).name();
        sim::disk& files = world.at(id).disk();
        files = sim::disk(rng(++restores));
        disks[name] = {};
        const consensus::raft_identity identity{
            .name = name, .boot = restores, .first_voters = std::move(voters)};
        auto done = memory_nodes.contains(name)
                        ? restore_to(files, test::memory_ledger(), bytes, identity)
                        : restore_to(files, disk_ledger{{disks[name], restores}}, bytes, identity);
        files.crash();  // What `restore_backup` has written must be durable.
        return done;
    }
    std::uint64_t count(trace::node_id id) {
        return with(id, [](auto& h) { return h.protocol().machine().count; });
    }

    std::optional<next_part> part;
    std::uint64_t restores = 0;
};

std::set<std::string> memory_nodes_if(bool is_in_memory) {
    return is_in_memory ? test::all_in_memory : std::set<std::string>();
}

/// Restores to an empty node, and expects a refusal that leaves the node empty.
backup_errc refusal_of(const backup_bytes& bytes) {
    sim::disk files(rng(1));
    simulated_state::disk rows;
    const restored done = restore_to(files, disk_ledger{{rows, 1}}, bytes);
    if (done.has_value() || !files.list(ledger_log)->empty() || !rows.rows.empty() ||
        !rows.header.empty())
        FAIL("a bad backup has left something");
    return done.error().code;
}

backup_bytes from_hex(std::string_view text) {
    backup_bytes bytes;
    for (std::size_t i = 0; i < text.size(); i += 2)
        bytes.push_back(std::byte(std::stoul(std::string(text.substr(i, 2)), nullptr, 16)));
    return bytes;
}

struct other_state {
    using command = int;
    using answer = int;
    answer apply(command c) { return value += c; }
    int value = 0;
    COTERIE_FIELDS(value)
};

struct other_rows {
    using command = int;
    using answer = int;
    answer apply(command c) {
        rows.put("last", std::to_string(c));
        return c;
    }
    consensus::state_store* store() { return &rows; }
    simulated_state rows;
};

struct labelled_ledger : disk_ledger {
    static constexpr std::string_view backup_label = "another program";
};

}  // namespace

TEST_CASE("a backup under writes founds a cluster with one state of the old one") {
    // The source and the target of the backup: memory to memory, memory to disk, disk to disk.
    const int forms = GENERATE(0, 1, 2);
    for (std::uint64_t seed = 10 * test::seed(); seed < 10 * test::seed() + 2; ++seed) {
        CAPTURE(forms, seed);
        backed_up_cluster c(seed, memory_nodes_if(forms < 2));
        c.write(c.first, 200, c.keys, 3'000);
        const std::uint64_t old_id = c.status(c.first).cluster_id;
        // The node of the backup lacks the last acknowledged writes when it is asked.
        c.world.hold(c.first, c.follower);
        c.write(c.first, 5, c.keys, 10);
        const std::uint64_t acknowledged = c.acknowledged.rbegin()->first;
        REQUIRE(c.count(c.follower) < acknowledged);
        c.world.after(std::chrono::milliseconds(5), [&] { c.world.release(c.first, c.follower); });
        const backup_bytes bytes = c.back_up(c.follower);
        const std::uint64_t index = (*c.part)->index;
        CHECK((*c.part)->offset > 0);
        CHECK(c.events[consensus::replicated_event_kind::readable] == 0);
        CHECK(c.events[consensus::replicated_event_kind::backup_ready] == 0);

        c.memory_nodes = memory_nodes_if(forms == 0);
        for (trace::node_id id = 0; id < 3; ++id) {
            const restored done = c.restore(id, bytes, {"c", "b", "a"});
            REQUIRE(done.has_value());
            CHECK(done->index == index);
            CHECK(done->cluster_id == old_id);
            CHECK(done->bytes == bytes.size());
            CHECK(done->has_rows == (forms == 2));
        }
        for (trace::node_id id = 0; id < 3; ++id) c.restart(id);
        CHECK(c.count(0) >= acknowledged);
        if (forms == 2) CHECK(c.count(0) > acknowledged + 5);  // Writes have met the scan.
        c.acknowledged.erase(c.acknowledged.upper_bound(c.count(0)), c.acknowledged.end());
        c.check_converges();
        c.world.run_for(seconds(1));
        for (trace::node_id id = 0; id < 3; ++id) {
            CHECK(c.status(id).cluster_id != 0);
            CHECK(c.status(id).cluster_id != old_id);
            c.restart(id);
        }
        c.check_converges();
    }
}

TEST_CASE("a restored cluster and the old one refuse each other") {
    const bool is_in_memory = GENERATE(false, true);
    const auto voters =
        GENERATE(std::vector<std::string>{"a"}, std::vector<std::string>{"a", "b", "c"});
    CAPTURE(is_in_memory, voters);
    backed_up_cluster c(test::seed(), memory_nodes_if(is_in_memory));
    const backup_bytes bytes = c.back_up(c.first);
    REQUIRE(c.restore(0, bytes, voters).has_value());
    c.restart(0);
    const test::ledger_rows rows = c.rows(0);
    c.world.run_for(seconds(10));
    c.write(1, 10, c.keys, 10);
    c.world.run_for(seconds(10));
    CHECK(c.rows(0) == rows);
    CHECK(c.status(0).leader == (voters.size() == 1 ? "a" : ""));
    CHECK(c.status(0).cluster_id != c.status(1).cluster_id);
    CHECK(c.events[consensus::replicated_event_kind::other_cluster] > 0);
    if (voters.size() > 1) return;

    const test::ledger_rows old_rows = c.rows(1);
    c.acknowledged.clear();
    c.write(0, 3, c.keys, 10);
    c.world.run_for(seconds(10));
    CHECK(c.rows(1) == old_rows);
    // A second restore of the same backup is another cluster again.
    const std::uint64_t first_id = c.status(0).cluster_id;
    REQUIRE(c.restore(0, bytes, voters).has_value());
    c.restart(0);
    c.world.run_for(seconds(3));
    CHECK(c.status(0).cluster_id != first_id);
}

TEST_CASE("first voters with different backups of one index do not pass for replicas") {
    std::vector<backup_bytes> backups;
    for (const char* value : {"one", "two"}) {
        backed_up_cluster source(1, test::all_in_memory);
        source.submit(source.first, {"key", value});
        source.world.run_for(seconds(1));
        source.ask(source.first);
        backups.push_back(source.wait().value().bytes);
    }
    const std::size_t odd = GENERATE(0U, 1U);
    backed_up_cluster c(test::seed(), test::all_in_memory);
    std::set<std::uint64_t> indexes;
    for (trace::node_id id = 0; id < 3; ++id)
        indexes.insert(c.restore(id, backups[id == 2 ? odd : 1 - odd], {"a", "b", "c"})->index);
    REQUIRE(indexes.size() == 1);
    for (trace::node_id id = 0; id < 3; ++id) c.restart(id);
    c.submit(0, {"later", "write"});
    c.world.run_for(seconds(30));
    CHECK(c.events[consensus::replicated_event_kind::log_reverted] > 0);
    CHECK_FALSE(c.rows(2).contains("later"));
}

TEST_CASE("a backup with a flipped bit, or of another length, is refused and leaves nothing") {
    backed_up_cluster c(1, memory_nodes_if(GENERATE(false, true)));
    c.write(c.first, 20, c.keys, 20);
    const backup_bytes good = c.back_up(c.first);
    rng random(test::seed());
    const std::size_t edge = 8 * 40;  // All bits of the head and of the end are tried.
    const std::size_t bits = 8 * good.size();
    for (std::size_t i = 0; i < 2'000; ++i) {
        const std::size_t bit = i < edge       ? i
                                : i < 2 * edge ? bits - 1 - (i - edge)
                                               : uniform_between(random, edge, bits - edge);
        backup_bytes bad = good;
        bad[bit / 8] ^= std::byte(1U << bit % 8);
        const backup_errc why = refusal_of(bad);
        if (bit < 64 ? why != backup_errc::not_a_backup
                     : why != backup_errc::damaged && why != backup_errc::truncated)
            FAIL("bit " << bit << ": " << describe(why));
    }
    for (backup_bytes shorter(good.begin(), good.end() - 1); !shorter.empty(); shorter.pop_back())
        if (refusal_of(shorter) != backup_errc::truncated) FAIL(shorter.size() << " bytes");
    backup_bytes longer = good;
    longer.push_back({});
    CHECK(refusal_of(longer) == backup_errc::damaged);
    CHECK(refusal_of({}) == backup_errc::not_a_backup);
    CHECK(consensus::check_backup<disk_ledger>(source_of(good, 1)).has_value());
}

TEST_CASE("a backup that lacks a whole frame is refused") {
    backed_up_cluster c(1, {});
    c.write(c.first, 30, c.keys, 3'000);
    backup_bytes bytes = c.back_up(c.first);
    const auto size = reader(std::span(bytes).subspan(19)).fixed<std::uint64_t>();
    bytes.erase(bytes.begin() + 18, bytes.begin() + 18 + 13 + static_cast<std::ptrdiff_t>(size));
    CHECK(refusal_of(bytes) == backup_errc::damaged);
}

TEST_CASE("backups of version 1 open, and those of a later version are refused") {
    // The rows {"count": "1", "k": "v"} after entry 7 of cluster 9, and a ledger in memory with the same rows.
    const backup_bytes on_disk = from_hex(
        "8943424b0d0a1a0a01010000000007e5adcd010e0000000000000039b89cc905636f756e"
        "74010131016b0101760202000000000000005b65bef307096b61b5a7");
    const backup_bytes in_memory = from_hex(
        "8943424b0d0a1a0a010000000000ab8abcf50112000000000000004a4af10200010f0202"
        "05636f756e740131016b0176010202000000000000005b65bef3070921432f1f");
    for (const backup_bytes& bytes : {on_disk, in_memory}) {
        backed_up_cluster c(1, {});
        const restored done = c.restore(0, bytes, {"a"});
        REQUIRE(done.has_value());
        CHECK(done->index == 7);
        CHECK(done->cluster_id == 9);
        c.restart(0);
        CHECK(c.rows(0) == test::ledger_rows{{"count", "1"}, {"k", "v"}});
    }
    backup_bytes later(on_disk.begin(), on_disk.begin() + 14);
    later[8] = std::byte{3};
    writer(later).fixed(crc32c(later));
    CHECK(refusal_of(later) == backup_errc::unsupported_version);
}

TEST_CASE("a restore refuses another machine, a wrong identity, and a node with data") {
    backed_up_cluster c(1, {"a"});
    const backup_bytes of_memory = c.back_up(0);
    const backup_bytes of_rows = c.back_up(1);
    sim::disk files(rng(1));
    simulated_state::disk rows;
    CHECK(restore_to(files, other_state(), of_memory).error().code == backup_errc::other_machine);
    CHECK(restore_to(files, labelled_ledger{{{rows, 1}}}, of_rows).error().code ==
          backup_errc::other_machine);
    CHECK(restore_to(files, test::memory_ledger(), of_rows).error().code ==
          backup_errc::needs_store);
    for (const auto& voters : {std::vector<std::string>{}, {"b"}, {"a", "a"}})
        CHECK(restore_to(files, test::memory_ledger(), of_memory,
                         {.name = "a", .first_voters = voters})
                  .error()
                  .code == backup_errc::bad_identity);
    CHECK(files.list(ledger_log)->empty());

    REQUIRE(restore_to(files, disk_ledger{{rows, 1}}, of_rows).has_value());
    const auto listed = files.list(ledger_log);
    const auto stored = rows.rows;
    CHECK(restore_to(files, test::memory_ledger(), of_memory).error().code ==
          backup_errc::not_empty);
    sim::disk empty(rng(1));
    CHECK(restore_to(empty, disk_ledger{{rows, 1}}, of_memory).error().code ==
          backup_errc::not_empty);
    CHECK(files.list(ledger_log) == listed);
    CHECK(rows.rows == stored);
}

// This is the documented limit: rows are opaque bytes.
TEST_CASE("a machine without a label accepts the rows of another one") {
    backed_up_cluster c(1, {});
    c.write(c.first, 5, c.keys, 10);
    sim::disk files(rng(1));
    simulated_state::disk rows;
    const restored done = restore_to(files, other_rows{{rows, 1}}, c.back_up(c.first));
    REQUIRE(done.has_value());
    CHECK(done->cluster_id == c.status(c.first).cluster_id);
    CHECK_FALSE(rows.rows.empty());
}

TEST_CASE(
    "a backup takes large steps for a quick reader, and keeps the parts of a slow one small") {
    using std::chrono::milliseconds;
    backed_up_cluster c(test::seed(), {});
    c.write(c.first, 500, 100'000, 10'000);
    const milliseconds pause = GENERATE(milliseconds(0), milliseconds(10));
    c.ask(c.first);
    const std::uint64_t number = c.wait().value().number;
    const auto began = c.world.now();
    while (!c.wait().value().is_last) {
        CHECK(c.wait()->bytes.size() < 1'500'000);
        c.world.run_for(pause);
        c.ask(c.first, number);
    }
    const auto steps = static_cast<std::uint64_t>((c.world.now() - began) / milliseconds(1));
    if (pause == milliseconds(0)) CHECK(c.wait()->offset / steps > 128 * 1024);
}

TEST_CASE("a backup that cannot go on says why, and the node goes on") {
    backed_up_cluster c(
        test::seed(), {},
        {.raft = {.max_uncommitted_bytes = 100'000, .kept_entries = 0, .max_catch_up_bytes = 0},
         .snapshot_after_bytes = 50'000});
    c.write(c.first, 200, 100'000, 30'000);
    c.ask(c.follower);
    const std::uint64_t number = c.wait().value().number;
    std::optional<backup_errc> expected;
    SECTION("nobody reads it") {
        c.world.run_for(seconds(61));
        expected = backup_errc::interrupted;
    }
    SECTION("it is cancelled") {
        c.with(c.follower,
               [&](auto& h) { h.cancel_backup(number, seconds(1), [](const auto&) {}); });
        expected = backup_errc::interrupted;
    }
    SECTION("the writes outpace it") {
        c.world.run_for(seconds(1));  // The scan has filled its buffer.
        c.write(c.first, 30, c.keys, 30'000);
        expected = backup_errc::too_slow;
    }
    SECTION("the leader replaces the state") {
        c.world.partition({{c.follower}});
        c.write(c.first, 10, c.keys, 30'000);
        c.world.run_for(seconds(3));
        c.world.heal();
        REQUIRE(c.world.run_until([&] { return c.status(c.follower).snapshots_installed > 0; },
                                  seconds(30)));
        expected = backup_errc::interrupted;
    }
    c.ask(c.follower, number);
    CHECK(c.wait().error() == expected);
    c.check_converges();
}

TEST_CASE("backups and comparisons that are given up under crashes leave nothing behind") {
    backed_up_cluster c(test::seed(), memory_nodes_if(GENERATE(false, true)));
    c.write(c.first, 40, 100'000, 30'000);
    rng random(test::seed());
    const auto draw = [&](unsigned most) { return uniform_between(random, 0U, most); };
    const auto moment = [&] { return std::chrono::microseconds(1U << draw(16)); };
    // This node never crashes, so that nothing else frees its backups.
    const trace::node_id survivor = draw(1) == 0 ? c.first : c.follower;
    int unfinished = 0;
    for (int round = 0; round < 120; ++round) {
        const trace::node_id id = draw(1) == 0 ? survivor : draw(2);
        const int counts = id == survivor ? 1 : 0;
        unfinished += counts;
        c.submit(id, c.next_command(c.keys, 100));
        c.with(id, [&](auto& h) {
            const auto end = [&, counts](const auto& /*result*/) { unfinished -= counts; };
            const auto cancel = [&, end](const auto& part) {
                if (!part.has_value()) return end(part);
                h.cancel_backup(part->number, seconds(1), end);
            };
            const auto go_on = [&, end, cancel](const auto& part) {
                if (!part.has_value()) return end(part);
                h.cancel(h.continue_backup(part->number, moment(), cancel));
            };
            switch (draw(3)) {
                case 0: h.backup(moment(), cancel); break;
                case 1: h.backup(moment(), go_on); break;
                case 2: h.cancel(h.backup(seconds(1), cancel)); break;
                default: h.verify_replicas(moment(), end); break;
            }
        });
        c.world.run_for(moment());
        if (draw(11) > 0) continue;
        c.restart((survivor + 1 + draw(1)) % 3);
        c.world.run_for(seconds(draw(2)));
    }
    c.check_converges();
    c.world.run_for(seconds(5));
    CHECK(unfinished == 0);
    using enum consensus::replicated_event_kind;
    for (const auto kind : {readable, read_failed, backup_ready, verified})
        CHECK(c.events[kind] == 0);
    // Each node has room for eight backups again.
    for (trace::node_id id = 0; id < 3; ++id) {
        for (int i = 0; i < 7; ++i) {
            c.ask(id);
            REQUIRE(c.wait().has_value());
        }
        CHECK(consensus::check_backup<disk_ledger>(source_of(c.back_up(id))).has_value());
    }
}

TEST_CASE("a backup fails in a minority, and when the store fails") {
    backed_up_cluster c(test::seed(), {});
    c.write(c.first, 20, c.keys, 3'000);
    SECTION("a minority") {
        c.world.partition({{c.first}});
        c.ask(c.first);
        CHECK(c.wait().error() == backup_errc::no_leader);
    }
    SECTION("the store") {
        c.disks[c.world.at(c.follower).name()].is_failing = true;
        c.submit(c.first, {"key", "value"});
        c.ask(c.follower);
        CHECK(c.wait().error() == backup_errc::node_stopped);
    }
}

TEST_CASE("a backup file replaces an older one only when it is whole") {
    sim::disk files{rng(test::seed())};
    const backup_bytes old(100, std::byte{1});
    const backup_bytes next(100, std::byte{2});
    const auto save = [&](const backup_bytes& bytes) {
        consensus::backup_file file(files, "backups/monday", 1);
        CHECK(file.write(bytes).has_value());
        CHECK(file.commit().has_value());
        files.crash();
    };
    save(old);
    {
        files.set_profile({.capacity = 250});
        consensus::backup_file file(files, "backups/monday", 2);
        CHECK(file.write(next).has_value());
        CHECK(to_string(file.write(next).error()) ==
              "storage error: backups/monday: the disk is full");
        CHECK_FALSE(file.commit().has_value());
    }
    CHECK(files.list("backups")->size() == 1);
    CHECK(files.read("backups/monday") == old);
    save(next);
    consensus::backup_source source = consensus::read_backup_file(files, "backups/monday");
    CHECK(std::ranges::equal(source().value(), next));
    CHECK(source().value().empty());
}

TEST_CASE("without callbacks, an event announces each part of a backup") {
    backed_up_cluster c(test::seed(), test::all_in_memory);
    c.write(c.first, 20, c.keys, 30'000);
    auto& hosted =
        *c.world.program<sim::host>(c.first)->find<backed_up_cluster::in_memory>("ledger");
    const auto number =
        hosted.call([](auto& state, steady_time now, auto& out) { return state.backup(now, out); });
    const auto take = [&](auto& state, steady_time, auto&) {
        return state.take_backup_part(number.value());
    };
    const auto go_on = [&](auto& state, steady_time now, auto& out) {
        return state.continue_backup(number.value(), now, out);
    };
    CHECK(hosted.call(take).error() == backup_errc::busy);
    backup_bytes bytes;
    for (int parts = 1;; ++parts) {
        c.world.run_for(seconds(1));
        REQUIRE(c.events[consensus::replicated_event_kind::backup_ready] == parts);
        CHECK(hosted.call(go_on).error() == backup_errc::busy);
        const consensus::backup_part part = hosted.call(take).value();
        bytes.insert(bytes.end(), part.bytes.begin(), part.bytes.end());
        if (part.is_last) break;
        REQUIRE(hosted.call(go_on) == number);
    }
    CHECK(hosted.call(go_on).error() == backup_errc::interrupted);
    CHECK(consensus::check_backup<test::memory_ledger>(source_of(bytes)).value().bytes > 600'000);
}
