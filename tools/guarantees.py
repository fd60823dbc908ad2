#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks docs/guarantees.md: each module has a table, and each row has four cells and names tests that exist.

A section covers the modules whose headers it links to above its table. The last cell of a row is
[label](../tests/file): "name of the test case", or several of these joined by "; ".
"""

import argparse
import collections.abc
import pathlib
import re
import sys

from headers import ROOT

PAGE = "docs/guarantees.md"
TABLE_HEAD = re.compile(r"^\| promise \| assumes \| if the assumption fails \| test \|\n\|[-| ]+\n", re.MULTILINE)
MODULE_LINK = re.compile(r"\]\(\.\./include/coterie/(\w+)")
NAMED_TEST = re.compile(r'\[[^\]]+\]\(([^)]+)\): "((?:[^"\\]|\\.)+)"(?:; |$|(?= \|))')
# The formatter splits a long name into several literals.
CATCH_CASE = re.compile(r'^(?:TEMPLATE_(?:LIST_)?)?TEST_CASE\(((?:\s*"(?:[^"\\]|\\.)*")+)', re.MULTILINE)
PYTHON_CASE = re.compile(r"^ +(?:async )?def (test\w*)\(", re.MULTILINE)


def cases_in(file: pathlib.Path) -> list[str]:
    """The names of the test cases that a file defines."""
    if file.suffix == ".py":
        return PYTHON_CASE.findall(file.read_text())
    return [re.sub(r'"\s+"', "", literals.strip())[1:-1] for literals in CATCH_CASE.findall(file.read_text())]


def problems_of_row(row: str, root: pathlib.Path) -> collections.abc.Iterator[str]:
    cells = [cell.strip().replace(r"\|", "|") for cell in re.split(r"(?<!\\)\|", row)[1:-1]]
    if len(cells) != 4 or not all(cells):
        yield f"this row does not have four cells with text: {row}"
        return
    if NAMED_TEST.sub("", cells[3]):
        yield f'the row "{cells[0]}" does not name its tests as [label](file): "case"'
    for target, case in NAMED_TEST.findall(cells[3]):
        file = (root / PAGE).parent / target
        if not file.is_file():
            yield f"{target} does not exist"
        elif case not in cases_in(file):
            yield f'{target} has no test case "{case}"'


def problems(text: str, root: pathlib.Path, is_whole_page: bool = True) -> collections.abc.Iterator[str]:
    uncovered = {folder.name for folder in (root / "include/coterie").iterdir() if folder.is_dir()}
    for section in re.split(r"^## ", text, flags=re.MULTILINE)[1:]:
        introduction, *tables = TABLE_HEAD.split(section)
        # A table with another head would otherwise escape the check.
        if re.search(r"^\|", introduction, re.MULTILINE):
            yield f'the table of "{section.splitlines()[0]}" has other columns'
        rows = [line for table in tables for line in table.splitlines() if line.startswith("|")]
        for row in rows:
            yield from problems_of_row(row, root)
        if rows:
            uncovered -= set(MODULE_LINK.findall(introduction))
    if is_whole_page:
        yield from (f"the module {module} has no table" for module in sorted(uncovered))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("page", nargs="?", type=pathlib.Path, default=ROOT / PAGE,
                        help="a draft of some sections. Its links start in docs/, and it need not cover every module")
    page = parser.parse_args().page
    found = list(problems(page.read_text(), ROOT, is_whole_page=page.resolve() == ROOT / PAGE))
    for problem in found:
        print(f"{page.name}: {problem}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
