#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks that programs written against a release still compile. Each folder of tests/data/releases is a release.

names     Each header in the release's names.txt exists, and still gives the names that it declared. A header that
          declared none may go, unless a page, an example or a benchmark of the release names it.
programs  The programs in the release's README.md and docs/ compile. What passed before is remembered.
history   No commit, and no uncommitted change, takes anything out of tests/data/releases.

With --add COMMIT it writes the names.txt of a new release instead.
"""

import argparse
import collections.abc
import concurrent.futures
import io
import itertools
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile

import headers
from new_files import git
from public_names import public_names
from remembered import RememberedUnits
from snippets import FENCE

Problems = collections.abc.Iterator[str]

RELEASES = pathlib.Path("tests/data/releases")

# The steps of docs/upgrading.md that a release's names and programs need. 6e15778 gave the name sim::host to a
# template, and ec43dc4 to a class. A snowflake_block is moved, since both copies of one gave the same ids.
STEPS = {"6e15778": {"sim::host::": "sim::protocol_host::",
                     "const auto more = shared": "auto more = shared", "mine = *more;": "mine = std::move(*more);"}}


def upgraded(text: str, commit: str) -> str:
    for old, new in STEPS.get(commit, {}).items():
        text = text.replace(old, new)
    return text


def unpack(root: pathlib.Path, commit: str, folder: pathlib.Path) -> None:
    """Writes the headers and the pages of a commit into a folder."""
    archive = subprocess.run(["git", "-C", root, "archive", commit, "include", "docs", "README.md"],
                             capture_output=True)
    if archive.returncode != 0:
        sys.exit(f"git archive {commit}: {archive.stderr.decode().strip()}\nThis check needs a full clone.")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(folder)


def list_of(names: dict[str, set[str]]) -> str:
    """The text of names.txt: a line for each header, and below it an indented line for each scope."""
    lines = []
    for header, own in names.items():
        if not headers.is_internal(header):
            lines.append(header)
            for scope, group in itertools.groupby(sorted(name.rpartition("::") for name in own), lambda part: part[0]):
                lines.append(f"    {scope}:: {' '.join(part[2] for part in group)}")
    return "\n".join(lines) + "\n"


def shown_headers(root: pathlib.Path, commit: str) -> set[str]:
    """The headers that a release shows its users: as paths, and as bare file names where a page has only that."""
    found = git(root, "grep", "-h", "-o", "-E", r"[a-z_0-9/]+\.hpp", commit, "--", "*.md", "examples", "benchmarks")
    return {re.sub(r".*coterie/", "", path) for path in "".join(found).split()}


def gone_names(listed: str, today: dict[str, set[str]], shown: collections.abc.Set[str]) -> Problems:
    given: set[str] = set()
    for line in listed.splitlines():
        if not line.startswith(" "):
            header = line
            given = {name for reached in headers.reached_from(header) for name in today[reached]}
            is_public = f"\n{header}\n " in f"\n{listed}" or header in shown or header.split("/")[-1] in shown
            if header not in today and is_public:
                yield f"<coterie/{header}> is gone"
        elif header in today:
            scope, *members = line.split()
            for name in ((scope + member).removeprefix("::") for member in members):
                if name not in given:
                    yield f"<coterie/{header}> no longer gives {name}"


def programs_of(root: pathlib.Path) -> dict[str, str]:
    """The programs of a tree's pages, each with its place."""
    programs = {}
    for page in (root / "README.md", *sorted(root.glob("docs/*.md"))):
        text = page.read_text()
        for block in FENCE.finditer(text):
            if block[1].strip() == "cpp":
                programs[block[2]] = f"{page.relative_to(root)}:{text.count(chr(10), 0, block.start()) + 1}"
    return programs


def run(command: list[str], unit: str) -> str | None:
    """What a command says, if it fails."""
    ran = subprocess.run(command, input=unit, capture_output=True, text=True)
    return None if ran.returncode == 0 else ran.stdout + ran.stderr


def broken_programs(programs: dict[str, str], compiler: str, flags: list[str]) -> Problems:
    command = [compiler, f"-I{headers.INCLUDE}", *flags, "-x", "c++", "-"]
    memory = RememberedUnits("compat", __file__, compiler, [*command, "-E", "-P"], programs)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        problems = pool.map(lambda code: memory.judge(lambda: run([*command, "-fsyntax-only"], code), code), programs)
        for place, problem in zip(programs.values(), problems):
            if problem is not None:
                yield f"the program at {place} no longer compiles:\n{problem}"


def rewritten_files(root: pathlib.Path) -> Problems:
    counts = ["-z", "--numstat", "--no-renames", "--diff-filter=MDT"]
    for change in (*git(root, "log", "--format=", *counts, "--", str(RELEASES)),
                   *git(root, "diff", *counts, "HEAD", "--", str(RELEASES))):
        _, deleted, path = change.split("\t", 2)
        if deleted != "0":  # For a binary file it is "-".
            yield f"{path} was changed or removed; what a release wrote is only ever added to"


def check_release(commit: str, today: dict[str, set[str]], compiler: str, flags: list[str]) -> list[str]:
    listed = (headers.ROOT / RELEASES / commit / "names.txt").read_text()
    with tempfile.TemporaryDirectory() as folder:
        unpack(headers.ROOT, commit, pathlib.Path(folder))
        programs = programs_of(pathlib.Path(folder))
    current = programs_of(headers.ROOT)
    old = {upgraded(code, commit): place for code, place in programs.items() if code not in current}
    problems = [*gone_names(upgraded(listed, commit), today, shown_headers(headers.ROOT, commit)),
                *broken_programs(old, compiler, flags)]
    print(f"{commit}: names, and {len(old)} programs: {len(problems)} problems. {len(programs) - len(old)} more "
          "programs are still in the pages, where ./dev check check runs them.", flush=True)
    return [f"{commit}: {problem}" for problem in problems]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--compiler", default="g++")
    parser.add_argument("--add", metavar="COMMIT")
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --")
    arguments = parser.parse_args()
    flags = ["-std=c++23", "-DCOTERIE_NO_DEPRECATION_WARNINGS", *arguments.flags]
    releases = headers.ROOT / RELEASES

    if arguments.add:
        with tempfile.TemporaryDirectory() as folder:
            unpack(headers.ROOT, arguments.add, pathlib.Path(folder))
            text = list_of(public_names(pathlib.Path(folder) / "include", flags))
        (releases / arguments.add).mkdir(parents=True, exist_ok=True)
        (releases / arguments.add / "names.txt").write_text(text)
        return 0

    # A nested class of a release may be an alias today, so today's names look through one alias more.
    today = public_names(headers.INCLUDE, flags, aliases=2)
    problems = list(rewritten_files(headers.ROOT))
    for release in sorted(releases.glob("*/")):
        problems += check_release(release.name, today, arguments.compiler, flags)
    for problem in problems:
        print(f"error: {problem}")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
