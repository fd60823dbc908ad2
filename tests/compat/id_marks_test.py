# SPDX-License-Identifier: BSL-1.0
"""`id mint` goes on from the high-water marks that the releases wrote."""

import pathlib
import subprocess
import tempfile
import unittest

from release_build import RELEASES, TODAY

DISCORD_EPOCH = 1_420_070_400_000


class Marks(unittest.TestCase):
    def setUp(self):
        self.mark = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")), "w.mark")

    def mint(self, runs):
        """Returns the ids of some runs, which must increase."""
        command = [TODAY / "id", "mint", "snowflake", "--layout", "discord", "--worker", "0", "-n", "3",
                   "--mark", self.mark]
        ids = [int(word) for _ in range(runs) for word in subprocess.check_output(command, timeout=300).split()]
        self.assertEqual(len(ids), 3 * runs)
        self.assertEqual(ids, sorted(set(ids)))
        return ids

    def test_a_mark_of_6e15778_is_raised(self):
        self.mark.write_text("1700000000000\n")
        last = self.mint(runs=2)[-1]
        self.assertGreater(int(self.mark.read_text()), DISCORD_EPOCH + (last >> 22))

    def test_the_marks_that_the_releases_wrote_are_raised(self):
        stored = sorted(RELEASES.glob("*/values/*.mark"))
        self.assertTrue(stored, f"{RELEASES} has no marks")
        for file in stored:
            with self.subTest(release=file.parents[1].name, file=file.name):
                self.mark.write_bytes(file.read_bytes())
                self.mint(runs=1)
                self.assertGreater(int(self.mark.read_text()), int(file.read_text()))
