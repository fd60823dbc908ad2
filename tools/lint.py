#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Lints the new files of the project (new_files.py).

C++      clang-tidy; what passed before is remembered. The headers of include/ are left to the step tidy.
Python   flake8; and mypy, unless the file is below tests/
scripts  shellcheck
"""

import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys

from headers import ROOT
from new_files import BASE, new_files
from remembered import Remembered, version_of

# Old modules have no annotations. New ones may call them, and mypy says nothing about them.
MYPY = ["mypy", "--strict", "--allow-untyped-calls", "--no-warn-return-any", "--follow-imports=silent",
        "--cache-dir=/dev/null"]

# clang-tidy 22 skips the declarations in system headers, which take most of the time of version 19. These are the
# checks that it adds to the patterns of .clang-tidy. Without them, both versions run the same checks.
NOT_IN_19 = (
    *(f"bugprone-{name}" for name in (
        "bitwise-pointer-cast", "capturing-this-in-member-variable", "command-processor",
        "copy-constructor-mutates-argument", "default-operator-new-on-overaligned-type",
        "derived-method-shadowing-base-method", "exception-copy-constructor-throws", "float-loop-counter",
        "incorrect-enable-shared-from-this", "invalid-enum-default-initialization", "misleading-setter-of-reference",
        "nondeterministic-pointer-iteration-order", "random-generator-seed", "raw-memory-call-on-non-trivial-type",
        "std-namespace-modification", "tagged-union-member-count", "throwing-static-initialization",
        "unchecked-string-to-number-conversion", "unintended-char-ostream-output")),
    "readability-redundant-parentheses", "readability-redundant-typename")


def problem_of(command: list[str], root: pathlib.Path) -> str | None:
    """What a command says, if it fails."""
    if shutil.which(command[0]) is None:
        return f"{command[0]} is not installed"
    ran = subprocess.run(command, cwd=root, capture_output=True, text=True)
    return None if ran.returncode == 0 else ran.stdout + ran.stderr


def is_script(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return path.suffix == ".sh" or re.match(rb"#!.*\b(ba|da)?sh\b", file.readline(200)) is not None


def tidy(file: str, tool: str, flags: list[str], root: pathlib.Path) -> str | None:
    flags = ["-xc++", *flags, "-Itests", "-Iexamples", "-Ibenchmarks", "-Wno-pragma-once-outside-header"]
    if file.endswith(".hpp"):
        # A header defines these for the files that include it.
        flags += ["-Wno-unused-const-variable", "-Wno-unused-function"]
    preprocessed = subprocess.run([tool.replace("clang-tidy", "clang++"), *flags, "-E", "-P", file], cwd=root,
                                  capture_output=True, text=True).stdout
    configs = [root / folder / ".clang-tidy" for folder in pathlib.Path(file).parents]
    memory = Remembered("lint", __file__, version_of(tool), *(path.read_text() for path in configs if path.exists()))
    # A new header is linted as a file of its own, and an old one is exempt. Version 22 would report on both.
    command = [tool, "--quiet", "--header-filter=", "--checks=" + ",".join(f"-{name}" for name in NOT_IN_19), file,
               "--", *flags]
    return memory.judge(lambda: problem_of(command, root), (root / file).read_text(),
                        *(text.replace(str(root), ".") for text in (preprocessed, *flags)))


def lint(root: pathlib.Path, files: list[str], tool: str, flags: list[str]) -> dict[str, str | None]:
    """What each linter finds wrong with its share of the files, or None."""
    python = [file for file in files if file.endswith(".py")]
    shares = [
        (["flake8", "--max-line-length=120"], python),
        *((MYPY, [file]) for file in python if not file.startswith("tests/")),
        (["shellcheck"], [file for file in files if is_script(root / file)]),
    ]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        jobs = {f"clang-tidy {file}": pool.submit(tidy, file, tool, flags, root) for file in files
                if file.endswith((".cpp", ".hpp")) and not file.startswith(("include/", "single_include/"))}
        for command, share in shares:
            if share:
                jobs[" ".join([command[0], *share])] = pool.submit(problem_of, [*command, *share], root)
    return {name: job.result() for name, job in jobs.items()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clang-tidy", default="clang-tidy-22")
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --")
    arguments = parser.parse_args()
    if shutil.which(arguments.clang_tidy) is None:
        sys.exit(f"{arguments.clang_tidy} is not installed")

    files = new_files(ROOT)
    problems = lint(ROOT, files, arguments.clang_tidy, arguments.flags or ["-std=c++23", "-Iinclude"])
    for name, problem in problems.items():
        print(f"{name}: ok" if problem is None else f"error: {name}:\n{problem.rstrip()}")
    failed = sum(problem is not None for problem in problems.values())
    print(f"{len(files)} files are new since {BASE}; {len(problems)} runs of a linter, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
