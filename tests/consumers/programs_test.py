# SPDX-License-Identifier: BSL-1.0
"""The README's programs and the quickstart programs run as C++20 and as C++23, however a project gets the library.

Each case compiles all of them as one unit (tools/program_units.py), by the compiler that COTERIE_COMPILER names.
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
sys.path.append(str(ROOT / "tools"))

import headers  # noqa: E402
import snippets  # noqa: E402
from program_units import Program, unit_text  # noqa: E402

COMPILER = os.environ.get("COTERIE_COMPILER", "c++")
WARNINGS = "-Wall", "-Wextra", "-Wpedantic", "-Wconversion", "-Wsign-conversion", "-Wshadow", "-Werror"
README = {f"readme_{snippet.program.line}": snippet
          for snippet in snippets.read_page(ROOT / "README.md") if snippet.kind == "cpp"}
# grpc_retry needs generated code, and is the test libraries.grpc_retry.
QUICKSTART = {f"quickstart_{path.stem}": Program(str(path), 1, path.read_text())
              for path in sorted((ROOT / "examples/quickstart").glob("*.cpp")) if path.stem != "grpc_retry"}
PROGRAMS = QUICKSTART | {name: snippet.program for name, snippet in README.items()}

# These cases run the two programs that the transcript lacks, as real processes.
PROCESS_TESTS = {"http_counter_test.py": "HttpCounter.test_counts_on_every_node",
                 "replicator_test.py": "Replicator.test_backups_and_copies_count_each_word_once"}

# The body of a main(), without its closing brace.
MAIN = re.compile(r"^int main\(.*?^(?=\})", re.MULTILINE | re.DOTALL)
# The name by which the unit is started chooses the program.
DISPATCHER = """
#include <string_view>
int call_main(int (*run)(), int, char**) { return run(); }
int call_main(int (*run)(int, char**), int argc, char** argv) { return run(argc, argv); }
int main(int argc, char** argv) {
    const std::string_view name = argv[0];
    CHOICES
    return 2;
}
"""


def unit_of_programs(standard: int) -> str:
    # In a namespace, main is an ordinary function and needs a return statement.
    programs = [program._replace(code=MAIN.sub(r"\g<0>return 0;", program.code)) for program in PROGRAMS.values()]
    choices = "\n".join(f'if (name.ends_with("{name}")) return call_main(program_{number}::main, argc, argv);'
                        for number, name in enumerate(PROGRAMS))
    mode = f"static_assert(COTERIE_HAS_STD_EXPECTED == {int(standard == 23)});\n"
    return unit_text(programs) + mode + DISPATCHER.replace("CHOICES", choices)


class Programs(unittest.TestCase):
    def setUp(self) -> None:
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.source = self.folder / "programs.cpp"

    def call(self, *command: str | pathlib.Path, **environment: str) -> str:
        ran = subprocess.run(command, cwd=self.folder, env=os.environ | {"CXX": COMPILER} | environment,
                             capture_output=True, text=True)
        self.assertEqual(ran.returncode, 0, f"{command}\n{ran.stdout}{ran.stderr}")
        return ran.stdout

    def check_programs(self, unit: pathlib.Path) -> None:
        # The tests of processes expect the layout of the project's own build.
        programs = self.folder / "examples/bin"
        programs.mkdir(parents=True)
        for name in PROGRAMS:
            (programs / name).symlink_to(unit)
        self.assertTrue(README)
        for name, snippet in README.items():
            self.assertIsNone(snippets.problem_of_run(snippet, [str(programs / name)]), snippet.place)
        self.call(sys.executable, ROOT / "tools/transcript.py", "--programs", programs,
                  ROOT / "tests/examples/quickstart.txt")
        for file, case in PROCESS_TESTS.items():
            self.call(sys.executable, ROOT / "tests/support/run_unittest.py", ROOT / "tests/processes" / file, case,
                      COTERIE_PROGRAMS=str(self.folder / "tests/processes"))

    def check_include(self, standard: int, includes: str = "") -> None:
        self.source.write_text(includes + unit_of_programs(standard))
        libraries = self.call("pkg-config", "--cflags", "--libs", "cpp-httplib", "openssl", "libsodium", "sqlite3")
        # g++ emits some functions of the adapters even where nothing calls them, so their libraries are linked.
        self.call(COMPILER, f"-std=c++{standard}", f"-I{headers.INCLUDE}", "-DASIO_STANDALONE", *WARNINGS, self.source,
                  "-o", "programs", "-pthread", "-lzookeeper_mt", "-lgrpc++", "-lpqxx", "-lprotobuf",
                  *libraries.split())
        self.check_programs(self.folder / "programs")

    def check_cmake(self, origin: str, target: str, standard: int, *options: str) -> None:
        """Unless an option sets a standard, the targets must raise the programs to theirs and no further."""
        self.source.write_text(unit_of_programs(standard))
        self.call("cmake", "-S", ROOT / "tests/consumers/programs", "-B", "built", "-G", "Ninja", origin, *options,
                  f"-DSOURCE={self.source}", f"-DLIBRARIES=coterie::{target};coterie::asio;coterie::httplib")
        self.call("cmake", "--build", "built", "--parallel", "1")
        self.check_programs(self.folder / "built/programs")

    def installed(self) -> str:
        nothing_else = (f"-DCOTERIE_BUILD_{part}=OFF" for part in ("TESTS", "EXAMPLES", "BENCHMARKS"))
        self.call("cmake", "-S", ROOT, "-B", "library", "-G", "Ninja", *nothing_else)
        self.call("cmake", "--install", "library", "--component", "headers", "--prefix", self.folder / "prefix")
        return f"-DCMAKE_PREFIX_PATH={self.folder / 'prefix'}"

    def repository(self) -> str:
        """A new repository of the working tree, so that changes count before they are committed."""
        copy = self.folder / "coterie"
        shutil.copytree(ROOT, copy, ignore=shutil.ignore_patterns("build", ".git", "tests"))
        for command in ["init", "--initial-branch=main"], ["add", "."], ["commit", "--no-gpg-sign", "--message=all"]:
            self.call("git", "-C", copy, "-c", "user.name=test", "-c", "user.email=test@example.com", *command)
        return f"-DREPOSITORY={copy.as_uri()}"

    def test_include_cxx20(self) -> None:
        """The programs include a large part of the library, so all other headers are compiled here too."""
        self.check_include(20, "".join(f"#include <coterie/{header}>\n" for header in headers.all_headers()))

    def test_include_cxx23(self) -> None:
        self.check_include(23)

    # A compiled target links the header-only one. So four cases try each mode by each way.
    def test_installed_cxx20(self) -> None:
        self.check_cmake(self.installed(), "compiled", 20)

    def test_installed_cxx23(self) -> None:
        self.check_cmake(self.installed(), "compiled", 23, "-DCMAKE_CXX_STANDARD=23")

    def test_fetched_cxx20(self) -> None:
        self.check_cmake(self.repository(), "coterie", 20)

    def test_fetched_cxx23(self) -> None:
        self.check_cmake(self.repository(), "compiled_cxx23", 23)
