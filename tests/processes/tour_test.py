# SPDX-License-Identifier: BSL-1.0
"""Each chapter of the tour fits one screen, and what the tour tells its reader to open exists.

tests/examples/tour.txt holds the exact text of the chapters.
"""

import os
import pathlib
import re
import subprocess
import unittest

from saved_text import PROGRAMS, ToolTest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHAPTERS = range(1, 12)
SCREEN_LINES = 24
SCREEN_COLUMNS = 80


class Tour(ToolTest):
    program = "tour"

    def chapter(self, number, *options):
        return self.run_tool("--chapter", str(number), *options)

    def assert_fits_a_screen(self, text):
        lines = text.splitlines()
        self.assertLessEqual(len(lines), SCREEN_LINES, text)
        self.assertEqual([line for line in lines if len(line) > SCREEN_COLUMNS], [])

    def test_the_list_has_the_chapters_that_are_tested(self):
        numbers = [int(line.split()[0]) for line in self.run_tool("--list").splitlines()]
        self.assertEqual(numbers, list(CHAPTERS))

    def test_each_chapter_fits_a_screen_and_has_all_parts(self):
        for number in CHAPTERS:
            for options in [(), ("--live",)]:
                with self.subTest(chapter=number, options=options):
                    text = self.chapter(number, *options)
                    self.assert_fits_a_screen(text)
                    self.assertRegex(text, rf"(?s)^Chapter {number}\. .*\nProblem: .*\nSetup: .*\nResult: .*"
                                           r"\nHeader:  include/coterie/\S+\.hpp.*\nPage:    docs/\S+\.md")

    def test_each_file_that_it_names_exists(self):
        paths = re.findall(r"(?<= )(?:include|docs|examples)/[^\s,]+", self.run_tool())
        self.assertGreater(len(paths), 2 * len(CHAPTERS))
        self.assertEqual([path for path in paths if not (ROOT / path).is_file()], [])

    def test_the_titles_use_the_standard_names(self):
        titles = "\n".join(re.findall(r"(?m)^Chapter \d+\. .*", self.run_tool()))
        for name in ["Raft", "SWIM", "CRDT", "fencing token"]:
            self.assertIn(name, titles)

    def test_it_opens_with_the_library_and_ends_with_next_steps(self):
        opening, *chapters, closing = self.run_tool().split("\n\n\n")
        self.assertEqual(len(chapters), len(CHAPTERS))
        self.assertIn("coterie is a header-only", opening)
        for step in ["examples/quickstart/", "./dev bench", "./dev examples", "./dev docs", "--live"]:
            self.assertIn(step, closing)

    def test_its_paths_are_valid_in_another_folder(self):
        """./dev demo runs the tour in the build tree, and the reader's shell is elsewhere."""
        relative = os.path.relpath(PROGRAMS / "tour", self.folder.resolve())
        text = subprocess.run([relative], cwd=self.folder, capture_output=True, encoding="utf-8", check=True,
                              timeout=120).stdout
        paths = [pathlib.Path(path) for path in re.findall(r"(?m)^  (/.*?)(?: --.*)?$", text)]
        self.assertEqual({path.name for path in paths}, {"tour", "leader.svg", "tour.svg"})
        self.assertEqual([path for path in paths if not path.is_file()], [])

    def test_a_diagram_that_cannot_be_written_is_not_offered(self):
        (self.folder / "leader.svg").mkdir()
        text = self.run_tool()
        self.assertIn("Diagram: leader.svg cannot be written", text)
        self.assertNotIn("/leader.svg", text)
        self.assertIn("/tour.svg", text)

    def test_live_ids_are_new_and_have_the_same_result(self):
        fixed, live = self.chapter(2), self.chapter(2, "--live")
        ulid = r"\b[0-9A-Z]{26}\b"
        self.assertEqual(len(set(re.findall(ulid, live)) - set(re.findall(ulid, fixed))), 5)
        self.assertEqual(live.partition("Result:")[2], fixed.partition("Result:")[2])


if __name__ == "__main__":
    unittest.main()
