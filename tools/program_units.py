# SPDX-License-Identifier: BSL-1.0
"""Joins small programs into one translation unit, so that the compiler reads their headers once.

Each program gets a namespace of its own, and all includes come first. A program then also sees the headers of the
others, so a unit does not show that an include is missing.
"""

import collections.abc
import re
import typing

INCLUDE = re.compile(r"^[ \t]*#[ \t]*include\b.*", re.MULTILINE)
NEEDS_GLOBAL_SCOPE = re.compile(r"""
      ^[ \t]*\#(?![ \t]*include\b)         # A macro would reach the others, and a condition may guard an include.
    | \b(struct|class)\s+(::)?\w+::        # A specialisation lies in a namespace around its template.
    | ^namespace\s+(coterie|std|fmt)\b     # Inside a namespace this would open a new one.
    | ^extern\s+"C"                        # A namespace does not change the name of a C function.
""", re.MULTILINE | re.VERBOSE)
# The one specialisation that pages often have: a codec for a type of the program.
CODEC = re.compile(r"^template <>\nstruct coterie::(?P<template>\w*codec)<(?P<type>\w+)> "
                   r"(?P<body>\{.*\n(?: .*\n|\n)*\};)", re.MULTILINE)


class Program(typing.NamedTuple):
    page: str
    line: int  # The line of the page on which the code starts.
    code: str


def grouped(programs: collections.abc.Sequence[Program]) -> list[list[Program]]:
    """The programs of each unit: first all that a namespace can enclose, then each other one alone."""
    enclosed = [program for program in programs if not NEEDS_GLOBAL_SCOPE.search(CODEC.sub("", program.code))]
    alone = [[program] for program in programs if program not in enclosed]
    return [enclosed, *alone] if enclosed else alone


def enclosed_code(code: str, namespace: str) -> str:
    """A program's code as it stands inside its namespace. Each line keeps its number.

    The body of a codec becomes a plain struct, which sees the names of the program and of the library. The namespace
    is then closed for a specialisation that derives from that struct.
    """
    def moved(codec: re.Match[str]) -> str:
        name = f"{codec['template']}_of_{codec['type']}"
        specialisation = f"coterie::{codec['template']}<{namespace}::{codec['type']}>"
        return (f"namespace codecs {{ using namespace coterie;\nstruct {name} {codec['body']} }} }} "
                f"template <> struct {specialisation} : {namespace}::codecs::{name} {{}}; namespace {namespace} {{")

    return CODEC.sub(moved, INCLUDE.sub("", code))


def unit_text(programs: collections.abc.Sequence[Program]) -> str:
    """The source of a unit. A single program stays as it is; several lie in program_0, program_1 and so on."""
    if len(programs) == 1:
        page, line, code = programs[0]
        return f'#line {line} "{page}"\n{code}'
    includes = []
    bodies = []
    for number, (page, line, code) in enumerate(programs):
        includes += [f'#line {place} "{page}"\n{text}\n' for place, text in enumerate(code.splitlines(), line)
                     if INCLUDE.match(text)]
        namespace = f"program_{number}"
        bodies.append(f'namespace {namespace} {{\n#line {line} "{page}"\n{enclosed_code(code, namespace)}\n}}\n')
    return "".join(includes + bodies)
