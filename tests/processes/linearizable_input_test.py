# SPDX-License-Identifier: BSL-1.0
"""The example linearizable refuses input beyond its limits, and reads all below them."""

import json
import unittest

from saved_text import MIB, ToolTest


class LinearizableInput(ToolTest):
    program = "linearizable"

    def test_limits(self):
        self.assert_help_states(["128 MiB", "512 MiB"])
        self.assert_refused("a line is longer than the limit of 128 MiB", self.save_zeros(128 * MIB + 1))
        for line in (b"y\n", b"y\r"):
            self.assert_stream_refused("512 MiB", "-", repeated=line, beyond=513 * MIB)

    def test_a_history_in_one_long_line(self):
        events = [{"process": 0, "type": kind, "f": "write", "value": value}
                  for value in range(10_000) for kind in ("invoke", "ok")]
        self.assertIn("linearizable; 10000 operations", self.run_tool(self.save(json.dumps(events).encode())))


if __name__ == "__main__":
    unittest.main()
