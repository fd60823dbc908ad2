# SPDX-License-Identifier: BSL-1.0
"""Upgrades three nodes of kv from a release to today's build, one at a time and under load. No acknowledged write may
be lost. The releases are those of the changelog from 0.4.0 on; they are built from the git history.

A stage ends only when every running node has acknowledged writes in it. While one node is down, a quorum needs both of
the others, so an old and a new node must understand each other. With raft each node leads in each stage, and a snapshot
is sent in both directions.
"""

import asyncio
import collections
import itertools
import pathlib
import random
import sys
import tempfile
import unittest

from kv_cluster import NAMES, Cluster, Unanswered, eventually
from release_build import ROOT, TODAY, build_release, is_in_history

sys.path.append(str(ROOT / "tools"))

import changelog  # noqa: E402

OLDEST_PEER = "0.4.0"
CLIENTS = 6
WRITES_PER_STAGE = 40  # through each node
# This is more than a leader keeps of its log. In memory that is 64 MiB since its snapshot, and 4 MiB before. With its
# state on disk it is 16 MiB since its checkpoint, and 64 MiB before.
FILLER, FILLER_WRITES = "." * 250_000, 352


def segment_size(file):
    """A running node may remove a segment after it was listed, once a snapshot covers it."""
    try:
        return file.stat().st_size
    except FileNotFoundError:
        return 0


class Client:
    """Writes keys of its own through the nodes in turn, and knows which values they may have."""

    def __init__(self, number, cluster, acknowledged):
        self.prefix = f"client{number}/"
        self.random = random.Random(number)
        self.cluster = cluster
        self.acknowledged = acknowledged  # returns the counts of this stage, by node and by (node, key)
        self.strings = {}  # the last acknowledged value of each key
        self.unknown = collections.defaultdict(set)  # values that may take effect at any later time
        self.counter, self.set = self.prefix + "counter", self.prefix + "set"
        self.increments = collections.Counter()  # by whether they were acknowledged
        self.members = {True: {"first"}, False: set()}  # likewise
        self.is_stopping = False

    async def prepare(self):
        await self.cluster.insist("a", "SET", self.counter, 0)
        await self.cluster.insist("a", "SADD", self.set, "first")

    async def write(self, name, *words):
        stage = self.acknowledged()
        try:
            await self.cluster.call(name, *words)
        except Unanswered as error:
            if str(error).startswith(("ERR", "WRONGTYPE")):
                raise AssertionError(f"{name} rejects {words}: {error}") from None
            await asyncio.sleep(0.02)
            return False
        if stage is self.acknowledged():
            stage.update([name, (name, words[1])])
        return True

    async def write_string(self, name, key, value):
        self.strings.setdefault(key, None)
        if await self.write(name, *(("DEL", key) if value is None else ("SET", key, value))):
            self.strings[key] = value
        else:
            self.unknown[key].add(value)

    def check_string(self, name, key, found):
        if found != self.strings[key] and found not in self.unknown[key]:
            raise AssertionError(f"{key} is {found!r} at {name}; the acknowledged value is {self.strings[key]!r}")

    async def run(self):
        for step in itertools.count():
            if self.is_stopping:
                return
            name, reader = self.random.sample(sorted(self.cluster.running), 2)
            kind = self.random.choice(["new", "new", "replace", "delete", "increment", "add"])
            if kind == "increment":
                self.increments[await self.write(name, "INCR", self.counter)] += 1
            elif kind == "add":
                self.members[await self.write(name, "SADD", self.set, step)].add(str(step))
            else:
                is_new = kind == "new" or not self.strings
                key = f"{self.prefix}{step}" if is_new else self.random.choice(list(self.strings))
                await self.write_string(name, key, None if kind == "delete" else f"value {step}")
                try:
                    self.check_string(reader, key, await self.cluster.call(reader, "GET", key))
                except Unanswered:
                    pass  # the node is being replaced; check_all reads the key again
            await asyncio.sleep(0.01)

    async def check_all(self, name):
        for key in self.strings:
            self.check_string(name, key, await self.cluster.insist(name, "GET", key))
        count = int(await self.cluster.insist(name, "GET", self.counter))
        if not self.increments[True] <= count <= self.increments.total():
            raise AssertionError(f"{self.counter} is {count} at {name}; {self.increments[True]} of "
                                 f"{self.increments.total()} increments were acknowledged")
        members = set(await self.cluster.insist(name, "SMEMBERS", self.set))
        lost, invented = self.members[True] - members, members - self.members[True] - self.members[False]
        if lost or invented:
            raise AssertionError(f"{self.set} at {name} has lost {lost} and invented {invented}")


class Upgrade:
    """One run, with one engine from one release."""

    def __init__(self, cluster, old):
        self.cluster = cluster
        self.old = old
        self.is_raft = cluster.engine == "raft"
        self.begins_on_disk = "--state-on-disk" in cluster.options
        self.acknowledged = collections.Counter()
        self.total = 0
        self.clients = [Client(number, cluster, lambda: self.acknowledged) for number in range(CLIENTS)]
        self.load = []
        self.config = {}

    def label(self, name):
        return f"{name} ({'old' if self.cluster.running[name].programs == self.old else 'new'})"

    async def elect(self, name):
        """Makes a node the leader of the keys and of the coordination store."""
        async def leads():
            status = await self.cluster.status(name)
            if status["leader"] not in ("", name):
                await self.cluster.call(status["leader"], "KV", "TRANSFER", name)
            return status["leader"] == status["coordination_leader"] == name

        await eventually(leads, f"{name} led")

    async def configure(self, name):
        """Writes to the coordination store through one node, with the old and the new client."""
        for programs in (self.old, TODAY):
            key, value = f"config/{len(self.config)}", f"through {name}"

            async def write():
                status, output = await self.cluster.coordinate(programs, "config", "set", key, value, through=name)
                if status != 0:
                    raise Unanswered(output)
                return True

            await eventually(write, f"{name} acknowledged {key}")
            self.config[key] = value

    async def stage(self):
        names = sorted(self.cluster.running)

        async def have_all_acknowledged():
            for task in self.load:
                if task.done():
                    task.result()
            # A node forwards updates of the keys that it has no replica of, so each key must pass through each node.
            keys = [key for client in self.clients for key in (client.counter, client.set)]
            if len(names) == len(NAMES) and not all(self.acknowledged[name, key] for name in names for key in keys):
                return False
            return all(self.acknowledged[name] >= WRITES_PER_STAGE for name in names)

        for leader in names if self.is_raft else [None]:
            if leader:
                await self.elect(leader)
                await self.configure(leader)
            self.acknowledged = collections.Counter()
            await eventually(have_all_acknowledged, f"{', '.join(map(self.label, names))} acknowledged writes")
            self.total += sum(self.acknowledged[name] for name in names)
            print(f"{self.cluster.engine}{f', {leader} leads' if leader else ''}: acknowledged by",
                  ", ".join(f"{self.label(name)} {self.acknowledged[name]}" for name in names), flush=True)

    async def restart(self, name, programs, *options, is_killed=False, needs_snapshot=False):
        await (self.cluster.kill if is_killed else self.cluster.stop)(name)
        await self.stage()
        needs_snapshot = needs_snapshot and self.is_raft
        log = self.cluster.data(name) / "keys"
        segments = set(log.glob("*.log"))
        for _ in range(FILLER_WRITES if needs_snapshot else 0):
            await self.cluster.insist(min(self.cluster.running), "SET", "filler", FILLER)
        await self.cluster.start(name, programs, *options)
        if needs_snapshot:
            if await self.cluster.insist(name, "GET", "filler") != FILLER:
                raise AssertionError(f"{name} has not caught up")
            if sum(map(segment_size, set(log.glob("*.log")) - segments)) >= len(FILLER) * FILLER_WRITES:
                raise AssertionError(f"{name} caught up by the log, so no snapshot was tested; raise FILLER_WRITES")
            await self.cluster.insist(name, "DEL", "filler")
        await self.stage()

    async def check_all(self, name):
        await asyncio.gather(*(client.check_all(name) for client in self.clients))
        for key, value in self.config.items():
            if (found := await self.cluster.coordinate(TODAY, "config", "get", key, through=name)) != (0, value):
                raise AssertionError(f"{key} is {found} at {name}; the acknowledged value is {value!r}")

    async def run(self):
        await self.cluster.start(NAMES, self.old)
        for client in self.clients:
            await client.prepare()
        self.load = [asyncio.create_task(client.run()) for client in self.clients]
        try:
            await self.stage()
            await self.restart("a", TODAY, needs_snapshot=True)
            await self.restart("b", TODAY, is_killed=True)
            await self.restart("c", self.old, needs_snapshot=True)
            await self.restart("c", TODAY)
            for name in NAMES if self.is_raft and not self.begins_on_disk else "":
                await self.restart(name, TODAY, "--state-on-disk", is_killed=name == "b", needs_snapshot=name == "a")
        finally:
            for client in self.clients:
                client.is_stopping = True
            await asyncio.wait(self.load)
        await asyncio.gather(*self.load)
        # The values must come from the disks, after old and new programs have written to the same folders.
        await self.cluster.kill(*NAMES)
        await self.cluster.start(NAMES, TODAY)
        for name in NAMES:
            await self.check_all(name)
        print(f"{self.cluster.engine}: nothing is lost; {self.total} writes were acknowledged within stages")


class RollingUpgrade(unittest.TestCase):
    def upgrade(self, engine, *options):
        async def run(old, folder):
            async with Cluster(engine, folder, *options) as cluster:
                await Upgrade(cluster, old).run()

        commits = dict(changelog.releases(ROOT))
        versions = list(commits)
        for release in map(commits.get, versions[:versions.index(OLDEST_PEER) + 1]):
            with self.subTest(release=release), tempfile.TemporaryDirectory(prefix="coterie_") as scratch:
                if not is_in_history(release):
                    self.skipTest(f"the git history lacks {release}; run git fetch --unshallow")
                asyncio.run(run(build_release(release, "example_kv", "example_coordinate"), pathlib.Path(scratch)))

    def test_raft(self):
        self.upgrade("raft")

    def test_raft_on_disk(self):
        self.upgrade("raft", "--state-on-disk")

    def test_dynamo(self):
        self.upgrade("dynamo")

    def test_dynamo_with_forwarding_and_hints(self):
        """With two replicas of a key, the third node forwards its updates and keeps its hints."""
        self.upgrade("dynamo", "--n", "2")


if __name__ == "__main__":
    unittest.main()
