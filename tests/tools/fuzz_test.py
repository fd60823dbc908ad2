# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/fuzz.py, with a program that stands for a fuzzer: it notes its arguments."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
import unittest.mock

FUZZ = pathlib.Path(__file__).resolve().parents[2] / "tools" / "fuzz.py"


class Fuzz(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        self.seeds = self.root / "seeds"
        self.seeds.mkdir()
        self.seed("first", "a")
        self.program("exit 0")

    def program(self, end):
        path = self.root / "program"
        path.write_text(f'#!/bin/sh\necho "$@" > {self.root}/arguments\n{end}\n')
        path.chmod(0o755)

    def seed(self, name, text):
        (self.seeds / name).write_text(text)

    def run_for(self, *arguments, seconds=20):
        """The exit status, and for how many seconds the program was told to run."""
        (self.root / "arguments").unlink(missing_ok=True)
        ran = subprocess.run(
            [sys.executable, FUZZ, "--seconds", str(seconds), "--found", self.root / "found", self.root / "program",
             self.seeds, *arguments],
            capture_output=True)
        noted = self.root / "arguments"
        told = noted.read_text().split() if noted.exists() else ["-max_total_time=0"]
        return ran.returncode, int(told[0].removeprefix("-max_total_time="))

    def test_every_run_takes_the_whole_time(self):
        self.assertEqual([self.run_for() for _ in range(2)], [(0, 20), (0, 20)])

    def test_a_fuzzer_that_exits_with_an_error_has_failed(self):
        self.program("exit 77")
        self.assertEqual([self.run_for() for _ in range(2)], [(1, 20), (1, 20)])

    def test_a_fuzzer_that_a_signal_ends_has_failed(self):
        self.program("kill -9 $$")
        self.assertEqual([self.run_for() for _ in range(2)], [(1, 20), (1, 20)])

    def test_the_seed_of_the_tests_seeds_the_fuzzer(self):
        for given, told in ("7", 7), (str(2**32 + 7), 7), ("0", 1), ("", 0):
            with unittest.mock.patch.dict(os.environ, COTERIE_TEST_SEED=given):
                self.run_for()
            self.assertIn(f"-seed={told}", (self.root / "arguments").read_text().split())

    def test_no_time_is_refused(self):
        self.assertEqual(self.run_for(seconds=0), (1, 0))


if __name__ == "__main__":
    unittest.main()
