// SPDX-License-Identifier: BSL-1.0
#pragma once

// CHECK, REQUIRE and their _FALSE forms for Catch2 2, each as one function call. support/catch.hpp includes this.
//
// Catch2's own macro compiles its expression three times, and inlines a handler with a destructor. That is about a tenth
// of the compile time of a test file. Here Catch2 still decomposes, counts and prints each assertion. An exception from
// the expression fails the test case as one from any other statement does, at the line of the last assertion before it.

#include <catch2/catch.hpp>

namespace coterie::test {

/// Passes an evaluated expression to Catch2, which throws if a REQUIRE has failed. main.cpp defines it.
void report_assertion(const char* macro, const char* file, unsigned line, const char* text,
                      Catch::ResultDisposition::Flags disposition,
                      const Catch::ITransientExpression& expression);

template <class T>
void report_assertion(const char* macro, const char* file, unsigned line, const char* text,
                      Catch::ResultDisposition::Flags disposition,
                      const Catch::ExprLhs<T>& expression) {
    report_assertion(macro, file, line, text, disposition, expression.makeUnaryExpr());
}

}  // namespace coterie::test

// Warnings about the decomposition stay off, as they are in Catch2's own header.
#if __INCLUDE_LEVEL__ > 0
#pragma GCC system_header
#endif

#undef INTERNAL_CATCH_TEST
#define INTERNAL_CATCH_TEST(macro, disposition, ...)                                            \
    do {                                                                                        \
        CATCH_INTERNAL_START_WARNINGS_SUPPRESSION                                               \
        CATCH_INTERNAL_SUPPRESS_PARENTHESES_WARNINGS                                            \
        ::coterie::test::report_assertion(macro, __FILE__, __LINE__, #__VA_ARGS__, disposition, \
                                          Catch::Decomposer() <= __VA_ARGS__);                  \
        CATCH_INTERNAL_STOP_WARNINGS_SUPPRESSION                                                \
    } while (false)
