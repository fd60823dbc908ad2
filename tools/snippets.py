#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Compiles and runs the C++ code in README.md, CHANGELOG.md and docs/*.md.

```cpp            a program, with main(). It must compile without a warning and return 0. If the next
                  fenced block is ```text, that is what it must print.
```cpp setup      a program that prepares the files of the one before it. It runs first, in the same folder.
```cpp NAME.hpp   a header. The programs of its page get its text in place of `#include "NAME.hpp"`.
```cpp fragment   only for reading: listed, not compiled. At most --max-fragments of them.

Users copy these blocks, so one that opens a host on sockets must set its `.cluster`.
The programs are compiled as one translation unit (program_units.py), and each runs in a process of its own.
"""

import argparse
import concurrent.futures
import difflib
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from headers import ROOT
from program_units import Program, grouped, unit_text

FENCE = re.compile(r"^```([^\n]*)\n(.*?)^```\s*$", re.MULTILINE | re.DOTALL)
PROGRAM_KINDS = ("cpp", "cpp setup")
HEADER_KIND = re.compile(r"cpp (\w+\.hpp)")
# A main() of several lines, without its closing brace.
MAIN = re.compile(r"^int main\([^)]*\) \{\n.*?^(?=\})", re.MULTILINE | re.DOTALL)
OPENS_HOST = re.compile(r"\basio_host_options\b|(?:_host|host_thread)(?:<[\w:]+>)?::open\(")
NAMES_CLUSTER = re.compile(r"\.cluster = ")
# The main() of a unit. It hides its argument from the program that it calls.
DISPATCHER = """
template <int (*Main)()> int call_main(char**) { return Main(); }
template <int (*Main)(int, char**)> int call_main(char** argv) { return Main(1, argv); }
int main(int, char** argv) {
    int (*const mains[])(char**) = {MAINS};
    const int number = std::atoi(argv[1]);
    argv[1] = nullptr;
    return mains[number](argv);
}
"""


class Snippet:
    def __init__(self, page, line, kind, code):
        self.place = f"{page.relative_to(ROOT)}:{line}"
        self.program = Program(str(page.relative_to(ROOT)), line + 1, code)
        self.kind = kind
        self.expected = None
        self.setup = None


def all_pages() -> list[pathlib.Path]:
    return [page for page in (ROOT / "README.md", ROOT / "CHANGELOG.md", *sorted((ROOT / "docs").glob("*.md"))) if page.exists()]


def with_headers(code: str, page_text: str) -> str:
    """A program, with the headers of its page in place of their #include lines."""
    for block in FENCE.finditer(page_text):
        if header := HEADER_KIND.fullmatch(block[1].strip()):
            code = code.replace(f'#include "{header[1]}"\n', block[2].replace("#pragma once\n", ""))
    return code


def read_page(page):
    """The C++ snippets of a page, each with the output that follows it."""
    text = page.read_text()
    snippets, previous = [], None
    for match in FENCE.finditer(text):
        kind, body = match[1].strip(), match[2]
        if kind == "text" and previous is not None:
            previous.expected = body
        previous = None
        if kind.split()[:1] == ["cpp"] and not HEADER_KIND.fullmatch(kind):
            snippet = Snippet(page, text.count("\n", 0, match.start()) + 1, kind, with_headers(body, text))
            if kind == "cpp setup":
                snippets[-1].setup = snippet
            else:
                snippets.append(snippet)
            previous = snippet if kind in PROGRAM_KINDS else None
    return snippets


def lacks_cluster_name(code: str) -> bool:
    return OPENS_HOST.search(code) is not None and NAMES_CLUSTER.search(code) is None


def joined(programs: list[Program]) -> str:
    """The source of one program, which runs the one of these whose number is its argument."""
    # In a namespace, main is an ordinary function and needs a return statement.
    returning = [program._replace(code=MAIN.sub(r"\g<0>return 0;", program.code)) for program in programs]
    mains = ", ".join(f"call_main<program_{number}::main>" for number in range(len(programs)))
    return "#include <cstdlib>\n" + unit_text(returning) + DISPATCHER.replace("MAINS", mains)


def problem_in_folder(snippet: Snippet, command: list[str], folder: str) -> str | None:
    run = subprocess.run(command, capture_output=True, text=True, timeout=60, cwd=folder)
    if run.returncode != 0:
        return f"returns {run.returncode}:\n{run.stdout}{run.stderr}"
    if snippet.expected is not None and run.stdout != snippet.expected:
        diff = difflib.unified_diff(
            snippet.expected.splitlines(True), run.stdout.splitlines(True), "the page", "the program")
        return f"prints something else:\n{''.join(diff)}"
    return None


def problem_of_run(snippet: Snippet, command: list[str], setup_command: list[str] | None = None) -> str | None:
    with tempfile.TemporaryDirectory() as folder:  # for the files that they make
        if setup_command and (problem := problem_in_folder(snippet.setup, setup_command, folder)):
            return f"its setup {problem}"
        return problem_in_folder(snippet, command, folder)


def check(snippets: list[Snippet], command: list[str], libraries: list[str]) -> dict[Snippet, str | None]:
    """Returns what is wrong with each program of a unit, or None."""
    parts = snippets + [snippet.setup for snippet in snippets if snippet.setup]
    is_joined = len(parts) > 1
    programs = [part.program for part in parts]
    if not is_joined and not re.search(r"\bint main\(", programs[0].code):
        return {snippets[0]: "has no main(); mark it ```cpp fragment if it is only for reading"}
    with tempfile.TemporaryDirectory() as folder:
        source, program = pathlib.Path(folder, "unit.cpp"), f"{folder}/program"
        source.write_text(joined(programs) if is_joined else unit_text(programs))
        built = subprocess.run([*command, str(source), "-o", program, *(f"-l{library}" for library in libraries)],
                               capture_output=True, text=True)
        if built.returncode == 0:
            commands = {part: [program, str(number)] if is_joined else [program] for number, part in enumerate(parts)}
            return {snippet: problem_of_run(snippet, commands[snippet], commands.get(snippet.setup))
                    for snippet in snippets}
    if len(snippets) == 1:
        return {snippets[0]: f"does not compile:\n{built.stderr}"}
    # The cause may be a name that collides only in the unit, which is no fault of the page.
    print(f"The unit does not compile, so each program is compiled alone:\n{built.stderr[:4000]}", flush=True)
    return {snippet: check([snippet], command, libraries)[snippet] for snippet in snippets}


def units_of(snippets: list[Snippet]) -> list[list[Snippet]]:
    usual = {snippet.program: snippet for snippet in snippets if "\nint main(" in snippet.program.code}
    units = [[usual[program] for program in unit] for unit in grouped(list(usual))]
    return units + [[snippet] for snippet in snippets if snippet.program not in usual]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--compiler", default="g++")
    parser.add_argument("--link", action="append", default=[], help="a library that the programs may use")
    parser.add_argument("--alone", action="store_true", help="compile each program alone, which finds a missing include")
    parser.add_argument("--page", action="append", default=[], type=pathlib.Path, help="check this page only")
    parser.add_argument("--max-fragments", type=int, default=20)
    parser.add_argument("flags", nargs="*", help="flags for the compiler, after --")
    arguments = parser.parse_args()
    command = [arguments.compiler, *(arguments.flags or ["-std=c++23", f"-I{ROOT / 'include'}"])]

    pages = [page.resolve() for page in arguments.page] or all_pages()
    snippets = [snippet for page in pages for snippet in read_page(page)]
    programs = [snippet for snippet in snippets if snippet.kind == "cpp"]
    fragments = [snippet for snippet in snippets if snippet.kind == "cpp fragment"]
    failed = len(snippets) - len(programs) - len(fragments)
    for snippet in snippets:
        if snippet.kind not in ("cpp", "cpp fragment"):
            print(f"{snippet.place}: unknown kind of block: {snippet.kind}")
        if lacks_cluster_name(snippet.program.code):
            print(f"{snippet.place}: opens a host on sockets without naming its .cluster")
            failed += 1

    units = [[snippet] for snippet in programs] if arguments.alone else units_of(programs)
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for problems in pool.map(lambda unit: check(unit, command, arguments.link), units):
            for snippet, problem in problems.items():
                print(f"{snippet.place}: {problem or 'ok'}")
                failed += problem is not None
    for snippet in fragments:
        print(f"{snippet.place}: fragment, not compiled")
    if len(fragments) > arguments.max_fragments:
        print(f"error: {len(fragments)} fragments; at most {arguments.max_fragments} are allowed")
        failed += 1
    print(f"{len(pages)} pages, {len(programs)} programs in {len(units)} units, {len(fragments)} fragments, "
          f"{failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
