# SPDX-License-Identifier: BSL-1.0
"""The public declarations of a tree of headers, under the names by which a program finds them.

A class has the members that it inherits. An alias of an internal class has the members of that class.
"""

import collections.abc
import typing

from public_names import ALIASES, CLASSES, FUNCTIONS, HIDDEN, Kind, cindex
from public_names import is_constructor, namespace_members, used_declarations

Names = collections.abc.Iterator[str]


class Scope(typing.NamedTuple):
    prefix: str
    classes: tuple[cindex.Cursor, ...] = ()  # A class that is being read is not entered again.


def name_of(cursor: cindex.Cursor) -> str:
    if cursor.kind == Kind.USING_DECLARATION:
        # Inherited constructors bear the name of the derived class, or that of a dependent base with its arguments.
        is_base = cursor.spelling.endswith(">") and not cursor.spelling.startswith("operator")
        if is_base or (cursor.semantic_parent.kind in CLASSES and cursor.spelling == cursor.semantic_parent.spelling):
            return "constructor"
    if cursor.kind in FUNCTIONS and is_constructor(cursor):
        return "constructor"
    return "operator_conversion" if cursor.spelling.startswith("operator ") else cursor.spelling


def template_of(cursor: cindex.Cursor) -> cindex.Cursor | None:
    """The template or the partial specialisation from which a class comes."""
    return cindex.conf.lib.clang_getSpecializedCursorTemplate(cursor)


def written_definition(named: cindex.Type) -> cindex.Cursor | None:
    """The definition in the library that has a class's members. An instantiation shows none of its own."""
    cursor = named.get_canonical().get_declaration()
    if cursor.kind not in CLASSES or cursor.location.is_in_system_header:
        return None
    while (template := template_of(cursor)) is not None and next(cursor.get_children(), None) is None:
        cursor = template
    return cursor.get_definition()


def used_enumeration(using: cindex.Cursor) -> cindex.Cursor:
    """libclang shows `using enum` as an empty enumeration, so the real one is looked up in the enclosing scopes."""
    outer = using.lexical_parent
    while outer is not None:
        for child in outer.get_children():
            if child.kind == Kind.ENUM_DECL and child.spelling == using.spelling and child != using:
                return child
        outer = outer.lexical_parent
    raise LookupError(f"{using.location.file}: expected the enumeration {using.spelling} before its `using enum`")


def is_internal(definition: cindex.Cursor) -> bool:
    """Whether a class lies in `detail`, or has no public access."""
    while definition.kind != Kind.TRANSLATION_UNIT:
        if definition.spelling == "detail" or definition.access_specifier in HIDDEN:
            return True
        definition = definition.semantic_parent
    return False


def declared(cursor: cindex.Cursor, scope: Scope) -> Names:
    """What one declaration adds to its scope."""
    kind = cursor.kind
    if kind in FUNCTIONS:
        yield from function(cursor, scope)
    elif kind in (Kind.VAR_DECL, Kind.FIELD_DECL, Kind.ENUM_CONSTANT_DECL):
        yield scope.prefix + cursor.spelling
    elif kind in ALIASES or (kind in CLASSES and cursor.is_definition()):
        yield from class_or_alias(cursor, scope)
    elif kind == Kind.ENUM_DECL and next(cursor.get_tokens()).spelling == "using":
        yield from members(used_enumeration(cursor), scope)
    elif kind in CLASSES and (definition := cursor.get_definition()) is not None:
        if definition.semantic_parent != definition.lexical_parent:
            yield from class_or_alias(definition, scope)
    elif kind == Kind.USING_DECLARATION and not scope.classes:
        for target in used_declarations(cursor):
            yield from declared(target, scope)
    elif kind == Kind.USING_DIRECTIVE:
        for child in list(cursor.get_children())[-1].referenced.get_children():
            yield from declared(child, scope)


def function(cursor: cindex.Cursor, scope: Scope) -> Names:
    if cursor.availability == cindex.AvailabilityKind.NOT_AVAILABLE or cursor.is_deleted_method():
        return
    if cursor.spelling.startswith("<deduction"):
        return
    yield scope.prefix + name_of(cursor)
    if cursor.spelling == "operator<=>" and "default" in (token.spelling for token in cursor.get_tokens()):
        yield scope.prefix + "operator=="


def class_or_alias(cursor: cindex.Cursor, scope: Scope) -> Names:
    name = scope.prefix + cursor.spelling
    yield name
    inside = scope._replace(prefix=f"{name}::")
    if cursor.kind in ALIASES:
        alias = next((child for child in cursor.get_children() if child.kind == Kind.TYPE_ALIAS_DECL), cursor)
        definition = written_definition(alias.underlying_typedef_type)
        if definition is not None and is_internal(definition):
            yield from members(definition, inside)
    elif not cursor.location.is_in_system_header:
        yield from members(cursor, inside)


def members(definition: cindex.Cursor, scope: Scope) -> Names:
    if definition in scope.classes:
        return
    scope = scope._replace(classes=(*scope.classes, definition))
    for child in definition.get_children():
        if child.kind == Kind.FRIEND_DECL:
            for friend in child.get_children():
                if friend.kind in FUNCTIONS:
                    yield from function(friend, scope)
        elif child.kind == Kind.CXX_BASE_SPECIFIER:
            yield from inherited(child, definition, scope)
        elif child.access_specifier not in HIDDEN:
            yield from declared(child, scope)


def inherited(base: cindex.Cursor, derived: cindex.Cursor, scope: Scope) -> Names:
    """The members of a base that the derived class does not hide, and those that it names with `using`."""
    definition = written_definition(base.type)
    if definition is None:
        return
    own = [child for child in derived.get_children() if child.kind.is_declaration()]
    hidden = {"constructor", *(name_of(child) for child in own)}
    used = {name_of(child) for child in own
            if child.kind == Kind.USING_DECLARATION and child.access_specifier not in HIDDEN}
    for name in members(definition, scope):
        member = name.removeprefix(scope.prefix).partition("::")[0]
        if member in used or (member not in hidden and base.access_specifier not in HIDDEN):
            yield name


def headers_by_name(unit: cindex.TranslationUnit) -> dict[str, list[str]]:
    """For each name, the header of each of its declarations."""
    found: dict[str, list[str]] = {}
    for prefix, cursor in namespace_members(unit):
        header = cursor.location.file.name.rpartition("/coterie/")[2]
        for name in declared(cursor, Scope(prefix)):
            found.setdefault(name, []).append(header)
    return found
