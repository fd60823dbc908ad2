// SPDX-License-Identifier: BSL-1.0
// Two replicas change a shopping cart at the same time, and converge. docs/crdt.md has the rest.
#include <iostream>
#include <string>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

using namespace coterie;
using cart = crdt::or_map<std::string, crdt::pn_counter<>>;

bool add(cart& c, const causality::replica_id& me, const std::string& item, int amount) {
    return c.update(me, item, [&](auto& n) { return n.increment(me, amount); }).has_value();
}

// Put your network between encode and decode. Messages may be repeated and reordered.
bool send(const cart& from, cart& to) {
    const auto received = decode<cart>(encode(from));
    if (received) to.merge(*received);
    return received.has_value();
}

int main() {
    // A replica needs a new incarnation each time it starts without its latest state.
    const causality::replica_id ann{.id = 1, .incarnation = 1}, bob{.id = 2, .incarnation = 1};
    cart a, b;
    if (!add(a, ann, "apples", 3) || !add(b, bob, "apples", 1) || !add(b, bob, "pears", 2))
        return 1;
    std::cout << "before: " << a << " and " << b << '\n';

    if (!send(a, b) || !send(b, a)) return 1;
    for (const auto& [item, amount] : a) std::cout << item << ": " << amount << '\n';
    return a == b ? 0 : 1;
}
