// SPDX-License-Identifier: BSL-1.0

#include <string>
#include <string_view>

#include <fmt/format.h>

#include <coterie/id/layouts.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

#include "common/explain.hpp"
#include "common/time_text.hpp"
#include "tour/chapters.hpp"

namespace tour {
namespace {

using namespace coterie::id::literals;

/// Returns three lines: the id, the widths of its fields, and its time.
std::string layout_lines(std::string_view name, const examples::explanation& decoded) {
    std::string fields;
    for (const examples::explained_field& field : decoded.fields) {
        fields += fmt::format(" {} {} |", field.bits, field.name);
    }
    const std::string time = decoded.time ? examples::time_text(*decoded.time) : "none";
    return fmt::format("{:<11}{}\n  bits     |{}\n  created  {}\n", name, decoded.text, fields,
                       time);
}

/// Returns the width of the fields named "random", "rand_a" and "rand_b".
unsigned random_bits(const examples::explanation& decoded) {
    unsigned bits = 0;
    for (const examples::explained_field& field : decoded.fields) {
        if (field.name.starts_with("rand")) bits += field.bits;
    }
    return bits;
}

}  // namespace

report id_layouts(const run_options& /*options*/) {
    const auto snowflake = 1541815603606036480_twitter;
    const auto ulid = examples::explain("01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid);
    const auto uuid = examples::explain("017F22E2-79B0-7CC3-98C4-DC0C0C07398F"_uuid);

    return {
        .setup = "One id of each kind is decoded. The timestamp leads, so ids sort by it.",
        .table = fmt::format("{}\n{}\n{}", layout_lines("Snowflake", examples::explain(snowflake)),
                             layout_lines("ULID", ulid), layout_lines("UUIDv7", uuid)),
        .result = fmt::format(
            "The Snowflake avoids collisions by naming its machine (datacenter {}, worker {}). "
            "The ULID relies on {} random bits, and the UUIDv7 on {}.",
            snowflake.get<"datacenter">(), snowflake.get<"worker">(), random_bits(ulid),
            random_bits(uuid))};
}

}  // namespace tour
