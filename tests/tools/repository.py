# SPDX-License-Identifier: BSL-1.0
"""A git repository for the tests of the tools that read the project's history."""

import pathlib
import subprocess
import tempfile
import unittest


class Repository(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("init")

    def git(self, *arguments):
        command = ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments]
        return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def commit(self):
        """Commits all files. Returns the commit."""
        self.git("add", "--all")
        self.git("commit", "--message=change")
        return self.git("rev-parse", "HEAD")
