# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/compat.py: each part fails for what breaks a promise, and accepts a forwarder."""

import contextlib
import io
import pathlib
import subprocess
import tempfile
import unittest
import unittest.mock

from library import COMPILER, library

import compat
from program_units import Program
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
        return list(compat.gone_names(self.listed, compat.given_names(today), set(shown)))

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

    def test_the_parameters_of_a_returned_callback_are_not_counted(self):
        self.library.write("core/box.hpp", """namespace coterie {
            template <class T> struct callback;
            callback<void(int)> plain();
            template <class T> auto generic(T) -> callback<void(int)>; }""")
        self.assertEqual(public_names(self.library.include, ["-std=c++23"]), {"core/box.hpp": {"plain/0", "generic/1"}})

    def test_a_base_that_a_trait_selects_does_not_add_the_members_of_the_trait(self):
        self.library.write("core/box.hpp", """namespace coterie {
            namespace detail { template <class T> struct trait { struct type {}; }; }
            template <class T> struct box : detail::trait<T>::type {}; }""")
        self.assertEqual(public_names(self.library.include, ["-std=c++23"]), {"core/box.hpp": {"box"}})


class Programs(unittest.TestCase):
    USER = Program("README.md", 11, "#include <coterie/core/box.hpp>\nint n = coterie::core::box<int>().get(1);")
    COLLIDING = Program("README.md", 1, "int COTERIE_ONE;")

    def setUp(self):
        self.library = self.enterContext(library())
        self.library.write("core/box.hpp", RELEASED)

    def broken(self, *programs):
        return list(compat.broken_programs([list(programs)], COMPILER, ["-std=c++23"], 1))

    def test_a_program_that_no_longer_compiles_is_reported(self):
        self.assertEqual(self.broken(self.USER), [])
        self.library.write("core/box.hpp", RELEASED.replace("int place", "const char* place"))
        for others in ([], [Program("README.md", 5, "int main() {}")], [self.COLLIDING]):
            [problem] = self.broken(*others, self.USER)
            self.assertIn("README.md:11 no longer compiles", problem)

    def test_a_program_that_fails_only_beside_another_passes(self):
        self.assertEqual(self.broken(self.COLLIDING, self.USER), [])


class Repository(unittest.TestCase):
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


class History(Repository):
    def test_files_and_rows_may_only_be_added(self):
        self.commit(rows=b"one\n", log=b"\0one", store=b"\0")
        self.commit(rows=b"one\ntwo\n", more=b"\0")
        self.assertEqual(self.rewritten(), [])
        self.commit(rows=b"one\nthree\n", log=b"\0two")
        (self.root / compat.RELEASES / "store").unlink()
        self.assertEqual(self.rewritten(), ["log", "rows", "store"])

    def test_a_reverted_change_names_its_commits(self):
        self.commit(rows=b"one\n")
        self.commit(rows=b"two\n")
        self.commit(rows=b"one\n")
        commits = subprocess.check_output(["git", "-C", self.root, "log", "-2", "--format=%h"], text=True).split()
        problems = list(compat.rewritten_files(self.root))
        self.assertEqual(len(problems), 2)
        for commit, problem in zip(commits, problems):
            self.assertIn(f"by the commit {commit}", problem)


class GoldenHistory(Repository):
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
        self.commit()
        excused = subprocess.check_output(["git", "-C", self.root, "rev-parse", "HEAD"], text=True).strip()
        self.enterContext(unittest.mock.patch("compat.EXCUSED_CHANGES", {(excused, "tests/data/crdt_golden.json")}))
        self.assertEqual(self.rewritten(), [self.wire.name])
        self.crdt.write_text(self.ROWS.replace("01", "03"))
        self.commit()
        self.assertEqual(self.rewritten(), [self.crdt.name, self.wire.name])


class CommandLine(Repository):
    def setUp(self):
        super().setUp()
        include = self.root / "include"
        self.enterContext(unittest.mock.patch.multiple("headers", ROOT=self.root, INCLUDE=include,
                                                       LIBRARY=include / "coterie"))
        self.examples = self.enterContext(unittest.mock.patch("compat.broken_examples", return_value=[]))
        self.write("include/coterie/box.hpp", "#include <cstddef>\nnamespace coterie { int size(); }")
        self.write("README.md", "```cpp\n#include <coterie/box.hpp>\nstd::byte one;\n```\n")
        self.write("docs/page.md", "```cpp\n#include <cstddef>\n```\n")
        self.commit()
        self.git("tag", "first")
        self.run_compat("--add", "first")
        self.write("README.md", "")
        self.write("docs/page.md", "")

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def run_compat(self, *arguments):
        """The first line of each error."""
        with unittest.mock.patch("sys.argv", ["compat.py", "--compiler", COMPILER, "--jobs=1", *arguments]), \
                contextlib.redirect_stdout(io.StringIO()) as output:
            status = compat.main()
        errors = [line for line in output.getvalue().splitlines() if line.startswith("error: ")]
        self.assertEqual(status, 1 if errors else 0)
        return errors

    def test_the_types_of_a_new_release_come_from_git(self):
        self.write("include/coterie/box.hpp", "#include <cstddef>\nnamespace coterie { long size(); }")
        self.assertEqual(self.run_compat(), ["error: first: <coterie/box.hpp> changes size"])
        self.assertEqual(self.run_compat("--part", "names"), [])

    def test_releases_share_one_reading_of_todays_headers(self):
        self.git("tag", "second")
        self.run_compat("--add", "second")
        self.write("include/coterie/box.hpp", "namespace coterie { long size(); }")
        reading = self.enterContext(unittest.mock.patch("compat.read_interface", wraps=compat.read_interface))
        self.assertEqual(self.run_compat("--part", "types"),
                         [f"error: {release}: <coterie/box.hpp> changes size" for release in ("first", "second")])
        self.assertEqual(reading.call_count, 3)

    def test_the_full_check_finds_a_lost_include_and_compiles_the_examples(self):
        self.write("include/coterie/box.hpp", "namespace coterie { int size(); }")
        self.assertEqual(self.run_compat(), [])
        self.examples.assert_not_called()
        self.assertEqual(self.run_compat("--full"), ["error: the program at first:README.md:2 no longer compiles:"])
        self.examples.assert_called_once()
