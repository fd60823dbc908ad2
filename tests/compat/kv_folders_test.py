# SPDX-License-Identifier: BSL-1.0
"""Today's kv opens the folders that releases wrote (write_kv_folders.py), and refuses folders of a newer format."""

import asyncio
import contextlib
import hashlib
import itertools
import json
import pathlib
import re
import shutil
import sqlite3
import struct
import tarfile
import tempfile
import time
import unittest

from kv_cluster import NAMES, PATIENCE, Cluster, eventually, run_kv
from kv_model import Model
from kv_sqlite import query
from release_build import RELEASES, TODAY

BAD_INPUT = 2
LOCK_NOT_TAKEN = 75
LOG_HEADER_BYTES = 24


class FolderTest(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.maxDiff = 2000

    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)

    def archives(self, name):
        found = sorted(RELEASES.glob(f"*/kv-{name}.tar.xz"))
        self.assertTrue(found, f"{RELEASES} has no kv-{name}.tar.xz")
        return found

    @contextlib.asynccontextmanager
    async def unpacked(self, engine, path, names=NAMES):
        with tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
            with tarfile.open(path) as archive:
                archive.extractall(scratch)
            async with Cluster(engine, pathlib.Path(scratch), names=names) as cluster:
                # The stored addresses may belong to other programs by now.
                unused = "%s:%d" % cluster.network.nowhere[0].getsockname()
                for book in cluster.folder.glob("*.data/nodes"):
                    book.write_text(re.sub(r"127\.0\.0\.1:\d+", unused, book.read_text()))
                yield cluster

    async def refusal(self, cluster, name, *options):
        """Starts a node that must refuse its folder, and returns its message."""
        node = await cluster.launch(name, TODAY, *options)
        await asyncio.wait_for(node.changed.wait(), PATIENCE)
        await cluster.kill(name) if node.port else await node.end()
        self.assertEqual(node.process.returncode, BAD_INPUT, node.complaints)
        return node.complaints


class ReleasedFolders(FolderTest):
    async def assert_values(self, cluster, name, model):
        async def compare(key, value):
            where = f"{key!r} at {name}"
            if isinstance(value, list):
                self.assertEqual(sorted(await cluster.insist(name, "SMEMBERS", key)), value, where)
            else:
                self.assertEqual(await cluster.insist(name, "GET", key), value, where)
            left = await cluster.insist(name, "PTTL", key)
            if key in model.deadlines:
                # The deadlines are a day apart, so an hour is exact enough for any slow machine.
                self.assertAlmostEqual(time.time() * 1000 + left, model.deadlines[key], delta=3_600_000, msg=where)
            else:
                self.assertEqual(left, -2 if value is None else -1, where)

        results = await asyncio.gather(*(compare(*item) for item in model.values.items()), return_exceptions=True)
        if wrong := [result for result in results if result is not None]:
            raise wrong[0]

    async def assert_coordination(self, cluster, expected):
        status, output = await cluster.coordinate(TODAY, "config", "get", "config/", "--json")
        self.assertEqual(status, 0, output)
        self.assertEqual({row.pop("key"): row for row in map(json.loads, output.splitlines())}, expected["config"])
        for lock in expected["held_locks"]:
            status, output = await cluster.coordinate(TODAY, "lock", lock, "--try", "--", "true")
            self.assertEqual(status, LOCK_NOT_TAKEN, output)
        status, output = await cluster.coordinate(TODAY, "lock", "locks/free", "--", "printenv", "COORDINATE_TOKEN")
        self.assertEqual(status, 0, output)
        self.assertGreater(int(output), expected["token"])
        expected["token"] = int(output)

    async def change_coordination(self, cluster, expected):
        key = "config/early/limit"
        before = expected["config"][key]["revision"]
        status, output = await cluster.coordinate(TODAY, "config", "set", key, "3", "--if", str(before))
        self.assertEqual(status, 0, output)
        self.assertGreater(int(output), max(row["revision"] for row in expected["config"].values()))
        expected["config"][key] = {"value": "3", "revision": int(output)}

    async def change_values(self, cluster, model):
        for age in ("early/", "late/"):
            for name, (command, key, *rest) in zip(NAMES * 2, [
                    ("INCRBY", "counter", 11), ("SREM", "set", "blue"), ("SADD", "set", "white"),
                    ("SET", "string:7", "upgraded"), ("DEL", "string:8"), ("SET", "deleted string", "back")]):
                await cluster.insist(name, "SET", "can write", "yes")  # the next write must not be repeated
                await cluster.call(name, command, age + key, *rest)
                model.apply(command, age + key, *rest)

    async def open_and_write_on(self, engine, path, *options):
        async with self.unpacked(engine, path) as cluster:
            expected = json.loads((cluster.folder / "expected.json").read_text())
            model = Model(expected["values"], expected["deadlines"])
            if engine == "dynamo":
                # A node runs alone first, because the others would replace what it fails to read.
                for name in NAMES:
                    await cluster.start(name, TODAY, "--r", "1")
                    await self.assert_values(cluster, name, model)
                    await cluster.kill(name)
            for is_first_start in (True, False):
                await cluster.start(NAMES, TODAY, *options)
                for name in NAMES:
                    await self.assert_values(cluster, name, model)
                if engine == "raft":
                    await self.assert_coordination(cluster, expected)
                if is_first_start:
                    await self.change_values(cluster, model)
                    if engine == "raft":
                        await self.change_coordination(cluster, expected)
                await cluster.kill(*NAMES)

    async def test_raft(self):
        for path in self.archives("raft"):
            with self.subTest(release=path.parent.name):
                await self.open_and_write_on("raft", path)

    async def test_raft_on_disk(self):
        for path in self.archives("raft"):
            with self.subTest(release=path.parent.name):
                await self.open_and_write_on("raft", path, "--state-on-disk")

    async def test_raft_that_was_on_disk(self):
        for path in self.archives("raft-on-disk"):
            with self.subTest(release=path.parent.name):
                await self.open_and_write_on("raft", path, "--state-on-disk", "--cluster", "orders")

    async def test_dynamo(self):
        for path in self.archives("dynamo"):
            with self.subTest(release=path.parent.name):
                await self.open_and_write_on("dynamo", path)

    async def assert_restored(self, cluster):
        expected = json.loads((cluster.folder / "expected.json").read_text())
        self.assertEqual((cluster.data("a") / "restored-from").read_text(), f"{expected['cluster_id']}\n")
        await cluster.start("a", TODAY)
        await self.assert_values(cluster, "a", Model(expected["values"], expected["deadlines"]))
        await self.assert_coordination(cluster, expected)

    async def test_a_restored_folder(self):
        for path in self.archives("backups"):
            with self.subTest(release=path.parent.name):
                async with self.unpacked("raft", path, names="a") as cluster:
                    await self.assert_restored(cluster)

    async def test_backups(self):
        for path, file in itertools.product(self.archives("backups"), ("memory.backup", "disk.backup")):
            with self.subTest(release=path.parent.name, file=file):
                async with self.unpacked("raft", path, names="a") as cluster:
                    data = cluster.data("a")
                    shutil.rmtree(data)
                    await run_kv(TODAY, "restore", cluster.folder / file, "--name", "a", "--store", data)
                    self.assertEqual((data / "keys.state").exists(), file == "disk.backup")
                    await self.assert_restored(cluster)


def setup_of(data):
    """Returns the lines @setup of a node's address book, without the ports."""
    return re.findall(r"^@setup .*", re.sub(r":\d+", "", (data / "nodes").read_text()), re.MULTILINE)


class LaterFormats(FolderTest):
    """The archives hold the formats from 0.2.0 on, and today's kv gives the small files their meaning."""

    async def test_the_rows_and_logs_of_a_state_on_disk(self):
        async with self.unpacked("raft", RELEASES / "b52dca7c/kv-raft-on-disk.tar.xz") as cluster:
            for data in map(cluster.data, NAMES):
                (file,) = data.glob("keys.state/state-*.sqlite")
                self.assertEqual(query(file, "PRAGMA user_version"), [1])
                self.assertEqual({chr(key[0]) for key in query(file, "SELECT key FROM rows")}, set("tkmdg"))
                for log in (data / "keys", data / "coordination-keys"):
                    self.assertEqual(max(log.glob("*.snapshot")).read_bytes()[LOG_HEADER_BYTES], 2)
                    self.assertEqual((log / "durable").read_bytes()[:8], b"clogd\0\0\1")
                self.assertTrue(any(b"limits 1" in log.read_bytes() for log in data.glob("coordination-keys/*.log")))

    async def test_the_mark_of_a_replica_is_a_hash(self):
        async with self.unpacked("dynamo", RELEASES / "b52dca7c/kv-dynamo.tar.xz") as cluster:
            (row,) = query(cluster.data("a") / "copies.sqlite", "SELECT value FROM mark")
            _, mark = struct.unpack("<IQ", row)
            self.assertGreater(mark, 2**62)

    async def test_a_replica_of_0_3_0_has_a_ring_log_and_a_mark_with_flags(self):
        async with self.unpacked("dynamo", RELEASES / "2a987345/kv-dynamo.tar.xz") as cluster:
            self.assertTrue(list(cluster.data("a").glob("entries ring/*.log")))
            (row,) = query(cluster.data("a") / "copies.sqlite", "SELECT value FROM mark")
            _, mark = struct.unpack("<IQ", row)
            # Bit 61 names the form, and bit 59 says that the store is complete.
            self.assertEqual(mark >> 59, 0b101)

    async def test_a_replica_of_0_4_0_has_a_label(self):
        async with self.unpacked("dynamo", RELEASES / "dbdcab65/kv-dynamo.tar.xz") as cluster:
            for data in map(cluster.data, NAMES):
                (row,) = query(data / "copies.sqlite", "SELECT value FROM mark WHERE id = 0")
                _, version, cluster_name = struct.unpack_from("<IBQ", row)
                self.assertEqual(version, 1)
                self.assertNotEqual(cluster_name, 0)

    async def test_a_folder_keeps_the_name_and_the_setup_of_its_cluster(self):
        for path in self.archives("raft-on-disk"):
            with self.subTest(release=path.parent.name):
                async with self.unpacked("raft", path) as cluster:
                    self.assertIn("the cluster orders", await self.refusal(cluster, "a", "--cluster", "other"))
                    # A node trusts its stored addresses only if it describes its command line as the release did.
                    data = cluster.data("a")
                    setup = ["@setup orders,a=127.0.0.1,b=127.0.0.1,c=127.0.0.1"]
                    self.assertEqual(setup_of(data), setup)
                    (data / "nodes").unlink()
                    await cluster.start("ab", TODAY, "--state-on-disk", "--cluster", "orders")
                    await eventually(lambda: asyncio.to_thread((data / "nodes").exists), "a stored its addresses")
                    self.assertEqual(setup_of(data), setup)

    async def test_a_lone_founder_goes_on_alone(self):
        for path in self.archives("alone"):
            with self.subTest(release=path.parent.name):
                async with self.unpacked("raft", path, names="a") as cluster:
                    await cluster.start("a", TODAY)
                    self.assertEqual(await cluster.insist("a", "GET", "founder"), "a")

    async def test_a_lone_founder_refuses_other_first_voters(self):
        for path in self.archives("alone"):
            with self.subTest(release=path.parent.name):
                async with self.unpacked("raft", path) as cluster:
                    self.assertEqual((cluster.data("a") / "founding").read_text(), "alone\n")
                    self.assertIn("a cluster of this node alone", await self.refusal(cluster, "a"))


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return crc ^ 0xFFFFFFFF


NEWER = 200


def make_log_newer(file):
    """Changes the version in the header of a segment or a snapshot, as core/detail/record_frame.hpp lays it out."""
    with file.open("r+b") as stream:
        header = bytearray(stream.read(20))
        header[7] = NEWER
        stream.seek(0)
        stream.write(header + struct.pack("<I", crc32c(header)))


def make_folder_newer(file):
    file.write_text(file.read_text().replace("\n", f" format={NEWER}\n"))


def make_sqlite_newer(file):
    with contextlib.closing(sqlite3.connect(file)) as store:
        store.execute(f"PRAGMA user_version = {NEWER}")


def make_sqlite_newer_and_crash(file):
    """Leaves the new version in the write-ahead log, as a process does that is killed after its migration."""
    with tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
        with contextlib.closing(sqlite3.connect(file)) as store:
            store.execute("PRAGMA locking_mode = EXCLUSIVE")
            store.execute(f"PRAGMA user_version = {NEWER}")
            shutil.copytree(file.parent, scratch, dirs_exist_ok=True)
        shutil.copytree(scratch, file.parent, dirs_exist_ok=True)


def digests(folder):
    return {str(path.relative_to(folder)): path.is_file() and hashlib.sha256(path.read_bytes()).hexdigest()
            for path in folder.rglob("*")}


class NewerFolders(FolderTest):
    async def assert_refused(self, engine, changes):
        for path in self.archives(engine):
            with self.subTest(release=path.parent.name):
                await self.assert_archive_refused(engine, path, changes)

    async def assert_archive_refused(self, engine, path, changes):
        """Each change makes the last file that matches its pattern newer, in the folder of a node that was killed."""
        async with self.unpacked(engine, path) as cluster:
            data = cluster.data("b")
            original = data.rename(cluster.folder / "original")
            # A crash during a snapshot leaves this file, and opening its log would remove it.
            for log in original.glob("*/"):
                if log.is_dir():
                    (log / "snapshot.new").write_text("unfinished")
            for pattern, make_newer in changes:
                with self.subTest(pattern, change=make_newer.__name__):
                    shutil.rmtree(data, ignore_errors=True)
                    file = max(shutil.copytree(original, data).glob(pattern))
                    make_newer(file)
                    before = digests(data)
                    message = await self.refusal(cluster, "b")
                    self.assertEqual(digests(data), before)
                    self.assertRegex(message, re.escape(f"{file}: unsupported format version") + f".*{NEWER}")

    async def test_raft(self):
        logs = [(f"{log}/*.{kind}", make_log_newer) for log in ("keys", "coordination-keys")
                for kind in ("log", "snapshot")]
        await self.assert_refused("raft", [("whose", make_folder_newer), *logs])

    async def test_dynamo(self):
        await self.assert_refused("dynamo", [("whose", make_folder_newer), ("copies.sqlite", make_sqlite_newer),
                                             ("copies.sqlite", make_sqlite_newer_and_crash)])


if __name__ == "__main__":
    unittest.main()
