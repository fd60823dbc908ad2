# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/compat.py: each part fails for what breaks a promise, and accepts a forwarder."""

import pathlib
import subprocess
import tempfile
import unittest

from library import COMPILER, library

import compat
from public_names import public_names

RELEASED = """
#define COTERIE_ONE 1
namespace coterie::inline v0::core {
namespace detail { struct base { int inherited(); }; }
enum class colour { red, green };
template <class T> class box : public detail::base {
public:
    int get(int place, int fallback = 0) const;
    int size;
private:
    int secret;
};
}"""


class Names(unittest.TestCase):
    def setUp(self):
        self.library = self.enterContext(library())
        self.library.write("core/box.hpp", RELEASED)
        self.listed = compat.list_of(public_names(self.library.include, ["-std=c++23"]))

    def gone(self, *shown):
        today = public_names(self.library.include, ["-std=c++23"], aliases=2)
        return list(compat.gone_names(self.listed, today, set(shown)))

    def test_each_kind_of_name_is_missed(self):
        for old, new, name in [("COTERIE_ONE", "COTERIE_TWO", "COTERIE_ONE"),
                               ("green", "blue", "core::colour::green"),
                               ("inherited", "other", "core::box::inherited/0"),
                               ("fallback = 0", "fallback", "core::box::get/1"),
                               ("int size;\nprivate:", "private: int size;", "core::box::size")]:
            with self.subTest(name):
                self.library.write("core/box.hpp", RELEASED.replace(old, new))
                self.assertEqual(self.gone(), [f"<coterie/core/box.hpp> no longer gives {name}"])

    def test_private_names_and_details_may_change(self):
        self.library.write("core/box.hpp", RELEASED.replace("secret", "other").replace("base", "root"))
        self.assertEqual(self.gone(), [])

    def test_a_header_that_moves_needs_a_forwarder_with_its_names(self):
        self.library.write("other/box.hpp", RELEASED.replace("core", "other"))
        (self.library.include / "coterie/core/box.hpp").unlink()
        self.assertEqual(self.gone(), ["<coterie/core/box.hpp> is gone"])
        forwarder = "#include <coterie/other/box.hpp>\nnamespace coterie::inline v0::core { using other::box; %s }"
        self.library.write("core/box.hpp", forwarder % "")
        self.assertIn("<coterie/core/box.hpp> no longer gives core::colour", self.gone())
        self.library.write("core/box.hpp", forwarder % "using colour = other::colour;")
        self.assertEqual(self.gone(), [])

    def test_a_header_without_public_names_may_go_unless_the_release_shows_it(self):
        self.listed = f"core/helper.hpp\n{self.listed}"
        self.assertEqual(self.gone("other/helper.hpp"), [])
        for shown in ("core/helper.hpp", "helper.hpp"):
            self.assertEqual(self.gone(shown), ["<coterie/core/helper.hpp> is gone"])

    def test_a_program_that_no_longer_compiles_is_reported(self):
        programs = {"#include <coterie/core/box.hpp>\nint n = coterie::core::box<int>().get(1);": "README.md:1"}
        self.assertEqual(list(compat.broken_programs(programs, COMPILER, ["-std=c++23"])), [])
        self.library.write("core/box.hpp", RELEASED.replace("int place", "const char* place"))
        [problem] = compat.broken_programs(programs, COMPILER, ["-std=c++23"])
        self.assertIn("README.md:1 no longer compiles", problem)


class History(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / compat.RELEASES).mkdir(parents=True)
        self.git("init")

    def git(self, *arguments):
        subprocess.run(["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                       check=True, capture_output=True)

    def commit(self, **files):
        for name, data in files.items():
            (self.root / compat.RELEASES / name).write_bytes(data)
        self.git("add", "--all")
        self.git("commit", "--message=change")

    def rewritten(self):
        return sorted(pathlib.Path(problem.split()[0]).name for problem in compat.rewritten_files(self.root))

    def test_files_and_rows_may_only_be_added(self):
        self.commit(rows=b"one\n", log=b"\0one", store=b"\0")
        self.commit(rows=b"one\ntwo\n", more=b"\0")
        self.assertEqual(self.rewritten(), [])
        self.commit(rows=b"one\nthree\n", log=b"\0two")
        (self.root / compat.RELEASES / "store").unlink()
        self.assertEqual(self.rewritten(), ["log", "rows", "store"])
