// SPDX-License-Identifier: BSL-1.0
#pragma once

// A state machine whose commands each add a number. tests/data/releases has logs of it, so its encoding must stay.

#include <cstdint>
#include <set>
#include <string_view>

#include <coterie/core/fields.hpp>

namespace coterie::test {

struct number_set {
    using command = std::uint64_t;
    using answer = bool;
    static constexpr std::string_view backup_label = "numbers";

    answer apply(const command& number) { return numbers.insert(number).second; }

    std::set<std::uint64_t> numbers;
    COTERIE_FIELDS(numbers)
};

}  // namespace coterie::test
