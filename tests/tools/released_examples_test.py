# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/released_examples.py, on a small project in the place of a release."""

import pathlib
import tempfile
import unittest

from library import COMPILER, library

from released_examples import broken_examples

PROJECT = """cmake_minimum_required(VERSION 3.25)
project(release CXX)
include_directories(include)
add_executable(one examples/one.cpp)
add_executable(two EXCLUDE_FROM_ALL examples/two.cpp)
target_compile_definitions(two PRIVATE ARGUMENT="text")
option(COTERIE_BUILD_BENCHMARKS "" ON)
if(COTERIE_BUILD_BENCHMARKS)
    add_executable(bench benchmarks/box_bench.cpp)
endif()
"""


class Examples(unittest.TestCase):
    def setUp(self):
        self.library = self.enterContext(library())
        self.library.write("box.hpp", "int one(int); int two(const char*);")
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write("CMakeLists.txt", PROJECT)
        self.write("include/coterie/box.hpp", "#error This is the released header.")
        self.write("examples/one.cpp", "#include <coterie/box.hpp>\nint main() { return one(1); }")
        self.write("examples/two.cpp", "#include <coterie/box.hpp>\nint main() { return two(ARGUMENT); }")

    def write(self, name, text):
        (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
        (self.tree / name).write_text(text)

    def problems(self, only=""):
        return list(broken_examples(self.tree, COMPILER, 1, only))

    def test_benchmarks_are_not_compiled(self):
        for name in "benchmarks/box_bench.cpp", "benchmarks/compile/load.cpp":
            self.write(name, "#include <coterie/detail/gone.hpp>")
        self.assertEqual(self.problems(), [])

    def test_each_file_is_compiled_with_its_flags_and_the_current_headers(self):
        self.assertEqual(self.problems(), [])
        self.library.write("box.hpp", "int one(int); int two(int);")
        [problem] = self.problems()
        self.assertIn("examples/two.cpp no longer compiles", problem)
        self.assertEqual(self.problems("examples/one"), [])
        self.assertEqual(self.problems("absent"), ["no file of the examples matches 'absent'"])

    def test_what_cmake_leaves_out_is_an_error(self):
        self.write("CMakeLists.txt", PROJECT + 'message(STATUS "Leaving out a part of two: no Asio")')
        self.write("examples/three/main.cpp", "")
        part, file = self.problems()
        self.assertIn("Leaving out a part of two: no Asio", part)
        self.assertIn("examples/three/main.cpp", file)

    def test_a_failed_configuration_is_an_error(self):
        self.write("CMakeLists.txt", 'project(release NONE)\nmessage(FATAL_ERROR "fmt was not found")')
        [problem] = self.problems()
        self.assertIn("fmt was not found", problem)
