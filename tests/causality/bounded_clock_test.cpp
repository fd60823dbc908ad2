// SPDX-License-Identifier: BSL-1.0
#include <coterie/causality/bounded_clock.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <compare>
#include <cstdint>
#include <limits>
#include <random>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>

#include "support/catch.hpp"
#include "support/clocks.hpp"
#include "support/seed.hpp"

using namespace std::chrono_literals;
using namespace coterie;
using coterie::causality::bounded_clock;
using coterie::causality::bounded_clock_options;
using coterie::causality::clock_error_bound;
using coterie::causality::clock_error_source;
using coterie::causality::clock_interval;
using coterie::causality::clock_status;
using coterie::causality::kernel_clock_error;
using coterie::causality::manual_clock_error;
using coterie::test::millisecond_clock;
using coterie::test::second_clock;
using coterie::test::some_day;

namespace {

using std::chrono::nanoseconds;

constexpr auto synchronised = clock_status::synchronised;
constexpr clock_error_bound ten_ms{
    .status = synchronised, .max_error = 10ms, .drift_per_second = 500us};

static_assert(clock_error_source<kernel_clock_error> && clock_error_source<manual_clock_error&>);
static_assert(!clock_error_source<const manual_clock_error&> && !clock_error_source<manual_clock>);

/// A bounded clock of which a test holds all parts.
struct workbench {
    manual_clock wall{some_day};
    manual_steady_clock steady{steady_time(1h)};
    manual_clock_error error{ten_ms};
    bounded_clock<manual_clock&, manual_clock_error&, manual_steady_clock&> clock;

    explicit workbench(const bounded_clock_options& options = {})
        : clock(options, wall, error, steady) {}

    void advance(nanoseconds d) {
        wall.advance(d);
        steady.advance(d);
    }
};

constexpr clock_interval within(wall_time t, nanoseconds error,
                                clock_status status = synchronised) {
    return {t - error, t + error, status};
}

constexpr clock_interval in_a_constant() {
    bounded_clock<manual_clock, manual_clock_error, manual_steady_clock> clock(
        {}, manual_clock(some_day), manual_clock_error(ten_ms));
    return clock.now();
}
static_assert(in_a_constant() == within(some_day, 10ms));

}  // namespace

TEST_CASE("a clock's status has a text") {
    CHECK(to_string(clock_status::synchronised) == "synchronised");
    CHECK(to_string(clock_status::not_synchronised) == "not synchronised");
    CHECK(to_string(clock_status::unknown) == "unknown");
    CHECK(to_string(clock_status::drift_only) ==
          "drift only: the time daemon seems to write no error, so set additional_error");
    CHECK(to_string(static_cast<clock_status>(9)) == "not a clock status");
}

TEST_CASE("the bounds are the error on both sides, widened by drift since it was read") {
    workbench b({.cache_for = 10s});
    CHECK(b.clock.last_read() == clock_error_bound{});
    CHECK(b.clock.now() == within(some_day, 10ms));
    CHECK(b.clock.last_read() == ten_ms);
    b.error.set({synchronised, 1ms, 0ns});
    b.advance(2s);
    CHECK(b.clock.now() == within(some_day + 2s, 11ms));
    b.advance(1ns);  // what drifts is rounded up
    CHECK(b.clock.now() == within(some_day + 2s + 1ns, 11ms + 1ns));
    b.advance(8s - 2ns);
    CHECK(b.clock.now() == within(some_day + 10s - 1ns, 15ms));
    CHECK(b.error.reads() == 1);
    b.advance(1ns);
    CHECK(b.clock.now() == within(some_day + 10s, 1ms));
    CHECK(b.error.reads() == 2);
    b.advance(9s);
    CHECK(b.clock.now() == within(some_day + 19s, 1ms));
    CHECK(b.error.reads() == 2);
}

TEST_CASE("with no cache the error is read each time") {
    workbench b({.cache_for = 0ns});
    for (std::uint64_t i = 0; i < 5; ++i) {
        CHECK(b.clock.now() == within(some_day, 10ms));
        CHECK(b.error.reads() == i + 1);
    }
    b.error.set({synchronised, 1ms, 0ns});
    CHECK(b.clock.now() == within(some_day, 1ms));
}

TEST_CASE("a step of the wall clock is within the bounds, and a long one asks anew") {
    workbench b;
    CHECK(b.clock.now() == within(some_day, 10ms));
    b.wall.advance(999'999ns);
    CHECK(b.clock.now() == within(some_day + 999'999ns, 10'999'999ns));
    b.wall.step_back(2 * 999'999ns);
    CHECK(b.clock.now() == within(some_day - 999'999ns, 10'999'999ns));
    CHECK(b.error.reads() == 1);
    b.error.set({synchronised, 20ms, 0ns});
    b.wall.step_back(1ns);
    CHECK(b.clock.now() == within(some_day - 1ms, 20ms));
    CHECK(b.error.reads() == 2);
    b.wall.advance(1ms);
    CHECK(b.clock.now() == within(some_day, 20ms));
    CHECK(b.error.reads() == 3);
    // A wall clock that stands still while steady time passes, and one that goes back meanwhile.
    b.steady.advance(400us);
    CHECK(b.clock.now() == within(some_day, 20ms + 400us));
    b.wall.step_back(300us);
    CHECK(b.clock.now() == within(some_day - 300us, 20ms + 700us));
    b.steady.advance(300us);
    CHECK(b.clock.now() == within(some_day - 300us, 20ms));
    CHECK(b.error.reads() == 4);
    // To the ends of time and back.
    b.wall.set(wall_time::max());
    CHECK(b.clock.now() == clock_interval{wall_time::max() - 20ms, wall_time::max(), synchronised});
    b.wall.set(wall_time::min());
    CHECK(b.clock.now() == clock_interval{wall_time::min(), wall_time::min() + 20ms, synchronised});
    CHECK(b.error.reads() == 6);
}

TEST_CASE("a clock that nothing disciplines says so, at once or when it is asked next") {
    workbench b;
    b.error.set({clock_status::not_synchronised, 16s, 500us});
    CHECK(b.clock.now() == within(some_day, 16s, clock_status::not_synchronised));
    const auto undisciplined = b.clock.now();
    b.error.set(ten_ms);
    b.advance(100ms);
    CHECK(b.clock.now() == within(some_day + 100ms, 10ms));
    b.advance(1h);
    // The two intervals are an hour apart, so only the status keeps them from being ordered.
    CHECK(compare(undisciplined, b.clock.now()) == std::partial_ordering::unordered);
    b.error.set({});
    b.advance(100ms);
    const auto unknown = b.clock.now();
    CHECK(unknown == clock_interval{wall_time::min(), wall_time::max(), clock_status::unknown});
    CHECK(unknown == clock_interval{});
}

TEST_CASE("a source that makes no sense knows nothing") {
    const std::array senseless{clock_error_bound{synchronised, -1ns, 0ns},
                               clock_error_bound{synchronised, nanoseconds::min(), 0ns},
                               clock_error_bound{synchronised, 0ns, -1ns},
                               clock_error_bound{synchronised, 0ns, 1s + 1ns}};
    for (const auto& bound : senseless) {
        workbench b;
        b.error.set(bound);
        CHECK(b.clock.now() == clock_interval{});
        CHECK(b.clock.last_read() == clock_error_bound{});
    }
}

TEST_CASE("the widest bounds end where time does") {
    workbench b({.cache_for = nanoseconds::max()});
    b.error.set({synchronised, nanoseconds::max(), 1s});
    CHECK(b.clock.now() == clock_interval{wall_time::min() + (some_day.time_since_epoch() + 1ns),
                                          wall_time::max(), synchronised});
    b.advance(24h * 365 * 200);
    CHECK(b.clock.now().latest == wall_time::max());
    CHECK(b.clock.now().status == synchronised);
    workbench exact({.cache_for = nanoseconds::max()});
    exact.error.set({synchronised, 0ns, 0ns});
    CHECK(exact.clock.now() == within(some_day, 0ns));
}

TEST_CASE("a clock that rounds down may be as much later") {
    millisecond_clock ms{std::chrono::time_point_cast<std::chrono::milliseconds>(some_day)};
    manual_clock_error error(ten_ms);
    manual_steady_clock steady;
    bounded_clock<decltype(ms)&, manual_clock_error&, manual_steady_clock&> clock({}, ms, error,
                                                                                  steady);
    CHECK(clock.now() == clock_interval{some_day - 10ms, some_day + 11ms, synchronised});

    second_clock s{std::chrono::sys_seconds::max()};
    bounded_clock<decltype(s)&, manual_clock_error&, manual_steady_clock&> far({}, s, error,
                                                                               steady);
    CHECK(far.now().latest == wall_time::max());
    CHECK(far.now().earliest == wall_time::max() - 10ms);
    s.set(std::chrono::sys_seconds::min());
    CHECK(far.now().earliest == wall_time::min());
    s.set(std::chrono::time_point_cast<std::chrono::seconds>(some_day));
    CHECK(far.now() == clock_interval{some_day - 10ms, some_day + 1010ms, synchronised});
}

TEST_CASE("intervals are in order where they do not overlap, and both are vouched for") {
    const auto t = [](int i) { return some_day + nanoseconds(i); };
    const clock_interval a{t(0), t(10), synchronised};
    const clock_interval touches{t(10), t(20), synchronised};
    const clock_interval after{t(11), t(20), synchronised};
    CHECK(compare(a, a) == std::partial_ordering::equivalent);
    CHECK(compare(a, touches) == std::partial_ordering::unordered);
    CHECK(compare(a, after) == std::partial_ordering::less);
    CHECK(compare(after, a) == std::partial_ordering::greater);
    CHECK(happened_before(a, after));
    CHECK_FALSE(happened_before(after, a));
    CHECK_FALSE(happened_before(a, touches));
    CHECK_FALSE(happened_before(a, a));
    const bool reads_well =
        a <= after && after >= a && a <= a && !(a <= touches) && !(a >= touches);
    CHECK(reads_well);
    for (const auto status :
         {clock_status::unknown, clock_status::not_synchronised, clock_status::drift_only}) {
        auto doubtful = after;
        doubtful.status = status;
        CHECK(compare(a, doubtful) == std::partial_ordering::unordered);
        CHECK(compare(doubtful, a) == std::partial_ordering::unordered);
        CHECK_FALSE(happened_before(a, doubtful));
        doubtful = a;
        doubtful.status = status;
        CHECK_FALSE(happened_before(doubtful, after));
        CHECK(compare(a, doubtful) == std::partial_ordering::unordered);
        CHECK(compare(doubtful, doubtful) == std::partial_ordering::equivalent);
    }
}

TEST_CASE("the order of intervals is a partial order") {
    std::mt19937_64 random(test::seed());
    std::vector<clock_interval> some;
    for (int i = 0; i < 60; ++i) {
        const wall_time from = some_day + nanoseconds(random() % 30);
        some.push_back({from, from + nanoseconds(random() % 8),
                        random() % 5 == 0 ? clock_status::not_synchronised : synchronised});
    }
    bool holds = true;
    for (const auto& a : some) {
        for (const auto& b : some) {
            holds = holds && ((compare(a, b) == 0) == (a == b)) && ((a <= b) == (b >= a));
            if (!happened_before(a, b)) continue;
            for (const auto& c : some)
                holds = holds && (!happened_before(b, c) || happened_before(a, c));
        }
    }
    CHECK(holds);
}

TEST_CASE("a step is the difference of what the clocks moved, however far that was") {
    __extension__ using big = __int128;
    std::mt19937_64 random(test::seed());
    const auto any_time = [&random] {
        const auto near = static_cast<std::int64_t>(random() % 4);
        switch (random() % 4) {
            case 0: return std::numeric_limits<std::int64_t>::max() - near;
            case 1: return std::numeric_limits<std::int64_t>::min() + near;
            case 2: return near - 2;
            default: return static_cast<std::int64_t>(random());
        }
    };
    for (int round = 0; round < 20'000; ++round) {
        const std::array t{any_time(), any_time(), any_time(), any_time()};
        const big moved = big{t[1]} - t[0];
        const big elapsed = t[3] < t[2] ? big{t[2]} - t[3] : big{t[3]} - t[2];
        const big step = moved < elapsed ? elapsed - moved : moved - elapsed;
        const big most = nanoseconds::max().count();
        REQUIRE(causality::detail::stepped(
                    wall_time(nanoseconds(t[0])), wall_time(nanoseconds(t[1])),
                    steady_time(nanoseconds(t[2])), steady_time(nanoseconds(t[3])))
                    .count() == std::min(step, most));
    }
}

TEST_CASE("a commit waits until its timestamp is surely past") {
    workbench w({.cache_for = 0ns});
    w.error.set({synchronised, 7ms, 0ns});
    const clock_interval now = w.clock.now();
    REQUIRE(now == within(some_day, 7ms));
    CHECK(w.clock.commit_wait(now).value() == 14ms + 1ns);
    CHECK(w.clock.commit_wait(now.earliest - 1ns).value() == 0ns);
    CHECK(w.clock.commit_wait(now.earliest).value() == 1ns);
    CHECK(w.clock.commit_wait(wall_time::min()).value() == 0ns);
    CHECK(w.clock.commit_wait(some_day + 1s).value() == 1s + 7ms + 1ns);
    w.error.set({synchronised, 0ns, 0ns});
    CHECK(w.clock.commit_wait(w.clock.now()).value() == 1ns);
}

TEST_CASE("a commit wait fails if its clock or its timestamp has no bound") {
    using coterie::unexpected;
    workbench w({.cache_for = 0ns});
    for (const auto status :
         {clock_status::unknown, clock_status::not_synchronised, clock_status::drift_only}) {
        w.error.set({status, 7ms, 0ns});
        const clock_interval doubtful = w.clock.now();
        CHECK(w.clock.commit_wait(within(some_day, 7ms)) == unexpected(status));
        CHECK(w.clock.commit_wait(wall_time::min()) == unexpected(status));

        w.error.set({synchronised, 7ms, 0ns});
        CHECK(w.clock.commit_wait(doubtful) == unexpected(status));
        CHECK(w.clock.commit_wait(w.clock.now()).has_value());
    }
    CHECK(w.clock.commit_wait(clock_interval().latest) == unexpected(clock_status::unknown));
    w.error.set({synchronised, nanoseconds::max(), 0ns});
    CHECK(w.clock.commit_wait(some_day) == unexpected(clock_status::unknown));
}

TEST_CASE("after the commit wait the timestamp is past by every clock within its bounds") {
    std::mt19937_64 random(test::seed());
    const auto any = [&random](nanoseconds most) {
        return nanoseconds(
            static_cast<std::int64_t>(random() % (static_cast<std::uint64_t>(most.count()) + 1)));
    };
    for (int run = 0; run < 200; ++run) {
        // Two clocks, each wrong by its own error at most; one drifts forward, the other back.
        workbench a({.cache_for = 1h}), b({.cache_for = 1h});
        for (workbench* const w : {&a, &b}) {
            const nanoseconds error = any(10ms);
            w->error.set({synchronised, error, 500us});
            w->wall.set(some_day + any(2 * error) - error);
        }
        wall_time truth = some_day;
        const auto pass = [&](nanoseconds d) {
            truth += d;
            a.advance(d + d / 2'500);
            b.advance(d - d / 2'500);
        };
        const auto stamp = a.clock.now();
        REQUIRE(b.clock.now().latest >= truth);
        for (auto wait = a.clock.commit_wait(stamp).value(); wait > 0ns;
             wait = a.clock.commit_wait(stamp).value()) {
            pass(wait);
        }
        pass(any(20ms));
        REQUIRE(truth > stamp.latest);
        const auto there = b.clock.now();
        REQUIRE(there.earliest <= truth);
        REQUIRE(there.latest >= truth);
        REQUIRE_FALSE(happened_before(there, stamp));
    }
}

#ifdef __linux__

TEST_CASE("what adjtimex says is read in its units") {
    using causality::detail::bound_of;
    constexpr std::int64_t ppm500 = 32'768'000;
    constexpr std::int64_t most = std::numeric_limits<std::int64_t>::max();
    CHECK(bound_of(TIME_OK, 0, 1'234, ppm500) == clock_error_bound{synchronised, 1'234us, 500us});
    CHECK(bound_of(TIME_INS, STA_INS, 5, ppm500).status == synchronised);
    for (const int status : {STA_UNSYNC, STA_CLOCKERR, STA_UNSYNC | STA_NANO}) {
        CHECK(bound_of(TIME_OK, static_cast<unsigned>(status), 5, ppm500).status ==
              clock_status::not_synchronised);
    }
    CHECK(bound_of(TIME_ERROR, 0, 16'000'000, ppm500) ==
          clock_error_bound{clock_status::not_synchronised, 16s, 500us});
    CHECK(bound_of(TIME_OK, STA_NANO, 5, 1) == clock_error_bound{synchronised, 5us, 1ns});
    CHECK(bound_of(TIME_OK, 0, 0, 0) == clock_error_bound{synchronised, 0ns, 0ns});
    CHECK(bound_of(TIME_OK, 0, 0, std::int64_t{1'000'000} << 16).drift_per_second == 1s);
    CHECK(bound_of(TIME_OK, 0, most / 1000, 0).status == synchronised);
    CHECK(bound_of(-1, 0, 5, ppm500) == clock_error_bound{});
    CHECK(bound_of(TIME_OK, 0, -1, ppm500) == clock_error_bound{});
    CHECK(bound_of(TIME_OK, 0, 5, -1) == clock_error_bound{});
    CHECK(bound_of(TIME_OK, 0, most / 1000 + 1, ppm500) == clock_error_bound{});
    CHECK(bound_of(TIME_OK, 0, 5, (std::int64_t{1'000'000} << 16) + 1) == clock_error_bound{});
}

TEST_CASE(
    "a kernel that chronyd disciplines without rtcsync is synchronised, if its error is to "
    "decide") {
    using causality::detail::bound_of;
    constexpr std::int64_t ppm500 = 32'768'000;
    constexpr causality::kernel_clock_options by_error{.rule =
                                                           causality::kernel_clock_rule::max_error};
    // The flag is never cleared, so adjtimex always returns TIME_ERROR; the error is kept up to date.
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC, 1'234, ppm500).status == clock_status::not_synchronised);
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC, 1'234, ppm500, by_error) ==
          clock_error_bound{synchronised, 1'234us, 500us});
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC, 15'999'999, ppm500, by_error).status == synchronised);
    // A kernel that nobody disciplines, or no longer, or whose clock was set by hand, says 16 s.
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC, 16'000'000, ppm500, by_error).status ==
          clock_status::not_synchronised);
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC | STA_CLOCKERR, 5, ppm500, by_error).status ==
          clock_status::not_synchronised);
    CHECK(bound_of(TIME_ERROR, 0, 5, ppm500, by_error).status == clock_status::not_synchronised);
    CHECK(bound_of(TIME_ERROR, STA_UNSYNC | STA_PPSTIME, 5, ppm500, by_error).status ==
          clock_status::not_synchronised);
    CHECK(bound_of(TIME_OK, STA_PPSTIME | STA_PPSSIGNAL, 5, ppm500, by_error).status ==
          synchronised);
    CHECK(bound_of(-1, STA_UNSYNC, 5, ppm500, by_error) == clock_error_bound{});
}

TEST_CASE(
    "whatever adjtimex says, the rule by error differs from that by flag in STA_UNSYNC alone") {
    using causality::detail::bound_of;
    constexpr causality::kernel_clock_options by_error{.rule =
                                                           causality::kernel_clock_rule::max_error};
    constexpr std::int64_t ppm500 = 32'768'000;
    std::mt19937_64 random(test::seed());
    const auto is_error = [](unsigned status) {  // as the kernel decides
        const bool wants_pulse = (status & (STA_PPSFREQ | STA_PPSTIME)) != 0;
        return (status & (STA_UNSYNC | STA_CLOCKERR)) != 0 ||
               (wants_pulse && (status & STA_PPSSIGNAL) == 0);
    };
    constexpr unsigned flags[]{STA_UNSYNC,    STA_CLOCKERR, STA_PPSFREQ, STA_PPSTIME,
                               STA_PPSSIGNAL, STA_PLL,      STA_INS,     STA_NANO};
    for (int round = 0; round < 10'000; ++round) {
        unsigned status = 0;
        for (const unsigned flag : flags) status |= random() % 3 == 0 ? flag : 0U;
        const auto error = static_cast<std::int64_t>(random() % 16'000'000);
        const unsigned cleared = status & ~static_cast<unsigned>(STA_UNSYNC);
        const auto state_of = [&](unsigned s) { return is_error(s) ? TIME_ERROR : TIME_OK; };
        const auto by_flag = bound_of(state_of(cleared), cleared, error, ppm500);
        REQUIRE(bound_of(state_of(status), status, error, ppm500, by_error) == by_flag);
        const nanoseconds more(static_cast<std::int64_t>(random() % 1'000'000'000));
        auto wider =
            bound_of(state_of(cleared), cleared, error, ppm500, {.additional_error = more});
        REQUIRE(wider.max_error == by_flag.max_error + more);
        wider.max_error -= more;
        REQUIRE(wider == by_flag);
    }
    REQUIRE(bound_of(TIME_OK, 0, 5, 0, {.additional_error = nanoseconds::max()}).max_error ==
            nanoseconds::max());
}

namespace {

/// A kernel whose daemon has cleared STA_UNSYNC. Its errors are in microseconds.
struct played_kernel {
    int max_error = 0;
    int estimated_error = 0;
    causality::kernel_clock_options options{};

    [[nodiscard]] clock_error_bound read() const noexcept {
        timex answer{};
        answer.maxerror = max_error;
        answer.esterror = estimated_error;
        answer.tolerance = 500 << 16;
        return causality::detail::reading_of(TIME_OK, answer, options);
    }

    [[nodiscard]] auto clock_at(wall_time shown) const {
        using clock = bounded_clock<manual_clock, played_kernel, manual_steady_clock>;
        return clock({}, manual_clock(shown), *this);
    }
    [[nodiscard]] clock_interval interval_at(wall_time shown) const {
        return clock_at(shown).now();
    }
};

}  // namespace

// Source: timesyncd-manager.c of systemd, clockadj.c of linuxptp, and sys_timex.c of chrony.
TEST_CASE("a daemon that writes no error gives no bound until the user states the error") {
    constexpr int of_timesyncd = 0;
    constexpr int of_phc2sys = 16'000'000;
    for (const int estimated_error : {of_timesyncd, of_phc2sys}) {
        for (const int seconds_since_update : {0, 1, 32, 2048}) {
            played_kernel kernel{500 * seconds_since_update, estimated_error};
            // The clock of the first event is 10 ms ahead, and that of the second 10 ms behind.
            const clock_interval first = kernel.interval_at(some_day + 10ms);
            const clock_interval second = kernel.interval_at(some_day + 1ms - 10ms);
            CHECK(first ==
                  clock_interval{wall_time::min(), wall_time::max(), clock_status::drift_only});
            CHECK_FALSE(happened_before(second, first));
            CHECK(kernel.clock_at(some_day).commit_wait(some_day - 1h) ==
                  coterie::unexpected(clock_status::drift_only));

            kernel.options.additional_error = 50ms;
            const nanoseconds error = 50ms + 500us * seconds_since_update;
            CHECK(kernel.interval_at(some_day) == within(some_day, error));
            CHECK(kernel.clock_at(some_day).commit_wait(some_day + error).value() ==
                  2 * error + 1ns);
        }
    }
}

TEST_CASE("a daemon with an estimated error gives a bound, whatever its maximum error is") {
    for (int max_error = 12'000; max_error <= 13'000; ++max_error) {
        REQUIRE(played_kernel{max_error, 140}.interval_at(some_day) ==
                within(some_day, 1us * max_error));
    }
}

TEST_CASE("an additional error of zero lifts the refusal of a good daemon that looks alike") {
    // With a reference clock, the estimated error is less than a microsecond.
    std::vector<int> refused;
    for (int max_error = 0; max_error <= 1000; ++max_error) {
        played_kernel kernel{max_error, 0};
        if (kernel.interval_at(some_day).status != synchronised) refused.push_back(max_error);
        kernel.options.additional_error = 0ns;
        REQUIRE(kernel.interval_at(some_day) == within(some_day, 1us * max_error));
    }
    CHECK(refused == std::vector{0, 500, 1000});
}

TEST_CASE("a stated error does not make a clock without a daemon synchronised") {
    timex answer{};
    answer.status = STA_UNSYNC;
    answer.maxerror = answer.esterror = 16'000'000;
    using causality::detail::reading_of;
    CHECK(reading_of(TIME_ERROR, answer, {}).status == clock_status::not_synchronised);
    CHECK(reading_of(TIME_ERROR, answer, {.additional_error = 0ns}).status ==
          clock_status::not_synchronised);
    CHECK(reading_of(-1, timex{}, {}).status == clock_status::unknown);
}

// This pins a documented limit: the clock has no other witness of the true time.
TEST_CASE("a source that understates the error gives an interval without the true time") {
    workbench w;  // Its source says 10 ms.
    const wall_time truth = some_day;
    w.wall.set(truth + 1s);
    const clock_interval now = w.clock.now();
    CHECK(now.status == synchronised);
    CHECK(now.earliest > truth);
}

TEST_CASE("the kernel's clock says what the kernel says, whatever this host is") {
    timex t{};
    const int state = ::adjtimex(&t);
    const auto bound = kernel_clock_error().read();
    CHECK((bound.status == clock_status::unknown) == (state < 0));
    if (state >= 0 && (state == TIME_ERROR || (t.status & STA_UNSYNC) != 0)) {
        CHECK(bound.status == clock_status::not_synchronised);
    }
    const auto wider = kernel_clock_error({.additional_error = 1h}).read();
    CHECK(wider.status == (bound.status == clock_status::drift_only ? synchronised : bound.status));
    if (state >= 0) CHECK(wider.max_error >= 1h);
    bounded_clock clock;
    const auto before = system_clock::now();
    const auto now = clock.now();
    const auto after = system_clock::now();
    CHECK(now.status == bound.status);
    CHECK(now.earliest <= after);
    CHECK(now.latest >= before);
    if (now.status == clock_status::not_synchronised) {
        CHECK(compare(clock.now(), now) == std::partial_ordering::unordered);
        CHECK(clock.commit_wait(now) == coterie::unexpected(now.status));
    }
}

#endif
