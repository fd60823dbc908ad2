// SPDX-License-Identifier: BSL-1.0

// A value with a part that has no text or no JSON gets one error, which names what to add.

#include <ostream>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/fmt.hpp>   // IWYU pragma: keep
#include <coterie/adapt/json.hpp>  // IWYU pragma: keep
#include <coterie/adapt/print.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/crdt/g_set.hpp>

namespace shop {

struct percent {
    unsigned value = 0;
    auto operator<=>(const percent&) const = default;
#if !COTERIE_MUST_FAIL
    COTERIE_FIELDS(value)
#endif
};

struct offer {
    percent discount;
    COTERIE_FIELDS(discount)
};

}  // namespace shop

template <>
struct coterie::codec<shop::percent> {
    static void encode(writer& out, const shop::percent& x) { out.varint(x.value); }
    static expected<shop::percent, decode_error> decode(reader& in) {
        return in.result(shop::percent{in.value<unsigned>()});
    }
};

using discounts = coterie::crdt::g_set<shop::percent>;

// clang-format off
void stream(std::ostream& out, const discounts& set, const shop::offer& offer) {
    out << set;    // error: no text: give its type COTERIE_FIELDS
    out << offer;  // error: no text: give its type COTERIE_FIELDS
}

std::string text(const discounts& set) {
    return coterie::to_string(set);  // error: no text: give its type COTERIE_FIELDS
}

std::string text(const shop::offer& offer) {
    return coterie::to_string(offer);  // error: no text: give its type COTERIE_FIELDS
}

std::string text(const shop::percent& share) {
    return coterie::to_string(share);  // error: no text: give it COTERIE_FIELDS
}

std::string formatted(const discounts& set) {
    return fmt::format("{}", set);  // error: no text: give its type COTERIE_FIELDS
}

std::string formatted(const shop::offer& offer) {
    return fmt::format("{}", offer);  // error: no text: give its type COTERIE_FIELDS
}

nlohmann::json write(const discounts& set) {
    return set;  // error: COTERIE_FIELDS or a to_json
}

nlohmann::ordered_json write(const shop::offer& offer) {
    return offer;  // error: COTERIE_FIELDS or a to_json
}

shop::offer read(const nlohmann::json& stored) {
    return stored.get<shop::offer>();  // error: COTERIE_FIELDS or a from_json
}
// clang-format on
