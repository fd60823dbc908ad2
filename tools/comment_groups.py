# SPDX-License-Identifier: BSL-1.0
"""Decides which declarations of the API reference stand together under one comment.

A header often has several functions below one comment, although the comment is about the first one only. A function
therefore shares a comment only where something shows that the comment is about it. Otherwise it has no comment.
"""

import collections.abc
import re
from dataclasses import dataclass, replace

# The comment of a pair's first function is customarily about both. `<=` and `==` are no pair: their results differ.
PAIRS = {("begin", "end"), ("min", "max"), ("operator<=>", "operator=="), ("operator==", "operator!=")}
COMPARISON = re.compile(r"operator(?:[<>=!]=|[<>]|<=>)")
ABOUT_ALL = re.compile(r"^The (?:functions|hooks)\b|\bEach function\b")
ONLY_A_REFERENCE = re.compile(r"See ([^.]+)\.|As (\S+) asks\.")
# doxygen_input.py writes this in place of `\copydoc name`.
COPY = re.compile(r"copydoc (\w+)")

# Returns the words of the header that has a path, or that declares a concept or a class. It may return none.
WordsOf = collections.abc.Callable[[str], collections.abc.Set[str]]


@dataclass(frozen=True)
class Entry:
    """One declaration, with its comment and its members as `body`."""
    directive: str
    name: str
    signature: str
    body: str
    file: str
    line: int
    # The last line before the declaration that is empty or has a comment. A run of declarations has the same one.
    run: int
    scope: str = ""
    # Constructors, destructors and assignments are special.
    is_special: bool = False


def plain(body: str) -> str:
    """A comment as it was written in the header, without the escapes of reStructuredText."""
    return body.replace("\\ ", "").replace("\\", "").replace("``", "`")


def explains(comment: str, name: str) -> bool:
    """Whether a comment says what a function does. A mere mention, as in "Requires: `open` was called", does not."""
    if name.startswith("operator"):
        return f"({name.removeprefix('operator')})" in comment
    is_subject = re.search(rf"(?:^|\. )`{name}[`(]", comment)
    ends_the_effect = f" until `{name}`" in comment
    # An example is "Returns the mean and the standard deviation".
    is_second_result = re.match(rf"Returns [^.]* and (?:the|its) (?:\w+ )*{name.replace('_', ' ')}\b", comment)
    return bool(is_subject or ends_the_effect or is_second_result)


def speaks_for(first: Entry, entry: Entry, words_of: WordsOf) -> bool:
    """Whether the comment of `first` is also about `entry`, which has none."""
    comment = plain(first.body)
    if not comment or (first.file, first.run) != (entry.file, entry.run):
        return False
    if first.directive != "cpp:function" or entry.directive != "cpp:function":
        return False
    # Two constructors have the same name whatever they do.
    if first.is_special or entry.is_special or entry.signature.endswith("=delete"):
        return False
    if entry.name == first.name or (first.name, entry.name) in PAIRS or explains(comment, entry.name):
        return True
    if ABOUT_ALL.search(comment):
        return not COMPARISON.fullmatch(entry.name)
    if reference := ONLY_A_REFERENCE.fullmatch(comment):
        targets = re.findall(r"[\w/.]+", reference[1] or reference[2])
        return any(entry.name in words_of(target) for target in targets)
    return False


def with_copies(entries: collections.abc.Iterable[Entry]) -> collections.abc.Iterator[Entry]:
    """Gives each `\\copydoc name` the comment of the nearest declaration above it that has this name."""
    comments: dict[str, str] = {}
    for entry in entries:
        if copy := COPY.fullmatch(plain(entry.body)):
            if copy[1] not in comments:
                raise ValueError(f"{entry.file}: {entry.name} copies the comment of {copy[1]}, but none is above it")
            entry = replace(entry, body=comments[copy[1]])
        if entry.body:
            comments[entry.name] = entry.body
        yield entry


def grouped(entries: collections.abc.Iterable[Entry], words_of: WordsOf) -> list[list[Entry]]:
    """Splits the declarations of a scope into groups. The comment of a group is that of its first entry."""
    def joins(group: list[Entry], entry: Entry) -> bool:
        if entry.body:
            return (entry.directive, entry.body) == (group[0].directive, group[0].body)
        return any(speaks_for(member, entry, words_of) for member in group)

    groups: list[list[Entry]] = []
    for entry in with_copies(entries):
        if groups and joins(groups[-1], entry):
            groups[-1].append(entry)
        else:
            groups.append([entry])
    return groups
