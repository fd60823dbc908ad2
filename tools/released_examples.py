# SPDX-License-Identifier: BSL-1.0
"""Compiles the examples of a release against today's headers, with the flags of its own CMake files.

Its benchmarks are left out. They are no users' programs, and they measure names of `detail`, which are not promised.
"""

import collections.abc
import concurrent.futures
import json
import pathlib
import re
import shlex
import shutil
import subprocess

import headers

# A unity build would hide an include that a header no longer gives.
OPTIONS = ["-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-DCMAKE_CXX_FLAGS=-DCOTERIE_NO_DEPRECATION_WARNINGS",
           "-DCOTERIE_BUILD_EXAMPLES=ON", "-DCOTERIE_BUILD_BENCHMARKS=OFF", "-DCOTERIE_BUILD_TESTS=OFF",
           "-DCOTERIE_INSTALL=OFF", "-DCOTERIE_UNITY=OFF"]


def check_syntax(entry: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Runs an entry of compile_commands.json."""
    command = [*shlex.split(entry["command"]), "-fsyntax-only"]
    return subprocess.run(command, cwd=entry["directory"], capture_output=True, text=True)


def broken_examples(tree: pathlib.Path, compiler: str, jobs: int, only: str = "") -> collections.abc.Iterator[str]:
    """`tree` is a scratch copy of a release, whose headers this replaces. `only` is a pattern that selects files."""
    tree = tree.resolve()
    shutil.rmtree(tree / "include")
    shutil.copytree(headers.INCLUDE, tree / "include")
    build = tree / "build"
    configured = subprocess.run(["cmake", "-S", tree, "-B", build, "-G", "Ninja", f"-DCMAKE_CXX_COMPILER={compiler}",
                                 *OPTIONS], capture_output=True, text=True)
    if configured.returncode != 0:
        yield f"CMake cannot configure the examples:\n{configured.stderr}"
        return

    if (tree / "cmake/protos.cmake").exists():
        subprocess.run(["cmake", "--build", build, "--target", "protos"], check=True)

    # CMake omits some files without a message, and some messages concern only a part of a file.
    for line in configured.stdout.splitlines():
        if "leaving out" in line.lower():
            yield f"a library is missing; install it. {line.removeprefix('-- ')}"
    entries = json.loads((build / "compile_commands.json").read_text())
    sources = {str(path) for path in tree.glob("examples/**/*.cpp")}
    for source in sorted(sources - {entry["file"] for entry in entries}):
        yield f"CMake leaves out {source.removeprefix(f'{tree}/')}; install the library that it needs"

    chosen = [entry for entry in entries if re.search(only, entry["file"].removeprefix(f"{tree}/"))]
    if not chosen:
        yield f"no file of the examples matches {only!r}"
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for entry, compiled in zip(chosen, pool.map(check_syntax, chosen)):
            if compiled.returncode != 0:
                yield f"{entry['file']} no longer compiles:\n{compiled.stderr}".replace(f"{tree}/", "")
