// SPDX-License-Identifier: BSL-1.0

// A state of version 1, which b52dca7c wrote, gets checksums of its pages when it is opened.

#include <sqlite3.h>
#include <sys/resource.h>
#include <unistd.h>

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include <coterie/adapt/sqlite_error.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/random.hpp>

#include "compat/library_files.hpp"
#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/seed.hpp"

namespace {

using coterie::adapt::sqlite_errc;
using coterie::adapt::sqlite_state;
using coterie::test::library::folder_copy;
using row_map = std::map<std::string, std::string>;

/// Runs statements as the shell `sqlite3` would. Returns: their rows of two columns.
row_map query_plainly(const std::filesystem::path& file, const std::string& sql) {
    row_map found;
    const auto collect = [](void* into, int /*columns*/, char** texts, char** /*names*/) {
        static_cast<row_map*>(into)->emplace(texts[0], texts[1]);
        return 0;
    };
    sqlite3* db = nullptr;
    REQUIRE(::sqlite3_open(file.c_str(), &db) == SQLITE_OK);
    CHECK(::sqlite3_exec(db, sql.c_str(), collect, &found, nullptr) == SQLITE_OK);
    ::sqlite3_close(db);
    return found;
}

/// Returns the stored bytes of both tables, with their checksums.
row_map tables_of(const std::filesystem::path& file) {
    return query_plainly(file,
                         "SELECT 'row ' || hex(key), hex(value) FROM rows;"
                         "SELECT 'header', hex(value) FROM header");
}

std::set<std::string> file_names_in(const std::filesystem::path& folder) {
    std::set<std::string> names;
    for (const auto& entry : std::filesystem::directory_iterator(folder))
        names.insert(entry.path().filename());
    return names;
}

/// The state of a killed node of b52dca7c, with enough further rows for an index of several pages.
struct old_state : folder_copy {
    old_state()
        : folder_copy(coterie::test::data_dir() / "releases/b52dca7c/state/killed/a/ledger.state") {
        std::string sql = "BEGIN;";
        for (int i = 0; i < 600; ++i) {
            const std::string key = "added " + std::to_string(i * 7'919 % 600);
            const std::string value = "value " + std::to_string(i);
            added.emplace(key, value);
            sql += "INSERT INTO rows VALUES (CAST('" + key + "' AS BLOB), CAST(x'";
            sql += checksum_in_hex(key, value) + "' || '" + value + "' AS BLOB));";
        }
        query_plainly(file(), sql + "COMMIT");
    }
    [[nodiscard]] std::filesystem::path file() const { return path() / "state-1.sqlite"; }

    // docs/formats.md defines it.
    static std::string checksum_in_hex(std::string_view key, std::string_view value) {
        const std::uint32_t of_key = coterie::crc32c(std::as_bytes(std::span(key)));
        std::uint32_t sum = coterie::crc32c(std::as_bytes(std::span(value)),
                                            of_key ^ static_cast<std::uint32_t>(key.size()));
        constexpr std::string_view digits = "0123456789abcdef";
        std::string text;
        for (int i = 0; i < 4; ++i, sum >>= 8) text += {digits[sum / 16 % 16], digits[sum % 16]};
        return text;
    }

    row_map added;
};

void flip_a_bit(const std::filesystem::path& file, coterie::rng& random) {
    const auto at = static_cast<std::streamoff>(
        coterie::uniform_below(random, std::filesystem::file_size(file)));
    std::fstream bytes(file, std::ios::in | std::ios::out | std::ios::binary);
    const int byte = bytes.seekg(at).get();
    bytes.seekp(at).put(static_cast<char>(byte ^ (1 << coterie::uniform_below(random, 8))));
}

/// Returns: whether the folder has reported an error. Otherwise it has returned each row.
bool fails_or_has(const std::filesystem::path& folder, const row_map& rows) {
    const auto state = sqlite_state::open(folder);
    if (!state.has_value()) return true;
    std::size_t wrong = 0;
    for (const auto& [key, value] : rows)
        if (state->get(key) != value && state->failure().empty()) ++wrong;
    CHECK(wrong == 0);
    return !state->failure().empty();
}

int calls_until_kill = 0;

/// Ends the process before some call of SQLite to the system.
template <int Slot, class Result, class... Args>
void count_system_call(const char* name) {
    sqlite3_vfs* const vfs = ::sqlite3_vfs_find("unix");
    using call = Result (*)(Args...);
    static const auto real = reinterpret_cast<call>(vfs->xGetSystemCall(vfs, name));
    if (real == nullptr) return;
    const call counting = [](Args... args) {
        if (calls_until_kill-- == 0) ::_exit(9);
        return real(args...);
    };
    vfs->xSetSystemCall(vfs, name, reinterpret_cast<sqlite3_syscall_ptr>(counting));
}

}  // namespace

TEST_CASE("a migration that is killed at any step loses nothing") {
    const old_state old;
    const row_map expected = tables_of(old.file());
    REQUIRE(expected.contains("header"));
    std::set<std::set<std::string>> leftovers;
    for (int calls = 0;; ++calls) {
        CAPTURE(calls);
        const folder_copy copy(old.path());
        const auto child = coterie::test::in_child([&](int /*output*/) {
            calls_until_kill = calls;
            count_system_call<0, int, const char*, int, int>("open");
            count_system_call<1, int, int>("close");
            count_system_call<2, std::ptrdiff_t, int, const void*, std::size_t, std::int64_t>(
                "pwrite64");
            count_system_call<3, std::ptrdiff_t, int, const void*, std::size_t, std::int64_t>(
                "pwrite");
            ::_exit(sqlite_state::open(copy.path()).has_value() ? 0 : 1);
        });
        REQUIRE((child.exited_with(9) || child.exited_with(0)));
        leftovers.insert(file_names_in(copy.path()));

        CHECK(!fails_or_has(copy.path(), old.added));
        REQUIRE(file_names_in(copy.path()) ==
                std::set<std::string>{"state-2.sqlite", "state-2.sqlite-wal"});
        CHECK((tables_of(copy.path() / "state-2.sqlite") == expected));
        if (child.exited_with(0)) break;
    }
    // The kills have hit the copying, and the time in which both states exist.
    CHECK(leftovers.contains({"copy.sqlite", "state-1.sqlite", "state-1.sqlite-wal"}));
    CHECK(leftovers.contains({"state-1.sqlite", "state-1.sqlite-wal", "state-2.sqlite"}));
}

TEST_CASE("a migration without room says so, and leaves the old state") {
    const old_state old;
    const row_map expected = tables_of(old.file());
    const auto child = coterie::test::in_child([&](int /*output*/) {
        const rlimit limit{.rlim_cur = 20'000, .rlim_max = 20'000};
        // NOLINTNEXTLINE(misc-include-cleaner): <csignal> has it
        if (std::signal(SIGXFSZ, SIG_IGN) == SIG_ERR || ::setrlimit(RLIMIT_FSIZE, &limit) != 0)
            ::_exit(2);
        const auto state = sqlite_state::open(old.path());
        const bool is_told = !state.has_value() && state.error().code == sqlite_errc::no_space &&
                             state.error().detail.contains("second copy");
        ::_exit(is_told ? 0 : 1);
    });
    CHECK(child.exited_with(0));
    CHECK((tables_of(old.file()) == expected));
    CHECK(file_names_in(old.path()) == std::set<std::string>{"state-1.sqlite"});
}

TEST_CASE("a flipped bit gives no wrong read, before a migration or after it") {
    const old_state old;
    const bool is_migrated = GENERATE(false, true);
    if (is_migrated) REQUIRE(sqlite_state::open(old.path()).has_value());
    coterie::rng random(coterie::test::seed());
    int reported = 0;
    for (int flip = 0; flip < 60; ++flip) {
        CAPTURE(is_migrated, flip);
        const folder_copy copy(old.path());
        flip_a_bit(copy.path() / (is_migrated ? "state-2.sqlite" : "state-1.sqlite"), random);
        reported += fails_or_has(copy.path(), old.added) ? 1 : 0;
    }
    CHECK(reported > 5);
}

TEST_CASE("a state that was restored from a dump gets its checksums too") {
    const old_state old;
    query_plainly(old.file(), "PRAGMA application_id = 0; PRAGMA user_version = 0");
    CHECK(!fails_or_has(old.path(), old.added));
    CHECK(
        query_plainly(old.path() / "state-2.sqlite", "SELECT 'version', * FROM pragma_user_version")
            .at("version") == "2");
}
