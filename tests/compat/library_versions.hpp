// SPDX-License-Identifier: BSL-1.0
#pragma once

// A type of an application that has another version in a later program.

#include <compare>
#include <cstdint>
#include <expected>
#include <optional>

#include <coterie/core/wire.hpp>
#include <coterie/replication/last_writer_wins.hpp>

#include "compat/library_values.hpp"

namespace coterie::test::library {

/// A value that is only its version. Its codec writes any version, and reads version 1.
struct numbered {
    std::uint8_t version = 1;

    friend auto operator<=>(const numbered&, const numbered&) = default;
};

using numbered_value = replication::last_writer_wins<numbered>;

inline numbered_value value_of_version(std::uint8_t version) {
    numbered_value value;
    (void)value.apply(std::optional(numbered{version}), stamp(1));
    return value;
}

}  // namespace coterie::test::library

/// The decoder returns an error of its own and does not tell the reader, which a codec is allowed to do.
template <>
struct coterie::codec<coterie::test::library::numbered> {
    static void encode(writer& w, const test::library::numbered& x) { w.version(x.version); }
    static std::expected<test::library::numbered, decode_error> decode(reader& r) {
        if (r.fixed<std::uint8_t>() > 1)
            return std::unexpected(decode_error{decode_errc::unsupported_version, r.offset() - 1});
        return r.result(test::library::numbered());
    }
};
