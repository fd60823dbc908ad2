#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Makes the API reference's list of errors. As a program, it checks that each error has a message and a remedy.

The list has each public enum that an `expected` returns as its error, or whose name ends in "errc", or that is in
OTHER_ERRORS. The comment of each value gives the cause, and after "To do:" the remedy. The message is what describe()
returns.
"""

import collections.abc
import re

import headers

OTHER_ERRORS = {"replication::outcome", "replication::refusal"}
INTRODUCTION = """# Errors

A call that can fail returns [`expected<T, E>`](../docs/core.md#error-handling), where `E` is one of these enums or a
struct that holds one. `to_string(error)` returns the message. Each enum is in the namespace of its module, and those of
`core` are in `coterie` itself.
"""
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
            name = f"[`{enum}`]({header}.rst)"
            for above, value, behind in VALUE.findall(values):
                cause, _, remedy = " ".join(re.sub("///<?", "", above + behind).split()).partition(" To do: ")
                if not remedy:
                    raise ValueError(f'{header}: the comment of {enum}::{value} does not say "To do: ..."')
                cells = (f"{name} `{value}`", message_of(enum, value, text), cause, remedy[0].upper() + remedy[1:])
                yield "| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n"
                name = f"`{enum}`"


def page() -> str:
    """The Markdown of the list, with links that start in the folder of the reference."""
    text = "".join((headers.LIBRARY / header).read_text() for header in headers.all_headers())
    wanted = {*re.findall(r"\bexpected<[^;{]*?, (?:\w+::)*(\w+)>", text), *OTHER_ERRORS}
    modules: dict[str, str] = collections.defaultdict(str)
    for header in headers.all_headers():
        if not headers.is_internal(header):
            modules[header.partition("/")[0]] += "".join(rows_of(header, wanted))
    head = "| enum and value | message | cause | remedy |\n|---|---|---|---|\n"
    return INTRODUCTION + "".join(f"\n## {module}\n\n{head}{rows}" for module, rows in modules.items() if rows)


if __name__ == "__main__":
    page()
