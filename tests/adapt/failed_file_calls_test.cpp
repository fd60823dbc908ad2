// SPDX-License-Identifier: BSL-1.0

// Each call of the system fails in turn, and none may be taken for a harmless answer.

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <string>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/high_water_mark.hpp>

#include "support/catch.hpp"
#include "support/system_fault.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::file_mark;
using test::system_fault;

namespace {

constexpr sys_milliseconds stored_time(std::chrono::milliseconds(5000));

/// Returns whether each function of the files succeeds, in a directory that may be new.
bool uses_all_of(const std::string& directory) {
    adapt::posix_files files;
    const std::string first = directory + "/first";
    const std::string second = directory + "/second";
    std::array<std::byte, 4> bytes{};
    return files.take_directory(directory).has_value() && files.append(first, bytes).has_value() &&
           files.truncate(first, 2).has_value() && files.sync(first).has_value() &&
           files.rename(first, second).has_value() && files.sync_directory(directory).has_value() &&
           files.read(second, 0, bytes).has_value() && files.list(directory).has_value() &&
           files.remove(second).has_value();
}

}  // namespace

TEST_CASE("a store of a mark reports each failed call, and never lowers the mark") {
    const sys_milliseconds wanted = stored_time + std::chrono::seconds(GENERATE(-1, 1));
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        const test::temporary_folder folder;
        const file_mark mark = file_mark::create((folder.path() / "mark").string()).value();
        REQUIRE(mark.store(stored_time).has_value());
        const auto raised = test::under(plan, [&] { return mark.store_at_least(wanted); });
        CAPTURE(plan.after, system_fault::failed());
        CHECK(mark.load().value() >= stored_time);
        if (!system_fault::failed().empty()) CHECK(raised == unexpected(mark_errc::store_failed));
        CHECK(mark.store_at_least(wanted).has_value());
        CHECK(mark.load().value() >= wanted);
    });
    CHECK(calls >= 10);
}

TEST_CASE("a mark that could not be created does not count as one that exists") {
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        const test::temporary_folder folder;
        const std::string path = (folder.path() / "mark").string();
        const auto created = test::under(plan, [&] { return file_mark::create(path); });
        CAPTURE(plan.after, system_fault::failed());
        REQUIRE(created.has_value() == system_fault::failed().empty());
        if (created.has_value()) return;
        CHECK(created.error() == mark_errc::store_failed);
        CHECK(file_mark::create(path).has_value());
    });
    CHECK(calls >= 5);
}

TEST_CASE("the files of a log report each failed call") {
    const bool is_new = GENERATE(false, true);
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        const test::temporary_folder folder;
        const std::string directory = (folder.path() / "log").string();
        if (!is_new) std::filesystem::create_directory(directory);
        const bool has_succeeded = test::under(plan, [&] { return uses_all_of(directory); });
        CAPTURE(is_new, plan.after, system_fault::failed());
        CHECK(has_succeeded == system_fault::failed().empty());
    });
    CHECK(calls >= 15);
}

TEST_CASE("an old directory opens in one that is closed or read-only") {
    const test::temporary_folder folder;
    const auto takes = [&] { return adapt::posix_files().take_directory(folder.path().string()); };
    CHECK(test::under({.function = "open", .error = EACCES, .times = 1}, takes).has_value());
    CHECK(test::under({.function = "fsync", .error = EINVAL}, takes).has_value());
    CHECK(test::under({.function = "open", .error = EMFILE, .times = 1}, takes) ==
          unexpected(file_errc::too_many_open));
}
