// SPDX-License-Identifier: BSL-1.0
#include <coterie/core/expected.hpp>
#include <coterie/core/record_log.hpp>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include <coterie/core/error.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/disk.hpp>

#include "core/bytes.hpp"
#include "core/child.hpp"
#include "core/record_log_cases.hpp"
#include "core/record_log_crashes.hpp"
#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using test::bytes_of;

namespace {

/// A disk that loses, tears and reorders what is not synced.
struct simulated {
    sim::disk disk;
    std::string directory = "log";

    explicit simulated(std::uint64_t number = 0) : disk(rng(test::seed(), "disk", number)) {
        disk.set_profile({.survival = 0.5, .tearing = 0.5, .reordering = 0.5});
    }
    sim::disk& files() { return disk; }
    void lose_power() { disk.crash(); }
};

using disk_log = record_log<sim::disk>;

disk_log opened(sim::disk& disk, const record_log_options& options = {}) {
    auto l = disk_log::open(disk, "log", options);
    if (!l.has_value()) FAIL(to_string(l.error()));
    return std::move(*l);
}

int count_records(disk_log& l) {
    int n = 0;
    REQUIRE(l.replay([&n](std::uint64_t, std::span<const std::byte>) { ++n; }));
    return n;
}

std::string crashes(int count, test::file_mistake mistake, double failure, std::uint64_t number) {
    simulated machine(number);
    sim::disk_profile profile = machine.disk.profile();
    profile.failure = failure;
    machine.disk.set_profile(profile);
    test::crash_test<simulated> t(machine, "log", rng(test::seed(), "crashes", number), mistake);
    std::string wrong = t.run(count);
    if (wrong.empty()) {
        CHECK(t.found() > static_cast<std::uint64_t>(count));
        CHECK(t.found_snapshots() > static_cast<std::uint64_t>(count / 10));
    }
    return wrong;
}

}  // namespace

TEST_CASE("a record log on a simulated disk") { test::record_log_cases<simulated>::run(); }

TEST_CASE("10,000 crashes lose nothing that was acknowledged, and invent nothing", "[slow]") {
    for (std::uint64_t i = 0; i < 10; ++i) CHECK(crashes(1000, {}, i < 5 ? 0 : 0.01, i).empty());
}

TEST_CASE("a file layer that forgets to sync is found") {
    CHECK_FALSE(crashes(1000, test::file_mistake::no_sync, 0, 1).empty());
    CHECK_FALSE(crashes(1000, test::file_mistake::no_directory_sync, 0, 2).empty());
}

TEST_CASE("the bytes of a log") {
    // A header, the frame of a record, and a mark.
    const std::string segment =
        "636c6f6772000001 0100000000000000 0f7d2e1b 30e834c0"
        "238a734c 03000000 0100000000000000 01000000 6dba4a89 616263"
        "e7dc581a 00000000 0100000000000000 00000000 0f7d2e1b";
    const std::string snapshot =
        "636c6f6773000001 0100000000000000 0f7d2e1b cee53832 7374617465 90c69c50";
    const std::string mark =
        "636c6f6764000001 0000000000000000 0f7d2e1b 59d593c0"
        "0100000000000000 0100000000000000 0100000000000000 74178b9b";
    const std::string segment_path = "log/00000000000000000001.log";
    const std::string snapshot_path = "log/00000000000000000001.snapshot";

    simulated machine;
    disk_log l = opened(machine.disk, {.key = {1, 2}});
    REQUIRE(l.append(bytes_of("abc")));
    REQUIRE(l.sync());
    CHECK(machine.disk.read(segment_path) == test::from_hex(segment));
    REQUIRE(l.begin_snapshot(1));
    REQUIRE(l.add_to_snapshot(bytes_of("state")));
    REQUIRE(l.finish_snapshot());
    CHECK(machine.disk.read(snapshot_path) == test::from_hex(snapshot));
    CHECK(machine.disk.read("log/durable") == test::from_hex(mark));

    // Whoever wrote them.
    simulated other;
    REQUIRE(other.disk.append(segment_path, test::from_hex(segment)));
    l = opened(other.disk);
    CHECK(count_records(l) == 1);
    REQUIRE(other.disk.append(snapshot_path, test::from_hex(snapshot)));
    l = opened(other.disk);
    CHECK(count_records(l) == 0);
    CHECK(test::text_of(*l.read_snapshot()) == "state");
}

TEST_CASE("blocks that rot or go to a wrong place give no wrong record") {
    simulated machine;
    disk_log l = opened(machine.disk, {.segment_bytes = 3000});
    for (int i = 0; i < 200; ++i) {
        REQUIRE(l.append(bytes_of("the record of number " + std::to_string(i))));
        if (i % 7 == 0) REQUIRE(l.sync());
    }
    REQUIRE(l.sync());
    int refused = 0;
    for (int round = 0; round < 200; ++round) {
        sim::disk disk = machine.disk;
        disk.sync_directory("log").value();
        // Another stream of randomness for each.
        for (int i = 0; i < round; ++i) (void)disk.draw_sync_time();
        if (round % 2 == 0)
            disk.corrupt("log");
        else
            disk.misdirect("log");
        auto damaged = disk_log::open(disk, "log");
        if (!damaged.has_value()) {
            REQUIRE(damaged.error().code == record_log_errc::damaged);
            ++refused;
            continue;
        }
        // A mark, or nothing, has changed.
        REQUIRE(damaged->next() == 201);
        bool is_right = true;
        REQUIRE(damaged->replay([&](std::uint64_t number, std::span<const std::byte> record) {
            is_right &=
                test::text_of(record) == "the record of number " + std::to_string(number - 1);
        }));
        REQUIRE(is_right);
    }
    CHECK(refused > 100);
}

TEST_CASE("a full disk loses nothing") {
    for (std::uint64_t room = 0; room < 400; room += 7) {
        CAPTURE(room);
        simulated machine;
        sim::disk& disk = machine.disk;
        disk_log l = opened(disk, {.segment_bytes = 100});
        REQUIRE(l.append(bytes_of("synced")));
        REQUIRE(l.sync());
        disk.set_profile({.capacity = disk.size() + room, .survival = 0});
        int appended = 1;
        record_log_errc why{};
        for (; appended < 100; ++appended) {
            REQUIRE(l.append(bytes_of("a record of some length")));
            if (const auto done = l.sync(); !done.has_value()) {
                why = done.error().code;
                break;
            }
        }
        REQUIRE(why == record_log_errc::no_space);
        REQUIRE(l.append(bytes_of("one more")));
        REQUIRE(l.write().error().code == record_log_errc::no_space);
        const bool has_begun = l.begin_snapshot(1).has_value();
        const std::vector<std::byte> state(room + 1);
        REQUIRE((!has_begun || l.add_to_snapshot(state).error().code == record_log_errc::no_space));

        // A crash now leaves what was acknowledged.
        sim::disk after = disk;
        after.crash();
        after.set_profile({});
        disk_log left = opened(after);
        REQUIRE(count_records(left) == appended);

        disk.set_profile({.survival = 0});
        REQUIRE(l.sync());
        disk.crash();
        l = opened(disk);
        REQUIRE(count_records(l) == appended + 2);
    }
}

TEST_CASE(
    "after a sync that failed, the log must be opened anew, and writes again what may be lost") {
    simulated machine;
    sim::disk& disk = machine.disk;
    disk_log l = opened(disk);
    REQUIRE(l.append(bytes_of("one")));
    REQUIRE(l.write());
    disk.set_profile({.failure = 1, .survival = 0, .tearing = 0});
    const auto failed = l.sync();
    REQUIRE_FALSE(failed.has_value());
    CHECK(to_string(failed.error()) == "log/00000000000000000001.log: the disk failed");
    // The disk would now say that all is well.
    disk.set_profile({.survival = 0, .tearing = 0});
    REQUIRE(disk.sync("log/00000000000000000001.log"));
    CHECK(l.sync().error().code == record_log_errc::unusable);
    CHECK(l.append(bytes_of("two")).error().code == record_log_errc::unusable);
    CHECK(l.begin_snapshot(1).error().code == record_log_errc::unusable);

    // The record is still in the system's memory, and on no disk.
    l = opened(disk);
    CHECK(l.next() == 2);
    CHECK(l.synced() == 1);
    disk.crash();
    l = opened(disk);
    CHECK(count_records(l) == 1);
}

TEST_CASE("a segment that is removed after a loss of power is found") {
    simulated machine;
    machine.disk.set_profile({.survival = 0, .tearing = 0});
    for (int start = 0; start < 2; ++start) {
        disk_log l = opened(machine.disk);
        REQUIRE(l.append(bytes_of("synced")));
        REQUIRE(l.sync());
    }
    machine.disk.crash();
    REQUIRE(machine.disk.remove("log/00000000000000000002.log"));
    const auto refused = disk_log::open(machine.disk, "log");
    REQUIRE_FALSE(refused.has_value());
    CHECK(to_string(refused.error()) ==
          "log/00000000000000000002.log: records are missing: restore the newest content of this "
          "file, or treat the whole directory as a lost disk");
}

TEST_CASE("a log says whether it was created, and a restart can refuse to create one") {
    simulated mounted;
    CHECK(opened(mounted.disk).was_created());
    CHECK(!opened(mounted.disk).was_created());

    simulated unmounted;
    CHECK(disk_log::open(unmounted.disk, "log", {.create = false}).error().code ==
          record_log_errc::no_log);
    CHECK(opened(unmounted.disk).was_created());
}

// This pins a documented limit: the files equal those of a crash before the last sync.
TEST_CASE("a last segment that is cut short after a loss of power opens without its end") {
    simulated machine;
    machine.disk.set_profile({.survival = 0, .tearing = 0});
    const std::string segment = "log/00000000000000000001.log";
    std::size_t size_with_one_record = 0;
    {
        disk_log l = opened(machine.disk);
        REQUIRE(l.append(bytes_of("first")));
        REQUIRE(l.sync());
        size_with_one_record = machine.disk.read(segment).size();
        REQUIRE(l.append(bytes_of("second")));
        REQUIRE(l.sync());
    }
    machine.disk.crash();
    REQUIRE(machine.disk.truncate(segment, size_with_one_record));
    disk_log l = opened(machine.disk);
    CHECK(count_records(l) == 1);
}

// This pins a documented limit: the older files are a whole log.
TEST_CASE("a directory that is rolled back opens without its later records") {
    simulated machine;
    const std::string segment = "log/00000000000000000001.log";
    {
        disk_log l = opened(machine.disk);
        REQUIRE(l.append(bytes_of("first")));
        REQUIRE(l.sync());
        const auto old_segment = machine.disk.read(segment);
        const auto old_durable = machine.disk.read("log/durable");
        REQUIRE(l.append(bytes_of("second")));
        REQUIRE(l.sync());
        REQUIRE(machine.disk.replace(segment, old_segment));
        REQUIRE(machine.disk.replace("log/durable", old_durable));
    }
    disk_log l = opened(machine.disk);
    CHECK(count_records(l) == 1);
}

// This pins a documented limit: the files of a log name no log.
TEST_CASE("a segment of another log with the same numbers is replayed") {
    simulated ours;
    simulated theirs;
    const auto write_one = [](sim::disk& disk, const char* text) {
        disk_log l = opened(disk);
        REQUIRE(l.append(bytes_of(text)));
        REQUIRE(l.sync());
    };
    write_one(ours.disk, "ours");
    write_one(theirs.disk, "theirs");
    const std::string segment = "log/00000000000000000001.log";
    REQUIRE(ours.disk.replace(segment, theirs.disk.read(segment)));
    std::size_t size = 0;
    const auto measure = [&size](std::uint64_t, std::span<const std::byte> r) { size = r.size(); };
    REQUIRE(opened(ours.disk).replay(measure));
    CHECK(size == std::string("theirs").size());
}

TEST_CASE("the file of the high-water mark stays small, and names the last sync") {
    simulated machine;
    disk_log l = opened(machine.disk);
    bool is_synced = true;
    for (int i = 0; i < 5000; ++i) is_synced &= l.append({}) && l.sync();
    REQUIRE(is_synced);
    CHECK(machine.disk.read("log/durable").size() < 100'000);
    const std::string segment = "log/00000000000000000001.log";
    // The last record and its sync marker take 48 bytes.
    REQUIRE(machine.disk.truncate(segment, machine.disk.read(segment).size() - 48));
    CHECK_FALSE(disk_log::open(machine.disk, "log").has_value());
}

TEST_CASE("a record may hold the bytes of a log") {
    // Bytes of which a client hopes that they say: record 2 is durable.
    simulated other;
    const record_log_options guessed{.key = {7, 7}};
    disk_log l = opened(other.disk, guessed);
    for (const char* text : {"one", "two", "three"}) {
        REQUIRE(l.append(bytes_of(text)));
        REQUIRE(l.sync());
    }
    const auto hostile = other.disk.read("log/00000000000000000001.log");

    for (const bool is_known : {false, true}) {
        simulated machine;
        l = opened(machine.disk, {.key = is_known ? guessed.key : hash_key{1, 2}});
        REQUIRE(l.append(bytes_of("one")));
        REQUIRE(l.append(hostile));
        REQUIRE(l.write());
        // A crash tears the frame of the first record, and leaves the second.
        const std::string path = "log/00000000000000000001.log";
        auto left = machine.disk.read(path);
        left[28] = std::byte{0};
        REQUIRE(machine.disk.replace(path, left));
        const auto again = disk_log::open(machine.disk, "log");
        CHECK(again.has_value() != is_known);
    }
}

TEST_CASE("an error of a log says what is wrong, and where") {
    using enum record_log_errc;
    CHECK(to_string(record_log_error{.code = damaged, .file = "log/7.log", .offset = 4711}) ==
          "log/7.log, byte 4711: checksum does not match");
    CHECK(to_string(record_log_error{.code = record_too_large, .file = {}}) ==
          "the record is too large");
    CHECK(to_string(record_log_error{
              .code = files_failed, .file = "log", .cause = file_errc::not_allowed}) ==
          "log: permission denied");
}

TEST_CASE("preconditions of a snapshot") {
    simulated machine;
    disk_log l = opened(machine.disk);
    REQUIRE(l.append(bytes_of("one")));
    const auto covers = "covers > 0 && covers >= covered_";
    CHECK(test::broken_precondition([&] { (void)l.begin_snapshot(0); }) == covers);
    REQUIRE(l.begin_snapshot(1));
    REQUIRE(l.finish_snapshot());
    CHECK(test::broken_precondition([&] { (void)l.begin_snapshot(0); }) == covers);
    CHECK(test::broken_precondition([&] { (void)l.add_to_snapshot({}); }) == "begun_.has_value()");
    CHECK(test::broken_precondition([&] { (void)l.finish_snapshot(); }) == "begun_.has_value()");
}

TEST_CASE("a replay ends with an error when its visitor returns one") {
    simulated machine;
    disk_log l = opened(machine.disk);
    for (int i = 0; i < 3; ++i) REQUIRE(l.append(std::vector<std::byte>(1)).has_value());
    const auto check = [&l](auto success, auto failure) {
        std::uint64_t last = 0;
        const auto replay_failing_at = [&](std::uint64_t bad) {
            return l.replay([&](std::uint64_t number, std::span<const std::byte>) {
                last = number;
                return number == bad ? failure : success;
            });
        };
        const auto failed = replay_failing_at(2);
        CHECK(last == 2);
        CHECK((!failed.has_value() && failed.error().code == record_log_errc::visit_failed));
        CHECK(replay_failing_at(0).has_value());
        CHECK(last == 3);
    };
    check(coterie::expected<void, int>(), coterie::expected<void, int>(coterie::unexpect, 1));
    check(std::error_code(), std::make_error_code(std::errc::io_error));
    check(std::errc(), std::errc::io_error);
}

TEST_CASE("a large segment of an earlier process gives its room back, with a crash at any step") {
    const bool has_snapshot = GENERATE(false, true);
    const std::uint64_t covers = GENERATE(47U, 50U);
    const auto text_of_record = [](std::uint64_t number) {
        return std::to_string(number) + std::string(1'000, 'x');
    };
    const auto compact = [covers](auto& l) {
        return l.covered() == covers || (l.begin_snapshot(covers) && l.finish_snapshot());
    };
    const record_log_options small{.segment_bytes = 4'000};
    bool has_crashed = true;
    for (std::uint64_t step = 1; has_crashed; ++step) {
        CAPTURE(has_snapshot, covers, step);
        simulated machine(step);
        const auto leave_room = [&machine](std::uint64_t bytes) {
            sim::disk_profile profile = machine.disk.profile();
            profile.capacity = machine.disk.size() + bytes;
            machine.disk.set_profile(profile);
        };
        disk_log l = opened(machine.disk);
        while (l.next() <= 50) {
            REQUIRE(l.append(bytes_of(text_of_record(l.next()))));
            REQUIRE(l.sync());
        }
        if (has_snapshot) REQUIRE(compact(l));
        // The log also opens without room for the records after the snapshot.
        leave_room(step % 2 * 500);
        CHECK(opened(machine.disk, small).next() == 51);

        leave_room(5'000);
        test::mortal_files files(machine.disk);
        files.die_in(step);
        if (auto dying = record_log<decltype(files)>::open(files, "log", small)) compact(*dying);
        has_crashed = files.is_dead();
        machine.lose_power();

        l = opened(machine.disk, small);
        REQUIRE(compact(l));
        REQUIRE(machine.disk.size() < 5'000);
        std::uint64_t last = covers;
        REQUIRE(l.replay([&](std::uint64_t, std::span<const std::byte> record) {
            ++last;
            CHECK(test::text_of(record) == text_of_record(last));
        }));
        CHECK(last == 50);
    }
}
