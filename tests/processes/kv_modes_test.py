# SPDX-License-Identifier: BSL-1.0
"""Other users of the machine cannot read what examples/kv writes, also in a folder that is open to them."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
import unittest

import nodes
from kv_server import OK, PROGRAM, Server

ENGINES = (("--engine", "dynamo"), ("--engine", "raft"), ("--engine", "raft", "--state-on-disk"))


class Modes(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")))
        self.addCleanup(os.umask, os.umask(0))

    @contextlib.contextmanager
    def node(self, store, *options):
        """Runs a node that has taken a write, and kills it."""
        with contextlib.ExitStack() as stack:
            server = Server(stack.callback, "--listen", "127.0.0.1:0", "--store", store, *options).ready()
            self.assertEqual(server.connect().ask("SET", "card", "4111"), OK)
            yield f"127.0.0.1:{server.port}"

    def kv(self, *words):
        done = subprocess.run([PROGRAM, *words], cwd=self.folder, env=nodes.ENVIRONMENT, capture_output=True,
                              text=True, timeout=nodes.PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)

    def assert_closed(self, folder):
        modes = {str(path.relative_to(folder)): path.stat().st_mode for path in folder.rglob("*")}
        self.assertGreater(len(modes), 2)
        self.assertEqual([name for name, mode in modes.items() if mode & 0o027], [])

    def test_a_store_in_a_folder_that_exists(self):
        for number, engine in enumerate(ENGINES):
            with self.subTest(engine):
                store = self.folder / str(number)
                store.mkdir(0o755)
                with self.node(store, *engine):
                    self.assert_closed(store)
                # Releases up to 0.5.0 gave this mode to the files of the library.
                for path in store.rglob("*"):
                    if path.is_file() and path.stat().st_mode & 0o040:
                        path.chmod(0o644)
                with self.node(store, *engine):
                    self.assert_closed(store)
                self.assertEqual(store.stat().st_mode & 0o777, 0o755)

    def test_a_backup_a_restore_and_histories(self):
        (self.folder / "older.history").touch(0o644)
        with self.node(self.folder / "a.data", "--engine", "raft") as address:
            self.kv("backup", "backup", "--at", address)
            for history in ("new.history", "older.history"):
                self.kv("load", "--at", address, "--clients", "1", "--seconds", "0.1", "--history", history)
        self.kv("restore", "backup", "--name", "b")
        self.assert_closed(self.folder)


if __name__ == "__main__":
    unittest.main()
