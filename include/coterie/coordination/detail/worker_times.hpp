// SPDX-License-Identifier: BSL-1.0
#pragma once

// The times that the ids of one worker id may have used. For coordination/worker_ids.hpp.
//
// The high-water mark alone would keep ids unique. But a client whose clock is a year ahead would move it by a year,
// and nobody else could use the worker id until then. So the store also keeps the spans below the mark that were
// skipped. A client that knows only the mark never uses them, and so never makes them untrue.

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <coterie/core/clock.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail {

/// Two such times can be added to the wall time without overflow.
inline constexpr std::chrono::nanoseconds longest_worker_time = std::chrono::hours(24 * 365 * 100);

/// A high-water mark, and the unused spans below it. No time is before 1970.
struct worker_times {
    /// The times from `from` up to, but without, `until`.
    struct span {
        sys_milliseconds from;
        sys_milliseconds until;
    };
    static constexpr std::size_t max_unused = 16;

    sys_milliseconds mark;
    std::vector<span> unused;  // in order of time

    /// Returns the first time from `earliest` on at which an unused span of that length begins.
    [[nodiscard]] sys_milliseconds first_unused(sys_milliseconds earliest,
                                                std::chrono::milliseconds length) const {
        for (const span& gap : unused) {
            const sys_milliseconds from = std::max(gap.from, earliest);
            if (std::min(gap.until, mark) - from >= length) return from;
        }
        return std::max(mark, earliest);
    }

    /// Returns these times after a span has been used.
    [[nodiscard]] worker_times with_used(span used) const;

    /// Returns the bounds of the unused spans in milliseconds, with a blank between them.
    [[nodiscard]] std::string unused_text() const;

    /// Reads what `unused_text` has written. Any other text gives no span, which is always safe.
    [[nodiscard]] static std::vector<span> read_unused(std::string_view text);
};

#if COTERIE_DETAIL_DEFINITIONS

COTERIE_DETAIL_DECL worker_times worker_times::with_used(span used) const {
    worker_times next{.mark = std::max(mark, used.until), .unused = {}};
    const auto keep = [&next](sys_milliseconds from, sys_milliseconds until) {
        if (from < until) next.unused.push_back({.from = from, .until = until});
    };
    for (const span& gap : unused) {
        const sys_milliseconds until = std::min(gap.until, mark);
        keep(gap.from, std::min(until, used.from));
        keep(std::max(gap.from, used.until), until);
    }
    keep(mark, used.from);
    // A forgotten span counts as used. The shortest one delays a claim the least.
    while (next.unused.size() > max_unused)
        next.unused.erase(std::ranges::min_element(
            next.unused, {}, [](const span& gap) { return gap.until - gap.from; }));
    return next;
}

COTERIE_DETAIL_DECL std::string worker_times::unused_text() const {
    std::string text;
    for (const span& gap : unused) {
        if (!text.empty()) text += ' ';
        text += std::to_string(gap.from.time_since_epoch().count());
        text += ' ';
        text += std::to_string(gap.until.time_since_epoch().count());
    }
    return text;
}

COTERIE_DETAIL_DECL std::vector<worker_times::span> worker_times::read_unused(
    std::string_view text) {
    std::array<sys_milliseconds, 2 * max_unused> bounds;
    std::size_t size = 0;
    while (!text.empty() && size < bounds.size()) {
        const std::string_view word = text.substr(0, text.find(' '));
        text.remove_prefix(std::min(word.size() + 1, text.size()));
        std::int64_t count = 0;
        const auto [end, error] = std::from_chars(word.data(), word.data() + word.size(), count);
        if (error != std::errc() || end != word.data() + word.size() || count < 0) return {};
        bounds[size++] = sys_milliseconds(std::chrono::milliseconds(count));
    }
    if (!text.empty() || size % 2 != 0 || !std::is_sorted(bounds.data(), bounds.data() + size))
        return {};
    std::vector<span> spans;
    for (std::size_t i = 0; i < size; i += 2)
        spans.push_back({.from = bounds[i], .until = bounds[i + 1]});
    return spans;
}

#endif  // COTERIE_DETAIL_DEFINITIONS

}  // namespace coterie::inline COTERIE_DETAIL_ABI::coordination::detail
