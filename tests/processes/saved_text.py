# SPDX-License-Identifier: BSL-1.0
"""Runs an example program on text as editors, shells and spreadsheets save it."""

import codecs
import contextlib
import os
import pathlib
import subprocess
import tempfile
import unittest

import nodes

PROGRAMS = nodes.PROGRAMS.parents[1] / "examples/bin"
BAD_INPUT = 2
MIB = 2**20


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

    def save_zeros(self, size):
        """Returns the path of a file without a line break. It takes no space on the disk."""
        path = self.save(b"")
        os.truncate(path, size)
        return path

    def assert_stream_refused(self, limit, *words, start=b"", repeated, beyond):
        """The program must name the limit and end before it has taken `beyond` bytes of a stream that stays open."""
        block = repeated * max(1, 2**16 // len(repeated))
        with tempfile.TemporaryFile() as said:
            with subprocess.Popen([PROGRAMS / self.program, *words], stdin=subprocess.PIPE, stdout=said, stderr=said,
                                  bufsize=0) as tool:
                with contextlib.suppress(BrokenPipeError):
                    tool.stdin.write(start)
                    for _ in range(beyond // len(block) + 1):
                        tool.stdin.write(block)
                    tool.kill()
            self.assertEqual(tool.returncode, BAD_INPUT)
            said.seek(0)
            self.assertIn(f"limit of {limit}", said.readlines()[-1].decode())

    def assert_help_states(self, limits, *words):
        text = " ".join(self.run_tool(*words, "--help").split())
        for limit in limits:
            self.assertIn(limit, text)
