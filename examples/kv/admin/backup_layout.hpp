// SPDX-License-Identifier: BSL-1.0
#pragma once

// The file of `kv backup`: the library's backup of the keys, that of the coordination store, and the size of the first one in
// eight bytes. A wrong size cuts one of the backups short, so it needs no checksum of its own.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/consensus/backup_file.hpp>
#include <coterie/core/wire.hpp>

namespace kv {

/// The places of the two backups in a file.
class backup_layout {
public:
    /// Returns the bytes that end a file.
    [[nodiscard]] static std::vector<std::byte> trailer(std::uint64_t keys_bytes) {
        std::vector<std::byte> bytes;
        coterie::writer(bytes).fixed(keys_bytes);
        return bytes;
    }

    /// Without a plausible trailer the whole file counts as the keys. Their reader then says what is wrong with it.
    backup_layout(coterie::adapt::posix_files& files, const std::string& path, std::uint64_t size)
        : files_(&files), path_(path), keys_bytes_(size) {
        std::array<std::byte, sizeof keys_bytes_> last{};
        if (size < last.size() || files.read(path, size - last.size(), last) != last.size()) return;
        const auto stated = coterie::reader(last).fixed<std::uint64_t>();
        if (stated < least_backup_bytes || stated >= size - last.size()) return;
        keys_bytes_ = stated;
        coordination_bytes_ = size - last.size() - stated;
    }

    /// Returns whether the file ends with a plausible trailer.
    [[nodiscard]] bool has_trailer() const { return coordination_bytes_ != 0; }
    [[nodiscard]] coterie::consensus::backup_source keys() const {
        return coterie::consensus::read_backup_file(*files_, path_, 0, keys_bytes_);
    }
    [[nodiscard]] coterie::consensus::backup_source coordination() const {
        return coterie::consensus::read_backup_file(*files_, path_, keys_bytes_,
                                                    coordination_bytes_);
    }

private:
    static constexpr std::uint64_t least_backup_bytes = 32;

    coterie::adapt::posix_files* files_;
    std::string path_;
    std::uint64_t keys_bytes_;
    std::uint64_t coordination_bytes_ = 0;
};

}  // namespace kv
