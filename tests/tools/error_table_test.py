# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/error_table.py: the tables of errors are what the headers say."""

import unittest

from library import library

import error_table

HEADER = """
namespace coterie::inline v0::toys {

/// Why a toy does not work.
enum class toy_errc : std::uint8_t {
    /// It has no battery,
    /// or an empty one. To do: change it.
    no_power,
    lost,  ///< Nobody has it. To do: look
           ///< for it.
};

[[nodiscard]] constexpr const char* describe(toy_errc e) noexcept {
    switch (e) {
        case toy_errc::no_power: return "no power";
        case toy_errc::lost:
            return "lost | "
                   "lent";
    }
    return "unknown";
}

/// Why the shop sells nothing.
enum class closure : std::uint8_t {
    holiday,  ///< It is a holiday. To do: wait.
};

[[nodiscard]] constexpr const char* describe(closure) noexcept { return "closed"; }

/// Buys a toy.
std::expected<int, closure> buy();

/// No error.
enum class colour : std::uint8_t {
    red,
};

namespace detail {

enum class glue_errc : std::uint8_t {
    dry,
};

}  // namespace detail

}  // namespace coterie::inline v0::toys
"""


class ErrorTable(unittest.TestCase):
    def setUp(self):
        self.library = self.enterContext(library())
        self.library.write("toys/toy.hpp", HEADER)

    def test_rows(self):
        lines = error_table.page().partition("## toys")[2].replace("(toys/toy.hpp.rst)", "").splitlines()
        self.assertEqual([line for line in lines if "`" in line], [
            "| [`toy_errc`] `no_power` | no power | It has no battery, or an empty one. | Change it. |",
            "| `toy_errc` `lost` | lost \\| lent | Nobody has it. | Look for it. |",
            "| [`closure`] `holiday` | closed | It is a holiday. | Wait. |"])

    def test_each_error_needs_a_remedy_and_a_message(self):
        for missing in ("To do: change it.", 'case toy_errc::no_power: return "no power";'):
            self.library.write("toys/toy.hpp", HEADER.replace(missing, ""))
            with self.assertRaisesRegex(ValueError, "toy_errc::no_power"):
                error_table.page()


if __name__ == "__main__":
    unittest.main()
