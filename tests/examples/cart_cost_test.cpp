// SPDX-License-Identifier: BSL-1.0

// The example cart reads, plays and draws a script in about linear time.

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/cart.hpp"
#include "support/catch.hpp"
#include "support/steps.hpp"

namespace {

/// Returns the steps for a script that repeats some lines. In them, @ stands for the number of the round.
std::uint64_t steps_of_script(const std::string& lines, std::size_t rounds) {
    std::string text = "replicas a b c\n";
    for (std::size_t round = 0; round < rounds; ++round)
        for (const char c : lines) text += c == '@' ? std::to_string(round) : std::string(1, c);
    return coterie::test::steps_of([&] {
        const auto script = examples::read_cart_script(text).value();
        CHECK(!examples::draw_cart_script(script).empty());
        CHECK(examples::describe_cart_outcome(examples::play(script))
                  .contains("counters           as intended"));
    });
}

TEST_CASE("a cart script of ten times the length takes at most 15 times the steps", "[examples]") {
    for (const char* lines : {
             "a put x@ 1\n",
             "a put x@ 1\nb put y@ 2\nsync\n",
             "a put x@ 1\nb put y@ 2\nb -> a\n",
             "a put x@ 1\nb put y@ 2\nc put z@ 3\na -> b\nb -> c\nc -> a\n",
             "a put x@ 1\na put y@ 1\na -> b\nb remove x@\nb -> a\n",
             "a put x 2\nb take x 1\nsync\n",
         }) {
        const std::uint64_t few = steps_of_script(lines, 200), many = steps_of_script(lines, 2000);
        INFO(lines);
        CHECK(many <= 15 * few);
    }
}

}  // namespace
