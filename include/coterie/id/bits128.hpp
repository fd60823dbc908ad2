// SPDX-License-Identifier: BSL-1.0
#pragma once

// The 128 bits of a ULID or a UUID as two native words. They compare and sort twice as fast as sixteen bytes. The
// bytes on the wire are big-endian. For the library's own headers.

#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <ratio>
#include <span>

#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/id/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// Wall time in whole milliseconds: the time in most ids.
using coterie::sys_milliseconds;

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id

namespace coterie::inline COTERIE_DETAIL_ABI::id::detail {

using coterie::detail::load;
using coterie::detail::mix64;
using coterie::detail::store;

/// Milliseconds since 1970 in the 48 bits that a ULID and a UUIDv7 have for them.
[[nodiscard]] constexpr expected<std::uint64_t, id_errc> unix_ms48(sys_milliseconds t) noexcept {
    const auto since_epoch = t.time_since_epoch().count();
    if (since_epoch < 0) return unexpected(id_errc::before_epoch);
    const auto unix_ms = static_cast<std::uint64_t>(since_epoch);
    if (unix_ms >> 48 != 0) return unexpected(id_errc::time_exhausted);
    return unix_ms;
}

/// Rounds a time down. A time before 1970, or one that would overflow, becomes one that no id can hold.
template <class Duration>
constexpr sys_milliseconds whole_milliseconds(std::chrono::sys_time<Duration> t) noexcept {
    const double count = std::chrono::duration<double, std::milli>(t.time_since_epoch()).count();
    if (count < 0) return sys_milliseconds::min();
    if (!(count < 0x1p63)) return sys_milliseconds::max();
    return std::chrono::time_point_cast<std::chrono::milliseconds>(t);
}

/// The inverse of unix_ms48.
constexpr sys_milliseconds from_unix_ms48(std::uint64_t unix_ms) noexcept {
    return sys_milliseconds(std::chrono::milliseconds(static_cast<std::int64_t>(unix_ms)));
}

struct bits128 {
    std::uint64_t high = 0;
    std::uint64_t low = 0;

    [[nodiscard]] static constexpr bits128 from_bytes(
        std::span<const std::byte, 16> bytes) noexcept {
        return {load<std::uint64_t, std::endian::big>(bytes.data()),
                load<std::uint64_t, std::endian::big>(bytes.data() + 8)};
    }

    [[nodiscard]] constexpr std::array<std::byte, 16> bytes() const noexcept {
        std::array<std::byte, 16> out{};
        store<std::endian::big>(high, out.data());
        store<std::endian::big>(low, out.data() + 8);
        return out;
    }

    /// All bits mixed: the low ones of an id are often a sequence, the high ones a slow clock.
    [[nodiscard]] constexpr std::size_t hash() const noexcept {
        return static_cast<std::size_t>(mix64(high + mix64(low + 0x9E3779B97F4A7C15U)));
    }

    friend constexpr auto operator<=>(const bits128&, const bits128&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id::detail
