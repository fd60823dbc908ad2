# SPDX-License-Identifier: BSL-1.0
"""The steps of docs/raft-operations.md on three processes of versioned_node.cpp, while a client of each one adds."""

import concurrent.futures
import subprocess
import tempfile
import threading
import unittest

import nodes
from kv_server import wait_until

NAMES = ("a", "b", "c")


class RollingUpgrade(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_"))
        self.clients = self.enterContext(concurrent.futures.ThreadPoolExecutor())
        self.addresses = {name: f"127.0.0.1:{nodes.reserve_port()}" for name in NAMES}
        self.locks = {name: threading.RLock() for name in NAMES}
        self.processes = {}
        self.counts = []
        self.is_over = threading.Event()
        self.addCleanup(self.is_over.set)

    def start(self, name, release):
        seeds = [address for other, address in self.addresses.items() if other != name]
        command = [str(nodes.PROGRAMS / "versioned_node"), release, name, self.addresses[name], *seeds]
        process = self.enterContext(subprocess.Popen(command, cwd=self.folder, env=nodes.ENVIRONMENT, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        self.processes[name] = process
        return process.stdout.readline().strip()

    def stop(self, name):
        self.processes[name].stdin.close()
        self.assertEqual(self.processes[name].wait(nodes.PATIENCE), 0)

    def call(self, name, line):
        with self.locks[name]:
            print(line, file=self.processes[name].stdin, flush=True)
            return self.processes[name].stdout.readline().strip()

    def keep_adding(self, name):
        while not self.is_over.wait(0.002):
            self.counts.append(int(self.call(name, "add")))

    def wait_for_additions(self):
        wanted = len(self.counts) + 50
        wait_until(lambda: len(self.counts) >= wanted, "the clients have added")

    def roll(self, release, names=NAMES):
        for name in names:
            with self.locks[name]:
                self.stop(name)
                self.assertEqual(self.start(name, release), "started")
                self.assertEqual(self.call(name, "ready"), "ok")
            self.wait_for_additions()

    def test_an_upgrade_and_its_rollback_fail_no_command(self):
        for name in NAMES:
            self.assertEqual(self.start(name, "old"), "started")
        load = [self.clients.submit(self.keep_adding, name) for name in NAMES]
        self.wait_for_additions()

        self.roll("new", ["a", "b"])
        self.assertEqual(self.call("a", "raise"),
                         "a member does not support this version: c has version 0 (not applied)")
        self.roll("new", ["c"])
        for name in NAMES:
            self.assertEqual(self.call(name, "label"), "the command needs a higher cluster version (not applied)")
        self.roll("old")
        self.roll("new")

        follower = next(name for name in NAMES if self.call(name, "leader") != name)
        self.assertEqual(self.call(follower, "raise"), "ok")
        for name in NAMES:
            self.assertEqual(self.call(name, "ready"), "ok")
            self.assertRegex(self.call(name, "label"), r"^\d+$")
        with self.locks["c"]:
            self.stop("c")
            self.assertIn("too old for its cluster: expected machine_version 1", self.start("c", "old"))
            self.assertEqual(self.processes["c"].wait(nodes.PATIENCE), 1)
            self.assertEqual(self.start("c", "new"), "started")
        self.wait_for_additions()

        self.is_over.set()
        for client in load:
            client.result()
        self.counts += [int(self.call(name, "add")) for name in NAMES]
        self.assertEqual(sorted(self.counts), list(range(1, len(self.counts) + 1)))

        self.assertEqual(self.call("a", "remove c"), "ok")
        self.assertIn("this node was removed from its cluster", self.call("c", "add"))


if __name__ == "__main__":
    unittest.main()
