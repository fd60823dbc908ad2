#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Builds kv of a release and adds its folders of data to tests/data/releases/<commit>/, for kv_folders_test.py.

There is one archive for each engine, kv-raft.tar.xz and kv-dynamo.tar.xz. An archive has the folders of three nodes and
expected.json. Node a was stopped, and b and c were killed. Values come from kv_model.py. Only revisions and the fencing
token, which the store chooses, come from its replies. An archive that exists is never replaced.

Since 0.2.0 there are two more. kv-raft-on-disk.tar.xz is of a cluster with a name and with --state-on-disk.
kv-alone.tar.xz has the folder of a node that has founded a cluster alone.

Since 0.3.0, kv-backups.tar.xz has memory.backup and disk.backup, from a node with its keys in memory and from one with
them on disk. Its folder a.data is what kv restore has made of disk.backup.
"""

import argparse
import asyncio
import functools
import itertools
import json
import pathlib
import shutil
import subprocess
import tarfile
import tempfile

from kv_cluster import NAMES, Cluster, run_kv
from kv_model import Model
from kv_sqlite import query
from release_build import RELEASES, build_release

ALL_BYTES = bytes(range(256)).decode("latin-1")
YEAR_2100 = 4_102_444_800_000
# Within 64 MiB of writes Raft takes a snapshot, and the SQLite store moves its recent changes to their rows.
FILLER, FILLER_WRITES = "." * 120_000, 570


def commands_of_every_kind(engine, prefix):
    commands = [
        *(("SET", f"string:{i}", "abc"[i % 3] * i * i) for i in range(20)),
        ("SET", ALL_BYTES, ALL_BYTES[::-1]),
        ("SET", "large", ALL_BYTES * 300),
        ("SET", "digits", "0042"),
        ("MSET", "first", "1st", "second", "2nd"),
        *(("INCRBY", "counter", step) for step in (5, -20, 300, 1)),
        ("SET", "counter with base", 1000), ("INCRBY", "counter with base", -1),
        ("INCRBY", "zero", 0), ("INCRBY", "largest", 2**63 - 1), ("INCRBY", "smallest", -2**63),
        ("SADD", "set", "red", "green"), ("SADD", "set", "blue", "grey"), ("SREM", "set", "green", "grey"),
        ("SADD", "set", "green"),
        ("SADD", "binary set", ALL_BYTES, "", "\r\n"),
        ("SADD", "empty set", "only"), ("SREM", "empty set", "only"),
        ("SET", "deleted string", "gone"), ("DEL", "deleted string"),
        ("INCRBY", "deleted counter", 9), ("DEL", "deleted counter"),
        ("SADD", "once a set", "member"), ("DEL", "once a set"), ("INCRBY", "once a set", 3),
        ("SET", "expired", "gone", "PX", 1),
        ("SET", "expiring string", "here", "PXAT", YEAR_2100),
        ("INCRBY", "expiring counter", 2), ("PEXPIREAT", "expiring counter", YEAR_2100 + 86_400_000),
        ("SADD", "expiring set", "here"), ("PEXPIREAT", "expiring set", YEAR_2100 + 2 * 86_400_000),
        ("SET", "persistent", "here", "PXAT", YEAR_2100), ("PERSIST", "persistent"),
        ("SET", "once with seconds", "here", "EX", 100), ("PERSIST", "once with seconds"),
        ("INCR", "negative"), ("DECRBY", "negative", 3),
    ]
    if engine == "raft":
        commands += [("SETNX", "taken", "winner"), ("SETNX", "taken", "loser")]
        commands += [("SET", "never set", "no", "XX"), ("SET", "first", "replaced", "XX")]
    return [(command, prefix + key, *rest) for command, key, *rest in commands]


class Author:
    """Writes to a cluster through all nodes in turn, and keeps what must be there afterwards."""

    def __init__(self, cluster, programs):
        self.cluster = cluster
        self.programs = programs
        self.turns = itertools.cycle(NAMES)
        self.model = Model()
        self.config = {}
        self.held_locks = []
        self.token = None

    async def write(self, *commands):
        for command in commands:
            await self.cluster.call(next(self.turns), *command)
            self.model.apply(*command)

    async def coordinate(self, *words):
        status, output = await self.cluster.coordinate(self.programs, *words)
        if status != 0:
            raise RuntimeError(f"coordinate {words!r:.80}: {output}")
        return int(output)

    async def configure(self, key, value):
        if value is None:
            await self.coordinate("config", "remove", key)
            del self.config[key]
        else:
            self.config[key] = {"value": value, "revision": await self.coordinate("config", "set", key, value)}

    async def abandon_lock(self, name):
        """Leaves a lock with a lease in the store."""
        holder = await self.cluster.start_coordinate(
            self.programs, "lock", name, "--ttl", "1h", "--", "sh", "-c", "echo held; read line")
        while (line := await holder.stdout.readline()) != b"held\n":
            if not line:
                raise RuntimeError(f"the lock {name} was not taken")
        holder.kill()
        holder.stdin.close()
        await holder.wait()
        self.held_locks.append(name)

    async def take_token(self):
        self.token = await self.coordinate("lock", "locks/free", "--", "printenv", "COORDINATE_TOKEN")

    def save_expected(self, folder, **more):
        expected = {"values": self.model.values, "deadlines": self.model.deadlines, "config": self.config,
                    "held_locks": self.held_locks, "token": self.token, **more}
        (folder / "expected.json").write_text(json.dumps(expected, indent=1))

    async def write_every_kind(self, prefix):
        await self.write(*commands_of_every_kind(self.cluster.engine, prefix))
        if self.cluster.engine == "raft":
            for key, value in [("limit", "1"), ("limit", "2"), ("deep/name", "Zoë"), ("gone", "x"), ("gone", None)]:
                await self.configure(f"config/{prefix}{key}", value)
            await self.abandon_lock(f"locks/{prefix}held")

    async def fill(self):
        for _ in range(FILLER_WRITES):
            await self.write(("SET", "filler", FILLER))
            if self.cluster.engine == "raft":
                await self.configure("config/filler", FILLER)
        await self.write(("DEL", "filler"))
        if self.cluster.engine == "raft":
            await self.configure("config/filler", None)

    async def leave_garbage(self):
        """Makes a state on disk commit while it still has members of a deleted set. It commits after 256 KiB."""
        await self.write(("SADD", "large set", *range(1000)), ("DEL", "large set"))
        await self.write(("SET", "filler", FILLER * 3), ("DEL", "filler"))

    async def settle(self):
        """Waits until each node has all writes."""
        if self.cluster.engine == "dynamo":
            await self.cluster.wait_for_equal_replicas(self.model.values)
        for name in NAMES:
            await self.cluster.insist(name, "EXISTS", "filler")
        await asyncio.sleep(2)  # the third replica syncs after the write is acknowledged


def check_coverage(engine, data):
    """Fails if a folder lacks a kind of file that the archive is meant to hold."""
    if engine == "raft":
        counts = [len(list((data / log).glob(pattern))) for log in ("keys", "coordination-keys")
                  for pattern in ("*.snapshot", "*.log")]
    else:
        counts = [query(data / "copies.sqlite", f"SELECT count(*) FROM {table}")[0] for table in ("copies", "recent")]
    print(engine, data.name, counts)
    if not all(counts):
        raise RuntimeError(f"{data}: expected snapshots and logs, or rows and recent changes")


async def write_folders(engine, programs, folder, options=()):
    async with Cluster(engine, folder, *options) as cluster:
        author = Author(cluster, programs)
        await cluster.start(NAMES, programs)
        await author.write_every_kind("early/")
        await author.write(("SET", "", "the value of the empty key"))
        await author.fill()
        await author.settle()
        for name in NAMES:
            await cluster.stop(name)
        await cluster.start(NAMES, programs)
        await author.write_every_kind("late/")
        if "--state-on-disk" in options:
            await author.leave_garbage()
        # These changes are in the log, and the values that they replace are in the snapshot or the rows.
        await author.write(("DEL", "early/string:5"), ("SET", "early/string:6", "replaced"),
                           ("INCRBY", "early/counter", 7), ("SREM", "early/set", "red"))
        if engine == "raft":
            await author.take_token()
        await author.settle()
        await cluster.stop("a")
        await cluster.kill("b", "c")
    for name in NAMES:
        check_coverage(engine, cluster.data(name))
    author.save_expected(folder)


async def write_backups(programs, folder):
    async with Cluster("raft", folder) as cluster:
        author = Author(cluster, programs)
        await cluster.start(NAMES, programs)
        await cluster.stop("c")
        await cluster.start("c", programs, "--state-on-disk")
        await author.settle()
        await author.write_every_kind("early/")
        await author.take_token()
        for name, file in (("a", "memory.backup"), ("c", "disk.backup")):
            await run_kv(programs, "backup", folder / file, "--from", name, "--at", cluster.running[name].clients)
        author.save_expected(folder, cluster_id=(await cluster.status("a"))["cluster_id"])
    for name in NAMES:
        shutil.rmtree(cluster.data(name))
    await run_kv(programs, "restore", folder / "disk.backup", "--name", "a", "--store", cluster.data("a"))


async def write_lone_folder(programs, folder):
    async with Cluster("raft", folder, names="a") as cluster:
        await cluster.start("a", programs)
        await cluster.insist("a", "SET", "founder", "a")
        await cluster.stop("a")


def writers_of(programs):
    """Returns the function that fills each archive of a release, by the name of the archive."""
    writers = {engine: functools.partial(write_folders, engine) for engine in ("raft", "dynamo")}
    usage = subprocess.check_output([programs / "kv", "--help"], text=True)
    if "--state-on-disk" in usage:
        options = ("--state-on-disk", "--cluster", "orders")
        writers["raft-on-disk"] = functools.partial(write_folders, "raft", options=options)
        writers["alone"] = write_lone_folder
    if "\n  backup " in usage:
        writers["backups"] = write_backups
    return writers


def without_owner(member):
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return member


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", help="the release, as ec43dc4")
    commit = parser.parse_args().commit
    programs = build_release(commit, "example_kv", "example_coordinate")
    (RELEASES / commit).mkdir(parents=True, exist_ok=True)
    for name, write in writers_of(programs).items():
        path = RELEASES / commit / f"kv-{name}.tar.xz"
        if path.exists():
            print(f"{path} exists and is kept")
            continue
        with tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
            asyncio.run(write(programs, pathlib.Path(scratch)))
            with tarfile.open(path, "x:xz") as archive:
                for entry in sorted(pathlib.Path(scratch).iterdir()):
                    archive.add(entry, entry.name, filter=without_owner)


if __name__ == "__main__":
    main()
