// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tests that cannot run here. Catch2 2 has no SKIP(), so main() reports them by its exit status.

#include <string_view>

namespace coterie::test {

/// The exit status of a program in which a test was skipped and none failed. CTest shows it as "Skipped".
inline constexpr int skipped_status = 77;

/// Prints "SKIPPED: <reason>" and marks the run as skipped. The caller returns from its test case.
void skip(std::string_view reason);

/// Skips because a server or another program is not installed. Where the variable CI is set this throws, which fails the
/// test case: CI installs them all.
void skip_without(std::string_view program);

/// Whether `skip` was called.
[[nodiscard]] bool has_skipped() noexcept;

}  // namespace coterie::test
