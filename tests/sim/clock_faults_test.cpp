// SPDX-License-Identifier: BSL-1.0

#include <coterie/sim/clock_faults.hpp>

#include <chrono>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/sim/draw_script.hpp>
#include <coterie/sim/fault.hpp>
#include <coterie/sim/fault_kind.hpp>
#include <coterie/sim/nemesis.hpp>
#include <coterie/sim/node.hpp>
#include <coterie/sim/parse_fault_script.hpp>
#include <coterie/sim/scenario_setup.hpp>
#include <coterie/sim/world.hpp>
#include <coterie/trace/node_id.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

namespace {

using namespace coterie;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

constexpr hours one_year(365 * 24);

/// Records the wall time at each start.
struct boot_recorder {
    boot_recorder(sim::node& self, std::vector<wall_time>& boots) {
        boots.push_back(self.wall_now());
    }
};

struct three_clocks {
    three_clocks() {
        for (const std::string& name : names) world.add<boot_recorder>(name, boots);
    }
    void run_script(std::string_view text) {
        sim::run_script(world, sim::parse_fault_script(text).value());
    }
    [[nodiscard]] std::chrono::nanoseconds error(trace::node_id id) {
        return world.at(id).wall_now() - world.wall_now();
    }

    std::vector<std::string> names = sim::node_names(3);
    std::vector<wall_time> boots;
    sim::world world{1};
};

bool is_wrong_clock(const sim::fault& f) {
    return f.kind == sim::fault_kind::clock_offset || f.kind == sim::fault_kind::clock_reset;
}

/// Names the class of a clock fault.
std::string class_of(const sim::fault& f) {
    if (f.kind == sim::fault_kind::clock_reset) return "1970";
    const std::string direction = f.offset > seconds(0) ? " ahead" : " behind";
    const std::chrono::nanoseconds size = std::chrono::abs(f.offset);
    if (size < minutes(1)) return "seconds" + direction;
    return (size < one_year ? "less than a year" : "years") + direction;
}

}  // namespace

TEST_CASE("an offset counts from the true time, ends in time, and leaves the steady clock alone") {
    three_clocks c;
    const steady_time steady = c.world.at(0).now();
    c.run_script("at 1s clock n1 offset 30y\nat 2s clock n1 offset -1.5d for 2s");
    c.world.run_for(milliseconds(1500));
    CHECK(c.error(0) == 30 * one_year);
    c.world.run_for(seconds(2));
    CHECK(c.error(0) == -hours(36));
    c.world.run_for(seconds(1));
    CHECK(c.error(0) == seconds(0));
    CHECK(c.world.at(0).now() == steady + milliseconds(4500));
}

TEST_CASE("a node boots in 1970, and its clock runs from there") {
    three_clocks c;
    c.run_script("at 1s clock n1 reset for 5s\nat 1s restart n1");
    c.world.run_for(seconds(3));
    CHECK(c.boots.back() == wall_time());
    CHECK(c.world.at(0).wall_now() == wall_time(seconds(2)));
    c.world.run_for(seconds(4));
    CHECK(c.error(0) == seconds(0));
}

TEST_CASE("calm corrects offsets and resets before it restarts nodes, and keeps steps") {
    three_clocks c;
    c.run_script(
        "at 1s clock n1 offset 1y\nat 1s clock n2 reset\nat 1s crash n2\n"
        "at 1s clock n3 step 1h\nfrom 2s calm");
    c.world.run_for(seconds(3));
    CHECK(c.error(0) == seconds(0));
    CHECK(c.boots.back() == c.world.wall_now() - seconds(1));
    CHECK(c.error(2) == hours(1));
}

TEST_CASE("steps of centuries saturate, and NTP corrects them") {
    three_clocks c;
    for (int i = 0; i < 10; ++i) {
        c.world.step_clock(0, 100 * one_year);
        c.world.step_clock(1, -100 * one_year);
    }
    c.world.run_for(seconds(1));
    CHECK(c.world.at(0).wall_now() == wall_time::max());
    CHECK(c.world.at(1).wall_now() < wall_time(-290 * one_year));
    c.world.discipline_clock(0);
    c.world.discipline_clock(1);
    c.world.run_for(minutes(10));
    CHECK(std::chrono::abs(c.error(0)) < milliseconds(128));
    CHECK(std::chrono::abs(c.error(1)) < milliseconds(128));
}

TEST_CASE("an error of years is slewed at the largest rate if NTP may not step") {
    three_clocks c;
    const hours years = GENERATE(range(1, 6)) * one_year;
    c.world.step_clock(0, years);
    c.world.discipline_clock(0, {.step_above = std::chrono::nanoseconds::max()});
    c.world.run_for(seconds(10));
    CHECK(c.error(0) == years - milliseconds(5));
}

TEST_CASE("random clock faults cover every class, and leave the other faults as they are") {
    rng random(test::seed(), "clock faults");
    const std::vector<std::string> names = sim::node_names(3);
    const sim::clock_fault_profile profile;
    std::set<std::string> seen;
    for (int round = 0; round < 100; ++round) {
        const sim::fault_script before = sim::draw_script({}, names, random);
        sim::fault_script script = before;
        sim::add_clock_faults(script, profile, names, random);
        INFO(to_string(script));
        REQUIRE(sim::parse_fault_script(to_string(script), names) == script);
        REQUIRE(script.faults.back().kind == sim::fault_kind::calm);
        for (auto f = script.faults.begin(); f != script.faults.end(); ++f) {
            if (!is_wrong_clock(*f)) continue;
            seen.insert(class_of(*f));
            if (f->amount < milliseconds(10)) seen.insert("glitch");
            if (f[1] == sim::fault{.at = f->at, .kind = sim::fault_kind::restart, .node = f->node})
                seen.insert(f->kind == sim::fault_kind::clock_reset ? "boot in 1970" : "boot");
            if (f->kind == sim::fault_kind::clock_reset) continue;
            CHECK(std::chrono::abs(f->offset) >= profile.min_offset);
            CHECK(std::chrono::abs(f->offset) <= profile.max_offset);
        }
        std::erase_if(script.faults, is_wrong_clock);
        CHECK(script == before);
    }
    CHECK(seen == std::set<std::string>{"1970", "boot", "boot in 1970", "glitch",
                                        "less than a year ahead", "less than a year behind",
                                        "seconds ahead", "seconds behind", "years ahead",
                                        "years behind"});
}

TEST_CASE("as many clocks are wrong at once as the profile allows, and none in the end") {
    const std::uint32_t allowed = GENERATE(1U, 2U);
    three_clocks c;
    sim::fault_script script;
    sim::add_clock_faults(script, {.between = milliseconds(100), .max_wrong = allowed}, c.names,
                          rng(1));
    sim::run_script(c.world, script);
    std::set<std::uint32_t> counts;
    std::uint32_t wrong = 0;
    while (c.world.now() <= steady_time(seconds(30))) {
        c.world.run_for(milliseconds(10));
        wrong = 0;
        for (trace::node_id id = 0; id < 3; ++id) wrong += c.error(id) != seconds(0) ? 1U : 0U;
        counts.insert(wrong);
    }
    CHECK(*counts.rbegin() == allowed);
    CHECK(wrong == 0);
}
