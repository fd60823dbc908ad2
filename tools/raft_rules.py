#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks the tables of rules in docs/architecture.md: each rule links to a function that its file defines."""

import collections.abc
import pathlib
import re
import sys

from headers import ROOT

PAGE = ROOT / "docs/architecture.md"
SECTION = re.compile(r"^## [^\n]* rules in the code\n(.*?)(?=^## |\Z)", re.MULTILINE | re.DOTALL)
RULE = re.compile(r"^\| (?!rule )(.*?) \|(.*)", re.MULTILINE)
FUNCTION_LINK = re.compile(r"\[`(\w+)`\]\(([^)]+)\)")


def defines(source: str, function: str) -> bool:
    """Whether a file has the body of a function, in a class or outside. A call has no result type before it."""
    result_type = r"^ {0,4}(?!return |else )[\w\[][^\n=(]*?"
    name = re.escape(function)
    pattern = rf"(?:{result_type}[ &*](?:\w+::)*|^\w.*::){name}\([^;{{]*\{{"
    return re.search(pattern, source, re.MULTILINE) is not None


def problems(page: pathlib.Path) -> collections.abc.Iterator[str]:
    rules = RULE.findall("".join(SECTION.findall(page.read_text())))
    if not rules:
        yield "the tables of rules are missing"
    for rule, columns in rules:
        links = FUNCTION_LINK.findall(columns)
        if not links:
            yield f'the rule "{rule}" links to no function'
        for function, target in links:
            file = page.parent / target
            if not file.is_file() or not defines(file.read_text(), function):
                yield f"{target} does not define {function}"


def main() -> int:
    found = list(problems(PAGE))
    for problem in found:
        print(f"{PAGE.relative_to(ROOT)}: {problem}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
