// SPDX-License-Identifier: BSL-1.0
#pragma once

// Switches on one of the mutants of tests/<module>/mutants.txt. A test file that includes this header is compiled with
// the patched copy of its module's headers (tools/mutate.py), in a program of its own.
//
//   CHECK_FALSE(loses_a_write());
//   CHECK(with_mutant("append_not_durable", loses_a_write));

#include <cstring>

namespace coterie::test {

/// The name of a mutant, or null for the code as it is shipped.
using mutant = const char*;

/// Each thread has its own, because sweeps run their seeds in parallel.
inline constinit thread_local mutant active_mutant = nullptr;

[[nodiscard]] inline bool is_mutant() noexcept { return active_mutant != nullptr; }
[[nodiscard]] inline bool is_mutant(mutant name) noexcept {
    return active_mutant != nullptr && std::strcmp(active_mutant, name) == 0;
}

/// Calls `f` with a mutant switched on. Returns: what `f` does.
template <class F>
auto with_mutant(mutant name, F&& f) {
    struct restore {
        mutant before;
        ~restore() { active_mutant = before; }
    } const at_end{active_mutant};
    active_mutant = name;
    return f();
}

}  // namespace coterie::test
