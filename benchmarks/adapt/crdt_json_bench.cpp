// SPDX-License-Identifier: BSL-1.0

// The JSON state of a set of 1,000 strings, beside its binary form. Neither prints or parses the JSON's text.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/crdt_json.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/or_set.hpp>

#include "support/measure.hpp"

namespace {

using namespace coterie;
using set_for_json = crdt::or_set<std::string>;

set_for_json make_set_for_json() {
    set_for_json set;
    for (std::uint64_t i = 0; i < 1000; ++i) {
        const auto delta = set.add({.id = i % 3, .incarnation = 1}, "item " + std::to_string(i));
        bench::require(delta.has_value(), "the set takes an element");
    }
    return set;
}

[[maybe_unused]] const bool has_json_state_rows = [] {
    const set_for_json set = make_set_for_json();
    const std::vector<std::byte> bytes = encode(set);
    const nlohmann::json document = adapt::state_to_json(set);
    bench::require(adapt::state_from_json<set_for_json>(document) == set, "the JSON reads back");

    bench::measure_call("encode_set_of_1000", "", [set] { return encode(set); });
    bench::measure_call("state_to_json_set_of_1000", "encode_set_of_1000",
                        [set] { return adapt::state_to_json(set); });
    bench::measure_call("decode_set_of_1000", "", [bytes] { return decode<set_for_json>(bytes); });
    bench::measure_call("state_from_json_set_of_1000", "decode_set_of_1000",
                        [document] { return adapt::state_from_json<set_for_json>(document); });
    return true;
}();

}  // namespace
