// SPDX-License-Identifier: BSL-1.0
#pragma once

// The file `.addresses` in the directory of a host: where the members were when the node last ran. With it, a node that
// restarts finds the members that its options do not name, also if its seeds are dead. The layout is in
// docs/formats.md.
//
// A directory that starts with other options may be a restored backup, and its addresses then lead to the cluster that
// was copied. So the file records the options with which it was written, and counts only for them.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The options that decide which cluster a node finds, and where that cluster finds the node.
struct address_setup {
    std::uint32_t identity = 0;  ///< the CRC of `cluster`, `name` and `peers`
    std::uint32_t seeds = 0;     ///< the CRC of `seeds`, in any order
    std::string advertise;

    [[nodiscard]] static address_setup of(const asio_host_options& options) {
        std::vector<std::byte> identity;
        writer of_identity(identity);
        of_identity.string(options.cluster);
        of_identity.string(options.name);
        for (const auto& [name, address] : options.peers) {
            of_identity.string(name);
            of_identity.string(address);
        }
        std::vector<std::byte> seeds;
        for (const std::string& seed : std::set(options.seeds.begin(), options.seeds.end()))
            writer(seeds).string(seed);
        return {
            .identity = crc32c(identity), .seeds = crc32c(seeds), .advertise = options.advertise};
    }

    friend bool operator==(const address_setup&, const address_setup&) = default;
};

/// Why the file gives no addresses.
enum class address_file_problem : std::uint8_t {
    unusable,  ///< It is missing or damaged, and may be replaced.
    foreign,   ///< A later release wrote it. It must stay as it is.
};

/// The content of the file.
struct address_file {
    static constexpr std::uint8_t version = 1;
    static constexpr std::string_view name = ".addresses";  // No protocol's log begins with a dot.

    address_setup setup;
    std::map<std::string, std::string> addresses;

    /// Returns whether the addresses count for a node that starts with these options.
    [[nodiscard]] bool counts_for(const asio_host_options& options, bool has_free_port) const {
        const address_setup now = address_setup::of(options);
        if (setup.identity != now.identity) return false;
        if (setup.advertise == now.advertise) return true;
        // A free port changes with each start. Then only the other addresses tell that this is the same cluster.
        const bool names_others = !options.seeds.empty() || !options.peers.empty();
        return has_free_port && names_others && setup.seeds == now.seeds;
    }

    [[nodiscard]] std::vector<std::byte> to_bytes() const {
        std::vector<std::byte> bytes;
        writer w(bytes);
        w.version(version);
        w.fixed(setup.identity);
        w.fixed(setup.seeds);
        w.string(setup.advertise);
        for (const auto& [node, address] : addresses) {
            w.string(node);
            w.string(address);
        }
        w.fixed(crc32c(bytes));
        return bytes;
    }

    /// Every version ends with the CRC, so that a damaged first byte is not taken for a later version.
    [[nodiscard]] static expected<address_file, address_file_problem> from_bytes(
        std::span<const std::byte> bytes) {
        constexpr unexpected unusable(address_file_problem::unusable);
        constexpr std::size_t crc_size = sizeof(std::uint32_t);
        if (bytes.size() <= crc_size) return unusable;
        const std::span<const std::byte> content = bytes.first(bytes.size() - crc_size);
        if (reader(bytes.last(crc_size)).fixed<std::uint32_t>() != crc32c(content)) return unusable;
        reader r(content);
        if (r.fixed<std::uint8_t>() != version) return unexpected(address_file_problem::foreign);
        address_file file;
        file.setup.identity = r.fixed<std::uint32_t>();
        file.setup.seeds = r.fixed<std::uint32_t>();
        file.setup.advertise = r.string();
        while (r.ok() && r.remaining() > 0) {
            const std::string_view node = r.string();
            const std::string_view address = r.string();
            if (!is_node_name(node) || !is_node_address(address)) return unusable;
            file.addresses.emplace(node, address);
        }
        if (!r.ok()) return unusable;
        return file;
    }

    /// Returns the bytes of a directory's file, and none if it is missing.
    [[nodiscard]] static expected<std::vector<std::byte>, file_errc> read_bytes(
        const std::string& directory) {
        std::vector<std::byte> bytes;
        std::array<std::byte, 4096> part{};
        while (bytes.size() <= decode_limits().max_bytes) {
            const auto size = posix_files().read(path_in(directory), bytes.size(), part);
            if (!size.has_value() && size.error() != file_errc::not_found)
                return unexpected(size.error());
            if (size.value_or(0) == 0) break;
            writer(bytes).raw(std::span(part).first(*size));
        }
        return bytes;
    }

    /// Replaces the file of a directory atomically, and waits for the disk. Returns: whether it is durable.
    [[nodiscard]] bool write(const std::string& directory) const {
        posix_files files;
        const std::string path = path_in(directory);
        const std::string draft = draft_in(directory);
        const auto removed = files.remove(draft);  // A crash may have left one.
        return (removed.has_value() || removed.error() == file_errc::not_found) &&
               files.append(draft, to_bytes()).has_value() && files.sync(draft).has_value() &&
               files.rename(draft, path).has_value() && files.sync_directory(directory).has_value();
    }

    /// Releases up to 0.5.0 let every user read the file.
    static void close_to_others(const std::string& directory) {
        posix_files::close_to_others(path_in(directory));
        posix_files::close_to_others(draft_in(directory));
    }

    friend bool operator==(const address_file&, const address_file&) = default;

    [[nodiscard]] static std::string path_in(const std::string& directory) {
        return (directory + '/').append(name);
    }
    [[nodiscard]] static std::string draft_in(const std::string& directory) {
        return path_in(directory) + ".new";
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
