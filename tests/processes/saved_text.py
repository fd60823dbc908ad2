# SPDX-License-Identifier: BSL-1.0
"""Runs an example program on text as editors, shells and spreadsheets save it."""

import codecs
import pathlib
import subprocess
import tempfile
import unittest

import nodes

PROGRAMS = nodes.PROGRAMS.parents[1] / "examples/bin"
BAD_INPUT = 2


def saved_forms(text):
    """Returns the bytes of a text in each form, by the name of the form."""
    lines = text.splitlines(keepends=True)
    windows = text.replace("\n", "\r\n")
    return {
        "BOM": text.encode("utf-8-sig"),
        "CRLF": windows.encode(),
        "CR": text.replace("\n", "\r").encode(),
        "no last newline": text.rstrip("\n").encode(),
        "UTF-16LE": codecs.BOM_UTF16_LE + windows.encode("utf-16-le"),
        "UTF-16BE": codecs.BOM_UTF16_BE + text.encode("utf-16-be"),
        "UTF-16LE without BOM": text.encode("utf-16-le"),
        "UTF-16BE without BOM": windows.encode("utf-16-be"),
        "joined files": b"".join(line.encode("utf-8-sig") for line in lines),
        "joined UTF-16 files": b"".join(("\ufeff" + line).encode(("utf-16-le", "utf-16-be")[i % 2])
                                        for i, line in enumerate(lines)),
    }


class ToolTest(unittest.TestCase):
    program = None

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def save(self, data):
        """Returns the path of a file that only its owner can read."""
        path = self.folder / "input"
        path.touch(0o600)
        path.write_bytes(data)
        return path

    def run_tool(self, *words, stdin=b"", status=0):
        """Returns all that the program printed, which must be UTF-8 without control characters."""
        done = subprocess.run([PROGRAMS / self.program, *words], input=stdin, capture_output=True, cwd=self.folder,
                              timeout=120)
        printed = (done.stdout + done.stderr).decode()
        self.assertEqual(done.returncode, status, printed)
        self.assertNotRegex(printed, "[\x00-\x08\x0b-\x1f\x7f-\x9f]")
        return printed

    def assert_refused(self, reason, *words, stdin=b""):
        self.assertIn(reason, self.run_tool(*words, stdin=stdin, status=BAD_INPUT))
