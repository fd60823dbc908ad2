# SPDX-License-Identifier: BSL-1.0
"""The first steps of the README and of docs/install.md work as written, also where libraries are missing.

The commands and the CMake lines come from the pages. COTERIE_COMPILER names the compiler.
"""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / "tools"), str(ROOT / "tests/compat")]

import snippets  # noqa: E402
from release_build import is_in_history  # noqa: E402

COMPILER = os.environ.get("COTERIE_COMPILER", "c++")
PARTS = {"tests", "examples", "benchmarks"}


def without_package(name):
    return f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON"


def block_with(words, page):
    """Returns the only fenced block of a page that has these words."""
    [block] = [match[2] for match in snippets.FENCE.finditer((ROOT / page).read_text()) if words in match[2]]
    return block


class FirstStep(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.environment = os.environ | {"CXX": COMPILER}

    def call(self, *command, status=0):
        """Returns the output of a command, with that of its errors."""
        ran = subprocess.run(command, cwd=self.folder, env=self.environment, text=True, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, status, f"{command}\n{ran.stdout}")
        return ran.stdout

    def install(self, *options):
        """Runs the manual's two commands. Returns the reason for each part that they leave out."""
        self.assertEqual(block_with("cmake -S", "docs/install.md"),
                         "cmake -S . -B build && cmake --install build --prefix ~/.local\n")
        output = self.call("cmake", "-S", ROOT, "-B", "build", *options)
        shutil.rmtree(self.folder / "prefix", ignore_errors=True)
        self.call("cmake", "--install", "build", "--prefix", self.folder / "prefix")
        for file in "include/coterie/crdt/or_set.hpp", "share/cmake/coterie/coterie-config.cmake":
            self.assertTrue((self.folder / "prefix" / file).is_file(), file)
        return dict(re.findall(r"^-- Leaving out the (\w+): (.*)", output, re.MULTILINE))

    def check_first_program(self, cmake_lines, *options):
        """Builds the README's first program as C++20, in a project with these lines."""
        snippet = snippets.read_page(ROOT / "README.md")[0]
        (self.folder / "CMakeLists.txt").write_text(cmake_lines)
        (self.folder / "main.cpp").write_text(f"{snippet.program.code}static_assert(__cplusplus == 202002L);\n")
        self.call("cmake", "-S", ".", "-B", "app", *options)
        self.call("cmake", "--build", "app")
        self.assertEqual(self.call("app/app"), snippet.expected)


class BareMachine(FirstStep):
    """CMake and pkg-config find no library and no Python."""

    def setUp(self):
        super().setUp()
        empty = self.folder / "empty"
        empty.mkdir()
        self.environment |= {"PKG_CONFIG_LIBDIR": str(empty), "PKG_CONFIG_PATH": ""}
        modes = [f"-DCMAKE_FIND_ROOT_PATH_MODE_{kind}=ONLY" for kind in ("PACKAGE", "INCLUDE", "LIBRARY")]
        self.bare = [f"-DCMAKE_FIND_ROOT_PATH={empty}", *modes, without_package("Python3")]

    def test_the_headers_install_and_build_a_program(self):
        left_out = self.install(*self.bare)
        self.assertEqual(set(left_out), PARTS)
        for name in "fmt", "xxHash", "nlohmann-json", "Catch2", "Python 3":
            self.assertIn(name, left_out["tests"])
        project = block_with("add_subdirectory", "docs/install.md")
        project = re.sub(r"add_subdirectory\(.*", "find_package(coterie CONFIG REQUIRED)", project)
        self.check_first_program(project, f"-DCMAKE_PREFIX_PATH={self.folder / 'prefix'}")

    def test_a_part_that_is_turned_on_is_an_error_until_it_is_turned_off(self):
        for part, library in ("TESTS", "Catch2"), ("EXAMPLES", "CLI11"), ("BENCHMARKS", "Google Benchmark"):
            with self.subTest(part):
                option = f"COTERIE_BUILD_{part}"
                output = self.call("cmake", "-S", ROOT, "-B", "build", *self.bare, f"-D{option}=ON", status=1)
                self.assertRegex(" ".join(output.split()), f"{option} is on, but .*{library}.* -D{option}=OFF")
                self.assertNotIn(part.lower(), self.install(f"-D{option}=OFF"))

    def test_a_preset_is_an_error(self):
        output = self.call("cmake", "-S", ROOT, "--preset", "demo", "-B", self.folder / "build", *self.bare, status=1)
        self.assertIn("COTERIE_BUILD_EXAMPLES is on", output)


class OneLibraryMissing(FirstStep):
    """This needs a machine with all libraries, and hides one of them at a time."""

    # The option that hides a library, and the parts that need it.
    REQUIRED = {
        "fmt": (without_package("fmt"), PARTS),
        "xxHash": ("-DXXHASH_INCLUDE_DIR=OFF", PARTS),
        "nlohmann-json": (without_package("nlohmann_json"), {"tests", "examples"}),
        "CLI11": (without_package("CLI11"), {"examples"}),
        "Catch2": (without_package("Catch2"), {"tests"}),
        "Google Benchmark": (without_package("benchmark"), {"benchmarks"}),
        "Python 3": (without_package("Python3"), {"tests", "benchmarks"}),
    }
    OPTIONAL_PACKAGES = "absl", "gRPC", "GTest", "OpenSSL", "PkgConfig", "Protobuf", "rapidcheck", "ZLIB"
    OPTIONAL_PATHS = "ASIO_INCLUDE_DIR", "COTERIE_BOOST_ASIO_DIR", "ZOOKEEPER_INCLUDE_DIR"
    OPTIONAL_MODULES = "cpp-httplib", "libmemcached", "libpqxx", "libsodium", "openssl", "sqlite3"

    def install_anew(self, *options):
        shutil.rmtree(self.folder / "build", ignore_errors=True)
        return self.install(*options)

    def test_only_the_parts_that_need_it_are_left_out(self):
        for name, (option, parts) in self.REQUIRED.items():
            with self.subTest(name):
                left_out = self.install_anew(option)
                self.assertEqual(set(left_out), parts)
                self.assertEqual([reason for reason in left_out.values() if name not in reason], [])

    def test_a_part_returns_with_its_library(self):
        self.assertEqual(set(self.install(without_package("Catch2"))), {"tests"})
        self.assertEqual(self.install("-UCMAKE_DISABLE_FIND_PACKAGE_Catch2"), {})
        self.assertTrue((self.folder / "build/tests").is_dir())

    def test_no_part_needs_an_optional_library(self):
        paths = [f"-D{variable}=OFF" for variable in self.OPTIONAL_PATHS]
        for option in *map(without_package, self.OPTIONAL_PACKAGES), *paths:
            with self.subTest(option):
                self.assertEqual(self.install_anew(option), {})

    def test_no_part_needs_a_library_of_pkg_config(self):
        script = self.folder / "pkg-config"
        for module in self.OPTIONAL_MODULES:
            with self.subTest(module):
                script.write_text(f'#!/bin/sh\ncase "$*" in *{module}*) exit 1 ;; esac\nexec pkg-config "$@"\n')
                script.chmod(0o755)
                self.assertEqual(self.install_anew(f"-DPKG_CONFIG_EXECUTABLE={script}"), {})


class FetchedFromGit(FirstStep):
    def setUp(self):
        super().setUp()
        self.cmake_lines = block_with("FetchContent_Declare", "README.md")

    def test_both_pages_fetch_main(self):
        self.assertEqual(block_with("FetchContent_Declare", "docs/install.md"), self.cmake_lines)
        self.assertRegex(self.cmake_lines, r"GIT_TAG main\s")

    def test_the_lines_build_the_first_program_at_the_commit_under_test(self):
        if not is_in_history("HEAD"):
            self.skipTest("this tree is no git checkout")
        commit = self.call("git", "-C", ROOT, "rev-parse", "HEAD").strip()
        pinned = self.cmake_lines.replace("GIT_TAG main", f"GIT_TAG {commit}")
        self.check_first_program(pinned.replace("<repository-url>", ROOT.as_uri()))
        self.assertEqual(self.call("git", "-C", "app/_deps/coterie-src", "rev-parse", "HEAD").strip(), commit)
