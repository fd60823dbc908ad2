// SPDX-License-Identifier: BSL-1.0
// A small program with an OR-Set, whose compile time is compared with that of plain_cart.cpp.
#include <iostream>
#include <string>

#include <coterie/adapt/print.hpp>  // IWYU pragma: keep
#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/or_set.hpp>

using namespace coterie;

// NOLINTNEXTLINE(bugprone-exception-escape): a failed call should end this program
int main() {
    // Each replica has its own id, and a new incarnation whenever it loses its state.
    const causality::replica_id phone_id{.id = 1, .incarnation = 1};
    const causality::replica_id laptop_id{.id = 2, .incarnation = 1};

    crdt::or_set<std::string> phone;
    phone.add(phone_id, "apples").value();  // value() throws if the call failed.
    phone.add(phone_id, "milk").value();
    crdt::or_set<std::string> laptop = phone;

    // Neither replica sees these changes of the other.
    phone.remove(phone_id, "apples");
    phone.remove(phone_id, "milk");
    laptop.add(laptop_id, "apples").value();
    laptop.add(laptop_id, "bread").value();

    // States can be merged in any order, and any number of times.
    phone.merge(laptop);
    laptop.merge(phone);
    std::cout << "phone:  " << phone << '\n';
    std::cout << "laptop: " << laptop << '\n';
}
