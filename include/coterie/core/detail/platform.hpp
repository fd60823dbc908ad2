// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the library needs of the compiler, and what it knows of the system. Every header reaches this one.
//
// IWYU pragma: always_keep

// Older compilers accept -std=c++20, but lack parts of it.
#if !defined(__cpp_concepts) || __cpp_concepts < 201907L || \
    (defined(__GNUC__) && __cplusplus < 202002L) || (defined(__clang__) && __clang_major__ < 16)
#error \
    "coterie needs C++20. Compile with -std=c++20 or later, by g++ 11 or later, or by clang 16 or later."
// A missing file is the only way to stop the compiler before hundreds of further errors.
#include <stopped_by_the_error_above>
#endif

#include <version>

// The library has two modes: with std::expected, and with a stand-in for it. A function's symbol does not name its result
// type, so each mode has its own inline namespace. What both modes share on purpose lies in COTERIE_DETAIL_SHARED_ABI,
// and is named through `coterie::v0`.
#ifdef __cpp_lib_expected
#define COTERIE_HAS_STD_EXPECTED 1
#define COTERIE_DETAIL_ABI v0
#define COTERIE_DETAIL_SHARED_ABI inline v0
#else
#define COTERIE_HAS_STD_EXPECTED 0
#define COTERIE_DETAIL_ABI v0_cxx20
#define COTERIE_DETAIL_SHARED_ABI v0
#endif

// Marks a function that uses std::string or std::vector. It is constexpr where they are, which excludes libstdc++ 11.
// Before version 14, the vector of its debug mode is not constexpr either, although the feature macro says so.
#if defined(__cpp_lib_constexpr_vector) && __cpp_lib_constexpr_string >= 201907L && \
    !(defined(_GLIBCXX_DEBUG) && defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE < 14)
#define COTERIE_DETAIL_CONSTEXPR constexpr
#define COTERIE_DETAIL_CONSTEXPR_CONTAINERS 1
#else
#define COTERIE_DETAIL_CONSTEXPR inline
#define COTERIE_DETAIL_CONSTEXPR_CONTAINERS 0
#endif

// Picks lanes of two vectors into a third of their type. g++ 11 has only the builtin that takes the lanes as a vector.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 12
#define COTERIE_DETAIL_SHUFFLE(a, b, ...) __builtin_shuffle(a, b, decltype(+(a)){__VA_ARGS__})
#else
#define COTERIE_DETAIL_SHUFFLE(a, b, ...) __builtin_shufflevector(a, b, __VA_ARGS__)
#endif

// clang 16 deduces the template arguments of an aggregate only by a guide. Other compilers must not see such a guide,
// because it turns off their own deduction, which also reads designated initializers.
#if defined(__clang__) && __clang_major__ < 17
#define COTERIE_DETAIL_AGGREGATE_GUIDES 1
#else
#define COTERIE_DETAIL_AGGREGATE_GUIDES 0
#endif

// With COTERIE_SEPARATE_COMPILATION, only the unit that includes coterie/compiled.hpp sees the sections under
// `#if COTERIE_DETAIL_DEFINITIONS`. What they define for other units is marked COTERIE_DETAIL_DECL.
#ifdef COTERIE_SEPARATE_COMPILATION
#define COTERIE_DETAIL_DECL
#else
#define COTERIE_DETAIL_DECL inline
#endif
#if defined(COTERIE_SEPARATE_COMPILATION) && !defined(COTERIE_DETAIL_COMPILED_UNIT)
#define COTERIE_DETAIL_DEFINITIONS 0
#else
#define COTERIE_DETAIL_DEFINITIONS 1
#endif

// This attribute forces inlining. In an unoptimised build that would only compile the same code again for each call.
#if defined(__GNUC__) && defined(__OPTIMIZE__)
#define COTERIE_DETAIL_ALWAYS_INLINE gnu::always_inline
#else
#define COTERIE_DETAIL_ALWAYS_INLINE
#endif

// COTERIE_PORTABLE_POSIX makes Linux take the paths of other POSIX systems. Define it for the whole program.
#if defined(__linux__) && !defined(COTERIE_PORTABLE_POSIX)
#define COTERIE_DETAIL_LINUX 1
#else
#define COTERIE_DETAIL_LINUX 0
#endif

// Marks state that exists once in a process, or the function that holds it. With -fvisibility=hidden each shared object
// would have its own copy. Objects of two versions may share it too, so a change of its layout needs a new name.
// It has no effect on a template whose argument is a hidden type.
#if defined(__GNUC__) && !defined(_WIN32)
#define COTERIE_DETAIL_PROCESS_WIDE [[gnu::visibility("default")]]
#else
#define COTERIE_DETAIL_PROCESS_WIDE
#endif
