# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/raft_rules.py: a function that has moved or is gone is found."""

import pathlib
import tempfile
import unittest

import library  # noqa: F401: finds the tools

import raft_rules

SOURCE = """// raft::cut(next) is elsewhere.
void raft::take_append(const message& m) {
    raft::cut(m.index);
}
"""
PAGE = """## Raft's rules in the code

| rule | function | refinement |
|---|---|---|
| Append. | [`take_append`](log.hpp) | |
| Delete. | [`take_append`](log.hpp) | It calls [`cut`](log.hpp). |
| Respond. | [`take`](log.hpp), [`take`](none.hpp) | |
| Vote. | `take_vote` | |

## Another section

| Unrelated. | [`other`](log.hpp) |
"""


def problems(text):
    with tempfile.TemporaryDirectory() as folder:
        page = pathlib.Path(folder) / "page.md"
        page.write_text(text)
        (page.parent / "log.hpp").write_text(SOURCE)
        return list(raft_rules.problems(page))


class RaftRules(unittest.TestCase):
    def test_only_a_definition_counts(self):
        self.assertEqual(problems(PAGE), ["log.hpp does not define cut", "log.hpp does not define take",
                                          "none.hpp does not define take", 'the rule "Vote." links to no function'])

    def test_a_definition_in_a_class_or_of_a_free_function_counts(self):
        source = """class counter {
    [[nodiscard]] int value() const noexcept { return sum(); }
    void merge(const counter& other);
};
constexpr int next_time(int time,
                        int remote) {
    const int last = larger(time, {remote});
    if (is_late(last)) {
        note(last, {});
    }
    return after(last, {});
}
"""
        names = "value", "sum", "merge", "next_time", "larger", "is_late", "note", "after"
        self.assertEqual([name for name in names if raft_rules.defines(source, name)], ["value", "next_time"])

    def test_a_page_without_the_tables_fails(self):
        self.assertEqual(problems(PAGE.replace("Raft's rules", "Rules")), ["the tables of rules are missing"])


if __name__ == "__main__":
    unittest.main()
