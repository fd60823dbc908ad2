#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Writes the tables of docs/errors.md, between the lines `<!-- errors -->` and `<!-- end of errors -->`.

They list each public enum that an `expected` returns as its error, or whose name ends in "errc", or that the first
line names after "errors". The comment of each value gives the cause, and after "To do:" the remedy. The message is what
describe() returns.

Without --update it changes nothing, and fails if the tables are not what the headers say.
"""

import argparse
import collections.abc
import re
import sys

import headers

PAGE = headers.ROOT / "docs/errors.md"
TABLES = re.compile(r"^(<!-- errors(.*?) -->\n).*?^(?=<!-- end of errors -->$)", re.MULTILINE | re.DOTALL)
DETAILS = re.compile(r"^namespace detail \{.*?^\}  // namespace detail|^// --- details.*", re.MULTILINE | re.DOTALL)
ENUM = re.compile(r"^enum class (\w+)[^{;]*\{\n(.*?)^\};", re.MULTILINE | re.DOTALL)
VALUE = re.compile(r"((?:^ +/// .*\n)*)^ +(\w+)(?: = \w+)?,(?: +(///<.*\n(?: +///<.*\n)*))?", re.MULTILINE)


def message_of(enum: str, value: str, text: str) -> str:
    """What describe() returns. For an enum with one value it has no switch."""
    function = re.search(rf"\bdescribe\({enum}\b.*?^(?:\}}|\[\[|//|$)", text, re.MULTILINE | re.DOTALL)
    body = function[0] if function else ""
    message = re.search(rf'case {enum}::{value}:\s*return((?:\s*"[^"]*")+)' if "switch" in body else '("[^"]*")', body)
    if not message:
        raise ValueError(f"describe() has no message for {enum}::{value}")
    return "".join(re.findall(r'"([^"]*)"', message[1]))


def rows_of(header: str, wanted: set[str]) -> collections.abc.Iterator[str]:
    module, text = header.partition("/")[0], (headers.LIBRARY / header).read_text()
    for enum, values in ENUM.findall(DETAILS.sub("", text)):
        if enum.endswith("errc") or enum in wanted or f"{module}::{enum}" in wanted:
            name = f"[`{enum}`](../include/coterie/{header})"
            for above, value, behind in VALUE.findall(values):
                cause, _, remedy = " ".join(re.sub("///<?", "", above + behind).split()).partition(" To do: ")
                if not remedy:
                    raise ValueError(f'{header}: the comment of {enum}::{value} does not say "To do: ..."')
                cells = (f"{name} `{value}`", message_of(enum, value, text), cause, remedy[0].upper() + remedy[1:])
                yield "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"
                name = f"`{enum}`"


def tables(more: list[str]) -> str:
    text = "".join((headers.LIBRARY / header).read_text() for header in headers.all_headers())
    wanted = {*re.findall(r"\bexpected<[^;{]*?, (?:\w+::)*(\w+)>", text), *more}
    modules: dict[str, str] = collections.defaultdict(str)
    for header in headers.all_headers():
        if not headers.is_internal(header):
            modules[header.partition("/")[0]] += "".join(rows_of(header, wanted))
    return "".join(f"\n## {module}\n\n| enum and value | message | cause | remedy |\n|---|---|---|---|\n{rows}"
                   for module, rows in modules.items() if rows) + "\n"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--update", action="store_true", help="write the tables")
    updates = parser.parse_args().update
    old = PAGE.read_text()
    new = TABLES.sub(lambda match: match[1] + tables(match[2].split()), old)
    if updates:
        PAGE.write_text(new)
    elif new != old:
        print("docs/errors.md differs from the headers; run: ./dev generate")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
