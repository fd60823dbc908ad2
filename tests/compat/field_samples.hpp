// SPDX-License-Identifier: BSL-1.0
#pragma once

// Samples of structs with COTERIE_FIELDS and of the standard types, whose codecs date from 0.2.0.

#include <chrono>
#include <cmath>
#include <compare>
#include <cstdint>
#include <deque>
#include <forward_list>
#include <functional>
#include <limits>
#include <list>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <variant>
#include <vector>

#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>

#include "compat/sample.hpp"

namespace coterie::test::library {

struct purchase {
    std::string item = "tea";
    std::uint32_t amount = 1;
    COTERIE_FIELDS(item, amount)

    friend auto operator<=>(const purchase&, const purchase&) = default;
};

enum class urgency : std::int16_t {
    low = -200,
    normal = 0
};

struct delivery {
    std::vector<purchase> purchases;
    urgency how = urgency::normal;
    COTERIE_FIELDS(purchases, how)

    friend bool operator==(const delivery&, const delivery&) = default;
};

inline std::vector<sample> field_samples() {
    using choice = std::variant<std::monostate, std::string>;
    const auto is_nan = [](auto found, auto /*written*/) { return std::isnan(found); };
    return {
        encoded("struct/all_fields", "02 0161 ac02", purchase{"a", 300}),
        encoded("struct/last_default", "01 0161", purchase{"a", 1}),
        encoded("struct/first_default", "02 03746561 02", purchase{"tea", 2}),
        encoded("struct/all_defaults", "00", purchase()),
        encoded("struct/nested", "02 02 010161 00 8f03", delivery{{{"a", 1}, {}}, urgency::low}),
        // The hash says where a key of this type is stored.
        encoded("struct/hash", "", hash_of(hash_key{}, purchase{"a", 300})),
        encoded("enum", "8f03", urgency::low),
        encoded("char", "e4", '\xe4'),
        encoded("float", "0000c0bf", -1.5F),
        encoded("float/nan", "0000c07f", -std::numeric_limits<float>::quiet_NaN(), is_nan),
        encoded("double", "9a9999999999b93f", 0.1),
        encoded("double/negative_zero", "0000000000000000", -0.0),
        encoded("double/nan", "000000000000f87f", std::numeric_limits<double>::quiet_NaN(), is_nan),
        encoded("duration", "d704", std::chrono::milliseconds(-300)),
        encoded("time_point", "d804", std::chrono::sys_seconds(std::chrono::seconds(300))),
        encoded("tuple", "01 03 0161", std::tuple(true, -2, std::string("a"))),
        encoded("variant/empty", "00 00", choice()),
        encoded("variant/string", "01 0161", choice("a")),
        encoded("deque", "02 ac02 01", std::deque{300U, 1U}),
        encoded("list", "02 ac02 01", std::list{300U, 1U}),
        encoded("forward_list", "02 ac02 01", std::forward_list{300U, 1U}),
        // The order of 255 and 256 differs from that of their bytes.
        encoded("set", "02 ff01 8002", std::set{255U, 256U}),
        encoded("multiset/descending", "03 02 01 01",
                std::multiset<unsigned, std::greater<>>{1, 1, 2}),
        encoded("map", "02 ff01 61 8002 62", std::map<unsigned, char>{{255, 'a'}, {256, 'b'}}),
        encoded("unordered_set", "02 8002 ff01", std::unordered_set{255U, 256U}),
        encoded("unordered_map", "02 8002 62 ff01 61",
                std::unordered_map<unsigned, char>{{255, 'a'}, {256, 'b'}}),
    };
}

}  // namespace coterie::test::library
