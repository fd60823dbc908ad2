#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks that programs written against a release still compile. Each folder of tests/data/releases is a release.

names     Each header in the release's names.txt exists, and still gives the names that it declared. A header that
          declared none may go, unless a page, an example or a benchmark of the release names it.
types     Each public declaration keeps its types and qualifiers, and each aggregate the order of its members. The
          release's headers come from git.
programs  The programs in the release's README.md and docs/ compile, joined into one translation unit. Those that are
          still in today's pages are left to snippets.py. With --full all are compiled, each alone, which also finds
          an include that a header no longer gives.
examples  Each file of the release's examples compiles. This part runs with --full, or when named.
history   No commit, and no uncommitted change, changes or removes anything in tests/data/releases or in a golden file.
          The golden files are those of tests/data with "golden" in their name, and its SQL dumps.

The parts types and examples apply from 0.2.0 on.
With --add COMMIT it writes the names.txt of a new release instead.
"""

import argparse
import collections.abc
import concurrent.futures
import contextlib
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
from changed_types import changed_types
from new_files import git
from program_units import Program, grouped, unit_text
from public_declarations import Interface, read_interface
from public_names import names_in, parse, public_names
from released_examples import broken_examples
from snippets import FENCE

Problems = collections.abc.Iterator[str]

RELEASES = pathlib.Path("tests/data/releases")
GOLDEN_FILES = ("tests/data/*golden*", "tests/data/*.sql")
PARTS = ("history", "names", "types", "programs", "examples")

# Each of these commits replaced rows of one golden file. They are parts of releases, so they cannot be amended.
EXCUSED_CHANGES = {
    # The file has the bytes of those rows again.
    ("7c47083d9b7ca4b1288f210babcd106c05bb3cc3", "tests/data/crdt_golden.json"),
    # No release had these two files yet.
    ("81f655fbcb625f238286c124688e1f137cd94675", "tests/data/replicator_golden.txt"),
    ("bc972eeba26aea734289c0ad89648e9fcb35a6aa", "tests/data/replicator_2_golden.txt"),
}

# 0.2.0 changed dozens of the types of these releases, most of them to a type that converts from the old one. Comparing
# today's types with those of 0.2.0 also holds every type that it kept.
BEFORE_0_2_0 = ("6e15778", "ec43dc4")

# The steps of docs/upgrading.md that a release's names and programs need. 6e15778 gave the name sim::host to a
# template, and ec43dc4 to a class. A snowflake_block is moved, since both copies of one gave the same ids.
STEPS = {"6e15778": {"sim::host::": "sim::protocol_host::",
                     "const auto more = shared": "auto more = shared", "mine = *more;": "mine = std::move(*more);"},
         # This corrects its names.txt, which counts the parameter of the callback that answers() returns.
         "ec43dc4": {"store_server:: answers/1": "store_server:: answers/0"}}


def upgraded(text: str, commit: str) -> str:
    for old, new in STEPS.get(commit, {}).items():
        text = text.replace(old, new)
    return text


@contextlib.contextmanager
def unpacked(commit: str, *paths: str) -> collections.abc.Iterator[pathlib.Path]:
    """A temporary folder with some paths of a commit, or with all of them."""
    archive = subprocess.run(["git", "-C", headers.ROOT, "archive", commit, *paths], capture_output=True)
    if archive.returncode != 0:
        sys.exit(f"git archive {commit}: {archive.stderr.decode().strip()}\nThis check needs a full clone.")
    with tempfile.TemporaryDirectory() as folder:
        with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
            files.extractall(folder)
        yield pathlib.Path(folder)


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


def given_names(declared: dict[str, set[str]]) -> dict[str, set[str]]:
    """The names that each public header gives, with those of all that it includes."""
    return {header: {name for reached in headers.reached_from(header) for name in declared[reached]}
            for header in declared if not headers.is_internal(header)}


def gone_names(listed: str, today: dict[str, set[str]], shown: collections.abc.Set[str]) -> Problems:
    """`today` is the result of `given_names`."""
    for line in listed.splitlines():
        if not line.startswith(" "):
            header = line
            is_public = f"\n{header}\n " in f"\n{listed}" or header in shown or header.split("/")[-1] in shown
            if header not in today and is_public:
                yield f"<coterie/{header}> is gone"
        elif header in today:
            scope, *members = line.split()
            for name in ((scope + member).removeprefix("::") for member in members):
                if name not in today[header]:
                    yield f"<coterie/{header}> no longer gives {name}"


def programs_of(root: pathlib.Path) -> collections.abc.Iterator[Program]:
    """The programs of a tree's pages."""
    for page in (root / "README.md", *sorted(root.glob("docs/*.md"))):
        text = page.read_text()
        for block in FENCE.finditer(text):
            if block[1].strip() == "cpp":
                yield Program(page.relative_to(root).as_posix(), text.count("\n", 0, block.start(2)) + 1, block[2])


def released_programs(commits: list[str]) -> list[Program]:
    """The programs of the releases' pages, each once. A page is named as `git show` takes it."""
    programs = {}
    for commit in commits:
        with unpacked(commit, "README.md", "docs") as tree:
            for page, line, code in programs_of(tree):
                program = Program(f"{commit}:{page}", line, upgraded(code, commit))
                programs[program.code] = program
    return list(programs.values())


def first_named(programs: list[Program], errors: str) -> Program | None:
    """The first program into which the compiler's messages point."""
    for page, line in re.findall(r"(\S+\.md):(\d+)", errors):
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


def broken_programs(units: list[list[Program]], compiler: str, flags: list[str], jobs: int) -> Problems:
    # In a namespace, main is an ordinary function that lacks its return statement.
    command = [compiler, f"-I{headers.INCLUDE}", *flags, "-fsyntax-only", "-Wno-return-type", "-x", "c++", "-"]
    # GCC's garbage collector finds little to free in a unit, so it starts late. clang ignores the option.
    command.append("--param=ggc-min-heapsize=2097152")
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        yield from filter(None, pool.map(lambda programs: unit_problem(programs, command), units))


def keeps_json_rows(root: pathlib.Path, command: list[str], path: str) -> bool:
    """Whether a change keeps all lines in their order. A row may gain the comma that a new row after it needs."""
    patch = "".join(git(root, *command, "--text", "--no-color", "--no-ext-diff", "--unified=1000000", "--", path))
    lines = patch.partition("\n@@")[2].splitlines()[1:]
    before = [line[1:].strip(",") for line in lines if line.startswith((" ", "-"))]
    after = (line[1:].strip(",") for line in lines if line.startswith((" ", "+")))
    # Each search goes on in the generator where the last one has ended.
    return all(row in after for row in before)


def rewritten_files(root: pathlib.Path) -> Problems:
    options = ["-z", "--no-renames", "--diff-filter=MDT"]
    paths = ["--", str(RELEASES), *GOLDEN_FILES]
    # None stands for the working tree.
    for commit in [*git(root, "log", "--format=%H", *options, *paths), None]:
        command = ["show", "--format=", commit] if commit else ["diff", "HEAD"]
        # A later revert does not help, so the message names the commit.
        where = f"by the commit {commit}, which must be amended" if commit else "in the working tree"
        for change in git(root, *command, "--numstat", *options, *paths):
            _, deleted, path = change.split("\t", 2)
            # For a binary file, `deleted` is "-".
            if deleted == "0" or (commit, path) in EXCUSED_CHANGES:
                continue
            if not path.endswith("golden.json") or not keeps_json_rows(root, command, path):
                yield f"{path} was changed or removed {where}; what a release wrote is only ever added to"


def released_interface(commit: str, flags: list[str]) -> Interface:
    with unpacked(commit, "include") as tree:
        return read_interface(parse(tree / "include", flags))


def check_headers(for_names: list[str], for_types: list[str], flags: list[str]) -> Problems:
    """The parts names and types, each for its releases. They share one parse of today's headers."""
    released = {commit: released_interface(commit, flags) for commit in for_types}
    unit = parse(headers.INCLUDE, flags)
    if for_names:
        print(f"names: {', '.join(for_names)}", flush=True)
        # A nested class of a release may be an alias today, so today's names look through one alias more.
        names = given_names(names_in(unit, headers.INCLUDE, aliases=2))
        for commit in for_names:
            listed = upgraded((headers.ROOT / RELEASES / commit / "names.txt").read_text(), commit)
            for problem in gone_names(listed, names, shown_headers(headers.ROOT, commit)):
                yield f"{commit}: {problem}"
    if not released:
        return
    today = read_interface(unit, {scope for interface in released.values() for scope in interface.scopes()})
    for commit, interface in released.items():
        print(f"types: {sum(map(len, interface.declarations.values()))} declarations of {commit}", flush=True)
        for problem in changed_types(interface, today):
            yield f"{commit}: {problem}"


def check_programs(commits: list[str], arguments: argparse.Namespace, flags: list[str]) -> Problems:
    programs = released_programs(commits)
    if arguments.full:
        units = [[program] for program in programs]
    else:
        current = {program.code for program in programs_of(headers.ROOT)}
        units = grouped([program for program in programs if program.code not in current])
    count = sum(map(len, units))
    print(f"programs: {count} in {len(units)} units; {len(programs) - count} more are left to snippets.py", flush=True)
    yield from broken_programs(units, arguments.compiler, flags, arguments.jobs)


def check(arguments: argparse.Namespace, flags: list[str]) -> Problems:
    parts = arguments.part or [part for part in PARTS if arguments.full or part != "examples"]
    commits = sorted(release.name for release in (headers.ROOT / RELEASES).glob("*/"))
    recent = [commit for commit in commits if commit not in BEFORE_0_2_0]
    if "history" in parts:
        yield from rewritten_files(headers.ROOT)
    if "names" in parts or "types" in parts:
        yield from check_headers(commits if "names" in parts else [], recent if "types" in parts else [], flags)
    if "programs" in parts:
        yield from check_programs(commits, arguments, flags)
    if "examples" in parts:
        for commit in recent:
            print(f"examples: {commit}", flush=True)
            with unpacked(commit) as tree:
                for problem in broken_examples(tree, arguments.compiler, arguments.jobs, arguments.only):
                    yield f"{commit}: {problem}"


def add_release(commit: str, flags: list[str]) -> None:
    with unpacked(commit, "include") as tree:
        text = list_of(public_names(tree / "include", flags))
    folder = headers.ROOT / RELEASES / commit
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "names.txt").write_text(text)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--compiler", default="g++")
    parser.add_argument("--add", metavar="COMMIT")
    parser.add_argument("--full", action="store_true", help="compile each program alone, and the examples too")
    parser.add_argument("--part", action="append", choices=PARTS, help="run only this part; may be repeated")
    parser.add_argument("--only", metavar="REGEX", default="", help="in the part examples, compile only these paths")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="compilers at once (default: one a core)")
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --; the examples get theirs from CMake")
    arguments = parser.parse_args()
    flags = ["-std=c++23", "-DCOTERIE_NO_DEPRECATION_WARNINGS", *arguments.flags]
    if arguments.add:
        add_release(arguments.add, flags)
        return 0

    count = 0
    for problem in check(arguments, flags):
        print(f"error: {problem}", flush=True)
        count += 1
    print(f"problems: {count}")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
