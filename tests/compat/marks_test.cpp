// SPDX-License-Identifier: BSL-1.0

// The high-water marks that each release wrote to files.

#include <chrono>
#include <expected>
#include <fstream>
#include <string>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/wire.hpp>

#include "compat/library_files.hpp"
#include "compat/stored_values.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::stored;
using test::library::content_of;

TEST_CASE("the plain marks of each release load, and are stored as the same bytes") {
    const sys_milliseconds stored(std::chrono::milliseconds(1'770'076'800'123));
    const test::temporary_folder folder;
    const auto mark = adapt::file_mark::create(folder.path() / "mark", adapt::mark_format::plain);
    REQUIRE(mark.has_value());
    for (const auto& release : releases_with_values) {
        // 6e15778 made the file only with the first store.
        if (release.name == wire_release::commit_6e15778) continue;
        const auto created = values_folder(release.commit) / "created.mark";
        CHECK(adapt::file_mark(created).load() == sys_milliseconds::min());
        CHECK(content_of(mark->path()) == content_of(created));
    }
    REQUIRE(mark->store(stored).has_value());
    for (const auto& release : releases_with_values) {
        const auto file = values_folder(release.commit) / "stored.mark";
        CHECK(adapt::file_mark(file).load() == stored);
        CHECK(content_of(mark->path()) == content_of(file));
    }
}

TEST_CASE("the checksummed mark of each release loads, and is stored as the same bytes") {
    const sys_milliseconds stored(std::chrono::milliseconds(1'770'076'800'123));
    const test::temporary_folder folder;
    const adapt::file_mark mark(folder.path() / "mark");
    REQUIRE(adapt::file_mark::create(mark.path()).has_value());
    REQUIRE(mark.store(stored).has_value());
    for (const auto& file : test::library::since_0_3("files/checksummed.mark")) {
        CAPTURE(file);
        CHECK(content_of(file).starts_with("v1 1770076800123 "));
        CHECK(adapt::file_mark(file).load() == stored);
        CHECK(content_of(mark.path()) == content_of(file));
    }
}

TEST_CASE("the default marks of each release since 0.4.0 have a checksum, also before a store") {
    const sys_milliseconds stored(std::chrono::milliseconds(1'770'076'800'123));
    for (const auto& release : test::library::since_0_4("directories_0_4")) {
        CAPTURE(release);
        CHECK(content_of(release / "created.mark").starts_with("v1 -9223372036854775808 "));
        CHECK(adapt::file_mark(release / "created.mark").load() == sys_milliseconds::min());
        CHECK(adapt::file_mark(release / "stored.mark").load() == stored);

        const test::temporary_folder folder;
        const auto mark = adapt::file_mark::create(folder.path() / "mark").value();
        CHECK(content_of(mark.path()) == content_of(release / "created.mark"));
        REQUIRE(mark.store(stored).has_value());
        CHECK(content_of(mark.path()) == content_of(release / "stored.mark"));
    }
}

TEST_CASE("a high-water mark of another form is refused and left as it is") {
    const test::temporary_folder folder;
    const std::string other = "v2 1770076800123\n";
    std::ofstream(folder.path() / "mark") << other;
    CHECK(adapt::file_mark(folder.path() / "mark").load() ==
          std::unexpected(mark_errc::load_failed));
    CHECK(content_of(folder.path() / "mark") == other);
}
