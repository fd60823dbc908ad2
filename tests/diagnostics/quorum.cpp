// SPDX-License-Identifier: BSL-1.0

// No rule numbers the caller's nodes by itself.

#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>

using namespace coterie;

// clang-format off
unsigned needed_for_a_write(const quorum::nrw& sizes) {
#if COTERIE_MUST_FAIL
    (void)sizes.read_rule();  // error: Pass your nodes, such as node_set::of({1, 2, 3})
    (void)sizes.write_rule();  // error: Pass your nodes, such as node_set::of({1, 2, 3})
    (void)sizes.read_rule(quorum::node_set(3));  // error: Write node_set::of({3}), node_set::below(3)
    (void)sizes.read_rule(quorum::node_set{3});  // error: Write node_set::of({3}), node_set::below(3)
#endif
    return sizes.write_rule(quorum::node_set::below(sizes.n)).needed;
}
// clang-format on
