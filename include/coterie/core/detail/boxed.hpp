// SPDX-License-Identifier: BSL-1.0
#pragma once

// Values on the heap, whose owners move without an exception.
//
// Containers shift their elements, and undo a failed change in a destructor. Neither can recover from a move that
// throws, and a type with only a copy constructor moves by copying. So containers keep a user's value as `held<T>`.

#include <cstddef>
#include <optional>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A value that stays where it is while its owner moves, or none. There is none once it was moved from.
template <class T>
class boxed {
public:
    boxed() = default;
    template <class... Args>
    explicit boxed(std::in_place_t /*tag*/, Args&&... args)
        : at_(new T(std::forward<Args>(args)...)) {}
    boxed(const boxed& other) : at_(other.has_value() ? new T(*other) : nullptr) {}
    boxed(boxed&& other) noexcept : at_(std::exchange(other.at_, nullptr)) {}
    boxed& operator=(const boxed& other) {
        if (this != &other) *this = boxed(other);
        return *this;
    }
    /// One that is moved to itself has none, as a vector.
    boxed& operator=(boxed&& other) noexcept {
        delete std::exchange(at_, nullptr);
        at_ = std::exchange(other.at_, nullptr);
        return *this;
    }
    ~boxed() { delete at_; }

    [[nodiscard]] bool has_value() const noexcept { return at_ != nullptr; }
    [[nodiscard]] const T& operator*() const noexcept { return *at_; }
    [[nodiscard]] T& operator*() noexcept { return *at_; }
    [[nodiscard]] const T* operator->() const noexcept { return at_; }
    [[nodiscard]] T* operator->() noexcept { return at_; }

    friend bool operator==(const boxed& a, const boxed& b) { return *a == *b; }

private:
    T* at_ = nullptr;
};

template <class T>
concept moves_without_exception =
    std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_assignable_v<T>;

/// Stands for a T whose move may throw. A T converts to it, so the copy is made where a function takes its argument.
template <class T>
struct held_on_heap {
    held_on_heap(const T& x) : box(std::in_place, x) {}  // NOLINT(google-explicit-constructor)
    // NOLINTNEXTLINE(google-explicit-constructor)
    held_on_heap(T&& x) : box(std::in_place, std::move(x)) {}

    boxed<T> box;
};

/// A T that moves without an exception. Read it with `value_in`.
template <class T>
using held = std::conditional_t<moves_without_exception<T>, T, held_on_heap<T>>;

/// A T or none, which moves without an exception. It has what a std::optional and a `boxed` have in common.
template <class T>
using held_or_none = std::conditional_t<moves_without_exception<T>, std::optional<T>, boxed<T>>;

/// The bytes that a `held<T>` allocates, for a decoder's count of memory.
template <class T>
inline constexpr std::size_t held_bytes = moves_without_exception<T> ? 0 : sizeof(T);

struct held_reader {
    template <class T>
    [[nodiscard, gnu::always_inline]] constexpr const T& operator()(const T& x) const noexcept {
        return x;  // NOLINT(bugprone-return-const-ref-from-parameter): callers pass what they hold
    }
    template <class T>
    [[nodiscard]] const T& operator()(const held_on_heap<T>& x) const noexcept {
        return *x.box;
    }
};

/// Returns the T of a `held<T>`. It is an object, so that argument-dependent lookup cannot find it in a user's code.
inline constexpr held_reader value_in{};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
