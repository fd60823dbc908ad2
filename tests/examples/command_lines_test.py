# SPDX-License-Identifier: BSL-1.0
"""Command lines of the tools that read or write files, and the ways to write a number."""

import os
import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = pathlib.Path(os.environ.get("COTERIE_EXAMPLES", ROOT / "build/test/examples/bin")).resolve()
BAD_INPUT = 2


class ScriptTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def run_tool(self, line, status=0):
        program, *words = line.split()
        done = subprocess.run([PROGRAMS / program, *words], cwd=self.folder, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=300)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def files(self):
        return sorted(path.name for path in self.folder.iterdir())


class Mark(ScriptTest):
    def mint(self, options, status=0):
        return self.run_tool("id mint snowflake --layout discord --worker 3 -n 3 " + options, status)

    def assert_increasing(self, *runs):
        ids = [int(word) for run in runs for word in run.stdout.split()]
        self.assertEqual(len(ids), 3 * len(runs))
        self.assertEqual(ids, sorted(set(ids)))

    def test_a_missing_mark_names_the_step(self):
        """If the tool made the file, it would take an unmounted volume for a new worker."""
        refused = self.mint("--mark w.mark", BAD_INPUT)
        self.assertEqual(refused.stderr, "id: --mark w.mark: no such file; --new-mark makes it\n")
        self.assertEqual((refused.stdout, self.files()), ("", []))
        self.assert_increasing(self.mint("--mark w.mark --new-mark"), self.mint("--mark w.mark"))


class Tour(ScriptTest):
    def test_the_whole_tour_draws_its_last_chapter_into_the_diagram(self):
        self.run_tool("tour --diagram drawn.svg")
        self.assertIn("A partition down the middle", (self.folder / "drawn.svg").read_text())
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


class Quorum(ScriptTest):
    def test_a_zone_of_clients_without_replicas(self):
        report = self.run_tool("quorum pacelc --zones 3,0 -r 2 -w 2 --across 40").stdout
        self.assertIn("zone 0 can read and write; zone 1 can neither read nor write", report)
        self.assertIn("in zone 1 a read takes 80 ms, a write 80 ms", report)

    def test_a_table_of_delays_takes_a_column(self):
        (self.folder / "table.csv").write_text("101,0.8\n102,2.5\n")
        line = "quorum staleness --trials 200 --delays table.csv"
        self.assertIn("--column", self.run_tool(line, BAD_INPUT).stderr)
        self.run_tool(line + " --column 2 --unit ms")


class Linearizable(ScriptTest):
    def test_an_unknown_field_is_ignored_on_request(self):
        history = "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :result 9}\n"
        (self.folder / "read.edn").write_text(history)
        self.assertIn("--ignore-field result", self.run_tool("linearizable read.edn", BAD_INPUT).stderr)
        self.assertIn("read.edn: linearizable", self.run_tool("linearizable --ignore-field result read.edn").stdout)

    def test_the_picture_of_a_history_is_closed_to_other_users(self):
        self.addCleanup(os.umask, os.umask(0))
        history = "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value nil}\n"
        (self.folder / "read.edn").write_text(history)
        self.run_tool("linearizable --svg read.svg read.edn")
        self.assertEqual((self.folder / "read.svg").stat().st_mode & 0o777, 0o640)


class Numbers(ScriptTest):
    def test_a_leading_zero_is_decimal(self):
        minted = int(self.run_tool("id mint snowflake --layout twitter --worker 010 --no-mark").stdout)
        self.assertEqual(minted >> 12 & 1023, 10)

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
