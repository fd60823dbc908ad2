# SPDX-License-Identifier: BSL-1.0
"""Tests of tests/support/run_unittest.py: a skip is neither a pass nor hides a failure."""

import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

RUNNER = pathlib.Path(__file__).resolve().parents[1] / "support" / "run_unittest.py"

PASSES = "self.assertTrue(True)"
FAILS = "self.fail()"
LACKS_SERVER = "self.skipTest('etcd is not installed')"


def run(*bodies, ci=""):
    """The exit status and the output of a file with these tests."""
    with tempfile.TemporaryDirectory() as folder:
        file = pathlib.Path(folder) / "some_test.py"
        tests = "".join(f"    def test_{number}(self): {body}\n" for number, body in enumerate(bodies))
        file.write_text(f"import unittest\nclass Some(unittest.TestCase):\n    pass\n{tests}")
        ran = subprocess.run([sys.executable, RUNNER, file], env={**os.environ, "CI": ci}, capture_output=True,
                             text=True)
    return ran.returncode, ran.stdout


class RunUnittest(unittest.TestCase):
    def test_only_a_file_whose_tests_all_ran_passes(self):
        self.assertEqual(run(PASSES), (0, ""))
        self.assertEqual(run()[0], 1)
        self.assertEqual(run(FAILS, LACKS_SERVER), (1, ""))

    def test_a_skip_is_reported_with_its_reason(self):
        status, output = run(PASSES, LACKS_SERVER)
        self.assertEqual(status, 77)
        self.assertIn("SKIPPED: etcd is not installed", output)

    def test_a_missing_server_fails_in_ci(self):
        self.assertEqual(run(PASSES, LACKS_SERVER, ci="true"), (1, "error: etcd is not installed, which CI requires\n"))


if __name__ == "__main__":
    unittest.main()
