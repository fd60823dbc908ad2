# SPDX-License-Identifier: BSL-1.0
"""Headers that can be checked for standing alone in one translation unit.

If b.hpp begins by including a.hpp, then a unit of a.hpp and b.hpp checks both. a.hpp comes first, so it sees nothing
else. b.hpp sees nothing that it would not see alone.
"""

import re

import headers

# The includes of a header up to its first line of code, or its first condition.
LEADING = re.compile(r"(?:\s|//.*|#pragma once|#include .*)*")


def included_first(header: str) -> set[str]:
    """The headers of the library that this one includes, itself or through others, ahead of any code."""
    reached: set[str] = set()
    waiting = [header]
    while waiting:
        leading = LEADING.match((headers.LIBRARY / waiting.pop()).read_text())
        for name in headers.INCLUDE_LINE.findall(leading[0] if leading else ""):
            if name.startswith("coterie/") and (name := name.removeprefix("coterie/")) not in reached:
                reached.add(name)
                waiting.append(name)
    return reached


def include_chains(names: list[str]) -> list[list[str]]:
    """Divides headers into chains, in which each includes first all that stand before it."""
    # Of two headers that include each other, neither is complete before the other.
    reached = {name: headers.reached_from(name) for name in names}
    below = {name: {other for other in included_first(name) if name not in reached.get(other, ())} for name in names}
    chains: list[list[str]] = []
    # The largest go first, since they gain most from not being compiled again.
    for name in sorted(names, key=lambda name: -len(below[name])):
        fitting = [chain for chain in chains if name in below[chain[0]]]
        if fitting:
            min(fitting, key=lambda chain: len(below[chain[0]])).insert(0, name)
        else:
            chains.append([name])
    return chains
