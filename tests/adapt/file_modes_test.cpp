// SPDX-License-Identifier: BSL-1.0
//
// Other users of the machine cannot read a log or a backup.
#include <sys/types.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <string>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/codec.hpp>
#include <coterie/core/record_log.hpp>

#include "adapt/file_modes.hpp"
#include "support/catch.hpp"
#include "support/system_fault.hpp"

using namespace coterie;
using test::open_folder;

namespace {

using file_log = record_log<adapt::posix_files>;

/// Leaves a snapshot, several segments and `durable`.
void write_log(const std::string& directory) {
    adapt::posix_files files;
    auto log = file_log::open(files, directory, {.segment_bytes = 100}).value();
    const auto record = encode(std::string(100, 'x'));
    for (int i = 0; i < 4; ++i) {
        REQUIRE(log.append(record).has_value());
        REQUIRE(log.sync().has_value());
    }
    REQUIRE(log.begin_snapshot(1).has_value());
    REQUIRE(log.add_to_snapshot(record).has_value());
    REQUIRE(log.finish_snapshot().has_value());
}

bool opens_log(const std::string& directory) {
    adapt::posix_files files;
    return file_log::open(files, directory, {.create = false}).has_value();
}

}  // namespace

TEST_CASE("a new log and a new backup are closed to other users") {
    const mode_t mask = GENERATE(as<mode_t>(), 0, 022, 077);
    const open_folder folder(mask);
    write_log(folder.path("log"));
    adapt::posix_files files;
    consensus::backup_file backup(files, folder.path("backup"), 1);
    REQUIRE(backup.write(encode(std::string("data"))).has_value());
    CHECK(open_folder::mode_of(backup.temporary_path()) == (0640 & ~mask));
    REQUIRE(backup.commit().has_value());

    REQUIRE(folder.modes().size() >= 6);
    for (const auto& found : folder.modes()) {
        CAPTURE(mask, found.first);
        CHECK(found.second == ((found.first == "log" ? 0750U : 0640U) & ~mask));
    }
    CHECK(open_folder::mode_of(folder.path()) == 0755);
}

TEST_CASE("a log closes its older files to other users, and changes no other mode") {
    const open_folder folder(022);
    write_log(folder.path());
    std::ofstream(folder.path("notes.log")) << "the user's own";
    std::filesystem::create_symlink("notes.log", folder.path("snapshot.new"));
    folder.open_files_to_others();
    const std::string narrow = "00000000000000000003.log";
    open_folder::set_mode(folder.path(narrow), 0604);

    REQUIRE(opens_log(folder.path()));
    REQUIRE(folder.modes().size() >= 6);
    for (const auto& found : folder.modes()) {
        CAPTURE(found.first);
        const bool is_foreign = found.first == "notes.log" || found.first == "snapshot.new";
        CHECK(found.second == (is_foreign ? 0644U : found.first == narrow ? 0600U : 0640U));
    }
    CHECK(open_folder::mode_of(folder.path()) == 0755);
}

TEST_CASE("a log opens although the modes of its older files cannot be changed") {
    const open_folder folder(022);
    write_log(folder.path());
    folder.open_files_to_others();
    const test::system_fault fault({.function = "fchmodat", .error = GENERATE(EPERM, EROFS, EIO)});
    CHECK(opens_log(folder.path()));
    CHECK(test::system_fault::failed() == "fchmodat");
}

TEST_CASE("other users can read a mark") {
    const open_folder folder(022);
    const auto mark = adapt::file_mark::create(folder.path("mark")).value();
    CHECK(open_folder::mode_of(folder.path("mark")) == 0644);
    REQUIRE(mark.store(sys_milliseconds()).has_value());
    CHECK(open_folder::mode_of(folder.path("mark")) == 0644);
}
