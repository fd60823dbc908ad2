# SPDX-License-Identifier: BSL-1.0
"""Starts and ends the processes of node.cpp, and keeps what they say."""

import asyncio
import collections
import contextlib
import os
import pathlib
import resource
import signal
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT))
from tools.ports import reserve_port, reserve_ports  # noqa: E402, F401

BUILT = ROOT / "build/test/tests/processes"
PROGRAMS = pathlib.Path(os.environ.get("COTERIE_PROGRAMS", BUILT))

# So long a test waits for what has to come. A slow machine passes, and a node that hangs is found.
PATIENCE = 60

# Memory that was freed is overwritten, so that its use is noticed without a sanitizer as well.
ENVIRONMENT = {**os.environ, "MALLOC_PERTURB_": "165", "MALLOC_CONF": "junk:true",
               "ASAN_OPTIONS": "quarantine_size_mb=8:" + os.environ.get("ASAN_OPTIONS", "")}


class Node:
    """One process."""

    def __init__(self, name, process):
        self.name = name
        self.process = process
        self.times = collections.Counter()  # that it has printed a first word, and two first words
        self.last = {}  # line with each first word
        self.complaints = ""
        self.changed = asyncio.Event()
        self.port = None
        self.reading = asyncio.gather(self._read(), self._read_complaints())
        self.reading.add_done_callback(lambda _: self.changed.set())

    @staticmethod
    def command(name):
        return [PROGRAMS / "node", f"name={name}"]

    @classmethod
    async def start(cls, name, *options, **how):
        return cls(name, await asyncio.create_subprocess_exec(
            *cls.command(name), *options, env=ENVIRONMENT, stdin=asyncio.subprocess.PIPE,
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE, **how))

    def read_line(self, line):
        words = line.split()
        if words[0] == "listening":
            self.port = int(words[1].rpartition(":")[2])
        self.heard(words)

    def heard(self, words):
        """Called for each line that the node prints."""
        self.times.update([(words[0],), tuple(words[:2])])
        self.last[words[0]] = words

    async def _read(self):
        while line := await self.process.stdout.readline():
            self.read_line(line.decode())
            self.changed.set()

    async def _read_complaints(self):
        self.complaints = (await self.process.stderr.read()).decode()

    async def until(self, condition, what):
        """Waits until something is so. It may change with each line of the node."""
        async def wait():
            while not condition():
                if self.reading.done():
                    raise AssertionError(f"{self.name} ended before {what}: {self.complaints}")
                self.changed.clear()
                await self.changed.wait()

        try:
            await asyncio.wait_for(wait(), PATIENCE)
        except asyncio.TimeoutError:
            raise AssertionError(f"waited {PATIENCE} s in vain until {what}") from None

    async def hear(self, *words):
        """Waits for a new line that begins with these one or two words."""
        before = self.times[words]
        await self.until(lambda: self.times[words] > before, f"{self.name} said {' '.join(words)}")

    async def listens(self):
        await self.until(lambda: self.port is not None, "it listened")
        return self.port

    async def status(self):
        """The numbers of its status_text(), by "part.name": host.sent."""
        self.process.stdin.write(b"status\n")
        await self.hear("status")
        found = {}
        for part in " ".join(self.last["status"][1:]).split(" | "):
            name, *values = part.split()
            found.update((f"{name}.{key}", int(value)) for key, value in (v.split("=") for v in values) if value.isdigit())
        return found

    def send_signal(self, number):
        if self.process.returncode is None:
            self.process.send_signal(number)

    async def end(self):
        """How it ended: its status and what it complained of."""
        status = await asyncio.wait_for(self.process.wait(), PATIENCE)
        await self.reading
        return status, self.complaints

    async def kill(self):
        self.send_signal(signal.SIGKILL)
        await self.end()

    async def stop(self):
        self.send_signal(signal.SIGTERM)
        return await self.end()

    @contextlib.contextmanager
    def limited(self, what, limit):
        """The process has a lower limit for a while. What it has already stays."""
        before = resource.prlimit(self.process.pid, what)
        resource.prlimit(self.process.pid, what, (limit, before[1]))
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):  # it has ended meanwhile
                resource.prlimit(self.process.pid, what, before)

    def memory(self):
        """In bytes."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("VmRSS:")[1].split()[0]) * 1024

    def descriptors(self):
        return len(os.listdir(f"/proc/{self.process.pid}/fd"))


class NodeTest(unittest.IsolatedAsyncioTestCase):
    """A test with a folder and nodes, which are gone after it."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.nodes = []

    async def asyncTearDown(self):
        await asyncio.gather(*(node.kill() for node in self.nodes))

    async def start(self, name, *options, kind=Node, **how):
        """Starts a node, with a directory of its own."""
        node = await kind.start(name, f"directory={self.folder / name}", *options, **how)
        self.nodes.append(node)
        return node

    async def assert_stops(self, node):
        self.assertEqual(await node.stop(), (0, ""))
        self.assertIn("stopped", node.last)
