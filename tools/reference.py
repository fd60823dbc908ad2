#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Writes the tables of names and of errors in docs/ from the public comments of the headers.

A page says which headers it covers, as paths or patterns below include/coterie, and this script writes
what stands between the two lines:

    <!-- names: id/* adapt/fmt.hpp -->
    <!-- end of names -->

Each header belongs to the page with the longest pattern that fits. On one page stand, in the same way,
the lines `<!-- errors -->` and `<!-- end of errors -->`: all enums that a std::expected returns as its error, and those
named after "errors". The comment of each value says when it comes, and after "To do:" what the reader can do.

Without --update it changes nothing, and fails if a table is not what the headers say.
"""

import argparse
import fnmatch
import re
import sys
from dataclasses import dataclass, field

import headers
from headers import ROOT

DOCS = ROOT / "docs"
NAMES = re.compile(r"^<!-- names: (.*?) -->\n(.*?)^<!-- end of names -->$", re.MULTILINE | re.DOTALL)
ERRORS = re.compile(r"^<!-- errors(.*?) -->\n(.*?)^<!-- end of errors -->$", re.MULTILINE | re.DOTALL)

NAMESPACE = re.compile(r"(?:inline )?namespace ([\w: ]*?)\s*\{")
SPECIFIERS = r"(?:(?:\[\[[^\]]*\]\]|inline|static|extern|constexpr|consteval|explicit) )*"
# What a declaration in column 0 may name, the first that fits.
DECLARATIONS = (
    ("macro", re.compile(r"#\s*define (COTERIE_\w+)")),
    ("enum", re.compile(r"enum(?: class)?(?: COTERIE_DETAIL_DEPRECATED\(.*?\))? (\w+)")),
    ("type", re.compile(r"(?:class|struct|union)(?: \[\[.*?\]\])? (\w+)\b(?!::|\s*<)")),
    ("concept", re.compile(r"concept (\w+)")),
    ("type", re.compile(r"using (?:[\w:]+::)?(\w+)(?: =|;| COTERIE_DETAIL_DEPRECATED)")),
    ("constant", re.compile(SPECIFIERS + r"[^({]*?[\s&*>](\w+)(?:\[\])?(?: = |\{|;)")),
    ("function", re.compile(SPECIFIERS + r"[^({=]*?[\s&*>](operator\W*\w*|\w+)\(")),
)
# Found by the type that they belong to, or not called by name.
NOT_LISTED = re.compile(r'describe|to_string|append_to|to_chars|hash_append|operator(?!"").*')
# Says more of a name that has its own place: a specialisation, a deduction guide, a member that is defined below its class.
REPEATED = re.compile(r"(?:class|struct) (?:[\w:]+<|\w+::)|\w+\([^()]*\) ->|[^({]*\w::~?\w+(?:\(|<\w+> = )")

# Structs that a caller fills in: their members have a table too.
OPTIONS = re.compile(r"struct \w+_(?:options|policy|profile|limits|weights|identity) ")
MEMBER = re.compile(r"(?!friend|using|static|template)(?P<type>[\w:<>, *]+?) (?P<name>[a-z]\w*)"
                    r"(?: = (?P<default>.*)|\{(?P<braces>.*)\})?;")

# A further declaration that the comment above the first one speaks for.
ANOTHER = re.compile(r"using \w+ =|inline constexpr |\[\[nodiscard\]\] ")


@dataclass
class Name:
    """A public name of a namespace, and what its comment says."""
    kind: str
    text: str
    comment: str
    header: str
    values: list = field(default_factory=list)  # of an enum: (name, comment)
    members: list = field(default_factory=list)  # of a struct: (type, name, default, comment)


def comment_text(lines):
    """The text of `///` lines, without what only Doxygen reads."""
    text = " ".join(re.sub(r"^\s*///<?\s?", "", line).strip() for line in lines)
    return re.sub(r"\\copydoc .*", "", text).strip()


def without_template(declaration):
    """A declaration without `template <...>` and `requires ...` in front of it."""
    while declaration.startswith("template"):
        angles, rounds, end = 0, 0, 0
        for end, character in enumerate(declaration):
            rounds += (character == "(") - (character == ")")
            if rounds == 0:
                angles += (character == "<") - (character == ">")
                if character == ">" and angles == 0:
                    break
        declaration = declaration[end + 1:].strip()
    declaration = declaration.replace("decltype(auto)", "auto")
    return re.sub(r"^requires\b.*?(?=(?:class|struct|using|constexpr|inline|auto|void|\[\[\w+\]\]) )", "", declaration)


def enum_values(lines):
    """The enumerators of the enum whose first line is the first of the lines, each with its comment."""
    values, above = [], []
    for line in lines[1:]:
        if line.startswith("}"):
            break
        code, _, trailing = line.partition("///")
        name = re.match(r"\s+(\w+)\b", code)
        if name:
            if "DEPRECATED" not in code:
                values.append((name[1], comment_text([*above, "///" + trailing] if trailing else above)))
            above = []
        elif trailing.startswith("<") and values:
            values[-1] = (values[-1][0], f"{values[-1][1]} {trailing[1:].strip()}")
        elif trailing:
            above.append(line)
    return values


def plain_default(code):
    """The default of a member, with durations as people write them."""
    units = {"hours": "h", "minutes": "min", "seconds": "s", "milliseconds": "ms", "microseconds": "us",
             "nanoseconds": "ns"}
    return re.sub(r"(?:std::chrono::)?(hours|minutes|seconds|milliseconds|microseconds|nanoseconds)\(([\d']+)\)",
                  lambda match: f"{match[2]} {units[match[1]]}", code)


def struct_members(lines):
    """The data members of the struct whose first line is the first of the lines: (type, name, default, comment)."""
    members, above, code, in_function = [], [], "", False
    for line in lines[1:]:
        if line.startswith("}"):
            break
        if in_function:
            in_function = line != "    }"
            continue
        part, _, comment = line.partition("///")
        part = part.split("//")[0].strip()
        if not part:
            if comment.startswith("<") and members:
                members[-1][3] = f"{members[-1][3]} {comment[1:].strip()}"
            elif comment:
                above.append(line)
            elif not line:
                above = []
            continue
        code = f"{code} {part}".strip()
        in_function = code.endswith("{")
        if not code.endswith((";", "{", "}")):
            continue
        found = MEMBER.fullmatch(re.sub(r"\(\*(\w+)\)\(.*?\)", r"\1", code))  # A pointer to a function is one too.
        if found:
            text = comment_text([*above, "///" + comment] if comment else above)
            members.append([found["type"], found["name"], plain_default(found["default"] or found["braces"] or ""), text])
        above, code = [], ""
    return members


def declaration_at(lines, number):
    """The declaration that begins at a line, in one line, up to its body."""
    declaration = lines[number]
    for more in lines[number + 1:number + 12]:
        if re.search(r"[;{]\s*(//.*)?$", declaration):
            break
        declaration += " " + more.strip()
    return without_template(declaration)


def public_names(header):
    """The documented names that a header declares at namespace scope, in order.

    A comment speaks for all declarations up to the next empty line.
    """
    lines = [] if headers.is_internal(header) else (headers.LIBRARY / header).read_text().splitlines()
    names, spaces, comment, used = {}, [], [], False
    for number, line in enumerate(lines):
        if line.startswith("// --- details"):
            break
        namespace = NAMESPACE.match(line)
        if namespace:
            spaces.append(namespace[1].removeprefix("coterie::inline v0").removeprefix("::"))
        elif line.startswith("}  // namespace"):
            spaces.pop()
        if line.startswith("///"):
            comment, used = ([] if used else comment) + [line], False
        elif not line or line.startswith("}") or namespace:
            comment = []
        elif comment and not line.startswith((" ", "//")) and not any("detail" in space for space in spaces):
            if used and not ANOTHER.match(line):
                continue
            declaration, used = declaration_at(lines, number), True
            found = next((Name(kind, match[1], comment_text(comment), header) for kind, pattern in DECLARATIONS
                          if (match := pattern.match(declaration))), None)
            if not found and not REPEATED.match(declaration):
                raise ValueError(f"{header}:{number + 1}: no name found in: {declaration}")
            if found and not NOT_LISTED.fullmatch(found.text) and found.text not in names:
                if found.kind == "enum":
                    found.values = enum_values(lines[number:])
                elif OPTIONS.match(declaration):
                    body = next(i for i in range(number, len(lines)) if lines[i].endswith(("{", "{}", ";")))
                    found.members = struct_members(lines[body:])
                names[found.text] = found
                found.text = "::".join([*filter(None, spaces), found.text])
    return list(names.values())


def sentences(text):
    return re.split(r"(?<=[.!?])\s+(?=[A-Z`(])", text.strip())


def first_sentence(text):
    """The first sentence of a text, without its full stop."""
    return sentences(text)[0].rstrip(".")


def capitalised(text):
    return text[:1].upper() + text[1:]


def cell(text):
    return text.replace("|", "\\|")


def table_of_members(name, comments):
    """The table of a struct's members. For one without a comment the struct's comment speaks, or that of its type."""
    rows = ["", f"`{name.text}`: {first_sentence(name.comment)}.", "", "| member | default | what it is |", "|---|---|---|"]
    for kind, member, default, comment in name.members:
        told = next((part for part in sentences(name.comment) if f"`{member}`" in part), "")
        what = capitalised(comment) or told or comments.get(re.sub(r"<.*", "", kind).split("::")[-1], "")
        rows.append(f"| `{member}` | {f'`{default}`' if default not in ('', '{}') else ''} | {cell(what)} |")
    return rows


def tables_of_names(names, comments):
    """The table of some names, and one for each struct that a caller fills in."""
    rows = ["", "| name | header | what it is |", "|---|---|---|"]
    for name in names:
        link = f"[{name.header.removesuffix('.hpp')}](../include/coterie/{name.header})"
        rows.append(f"| `{name.text}` | {link} | {cell(first_sentence(name.comment))} |")
    for name in names:
        if name.members:
            rows += table_of_members(name, comments)
    return "\n".join(rows) + "\n\n"


def is_error(name, wanted):
    return name.kind == "enum" and (
        name.text.endswith("errc") or name.text in wanted or name.text.split("::")[-1] in wanted)


def message_of(name, value, text):
    """What describe() says of a value of an enum; `text` is that of its header."""
    short = name.text.split("::")[-1]
    body = re.search(rf"\bdescribe\({short}\b.*?^(?:\}}|\[\[|//|$)", text, re.MULTILINE | re.DOTALL)
    body = body[0] if body else ""
    message = re.search(rf'case {short}::{value}:\s*return((?:\s*"[^"]*")+)', body)
    if not message and len(name.values) == 1:
        message = re.search(r'("[^"]*")', body)
    if not message:
        raise ValueError(f"{name.header}: describe() has no text for {name.text}::{value}")
    return "".join(re.findall(r'"([^"]*)"', message[1]))


def table_of_errors(names, more):
    """The tables of all errors; `names` has those of each header."""
    text = "".join((headers.LIBRARY / header).read_text() for header in headers.all_headers())
    wanted = {*re.findall(r"std::expected<[^;{]*?, (?:\w+::)*(\w+)>", text), *more}
    lines = []
    for header in headers.all_headers():
        own_text = (headers.LIBRARY / header).read_text()
        for name in names[header]:
            if is_error(name, wanted):
                lines += ["", f"### {name.text}", "", f"[{header}](../include/coterie/{header}): "
                          f"{first_sentence(name.comment)}.", "", "| value | its text | when it comes | what to do |", "|---|---|---|---|"]
                for value, comment in name.values:
                    when, _, to_do = comment.partition(" To do: ")
                    if not to_do:
                        raise ValueError(f"{header}: the comment of {name.text}::{value} does not say \"To do: ...\"")
                    lines.append(f"| `{value}` | {message_of(name, value, own_text)} | {cell(when)} | {cell(capitalised(to_do))} |")
    return "\n".join(lines) + "\n\n"


def pages_of_headers(pages):
    """Which headers each page covers, and what is wrong with that."""
    patterns = [(pattern, page) for page, text in pages.items() for match in NAMES.finditer(text)
                for pattern in match[1].split()]
    covered, problems = {page: [] for _, page in patterns}, []
    for header in (header for header in headers.all_headers() if not headers.is_internal(header)):
        fitting = [(pattern, page) for pattern, page in patterns if fnmatch.fnmatch(header, pattern)]
        longest = max((len(pattern) for pattern, _ in fitting), default=0)
        owners = [page for pattern, page in fitting if len(pattern) == longest]
        if len(owners) == 1:
            covered[owners[0]].append(header)
        else:
            told = " and ".join(page.name for page in owners) or "no page"
            problems.append(f"{header} is covered by {told}; one page in docs/ must name it: <!-- names: ... -->")
    return covered, problems


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--update", action="store_true", help="write the tables")
    arguments = parser.parse_args()

    pages = {page: page.read_text() for page in sorted(DOCS.glob("*.md"))}
    covered, problems = pages_of_headers(pages)
    names = {header: public_names(header) for header in headers.all_headers()}
    comments = {name.text.split("::")[-1]: first_sentence(name.comment) for own in names.values() for name in own}
    for page, text in pages.items():
        own = [name for header in covered.get(page, ()) for name in names[header]]
        new = NAMES.sub(lambda match, own=own: f"<!-- names: {match[1]} -->\n{tables_of_names(own, comments)}"
                                               "<!-- end of names -->", text)
        new = ERRORS.sub(lambda match: f"<!-- errors{match[1]} -->\n{table_of_errors(names, match[1].split())}"
                                        "<!-- end of errors -->", new)
        if new != text:
            if arguments.update:
                page.write_text(new)
                print(f"docs/{page.name}: written")
            else:
                problems.append(f"docs/{page.name} differs from the headers; run: python3 tools/reference.py --update")
    for problem in problems:
        print(problem)
    print(f"{len(pages)} pages, {sum(map(len, covered.values()))} headers, {len(problems)} problems")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
