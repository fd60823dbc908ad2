# SPDX-License-Identifier: BSL-1.0
"""Three processes of kv on loopback, each of any release, and a client for them.

Keys, values and replies are strings in which each character stands for one byte.
"""

import asyncio
import pathlib
import subprocess
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "processes"))

import kv_operate_test  # noqa: E402
from links import Network  # noqa: E402
from nodes import PATIENCE  # noqa: E402

NAMES = "abc"


class Unanswered(Exception):
    """A node replied with an error, or its connection failed. A write may still take effect."""


class Store(kv_operate_test.Store):
    """A process of kv. The first option is the program."""

    @staticmethod
    def command(name):
        return []


def encode(words):
    words = [str(word).encode("latin-1") for word in words]
    return b"".join([b"*%d\r\n" % len(words), *(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)])


async def read_reply(reader):
    line = (await reader.readuntil(b"\r\n"))[:-2].decode("latin-1")
    kind, rest = line[0], line[1:]
    if kind == "-":
        raise Unanswered(rest)
    if kind == "+":
        return rest
    if kind == ":":
        return int(rest)
    if int(rest) < 0:
        return None
    if kind == "*":
        return [await read_reply(reader) for _ in range(int(rest))]
    return (await reader.readexactly(int(rest) + 2))[:-2].decode("latin-1")


async def eventually(attempt, what):
    """Repeats an attempt until it returns a true value, and returns that."""
    end, last = time.monotonic() + PATIENCE, None
    while time.monotonic() < end:
        try:
            if last := await attempt():
                return last
        except Unanswered as error:
            last = error
        await asyncio.sleep(0.05)
    raise AssertionError(f"waited {PATIENCE} s in vain until {what}; the last result was {last!r}")


async def run_kv(programs, *words):
    """Runs a subcommand of kv that must succeed. The event loop goes on, since it carries the cluster's messages."""
    done = await asyncio.to_thread(subprocess.run, [programs / "kv", *words], capture_output=True, text=True,
                                   timeout=PATIENCE)
    if done.returncode != 0:
        raise AssertionError(f"kv {words[0]} ended with status {done.returncode}: {done.stderr}")


class Cluster:
    """The nodes keep their data in <folder>/<name>.data. All are killed at the end of `async with`."""

    def __init__(self, engine, folder, *options, names=NAMES):
        self.engine = engine
        self.options = options
        self.folder = folder
        self.network = Network(names, seed=1)
        self.running = {}

    async def __aenter__(self):
        await self.network.open()
        return self

    async def __aexit__(self, *_):
        await self.kill(*self.running)
        await self.network.close()

    def data(self, name):
        return self.folder / f"{name}.data"

    async def launch(self, name, programs, *options):
        """Starts a node from a folder of programs, and does not wait for it."""
        advertise, *peers = (option.split("=", 1)[1] for option in self.network.options(name))
        if self.engine == "raft":
            options += ("--coordination", "127.0.0.1:0")
        node = self.running[name] = await Store.start(
            name, programs / "kv", "--name", name, "--engine", self.engine, "--store", self.data(name),
            "--clients", "127.0.0.1:0", "--listen", "127.0.0.1:0", "--advertise", advertise,
            "--nodes", ",".join([f"{name}={advertise}", *peers]), *self.options, *options)
        node.programs = programs
        node.idle_connections = []
        return node

    async def start(self, names, programs, *options):
        """Starts nodes, and waits until each one answers reads and has all its keys."""
        async def start_one(name):
            self.network.ports[name] = await (await self.launch(name, programs, *options)).listens()

        await asyncio.gather(*map(start_one, names))
        for name in names:
            await eventually(lambda: self.is_ready(name), f"{name} was ready")

    async def is_ready(self, name):
        await self.call(name, "EXISTS", "any key")
        status = await self.status(name)
        return status.get("complete") == status.get("ranges")

    def forget(self, name):
        node = self.running.pop(name)
        self.network.ports.pop(name, None)
        for _, writer in node.idle_connections:
            writer.close()

    async def stop(self, name):
        status, complaints = await self.running[name].stop()
        self.forget(name)
        if status != 0:
            raise AssertionError(f"{name} ended with status {status}: {complaints}")

    async def kill(self, *names):
        await asyncio.gather(*(self.running[name].kill() for name in names))
        for name in names:
            self.forget(name)

    async def call(self, name, *words):
        """Sends a command once, and returns its reply."""
        node = self.running.get(name)
        if node is None or node.clients is None or node.process.returncode is not None:
            raise Unanswered(f"{name} does not run: {node.complaints if node else ''}")
        writer = None
        try:
            idle = node.idle_connections
            reader, writer = idle.pop() if idle else await asyncio.open_connection(*node.clients.split(":"))
            writer.write(encode(words))
            reply = await asyncio.wait_for(read_reply(reader), PATIENCE)
            idle.append((reader, writer))
            writer = None
            return reply
        except (OSError, asyncio.IncompleteReadError) as error:
            raise Unanswered(repr(error)) from error
        finally:
            if writer is not None:
                writer.close()

    async def insist(self, name, *words):
        """Sends a command that may be repeated until it succeeds, and returns its reply."""
        async def attempt():
            return [await self.call(name, *words)]

        return (await eventually(attempt, f"{name} answered {words!r:.80}"))[0]

    async def status(self, name):
        words = await self.call(name, "KV", "STATUS")
        return dict(zip(words[::2], words[1::2]))

    async def wait_for_equal_replicas(self, keys):
        """Waits until all nodes of the engine dynamo have the same version of each key."""
        async def are_equal(key):
            return len({await self.call(name, "KV", "COPY", key) for name in NAMES}) == 1

        for name in NAMES:
            await self.insist(name, "KV", "REPAIR")
        for key in keys:
            await eventually(lambda: are_equal(key), f"the replicas of {key!r} were equal")

    async def coordinate(self, programs, *words, through=None):
        """Runs `coordinate` on the cluster. Returns its exit status and its output."""
        process = await self.start_coordinate(programs, *words, through=through)
        try:
            output, _ = await asyncio.wait_for(process.communicate(), PATIENCE)
        finally:
            if process.returncode is None:
                process.kill()
        return process.returncode, output.decode().removesuffix("\n")

    async def start_coordinate(self, programs, *words, through=None):
        servers = [(await self.status(name))["coordination"] for name in through or sorted(self.running)]
        return await asyncio.create_subprocess_exec(
            programs / "coordinate", "--raft", ",".join(servers), *words, stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT)
