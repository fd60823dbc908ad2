// SPDX-License-Identifier: BSL-1.0
// A log of a later release is refused as an unsupported version, and all of its files stay as they are. Each log here also
// has what a crash leaves, which opening it would otherwise repair.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <ios>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/session_command.hpp>
#include <coterie/consensus/session_table.hpp>
#include <coterie/coordination/replicated_server.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower.hpp>
#include <coterie/replication/logged_store.hpp>

#include "compat/library_cluster.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "compat/library_versions.hpp"
#include "support/catch.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using namespace coterie::test::library;

namespace {

using posix_log = record_log<adapt::posix_files>;

/// Adds unfinished files, and a torn record at the end of the last segment.
void add_crash_remains(const std::filesystem::path& folder) {
    std::string last;
    for (const auto& [name, bytes] : files_in(folder))
        if (name.ends_with(".log")) last = name;
    std::ofstream(folder / last, std::ios::app) << "torn";
    std::ofstream(folder / "segment.new") << "unfinished";
    std::ofstream(folder / "snapshot.new") << "unfinished";
}

void set_header_version(const std::filesystem::path& file, std::uint8_t version) {
    std::string content = content_of(file);
    const auto header = std::as_writable_bytes(std::span(content));
    header[7] = std::byte{version};
    detail::store<std::endian::little>(crc32c(header.first(20)), &header[20]);
    std::ofstream(file, std::ios::binary) << content;
}

void add_snapshot(const std::filesystem::path& folder, const std::vector<std::byte>& bytes) {
    adapt::posix_files files;
    auto log = posix_log::open(files, folder).value();
    REQUIRE(log.begin_snapshot(log.next() - 1).has_value());
    REQUIRE(log.add_to_snapshot(bytes).has_value());
    REQUIRE(log.finish_snapshot().has_value());
}

void add_record(const std::filesystem::path& folder, const std::vector<std::byte>& bytes) {
    adapt::posix_files files;
    auto log = posix_log::open(files, folder).value();
    REQUIRE(log.append(bytes).has_value());
    REQUIRE(log.sync().has_value());
}

/// Checks that `open()` fails by naming the version, and changes nothing in the folder.
void check_refused(const std::filesystem::path& folder, auto open) {
    const auto before = files_in(folder);
    const auto opened = open();
    REQUIRE(!opened.has_value());
    CHECK_THAT(to_string(opened.error()),
               Catch::Matchers::ContainsSubstring("unsupported format version"));
    CHECK((files_in(folder) == before));
}

}  // namespace

TEST_CASE("a record log with a file of a newer version is refused and not changed") {
    const std::string file = GENERATE("00000000000000000006.snapshot", "00000000000000000007.log",
                                      "00000000000000000009.log");
    CAPTURE(file);
    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy copy(release / "log_with_snapshot");
    // These two are covered by the snapshot, and were about to be removed.
    std::filesystem::copy(release / "log/00000000000000000005.log", copy.path());
    std::ofstream(copy.path() / "00000000000000000002.snapshot") << "older";
    add_crash_remains(copy.path());
    set_header_version(copy.path() / file, 2);
    adapt::posix_files files;
    check_refused(copy.path(), [&] { return posix_log::open(files, copy.path()); });
}

TEST_CASE("a record log with a high-water mark of a newer version is refused and not changed") {
    for (const auto& folder : since_0_2("library/log_with_snapshot")) {
        const folder_copy copy(folder);
        add_crash_remains(copy.path());
        set_header_version(copy.path() / "durable", 2);
        adapt::posix_files files;
        check_refused(copy.path(), [&] { return posix_log::open(files, copy.path()); });
    }
}

TEST_CASE("a record log whose repair is deferred changes no file until it is repaired") {
    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy copy(release / "log_killed");
    add_crash_remains(copy.path());
    const auto before = files_in(copy.path());
    adapt::posix_files files;
    auto log = posix_log::open(files, copy.path(), {.defer_repair = true}).value();
    std::uint64_t records = 0;
    REQUIRE(log.replay([&](std::uint64_t, auto) { ++records; }).has_value());
    CHECK(records == 9);
    CHECK(log.next() == 10);
    CHECK(log.synced() == 8);
    CHECK((files_in(copy.path()) == before));

    SECTION("by repair") { REQUIRE(log.repair().has_value()); }
    SECTION("by a sync") { REQUIRE(log.sync().has_value()); }
    SECTION("by a record") { CHECK(log.append(log_record(10)).value() == 10); }
    SECTION("by a snapshot") {
        REQUIRE(log.begin_snapshot(1).has_value());
        REQUIRE(log.finish_snapshot().has_value());
    }
    CHECK(log.synced() == 9);
    CHECK(!files_in(copy.path()).contains("segment.new"));
    REQUIRE(log.sync().has_value());
    CHECK(posix_log::open(files, copy.path()).value().next() == log.next());
}

TEST_CASE("a logged store with a value of a newer version is refused and not changed") {
    using store = replication::logged_store<std::string, numbered_value, adapt::posix_files>;
    const test::temporary_folder folder;
    adapt::posix_files files;
    {
        auto newer = store::open(files, folder.path()).value();
        // A megabyte of records makes a snapshot.
        const std::string key(GENERATE(1U, 1U << 20), 'k');
        REQUIRE(newer.put(1, key, {.value = value_of_version(2)}).has_value());
        REQUIRE(newer.commit().has_value());
        REQUIRE(newer.sync().has_value());
    }
    add_crash_remains(folder.path());
    check_refused(folder.path(), [&] { return store::open(files, folder.path()); });
}

TEST_CASE("a protocol with a record or snapshot of a newer version is refused and not changed") {
    const std::string protocol = GENERATE("ledger", "coordination-keys", "shipped");
    const bool is_snapshot = GENERATE(false, true);
    CAPTURE(protocol, is_snapshot);
    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy copy(release / "cluster");
    const auto folder = copy.path() / "a" / protocol;
    (is_snapshot ? add_snapshot : add_record)(folder, bytes_of("\77 is the version of this"));
    add_crash_remains(folder);
    folder_host a(copy.path(), "a", 20, {.defer_repair = true});
    if (protocol == "ledger") {
        check_refused(
            folder, [&] { return a.add(protocol, consensus::replicated<ledger>({.name = "a"})); });
    } else if (protocol == "shipped") {
        check_refused(folder,
                      [&] { return a.add(protocol, replication::leader_follower({.name = "a"})); });
    } else {
        check_refused(folder, [&] {
            return coordination::add_replicated_server(a, "coordination", {.name = "a"});
        });
    }
}

TEST_CASE("a Raft record with a command of a newer version is refused") {
    consensus::raft_record<consensus::session_command<numbered>> record;
    record.entries.push(1, {.client = 1, .sequence = 1, .command = {.version = 2}});
    const auto decoded = decode<decltype(record)>(encode(record));
    REQUIRE(!decoded.has_value());
    CHECK(decoded.error().code == decode_errc::unsupported_version);
}

TEST_CASE("a Raft snapshot with a state of a newer version is refused") {
    consensus::raft_snapshot snapshot{.term = 1,
                                      .vote = "",
                                      .index = 9,
                                      .log_term = 1,
                                      .members = {.voters = {"a"}},
                                      .state = encode(consensus::session_table<std::uint64_t>())};
    writer(snapshot.state).version(2);
    consensus::replicated<ledger> node({.name = "a"});
    const auto restored = node.try_restore(5, snapshot);
    REQUIRE(!restored.has_value());
    CHECK(restored.error().code == decode_errc::unsupported_version);
    CHECK(node.log().applied() == 0);

    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy copy(release / "cluster");
    const auto folder = copy.path() / "a/ledger";
    std::vector<std::byte> bytes;
    writer w(bytes);
    encode_newest(w, snapshot);
    add_snapshot(folder, bytes);
    add_crash_remains(folder);
    folder_host a(copy.path(), "a", 20, {.defer_repair = true});
    check_refused(folder, [&] { return a.add("ledger", std::move(node)); });
}

TEST_CASE("a host repairs a log that it accepts") {
    const auto release = GENERATE(from_range(releases()));
    CAPTURE(release);
    const folder_copy copy(release / "cluster");
    add_crash_remains(copy.path() / "a/ledger");
    folder_host a(copy.path(), "a", 20, {.defer_repair = true});
    REQUIRE(a.add("ledger", consensus::replicated<ledger>({.name = "a"})).has_value());
    CHECK(!files_in(copy.path() / "a/ledger").contains("segment.new"));
}
