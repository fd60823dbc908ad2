# SPDX-License-Identifier: BSL-1.0
"""Five processes of examples/kv are killed, stopped and cut off from each other while `kv load` asks them. Afterwards the
engine raft has given a linearizable history, and the engine dynamo has lost nothing.

COTERIE_PROCESSES_SECONDS is how long the trouble lasts for each engine; COTERIE_TEST_SEED repeats its choices, but not the time
that the processes take. It prints what was done.
"""

import asyncio
import collections
import os
import random
import re
import signal
import time
import unittest

import nodes
from links import Network

SECONDS = float(os.environ.get("COTERIE_PROCESSES_SECONDS", "4"))
SEED = int(os.environ.get("COTERIE_TEST_SEED", random.randrange(2**32)))
ROUND = 20  # seconds at most, before the nodes have calm and are judged
NAMES = "abcde"
PROGRAMS = nodes.PROGRAMS.parents[1] / "examples/bin"


class Store(nodes.Node):
    """A process of kv."""

    @staticmethod
    def command(name):
        return [PROGRAMS / "kv", "--name", name, "--listen", "127.0.0.1:0", "--log-level", "error"]

    def read_line(self, line):
        if found := re.search(r"for nodes at \S+:(\d+);", line):
            self.port = int(found[1])


class Cluster(nodes.NodeTest):
    """Five nodes of one engine, which talk through a network that the test rules."""

    async def open(self, engine, *options):
        print(f"COTERIE_TEST_SEED={SEED} {engine}", flush=True)
        self.random = random.Random(SEED)
        self.began = time.monotonic()
        self.done = collections.Counter()
        self.options = ["--engine", engine, *options]
        self.clients = {name: nodes.reserve_port() for name in NAMES}
        self.network = Network(NAMES, SEED)
        await self.network.open()
        self.addAsyncCleanup(self.network.close)
        self.running = {}
        await asyncio.gather(*(self.run_node(name) for name in NAMES))

    def where(self, name):
        return "127.0.0.1:%d" % self.clients[name]

    def log(self, what, *counted):
        self.done.update(counted)
        print(f"{time.monotonic() - self.began:8.2f} s  {what}", flush=True)

    async def run_node(self, name):
        advertise, *peers = (option.split("=", 1)[1] for option in self.network.options(name))
        node = await Store.start(name, "--clients", self.where(name), "--store", self.folder / name, "--advertise",
                                 advertise, "--nodes", ",".join([f"{name}={advertise}", *peers]), *self.options)
        self.nodes.append(node)
        self.running[name] = node
        self.network.ports[name] = await node.listens()

    async def load(self, *options, until=None):
        """Runs `kv load`, until something is done if that is said. Returns: its status and what it said."""
        at = [word for name in NAMES for word in ("--at", self.where(name))]
        process = await asyncio.create_subprocess_exec(
            PROGRAMS / "kv", "load", *at, *map(str, options), "--patience", str(nodes.PATIENCE),
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT)
        try:
            if until:
                await until
                process.send_signal(signal.SIGINT)
            said, _ = await process.communicate()
        finally:
            if process.returncode is None:
                process.kill()
        said = said.decode()
        if found := re.search(r"^all +(\d+)", said, re.MULTILINE):
            self.done["requests"] += int(found[1])
        return process.returncode, said

    async def answers(self):
        """Waits until the cluster takes a write."""
        status, said = await self.load("--clients", 1, "--requests", 1, "--reads", 0)
        self.assertEqual(status, 0, said)

    async def status(self, name):
        """What a node answers to KV STATUS."""
        reader, writer = await asyncio.open_connection("127.0.0.1", self.clients[name])
        writer.write(b"KV STATUS\r\n")
        words = []
        for _ in range(int((await reader.readline())[1:])):
            size = int((await reader.readline())[1:])
            words.append((await reader.readexactly(size + 2))[:-2].decode())
        writer.close()
        return dict(zip(words[::2], words[1::2]))

    async def is_whole(self):
        """Waits until each node of the engine dynamo has compared all its keys with the others. Until then it refuses reads
        after a restart."""
        for name in NAMES:
            end = time.monotonic() + nodes.PATIENCE
            while int((found := await self.status(name))["complete"]) < int(found["ranges"]):
                self.assertLess(time.monotonic(), end, f"{name} knows too little: {found}")
                await asyncio.sleep(0.1)
        self.log("all ranges are complete")

    def a_while(self, longest):
        return asyncio.sleep(longest * self.random.random() ** 2)


class Faults(Cluster):
    async def trouble_nodes(self, names, end):
        """One of these nodes after another is in trouble."""
        while time.monotonic() < end:
            await self.a_while(2)
            name = self.random.choice(names)
            node = self.running[name]
            self.assertIsNone(node.process.returncode, f"{name} has ended: {node.complaints}")
            trouble = self.random.random()
            if trouble < 0.5:
                self.log(f"{name} is killed", "killed")
                await node.kill()
            elif trouble < 0.65:
                self.log(f"{name} is asked to end", "ended")
                node.send_signal(signal.SIGTERM)
                await node.end()
            else:
                self.log(f"{name} is stopped", "stopped")
                node.send_signal(signal.SIGSTOP)
                await self.a_while(5)
                self.log(f"{name} goes on")
                node.send_signal(signal.SIGCONT)
                continue
            await self.a_while(3)
            await self.run_node(name)
            self.log(f"{name} is back")

    async def trouble_links(self, end):
        """A node is cut off, or a link is bad."""
        while time.monotonic() < end:
            await self.a_while(2)
            name = self.random.choice(NAMES)
            links = [link for ends, link in self.network.links.items() if name in ends]
            trouble = self.random.randrange(4)
            if trouble == 0:
                self.log(f"{name} is cut off", "cut off")
            elif trouble == 1:
                self.log(f"{name} hears nobody, but is heard", "cut off")
                links = [link for link in links if link.receiver == name]
            elif trouble == 2:
                self.log(f"{name} is slow to reach", "delayed")
            else:
                links = self.random.sample(links, 3)
                self.log("connections break: " + " ".join(link.sender + link.receiver for link in links), "broken")
            for link in links:
                if trouble < 2:
                    link.cut()
                elif trouble == 2:
                    link.loss, link.delay = 0.3, 0.05
                else:
                    link.sever()
            await self.a_while(6)
            for link in links:
                link.restore()
                link.mend()

    async def one_round(self, number, seconds, *options):
        """Returns: what `kv load` said while there was trouble, and its status."""
        end = time.monotonic() + seconds
        load = asyncio.create_task(self.load("--seconds", seconds, "--seed", SEED + number, "--timeout", 1, *options))
        halves = self.random.sample(NAMES, len(NAMES))
        await asyncio.gather(self.trouble_nodes(halves[:2], end), self.trouble_nodes(halves[2:], end),
                             self.trouble_links(end))
        calm = time.monotonic()
        await self.answers()
        self.log(f"calm; it answered after {time.monotonic() - calm:.2f} s")
        return await load

    async def rounds(self, *options):
        """Yields the number of each round, and what `kv load` said."""
        await self.answers()
        end = time.monotonic() + SECONDS
        number = 0
        while (left := end - time.monotonic()) > 0:
            yield number, *await self.one_round(number, min(left, ROUND), *options)
            number += 1
        self.log(", ".join(f"{count} {what}" for what, count in sorted(self.done.items())))

    async def test_raft_on_disk_is_linearizable(self):
        await self.test_raft_is_linearizable("--state-on-disk")

    async def test_raft_is_linearizable(self, *options):
        await self.open("raft", *options)
        history = self.folder / "history.edn"
        async for number, status, said in self.rounds(
                "--types", "text,lock,number", "--keys", 10, "--rate", 500, "--history", history):
            self.assertEqual(status, 0, said)
            judge = await asyncio.create_subprocess_exec(
                PROGRAMS / "linearizable", "--refusals", "--summary", history, stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.STDOUT)
            verdict = (await judge.communicate())[0].decode()
            self.log(f"round {number}:\n{said}{verdict}")
            if judge.returncode != 0 and (keep := os.environ.get("COTERIE_KEEP")):
                os.system(f"cp -r '{self.folder}' '{keep}'")
            self.assertEqual(judge.returncode, 0, verdict)
            self.done["histories"] += 1

    async def test_dynamo_loses_nothing(self):
        await self.open("dynamo")
        await self.is_whole()
        # This engine says more for each request, and the network of the test carries no more.
        async for number, status, said in self.rounds(
                "--types", "text,number,set", "--keys", 20, "--rate", 100, "--judge"):
            self.log(f"round {number}:\n{said}")
            if status != 0 and (keep := os.environ.get("COTERIE_KEEP")):
                os.system(f"cp -r '{self.folder}' '{keep}'")
            self.assertEqual(status, 0, said)


class RollingRestart(Cluster):
    async def restart_all(self):
        for name in NAMES:
            await asyncio.sleep(0.5)
            self.log(f"{name} is asked to end")
            self.assertEqual(await self.running[name].stop(), (0, ""))
            self.log(f"{name} has ended")
            await self.run_node(name)
            await self.sees_all(name)

    async def sees_all(self, name):
        """Waits until a node can replace the next one: it leads or follows, and knows all keys that it should have."""
        end = time.monotonic() + nodes.PATIENCE
        while True:
            found = await self.status(name)
            if found.get("leader") or int(found.get("complete", -1)) >= int(found.get("ranges", 0)):
                return
            self.assertLess(time.monotonic(), end, f"{name} is not ready: {found}")
            await asyncio.sleep(0.1)

    async def restart_under_load(self, rate):
        status, said = await self.load("--rate", rate, "--seconds", 1000, until=self.restart_all())
        self.log(said)
        self.assertEqual(status, 0, said)
        self.assertRegex(said, r"(?m)^failed +0$")
        self.assertRegex(said, r"(?m)^unknown +0$")

    async def test_raft(self):
        await self.open("raft")
        await self.answers()
        await self.restart_under_load(300)

    async def test_dynamo(self):
        await self.open("dynamo")
        await self.is_whole()
        await self.restart_under_load(50)


if __name__ == "__main__":
    unittest.main()
