// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tables of options in which each row sets one field alone.
//
//   test::option_rows<lease_options> good, bad;
//   SET_ALONE(good, ttl) = seconds(3);
//   SET_ALONE(bad, ttl) = seconds(0);
//   test::check_good(good, [](const lease_options& o) { /* a scenario with a failure */ });
//   test::check_aborts(bad, [](const lease_options& o) { /* what takes them */ });
//
// check_good fails if a field has no row, so a new field cannot stay untested.

#include <chrono>
#include <cstddef>
#include <list>
#include <set>
#include <string>
#include <utility>

#include <coterie/core/clock.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"

/// Adds a row, and names the field of it to assign to.
#define SET_ALONE(table, field) (table).add(#field).field

namespace coterie::test {

/// What users write for "no limit".
inline constexpr std::size_t no_size_limit = ~std::size_t{0};
inline constexpr std::chrono::nanoseconds no_time_limit = no_limit;

/// Copies of `base`, each with the name of the field that differs.
template <class Options>
struct option_rows {
    Options base{};
    std::list<std::pair<std::string, Options>> rows{};

    Options& add(const char* field) { return rows.emplace_back(field, base).second; }
};

struct any_field {
    template <class T>
    operator T() const;  // NOLINT(google-explicit-constructor): it initializes every type
};

/// Returns the number of fields of an aggregate.
template <class Aggregate, class... Fields>
constexpr std::size_t count_fields() {
    if constexpr (requires { Aggregate{Fields{}..., any_field{}}; })
        return count_fields<Aggregate, Fields..., any_field>();
    else
        return sizeof...(Fields);
}

/// Checks that the base and each row are valid, and runs `scenario(options)` with them.
template <class Options, class Scenario>
void check_good(const option_rows<Options>& table, Scenario scenario) {
    std::set<std::string> fields;
    for (const auto& row : table.rows) fields.insert(row.first.substr(0, row.first.find('.')));
    CHECK(fields.size() == count_fields<Options>());

    auto rows = table.rows;
    rows.emplace_front("no field", table.base);
    for (const auto& [field, options] : rows) {
        INFO("set alone: " << field);
        const char* const bad = options.find_bad();
        REQUIRE(std::string(bad == nullptr ? "" : bad).empty());
        scenario(options);
    }
}

/// Checks that find_bad() names the field of each row, and calls `check_refusal(options, text)`.
///
/// If a field contradicts another one, the text may begin with the other and name this one in what it expects.
template <class Options, class Check>
void check_bad(const option_rows<Options>& table, Check check_refusal) {
    for (const auto& [path, options] : table.rows) {
        INFO("set alone: " << path);
        REQUIRE(options.find_bad() != nullptr);
        const std::string message = options.find_bad();
        const std::string field = path.substr(path.rfind('.') + 1);
        const std::size_t expected = message.find(": expected ");
        INFO(message);
        REQUIRE(expected != std::string::npos);
        CHECK((message.substr(0, expected) == field ||
               message.find(' ' + field, expected) != std::string::npos));
        check_refusal(options, message);
    }
}

/// The same, where `take(options)` must abort with the text of find_bad().
template <class Options, class Take>
void check_aborts(const option_rows<Options>& table, Take take) {
    check_bad(table, [&](const Options& options, const std::string& message) {
        CHECK(broken_precondition([&] { take(options); }) == message);
    });
}

}  // namespace coterie::test
