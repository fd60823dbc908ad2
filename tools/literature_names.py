# SPDX-License-Identifier: BSL-1.0
"""Finds the names that the literature has for our classes, such as OR-Set for `or_set`.

The guide of a module is their only list. A hyphenated name in it belongs to the class that is spelled alike.
"""

import collections.abc
import re

from snippets import FENCE

HYPHENATED = re.compile(r"\b[A-Z0-9]+-[A-Z][a-z]+\b")


def class_of(name: str) -> str:
    # An identifier cannot begin with a digit, as 2P-Set does.
    return name.replace("2P", "two_phase").replace("-", "_").lower()


def names_in(guide: str, classes: collections.abc.Set[str]) -> dict[str, str]:
    """The literature's name for each of these classes that has one in the guide."""
    return {class_of(name): name for name in HYPHENATED.findall(FENCE.sub("", guide)) if class_of(name) in classes}


def with_index_entries(guide: str, names: collections.abc.Iterable[str]) -> str:
    """Adds an index entry above the first paragraph that has each name.

    Sphinx's full-text search would split OR-Set into the stop word "or" and "set". It matches an index entry whole.
    """
    for name in names:
        prose = FENCE.sub(lambda block: re.sub(r".", " ", block[0]), guide)
        before, separator, _ = prose[:prose.index(name)].rpartition("\n\n")
        start = len(before + separator)
        guide = f"{guide[:start]}```{{index}} ! {name}\n```\n\n{guide[start:]}"
    return guide
