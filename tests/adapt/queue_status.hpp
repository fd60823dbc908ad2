// SPDX-License-Identifier: BSL-1.0
#pragma once

#include <chrono>

#include <coterie/retry/error.hpp>
#include <coterie/retry/result_traits.hpp>

namespace coterie::test {

/// A user's result without a default constructor. A wait of zero is a success.
struct queue_status {
    explicit queue_status(std::chrono::seconds asked) : wait(asked) {}

    std::chrono::seconds wait;
};

}  // namespace coterie::test

template <>
struct coterie::retry::result_traits<coterie::test::queue_status> {
    static bool is_ok(test::queue_status s) { return s.wait.count() == 0; }
    static failure classify(test::queue_status s) { return {error_class::throttled, s.wait}; }
    static test::queue_status refused(gate_kind) {
        return test::queue_status(std::chrono::seconds(1));
    }
};
