// SPDX-License-Identifier: BSL-1.0
#pragma once

// The keys of an `sqlite_rows` whose absence cannot be trusted.
//
// The damage of a row may be in its key. While the rows are in order, its true key lies between those of the intact rows
// around it, and a search for any other key still goes the right way.

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The place of a row in the order of SQLite.
struct row_place {
    row_place(std::uint64_t n, std::span<const std::byte> k) : number(n), key(k.begin(), k.end()) {}

    std::uint64_t number;
    std::vector<std::byte> key;

    friend auto operator<=>(const row_place&, const row_place&) = default;
};

class damaged_places {
public:
    /// Takes each row of the file, in turn. Returns: false if it is out of order.
    bool add(std::uint64_t number, std::span<const std::byte> key, bool is_damaged) {
        row_place place(number, key);
        if (last_ && *last_ >= place) return false;
        if (is_damaged) {
            rows_.push_back({.before = last_intact_, .at = place, .after = std::nullopt});
        } else {
            for (auto r = rows_.rbegin(); r != rows_.rend() && !r->after; ++r) r->after = place;
            last_intact_ = place;
        }
        last_ = std::move(place);
        return true;
    }
    /// Forgets a row that was replaced or erased.
    void remove(const row_place& place) {
        std::erase_if(rows_, [&](const row& r) { return r.at == place; });
    }
    [[nodiscard]] bool empty() const noexcept { return rows_.empty(); }

    /// Returns a damaged row that may belong at a place.
    [[nodiscard]] std::optional<row_place> hiding(const row_place& place) const {
        return find([&](const row& r) {
            return (!r.before || *r.before < place) && (!r.after || place < *r.after);
        });
    }
    /// Returns a damaged row that may belong into a range, and that a scan of the range does not meet.
    [[nodiscard]] std::optional<row_place> hiding(const row_place& from, std::uint64_t last) const {
        return find([&](const row& r) {
            const bool is_met = from <= r.at && r.at.number <= last;
            return !is_met && (!r.before || r.before->number <= last) &&
                   (!r.after || from < *r.after);
        });
    }

private:
    struct row {
        std::optional<row_place> before;
        row_place at;
        std::optional<row_place> after;
    };

    template <class Test>
    [[nodiscard]] std::optional<row_place> find(Test test) const {
        const auto found = std::ranges::find_if(rows_, test);
        return found == rows_.end() ? std::nullopt : std::optional(found->at);
    }

    std::vector<row> rows_;
    std::optional<row_place> last_;
    std::optional<row_place> last_intact_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
