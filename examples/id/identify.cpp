// SPDX-License-Identifier: BSL-1.0

#include "id/identify.hpp"

#include <algorithm>
#include <chrono>
#include <expected>
#include <utility>

#include <coterie/core/error.hpp>
#include <coterie/core/text.hpp>

#include "id/other_schemes.hpp"

namespace id_tool {
namespace {

namespace id = coterie::id;
using coterie::parse_errc;
using coterie::parse_error;
using examples::explanation;

const explanation& explained(const explanation& e) { return e; }
template <class Id>
explanation explained(const Id& x) {
    return examples::explain(x);
}

/// Adds what `parsed` is to the candidates, or says why it is nothing.
template <class Id>
std::optional<refusal> consider(verdict& v, std::string_view kind,
                                const std::expected<Id, parse_error>& parsed,
                                std::string_view note = {}) {
    if (!parsed.has_value()) {
        return refusal{std::string(kind), describe(parsed.error().code), parsed.error().position};
    }
    v.candidates.push_back(explained(*parsed));
    if (!note.empty()) v.candidates.back().notes.emplace_back(note);
    return std::nullopt;
}

std::optional<refusal> consider_ulid(verdict& v, std::string_view text) {
    const auto refused = consider(v, "ULID", id::ulid::parse(text));
    if (!refused) return std::nullopt;
    const auto lenient = id::ulid::parse_lenient(text);
    if (!lenient.has_value()) return refused;
    return consider(v, "ULID", lenient,
                    "read with I and L as 1, O as 0: strict parsing refuses it");
}

std::optional<refusal> consider_uuid(verdict& v, std::string_view text) {
    const auto parsed = id::uuid::parse_lenient(text);
    const bool strict = id::uuid::parse(text).has_value();
    const auto refused =
        consider(v, "UUID", parsed,
                 strict ? "" : "read without the usual 36 characters: strict parsing refuses it");
    if (!refused && text.size() == 32) {
        // 32 digits are also how the 16 bytes of a ULID are often printed.
        v.candidates.push_back(examples::explain(parsed->to_ulid()));
    }
    return refused;
}

template <class Layout>
std::optional<refusal> consider_layout(verdict& v, std::string_view text) {
    return consider(v, fmt::format("Snowflake, {}", Layout::name),
                    id::snowflake<Layout>::parse(text));
}

const scheme* find_scheme(std::string_view name) {
    const auto found = std::ranges::find(schemes(), name, &scheme::name);
    return found == schemes().end() ? nullptr : &*found;
}

/// A Snowflake of any layout; the reason is that of the layouts that refuse the fewest numbers.
std::optional<refusal> consider_snowflakes(verdict& v, std::string_view text) {
    std::optional<refusal> refused;
    std::string older_than;
    examples::for_each_layout([&]<class Layout>() {
        auto reason = consider_layout<Layout>(v, text);
        if (id::snowflake<Layout>::max_value == ~std::uint64_t{0} && reason) {
            reason->kind = "Snowflake";
            refused = std::move(reason);
        }
        if (reason || v.candidates.back().time) return;
        // One number for all of them.
        v.candidates.pop_back();
        older_than += fmt::format("{}{}", older_than.empty() ? "" : ", ", Layout::name);
    });
    if (!older_than.empty()) {
        explanation number = examples::explain(*id::snowflake<id::layouts::mastodon>::parse(text));
        number.kind = "sequential";
        number.notes = {"too small for a Snowflake of " + older_than};
        v.candidates.push_back(std::move(number));
    }
    return refused;
}

/// A TSID, as text or as a number.
std::optional<refusal> consider_tsid(verdict& v, std::string_view text) {
    const auto number = id::snowflake<id::layouts::mastodon>::parse(text);
    // Its time has the bits of Discord's.
    const bool is_number =
        number.has_value() && number->value() >= examples::first_snowflake<id::layouts::discord>();
    if (is_number) v.candidates.push_back(explain_tsid(number->value()));
    const auto refused = consider(v, "TSID", find_scheme("tsid")->read(text));
    return is_number ? std::nullopt : refused;
}

bool is_digit(char c) { return c >= '0' && c <= '9'; }

verdict read_as(std::string_view kind, std::string_view text) {
    verdict v;
    if (kind == "ulid") {
        v.refused = consider_ulid(v, text);
    } else if (kind == "uuid") {
        v.refused = consider_uuid(v, text);
    } else if (kind == "tsid") {
        v.refused = consider_tsid(v, text);
    } else if (const scheme* const s = find_scheme(kind)) {
        v.refused = consider(v, s->kind, s->read(text));
    } else {
        examples::for_each_layout([&]<class Layout>() {
            if (Layout::name == kind) v.refused = consider_layout<Layout>(v, text);
        });
    }
    return v;
}

verdict guess(std::string_view text) {
    verdict v;
    const auto no_ulid = consider_ulid(v, text);
    const auto no_uuid = consider_uuid(v, text);
    const auto no_snowflake = consider_snowflakes(v, text);
    (void)consider_tsid(v, text);
    // Of the others, the one that got furthest: the length is right, and so are the first characters.
    std::optional<refusal> no_other;
    for (const scheme& other : schemes()) {
        if (other.name == "tsid") continue;
        // A TypeID without a type has the time and the bits of the ULID that it looks like.
        if (other.name == "typeid" && !text.contains('_')) continue;
        auto reason = consider(v, other.kind, other.read(text));
        if (!reason || reason->reason == describe(parse_errc::wrong_length)) continue;
        const bool is_all_read = reason->reason == describe(parse_errc::out_of_range);
        if (is_all_read || reason->position > (no_other ? no_other->position : 4))
            no_other = std::move(reason);
    }
    if (!v.candidates.empty()) return v;
    // Say why it is not what it looks most like.
    const bool looks_hexadecimal = text.size() >= 30 || text.find('-') < text.size() ||
                                   text.starts_with('{') || text.starts_with("urn:");
    if (std::ranges::all_of(text, is_digit) && text.size() != 26) {
        v.refused = no_snowflake;
    } else if (no_other) {
        v.refused = no_other;
    } else if (looks_hexadecimal) {
        v.refused = no_uuid;
    } else if (text.size() >= 24) {
        v.refused = no_ulid;
    } else if (!text.empty() && is_digit(text.front())) {
        v.refused = no_snowflake;
    } else {
        v.refused = refusal{"ULID (26 characters), UUID (36) or Snowflake (up to 20 digits)",
                            "wrong length", text.size()};
    }
    return v;
}

}  // namespace

std::vector<std::string> kinds() {
    std::vector<std::string> names = examples::layout_names();
    names.insert(names.begin(), {"ulid", "uuid"});
    for (const scheme& s : schemes()) names.emplace_back(s.name);
    return names;
}

verdict identify(std::string_view text, std::string_view kind, id::sys_milliseconds now) {
    verdict v = kind.empty() ? guess(text) : read_as(kind, text);
    for (explanation& e : v.candidates)
        e.is_future = e.time && *e.time > now + std::chrono::minutes(1);
    return v;
}

}  // namespace id_tool
