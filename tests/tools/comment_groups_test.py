# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/comment_groups.py: a declaration shares a comment only if the comment is about it."""

import dataclasses
import unittest

import library  # noqa: F401: finds the tools

from comment_groups import Entry, grouped

WORDS = {"protocol": {"start", "tick"}, "core/protocol.hpp": {"start", "tick"}}


def entry(name, comment="", **changes):
    function = Entry("cpp:function", name, f"void {name}()", comment.replace("`", "``"), "a.hpp", line=1, run=1)
    return dataclasses.replace(function, **changes)


def names(*entries):
    groups = grouped(entries, lambda target: WORDS.get(target, set()))
    return " | ".join(" ".join(member.name for member in group) for group in groups)


def below(comment, first, *others):
    """The groups of functions that follow one comment without an empty line."""
    return names(entry(first, comment), *map(entry, others))


class CommentGroups(unittest.TestCase):
    def test_a_neighbour_stands_alone(self):
        self.assertEqual(below("Returns the number of elements.", "size", "empty", "begin", "end"),
                         "size | empty | begin | end")
        self.assertEqual(below("Returns whether `b` has all of `a`.", "operator<=", "operator=="),
                         "operator<= | operator==")

    def test_overloads_and_pairs_share(self):
        self.assertEqual(below("Appends commands.", "propose", "propose", "forward"), "propose propose | forward")
        self.assertEqual(below("Iterates.", "begin", "end", "size"), "begin end | size")
        self.assertEqual(below("Compares.", "operator<=>", "operator=="), "operator<=> operator==")

    def test_a_group_ends_at_the_first_unrelated_function(self):
        self.assertEqual(below("Appends commands.", "propose", "forward", "propose"), "propose | forward | propose")

    def test_a_comment_that_explains_a_function_is_shared(self):
        self.assertEqual(below("Returns true if none is left. `size` counts them.", "empty", "size"), "empty size")
        self.assertEqual(below("Holds messages until `release`.", "hold", "release"), "hold release")
        self.assertEqual(below("Returns the mean and the standard deviation.", "mean", "deviation"), "mean deviation")
        self.assertEqual(below("Returns the union (|) or the rest (-).", "operator|", "operator-", "operator^"),
                         "operator| operator- | operator^")

    def test_a_mention_is_not_enough(self):
        self.assertEqual(below("Returns the error that was set last.", "read", "set"), "read | set")
        self.assertEqual(below("Reads a row. Requires: `open` has succeeded.", "read", "open"), "read | open")

    def test_a_comment_about_several_functions_is_shared(self):
        self.assertEqual(below("The functions of a vector.", "front", "operator[]", "operator=="),
                         "front operator[] | operator==")

    def test_a_reference_speaks_for_the_functions_that_its_target_names(self):
        for comment in "See `protocol`.", "As core/protocol.hpp asks.":
            self.assertEqual(below(comment, "start", "tick", "size"), "start tick | size")
        self.assertEqual(below("See `unknown`.", "start", "tick"), "start | tick")

    def test_nothing_is_shared_across_an_empty_line_or_a_file(self):
        self.assertEqual(names(entry("at", "Returns one."), entry("at", run=2)), "at | at")
        self.assertEqual(names(entry("at", "Returns one."), entry("at", file="b.hpp")), "at | at")

    def test_special_and_deleted_functions_share_nothing(self):
        self.assertEqual(names(entry("set", "Makes an empty set.", is_special=True), entry("set", is_special=True)),
                         "set | set")
        self.assertEqual(names(entry("at", "Returns one."), entry("at", signature="void at()=delete")), "at | at")

    def test_variables_and_aliases_borrow_nothing(self):
        for directive in "cpp:var", "cpp:type":
            self.assertEqual(names(entry("min", "The least.", directive=directive), entry("max", directive=directive)),
                             "min | max")

    def test_a_copy_comes_from_the_nearest_overload_above(self):
        entries = [entry("read", "Reads one."), entry("read", "Reads all."), entry("scan", "copydoc read"),
                   entry("size"), entry("dump", "copydoc read")]
        self.assertEqual(names(*entries), "read | read scan | size | dump")
        self.assertEqual(grouped(entries, lambda target: set())[-1][0].body, "Reads all.")

    def test_a_copy_without_a_source_is_an_error(self):
        with self.assertRaisesRegex(ValueError, "a.hpp: scan copies the comment of read"):
            names(entry("scan", "copydoc read"))


if __name__ == "__main__":
    unittest.main()
