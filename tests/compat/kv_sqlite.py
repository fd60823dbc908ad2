# SPDX-License-Identifier: BSL-1.0
"""Reads the SQLite files in a folder of kv without kv."""

import contextlib
import pathlib
import shutil
import sqlite3
import tempfile


def query(file, statement):
    """Returns the first column of the result. SQLite changes the files that it opens, so it gets a copy."""
    with tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
        copy = shutil.copytree(file.parent, pathlib.Path(scratch) / "copy")
        with contextlib.closing(sqlite3.connect(copy / file.name)) as store:
            return [row[0] for row in store.execute(statement)]
