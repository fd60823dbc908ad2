# SPDX-License-Identifier: BSL-1.0
"""Other users of the machine cannot read the ledger and the keys of examples/payments."""

import pathlib
import subprocess
import tarfile
import tempfile
import unittest

import nodes
from payments_test import FOLDER_OF_0_5_0, PROGRAM


class Modes(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")))

    def modes_while_serving(self, folder, umask):
        with subprocess.Popen([PROGRAM, "--folder", folder, "--port", "0"], stdout=subprocess.PIPE, text=True,
                              env=nodes.ENVIRONMENT, umask=umask) as server:
            try:
                self.assertIn("127.0.0.1", server.stdout.readline())
                return {path.name: path.stat().st_mode & 0o777 for path in (folder, *folder.iterdir())}
            finally:
                server.kill()

    def test_a_new_folder(self):
        for umask in (0, 0o022, 0o077):
            with self.subTest(umask=umask):
                modes = self.modes_while_serving(self.folder / str(umask) / "data", umask)
                self.assertEqual(modes.pop("data"), 0o750 & ~umask)
                self.assertLessEqual({"ledger", "calls.sqlite"}, set(modes))
                self.assertEqual(set(modes.values()), {0o640 & ~umask})

    def test_the_folder_of_an_older_release(self):
        with tarfile.open(FOLDER_OF_0_5_0) as archive:
            archive.extractall(self.folder)
        folder = next(self.folder.rglob("ledger")).parent
        folder.chmod(0o755)
        for path in folder.iterdir():
            path.chmod(0o644)
        modes = self.modes_while_serving(folder, 0o022)
        self.assertEqual(modes.pop(folder.name), 0o755)
        self.assertEqual(set(modes.values()), {0o640})


if __name__ == "__main__":
    unittest.main()
