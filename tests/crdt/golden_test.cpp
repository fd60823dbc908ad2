// SPDX-License-Identifier: BSL-1.0

// The bytes of each replicated value, for ever: rows of changes and of what they are in an envelope. Rows are only
// added. Of the rows with the same type and changes, the last one has the bytes that are written today, and all open.
// A row with `values` is one of 6e15778, which gave the same changes another state: it opens to those values.

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <fstream>
#include <set>
#include <span>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/envelope.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/pn_counter.hpp>

#include "core/bytes.hpp"
#include "crdt/any_state.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"

using namespace coterie;
using nlohmann::json;
using test::any_state;

namespace {

constexpr const char* file_name = "crdt_golden.json";

any_state state_of(const any_state& empty, const json& changes) {
    any_state s = empty;
    for (const auto& c : changes) {
        (void)s.change(c.at(0).get<std::uint64_t>(), c.at(1).get<std::uint64_t>(),
                       c.at(2).get<std::uint64_t>());
    }
    return s;
}

template <class Value>
json values_of(const Value& x) {
    if constexpr (requires { x.keys(); }) {
        json all = json::object();
        for (const std::string& key : x.keys()) all[key] = values_of(x.find(key).value());
        return all;
    } else {
        return x.value();
    }
}

template <class Value>
using map_of = crdt::or_map<std::string, Value>;

json values_in(const std::string& type, std::span<const std::byte> bytes) {
    if (type == "or_map<string, pn_counter>") {
        return values_of(crdt::open<map_of<crdt::pn_counter<>>>(bytes).value());
    }
    if (type == "or_map<string, bounded_counter>") {
        return values_of(crdt::open<map_of<crdt::bounded_counter<>>>(bytes).value());
    }
    REQUIRE(type == "or_map<string, or_map<string, or_map<string, g_counter>>>");
    return values_of(crdt::open<map_of<map_of<map_of<crdt::g_counter<>>>>>(bytes).value());
}

/// The bytes of the last row with the type and the changes of a row.
std::string newest_bytes(const json& rows, const json& row) {
    std::string bytes;
    for (const json& other : rows) {
        if (other.at("type") == row.at("type") && other.at("changes") == row.at("changes") &&
            !other.contains("values")) {
            bytes = other.at("bytes").get<std::string>();
        }
    }
    return bytes;
}

void check_row(const any_state& empty, const json& rows, const json& row) {
    INFO(row.dump());
    const any_state s = state_of(empty, row.at("changes"));
    const auto golden = test::from_hex(row.at("bytes").get<std::string>());
    CHECK(test::to_hex(s.seal()) == newest_bytes(rows, row));
    const auto opened = empty.open(golden);
    REQUIRE(opened.has_value());
    if (row.contains("values")) {
        CHECK(values_in(row.at("type").get<std::string>(), golden) == row.at("values"));
    } else {
        CHECK(*opened == s);
    }
    for (std::size_t size = 0; size < golden.size(); ++size) {
        CHECK_FALSE(empty.open(std::span(golden).first(size)).has_value());
    }
    // The checksum finds each byte that was changed, but for those that say what it is.
    auto damaged = golden;
    for (std::size_t at = 0; at < golden.size(); ++at) {
        damaged[at] ^= std::byte{0x10};
        const auto error = empty.open(damaged);
        REQUIRE_FALSE(error.has_value());
        CHECK(error.error().offset <= golden.size());
        damaged[at] = golden[at];
    }
}

}  // namespace

TEST_CASE("replicated values have the bytes that they have always had") {
    std::ifstream in(test::data_dir() / file_name);
    REQUIRE(in.good());
    const json file = test::parse_json(in);
    std::set<std::string> known, used;
    for (const auto& [name, empty] : test::every_type()) {
        known.insert(name);
        for (const json& row : file.at("rows")) {
            if (row.at("type") != name) continue;
            used.insert(name);
            check_row(empty, file.at("rows"), row);
        }
    }
    for (const json& row : file.at("rows")) {
        INFO("a row of an unknown type: " << row.dump());
        CHECK(known.contains(row.at("type").get<std::string>()));
    }
    for (const auto& name : known) {
        INFO("no row of " << name);
        CHECK(used.contains(name));
    }
}

// crdt_tests "[golden]" prints rows for new types and changes, to be read before they go into the file.
TEST_CASE("print the bytes of replicated values", "[.][golden]") {
    const std::vector<json> histories{
        json::array(),
        json::array({{1, 0, 3}}),
        json::array(
            {{1, 0, 3}, {2, 1, 4}, {1, 2, 9}, {3, 3, 5}, {1, 5, 4}, {2, 6, 300}, {2, 8, 65}}),
    };
    for (const auto& [name, empty] : test::every_type()) {
        for (const json& changes : histories) {
            const json row{{"type", name},
                           {"changes", changes},
                           {"bytes", test::to_hex(state_of(empty, changes).seal())}};
            std::printf("%s,\n", row.dump().c_str());
        }
    }
}
