#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the processor time to compile the first programs of two pages, and the single header, at -O0.

The baseline includes a few standard headers and fills a std::map. The programs take turns, and a time is a median.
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

from bench_table import print_head
from headers import ROOT
from snippets import read_page

FLAGS = ["-std=c++23", "-O0"]
BASELINE = """#include <chrono>
#include <map>
#include <string>
#include <vector>
int main() {
    std::map<std::string, std::vector<int>> lists;
    lists["a"].push_back(1);
}
"""
RAFT = "the first program of docs/consensus.md"
PRECOMPILED = "the same with its includes precompiled"


def first_program(page: str) -> str:
    return str(read_page(ROOT / page)[0].program.code)


def single_header(modules: list[str]) -> str:
    defines = "".join(f"#define COTERIE_WITH_{module}\n" for module in modules)
    return f'{defines}#include "{ROOT}/single_include/coterie.hpp"\n'


def programs() -> dict[str, str]:
    all_modules = re.findall(r"COTERIE_WITH_([A-Z]+)", (ROOT / "single_include/coterie.hpp").read_text())
    return {
        "baseline: a std::map of strings": BASELINE,
        "the first program of README.md": first_program("README.md"),
        RAFT: first_program("docs/consensus.md"),
        PRECOMPILED: '#include "precompiled.hpp"\n' + first_program("docs/consensus.md"),
        "the single header": single_header([]),
        "the same with sim": single_header(["SIM"]),
        "the same with all modules": single_header(sorted(set(all_modules))),
    }


def seconds_of(command: list[str], folder: str) -> float:
    def spent() -> float:
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        return usage.ru_utime + usage.ru_stime

    before = spent()
    subprocess.run(command, cwd=folder, check=True)
    return spent() - before


def count_functions(object_file: pathlib.Path) -> tuple[int, int]:
    """Returns the number of functions that the file defines, and of those in the namespaces of libstdc++."""
    listed = subprocess.run(["nm", "--defined-only", object_file], capture_output=True, text=True, check=True).stdout
    # A constructor or destructor has several symbols, which differ only in one digit.
    names = {re.sub(r"([CD])\d(?=[EI])", r"\1", name) for name in re.findall(r" [TtW] (\S+)", listed)}
    return len(names), sum(1 for name in names if re.match(r"_ZZ?N?[KRO]*(S[tabsiod]|9__gnu_cxx)", name))


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench compile", description=__doc__)
    parser.add_argument("--compiler", default=os.environ.get("CXX", "g++"), help="default $CXX, or g++")
    parser.add_argument("--rounds", type=int, default=3, choices=range(1, 100), metavar="COUNT", help="default 3")
    arguments = parser.parse_args()
    command = [arguments.compiler, *FLAGS, f"-I{ROOT / 'include'}"]
    sources = programs()
    times: dict[str, list[float]] = {name: [] for name in sources}

    with tempfile.TemporaryDirectory() as folder:
        includes = re.findall(r"^#include .*\n", sources[RAFT], re.MULTILINE)
        pathlib.Path(folder, "precompiled.hpp").write_text("".join(includes))
        subprocess.run([*command, "precompiled.hpp", "-o", "precompiled.hpp.gch"], cwd=folder, check=True)
        for number in range(arguments.rounds):
            print(f"Compiling, round {number + 1} of {arguments.rounds}", file=sys.stderr, flush=True)
            for name, source in sources.items():
                pathlib.Path(folder, "program.cpp").write_text(source)
                times[name].append(seconds_of([*command, "-c", "program.cpp"], folder))
                if name == RAFT:
                    functions, standard = count_functions(pathlib.Path(folder, "program.o"))

    version = subprocess.run([arguments.compiler, "--version"], capture_output=True, text=True, check=True).stdout
    print_head(f"{version.splitlines()[0]}, {' '.join(FLAGS)} -c")
    medians = {name: statistics.median(seconds) for name, seconds in times.items()}
    baseline = next(iter(medians.values()))
    print(f"{'program':<40} {'seconds':>8} {'ratio':>6}")
    for name, median in medians.items():
        print(f"{name:<40} {median:>8.1f} {median / baseline:>6.1f}")
    print(f"\n{standard:,} of the {functions:,} functions of the Raft program are from the standard library.")


if __name__ == "__main__":
    main()
