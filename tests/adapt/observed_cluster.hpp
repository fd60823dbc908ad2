// SPDX-License-Identifier: BSL-1.0
#pragma once

// The protocols that the tests of the log and of the metrics watch.

#include <cstdint>
#include <expected>

#include <coterie/consensus/replicated.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/membership/swim.hpp>

#include "support/catch.hpp"

namespace coterie::test {

struct observed_sum {
    using command = std::uint64_t;
    using answer = std::uint64_t;
    answer apply(const command& amount) { return total += amount; }
    std::uint64_t total = 0;
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::observed_sum> {
    static void encode(writer& w, const test::observed_sum& s) { w.varint(s.total); }
    static std::expected<test::observed_sum, decode_error> decode(reader& r) {
        return r.result(test::observed_sum{r.varint()});
    }
};

namespace coterie::test {

using shared_sum = consensus::replicated<observed_sum>;

/// Adds Raft among a, b and c, with frequent snapshots.
inline void add_sum(host& node) {
    REQUIRE(node.add("sum", shared_sum({.name = node.name(), .first_voters = {"a", "b", "c"}},
                                       {.raft = {.kept_entries = 2}, .snapshot_after_bytes = 64}))
                .has_value());
}

/// Adds SWIM, which joins through a.
inline void add_swim(host& node) {
    REQUIRE(node.add("members", membership::swim({.name = node.name(), .address = node.address()},
                                                 {.contacts = {"a"}}))
                .has_value());
}

}  // namespace coterie::test
