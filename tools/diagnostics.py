#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks what the compiler says about tests/diagnostics/*.cpp.

A line that ends in `// warning: TEXT` must get a warning with that text, and no other line may get one. Each
`// error: TEXT`, under `#if COTERIE_MUST_FAIL`, stands for exactly one error. Its text may also be in a line of the
library that the error quotes. The library is a system header here, as it is after find_package, so only a warning at
the user's own line counts.
"""

import argparse
import pathlib
import re
import subprocess
import sys

import headers


def diagnostics_in(output: str) -> list[str]:
    """Each warning and error, with the source lines that follow it. A line with an expectation would match itself."""
    found: list[str] = []
    for line in output.splitlines():
        if re.search(r"^\S.*: (warning|(fatal )?error): ", line):
            found.append(line)
        elif found and re.match(r" +\d+ \| ", line) and not re.search(r"// (warning|error): ", line):
            found[-1] += f"\n{line}"
    return found


def problems_of(source: pathlib.Path, command: list[str]) -> list[str]:
    """The diagnostics that a file lacks, and those that it has in excess."""
    output = subprocess.run([*command, str(source)], capture_output=True, text=True).stderr
    left = diagnostics_in(output)
    problems = []
    for number, line in enumerate(source.read_text().splitlines(), 1):
        wanted = re.search(r"\S +// (warning|error): (.+)", line)
        if wanted is None:
            continue
        kind, text = wanted.groups()
        place = f"{source}:{number}:"
        found = [said for said in left if f": {kind}: " in said and text in said]
        found = [said for said in found if said.startswith(place)] if kind == "warning" else found[:1]
        if not found:
            problems.append(f"{place} no {kind} with '{text}'")
        for said in found:
            left.remove(said)
    return problems + [f"unexpected: {said}" for said in left]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--compiler", default="g++")
    parser.add_argument("--folder", type=pathlib.Path, default=headers.ROOT / "tests/diagnostics")
    parser.add_argument("flags", nargs="*", default=["-std=c++23"], help="flags for the compiler, after --")
    arguments = parser.parse_args()
    command = [arguments.compiler, *arguments.flags, f"-isystem{headers.INCLUDE}", "-DCOTERIE_MUST_FAIL",
               "-fsyntax-only"]
    if "clang" in arguments.compiler:
        command.append("-ferror-limit=0")  # It would stop after 20.

    sources = sorted(arguments.folder.glob("*.cpp"))
    problems = [problem for source in sources for problem in problems_of(source, command)]
    for problem in problems:
        print(problem)
    print(f"{len(sources)} files, {len(problems)} problems")
    return 1 if problems or not sources else 0


if __name__ == "__main__":
    sys.exit(main())
