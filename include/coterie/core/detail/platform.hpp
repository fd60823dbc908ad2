// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the library needs of the compiler, and what it knows of the system. Every header reaches this one.
//
// IWYU pragma: always_keep

#include <version>

#ifndef __cpp_lib_expected
#error \
    "coterie needs C++23 and std::expected. Compile with -std=c++23, by g++ 12 or later, or by clang 19 or later."
// A missing file is the only way to stop the compiler before hundreds of further errors.
#include <stopped_by_the_error_above>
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
