// SPDX-License-Identifier: BSL-1.0
#pragma once

// What INCRBY has added to the text of a key. From the text -2^63 to the number 2^63 - 1 is further than a pn_counter
// goes, so this has its two halves, and its bytes, without the range of its value.

#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

#include <coterie/causality/replica_id.hpp>
#include <coterie/crdt/g_counter.hpp>

namespace kv {

/// A PN-Counter whose increments, and whose decrements, may each add up to 2^64 - 1.
struct wide_counter {
    coterie::crdt::g_counter<> up;
    coterie::crdt::g_counter<> down;

    /// Returns the delta, or nothing if that half is full.
    std::optional<wide_counter> add(const coterie::causality::replica_id& writer, std::int64_t n) {
        const auto half = n < 0 ? &wide_counter::down : &wide_counter::up;
        const auto bits = static_cast<std::uint64_t>(n);
        auto counted = (this->*half).increment(writer, n < 0 ? 0 - bits : bits);
        if (!counted.has_value()) return std::nullopt;
        wide_counter delta;
        delta.*half = *std::move(counted);
        return delta;
    }

    /// Returns the sum with a number, or the nearest number that fits.
    [[nodiscard]] std::int64_t plus(std::int64_t sum) const {
        std::int64_t wraps = 0;  // The true sum is larger by so many times 2^64.
        for (const auto& [writer, n] : up) wraps += __builtin_add_overflow(sum, n, &sum) ? 1 : 0;
        for (const auto& [writer, n] : down) wraps -= __builtin_sub_overflow(sum, n, &sum) ? 1 : 0;
        using limits = std::numeric_limits<std::int64_t>;
        if (wraps == 0) return sum;
        return wraps < 0 ? limits::min() : limits::max();
    }

    void merge(const wide_counter& other) {
        up.merge(other.up);
        down.merge(other.down);
    }

    friend bool operator<=(const wide_counter& a, const wide_counter& b) {
        return a.up <= b.up && a.down <= b.down;
    }
    friend bool operator==(const wide_counter&, const wide_counter&) = default;
};

}  // namespace kv
