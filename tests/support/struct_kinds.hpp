// SPDX-License-Identifier: BSL-1.0
#pragma once

// One struct in each way to declare it. All have the same fields and defaults. They differ only in what a compiler
// knows of those defaults, and so in the trailing fields that they write.

#include <compare>  // IWYU pragma: keep
#include <cstdint>
#include <list>
#include <string>
#include <vector>

#include <coterie/core/fields.hpp>

#define COTERIE_TEST_LINE_MEMBERS(kind, Tags)    \
    Tags tags;                                   \
    std::string item = "tea";                    \
    std::uint8_t amount = 1;                     \
    std::uint8_t discount = 0;                   \
    COTERIE_FIELDS(tags, item, amount, discount) \
    auto operator<=>(const kind&) const = default;

namespace coterie::test::struct_kinds {

/// Its defaults are constant for g++ 12. For g++ 11 and clang 16 they are only assumed to be.
struct aggregate {
    COTERIE_TEST_LINE_MEMBERS(aggregate, std::vector<int>)
};

/// Its defaults are constant only where std::list is constexpr, which needs C++26.
struct with_list {
    COTERIE_TEST_LINE_MEMBERS(with_list, std::list<int>)
};

// NOLINTBEGIN(modernize-use-equals-default): the constructor is what tells these kinds from the others
struct with_constructor {
    with_constructor() {}
    COTERIE_TEST_LINE_MEMBERS(with_constructor, std::vector<int>)
};

// g++ 11 has no constant strings, and allows this `constexpr` only in a template.
template <class Tags = std::vector<int>>
struct with_constexpr_constructor {
    constexpr with_constexpr_constructor() {}
    COTERIE_TEST_LINE_MEMBERS(with_constexpr_constructor, Tags)
};
// NOLINTEND(modernize-use-equals-default)

struct declared_constant {
    static constexpr bool has_constant_defaults = true;
    COTERIE_TEST_LINE_MEMBERS(declared_constant, std::list<int>)
};

struct declared_computed {
    static constexpr bool has_constant_defaults = false;
    COTERIE_TEST_LINE_MEMBERS(declared_computed, std::vector<int>)
};

/// Calls `f(name, default value)` for each kind.
template <class F>
void for_each(const F& f) {
    f("aggregate", aggregate());
    f("with_list", with_list());
    f("with_constructor", with_constructor());
    f("with_constexpr_constructor", with_constexpr_constructor<>());
    f("declared_constant", declared_constant());
    f("declared_computed", declared_computed());
}

}  // namespace coterie::test::struct_kinds

#undef COTERIE_TEST_LINE_MEMBERS
