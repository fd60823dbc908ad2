// SPDX-License-Identifier: BSL-1.0

// Partially ordered types are told from types with floating-point numbers, and registers converge with both.

#include <coterie/crdt/detail/total_order.hpp>

#include <array>
#include <chrono>
#include <cmath>
#include <compare>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/lww_register.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace {

using crdt::detail::order_kind;
using clock_type = causality::vector_clock<int>;

template <order_kind Kind, class... T>
constexpr bool are = ((crdt::detail::order_kind_of<T>() == Kind) && ...);

template <class T>
struct record {
    std::string name;
    int sizes[2];
    T member;
    friend auto operator<=>(const record&, const record&) = default;
};

template <class T>
struct derived : record<T> {
    float weight;
    friend auto operator<=>(const derived&, const derived&) = default;
};

struct tree {
    double weight;
    std::vector<tree> children;
    std::partial_ordering operator<=>(const tree& other) const { return weight <=> other.weight; }
};

class celsius {
public:
    friend auto operator<=>(const celsius&, const celsius&) = default;

private:
    double degrees_ = 0;
};

class vouched : public celsius {
public:
    static constexpr bool is_totally_ordered = true;
};

class bit_set {
public:
    bit_set() = default;
    explicit bit_set(unsigned bits) : bits_(bits) {}

    bool operator==(const bit_set&) const = default;
    std::partial_ordering operator<=>(const bit_set& other) const {
        return bits_ == other.bits_ ? std::partial_ordering::equivalent
                                    : std::partial_ordering::unordered;
    }

private:
    unsigned bits_ = 0;

public:
    COTERIE_FIELDS(bits_)
};

using seconds = std::chrono::duration<double>;

static_assert(are<order_kind::total, int, std::string, record<int>, std::pair<int, std::string>,
                  causality::lamport_timestamp<int>>);
static_assert(are<order_kind::total_but_for_nan, float, double, std::optional<double>, seconds,
                  std::chrono::sys_time<seconds>, std::tuple<int, double>, std::array<double, 100>,
                  std::map<std::string, double>, std::variant<int, double>, record<double>,
                  record<std::optional<record<double>>>, derived<int>, tree, vouched>);
static_assert(are<order_kind::unknown, celsius, record<celsius>, std::vector<celsius>>);
static_assert(are<order_kind::partial, bit_set, std::pair<double, bit_set>,
                  std::tuple<int, std::vector<bit_set>>, std::array<bit_set, 2>,
                  std::map<int, bit_set>, record<bit_set>, derived<bit_set>,
                  derived<std::optional<bit_set>>, derived<record<bit_set>>>);

template <class... T>
constexpr bool are_refused = (!crdt::detail::may_be_totally_ordered<T> && ...);

static_assert(!are_refused<int> && !are_refused<record<double>> && !are_refused<celsius>);
static_assert(
    are_refused<bit_set, clock_type, causality::version_vector<>, causality::causal_context<>,
                causality::dotted_version_vector_set<double>, causality::clock_interval,
                std::pair<double, clock_type>, std::tuple<int, std::vector<clock_type>>,
                std::array<clock_type, 2>, std::map<int, clock_type>, record<clock_type>>);

constexpr double not_a_number = std::numeric_limits<double>::quiet_NaN();

/// Checks that of any two states the later one in the list wins, in both directions of a merge.
template <class State>
void check_ascending(const std::vector<State>& states) {
    for (const State& a : states) {
        for (const State& b : states) {
            CAPTURE(&a - states.data(), &b - states.data());
            State merged = a;
            merged.merge(b);
            CHECK(merged == (&a < &b ? b : a));
            CHECK((a <= b) == (&a <= &b));
            CHECK((a == b) == (&a == &b));
        }
    }
}

}  // namespace

TEST_CASE("NaN loses against every number in a max_register and a min_register") {
    const auto high = [](double x) { return crdt::max_register<double>().assign(x); };
    const auto low = [](double x) { return crdt::min_register<double>().assign(x); };
    check_ascending<crdt::max_register<double>>({{}, high(not_a_number), high(-1), high(2)});
    check_ascending<crdt::min_register<double>>({{}, low(not_a_number), low(2), low(-1)});
}

TEST_CASE("an lww_register converges with NaN as a timestamp or a value") {
    using reading = crdt::lww_register<double, double, int>;
    const auto at = [](double time, int replica, double x) {
        return reading().assign_at(replica, time, x);
    };
    check_ascending<reading>({{},
                              at(not_a_number, 1, 5),
                              at(not_a_number, 2, 4),
                              at(-1, 1, not_a_number),
                              at(-1, 1, -3),
                              at(-1, 1, 3),
                              at(-1, 2, not_a_number),
                              at(0, 1, not_a_number)});
    reading x = at(1, 1, 20);
    (void)x.assign_at(1, 2, not_a_number);
    CHECK(std::isnan(*x.get_if()));
}

TEST_CASE("an lww_register breaks a tie of partially ordered values by their encodings") {
    using last_seen = crdt::lww_register<clock_type, int, int>;
    const auto at = [](int time, int event_of) {
        clock_type clock;
        REQUIRE(clock.increment(event_of).has_value());
        return last_seen().assign_at(1, time, clock);
    };
    check_ascending<last_seen>({{}, at(1, 1), at(1, 2), at(1, 3), at(2, 1)});

    using last_set = crdt::lww_register<bit_set, int, int>;
    const auto with = [](unsigned bits) { return last_set().assign_at(1, 1, bit_set(bits)); };
    check_ascending<last_set>({{}, with(1), with(2), with(4)});
}
