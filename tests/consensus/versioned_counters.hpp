// SPDX-License-Identifier: BSL-1.0
#pragma once

// Two releases of one service, as in docs/raft-operations.md. The old one decodes neither a label nor a state that has one.

#include <cstdint>
#include <string>
#include <variant>

#include <coterie/core/fields.hpp>

namespace coterie::test {

struct old_counter {
    using command = std::variant<std::uint64_t>;
    using answer = std::uint64_t;

    answer apply(const command& c) { return count += std::get<0>(c); }

    std::uint64_t count = 0;
    COTERIE_FIELDS(count)
};

struct new_counter {
    using command = std::variant<std::uint64_t, std::string>;
    using answer = std::uint64_t;

    static constexpr std::uint32_t machine_version = 1;
    static std::uint32_t required_version(const command& c) {
        return std::holds_alternative<std::string>(c) ? 1 : 0;
    }

    answer apply(const command& c) {
        if (const auto* amount = std::get_if<0>(&c)) return count += *amount;
        label = std::get<1>(c);
        return count;
    }

    std::uint64_t count = 0;
    std::string label;
    COTERIE_FIELDS(count, label)
};

}  // namespace coterie::test
