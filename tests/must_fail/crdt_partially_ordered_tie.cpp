// SPDX-License-Identifier: BSL-1.0

// The fault: the value of an lww_register is partially ordered and has no codec, so nothing can break a tie.

#include <tuple>

#include <coterie/crdt/lww_register.hpp>

#if COTERIE_MUST_FAIL
#include <compare>
struct subset {
    unsigned bits = 0;
    bool operator==(const subset&) const = default;
    std::partial_ordering operator<=>(const subset& other) const;
};
using value = std::tuple<int, subset>;
#else
using value = std::tuple<int, double>;
#endif

using last_value = coterie::crdt::lww_register<value>;

void merge(last_value& a, const last_value& b) { a.merge(b); }
