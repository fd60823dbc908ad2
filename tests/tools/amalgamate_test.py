# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/amalgamate.py: the single header holds the code of the headers, and programs can use it."""

import concurrent.futures
import os
import pathlib
import re
import subprocess
import tempfile
import unittest

from library import COMPILER, library

import amalgamate
import headers

# One program of two files. Each file includes HEADERS.
FIRST = """
HEADERS
#include <cstdio>

std::string text_of(const coterie::crdt::or_set<int>& set, const coterie::id::ulid& id);

int main() {
    coterie::crdt::or_set<int> set;
    if (!set.add(coterie::causality::replica_id{1}, 42)) {
        return 1;
    }
    std::puts(text_of(set, coterie::id::ulid{}).c_str());
}
"""
SECOND = """
HEADERS
#include <string>

std::string text_of(const coterie::crdt::or_set<int>& set, const coterie::id::ulid& id) {
    return id.to_string() + ' ' + std::to_string(set.size()) + ' ' + std::to_string(set.contains(42));
}
"""
OUTPUT = "00000000000000000000000000 1 1\n"
SINGLE = "#include <coterie.hpp>"
# What the single header holds without a macro, and what COTERIE_WITH_SIM_TEST adds.
BY_DEFAULT = ["coterie", "adapt/print", "adapt/with_retry", "adapt/retry_on"]
SIM_TEST = ["sim/test", "adapt/sim_retry"]


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(command)}\n{done.stderr[:4000]}")
    return done.stdout


class SingleHeader(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(cls.folder.cleanup)
        cls.path = pathlib.Path(cls.folder.name)
        (cls.path / "single").mkdir()
        cls.text = amalgamate.amalgamated()
        (cls.path / "single" / "coterie.hpp").write_text(cls.text)

    def compiler(self, name, text, *flags):
        """Runs the compiler on a source."""
        source = self.path / name
        source.write_text(text)
        return run(COMPILER, "-std=c++23", str(source), *flags)

    def tokens(self, name, text, folder):
        """What the preprocessor makes of a source. Assertions are left out, and so are file names and line numbers."""
        return self.compiler(name, text, "-E", "-P", "-DCOTERIE_ASSERT(...)=0", "-D__FILE__=0", "-D__LINE__=0",
                             "-DCOTERIE_DETAIL_REQUIRE_VALID(options)=options", f"-I{folder}").split()

    def code_is_the_same(self, rooms):
        asked = [header for room in rooms for header in (SIM_TEST if room == "sim_test" else [room])]
        usual = "".join(f"#include <coterie/{header}.hpp>\n" for header in (*BY_DEFAULT, *asked))
        single = "".join(f"#define {amalgamate.macro(room)}\n" for room in rooms) + SINGLE
        name = "_".join(rooms[:2])
        return (self.tokens(f"{name}_usual.cpp", usual, headers.INCLUDE),
                self.tokens(f"{name}_single.cpp", single, self.path / "single"))

    def test_holds_the_code_of_the_headers(self):
        rooms = ["sim_test", *amalgamate.rooms()]
        self.assertIn("sim", rooms)
        cases = [[], rooms, *([room] for room in rooms)]
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            for case, (usual, single) in zip(cases, pool.map(self.code_is_the_same, cases)):
                if len(case) == 1:  # a room alone may come in another order
                    usual.sort()
                    single.sort()
                self.assertTrue(usual == single, f"other code for the rooms {case}")

    def test_two_files_of_a_program_can_include_it(self):
        single = f"-I{self.path / 'single'}"
        for name, text, header, flag in (
                ("first.cpp", FIRST, SINGLE, single),
                ("second.cpp", SECOND, SINGLE, single),
                ("usual.cpp", SECOND, "#include <coterie/coterie.hpp>", f"-I{headers.INCLUDE}")):
            self.compiler(name, text.replace("HEADERS", header), flag, "-c", "-o", str(self.path / f"{name}.o"))
        for second in ("second.cpp", "usual.cpp"):
            program = str(self.path / "program")
            run(COMPILER, str(self.path / "first.cpp.o"), str(self.path / f"{second}.o"), "-o", program)
            self.assertEqual(run(program), OUTPUT)

    def test_compiles_as_cxx20(self):
        flags = f"-I{self.path / 'single'}", "-std=c++20"
        second, program = str(self.path / "second_cxx20.o"), str(self.path / "program_cxx20")
        self.compiler("second_cxx20.cpp", SECOND.replace("HEADERS", SINGLE), *flags, "-c", "-o", second)
        self.compiler("first_cxx20.cpp", FIRST.replace("HEADERS", SINGLE), *flags, second, "-o", program)
        self.assertEqual(run(program), OUTPUT)

    def test_compiles_the_programs_of_the_readme(self):
        programs = re.findall(r"```cpp\n(.*?)```", (headers.ROOT / "README.md").read_text(), re.DOTALL)
        self.assertTrue(programs)
        for program in programs:
            text = re.sub(r"#include <coterie/.+>", SINGLE, program)
            if "sim::test" in program:
                text = f"#define COTERIE_WITH_SIM_TEST\n{text}"
            if "consensus::" in program:
                text = f"#define COTERIE_WITH_CONSENSUS\n#define COTERIE_WITH_SIM\n{text}"
            self.compiler("readme.cpp", text, f"-I{self.path / 'single'}", "-fsyntax-only")

    def test_adapters_can_be_left_out(self):
        flags = f"-I{self.path / 'single'}", "-fsyntax-only"
        self.compiler("bare.cpp", SINGLE, *flags, "-fno-exceptions", "-fno-rtti")
        text = f"{SINGLE}\nusing namespace coterie;\nint adapt();\nint result = adapt();\n"
        self.compiler("own_name.cpp", text, *flags, "-DCOTERIE_WITHOUT_ADAPT")

    def test_stands_beside_the_usual_headers(self):
        text = f"#include <coterie/id/ulid.hpp>\n{SINGLE}\n#include <coterie/core/text.hpp>\n"
        flags = f"-I{self.path / 'single'}", f"-I{headers.INCLUDE}", "-fsyntax-only"
        self.compiler("beside.cpp", text, *flags)
        other = self.text.replace("COTERIE_VERSION_MAJOR != ", "7 != ")
        (self.path / "other").mkdir()
        (self.path / "other" / "coterie.hpp").write_text(other)
        with self.assertRaisesRegex(AssertionError, "in another version"):
            self.compiler("other.cpp", SINGLE, f"-I{self.path / 'other'}", *flags[1:])


class Comments(unittest.TestCase):
    def test_only_comments_go(self):
        for text, code in (
                ("int a;  // one\n", "int a;"),
                ("/* one\n two */int a;", " int a;"),
                ('auto a = "// no /* comment */";', 'auto a = "// no /* comment */";'),
                (r'''char a = '"', b = '\'';  // "''', r'''char a = '"', b = '\'';'''),
                ("int a = 1'000;  // it's one", "int a = 1'000;"),
                ('auto a = R"(" // no comment)" "b";  // one', 'auto a = R"(" // no comment)" "b";'),
                ('auto a = u8R"x()" // no)x";  // one', 'auto a = u8R"x()" // no)x";')):
            with self.subTest(text):
                self.assertEqual(amalgamate.without_comments(text), code)

    def test_an_include_of_the_library_within_a_condition_is_an_error(self):
        with library() as made:
            made.write("core/one.hpp", "inline int one();")
            made.write("coterie.hpp", "#if defined(__linux__)\n#include <coterie/core/one.hpp>\n#endif")
            with self.assertRaisesRegex(SystemExit, "within #if"):
                amalgamate.Writer().add("coterie.hpp")


if __name__ == "__main__":
    unittest.main()
