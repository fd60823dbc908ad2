// SPDX-License-Identifier: BSL-1.0

// A library that the build preloads into GCC (launcher.cmake). GCC maps its garbage-collected heap itself, so the option of
// malloc for huge pages does not reach it. A unit fills gigabytes of that heap, and compiles about a tenth faster on them.

#include <sys/mman.h>

#include <cstddef>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library has reserved names.
extern "C" void* mmap(void* address, std::size_t size, int protection, int flags, int file,
                      off_t offset) noexcept {
    // mmap64 is the C library's second name for the function that this one hides.
    void* const mapped = ::mmap64(address, size, protection, flags, file, offset);
    if (mapped != MAP_FAILED && (flags & MAP_ANONYMOUS) != 0)
        ::madvise(mapped, size, MADV_HUGEPAGE);
    return mapped;
}
