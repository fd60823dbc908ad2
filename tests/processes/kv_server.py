# SPDX-License-Identifier: BSL-1.0
"""Starts a process of examples/kv, and talks to it over a plain socket."""

import contextlib
import pathlib
import re
import socket
import subprocess
import tempfile
import time

import nodes

PROGRAM = nodes.PROGRAMS.parents[1] / "examples/bin/kv"
OK = b"+OK\r\n"


def request(*words):
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"".join([b"*%d\r\n" % len(words), *(bulk(word) for word in words)])


def bulk(value):
    return b"$%d\r\n%s\r\n" % (len(value), value)


def wait_until(condition, what):
    deadline = time.monotonic() + nodes.PATIENCE
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError(f"waited {nodes.PATIENCE} s in vain until {what}")
        time.sleep(0.02)


class Connection:
    """Returns replies as their bytes, so that a test sees their types."""

    def __init__(self, port, host="127.0.0.1"):
        self.socket = socket.create_connection((host, port), nodes.PATIENCE)
        self.stream = self.socket.makefile("rb")

    def close(self):
        self.stream.close()
        self.socket.close()

    def read(self):
        line = self.stream.readline()
        if not line:
            raise ConnectionError("the server has closed the connection")
        if line[:1] not in b"$=*~%" or (size := int(line[1:])) < 0:
            return line
        if line[:1] in b"$=":
            return line + self.stream.read(size + 2)
        return line + b"".join(self.read() for _ in range(2 * size if line[:1] == b"%" else size))

    def pipeline(self, commands):
        """Sends all commands before it reads a reply. A command is a tuple of words, or a string of them."""
        self.socket.sendall(b"".join(request(*(c.split() if isinstance(c, str) else c)) for c in commands))
        return [self.read() for _ in commands]

    def ask(self, *words):
        return self.pipeline([words])[0]


class Server:
    """One node. `add_cleanup` is that of a test or of its class."""

    def __init__(self, add_cleanup, *options, name="a", clients="127.0.0.1:0"):
        self.add_cleanup = add_cleanup
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        add_cleanup(folder.cleanup)
        self.process = subprocess.Popen([PROGRAM, "--name", name, "--clients", clients, *options], cwd=folder.name,
                                        env=nodes.ENVIRONMENT, stdout=subprocess.PIPE, text=True)
        add_cleanup(self.process.communicate)
        add_cleanup(self.process.kill)
        self.banner = next((line for line in self.process.stdout if "for clients at" in line), None)
        if self.banner is None:
            raise AssertionError(f"kv has ended with status {self.process.wait()}")
        self.port = int(re.search(r"for clients at \S+:(\d+)", self.banner)[1])

    @classmethod
    def alone(cls, add_cleanup, engine):
        return cls(add_cleanup, "--listen", "127.0.0.1:0", "--engine", engine).ready()

    def ready(self):
        with contextlib.closing(Connection(self.port)) as client:
            wait_until(lambda: client.ask("SET", "ready", 1) == OK and client.ask("DEL", "ready") == b":1\r\n",
                       "the node took a write")
        return self

    def connect(self):
        connection = Connection(self.port)
        self.add_cleanup(connection.close)
        return connection

    def peak_memory(self):
        """In bytes."""
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"(?:VmHWM|VmRSS):\s*(\d+)", status)[1]) * 1024
