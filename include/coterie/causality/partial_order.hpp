// SPDX-License-Identifier: BSL-1.0
#pragma once

// The comparisons of version_vector, vector_clock, causal_context, dotted_version_vector_set and clock_interval. The
// header of each type includes this one.
//
//   if (happened_before(mine, theirs)) ...   // theirs replaces mine
//   if (concurrent(mine, theirs)) ...        // a conflict
//   if (mine <= theirs) ...                  // before, or equal
//
// These types have no `<`, `>` or `<=>`. Sets, maps and sorts take those for a total order, and would count concurrent
// clocks as one key. Give them `total_less`.

#include <compare>

#include <coterie/causality/detail/clock_as_key.hpp>
#include <coterie/core/detail/last_resort.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// One of the types that causality orders partially: a vector, a context, a set of siblings or a clock interval.
template <class Clock>
concept causally_ordered = requires(const Clock& clock) { causal_ordering(clock, clock); };

/// Returns `less` if `a` happened before `b`, `greater` if after, `equivalent` if they are equal, and else `unordered`.
template <causally_ordered Clock>
[[nodiscard]] constexpr std::partial_ordering compare(const Clock& a,
                                                      coterie::detail::last_resort<const Clock> b) {
    return causal_ordering(a, b.value);
}

/// Returns whether `b` has seen all that `a` has, and more. Of intervals: whether `a` surely ended before `b` began.
template <causally_ordered Clock>
[[nodiscard]] constexpr bool happened_before(const Clock& a,
                                             coterie::detail::last_resort<const Clock> b) {
    return std::is_lt(causal_ordering(a, b.value));
}

/// Returns whether `a` and `b` differ, and neither happened before the other.
template <causally_ordered Clock>
[[nodiscard]] constexpr bool concurrent(const Clock& a,
                                        coterie::detail::last_resort<const Clock> b) {
    return causal_ordering(a, b.value) == std::partial_ordering::unordered;
}

/// Returns whether `a` happened before `b`, or equals it.
template <causally_ordered Clock>
[[nodiscard]] constexpr bool operator<=(const Clock& a, const Clock& b) {
    return std::is_lteq(causal_ordering(a, b));
}

/// Returns whether `b` happened before `a`, or equals it.
template <causally_ordered Clock>
[[nodiscard]] constexpr bool operator>=(const Clock& a, const Clock& b) {
    return std::is_gteq(causal_ordering(a, b));
}

// clang-format off: compilers quote this line in their error
#if defined(__clang__) && defined(__cpp_deleted_function)
// The set of libc++ only probes for `<`. clang then quotes no line, but it repeats a reason.
#pragma clang diagnostic push
#pragma clang diagnostic ignored "-Wc++26-extensions"
/// Refuses `<`, `>` and `<=>`.
template <causally_ordered Clock>
std::partial_ordering operator<=>(const Clock&, const Clock&) = delete("Call happened_before(a, b) or compare(a, b). To a set, map or sort, pass causality::total_less.");
#pragma clang diagnostic pop
#else
/// Refuses `<`, `>` and `<=>`, and with them the order of a pair, a tuple or a struct that holds a clock.
template <causally_ordered Clock>
std::partial_ordering operator<=>(const Clock&, const Clock&) = delete;  // Call happened_before(a, b) or compare(a, b). To a set, map or sort, pass causality::total_less.
#endif
// clang-format on

/// Orders clocks totally, with each cause before its effects.
///
///   std::map<causality::vector_clock<>, std::string, causality::total_less> versions;
///   std::ranges::sort(log, causality::total_less(), &event::clock);
///
/// If `a` happened before `b`, it comes first. Of two concurrent clocks, the same one comes first on every node. Only
/// equal clocks tie. The types that it takes also have a std::hash. Complexity: linear in the size of the clocks.
struct total_less {
    /// Returns whether `a` comes before `b`.
    template <detail::keyable_clock Clock>
    [[nodiscard]] constexpr bool operator()(const Clock& a, const Clock& b) const {
        return detail::clock_as_key<Clock>::is_less(a, b);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
