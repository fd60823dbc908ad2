# SPDX-License-Identifier: BSL-1.0
"""Three processes of examples/quickstart/quota.cpp sell one stock, while each is replaced by one with a new name."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

import nodes
from http_counter_test import PROGRAMS
from kv_server import wait_until

STOCK = 300


class Seller:
    def __init__(self, name, seeds, folder):
        self.name = name
        self.address = f"127.0.0.1:{nodes.reserve_port()}"
        self.process = subprocess.Popen([PROGRAMS / "quickstart_quota", name, self.address, *seeds], cwd=folder,
                                        env=nodes.ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def read(self):
        return self.process.stdout.readline().strip()

    def ask(self, command):
        print(command, file=self.process.stdin, flush=True)
        return self.read()

    def holders(self):
        return {name: int(quota) for name, quota in (pair.split("=") for pair in self.ask("list").split())}

    def kill(self):
        with self.process:
            self.process.kill()


class Quota(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.running = []
        for name in "abc":
            self.start(name)
        self.assertEqual(self.running[0].ask(f"add {STOCK}"), "ok")
        for name in "bc":
            self.assertEqual(self.running[0].ask(f"give {STOCK // 3} {name}"), "ok")
        self.wait_for_quota(STOCK)

    def start(self, name):
        seller = Seller(name, [other.address for other in self.running], self.folder)
        self.addCleanup(seller.kill)
        self.assertEqual(seller.read(), "ready: ok")
        self.running.append(seller)

    def wait_for_quota(self, total):
        wait_until(lambda: sum(node.holders().get(node.name, 0) for node in self.running) == total,
                   f"the running nodes hold {total}")

    def sell_out(self):
        return sum(node.ask("sell 1") == "ok" for node in self.running for _ in range(STOCK + 1))

    def test_ten_rolling_updates_sell_exactly_the_stock(self):
        sold = 0
        for number in range(10 * 3):
            self.start(f"pod{number}")
            sold += sum(node.ask("sell 1") == "ok" for node in self.running)
            old = self.running.pop(0)
            old.process.stdin.close()
            sold += sum(node.ask("sell 1") == "ok" for node in self.running)
            self.assertEqual(old.process.wait(), 0)
            shutil.rmtree(self.folder / old.name)
        self.assertGreaterEqual(sold, 30)
        self.wait_for_quota(STOCK - sold)
        self.assertEqual(sold + self.sell_out(), STOCK)

    def test_the_quota_of_a_killed_node_waits_for_a_call(self):
        lost = self.running.pop()
        self.assertEqual(lost.ask("sell 40"), "ok")
        lost.kill()
        self.assertEqual(self.sell_out(), 200)
        wait_until(lambda: self.running[0].ask("reclaim c") == "ok", "the quota is reclaimed")
        self.assertEqual(self.sell_out(), 60)


if __name__ == "__main__":
    unittest.main()
