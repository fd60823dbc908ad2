// SPDX-License-Identifier: BSL-1.0
#include <coterie/membership/phi.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <fstream>
#include <limits>
#include <numbers>

#include <coterie/core/random.hpp>
#include <nlohmann/json.hpp>

#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"
#include "support/seed.hpp"

using namespace coterie;
using membership::akka_compatible;
using membership::exponential;
using membership::normal;
using membership::phi;

static_assert(phi(1000, 1000, 100) > 0.30102 && phi(1000, 1000, 100) < 0.30103);
static_assert(membership::elapsed_at(membership::score_at<exponential>(8), {0, 1000}) == 18'421);

namespace {

/// Whether a value is the expected one to 1e-9 of it, or to what a double can say of a probability near 1.
bool is_near(double value, double expected) {
    return std::abs(value - expected) <= std::max(1e-9 * std::abs(expected), 1e-15);
}

/// The part of the intervals that is shorter.
double cdf(double phi) { return 1 - std::pow(10, -phi); }

double any_between(rng& random, double low, double high) {
    return low + (high - low) * uniform_real(random);
}

}  // namespace

TEST_CASE("phi is what was computed independently, to 1e-9") {
    std::ifstream file(test::data_dir() / "membership.json");
    REQUIRE(file);
    const auto rows = test::parse_json(file).at("phi_accrual").at("computed");
    REQUIRE(!rows.empty());
    for (const auto& row : rows) {
        CAPTURE(row.dump());
        const double elapsed = row.at("time_diff_ms"), mean = row.at("mean"),
                     deviation = row.at("stddev");
        CHECK(is_near(phi(elapsed, mean, deviation), row.at("phi_exact_normal")));
        CHECK(is_near(phi<akka_compatible>(elapsed, mean, deviation), row.at("phi_akka_logistic")));
        CHECK(is_near(phi<exponential>(elapsed, mean, deviation),
                      row.at("phi_cassandra_exponential")));
    }
}

// AccrualFailureDetectorSpec of akka/akka: "return realistic phi values" and what it says of the distribution.
TEST_CASE("phi is what Akka's tests say") {
    struct point {
        double elapsed, phi;
    };
    for (const point p : {point{0, 0}, point{500, .1}, point{1000, .3}, point{1200, 1.6},
                          point{1400, 4.7}, point{1600, 10.8}, point{1700, 15.3}}) {
        CAPTURE(p.elapsed);
        CHECK(std::abs(phi<akka_compatible>(p.elapsed, 1000, 100) - p.phi) <= .1);
    }
    for (const point p : {point{0, .5}, point{6, .7257}, point{15, .9332}, point{20, .97725},
                          point{25, .99379}, point{35, .99977}, point{40, .99997}}) {
        CAPTURE(p.elapsed);
        CHECK(std::abs(cdf(phi<akka_compatible>(p.elapsed, 0, 10)) - p.phi) <= .001);
        CHECK(std::abs(cdf(phi(p.elapsed, 0, 10)) - p.phi) <= .0001);
    }
    CHECK(std::abs(cdf(phi<akka_compatible>(22, 20, 3)) - .7475) <= .001);
    CHECK(std::abs(phi<akka_compatible>(10, 0, 1) - 38) <= 1);
    CHECK(phi<akka_compatible>(-25, 0, 1) < 1e-9);
}

TEST_CASE("phi of the normal distribution is exact to 1e-10, up to phi = 300 and down to 1e-23") {
    rng random(test::seed());
    double worst = 0;
    for (int i = 0; i < 200'000; ++i) {
        const double x = any_between(random, -10, 37);
        const long double tail = std::erfc(std::abs(x) / std::numbers::sqrt2_v<long double>) / 2;
        const long double expected =
            (x < 0 ? -std::log1p(-tail) : -std::log(tail)) / std::numbers::ln10_v<long double>;
        worst = std::max(worst, static_cast<double>(std::abs(normal::phi(x) / expected - 1)));
    }
    CHECK(normal::phi(37) > 299);
    CHECK(worst < 1e-10);
}

TEMPLATE_TEST_CASE("phi is finite and never falls, from one double to the next", "[slow]", normal,
                   akka_compatible, exponential) {
    constexpr double largest = std::numeric_limits<double>::max();
    rng random(test::seed());
    // From where the neighbours are tried: everywhere, and where formulas or sizes change.
    const auto start = [&](int i) {
        constexpr std::array edges{0., 1., 3., 5., 8., 37.5, 38.5, 1e50, 1e150, 1e300, largest};
        double x = edges[uniform_below(random, edges.size())];
        if (i % 3 == 1) x = any_between(random, 0, 40);
        if (i % 3 == 2)
            x = std::bit_cast<double>(uniform_below(random, std::bit_cast<std::uint64_t>(largest)));
        return uniform_below(random, 2) == 0 ? x : -x;
    };
    bool is_finite = true, never_falls = true;
    for (int i = 0; i < 3000; ++i) {
        double x = start(i);
        for (int back = 0; back < 300; ++back) x = std::nextafter(x, -largest);
        double before = 0;
        for (int step = 0; step < 600; ++step) {
            const double now = TestType::phi(x);
            is_finite = is_finite && std::isfinite(now);
            never_falls = never_falls && now >= before;
            before = now;
            x = std::nextafter(x, largest);
        }
    }
    CHECK(is_finite);
    CHECK(never_falls);
    CHECK(TestType::phi(-largest) == 0);
    CHECK(TestType::phi(largest) > 1e100);

    // And over longer distances.
    for (int i = 0; i < 100'000; ++i) {
        const auto [x, y] = std::minmax({start(i), start(i + 1)});
        if (TestType::phi(x) > TestType::phi(y)) FAIL(x << " is before " << y);
    }
}

TEMPLATE_TEST_CASE("phi reaches a threshold at the time that is told, and not a nanosecond earlier",
                   "", normal, akka_compatible, exponential) {
    rng random(test::seed());
    for (int i = 0; i < 5000; ++i) {
        const double threshold = std::pow(10, any_between(random, -3, 2.5));
        const double mean = std::pow(10, any_between(random, 0, 16));
        const double deviation = mean * std::pow(10, any_between(random, -6, 1));
        CAPTURE(threshold, mean, deviation);
        const auto at = membership::elapsed_at(membership::score_at<TestType>(threshold),
                                               TestType::fit(mean, deviation));
        const auto phi_at = [&](std::int64_t elapsed) {
            return phi<TestType>(static_cast<double>(elapsed), mean, deviation);
        };
        if (at == std::numeric_limits<std::int64_t>::max()) continue;
        if (phi_at(at) < threshold) FAIL("too early");
        if (at > 0 && phi_at(at - 1) >= threshold) FAIL("too late");
    }
}

TEST_CASE("a threshold that is never reached is infinitely far away") {
    constexpr double infinity = std::numeric_limits<double>::infinity();
    CHECK(membership::score_at(1e305) == infinity);
    CHECK(membership::score_at(0) == -infinity);
    CHECK(membership::elapsed_at(infinity, {1, 1}) == std::numeric_limits<std::int64_t>::max());
    CHECK(membership::elapsed_at(-infinity, {1, 1}) == 0);
}
