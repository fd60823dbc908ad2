#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Copies the headers of a module, and patches the mutants of tests/<module>/mutants.txt into the copies.

A patch quotes code of the module, and marks what it inserts as `git diff --word-diff` does:

    if (term_of(index) != term_ {+&& !@commits_old_term+}) return false;

`@name` is true while a test runs that mutant (tests/support/mutants.hpp), and `@` alone while it runs any. A patch
only inserts, and must change nothing while no mutant runs. Indented lines continue a patch, and `#` begins a comment.
White space does not count. It is an error if the module does not have the quoted code exactly once.

The copies keep their line numbers. OUT/all_mutants.hpp lists the names, for a test that tries them all. Without
such a test, each name must occur in a test of the module.
"""

import argparse
import pathlib
import re
import sys

from headers import LIBRARY, ROOT

PATCH = re.compile(r"^[^#\s].*(?:\n[ \t]+.*)*", re.MULTILINE)
INSERTION = re.compile(r"\{\+(.*?)\+\}", re.DOTALL)
PRAGMA = "#pragma once\n\n"


def pattern_of(patch: str) -> str:
    """A regular expression for the code that a patch quotes, with an empty group at each insertion."""
    quotes = INSERTION.split(patch)[::2]
    return "()".join(r"\s*".join(map(re.escape, re.findall(r"\w+|\S", quote))) + r"\s*" for quote in quotes)


def switched(code: str) -> str:
    """Inserted code as C++, on one line."""
    code = re.sub(r"@(\w+)", r'::coterie::test::is_mutant("\1")', " ".join(code.split()))
    return f" {code.replace('@', '::coterie::test::is_mutant()')} "


def problem_of(patch: str, places: list[str]) -> str | None:
    """Why a patch cannot be applied, if the code that it quotes is in these headers."""
    parts = INSERTION.split(patch)
    if len(parts) == 1 or any("{+" in part for part in parts):
        return "expected insertions, each from {+ to +}"
    if any("//" in code for code in parts[1::2]):
        return "a comment in an insertion would hide the rest of its line"
    if len(places) != 1:
        return f"the code of this patch occurs {len(places)} times, not once {sorted(set(places))}"
    return None


def mutated(texts: dict[str, str], patches: str) -> dict[str, str]:
    """The texts of some headers with all patches. Raises ValueError for a patch that does not apply."""
    insertions: dict[str, list[tuple[int, str]]] = {name: [] for name in texts}
    for found in PATCH.finditer(patches):
        patch = found[0]
        # A match begins at code, so that the white space before it does not make it several.
        pattern = re.compile(r"(?=\S)" + pattern_of(patch))
        places = [(name, match) for name, text in texts.items() for match in pattern.finditer(text)]
        if problem := problem_of(patch, [name for name, _ in places]):
            raise ValueError(f"{len(patches[:found.start()].splitlines()) + 1}: {problem}:\n{patch}")
        name, match = places[0]
        for group, code in enumerate(INSERTION.findall(patch), 1):
            place = match.start(group)
            # After code, the insertion stays on its line: the next line may be a directive or a comment.
            insertions[name].append((match.start() + len(texts[name][match.start():place].rstrip()), switched(code)))
    copies = dict(texts)
    for name, own in insertions.items():
        for place, code in reversed(sorted(own, key=lambda insertion: insertion[0])):
            copies[name] = copies[name][:place] + code + copies[name][place:]
        if own:
            copies[name] = copies[name].replace(PRAGMA, '#pragma once\n#include "support/mutants.hpp"\n', 1)
    return copies


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("module", choices=sorted(path.parent.name for path in ROOT.glob("tests/*/mutants.txt")))
    parser.add_argument("out", metavar="OUT", type=pathlib.Path, help="its folder coterie/<module> is replaced")
    arguments = parser.parse_args()
    if (arguments.out / "coterie").resolve() == LIBRARY:
        parser.error("OUT must not be the folder of the shipped headers")

    tests = ROOT / "tests" / arguments.module
    patches = (tests / "mutants.txt").read_text()
    texts = {f"coterie/{path.relative_to(LIBRARY).as_posix()}": path.read_text()
             for path in (LIBRARY / arguments.module).rglob("*.hpp")}
    try:
        copies = mutated(texts, patches)
    except ValueError as error:
        sys.exit(f"{tests / 'mutants.txt'}:{error}")

    names = list(dict.fromkeys(re.findall(r"@(\w+)", " ".join(PATCH.findall(patches)))))
    sources = re.sub(r"//.*", "", "".join(path.read_text() for path in tests.rglob("*_test.cpp")))
    unused = [name for name in names if f'"{name}"' not in sources and "<all_mutants.hpp>" not in sources]
    if unused:
        sys.exit(f"{tests / 'mutants.txt'}: no test runs {', '.join(unused)}")
    quoted = ", ".join(f'"{name}"' for name in names)
    copies["all_mutants.hpp"] = f"#pragma once\ninline constexpr const char* all_mutants[] = {{{quoted}}};\n"

    # A copy of a header that has since been removed would hide that from the compiler.
    for path in (arguments.out / "coterie" / arguments.module).rglob("*.hpp"):
        if path.relative_to(arguments.out).as_posix() not in copies:
            path.unlink()
    for name, text in copies.items():
        path = arguments.out / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


if __name__ == "__main__":
    main()
