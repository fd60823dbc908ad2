// SPDX-License-Identifier: BSL-1.0
#pragma once

// Checks preconditions. A broken precondition is a bug in the calling code, so it is not returned as an error.
// COTERIE_ASSERT checks in every build mode, costs one predictable branch, and ends the program. In a constant
// expression it stops the compilation.
//
// To write a log or to end the program in your own way, call `set_assert_handler` once, before threads start. To
// replace the check itself, define COTERIE_ASSERT on the command line for the whole program. Do not define it in one
// source file alone: the same inline functions would then differ.
//
// Invalid options are a broken precondition too, and the message names the option. Each options struct has a member
// `find_bad()`, which returns that message or null. Call it first for options that come from a file.

#include <cstdio>
#include <cstdlib>

#include <coterie/core/detail/platform.hpp>

#ifndef COTERIE_ASSERT
/// Checks a precondition, in every build mode. If it is broken, it calls the assert handler.
#define COTERIE_ASSERT(...) \
    ((__VA_ARGS__) ? void() : ::coterie::detail::assert_failed(#__VA_ARGS__, __FILE__, __LINE__))
// Checks an options struct. The handler gets the text of `find_bad()`, which names the option.
#define COTERIE_DETAIL_REQUIRE_VALID(options) \
    ((options).find_bad() == nullptr          \
         ? void()                             \
         : ::coterie::detail::assert_failed((options).find_bad(), __FILE__, __LINE__))
#elif !defined(COTERIE_DETAIL_REQUIRE_VALID)
// A program's own COTERIE_ASSERT takes no message, so the name of the option is printed first.
#define COTERIE_DETAIL_REQUIRE_VALID(options)                                                 \
    do {                                                                                      \
        if (const char* const bad_option = (options).find_bad())                              \
            ::coterie::v0::detail::print_broken_precondition(bad_option, __FILE__, __LINE__); \
        COTERIE_ASSERT((options).find_bad() == nullptr);                                      \
    } while (false)
#endif

namespace coterie::inline COTERIE_DETAIL_ABI {

/// The type of a handler for broken preconditions.
///
/// It gets the text of the condition, the file and the line. If it returns, the program is aborted.
using assert_handler = void (*)(const char* condition, const char* file, unsigned line);

/// Sets the handler for broken preconditions, for the whole program. Null restores the default.
///
/// Returns: the handler that was set before.
/// Thread safety: none; call it before threads start.
inline assert_handler set_assert_handler(assert_handler handler) noexcept;

}  // namespace coterie::inline COTERIE_DETAIL_ABI

// --- details ---------------------------------------------------------------------------------------

// One handler serves both language modes.
namespace coterie::COTERIE_DETAIL_SHARED_ABI::detail {

inline void print_broken_precondition(const char* condition, const char* file, unsigned line) {
    std::fprintf(stderr, "%s:%u: precondition broken: %s\n", file, line, condition);
}

COTERIE_DETAIL_PROCESS_WIDE inline constinit assert_handler current_assert_handler =
    print_broken_precondition;

}  // namespace coterie::COTERIE_DETAIL_SHARED_ABI::detail

namespace coterie::inline COTERIE_DETAIL_ABI {

namespace detail {

[[noreturn]] inline void assert_failed(const char* condition, const char* file, unsigned line) {
    v0::detail::current_assert_handler(condition, file, line);
    std::abort();
}

}  // namespace detail

inline assert_handler set_assert_handler(assert_handler handler) noexcept {
    const assert_handler previous = v0::detail::current_assert_handler;
    v0::detail::current_assert_handler =
        handler != nullptr ? handler : v0::detail::print_broken_precondition;
    return previous;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI
