// SPDX-License-Identifier: BSL-1.0

// How an open SQLite store gets rid of damaged rows, and of the bytes of rows that have gone.

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/store_operation.hpp>

#include "support/catch.hpp"
#include "support/has_substring.hpp"
#include "support/store_suite.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using replication::store_action;

namespace {

using value = replication::last_writer_wins<std::string>;
using store = adapt::sqlite_store<std::string, value>;
using operation = replication::store_operation<std::string, value>;

/// A store of 100 keys, whose tokens are their numbers. It reads its sorted rows from the file, not from a cache.
class filled_file {
public:
    explicit filled_file(std::size_t value_bytes) : rows_(open()) {
        for (std::uint64_t i = 0; i < 100; ++i) {
            const std::string text = "value " + std::to_string(i) + std::string(value_bytes, '.');
            REQUIRE(
                rows_.put(i, "key " + std::to_string(i) + '.', test::text_of(text, 1)).has_value());
            REQUIRE(rows_.set_mark(5).has_value());
            REQUIRE(rows_.commit().has_value());
            REQUIRE(rows_.sync().has_value());
        }
    }

    operation::result run(const operation& o) {
        operation::result result;
        carry_out(rows_, o, {}, result);
        return result;
    }
    /// Changes the last byte of a text, wherever the file has it.
    void rot(const std::string& text) const {
        std::fstream file(path(), std::ios::binary | std::ios::in | std::ios::out);
        const std::string bytes(std::istreambuf_iterator<char>(file), {});
        REQUIRE(test::has_substring(bytes, text));
        for (auto at = bytes.find(text); at != std::string::npos; at = bytes.find(text, at + 1))
            file.seekp(static_cast<std::streamoff>(at + text.size() - 1)).put('!');
    }
    /// Flips a bit at a distance from a text, wherever the file has it.
    void flip(const std::string& text, std::streamoff distance) const {
        std::fstream file(path(), std::ios::binary | std::ios::in | std::ios::out);
        const std::string bytes(std::istreambuf_iterator<char>(file), {});
        REQUIRE(test::has_substring(bytes, text));
        for (auto at = bytes.find(text); at != std::string::npos; at = bytes.find(text, at + 1)) {
            const std::streamoff hit = static_cast<std::streamoff>(at) + distance;
            file.seekp(hit).put(static_cast<char>(bytes[static_cast<std::size_t>(hit)] ^ 1));
        }
    }
    void sync() { REQUIRE(rows_.sync().has_value()); }
    void reopen() {
        {
            const store closed = std::move(rows_);
        }
        rows_ = open();
    }
    [[nodiscard]] std::uintmax_t bytes() const {
        std::uintmax_t sum = 0;
        for (const auto& file : std::filesystem::directory_iterator(folder_.path()))
            sum += file.file_size();
        return sum;
    }

private:
    [[nodiscard]] std::string path() const { return (folder_.path() / "copies.sqlite").string(); }
    [[nodiscard]] store open() const {
        return store::open(path(), {.recent_bytes = 1000, .cache_bytes = 0, .log_bytes = 0})
            .value();
    }

    test::temporary_folder folder_;
    store rows_;
};

operation scan_all(bool drops_damaged) {
    return {.action = store_action::scan, .last = 99, .limit = 100, .drops_damaged = drops_damaged};
}

}  // namespace

TEST_CASE("a row that rots in an open SQLite store is dropped", "[sqlite_store]") {
    filled_file file(500);
    operation finds = scan_all(true);
    SECTION("a scan finds it in the value") { file.rot("value 7."); }
    SECTION("a scan finds it in the key") { file.rot("key 7."); }
    // The token's last byte stands before the size of the key. With 6 in place of 7, the rows stay in order.
    SECTION("a scan finds it in the token") { file.flip("key 7.", -2); }
    SECTION("a read finds it") {
        SECTION("in the value") { file.rot("value 7."); }
        SECTION("in the key") { file.rot("key 7."); }
        SECTION("in the token") { file.flip("key 7.", -2); }
        finds = {.action = store_action::read, .token = 7, .key = "key 7.", .drops_damaged = true};
    }
    const auto failed = file.run(finds);
    CHECK(!failed.outcome.has_value());
    CHECK(failed.damaged == std::vector<std::uint64_t>{7});
    CHECK(file.run(scan_all(true)).entries.size() == 99);

    // The file opens again, and says that it is not complete.
    file.sync();
    file.reopen();
    CHECK(file.run(scan_all(true)).entries.size() == 99);
    CHECK(file.run({.action = store_action::read_mark}).mark != 5);
}

TEST_CASE("a rotten row stays where no other replica has its key", "[sqlite_store]") {
    filled_file file(500);
    file.rot("value 7.");
    for (int i = 0; i < 2; ++i) {
        const auto failed = file.run(scan_all(false));
        CHECK(!failed.outcome.has_value());
        CHECK(failed.damaged.empty());
    }
}

TEST_CASE("a key that a rotten row may have had is not reported as absent", "[sqlite_store]") {
    filled_file file(500);
    file.flip("key 7.", -2);
    const auto read = [&](std::uint64_t token, const char* key) {
        return file.run({.action = store_action::read, .token = token, .key = key}).outcome;
    };
    CHECK(!read(7, "key 7.").has_value());
    CHECK(!file.run({.action = store_action::scan, .token = 7, .last = 9, .limit = 9}).outcome);
    CHECK(read(8, "key 8.").has_value());
    CHECK(read(50, "never written").has_value());
    CHECK(file.run({.action = store_action::scan, .token = 9, .last = 11, .limit = 9})
              .entries.size() == 3);
}

TEST_CASE("an SQLite store gives back the bytes of values that have gone", "[sqlite_store]") {
    filled_file file(50'000);
    CHECK(file.bytes() > 5'000'000);
    const store_action action = GENERATE(store_action::merge, store_action::forget);
    for (std::uint64_t i = 10; i < 100; ++i) {
        const operation o{.action = action,
                          .token = i,
                          .key = "key " + std::to_string(i) + '.',
                          .value = test::text_of("short", 2).value};
        REQUIRE(file.run(o).outcome.has_value());
    }
    file.sync();
    CHECK(file.bytes() < 1'000'000);
    file.reopen();
    CHECK(file.run(scan_all(false)).entries.size() == (action == store_action::merge ? 100 : 10));
    CHECK(file.run({.action = store_action::read_mark}).mark == 5);
}

TEST_CASE("the list of recent changes refuses a number that it has", "[sqlite_store]") {
    const test::temporary_folder folder;
    auto rows = adapt::sqlite_rows::open((folder.path() / "rows.sqlite").string(), {});
    REQUIRE(rows.has_value());
    const std::vector<std::byte> change(3);
    REQUIRE(rows->begin() == SQLITE_OK);
    REQUIRE(rows->add_recent(1, change) == SQLITE_OK);
    CHECK(rows->add_recent(1, change) == SQLITE_CONSTRAINT_PRIMARYKEY);
}
