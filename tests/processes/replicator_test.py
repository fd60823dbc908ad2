# SPDX-License-Identifier: BSL-1.0
"""Three processes of examples/quickstart/replicator.cpp count words, and are all killed at once, again and again."""

import collections
import contextlib
import json
import pathlib
import shutil
import subprocess
import tempfile
import threading
import unittest

import nodes
from http_counter_test import NAMES, PROGRAMS
from kv_server import wait_until


class Node:
    """One process. A thread reads what it prints."""

    def __init__(self, name, addresses, folder):
        self.process = subprocess.Popen([PROGRAMS / "quickstart_replicator", name, *addresses], cwd=folder,
                                        env=nodes.ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.counts = None
        self.stored = collections.Counter()
        self.failures = []
        self.reader = threading.Thread(target=self.read)
        self.reader.start()

    def read(self):
        for line in map(bytes.decode, self.process.stdout):
            if line.startswith("{"):
                self.counts = json.loads(line)
            elif line.startswith("stored "):
                self.stored[line.split()[1]] += 1
            else:
                self.failures.append(line)

    def type(self, word, times):
        self.process.stdin.write(f"{word}\n".encode() * times)
        self.process.stdin.flush()

    def close(self):
        with self.process:
            self.process.kill()
            self.reader.join()


class Replicator(unittest.TestCase):
    def setUp(self):
        self.cleanup = contextlib.ExitStack()
        self.addCleanup(self.cleanup.close)
        self.folder = pathlib.Path(self.cleanup.enter_context(tempfile.TemporaryDirectory(prefix="coterie_")))
        self.ports = {name: nodes.reserve_port() for name in NAMES}
        self.running = {}
        self.cleanup.callback(self.kill_all)

    def start_all(self):
        for name in NAMES:
            own_first = sorted(NAMES, key=lambda other: other != name)
            self.running[name] = Node(name, [f"127.0.0.1:{self.ports[node]}" for node in own_first], self.folder)

    def kill_all(self):
        """Returns how often each word was acknowledged."""
        ended, self.running = list(self.running.values()), {}
        for node in ended:
            node.process.kill()
        for node in ended:
            node.close()
        self.assertEqual([line for node in ended for line in node.failures], [])
        return sum((node.stored for node in ended), collections.Counter())

    def wait_for_all(self, condition, what):
        wait_until(lambda: all(node.counts is not None and condition(node) for node in self.running.values()), what)

    def test_no_acknowledged_update_is_lost_when_all_are_killed(self):
        known = dict.fromkeys(NAMES, 0)
        self.start_all()
        for kills in range(1, 7):
            for name, node in self.running.items():
                node.type(name, 30_000)
            self.wait_for_all(lambda node: node.stored.total() >= 20 * kills, "all have acknowledged updates")
            acknowledged = self.kill_all()

            self.start_all()
            self.wait_for_all(lambda node: node.counts == self.running["a"].counts, "the replicas agree")
            counts = self.running["a"].counts
            for name in NAMES:
                # Each process has at most one update in flight.
                self.assertIn(counts[name] - known[name] - acknowledged[name], (0, 1), name)
            known = counts

    def test_backups_and_copies_count_each_word_once(self):
        def count_on_each(total):
            self.start_all()
            for node in self.running.values():
                node.type("word", 10)
            self.wait_for_all(lambda node: node.stored["word"] == 10 and node.counts == {"word": total},
                              f"all have counted {total}")
            self.kill_all()

        count_on_each(30)
        shutil.copytree(self.folder / "a", self.folder / "backup")
        count_on_each(60)
        for name in ("a", "b"):
            shutil.rmtree(self.folder / name)
            shutil.copytree(self.folder / "backup", self.folder / name)
        count_on_each(90)

    def test_the_manual_shows_this_program(self):
        source = (nodes.ROOT / "examples/quickstart/replicator.cpp").read_text()
        self.assertIn(source[source.index("#include"):], (nodes.ROOT / "docs/replicator.md").read_text())


if __name__ == "__main__":
    unittest.main()
