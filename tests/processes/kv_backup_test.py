# SPDX-License-Identifier: BSL-1.0
"""kv backup, kv restore and kv verify on processes that take writes."""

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
from collections.abc import Iterator
from typing import Any

import nodes
from kv_server import OK, PROGRAM, Connection, bulk, wait_until

KEYS = 300
FLIPS = int(os.environ.get("COTERIE_BACKUP_FLIPS", "40"))


def value_of(key: int) -> bytes:
    return random.Random(key).randbytes(10_000)


class BackupTest(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")))
        ports = nodes.reserve_ports(12)
        self.peers, self.clients = dict(zip("abcxyz", ports)), dict(zip("abcxyz", ports[6:]))
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.addCleanup(lambda: [self.kill(name) for name in list(self.running)])

    def nodes_of(self, names: str) -> str:
        return ",".join(f"{name}=127.0.0.1:{self.peers[name]}" for name in names)

    def start(self, name: str, cluster: str, *flags: str) -> None:
        """A node that `cluster` does not name joins it."""
        peers = ["--nodes", self.nodes_of(cluster)] if name in cluster else [
            "--join", f"127.0.0.1:{self.peers[cluster[0]]}", "--listen", f"127.0.0.1:{self.peers[name]}"]
        self.running[name] = subprocess.Popen(
            [PROGRAM, "--name", name, "--engine", "raft", "--log-level", "error", *peers,
             "--clients", f"127.0.0.1:{self.clients[name]}", *flags],
            cwd=self.folder, env=nodes.ENVIRONMENT, stdout=subprocess.DEVNULL)

    def kill(self, name: str) -> None:
        self.running[name].kill()
        self.running.pop(name).wait()

    def kv(self, status: int, *words: str, at: str = "", **options: Any) -> str:
        where = ["--at", f"127.0.0.1:{self.clients[at]}"] if at else []
        done = subprocess.run([PROGRAM, *words, *where], cwd=self.folder, env=nodes.ENVIRONMENT, capture_output=True,
                              text=True, timeout=nodes.PATIENCE, **options)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def ask(self, name: str, *words: object) -> bytes:
        try:
            with contextlib.closing(Connection(self.clients[name])) as client:
                return bytes(client.ask(*words))
        except OSError as error:
            return b"-%r" % error

    def insist(self, name: str, expected: bytes, *words: object) -> None:
        wait_until(lambda: self.ask(name, *words) == expected, f"{name} answered {words[:2]}")

    def field(self, name: str, field: str) -> bytes:
        lines = self.ask(name, "KV", "STATUS").split(b"\r\n")
        return dict(zip(lines[2::4], lines[4::4])).get(field.encode(), b"")

    def wait_for_cluster(self, names: str) -> None:
        for name in names:
            self.insist(name, b":0\r\n", "DEL", "nothing")
            wait_until(lambda: self.ask(name, "KV", "NODES").count(b"alive") >= len(names), "the nodes met")

    @contextlib.contextmanager
    def load(self, name: str) -> Iterator[list[int]]:
        """Each transaction writes one number to many keys. Yields the numbers that were acknowledged."""
        acknowledged: list[int] = []
        stops = threading.Event()

        def write() -> None:
            with contextlib.closing(Connection(self.clients[name])) as client:
                while not stops.is_set():
                    n = len(acknowledged) + 1
                    replies = client.pipeline([
                        "MULTI", *(("SET", f"copy{i}", n) for i in range(10)), ("SADD", "numbers", n),
                        ("SET", f"brief{n % 50}", n, "PX", 20), ("SADD", f"set{n % 7}", n), ("DEL", f"set{n % 11}"),
                        "EXEC"])
                    if replies[-1].startswith(b"*"):
                        acknowledged.append(n)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_until(lambda: len(acknowledged) > 20, "writes were acknowledged")
            yield acknowledged
        finally:
            stops.set()
            writer.join()

    def check_restored(self, name: str, least: int) -> None:
        with contextlib.closing(Connection(self.clients[name])) as client:
            self.assertEqual([key for key in range(KEYS) if client.ask("GET", key) != bulk(value_of(key))], [])
            count = int(client.ask("SCARD", "numbers")[1:])
            self.assertGreaterEqual(count, least)
            self.assertEqual({client.ask("GET", f"copy{i}") for i in range(10)}, {bulk(b"%d" % count)})

    def test_backups_under_load_found_new_clusters(self) -> None:
        self.start("a", "abc", "--state-on-disk")
        self.start("b", "abc")
        self.start("c", "abc", "--state-on-disk")
        self.wait_for_cluster("abc")
        for key in range(KEYS):
            self.insist("a", OK, "SET", key, value_of(key))
        least = {}
        with self.load("c") as acknowledged:
            for source in "ab":
                least[source] = len(acknowledged)
                self.assertIn(f"from {source}", self.kv(0, "backup", f"{source}.backup", "--from", source, at="c"))
                self.assertIn("all members have the same keys", self.kv(0, "verify", at=source))
        old_id = self.field("a", "cluster_id")

        # Three other nodes take a backup of keys in memory, and one of them moves it to its disk.
        for name in "xyz":
            flags = ["--state-on-disk"] if name == "x" else []
            self.kv(0, "restore", "b.backup", "--name", name, "--nodes", self.nodes_of("xyz"), *flags)
            self.start(name, "xyz")
        # One node takes a backup of keys on disk, at the address of its predecessor, whose cluster goes on.
        self.kill("a")
        self.kv(0, "restore", "a.backup", "--name", "a", "--store", "new.data")
        self.start("a", "a", "--store", "new.data")

        self.wait_for_cluster("xyz")
        self.check_restored("x", least["b"])
        self.kv(0, "verify", at="y")
        self.assertEqual([self.field(name, "state") for name in "xyz"], [b"disk", b"", b""])
        wait_until(lambda: self.field("y", "coordination_leader") != b"", "the coordination store had a leader")
        self.insist("b", OK, "SET", "whose", "old")
        wait_until(lambda: self.field("a", "other_clusters") != b"", "the old cluster reached the restored node")
        self.insist("a", b"$-1\r\n", "GET", "whose")
        self.check_restored("a", least["a"])
        self.insist("a", OK, "SET", "whose", "new")
        self.insist("b", bulk(b"old"), "GET", "whose")
        self.assertEqual(len({old_id, self.field("a", "cluster_id"), self.field("x", "cluster_id"), b"0"}), 4)

    def test_a_restore_names_its_tokens_and_the_jump_for_the_next_one(self) -> None:
        self.start("a", "a")
        self.wait_for_cluster("a")
        self.kv(0, "backup", "a.backup", at="a")
        first = self.kv(0, "restore", "a.backup", "--name", "x")
        self.assertIn(f"continue above {10**12 + 1}\n", first)
        second = self.kv(0, "restore", "a.backup", "--name", "y", *first.split()[-2:])
        self.assertIn(f"continue above {2 * 10**12 + 2}\n", second)
        for jump in (-1, 2**61, 2**64 - 1, 2**64):
            self.kv(2, "restore", "a.backup", "--name", "z", f"--revision-jump={jump}")
        self.assertEqual(list(self.folder.glob("z.data*")), [])
        self.assertIn("rounds tokens", self.kv(0, "restore", "a.backup", "--name", "z", f"--revision-jump={2**53}"))

    def wait_until_foreign(self, name: str, at: str) -> None:
        lines = [f"{name} belongs to another cluster: keep that folder", "2 of 3 voters respond"]

        def is_shown() -> bool:
            said = self.kv(0, "status", at=at)
            return all(line in said for line in lines)

        self.insist(at, b":0\r\n", "DEL", "nothing")
        wait_until(is_shown, f"kv status said {lines}")

    def test_old_and_restored_nodes_refuse_each_other_and_work_in_their_own_cluster(self) -> None:
        def start_restored(names: str) -> None:
            for name in names:
                self.start(name, "abc", "--store", f"{name}.new")

        for name in "abc":
            self.start(name, "abc")
        self.wait_for_cluster("abc")
        self.kv(0, "backup", "file", at="a")
        self.insist("c", OK, "SET", "later", "kept")
        for name in "abc":
            self.kv(0, "restore", "file", "--name", name, "--nodes", "a,b,c", "--store", f"{name}.new")

        self.kill("a")
        start_restored("a")
        self.wait_until_foreign("a", at="b")

        # The restored cluster does not begin, because its c has never run.
        self.kill("b")
        start_restored("b")
        wait_until(lambda: self.field("c", "role") != b"leader", "the old cluster had no leader")
        for line in "it waits for c\n", "c belongs to another cluster: keep that folder":
            wait_until(lambda: line in self.kv(1, "status", at="b"), f"kv status said {line}")
        with subprocess.Popen([PROGRAM, "members", "remove", "c", "--at", f"127.0.0.1:{self.clients['b']}"],
                              env=nodes.ENVIRONMENT, stdout=subprocess.PIPE, text=True) as removal:
            said = removal.stdout.readline()
            removal.kill()
        self.assertIn("needs all its nodes; start c, or see kv members force", said)

        # Now it counts on another disk of c.
        self.kill("c")
        start_restored("c")
        for name in "abc":
            wait_until(lambda: self.field(name, "cluster_id") not in (b"", b"0"), f"{name} had the new cluster's id")
        self.wait_for_cluster("abc")
        self.kill("c")
        self.start("c", "abc")
        self.wait_until_foreign("c", at="b")
        # b may still report the earlier process of c, before this one listens.
        wait_until(lambda: self.field("c", "other_clusters") != b"", "the restored cluster reached the old node")
        self.assertRegex(self.ask("c", "GET", "later"), b"^-CLUSTERDOWN .*this node is of another cluster")

        for name in "abc":
            self.kill(name)
        for name in "bc":
            self.start(name, "abc")
        self.insist("c", bulk(b"kept"), "GET", "later")

    def test_members_that_were_added_to_a_restored_cluster_do_not_stop_the_old_founder(self) -> None:
        self.start("a", "a")
        self.insist("a", OK, "SET", "key", "early")
        self.kv(0, "backup", "file", at="a")
        self.insist("a", OK, "SET", "key", "late")
        origin = self.field("a", "cluster_id") + b"\n"
        self.kill("a")
        self.kv(0, "restore", "file", "--name", "a", "--store", "a.new")
        self.start("a", "a", "--store", "a.new")
        for name in "xy":
            self.start(name, "a")
            wait_until(lambda: self.ask("a", "KV", "NODES").count(b"alive") == len(self.running), "the nodes met")
            self.kv(0, "members", "add", name, at="a")
            file = self.folder / f"{name}.data/restored-from"
            wait_until(lambda: file.exists() and file.read_bytes() == origin, f"{name} knew the origin")

        self.kill("a")
        self.start("a", "a")
        self.insist("x", bulk(b"early"), "GET", "key")
        wait_until(lambda: self.field("a", "other_clusters") != b"", "the restored cluster reached the old node")
        time.sleep(0.5)  # Claims come four times a second.
        self.insist("a", bulk(b"late"), "GET", "key")

    def test_verify_names_the_member_that_differs_and_the_one_that_is_silent(self) -> None:
        self.start("a", "a")
        self.insist("a", OK, "SET", "key", "value")
        self.kv(0, "backup", "good", at="a")
        # Adding the polynomial of CRC-32C changes the value and no checksum. So z begins as a damaged replica.
        other = bytes(a ^ b for a, b in zip(b"value", bytes.fromhex("f176ec0501")))
        (self.folder / "odd").write_bytes((self.folder / "good").read_bytes().replace(b"value", other))
        for name, file, flags in ("x", "good", []), ("y", "good", ["--state-on-disk"]), ("z", "odd", []):
            self.kv(0, "restore", file, "--name", name, "--nodes", "x,y,z", *flags)
            self.start(name, "xyz")
        self.wait_for_cluster("xyz")
        self.assertIn("the keys differ on z", self.kv(1, "verify", at="z"))
        self.insist("x", OK, "SET", "key", "repaired")
        self.kv(0, "verify", at="x")
        self.kill("y")
        self.insist("x", OK, "SET", "alive", 1)
        said = self.kv(3, "verify", at="x")
        self.assertRegex(said, r"(?m)^y +- +did not respond$")
        self.assertIn("not compared: y; y does not respond", said)

    def test_bad_files_and_used_folders_change_nothing(self) -> None:
        self.start("a", "a", "--state-on-disk")
        self.insist("a", OK, "SET", "key", "value" * 20)
        self.kv(0, "backup", "good", at="a")
        good = (self.folder / "good").read_bytes()
        self.assertEqual((self.folder / "good").stat().st_mode & 0o077, 0)

        for older in b"", good[:-3], good:
            (self.folder / "bad").write_bytes(older)
            self.kv(0, "backup", "bad", at="a")
        (self.folder / "bad").write_text("notes")
        self.assertIn("no other file is replaced", self.kv(2, "backup", "bad", at="a"))
        self.assertEqual((self.folder / "bad").read_text(), "notes")

        self.insist("a", OK, "SET", "large", value_of(0))
        self.assertIn("the disk is full", self.kv(
            1, "backup", "good", at="a", preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (5_000, 5_000))))
        self.kill("a")
        self.kv(1, "backup", "good", at="a")
        self.assertEqual((self.folder / "good").read_bytes(), good)

        before = {path: path.read_bytes() for path in self.folder.glob("a.data/**/*") if path.is_file()}
        self.assertIn("restore overwrites nothing", self.kv(2, "restore", "good", "--name", "a"))
        self.assertEqual({path: path.read_bytes() for path in before}, before)
        shutil.rmtree(self.folder / "a.data")

        def flipped(bit: int) -> bytes:
            return (int.from_bytes(good, "little") ^ 1 << bit).to_bytes(len(good), "little")

        bad = [b"", b"SET key value\n", good + b"\n", good + good, good[:-1], good[:-8], good[:len(good) // 2],
               good.replace(b"\n", b"\r\n"), good.replace(b"\r\n", b"\n"), b"\xef\xbb\xbf" + good,
               good[:int.from_bytes(good[-8:], "little")], *map(flipped, random.sample(range(8 * len(good)), FLIPS))]
        for content in bad:
            (self.folder / "bad").write_bytes(content)
            self.assertRegex(self.kv(2, "restore", "bad", "--name", "a"), "not a backup|damaged", content.hex())
            self.assertEqual({path.name for path in self.folder.iterdir()}, {"good", "bad"})
        for cut in range(1, 13):
            (self.folder / "bad").write_bytes(good[:-cut])
            self.assertIn("truncated or damaged", self.kv(2, "restore", "bad", "--name", "a"))
        (self.folder / "target").mkdir()
        (self.folder / "link").symlink_to("target")
        self.kv(0, "restore", "good", "--name", "a", "--store", "link")
        self.assertTrue((self.folder / "link").is_symlink() and (self.folder / "target/keys").exists())
        (self.folder / "a.data").mkdir()
        self.kv(0, "restore", "good", "--name", "a")
        self.start("a", "a")
        self.insist("a", bulk(b"value" * 20), "GET", "key")

    def test_a_backup_ends_with_its_connection(self) -> None:
        self.start("a", "a")
        for key in range(2):
            self.insist("a", OK, "SET", key, bytes(500_000))
        # A node has room for eight backups.
        for _ in range(10):
            self.assertEqual(self.ask("a", "KV", "BACKUP", "KEYS")[:4], b"*3\r\n")
            with contextlib.closing(Connection(self.clients["a"])) as impatient:
                impatient.socket.sendall(b"KV BACKUP KEYS\r\n")
        with contextlib.closing(Connection(self.clients["a"])) as client:
            numbers = [client.ask("KV", "BACKUP", "KEYS").split(b"\r\n")[2] for _ in range(10)]
            self.assertIn(b"interrupted", client.ask("KV", "BACKUP", "KEYS", numbers[-2]))
            self.kv(0, "backup", "good", at="a")
            self.assertEqual(client.ask("KV", "BACKUP", "KEYS", numbers[-1])[:4], b"*3\r\n")


if __name__ == "__main__":
    unittest.main()
