#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Fails if a module's test program has a case that no CTest entry runs. Hidden cases do not count.
It also fails if an entry has no timeout.

CMake chooses the entries by reading the tags in the sources (cmake/module_tests.cmake). This asks the programs instead.

usage: unreached_tests.py <ctest> <build folder>
"""

import json
import pathlib
import subprocess
import sys
import tempfile


def cases_of(command: list[str]) -> set[str]:
    """The names of the cases that a command would run. Catch2 2 and 3 list them by different options."""
    for options in ["--list-test-names-only"], ["--list-tests", "--verbosity", "quiet"]:
        ran = subprocess.run([*command, *options], capture_output=True, text=True)
        if "Unrecognised token" not in ran.stderr:
            break
    return set(ran.stdout.splitlines())


def main() -> int:
    ctest, build = sys.argv[1], pathlib.Path(sys.argv[2]).resolve()
    # CTest writes its log where it starts, and must not replace that of the run which called this.
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{build}")\n')
        listed = subprocess.run([ctest, "--show-only=json-v1"], cwd=folder, capture_output=True, check=True).stdout
    entries = json.loads(listed)["tests"]
    unlimited = [test["name"] for test in entries if all(each["name"] != "TIMEOUT" for each in test["properties"])]
    for name in unlimited:
        print(f"error: {name} has no timeout; add it by coterie_add_test")
    commands = [test["command"] for test in entries if "command" in test]
    reached = {case for command in commands if command[0].endswith("_tests") for case in cases_of(command)}
    present = {case for program in build.glob("tests/*_tests") for case in cases_of([str(program), "~[.]"])}
    for case in sorted(present - reached):
        print(f"error: no entry runs this case: {case}")
    print(f"{len(present)} cases, {len(present - reached)} not reached")
    return 1 if unlimited or present - reached or not present else 0


if __name__ == "__main__":
    sys.exit(main())
