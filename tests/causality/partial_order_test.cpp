// SPDX-License-Identifier: BSL-1.0
#include <coterie/causality/partial_order.hpp>

#include <array>
#include <chrono>
#include <compare>
#include <concepts>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

template <class T>
constexpr bool has_less = requires(const T& x) { x < x; };
template <class T>
constexpr bool has_greater = requires(const T& x) { x > x; };
template <class T>
constexpr bool has_three_way = requires(const T& x) { x <=> x; };

template <class... T>
constexpr bool cannot_be_sorted = (!(has_less<T> || has_greater<T> || has_three_way<T>) && ...);

template <class Clock>
struct with_deduced_order {
    Clock clock;
    friend auto operator<=>(const with_deduced_order&, const with_deduced_order&) = default;
};

/// With this return type, the compiler would make an order of `==` and `<`.
template <class Clock>
struct with_named_order {
    Clock clock;
    std::weak_ordering operator<=>(const with_named_order&) const = default;
};

template <class Clock>
struct derived_clock : Clock {};

static_assert(!cannot_be_sorted<with_deduced_order<int>> &&
              !cannot_be_sorted<with_named_order<int>>);

/// Checks each comparison of a pair whose order is known.
template <class Clock>
void check_pair(const Clock& a, const Clock& b, std::partial_ordering order) {
    CHECK(causality::compare(a, b) == order);
    CHECK(happened_before(a, b) == (order == std::partial_ordering::less));
    CHECK(concurrent(a, b) == (order == std::partial_ordering::unordered));
    CHECK((a == b) == std::is_eq(order));
    CHECK((a <= b) == std::is_lteq(order));
    CHECK((a >= b) == std::is_gteq(order));
}

template <class Clock>
void check_comparisons(const Clock& cause, const Clock& effect, const Clock& unrelated) {
    static_assert(
        cannot_be_sorted<Clock, std::pair<Clock, int>, std::tuple<int, Clock>, std::vector<Clock>,
                         std::array<Clock, 2>, std::optional<Clock>, with_deduced_order<Clock>,
                         with_named_order<Clock>, derived_clock<Clock>>);
    static_assert(!std::sortable<Clock*> && !std::invocable<std::less<>, Clock, Clock>);
    static_assert(std::sortable<Clock*, causality::total_less>);

    check_pair(cause, cause, std::partial_ordering::equivalent);
    check_pair(cause, effect, std::partial_ordering::less);
    check_pair(effect, cause, std::partial_ordering::greater);
    check_pair(cause, unrelated, std::partial_ordering::unordered);
    check_pair(derived_clock<Clock>{cause}, derived_clock<Clock>{effect},
               std::partial_ordering::less);
}

}  // namespace

TEST_CASE("vectors have named comparisons, and no order for a set, a sort or a struct") {
    using clock = causality::vector_clock<std::string>;
    const clock cause{{"ann", 1}};
    const clock effect{{"ann", 1}, {"bob", 1}};
    const clock unrelated{{"bob", 1}};
    check_comparisons(cause, effect, unrelated);
    check_comparisons(cause.events(), effect.events(), unrelated.events());
}

TEST_CASE("causal contexts have named comparisons only") {
    causality::causal_context<int> cause;
    cause.insert({7, 3});
    causality::causal_context<int> unrelated;
    unrelated.insert({7, 1});
    causality::causal_context<int> effect = cause;
    effect.merge(unrelated);
    check_comparisons(cause, effect, unrelated);
}

TEST_CASE("sibling sets have named comparisons only") {
    using siblings = causality::dotted_version_vector_set<std::string, int>;
    siblings cause;
    REQUIRE(cause.put({}, "tea", 1).has_value());
    siblings effect = cause;
    REQUIRE(effect.put(cause.context(), "more tea", 2).has_value());
    siblings unrelated;
    REQUIRE(unrelated.put({}, "milk", 2).has_value());
    check_comparisons(cause, effect, unrelated);
}

TEST_CASE("clock intervals have named comparisons only") {
    constexpr auto interval = [](int from, int to) {
        return causality::clock_interval{wall_time(std::chrono::seconds(from)),
                                         wall_time(std::chrono::seconds(to)),
                                         causality::clock_status::synchronised};
    };
    STATIC_REQUIRE(happened_before(interval(0, 2), interval(3, 5)));
    check_comparisons(interval(0, 2), interval(3, 5), interval(1, 3));
}

namespace with_own_functions {

template <class T>
int compare(const T& /*a*/, const T& /*b*/) {
    return 1;
}

template <class T>
int happened_before(const T& /*a*/, const T& /*b*/) {
    return 2;
}

template <class T>
int concurrent(const T& /*a*/, const T& /*b*/) {
    return 3;
}

TEST_CASE("a program's own functions of these names take precedence") {
    const causality::vector_clock<> clock;
    CHECK(compare(clock, clock) == 1);
    CHECK(happened_before(clock, clock) == 2);
    CHECK(concurrent(clock, clock) == 3);
}

}  // namespace with_own_functions
