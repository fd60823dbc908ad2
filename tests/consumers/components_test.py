# SPDX-License-Identifier: BSL-1.0
"""The components of tests/libraries, from the installed package and from a subdirectory. It needs all their libraries.

CMake takes the compiler and the libraries from the environment: CXX and CMAKE_PREFIX_PATH.
"""

import pathlib
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMPONENTS = "abseil", "grpc", "httplib", "pqxx", "protobuf"


class Subdirectory(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.origin = f"-DCHECKOUT={ROOT}"

    def call(self, *command, status=0):
        ran = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(ran.returncode, status, f"{command}\n{ran.stdout}{ran.stderr}")
        return ran.stderr

    def configure(self, *options, status=0):
        return self.call("cmake", "-S", ROOT / "tests/consumers/components", "-B", "built", "-G", "Ninja", self.origin,
                         *options, status=status)

    def test_components_work_whenever_the_consumer_finds_their_packages(self):
        for when in "never", "before", "after":
            with self.subTest(when):
                self.configure(f"-DCOMPONENTS={';'.join(COMPONENTS)}", f"-DOWN_SEARCH={when}")
                self.call("cmake", "--build", "built", "--parallel", "1")
                for component in COMPONENTS:
                    self.call(f"built/with_{component}")

    def test_large_packages_are_not_looked_for_unasked(self):
        self.configure()
        self.assertNotRegex((self.folder / "built/CMakeCache.txt").read_text(), "(?i)absl|grpc|pqxx|protobuf")

    def test_a_missing_plugin_is_named_and_the_package_of_grpc_is_not_loaded(self):
        errors = self.configure("-DCOMPONENTS=grpc", "-DCOTERIE_GRPC_PLUGIN=OFF", status=1)
        self.assertIn("grpc_cpp_plugin", errors)
        self.assertNotIn("gRPC_DIR", (self.folder / "built/CMakeCache.txt").read_text())


class Installed(Subdirectory):
    def setUp(self):
        super().setUp()
        nothing_else = (f"-DCOTERIE_BUILD_{part}=OFF" for part in ("TESTS", "EXAMPLES", "BENCHMARKS"))
        self.call("cmake", "-S", ROOT, "-B", "library", "-G", "Ninja", *nothing_else)
        self.call("cmake", "--install", "library", "--component", "headers", "--prefix", self.folder / "prefix")
        self.origin = f"-Dcoterie_ROOT={self.folder / 'prefix'}"
