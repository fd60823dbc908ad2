#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks the two promises of CHANGELOG.md. It needs a full clone.

programs  Each program in the pages and in examples/quickstart of the newest release compiles as C++20, after the
          changelog's upgrade steps from that release. Those are its `diff` blocks: see changelog.py. A step fails if
          the programs also compile without it. The programs are joined into one translation unit. With --alone each
          is compiled alone, which also finds an include that a header no longer gives.
history   No commit, and no uncommitted change, changes or removes anything in tests/data/releases or in a golden file.
          The golden files are those of tests/data with "golden" in their name, and its SQL dumps.
"""

import argparse
import collections.abc
import concurrent.futures
import os
import re
import subprocess
import sys

import changelog
import headers
from changelog import Step
from golden_files import rewritten_files
from new_files import git
from program_units import Program, grouped, unit_text
from snippets import FENCE, PROGRAM_KINDS, with_headers

Problems = collections.abc.Iterator[str]

PARTS = ("history", "programs")
PAGE = re.compile(r"README\.md|docs/[^/]+\.md")
QUICKSTART = re.compile(r"examples/quickstart/[^/]+\.cpp")


def released_programs(commit: str) -> collections.abc.Iterator[Program]:
    """The programs that a release shows its users. Each file is named as `git show` takes it."""
    for path in git(headers.ROOT, "ls-tree", "-r", "-z", "--name-only", commit):
        name = f"{commit}:{path}"
        if QUICKSTART.fullmatch(path):
            yield Program(name, 1, "".join(git(headers.ROOT, "show", name)))
        elif PAGE.fullmatch(path):
            text = "".join(git(headers.ROOT, "show", name))
            yield from (Program(name, text.count("\n", 0, block.start(2)) + 1, with_headers(block[2], text))
                        for block in FENCE.finditer(text) if block[1].strip() in PROGRAM_KINDS)


def upgraded(program: Program, steps: list[Step]) -> Program:
    for step in steps:
        program = program._replace(code=program.code.replace(step.old, step.new))
    return program


def first_named(programs: list[Program], errors: str) -> Program | None:
    """The first program into which the compiler's messages point."""
    for page, line in re.findall(r"(\S+\.(?:md|cpp)):(\d+)", errors):
        for program in programs:
            if program.page == page and 0 <= int(line) - program.line < len(program.code.splitlines()):
                return program
    return None


def unit_problem(programs: list[Program], command: list[str]) -> str | None:
    compiled = subprocess.run(command, input=unit_text(programs), capture_output=True, text=True)
    if compiled.returncode == 0:
        return None
    suspect = programs[0] if len(programs) == 1 else first_named(programs, compiled.stderr)
    if suspect is None:
        return f"the joined programs no longer compile:\n{compiled.stderr}"
    if len(programs) > 1 and unit_problem([suspect], command) is None:
        # A name of a program can collide with one from a header that only another includes. That breaks no user.
        return unit_problem([program for program in programs if program != suspect], command)
    return f"the program at {suspect.page}:{suspect.line} no longer compiles:\n{compiled.stderr}"


def broken_programs(programs: list[Program], arguments: argparse.Namespace) -> list[str]:
    # In a namespace, main is an ordinary function that lacks its return statement.
    command = [arguments.compiler, "-std=c++20", f"-I{headers.INCLUDE}", *arguments.flags, "-fsyntax-only",
               "-Wno-return-type", "-x", "c++", "-"]
    # GCC's garbage collector finds little to free in a unit, so it starts late. clang ignores the option.
    command.append("--param=ggc-min-heapsize=2097152")
    units = [[program] for program in programs] if arguments.alone else grouped(programs)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        return [problem for problem in pool.map(lambda unit: unit_problem(unit, command), units) if problem]


def is_needed(step: Step, steps: list[Step], programs: list[Program], arguments: argparse.Namespace) -> bool:
    """Whether a program that the step changes fails with the other steps alone."""
    others = [other for other in steps if other is not step]
    lacking = [upgraded(program, others) for program in programs
               if upgraded(program, others) != upgraded(program, steps)]
    # Each is compiled alone, since in a unit another program may give the include that the step adds.
    return any(broken_programs([program], arguments) for program in lacking)


def check_programs(arguments: argparse.Namespace) -> Problems:
    release = changelog.releases(headers.ROOT)[0]
    steps = changelog.steps_from(release, headers.ROOT)
    programs = list(released_programs(release.commit))
    print(f"programs: {len(programs)} of {release.version}, with {len(steps)} upgrade steps", flush=True)
    if not programs:
        yield f"{release.commit} has no programs"
    for problem in broken_programs([upgraded(program, steps) for program in programs], arguments):
        yield f'{problem}Mend the library, or add a diff block to "Upgrading from {release.version}" in CHANGELOG.md'
    for step in steps:
        if not is_needed(step, steps, programs, arguments):
            yield f"no program of {release.version} needs this step of CHANGELOG.md: {step.old!r} to {step.new!r}"


def check(arguments: argparse.Namespace) -> Problems:
    parts = arguments.part or PARTS
    if "history" in parts:
        yield from rewritten_files(headers.ROOT)
    if "programs" in parts:
        yield from check_programs(arguments)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--compiler", default="g++")
    parser.add_argument("--alone", action="store_true", help="compile each program alone")
    parser.add_argument("--part", action="append", choices=PARTS, help="run only this part; may be repeated")
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --")

    count = 0
    for problem in check(parser.parse_args()):
        print(f"error: {problem}", flush=True)
        count += 1
    print(f"problems: {count}")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
