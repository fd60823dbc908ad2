# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/bench_run.py on a small program of Google Benchmark, and of the overview that `./dev bench` prints."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BRIEFLY = "--benchmark_min_time=0.001"
PROGRAM = """
#include "support/measure.hpp"
const bool registered = [] {
    const auto spin = [] {
        for (int i = 0; i < 100; ++i) benchmark::ClobberMemory();
        return 0;
    };
    bench::measure_call("copy", {}, spin);
    bench::measure_call("sort (plain)", "copy", spin);
    bench::measure_call("merge", "sort (plain)", spin);
    bench::measure_call("parse", {}, spin);
    bench::count("memory", [](auto& counters) { counters["bytes"] = 1234; });
    return true;
}();
"""


class Runner(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.build = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        programs = cls.build / "benchmarks"
        programs.mkdir()
        (programs / "compiler.txt").write_text("some compiler, -O9\n")
        subprocess.run([os.environ.get("COTERIE_COMPILER", "c++"), "-std=c++23", f"-I{ROOT}/benchmarks", "-xc++", "-",
                        "-lbenchmark_main", "-lbenchmark", "-o", programs / "a_bench"],
                       input=PROGRAM, text=True, check=True)
        shutil.copy(programs / "a_bench", programs / "b_bench")

    def run_tool(self, *flags):
        return subprocess.run([sys.executable, ROOT / "tools/bench_run.py", "--build", self.build, "--module=a",
                               BRIEFLY, *flags], capture_output=True, text=True)

    def test_the_table_has_a_head_ratios_and_counters(self):
        for repetitions in 1, 3:
            done = self.run_tool(f"--benchmark_repetitions={repetitions}")
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertRegex(done.stdout, r"^processor: .+\ncompiler: +some compiler, -O9\n")
            self.assertRegex(done.stdout, r"\nmerge +[\d.]+ +[\d./]+ +sort \(plain\)\n")
            self.assertRegex(done.stdout, r"\nmemory: bytes +1,234\.00\n")
            self.assertEqual(done.stdout.count("memory"), 1)

    def test_progress_rises_on_standard_error(self):
        self.assertEqual(self.run_tool().stderr.splitlines(), [f"Measuring a: {p} %" for p in (0, 25, 50, 75)])

    def test_a_filter_brings_the_baselines_along(self):
        done = self.run_tool("--benchmark_filter=merge", "--benchmark_format=json")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual({entry["run_name"] for entry in json.loads(done.stdout)["benchmarks"]},
                         {"merge", "sort (plain)", "copy"})

    def test_a_filter_leaves_the_results_of_a_whole_run(self):
        self.run_tool()
        whole = (self.build / "a.bench.json").read_text()
        self.assertEqual(self.run_tool("--benchmark_filter=parse").returncode, 0)
        self.assertEqual((self.build / "a.bench.json").read_text(), whole)

    def test_one_file_has_the_results_of_all_modules(self):
        file = self.build / "out.json"
        done = self.run_tool("--module=b", "--benchmark_filter=parse", f"--benchmark_out={file}",
                             "--benchmark_out_format=json")
        self.assertIn("parse", done.stdout)
        self.assertEqual({(entry["module"], entry["run_name"]) for entry in json.loads(file.read_text())["benchmarks"]},
                         {("a", "parse"), ("b", "parse")})

    def test_names_are_listed(self):
        self.assertEqual(self.run_tool("--benchmark_list_tests", "--benchmark_filter=^[cp]").stdout, "copy\nparse\n")

    def test_bad_flags_get_an_error(self):
        for flag, error in (("--benchmark_filter=nothing", "no benchmark matches nothing"),
                            ("--benchmark_filter=(", "Could not compile"),
                            ("--benchmark_nonsense", "--benchmark_nonsense"),
                            ("--fast", "expected a flag of Google Benchmark"),
                            ("--benchmark_repetitions=0", "expected 1 or more"),
                            (f"--benchmark_out={self.build}/missing/out.json", "a folder that exists")):
            with self.subTest(flag):
                done = self.run_tool(flag)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(error, done.stderr)
                self.assertNotIn("Traceback", done.stderr)
                self.assertEqual(done.stdout, "")


class Overview(unittest.TestCase):
    def test_one_screen_has_each_core_operation_beside_a_baseline(self):
        done = subprocess.run([ROOT / "dev", "bench", BRIEFLY], capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        lines = done.stdout.splitlines()
        self.assertLessEqual(len(lines), 32)
        self.assertEqual([line for line in lines[2:] if len(line) > 80], [])  # A processor's name may be longer.
        operations = {"Snowflake": "generate format parse", "ULID": "generate format parse",
                      "UUIDv7": "generate format parse next_n next",
                      "G-Counter": "update merge", "PN-Counter": "update merge",
                      "OR-Set": "add merge", "LWW-Register": "assign merge", "vector clock": "tick compare merge",
                      "backoff": "a", "quorum": "check"}
        for subject, verbs in operations.items():
            for verb in verbs.split():
                self.assertRegex(done.stdout, rf"\n{subject}: {verb}\b.* [\d,.]+ +\d+\.\d\d  [a-z].* [\d,.]+\n")


if __name__ == "__main__":
    unittest.main()
