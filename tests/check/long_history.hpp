// SPDX-License-Identifier: BSL-1.0
#pragma once

// Linearizable histories of any length, for any model.

#include <chrono>
#include <cstddef>
#include <cstdint>

#include <coterie/check/history.hpp>
#include <coterie/check/model.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>

namespace coterie::test {

struct history_shape {
    std::size_t operations = 0;
    /// The most ticks that an operation begins before it happens, and ends after that. Operations are 4 ticks apart.
    int slack = 0;
    double unknown = 0;
};

/// `next(i, input, output)` makes operation i happen, and fills in what was asked and what was given.
template <check::model M, class Next>
check::history_of<M> long_history(rng& random, const history_shape& shape, Next next) {
    check::history_of<M> h;
    for (std::size_t i = 0; i < shape.operations; ++i) {
        const auto at = [&](int direction) {
            const int ticks = direction * uniform_between(random, 0, shape.slack);
            return steady_time(std::chrono::nanoseconds(4 * static_cast<std::int64_t>(i) + ticks));
        };
        typename M::input input{};
        typename M::output output{};
        next(i, input, output);
        const check::operation_id id = h.invoke(i % 5, input, at(-1));
        if (i + 1 == shape.operations || !bernoulli(random, shape.unknown))
            h.complete(id, output, at(1));
    }
    return h;
}

}  // namespace coterie::test
