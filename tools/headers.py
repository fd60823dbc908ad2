# SPDX-License-Identifier: BSL-1.0
"""What the header tools share: where the headers are, and what they include."""

import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parent.parent
INCLUDE = ROOT / "include"
LIBRARY = INCLUDE / "coterie"

INCLUDE_LINE = re.compile(r'^\s*#\s*include\s+[<"]([^>"]+)[>"]', re.MULTILINE)


def all_headers():
    """The headers, as paths below include/coterie ("core/error.hpp")."""
    return sorted(path.relative_to(LIBRARY).as_posix() for path in LIBRARY.rglob("*.hpp"))


def includes(header):
    """What a header includes itself, in order."""
    return INCLUDE_LINE.findall((LIBRARY / header).read_text())


def reached_from(header):
    """The headers of the library that one includes, itself or through others, and the header itself."""
    reached, waiting = set(), [header]
    while waiting:
        header = waiting.pop()
        if header not in reached and (LIBRARY / header).exists():
            reached.add(header)
            waiting += [name.removeprefix("coterie/") for name in includes(header) if name.startswith("coterie/")]
    return reached


def version():
    """The three numbers of version.hpp: major, minor, patch."""
    return re.findall(r"define COTERIE_VERSION_\w+ (\d+)", (LIBRARY / "version.hpp").read_text())


def is_internal(header):
    """Whether a header lies in detail/ or impl/, which users do not include."""
    return "/detail/" in header or "/impl/" in header
