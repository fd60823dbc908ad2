# SPDX-License-Identifier: BSL-1.0
"""Command lines whose meaning differed between releases. Scripts that were written for either release must work."""

import pathlib
import subprocess
import tempfile
import unittest

from release_build import TODAY

BAD_INPUT = 2


class ScriptTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def run_tool(self, line, status=0):
        program, *words = line.split()
        done = subprocess.run([TODAY / program, *words], cwd=self.folder, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=300)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def files(self):
        return sorted(path.name for path in self.folder.iterdir())


class Mark(ScriptTest):
    def mint(self, options, status=0):
        return self.run_tool("id mint snowflake --layout discord -n 3 " + options, status)

    def assert_increasing(self, *runs):
        ids = [int(word) for run in runs for word in run.stdout.split()]
        self.assertEqual(len(ids), 3 * len(runs))
        self.assertEqual(ids, sorted(set(ids)))

    def test_first_use_makes_the_mark_and_says_so(self):
        first, second = self.mint("--mark w.mark"), self.mint("--mark w.mark")
        self.assertEqual(first.stderr, "id: --mark w.mark: no such file, so a new mark was made\n")
        self.assertEqual(second.stderr, "")
        self.assert_increasing(first, second)
        discord_epoch = 1_420_070_400_000
        self.assertGreater(int((self.folder / "w.mark").read_text()),
                           discord_epoch + (int(second.stdout.split()[-1]) >> 22))

    def test_new_mark_makes_it_once(self):
        first = self.mint("--mark w.mark --new-mark")
        self.assertEqual(first.stderr, "")
        self.assertEqual(self.mint("--mark w.mark --new-mark", BAD_INPUT).stdout, "")
        self.assert_increasing(first, self.mint("--mark w.mark"), self.mint("--mark w.mark --existing-mark"))

    def test_existing_mark_makes_none(self):
        refused = self.mint("--mark w.mark --existing-mark", BAD_INPUT)
        self.assertEqual((refused.stdout, refused.stderr), ("", "id: --existing-mark: w.mark: no such file\n"))
        self.assertEqual(self.files(), [])

    def test_a_missing_folder_is_an_error(self):
        self.assertEqual(self.mint("--mark unmounted/w.mark", BAD_INPUT).stdout, "")
        self.assertEqual(self.files(), [])


class Tour(ScriptTest):
    def assert_partition_is_drawn(self):
        self.assertIn("A partition down the middle", (self.folder / "drawn.svg").read_text())

    def test_chapter_6_with_a_diagram_is_the_partition(self):
        told = self.run_tool("tour --chapter 6 --diagram drawn.svg")
        self.assertIn("A partition down the middle", told.stdout.splitlines()[0])
        self.assertIn("use --chapter 10", told.stderr)
        self.assert_partition_is_drawn()

    def test_the_whole_tour_draws_its_last_chapter_into_the_diagram(self):
        self.run_tool("tour --diagram drawn.svg")
        self.assert_partition_is_drawn()
        self.assertEqual(self.files(), ["drawn.svg", "leader.svg"])

    def test_a_chapter_that_draws_nothing_takes_a_diagram(self):
        told = self.run_tool("tour --chapter 1 --diagram drawn.svg")
        self.assertEqual(told.stdout, self.run_tool("tour --chapter 1").stdout)
        self.assertIn("not written", told.stderr)
        self.assertEqual(self.files(), [])


class Partition(ScriptTest):
    def test_a_script_without_faults_is_played(self):
        (self.folder / "calm.faults").write_text("# nothing happens\n")
        played = self.run_tool("partition --script calm.faults --svg calm.svg")
        self.assertIn("the end", played.stdout)
        self.assertIn("without faults", played.stderr)
        self.assertIn(">n1<", (self.folder / "calm.svg").read_text())


class Numbers(ScriptTest):
    def test_hexadecimal_and_signed_numbers(self):
        def simulate(seed):
            return self.run_tool(f"quorum staleness --trials 200 --seed {seed}").stdout

        self.assertNotEqual(simulate("42"), simulate("43"))
        for seed in ("0x2a", "0X2A", "+42"):
            with self.subTest(seed):
                self.assertEqual(simulate(seed), simulate("42"))
        for seed in ("0x", "0x-1", "+", "0x2g", "0x10000000000000000"):
            with self.subTest(seed):
                self.run_tool(f"quorum staleness --seed {seed}", BAD_INPUT)


if __name__ == "__main__":
    unittest.main()
