# SPDX-License-Identifier: BSL-1.0
"""Compiles the examples and benchmarks of a release against today's headers, with the flags of its own CMake files."""

import collections.abc
import concurrent.futures
import json
import pathlib
import re
import shlex
import shutil
import subprocess

import headers

FOLDERS = ("examples", "benchmarks")

# A unity build would hide an include that a header no longer gives.
OPTIONS = ["-DCMAKE_EXPORT_COMPILE_COMMANDS=ON", "-DCMAKE_CXX_FLAGS=-DCOTERIE_NO_DEPRECATION_WARNINGS",
           "-DCOTERIE_BUILD_EXAMPLES=ON", "-DCOTERIE_BUILD_BENCHMARKS=ON", "-DCOTERIE_BUILD_TESTS=OFF",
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
        yield f"CMake cannot configure the examples and benchmarks:\n{configured.stderr}"
        return

    if (tree / "cmake/protos.cmake").exists():
        subprocess.run(["cmake", "--build", build, "--target", "protos"], check=True)

    # CMake omits some files without a message, and some messages concern only a part of a file.
    for line in configured.stdout.splitlines():
        if "leaving out" in line.lower():
            yield f"a library is missing; install it. {line.removeprefix('-- ')}"
    entries = json.loads((build / "compile_commands.json").read_text())
    # The benchmark of compile times builds its programs itself, from the headers alone.
    for path in tree.glob("benchmarks/compile/*.cpp"):
        command = shlex.join([compiler, "-std=c++23", "-Iinclude", str(path)])
        entries.append({"file": str(path), "directory": str(tree), "command": command})
    sources = {str(path) for folder in FOLDERS for path in tree.glob(f"{folder}/**/*.cpp")}
    for source in sorted(sources - {entry["file"] for entry in entries}):
        yield f"CMake leaves out {source.removeprefix(f'{tree}/')}; install the library that it needs"

    chosen = [entry for entry in entries if re.search(only, entry["file"].removeprefix(f"{tree}/"))]
    if not chosen:
        yield f"no file of the examples and benchmarks matches {only!r}"
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for entry, compiled in zip(chosen, pool.map(check_syntax, chosen)):
            if compiled.returncode != 0:
                yield f"{entry['file']} no longer compiles:\n{compiled.stderr}".replace(f"{tree}/", "")
