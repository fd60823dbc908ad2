// SPDX-License-Identifier: BSL-1.0
#pragma once

// What a program allocates, where it is linked with coterie_test_allocations. Where the thread sanitizer brings an
// operator new of its own there is nothing to count, and COTERIE_COUNTS_ALLOCATIONS is 0.

#ifndef __has_feature
#define __has_feature(name) 0
#endif
#if defined(__SANITIZE_THREAD__) || __has_feature(thread_sanitizer)
#define COTERIE_COUNTS_ALLOCATIONS 0
#else
#define COTERIE_COUNTS_ALLOCATIONS 1

#include <cstddef>

namespace coterie::test {

/// Bytes that this thread has asked for.
struct allocations {
    std::size_t total = 0;
    std::size_t largest = 0;
    std::ptrdiff_t live = 0;  ///< what was given back, also by others, is subtracted
    std::ptrdiff_t peak = 0;  ///< of `live`
};
/// It is defined beside the operator new, so that a program without that does not link, and cannot count zero.
extern thread_local constinit allocations counted;

/// What a function allocates. In `peak` is what it had at once.
template <class F>
allocations allocations_of(F&& f) {
    counted = {};
    f();
    return counted;
}

}  // namespace coterie::test

#endif
