#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Formats the C++ files of the project and the programs in its pages with clang-format 19. --check changes nothing."""

import argparse
import pathlib
import re
import shutil
import subprocess
import sys

from headers import ROOT
from snippets import FENCE, HEADER_KIND, PROGRAM_KINDS, all_pages

FOLDERS = ("include", "tests", "examples", "benchmarks")
PAGE_STYLE = ROOT / "docs/.clang-format"


def formatted_page(program: str, text: str) -> str:
    def formatted_block(block: re.Match[str]) -> str:
        if block[1].strip() not in PROGRAM_KINDS and not HEADER_KIND.fullmatch(block[1].strip()):
            return block[0]
        code = subprocess.run([program, f"--assume-filename={PAGE_STYLE.with_name('program.cpp')}"], input=block[2],
                              stdout=subprocess.PIPE, text=True, check=True).stdout
        return block[0].replace(block[2], code)

    return FENCE.sub(formatted_block, text)


def long_lines(text: str) -> list[int]:
    """The numbers of the lines of C++ that the site would scroll. clang-format leaves comments and strings too long."""
    limit = int(re.findall(r"ColumnLimit: (\d+)", PAGE_STYLE.read_text())[0])
    return [number for block in FENCE.finditer(text) if block[1].startswith("cpp")
            for number, line in enumerate(block[2].splitlines(), text.count("\n", 0, block.start(2)) + 1)
            if len(line) > limit]


def format_pages(program: str, pages: list[pathlib.Path], changes: bool) -> list[str]:
    """Returns the problems that remain."""
    problems = []
    for page in pages:
        text = page.read_text()
        formatted = formatted_page(program, text)
        if formatted != text and changes:
            text = formatted
            page.write_text(text)
        elif formatted != text:
            problems.append(f"./dev format would change a program of {page.name}")
        problems += [f"{page.name}:{number}: the line is too long for the site; break it"
                     for number in long_lines(text)]
    return problems


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--check", action="store_true", help="change nothing; fail if something would change")
    arguments = parser.parse_args()

    program = shutil.which("clang-format-19")
    if program is None:
        sys.exit("clang-format-19 was not found (other versions format differently)")
    files = [path for folder in FOLDERS for path in sorted((ROOT / folder).rglob("*.[ch]pp"))]
    problems = format_pages(program, all_pages(), changes=not arguments.check)
    for problem in problems:
        print(problem)
    if not arguments.check:
        return subprocess.run([program, "-i", *files]).returncode or bool(problems)

    run = subprocess.run([program, "--dry-run", "--Werror", *files], stderr=subprocess.PIPE, text=True)
    wrong = {pathlib.Path(line.split(":")[0])
             for line in run.stderr.splitlines() if line.endswith("[-Wclang-format-violations]")}
    if run.returncode != 0 and not wrong:
        sys.exit(run.stderr)
    for path in sorted(wrong):
        print(f"./dev format would change {path.relative_to(ROOT)}")
    print(f"{len(files)} files, {len(wrong)} to change")
    return 1 if wrong or problems or not files else 0


if __name__ == "__main__":
    sys.exit(main())
