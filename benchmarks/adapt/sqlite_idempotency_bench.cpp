// SPDX-License-Identifier: BSL-1.0

// A new request with a random key, in an sqlite_idempotency_table. The baseline makes the same two durable transactions
// on bare SQLite: one looks for the key and inserts the claim, and one stores the response. Both files are in the
// temporary folder, so TMPDIR chooses the disk.

#include <sqlite3.h>

#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>

#include <benchmark/benchmark.h>

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/core/random.hpp>

#include "support/measure.hpp"
#include "support/temporary_folder.hpp"

namespace {

class bare_table {
public:
    explicit bare_table(const std::string& path) {
        sqlite3* db = nullptr;
        ::sqlite3_open_v2(path.c_str(), &db,
                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                          nullptr);
        db_.reset(db);
        const int made = ::sqlite3_exec(
            db,
            "PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;"
            "PRAGMA cache_size = -32768;"
            "CREATE TABLE calls (key TEXT PRIMARY KEY, fingerprint INTEGER, response BLOB)",
            nullptr, nullptr, nullptr);
        bench::require(made == SQLITE_OK, "SQLite creates the table");
        find_ = prepare("SELECT fingerprint, response FROM calls WHERE key = ?1");
        claim_ = prepare("INSERT INTO calls VALUES (?1, 42, NULL)");
        complete_ = prepare("UPDATE calls SET response = ?2 WHERE key = ?1");
    }

    void run(const std::string& key, const std::string& response) {
        step(find_, key);
        step(claim_, key);
        ::sqlite3_bind_blob64(complete_.get(), 2, response.data(), response.size(), SQLITE_STATIC);
        step(complete_, key);
    }

private:
    struct closer {
        void operator()(sqlite3* db) const noexcept { ::sqlite3_close(db); }
        void operator()(sqlite3_stmt* s) const noexcept { ::sqlite3_finalize(s); }
    };
    using statement = std::unique_ptr<sqlite3_stmt, closer>;

    statement prepare(const char* sql) {
        sqlite3_stmt* made = nullptr;
        ::sqlite3_prepare_v2(db_.get(), sql, -1, &made, nullptr);
        return statement(made);
    }
    static void step(const statement& s, const std::string& key) {
        ::sqlite3_bind_text(s.get(), 1, key.c_str(), -1, SQLITE_STATIC);
        bench::require(::sqlite3_step(s.get()) == SQLITE_DONE, "the key is new");
        ::sqlite3_reset(s.get());
    }

    std::unique_ptr<sqlite3, closer> db_;
    statement find_;
    statement claim_;
    statement complete_;
};

/// Times `run(key)`, after enough requests to fill the write-ahead log once.
void run_requests(benchmark::State& state, const auto& run) {
    coterie::rng random(1);
    const auto next_key = [&] { return std::to_string(random()) + std::to_string(random()); };
    for (int i = 0; i < 1000; ++i) run(next_key());
    for ([[maybe_unused]] auto _ : state) run(next_key());
}

void compare(const std::string& size, std::size_t bytes) {
    const std::string baseline = "bare_sqlite_request_" + size;
    const std::string response(bytes, 'x');
    bench::measure_waiting(baseline.c_str(), {}, [response](benchmark::State& state) {
        const coterie::test::temporary_folder folder;
        bare_table calls((folder.path() / "calls.sqlite").string());
        run_requests(state, [&](const std::string& key) { calls.run(key, response); });
    });
    bench::measure_waiting(
        ("sqlite_idempotency_request_" + size).c_str(), bench::at_most(baseline.c_str(), 1 / 0.7),
        [response](benchmark::State& state) {
            const coterie::test::temporary_folder folder;
            auto calls = coterie::adapt::sqlite_idempotency_table<>::open(
                (folder.path() / "calls.sqlite").string());
            bench::require(calls.has_value(), "the table opens");
            run_requests(state, [&](const std::string& key) {
                const auto stored =
                    calls->run(key, "25 EUR", [&] { return std::string(response); });
                bench::require(stored.has_value(), "the response is stored");
            });
        });
}

[[maybe_unused]] const bool sqlite_requests_registered = [] {
    compare("200B", 200);
    compare("4KB", 4000);
    return true;
}();

}  // namespace
