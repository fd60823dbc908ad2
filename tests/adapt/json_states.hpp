// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the tests of adapt/crdt_json.hpp ask of a state and of a document.

#include <string>

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/crdt_json.hpp>
#include <coterie/core/text.hpp>

#include "support/json.hpp"

namespace coterie::test {

/// Returns whether the text of a state's JSON reads as an equal state.
template <class State>
bool reads_back(const State& state) {
    const auto back = adapt::state_from_json<State>(parse_json(adapt::state_to_json(state).dump()));
    return back.has_value() && *back == state;
}

/// Returns the text of the error, or "accepted".
template <class State>
std::string state_refusal_of(const nlohmann::json& document) {
    const auto state = adapt::state_from_json<State>(document);
    return state.has_value() ? "accepted" : coterie::to_string(state.error());
}

}  // namespace coterie::test
