# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/guarantees.py: a missing cell, test or table is found."""

import pathlib
import tempfile
import unittest

import library  # noqa: F401: finds the tools

import guarantees

FILES = {
    "docs/README.md": "",
    "include/coterie/core/log.hpp": "",
    "include/coterie/id/ulid.hpp": "",
    "tests/log_test.cpp": """TEST_CASE("a record survives", "[slow]") {}
TEMPLATE_TEST_CASE(
    "a long name "
    "has two literals; a | b", "", int) {}
// TEST_CASE("a removed case") {}
""",
    "tests/tool_test.py": "class Tool:\n    def test_restart(self):\n        pass\n",
}
HEAD = "| promise | assumes | if the assumption fails | test |\n|---|---|---|---|\n"
BOTH_MODULES = "[core](../include/coterie/core/log.hpp), [id](../include/coterie/id.hpp)"
LOG = "[log](../tests/log_test.cpp)"


def row(tests):
    return f"| Durable. | A disk. | Refused: it stops. | {tests} |\n"


SOUND_ROW = row(f'{LOG}: "a record survives"')


def problems(table, covers=BOTH_MODULES, **options):
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        for name, text in FILES.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        return list(guarantees.problems(f"# Guarantees\n\n## Logs\n\n{covers}\n\n{table}", root, **options))


class Guarantees(unittest.TestCase):
    def test_cases_of_both_languages_are_found(self):
        tests = rf'{LOG}: "a long name has two literals; a \| b"; [tool](../tests/tool_test.py): "test_restart"'
        self.assertEqual(problems(HEAD + SOUND_ROW + row(tests)), [])

    def test_only_the_whole_name_of_a_defined_case_counts(self):
        for case in "a record", "a removed case", "[slow]":
            self.assertEqual(problems(HEAD + row(f'{LOG}: "a record survives"; {LOG}: "{case}"')),
                             [f'../tests/log_test.cpp has no test case "{case}"'])

    def test_a_missing_file_fails(self):
        self.assertEqual(problems(HEAD + row('[x](../tests/x.cpp): "x"')), ["../tests/x.cpp does not exist"])

    def test_a_row_without_a_named_test_fails(self):
        for tests in "none", LOG, f'{LOG}: "a record survives", "another"':
            self.assertEqual(problems(HEAD + row(tests)),
                             ['the row "Durable." does not name its tests as [label](file): "case"'])

    def test_a_missing_or_empty_cell_fails(self):
        for faulty in SOUND_ROW.replace(" A disk. |", ""), SOUND_ROW.replace("A disk.", ""), row(""):
            self.assertEqual(problems(HEAD + faulty), [f"this row does not have four cells with text: {faulty[:-1]}"])

    def test_each_module_needs_a_table_with_rows(self):
        only_core = "[core](../include/coterie/core.hpp)"
        self.assertEqual(problems(HEAD + SOUND_ROW, only_core), ["the module id has no table"])
        self.assertEqual(problems(HEAD), ["the module core has no table", "the module id has no table"])
        self.assertEqual(problems(HEAD + SOUND_ROW, only_core, is_whole_page=False), [])

    def test_a_table_with_other_columns_fails(self):
        self.assertIn('the table of "Logs" has other columns', problems(HEAD.replace("assumes", "needs") + SOUND_ROW))


if __name__ == "__main__":
    unittest.main()
