// SPDX-License-Identifier: BSL-1.0
#pragma once

// Asks a cluster with the engine dynamo what it holds after a load, once it has repaired itself.

#include <chrono>
#include <cstddef>
#include <expected>
#include <map>
#include <span>
#include <string>

#include "kv/load/load_call.hpp"
#include "kv/load/load_judge.hpp"
#include "kv/load/load_target.hpp"

namespace kv {

/// Waits until each key has at least `copies` copies and all of them are equal, byte by byte, and then reads the keys.
/// Errors: a text that names a key whose copies still differ after `patience`, or a node that does not answer.
[[nodiscard]] std::expected<std::map<load_key, load_remains>, std::string> read_remains(
    std::span<const load_record> records, const load_target_options& target, std::size_t copies,
    std::chrono::nanoseconds patience);

}  // namespace kv
