// SPDX-License-Identifier: BSL-1.0

// A backup to a file by one call of a handle, and all the ways in which that call can end.

#include <coterie/adapt/asio_backup.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>
#include <vector>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/cancellation_type.hpp>

#include <coterie/adapt/host_thread.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/consensus/restore.hpp>
#include <coterie/core/file_system.hpp>

#include "adapt/handled_node.hpp"
#include "support/catch.hpp"
#include "support/system_fault.hpp"
#include "support/tally.hpp"
#include "support/temporary_folder.hpp"

namespace {

using namespace coterie;
using namespace test::handles;
namespace fs = std::filesystem;

/// A folder with an older file at the path of the backup.
struct backup_folder {
    backup_folder() { std::ofstream(path) << "old"; }

    [[nodiscard]] bool has_old_file() const { return fs::file_size(path) == 3; }
    [[nodiscard]] auto count_files() const {
        return std::distance(fs::directory_iterator(folder.path()), {});
    }
    [[nodiscard]] auto check() const {
        adapt::posix_files files;
        return consensus::check_backup<test::tally>(consensus::read_backup_file(files, path));
    }

    test::temporary_folder folder;
    std::string path = (fs::path(folder.path()) / "monday").string();
};

}  // namespace

TEST_CASE("a handle saves a backup that only its owner may read", "[concurrent]") {
    const test::temporary_folder data;
    const backup_folder target;
    const auto node = adapt::host_thread::open(options_in(data)).value();
    const tally_handle shared = node->add("tally", tally_node(true)).value();
    node->start();
    REQUIRE(shared.submit(1, ample, asio::use_future).get().has_value());
    const auto save = [&](const std::string& path) {
        return shared.backup_to_file(path, ample, asio::use_future).get();
    };
    const std::string link = target.path + ".link";
    fs::create_symlink(target.path, link);
    CHECK(text_of_call(save(link)) ==
          "storage error: " + link + ": not a regular file (not applied)");
    CHECK(test::under({.function = "lstat"}, [&] { return text_of_call(save(link)); }) ==
          "storage error: " + link + ": " + describe(file_errc::io_error) + " (not applied)");
    CHECK(fs::is_symlink(link));
    CHECK(text_of_call(save("")) == "storage error: the path is empty (not applied)");
    // These are more than a node may have in flight.
    for (int i = 0; i < 10; ++i)
        CHECK(text_of_call(save(target.path + ".missing/file")).starts_with("storage error"));
    CHECK(target.has_old_file());

    const std::uint64_t index = save(target.path).value();
    CHECK(target.check().value().index == index);
    CHECK(fs::status(target.path).permissions() ==
          (fs::perms::owner_read | fs::perms::owner_write));
    CHECK(target.count_files() == 2);
}

TEST_CASE("a backup to a file waits for a leader", "[concurrent]") {
    const bool can_elect = GENERATE(false, true);
    const test::temporary_folder data;
    const backup_folder target;
    const auto node = adapt::host_thread::open(options_in(data)).value();
    const tally_handle shared = node->add("tally", tally_node(can_elect)).value();
    const std::chrono::seconds timeout = can_elect ? ample : std::chrono::seconds(1);
    auto saving = shared.backup_to_file(target.path, timeout, asio::use_future);
    node->start();
    const auto saved = saving.get();
    REQUIRE(saved.has_value() == can_elect);
    CHECK(target.has_old_file() != can_elect);
    if (!can_elect)
        CHECK(text_of_call(saved) == "timed out: no leader has confirmed the backup (not applied)");
}

TEST_CASE("a backup to a file that ends at any step completes once, and leaves one whole file",
          "[concurrent]") {
    const bool cancels = GENERATE(false, true);
    for (int steps = 0; steps < 12; ++steps) {
        CAPTURE(cancels, steps);
        const backup_folder target;
        asio::cancellation_signal signal;
        std::vector<call_result<std::uint64_t, consensus::backup_errc>> results;
        handled_node n(true);
        bool leads = false;
        n.handle.submit(1, ample, [&](const auto& /*count*/) { leads = true; });
        while (!leads) n.io.run_one();
        const auto note = [&](const auto& result) { results.push_back(result); };
        n.handle.backup_to_file(target.path, ample,
                                asio::bind_cancellation_slot(signal.slot(), note));
        for (int i = 0; i < steps; ++i) {
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
            n.io.poll_one();
        }
        if (cancels) signal.emit(asio::cancellation_type::terminal);
        while (cancels && results.empty()) n.io.run_one();
        n.node.reset();
        n.io.run();

        REQUIRE(results.size() == 1);
        CHECK(target.count_files() == 1);
        CHECK((target.has_old_file() || target.check().has_value()));
        if (results[0].has_value() || !results[0].error().is_indeterminate)
            CHECK(target.has_old_file() != results[0].has_value());
    }
}
