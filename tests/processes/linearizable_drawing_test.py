# SPDX-License-Identifier: BSL-1.0
"""The drawings of examples/common/intervals.hpp keep every character whole, and their SVG is well-formed."""

import json
import unittest
import xml.etree.ElementTree as ElementTree

from saved_text import ToolTest

NOT_LINEARIZABLE = 3


class Drawing(ToolTest):
    program = "linearizable"

    def test_values_of_any_text(self):
        texts = ["x" * shift + letter * 60 for letter in "é日🍵" for shift in range(4)]
        for value in [*texts, "<a b='&'>]]>", "\x1b[2J\x7f\x9b", "\ufffe\uffff"]:
            with self.subTest(value):
                events = [{"process": 0, "type": "invoke", "f": "write", "value": value},
                          {"process": 0, "type": "ok", "f": "write", "value": value},
                          {"process": 1, "type": "invoke", "f": "read", "value": None},
                          {"process": 1, "type": "ok", "f": "read", "value": value + "!"}]
                history = "".join(json.dumps(event, ensure_ascii=False) + "\n" for event in events)
                self.run_tool(self.save(history.encode()), "--svg", "drawn.svg", status=NOT_LINEARIZABLE)
                drawn = "".join(ElementTree.parse(self.folder / "drawn.svg").getroot().itertext())
                self.assertNotIn("\ufffd", drawn)
                if value in texts:
                    self.assertIn(value, drawn)


if __name__ == "__main__":
    unittest.main()
