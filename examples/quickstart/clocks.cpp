// SPDX-License-Identifier: BSL-1.0
// Vector clocks tell a newer version from a concurrent one.
// docs/causality.md has the rest.
#include <cstdlib>
#include <iostream>
#include <string>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/causality/error.hpp>
#include <coterie/causality/vector_clock.hpp>

using namespace coterie;
using version = causality::vector_clock<std::string>;

// Vector clocks have a partial order, so all three comparisons can be false.
const char* relation(const version& left, const version& right) {
    if (left == right) {
        return "equals";
    }
    if (left < right) {
        return "is before";
    }
    if (left > right) {
        return "is after";
    }
    return "is concurrent with";
}

void compare(const version& left, const version& right) {
    std::cout << left << ' ' << relation(left, right) << ' ' << right << '\n';
}

// Counts a change by one replica. This fails only if its counter is exhausted.
void record_change(version& clock, const std::string& replica) {
    const auto event = clock.increment(replica);
    if (!event) {
        std::cerr << "cannot count the change: " << describe(event.error()) << '\n';
        std::exit(1);
    }
}

int main() {
    // A replica needs a new name each time it starts without its latest clock.
    version ann;
    version bob;

    // Both make a change, and neither has seen that of the other.
    record_change(ann, "ann");
    record_change(bob, "bob");
    compare(ann, bob);

    // Bob receives Ann's change, and resolves the conflict.
    bob.merge(ann);
    record_change(bob, "bob");
    compare(ann, bob);

    for (const auto& [replica, events] : bob) {
        std::cout << replica << ": " << events << '\n';
    }
}
