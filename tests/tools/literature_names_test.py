# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/literature_names.py: a guide's names are paired with classes, and get index entries."""

import unittest

import library  # noqa: F401: finds the tools

from literature_names import names_in, with_index_entries

PROGRAM = "# Sets\n\n```cpp\n// An OR-Set.\n\n// A G-Set.\n```\n\n"
TABLE = "| type |\n|---|\n| OR-Set |\n| 2P-Set |\n| U-Set |\n\nAn OR-Set again.\n"


class LiteratureNames(unittest.TestCase):
    def test_a_name_in_the_prose_belongs_to_the_class_that_is_spelled_alike(self):
        self.assertEqual(names_in(PROGRAM + TABLE, {"or_set", "two_phase_set", "g_set"}),
                         {"or_set": "OR-Set", "two_phase_set": "2P-Set"})

    def test_entries_stand_above_the_first_paragraph_with_the_name(self):
        self.assertEqual(with_index_entries(PROGRAM + TABLE, ["OR-Set", "2P-Set"]),
                         PROGRAM + "```{index} ! OR-Set\n```\n\n```{index} ! 2P-Set\n```\n\n" + TABLE)


if __name__ == "__main__":
    unittest.main()
