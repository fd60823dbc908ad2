// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds the rows of a value by its hash: a hash table with open addressing and linear probing. A slot has 8 bytes: 16
// bits of the hash, and 48 of the row. The table holds no values. The caller compares them in the rows, and also gets
// rows whose hash only looks the same. For the library's own headers.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/detail/content_count.hpp>
#include <coterie/core/hash_key.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// Rows by hash; none is built at first. A regular type, but for ==.
class row_index {
public:
    using row = std::uint64_t;  // below 2^48 - 2

    [[nodiscard]] bool is_built() const noexcept { return !slots_.empty(); }

    /// The key of the hashes that it is asked with. Requires: is_built().
    [[nodiscard]] const hash_key& key() const noexcept { return key_; }

    /// Empties it, with room for `rows` and some more, and takes the default key. It is built then. Requires: rows >= 4.
    void reset(std::size_t rows) {
        slots_.assign(2 * rows, empty);
        key_ = default_hash_key();
        used_ = 0;
    }

    /// Returns true if `more` rows fit without a reset. An erased row keeps its place until another row takes it.
    [[nodiscard]] bool has_room(std::size_t more) const noexcept {
        return used_ + more <= slots_.size() / 8 * 7;
    }

    /// Fetches the memory for a hash ahead of time. Requires: is_built().
    void prefetch(std::uint64_t hash) const noexcept { detail::prefetch(&slots_[start(hash)]); }

    /// The first row with this hash for which `is_it(row)`, of those that may have it. Requires: is_built().
    template <class Property>
    [[nodiscard]] std::optional<row> find(std::uint64_t hash, Property&& is_it) const {
        const std::uint64_t tag = hash << 48;
        for (std::size_t i = start(hash); slots_[i] != empty; i = after(i)) {
            if (slots_[i] == erased || (slots_[i] & tag_mask) != tag) continue;
            const row r = (slots_[i] & ~tag_mask) - bias;
            if (is_it(r)) return r;
        }
        return std::nullopt;
    }

    /// Adds a row, unless `is_equal(other row)` for one that may have this hash. Returns: that row.
    /// Requires: has_room(1).
    template <class Equal>
    std::optional<row> insert(std::uint64_t hash, row r, Equal&& is_equal) {
        const std::uint64_t tag = hash << 48;
        std::uint64_t* free = nullptr;
        std::size_t i = start(hash);
        for (; slots_[i] != empty; i = after(i)) {
            if (slots_[i] == erased) {
                if (free == nullptr) free = &slots_[i];
            } else if ((slots_[i] & tag_mask) == tag) {
                const row other = (slots_[i] & ~tag_mask) - bias;
                if (is_equal(other)) return other;
            }
        }
        if (free == nullptr) {
            free = &slots_[i];
            used_ += 1;
        }
        *free = tag | (r + bias);
        return std::nullopt;
    }

    /// Puts a row in the place of another one. Requires: that is there, with this hash.
    void replace(std::uint64_t hash, row before, row r) {
        *slot_of(hash, before) = hash << 48 | (r + bias);
    }

    /// Removes a row. Requires: it is there, with this hash.
    void erase(std::uint64_t hash, row r) { *slot_of(hash, r) = erased; }

    /// Bytes on the heap.
    [[nodiscard]] std::size_t bytes() const noexcept {
        return slots_.capacity() * sizeof(std::uint64_t);
    }

private:
    [[nodiscard]] std::uint64_t* slot_of(std::uint64_t hash, row r) {
        const std::uint64_t entry = hash << 48 | (r + bias);
        std::size_t i = start(hash);
        while (slots_[i] != entry) i = after(i);
        return &slots_[i];
    }

    static constexpr std::uint64_t tag_mask = ~std::uint64_t{0} << 48;
    static constexpr std::uint64_t empty = 0, erased = 1, bias = 2;

    [[nodiscard]] std::size_t start(std::uint64_t hash) const noexcept {
        return static_cast<std::size_t>((hash >> 32) * slots_.size() >> 32);
    }
    [[nodiscard]] std::size_t after(std::size_t i) const noexcept {
        return i + 1 == slots_.size() ? 0 : i + 1;
    }

    std::vector<std::uint64_t> slots_;
    content_count used_;  // rows and those that were erased
    hash_key key_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail
