// SPDX-License-Identifier: BSL-1.0
#include "kv/server/store_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <expected>
#include <filesystem>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include <coterie/adapt/detail/posix/descriptor.hpp>

#include "common/file.hpp"
#include "common/shell.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/server/folder_entries.hpp"
#include "kv/server/folder_format.hpp"
#include "kv/server/node.hpp"

namespace kv {

namespace {

// In the order of founding_state.
constexpr std::array founding_words{"settled\n", "undecided\n", "joins\n", "mistaken\n", "alone\n"};

bool is_missing(const std::string& path) {
    return ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
}

/// Returns the text of a file, or `fallback` if there is no such file.
std::expected<std::string, std::string> read_or(const std::string& path, std::string fallback) {
    if (is_missing(path)) return fallback;
    if (auto text = examples::read_file(path)) return *std::move(text);
    return std::unexpected(path + ": expected a file that can be read");
}

/// Opens a file or a folder, writes a text to it, and waits for the disk.
bool write_durably(const std::string& path, int flags, const std::string& text = {}) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-vararg)
    const coterie::adapt::detail::descriptor file(::open(path.c_str(), flags | O_CLOEXEC, 0600));
    return file.is_open() && file.write_all(std::as_bytes(std::span(text))) && file.sync();
}

/// Checks the name of the folder's cluster, or records it.
std::expected<void, std::string> check_cluster(const node_options& options) {
    const std::string path = options.store + "/cluster";
    const auto line = read_or(path, std::string(default_cluster) + '\n');
    if (!line.has_value()) return std::unexpected(line.error());
    const std::string stored = line->substr(0, line->find('\n'));
    if (stored == options.cluster) return {};
    // Raft knows its cluster by an id. Dynamo has only the name, and would merge the keys of any folder that took it.
    const bool takes_any_name =
        stored == default_cluster &&
        (options.engine == "raft" || stored_engine(options.store) != "dynamo");
    if (takes_any_name || stored == options.former_cluster)
        return replace_file(path, options.cluster + '\n');
    const std::string word = examples::shell_word(stored);
    return std::unexpected(
        "its data belong to the cluster " + stored +
        "; expected this node's own folder, or --cluster " + word +
        "; only to rename that whole cluster, give all its nodes --rename-from " + word);
}

}  // namespace

std::string stored_engine(const std::string& folder) {
    const std::string line = examples::read_file(folder + "/whose").value_or("");
    if (line.ends_with('\n')) return line.contains(" engine=dynamo ") ? "dynamo" : "raft";
    // Up to 0.5.0 that line was not synced, so a power loss could take it and leave the data.
    if (!is_missing(folder + "/keys")) return "raft";
    return is_missing(dynamo_store_in(folder)) ? "" : "dynamo";
}

std::expected<void, std::string> replace_file(const std::string& path, const std::string& text) {
    const std::string next = path + ".next";
    if (write_durably(next, O_WRONLY | O_CREAT | O_TRUNC, text) &&
        std::rename(next.c_str(), path.c_str()) == 0 &&
        write_durably(std::filesystem::path(path).parent_path(), O_RDONLY | O_DIRECTORY))
        return {};
    return std::unexpected(path + " cannot be written: " + std::strerror(errno));
}

std::expected<founding_state, std::string> load_founding(const node_options& options,
                                                         bool knows_others) {
    const std::string path = options.store + "/founding";
    const auto word = read_or(path, founding_words.front());
    if (!word.has_value()) return std::unexpected(word.error());
    const auto* const found = std::ranges::find(founding_words, *word);
    if (found == founding_words.end())
        return std::unexpected(path + ": expected settled, undecided, joins, mistaken or alone");
    auto state = static_cast<founding_state>(found - founding_words.begin());
    const bool is_alone = options.join.empty() && options.seeds.empty();
    // The node would go on as a cluster of its own, and its clients would take it for the other one.
    if (!is_alone && state == founding_state::alone)
        return std::unexpected("--store " + options.store +
                               ": its data belong to a cluster of this node alone; name another "
                               "folder to run with other nodes");
    if (!is_alone && state == founding_state::undecided) {
        state = founding_state::settled;
    } else if (is_alone && is_missing(options.store + "/keys")) {
        state = knows_others ? founding_state::joins : founding_state::undecided;
    } else {
        return state;
    }
    if (auto saved = save_founding(options.store, state); !saved.has_value())
        return std::unexpected(std::move(saved.error()));
    return state;
}

std::expected<void, std::string> save_founding(const std::string& folder, founding_state state) {
    return replace_file(folder + "/founding", founding_words.at(static_cast<std::size_t>(state)));
}

std::expected<std::uint64_t, std::string> load_origin(const std::string& folder) {
    const std::string path = folder + "/restored-from";
    const auto line = read_or(path, "0\n");
    if (!line.has_value()) return std::unexpected(line.error());
    std::uint64_t origin = 0;
    std::from_chars(line->data(), line->data() + line->size(), origin);
    if (*line != std::to_string(origin) + '\n')
        return std::unexpected(path + ": expected the id of a cluster");
    return origin;
}

std::expected<void, std::string> save_origin(const std::string& folder, std::uint64_t origin) {
    return replace_file(folder + "/restored-from", std::to_string(origin) + '\n');
}

std::string common_settings(const node_options& options) {
    if (options.engine == "raft") return "engine=raft";  // its members are in its log
    std::string text = "engine=" + options.engine + " nodes=";
    auto names = options.join;
    names.emplace(options.name, "");
    for (const auto& [name, address] : names) text += (text.back() == '=' ? "" : ",") + name;
    return text + " n=" + std::to_string(options.n);
}

std::expected<store_folder, std::string> store_folder::take(const node_options& options) {
    const auto fail = [&](const std::string& why) {
        return std::unexpected("--store " + options.store + ": " + why);
    };
    if (::mkdir(options.store.c_str(), 0700) != 0 && errno != EEXIST)
        return fail(std::string("expected a folder that can be made: ") + std::strerror(errno));
    if (const auto newer = find_newer_format(options.store)) return std::unexpected(*newer);
    const std::string path = options.store + "/whose";
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-vararg)
    store_folder taken(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (taken.file_ < 0)
        return fail(std::string("expected a folder for data: ") + std::strerror(errno));
    if (::flock(taken.file_, LOCK_EX | LOCK_NB) != 0)
        return fail("expected a folder of its own; another process has it");
    const std::string own = "name=" + options.name + ' ' + common_settings(options) + '\n';
    std::array<char, 4096> there{};
    const auto size = ::pread(taken.file_, there.data(), there.size(), 0);
    if (size < 0) return fail(path + ": " + std::strerror(errno));
    const std::string before(there.data(), static_cast<std::size_t>(size));
    const std::string other = options.engine == "raft" ? "dynamo" : "raft";
    const bool changes_engine = before.starts_with("name=" + options.name + " engine=" + other);
    if (before != own && before.ends_with('\n') && !changes_engine)
        return fail("expected data of " + own.substr(0, own.size() - 1) + ", found those of " +
                    before.substr(0, before.size() - 1) + "; name another folder");
    // The files of an engine without entries stay, so a node that changes back has not forgotten its votes.
    if (before != own && may_have_entries(options.store, other))
        return fail("it has data of the engine " + other + "; start it with --engine " + other +
                    ", or name another folder");
    if (const auto named = check_cluster(options); !named.has_value()) return fail(named.error());
    if (before == own) return taken;
    if (::ftruncate(taken.file_, 0) != 0 ||
        ::pwrite(taken.file_, own.data(), own.size(), 0) != static_cast<ssize_t>(own.size()) ||
        !write_durably(path, O_WRONLY))
        return fail(path + " cannot be written: " + std::strerror(errno));
    return taken;
}

store_folder::store_folder(store_folder&& other) noexcept : file_(std::exchange(other.file_, -1)) {}

store_folder::~store_folder() {
    if (file_ >= 0) ::close(file_);
}

}  // namespace kv
