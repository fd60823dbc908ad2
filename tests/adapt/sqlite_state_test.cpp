// SPDX-License-Identifier: BSL-1.0

// Real SQLite files and their threads, under a simulated cluster. Tests of real processes are in processes/kv_disk_test.py.

#include <coterie/adapt/sqlite_state.hpp>

#include <sqlite3.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include <coterie/core/host.hpp>
#include <coterie/core/text.hpp>
#include <coterie/trace/node_id.hpp>

#include "consensus/stored_ledger.hpp"
#include "support/catch.hpp"
#include "support/has_substring.hpp"
#include "support/temporary_folder.hpp"

namespace {

using namespace coterie;
using adapt::sqlite_errc;
using adapt::sqlite_state;
using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::nanoseconds;
using std::chrono::seconds;
namespace fs = std::filesystem;

std::string bytes_of_file(const fs::path& path) {
    std::ifstream in(path, std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
}

std::set<std::string> names_in(const fs::path& folder) {
    std::set<std::string> names;
    for (const auto& entry : fs::directory_iterator(folder)) names.insert(entry.path().filename());
    return names;
}

void run_sql(const fs::path& file, const char* sql) {
    sqlite3* db = nullptr;
    REQUIRE(::sqlite3_open(file.c_str(), &db) == SQLITE_OK);
    CHECK(::sqlite3_exec(db, sql, nullptr, nullptr, nullptr) == SQLITE_OK);
    ::sqlite3_close(db);
}

struct state_folders {
    test::temporary_folder folder;
};

struct sqlite_cluster : state_folders, test::ledger_cluster<sqlite_state> {
    sqlite_cluster()
        : ledger_cluster(1,
                         {.raft = {.snapshot_part_bytes = 20'000,
                                   .kept_entries = 0,
                                   .max_catch_up_bytes = 100'000},
                          .snapshot_after_bytes = 100'000},
                         [this](host& node) {
                             return std::optional(
                                 sqlite_state::open(folder.path() / node.name(),
                                                    {.cache_bytes = 100'000, .log_bytes = 300'000})
                                     .value());
                         }) {
        pace();
        first = leader();
        late = (first + 1) % 3;
    }
    // The threads of the stores need real time, of which the simulation would leave them none.
    void pace() {
        std::this_thread::sleep_for(microseconds(200));
        world.after(milliseconds(5), [this] { pace(); });
    }
    void restart(trace::node_id id) {
        world.restart(id);
        world.run_for(nanoseconds(1));
    }
    fs::path path(trace::node_id id) { return folder.path() / world.at(id).name(); }
    /// Writes until the log of the leader no longer has what `late` needs.
    void leave_behind() {
        const std::uint64_t needed = status(first).last + 1;
        while (status(first).first <= needed) write(first, 100, 300, 2'000);
    }

    trace::node_id first = 0;
    trace::node_id late = 0;
};

}  // namespace

TEST_CASE("rows in SQLite reach a follower under writes, and outlive restarts", "[concurrent]") {
    sqlite_cluster c;
    c.write(c.first, 10, 300, 2'000);
    c.world.crash(c.late);
    c.leave_behind();
    c.restart(c.late);
    c.write(c.first, 200, 300, 2'000);
    c.check_converges(seconds(3'600));
    CHECK(c.status(c.late).snapshots_installed >= 1);
    for (trace::node_id id = 0; id < 3; ++id) c.world.crash(id);
    // A crash in a transfer leaves a copy, and one just after it leaves the old state.
    std::ofstream(c.path(c.late) / "copy.sqlite") << "half of a copy";
    std::ofstream(c.path(c.late) / "state-1.sqlite-wal") << "the log of an old state";
    for (trace::node_id id = 0; id < 3; ++id) c.restart(id);
    c.check_converges(seconds(3'600));
    CHECK(names_in(c.path(c.late)).size() == 2);
    CHECK(!names_in(c.path(c.late)).contains("state-1.sqlite"));
}

TEST_CASE("a row that has rotted stops its node, and reaches no follower") {
    sqlite_cluster c;
    c.write(c.first, 10, 300, 2'000);
    c.world.crash(c.late);
    c.leave_behind();
    const trace::node_id sound = (c.first + 2) % 3;
    c.world.crash(c.first);
    run_sql(c.path(c.first) / "state-1.sqlite",
            "UPDATE rows SET value = CAST(value || 'x' AS BLOB) WHERE key = CAST('#1' AS BLOB)");
    c.restart(c.first);
    // The rotten node is the only one that the late one could get the rows from.
    c.write(c.first, 1, 1, 1);
    c.world.crash(sound);
    c.restart(c.late);
    REQUIRE(c.world.run_until(
        [&] { return c.events[consensus::replicated_event_kind::storage_failed] == 1; },
        seconds(3'600)));
    c.with(c.first, [](auto& ledger) {
        CHECK(test::has_substring(
            ledger.call([](auto& r, auto, auto&) { return r.storage_problem(); }),
            "state-1.sqlite: damaged (a page does not match its checksum: "));
    });
    CHECK(c.status(c.late).snapshots_installed == 0);
}

TEST_CASE("a state folder that cannot be used is refused, and its file is left as it is") {
    const test::temporary_folder folder;
    const fs::path directory = folder.path() / "state";
    const fs::path file = directory / "state-1.sqlite";
    const auto refusal = [&] {
        const std::string before = bytes_of_file(file);
        const auto opened = sqlite_state::open(directory);
        REQUIRE(!opened.has_value());
        CHECK((bytes_of_file(file) == before));
        return opened.error().code;
    };
    CHECK(sqlite_state::open(directory / "no" / "parent").error().code == sqlite_errc::cannot_open);
    CHECK(to_string(sqlite_state::open("state", {.log_bytes = 0}).error()) ==
          "state: bad option (log_bytes: expected more than 0)");
    {
        const auto first = sqlite_state::open(directory);
        REQUIRE(first.has_value());
        CHECK(sqlite_state::open(directory).error().code == sqlite_errc::in_use);
    }
    run_sql(file, "PRAGMA user_version = 3");
    CHECK(refusal() == sqlite_errc::unsupported_version);
    run_sql(file, "PRAGMA application_id = 7");
    CHECK(refusal() == sqlite_errc::foreign);
    std::ofstream(file) << std::string(5'000, 'x');
    CHECK(refusal() == sqlite_errc::foreign);
}
