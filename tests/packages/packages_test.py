# SPDX-License-Identifier: BSL-1.0
"""Each way to get coterie builds a program of the README, outside the checkout, and it prints what the README says.

COTERIE_BUILD names a build folder with the examples built.
COTERIE_PACKAGE_MANAGERS may name a folder with Conan and vcpkg.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tools"))

import headers  # noqa: E402
import snippets  # noqa: E402

BUILD = pathlib.Path(os.environ["COTERIE_BUILD"])
VERSION = ".".join(headers.version())
SNIPPET = next(snippet for snippet in snippets.read_page(ROOT / "README.md") if "or_set" in snippet.program.code)
FIND = "find_package(coterie CONFIG REQUIRED)"

if "COTERIE_PACKAGE_MANAGERS" in os.environ:
    os.environ["PATH"] += os.pathsep + os.environ["COTERIE_PACKAGE_MANAGERS"]


def needs(*programs):
    missing = [program for program in programs if shutil.which(program) is None]
    return unittest.skipIf(missing, f"{', '.join(missing)} is not installed")


def files_in(folder):
    return sorted(path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())


class Packages(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def call(self, *command, **environment):
        ran = subprocess.run(command, cwd=self.folder, env=os.environ | environment, capture_output=True, text=True)
        self.assertEqual(ran.returncode, 0, f"{command}\n{ran.stdout}{ran.stderr}")
        return ran.stdout

    def copy_of_sources(self):
        return shutil.copytree(ROOT, self.folder / "coterie", ignore=shutil.ignore_patterns("build", ".git", "tests"))

    def check_program(self, get_coterie, *options, target="coterie", standard=20):
        mode = f"COTERIE_HAS_STD_EXPECTED == {int(standard == 23)}"
        (self.folder / "app").mkdir(exist_ok=True)
        (self.folder / "app/main.cpp").write_text(f"{SNIPPET.program.code}static_assert({mode});\n")
        (self.folder / "app/CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 3.25)
            project(app LANGUAGES CXX)
            {get_coterie}
            add_executable(app main.cpp)
            target_link_libraries(app PRIVATE coterie::{target})
            install(TARGETS app)""")
        self.call("cmake", "-S", "app", "-B", "built", "-G", "Ninja", *options)
        self.call("cmake", "--build", "built")
        self.assertEqual(self.call("built/app"), SNIPPET.expected)

    def check_found_in(self, prefix, *options, targets=("coterie",), standard=20):
        for target in targets:
            self.check_program(FIND, *options, target=target, standard=standard)
        self.assertIn(f"coterie_DIR:PATH={prefix}", (self.folder / "built/CMakeCache.txt").read_text())

    def check_prefix(self, prefix):
        self.check_found_in(prefix, f"-DCMAKE_PREFIX_PATH={prefix}")
        self.assertEqual((prefix / "share/doc/coterie/LICENSE").read_text(), (ROOT / "LICENSE").read_text())
        tools = files_in(prefix / "bin")
        self.assertIn("coterie-quorum", tools)
        self.assertEqual([tool for tool in tools if not tool.startswith("coterie-")], [])
        self.assertIn("2016-07-30", self.call(prefix / "bin/coterie-id", "explain", "01ARZ3NDEKTSV4RRFFQ69G5FAV"))
        for tool in tools:
            self.assertIn(f"Usage: {tool} ", self.call(prefix / "bin" / tool, "--help"))

    def pack(self, generator):
        self.call("cpack", "--config", BUILD / "CPackConfig.cmake", "-G", generator, "-B", self.folder)

    @needs("dpkg-deb", "dpkg-shlibdeps", "file")
    def test_debian_packages(self):
        self.pack("DEB")
        [tools] = self.folder.glob(f"coterie-tools_{VERSION}_*.deb")
        self.assertIn("libstdc++6", self.call("dpkg-deb", "--field", tools, "Depends"))
        for package in f"libcoterie-dev_{VERSION}_all.deb", tools:
            self.call("dpkg-deb", "--extract", package, "root")
        self.check_prefix(self.folder / "root/usr")

    def test_tarball(self):
        self.pack("TGZ")
        [tarball] = self.folder.glob("*.tar.gz")
        self.call("tar", "--extract", "--file", tarball)
        self.check_prefix(self.folder / tarball.name.removesuffix(".tar.gz"))

    def test_each_component_installs_alone(self):
        for component in "headers", "tools":
            self.call("cmake", "--install", BUILD, "--component", component, "--prefix", self.folder / component)
        self.assertEqual(sorted(os.listdir(self.folder / "headers")), ["include", "share"])
        self.assertEqual(sorted(os.listdir(self.folder / "tools")), ["bin", "share"])

    def test_a_plain_install_names_no_missing_tool(self):
        self.call("cmake", "-S", ROOT, "-B", "build")
        prefix = self.folder / "prefix"
        self.assertNotIn("Not built", self.call("cmake", "--install", "build", "--prefix", prefix))
        self.check_found_in(prefix, f"-DCMAKE_PREFIX_PATH={prefix}")
        asked_for_tools = self.call("cmake", "--install", "build", "--component", "tools", "--prefix", prefix)
        self.assertIn("Not built, so not installed: coterie-quorum", asked_for_tools)

    def test_the_manuals_lines_for_a_copy_keep_a_project_at_cxx20(self):
        blocks = snippets.FENCE.finditer((ROOT / "docs/install.md").read_text())
        [cmake_lines] = [block[2] for block in blocks if "add_subdirectory" in block[2]]
        (self.folder / "third_party").mkdir()
        self.copy_of_sources().rename(self.folder / "third_party/coterie")
        (self.folder / "CMakeLists.txt").write_text(cmake_lines)
        (self.folder / "main.cpp").write_text(f"{SNIPPET.program.code}static_assert(__cplusplus == 202002L);\n")
        self.call("cmake", "-S", ".", "-B", "built", "-G", "Ninja")
        self.call("cmake", "--build", "built")
        self.assertEqual(self.call("built/app"), SNIPPET.expected)

    @needs("git")
    def test_fetch_content_from_git(self):
        git = "git", "-C", self.copy_of_sources(), "-c", "user.name=test", "-c", "user.email=test@example.com"
        for command in ["init", "--initial-branch=main"], ["add", "."], ["commit", "--no-gpg-sign", "--message=all"]:
            self.call(*git, *command)
        fetch = f"""
            include(FetchContent)
            FetchContent_Declare(coterie GIT_REPOSITORY {(self.folder / "coterie").as_uri()} GIT_TAG main)
            FetchContent_MakeAvailable(coterie)"""
        self.check_program(fetch)
        self.call("cmake", "--install", "built", "--prefix", self.folder / "with")
        self.assertIn("include/coterie/coterie.hpp", files_in(self.folder / "with"))
        shutil.rmtree(self.folder / "built")
        self.check_program(f"set(COTERIE_INSTALL OFF){fetch}")
        self.call("cmake", "--install", "built", "--prefix", self.folder / "without")
        self.assertEqual(files_in(self.folder / "without"), ["bin/app"])

    @needs("conan")
    def test_conan(self):
        self.check_conan(23, "coterie", "compiled_cxx23")

    @needs("conan")
    def test_conan_as_cxx20(self):
        self.check_conan(20, "coterie", "compiled")

    def check_conan(self, standard, *targets):
        home = {"CONAN_HOME": str(self.folder / "home")}
        settings = "--no-remote", f"--settings=compiler.cppstd={standard}"
        self.call("conan", "profile", "detect", **home)
        self.call("conan", "create", self.copy_of_sources(), *settings, **home)
        self.call("conan", "install", f"--requires=coterie/{VERSION}", "-g", "CMakeDeps", "-g", "CMakeToolchain",
                  "--output-folder=conan", *settings, **home)
        self.check_found_in(self.folder / "conan", f"--toolchain={self.folder}/conan/conan_toolchain.cmake",
                            "-DCMAKE_BUILD_TYPE=Release", targets=targets, standard=standard)

    def vcpkg_install(self, *arguments):
        roots = (f"--{name}-root={self.folder}/{name}" for name in ("x-buildtrees", "x-packages", "downloads"))
        return self.call("vcpkg", "install", "--disable-metrics", "--no-downloads", "--binarysource=clear",
                         f"--overlay-ports={self.copy_of_sources()}/packaging/vcpkg", "--x-install-root=installed",
                         *roots, *arguments, VCPKG_FORCE_SYSTEM_BINARIES="1")

    @needs("vcpkg")
    def test_vcpkg(self):
        installed = self.folder / "installed"
        self.vcpkg_install("coterie")
        self.check_found_in(installed, f"--toolchain={os.environ['VCPKG_ROOT']}/scripts/buildsystems/vcpkg.cmake",
                            f"-DVCPKG_INSTALLED_DIR={installed}", targets=("coterie", "compiled"))

    @needs("vcpkg")
    def test_vcpkg_resolves_the_features(self):
        features = "abseil,asio,fmt,grpc,httplib,pqxx,protobuf,sodium,sqlite,tls,xxhash,zookeeper"
        plan = self.vcpkg_install("--dry-run", f"coterie[{features}]")
        self.assertIn("zookeeper[core,sync]", plan)

    @needs("vcpkg")
    def test_vcpkg_resolves_the_feature_etcd(self):
        # The ports of conda-forge's vcpkg are of April 2023, when cpp-httplib had no feature for TLS.
        if "openssl" not in pathlib.Path(os.environ["VCPKG_ROOT"], "ports/cpp-httplib/vcpkg.json").read_text():
            self.skipTest("this vcpkg's port of cpp-httplib has no feature openssl")
        self.assertRegex(self.vcpkg_install("--dry-run", "coterie[etcd]"), r"cpp-httplib\[[^]]*openssl")
