// SPDX-License-Identifier: BSL-1.0

// Whether the bytes of a struct open depends neither on the compiler nor on how the struct is declared.
// The expected bytes follow from docs/formats.md.

#include <compare>  // IWYU pragma: keep
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <limits>
#include <string>
#include <type_traits>
#include <unordered_map>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "core/bytes.hpp"
#include "support/catch.hpp"
#include "support/struct_kinds.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
namespace kinds = test::struct_kinds;

namespace {

/// Returns a value for each subset of the fields, in which those fields differ from their defaults.
template <class Line>
std::vector<Line> every_line() {
    std::vector<Line> lines(16);
    for (std::size_t subset = 0; subset < lines.size(); ++subset) {
        if ((subset & 1U) != 0) lines[subset].tags.push_back(7);
        if ((subset & 2U) != 0) lines[subset].item.clear();
        if ((subset & 4U) != 0) lines[subset].amount = 0;
        if ((subset & 8U) != 0) lines[subset].discount = 5;
    }
    return lines;
}

template <class Line>
struct invoice {
    std::vector<Line> lines;
    std::unordered_map<int, Line> by_shelf;
    Line trailing_default;
    COTERIE_FIELDS(lines, by_shelf, trailing_default)
    bool operator==(const invoice&) const = default;
};

template <class Line>
invoice<Line> sample_invoice() {
    invoice<Line> sample;
    sample.lines = every_line<Line>();
    sample.by_shelf[1] = sample.lines.front();
    sample.by_shelf[2] = sample.lines.back();
    return sample;
}

template <class Line>
crdt::g_set<Line> sample_set() {
    crdt::g_set<Line> sample;
    for (const Line& line : every_line<Line>()) (void)sample.add(line);
    return sample;
}

void write_with_each_kind(const std::filesystem::path& path) {
    std::ofstream file(path);
    kinds::for_each([&]<class Line>(const char* kind, const Line&) {
        file << kind << ' ' << test::to_hex(encode(sample_invoice<Line>())) << ' '
             << test::to_hex(crdt::seal(sample_set<Line>())) << '\n';
    });
}

/// Returns the number of pairs of a writer and a reader.
int read_with_each_kind(const std::filesystem::path& path) {
    std::ifstream file(path);
    int pairs = 0;
    for (std::string written_by, encoded, sealed; file >> written_by >> encoded >> sealed;) {
        kinds::for_each([&]<class Line>(const char* read_by, const Line&) {
            CAPTURE(path, written_by, read_by);
            CHECK((decode<invoice<Line>>(test::from_hex(encoded)) == sample_invoice<Line>()));
            CHECK((crdt::open<crdt::g_set<Line>>(test::from_hex(sealed)) == sample_set<Line>()));
            ++pairs;
        });
    }
    return pairs;
}

template <bool HasConstantDefaults>
struct reading {
    static constexpr bool has_constant_defaults = HasConstantDefaults;
    float value = 0;
    std::uint8_t sensor = 1;
    COTERIE_FIELDS(value, sensor)
    auto operator<=>(const reading&) const = default;
};

// Sensor 1 comes first by its bytes where it is omitted, and last where it is written.
template <class Writer, class Reader>
void check_keys_with_nan() {
    const float nan = std::numeric_limits<float>::quiet_NaN();
    crdt::g_set<Writer> set;
    crdt::lww_map<Writer, int, int, int> map;
    retry::producer_sequencer<Writer> sequencer(1);
    for (const Writer key : {Writer{nan, 0}, Writer{nan, 1}, Writer{2, 1}}) {
        (void)set.add(key);
        (void)map.assign_at(1, 1, key, 1);
        (void)sequencer.next(key);
    }
    const auto read_set = decode<crdt::g_set<Reader>>(encode(set));
    REQUIRE(read_set.has_value());
    CHECK(read_set->size() == 3);
    CHECK(read_set->contains({nan, 0}));
    CHECK(read_set->contains({nan, 1}));
    CHECK(decode<crdt::lww_map<Reader, int, int, int>>(encode(map)).value().size() == 3);

    const auto read_sequencer = decode<retry::producer_sequencer<Reader>>(encode(sequencer));
    REQUIRE(read_sequencer.has_value());
    const auto back = decode<retry::producer_sequencer<Writer>>(encode(*read_sequencer));
    CHECK(encode(back.value()) == encode(sequencer));
}

}  // namespace

TEST_CASE("each kind of struct reads what each kind has written") {
    // ./dev check floor names a folder, in which the programs of its compilers find each other's files.
    const char* const shared = std::getenv("COTERIE_TEST_EXCHANGE");
    const test::temporary_folder own;
    const std::filesystem::path folder =
        shared != nullptr ? std::filesystem::path(shared) : own.path();
    const std::string compiler = __VERSION__;
    write_with_each_kind(folder / std::to_string(hash_of({}, compiler)));
    for (const auto& file : std::filesystem::directory_iterator(folder))
        CHECK(read_with_each_kind(file.path()) == 6 * 6);
}

TEST_CASE("each kind of struct reads any number of trailing defaults") {
    kinds::for_each([]<class Line>(const char* kind, const Line& unset) {
        for (const char* hex :
             {"00", "01 00", "02 00 03746561", "03 00 03746561 01", "04 00 03746561 01 00"}) {
            CAPTURE(kind, hex);
            CHECK((decode<Line>(test::from_hex(hex)) == unset));
        }
    });
}

TEST_CASE("the hash of a struct omits its defaults, unless they are declared to be computed") {
    kinds::for_each([]<class Line>(const char* kind, const Line& unset) {
        CAPTURE(kind);
        const bool is_computed = std::is_same_v<Line, kinds::declared_computed>;
        const auto key_bytes = test::from_hex(is_computed ? "04 00 03746561 01 00" : "00");
        CHECK(hash_of({}, unset) == hash_of({}, key_bytes));
    });
}

TEST_CASE("an aggregate has the same fingerprint on each compiler") {
    const auto fingerprint = []<class Line>(const Line& line) {
        replication::siblings<Line> value;
        REQUIRE(value.apply({.value = line}, {causality::hybrid_timestamp::from_word(1), {1, 1}})
                    .has_value());
        return value.fingerprint({1, 2});
    };
    CHECK(fingerprint(kinds::aggregate()) == fingerprint(kinds::declared_constant()));
    CHECK(fingerprint(kinds::aggregate()) != fingerprint(every_line<kinds::aggregate>().back()));
}

TEST_CASE("keys with a NaN open in the order of either kind of writer") {
    check_keys_with_nan<reading<true>, reading<false>>();
    check_keys_with_nan<reading<false>, reading<true>>();
}

TEST_CASE("a key is a duplicate also if only one of its copies has its trailing default") {
    using key = reading<true>;
    // The keys are {NaN}, and {NaN, sensor}.
    const auto is_set = [](const std::string& sensor) {
        return decode<crdt::g_set<key>>(test::from_hex("02 010000c07f 020000c07f" + sensor))
            .has_value();
    };
    const auto is_sequencer = [](const std::string& sensor) {
        const auto bytes = test::from_hex("00 01 02 010000c07f 01 020000c07f" + sensor + "01");
        return decode<retry::producer_sequencer<key>>(bytes).has_value();
    };
    CHECK(is_set("02"));
    CHECK_FALSE(is_set("01"));
    CHECK(is_sequencer("02"));
    CHECK_FALSE(is_sequencer("01"));
}
