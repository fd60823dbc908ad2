// SPDX-License-Identifier: BSL-1.0
#include "kv/store_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <expected>
#include <string>
#include <utility>

#include "kv/folder_format.hpp"
#include "kv/node.hpp"

namespace kv {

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
    if (before == own) return taken;
    if (before.ends_with('\n'))
        return fail("expected data of " + own.substr(0, own.size() - 1) + ", found those of " +
                    before.substr(0, before.size() - 1) + "; name another folder");
    // Nobody has begun here, or its machine failed before this line was on disk.
    if (::ftruncate(taken.file_, 0) != 0 ||
        ::pwrite(taken.file_, own.data(), own.size(), 0) != static_cast<ssize_t>(own.size()))
        return fail(path + " cannot be written: " + std::strerror(errno));
    return taken;
}

store_folder::store_folder(store_folder&& other) noexcept : file_(std::exchange(other.file_, -1)) {}

store_folder::~store_folder() {
    if (file_ >= 0) ::close(file_);
}

}  // namespace kv
