# SPDX-License-Identifier: BSL-1.0
"""Meson and Bazel build a program of the README, with the build files that docs/install.md shows."""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools"))

import snippets  # noqa: E402

SNIPPET = next(snippet for snippet in snippets.read_page(ROOT / "README.md") if "or_set" in snippet.program.code)
BLOCKS = [block[2] for block in snippets.FENCE.finditer((ROOT / "docs/install.md").read_text())]

# Bazel 7 itself depends on these modules. Stubs replace them, so that the test needs no registry.
BAZEL_MODULES = ("apple_support", "buildozer", "platforms", "protobuf", "rules_cc", "rules_java", "rules_license",
                 "rules_proto", "rules_python", "zlib")


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def write_bazel_stubs(folder, installation):
    shutil.copytree(installation / "platforms", folder / "platforms")
    for module in BAZEL_MODULES:
        write(folder / module / "MODULE.bazel", f'module(name = "{module}")\n')
    with (folder / "platforms/MODULE.bazel").open("a") as module:
        module.write('use_repo(use_extension("//host:extension.bzl", "host_platform"), "host_platform")\n')
    # Bazel 7 has C++ rules and a toolchain of its own.
    write(folder / "rules_cc/cc/BUILD", "")
    rules = {rule: f"{rule} = native.{rule}\n"
             for rule in ("cc_binary", "cc_library", "cc_toolchain", "cc_toolchain_suite")}
    for rule, text in rules.items():
        write(folder / f"rules_cc/cc/{rule}.bzl", text)
    write(folder / "rules_cc/cc/defs.bzl", "".join(rules.values()))


class BuildSystems(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.app = self.folder / "app"

    def call(self, *command):
        ran = subprocess.run(command, cwd=self.app, capture_output=True, text=True)
        self.assertEqual(ran.returncode, 0, f"{command}\n{ran.stdout}{ran.stderr}")
        return ran.stdout

    def write_project(self, coterie, *files):
        shutil.copytree(ROOT, self.app / coterie, ignore=shutil.ignore_patterns("build", ".git", "tests"))
        write(self.app / "main.cpp", SNIPPET.program.code)
        for file in files:
            [block] = [block for block in BLOCKS if block.startswith(f"# {file}\n")]
            write(self.app / file, block)

    @unittest.skipUnless(shutil.which("meson"), "meson is not installed")
    def test_meson(self):
        self.write_project("subprojects/coterie", "meson.build")
        # The fallback is forced, since an installed coterie would come first.
        self.call("meson", "setup", "--fatal-meson-warnings", "--force-fallback-for=coterie", "built")
        self.call("meson", "compile", "-C", "built")
        self.assertEqual(self.call("built/app"), SNIPPET.expected)

    @unittest.skipUnless(shutil.which("bazel"), "bazel is not installed")
    def test_bazel(self):
        self.write_project("third_party/coterie", "MODULE.bazel", "BUILD.bazel")
        output = self.folder / "output"
        registry = self.folder / "empty_registry"
        registry.mkdir()
        stubs = self.folder / "stubs"
        bazel = "bazel", "--batch", "--ignore_all_rc_files", f"--output_base={output}"
        # The first command unpacks the installation, which has the files of the module platforms.
        self.assertIn("Build label: 7.", self.call(*bazel, "version"))
        write_bazel_stubs(stubs, output / "install")
        overrides = [f"--override_module={module}={stubs / module}" for module in BAZEL_MODULES]
        offline = f"--registry={registry.as_uri()}", "--repository_disable_download", "--noenable_workspace"
        printed = self.call(*bazel, "run", *offline, *overrides, "--cxxopt=-std=c++20", "//:app")
        self.assertEqual(printed, SNIPPET.expected)
