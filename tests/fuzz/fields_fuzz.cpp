// SPDX-License-Identifier: BSL-1.0

// Any bytes as a struct with COTERIE_FIELDS, whose fields have the codecs of core/fields.hpp.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <forward_list>
#include <map>
#include <set>
#include <span>
#include <string>
#include <tuple>
#include <unordered_set>
#include <variant>
#include <vector>

#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>

#include "../support/as_written.hpp"
#include "decoded.hpp"

namespace {

enum class unit : std::uint8_t {
    piece,
    kilogram
};

struct line {
    std::string item = "tea";
    unit counted_in = unit::piece;
    std::variant<std::monostate, double, std::chrono::seconds> extra;
    COTERIE_FIELDS(item, counted_in, extra)
};

struct invoice {
    std::vector<line> lines;
    std::map<std::string, std::tuple<int, char>> notes;
    std::multiset<float> weights;
    std::unordered_set<std::uint32_t, coterie::keyed_hash<std::uint32_t>> numbers;
    std::deque<bool> flags;
    std::forward_list<std::uint8_t> digits;
    COTERIE_FIELDS(lines, notes, weights, numbers, flags, digits)
};

using written_line = coterie::test::as_written<std::string, unit, decltype(line::extra)>;
using written_invoice =
    coterie::test::as_written<std::vector<written_line>, decltype(invoice::notes),
                              decltype(invoice::weights), decltype(invoice::numbers),
                              decltype(invoice::flags), decltype(invoice::digits)>;

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto input = std::as_bytes(std::span(data, size));
    const auto value = coterie::decode<invoice>(input);
    if (!value.has_value()) {
        fuzz::demand(value.error().offset <= input.size());
        return 0;
    }
    // The input is canonical but for trailing defaults, and the value's own bytes are canonical.
    fuzz::demand(fuzz::decoded<written_invoice>(input).has_value());
    fuzz::demand(fuzz::decoded<invoice>(coterie::encode(*value)).has_value());
    return 0;
}
