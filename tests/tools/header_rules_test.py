# SPDX-License-Identifier: BSL-1.0
"""Tests of the rule of tools/header_rules.py that keeps internal headers out of the examples."""

import pathlib
import tempfile
import unittest

import library  # noqa: F401 (it puts tools/ on the path)

import header_rules


class Examples(unittest.TestCase):
    def problems(self, file, included):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / file).parent.mkdir(parents=True)
        (root / file).write_text(f"#include {included}\n")
        return header_rules.check_examples(root)

    def test_a_further_internal_header_is_refused(self):
        for file, included in [("examples/tour/main.cpp", "<coterie/id/detail/hex.hpp>"),
                               ("examples/kv/server/node.hpp", "<coterie/consensus/impl/raft/notices.hpp>"),
                               ("examples/quickstart/ids.cpp", '"../../include/coterie/id/detail/hex.hpp"')]:
            with self.subTest(included):
                [problem] = self.problems(file, included)
                self.assertIn(f"{file} includes <{included[1:-1]}>, which is internal", problem)

    def test_public_frozen_and_foreign_headers_pass(self):
        for included in "<coterie/id/ulid.hpp>", "<coterie/core/detail/bits.hpp>", "<asio/detail/config.hpp>":
            with self.subTest(included):
                self.assertEqual(self.problems("examples/tour/main.cpp", included), [])

    def test_a_benchmark_may_include_any_header(self):
        self.assertEqual(self.problems("benchmarks/id/text_bench.cpp", "<coterie/id/detail/hex.hpp>"), [])
