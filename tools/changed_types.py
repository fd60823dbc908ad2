# SPDX-License-Identifier: BSL-1.0
"""Finds the declarations of a release that no declaration of today replaces.

A function keeps its result, its parameters and its qualifiers, and may gain parameters that have defaults. A variable,
a data member and an alias keep their types, and an enumeration its underlying type. An aggregate stays one, and gains
members only at its end.

Constraints, noexcept and the values of defaults are not compared. Neither is a type that only an instantiation
resolves. The programs of a release cover those that they use.
"""

import collections.abc
import dataclasses

from public_declarations import Declaration, Interface
from type_shapes import Form, Shape

CLASS_FORMS = (Form.CLASS, Form.INTERNAL)


def described(declaration: Declaration) -> str:
    def listed(parameters: collections.abc.Sequence[object]) -> str:
        return ", ".join(str(parameter) if position < declaration.required else f"{parameter} = ..."
                         for position, parameter in enumerate(parameters))

    if declaration.kind == "function":
        template = ", ".join(declaration.template)
        words = [f"({listed(declaration.parameters)})", *declaration.qualifiers, f"-> {declaration.shape}"]
    else:
        template = listed(declaration.template)
        words = [*declaration.qualifiers, str(declaration.shape)]
    if template:
        words.insert(0, f"template <{template}>")
    aggregate = "" if declaration.elements is None else f", an aggregate {{{', '.join(declaration.elements)}}}"
    return " ".join(words) + aggregate


def as_member(operator: Declaration) -> Declaration:
    """The member operator that accepts the same operands as a friend."""
    if "friend" not in operator.qualifiers:
        return operator
    left = str(operator.parameters[0])
    is_const = left.endswith(" const&") or not left.endswith("&")
    return operator._replace(parameters=operator.parameters[1:], required=operator.required - 1,
                             qualifiers=("const",) if is_const else ())


def may_compute_the_same(old: Shape, new: Shape) -> bool:
    """Only two different members of one specialisation are taken to differ."""
    old_owner, _, old_member = old.name.rpartition(">::")
    new_owner, _, new_member = new.name.rpartition(">::")
    return not old_owner or old_owner != new_owner or old_member == new_member


@dataclasses.dataclass
class Comparison:
    released: Interface
    today: Interface

    def same_types(self, old: tuple[Shape, ...], new: tuple[Shape, ...]) -> bool:
        return len(old) == len(new) and all(map(self.same_type, old, new))

    def same_type(self, old: Shape, new: Shape) -> bool:
        if Form.COMPUTED in (old.form, new.form):
            return may_compute_the_same(old, new)
        if old.form in CLASS_FORMS and new.form in CLASS_FORMS:
            return self.same_class(old, new)
        return old.form == new.form and old.name == new.name and self.same_types(old.parts, new.parts)

    def same_class(self, old: Shape, new: Shape) -> bool:
        """A class is known by its public names, so it may move or be renamed if these follow it."""
        old_names = {old.name} if old.form == Form.CLASS else self.released.names_of_class.get(old.name)
        if old_names is None:
            return True
        if old_names.isdisjoint({new.name, *self.today.names_of_class.get(new.name, ())}):
            return False
        gained = new.template_parameters - old.template_parameters
        if gained and (old.name != new.name or old.form == Form.INTERNAL):
            # The arguments of two different templates do not correspond. The members are compared by themselves.
            return True
        return self.same_types(old.parts, new.parts[:len(new.parts) - gained])

    def accepts_call(self, name: str, old: Declaration, new: Declaration, omitted: int) -> bool:
        """Whether a function accepts the call of a released one that omits so many defaulted arguments."""
        if "::operator" in name and ("friend" in old.qualifiers) != ("friend" in new.qualifiers):
            old = as_member(old)
            new = as_member(new)
        count = len(old.parameters) - omitted
        return (new.required <= count
                and new.qualifiers in (old.qualifiers, tuple(word for word in old.qualifiers if word != "explicit"))
                and all(old_kind == new_kind for old_kind, new_kind in zip(old.template, new.template))
                and self.same_type(old.shape, new.shape)
                and self.same_types(old.parameters[:count], new.parameters[:count]))

    def replaces(self, old: Declaration, new: Declaration) -> bool:
        """Whether a type or a value can stand for a released one."""
        if old.elements is not None and (new.elements is None or new.elements[:len(old.elements)] != old.elements):
            return False
        return (new.required <= old.required
                and new.template[:len(old.template)] == old.template
                and new.qualifiers == old.qualifiers
                and self.same_type(old.shape, new.shape))

    def is_kept(self, name: str, old: Declaration) -> bool:
        candidates = [new for new in self.today.declarations.get(name, []) if new.kind == old.kind]
        if old.kind != "function":
            return any(self.replaces(old, new) for new in candidates)
        return all(any(self.accepts_call(name, old, new, omitted) for new in candidates)
                   for omitted in range(len(old.parameters) - old.required + 1))


def changed_types(released: Interface, today: Interface) -> collections.abc.Iterator[str]:
    comparison = Comparison(released, today)
    for name, declarations in released.declarations.items():
        for old in dict.fromkeys(declarations):
            if comparison.is_kept(name, old):
                continue
            # A name can have a hundred overloads, so the message leaves out those that have not changed.
            unchanged = {described(declaration) for declaration in declarations}
            current = dict.fromkeys(described(new) for new in today.declarations.get(name, []))
            changed = [text for text in current if text not in unchanged] or ["no such declaration"]
            yield "\n".join([f"<coterie/{old.header}> changes {name}",
                             f"    released: {described(old)}",
                             *(f"    today:    {text}" for text in changed)])
