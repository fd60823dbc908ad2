// SPDX-License-Identifier: BSL-1.0
#pragma once

// A key or a value whose codec writes any number, but reads no odd one.

#include <cstdint>

#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::test {

enum class even_number : std::uint8_t {
};

}  // namespace coterie::test

template <>
struct coterie::codec<coterie::test::even_number> {
    static void encode(writer& w, test::even_number x) { w.fixed(static_cast<std::uint8_t>(x)); }
    static coterie::expected<test::even_number, decode_error> decode(reader& r) {
        const auto x = r.fixed<std::uint8_t>();
        if (x % 2 != 0) r.fail(decode_errc::invalid_value);
        return r.result(test::even_number{x});
    }
};
