// SPDX-License-Identifier: BSL-1.0
#pragma once

// What holds for a record log on every file layer. A Storage has `files()` and the path of a directory that is not
// there yet.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/record_frame.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>

#include "support/catch.hpp"

namespace coterie::test {

inline std::span<const std::byte> bytes_of(std::string_view text) {
    return std::as_bytes(std::span(text));
}

inline std::string text_of(std::span<const std::byte> bytes) {
    std::string text;
    for (const std::byte b : bytes) text.push_back(static_cast<char>(b));
    return text;
}

template <class Storage>
class record_log_cases {
    using files = std::remove_reference_t<decltype(std::declval<Storage&>().files())>;
    using log = record_log<files>;
    using bytes = std::vector<std::byte>;

public:
    /// Each case has a new storage.
    static void run() {
        const std::pair<const char*, void (record_log_cases::*)()> all[] = {
            {"records are there again, in their order", &record_log_cases::keeps_records},
            {"a long log has many files", &record_log_cases::changes_segments},
            {"a snapshot takes the place of records", &record_log_cases::keeps_snapshots},
            {"a snapshot may cover records that are lost", &record_log_cases::covers_lost_records},
            {"a state from elsewhere covers numbers to come",
             &record_log_cases::covers_numbers_to_come},
            {"what is no log is left alone, what is left over goes", &record_log_cases::tidies_up},
            {"a crash may leave anything after the last sync", &record_log_cases::cuts_torn_tail},
            {"any bit that rots is found", &record_log_cases::finds_rot},
            {"a file that is missing or too short is found", &record_log_cases::finds_gaps},
            {"a log that went back in time is refused", &record_log_cases::finds_lost_end},
            {"a snapshot that is gone is found", &record_log_cases::finds_lost_snapshot},
            {"the high-water mark may lag, be torn or be gone", &record_log_cases::bears_old_marks},
            {"a file of a later version is refused", &record_log_cases::refuses_versions},
            {"limits and preconditions of a call", &record_log_cases::keeps_limits},
        };
        for (const auto& [name, check] : all) {
            DYNAMIC_SECTION(name) {
                record_log_cases c;
                (c.*check)();
            }
        }
    }

private:
    static constexpr const char* first_name = "00000000000000000001.log";

    static constexpr const char* mark_name = "durable";

    log open(const record_log_options& options = {}) {
        auto opened = log::open(storage_.files(), storage_.directory, options);
        if (!opened.has_value()) FAIL(to_string(opened.error()));
        return std::move(*opened);
    }
    record_log_error refusal() {
        const auto opened = log::open(storage_.files(), storage_.directory);
        REQUIRE_FALSE(opened.has_value());
        return opened.error();
    }

    static void append(log& l, std::string_view text) { REQUIRE(l.append(bytes_of(text))); }

    /// "1:one 2:two "
    static std::string records(log& l) {
        std::string all;
        REQUIRE(l.replay([&](std::uint64_t number, std::span<const std::byte> record) {
            all += std::to_string(number) + ':' + text_of(record) + ' ';
        }));
        return all;
    }

    /// Returns the names of all files but the high-water mark.
    std::vector<std::string> names() {
        std::vector<std::string> all;
        const auto found = storage_.files().list(storage_.directory).value();
        for (const file_entry& f : found)
            if (f.name != mark_name) all.push_back(f.name);
        std::sort(all.begin(), all.end());
        return all;
    }

    bytes content(const std::string& name) {
        bytes all(1 << 20);
        all.resize(storage_.files().read(path(name), 0, all).value());
        return all;
    }
    void put(const std::string& name, std::span<const std::byte> data) {
        (void)storage_.files().remove(path(name));
        REQUIRE(storage_.files().append(path(name), data));
    }
    std::string path(const std::string& name) { return storage_.directory + '/' + name; }

    /// Checks that the log is refused because of a file, and that no file changes.
    void check_missing(const std::string& name) {
        const auto contents = [this] {
            std::vector<bytes> all{content(mark_name)};
            for (const std::string& n : names()) all.push_back(content(n));
            return all;
        };
        put("segment.new", bytes_of("a repair would remove this"));
        const auto before = contents();
        const record_log_error why = refusal();
        REQUIRE(why.code == record_log_errc::missing);
        REQUIRE(why.file == path(name));
        REQUIRE(contents() == before);
    }

    void keeps_records() {
        {
            log l = open();
            CHECK(l.next() == 1);
            CHECK(l.covered() == 0);
            CHECK(records(l).empty());
            CHECK(l.read_snapshot()->empty());
            CHECK(l.append(bytes_of("one")) == 1);
            CHECK(l.append({}) == 2);
            CHECK(l.synced() == 0);
            REQUIRE(l.sync());
            CHECK(l.synced() == 2);
            REQUIRE(l.sync());
            append(l, "three");
            // What is only collected is there as well.
            CHECK(records(l) == "1:one 2: 3:three ");
            REQUIRE(l.sync());
        }
        log l = open();
        CHECK(l.next() == 4);
        CHECK(l.synced() == 3);
        CHECK(records(l) == "1:one 2: 3:three ");
        int visited = 0;
        REQUIRE(l.replay([&](std::uint64_t, std::span<const std::byte>) { return ++visited < 2; }));
        CHECK(visited == 2);
        append(l, "four");
        CHECK(records(l) == "1:one 2: 3:three 4:four ");
    }

    void changes_segments() {
        const record_log_options small{.segment_bytes = 100};
        std::string expected;
        for (int i = 1; i <= 40; ++i) {
            log l = open(small);
            append(l, "a record of some length");
            if (i % 3 != 0) REQUIRE(l.sync());
            REQUIRE(l.write());
            expected += std::to_string(i) + ":a record of some length ";
            REQUIRE(records(l) == expected);
        }
        CHECK(names().size() > 10);
        log l = open();
        CHECK(records(l) == expected);
        // Records that are longer than what is read at once.
        const std::string long_record(700'000, 'x');
        append(l, long_record);
        append(l, "after it");
        CHECK(records(l) == expected + "41:" + long_record + " 42:after it ");
    }

    void keeps_snapshots() {
        const record_log_options small{.segment_bytes = 100};
        log l = open(small);
        for (int i = 0; i < 30; ++i) {
            append(l, "record");
            REQUIRE(l.sync());
        }
        const std::size_t before = names().size();
        REQUIRE(l.begin_snapshot(20));
        REQUIRE(l.add_to_snapshot(bytes_of("given ")));
        REQUIRE(l.begin_snapshot(28));
        REQUIRE(l.add_to_snapshot(bytes_of("the state ")));
        append(l, "meanwhile");
        REQUIRE(l.sync());
        REQUIRE(l.add_to_snapshot(bytes_of("after 28")));
        CHECK(l.covered() == 0);
        REQUIRE(l.finish_snapshot());
        CHECK(l.covered() == 28);
        CHECK(names().size() < before);
        CHECK(text_of(*l.read_snapshot()) == "the state after 28");
        CHECK(records(l) == "29:record 30:record 31:meanwhile ");

        l = open(small);
        CHECK(l.covered() == 28);
        CHECK(l.next() == 32);
        CHECK(text_of(*l.read_snapshot()) == "the state after 28");
        CHECK(records(l) == "29:record 30:record 31:meanwhile ");
        // An empty one, of all that there is.
        REQUIRE(l.begin_snapshot(31));
        REQUIRE(l.finish_snapshot());
        l = open(small);
        CHECK(l.read_snapshot()->empty());
        CHECK(records(l).empty());
        CHECK(l.next() == 32);
        CHECK(names() == std::vector<std::string>{"00000000000000000031.log",
                                                  "00000000000000000031.snapshot"});
    }

    void covers_lost_records() {
        {
            log l = open();
            append(l, "one");
            REQUIRE(l.sync());
            append(l, "two, which is never written");
            append(l, "three");
            REQUIRE(l.begin_snapshot(2));
            REQUIRE(l.finish_snapshot());
            CHECK(l.synced() == 2);
        }
        log l = open();
        CHECK(l.next() == 3);
        CHECK(records(l).empty());
        append(l, "another three");
        REQUIRE(l.sync());
        CHECK(records(l) == "3:another three ");
        l = open();
        CHECK(records(l) == "3:another three ");
    }

    void covers_numbers_to_come() {
        for (const bool restarts : {false, true}) {
            log l = open();
            const std::uint64_t begin = l.next();
            append(l, "old");
            REQUIRE(l.sync());
            append(l, "old, and never written");
            REQUIRE(l.begin_snapshot(begin + 9));
            REQUIRE(l.add_to_snapshot(bytes_of("a state")));
            REQUIRE(l.finish_snapshot());
            CHECK(l.next() == begin + 10);
            CHECK(l.synced() == begin + 9);
            if (restarts) l = open();
            CHECK(l.append(bytes_of("new")) == begin + 10);
            REQUIRE(l.sync());
            CHECK(records(l) == std::to_string(begin + 10) + ":new ");
            l = open();
            CHECK(text_of(*l.read_snapshot()) == "a state");
            CHECK(records(l) == std::to_string(begin + 10) + ":new ");
        }
    }

    void tidies_up() {
        {
            log l = open();
            append(l, "one");
            append(l, "two");
            REQUIRE(l.sync());
            REQUIRE(l.begin_snapshot(1));
            REQUIRE(l.add_to_snapshot(bytes_of("older")));
            REQUIRE(l.finish_snapshot());
        }
        const std::string older = "00000000000000000001.snapshot";
        const bytes older_content = content(older);
        {
            log l = open();
            REQUIRE(l.begin_snapshot(2));
            REQUIRE(l.add_to_snapshot(bytes_of("newer")));
            REQUIRE(l.finish_snapshot());
        }
        // As if a crash had undone its removal.
        put(older, older_content);
        put("snapshot.new", bytes_of("a beginning"));
        put("segment.new", {});
        const std::vector<std::string> foreign{
            "00000000000000000000.log",      "0000000000000000001.log",
            "00000000000000000001.log~",     "+0000000000000000001.log",
            "99999999999999999999.snapshot", "README"};
        for (const std::string& name : foreign) put(name, bytes_of("not yours"));
        log l = open();
        CHECK(text_of(*l.read_snapshot()) == "newer");
        CHECK(l.next() == 3);
        std::vector<std::string> left = foreign;
        left.insert(left.end(), {first_name, "00000000000000000002.snapshot"});
        std::sort(left.begin(), left.end());
        CHECK(names() == left);
    }

    void cuts_torn_tail() {
        {
            log l = open();
            append(l, "one");
            append(l, "two");
            REQUIRE(l.sync());
        }
        const bytes synced = content(first_name);
        {
            // Another process begins a file of its own.
            log l = open();
            append(l, "three");
            append(l, "four");
            append(l, "five");
            REQUIRE(l.write());
        }
        const std::string last = "00000000000000000003.log";
        const bytes whole = content(last);
        const bytes mark = content(mark_name);
        const std::size_t begin = coterie::detail::log_file_header::size;
        const std::size_t frame = coterie::detail::record_frame::header_size;
        const std::size_t ends[] = {begin + frame + 5, begin + 2 * frame + 9,
                                    begin + 3 * frame + 13};
        REQUIRE(whole.size() == ends[2]);
        const auto expected = [&](std::size_t whole_bytes) {
            std::string all = "1:one 2:two ";
            if (whole_bytes >= ends[0]) all += "3:three ";
            if (whole_bytes >= ends[1]) all += "4:four ";
            if (whole_bytes >= ends[2]) all += "5:five ";
            return all;
        };
        const auto check = [&](const bytes& left, std::size_t whole_bytes) {
            put(first_name, synced);
            put(last, left);
            put(mark_name, mark);
            log l = open();
            REQUIRE(records(l) == expected(whole_bytes));
            // It goes on from there, and stays so.
            append(l, "new");
            const std::string more = records(l);
            REQUIRE(l.sync());
            l = open();
            REQUIRE(records(l) == more);
        };
        for (std::size_t size = begin; size <= whole.size(); ++size) {
            CAPTURE(size);
            bytes cut(whole.begin(), whole.begin() + static_cast<std::ptrdiff_t>(size));
            check(cut, size);
            // The file has its new size, but not the bytes.
            cut.resize(whole.size());
            check(cut, size);
            // A page was written, and not the one before it.
            bytes hole(whole);
            std::fill(hole.begin() + static_cast<std::ptrdiff_t>(begin),
                      hole.begin() + static_cast<std::ptrdiff_t>(size), std::byte{0});
            check(hole, hole == whole ? whole.size() : begin);
        }
    }

    // Of a log that was left after a sync.
    void finds_rot() {
        const record_log_options small{.segment_bytes = 60};
        std::string expected;
        {
            log l = open(small);
            for (const char* text : {"one", "two", "three", "four"}) {
                append(l, text);
                REQUIRE(l.sync());
            }
            expected = records(l);
        }
        const auto all = names();
        REQUIRE(all.size() >= 2);
        for (const std::string& name : all) {
            const bytes whole = content(name);
            // The last mark is only a mark.
            const std::size_t mark = whole.size() - coterie::detail::record_frame::header_size;
            for (std::size_t i = 0; i < whole.size(); ++i) {
                CAPTURE(name, i);
                bytes rotten = whole;
                rotten[i] ^= std::byte{1} << (i % 8);
                put(name, rotten);
                auto opened = log::open(storage_.files(), storage_.directory, small);
                if (i >= mark) {
                    REQUIRE(opened.has_value());
                    REQUIRE(records(*opened) == expected);
                    continue;
                }
                REQUIRE_FALSE(opened.has_value());
                REQUIRE(opened.error().code == record_log_errc::damaged);
                REQUIRE(opened.error().file == path(name));
                REQUIRE(opened.error().offset <= i);
                REQUIRE(opened.error().offset + 40 > i);
            }
            put(name, whole);
        }

        log l = open(small);
        REQUIRE(l.begin_snapshot(2));
        REQUIRE(l.add_to_snapshot(bytes_of("state")));
        REQUIRE(l.finish_snapshot());
        const std::string snapshot = "00000000000000000002.snapshot";
        const bytes whole = content(snapshot);
        for (std::size_t i = 0; i < whole.size(); ++i) {
            bytes rotten = whole;
            rotten[i] ^= std::byte{1} << (i % 8);
            put(snapshot, rotten);
            const auto read = l.read_snapshot();
            REQUIRE_FALSE(read.has_value());
            REQUIRE(read.error().code == record_log_errc::damaged);
            REQUIRE(read.error().file == path(snapshot));
        }
    }

    void finds_gaps() {
        const record_log_options small{.segment_bytes = 100};
        {
            log l = open(small);
            for (const char* text : {"one", "two", "three", "four", "five", "six"}) {
                append(l, text);
                REQUIRE(l.sync());
            }
        }
        const auto all = names();
        REQUIRE(all.size() == 3);
        for (std::size_t i = 0; i < 2; ++i) {
            const bytes whole = content(all[i]);
            REQUIRE(storage_.files().remove(path(all[i])));
            CHECK(refusal().code == record_log_errc::missing);
            // Cut where a record ends, or not.
            const std::size_t frame = coterie::detail::record_frame::header_size + 3;
            for (const std::size_t size : {frame, frame - 1}) {
                put(all[i], std::span<const std::byte>(whole).first(
                                coterie::detail::log_file_header::size + size));
                const auto code = refusal().code;
                CHECK((code == record_log_errc::missing || code == record_log_errc::damaged));
            }
            for (const std::size_t size : {std::size_t{0}, std::size_t{1}, std::size_t{23}}) {
                put(all[i], std::span<const std::byte>(whole).first(size));
                CHECK(refusal().code == record_log_errc::damaged);
            }
            put(all[i], whole);
        }
        log l = open(small);
        REQUIRE(l.begin_snapshot(6));
        REQUIRE(l.finish_snapshot());
        for (const std::string& name : names())
            if (name.ends_with(".log")) REQUIRE(storage_.files().remove(path(name)));
        CHECK(refusal().code == record_log_errc::missing);
    }

    // Each beginning of the last segment is also an older copy of it.
    void finds_lost_end() {
        for (const char* last : {first_name, "00000000000000000004.log"}) {
            {
                log l = open();
                for (const char* text : {"one", "two", "three"}) {
                    append(l, text);
                    REQUIRE(l.sync());
                }
            }
            const bytes whole = content(last);
            const std::size_t end = whole.size() - coterie::detail::record_frame::header_size;
            for (std::size_t size = coterie::detail::log_file_header::size; size < end; ++size) {
                CAPTURE(last, size);
                put(last, std::span(whole).first(size));
                check_missing(last);
            }
            REQUIRE(storage_.files().remove(path(last)));
            check_missing(last);
            put(last, whole);
        }
        CHECK(open().next() == 7);
    }

    // The second snapshot is a state from elsewhere, which no record replaces.
    void finds_lost_snapshot() {
        log l = open();
        append(l, "one");
        REQUIRE(l.sync());
        for (const std::uint64_t covers : {1U, 9U}) {
            REQUIRE(l.begin_snapshot(covers));
            REQUIRE(l.finish_snapshot());
            const std::string name = std::string(19, '0') + std::to_string(covers) + ".snapshot";
            const bytes whole = content(name);
            REQUIRE(storage_.files().remove(path(name)));
            check_missing(name);
            put(name, whole);
        }
        CHECK(open().next() == 10);
    }

    // ec43dc4 leaves the file as it is, while it adds and removes segments and snapshots.
    void bears_old_marks() {
        log l = open({.segment_bytes = 1});
        append(l, "one");
        REQUIRE(l.sync());
        REQUIRE(l.begin_snapshot(1));
        REQUIRE(l.finish_snapshot());
        append(l, "two");
        REQUIRE(l.sync());
        const bytes old = content(mark_name);
        REQUIRE(l.begin_snapshot(2));
        REQUIRE(l.finish_snapshot());
        append(l, "three");
        REQUIRE(l.sync());
        const std::string last = "00000000000000000003.log";
        const bytes whole = content(last);
        const auto check = [&] {
            l = open();
            REQUIRE(records(l) == "3:three ");
            // The open has brought the mark up to date.
            put(last, std::span(whole).first(coterie::detail::log_file_header::size));
            check_missing(last);
            put(last, whole);
        };
        REQUIRE(storage_.files().remove(path(mark_name)));
        check();
        put(mark_name, old);
        check();
        for (std::size_t i = 0; i < old.size(); i += 7) {
            CAPTURE(i);
            put(mark_name, std::span(old).first(i));
            check();
            bytes rotten = old;
            rotten[i] ^= std::byte{0x40};
            put(mark_name, rotten);
            check();
        }
    }

    void refuses_versions() {
        (void)open();
        for (const char* name : {first_name, mark_name}) {
            const bytes whole = content(name);
            bytes later = whole;
            later[7] = std::byte{2};
            const auto sum = crc32c(std::span<const std::byte>(later).first(20));
            coterie::detail::store<std::endian::little>(sum, later.data() + 20);
            put(name, later);
            CHECK(refusal() == record_log_error{.code = record_log_errc::unsupported_version,
                                                .file = path(name)});
            put(name, whole);
        }
    }

    void keeps_limits() {
        const auto none = log::open(storage_.files(), storage_.directory, {.create = false});
        REQUIRE_FALSE(none.has_value());
        CHECK(none.error().code == record_log_errc::no_log);
        (void)open();
        log l = open({.max_record_bytes = 10, .max_collected_bytes = 100, .create = false});
        CHECK(l.append(bytes_of("12345678901")).error().code == record_log_errc::record_too_large);
        int collected = 0;
        while (l.append(bytes_of("1234567890"))) ++collected;
        CHECK(collected == 3);
        CHECK(l.append(bytes_of("1234567890")).error().code == record_log_errc::too_much_collected);
        REQUIRE(l.write());
        append(l, "1234567890");
        CHECK(l.next() == 5);
    }

    Storage storage_;
};

}  // namespace coterie::test
