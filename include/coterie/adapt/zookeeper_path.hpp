// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keys as paths of ZooKeeper: "limits/x" is the node /limits/x, so that zkCli.sh shows what a program has stored.
//
// ZooKeeper has no empty names, no "." and no control characters. Such bytes, and bytes that are not ASCII, are written
// as %2E, and an empty name as %. Names with another sign after the % belong to the adapter itself: a place in a queue
// is "~4711.1%-0000000012", with a number that ZooKeeper has counted.
//
// These are the escaped paths. A link also finds keys under the names that other programs give them, such as "max size".

#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <coterie/core/detail/platform.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// The name of a ZooKeeper node: a part of a key between two slashes.
struct zookeeper_name {
    std::string part;
    // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
    std::optional<std::int32_t> sequence{};  ///< the number that ZooKeeper has added; it wraps

    friend bool operator==(const zookeeper_name&, const zookeeper_name&) = default;
};

/// The text before the number that ZooKeeper adds to a name.
inline constexpr std::string_view zookeeper_sequence_mark = "%-";
/// The name of a node that only keeps its folder from being removed. Curator's locks would wait for a name that sorts
/// before the digits.
inline constexpr std::string_view zookeeper_keeper = "~%+";

namespace detail {

inline void append_zookeeper_part(std::string& out, std::string_view part) {
    constexpr std::string_view digits = "0123456789ABCDEF";
    if (part.empty()) out += '%';
    // ZooKeeper keeps nodes of its own in /zookeeper.
    bool is_escaped = part == "." || part == ".." || part == "zookeeper";
    for (const char c : part) {
        if (!std::exchange(is_escaped, false) && c > ' ' && c < 0x7F && c != '%') {
            out += c;
            continue;
        }
        const auto byte = static_cast<unsigned char>(c);
        out += '%';
        out += digits[byte >> 4U];
        out += digits[byte & 0xFU];
    }
}

}  // namespace detail

/// Returns the path of a key. No two keys have the same path. "" is the folder of keys that begin with '/'.
[[nodiscard]] inline std::string zookeeper_path(std::string_view key) {
    std::string path;
    for (;;) {
        const std::size_t end = key.find('/');
        path += '/';
        detail::append_zookeeper_part(path, key.substr(0, end));
        if (end == key.npos) return path;
        key.remove_prefix(end + 1);
    }
}

/// Reads the name of a node. Returns: nothing if no key has this name, for example one of another program with a '%'.
[[nodiscard]] inline std::optional<zookeeper_name> parse_zookeeper_name(std::string_view name) {
    zookeeper_name found;
    if (const std::size_t at = name.rfind(zookeeper_sequence_mark); at != name.npos) {
        const std::string_view number = name.substr(at + zookeeper_sequence_mark.size());
        std::int32_t n = 0;
        const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), n);
        if (error != std::errc() || end != number.data() + number.size()) return std::nullopt;
        found.sequence = n;
        name = name.substr(0, at);
    }
    for (std::size_t i = 0; name != "%" && i < name.size(); ++i) {
        if (name[i] != '%') {
            found.part += name[i];
            continue;
        }
        std::uint8_t byte = 0;
        const char* const digits = name.data() + i + 1;
        if (name.size() - i < 3 || std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2)
            return std::nullopt;
        found.part += static_cast<char>(byte);
        i += 2;
    }
    std::string canonical;
    detail::append_zookeeper_part(canonical, found.part);
    if (canonical != name) return std::nullopt;
    return found;
}

/// Returns whether a node was counted before another one of the same folder. Requires: they are less than 2^31 apart.
[[nodiscard]] constexpr bool is_counted_before(std::int32_t a, std::int32_t b) noexcept {
    return static_cast<std::int32_t>(static_cast<std::uint32_t>(a) -
                                     static_cast<std::uint32_t>(b)) < 0;
}

/// Returns the folder of a node. Requires: the path is not "/".
[[nodiscard]] inline std::string zookeeper_folder(std::string_view path) {
    const std::size_t end = path.rfind('/');
    return std::string(path.substr(0, end == 0 ? 1 : end));
}

/// Returns the path of a node in a folder.
[[nodiscard]] inline std::string zookeeper_child(std::string_view folder, std::string_view name) {
    std::string path(folder == "/" ? std::string_view() : folder);
    path += '/';
    path += name;
    return path;
}

/// Returns the folder that has all keys with this beginning. The beginning may end inside a name.
[[nodiscard]] inline std::string zookeeper_folder_of(std::string_view prefix) {
    const std::size_t end = prefix.rfind('/');
    return end == prefix.npos ? "/" : zookeeper_path(prefix.substr(0, end));
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt
