// SPDX-License-Identifier: BSL-1.0
#pragma once

// The names that other programs give their nodes, beside the escaped names of adapt/zookeeper_path.hpp.
//
// A key has up to two paths. Release 0.1.1 stores "a b" in /a%20b and "/x" in /%/x: these are the escaped paths.
// zkCli stores the same keys in "/a b" and /x: these are the natural paths. Most keys have only one path.
//
// Curator and kazoo order the places of a lock by ZooKeeper's sequence number, as this library does. No name fits both
// their rules and that of 0.1.1. So a place can have twins: nodes with their names, made by the same transaction.

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>

#include <coterie/adapt/zookeeper_path.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Marks the names of twins and keepers. They begin with '~', which Curator sorts after all of its places.
inline constexpr std::string_view zookeeper_twin_mark = "%+";

/// Returns whether a node is a twin or a keeper, and so is no key.
[[nodiscard]] inline bool is_zookeeper_helper(std::string_view name) noexcept {
    return name.starts_with('~') && name.find(zookeeper_twin_mark) != std::string_view::npos;
}

/// Returns the sequence number of a place of this library.
[[nodiscard]] inline std::optional<std::int32_t> own_place_number(std::string_view name) {
    const auto parsed = name.starts_with('~') ? parse_zookeeper_name(name) : std::nullopt;
    return parsed ? parsed->sequence : std::nullopt;
}

/// Returns the sequence number of a place of Curator's or kazoo's locks, read-write locks or elections.
[[nodiscard]] inline std::optional<std::int32_t> foreign_place_number(std::string_view name) {
    constexpr std::array<std::string_view, 6> marks{"-lock-",   "-latch-",  "__READ__",
                                                    "__WRIT__", "__lock__", "__rlock__"};
    constexpr std::size_t digits = 10;
    if (name.starts_with('~') || name.find('/') != std::string_view::npos) return std::nullopt;
    for (const std::string_view mark : marks) {
        const std::size_t at = name.rfind(mark);
        if (at == name.npos || name.size() - at - mark.size() < digits) continue;
        const char* const last = name.data() + name.size();
        std::int32_t number = 0;
        const auto [end, error] = std::from_chars(name.data() + at + mark.size(), last, number);
        if (error == std::errc() && end == last) return number;
    }
    return std::nullopt;
}

/// Returns the key whose escaped path this is, if there is one.
[[nodiscard]] inline std::optional<std::string> key_of_escaped_path(std::string_view path) {
    std::string key;
    for (;;) {
        path.remove_prefix(1);
        const std::string_view name = path.substr(0, path.find('/'));
        const auto parsed = parse_zookeeper_name(name);
        if (!parsed || (parsed->sequence && !name.starts_with('~'))) return std::nullopt;
        key += parsed->part;
        path.remove_prefix(name.size());
        if (path.empty()) return key;
        key += '/';
    }
}

/// Returns whether ZooKeeper allows a name. It takes UTF-8 without controls, private use and surrogate pairs.
[[nodiscard]] inline bool is_allowed_name(std::string_view name) noexcept {
    for (std::size_t i = 0; i < name.size();) {
        const auto first = static_cast<unsigned char>(name[i++]);
        if (first >= ' ' && first < 0x7F) continue;
        const bool has_three = first >= 0xE0;
        if (first < 0xC0 || first >= 0xF0) return false;
        std::uint32_t code = first & 0x1FU;
        for (int more = has_three ? 2 : 1; more > 0; --more, ++i) {
            if (i == name.size() || (static_cast<unsigned char>(name[i]) & 0xC0U) != 0x80)
                return false;
            code = code << 6U | (static_cast<unsigned char>(name[i]) & 0x3FU);
        }
        if (code < (has_three ? 0x800U : 0xA0U) || (code >= 0xD800 && code < 0xF900) ||
            code >= 0xFFF0)
            return false;
    }
    return !name.empty() && name != "." && name != "..";
}

/// Returns whether a folder holds the server's own nodes, or the escaped paths of keys that begin with a slash.
[[nodiscard]] inline bool is_reserved_folder(std::string_view path, bool has_chroot) noexcept {
    return path == "/%" || (path == "/zookeeper" && !has_chroot);
}

/// Returns the natural path of a key, unless that is its escaped path or ZooKeeper does not allow it.
///
/// The key "a%20b" has none, since /a%20b belongs to "a b". A key with a leading slash names any node literally.
[[nodiscard]] inline std::optional<std::string> natural_path(std::string_view key,
                                                             bool has_chroot) {
    std::string path = std::string(key.starts_with('/') ? "" : "/").append(key);
    if (!key.starts_with('/') && key_of_escaped_path(path)) return std::nullopt;
    if (is_reserved_folder(path.substr(0, path.find('/', 1)), has_chroot)) return std::nullopt;
    for (std::size_t from = 1; from <= path.size();) {
        const std::size_t end = std::min(path.find('/', from), path.size());
        const std::string_view name = std::string_view(path).substr(from, end - from);
        if (!is_allowed_name(name) || is_zookeeper_helper(name)) return std::nullopt;
        from = end + 1;
    }
    return path;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail
