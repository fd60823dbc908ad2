// SPDX-License-Identifier: BSL-1.0
// Vector clocks tell a newer version from a concurrent one.
// docs/causality.md has the rest.
#include <cstdlib>
#include <iostream>

#include <coterie/causality/error.hpp>
#include <coterie/causality/generate_replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/core/entropy.hpp>

using namespace coterie;
using version = causality::vector_clock<>;

// Vector clocks have a partial order, so all three comparisons can be false.
const char* relation(const version& left, const version& right) {
    if (left == right) {
        return "equals";
    }
    if (happened_before(left, right)) {
        return "is before";
    }
    if (happened_before(right, left)) {
        return "is after";
    }
    return "is concurrent with";
}

// Counts a change by one replica. This fails only if its counter is exhausted.
void record_change(version& clock, const causality::replica_id& replica) {
    const auto event = clock.increment(replica);
    if (!event) {
        std::cerr << "cannot count the change: " << describe(event.error()) << '\n';
        std::exit(1);
    }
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
    version anns;
    version bobs;

    // Both make a change, and neither has seen that of the other.
    record_change(anns, ann);
    record_change(bobs, bob);
    std::cout << "Ann's version " << relation(anns, bobs) << " Bob's\n";

    // Bob receives Ann's change, and resolves the conflict.
    bobs.merge(anns);
    record_change(bobs, bob);
    std::cout << "Ann's version " << relation(anns, bobs) << " Bob's\n";

    std::cout << "changes by Ann: " << bobs.at(ann) << '\n';
    std::cout << "changes by Bob: " << bobs.at(bob) << '\n';
}
