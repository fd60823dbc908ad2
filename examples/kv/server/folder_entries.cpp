// SPDX-License-Identifier: BSL-1.0
#include "kv/server/folder_entries.hpp"

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <limits>
#include <span>
#include <string>
#include <system_error>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/raft/founding_guard.hpp"

namespace kv {

namespace {

bool raft_may_have_entries(const std::string& directory) {
    coterie::adapt::posix_files files;
    auto log = coterie::record_log<coterie::adapt::posix_files>::open(
        files, directory, {.create = false, .defer_repair = true});
    if (!log.has_value()) return log.error().code != coterie::record_log_errc::no_log;
    // A node without entries also writes records: of its disk, its term and its vote.
    bool is_empty = log->covered() == 0;
    const auto read = log->replay([&](std::uint64_t /*number*/, std::span<const std::byte> bytes) {
        coterie::reader r(bytes);
        const auto record = coterie::decode_version<shared_keys::record>(r);
        is_empty = is_empty && record.has_value() && record->entries.empty();
        return is_empty;
    });
    return !read.has_value() || !is_empty;
}

bool dynamo_may_have_entries(const std::string& path) {
    auto store = coterie::adapt::sqlite_store<std::string, entry>::open(path);
    if (!store.has_value()) return true;
    bool is_empty = true;
    const auto read = store->scan(0, std::numeric_limits<std::uint64_t>::max(), nullptr,
                                  [&](const auto&... /*row*/) {
                                      is_empty = false;
                                      return false;
                                  });
    return !read.has_value() || !is_empty;
}

}  // namespace

bool may_have_entries(const std::string& folder, const std::string& engine) {
    const bool is_raft = engine == "raft";
    const std::string path = is_raft ? folder + "/keys" : dynamo_store_in(folder);
    if (std::error_code error; !std::filesystem::exists(path, error)) return bool(error);
    return is_raft ? raft_may_have_entries(path) : dynamo_may_have_entries(path);
}

}  // namespace kv
