// SPDX-License-Identifier: BSL-1.0

// An operator new that counts what a program allocates. Tests ask by support/allocation_counter.hpp.

#include "support/allocation_counter.hpp"

#if COTERIE_COUNTS_ALLOCATIONS

#include <cstddef>
#include <cstdlib>
#include <new>

namespace coterie::test {

thread_local constinit allocations counted;

namespace detail {

// The size stands before the memory.
inline constexpr std::size_t before = __STDCPP_DEFAULT_NEW_ALIGNMENT__;

inline void* count_and_allocate(std::size_t size) {
    auto* const memory = static_cast<std::byte*>(std::malloc(before + size));
    if (memory == nullptr) return nullptr;
    ::new (memory) std::size_t(size);
    counted.total += size;
    if (size > counted.largest) counted.largest = size;
    counted.live += static_cast<std::ptrdiff_t>(size);
    if (counted.live > counted.peak) counted.peak = counted.live;
    return memory + before;
}

inline void count_and_free(void* memory) {
    if (memory == nullptr) return;
    std::byte* const begin = static_cast<std::byte*>(memory) - before;
    counted.live -= static_cast<std::ptrdiff_t>(*reinterpret_cast<std::size_t*>(begin));
    std::free(begin);
}

}  // namespace detail

}  // namespace coterie::test

// Not inlined: else the compiler sees malloc and free and takes them for a mistake. All forms without an
// alignment, for a sanitizer brings forms of its own, which must not be mixed with these.
[[gnu::noinline]] void* operator new(std::size_t size) {
    void* const memory = coterie::test::detail::count_and_allocate(size);
    if (memory == nullptr) std::abort();
    return memory;
}
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    return coterie::test::detail::count_and_allocate(size);
}
[[gnu::noinline]] void* operator new[](std::size_t size) { return ::operator new(size); }
[[gnu::noinline]] void* operator new[](std::size_t size, const std::nothrow_t&) noexcept {
    return coterie::test::detail::count_and_allocate(size);
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
    coterie::test::detail::count_and_free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept {
    coterie::test::detail::count_and_free(memory);
}
[[gnu::noinline]] void operator delete(void* memory, const std::nothrow_t&) noexcept {
    coterie::test::detail::count_and_free(memory);
}
[[gnu::noinline]] void operator delete[](void* memory) noexcept {
    coterie::test::detail::count_and_free(memory);
}
[[gnu::noinline]] void operator delete[](void* memory, std::size_t) noexcept {
    coterie::test::detail::count_and_free(memory);
}
[[gnu::noinline]] void operator delete[](void* memory, const std::nothrow_t&) noexcept {
    coterie::test::detail::count_and_free(memory);
}

#endif
