// SPDX-License-Identifier: BSL-1.0
#pragma once

// Compares a file of samples that the releases wrote with today's build.

#include <cstddef>
#include <filesystem>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/writer.hpp>
#include "compat/library_files.hpp"

#include "compat/sample.hpp"
#include "core/bytes.hpp"
#include "support/catch.hpp"

namespace coterie::test::library {

/// Returns whether a release has stored the beginning that today's build writes.
inline bool has_current_beginning(const sample& s, const std::vector<std::byte>& stored) {
    const std::string& current = s.now_begins_with.empty() ? s.begins_with : s.now_begins_with;
    return to_hex(stored).starts_with(to_hex(from_hex(current)));
}

/// Returns the stored bytes of a sample, with the newer beginning and its checksum if it has one.
inline std::vector<std::byte> as_written_now(const sample& s,
                                             const std::vector<std::byte>& stored) {
    if (s.now_begins_with.empty() || has_current_beginning(s, stored)) return stored;
    const std::size_t header = from_hex(s.begins_with).size();
    std::vector<std::byte> bytes = from_hex(s.now_begins_with);
    writer w(bytes);
    w.raw(std::span(stored).subspan(header, stored.size() - header - 4));
    w.fixed(crc32c(bytes));
    return bytes;
}

/// Checks that the stored bytes begin as specified, open to the value, and are those that today's build writes.
inline void check_samples(const std::vector<std::filesystem::path>& files,
                          const std::vector<sample>& samples) {
    for (const auto& file : files) {
        const auto stored = named_bytes(file);
        CHECK(stored.size() == samples.size());
        for (const sample& s : samples) {
            CAPTURE(file, s.name);
            REQUIRE(stored.contains(s.name));
            const auto& bytes = stored.at(s.name);
            const std::string specified = to_hex(from_hex(s.begins_with));
            if (!has_current_beginning(s, bytes))
                CHECK(to_hex(bytes).substr(0, specified.size()) == specified);
            CHECK(s.is_read_from(bytes));
            CHECK(to_hex(s.bytes) == to_hex(as_written_now(s, bytes)));
        }
    }
}

}  // namespace coterie::test::library
