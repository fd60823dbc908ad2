// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes a forward iterator of a cursor, which has `get()`, `next()` and `==`. The CRDTs and clocks do not store the
// pairs that their ranges yield, so `get()` may return a temporary.

#include <cstddef>
#include <type_traits>
#include <vector>  // IWYU pragma: keep

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// A read-only forward iterator.
template <class Cursor>
class cursor_iterator {
public:
    using difference_type = std::ptrdiff_t;
    using reference = decltype(Cursor().get());
    using value_type = std::remove_cvref_t<reference>;
    // NOLINTBEGIN(misc-include-cleaner): <vector> has the tags too, and <iterator> costs 3,000 lines
    using iterator_concept = std::forward_iterator_tag;
    // The algorithms from before C++20 expect a true reference from a forward iterator.
    using iterator_category =
        std::conditional_t<std::is_reference_v<reference>, std::forward_iterator_tag,
                           std::input_iterator_tag>;
    // NOLINTEND(misc-include-cleaner)

    /// Keeps a temporary element alive for `->`.
    struct pointer {
        reference element;
        auto operator->() const noexcept { return &element; }
    };

    cursor_iterator() = default;
    explicit cursor_iterator(const Cursor& at) : at_(at) {}

    reference operator*() const { return at_.get(); }
    pointer operator->() const { return {at_.get()}; }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] cursor_iterator& operator++() {
        at_.next();
        return *this;
    }
    cursor_iterator operator++(int) {
        cursor_iterator before = *this;
        at_.next();
        return before;
    }
    friend bool operator==(const cursor_iterator&, const cursor_iterator&) = default;

private:
    Cursor at_{};
};

/// The same for elements that a container stores. Its `pointer` is a plain one.
template <class Cursor>
struct element_iterator : cursor_iterator<Cursor> {
    using cursor_iterator<Cursor>::cursor_iterator;
    using pointer = const typename cursor_iterator<Cursor>::value_type*;

    pointer operator->() const { return &**this; }
    element_iterator& operator++() {
        cursor_iterator<Cursor>::operator++();
        return *this;
    }
    element_iterator operator++(int) {
        element_iterator before = *this;
        ++*this;
        return before;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
