// SPDX-License-Identifier: BSL-1.0
// Checks a choice of N, R and W, and counts the responses to a write.
// docs/quorum.md has the rest.
#include <iostream>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/tally.hpp>

using namespace coterie;

// Put your request here. In this one, replica 2 is down.
bool write_to(unsigned replica) {
    return replica != 2;
}

int main() {
    // The compiler checks that each write quorum intersects every other quorum.
    constexpr quorum::nrw sizes{.n = 3, .r = 2, .w = 2};
    static_assert(sizes.reads_meet_writes());
    static_assert(sizes.writes_meet_writes());
    std::cout << sizes << " tolerates " << sizes.failures_tolerated() << " failure\n";

    // After each response, the tally says whether the write has its quorum.
    const auto replicas = quorum::node_set::of({1, 2, 3});
    quorum::tally responses(sizes.write_rule(replicas), replicas);
    for (const unsigned replica : replicas) {
        if (write_to(replica)) {
            responses.answered(replica);
        } else {
            responses.failed(replica);
        }
        std::cout << responses << '\n';
    }

    if (responses.state() != quorum::verdict::reached) {
        std::cerr << "the write has no quorum\n";
        return 1;
    }
}
