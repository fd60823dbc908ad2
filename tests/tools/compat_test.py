# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/compat.py: the programs of the newest release compile, after exactly the steps that they need."""

import contextlib
import io
import unittest.mock

from library import COMPILER
from repository import Repository

import compat

BOX = "#pragma once\n#include <cstddef>\nint size();\nint width();\n"
INCLUDE = "#include <coterie/box.hpp>\n"
RENAME = "-size()\n+length()\n"


def page(*programs):
    return "".join(f"```cpp\n{program}\n```\n" for program in programs)


class NewestRelease(Repository):
    def setUp(self):
        super().setUp()
        self.enterContext(unittest.mock.patch.multiple("headers", ROOT=self.root, INCLUDE=self.root / "include"))
        self.write("README.md", page("a program that only the older release has"))
        self.older = self.commit()

        self.change_header()
        self.write("README.md", page(f"{INCLUDE}int n = size();", "int ONE;"))
        self.write("docs/page.md", page(f"{INCLUDE}std::byte one;", "#include <cstddef>"))
        self.write("examples/quickstart/box.cpp", f"{INCLUDE}int n = width();\n")
        self.write("examples/tour/main.cpp", "a program that is not for copying")
        self.newest = self.commit()
        self.git("rm", "-r", "README.md", "docs", "examples")
        self.write_steps("")

    def change_header(self, old="", new=""):
        self.write("include/coterie/box.hpp", BOX.replace(old, new))

    def write_steps(self, diff, since="0.10.0"):
        self.write("CHANGELOG.md", f"| 0.9.0 | {self.older} |\n| [0.10.0](#0100) | {self.newest} |\n\n"
                                   f"### Upgrading from {since}\n\n```diff\n{diff}```\n")

    def errors(self, *arguments):
        """The first line of each error."""
        with unittest.mock.patch("sys.argv", ["compat.py", "--compiler", COMPILER, *arguments]), \
                contextlib.redirect_stdout(io.StringIO()) as output:
            status = compat.main()
        errors = [line for line in output.getvalue().splitlines() if line.startswith("error: ")]
        self.assertEqual(status, 1 if errors else 0)
        return errors

    def broken(self, place):
        return [f"error: the program at {self.newest}:{place} no longer compiles:"]

    def test_unchanged_headers_pass(self):
        self.assertEqual(self.errors(), [])

    def test_a_program_that_fails_only_beside_another_passes(self):
        self.change_header("int size();", "#define ONE 1\nint size();")
        self.assertEqual(self.errors(), [])

    def test_a_broken_program_of_a_page_is_named(self):
        self.change_header("size", "length")
        self.assertEqual(self.errors(), self.broken("README.md:2"))

    def test_a_broken_quickstart_program_is_named(self):
        self.change_header("width", "breadth")
        self.assertEqual(self.errors(), self.broken("examples/quickstart/box.cpp:1"))

    def test_a_step_mends_a_program(self):
        self.change_header("size", "length")
        self.write_steps(RENAME)
        self.assertEqual(self.errors(), [])

    def test_a_step_that_does_not_mend_it_fails(self):
        self.change_header("size", "extent")
        self.write_steps(RENAME)
        self.assertEqual(self.errors(), self.broken("README.md:2"))

    def test_a_step_from_another_release_is_not_applied(self):
        self.change_header("size", "length")
        self.write_steps(RENAME, since="0.9.0")
        self.assertEqual(self.errors(), self.broken("README.md:2"))

    def test_a_step_that_no_program_needs_fails(self):
        self.change_header("int size();", "int length();\nint breadth();")
        for old, new in ("width()", "breadth()"), ("height()", "depth()"):
            self.write_steps(f"{RENAME}-{old}\n+{new}\n")
            self.assertEqual(self.errors(),
                             [f"error: no program of 0.10.0 needs this step of CHANGELOG.md: '{old}' to '{new}'"])

    def test_a_lost_include_is_found_alone_and_mended_by_a_step_of_several_lines(self):
        self.change_header("#include <cstddef>", "")
        self.assertEqual(self.errors(), [])
        self.assertEqual(self.errors("--alone"), self.broken("docs/page.md:2"))
        self.write_steps("-std::byte one;\n+#include <cstddef>\n+std::byte one;\n")
        self.assertEqual(self.errors(), [])
        self.assertEqual(self.errors("--alone"), [])

    def test_the_golden_files_are_guarded(self):
        self.write("tests/data/box_golden.txt", "one\n")
        self.commit()
        self.write("tests/data/box_golden.txt", "two\n")
        [error] = self.errors("--part", "history")
        self.assertIn("tests/data/box_golden.txt was changed", error)
