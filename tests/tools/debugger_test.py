# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/debugger: gdb prints debugger_values.cpp, and the headers have what coterie.natvis names."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest
import xml.etree.ElementTree

from library import COMPILER

import headers

FOLDER = headers.ROOT / "tools" / "debugger"
VALUES = pathlib.Path(__file__).with_name("debugger_values.cpp")
EXPECTED = re.compile(r"// gdb: (.*)\n.*?\b(\w+)(?:;|\{| =)")


def gdb_can_run():
    """Whether gdb is there and may trace a process, which some containers forbid."""
    if shutil.which("gdb") is None:
        return False
    done = subprocess.run(["gdb", "-nx", "-batch", "-ex", "set debuginfod enabled off", "-ex", "run", "/bin/true"],
                          capture_output=True, text=True, timeout=300)
    return "exited normally" in done.stdout


class Gdb(unittest.TestCase):
    @unittest.skipUnless(gdb_can_run(), "gdb is not installed, or may not trace a process here")
    def test_prints_values(self):
        for standard in "-std=c++20", "-std=c++23":
            with self.subTest(standard):
                self.check_values(standard)

    def check_values(self, standard):
        expected = {name: text for text, name in EXPECTED.findall(VALUES.read_text())}
        self.assertGreater(len(expected), 30)
        with tempfile.TemporaryDirectory() as folder:
            program = f"{folder}/values"
            subprocess.run([COMPILER, standard, "-g", "-O0", f"-I{headers.INCLUDE}", str(VALUES), "-o", program],
                           check=True)
            commands = ["set debuginfod enabled off", "set width 0", f"source {FOLDER / 'coterie_gdb.py'}",
                        "break stop_here", "run", "up", *(f"print {name}" for name in expected), "continue"]
            flags = [word for command in commands for word in ("-ex", command)]
            done = subprocess.run(["gdb", "-nx", "-batch", *flags, program],
                                  capture_output=True, text=True, timeout=300)
        self.assertIn("exited normally", done.stdout, done.stderr)
        printed = dict(zip(expected, re.findall(r"^\$\d+ = (.*)$", done.stdout, re.MULTILINE)))
        for name, text in expected.items():
            start, _, end = text.partition("[...]")  # what stands for more elements
            shown = printed.get(name, done.stderr)
            self.assertEqual(shown if not end else shown[:len(start)] + "[...]" + shown[-len(end):], text, name)


class Natvis(unittest.TestCase):
    def declaring(self, name):
        """The header that declares a type; the name is that of natvis, as coterie::v0::id::ulid."""
        scope, _, own = name.removesuffix("<*>").rpartition("::")
        scope = re.sub("coterie::v0(_cxx20)?", "coterie::inline COTERIE_DETAIL_ABI", scope)
        spaces = {scope, scope.removesuffix("::detail")}  # detail may be opened within
        for header in headers.all_headers():
            text = (headers.LIBRARY / header).read_text()
            if re.search(rf"^(?:class|struct) {own}\b[^;]*\{{", text, re.MULTILINE) and any(
                    f"namespace {space} {{" in text for space in spaces):
                return header
        raise AssertionError(f"no header declares {name}")

    @staticmethod
    def members(type_):
        """The members that the expressions for a type name."""
        expressions = [element.attrib.get("Condition", "") for element in type_.iter()]
        for element in type_.iter():
            shown = element.text or ""
            if element.tag.endswith("}DisplayString"):
                expressions += re.findall(r"\{([^{}]+)\}", shown.replace("{{", "").replace("}}", ""))
            else:
                expressions.append(shown)
        alone = {word for word in expressions if re.fullmatch(r"[a-z]\w*", word)}
        return alone | set(re.findall(r"\b[a-z]\w*_\b|(?<=\.)[a-z]\w*|(?<=->)[a-z]\w*", " ".join(expressions)))

    def test_names_what_the_headers_have(self):
        root = xml.etree.ElementTree.parse(FOLDER / "coterie.natvis").getroot()
        space = "{http://schemas.microsoft.com/vstudio/debugger/natvis/2010}"
        types = root.findall(f"{space}Type")
        self.assertGreater(len(types), 20)
        for type_ in types:
            members = self.members(type_)
            for one in (type_, *type_.findall(f"{space}AlternativeType")):
                name = one.attrib["Name"]
                code = "\n".join((headers.LIBRARY / header).read_text()
                                 for header in headers.reached_from(self.declaring(name)))
                for member in members:
                    with self.subTest(f"{name}: {member}"):
                        self.assertTrue(re.search(rf"[\w>*] {member}(?:;| = |\{{)", code), "no header declares it")


if __name__ == "__main__":
    unittest.main()
