#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Builds the example programs of a release and adds tests/data/releases/<commit>/flags.txt, for tool_flags_test.py.

The list comes from --help. A line has a program and its subcommands, then perhaps a flag, then VALUE if the flag takes
one. A list that exists is never replaced.
"""

import argparse
import re
import subprocess

from release_build import RELEASES, build_release


def lines_of(programs, command):
    yield " ".join(command)
    text = subprocess.run([programs / command[0], *command[1:], "--help"], capture_output=True, text=True,
                          check=True).stdout
    for names, value in re.findall(r"^  (-\S+)( (?!Needs:|Excludes:)\S)?", text, re.MULTILINE):
        for name in names.split(","):
            if name not in ("-h", "--help"):
                yield " ".join([*command, name]) + (" VALUE" if value else "")
    section = text.partition("\nSubcommands:\n")[2].partition("\n\n")[0]
    for subcommand in re.findall(r"^  (\S+)", section, re.MULTILINE):
        yield from lines_of(programs, [*command, subcommand])


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the release, as ec43dc4")
    commit = parser.parse_args().commit
    programs = build_release(commit, "examples")
    names = {main.parent.name for main in (programs.parents[2] / "source/examples").glob("*/main.cpp")}
    lines = [line for name in sorted(names) for line in lines_of(programs, [name])]
    (RELEASES / commit).mkdir(parents=True, exist_ok=True)
    with (RELEASES / commit / "flags.txt").open("x") as file:
        file.writelines(line + "\n" for line in lines)


if __name__ == "__main__":
    main()
