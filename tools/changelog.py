# SPDX-License-Identifier: BSL-1.0
"""Reads the releases, and the upgrade steps that edit a program, from CHANGELOG.md."""

import pathlib
import re
import sys
import typing

from snippets import FENCE

RELEASE_ROW = re.compile(r"^\| \[?(\d+\.\d+\.\d+)\b[^|]*\| ([0-9a-f]{7,40}) \|", re.MULTILINE)
REPLACEMENT = re.compile(r"((?:^-.*\n)+)((?:^\+.*\n)*)", re.MULTILINE)


class Release(typing.NamedTuple):
    version: str
    commit: str


class Step(typing.NamedTuple):
    """Replaces a text wherever a program has it."""
    old: str
    new: str


def releases(root: pathlib.Path) -> list[Release]:
    """The rows of the table of releases, the newest first."""
    rows = [Release(*row) for row in RELEASE_ROW.findall((root / "CHANGELOG.md").read_text())]
    if not rows:
        sys.exit("CHANGELOG.md has no table of releases")
    return sorted(rows, key=lambda row: [int(number) for number in row.version.split(".")], reverse=True)


def without_signs(lines: str) -> str:
    return "\n".join(line[1:] for line in lines.splitlines())


def steps_from(release: Release, root: pathlib.Path) -> list[Step]:
    """The steps in the `diff` blocks under "Upgrading from" that release.

    Each run of lines with a minus is one step. The lines with a plus that follow it are its new text.
    """
    text = (root / "CHANGELOG.md").read_text().partition(f"\n### Upgrading from {release.version}\n")[2]
    section = re.split(r"^#{2,3} ", text, flags=re.MULTILINE)[0]
    return [Step(without_signs(old), without_signs(new))
            for block in FENCE.finditer(section) if block[1] == "diff" for old, new in REPLACEMENT.findall(block[2])]
