// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the library needs of the compiler, and what it knows of the system. Every header reaches this one.
//
// IWYU pragma: always_keep

#if !defined(__cpp_concepts) || __cpp_concepts < 201907L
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
