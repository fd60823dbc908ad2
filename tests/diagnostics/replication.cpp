// SPDX-License-Identifier: BSL-1.0

// A key that only std::hash can place has no default token.

#include <cstdint>
#include <string>

#include <coterie/core/hash_key.hpp>
#include <coterie/replication/store_event.hpp>

using namespace coterie;

// clang-format off
std::uint64_t tokens() {
#if COTERIE_MUST_FAIL
    (void)replication::store_identity<double>{};  // error: pass this token_of, or they are not found: [](const Key& k) { return hash_of(hash_key{}, k); }
#endif
    const replication::store_identity<float> own{.token_of = [](const float& k) { return hash_of(hash_key{}, k); }};
    return own.token_of(1) + replication::store_identity<std::string>{}.token_of("portable");
}
// clang-format on
