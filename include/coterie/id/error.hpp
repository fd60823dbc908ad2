// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of making an id. Errors of reading the text of an id are in core/error.hpp: `parse_error`.

#include <cstddef>
#include <cstdint>

#include <coterie/core/error.hpp>  // IWYU pragma: export
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The reasons why an id cannot be made.
enum class id_errc : std::uint8_t {
    /// The time is before the first one of the id's layout. To do: check the clock.
    before_epoch,
    /// The time is after the last one of the id's layout. To do: take another layout or epoch.
    time_exhausted,
    /// The worker id does not fit its fields. To do: use a smaller one.
    node_too_large,
    /// The sequence number does not fit its field. To do: choose a smaller one.
    sequence_too_large,
    /// The id is the largest of its millisecond. To do: make a new id instead.
    no_successor,
    /// The id has no order in time, as a UUIDv4. To do: ask a UUIDv7.
    not_time_ordered,
    /// The clock stepped back further than the policy allows. To do: try again after `retry_after`.
    clock_regressed,
    /// The unit of time has no more ids. To do: try again after `retry_after`.
    sequence_exhausted,
    /// The lease of the worker id has ended, or will soon. To do: renew it or adopt another one.
    lease_expired,
    /// This is a child process. To do: adopt a lease of its own.
    forked,
    /// Another thread or process writes the high-water mark. To do: try again. If that process is paused, resume or end it.
    mark_busy,
    /// The high-water mark cannot be read, locked or written. To do: check its file. For a new worker id, create it.
    mark_failed,
    /// The system gave no secure random bytes. To do: try again.
    no_entropy,
    /// There was no memory page that a fork would wipe. To do: free memory, and try again.
    no_memory,
    /// Another process, or a generator with a sequence of its own, makes ids of this layout and worker id under the same
    /// high-water mark. To do: end it, and try again; or use another worker id.
    worker_in_use,
};

[[nodiscard]] constexpr const char* describe(id_errc code) noexcept {
    switch (code) {
        case id_errc::before_epoch: return "time before the id's epoch";
        case id_errc::time_exhausted: return "time after the end of the id's time field";
        case id_errc::node_too_large: return "node does not fit the id's node field";
        case id_errc::sequence_too_large: return "sequence does not fit the id's sequence field";
        case id_errc::no_successor: return "no larger id in this millisecond";
        case id_errc::not_time_ordered: return "id is not ordered by time";
        case id_errc::clock_regressed: return "clock stepped back behind the last id";
        case id_errc::sequence_exhausted: return "no id left in this unit of time";
        case id_errc::lease_expired: return "lease of the worker id has expired";
        case id_errc::forked: return "forked process needs a worker id of its own";
        case id_errc::mark_busy: return "another thread or process is writing the high-water mark";
        case id_errc::mark_failed:
            return "high-water mark is missing, or cannot be read or written";
        case id_errc::no_entropy: return "no secure random bytes";
        case id_errc::no_memory: return "no memory for the generator's state";
        case id_errc::worker_in_use:
            return "another process or generator uses this worker id and its high-water mark";
    }
    return "unknown id error";
}

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// The error of a text that has not the length that it should have, at the first character too many or where
/// the first one is missing.
constexpr unexpected<parse_error> wrong_length(std::size_t size, std::size_t wanted) noexcept {
    return unexpected(parse_error{parse_errc::wrong_length, size < wanted ? size : wanted});
}

/// Not constexpr: a literal that is no id calls it, and so does not compile.
inline void invalid_id_literal() {}

}  // namespace detail

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
