# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/mutate.py."""

import pathlib
import subprocess
import sys
import tempfile
import unittest

import library  # noqa: F401 (It puts tools/ on the path.)

from headers import ROOT
from mutate import mutated

HEADERS = {"a.hpp": "#pragma once\n\nif (a &&\n    b) go();\nstop();\n", "b.hpp": "#pragma once\n\nstop();\n"}


class Patches(unittest.TestCase):
    def test_a_patch_inserts_switches_whatever_the_white_space_and_keeps_line_numbers(self):
        copies = mutated(HEADERS, "# A comment.\nif (a && b {+|| @eager+})\n    go(); {+if (@) return;+}\n")
        self.assertEqual(copies["a.hpp"].splitlines(), [
            "#pragma once", '#include "support/mutants.hpp"', "if (a &&",
            '    b || ::coterie::test::is_mutant("eager") ) go(); if (::coterie::test::is_mutant()) return; ',
            "stop();"])
        self.assertEqual(copies["b.hpp"], HEADERS["b.hpp"])

    def test_a_bad_patch_is_refused_with_its_line(self):
        for patch, problem in (("{+if (!@lazy)+} stop();", "2 times"), ("{+if (!@lazy)+} wait();", "0 times"),
                               ("go();", "expected insertions"), ("{+f(); go(); {+g();+}", "expected insertions"),
                               ("go(); {+f(@lazy); // Why.+}", "a comment")):
            with self.assertRaisesRegex(ValueError, f"^2: .*{problem}"):
                mutated(HEADERS, f"# A comment.\n{patch}")

    def test_it_writes_neither_into_the_shipped_headers_nor_over_other_files(self):
        def run(out):
            return subprocess.run([sys.executable, ROOT / "tools/mutate.py", "membership", out], capture_output=True)

        self.assertIn(b"shipped headers", run(ROOT / "include").stderr)
        with tempfile.TemporaryDirectory() as out:
            own = pathlib.Path(out) / "own.hpp"
            own.touch()
            self.assertEqual(run(out).returncode, 0)
            self.assertTrue(own.exists())
