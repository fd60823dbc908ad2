# SPDX-License-Identifier: BSL-1.0
"""Turns Doxygen's XML into a page of Sphinx's C++ directives for each public header.

Breathe does the same, but it would show the names in `detail`. Here an alias of a class in `detail` has that class's
members, and any other such name reads `unspecified`, as in the C++ standard.
"""

import collections.abc
import itertools
import pathlib
import re
from dataclasses import replace
from xml.etree import ElementTree
from xml.etree.ElementTree import Element

from comment_groups import Entry, grouped
from doxygen_input import USED_FROM_BASE
from doxygen_text import DETAIL_NAME, code, code_block, comment, indented, listing, template_head, without_details

HIDDEN = re.compile(r"::detail\b|\bdetail::|COTERIE_DETAIL_")
PROTOCOL_TYPES = ("message", "record", "snapshot")
DIRECTIVES = {"function": "function", "friend": "function", "variable": "var", "typedef": "type"}


def short_name(compound: Element) -> str:
    """The name of a class or a concept without its scope."""
    return code(compound.find("compoundname")).partition("<")[0].rpartition("::")[2]


def template_parameters(compound: Element) -> list[str]:
    return [code(one.find("declname")) or code(one.find("type")).split()[-1]
            for one in compound.iterfind("templateparamlist/param")]


def template_arguments(type_: str) -> list[str]:
    """The outermost arguments: `b<c, d>` and `e` for `a<b<c, d>, e>`."""
    arguments, depth = [""], 0
    for character in type_.partition("<")[2].rpartition(">")[0]:
        depth += (character in "<({") - (character in ">)}")
        if character == "," and depth == 0:
            arguments.append("")
        else:
            arguments[-1] += character
    return [argument.strip() for argument in arguments]


class Api:
    """The public declarations of the headers that Doxygen has read."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        self.compounds = {compound.attrib["id"]: compound for file in sorted((folder / "xml").glob("*.xml"))
                          for compound in ElementTree.parse(file).iter("compounddef")}
        self.lines = {path.relative_to(folder).as_posix(): path.read_text().splitlines()
                      for path in folder.glob("coterie/**/*.hpp")}
        self.types = {code(compound.find("compoundname")): compound for compound in self.compounds.values()
                      if compound.get("kind") in ("class", "struct", "concept")}
        self.essays: dict[str, str] = {}
        self.entries: dict[str, list[Entry]] = collections.defaultdict(list)
        for compound in self.compounds.values():
            name, entries = code(compound.find("compoundname")), []
            if compound.get("kind") == "file":
                self.essays[compound.findall("location")[0].attrib["file"]] = comment(compound)
                entries = [entry for entry in self.members(compound) if entry.name.startswith("COTERIE_")]
            elif compound.get("kind") == "namespace" and name.startswith("coterie") and not HIDDEN.search(name):
                entries = [self.at_its_using(replace(entry, scope=name)) for entry in self.members(compound)]
            for entry in entries:
                self.entries[entry.file].append(entry)

    def at_its_using(self, entry: Entry) -> Entry:
        """Doxygen gives a class that `using` brings into another module the place of its definition."""
        folder = entry.scope.replace("::", "/") + "/"
        if entry.file.startswith(folder):
            return entry
        using = re.compile(rf"using \w+::{re.escape(entry.name)};")
        places = (replace(entry, file=file, line=number)
                  for file, lines in self.lines.items() if file.startswith(folder)
                  for number, line in enumerate(lines, 1) if using.fullmatch(line))
        return next(places, entry)

    def entry_of(self, element: Element, directive: str, name: str, signature: str, members: str = "") -> Entry:
        place = element.findall("location")[0]
        file, line = place.get("declfile") or place.attrib["file"], int(place.get("declline") or place.attrib["line"])
        lines = self.lines[file]
        run = next(number for number in range(line - 1, 0, -1) if not lines[number - 1] or "///" in lines[number - 1])
        return Entry(directive, name, without_details(template_head(element) + signature).strip(),
                     f"{comment(element)}\n\n{members}".strip(), file, line, run)

    def members(self, scope: Element, access: str = "public") -> list[Entry]:
        found = [self.member(member) for member in scope.iterfind(f"sectiondef/memberdef[@prot='{access}']")]
        found += [self.compound(self.compounds[inner.attrib["refid"]]) for inner in scope
                  if inner.tag in ("innerclass", "innerconcept") and inner.get("prot", "public") == access]
        home = scope.findall("location")[0].get("file")
        special = (short_name(scope), f"~{short_name(scope)}", "operator=") if scope.get("kind") != "namespace" else ()
        shown = [replace(entry, is_special=entry.name in special)
                 for entry in found if entry and not HIDDEN.search(entry.name)]
        return sorted(shown, key=lambda entry: (entry.file != home, entry.file, entry.line))

    def compound(self, element: Element) -> Entry | None:
        kind, name = element.attrib["kind"], code(element.find("compoundname"))
        # Specialisations add no name, except that of `callback`, which has all its members.
        if "<" in name and not name.startswith("coterie::callback<"):
            return None
        name = name.rpartition("::")[2]
        if kind == "concept":
            definition = without_details(listing(element.findall("conceptparts")[0]))
            return self.entry_of(element, "cpp:concept", name, name, code_block("cpp", definition))
        bases = ", ".join(f"public {base}" for one in element.iterfind("basecompoundref[@prot='public']")
                          if not HIDDEN.search(base := code(one)))
        signature = f"{name} : {bases}" if bases else name
        return self.entry_of(element, f"cpp:{kind}", name, signature, self.members_of(element, name))

    def member(self, element: Element) -> Entry | None:
        kind, name, type_ = element.attrib["kind"], code(element.find("name")), code(element.find("type"))
        arguments, value = code(element.find("argsstring")), code(element.find("initializer"))
        if kind == "define":
            parameters = ", ".join(code(one) for one in element.iterfind("param/defname"))
            return self.entry_of(element, "c:macro", name, f"{name}({parameters})" if parameters else name)
        if kind == "enum":
            values = "".join(f".. cpp:enumerator:: {code(one.find('name'))}\n\n{indented(comment(one))}\n\n"
                             for one in element.iterfind("enumvalue"))
            directive = "cpp:enum-class" if element.get("strong") == "yes" else "cpp:enum"
            return self.entry_of(element, directive, name, name, values)
        if (kind == "friend" and not arguments) or type_ == USED_FROM_BASE:
            return None
        if kind == "typedef":
            target = element.find("type/ref[@kindref='compound']")
            has_members = (type_.endswith(">") and "basic_" in code(target)) or name in PROTOCOL_TYPES
            # A member that names its own class would be expanded without end.
            is_own_class = target is not None and element.attrib["id"].startswith(f"{target.attrib['refid']}_1")
            if target is not None and DETAIL_NAME.match(type_) and has_members and not is_own_class:
                members = self.members_of(self.compounds[target.attrib["refid"]], name)
                return self.entry_of(element, "cpp:class", name, name, members)
            return self.entry_of(element, "cpp:type", name, f"{name} = {type_}{arguments}")
        if value.startswith("= []") or "detail::" in value:
            value = "= unspecified"
        elif value.startswith("{."):  # Sphinx cannot parse designated initialisers.
            entry = self.entry_of(element, "cpp:var", name, f"{type_} {name}")
            return replace(entry, body=f"{entry.body}\n\n**Default:** ``{value}``")
        if type_.endswith("(*)"):
            type_, arguments = type_.removesuffix(")"), ")" + arguments
        if element.find("templateparamlist") is None and (constraint := code(element.find("requiresclause"))):
            arguments += f" requires {constraint.removeprefix('requires')}"
        specifiers = "".join(f"{word} " for word in ("static", "explicit", "constexpr", "consteval")
                             if element.get(word) == "yes" and word not in type_.split())
        return self.entry_of(element, f"cpp:{DIRECTIVES[kind]}", name,
                             f"{'friend ' * (kind == 'friend')}{specifiers}{type_} {name}{arguments} {value}")

    def inherited(self, derived: Element) -> collections.abc.Iterator[Entry]:
        """What a class gets from its bases and theirs. Doxygen's own list lacks overloads and friends."""
        hidden = {code(name) for name in derived.iterfind("sectiondef/memberdef/name")}
        used = {code(member.find("name")) for member in derived.iterfind("sectiondef/memberdef[@prot='public']")
                if code(member.find("type")) == USED_FROM_BASE}
        for specifier in derived.iterfind("basecompoundref[@refid]"):
            base = self.compounds[specifier.attrib["refid"]]
            arguments = self.arguments_of(base, code(specifier), derived)
            is_public = specifier.get("prot") == "public"
            entries = [entry for entry in (*self.members(base), *self.inherited(base))
                       if entry.name in used or (is_public and entry.name not in hidden and not entry.is_special)]
            entries += [entry for entry in self.members(base, "protected") if entry.name in used]
            for entry in entries:
                # An inherited constructor bears the name of the derived class.
                words = {**arguments, short_name(base): short_name(derived)} if entry.is_special else arguments
                signature = re.sub(r"\w+", lambda word: words.get(word[0], word[0]), entry.signature)
                yield replace(entry, signature=signature)

    def arguments_of(self, base: Element, specifier: str, derived: Element) -> dict[str, str]:
        """What the template parameters of a base stand for in the derived class."""
        scope = code(derived.find("compoundname")).rpartition("::")[0]
        arguments = {}
        for parameter, argument in zip(template_parameters(base), template_arguments(specifier)):
            template = argument.partition("<")[0]
            if parameter in template_parameters(derived):
                continue  # Doxygen has written the parameter's default in its place.
            if template == short_name(derived):
                arguments[parameter] = template
            elif HIDDEN.search(scope) and f"{scope}::{template}" in self.types:
                arguments[parameter] = "unspecified"
            else:
                arguments[parameter] = without_details(argument)
        return arguments

    def members_of(self, element: Element, name: str) -> str:
        """The members of a class, under the name that users know it by."""
        text = self.listed(self.members(element))
        if inherited := self.listed(self.inherited(element)):
            text += f".. rubric:: Inherited members\n\n{inherited}"
        own = code(element.find("compoundname")).rpartition("::")[2]
        for spelling in (own, own.replace("_", "\\_")):
            text = re.sub(rf"\b{re.escape(spelling)}(?!\w)", name, text)
        return text

    def words_of(self, target: str) -> set[str]:
        """The words of a header, such as core/protocol.hpp, or of those that declare a type of this name."""
        files = [compound.findall("location")[0].attrib["file"]
                 for name, compound in self.types.items() if name.endswith(f"::{target}")]
        return {word for file in files or [f"coterie/{target}"]
                for line in self.lines.get(file, []) for word in re.findall(r"\w+", line)}

    def listed(self, entries: collections.abc.Iterable[Entry]) -> str:
        """A directive for each group of declarations that have one comment."""
        text = ""
        for group in grouped(entries, self.words_of):
            signatures = "\n   ".join(entry.signature for entry in group)
            text += f".. {group[0].directive}:: {signatures}\n\n{indented(group[0].body)}\n\n"
        return text

    def classes(self, module: str) -> set[str]:
        return {entry.name for entries in self.entries.values() for entry in entries
                if entry.scope == f"coterie::{module}" and entry.directive == "cpp:class"}

    def add_literature_names(self, module: str, names: dict[str, str]) -> None:
        """Begins the comment of each of these classes with its name in the literature."""
        for entries in self.entries.values():
            for position, entry in enumerate(entries):
                if entry.scope == f"coterie::{module}" and (name := names.get(entry.name)):
                    note = f".. index:: ! {name}\n\n**In the literature:** :doc:`{name} </docs/{module}>`."
                    entries[position] = replace(entry, body=f"{note}\n\n{entry.body}")

    def page(self, header: str) -> str:
        """The page of a header, such as coterie/id/ulid.hpp."""
        title = header.removeprefix("coterie/")
        # A header such as basic_raft.hpp lacks the definitions, which raft.hpp adds.
        include = code_block("cpp", f"#include <{header.replace('/basic_', '/')}>")
        text = f":orphan:\n\n{title}\n{'=' * len(title)}{include}"
        text += self.essays[header] + "\n\n"
        public = sorted(self.entries[header], key=lambda entry: entry.line)
        for scope, entries in itertools.groupby(public, lambda entry: entry.scope):
            if scope:
                text += f".. rubric:: namespace {scope}\n\n.. cpp:namespace:: {scope}\n\n"
            text += self.listed(entries)
        return text
