// SPDX-License-Identifier: BSL-1.0
#pragma once

// Whether the engine dynamo has kept what it acknowledged to the clients of a load. Texts: the write with the latest stamp stays.
// Numbers and sets: nothing is lost, and what nobody asked for is not there.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "kv/load/load_call.hpp"

namespace kv {

/// What a key holds after a load.
struct load_remains {
    // NOLINTBEGIN(readability-redundant-member-init): or g++ warns where one is left out
    std::optional<std::string> text{};
    std::string stamp{};  ///< of the text; a later one is greater
    std::int64_t number = 0;
    std::set<std::string> members{};
    // NOLINTEND(readability-redundant-member-init)
};
using load_key = std::pair<load_type, std::size_t>;

/// Returns: each thing that is wrong, as a sentence that names what was lost. A key without remains holds nothing.
[[nodiscard]] std::vector<std::string> judge_remains(
    std::span<const load_record> records, const std::map<load_key, load_remains>& remains);

}  // namespace kv
