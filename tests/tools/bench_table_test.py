# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/bench_table.py: ratios, the marks of missed targets, errors and the plot."""

import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree

TOOL = pathlib.Path(__file__).resolve().parents[2] / "tools" / "bench_table.py"
Entry = dict[str, object]


def median(name: str, ns: float, label: str = "") -> Entry:
    return {"run_name": name, "aggregate_name": "median", "cpu_time": ns, "time_unit": "ns", "label": label}


def sweep(size: int, unit: str, costs: dict[str, float]) -> Entry:
    return {"run_name": f"set<u64>/{size}/iterations:1/repeats:1", "label": f"size={size}",
            **{f"add|{unit}|{side}": cost for side, cost in costs.items()}}


class BenchTable(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def run_tool(self, **programs: list[Entry]) -> subprocess.CompletedProcess[str]:
        paths = [self.folder / f"{name}.bench.json" for name in programs]
        for path, entries in zip(paths, programs.values()):
            numbered = [dict(e, family_index=i, per_family_instance_index=0) for i, e in enumerate(entries)]
            path.write_text(json.dumps({"benchmarks": numbered}))
        return subprocess.run([sys.executable, TOOL, "--svg", *paths], capture_output=True, text=True, check=False)

    def test_a_missed_target_is_marked_and_counted(self) -> None:
        done = self.run_tool(a=[median("copy", 10), median("fast", 20, "floor=copy at_most=2"),
                                median("slow", 21, "floor=copy at_most=2")])
        self.assertRegex(done.stdout, r"fast .* 2\.00 +2 +met ")
        self.assertRegex(done.stdout, r"slow .* 2\.10 +2 +MISSED ")
        self.assertIn("1 of 2 targets are missed", done.stdout)
        self.assertEqual(done.returncode, 0)

    def test_a_floor_may_have_spaces(self) -> None:
        done = self.run_tool(a=[median("a round, 100", 10), median("x", 30, "floor=a round, 100 at_most=4")])
        self.assertRegex(done.stdout, r"x .* 3\.00 +4 +met +a round, 100")

    def test_a_label_may_ask_for_another_statistic(self) -> None:
        label = "floor=copy statistic=min"
        done = self.run_tool(a=[median("copy", 10), median("x", 50, label),
                                dict(median("x", 20, label), aggregate_name="min")])
        self.assertRegex(done.stdout, r"\nx +20\.00 +2\.00 +copy\n")
        self.assertNotIn("50.00", done.stdout)

    def test_a_floor_is_of_the_same_program(self) -> None:
        done = self.run_tool(a=[median("clock", 10), median("x", 30, "floor=clock")], b=[median("clock", 30)])
        self.assertRegex(done.stdout, r"x .* 3\.00")
        done = self.run_tool(a=[median("x", 30, "floor=clock")], b=[median("clock", 30)])
        self.assertIn("x names the floor clock", done.stderr)
        self.assertEqual(done.returncode, 1)

    def test_a_failed_benchmark_is_an_error(self) -> None:
        done = self.run_tool(a=[{"run_name": "x", "error_occurred": True, "error_message": "no ids"}])
        self.assertIn("x failed: no ids", done.stderr)
        self.assertEqual(done.returncode, 1)

    def test_the_cheapest_baseline_counts_and_is_plotted(self) -> None:
        done = self.run_tool(a=[
            sweep(1000, "ns", {"coterie": 60, "sorted vector": 400, "hash table": 40, "at_most": 2}),
            sweep(3, "ns", {"coterie": 50, "sorted vector": 10, "hash table": 40, "at_most": 2})])
        self.assertRegex(done.stdout, r"add +3 .* 5\.00 +2 +MISSED sorted vector\n.* 1,000 .* 1\.50 +2 +met +hash")
        drawing = xml.etree.ElementTree.parse(self.folder / "a.sizes.svg")
        self.assertEqual(len(drawing.findall("{*}polyline")), 3)
        small, large = drawing.findall("{*}circle")
        self.assertEqual([small.get("fill"), large.get("fill")], ["#cf222e", "#0969da"])
        self.assertLess(float(small.attrib["cx"]), float(large.attrib["cx"]))
        self.assertGreater(float(small.attrib["cy"]), float(large.attrib["cy"]))

    def test_only_zero_meets_a_baseline_of_zero(self) -> None:
        done = self.run_tool(a=[sweep(3, "allocations", {"coterie": 0, "hash table": 0, "at_most": 1}),
                                sweep(8, "allocations", {"coterie": 2, "hash table": 0, "at_most": 1})])
        self.assertRegex(done.stdout, r"add +3 .* met .*\n.*add +8 .* MISSED")


if __name__ == "__main__":
    unittest.main()
