// SPDX-License-Identifier: BSL-1.0
#pragma once

// A Snowflake: a 64-bit id of a time, the node that made it, and a sequence number. Take it where a key
// must fit a 64-bit integer and nodes can be numbered; where numbering is a burden, a ulid needs none.
// How the bits are shared out is a layout (layout.hpp): Twitter's, Discord's, your own.
//
//   auto tweet = id::snowflake<id::layouts::twitter>::from_value(1541815603606036480).value();
//   tweet.timestamp();    // 2022-06-28 16:07:40.105
//   tweet.datacenter();   // 11; does not compile for a layout without a datacenter
//   tweet.get<"worker">() // 26; any field, by its name
//
// Order is by value: that of time where the timestamp is the topmost field, and that of the decimal
// texts only among texts of equal length. JavaScript's numbers hold 53 bits: send others as text.
// Source: Twitter, "Announcing Snowflake", 2010, and each layout's own.

#include <array>
#include <bit>
#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/text.hpp>
#include <coterie/id/bits128.hpp>
#include <coterie/id/detail/blob.hpp>
#include <coterie/id/detail/decimal.hpp>
#include <coterie/id/detail/field_places.hpp>
#include <coterie/id/detail/streams.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layout.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::id {

namespace detail {

/// Makes an id of bits that are known to be in range.
struct unchecked;

}  // namespace detail

/// A 64-bit id of the given layout. A regular type; the default is the value zero.
template <snowflake_layout Layout>
class snowflake {
    static_assert(layout_check<Layout>::ok);

public:
    using layout = Layout;

    static constexpr unsigned total_bits = detail::total_bits<Layout>();
    static constexpr unsigned timestamp_bits = detail::role_bits<Layout>(field_role::timestamp);
    static constexpr unsigned node_bits = detail::role_bits<Layout>(field_role::node);
    static constexpr unsigned sequence_bits = detail::role_bits<Layout>(field_role::sequence);

    /// True if ids of this layout sort by time: only unused bits are above the timestamp.
    static constexpr bool sorts_by_time = detail::has_time_above<Layout>(field_role::node) &&
                                          detail::has_time_above<Layout>(field_role::sequence);

    /// True if each id of a worker is larger than its last one: the sequence is below the timestamp. If a node field
    /// is above the timestamp, that holds until the worker id changes.
    static constexpr bool is_monotonic = detail::has_time_above<Layout>(field_role::sequence);

    /// The largest value that the layout allows: its unused bits are zero.
    static constexpr std::uint64_t max_value = [] {
        std::uint64_t bits = 0;
        for (std::size_t i = 0; i < Layout::fields.size(); ++i) {
            const auto& f = Layout::fields[i];
            if (f.role != field_role::unused)
                bits |= detail::ones(f.bits) << detail::shift_of<Layout>(i);
        }
        return bits;
    }();

    /// The largest number of decimal digits of an id.
    static constexpr std::size_t max_text_size = 20;

    constexpr snowflake() = default;

    /// Makes the id of a number. Errors: out_of_range if it has a bit that the layout leaves unused.
    [[nodiscard]] static constexpr expected<snowflake, parse_error> from_value(
        std::uint64_t value) noexcept;

    /// Makes the id of a constant. A number that is out of range does not compile.
    [[nodiscard]] static consteval snowflake constant(std::uint64_t value);

    /// Reads a decimal number without sign, space or leading zeros.
    ///
    /// Errors: wrong_length (nothing, or more than 20 digits), invalid_character, not_canonical (a
    /// leading zero), out_of_range (too large for the layout). Never reads past `text`.
    [[nodiscard]] static constexpr expected<snowflake, parse_error> parse(
        std::string_view text) noexcept;

    /// Makes the id of its 8 bytes, big-endian. Errors: as from_value.
    [[nodiscard]] static constexpr expected<snowflake, parse_error> from_bytes(
        std::span<const std::byte, 8> bytes) noexcept;  // For any other length, call from_blob.

    /// Makes an id of bytes of unchecked length, such as a vector, a string or a database blob.
    /// Errors: wrong_length, out_of_range.
    template <detail::blob Blob>
    [[nodiscard]] static expected<snowflake, parse_error> from_blob(const Blob& blob) noexcept {
        return from_blob(std::data(blob), static_cast<std::size_t>(std::size(blob)));
    }
    [[nodiscard]] static expected<snowflake, parse_error> from_blob(const void* data,
                                                                    std::size_t size) noexcept {
        return detail::id_of_blob<snowflake, 8>(data, size);
    }

    /// Makes the id of a time, a node and a sequence number. The time is rounded down to the layout's unit. If the
    /// layout has several node fields, the node is their bits side by side. Pass 0 for a field that the layout does
    /// not have.
    /// Errors: before_epoch, time_exhausted, node_too_large, sequence_too_large.
    [[nodiscard]] static constexpr expected<snowflake, id_errc> compose(
        sys_milliseconds t, std::uint64_t node, std::uint64_t sequence) noexcept;

    /// Returns the smallest id of the unit of time that has `t`: the begin of a search by time.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<snowflake, id_errc> min_at(sys_milliseconds t) noexcept
        requires(sorts_by_time)
    {
        return compose(t, 0, 0);
    }

    /// Returns the largest id of the unit of time that has `t`: the end of a search by time, included.
    /// Errors: before_epoch, time_exhausted.
    [[nodiscard]] static constexpr expected<snowflake, id_errc> max_at(sys_milliseconds t) noexcept
        requires(sorts_by_time)
    {
        return compose(t, detail::ones(node_bits), detail::ones(sequence_bits));
    }

    /// `min_at` and `max_at` also take a time in any other unit, and round it down.
    template <class Duration>
    [[nodiscard]] static constexpr expected<snowflake, id_errc> min_at(
        std::chrono::sys_time<Duration> t) noexcept
        requires(sorts_by_time)
    {
        return min_at(detail::whole_milliseconds(t));
    }
    template <class Duration>
    [[nodiscard]] static constexpr expected<snowflake, id_errc> max_at(
        std::chrono::sys_time<Duration> t) noexcept
        requires(sorts_by_time)
    {
        return max_at(detail::whole_milliseconds(t));
    }

    /// Returns the time when the id was made, by the clock of its maker, in the layout's unit.
    [[nodiscard]] constexpr sys_milliseconds timestamp() const noexcept;

    /// Returns the worker id: all node fields side by side.
    [[nodiscard]] constexpr std::uint64_t node() const noexcept
        requires(node_bits > 0);

    /// Returns the sequence number, whatever the layout calls it.
    [[nodiscard]] constexpr std::uint64_t sequence() const noexcept
        requires(sequence_bits > 0)
    {
        return field_value<detail::role_index<Layout>(field_role::sequence)>();
    }

    /// Returns the field with a name of the layout.
    template <detail::fixed_string Name>
    [[nodiscard]] constexpr std::uint64_t get() const noexcept
        requires detail::has_field<Layout, Name>
    {
        return field_value<detail::field_index<Layout>(Name.view())>();
    }

    /// Returns a field by its name in the published layouts. Each function exists only if the layout has the field.
    [[nodiscard]] constexpr std::uint64_t datacenter() const noexcept
        requires detail::has_field<Layout, "datacenter">
    {
        return get<"datacenter">();
    }
    [[nodiscard]] constexpr std::uint64_t worker() const noexcept
        requires detail::has_field<Layout, "worker">
    {
        return get<"worker">();
    }
    [[nodiscard]] constexpr std::uint64_t process() const noexcept
        requires detail::has_field<Layout, "process">
    {
        return get<"process">();
    }
    [[nodiscard]] constexpr std::uint64_t increment() const noexcept
        requires detail::has_field<Layout, "increment">
    {
        return get<"increment">();
    }
    [[nodiscard]] constexpr std::uint64_t shard() const noexcept
        requires detail::has_field<Layout, "shard">
    {
        return get<"shard">();
    }
    [[nodiscard]] constexpr std::uint64_t machine() const noexcept
        requires detail::has_field<Layout, "machine">
    {
        return get<"machine">();
    }

    /// Returns the id as a number.
    [[nodiscard]] constexpr std::uint64_t value() const noexcept { return value_; }

    /// Returns the 8 bytes, big-endian. They sort as the ids do.
    [[nodiscard]] constexpr std::array<std::byte, 8> bytes() const noexcept;

    /// Writes the number in decimal, without leading zeros and without a terminating zero. Returns: the end of the
    /// text.
    constexpr char* to_chars(std::span<char, max_text_size> out) const noexcept;
    [[nodiscard]] constexpr std::string to_string() const { return coterie::to_string(*this); }

    /// Returns the value of std::hash.
    [[nodiscard]] constexpr std::size_t hash() const noexcept {
        return static_cast<std::size_t>(std::hash<snowflake>::wide(*this));
    }

    friend constexpr auto operator<=>(const snowflake&, const snowflake&) = default;

private:
    friend struct detail::unchecked;

    explicit constexpr snowflake(std::uint64_t value) noexcept : value_(value) {}

    template <std::size_t Index>
    [[nodiscard]] constexpr std::uint64_t field_value() const noexcept {
        return value_ >> detail::shift_of<Layout>(Index) & detail::ones(Layout::fields[Index].bits);
    }

    std::uint64_t value_ = 0;
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class Layout>
inline constexpr bool is_id<snowflake<Layout>> = true;

struct unchecked {
    template <class Layout>
    static constexpr snowflake<Layout> make(std::uint64_t value) noexcept {
        return snowflake<Layout>(value);
    }
};

/// Calls `f` with each index of the layout's fields, from the top down, as a constant.
template <class Layout, class F>
constexpr void for_each_field(F&& f) {
    [&f]<std::size_t... I>(std::index_sequence<I...>) {
        (f(std::integral_constant<std::size_t, I>{}), ...);
    }(std::make_index_sequence<Layout::fields.size()>{});
}

/// The bits of a value in the fields of a role: those of several side by side, the lowest in the last.
template <class Layout>
constexpr std::uint64_t place_role(field_role role, std::uint64_t value) noexcept {
    std::uint64_t bits = 0;
    for (std::size_t i = Layout::fields.size(); i-- > 0;) {
        const layout_field& f = Layout::fields[i];
        if (f.role != role) continue;
        bits |= (value & ones(f.bits)) << shift_of<Layout>(i);
        value = f.bits < 64 ? value >> f.bits : 0;
    }
    return bits;
}

}  // namespace detail

template <snowflake_layout Layout>
constexpr expected<snowflake<Layout>, parse_error> snowflake<Layout>::from_value(
    std::uint64_t value) noexcept {
    if ((value & ~max_value) != 0) return unexpected(parse_error{parse_errc::out_of_range, 0});
    return snowflake(value);
}

template <snowflake_layout Layout>
consteval snowflake<Layout> snowflake<Layout>::constant(std::uint64_t value) {
    if ((value & ~max_value) != 0) detail::invalid_id_literal();
    return snowflake(value);
}

template <snowflake_layout Layout>
constexpr expected<snowflake<Layout>, parse_error> snowflake<Layout>::parse(
    std::string_view text) noexcept {
    if (text.empty() || text.size() > max_text_size) {
        return detail::wrong_length(text.size(), max_text_size);
    }
    std::uint64_t value = 0;
    std::size_t i = 0;
    for (; i + 8 <= text.size(); i += 8) {
        const auto group = detail::read_8_digits(&text[i]);
        if (!group.has_value()) break;  // The next loop finds the position.
        value = value * detail::ten_to_the_8 + *group;
    }
    for (; i < text.size(); ++i) {
        if (text[i] < '0' || text[i] > '9') {
            return unexpected(parse_error{parse_errc::invalid_character, i});
        }
        value = value * 10 + static_cast<std::uint64_t>(text[i] - '0');
    }
    if (text.size() > 1 && text.front() == '0') {
        return unexpected(parse_error{parse_errc::not_canonical, 0});
    }
    constexpr std::string_view largest_word = "18446744073709551615";
    if (text.size() == largest_word.size() && text > largest_word)
        return unexpected(parse_error{parse_errc::out_of_range, 0});
    return from_value(value);
}

template <snowflake_layout Layout>
constexpr expected<snowflake<Layout>, parse_error> snowflake<Layout>::from_bytes(
    std::span<const std::byte, 8> bytes) noexcept {  // For any other length, call from_blob.
    return from_value(detail::load<std::uint64_t, std::endian::big>(bytes.data()));
}

template <snowflake_layout Layout>
constexpr expected<snowflake<Layout>, id_errc> snowflake<Layout>::compose(
    sys_milliseconds t, std::uint64_t node, std::uint64_t sequence) noexcept {
    const sys_milliseconds epoch = Layout::epoch;
    if (t < epoch) return unexpected(id_errc::before_epoch);
    const auto units = static_cast<std::uint64_t>((t - epoch).count()) /
                       static_cast<std::uint64_t>(detail::unit_ms<Layout>);
    if (units > detail::ones(timestamp_bits)) return unexpected(id_errc::time_exhausted);
    if (node > detail::ones(node_bits)) return unexpected(id_errc::node_too_large);
    if (sequence > detail::ones(sequence_bits)) return unexpected(id_errc::sequence_too_large);

    return snowflake(detail::place_role<Layout>(field_role::timestamp, units) |
                     detail::place_role<Layout>(field_role::node, node) |
                     detail::place_role<Layout>(field_role::sequence, sequence));
}

template <snowflake_layout Layout>
constexpr sys_milliseconds snowflake<Layout>::timestamp() const noexcept {
    const std::uint64_t units = field_value<detail::role_index<Layout>(field_role::timestamp)>();
    return sys_milliseconds(Layout::epoch) +
           std::chrono::milliseconds(static_cast<std::int64_t>(units) * detail::unit_ms<Layout>);
}

template <snowflake_layout Layout>
constexpr std::uint64_t snowflake<Layout>::node() const noexcept
    requires(node_bits > 0)
{
    std::uint64_t node = 0;
    detail::for_each_field<Layout>([&](auto index) {
        constexpr const layout_field& f = Layout::fields[index];
        if constexpr (f.role == field_role::node) node = node << f.bits | field_value<index>();
    });
    return node;
}

template <snowflake_layout Layout>
constexpr std::array<std::byte, 8> snowflake<Layout>::bytes() const noexcept {
    std::array<std::byte, 8> out{};
    detail::store<std::endian::big>(value_, out.data());
    return out;
}

template <snowflake_layout Layout>
constexpr char* snowflake<Layout>::to_chars(std::span<char, max_text_size> out) const noexcept {
    return detail::write_decimal(value_, out.data());
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::id

template <class Layout>
struct std::hash<coterie::id::snowflake<Layout>> {
    static constexpr std::uint64_t wide(coterie::id::snowflake<Layout> x) noexcept {
        return coterie::detail::mix64(x.value() + 0x9E3779B97F4A7C15U);
    }
    constexpr std::size_t operator()(const coterie::id::snowflake<Layout>& x) const noexcept {
        return x.hash();
    }
};
