// SPDX-License-Identifier: BSL-1.0

// A user's codec may refuse its own value. `seal` then fails, wherever in a state that value lies.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/text.hpp>
#include <coterie/crdt/detail/flat_state.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/uuid.hpp>

#include "support/catch.hpp"

using namespace coterie;

namespace unreadable_value_test {

struct percent {
    unsigned value = 0;
    auto operator<=>(const percent&) const = default;
};

enum class weekday : std::uint8_t {
};

/// Its bytes are its codec, and the first must be zero.
struct ticket {
    std::byte first{};
    [[nodiscard]] std::array<std::byte, 1> bytes() const { return {first}; }
    static std::optional<ticket> from_bytes(std::span<const std::byte, 1> bytes) {
        return bytes[0] == std::byte{0} ? std::optional(ticket()) : std::nullopt;
    }
    auto operator<=>(const ticket&) const = default;
};

}  // namespace unreadable_value_test

template <>
struct coterie::codec<unreadable_value_test::percent> {
    using percent = unreadable_value_test::percent;
    static void encode(writer& out, const percent& share) { out.varint(share.value); }
    static expected<percent, decode_error> decode(reader& in) {
        const auto value = in.value<unsigned>();
        if (value > 100) return in.fail(decode_errc::invalid_value);
        return in.result(percent{value});
    }
};

template <>
struct coterie::codec<unreadable_value_test::weekday> {
    using weekday = unreadable_value_test::weekday;
    static void encode(writer& out, weekday day) { out.fixed(static_cast<std::uint8_t>(day)); }
    static expected<weekday, decode_error> decode(reader& in) {
        const auto day = in.fixed<std::uint8_t>();
        if (day > 6) return in.fail(decode_errc::invalid_value);
        return in.result(weekday{day});
    }
};

namespace unreadable_value_test {

struct discount {
    percent off;
    COTERIE_FIELDS(off)
    auto operator<=>(const discount&) const = default;
};

struct point {
    int x = 0;
    std::optional<char> label{};
    COTERIE_FIELDS(x, label)
};

enum class colour : std::uint8_t {
};

// These need no trial decoding.
template <class... T>
constexpr bool are_flat = (crdt::detail::is_flat<T> && ...);
static_assert(are_flat<int, bool, double, colour, std::chrono::seconds, point, id::uuid,
                       id::snowflake<id::layouts::twitter>, causality::lamport_timestamp<int>,
                       crdt::g_counter<>, crdt::lww_map<std::string, int>>);

void check_is_refused(const auto& state) {
    REQUIRE_FALSE(crdt::try_seal(state).has_value());
    const std::string cause = to_string(crdt::try_seal(state).error());
    CHECK_THROWS_WITH(crdt::seal(state), cause);
    CHECK_THROWS_AS(crdt::seal_to_string(state), bad_expected_access<decode_error>);
}

template <class T>
void check_as_value(const T& unreadable) {
    crdt::lww_map<int, T, int, int> map;
    map.assign_at(1, 1, 1, T());
    CHECK(crdt::open<decltype(map)>(crdt::seal(map)) == map);
    map.assign_at(1, 1, 2, unreadable);
    check_is_refused(map);
}

TEST_CASE("seal fails for a small value that its codec refuses, within any other") {
    constexpr percent too_much{101};
    check_as_value(too_much);
    check_as_value(weekday{7});
    check_as_value(ticket{std::byte{1}});
    check_as_value(discount{too_much});
    check_as_value(std::optional(too_much));
    check_as_value(std::array{too_much});
    check_as_value(std::variant<int, percent>(too_much));
    check_as_value(std::vector{too_much});
}

TEST_CASE("seal fails for such an element, replica or timestamp") {
    constexpr percent too_much{101};
    crdt::g_set<percent> set;
    set.add(too_much);
    check_is_refused(set);

    crdt::g_counter<weekday> counter;
    counter.increment(weekday{7}).value();
    check_is_refused(counter);

    crdt::lww_register<int, causality::lamport_timestamp<weekday>, int> stamped;
    stamped.assign_at(1, {1, weekday{7}}, 1);
    check_is_refused(stamped);
}

}  // namespace unreadable_value_test
