// SPDX-License-Identifier: BSL-1.0

// The rows of one sqlite_state: what reads see while batches are in flight, who writes the file, and other programs.

#include <sqlite3.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/temporary_folder.hpp"

namespace {

using coterie::adapt::sqlite_state;
using row_list = std::vector<std::pair<std::string, std::string>>;

row_list first_rows(const sqlite_state& rows, std::string_view from, std::size_t count) {
    row_list found;
    rows.scan(from, [&](std::string_view key, std::string_view value) {
        found.emplace_back(key, value);
        return found.size() < count;
    });
    return found;
}

/// A command is a seed. It changes a random row, and compares random reads with those of a std::map.
struct modelled_rows {
    using command = std::uint64_t;
    using answer = bool;

    answer apply(command seed) {
        coterie::rng random(seed);
        const auto below = [&](std::size_t n) {
            return static_cast<std::size_t>(coterie::uniform_below(random, n));
        };
        // The empty key is among them, and so are bytes above 127.
        const auto any_key = [&] {
            std::string key(below(4), '\0');
            for (char& c : key) c = static_cast<char>(below(8) * 36);
            return key;
        };
        if (const std::string key = any_key(); below(3) == 0) {
            rows.erase(key);
            model.erase(key);
        } else {
            model[key] = std::string(below(2) * below(6'000), static_cast<char>(below(256)));
            rows.put(key, model[key]);
        }

        const std::string key = any_key();
        const auto known = model.find(key);
        const auto value = known == model.end() ? std::nullopt : std::optional(known->second);
        const std::size_t count = 1 + below(10);
        row_list next;
        for (auto at = model.lower_bound(key); at != model.end() && next.size() < count; ++at)
            next.emplace_back(*at);
        if (rows.get(key) != value || first_rows(rows, key, count) != next) ++wrong_reads;
        return true;
    }
    coterie::consensus::state_store* store() { return &rows; }

    sqlite_state rows;
    std::map<std::string, std::string> model;
    int wrong_reads = 0;
};

/// A cluster of one node, whose Raft log is lost at the end.
class lone_node {
public:
    lone_node(const std::filesystem::path& folder, std::size_t log_bytes)
        : node_(
              {.name = "a", .boot = 1, .first_voters = {"a"}}, {.snapshot_after_bytes = 2'000},
              {.rows = sqlite_state::open(folder, {.cache_bytes = 400'000, .log_bytes = log_bytes})
                           .value(),
               .model = {}}) {
        node_.start(now_, out_);
    }
    [[nodiscard]] const modelled_rows& machine() const { return node_.machine(); }

    void apply(std::uint64_t commands) {
        for (std::uint64_t i = 0; i < commands; ++i) {
            REQUIRE(node_.submit(random_(), now_, out_).has_value());
            while (node_.status().under_way > 0) step();
        }
        REQUIRE(machine().rows.failure().empty());
    }

private:
    void step() {
        std::this_thread::yield();
        now_ += std::chrono::milliseconds(1);
        node_.tick(now_, out_);
        if (out_.records.empty()) return out_.clear();
        const coterie::persist_token written = out_.records.back().token;
        out_.clear();
        node_.persisted(written, now_, out_);
    }

    coterie::consensus::replicated<modelled_rows> node_;
    decltype(node_)::output out_;
    coterie::steady_time now_;
    coterie::rng random_{coterie::test::seed()};
};

/// Records the threads on which SQLite writes to any file, while it lives.
class writing_threads {
public:
    writing_threads() {
        REQUIRE(real != nullptr);
        const call recording = [](int file, const void* data, std::size_t size, std::int64_t at) {
            const std::lock_guard lock(mutex);
            threads.insert(std::this_thread::get_id());
            return real(file, data, size, at);
        };
        vfs->xSetSystemCall(vfs, name, reinterpret_cast<sqlite3_syscall_ptr>(recording));
    }
    writing_threads(const writing_threads&) = delete;
    writing_threads& operator=(const writing_threads&) = delete;
    ~writing_threads() {
        vfs->xSetSystemCall(vfs, name, reinterpret_cast<sqlite3_syscall_ptr>(real));
    }

    static std::set<std::thread::id> take() {
        const std::lock_guard lock(mutex);
        return std::exchange(threads, {});
    }

private:
    using call = std::ptrdiff_t (*)(int, const void*, std::size_t, std::int64_t);
    static inline sqlite3_vfs* const vfs = ::sqlite3_vfs_find("unix");
    // A build of SQLite has one of the two.
    static inline const char* const name =
        vfs->xGetSystemCall(vfs, "pwrite") != nullptr ? "pwrite" : "pwrite64";
    static inline const call real = reinterpret_cast<call>(vfs->xGetSystemCall(vfs, name));
    static inline std::mutex mutex;
    static inline std::set<std::thread::id> threads;
};

/// Reads a file as the shell `sqlite3` would. Closing it copies the write-ahead log into it.
int read_plainly(const std::filesystem::path& file) {
    sqlite3* db = nullptr;
    int result = ::sqlite3_open(file.c_str(), &db);
    if (result == SQLITE_OK)
        result = ::sqlite3_exec(db, "SELECT count(*) FROM rows", nullptr, nullptr, nullptr);
    ::sqlite3_close(db);
    return result;
}

}  // namespace

TEST_CASE("reads of a state see each write, while one other thread writes the file",
          "[concurrent]") {
    const coterie::test::temporary_folder folder;
    const writing_threads watch;
    lone_node node(folder.path(), 200'000);
    (void)writing_threads::take();
    node.apply(3'000);
    CHECK(node.machine().wrong_reads == 0);
    CHECK(node.machine().model.size() > 100);
    // A second writer, also one that only makes checkpoints, would meet SQLite's WAL-reset bug.
    const auto writers = writing_threads::take();
    CHECK(writers.size() == 1);
    CHECK(!writers.contains(std::this_thread::get_id()));
}

TEST_CASE("another program may read the state of a stopped node, and copy its log into the file") {
    const coterie::test::temporary_folder folder;
    const std::filesystem::path state = folder.path() / "state";
    const std::filesystem::path untouched = folder.path() / "untouched";
    // A node may stop just after a checkpoint, with an empty log.
    for (std::uint64_t commands = 300;; commands += 7) {
        REQUIRE(commands < 1'000);
        std::filesystem::remove_all(state);
        lone_node(state, 100'000'000).apply(commands);
        if (std::filesystem::file_size(state / "state-1.sqlite-wal") > 10'000) break;
    }
    std::filesystem::copy(state, untouched);
    REQUIRE(read_plainly(state / "state-1.sqlite") == SQLITE_OK);
    REQUIRE(!std::filesystem::exists(state / "state-1.sqlite-wal"));
    const sqlite_state rows = sqlite_state::open(state).value();
    const row_list found = first_rows(rows, "", 1'000);
    CHECK(rows.failure().empty());
    CHECK(!found.empty());
    CHECK((found == first_rows(sqlite_state::open(untouched).value(), "", 1'000)));
}
