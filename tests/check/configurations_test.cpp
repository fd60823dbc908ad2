// SPDX-License-Identifier: BSL-1.0

// The memory of a search for a linearization, against a list of all that it was told.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <coterie/check/detail/configurations.hpp>
#include <coterie/check/detail/timeline.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using check::detail::configurations;

namespace {

/// Open operations, first those that return.
check::detail::timeline line_of(std::size_t returning, std::size_t open_for_ever) {
    const steady_time begin{}, end(std::chrono::nanoseconds(1));
    std::vector<check::detail::interval> all(returning, {begin, end, true});
    all.resize(returning + open_for_ever, {begin, end, false});
    return check::detail::timeline(all);
}

struct told {
    std::uint32_t position, state;
    std::vector<std::uint64_t> taken;
};

/// Whether a known one stands for another, by the definition.
bool covers(const told& known, const told& other, std::size_t returning) {
    if (known.position != other.position || known.state != other.state) return false;
    for (std::size_t slot = 0; slot < 64 * known.taken.size(); ++slot) {
        const bool has = (known.taken[slot / 64] >> slot % 64 & 1) != 0;
        const bool wants = (other.taken[slot / 64] >> slot % 64 & 1) != 0;
        if (slot < returning ? has != wants : has && !wants) return false;
    }
    return true;
}

}  // namespace

TEST_CASE("a configuration is known if one with a subset of its unknown operations is") {
    rng random(test::seed());
    for (const auto& [returning, open_for_ever] :
         {std::pair{0U, 5U}, std::pair{3U, 8U}, std::pair{2U, 70U}, std::pair{70U, 70U}}) {
        INFO(returning << " operations return, " << open_for_ever << " do not");
        configurations known(line_of(returning, open_for_ever));
        std::vector<told> all;
        std::size_t repeated = 0;
        for (int i = 0; i < 3'000; ++i) {
            const std::size_t slots = returning + open_for_ever;
            const auto less_than_3 = [&] {
                return static_cast<std::uint32_t>(uniform_below(random, 3));
            };
            told next{less_than_3(), less_than_3(), std::vector<std::uint64_t>(slots / 64 + 1)};
            // Few of those that return differ, so that groups are large.
            for (std::size_t slot = 0; slot < slots; ++slot)
                if (less_than_3() == 0 && (slot < 2 || slot >= returning))
                    next.taken[slot / 64] |= std::uint64_t{1} << slot % 64;
            bool is_known = false;
            for (const told& t : all) is_known = is_known || covers(t, next, returning);
            REQUIRE(known.insert(next.position, next.state, next.taken) == !is_known);
            if (is_known)
                ++repeated;
            else
                all.push_back(std::move(next));
        }
        CHECK(known.size() == all.size());
        if (open_for_ever < 10) CHECK(repeated > 1'000);
    }
}
