# SPDX-License-Identifier: BSL-1.0
"""The --help of each tool and subcommand has a description, the default of each option, and an example that works."""

import functools
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = pathlib.Path(os.environ.get("COTERIE_EXAMPLES", ROOT / "build/test/examples/bin")).resolve()
TOOLS = sorted(main.parent.name for main in ROOT.glob("examples/*/main.cpp"))
# The examples of these tools start or need servers on fixed ports, so the test only reads them.
NEED_SERVERS = {"coordinate", "kv", "payments"}
# CMake names the programs that it left out for lack of a library.
LEFT_OUT = os.environ.get("COTERIE_LEFT_OUT", "").split()
WIDEST_LINE = 100


@functools.cache
def help_of(command, called_as=None):
    tool, *subcommands = command.split()
    return subprocess.run([called_as or tool, *subcommands, "--help"], executable=PROGRAMS / tool, check=True,
                          capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=60).stdout


def with_subcommands(command):
    """Yields a command and all commands below it, as "id", "id mint" and "id mint ulid"."""
    yield command
    section = help_of(command).partition("\nSubcommands:\n")[2].partition("\n\n")[0]
    for name in re.findall(r"^  (\S+)", section, re.MULTILINE):
        yield from with_subcommands(f"{command} {name}")


def description_in(text):
    return text.partition("\nUsage: ")[0].strip()


def example_in(text):
    """Returns the indented lines after "Example:" if they end the text, and otherwise an empty string."""
    found = re.search(r"^Example:\n((?:  \S.*\n)+)\Z", text, re.MULTILINE)
    return found[1] if found else ""


def options_with_values(text):
    """Returns the entry of each option and positional argument that takes a value, joined into one line."""
    entries = text.partition("\nUsage: ")[2].partition("\nSubcommands:\n")[0].partition("\nExample:\n")[0]
    # One space follows the name of an option with a value. A flag has two or more, or the end of the line.
    return [" ".join(entry.split()) for entry in re.findall(r"^  \S+ \S.*(?:\n   .*)*", entries, re.MULTILINE)]


def states_default(entry):
    return re.search(r"\bdefault \S|\bREQUIRED\b|; required\b", entry) is not None


def calls(example, command):
    """Returns whether a line of an example, or a stage of its pipeline, begins with the command."""
    return re.search(rf"(^  |\| ){re.escape(command)}( |$)", example, re.MULTILINE) is not None


class Help(unittest.TestCase):
    def check_each_command(self, check, tools=TOOLS):
        for tool in tools:
            with self.subTest(tool):
                if tool in LEFT_OUT:
                    self.skipTest(f"the example {tool} is not built")
                for command in with_subcommands(tool):
                    with self.subTest(command):
                        check(command, help_of(command))

    def test_the_walk_reaches_every_depth(self):
        self.assertIn("id mint snowflake", with_subcommands("id"))

    def test_a_missing_default_is_noticed(self):
        text = ("Tests.\nUsage: tool\n\nOptions:\n  --flag          is no value\n  --size NUMBER   in bytes\n"
                "  --wait TIME     in ms;\n                  default 5\n")
        entries = options_with_values(text)
        self.assertEqual(entries, ["--size NUMBER in bytes", "--wait TIME in ms; default 5"])
        self.assertEqual([states_default(entry) for entry in entries], [False, True])

    def test_the_description_begins_with_a_sentence(self):
        def check(command, text):
            self.assertRegex(description_in(text), r"\A[A-Z][^.]* [^.]*\.(\s|\Z)")

        self.check_each_command(check)

    def test_each_option_states_its_default(self):
        def check(command, text):
            self.assertEqual([entry for entry in options_with_values(text) if not states_default(entry)], [])

        self.check_each_command(check)

    def test_it_ends_with_an_example_of_that_command(self):
        def check(command, text):
            self.assertTrue(calls(example_in(text), command), text)

        self.check_each_command(check)

    def test_the_example_names_the_tool_as_it_was_called(self):
        def check(command, text):
            tool = command.split()[0]
            for prefix in ("coterie-", "build/examples/bin/"):
                example = example_in(help_of(command, prefix + tool))
                self.assertTrue(calls(example, prefix + command), example)
                self.assertEqual([name for name in TOOLS if calls(example, name)], [], example)

        self.check_each_command(check)

    def test_the_example_leaves_out_a_folder_that_is_too_long_or_needs_quotes(self):
        for folder in ("/long" * 20, "my tools"):
            with self.subTest(folder):
                self.assertEqual(example_in(help_of("id layouts", f"{folder}/coterie-id")), "  coterie-id layouts\n")

    def test_each_tool_prints_the_version_of_the_library(self):
        header = (ROOT / "include/coterie/version.hpp").read_text()
        version = ".".join(re.findall(r"#define COTERIE_VERSION_\w+ (\d+)", header))

        def check(command, text):
            if command in TOOLS:
                printed = subprocess.run([command, "--version"], executable=PROGRAMS / command, check=True,
                                         capture_output=True, text=True, timeout=60).stdout
                self.assertEqual(printed, f"{command} (coterie) {version}\n")
                self.assertIn("--version", text)

        self.check_each_command(check)

    def test_no_line_is_too_wide(self):
        def check(command, text):
            installed = help_of(command, "coterie-" + command.split()[0])
            self.assertEqual([line for line in (text + installed).splitlines() if len(line) > WIDEST_LINE], [])

        self.check_each_command(check)

    def test_the_examples_without_servers_run(self):
        def check(command, text):
            example = example_in(text)
            self.assertNotEqual(example, "")
            documented = re.search(r"The example [^.]* exits with status (\d+)", " ".join(text.split()))
            environment = {**os.environ, "PATH": f"{PROGRAMS}{os.pathsep}{os.environ['PATH']}"}
            with tempfile.TemporaryDirectory(prefix="coterie_") as folder:
                # An example may read the checkout's test data.
                (pathlib.Path(folder) / "tests").symlink_to(ROOT / "tests")
                done = subprocess.run(["bash", "-e", "-o", "pipefail", "-c", example], cwd=folder, env=environment,
                                      capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=300)
            self.assertEqual(done.returncode, int(documented[1]) if documented else 0, done.stderr)
            self.assertNotEqual(done.stdout, "")

        self.check_each_command(check, [tool for tool in TOOLS if tool not in NEED_SERVERS])


if __name__ == "__main__":
    unittest.main()
