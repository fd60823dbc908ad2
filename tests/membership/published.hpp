// SPDX-License-Identifier: BSL-1.0
#pragma once

// membership.json, in tests/data or in the folder that COTERIE_TEST_DATA names; and how a count is held against its numbers.

#include <algorithm>
#include <cmath>
#include <fstream>
#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"
#include "support/sanitized.hpp"

namespace coterie::test {

/// An entry of the file.
inline nlohmann::json published(const char* entry) {
    std::ifstream file(data_dir() / "membership.json");
    REQUIRE(file);
    return test::parse_json(file).at(entry);
}

/// A number that may be written as a text.
inline double number(const nlohmann::json& value) {
    return value.is_string() ? std::stod(value.get<std::string>()) : value.get<double>();
}

/// Calls `f(column)` for each row, where `column(name)` is its value there. Requires that there is a row.
template <class F>
void for_each_row(const nlohmann::json& table, F&& f) {
    const nlohmann::json& rows = table.at("rows");
    const nlohmann::json& columns = table.at("columns");
    REQUIRE_FALSE(rows.empty());
    for (const nlohmann::json& row : rows) {
        INFO(row.dump());
        f([&](std::string_view name) -> const nlohmann::json& {
            for (std::size_t i = 0; i < columns.size(); ++i)
                if (columns[i] == name) return row.at(i);
            FAIL("no column " << name);
            return row;
        });
    }
}

/// How often something is tried: a tenth of it under a sanitizer.
template <class T>
constexpr T tries(T usual) {
    return is_sanitized ? usual / 10 : usual;
}

/// What was seen so often.
struct sample {
    double count = 0;
    double sum = 0;
    double squares = 0;

    void add(double x) {
        ++count;
        sum += x;
        squares += x * x;
    }
    [[nodiscard]] double mean() const { return sum / count; }
    [[nodiscard]] double deviation() const {
        return std::sqrt(std::max(0.0, squares / count - mean() * mean()));
    }
    [[nodiscard]] double error() const { return deviation() / std::sqrt(count); }
};

/// Checks a mean: no further off than four times both errors together.
inline void check_mean(const sample& seen, double expected, double its_error) {
    const double error = std::hypot(seen.error(), its_error);
    INFO("mean " << seen.mean() << " and not " << expected << ", "
                 << (seen.mean() - expected) / error << " standard errors");
    CHECK(std::abs(seen.mean() - expected) <= 4 * error);
}

/// Checks a share of `trials`: no further off than four times both errors, where the truth is `expected`. What is rarer
/// than one in the trials may also come once.
inline void check_share(double seen, double trials, double published, double its_trials,
                        double expected) {
    const double error = std::sqrt(expected * (1 - expected) * (1 / trials + 1 / its_trials));
    INFO("share " << seen << " and not " << published << ", " << (seen - published) / error
                  << " standard errors");
    CHECK(std::abs(seen - published) <= std::max(4 * error, 1.5 / trials));
}

}  // namespace coterie::test
