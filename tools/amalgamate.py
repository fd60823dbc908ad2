#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Writes the library as one file, by default build/coterie.hpp, for Compiler Explorer and quick trials.

The file holds each header that needs the standard library alone, once, without its comments. What
coterie/coterie.hpp includes is always compiled, and by default so are the ADAPTERS. A header of another room is
compiled where the user defines COTERIE_WITH_<ROOM>: all rooms together take a compiler three times as long.
"""

import argparse
import re
import sys

import headers

TARGET = headers.ROOT / "build" / "coterie.hpp"
COMMAND = "python3 tools/amalgamate.py"

# What the first programs use beyond the modules' headers, each with the condition under which it is compiled.
ADAPTERS = {
    "adapt/print": "!defined(COTERIE_WITHOUT_ADAPT)",
    "adapt/with_retry": "!defined(COTERIE_WITHOUT_ADAPT)",
    "adapt/retry_on": "(!defined(COTERIE_WITHOUT_ADAPT) && defined(__cpp_exceptions))",
    "sim/test": "defined(COTERIE_WITH_SIM_TEST)",
    "adapt/sim_retry": "defined(COTERIE_WITH_SIM_TEST)",
}

# A comment, or what may hold the characters of one. A digit separator is no quote.
TOKEN = re.compile(
    r"""(?P<comment>//[^\n]*|/\*.*?\*/)
      | (?:u8|[uUL])?R"(?P<mark>[^(\s]*)\(.*?\)(?P=mark)"
      | "(?:\\.|[^"\\\n])*"
      | '(?:\\.|[^'\\\n])*'
      | \d(?:'?\w)*
      | (?!R")(?!(?:u8|[uUL])R")[A-Za-z_]\w*""", re.VERBOSE | re.DOTALL)
INCLUDE = re.compile(r"#include <(.+)>$")
# Only separate compilation, or a standard library that needs no stand-in, leaves these includes out.
# The single header has them always, but the code of a stand-in keeps its condition.
OPTIONAL_INCLUDE = re.compile(r"#(?:if COTERIE_DETAIL_DEFINITIONS|ifndef __cpp_lib_\w+)\n((?:#include .*\n)+)#endif\n")
STAND_IN = re.compile(r"(#ifndef __cpp_lib_\w+)\n#include <coterie/(.+)>\n#endif\n")
CONDITION = re.compile(r"#\s*(if|endif)")

ABOUT = """\
// coterie {version}: the headers in one file, for Compiler Explorer and quick trials.
// {command} makes this file from include/coterie. Do not edit it.
//
// It holds what <coterie/coterie.hpp> holds, and print.hpp, with_retry.hpp and retry_on.hpp of adapt/ unless
// COTERIE_WITHOUT_ADAPT is defined. Define a macro before the include to get another module:
{macros}
//     #define COTERIE_WITH_SIM_TEST
//
{licence}
"""

# A program may include the usual headers too. Then both must be the same declarations.
GUARD = """\
#if !defined(COTERIE_SINGLE_INCLUDE_ONLY) && __has_include(<coterie/coterie.hpp>)
#include <coterie/coterie.hpp>
#if COTERIE_VERSION_MAJOR != {major} || COTERIE_VERSION_MINOR != {minor} || COTERIE_VERSION_PATCH != {patch}
#error "The single header is coterie {version}, but <coterie/coterie.hpp> is on the include path in another version. \
Use one of the two. Or define COTERIE_SINGLE_INCLUDE_ONLY, and include no <coterie/...> header."
#endif
{umbrellas}#elif defined(COTERIE_SEPARATE_COMPILATION)
#error "The single header has no separate compilation. Do not define COTERIE_SEPARATE_COMPILATION."
#else
"""


def without_comments(text):
    """The code of a header, with at most one empty line between two lines."""
    text = TOKEN.sub(lambda token: " " if token["comment"] else token[0], text)
    text = re.sub(r"[ \t]+$", "", text, flags=re.MULTILINE)
    return re.sub(r"\n{3,}", "\n\n", text).strip("\n")


def macro(room):
    return f"COTERIE_WITH_{room.upper()}"


def condition_of(part: str) -> str:
    """The condition under which a module or an adapter is compiled."""
    return ADAPTERS.get(part, f"defined({macro(part)})")


def rooms():
    """The rooms that are not in coterie.hpp and have a header of their name."""
    return [header.removesuffix(".hpp") for header in headers.all_headers()
            if "/" not in header and header not in {"compiled.hpp", "core.hpp", *headers.reached_from("coterie.hpp")}]


def wanted_by():
    """For each header, the rooms that need it; none for what is always there."""
    wanted = {header: set() for header in headers.reached_from("coterie.hpp")}
    for room in (*ADAPTERS, *rooms()):
        for header in headers.reached_from(f"{room}.hpp"):
            if header not in wanted or wanted[header]:
                wanted.setdefault(header, set()).add(room)
    return {header: frozenset(needed_by) for header, needed_by in wanted.items()}


class Writer:
    """Puts the headers one after another, each line where a preprocessor would meet it."""

    def __init__(self):
        self.text = []
        self.wanted = wanted_by()
        self.written = set()   # headers of the project
        self.included = {}     # for each other header, for which rooms it was included
        self.stand_ins = {}    # for each of them, the condition under which it is needed
        self.open_for = frozenset()

    def switch(self, needed_by):
        """Compiles what follows for these rooms alone, or always where there are none."""
        if needed_by == self.open_for:
            return
        if self.open_for:
            self.text.append("\n#endif\n")
        if needed_by:
            self.text.append(f"\n#if {' || '.join(condition_of(room) for room in sorted(needed_by))}\n")
        self.open_for = needed_by

    def put(self, needed_by, lines, title=""):
        """Writes some lines of a header, and empties the list."""
        code = re.sub(r"\n{3,}", "\n\n", "\n".join(lines)).strip("\n")
        lines.clear()
        if code:
            self.switch(needed_by)
            self.text.append(f"{title}{code}\n")

    def is_included(self, name, needed_by):
        """Whether an earlier #include does for these rooms what one of this name would do here."""
        return any(not rooms or needed_by and needed_by <= rooms for rooms in self.included.get(name, ()))

    def add(self, header):
        """Writes a header, and before it what it includes."""
        if header in self.written:
            return
        self.written.add(header)
        needed_by, lines, depth = self.wanted[header], [], 0
        text = (headers.LIBRARY / header).read_text()
        self.stand_ins.update((name, condition) for condition, name in STAND_IN.findall(text))
        if header in self.stand_ins:
            text = text.replace("\nnamespace ", f"\n{self.stand_ins[header]}\nnamespace ", 1) + "#endif\n"
        text = OPTIONAL_INCLUDE.sub(r"\1", text)
        for line in without_comments(text).splitlines():
            condition, include = CONDITION.match(line), INCLUDE.match(line)
            if condition:
                depth += 1 if condition[1] == "if" else -1
            if include and include[1].startswith("coterie/"):
                if depth:
                    sys.exit(f"error: {header} has '{line}' within #if, which tools/amalgamate.py cannot follow")
                self.put(needed_by, lines)
                self.add(include[1].removeprefix("coterie/"))
            elif include and not depth:
                if not self.is_included(include[1], needed_by):
                    self.included.setdefault(include[1], []).append(needed_by)
                    lines.append(line)
            elif line != "#pragma once":
                lines.append(line)
        self.put(needed_by, lines, f"\n// <coterie/{header}>\n")


def amalgamated() -> str:
    """The text of the single header."""
    numbers = headers.version()
    version = {"version": ".".join(numbers), **dict(zip(("major", "minor", "patch"), numbers))}
    licence = (headers.ROOT / "LICENSE").read_text().strip().splitlines()
    text = ["// SPDX-License-Identifier: BSL-1.0\n", "//\n", ABOUT.format(
        command=COMMAND, macros="\n".join(f"//     #define {macro(room)}" for room in rooms()),
        licence="\n".join(f"// {line}".rstrip() for line in licence), **version),
        "#pragma once\n\n",
        GUARD.format(umbrellas="".join(
            f"#if {condition_of(room)}\n#include <coterie/{room}.hpp>\n#endif\n"
            for room in (*ADAPTERS, *rooms())), **version)]
    writer = Writer()
    for umbrella in ("coterie", *ADAPTERS, *rooms()):
        writer.add(f"{umbrella}.hpp")
    writer.switch(frozenset())
    text += writer.text
    text.append("\n#endif\n")
    return "".join(text)


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--output", type=type(TARGET), default=TARGET, help="the file to write")
    arguments = parser.parse_args()

    text = amalgamated()
    arguments.output.parent.mkdir(parents=True, exist_ok=True)
    arguments.output.write_text(text)
    print(f"wrote {arguments.output}: {len(text.splitlines())} lines, {len(text) // 1000} kB")
    return 0


if __name__ == "__main__":
    sys.exit(main())
