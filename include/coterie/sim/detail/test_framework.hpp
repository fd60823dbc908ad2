// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lets the body of a test use the assertions of GoogleTest and Catch2.
//
// The frameworks' classes are only declared here. A template that depends on the type of the body finds out whether
// they are defined, so neither framework is needed, and the order of includes does not matter.

#include <optional>
#include <string>

#include <coterie/core/callback.hpp>  // IWYU pragma: keep
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/sim/scenario_setup.hpp>

// NOLINTBEGIN(readability-identifier-naming)
namespace testing {
class ScopedTrace;
class UnitTest;
}  // namespace testing

namespace Catch {
class ScopedMessage;
struct MessageBuilder;
struct ResultWas;
}  // namespace Catch
// NOLINTEND(readability-identifier-naming)

namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail {

template <class Body, class Class>
struct dependent {
    using type = Class;
};
template <class Body, class Class>
using seen_by = typename dependent<Body, Class>::type;

/// Returns `run()`, as a failure if an assertion of GoogleTest has failed in it.
template <class Body>
scenario_result in_google_test([[maybe_unused]] const std::string& context,
                               [[maybe_unused]] bool is_only_thread,
                               callback<scenario_result()>& run) {
    if constexpr (requires { sizeof(seen_by<Body, ::testing::ScopedTrace>); }) {
        const seen_by<Body, ::testing::ScopedTrace> scope("sim::test", -1, context);
        const auto* test = seen_by<Body, ::testing::UnitTest>::GetInstance()->current_test_info();
        // With several threads, a new failure may be that of another seed.
        if (test == nullptr || !is_only_thread) return run();
        const int first = test->result()->total_part_count();
        scenario_result result = run();
        for (int i = first; i < test->result()->total_part_count(); ++i) {
            const auto& part = test->result()->GetTestPartResult(i);
            if (!part.failed()) continue;
            result.passed = false;
            result.failure = "assertion in line " + std::to_string(part.line_number());
            break;
        }
        return result;
    } else {
        return run();
    }
}

/// Returns `run()`. Meanwhile each framework shows `context` with an assertion that fails.
template <class Body>
scenario_result in_framework(const std::string& context, bool is_only_thread,
                             callback<scenario_result()> run) {
    if constexpr (requires { sizeof(seen_by<Body, ::Catch::ScopedMessage>); }) {
        std::optional<seen_by<Body, ::Catch::ScopedMessage>> scope;
        const auto add_context = [&] {
            using builder = seen_by<Body, ::Catch::MessageBuilder>;
            const auto kind = seen_by<Body, ::Catch::ResultWas>::Info;
            scope.emplace(builder("INFO", {__FILE__, __LINE__}, kind) << context);
        };
        // Catch2 is not thread-safe, and it throws here if no test case is running.
        if (is_only_thread) coterie::detail::try_catch(add_context, [] {});
        // A test of Catch2 may include GoogleTest for its mocks.
        return in_google_test<Body>(context, is_only_thread, run);
    } else {
        return in_google_test<Body>(context, is_only_thread, run);
    }
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim::detail
