#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Checks the rules of the house that a compiler does not.

Each header: the SPDX line, #pragma once, no barred or foreign include, includes that stay in their room or
are on its list (ROOMS), `///` on what is public, no name of a platform's macro, to_string() where a type has a text.
Layers: no cycle, and only public headers include impl/. The header of a module: all its public headers. The version: the
same in version.hpp, the vcpkg port, the files of Meson and Bazel, and the changelog.
docs/architecture.md: the table that ROOMS is.
Each duration option: a check in the tests that gives it no_limit.
The quickstart programs: no internal header.
"""

import argparse
import json
import pathlib
import re
import sys

import headers

# Streams and threads stay out of what coterie.hpp reaches, which must also compile where there are none.
BARRED = {
    "condition_variable", "fstream", "future", "iostream", "istream", "mutex", "ostream", "print", "shared_mutex",
    "sstream", "stop_token", "thread",
}

# Headers of the system, wherever there is no standard way.
SYSTEM = {
    "bcrypt.h", "errno.h", "fcntl.h", "pthread.h", "signal.h", "sys/mman.h", "sys/random.h", "sys/single_threaded.h",
    "sys/timex.h", "sys/types.h", "time.h", "unistd.h", "windows.h",
}

# Headers of other libraries, and the one header that may include each. adapt/ may include any.
FOREIGN = {"xxhash.h": "core/hash.hpp"}

# The rooms of the house, and which others each may include. adapt/ ties to everything.
ROOMS = {
    "core": "",
    "causality": "core",
    "id": "core",
    "placement": "core",
    "quorum": "core",
    "retry": "core",
    "crdt": "core causality",
    "membership": "core causality retry",
    "replication": "core causality crdt placement quorum retry membership",
    "consensus": "core quorum retry",
    "coordination": "core id retry consensus",
    "check": "core causality",
    "trace": "core causality",
    "sim": "core causality check trace",
    "adapt": "core causality id placement quorum retry crdt membership replication consensus coordination "
             "check trace sim",
}

# These headers are so small that core/text.hpp would multiply their cost, so they leave to_string() out.
WITHOUT_TEXT = {
    "adapt/log_level.hpp", "adapt/packet_seal.hpp", "causality/error.hpp", "causality/replica_id.hpp",
    "check/recorded_error.hpp", "core/channel.hpp", "core/entropy.hpp", "core/error.hpp", "crdt/error.hpp",
    "id/error.hpp", "membership/member_state.hpp", "quorum/node_set.hpp", "quorum/tally.hpp", "retry/error.hpp",
    "retry/replay_window.hpp", "sim/script_error.hpp",
}

# It specialises bad_expected_access for each type with a text, so each file that can name such a type must see it.
EXCEPTION = "core/detail/bad_access.hpp"


def room_of(header):
    """The room of a header; of what lies in none, such as coterie.hpp and check.hpp, the empty string."""
    return header.split("/")[0] if "/" in header else ""


def may_include(room, other):
    """Whether a header of a room may include another header (a path below include/coterie)."""
    return room_of(other) == room or other == "version.hpp" or bool(
        {room_of(other), other} & set(ROOMS[room].split()))


def check_includes(header, apart):
    room = room_of(header) or (header.removesuffix(".hpp") if header.removesuffix(".hpp") in ROOMS else "")
    for included in headers.includes(header):
        if included.startswith("coterie/"):
            other = included.removeprefix("coterie/")
            if room and not may_include(room, other):
                yield f"includes <{included}>, which {room}/ may not use: see ROOMS in tools/header_rules.py"
            elif "/impl/" in other and (headers.is_internal(header) or room_of(other) != room):
                yield f"includes <{included}>, which only a public header of that module may"
            elif header in headers.reached_from(other):
                yield f"includes <{included}>, which includes it in turn"
        elif included in BARRED:
            if header not in apart:
                yield f"includes <{included}>, which is barred from what coterie.hpp reaches"
        elif "." in included or "/" in included:
            if included not in SYSTEM and room != "adapt" and FOREIGN.get(included) != header:
                yield f"includes <{included}>, which is neither standard nor known to this rule"


# What may stand without a comment: what repeats or completes something that has one, or explains itself.
PLAIN = re.compile(
    r"}|#|[A-Z_]+ |(?:inline )?namespace |using namespace |static_assert|extern |template <>|friend |"
    r"(?:class|struct|enum class) (?:\w+(?: : [\w:]+)?;|[\w:]+<)|"
    r".*\bconst char\* describe\(|.*\boperator(?:==|<=>|=)|.*= (?:default|delete);")
OUT_OF_CLASS = re.compile(r"[^({=]*\w(?:<[^({]*>)?::(?:~?\w+|operator\S+)\(")
CLASS = re.compile(r"(?:\[\[.*?\]\] )?(class|struct|union|enum class|enum)(?: \[\[.*?\]\])? ([\w:]+)(<?)[^;]*\{$")


def undocumented(text):
    """Yields what is public and has no `///` above it: (line number, line).

    It reads paragraphs, in the layout that clang-format leaves: what namespaces hold starts in column 0,
    what classes hold in column 4. The first line of a paragraph speaks for the whole paragraph, the
    comment of a class also for its first paragraph, and that of a namespace for all that it holds.
    Specialisations say nothing new, and neither does what follows the line "// --- details".
    """
    lines = text.splitlines()
    covered = False       # in namespace detail, or in a namespace with a `///` of its own
    open_class = None     # the class at namespace scope that is open
    public = True
    starts = True         # the next line starts a paragraph
    for number, line in enumerate(lines, 1):
        if line.startswith("// --- details"):
            break
        code = re.sub(r"\s*//.*", "", line)
        if line.startswith(("namespace", "inline namespace")):
            covered = "detail" in line or lines[number - 2].startswith("///")
        elif line.startswith("}"):
            covered = covered and not line.startswith("}  // namespace")
            open_class, public, starts = None, True, True
            continue
        elif not code:
            # An empty line, an ordinary comment, or the `///` that the paragraph needs.
            starts = not line.strip().startswith("///")
            continue
        elif re.fullmatch(r" *(public|private|protected):", code):
            public, starts = code.strip() == "public:", True
            continue

        scope = 4 if open_class else 0
        at_scope = len(line) - len(line.lstrip()) == scope
        if starts and at_scope and public and not covered:
            declaration = code.strip()
            for more in lines[number:number + 8]:
                if declaration.endswith((";", "{", "}")):
                    break
                declaration += " " + re.sub(r"\s*//.*", "", more).strip()
            # A template's name comes after its parameters and constraints.
            bare = re.sub(r"^template <(?!>).*?> (?=[a-z\[])", "", declaration)
            constructor = open_class and re.match(rf"(?:explicit |constexpr )*~?{open_class}\(", bare)
            member_data = open_class and "(" not in declaration.split("=")[0]
            if not (PLAIN.match(bare) or OUT_OF_CLASS.match(bare) or constructor or member_data):
                yield number, line
        opened = None if open_class else CLASS.match(code)
        if opened:
            open_class = opened[2]
            public = opened[1] in ("struct", "union") and not opened[3]
        starts = False


# Macros of <windows.h> and of Qt, and those with arguments of Apple's <AssertMacros.h>. Users include these first.
PLATFORM_MACRO = re.compile(r"\b(?:near|far|small|interface|slots|signals|emit|forever|foreach)\b"
                            r"|\b(?:check|verify|require)(?=\()")


def check_header(header, apart):
    """Yields what is wrong with one header."""
    text = (headers.LIBRARY / header).read_text()
    lines = text.splitlines()
    if lines[:2] != ["// SPDX-License-Identifier: BSL-1.0", "#pragma once"]:
        yield "does not start with the SPDX line and #pragma once"
    yield from check_includes(header, apart)
    for name in sorted(set(PLATFORM_MACRO.findall(re.sub(r'"(?:\\.|[^"\\\n])*"|//.*', "", text)))):
        yield f"uses the name {name}, which is a macro on some platform"
    if header != "version.hpp" and "core/detail/platform.hpp" not in headers.reached_from(header):
        yield "does not reach core/detail/platform.hpp, which says what an unfit compiler lacks"
    for number, line in undocumented("" if headers.is_internal(header) else text):
        yield f"line {number} is public and has no /// above it: {line.strip()}"


# coterie.hpp has all of these modules, and all of core but these headers.
IN_UMBRELLA = ("id", "causality", "crdt", "quorum", "retry", "core")
NOT_IN_UMBRELLA = {f"core/{name}.hpp" for name in (
    "basic_host", "call_error", "callback_slot", "event_loop_environment", "group_commit", "hash", "host",
    "host_status", "host_timer", "host_traits", "hosted", "record_log")}
# sim.hpp says why it leaves these out.
NOT_IN_SIM = {"sim/test.hpp", "sim/test_options.hpp", "sim/trial.hpp"}


def check_umbrellas(names):
    """Yields what the headers of modules lack."""
    rooms = {room_of(header) for header in names} - {""}
    for room in sorted(rooms - set(ROOMS)):
        yield f"{room}/ is no room that tools/header_rules.py knows"
    wanted = {f"{room}.hpp" for room in rooms - {"adapt"}}
    found = {header for header in names if not room_of(header)} - {"compiled.hpp", "coterie.hpp", "version.hpp"}
    for umbrella in sorted(wanted ^ found):
        yield f"{umbrella} {'is missing' if umbrella in wanted else 'is the header of no module'}"
    for umbrella in sorted(wanted & found):
        reached = headers.reached_from(umbrella)
        for header in sorted(names - reached - set(FOREIGN.values()) - NOT_IN_SIM):
            if f"{room_of(header)}.hpp" == umbrella and "/detail/" not in header:
                yield f"{umbrella} does not include {header}"
    for header in sorted(names - headers.reached_from("coterie.hpp") - NOT_IN_UMBRELLA):
        if room_of(header) in IN_UMBRELLA and not headers.is_internal(header):
            yield f"coterie.hpp does not include {header}"


def check_texts(names):
    """Yields headers whose types have a text, but without to_string() or without the exception that holds it."""
    for header in sorted(names - {EXCEPTION}):
        if not re.search(r"\b(?:describe|append_to|append_error_text|to_chars)\(", (headers.LIBRARY / header).read_text()):
            continue
        reached = headers.reached_from(header)
        if EXCEPTION not in reached:
            yield f"{header} does not reach core/error.hpp, so that value() would throw another class where it is alone"
        if "core/text.hpp" not in reached and header not in WITHOUT_TEXT:
            yield f"{header} does not reach core/text.hpp, so that to_string() is missing where its types are printed"


def check_compiled(names: set[str]) -> list[str]:
    """The headers whose definitions a program with separate compilation would lack."""
    return [f"compiled.hpp does not include {header}, which has definitions for it"
            for header in sorted(names - headers.reached_from("compiled.hpp"))
            if "\n#if COTERIE_DETAIL_DEFINITIONS" in (headers.LIBRARY / header).read_text()]


def check_architecture():
    """Yields the modules for which the table of docs/architecture.md differs from ROOMS."""
    page = (headers.ROOT / "docs" / "architecture.md").read_text()
    rows = dict(re.findall(r"^\| \[(\w+)\].*\|(.*)\|$", page, re.MULTILINE))
    for room in sorted(set(ROOMS) - {"adapt"}):
        if room not in rows or re.findall(r"`(.*?)`", rows[room]) != ROOMS[room].split():
            yield f"docs/architecture.md does not say that {room} may include: {ROOMS[room]}"


def check_version():
    """Yields where the version is not that of version.hpp."""
    version = ".".join(headers.version())
    port = json.loads((headers.ROOT / "packaging/vcpkg/coterie/vcpkg.json").read_text())
    if port["version"] != version:
        yield f"packaging/vcpkg/coterie/vcpkg.json says {port['version']}, version.hpp {version}"
    for file in "meson.build", "MODULE.bazel":
        stated = re.search(r"""\bversion(?::| =) ['"]([^'"]*)""", (headers.ROOT / file).read_text())
        if stated is None or stated[1] != version:
            yield f"the version in {file} is not {version}"
    latest = re.search(r"^## \[?([\d.]+)", (headers.ROOT / "CHANGELOG.md").read_text(), re.MULTILINE)
    if latest is None or latest[1] != version:
        yield f"the newest version in CHANGELOG.md is not {version}"


def check_duration_options(names):
    """Yields each duration in a struct with find_bad() that no test gives no_limit."""
    tests = "".join(path.read_text() for folder in ("adapt", "libraries")
                    for path in (headers.ROOT / "tests" / folder).glob("*_test.cpp"))
    listed = set(re.findall(r"CHECK_(?:NO_LIMIT|FINITE)\(\s*(\w+),\s*(?:\w+::)*(\w+)", tests))
    duration = r"(?:std::optional<)?(?:std::chrono::)?(?:\w*seconds|minutes|hours|days|duration<.*>)>?"
    for header in names:
        text = (headers.LIBRARY / header).read_text()
        for indent, struct, body in re.findall(r"^( *)struct (\w+)[^;\n]*\{\n(.*?)^\1\};", text, re.M | re.S):
            if "find_bad() const" not in body:
                continue
            for field in re.findall(rf"^{indent}    {duration} (\w+)(?: =|\{{|;)", body, re.M):
                if (field, struct) not in listed:
                    yield f"{header} has {struct}::{field}, which tests/adapt/no_limit_test.cpp does not list"


def check_quickstart(root: pathlib.Path) -> list[str]:
    """The internal headers that users would copy with a quickstart program."""
    return [f"{path.relative_to(root)} includes <{included}>, which is internal"
            for path in sorted(root.glob("examples/quickstart/*.cpp"))
            for included in headers.INCLUDE_LINE.findall(path.read_text())
            if headers.is_internal(included.partition("coterie/")[2])]


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.parse_args()

    names = headers.all_headers()
    apart = set(names) - headers.reached_from("coterie.hpp")
    problems = [f"{header} {problem}" for header in names for problem in check_header(header, apart)]
    problems += check_umbrellas(set(names))
    problems += check_texts(set(names))
    problems += check_compiled(set(names))
    problems += check_duration_options(names)
    problems += check_architecture()
    problems += check_version()
    problems += check_quickstart(headers.ROOT)
    for problem in problems:
        print(f"error: {problem}")
    print(f"{len(names)} headers, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
