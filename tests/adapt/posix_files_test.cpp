// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/expected.hpp>

#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <span>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <coterie/core/file_system.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/disk.hpp>

#include "core/child.hpp"
#include "core/record_log_cases.hpp"
#include "core/record_log_crashes.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/skip.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::posix_files;
using test::bytes_of;

namespace {

namespace fs = std::filesystem;

struct real_storage {
    test::temporary_folder folder;
    posix_files all;
    std::string directory = (folder.path() / "log").string();

    posix_files& files() { return all; }
};

using file_log = record_log<posix_files>;

file_log opened(posix_files& files, const std::string& directory) {
    auto l = file_log::open(files, directory, {.segment_bytes = 4096});
    if (!l.has_value()) FAIL(to_string(l.error()));
    return std::move(*l);
}

/// Real files that a power failure takes back to what was synced: a simulated disk is told all that they are, and says
/// what is left.
class power_loss_files {
public:
    using done = coterie::expected<void, file_errc>;

    explicit power_loss_files(std::string directory)
        : directory_(std::move(directory)), left_(rng(test::seed(), "power")) {
        left_.set_profile({.survival = 0.3, .tearing = 0.5, .reordering = 0.5});
        REQUIRE(real_.take_directory(directory_));
    }

    done take_directory(const std::string& d) { return real_.take_directory(d); }
    coterie::expected<std::vector<file_entry>, file_errc> list(const std::string& d) {
        return real_.list(d);
    }
    coterie::expected<std::size_t, file_errc> read(const std::string& path, std::uint64_t offset,
                                                   std::span<std::byte> into) {
        return real_.read(path, offset, into);
    }
    done append(const std::string& path, std::span<const std::byte> data) {
        (void)left_.append(path, data);
        return real_.append(path, data);
    }
    done truncate(const std::string& path, std::uint64_t size) {
        (void)left_.truncate(path, size);
        return real_.truncate(path, size);
    }
    done remove(const std::string& path) {
        (void)left_.remove(path);
        return real_.remove(path);
    }
    done rename(const std::string& from, const std::string& to) {
        (void)left_.rename(from, to);
        return real_.rename(from, to);
    }
    // Nothing waits for the real disk.
    done sync(const std::string& path) { return left_.sync(path); }
    done sync_directory(const std::string& d) { return left_.sync_directory(d); }

    power_loss_files& files() { return *this; }
    void lose_power() {
        left_.crash();
        const auto all = real_.list(directory_);
        for (const file_entry& f : *all) REQUIRE(real_.remove(directory_ + '/' + f.name));
        for (const std::string& path : left_.files()) REQUIRE(real_.append(path, left_.read(path)));
    }

private:
    std::string directory_;
    posix_files real_;
    sim::disk left_;
};

/// The text of a record: its number, and more.
std::string record_text(std::uint64_t number) {
    return std::to_string(number) + std::string(number % 50, '.');
}

/// Appends in groups of up to 8 until it is killed, and reports the last number of each group that is durable.
[[noreturn]] void append_for_ever(const std::string& directory, int report_to) {
    posix_files files;
    auto l = file_log::open(files, directory, {.segment_bytes = 4096});
    if (!l.has_value()) ::_exit(1);
    for (std::uint64_t group = 0;; ++group) {
        for (std::uint64_t i = 0; i <= group % 8; ++i)
            if (!l->append(bytes_of(record_text(l->next())))) ::_exit(2);
        if (!l->sync()) ::_exit(3);
        const std::uint64_t durable = l->next() - 1;
        test::write_all(report_to, &durable, sizeof durable);
        if (group % 16 != 15) continue;
        if (!l->begin_snapshot(durable - 10) || !l->finish_snapshot()) ::_exit(4);
    }
}

/// Runs it in a child that is killed after so many reports. Returns: the last one.
std::uint64_t killed_after(std::uint64_t reports, const std::string& directory) {
    std::array<int, 2> ends{};
    REQUIRE(::pipe(ends.data()) == 0);
    const pid_t child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) {
        ::close(ends[0]);
        append_for_ever(directory, ends[1]);
    }
    ::close(ends[1]);
    std::uint64_t last = 0;
    const auto next_report = [&] {
        return ::read(ends[0], &last, sizeof last) == static_cast<ssize_t>(sizeof last);
    };
    while (reports != 0 && next_report()) --reports;
    CHECK(reports == 0);
    ::kill(child, SIGKILL);
    while (next_report()) {
    }
    ::close(ends[0]);
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    CHECK(WIFSIGNALED(status));
    return last;
}

}  // namespace

TEST_CASE("a record log on real files", "[slow]") { test::record_log_cases<real_storage>::run(); }

TEST_CASE("200 processes are killed, and nothing that they reported is lost", "[slow]") {
    const test::temporary_folder folder;
    const std::string directory = (folder.path() / "log").string();
    rng random(test::seed(), "kills");
    std::uint64_t reported = 0;
    for (int kill = 0; kill < 200; ++kill) {
        const std::uint64_t last = killed_after(uniform_below(random, 20), directory);
        if (last != 0) reported = last;
        posix_files files;
        file_log l = opened(files, directory);
        REQUIRE(l.next() > reported);
        std::uint64_t expected = l.covered();
        REQUIRE(l.replay([&](std::uint64_t number, std::span<const std::byte> record) {
            REQUIRE(number == ++expected);
            REQUIRE(test::text_of(record) == record_text(number));
        }));
        REQUIRE(expected + 1 == l.next());
    }
    CHECK(reported > 1000);
}

TEST_CASE("a loss of power leaves real files with all that was acknowledged") {
    const test::temporary_folder folder;
    const std::string directory = (folder.path() / "log").string();
    for (const auto mistake : {test::file_mistake::none, test::file_mistake::no_sync,
                               test::file_mistake::no_directory_sync}) {
        fs::remove_all(directory);
        power_loss_files machine(directory);
        test::crash_test<power_loss_files> t(machine, directory, rng(test::seed(), "lives"),
                                             mistake);
        const std::string wrong = t.run(300);
        CAPTURE(wrong);
        CHECK(wrong.empty() == (mistake == test::file_mistake::none));
    }
}

TEST_CASE("a directory belongs to one") {
    const test::temporary_folder folder;
    const std::string directory = (folder.path() / "log").string();
    const auto in_use = coterie::unexpected(file_errc::in_use);
    {
        posix_files files;
        file_log l = opened(files, directory);
        posix_files others;
        CHECK(others.take_directory(directory) == in_use);
        // A backup opens and closes the directory, which would end a lock of fcntl(2).
        std::filesystem::copy(directory, folder.path() / "backup");
        std::filesystem::create_directory_symlink(directory, folder.path() / "link");
        CHECK(others.take_directory((folder.path() / "link").string()) == in_use);
        const auto refused = file_log::open(others, directory);
        CHECK(to_string(refused.error()) == directory + ": another process uses the directory");
        const auto child = test::in_child([&](int report_to) {
            posix_files its;
            test::write_all(report_to, its.take_directory(directory) == in_use ? "y" : "n", 1);
        });
        CHECK(child.output == "y");
        // The same one may open the log anew.
        l = opened(files, directory);
    }
    posix_files files;
    CHECK(files.take_directory(directory));
}

TEST_CASE("a full disk loses nothing that was appended to real files") {
    const test::temporary_folder folder;
    const std::string directory = (folder.path() / "log").string();
    // The limit ends the process that it is for.
    const auto child = test::in_child([&](int report_to) {
        posix_files files;
        auto l = file_log::open(files, directory);
        std::signal(SIGXFSZ, SIG_IGN);
        rlimit limit{};
        ::getrlimit(RLIMIT_FSIZE, &limit);
        limit.rlim_cur = 100;
        ::setrlimit(RLIMIT_FSIZE, &limit);
        (void)l->append(bytes_of("a record that fits"));
        bool good = l->sync().has_value();
        (void)l->append(bytes_of("a record that does not fit"));
        const auto full = l->sync();
        good &= !full.has_value() && full.error().code == record_log_errc::no_space;
        good &= fs::file_size(directory + "/00000000000000000001.log") <= 100;
        limit.rlim_cur = limit.rlim_max;
        ::setrlimit(RLIMIT_FSIZE, &limit);
        good &= l->sync().has_value();
        test::write_all(report_to, good ? "y" : "n", 1);
    });
    CHECK(child.output == "y");
    posix_files files;
    CHECK(opened(files, directory).next() == 3);
}

TEST_CASE("no room, no quota and a limit of the file's size are all a full disk") {
    for (const int error : {ENOSPC, EDQUOT, EFBIG}) {
        errno = error;
        const file_errc cause = adapt::detail::file_error();
        CHECK(cause == file_errc::no_space);
        // A new directory and a sync fail with the cause alone.
        CHECK(storage_error({.code = record_log_errc::files_failed, .file = "log", .cause = cause})
                  .code == host_errc::disk_full);
    }
}

TEST_CASE("real files fail as the system says") {
    const test::temporary_folder folder;
    const std::string nowhere = (folder.path() / "no" / "such").string();
    const std::string link = (folder.path() / "link").string();
    const std::string file = (folder.path() / "file").string();
    posix_files files;
    const auto not_found = coterie::unexpected(file_errc::not_found);
    std::array<std::byte, 4> buffer{};
    CHECK(files.take_directory(nowhere) == not_found);
    CHECK(files.list(nowhere).error() == file_errc::not_found);
    CHECK(files.append(nowhere, {}) == not_found);
    CHECK(files.read(nowhere, 0, buffer).error() == file_errc::not_found);
    CHECK(files.truncate(nowhere, 0) == not_found);
    CHECK(files.remove(nowhere) == not_found);
    CHECK(files.rename(nowhere, nowhere) == not_found);
    CHECK(files.sync(nowhere) == not_found);
    CHECK(files.sync_directory(nowhere) == not_found);

    REQUIRE(files.append(file, bytes_of("abcdef")));
    fs::create_symlink("file", link);
    fs::create_directory(folder.path() / "folder");
    CHECK(files.append(link, {}) == coterie::unexpected(file_errc::not_allowed));
    CHECK(files.list(folder.path().string()).value() == std::vector<file_entry>{{"file", 6}});
    CHECK(files.read(file, 4, buffer) == 2);
    CHECK(files.read(file, 9, buffer) == 0);
    // A file that is written keeps its name, and loses it.
    const std::string renamed = (folder.path() / "renamed").string();
    REQUIRE(files.rename(file, renamed));
    REQUIRE(files.append(renamed, bytes_of("g")));
    REQUIRE(files.sync(renamed));
    REQUIRE(files.append(file, bytes_of("new")));
    REQUIRE(files.rename(file, renamed));
    REQUIRE(files.append(renamed, bytes_of("er")));
    CHECK(files.list(folder.path().string()).value() == std::vector<file_entry>{{"renamed", 5}});
}

TEST_CASE("files that were synced are not kept open") {
    const test::temporary_folder folder;
    posix_files files;
    const auto open_files = [] {
        return std::distance(fs::directory_iterator("/proc/self/fd"), {});
    };
    if (!fs::exists("/proc/self/fd")) {
        test::skip("this system has no /proc/self/fd");
        return;
    }
    file_log l = opened(files, (folder.path() / "log").string());
    const auto before = open_files();
    for (int i = 0; i < 100; ++i) {
        REQUIRE(l.append(std::vector<std::byte>(3000)));
        REQUIRE(l.sync());
        if (i % 10 != 9 || i > 50) continue;
        REQUIRE(l.begin_snapshot(l.next() - 1));
        REQUIRE(l.finish_snapshot());
    }
    CHECK(open_files() <= before + 2);
}
