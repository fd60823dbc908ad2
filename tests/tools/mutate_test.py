# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/mutate.py."""

import unittest

import library  # noqa: F401 (It puts tools/ on the path.)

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

    def test_a_patch_must_apply_exactly_once(self):
        for patch, count in (("{+if (!@lazy)+} stop();", 2), ("{+if (!@lazy)+} wait();", 0)):
            with self.assertRaisesRegex(ValueError, f"{count} times"):
                mutated(HEADERS, patch)
