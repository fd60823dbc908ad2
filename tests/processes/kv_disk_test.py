# SPDX-License-Identifier: BSL-1.0
"""Processes of kv with --state-on-disk are killed while they make checkpoints and transfer their rows."""

import contextlib
import os
import pathlib
import random
import resource
import shutil
import subprocess
import tempfile
import threading
import time
import unittest

import nodes
from kv_server import OK, PROGRAM, Connection, bulk, wait_until

NAMES = "abc"
KEYS = 900
VALUE_BYTES = 100_000


def value_of(key):
    return random.Random(key).randbytes(VALUE_BYTES)


class DiskTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")))
        ports = nodes.reserve_ports(6)
        self.peers, self.clients = dict(zip(NAMES, ports)), dict(zip(NAMES, ports[3:]))
        self.running = {}
        self.addCleanup(lambda: [self.kill(name) for name in list(self.running)])

    def start(self, name, *flags, **options):
        members = ",".join(f"{other}=127.0.0.1:{port}" for other, port in self.peers.items())
        self.running[name] = subprocess.Popen(
            [PROGRAM, "--name", name, "--engine", "raft", "--nodes", members,
             "--clients", f"127.0.0.1:{self.clients[name]}", *flags],
            cwd=self.folder, env=nodes.ENVIRONMENT, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            **options)

    def kill(self, name):
        self.running[name].kill()
        self.running.pop(name).communicate()

    def end_of(self, name):
        complaints = self.running[name].communicate(timeout=nodes.PATIENCE)[1]
        return self.running.pop(name).returncode, complaints

    def ask(self, name, *words):
        try:
            with contextlib.closing(Connection(self.clients[name])) as client:
                return client.ask(*words)
        except OSError as error:
            return b"-%r" % error

    def insist(self, name, expected, *words):
        wait_until(lambda: self.ask(name, *words) == expected, f"{name} answered {words[:2]}")

    def status(self, name):
        command = [PROGRAM, "status", "--at", f"127.0.0.1:{self.clients[name]}"]
        return subprocess.run(command, env=nodes.ENVIRONMENT, capture_output=True, text=True).stdout

    def leader(self):
        self.insist(min(self.running), OK, "SET", "ready", 1)
        return next(name for name in self.running if bulk(b"role") + bulk(b"leader") in self.ask(name, "KV", "STATUS"))

    def test_an_empty_node_gets_all_keys_although_nodes_are_killed(self):
        for name in NAMES:
            self.start(name, "--state-on-disk")
        leader = self.leader()
        late, other = (name for name in NAMES if name != leader)
        # Otherwise the first entries could still be queued for it, and its next process would not stay empty.
        self.insist(late, bulk(b"1"), "GET", "ready")
        self.kill(late)
        self.insist(leader, OK, "KV", "REMOVE", late)
        shutil.rmtree(self.folder / f"{late}.data")
        for key in range(KEYS):
            self.insist(leader, OK, "SET", key, value_of(key))

        acknowledged, stops = [], threading.Event()

        def add_members():
            while not stops.wait(0.005):
                member = os.urandom(8).hex().encode()
                if self.ask(other, "SADD", "members", member) == b":1\r\n":
                    acknowledged.append(member)

        writer = threading.Thread(target=add_members)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(stops.set)
        self.start(late)
        wait_until(lambda: f"{late} cannot take keys that are on disk" in self.status(leader), "the status said why")
        self.kill(late)
        self.start(late, "--state-on-disk")
        self.insist(leader, OK, "KV", "ADD", late)

        def state_files():
            # The leader can add the node before that has created its folder.
            return {file.name for file in self.folder.glob(f"{late}.data/keys.state/*")}

        for victim in late, leader:
            wait_until(lambda: {"copy.sqlite", "state-2.sqlite"} & state_files(), "a transfer began")
            time.sleep(random.uniform(0, 0.1))
            self.kill(victim)
            self.start(victim)  # The folder says that the keys are on disk.
        self.insist(late, bulk(value_of(0)), "GET", 0)
        wait_until(lambda: len(acknowledged) > 20, "members were added")
        stops.set()
        writer.join()
        # The store's thread deletes the old files while the new state already serves reads.
        wait_until(lambda: not {"state-1.sqlite", "state-1.sqlite-wal"} & state_files(), "the old state was deleted")

        for name in NAMES:
            self.kill(name)
        for name in NAMES:
            self.start(name)
        self.insist(late, b":1\r\n", "EXISTS", 0)
        with contextlib.closing(Connection(self.clients[late])) as client:
            self.assertEqual([key for key in range(KEYS) if client.ask("GET", key) != bulk(value_of(key))], [])
            self.assertLessEqual(set(acknowledged), set(client.ask("SMEMBERS", "members").split(b"\r\n")))

    def test_a_node_ends_on_a_full_disk_and_is_refused_without_its_store(self):
        del self.peers["b"], self.peers["c"]
        most = 80_000_000  # No segment of the Raft log grows so large.
        self.start("a", "--state-on-disk", preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (most, most)))
        self.leader()
        stored = 0
        while self.ask("a", "SET", stored, value_of(stored)) == OK:
            stored += 1
        status, complaints = self.end_of("a")
        self.assertEqual(status, 1, complaints)
        self.assertRegex(complaints, r"keys\.state/state-1\.sqlite: the disk")

        self.start("a")
        for key in range(stored):
            self.insist("a", bulk(value_of(key)), "GET", key)
        self.kill("a")
        shutil.rmtree(self.folder / "a.data/keys.state")
        for flags, reason in ([], "keys.state is missing"), (["--state-on-disk"], "the state store ends at entry 0"):
            self.start("a", *flags)
            status, complaints = self.end_of("a")
            self.assertEqual(status, 2)
            self.assertIn(reason, complaints)


if __name__ == "__main__":
    unittest.main()
