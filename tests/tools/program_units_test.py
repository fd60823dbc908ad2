# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/program_units.py."""

import subprocess
import unittest

from library import COMPILER, library

from program_units import Program, grouped, unit_text

CODE = "#include <cstddef>  // size_t\nstruct item {};\nint main() { return std::size_t{0}; }\n"


def errors(*programs):
    command = [COMPILER, "-std=c++23", "-fsyntax-only", "-x", "c++", "-"]
    return subprocess.run(command, input=unit_text(programs), capture_output=True, text=True).stderr


class Units(unittest.TestCase):
    def test_programs_may_use_the_same_names(self):
        self.assertEqual(errors(Program("a.md", 1, CODE), Program("b.md", 1, CODE)), "")

    def test_an_error_has_its_line_in_the_page(self):
        for old, new, place in [("{0}", "{absent}", "b.md:22:"), ("cstddef", "absent", "b.md:20:")]:
            broken = Program("b.md", 20, CODE.replace(old, new))
            self.assertIn(place, errors(broken))
            self.assertIn(place, errors(Program("a.md", 1, CODE), broken))

    def test_programs_with_codecs_are_joined_and_each_keeps_its_own(self):
        scratch = self.enterContext(library())
        scratch.write("codec.hpp", "namespace coterie { template <class T> struct codec; using count = int; }")
        code = (f'#include "{scratch.include}/coterie/codec.hpp"\n'
                "struct item { char bytes[SIZE]; };\n"
                "template <>\n"
                "struct coterie::codec<item> {\n"
                "    static constexpr count size = sizeof(item);\n"
                "};\n"
                "static_assert(coterie::codec<item>::size == SIZE && __LINE__ == 7);\n")
        programs = [Program("a.md", 1, code.replace("SIZE", size)) for size in ("1", "2")]
        self.assertEqual(grouped(programs), [programs])
        self.assertEqual(errors(*programs), "")

    def test_a_program_that_needs_the_global_scope_stays_alone(self):
        plain = [Program("a.md", 1, CODE), Program("a.md", 9, "struct mine : coterie::base {};\n")]
        for code in ("template <>\nstruct coterie::codec<box<int>> {\n};", "template <> struct std::hash<item> {};",
                     "namespace coterie::id {}", "#define LIMIT 1", "#if 0\n#endif", 'extern "C" void f();'):
            with self.subTest(code):
                alone = Program("b.md", 1, code)
                self.assertEqual(grouped([alone, *plain]), [plain, [alone]])
                self.assertEqual(grouped([alone]), [[alone]])
