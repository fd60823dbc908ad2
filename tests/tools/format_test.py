# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/format.py on the programs of a page."""

import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools"))

from format import format_pages  # noqa: E402

SQUEEZED = "Text.\n\n```cpp\nint main() { if (true) return 1; }\n```\n```text\nif (a)   b;\n```\n"
FORMATTED = ("Text.\n\n```cpp\nint main() {\n    if (true) {\n        return 1;\n    }\n}\n```\n"
             "```text\nif (a)   b;\n```\n")


class Pages(unittest.TestCase):
    def setUp(self):
        self.page = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()), "page.md")

    def format(self, text, changes):
        self.page.write_text(text)
        return format_pages("clang-format-19", [self.page], changes)

    def test_only_programs_are_formatted(self):
        self.assertEqual(self.format(SQUEEZED, changes=True), [])
        self.assertEqual(self.page.read_text(), FORMATTED)

    def test_a_check_names_the_page_and_leaves_it(self):
        self.assertEqual(self.format(SQUEEZED, changes=False), ["./dev format would change a program of page.md"])
        self.assertEqual(self.page.read_text(), SQUEEZED)
        self.assertEqual(self.format(FORMATTED, changes=False), [])

    def test_a_comment_of_89_columns_is_too_long(self):
        text = f"Text.\n```cpp\n// {'a' * 85}\n// {'a' * 86}\n```\n"
        self.assertEqual(self.format(text, changes=True), ["page.md:4: the line is too long for the site; break it"])


if __name__ == "__main__":
    unittest.main()
