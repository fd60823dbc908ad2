// SPDX-License-Identifier: BSL-1.0
#pragma once

// Finds out whether a later release has written a folder of data, without changing the folder.
//
// A node opens several stores, and each one repairs the traces of a crash when it is opened. So the versions of all
// must be known before the first one is opened.

#include <optional>
#include <string>

namespace kv {

/// The newest format of a folder that this program reads.
///
/// The first line of the file `whose` states the format as the word `format=2`. A line without that word means 1. A
/// release that stores bytes which earlier releases cannot read must write a higher number there first.
inline constexpr unsigned newest_folder_format = 1;

/// Returns an error message that names a file of a newer format and its version, or nothing if there is no such file.
[[nodiscard]] std::optional<std::string> find_newer_format(const std::string& folder);

}  // namespace kv
