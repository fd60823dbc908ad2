#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the processor time to compile the quickstart programs, beside those of a release.

It also measures what separate compilation saves, and what it costs in throughput. The compared builds take turns. A
time is a median, and so is a ratio. It needs a full clone.
"""

import argparse
import os
import pathlib
import re
import resource
import statistics
import subprocess
import sys
import tempfile

from amalgamate import amalgamated
from bench_table import print_head
from headers import INCLUDE, ROOT

RELEASE = "2a987345"
QUICKSTART = ("quorum", "retry", "clocks", "ids", "crdt", "simulation", "lock", "raft")
SWITCH = "-DCOTERIE_SEPARATE_COMPILATION"
LIBRARY = str(ROOT / "cmake/compiled.cpp")
EXTERN_PROTOCOL = """extern template class consensus::basic_replicated<counter>;
extern template class coterie::hosted<consensus::replicated<counter>>;
"""

Command = list[str]


def seconds_of(command: Command) -> float:
    def spent() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    before = spent()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return spent() - before


def compare(rows: dict[str, Command], rounds: int, baseline: Command | None = None) -> None:
    """Prints the time of each row, and its ratio to the time of the baseline in the same round."""
    times: dict[str, list[float]] = {name: [] for name in rows}
    baseline_times = []
    for _ in range(rounds):
        if baseline:
            baseline_times.append(seconds_of(baseline))
        for name, command in rows.items():
            times[name].append(seconds_of(command))
    for name, own in times.items():
        ratios = [ours / theirs for ours, theirs in zip(own, baseline_times)]
        ratio = f"{statistics.median(ratios):>9.2f}" if ratios else ""
        print(f"{name:<48} {statistics.median(own):>7.2f}{ratio}", flush=True)


def measure_quickstart(compile_only: Command, rounds: int) -> None:
    archive = subprocess.check_output(["git", "-C", ROOT, "archive", RELEASE, "include", "examples/quickstart"])
    subprocess.run(["tar", "-x"], input=archive, check=True)
    today = [*compile_only, f"-I{INCLUDE}"]
    for name in QUICKSTART:
        released = pathlib.Path(f"examples/quickstart/{name}.cpp")
        source = ROOT / released
        rows = {released.name: [*today, str(source)]}
        if "<coterie/sim/" in source.read_text():
            rows["  with separate compilation"] = [*today, SWITCH, str(source)]
        if name == "raft":
            text = source.read_text().replace("void run_node", EXTERN_PROTOCOL + "void run_node")
            pathlib.Path("extern.cpp").write_text(text)
            rows["  and with the protocol in another file"] = [*today, SWITCH, "extern.cpp"]
        compare(rows, rounds, baseline=[*compile_only, "-Iinclude", str(released)])
    compare({"the compiled library, once": [*today, SWITCH, LIBRARY]}, rounds)


def measure_cart(compiler: str, rounds: int) -> None:
    build = [compiler, "-std=c++20", f"-I{INCLUDE}"]
    print("\nTime to build a program with an OR-Set, and its ratio to the same program on std::set")
    compare({"a shopping cart": [*build, str(ROOT / "benchmarks/compile/cart.cpp")]}, 3 * rounds,
            baseline=[*build, str(ROOT / "benchmarks/compile/plain_cart.cpp")])


def measure_single_header(compile_only: Command, rounds: int) -> None:
    header = pathlib.Path("coterie.hpp")
    header.write_text(amalgamated())
    command = [*compile_only, "-include", str(header), "-x", "c++", os.devnull]
    all_modules = [f"-D{macro}" for macro in sorted(set(re.findall(r"COTERIE_WITH_[A-Z]+", header.read_text())))]
    compare({"the single header": command, "  with all modules": command + all_modules}, rounds)


def measure_throughput(compiler: str, rounds: int) -> None:
    build = [compiler, "-std=c++23", "-O2", f"-I{INCLUDE}", str(ROOT / "benchmarks/compile/raft_load.cpp")]
    subprocess.run([*build, "-o", "header_only"], check=True)
    subprocess.run([*build, SWITCH, LIBRARY, "-o", "separate"], check=True)
    if subprocess.check_output("./header_only") != subprocess.check_output("./separate"):
        sys.exit("error: separate compilation has changed a seeded run")
    print("\nTime to run at -O2, and its ratio to the header-only build")
    compare({"Raft on simulated hosts, compiled separately": ["./separate"]}, 15 * rounds, baseline=["./header_only"])


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench compile", description=__doc__)
    parser.add_argument("--compiler", default=os.environ.get("CXX", "g++"), help="default $CXX, or g++")
    parser.add_argument("--rounds", type=int, default=3, choices=range(1, 100), metavar="COUNT", help="default 3")
    arguments = parser.parse_args()
    compiler = os.path.abspath(arguments.compiler) if os.sep in arguments.compiler else arguments.compiler
    flags = ["-std=c++23", "-O0", "-c"]

    version = subprocess.check_output([compiler, "--version"], text=True)
    print_head(f"{version.splitlines()[0]}, {' '.join(flags)}")
    print(f"{'program':<48} {'seconds':>7} to {RELEASE}")
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        measure_quickstart([compiler, *flags], arguments.rounds)
        measure_single_header([compiler, *flags], arguments.rounds)
        measure_cart(compiler, arguments.rounds)
        measure_throughput(compiler, arguments.rounds)


if __name__ == "__main__":
    main()
