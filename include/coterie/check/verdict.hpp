// SPDX-License-Identifier: BSL-1.0
#pragma once

// The result of a checker: yes, no with a reason, or unknown.
//
//   if (const check::verdict v = check::linearizable(h, model); !v) std::puts(v.reason.c_str());

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/check/history.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The answer of a checker.
enum class answer : std::uint8_t {
    no,
    yes,
    unknown,  ///< the checker reached its limits: raise them, or judge a smaller history
};

[[nodiscard]] constexpr const char* describe(answer a) noexcept {
    switch (a) {
        case answer::no: return "no";
        case answer::yes: return "yes";
        case answer::unknown: return "unknown";
    }
    return "no answer";
}

/// The answer of a checker, with the reason and the operations to blame.
struct verdict {
    check::answer answer = check::answer::yes;
    /// Text for a test report. Empty if the answer is yes. The first line says what is wrong. `linearizable` adds a
    /// line for each operation to blame, up to 20.
    std::string reason;
    /// The operations to blame, in the order of the history. A checker that judges a list gives indices into that list.
    std::vector<operation_id> offending;

    /// Returns true for `yes` only.
    explicit operator bool() const noexcept { return answer == check::answer::yes; }
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

inline verdict no(std::string reason, std::vector<operation_id> offending) {
    return {answer::no, std::move(reason), std::move(offending)};
}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check
