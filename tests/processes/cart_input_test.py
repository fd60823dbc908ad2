# SPDX-License-Identifier: BSL-1.0
"""The example cart reads scripts as people save them, and agrees with a model that copies whole carts."""

import random
import unittest

from saved_text import MIB, ToolTest, saved_forms

SCRIPT = "# a comment\nreplicas a b\na put café 010\nb put 茶🍵 2\nsync\n"


class Replica:
    """The edits that a replica has seen, its last written cart, and its siblings with the edits behind each."""

    def __init__(self):
        self.seen, self.last, self.siblings = frozenset(), (-1, {}), {}

    def merged(self):
        carts = self.siblings.values()
        return {item: max(cart.get(item, 0) for cart in carts) for one in carts for item in one}

    def edit(self, number, item, change):
        def edited(cart):
            return {**cart, item: 0 if change is None else max(0, cart.get(item, 0) + change)}

        self.seen |= {number}
        self.last = number, edited(self.last[1])
        self.siblings = {self.seen: edited(self.merged())}

    def merge(self, other):
        self.seen |= other.seen
        self.last = max(self.last, other.last, key=lambda last: last[0])
        both = self.siblings | other.siblings
        self.siblings = {seen: cart for seen, cart in both.items() if not any(seen < later for later in both)}


class CartInput(ToolTest):
    program = "cart"

    def test_the_limit_of_a_script(self):
        self.assert_help_states(["32 MiB"])
        self.assert_refused("limit of 32 MiB", self.save_zeros(32 * MIB + 1))
        self.assert_stream_refused("32 MiB", "-", repeated=b"y\n", beyond=33 * MIB)

    def test_each_saved_form_gives_the_same_carts(self):
        plain = self.run_tool(stdin=SCRIPT.encode())
        self.assertRegex(plain, r"café +10 +0 +10 +10\n +茶🍵 +2 +2 +2 +2\n")
        for form, data in {**saved_forms(SCRIPT), "no-break spaces": SCRIPT.replace(" ", "\xa0").encode()}.items():
            with self.subTest(form):
                self.assertEqual(self.run_tool(stdin=data), plain)
                self.assertEqual(self.run_tool(self.save(data)), plain)

    def test_windows_1252(self):
        self.assertIn("put 1 café€", self.run_tool(stdin="replicas a\na put café€ 1\n".encode("cp1252")))

    def test_a_no_break_space_inside_an_item(self):
        self.assertIn("put 1 green\xa0tea", self.run_tool(stdin="replicas a\na put green\xa0tea 1\n".encode()))

    def test_what_is_no_text_is_refused(self):
        utf8, utf16 = SCRIPT.encode(), SCRIPT.encode("utf-16")
        for data in (SCRIPT.encode("utf-32"), utf16[:-1], utf8 + utf16, utf16 + b"a put tea 1\n", utf8 + b"\0",
                     b"\xff\xfe\x00\xd8a\0", bytes(range(256))):
            with self.subTest(data):
                self.assert_refused("expected text in UTF-8 or UTF-16", stdin=data)

    def test_control_characters_are_shown_as_escapes(self):
        printed = self.run_tool(stdin="replicas \x07a\n\x07a put \x1b[31mé\x9b".encode() + b"\xff 1\n")
        self.assertIn(r"\x1B[31mé\x9B\xFF", printed)
        self.assert_refused(r"no replica is called \x1B[2J", stdin=b"replicas a\n\x1b[2J put x 1\n")
        self.assert_refused(r"\x1B[2J: cannot be read", "\x1b[2J")
        self.assert_refused(r"--\x1B[2J: cart has no such option", "--\x1b[2J")

    def test_contradictions_are_refused(self):
        self.assert_refused("a is in two groups", stdin=b"replicas a b\npartition a | a b\n")
        self.assert_refused("cannot be combined with", "--example", "my.cart")

    def test_random_scripts_agree_with_the_model(self):
        for seed in range(30):
            draw = random.Random(seed)
            replicas = {name: Replica() for name in "abc"}
            items = [f"item{i}" for i in range(1 + seed % 9)]
            lines, live = ["replicas a b c"], {}
            for number in range(60):
                who, other = draw.sample("abc", 2)
                verb = draw.choice(["put", "put", "take", "remove", "->", "->"])
                item, count = draw.choice(items), draw.randint(1, 5)
                if verb == "->":
                    lines.append(f"{who} -> {other}")
                    replicas[other].merge(replicas[who])
                elif verb == "remove":
                    lines.append(f"{who} remove {item}")
                    replicas[who].edit(number, item, None)
                    live = {n: edit for n, edit in live.items() if edit[0] != item or n not in replicas[who].seen}
                else:
                    lines.append(f"{who} {verb} {item} {count}")
                    live[number] = item, count if verb == "put" else -count
                    replicas[who].edit(number, *live[number])
            first = replicas["a"]
            first.merge(replicas["b"])
            first.merge(replicas["c"])
            table = self.run_tool(stdin="\n".join(lines).encode()).split("counters\n")[1].split("\n\n")[0]
            rows = {row[0]: row[1:4] for row in map(str.split, table.splitlines()) if row}
            for item in items:
                meant = max(0, sum(change for name, change in live.values() if name == item))
                right = [meant, first.last[1].get(item, 0), first.merged().get(item, 0)]
                self.assertEqual(list(map(int, rows.get(item, "000"))), right, f"seed {seed}, {item}")


if __name__ == "__main__":
    unittest.main()
