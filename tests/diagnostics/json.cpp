// SPDX-License-Identifier: BSL-1.0

// JSON has a CRDT's value without its metadata, so it cannot be read back. The error names the calls to use.

#include <nlohmann/json_fwd.hpp>

#include <coterie/adapt/json.hpp>  // IWYU pragma: keep
#include <coterie/crdt/g_counter.hpp>

using visits = coterie::crdt::g_counter<>;

#if COTERIE_MUST_FAIL
// clang-format off
visits read(const nlohmann::json& stored) {
    return stored.get<visits>();  // error: adapt::state_from_json
}
// clang-format on
#else
nlohmann::json write(const visits& counter) { return counter; }
#endif
