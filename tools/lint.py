#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Lints the new files of the project (new_files.py).

C++      clang-tidy, on one unit for each folder (lint_units.py). The headers of include/ are left to the step tidy.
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
import tempfile

import lint_units
from headers import ROOT
from new_files import BASE, new_files

# Old modules have no annotations. New ones may call them, and mypy says nothing about them.
MYPY = ["mypy", "--strict", "--allow-untyped-calls", "--no-warn-return-any", "--follow-imports=silent"]


def problem_of(command: list[str], root: pathlib.Path) -> str | None:
    """What a command says, if it fails."""
    if shutil.which(command[0]) is None:
        return f"{command[0]} is not installed"
    ran = subprocess.run(command, cwd=root, capture_output=True, text=True)
    return None if ran.returncode == 0 else ran.stdout + ran.stderr


def is_script(path: pathlib.Path) -> bool:
    with path.open("rb") as file:
        return path.suffix == ".sh" or re.match(rb"#!.*\b(ba|da)?sh\b", file.readline(200)) is not None


def tidy(file: str, command: list[str], flags: list[str], root: pathlib.Path) -> str | None:
    # clang-tidy 22 skips system headers, and the library is the business of the step tidy.
    flags = ["-xc++", "-isystem", "include", *flags, "-Itests", "-Iexamples", "-Ibenchmarks",
             "-Wno-pragma-once-outside-header"]
    if file.endswith(".hpp"):
        # A header defines these for the files that include it.
        flags += ["-Wno-unused-const-variable", "-Wno-unused-function"]
    return problem_of([*command, "--quiet", file, "--", *flags], root)


def tidy_unit(files: list[str], tool: str, flags: list[str], root: pathlib.Path) -> str | None:
    with tempfile.TemporaryDirectory() as folder:
        unit = pathlib.Path(folder, "unit.cpp")
        unit.write_text(lint_units.unit_text(root, files))
        config = subprocess.check_output([tool, "--dump-config", files[0], "--"], cwd=root)
        unit.with_name(".clang-tidy").write_bytes(config)
        own_files = "|".join(map(re.escape, files))
        # Two files may include one header, each with a comment of its own.
        command = [tool, f"--header-filter=({own_files})$", "--checks=-readability-duplicate-include"]
        folders = sorted({f"-iquote{pathlib.Path(file).parent}" for file in files})
        return tidy(str(unit), command, [*flags, *folders], root)


def tidy_group(files: list[str], tool: str, flags: list[str], root: pathlib.Path) -> dict[str, str | None]:
    """Lints the files as a unit. If that finds anything, each file is linted alone, which gives the true place."""
    together = None
    if len(files) > 1:
        together = tidy_unit(files, tool, flags, root)
        if together is None:
            return dict.fromkeys(files)
    # A new header is linted as a file of its own, and an old one is exempt. Version 22 would report on both.
    problems = {file: tidy(file, [tool, "--header-filter="], flags, root) for file in files}
    if together is not None and not any(problems.values()):
        print(f"note: the files beside {files[0]} pass only one by one, which is slow. Their unit has:\n{together}")
    return problems


def shares_of(root: pathlib.Path, files: list[str], cache: str) -> list[tuple[list[str], list[str]]]:
    """The commands for Python and for scripts, each with its files."""
    python = [file for file in files if file.endswith(".py")]
    return [
        (["flake8", "--max-line-length=120"], python),
        *(([*MYPY, f"--cache-dir={cache}"], [file]) for file in python if not file.startswith("tests/")),
        (["shellcheck"], [file for file in files if is_script(root / file)]),
    ]


def lint(root: pathlib.Path, files: list[str], tool: str, flags: list[str],
         alone: bool = False) -> dict[str, str | None]:
    """What each linter finds wrong with its share of the files, or None."""
    cpp = [file for file in files if file.endswith((".cpp", ".hpp")) and not file.startswith("include/")]
    groups = [[file] for file in cpp] if alone else lint_units.grouped(root, cpp)
    # mypy's cache lets its later runs skip the standard library.
    with tempfile.TemporaryDirectory() as cache, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        tidied = pool.map(lambda group: tidy_group(group, tool, flags, root), groups)
        others = {" ".join([command[0], *share]): problem_of([*command, *share], root)
                  for command, share in shares_of(root, files, cache) if share}
        return {f"clang-tidy {file}": problem for group in tidied for file, problem in group.items()} | others


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clang-tidy", default="clang-tidy-22")
    parser.add_argument("--alone", action="store_true", help="lint each C++ file alone, which finds more and is slow")
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --")
    arguments = parser.parse_args()
    if shutil.which(arguments.clang_tidy) is None:
        sys.exit(f"{arguments.clang_tidy} is not installed")

    files = new_files(ROOT)
    problems = lint(ROOT, files, arguments.clang_tidy, arguments.flags or ["-std=c++23", "-Iinclude"], arguments.alone)
    for name, problem in problems.items():
        print(f"{name}: ok" if problem is None else f"error: {name}:\n{problem.rstrip()}")
    failed = sum(problem is not None for problem in problems.values())
    print(f"{len(files)} files are new since {BASE}; {len(problems)} results, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
