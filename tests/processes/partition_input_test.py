# SPDX-License-Identifier: BSL-1.0
"""The example partition reads scripts and options as people save and type them."""

import unittest

from saved_text import MIB, ToolTest, saved_forms

SCRIPT = "# ein Störfall\nat 1.5s crash n1\nat 2s restart n1\n"


class PartitionInput(ToolTest):
    program = "partition"

    def test_the_limit_of_a_script(self):
        self.assert_help_states(["32 MiB"])
        self.assert_refused("limit of 32 MiB", "--script", self.save_zeros(32 * MIB + 1))
        self.assert_stream_refused("32 MiB", "--script", "-", repeated=b"y\n", beyond=33 * MIB)

    def test_each_saved_form_gives_the_same_run(self):
        plain = self.run_tool("--script", "-", stdin=SCRIPT.encode())
        self.assertRegex(plain, r" 1\.5s .* --- crash n1")
        for form, data in {**saved_forms(SCRIPT), "narrow spaces": SCRIPT.replace(" ", "\u202f").encode()}.items():
            with self.subTest(form):
                self.assertEqual(self.run_tool("--script", self.save(data)), plain)

    def test_the_built_in_script_fits_few_nodes(self):
        for nodes, groups in (("2", "n1 | n2"), ("3", "n1 | n2 n3"), ("4", "n1 n2 | n3 n4")):
            with self.subTest(nodes):
                played = self.run_tool("--nodes", nodes)
                self.assertIn(f"--- partition {groups}\n", played)
                script = self.run_tool("--nodes", nodes, "--print-script")
                self.assertEqual(self.run_tool("--nodes", nodes, "--script", "-", stdin=script.encode()), played)

    def test_numbers_are_decimal(self):
        played = self.run_tool("--nodes", "010", "--seed", "011", "--script", "-", stdin=b"at 1s heal")
        self.assertIn("10 nodes, seed 11.", played)

    def test_contradictions_are_refused(self):
        self.assert_refused("cannot be combined with", "--print-script", "--script", "my.faults")
        self.assert_refused("cannot be combined with", "--print-script", "--svg", "faults.svg")


if __name__ == "__main__":
    unittest.main()
