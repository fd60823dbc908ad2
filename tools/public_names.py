# SPDX-License-Identifier: BSL-1.0
"""The public names of a tree of headers, as libclang reads them.

A name is public if it lies in the namespace coterie, outside `detail`, and has public access. A class also has the
members of its bases. A function has one name for each number of arguments that it takes, such as `id::ulid::parse/1`.
"""

import collections.abc
import pathlib
import re
import sys

# Debian installs the bindings for its own Python, which need not be the one that runs this.
sys.path.append("/usr/lib/python3/dist-packages")
from clang import cindex as cindex  # type: ignore  # noqa: E402

Kind = cindex.CursorKind
Names = collections.abc.Iterator[str]

CLASSES = {Kind.CLASS_DECL, Kind.STRUCT_DECL, Kind.UNION_DECL, Kind.ENUM_DECL, Kind.CLASS_TEMPLATE,
           Kind.CLASS_TEMPLATE_PARTIAL_SPECIALIZATION}
ALIASES = {Kind.TYPE_ALIAS_DECL, Kind.TYPEDEF_DECL, Kind.TYPE_ALIAS_TEMPLATE_DECL}
FUNCTIONS = {Kind.FUNCTION_DECL, Kind.FUNCTION_TEMPLATE, Kind.CXX_METHOD, Kind.CONSTRUCTOR, Kind.CONVERSION_FUNCTION}
# A variable template is among the declarations that libclang does not expose.
VALUES = {Kind.VAR_DECL, Kind.FIELD_DECL, Kind.ENUM_CONSTANT_DECL, Kind.CONCEPT_DECL, Kind.UNEXPOSED_DECL}
HIDDEN = (cindex.AccessSpecifier.PRIVATE, cindex.AccessSpecifier.PROTECTED)
MACRO = re.compile(r"^#\s*define (COTERIE_(?!DETAIL)\w+)", re.MULTILINE)


def named_class(cursor: cindex.Cursor) -> cindex.Cursor | None:
    """The class that an alias or a base specifier names, unless it is one of the standard library."""
    if cursor.kind == Kind.CXX_BASE_SPECIFIER and cursor.type.get_canonical().get_declaration().kind not in CLASSES:
        return None  # A base such as trait<T>::type does not have the members of the trait.
    for child in cursor.get_children():
        if child.kind == Kind.TYPE_ALIAS_DECL:
            return named_class(child)
        if child.kind in (Kind.TEMPLATE_REF, Kind.TYPE_REF):
            target = child.referenced.get_definition() or child.referenced
            if target.location.is_in_system_header:
                return None
            return target if target.kind in CLASSES else named_class(target) if target.kind in ALIASES else None
    return None


def is_constructor(function: cindex.Cursor) -> bool:
    templated = cindex.conf.lib.clang_getTemplateCursorKind(function)
    return function.kind == Kind.CONSTRUCTOR or templated == Kind.CONSTRUCTOR.value


def parameters_of(function: cindex.Cursor) -> list[cindex.Cursor]:
    # The parameters of a function type in the result are children too, but the function is not their parent.
    return [child for child in function.get_children()
            if child.kind == Kind.PARM_DECL and child.semantic_parent.kind in FUNCTIONS]


def required_count(parameters: list[cindex.Cursor]) -> int:
    """The number of parameters that have no default and are no pack."""
    return sum(not any(token.spelling in ("=", "...") for token in parameter.get_tokens()) for parameter in parameters)


def overloads(function: cindex.Cursor) -> Names:
    name = function.spelling
    if function.is_deleted_method() or name.startswith("<deduction"):
        return
    if name.startswith("operator"):
        # An operator may change between a member and a friend, and a defaulted <=> declares == too.
        yield "operator_conversion" if " " in name else name
        if name == "operator<=>":
            yield "operator=="
        return
    if is_constructor(function):
        name = "constructor"
    parameters = parameters_of(function)
    yield from (f"{name}/{count}" for count in range(required_count(parameters), len(parameters) + 1))


def declarations_of(target: cindex.Cursor) -> list[cindex.Cursor]:
    """Of a class its definitions, partial specialisations too; else the first declaration, which has the defaults."""
    if target.kind not in CLASSES:
        return [target.canonical]
    defined = target.get_definition() or target
    return [sibling for sibling in defined.lexical_parent.get_children() if sibling.spelling == target.spelling]


def used_declarations(using: cindex.Cursor) -> collections.abc.Iterator[cindex.Cursor]:
    for index in range(cindex.conf.lib.clang_getNumOverloadedDecls(using.referenced)):
        yield from declarations_of(cindex.conf.lib.clang_getOverloadedDecl(using.referenced, index))


def members(scope: cindex.Cursor, derived: tuple[cindex.Cursor, ...] = ()) -> Names:
    for child in scope.get_children():
        if child.kind == Kind.FRIEND_DECL:
            yield from (name for friend in child.get_children() if friend.kind in FUNCTIONS
                        for name in overloads(friend))
        elif child.access_specifier in HIDDEN:
            continue
        elif child.kind == Kind.CXX_BASE_SPECIFIER:
            base = named_class(child)
            if base is not None and base not in derived:
                yield from members(base, (*derived, base))
        else:
            yield from declared(child)


def declared(cursor: cindex.Cursor) -> Names:
    """What one declaration adds to its scope."""
    name = cursor.spelling
    if cursor.kind == Kind.USING_DECLARATION:
        for used in used_declarations(cursor):
            yield from declared(used)
    elif cursor.kind == Kind.USING_DIRECTIVE:
        yield from members(list(cursor.get_children())[-1].referenced)
    elif cursor.kind in FUNCTIONS:
        yield from overloads(cursor)
    elif cursor.kind in CLASSES and cursor.is_definition():
        yield name
        if not cursor.location.is_in_system_header:
            yield from (f"{name}::{member}" for member in members(cursor))
    elif cursor.kind in ALIASES:
        yield name
    elif cursor.kind in VALUES and name.isidentifier():
        yield name


def in_namespace(space: cindex.Cursor, prefix: str) -> collections.abc.Iterator[tuple[str, cindex.Cursor]]:
    for child in space.get_children():
        if child.kind != Kind.NAMESPACE:
            # A member that is defined outside its class was listed with the class.
            if child.semantic_parent == child.lexical_parent:
                yield prefix, child
        elif child.spelling == "v0":
            yield from in_namespace(child, prefix)
        elif child.spelling != "detail":
            yield from in_namespace(child, f"{prefix}{child.spelling}::")


def namespace_members(unit: cindex.TranslationUnit) -> collections.abc.Iterator[tuple[str, cindex.Cursor]]:
    """The declarations in the public namespaces, each after the prefix of its name, such as `id::`."""
    for cursor in unit.cursor.get_children():
        if cursor.kind == Kind.NAMESPACE and cursor.spelling == "coterie":
            yield from in_namespace(cursor, "")


def parse(include: pathlib.Path, flags: list[str]) -> cindex.TranslationUnit:
    """Parses all headers below include/coterie as one unit."""
    if not cindex.Config.loaded:
        cindex.Config.set_library_file("libclang-19.so.1")
    source = "".join(f"#include <{path.relative_to(include)}>\n" for path in sorted(include.glob("coterie/**/*.hpp")))
    unit = cindex.Index.create().parse("all.cpp", [f"-I{include}", *flags], [("all.cpp", source)],
                                       cindex.TranslationUnit.PARSE_SKIP_FUNCTION_BODIES)
    errors = [str(found) for found in unit.diagnostics if found.severity >= cindex.Diagnostic.Error]
    if errors:
        sys.exit("\n".join(errors))
    return unit


def names_in(unit: cindex.TranslationUnit, include: pathlib.Path) -> dict[str, set[str]]:
    """The names that each header below include/coterie declares, macros too."""
    library = include / "coterie"
    names = {path: set(MACRO.findall(path.read_text())) for path in sorted(library.rglob("*.hpp"))}
    for prefix, cursor in namespace_members(unit):
        names[pathlib.Path(cursor.location.file.name)].update(prefix + name for name in declared(cursor))
    return {path.relative_to(library).as_posix(): own for path, own in names.items()}
