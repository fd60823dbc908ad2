# SPDX-License-Identifier: BSL-1.0
"""Clients of examples/kv that nobody here wrote: redis-cli, redis-benchmark, and hostile ones.

COTERIE_ATTACKS is how many hostile bytes there are. COTERIE_TEST_SEED repeats them.
"""

import asyncio
import contextlib
import os
import pathlib
import random
import re
import resource
import shutil
import subprocess
import unittest

import nodes

ATTACKS = int(os.environ.get("COTERIE_ATTACKS", "1000000"))
SEED = int(os.environ.get("COTERIE_TEST_SEED", random.randrange(2**32)))
PROGRAMS = nodes.PROGRAMS.parents[1] / "examples/bin"

GOOD = [b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n5\r\n", b"*2\r\n$3\r\nGET\r\n$1\r\na\r\n", b"MGET a b 'c d'\r\n",
        b"*4\r\n$4\r\nSADD\r\n$1\r\ns\r\n$1\r\nx\r\n$1\r\ny\r\n", b"SMEMBERS s\r\n", b"INFO\r\n", b"SET a b EX 100\r\n"]
SIZES = [b"*1048576\r\n", b"*2147483647\r\n", b"*1\r\n$536870912\r\n", b"*1\r\n$1048577\r\n", b"*-1\r\n", b"$9\r\n"]


class Store(nodes.Node):
    """A process of kv."""

    @staticmethod
    def command(name):
        return [PROGRAMS / "kv", "--name", name, "--listen", "127.0.0.1:0", "--clients", "127.0.0.1:0", "--engine", "raft",
                "--log-level", "error"]

    def read_line(self, line):
        if found := re.search(r"for clients at \S+:(\d+)", line):
            self.port = int(found[1])


def hostile(choose):
    """Some bytes of one connection."""
    shape = choose.randrange(5)
    if shape == 0:
        return choose.randbytes(choose.randrange(1, 2000))
    if shape == 1:
        return choose.choice(SIZES) + choose.randbytes(choose.randrange(1, 20000))
    if shape == 2:
        return bytes([choose.randrange(256)]) * choose.randrange(1, 100000)
    text = bytearray(b"".join(choose.choices(GOOD, k=choose.randrange(1, 30))))
    for _ in range(choose.randrange(4)):
        at = choose.randrange(len(text))
        text[at:at + choose.randrange(3)] = choose.randbytes(choose.randrange(3))
    return bytes(text)


class Clients(nodes.NodeTest):
    async def asyncSetUp(self):
        self.node = await Store.start("a", "--store", self.folder / "a")
        self.nodes.append(self.node)
        self.port = await self.node.listens()
        while not (await self.ask(b"SET a 1\r\n")).startswith(b"+OK"):
            await asyncio.sleep(0.05)  # it has no leader yet

    async def connect(self):
        return await asyncio.open_connection("127.0.0.1", self.port)

    async def ask(self, command):
        """The first line of the reply on a new connection."""
        reader, writer = await self.connect()
        writer.write(command)
        line = await asyncio.wait_for(reader.readline(), nodes.PATIENCE)
        writer.close()
        return line

    async def stop(self):
        self.assertEqual(await self.node.stop(), (0, ""))

    async def run_tool(self, *command):
        if not shutil.which(command[0]):
            self.skipTest(f"{command[0]} is not installed")
        done = await asyncio.to_thread(subprocess.run, [command[0], "-p", str(self.port), *command[1:]],
                                       capture_output=True, text=True, timeout=nodes.PATIENCE)
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        return done.stdout

    async def test_hostile_bytes(self):
        print(f"COTERIE_TEST_SEED={SEED}", flush=True)
        choose = random.Random(SEED)
        before, sent = self.node.memory(), 0
        while sent < ATTACKS:
            data = hostile(choose)
            sent += len(data)
            _, writer = await self.connect()
            writer.write(data)  # the replies are not read
            await asyncio.sleep(0)
            writer.close()
        self.assertEqual(await self.ask(b"PING\r\n"), b"+PONG\r\n")
        self.assertLess(self.node.memory(), before + 2**26)
        await self.stop()

    async def test_idle_clients_and_one_that_does_not_read(self):
        await self.ask(b"*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1000000\r\n" + b"x" * 1_000_000 + b"\r\n")
        before = self.node.memory()
        idle = [await self.connect() for _ in range(300)]
        _, greedy = await self.connect()
        greedy.write(b"GET b\r\n" * 5000)
        self.assertEqual(await self.ask(b"PING\r\n"), b"+PONG\r\n")
        self.assertLess(self.node.memory(), before + 2**27 + 2**25)
        await self.stop()
        for _, writer in [*idle, (None, greedy)]:
            writer.close()

    async def test_more_clients_than_files_at_first(self):
        """Each client takes a descriptor, and so does the disk."""
        self.assertEqual(await self.node.stop(), (0, ""))
        self.node = await Store.start("b", "--store", self.folder / "b", preexec_fn=lambda: resource.setrlimit(
            resource.RLIMIT_NOFILE, (64, resource.getrlimit(resource.RLIMIT_NOFILE)[1])))
        self.nodes.append(self.node)
        self.port = await self.node.listens()
        idle = [await self.connect() for _ in range(100)]
        self.assertEqual(await self.ask(b"PING\r\n"), b"+PONG\r\n")
        await self.stop()
        for _, writer in idle:
            writer.close()

    async def test_a_child_would_inherit_no_descriptor(self):
        reader, writer = await self.connect()
        writer.write(b"PING\r\n")
        await reader.readline()
        process = pathlib.Path(f"/proc/{self.node.process.pid}")
        flags = {}
        for entry in (process / "fd").iterdir():
            with contextlib.suppress(FileNotFoundError):  # The node has closed it meanwhile.
                text = (process / "fdinfo" / entry.name).read_text()
                if int(entry.name) > 2:
                    flags[os.readlink(entry)] = int(re.search(r"flags:\s*(\d+)", text)[1], 8)
        writer.close()
        self.assertGreaterEqual(sum(name.startswith("socket:") for name in flags), 4)
        self.assertEqual([name for name, bits in flags.items() if not bits & os.O_CLOEXEC], [])

    async def test_redis_cli(self):
        self.assertEqual(await self.run_tool("redis-cli", "set", "colour", "red"), "OK\n")
        self.assertEqual(await self.run_tool("redis-cli", "mget", "colour", "nothing"), "red\n\n")
        self.assertEqual(await self.run_tool("redis-cli", "-r", "3", "incr", "n"), "1\n2\n3\n")
        self.assertIn("loading:0", await self.run_tool("redis-cli", "info"))

    async def test_redis_benchmark(self):
        for options in [], ["-P", "16"]:
            said = await self.run_tool("redis-benchmark", "-n", "2000", "-t", "ping,set,get,incr,sadd,mset", *options)
            self.assertNotRegex(said, "(?i)warning|error")
            self.assertEqual(said.count("requests completed"), 7)


if __name__ == "__main__":
    unittest.main()
