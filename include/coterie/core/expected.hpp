// SPDX-License-Identifier: BSL-1.0
#pragma once

// `coterie::expected<T, E>`, the result of all that can fail, with `unexpected`, `unexpect` and `bad_expected_access`.
//
// Where the standard library has std::expected, these are the standard's own. Elsewhere, as in C++20, they are a stand-in
// with the same interface. A program that uses the names of `coterie` compiles in both modes.
//
//   coterie::expected<int, parse_errc> digit(char c) {
//       if (c < '0' || c > '9') return coterie::unexpected(parse_errc::invalid_character);
//       return c - '0';
//   }

#include <coterie/core/detail/expected_stand_in.hpp>  // IWYU pragma: export
#include <coterie/core/detail/platform.hpp>
#include <coterie/core/detail/unexpected_stand_in.hpp>  // IWYU pragma: export

#if COTERIE_HAS_STD_EXPECTED
#include <expected>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI {

/// Unlike aliases, these stay unambiguous after `using namespace` for both `std` and `coterie`.
using std::bad_expected_access;
using std::expected;
using std::unexpect;
using std::unexpect_t;
using std::unexpected;

}  // namespace coterie::inline COTERIE_DETAIL_ABI
#endif
