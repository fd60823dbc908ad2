# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/lint.py and new_files.py: a fault is reported in a new file, and old files stay exempt."""

import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import library  # noqa: F401 (it puts tools/ on the path)

import headers
import lint
import lint_units
from new_files import new_files

CLANG_TIDY = shutil.which("clang-tidy-22") or ""
LONG_TEXT = "".join(f"line {number}\n" for number in range(50))


class Lint(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *arguments):
        subprocess.run(["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                       check=True, capture_output=True)

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def release(self):
        self.git("init")
        self.write("old.py", LONG_TEXT)
        self.commit()
        self.git("tag", "base")

    def failed(self, files, alone=False):
        for name, text in files.items():
            self.write(name, text)
        problems = lint.lint(self.root, list(files), CLANG_TIDY, ["-std=c++23"], alone)
        return {name: problem for name, problem in problems.items() if problem is not None}

    def test_a_file_is_new_whether_it_is_committed_or_not(self):
        self.release()
        self.write("old.py", "changed")
        self.write("committed.py", "one")
        self.commit()
        self.write("not tracked.py", "two")
        self.assertEqual(new_files(self.root, "base"), ["committed.py", "not tracked.py"])

    def test_an_old_file_stays_old_after_moves_and_a_rewrite(self):
        self.release()
        self.git("mv", "old.py", "moved.py")
        self.commit()
        self.write("moved.py", "nothing is left of it")
        self.write("old.py", "another file of the old name")
        self.commit()
        self.git("mv", "moved.py", "moved_again.py")
        self.assertEqual(new_files(self.root, "base"), ["old.py"])

    def test_a_history_without_the_release_is_an_error(self):
        self.release()
        with self.assertRaisesRegex(SystemExit, "full clone"):
            new_files(self.root, "missing")

    def test_python_is_linted_and_only_source_is_type_checked(self):
        untyped = "def one():\n    return 1\n"
        failed = self.failed({"tools/untyped.py": untyped, "tests/fine.py": untyped, "tests/unused.py": "import os\n"})
        self.assertEqual([name.split()[0] for name in failed], ["flake8", "mypy"])
        self.assertIn("no-untyped-def", failed["mypy tools/untyped.py"])
        self.assertRegex(next(iter(failed.values())), r"\Atests/unused.py:1:1: F401[^\n]*\n\Z")

    def test_a_script_is_known_by_its_first_line(self):
        failed = self.failed({"run": "#!/usr/bin/env bash\necho $1\n", "notes": "echo $1\n"})
        self.assertEqual(list(failed), ["shellcheck run"])
        self.assertIn("SC2086", failed["shellcheck run"])

    @unittest.skipUnless(CLANG_TIDY, "clang-tidy is not installed")
    def test_tests_examples_and_benchmarks_are_under_clang_tidy(self):
        faulty = ["tests/a_test.cpp", "examples/b.hpp", "benchmarks/c_bench.cpp"]
        (self.root / "tests").mkdir()
        for config in (".clang-tidy", "tests/.clang-tidy"):
            shutil.copy(headers.ROOT / config, self.root / config)
        failed = self.failed({"tests/sound.cpp": "int* null() { return nullptr; }\n",
                              **{name: "inline int* null() { return 0; }\n" for name in faulty}})
        self.assertEqual(list(failed), [f"clang-tidy {name}" for name in faulty])
        for problem in failed.values():
            self.assertIn("modernize-use-nullptr", problem)

    @unittest.skipUnless(CLANG_TIDY, "clang-tidy is not installed")
    def test_an_old_header_stays_exempt_when_a_new_file_includes_it(self):
        shutil.copy(headers.ROOT / ".clang-tidy", self.root / ".clang-tidy")
        self.write("old.hpp", "inline int* null() { return 0; }\n")
        self.assertEqual(self.failed({"new.cpp": '#include "old.hpp"\nint* same() { return null(); }\n'}), {})

    @unittest.skipUnless(CLANG_TIDY, "clang-tidy is not installed")
    def test_a_function_that_returns_an_expected_must_be_nodiscard(self):
        self.write("errors.cpp", """#include <expected>
            template <class T> using result = std::expected<T, int>;
            std::expected<int, int> unmarked();
            [[nodiscard]] std::expected<int, int> marked();
            template <class T> class log { result<T> hidden(); public: result<T> by_alias(); };
            template <class T> struct or_set { result<T> add(); };
            """)
        command = [CLANG_TIDY, f"--config-file={headers.ROOT / 'cmake/nodiscard.clang-tidy'}", "--checks=-*,custom-*",
                   "--experimental-custom-checks", self.root / "errors.cpp", "--", "-std=c++23"]
        output = subprocess.run(command, capture_output=True, text=True).stdout
        self.assertEqual(re.findall(r"errors.cpp:(\d+):\d+: warning", output), ["3", "5"])

    def test_small_folders_share_the_unit_of_their_parent(self):
        large = [f"tests/large/{number}.hpp" for number in range(lint_units.SMALLEST_UNIT)]
        small = ["tests/a/one.hpp", "tests/b/deep/two.hpp"]
        elsewhere = ["examples/a/three.hpp"]
        self.assertEqual(lint_units.grouped(self.root, elsewhere + small + large), [large, small, elsewhere])

    @unittest.skipUnless(CLANG_TIDY, "clang-tidy is not installed")
    def test_a_unit_reports_a_planted_finding_at_its_place(self):
        shutil.copy(headers.ROOT / ".clang-tidy", self.root / ".clang-tidy")
        self.write("tests/m/old.hpp", "#pragma once\nnamespace old { inline int* null() { return 0; } }\n")
        self.write("tests/m/other.hpp", "#pragma once\nint other();\n")
        same = '#include "old.hpp"\nint* same() { return old::null(); }\n'
        sound = {"tests/m/a_test.cpp": same, "tests/m/b_test.cpp": same, "tests/m/new.hpp": "#pragma once\n\n"}
        self.assertEqual(self.failed(sound), {})
        self.assertIsNone(lint.tidy_unit(list(sound), CLANG_TIDY, ["-std=c++23"], self.root))
        for file, line, check in (
                ("new.hpp", "inline int* none() { return 0; }", "modernize-use-nullptr"),
                ("b_test.cpp", "int* none() { return 0; }", "modernize-use-nullptr"),
                ("b_test.cpp", "using old::null;", "misc-unused-using-decls"),
                ("b_test.cpp", "namespace unused = old;", "misc-unused-alias-decls"),
                ("b_test.cpp", '#include "other.hpp"', "misc-include-cleaner")):
            with self.subTest(line):
                path = f"tests/m/{file}"
                failed = self.failed({**sound, path: f"{sound[path]}{line}\n"})
                self.assertEqual(list(failed), [f"clang-tidy {path}"])
                self.assertRegex(failed[f"clang-tidy {path}"], f"{file}:3:.*{check}")

    @unittest.skipUnless(CLANG_TIDY, "clang-tidy is not installed")
    def test_an_include_that_only_a_neighbour_needs_is_found_alone(self):
        shutil.copy(headers.ROOT / ".clang-tidy", self.root / ".clang-tidy")
        files = {"tests/m/a_test.cpp": "#include <cstddef>\nstd::size_t size();\n",
                 "tests/m/b_test.cpp": "#include <cstddef>\n"}
        self.assertEqual(list(self.failed(files, alone=True)), ["clang-tidy tests/m/b_test.cpp"])


if __name__ == "__main__":
    unittest.main()
