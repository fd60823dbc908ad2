// SPDX-License-Identifier: BSL-1.0
// Two replicas change a shopping cart at the same time, and converge. The cart is a
// CRDT: an OR-Map of OR-Counters. docs/crdt.md has the rest.
#include <cstdlib>
#include <iostream>
#include <string>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/causality/generate_replica_id.hpp>
#include <coterie/core/entropy.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/error.hpp>
#include <coterie/crdt/or_counter.hpp>
#include <coterie/crdt/or_map.hpp>

using namespace coterie;
using shopping_cart = crdt::or_map<std::string, crdt::or_counter<>>;

void add(shopping_cart& cart, const causality::replica_id& replica,
         const std::string& item, int amount) {
    const auto delta = cart.increment(replica, item, amount);
    if (!delta) {
        std::cerr << "cannot add " << item << ": " << describe(delta.error()) << '\n';
        std::exit(1);
    }
}

// Put your network between encode and decode. Messages may be repeated and reordered.
void send(const shopping_cart& sender, shopping_cart& receiver) {
    const auto bytes = encode(sender);

    const auto received = decode<shopping_cart>(bytes);
    if (!received) {
        std::cerr << "bad message: " << received.error() << '\n';
        return;
    }
    receiver.merge(*received);
}

// Each start of a replica takes a new id.
causality::replica_id new_id() {
    const auto made = causality::generate_replica_id();
    if (!made) {
        std::cerr << "cannot make an id: " << describe(made.error()) << '\n';
        std::exit(1);
    }
    return *made;
}

int main() {
    const causality::replica_id ann = new_id();
    const causality::replica_id bob = new_id();
    shopping_cart anns_cart;
    shopping_cart bobs_cart;

    // Each replica changes its own cart, without coordination.
    add(anns_cart, ann, "apples", 3);
    add(bobs_cart, bob, "apples", 1);
    add(bobs_cart, bob, "pears", 2);
    std::cout << "before: " << anns_cart << " and " << bobs_cart << '\n';

    // Each replica merges the state of the other.
    send(anns_cart, bobs_cart);
    send(bobs_cart, anns_cart);
    if (anns_cart != bobs_cart) {
        std::cerr << "the replicas have not converged\n";
        return 1;
    }

    for (const auto& [item, quantity] : anns_cart) {
        std::cout << item << ": " << quantity << '\n';
    }
}
