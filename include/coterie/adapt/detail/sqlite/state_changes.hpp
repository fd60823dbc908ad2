// SPDX-License-Identifier: BSL-1.0
#pragma once

// The writes to an adapt/sqlite_state.hpp that are not in its file yet. They hide the rows that are there.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <coterie/core/detail/platform.hpp>  // IWYU pragma: keep

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

struct state_changes {
    /// The memory that a row takes besides its key and its value.
    static constexpr std::size_t row_overhead = 128;

    void write(std::string_view key, std::optional<std::string_view> value) {
        auto at = rows.lower_bound(key);
        if (at == rows.end() || at->first != key) {
            at = rows.emplace_hint(at, key, std::nullopt);
            bytes += row_overhead + key.size();
        }
        bytes -= at->second.has_value() ? at->second->size() : 0;
        bytes += value.has_value() ? value->size() : 0;
        // An assignment would keep the capacity of a longer value.
        at->second.reset();
        if (value.has_value()) at->second.emplace(*value);
    }
    void erase_all() {
        rows.clear();
        bytes = 0;
        erases_all = true;
    }

    /// `get_older()` reads the key in the state before these changes.
    template <class GetOlder>
    [[nodiscard]] std::optional<std::string> get(std::string_view key, GetOlder get_older) const {
        if (const auto found = rows.find(key); found != rows.end()) return found->second;
        return erases_all ? std::nullopt : get_older();
    }

    /// `scan_older(visitor)` scans the state before these changes from the same key. Both return false after an error.
    template <class Visit, class ScanOlder>
    [[nodiscard]] bool scan(std::string_view from, const Visit& visit, ScanOlder scan_older) const {
        auto at = rows.lower_bound(from);
        bool goes_on = true;
        const auto visit_changes = [&](std::optional<std::string_view> before) {
            for (; goes_on && at != rows.end() && (!before || at->first < *before); ++at)
                if (const auto& [key, value] = *at; value.has_value()) goes_on = visit(key, *value);
        };
        const auto visit_older = [&](std::string_view key, std::string_view value) {
            visit_changes(key);
            const bool is_hidden = at != rows.end() && at->first == key;
            if (goes_on && !is_hidden) goes_on = visit(key, value);
            return goes_on;
        };
        if (!erases_all && !scan_older(visit_older)) return false;
        visit_changes(std::nullopt);
        return true;
    }

    bool erases_all = false;  ///< before `rows`
    std::map<std::string, std::optional<std::string>, std::less<>> rows;
    std::size_t bytes = 0;
    std::optional<std::string> header;  ///< of the last commit among them
    std::uint64_t index = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
