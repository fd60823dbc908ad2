// SPDX-License-Identifier: BSL-1.0
// The messages and records of each release decode to the same values, and these values still have the same bytes.

#include <concepts>
#include <cstddef>
#include <string>
#include <vector>

#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/wire.hpp>

#include "compat/library_codecs.hpp"
#include "compat/library_files.hpp"
#include "compat/library_values.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace coterie::test::library;

TEST_CASE("each codec reads and writes the bytes of each release") {
    for (const auto& release : releases()) {
        auto stored = named_bytes(release / "codecs.txt");
        const auto take = [&](const std::string& name, const std::vector<std::byte>& today) {
            INFO(release << ": " << name);
            const auto sample = stored.extract(name);
            REQUIRE(!sample.empty());
            CHECK(hex_of(today) == hex_of(sample.mapped()));
            return sample.mapped();
        };
        for_each_sample([&]<class T>(const std::string& name, const T& value) {
            const std::vector<std::byte> bytes = take(name, encode(value));
            const auto decoded = decode<T>(bytes);
            bool is_same = decoded.has_value() && encode(*decoded) == bytes;
            if constexpr (std::equality_comparable<T>) is_same = is_same && *decoded == value;
            if (!is_same) FAIL_CHECK(release << ": " << name << " is not read as it was written");
        });
        CHECK(stored.empty());
    }
}

TEST_CASE("a session without a key talks to that of each release") {
    for (const auto& release : releases())
        check_conversation(release / "session_unsealed.txt", adapt::unsealed(), channel::datagram);
}
