// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes calls of the system fail. It works in the test programs of adapt, whose linker wraps the functions that
// system_fault.cpp lists. Shared libraries call the real ones.

#include <cerrno>
#include <cstddef>
#include <limits>
#include <string_view>

namespace coterie::test {

/// Which calls fail, and how.
struct fault_plan {
    std::string_view function{};  ///< empty: each one
    int error = EIO;
    std::size_t after = 0;  ///< so many calls succeed first
    std::size_t times = std::numeric_limits<std::size_t>::max();
    bool kills = false;  ///< the process dies in place of the call
};

/// While it lives, the calls of all threads fail as planned. Only one may live at a time.
class system_fault {
public:
    explicit system_fault(const fault_plan& plan) noexcept;
    system_fault(const system_fault&) = delete;
    system_fault& operator=(const system_fault&) = delete;
    ~system_fault();

    /// Returns the number of calls that the plan covers, whether they have failed or not.
    [[nodiscard]] static std::size_t calls() noexcept;
    /// Returns the function that has failed last, or an empty name.
    [[nodiscard]] static std::string_view failed() noexcept;
};

/// Runs `attempt(plan)` with a plan for its first call, for its second, and so on, until it makes no more calls.
/// The attempt sets up its files, and then makes the `system_fault`. Returns: the number of calls.
template <class Attempt>
std::size_t fail_each_call(Attempt attempt) {
    for (std::size_t call = 0;; ++call) {
        attempt(fault_plan{.after = call, .times = 1});
        if (system_fault::failed().empty()) return call;
    }
}

/// Returns what `f` returns under a plan.
template <class F>
auto under(const fault_plan& plan, F f) {
    const system_fault fault(plan);
    return f();
}

}  // namespace coterie::test
