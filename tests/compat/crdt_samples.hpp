// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of the formats of CRDTs that date from 0.2.0, and that writers/values.cpp does not reach.

#include <array>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/nothing.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/anti_entropy_message.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/wire_type.hpp>
#include <coterie/id/uuid.hpp>

#include "compat/crdt_calls.hpp"
#include "compat/field_samples.hpp"
#include "compat/library_values.hpp"
#include "compat/sample.hpp"
#include "core/bytes.hpp"
#include "crdt/old_envelope.hpp"

namespace coterie::test::library {

/// A CRDT of an application, whose codec has a name.
struct seen_bits {
    static constexpr crdt::wire_type type_on_wire = crdt::user_wire_type<200>;

    std::uint64_t bits = 0;

    void merge(const seen_bits& other) { bits |= other.bits; }
    bool operator<=(const seen_bits& other) const { return (bits & ~other.bits) == 0; }
    friend bool operator==(const seen_bits&, const seen_bits&) = default;
};

}  // namespace coterie::test::library

template <>
struct coterie::codec<coterie::test::library::seen_bits> {
    /// The CRC-32C of this name is the published check value e3069283.
    static constexpr std::string_view name_on_wire = "123456789";

    static void encode(writer& w, const test::library::seen_bits& x) { w.varint(x.bits); }
    static std::expected<test::library::seen_bits, decode_error> decode(reader& r) {
        return r.result(test::library::seen_bits{r.varint()});
    }
};

namespace coterie::test::library {

/// A CRDT in an envelope. `begins_with` follows the magic number.
template <class T>
sample in_envelope(const std::string& name, const std::string& begins_with, const T& value,
                   std::vector<std::byte> (*seal)(const T&) = crdt::seal<T>) {
    const auto is_read_from = [value](std::span<const std::byte> stored) {
        return crdt::open<T>(stored) == value;
    };
    return {name, "43524454" + begins_with, seal(value), is_read_from};
}

/// A register, which shows the signature of its value.
template <class T>
sample in_register(const std::string& name, const std::string& signature, const T& value) {
    crdt::lww_register<T> holder;
    (void)stored::assign_at(holder, stamp(1).writer, stamp(1).time, value);
    return in_envelope(name, "03 08" + signature + "6d 6c", holder);
}

using byte_counter = crdt::g_counter<std::uint8_t>;
using byte_counter_map = crdt::or_map<std::uint8_t, byte_counter, std::uint8_t>;

/// Returns the map after replica 2 has added 10 at the key 9.
inline byte_counter_map after_increment(byte_counter_map map) {
    (void)map.update(2, 9, [](byte_counter& c) { return c.increment(2, 10U); }).value();
    return map;
}

inline sample delta_part(const std::string& name, const std::string& begins_with,
                         const crdt::anti_entropy_part& part) {
    using message = crdt::anti_entropy_message<crdt::or_set<std::string>>;
    return encoded(name, "01 02 03 04" + begins_with,
                   message{.session = 1, .up_to = 4, .since = 3, .receiver = 2, .part = part});
}

inline std::vector<sample> crdt_samples() {
    using std::pair;
    // Under 6e15778 the replicas 1 and 2 counted 3 and 1 at the key 9.
    const auto old =
        decode<byte_counter_map>(from_hex("02 0102 0101 00  01 09 01  0201 02 0102 0301")).value();
    sample fields = in_register("signature/fields", "71 60 71 69 6a",
                                pair(purchase{"a", 300}, pair(1.5F, 0.1)));
    fields.now_begins_with = "43524454 04 08 71 75026e6466 71 69 6a 6d 6c";
    return {
        in_envelope("envelope/2", "02 0f 800002 01 0201 00  01 09 01  0201 0a 00",
                    after_increment({}), test::seal_without_signature<byte_counter_map>),
        encoded("counter_map/carried_over",
                "800002 02 0102 0102 00  01 09 02  0201 00 01 02 0102 0301  0202 0a 01 01 02 01",
                after_increment(old)),
        in_envelope("signature/own_type", "03 c8 61 83a59a980e 05", seen_bits{5}),
        fields,
        in_register("signature/basic", "71 71 62 6f63 71 700365 71 66 6b10",
                    pair(pair(nothing(), std::optional(true)),
                         pair(std::array<std::int8_t, 3>{-1, 0, 1},
                              pair(300U, id::uuid::from_words(wide, 2))))),
        delta_part("anti_entropy/part", "02 05 ac02 07 0470617274",
                   {.number = 5, .size = 300, .offset = 7, .bytes = bytes_of("part")}),
        delta_part("anti_entropy/probe", "02 05 ac02 07 00",
                   {.number = 5, .size = 300, .offset = 7}),
        delta_part("anti_entropy/acknowledgement", "03 05 ac02 0b 00",
                   {.is_acknowledgement = true, .number = 5, .size = 300, .offset = 11}),
    };
}

}  // namespace coterie::test::library
