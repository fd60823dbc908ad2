# SPDX-License-Identifier: BSL-1.0
"""Builds the example programs of a release from the git history of the project."""

import os
import pathlib
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASES = ROOT / "tests/data/releases"
# The builds of releases are kept here for the next run.
BUILDS = pathlib.Path(os.environ.get("COTERIE_RELEASE_BUILDS", ROOT / "build/test/tests/releases"))
TODAY = pathlib.Path(os.environ.get("COTERIE_EXAMPLES", ROOT / "build/test/examples/bin"))


def is_in_history(commit):
    """Returns false in a shallow clone, and in a tree that was unpacked from an archive."""
    return shutil.which("git") is not None and subprocess.run(
        ["git", "-C", ROOT, "cat-file", "-e", commit + ":CMakeLists.txt"], capture_output=True).returncode == 0


def build_release(commit, *targets):
    """Builds CMake targets of a commit. Returns the folder of its programs."""
    source, build = BUILDS / commit / "source", BUILDS / commit / "build"
    if not source.exists():
        # The folder gets its name last, so that an interrupted run leaves no partial source.
        partial = source.with_suffix(".partial")
        partial.mkdir(parents=True, exist_ok=True)
        archive = subprocess.run(["git", "-C", ROOT, "archive", commit], stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-x", "-C", partial], input=archive, check=True)
        partial.rename(source)
    subprocess.run(["cmake", "-S", source, "-B", build, "-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_CXX_FLAGS_DEBUG=-O0",
                    "-DCOTERIE_BUILD_TESTS=OFF", "-DCOTERIE_BUILD_BENCHMARKS=OFF"], check=True)
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", "2")
    subprocess.run(["cmake", "--build", build, "--parallel", jobs, "--target", *targets], check=True)
    return build / "examples/bin"
