// SPDX-License-Identifier: BSL-1.0
#pragma once

// The digest that the rows of a `state_store` had at one moment, computed by a scan while they are written.
//
// The digest is the sum of the hashes of all rows. A write to a row that the scan has yet to reach adds the hash of the old
// row, and subtracts that of the new one. The scan later adds the row that it finds, so all terms but the first cancel. This
// needs neither a frozen copy nor any memory for the writes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <coterie/consensus/detail/state_hash.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// `Store` is `state_store`, which holds one of these.
class row_digest {
public:
    void begin() {
        cursor_.emplace();
        sum_ = 0;
    }

    template <class Store>
    void before_write(const Store& store, std::string_view key,
                      std::optional<std::string_view> value) {
        if (!cursor_.has_value() || key < *cursor_) return;
        if (const auto old = store.get(key)) sum_ += hash_of(key, *old);
        if (value.has_value()) sum_ -= hash_of(key, *value);
    }

    /// Hashes about `bytes` of rows, and prefetches the next ones. Returns: the digest, at the end.
    template <class Store>
    std::optional<std::uint64_t> scan(Store& store, std::size_t bytes) {
        // Tiny rows take more time than their bytes say.
        constexpr std::size_t row_overhead = 32;
        if (!cursor_.has_value()) return std::nullopt;
        const std::string from = *std::exchange(cursor_, std::nullopt);
        std::size_t hashed = 0;
        store.scan(from, [&](std::string_view key, std::string_view value) {
            if (hashed >= bytes) {
                cursor_ = key;
                return false;
            }
            sum_ += hash_of(key, value);
            hashed += row_overhead + key.size() + value.size();
            return true;
        });
        if (!cursor_.has_value()) return sum_;
        store.prefetch(*cursor_, bytes);
        return std::nullopt;
    }

private:
    [[nodiscard]] static std::uint64_t hash_of(std::string_view key,
                                               std::string_view value) noexcept {
        return state_hash(std::as_bytes(std::span(value)),
                          state_hash(std::as_bytes(std::span(key))));
    }

    std::optional<std::string> cursor_;  // The scan has passed all keys before it; none: no scan.
    std::uint64_t sum_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail
