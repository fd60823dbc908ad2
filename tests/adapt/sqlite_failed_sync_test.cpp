// SPDX-License-Identifier: BSL-1.0

// After a failed sync, the kernel may have a commit that the disk lacks. The next process finds it, and builds on it.

#include <sqlite3.h>

#include <cstdint>
#include <optional>
#include <string>

#include "adapt/sqlite_disk.hpp"
#include "adapt/sqlite_subjects.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

template <class Subject>
void check_restart_after_failed_sync(std::uint64_t seed) {
    CAPTURE(seed);
    const test::temporary_folder folder;
    test::sqlite_disk disk(seed);
    std::optional<Subject> subject;
    const auto restart = [&](bool loses_power) -> Subject& {
        disk.fail_after(0, SQLITE_IOERR);
        subject.reset();
        if (loses_power) disk.crash();
        disk.mend();
        subject = Subject::open(folder.path().string(), disk.name());
        REQUIRE(subject.has_value());
        return *subject;
    };
    Subject& first = restart(false);
    REQUIRE(first.write({{"before", "1"}}));
    disk.inject(test::disk_fault::failed_sync);
    REQUIRE(!first.write({{"failed", std::string(3'000, '2')}}));
    REQUIRE(restart(false).write({{"after", "3"}}));
    Subject& last = restart(true);
    CHECK((last.get("before") == "1"));
    CHECK((last.get("after") == "3"));
}

}  // namespace

TEST_CASE("a commit survives a power failure, although a sync of the process before it failed") {
    for (std::uint64_t i = 0; i < 10; ++i) {
        check_restart_after_failed_sync<test::state_subject>(test::seed() + i);
        check_restart_after_failed_sync<test::store_subject>(test::seed() + i);
        check_restart_after_failed_sync<test::calls_subject>(test::seed() + i);
    }
}
