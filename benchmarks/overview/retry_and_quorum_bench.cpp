// SPDX-License-Identifier: BSL-1.0

// The two decisions of a client: how long to wait before a retry, and whether enough replicas have responded.

#include <algorithm>
#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <random>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/retry/backoff.hpp>

#include "overview/row.hpp"
#include "support/sweep.hpp"

namespace {

namespace quorum = coterie::quorum;
using bench::overview::each_call;
using bench::overview::inputs;
using bench::overview::row;
using std::chrono::nanoseconds;

void add_backoff_row() {
    constexpr std::size_t attempts = 8;
    const coterie::retry::exponential_backoff policy{.base = std::chrono::milliseconds(10),
                                                     .cap = std::chrono::seconds(1)};
    using state_type = decltype(policy)::state_type;
    const auto ours = [policy, state = state_type(),
                       random = coterie::rng(1)](std::size_t i) mutable {
        if (i % attempts == 0) state = state_type();
        return policy.next(state, random);
    };
    const auto plain = [policy, random = coterie::rng(1)](std::size_t i) mutable {
        const auto ceiling = std::min(policy.cap.count(), policy.base.count() << (i % attempts));
        return nanoseconds(std::uniform_int_distribution<nanoseconds::rep>(0, ceiling)(random));
    };
    row("backoff: a delay with jitter", each_call(ours), "a shift, a random number",
        each_call(plain));
}

void add_quorum_row() {
    constexpr unsigned replicas = 5;
    std::vector<std::uint64_t> responses(inputs);
    for (std::size_t i = 0; i < inputs; ++i) {
        responses[i] = bench::element<std::uint64_t>(i) % (1U << replicas);
    }
    const auto ours =
        [responses, rule = quorum::majority_of(quorum::node_set::below(replicas))](std::size_t i) {
            return rule.is_quorum(quorum::node_set::from_word(responses[i]));
        };
    const auto plain = [responses](std::size_t i) {
        return std::bitset<replicas>(responses[i]).count() > replicas / 2;
    };
    row("quorum: check a majority of 5", each_call(ours), "std::bitset::count", each_call(plain));
}

[[maybe_unused]] const bool retry_and_quorum_registered = [] {
    add_backoff_row();
    add_quorum_row();
    return true;
}();

}  // namespace
