// SPDX-License-Identifier: BSL-1.0
#pragma once

// A binary search by indexes. With g++ it is about a tenth faster than std::partition_point, and each lookup in a CRDT
// takes two.

#include <cstddef>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// How many elements at the beginning have a property that no later one has. Complexity: logarithmic.
template <class Array, class Property>
std::size_t count_leading(const Array& elements, Property has_it) {
    std::size_t first = 0;
    for (std::size_t size = elements.size(); size != 0;) {
        const std::size_t half = size / 2;
        const bool goes_on = has_it(elements[first + half]);
        first += goes_on ? half + 1 : 0;
        size = goes_on ? size - half - 1 : half;
    }
    return first;
}

/// The same without a branch on the property. That is faster where it is a comparison of numbers in no order.
template <class Array, class Property>
[[gnu::flatten]] std::size_t count_leading_branchless(const Array& elements, Property has_it) {
    std::size_t first = 0;
    for (std::size_t size = elements.size(); size != 0; size /= 2) {
        const std::size_t mask = 0 - static_cast<std::size_t>(has_it(elements[first + size / 2]));
        first += (size - size / 2) & mask;
    }
    return first;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
