# SPDX-License-Identifier: BSL-1.0
"""Tests of the rule of tools/header_rules.py that keeps internal headers out of the quickstart programs."""

import pathlib
import tempfile
import unittest

import library  # noqa: F401 (it puts tools/ on the path)

import header_rules


class Quickstart(unittest.TestCase):
    def problems(self, file, included):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / file).parent.mkdir(parents=True)
        (root / file).write_text(f"#include {included}\n")
        return header_rules.check_quickstart(root)

    def test_an_internal_header_is_refused(self):
        for included in ("<coterie/id/detail/hex.hpp>", "<coterie/consensus/impl/raft/notices.hpp>",
                         '"../../include/coterie/id/detail/hex.hpp"'):
            with self.subTest(included):
                self.assertEqual(self.problems("examples/quickstart/ids.cpp", included),
                                 [f"examples/quickstart/ids.cpp includes <{included[1:-1]}>, which is internal"])

    def test_public_and_foreign_headers_pass(self):
        for included in "<coterie/id/ulid.hpp>", "<asio/detail/config.hpp>":
            with self.subTest(included):
                self.assertEqual(self.problems("examples/quickstart/ids.cpp", included), [])

    def test_another_example_may_include_any_header(self):
        self.assertEqual(self.problems("examples/tour/main.cpp", "<coterie/id/detail/hex.hpp>"), [])
