// SPDX-License-Identifier: BSL-1.0
#pragma once

// Users' types that a generic container easily gets wrong. The modules run them through each of their containers.
//
// `awkward<T>::make(n, form)` returns value number n, from 0 to 999. Both forms of a number, 0 and 1, are the same value
// but may differ in their content. `awkward<T>::number(x)` is the inverse, and larger numbers are larger values.

#include <algorithm>
#include <cctype>
#include <cmath>
#include <compare>
#include <cstddef>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <coterie/core/decode_error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>

namespace coterie::test {

/// Only one of its fields decides equality.
struct equal_by_id {
    int id = 0;
    int attempt = 0;
    COTERIE_FIELDS(id, attempt)

    bool operator==(const equal_by_id& other) const { return id == other.id; }
    std::weak_ordering operator<=>(const equal_by_id& other) const { return id <=> other.id; }
};

/// A string that ignores case. It offers its bytes, as a std::string does.
struct any_case {
    std::string text;

    [[nodiscard]] const char* data() const { return text.data(); }
    [[nodiscard]] std::size_t size() const { return text.size(); }
    [[nodiscard]] std::string folded() const {
        std::string lower = text;
        for (char& c : lower) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
        return lower;
    }
    bool operator==(const any_case& other) const { return folded() == other.folded(); }
    std::weak_ordering operator<=>(const any_case& other) const {
        return folded() <=> other.folded();
    }
};

/// It has no hash of its own, but its parts have.
struct holds_others {
    std::vector<any_case> names;
    std::optional<equal_by_id> event;
    COTERIE_FIELDS(names, event)

    auto operator<=>(const holds_others&) const = default;
};

struct constant_hash {
    int n = 0;
    COTERIE_FIELDS(n)

    auto operator<=>(const constant_hash&) const = default;
};

/// Either member may be NaN, so that two values can be unordered in either of them.
struct two_reals {
    double x = 0;
    double y = 0;
    COTERIE_FIELDS(x, y)

    auto operator<=>(const two_reals&) const = default;
};

/// Each new value has another default.
struct computed_default {
    static inline int next = 0;

    std::map<std::string, int> labels;
    int n = 1 + next++ % 7;
    COTERIE_FIELDS(labels, n)

    auto operator<=>(const computed_default&) const = default;
};

struct copy_failed {};

/// It has no move, and a copy can throw. An assignment that throws has changed one of the two members.
struct copy_only {
    /// So many copies succeed, and all later ones throw.
    static inline std::optional<int> copies_left;

    int n = 0;
    int same_n = 0;
    COTERIE_FIELDS(n, same_n)

    copy_only() = default;
    explicit copy_only(int number) : n(number), same_n(number) {}
    copy_only(const copy_only& other) : n(other.n), same_n(other.same_n) { count_copy(); }
    // NOLINTNEXTLINE(bugprone-unhandled-self-assignment): it only assigns numbers
    copy_only& operator=(const copy_only& other) {
        n = other.n;
        count_copy();
        same_n = other.same_n;
        return *this;
    }
    ~copy_only() = default;

    auto operator<=>(const copy_only&) const = default;

private:
    static void count_copy() {
        if (!copies_left.has_value()) return;
        if (*copies_left == 0) throw copy_failed();
        *copies_left -= 1;
    }
};

struct recursive {
    int n = 0;
    std::vector<recursive> inside;
    COTERIE_FIELDS(n, inside)

    bool operator==(const recursive&) const = default;
    std::strong_ordering operator<=>(const recursive& other) const {
        if (n != other.n) return n <=> other.n;
        return std::lexicographical_compare_three_way(inside.begin(), inside.end(),
                                                      other.inside.begin(), other.inside.end());
    }
};

/// Returns a tree of one branch.
inline recursive tree_of(int n, int levels) {
    recursive tree{.n = n, .inside = {}};
    for (int i = 1; i < levels; ++i) {
        recursive parent{.n = n, .inside = {}};
        parent.inside.push_back(std::move(tree));
        tree = std::move(parent);
    }
    return tree;
}

}  // namespace coterie::test

template <>
struct std::hash<coterie::test::equal_by_id> {
    std::size_t operator()(const coterie::test::equal_by_id& x) const {
        return std::hash<int>()(x.id);
    }
};
template <>
struct std::hash<coterie::test::any_case> {
    std::size_t operator()(const coterie::test::any_case& x) const {
        return std::hash<std::string>()(x.folded());
    }
};
template <>
struct std::hash<coterie::test::constant_hash> {
    std::size_t operator()(const coterie::test::constant_hash& /*x*/) const { return 7; }
};

template <>
struct coterie::codec<coterie::test::any_case> {
    static void encode(writer& w, const test::any_case& x) { w.string(x.text); }
    static coterie::expected<test::any_case, decode_error> decode(reader& r) {
        return r.result(test::any_case{r.value<std::string>()});
    }
};

namespace coterie::test {

template <class T>
struct awkward;

template <>
struct awkward<equal_by_id> {
    static equal_by_id make(int n, int form) { return {.id = n, .attempt = form}; }
    static int number(const equal_by_id& x) { return x.id; }
};

template <>
struct awkward<any_case> {
    static any_case make(int n, int form) {
        return {(form == 0 ? "user" : "USER") + std::to_string(1000 + n)};
    }
    static int number(const any_case& x) { return std::stoi(x.text.substr(4)) - 1000; }
};

template <>
struct awkward<holds_others> {
    static holds_others make(int n, int form) {
        return {.names = {awkward<any_case>::make(n, form)},
                .event = awkward<equal_by_id>::make(n, form)};
    }
    static int number(const holds_others& x) { return awkward<any_case>::number(x.names.at(0)); }
};

template <>
struct awkward<constant_hash> {
    static constant_hash make(int n, int /*form*/) { return {n}; }
    static int number(const constant_hash& x) { return x.n; }
};

/// Number 0 is NaN, and number 1 is zero. The form is their sign.
template <>
struct awkward<double> {
    static double make(int n, int form) {
        const double sign = form == 0 ? 1 : -1;
        if (n == 0) return std::copysign(std::numeric_limits<double>::quiet_NaN(), sign);
        return n == 1 ? sign * 0.0 : n - 1;
    }
    static int number(double x) { return std::isnan(x) ? 0 : static_cast<int>(x) + 1; }
};

/// The numbers 0 to 3 have a NaN, and their order is that of their encodings.
template <>
struct awkward<two_reals> {
    static two_reals make(int n, int form) {
        const double nan = awkward<double>::make(0, form);
        const two_reals with_nan[] = {{512, nan}, {1024, nan}, {nan, 2}, {nan, nan}};
        return n < 4 ? with_nan[n] : two_reals{.x = static_cast<double>(n), .y = 1};
    }
    static int number(const two_reals& v) {
        if (std::isnan(v.x)) return std::isnan(v.y) ? 3 : 2;
        if (std::isnan(v.y)) return v.x < 1000 ? 0 : 1;
        return static_cast<int>(v.x);
    }
};

template <>
struct awkward<computed_default> {
    static computed_default make(int n, int /*form*/) { return {.labels = {}, .n = n}; }
    static int number(const computed_default& x) { return x.n; }
};

template <>
struct awkward<copy_only> {
    static copy_only make(int n, int /*form*/) { return copy_only(n); }
    static int number(const copy_only& x) { return x.n == x.same_n ? x.n : -1; }
};

template <>
struct awkward<recursive> {
    static recursive make(int n, int /*form*/) { return tree_of(n, 1 + n % 5); }
    static int number(const recursive& x) { return x.n; }
};

/// The argument of a TEMPLATE_LIST_TEST_CASE.
#ifdef __clang_analyzer__
// One type instantiates all code of the tests, and each further one would cost the linter as much again.
using awkward_types = std::tuple<two_reals>;
#else
using awkward_types = std::tuple<equal_by_id, any_case, holds_others, constant_hash, double,
                                 two_reals, computed_default, copy_only, recursive>;
#endif

/// Calls `f()` until it returns, and lets more copies of a `copy_only` succeed each time. `after_throw()` runs with
/// copies that cannot throw.
template <class F, class AfterThrow>
void despite_failed_copies(F&& f, AfterThrow&& after_throw) {
    // Each of the first copies fails in turn. The steps then grow, or a large merge would take quadratic time.
    for (int copies = 0;; copies += 1 + copies / 16) {
        copy_only::copies_left = copies;
        try {
            f();
            copy_only::copies_left.reset();
            return;
        } catch (const copy_failed&) {
            copy_only::copies_left.reset();
            after_throw();
        }
    }
}

}  // namespace coterie::test
