// SPDX-License-Identifier: BSL-1.0

// One flipped bit in each kind of file that the library writes. Each later read must give what was stored, or an error.
//
// "Absent" and an older value are wrong reads too. A replica sends what its scans give, so each row of a scan must be
// right, also if the scan fails later.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <ios>
#include <iterator>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/file_mark.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/sim/disk.hpp>

#include "adapt/sqlite_disk.hpp"
#include "adapt/sqlite_subjects.hpp"
#include "support/catch.hpp"
#include "support/fault_counts.hpp"
#include "support/scenarios/seeds.hpp"
#include "support/seed.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;

namespace {

/// What has followed from one flip.
struct flip_result {
    void expect(bool is_right, const std::string& what) {
        if (!is_right && wrong.empty()) wrong = what;
    }

    std::string place;
    std::string wrong;  ///< the first wrong read
    bool is_reported = false;
};

enum class flip_time : std::uint8_t {
    at_rest,
    while_open
};

/// Each trial starts from the same filled file, and writes a log of its own.
template <class Subject>
class sqlite_flips {
public:
    sqlite_flips(std::string ending, flip_time time) : ending_(std::move(ending)), time_(time) {
        REQUIRE(open());
        for (int i = 0; i < 30; ++i) REQUIRE(write());
        subject_.reset();
        REQUIRE(open());
        subject_.reset();
        filled_ = disk_.copy();
        filled_rows_ = rows_;
    }

    flip_result run() {
        disk_.restore(filled_);
        rows_ = filled_rows_;
        unknown_.clear();
        REQUIRE(open());
        for (int i = uniform_between(random_, 1, 4); i > 0; --i) REQUIRE(write());
        // A checkpoint may just have emptied the log.
        while (!has_content()) REQUIRE(write());
        if (time_ == flip_time::at_rest) kill();
        flip_result result;
        result.place = disk_.flip_bit(ending_).value_or("");
        REQUIRE(!result.place.empty());
        if (time_ == flip_time::at_rest) result.is_reported = !open();
        // Writes and checkpoints must not make the damage look valid, whether a read has met it before or not.
        if (uniform_below(random_, 2) == 0) read(result);
        for (int i = 0; i < 6 && subject_.has_value(); ++i)
            if (!write()) result.is_reported = true;
        read(result);
        kill();
        if (!open()) result.is_reported = true;
        read(result);
        kill();
        return result;
    }

private:
    bool open() {
        subject_ = Subject::open(folder_.path().string(), disk_.name());
        return subject_.has_value();
    }
    void kill() {
        disk_.fail_after(0, SQLITE_IOERR);
        subject_.reset();
        disk_.mend();
    }
    [[nodiscard]] bool has_content() {
        return std::ranges::any_of(disk_.copy(), [this](const auto& file) {
            return file.first.ends_with(ending_) && !file.second.empty();
        });
    }

    /// Some values need overflow pages, and no two are equal.
    bool write() {
        test::subject_rows changes;
        for (int i = 0; i < (Subject::is_write_once ? 5 : 15); ++i) {
            ++changes_;
            const std::uint64_t key =
                Subject::is_write_once ? changes_ : uniform_below(random_, 300);
            const std::size_t size = uniform_below(random_, i == 0 ? 6'000U : 300U);
            test::subject_value& value =
                changes[std::to_string(1'000 + key) + std::string(30, 'k')];
            if (Subject::is_write_once || i % 5 != 4)
                value = std::to_string(changes_) + std::string(size, 'v');
        }
        const bool is_durable = subject_.has_value() && subject_->write(changes);
        for (const auto& [key, value] : changes) {
            rows_[key] = value;
            if (!is_durable) unknown_.insert(key);
        }
        return is_durable;
    }

    void read(flip_result& result) {
        if (!subject_.has_value()) return;
        // An error may be sticky, and would hide the wrong reads of whatever comes second.
        const bool scans_first = uniform_below(random_, 2) == 0;
        if (scans_first) scan(*subject_, result);
        for (const auto& [key, value] : rows_) {
            if (unknown_.contains(key)) continue;
            const auto found = subject_->get(key);
            if (found.has_value())
                result.expect(*found == value, (*found ? "another value: " : "absent: ") + key);
            else
                result.is_reported = true;
        }
        if (!scans_first) scan(*subject_, result);
    }
    void scan(Subject& subject, flip_result& result) {
        if constexpr (!Subject::is_write_once) {
            using rows = std::vector<std::pair<std::string, std::string>>;
            rows expected;
            for (const auto& [key, value] : rows_)
                if (value.has_value() && !unknown_.contains(key))
                    expected.emplace_back(key, *value);
            rows found;
            const bool has_ended = subject.scan([&](const auto& key, const auto& value) {
                if (!unknown_.contains(key)) found.emplace_back(key, value);
            });
            if (!has_ended) {
                result.is_reported = true;
                expected.resize(std::min(expected.size(), found.size()));
            }
            result.expect(found == expected, has_ended ? "a scan" : "a scan before its error");
        }
    }

    std::string ending_;
    flip_time time_;
    rng random_{test::seed(), "rows"};
    test::temporary_folder folder_;
    test::sqlite_disk disk_{test::seed()};
    std::optional<Subject> subject_;
    test::subject_rows rows_;
    std::set<std::string> unknown_;  // A write of these keys has failed.
    std::uint64_t changes_ = 0;
    test::sqlite_disk::image filled_;
    test::subject_rows filled_rows_;
};

/// Raft keeps its entries, votes and snapshots in a `record_log`.
class record_log_flips {
public:
    record_log_flips(std::string ending, flip_time time)
        : ending_(std::move(ending)), time_(time) {}

    flip_result run() {
        sim::disk disk{rng(random_())};
        std::optional<log> opened = log::open(disk, "log", options).value();
        fill(*opened);
        if (time_ == flip_time::at_rest) opened.reset();
        std::vector<std::string> names;
        for (const auto& file : std::vector(disk.list("log").value()))
            if (file.name.ends_with(ending_)) names.push_back("log/" + file.name);
        flip_result result;
        result.place = names.at(uniform_below(random_, names.size()));
        // Only a durable bit can flip, and the log does not sync all that it writes.
        REQUIRE(disk.sync(result.place).has_value());
        disk.corrupt(result.place);
        if (opened.has_value()) read(*opened, result);
        opened.reset();
        if (auto again = log::open(disk, "log", options))
            read(*again, result);
        else
            result.is_reported = true;
        return result;
    }

private:
    using log = record_log<sim::disk>;
    static inline const record_log_options options{.segment_bytes = 1'000};
    static constexpr std::uint64_t covered = 10;
    static constexpr std::uint64_t last = 60;

    /// Number 0 is the snapshot.
    static std::vector<std::byte> content(std::uint64_t number) {
        return {(number * 37 + 99) % 100, static_cast<std::byte>(number)};
    }
    void fill(log& l) {
        for (std::uint64_t number = 1; number <= last; ++number) {
            REQUIRE(l.append(content(number)).has_value());
            if (number == last || uniform_below(random_, 3) == 0) REQUIRE(l.sync().has_value());
            if (number != 2 * covered) continue;
            REQUIRE(l.begin_snapshot(covered).has_value());
            REQUIRE(l.add_to_snapshot(content(0)).has_value());
            REQUIRE(l.finish_snapshot().has_value());
        }
    }
    static void read(log& l, flip_result& result) {
        result.expect(l.covered() == covered && l.next() == last + 1, "the numbers");
        const auto snapshot = l.read_snapshot();
        if (snapshot.has_value()) result.expect(*snapshot == content(0), "the snapshot");
        std::uint64_t previous = covered;
        const auto replayed =
            l.replay([&](std::uint64_t number, std::span<const std::byte> record) {
                result.expect(number == ++previous && std::ranges::equal(record, content(number)),
                              "a record");
            });
        if (replayed.has_value()) result.expect(previous == last, "the last records");
        if (!snapshot.has_value() || !replayed.has_value()) result.is_reported = true;
    }

    std::string ending_;
    flip_time time_;
    rng random_{test::seed(), "records"};
};

/// A `file_mark` opens its file for each call, so there is only one time for a flip.
class mark_flips {
public:
    mark_flips() : mark_(adapt::file_mark::create(folder_.path() / "mark").value()) {}
    explicit mark_flips(adapt::mark_format format)
        : mark_(adapt::file_mark::create(folder_.path() / "mark", format).value()) {}

    flip_result run() {
        // Storing takes two real syncs.
        if (runs_++ % 100 == 0) store();
        const std::size_t bit = uniform_below(random_, 8 * text_.size());
        std::string flipped = text_;
        flipped[bit / 8] = static_cast<char>(flipped[bit / 8] ^ (1 << (bit % 8)));
        std::fstream(mark_.path(), std::ios::in | std::ios::out | std::ios::binary) << flipped;
        const auto loaded = mark_.load();
        flip_result result{.place = flipped, .wrong = {}, .is_reported = !loaded.has_value()};
        if (loaded.has_value()) result.expect(*loaded == stored_, "another mark");
        return result;
    }

private:
    void store() {
        stored_ += std::chrono::milliseconds(uniform_below(random_, 1'000'000'000));
        REQUIRE(mark_.store(stored_).has_value());
        std::ifstream in(mark_.path(), std::ios::binary);
        text_.assign(std::istreambuf_iterator<char>(in), {});
    }

    rng random_{test::seed(), "marks"};
    test::temporary_folder folder_;
    adapt::file_mark mark_;
    sys_milliseconds stored_{std::chrono::milliseconds(1'770'076'800'000)};
    std::string text_;
    std::uint64_t runs_ = 0;
};

/// Counts the results of so many flips as "harmless", "reported" and "wrong". The first wrong reads go to `examples`.
template <class Flips, class... Args>
test::fault_counts count_flips(int flips, std::string& examples, const Args&... args) {
    Flips subject(args...);
    test::fault_counts counts{{"harmless", 0}, {"reported", 0}, {"wrong", 0}};
    for (int i = 0; i < flips; ++i) {
        const flip_result result = subject.run();
        if (result.wrong.empty())
            ++counts[result.is_reported ? "reported" : "harmless"];
        else if (++counts["wrong"] <= 5)
            examples += result.place + ": " + result.wrong + '\n';
    }
    return counts;
}

struct kind_of_file {
    const char* name;
    test::fault_counts (*count)(int, std::string&, const std::string& ending, const flip_time&);
    const char* ending;
    bool is_redundant = false;  ///< Its damage costs no data, so it is not reported.
};

template <class Flips>
constexpr auto flips_of = count_flips<Flips, std::string, flip_time>;

constexpr std::array kinds_of_file{
    kind_of_file{"state", flips_of<sqlite_flips<test::state_subject>>, ".sqlite"},
    kind_of_file{"state's log", flips_of<sqlite_flips<test::state_subject>>, "-wal"},
    kind_of_file{"store", flips_of<sqlite_flips<test::store_subject>>, ".sqlite"},
    kind_of_file{"store's log", flips_of<sqlite_flips<test::store_subject>>, "-wal"},
    kind_of_file{"calls", flips_of<sqlite_flips<test::calls_subject>>, ".sqlite"},
    kind_of_file{"calls' log", flips_of<sqlite_flips<test::calls_subject>>, "-wal"},
    kind_of_file{"segment", flips_of<record_log_flips>, ".log"},
    kind_of_file{"snapshot", flips_of<record_log_flips>, ".snapshot"},
    kind_of_file{"durable", flips_of<record_log_flips>, "durable", true},
};

void check_flips(int flips) {
    std::string examples;
    const auto check = [&](const std::string& name, test::fault_counts counts) {
        test::print_counts(name, counts);
        INFO(name << '\n' << std::exchange(examples, {}));
        CHECK(counts["wrong"] == 0);
        return counts["reported"];
    };
    for (const kind_of_file& kind : kinds_of_file) {
        const std::string name = kind.name;
        const std::uint64_t reported =
            check(name + " at rest", kind.count(flips, examples, kind.ending, flip_time::at_rest)) +
            check(name + " while open",
                  kind.count(flips, examples, kind.ending, flip_time::while_open));
        INFO(name);
        CHECK((reported == 0) == kind.is_redundant);
    }
    CHECK(check("mark", count_flips<mark_flips>(flips, examples)) > 0);
}

}  // namespace

TEST_CASE("no flipped bit in any kind of file gives a wrong read") { check_flips(30); }

// In SQLite's file format, byte 18 is the write version. SQLite treats a file as read-only if that is above 2.
TEMPLATE_TEST_CASE("a file whose damaged header forbids all writes does not open", "",
                   test::state_subject, test::store_subject, test::calls_subject) {
    const test::temporary_folder folder;
    test::sqlite_disk disk(test::seed());
    const auto opens = [&] {
        return TestType::open(folder.path().string(), disk.name()).has_value();
    };
    REQUIRE(opens());
    REQUIRE(opens());
    test::sqlite_disk::image files = disk.copy();
    for (auto& [name, bytes] : files)
        if (name.ends_with(".sqlite")) bytes.at(18) ^= std::byte{0x20};
    disk.restore(files);
    CHECK_FALSE(opens());
}

TEST_CASE("the flips find wrong reads in a file without a checksum") {
    std::string examples;
    test::fault_counts counts = count_flips<mark_flips>(2'000, examples, adapt::mark_format::plain);
    test::print_counts("plain mark", counts);
    CHECK(counts["wrong"] > 0);
}

TEST_CASE("none of 2,000 flipped bits in each kind of file gives a wrong read", "[.sweep]") {
    check_flips(static_cast<int>(test::seeds_or(2'000)));
}
