// SPDX-License-Identifier: BSL-1.0

// A plain number is no token, and an index is no number.

#include <cstdint>
#include <functional>
#include <vector>

#include <coterie/placement/hash_ring.hpp>
#include <coterie/placement/jump_hash.hpp>
#include <coterie/placement/node.hpp>

using namespace coterie;

// clang-format off
placement::node_index owner_of_user(const placement::hash_ring& ring, std::int64_t user) {
#if COTERIE_MUST_FAIL
    (void)ring.owner(user);  // error: pass a key to the call that ends in _key
    (void)ring.replicas(std::hash<std::int64_t>()(user));  // error: pass a key to the call that ends in _key
    (void)placement::jump_hash(user, 12);  // error: pass a key to the call that ends in _key
#endif
    (void)placement::jump_hash_of_key(user, 12);
    return ring.owner_of_key(user);
}

#if COTERIE_MUST_FAIL
int socket_of_user(const placement::hash_ring& ring, const std::vector<int>& sockets) {
    return sockets[ring.owner_of_key(17)];  // error: find your own entry by ring.nodes()[index].name
}

bool comes_first(placement::node_index a, placement::node_index b) {
    return a < b;  // error: or use an unordered container
}
#endif
// clang-format on
