# SPDX-License-Identifier: BSL-1.0
"""Turns the types of libclang into trees that do not depend on how the source spells them.

Aliases are resolved, and a template parameter is named by its position: T1 is the first of a class or an alias, and
F1 the first of a function. The spelling of a canonical type is not enough. It omits the namespace of a dependent
template, prints default arguments only sometimes, and takes the names in an expression from any equivalent one.
"""

import enum
import re
import typing

from public_names import CLASSES, HIDDEN, Kind, cindex

TEMPLATE_PARAMETERS = {Kind.TEMPLATE_TYPE_PARAMETER: "class", Kind.TEMPLATE_NON_TYPE_PARAMETER: "auto",
                       Kind.TEMPLATE_TEMPLATE_PARAMETER: "template"}
TEMPLATES = {Kind.CLASS_TEMPLATE, Kind.CLASS_TEMPLATE_PARTIAL_SPECIALIZATION, Kind.TYPE_ALIAS_TEMPLATE_DECL}
INDIRECTIONS = {cindex.TypeKind.POINTER: "*", cindex.TypeKind.LVALUEREFERENCE: "&",
                cindex.TypeKind.RVALUEREFERENCE: "&&"}
PARAMETER = re.compile(r"(?:type|template)-parameter-(\d+)-(\d+)")
LITERAL = re.compile(r"(-?\d+)[UL]*|(true|false|'.+')|(?:\w+::)+(\w+)")


class Form(enum.Enum):
    PLAIN = enum.auto()  # A built-in type, a literal, a template parameter or a member of one.
    SUFFIX = enum.auto()  # Its one part with const, a pointer, a reference or an extent.
    FUNCTION = enum.auto()  # Its parts are the result and the parameters.
    CLASS = enum.auto()  # A class or an enumeration. Its parts are the template arguments.
    INTERNAL = enum.auto()  # The same in `detail`, or without public access.
    COMPUTED = enum.auto()  # Only an instantiation tells what it is: auto, decltype, or a member of a trait.


class Shape(typing.NamedTuple):
    form: Form
    name: str
    parts: tuple["Shape", ...] = ()
    template_parameters: int = 0

    def __str__(self) -> str:
        parts = [str(part) for part in self.parts]
        if self.form == Form.SUFFIX:
            return parts[0] + self.name
        if self.form == Form.FUNCTION:
            return f"{parts[0]}({', '.join(parts[1:])}){self.name}"
        text = f"{self.name}<{', '.join(parts)}>" if parts else self.name
        return "std::string" if text.startswith("std::basic_string<char, std::char_traits<char>, std::") else text


# The arguments of each enclosing class template, from the outermost one inwards.
Bindings = tuple[tuple[Shape, ...], ...]

UNKNOWN = Shape(Form.COMPUTED, "?")


def template_parameters(cursor: cindex.Cursor) -> list[cindex.Cursor]:
    return [child for child in cursor.get_children() if child.kind in TEMPLATE_PARAMETERS]


def template_of(cursor: cindex.Cursor) -> cindex.Cursor | None:
    """The template or the partial specialisation from which a class comes."""
    return cindex.conf.lib.clang_getSpecializedCursorTemplate(cursor)


def template_depth(cursor: cindex.Cursor) -> int:
    """The number of templates among a class and the classes around it."""
    return (cursor.kind in TEMPLATES) + template_depth(cursor.semantic_parent) if cursor.kind in CLASSES else 0


def class_shape(cursor: cindex.Cursor) -> Shape:
    """The shape of a class without its template arguments."""
    while (template := template_of(cursor)) is not None:
        cursor = template
    count = len(template_parameters(cursor))
    path: list[str] = []
    is_internal = False
    while cursor.kind != Kind.TRANSLATION_UNIT:
        is_internal = is_internal or cursor.spelling == "detail" or cursor.access_specifier in HIDDEN
        if cursor.spelling not in ("", "coterie", "v0", "__cxx11", "_V2"):
            # The spelling of a lambda's class has its file and line, which differ between two trees.
            path.insert(0, "(lambda)" if cursor.spelling.startswith("(lambda at ") else cursor.spelling)
        cursor = cursor.semantic_parent
    return Shape(Form.INTERNAL if is_internal else Form.CLASS, "::".join(path), (), count)


def spelled_arguments(spelling: str) -> list[str]:
    """The template arguments at the end of a type's spelling. libclang gives the values among them only this way."""
    arguments: list[str] = []
    depth = 0
    start = 0
    # An operator has a space before it, and a bracket has none.
    for mark in re.finditer(r" [<>]+|->|[<>(),]", spelling):
        if mark[0] in (">", ",") and depth == 1:
            arguments.append(spelling[start:mark.start()].strip())
            start = mark.end()
        if mark[0] == "<" and depth == 0:
            arguments = []
            start = mark.end()
        depth += (mark[0] in "<(") - (mark[0] in ">)")
    return arguments if spelling.endswith(">") else []


def bound_to(parameter: re.Match[str], bindings: Bindings) -> Shape:
    depth = int(parameter[1])
    position = int(parameter[2])
    if depth >= len(bindings):
        return Shape(Form.PLAIN, f"F{position + 1}")
    return bindings[depth][position] if position < len(bindings[depth]) else UNKNOWN


def spelled_type(spelling: str, bindings: Bindings) -> Shape:
    """The shape of a type whose parts libclang does not expose."""
    spelling = re.sub(r"\btypename ", "", spelling)
    if parameter := PARAMETER.fullmatch(spelling):
        return bound_to(parameter, bindings)
    is_computed = (re.search(r"[<(\[]|\b(auto|coterie)\b", spelling)
                   or any(bound_to(found, bindings).form != Form.PLAIN for found in PARAMETER.finditer(spelling)))
    text = PARAMETER.sub(lambda found: str(bound_to(found, bindings)), spelling)
    return Shape(Form.COMPUTED if is_computed else Form.PLAIN, text)


def spelled_argument(spelling: str, bindings: Bindings) -> Shape:
    if PARAMETER.search(spelling):
        return spelled_type(spelling, bindings)
    literal = LITERAL.fullmatch(spelling)
    if literal is None or "detail::" in spelling:
        return UNKNOWN
    return Shape(Form.PLAIN, "".join(literal.groups("")))


class Shapes:
    """Reads the types of one translation unit, each of them once."""

    def __init__(self) -> None:
        self.known: dict[tuple[int, Bindings], Shape] = {}

    def of(self, written: cindex.Type, bindings: Bindings) -> Shape:
        canonical = written.get_canonical()
        key = (canonical.data[0], bindings)  # clang keeps each canonical type once, so its address identifies it.
        if key not in self.known:
            shape = self.unqualified(canonical, bindings)
            if canonical.is_const_qualified():
                shape = Shape(Form.SUFFIX, " const", (shape,))
            self.known[key] = shape
        return self.known[key]

    def unqualified(self, canonical: cindex.Type, bindings: Bindings) -> Shape:
        if canonical.kind in INDIRECTIONS:
            return Shape(Form.SUFFIX, INDIRECTIONS[canonical.kind], (self.of(canonical.get_pointee(), bindings),))
        if canonical.kind == cindex.TypeKind.CONSTANTARRAY:
            return Shape(Form.SUFFIX, f"[{canonical.element_count}]", (self.of(canonical.element_type, bindings),))
        if canonical.kind == cindex.TypeKind.FUNCTIONPROTO:
            parts = tuple(self.of(part, bindings) for part in (canonical.get_result(), *canonical.argument_types()))
            return Shape(Form.FUNCTION, canonical.spelling.rpartition(")")[2], parts)
        declaration = canonical.get_declaration()
        if declaration.kind in (Kind.CLASS_DECL, Kind.STRUCT_DECL) and canonical.kind == cindex.TypeKind.UNEXPOSED:
            # This is the name of a class template inside itself. Only its members lead to the template.
            member = next(child for child in declaration.get_children() if child.kind.is_declaration())
            template = member.semantic_parent
            if template_depth(template) > len(bindings):
                return UNKNOWN
            return class_shape(template)._replace(parts=bindings[template_depth(template) - 1])
        if declaration.kind in CLASSES:
            return class_shape(declaration)._replace(parts=self.arguments(canonical, bindings))
        qualifier = "const " if canonical.is_const_qualified() else ""
        return spelled_type(canonical.spelling.removeprefix(qualifier), bindings)

    def arguments(self, canonical: cindex.Type, bindings: Bindings) -> tuple[Shape, ...]:
        spelled = spelled_arguments(canonical.spelling)
        shapes = []
        # Inside a partial specialisation, the class itself has arguments only in its spelling.
        for position in range(max(canonical.get_num_template_arguments(), len(spelled))):
            argument = canonical.get_template_argument_type(position)
            if argument.kind != cindex.TypeKind.INVALID:
                shapes.append(self.of(argument, bindings))
            elif position < len(spelled):
                shapes.append(spelled_argument(spelled[position], bindings))
            else:
                shapes.append(Shape(Form.PLAIN, "default"))
        return tuple(shapes)
