// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/group_commit.hpp>

#include <cstddef>
#include <utility>
#include <vector>

#include <coterie/core/protocol.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;

TEST_CASE("a group waits for room on the disk however often it is tried", "[slow]") {
    sim::disk disk{rng(test::seed())};
    auto opened =
        record_log<sim::disk>::open(disk, "log", {.max_collected_bytes = std::size_t{24} << 20});
    REQUIRE(opened.has_value());
    group_commit log(new record_log_on<sim::disk>(*std::move(opened)));
    const std::vector<std::byte> record(std::size_t{5} << 20);
    constexpr persist_token count = 10;
    for (persist_token i = 1; i <= count; ++i) log.add(i, record);
    log.begin();
    disk.set_profile({.capacity = 1'000});
    for (persist_token i = 0; i < count; ++i)
        REQUIRE(log.write().error().code == record_log_errc::no_space);
    disk.set_profile({});
    REQUIRE(log.write());
    REQUIRE(log.sync());
    CHECK(log.finish() == count);
}

TEST_CASE("a group may be larger than what the log collects") {
    sim::disk disk{rng(test::seed())};
    auto opened = record_log<sim::disk>::open(disk, "log", {.max_collected_bytes = 100});
    REQUIRE(opened.has_value());
    group_commit log(new record_log_on<sim::disk>(*std::move(opened)));
    for (persist_token i = 1; i <= 5; ++i) log.add(i, std::vector<std::byte>(100));
    log.begin();
    REQUIRE(log.write());
    REQUIRE(log.sync());
    CHECK(log.finish() == 5);
}

TEST_CASE("a snapshot that covers less than an earlier one is dropped") {
    sim::disk disk{rng(test::seed())};
    const auto open = [&] {
        return new record_log_on<sim::disk>(*record_log<sim::disk>::open(disk, "log"));
    };
    const auto write = [](group_commit& log) {
        while (log.can_begin()) {
            log.begin();
            REQUIRE(log.write());
            REQUIRE(log.sync());
            log.finish();
        }
    };
    {
        group_commit log(open());
        for (persist_token i = 1; i <= 9; ++i) log.add(i, std::vector<std::byte>(10));
        write(log);
        log.add_snapshot(7, {std::byte{7}});
        log.add_snapshot(5, {std::byte{5}});
        write(log);
    }
    group_commit log(open());
    log.add_snapshot(6, {std::byte{6}});
    write(log);
    CHECK(log.log().covered() == 7);
    CHECK(log.log().read_snapshot() == std::vector{std::byte{7}});
}

TEST_CASE("a snapshot in two pieces is stored whole, also after the disk was full") {
    sim::disk disk{rng(test::seed())};
    group_commit log(new record_log_on<sim::disk>(*record_log<sim::disk>::open(disk, "log")));
    std::vector<std::byte> wanted(group_commit::snapshot_part + 5, std::byte{2});
    log.add_snapshot(1, {std::byte{1}}, wanted);
    wanted.insert(wanted.begin(), std::byte{1});
    disk.set_profile({.capacity = 100'000});
    log.begin();
    REQUIRE(log.write().error().code == record_log_errc::no_space);
    disk.set_profile({});
    for (;;) {
        REQUIRE(log.write());
        REQUIRE(log.sync());
        if (log.finish() == 1) break;
        log.begin();
    }
    CHECK((log.log().read_snapshot() == wanted));
}

TEST_CASE("the records that are written beside a snapshot are smaller than the snapshot") {
    sim::disk disk{rng(test::seed())};
    group_commit log(new record_log_on<sim::disk>(*record_log<sim::disk>::open(disk, "log")));
    const std::vector<std::byte> record(2 * group_commit::snapshot_part);
    constexpr persist_token records_in_snapshot = 3;
    for (persist_token i = 1; log.log().covered() == 0; ++i) {
        REQUIRE(i < records_in_snapshot);
        log.add(i, record);
        if (i == 1)
            log.add_snapshot(1, std::vector<std::byte>(records_in_snapshot * record.size()));
        log.begin();
        REQUIRE(log.write());
        REQUIRE(log.sync());
        log.finish();
    }
}
