// SPDX-License-Identifier: BSL-1.0

// The library cannot check what the callback of a plain read takes from a store, so a stored machine has no such read.

#if COTERIE_MUST_FAIL
#include <coterie/consensus/replicated.hpp>
#include <coterie/consensus/stored_machine.hpp>
#include <coterie/core/hosted.hpp>

using namespace coterie;

struct on_disk {
    using command = int;
    using answer = int;
    answer apply(const command& number);
    consensus::state_store* store();
};

// clang-format off
void read(hosted<consensus::replicated<on_disk>>& shared) {
    shared.read([](const auto&) {});  // error: Use read(query, timeout, done)
}
// clang-format on
#endif
