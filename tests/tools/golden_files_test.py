# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/golden_files.py: what a release has stored is only added to."""

import pathlib
import unittest.mock

import library  # noqa: F401 (it puts the tools on the path)
from repository import Repository

import golden_files


class StoredFiles(Repository):
    def setUp(self):
        super().setUp()
        (self.root / golden_files.RELEASES).mkdir(parents=True)

    def commit(self, **files):
        for name, data in files.items():
            (self.root / golden_files.RELEASES / name).write_bytes(data)
        return super().commit()

    def rewritten(self):
        return sorted(pathlib.Path(problem.split()[0]).name for problem in golden_files.rewritten_files(self.root))


class History(StoredFiles):
    def test_files_and_rows_may_only_be_added(self):
        self.commit(rows=b"one\n", log=b"\0one", store=b"\0")
        self.commit(rows=b"one\ntwo\n", more=b"\0")
        self.assertEqual(self.rewritten(), [])
        self.commit(rows=b"one\nthree\n", log=b"\0two")
        (self.root / golden_files.RELEASES / "store").unlink()
        self.assertEqual(self.rewritten(), ["log", "rows", "store"])

    def test_only_the_lists_of_names_and_flags_may_go(self):
        names = "names.txt", "flags.txt", "values.txt", "library/names.txt"
        for name in names:
            self.write(golden_files.RELEASES / "first" / name, "one\n")
        self.commit()
        self.git("rm", "-r", golden_files.RELEASES)
        self.commit()
        gone = sorted(problem.split()[0] for problem in golden_files.rewritten_files(self.root))
        self.assertEqual(gone, [f"{golden_files.RELEASES}/first/{name}" for name in sorted(names[2:])])

    def test_a_reverted_change_names_its_commits(self):
        self.commit(rows=b"one\n")
        self.commit(rows=b"two\n")
        self.commit(rows=b"one\n")
        commits = self.git("log", "-2", "--format=%h").split()
        problems = list(golden_files.rewritten_files(self.root))
        self.assertEqual(len(problems), 2)
        for commit, problem in zip(commits, problems):
            self.assertIn(f"by the commit {commit}", problem)


class GoldenHistory(StoredFiles):
    ROWS = '{"rows":[\n{"bytes":"01"}\n]}\n'

    def setUp(self):
        super().setUp()
        self.crdt = self.root / "tests/data/crdt_golden.json"
        self.wire = self.root / "tests/data/wire_golden.tsv"
        self.crdt.write_text(self.ROWS)
        self.wire.write_text("first\t1\t01\n")
        self.commit()

    def test_rows_may_be_added_with_the_comma_on_either_line(self):
        self.wire.write_text("first\t1\t01\nfirst\t1\t02\n")
        for added in (',\n{"bytes":"02"}', '\n,{"bytes":"03"}'):
            self.crdt.write_text(self.crdt.read_text().replace("\n]", f"{added}\n]"))
            self.assertEqual(self.rewritten(), [])
            self.commit()
            self.assertEqual(self.rewritten(), [])

    def test_a_changed_row_is_reported_before_and_after_its_commit(self):
        self.crdt.write_text(self.ROWS.replace('"01"}', '"02"},\n{"bytes":"03"}'))
        self.wire.write_text("first\t1\t0102\n")
        self.assertEqual(self.rewritten(), [self.crdt.name, self.wire.name])
        self.commit()
        self.assertEqual(self.rewritten(), [self.crdt.name, self.wire.name])

    def test_a_removed_row_or_file_is_reported(self):
        self.crdt.write_text('{"rows":[\n]}\n')
        self.assertEqual(self.rewritten(), [self.crdt.name])
        self.crdt.unlink()
        self.wire.unlink()
        self.commit()
        self.assertEqual(self.rewritten(), [self.crdt.name, self.wire.name])

    def test_rows_keep_their_order_since_the_last_one_has_the_current_bytes(self):
        self.crdt.write_text('{"rows":[\n{"bytes":"01"},\n{"bytes":"02"}\n]}\n')
        self.commit()
        self.crdt.write_text('{"rows":[\n{"bytes":"02"},\n{"bytes":"01"}\n]}\n')
        self.assertEqual(self.rewritten(), [self.crdt.name])

    def test_each_golden_file_is_guarded_and_so_is_a_future_one(self):
        names = ["addresses_golden.tsv", "future_golden.txt", "replicator_2_golden.txt",
                 "replicator_2_typed_golden.txt", "replicator_golden.txt", "sqlite_calls_1.sql"]
        for text in "one\n", "one\ntwo\n", "two\n":
            self.assertEqual(self.rewritten(), [])
            # The hashes of seeded runs are no stored format, and change with the protocols.
            for name in *names, "seeded_runs.txt":
                (self.root / "tests/data" / name).write_text(text)
            self.commit()
        self.assertEqual(self.rewritten(), names)

    def test_an_excuse_covers_one_file_in_one_commit(self):
        self.crdt.write_text(self.ROWS.replace("01", "02"))
        self.wire.write_text("first\t1\t02\n")
        excused = {(self.commit(), "tests/data/crdt_golden.json")}
        self.enterContext(unittest.mock.patch("golden_files.EXCUSED_CHANGES", excused))
        self.assertEqual(self.rewritten(), [self.wire.name])
        self.crdt.write_text(self.ROWS.replace("01", "03"))
        self.commit()
        self.assertEqual(self.rewritten(), [self.crdt.name, self.wire.name])
