# SPDX-License-Identifier: BSL-1.0
"""Joins the C++ files of a folder into one translation unit for clang-tidy, which then parses their includes once.

Some checks look only at the main file, so the unit holds the text of the sources and does not include them. It still
hides a wrong include that is right for another source, and whatever those checks would find in a header.
"""

import collections
import pathlib
import re

from program_units import INCLUDE

# Folders with fewer files share the unit of their parent, since the library's headers would take most of their time.
SMALLEST_UNIT = 8

STAYS_ALONE = re.compile(r"""
      ^\#define\b                                # A macro would reach the other files.
    | ^\#if.*\n(?:(?!\#endif).*\n)*?\#include    # The include would lose its condition.
    | ^\#include\ ".*\.cpp"                      # That file may be in the unit already.
    | ^extern\ "C"                               # A namespace does not change the name of a C function.
    | ^namespace\ nlohmann\b                     # Its serializers would reach the other files.
""", re.MULTILINE | re.VERBOSE)
ADDS_TO_A_NAMESPACE = re.compile(r"^(namespace (coterie|std)\b|(template.* )?struct (coterie|std)::)", re.MULTILINE)


def has_main(text: str) -> bool:
    return "\nint main(" in text


def stays_alone(text: str) -> bool:
    return bool(STAYS_ALONE.search(text) or has_main(text) and ADDS_TO_A_NAMESPACE.search(text))


def folder_of(file: str, depth: int) -> str:
    return "/".join(file.split("/")[:-1][:depth])


def grouped(root: pathlib.Path, files: list[str]) -> list[list[str]]:
    """The files of each unit, largest unit first. A module of the tests is a unit, and so is an example."""
    folder_sizes = collections.Counter(folder_of(file, 2) for file in files)
    units = collections.defaultdict(list)
    for file in files:
        if file.endswith(".cpp") and stays_alone((root / file).read_text()):
            unit = file
        elif folder_sizes[folder_of(file, 2)] < SMALLEST_UNIT:
            unit = folder_of(file, 1)
        else:
            unit = folder_of(file, 2)
        units[unit].append(file)
    return sorted(units.values(), key=len, reverse=True)


def unit_text(root: pathlib.Path, files: list[str]) -> str:
    includes = [f'#include "{root / file}"  // IWYU pragma: keep' for file in files if file.endswith(".hpp")]
    enclosed = []
    shared = []
    for number, file in enumerate(file for file in files if file.endswith(".cpp")):
        text = (root / file).read_text()
        includes += INCLUDE.findall(text)
        body = INCLUDE.sub("", text)
        # Test files and programs reuse names, so each gets a namespace, as in the build (cmake/units.cmake).
        if (file.endswith("_test.cpp") or has_main(text)) and not ADDS_TO_A_NAMESPACE.search(text):
            enclosed.append(f"namespace file_{number} {{\n{body}}}")
        else:
            shared.append(body)
    return "\n".join([*dict.fromkeys(includes), *enclosed, *shared, ""])
