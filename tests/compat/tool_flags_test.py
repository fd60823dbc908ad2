# SPDX-License-Identifier: BSL-1.0
"""Today's programs accept each subcommand and flag of each release (write_tool_flags.py).

A deprecated flag may be hidden from --help, so the test asks the parser. Each command line is wrong on purpose, so that
no program begins its work.
"""

import functools
import itertools
import os
import subprocess
import unittest

from release_build import RELEASES, TODAY

UNKNOWN_FLAG = "--flag-of-no-release"
# CMake names the programs that it left out for lack of a library.
LEFT_OUT = os.environ.get("COTERIE_LEFT_OUT", "").split()


@functools.cache
def answer(program, *words):
    done = subprocess.run([TODAY / program, *words], capture_output=True, text=True, stdin=subprocess.DEVNULL,
                          timeout=60)
    return done.returncode, done.stdout, done.stderr


def has_command(command):
    """The help of an unknown subcommand is that of its parent."""
    if not (TODAY / command[0]).is_file():
        return False
    own = answer(*command, "--help")
    return own[0] == 0 and (len(command) == 1 or own != answer(*command[:-1], "--help"))


def has_flag(command, flag, takes_value):
    """A parser that knows a flag complains of its value first. One that does not only sees a second unknown flag."""
    unknown, without_value = answer(*command, UNKNOWN_FLAG), answer(*command, UNKNOWN_FLAG, flag)
    if takes_value:
        return without_value != unknown
    is_known = answer(*command, UNKNOWN_FLAG, flag + "=neither-yes-nor-no") != unknown
    return is_known and "expected a value" not in without_value[2]


def is_accepted(line):
    words = line.split()
    command = list(itertools.takewhile(lambda word: not word.startswith("-"), words))
    rest = words[len(command):]
    return has_command(command) and (not rest or has_flag(command, rest[0], rest[1:] == ["VALUE"]))


class ToolFlags(unittest.TestCase):
    def test_each_release(self):
        lists = sorted(RELEASES.glob("*/flags.txt"))
        self.assertTrue(lists, f"{RELEASES} has no lists of flags")
        for file in lists:
            for program, lines in itertools.groupby(file.read_text().splitlines(), lambda line: line.split()[0]):
                with self.subTest(release=file.parent.name, program=program):
                    if program in LEFT_OUT:
                        self.skipTest(f"the example {program} is not built")
                    gone = [line for line in lines if not is_accepted(line)]
                    self.assertFalse(gone, "a release had these; keep them, hidden from --help if they are deprecated")

    def test_what_no_program_has_is_noticed(self):
        for line in ["absent", "id absent", "id mint absent", "id explain --absent", "id explain -z VALUE",
                     "id explain --json VALUE", "id explain --kind", "id mint ulid --worker VALUE",
                     "id mint snowflake --lay VALUE", "quorum check --absent VALUE"]:
            with self.subTest(line):
                self.assertFalse(is_accepted(line))

    def test_a_hidden_flag_counts(self):
        self.assertNotIn("--memory", answer("coordinate", "--help")[1])
        self.assertTrue(is_accepted("coordinate --memory"))


if __name__ == "__main__":
    unittest.main()
