// SPDX-License-Identifier: BSL-1.0
#pragma once

// A value in one format. A writer stores the bytes that its release makes of the value, and a test opens them. So a
// sample is never changed.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>

#include "core/bytes.hpp"

namespace coterie::test::library {

struct sample {
    std::string name;
    /// The first bytes in hexadecimal, as the pages on formats specify them. They show the version.
    std::string begins_with;
    std::vector<std::byte> bytes;  ///< what this build writes
    /// Returns whether this build reads some bytes as the value.
    std::function<bool(std::span<const std::byte>)> is_read_from;
    /// For an envelope that has a newer version by now: what this build writes in the place of `begins_with`.
    std::string now_begins_with{};
};

/// A value by its `codec`.
template <class T, class Equal = std::equal_to<>>
sample encoded(const std::string& name, const std::string& begins_with, const T& value,
               Equal equal = {}) {
    const auto is_read_from = [value, equal](std::span<const std::byte> stored) {
        const auto found = decode<T>(stored);
        return found.has_value() && equal(*found, value);
    };
    return {name, begins_with, encode(value), is_read_from};
}

/// A message, record or snapshot after the byte of its version, as a host sends or stores it.
template <class T>
sample in_version(std::uint8_t version, const std::string& name, const std::string& begins_with,
                  const T& value) {
    std::vector<std::byte> bytes;
    writer w(bytes);
    w.version(version);
    versioned_codec<T>::encode(w, value, version);
    const auto is_read_from = [value](std::span<const std::byte> stored) {
        reader r(stored);
        return decode_version<T>(r) == value && r.finish();
    };
    return {name, to_hex(encode(version)) + begins_with, bytes, is_read_from};
}

template <class T>
sample in_version_2(const std::string& name, const std::string& begins_with, const T& value) {
    return in_version(2, name, begins_with, value);
}

inline void write_samples(const std::filesystem::path& path, const std::vector<sample>& samples) {
    std::ofstream file(path);
    for (const sample& s : samples) file << s.name << ' ' << to_hex(s.bytes) << '\n';
    if (!file.flush()) throw std::runtime_error("cannot write " + path.string());
}

}  // namespace coterie::test::library
