// SPDX-License-Identifier: BSL-1.0
//
// The default and each field set alone work through a failure. An invalid value is refused by its name.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/option_rows.hpp"

using namespace coterie;

TEST_CASE("options of a record log") {
    using log = record_log<sim::disk>;
    test::option_rows<record_log_options> good, bad;
    SET_ALONE(good, segment_bytes) = 0;
    SET_ALONE(good, segment_bytes) = 100;
    SET_ALONE(good, max_record_bytes) = 50;
    SET_ALONE(good, max_record_bytes) = 1U << 30;
    SET_ALONE(good, max_collected_bytes) = 100;
    SET_ALONE(good, create) = false;
    SET_ALONE(good, key) = {.k0 = 1, .k1 = 2};
    SET_ALONE(good, defer_repair) = true;
    test::check_good(good, [](const record_log_options& o) {
        sim::disk disk(rng(1));
        const std::vector<std::byte> record(50);
        REQUIRE(log::open(disk, "log").has_value());
        for (std::uint64_t life = 0; life < 3; ++life) {
            auto opened = log::open(disk, "log", o);
            REQUIRE(opened.has_value());
            CHECK(opened->append(record).value() == life + 1);
            REQUIRE(opened->sync().has_value());
            REQUIRE(opened->append(record).has_value());
            disk.crash();
        }
    });

    SET_ALONE(bad, segment_bytes) = std::uint64_t{5} << 30;
    SET_ALONE(bad, max_record_bytes) = std::uint64_t{2} << 30;
    SET_ALONE(bad, max_collected_bytes) = std::uint64_t{5} << 30;
    test::check_bad(bad, [](const record_log_options& o, const std::string& text) {
        sim::disk disk(rng(1));
        const auto opened = log::open(disk, "log", o);
        REQUIRE_FALSE(opened.has_value());
        CHECK(opened.error().code == record_log_errc::bad_option);
        CHECK(to_string(opened.error()) == "bad option: " + text);
    });
}

TEST_CASE("a record above max_collected_bytes is too large, since no write makes room for it") {
    sim::disk disk(rng(1));
    auto log = record_log<sim::disk>::open(disk, "log", {.max_collected_bytes = 100}).value();
    CHECK(log.append(std::vector<std::byte>(101)).error().code ==
          record_log_errc::record_too_large);
    CHECK(log.append(std::vector<std::byte>(100)).has_value());
}
