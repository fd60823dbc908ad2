// SPDX-License-Identifier: BSL-1.0

// A key that only std::hash can place has no default token on another platform than that of ec43dc4. There it is
// deprecated.

#include <string>

#pragma GCC diagnostic error "-Wdeprecated-declarations"

#include <coterie/replication/store_event.hpp>

#if COTERIE_MUST_FAIL
using key = double;
#else
using key = std::string;
#endif

int main() { return coterie::replication::store_identity<key>{}.token_of({}) == 0 ? 1 : 0; }
