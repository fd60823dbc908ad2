// SPDX-License-Identifier: BSL-1.0
#pragma once

// The JSON state of every CRDT: random states and deltas read back, and the golden file keeps its meaning. The maps and
// the other types have a test file each, because they take long to compile.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <random>
#include <string>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/base64.hpp>
#include <coterie/adapt/crdt_json.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/wire_type.hpp>

#include "adapt/json_states.hpp"
#include "crdt/any_change.hpp"
#include "support/catch.hpp"
#include "support/data.hpp"
#include "support/json.hpp"
#include "support/seed.hpp"

namespace coterie::test {

/// Shuffles every array. The elements of these types are no arrays, so all arrays are rows.
// NOLINTNEXTLINE(misc-no-recursion)
inline void shuffle_rows(nlohmann::json& value, std::mt19937_64& random) {
    if (value.is_array()) std::ranges::shuffle(value.get_ref<nlohmann::json::array_t&>(), random);
    if (!value.is_structured()) return;
    for (nlohmann::json& part : value) shuffle_rows(part, random);
}

/// Returns whether JavaScript keeps every number.
// NOLINTNEXTLINE(misc-no-recursion)
inline bool has_safe_numbers(const nlohmann::json& value) {
    if (value.is_structured()) return std::all_of(value.begin(), value.end(), has_safe_numbers);
    return !value.is_number() || (value > -0x1p53 && value < 0x1p53);
}

template <class State>
bool reads_in_any_order(const State& state, std::mt19937_64& random) {
    nlohmann::json document = adapt::state_to_json(state);
    shuffle_rows(document["state"], random);
    const auto back = adapt::state_from_json<State>(document);
    return has_safe_numbers(document) && back.has_value() && *back == state;
}

template <class State>
bool is_golden_row(const nlohmann::json& row) {
    const auto first = adapt::state_from_json<State>(row.at("first"));
    const auto second = adapt::state_from_json<State>(row.at("second"));
    if (!first.has_value() || !second.has_value()) return false;
    State merged = *first;
    merged.merge(*second);
    const auto stored =
        decode<State>(adapt::from_base64(row.at("bytes").get<std::string>()).value());
    return adapt::state_to_json(*first) == row.at("first") &&
           adapt::state_to_json(*second) == row.at("second") &&
           adapt::state_to_json(merged) == row.at("merged") &&
           nlohmann::json(merged) == row.at("value") && stored.has_value() && *stored == merged;
}

/// Returns the number of the first step whose state or delta does not read back, or 0.
template <class State>
int first_failing_step(std::mt19937_64& random) {
    std::array<State, 3> replicas;
    for (int step = 1; step <= 60; ++step) {
        const std::size_t own = random() % replicas.size();
        const std::uint64_t what = random() % 4096;
        const std::uint64_t number = random() % 8 == 0 ? random() >> 6 : random() % 40;
        const State delta = change(replicas[own], ~std::uint64_t{0} - own, what, number);
        // A replica that gets only some deltas has gaps in its context.
        replicas[random() % replicas.size()].merge(random() % 4 == 0 ? replicas[own] : delta);
        if (!reads_back(delta) || !reads_in_any_order(replicas[own], random)) return step;
    }
    return 0;
}

template <class State>
void check_json_state(const char* name) {
    CAPTURE(name);
    std::mt19937_64 random(seed());
    CHECK(reads_back(State()));
    CHECK(first_failing_step<State>(random) == 0);

    int golden_rows = 0;
    std::ifstream file(data_dir() / "crdt_json_golden.jsonl");
    for (std::string line; std::getline(file, line);) {
        const nlohmann::json row = parse_json(line);
        if (row.at("name") != name) continue;
        ++golden_rows;
        CHECK(is_golden_row<State>(row));
    }
    CHECK(golden_rows > 0);
}

/// Checks the or_maps, or all other types.
template <bool AreMaps>
void check_json_states() {
    for_each_type([]<class State>([[maybe_unused]] const char* name) {
        if constexpr ((State::type_on_wire == crdt::wire_type::or_map) == AreMaps)
            check_json_state<State>(name);
    });
}

}  // namespace coterie::test
