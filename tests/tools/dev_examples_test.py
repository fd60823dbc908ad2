# SPDX-License-Identifier: BSL-1.0
"""`./dev examples` builds the named programs. It runs in a copy, with mocks of CMake and of the package manager."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Examples(unittest.TestCase):
    def run_dev(self, *names: str) -> subprocess.CompletedProcess[str]:
        """Each mock prints its command line, so no library counts as installed."""
        with tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
            copy = pathlib.Path(scratch)
            shutil.copy(ROOT / "dev", copy)
            for folder in ("examples", "tools"):
                (copy / folder).symlink_to(ROOT / folder)
            (copy / "build/examples/bin").mkdir(parents=True)
            for program in ("apt-get", "cmake", "ctest", "dpkg-query", "sudo"):
                (copy / program).write_text(f'#!/bin/sh\necho {program} "$@"\n')
                (copy / program).chmod(0o700)
            return subprocess.run([copy / "dev", "examples", *names], capture_output=True, text=True,
                                  env=os.environ | {"PATH": f"{copy}:{os.environ['PATH']}"})

    def output_of(self, *names: str) -> str:
        done = self.run_dev(*names)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def test_without_a_name_all_programs_are_built(self) -> None:
        output = self.output_of()
        self.assertIn("cmake --build --preset examples\n", output)
        self.assertIn("libasio-dev", output)

    def test_only_the_named_programs_are_built(self) -> None:
        output = self.output_of("quorum", "id")
        self.assertIn("cmake --build --preset examples --target example_quorum example_id\n", output)
        self.assertIn("In build/examples/bin: quorum id\n", output)
        self.assertIn("libcli11-dev", output)
        self.assertNotIn("libasio-dev", output)

    def test_a_program_gets_the_libraries_that_cmake_names_for_it(self) -> None:
        names = re.findall(r"^set\((\w+)(?:_needs |/)", (ROOT / "examples/CMakeLists.txt").read_text(), re.MULTILINE)
        programs = {name for name in names if (ROOT / "examples" / name).is_dir()}
        self.assertIn("kv", programs)
        for name in programs:
            with self.subTest(name):
                self.assertIn("libasio-dev", self.output_of(name, "quorum"))

    def test_an_unknown_name_is_refused_before_any_work(self) -> None:
        for name in ("quorom", "common", "quickstart", "", "id kv", "*"):
            with self.subTest(name):
                done = self.run_dev("id", name)
                self.assertEqual((done.returncode, done.stdout), (2, ""))
                self.assertIn(f"has no program {name}. Its programs are: cart coordinate ", done.stderr)


if __name__ == "__main__":
    unittest.main()
