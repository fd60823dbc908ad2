// SPDX-License-Identifier: BSL-1.0
//
// The drawn actions of operators find each of the resolver's mutants in mutants.txt.
#include <cstdint>
#include <string>

#include "membership/resolver_operators.hpp"
#include "support/catch.hpp"
#include "support/mutants.hpp"

namespace coterie::test {
namespace {

bool is_found(mutant name, const std::string& symptom, std::uint64_t first = 1) {
    for (std::uint64_t run_seed = first; run_seed < first + 60; ++run_seed) {
        const std::string problems =
            with_mutant(name, [&] { return operated_resolvers(run_seed).run(); });
        if (problems.contains(symptom)) return operated_resolvers(run_seed).run().empty();
    }
    return false;
}

TEST_CASE("drawn actions find the mutants of the resolver", "[slow]") {
    CHECK(is_found("leaver_goes_unheard", "is stopped by others"));
    CHECK(is_found("leave_stays_in_roster", "is stopped by others"));
    CHECK(is_found("withdrawn_joiner_admitted", "is stopped by others"));
    CHECK(is_found("withdrawal_misses_member", "is stopped by others", 578));
    CHECK(is_found("takeover_before_must_stop", "works after the takeover"));
    CHECK(is_found("rival_ignored", "two clusters outlast the heal"));
    CHECK(is_found("yields_to_any_rival", "the wrong nodes have yielded"));
}

}  // namespace
}  // namespace coterie::test
