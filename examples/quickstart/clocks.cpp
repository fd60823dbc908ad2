// SPDX-License-Identifier: BSL-1.0
// Vector clocks tell a newer version from a concurrent one. docs/causality.md has the rest.
#include <iostream>
#include <string>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/causality/vector_clock.hpp>

using namespace coterie;
using version = causality::vector_clock<std::string>;

void compare(const version& a, const version& b) {
    const char* const order = a == b  ? " equals "
                              : a < b ? " is before "
                              : a > b ? " is after "
                                      : " is concurrent with ";
    std::cout << a << order << b << '\n';
}

int main() {
    // A replica needs a new name each time it starts without its latest clock.
    version ann, bob;
    if (!ann.increment("ann") || !bob.increment("bob")) return 1;  // Both make a change.
    compare(ann, bob);

    bob.merge(ann);  // Bob receives Ann's change, and resolves the conflict.
    if (!bob.increment("bob")) return 1;
    compare(ann, bob);

    for (const auto& [replica, events] : bob) std::cout << replica << ": " << events << '\n';
}
