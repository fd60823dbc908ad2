// SPDX-License-Identifier: BSL-1.0
#pragma once

// A vector that keeps its first elements inside itself. Most deltas have one element, and an allocation would cost
// more than all other work on them. For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <new>
#include <type_traits>
#include <utility>

#include <coterie/core/assert.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

// These two serve all element types. A std::allocator would be compiled for each of them.
[[nodiscard]] inline void* allocate_bytes(std::size_t size, std::size_t alignment) {
    if (alignment <= __STDCPP_DEFAULT_NEW_ALIGNMENT__) return ::operator new(size);
    return ::operator new(size, std::align_val_t{alignment});
}
inline void free_bytes(void* memory, std::size_t alignment) noexcept {
    if (alignment <= __STDCPP_DEFAULT_NEW_ALIGNMENT__) return ::operator delete(memory);
    ::operator delete(memory, std::align_val_t{alignment});
}

/// An element whose move may throw stays on the heap, so that a move of the vector cannot throw.
template <class T, std::size_t Inline>
inline constexpr std::uint32_t inline_capacity_for =
    std::is_nothrow_move_constructible_v<T> && sizeof(T) <= 256 ? Inline : 0;
/// Without inline elements the type may be incomplete, as in a std::vector.
template <class T>
inline constexpr std::uint32_t inline_capacity_for<T, 0> = 0;

/// A part of std::vector, with room for `Inline` elements without an allocation.
///
/// A regular type. A move invalidates pointers to elements, and leaves the source empty.
template <class T, std::size_t Inline>
class small_vector {
public:
    using value_type = T;

    static constexpr std::uint32_t inline_capacity = inline_capacity_for<T, Inline>;

    // NOLINTNEXTLINE(modernize-use-equals-default): value-initialisation would then zero the buffer
    constexpr small_vector() noexcept {}
    small_vector(const small_vector& other) : small_vector() {
        reserve(other.size_);
        construct_all<const T&>(other);
    }
    small_vector(small_vector&& other) noexcept { take(other); }
    small_vector& operator=(const small_vector& other) {
        if (this != &other) *this = small_vector(other);
        return *this;
    }
    small_vector& operator=(small_vector&& other) noexcept {
        release();
        data_ = buffer();
        capacity_ = inline_capacity;
        take(other);
        return *this;
    }
    ~small_vector() { release(); }

    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
    [[nodiscard]] std::size_t capacity() const noexcept { return capacity_; }
    [[nodiscard]] std::size_t heap_bytes() const noexcept {
        return capacity_ > inline_capacity ? capacity_ * sizeof(T) : 0;
    }

    [[nodiscard]] T* data() noexcept { return data_; }
    [[nodiscard]] const T* data() const noexcept { return data_; }
    [[nodiscard]] T* begin() noexcept { return data_; }
    [[nodiscard]] const T* begin() const noexcept { return data_; }
    [[nodiscard]] T* end() noexcept { return data_ + size_; }
    [[nodiscard]] const T* end() const noexcept { return data_ + size_; }
    [[nodiscard]] T& operator[](std::size_t i) noexcept { return data_[i]; }
    [[nodiscard]] const T& operator[](std::size_t i) const noexcept { return data_[i]; }
    [[nodiscard]] T& front() noexcept { return data_[0]; }
    [[nodiscard]] const T& front() const noexcept { return data_[0]; }
    [[nodiscard]] T& back() noexcept { return data_[size_ - 1]; }
    [[nodiscard]] const T& back() const noexcept { return data_[size_ - 1]; }

    void reserve(std::size_t capacity) {
        if (capacity > capacity_) reallocate(capacity);
    }
    void shrink_to_fit() {
        if (capacity_ > size_ && capacity_ > inline_capacity) reallocate(size_);
    }

    /// Requires: no argument refers to an element.
    template <class... Args>
    [[COTERIE_DETAIL_ALWAYS_INLINE]] T& emplace_back(Args&&... args) {
        make_room();
        const std::uint32_t size = size_;
        T* const added = ::new (static_cast<void*>(data_ + size)) T(std::forward<Args>(args)...);
        size_ = size + 1;
        return *added;
    }
    void push_back(const T& x) { emplace_back(x); }
    void push_back(T&& x) { emplace_back(std::move(x)); }

    // Where it is inlined, g++ 12 warns of an index below zero on a path that cannot be taken.
    [[gnu::noinline, gnu::flatten]] void insert(const T* before, T x) {
        const auto at = static_cast<std::size_t>(before - data_);
        if (at == size_) return push_back(std::move(x));
        make_room();  // The allocation may throw, so it comes before any element is moved.
        emplace_back(T(std::move(back())));
        T* const gap = data_ + at;
        T* to = end() - 2;
        if constexpr (std::is_trivially_copyable_v<T> || !std::is_nothrow_move_constructible_v<T>) {
            std::move_backward(gap, to, to + 1);
            *gap = std::move(x);
        } else {
            // A construction need not look at its target. For a string it is much faster than an assignment.
            for (to->~T(); to != gap; (--to)->~T())
                ::new (static_cast<void*>(to)) T(std::move(to[-1]));
            ::new (static_cast<void*>(gap)) T(std::move(x));
        }
    }

    void erase(const T* first, const T* last) {
        if (first == last) return;
        const T* const to = std::move(data_ + (last - data_), end(), data_ + (first - data_));
        truncate(static_cast<std::uint32_t>(to - data_));
    }
    void erase(const T* at) { erase(at, at + 1); }
    /// Removes the elements for which `is_unwanted` holds. It asks once for each element, in order.
    template <class Predicate>
    void erase_if(Predicate&& is_unwanted) {
        std::uint32_t kept = 0;
        for (std::uint32_t i = 0; i < size_; ++i) {
            if (is_unwanted(data_[i])) continue;
            if (kept != i) data_[kept] = std::move(data_[i]);
            ++kept;
        }
        truncate(kept);
    }
    void pop_back() noexcept {
        COTERIE_ASSERT(!empty());
        truncate(size_ - 1);
    }
    void clear() noexcept { truncate(0); }

    friend bool operator==(const small_vector& a, const small_vector& b) {
        return a.size_ == b.size_ && std::equal(a.begin(), a.end(), b.begin());
    }

private:
    [[nodiscard]] constexpr T* buffer() noexcept {
        if constexpr (inline_capacity == 0) {
            return nullptr;
        } else {
            return buffer_;
        }
    }

    [[COTERIE_DETAIL_ALWAYS_INLINE]] void make_room() {
        if (size_ == capacity_) [[unlikely]] {
            // Small elements start with a cache line, since each growth costs more than that memory.
            constexpr std::size_t least = sizeof(T) <= 16   ? 64 / sizeof(T)
                                          : sizeof(T) <= 32 ? 4
                                                            : 2;
            reallocate(2 * size() < least ? least : 2 * size());
        }
    }

    void truncate(std::uint32_t size) noexcept {
        if constexpr (!std::is_trivially_destructible_v<T>) {
            for (T *x = data_ + size, *const last = end(); x != last; ++x) x->~T();
        }
        size_ = size;
    }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void release() noexcept {
        clear();
        if (data_ != buffer()) free_bytes(static_cast<void*>(data_), alignof(T));
    }

    /// Copies or moves the elements of another vector. Requires: this one is empty, and has room.
    template <class Reference, class Other>
    void construct_all(Other& other) {
        if constexpr (std::is_trivially_copyable_v<T>) {
            if (other.size_ == 1) {
                ::new (static_cast<void*>(data_)) T(other.front());
            } else if (other.size_ != 0) {
                std::memcpy(static_cast<void*>(data_), static_cast<const void*>(other.data_),
                            other.size_ * sizeof(T));
            }
            size_ = other.size_;
        } else {
            for (; size_ < other.size_; ++size_) {
                ::new (static_cast<void*>(end())) T(static_cast<Reference>(other[size_]));
            }
        }
    }

    /// Requires: this one is empty, and not on the heap.
    void take(small_vector& other) noexcept {
        if (inline_capacity == 0 || other.data_ != other.buffer()) {
            data_ = other.data_;
            capacity_ = other.capacity_;
            other.data_ = other.buffer();
            other.capacity_ = inline_capacity;
        } else if constexpr (inline_capacity != 0) {
            for (std::size_t i = 0; i < inline_capacity && i < other.size_; ++i) {
                ::new (static_cast<void*>(buffer() + i)) T(std::move(other.buffer()[i]));
                other.buffer()[i].~T();
            }
        }
        size_ = other.size_;
        other.size_ = 0;
    }

    [[gnu::noinline]] void reallocate(std::size_t capacity) {
        COTERIE_ASSERT(capacity < std::size_t{1} << 31);
        COTERIE_ASSERT(capacity <= PTRDIFF_MAX / sizeof(T));
        small_vector other;
        if (capacity > inline_capacity) {
            other.data_ = static_cast<T*>(allocate_bytes(capacity * sizeof(T), alignof(T)));
            other.capacity_ = static_cast<std::uint32_t>(capacity);
        }
        other.construct_all<decltype(std::move_if_noexcept(*data_))>(*this);
        *this = std::move(other);
    }

    union {
        bool is_unused_ = true;  // A constant initialiser needs an active member.
        std::conditional_t<inline_capacity == 0, bool, T>
            buffer_[inline_capacity == 0 ? 1 : inline_capacity];
    };
    T* data_ = buffer();
    std::uint32_t size_ = 0;
    std::uint32_t capacity_ = inline_capacity;
};

/// The vector of private members. A program compiles far fewer functions for it than for each kind of std::vector.
template <class T>
using heap_vector = small_vector<T, 0>;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
