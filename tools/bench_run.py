#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Runs the benchmarks of the core operations, of one module or of all, and prints their tables.

Other flags that start with --benchmark_ go to Google Benchmark. Each module leaves its results
in build/bench/<module>.bench.json, with plots beside it. A run with a filter leaves them in
build/bench/filtered.
"""

import argparse
import json
import pathlib
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from typing import Any

import bench_results
import bench_table

OVERVIEW = "overview"
# With --v=2, Google Benchmark logs this line before each run of a benchmark.
RUN_STARTS = re.compile(r"-- LOG\(2\): Running (.+) for (\d+)$")


class Failure(Exception):
    """An error that is reported without a traceback."""


@dataclass
class Program:
    """The benchmarks of one module."""
    build: pathlib.Path
    module: str

    @property
    def folder(self) -> pathlib.Path:
        """It runs here, because some benchmarks write files into the current folder."""
        return self.build / "benchmarks"

    def command(self, *flags: str) -> list[str]:
        return [str(self.folder / f"{self.module}_bench"), *flags]

    def output(self, *flags: str) -> str:
        done = subprocess.run(self.command(*flags), cwd=self.folder, capture_output=True, text=True)
        if done.returncode != 0:
            raise Failure(f"the benchmarks of {self.module} failed:\n{done.stdout}{done.stderr}")
        if "Could not compile" in done.stderr:  # Google Benchmark exits with 0 after a bad filter.
            raise Failure(done.stderr.strip())
        return done.stdout

    def names(self, pattern: str) -> list[str]:
        listed = self.output("--benchmark_list_tests=true", f"--benchmark_filter={pattern}")
        return [line for line in listed.splitlines() if not line.startswith("SKIPPED: ")]

    def baselines_of(self, names: list[str]) -> set[str]:
        """A benchmark names its baseline only when it runs, so this runs each of them briefly."""
        brief = [name for name in names if not runs_once(name)]
        if not brief:
            return set()
        with tempfile.TemporaryDirectory() as folder:
            results = pathlib.Path(folder, "results.json")
            self.output(filter_for(brief), "--benchmark_min_time=0.000001", f"--benchmark_out={results}")
            return {bench_results.label(entry).get("floor", "") for entry in bench_results.entries(results)}

    def chosen(self, pattern: str | None) -> list[str]:
        """The benchmarks that a filter selects, with the baselines that their ratios need."""
        everything = self.names("all")
        if not pattern:
            return everything
        names: list[str] = []
        added = self.names(pattern)
        while added:
            names += added
            baselines = self.baselines_of(added)
            added = [name for name in everything if name.split("/")[0] in baselines and name not in names]
        return names

    def run(self, flags: list[str], progress: "Progress") -> None:
        messages = []
        with subprocess.Popen(self.command("--v=2", *flags), cwd=self.folder, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as process:
            for line in process.stdout or []:
                if started := RUN_STARTS.search(line):
                    progress.count_run(started[1], int(started[2]))
                elif "-- LOG(" not in line:
                    messages.append(line)
        progress.clear()
        if process.returncode != 0:
            raise Failure(f"the benchmarks of {self.module} failed:\n{''.join(messages)}")
        sys.stderr.writelines(line for line in messages if line.startswith("SKIPPED: "))


class Progress:
    """The share of a program's repetitions that have started. A terminal gets one line that changes."""

    def __init__(self, title: str, total: int) -> None:
        self.title = title
        self.total = total
        self.started = 0
        self.iterations: dict[str, int] = {}
        self.percent = -1
        self.is_terminal = sys.stderr.isatty()
        self.show()

    def count_run(self, name: str, iterations: int) -> None:
        # The first repetition takes several runs, with more and more iterations. The others repeat the last number.
        if self.iterations.get(name, iterations) == iterations:
            self.started += 1
        self.iterations[name] = iterations
        self.show()

    def show(self) -> None:
        step = 1 if self.is_terminal else 25
        percent = min(100 * self.started // self.total, 99) // step * step
        if percent != self.percent:
            self.percent = percent
            print(f"{self.title}: {percent} %", end="\r" if self.is_terminal else "\n", file=sys.stderr, flush=True)

    def clear(self) -> None:
        if self.is_terminal:
            print("\x1b[K", end="", file=sys.stderr, flush=True)


def runs_once(name: str) -> bool:
    """Such a benchmark reports counters, and needs no other benchmark."""
    return "repeats:1" in name.split("/")


def filter_for(names: list[str]) -> str:
    escaped = (re.sub(r"[.\[\\()*+?{|^$]", r"\\\g<0>", name) for name in names)
    return f"--benchmark_filter=^({'|'.join(escaped)})$"


def measure(programs: list[Program], arguments: argparse.Namespace, flags: list[str]) -> list[pathlib.Path]:
    """Runs the programs, and returns the files of their results."""
    results = []
    for number, program in enumerate(programs, 1):
        names = program.chosen(arguments.benchmark_filter)
        if not names:
            continue
        title = f"Measuring {program.module}" + (f" ({number} of {len(programs)})" if len(programs) > 1 else "")
        # Of many short runs, some are undisturbed by other work. Only the overview has no long set-up for each run.
        usual_repetitions, seconds = (60, 0.003) if program.module == OVERVIEW else (5, 0.1)
        repetitions = arguments.benchmark_repetitions or usual_repetitions
        total = sum(1 if runs_once(name) else repetitions for name in names)
        # A part of the results must not replace those of a whole run, which may have taken minutes.
        folder = program.build / ("filtered" if arguments.benchmark_filter else "")
        folder.mkdir(exist_ok=True)
        unfinished = folder / f"{program.module}.unfinished.json"
        program.run([f"--benchmark_repetitions={repetitions}", f"--benchmark_min_time={seconds}",
                     "--benchmark_enable_random_interleaving=true", "--benchmark_report_aggregates_only=true",
                     f"--benchmark_out={unfinished}", *([filter_for(names)] if arguments.benchmark_filter else []),
                     *flags], Progress(title, total))
        results.append(unfinished.replace(folder / f"{program.module}.bench.json"))
    if not results:
        raise Failure(f"no benchmark matches {arguments.benchmark_filter}; --benchmark_list_tests prints their names")
    return results


def as_json(results: list[pathlib.Path], compiler: str) -> str:
    """One document in Google Benchmark's format. Modules share names, so each entry also names its module."""
    documents = {bench_results.module_of(path): json.loads(path.read_text()) for path in results}
    context: dict[str, Any] = next(iter(documents.values()))["context"]
    entries = [{**entry, "module": module} for module, one in documents.items() for entry in one["benchmarks"]]
    return json.dumps({"context": {**context, "compiler": compiler}, "benchmarks": entries}, indent=2) + "\n"


def parse_arguments() -> tuple[argparse.Namespace, list[str]]:
    parser = argparse.ArgumentParser(prog="./dev bench [<module> | all]", description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=pathlib.Path, required=True, help=argparse.SUPPRESS)
    parser.add_argument("--module", action="append", required=True, help=argparse.SUPPRESS)
    parser.add_argument("--benchmark_filter", metavar="REGEX", help="run only these benchmarks, and their baselines")
    parser.add_argument("--benchmark_list_tests", nargs="?", const="true", default="false", choices=["true", "false"],
                        help="print the names of the benchmarks, and run none")
    parser.add_argument("--benchmark_repetitions", type=int, metavar="COUNT",
                        help="the number of runs of each benchmark; default 60 for the overview, else 5")
    parser.add_argument("--benchmark_format", choices=["console", "json"], default="console",
                        help="what to print; default console, which is the table")
    parser.add_argument("--benchmark_out", type=pathlib.Path, metavar="FILE", help="also write the JSON to this file")
    parser.add_argument("--benchmark_out_format", choices=["json"], help="the format of that file")
    arguments, flags = parser.parse_known_args()
    if unknown := [flag for flag in flags if not flag.startswith("--benchmark_")]:
        parser.error(f"{unknown[0]}: expected a flag of Google Benchmark, such as --benchmark_filter=merge")
    if arguments.benchmark_repetitions is not None and arguments.benchmark_repetitions < 1:
        parser.error("--benchmark_repetitions: expected 1 or more")
    if arguments.benchmark_out and (arguments.benchmark_out.is_dir() or not arguments.benchmark_out.parent.is_dir()):
        parser.error(f"--benchmark_out={arguments.benchmark_out}: expected a file in a folder that exists")
    return arguments, flags


def main() -> int:
    arguments, flags = parse_arguments()
    programs = [Program(arguments.build.resolve(), module) for module in arguments.module]
    if arguments.benchmark_list_tests == "true":
        for program in programs:
            sys.stdout.writelines(f"{name}\n" for name in program.names(arguments.benchmark_filter or "all"))
        return 0

    results = measure(programs, arguments, flags)
    compiler = (arguments.build / "benchmarks/compiler.txt").read_text().strip()
    if arguments.benchmark_out:
        arguments.benchmark_out.write_text(as_json(results, compiler))
    if arguments.benchmark_format == "json":
        sys.stdout.write(as_json(results, compiler))
    elif arguments.module == [OVERVIEW]:
        bench_table.print_overview(bench_results.read(results), compiler)
    else:
        bench_table.print_report(results, compiler, draws=True)
    return bench_table.report_errors(results)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
