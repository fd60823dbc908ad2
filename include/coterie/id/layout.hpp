// SPDX-License-Identifier: BSL-1.0
#pragma once

// The layout of a Snowflake, as a type. It has the fields of the 64-bit id from the highest bit down, the unit of its
// time, and the epoch. The compiler checks it. Your own layout:
//
//   struct my_layout {
//       static constexpr std::string_view name = "mine";
//       using unit = std::chrono::milliseconds;
//       static constexpr id::sys_milliseconds epoch{std::chrono::sys_days{std::chrono::year{2024} / 1 / 1}};
//       static constexpr std::array fields{id::field::unused(1), id::field::timestamp(41),
//                                          id::field::node("region", 4), id::field::node("host", 6),
//                                          id::field::sequence(12)};
//   };
//   using my_id = id::snowflake<my_layout>;      // snowflake.hpp
//
// If the fields have fewer than 64 bits together, they are the low bits, and the others must be zero. layouts.hpp has
// the layouts that are in use.

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>
#include <type_traits>

#include <coterie/core/assert.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

/// The role of a field in an id.
enum class field_role : std::uint8_t {
    unused,     ///< always zero
    timestamp,  ///< the units of time since the epoch
    node,       ///< a part of the worker id
    sequence,   ///< a number that tells apart the ids of one worker in one unit of time
};

/// A field of a layout: some bits in a row.
struct layout_field {
    std::string_view name;
    unsigned bits;
    field_role role;
};

/// Functions that make the fields of a layout.
namespace field {

constexpr layout_field unused(unsigned bits) noexcept {
    return {"unused", bits, field_role::unused};
}
constexpr layout_field timestamp(unsigned bits) noexcept {
    return {"timestamp", bits, field_role::timestamp};
}
constexpr layout_field node(std::string_view name, unsigned bits) noexcept {
    return {name, bits, field_role::node};
}
constexpr layout_field sequence(unsigned bits, std::string_view name = "sequence") noexcept {
    return {name, bits, field_role::sequence};
}

}  // namespace field

/// The epoch of a layout that a program sets once at its start, for example from its configuration:
///
///   struct orders : id::layouts::twitter {
///       static inline id::configured_epoch epoch;
///   };
///   const auto accepted = orders::epoch.set(config.epoch);
///
/// All processes that ever make ids of the layout need the same epoch, because another epoch gives the same ids at
/// another time. Thread safety: call `set` before threads use the layout.
class configured_epoch {
public:
    /// Sets the epoch, rounded down to milliseconds. Requires: no other epoch was set.
    /// Errors: before_epoch before 1970, time_exhausted after the year 10889.
    template <class Duration>
    [[nodiscard]] expected<void, id_errc> set(std::chrono::sys_time<Duration> t) noexcept {
        const sys_milliseconds epoch = detail::whole_milliseconds(t);
        const auto unix_ms = detail::unix_ms48(epoch);
        if (!unix_ms.has_value()) return unexpected(unix_ms.error());
        COTERIE_ASSERT((epoch_ == unset || epoch_ == epoch) && "a configured_epoch never changes");
        epoch_ = epoch;
        return {};
    }

    /// Returns the epoch. Requires: it was set.
    operator sys_milliseconds() const noexcept {  // NOLINT(google-explicit-constructor)
        COTERIE_ASSERT(epoch_ != unset && "call epoch.set() before you use the layout");
        return epoch_;
    }

private:
    static constexpr sys_milliseconds unset = sys_milliseconds::min();

    sys_milliseconds epoch_ = unset;
};

namespace detail {

template <class T>
inline constexpr bool is_duration = false;
template <class Rep, class Period>
inline constexpr bool is_duration<std::chrono::duration<Rep, Period>> = true;

/// How many bits the fields of one role have together.
template <class Layout>
consteval unsigned role_bits(field_role role) {
    unsigned bits = 0;
    for (const auto& f : Layout::fields) bits += f.role == role ? f.bits : 0;
    return bits;
}

template <class Layout>
consteval unsigned total_bits() {
    unsigned bits = 0;
    for (const auto& f : Layout::fields) bits += f.bits;
    return bits;
}

template <class Layout>
consteval unsigned role_count(field_role role) {
    unsigned count = 0;
    for (const auto& f : Layout::fields) count += f.role == role ? 1 : 0;
    return count;
}

template <class Layout>
consteval bool has_empty_field() {
    for (const auto& f : Layout::fields) {
        if (f.bits == 0 || f.name.empty()) return true;
    }
    return false;
}

template <class Layout>
consteval bool has_repeated_name() {
    for (std::size_t i = 0; i < Layout::fields.size(); ++i) {
        for (std::size_t j = 0; j < i; ++j) {
            if (Layout::fields[i].role != field_role::unused &&
                Layout::fields[i].name == Layout::fields[j].name) {
                return true;
            }
        }
    }
    return false;
}

/// The largest number of `bits` bits; bits is 0 to 64.
constexpr std::uint64_t ones(unsigned bits) noexcept {
    return bits == 0 ? 0 : ~std::uint64_t{0} >> (64 - bits);
}

/// Milliseconds in one unit of the layout's time.
template <class Layout>
inline constexpr std::int64_t unit_ms =
    std::chrono::duration_cast<std::chrono::milliseconds>(typename Layout::unit(1)).count();

/// Returns the epoch in milliseconds since 1970.
template <class Layout>
constexpr std::int64_t epoch_ms() noexcept {
    const sys_milliseconds epoch = Layout::epoch;
    return epoch.time_since_epoch().count();
}

template <class Layout>
concept has_constant_epoch =
    requires { typename std::integral_constant<std::int64_t, epoch_ms<Layout>()>; };

/// Returns the latest epoch that the layout can have, for checks at compile time.
template <class Layout>
consteval std::int64_t latest_epoch_ms() {
    if constexpr (has_constant_epoch<Layout>) {
        return epoch_ms<Layout>();
    } else {
        return static_cast<std::int64_t>(ones(48));
    }
}

/// Whether the end of the time field is a time that sys_milliseconds can say.
template <class Layout>
consteval bool time_fits() {
    const std::uint64_t units = ones(role_bits<Layout>(field_role::timestamp));
    constexpr auto most = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
    const auto epoch = static_cast<std::uint64_t>(latest_epoch_ms<Layout>());
    return units <= (most - epoch) / static_cast<std::uint64_t>(unit_ms<Layout>);
}

}  // namespace detail

/// A type with the members of a layout. `layout_check` tells whether their values make sense.
template <class L>
concept snowflake_layout = requires {
    requires detail::is_duration<typename L::unit>;
    { L::epoch } -> std::convertible_to<sys_milliseconds>;
    { L::name } -> std::convertible_to<std::string_view>;
    { L::fields[0] } -> std::convertible_to<layout_field>;
    L::fields.size();
};

/// Checks a layout at compile time, and gives the reason if it makes no sense. `snowflake` uses it.
template <snowflake_layout L>
struct layout_check {
    static_assert(!detail::has_empty_field<L>(),
                  "each field of a layout has a name and at least one bit");
    static_assert(detail::total_bits<L>() <= 64,
                  "the fields of a layout have at most 64 bits together");
    static_assert(detail::role_count<L>(field_role::timestamp) == 1,
                  "a layout has exactly one timestamp");
    static_assert(detail::role_count<L>(field_role::sequence) <= 1,
                  "a layout has at most one sequence");
    static_assert(!detail::has_repeated_name<L>(), "the fields of a layout have different names");
    static_assert(detail::unit_ms<L> >= 1 &&
                      std::chrono::milliseconds(detail::unit_ms<L>) == typename L::unit(1),
                  "the unit of a layout is a whole number of milliseconds");
    static_assert(detail::has_constant_epoch<L> ||
                      std::same_as<decltype(L::epoch), configured_epoch>,
                  "for an epoch that is no constant, declare `static inline id::configured_epoch "
                  "epoch;` and call epoch.set(t)");
    static_assert(detail::latest_epoch_ms<L>() >= 0, "a layout begins in 1970 or later");
    static_assert(detail::time_fits<L>(),
                  "the layout's time field ends later than its type can say");

    static constexpr bool ok = true;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id
