# SPDX-License-Identifier: BSL-1.0
"""Tests of tools/snippets.py: in a unit, each program still has a result of its own."""

import unittest

from library import COMPILER

import headers
import snippets


def problems_of(*bodies):
    """The problems of programs with these bodies, each of which should print "right"."""
    programs = []
    for number, body in enumerate(bodies):
        code = f"#include <cstdio>\nint main() {{\n    {body}\n}}\n"
        programs.append(snippets.Snippet(headers.ROOT / "page.md", 10 * number, "cpp", code))
        programs[-1].expected = "right\n"
    unit, = snippets.units_of(programs)
    return list(snippets.check(unit, [COMPILER, "-Wall", "-Werror"], []).values())


class Unit(unittest.TestCase):
    def test_a_wrong_output_and_a_wrong_status_are_told_apart(self):
        output, sound, status = problems_of('std::puts("wrong");', 'std::puts("right");', "return 3;")
        self.assertIn("-right\n+wrong\n", output)
        self.assertIsNone(sound)
        self.assertIn("returns 3", status)

    def test_only_the_program_that_does_not_compile_fails(self):
        sound, broken = problems_of('std::puts("right");', "missing();")
        self.assertIsNone(sound)
        self.assertRegex(broken, r"(?s)does not compile.*page\.md:13:")


class Setup(unittest.TestCase):
    def test_a_setup_runs_first_in_the_folder_of_its_program(self):
        def opening(mode, kind):
            code = f'#include <cstdio>\nint main() {{\n    return std::fopen("mark", "{mode}") ? 0 : 4;\n}}\n'
            return snippets.Snippet(headers.ROOT / "page.md", 1, kind, code)

        reader = opening("r", "cpp")
        self.assertIn("returns 4", snippets.check([reader], [COMPILER], [])[reader])
        reader.setup = opening("w", "cpp setup")
        self.assertIsNone(snippets.check([reader], [COMPILER], [])[reader])


class Header(unittest.TestCase):
    def test_a_program_gets_the_header_of_its_page(self):
        page = "```cpp shop.hpp\n#pragma once\nstruct shop {};\n```\n"
        program = snippets.with_headers('#include "shop.hpp"\n#include "other.hpp"\n', page)
        self.assertEqual(program, 'struct shop {};\n#include "other.hpp"\n')


class ClusterName(unittest.TestCase):
    def test_each_way_to_open_a_host_needs_the_name(self):
        for opening in ("adapt::asio_host_options options{", "adapt::host_thread::open({", "encrypted_host::open(io, {",
                        "adapt::basic_asio_host<adapt::sodium_seal>::open(io, {"):
            self.assertTrue(snippets.lacks_cluster_name(opening + '.name = "a"}'), opening)
            self.assertFalse(snippets.lacks_cluster_name(opening + '.name = "a", .cluster = "orders"}'), opening)

    def test_other_programs_need_none(self):
        self.assertFalse(snippets.lacks_cluster_name("void run(adapt::asio_host& node); sqlite_state::open(path);"))


if __name__ == "__main__":
    unittest.main()
