// SPDX-License-Identifier: BSL-1.0

// The ledger of the replicator is a lattice, and its ranks order claims and grants.

#include <cstdint>
#include <map>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>

#include "support/catch.hpp"

using namespace coterie;
using causality::replica_id;
using replication::detail::ledger;
using replication::detail::succession;

namespace {

/// There are few starts, so that records often meet and ranks often tie.
replica_id draw_start(rng& random) {
    return {1 + uniform_below(random, 2U), uniform_below(random, 2U)};
}

succession draw_succession(rng& random) {
    succession drawn;
    if (bernoulli(random, 0.5)) drawn = succession::claimed_by(draw_start(random));
    while (bernoulli(random, 0.4)) {
        const replica_id heir = draw_start(random);
        drawn = bernoulli(random, 0.5) ? drawn.granted_to(heir) : drawn.reclaimed_by(heir);
    }
    return drawn;
}

ledger draw_ledger(rng& random) {
    ledger drawn;
    while (bernoulli(random, 0.7)) {
        drawn.starts[draw_start(random)].merge({.node = bernoulli(random, 0.5) ? "a" : "",
                                                .is_gone = bernoulli(random, 0.3),
                                                .shares = draw_succession(random),
                                                .quota = draw_succession(random)});
    }
    // Nobody writes an entry that says nothing.
    std::erase_if(drawn.starts, [](const auto& entry) { return entry.second == ledger().at({}); });
    return drawn;
}

template <class Lattice>
Lattice joined(Lattice a, const Lattice& b) {
    a.merge(b);
    return a;
}

}  // namespace

TEST_CASE("the merge of ledgers is idempotent, commutative and associative") {
    rng random(1);
    for (int round = 0; round < 3000; ++round) {
        const ledger a = draw_ledger(random);
        const ledger b = draw_ledger(random);
        const ledger c = draw_ledger(random);
        REQUIRE(joined(a, a) == a);
        REQUIRE(joined(a, ledger()) == a);
        REQUIRE(joined(a, b) == joined(b, a));
        REQUIRE(joined(joined(a, b), c) == joined(a, joined(b, c)));
        REQUIRE(joined(b, a.delta_since(b)) == joined(b, a));
        REQUIRE(a.delta_since(joined(a, b)).starts.empty());
    }
}

TEST_CASE("a grant beats a claim, an operator beats a directory, and rivals cancel each other") {
    const replica_id first{1, 1};
    const replica_id second{2, 2};
    const succession claim = succession::claimed_by(first);
    CHECK_FALSE(claim.is_granted());

    const succession rivals = joined(claim, succession::claimed_by(second));
    CHECK_FALSE(rivals.has_heir());
    CHECK(rivals.has_begun());

    const succession reclaim = succession().reclaimed_by(second);
    CHECK_FALSE(reclaim.is_granted());
    CHECK(joined(claim, reclaim) == reclaim);

    const succession grant = claim.granted_to(first);
    CHECK(grant.is_granted());
    CHECK(joined(reclaim, grant) == grant);
    CHECK(joined(grant, grant.reclaimed_by(second)).heir == second);
}

TEST_CASE("the ranks of the ledger are those of 0.4.0") {
    const replica_id heir{1, 1};
    CHECK(succession::claimed_by(heir).rank == 1);
    for (std::uint64_t rank = 0; rank < 3000; ++rank) {
        const succession known{.rank = rank, .heir = heir};
        REQUIRE(known.granted_to(heir).rank == (rank | 1023U) + 1);
        REQUIRE(known.reclaimed_by(heir).rank ==
                ((rank + 2 + hash_of(hash_key(), heir, rank) % 64) | 1U));
        REQUIRE(known.is_granted() == (rank % 2 == 0));
    }
}
