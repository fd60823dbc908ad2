// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of logical clocks. A call that fails leaves the clock as it was.

#include <chrono>
#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export
#include <coterie/core/text.hpp>   // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::causality {

/// The reasons why a clock gives no timestamp.
enum class clock_errc : std::uint8_t {
    /// The counter has reached its largest number. To do: start again with a new replica id.
    counter_exhausted,
    /// The physical clock is before 1970. To do: set it.
    before_epoch,
    /// The time is later than a timestamp can hold. To do: set the clock.
    time_exhausted,
    /// A received timestamp is too far ahead of the physical clock. To do: check both clocks.
    remote_too_far_ahead,
    /// The physical clock is too far behind the last timestamp. To do: wait, or check the clock.
    clock_too_far_behind,
    /// Another thread or process has been writing the high-water mark for longer than `max_wait`. To do: try again, and
    /// check the disk. If that process is paused, resume or end it.
    mark_busy,
    /// The high-water mark cannot be read or written. To do: check its file.
    mark_failed,
};

[[nodiscard]] constexpr const char* describe(clock_errc code) noexcept {
    switch (code) {
        case clock_errc::counter_exhausted: return "logical clock exhausted";
        case clock_errc::before_epoch: return "physical clock before 1970";
        case clock_errc::time_exhausted: return "time beyond the range of a timestamp";
        case clock_errc::remote_too_far_ahead: return "remote timestamp too far ahead";
        case clock_errc::clock_too_far_behind: return "physical clock too far behind";
        case clock_errc::mark_busy: return "high-water mark is being written";
        case clock_errc::mark_failed: return "high-water mark cannot be read or written";
    }
    return "unknown clock error";
}

/// The reason why a hybrid clock gives no timestamp, and by how much.
struct clock_error {
    clock_errc code;
    /// The time by which the timestamp is, or would be, ahead of the physical clock. Zero for other errors.
    std::chrono::milliseconds ahead{0};

    /// Appends "remote timestamp too far ahead, by 998999 ms" to a string.
    template <class Out>
    constexpr void append_to(Out& out) const {
        out.append(describe(code));
        if (ahead.count() <= 0) return;
        out.append(", by ");
        coterie::detail::append_decimal(out, static_cast<std::uint64_t>(ahead.count()));
        out.append(" ms");
    }

    friend constexpr bool operator==(const clock_error&, const clock_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::causality
