// SPDX-License-Identifier: BSL-1.0
#pragma once

// Tells the title that a spreadsheet has above a table from a mistyped id.

#include <string_view>

namespace id_tool {

/// Returns whether a line may be skipped as a part of a title, if a header follows.
///
/// A title has a word of letters, and nothing that is nearly an id. It may have empty rows. Its later lines may also be
/// dates or rulers. A first line of one word in lower case is no title, so that a pipe gets its refusal at once.
[[nodiscard]] bool may_be_title(std::string_view line, bool is_below_title);

}  // namespace id_tool
