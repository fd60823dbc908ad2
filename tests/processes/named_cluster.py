# SPDX-License-Identifier: BSL-1.0
"""Nodes of examples/kv that know each other only by name, as a.test, each behind a proxy."""

import contextlib
import itertools
import os
import re
import signal
import threading

from coordinate_stores import until
from kv_server import OK, Connection, bulk


def log_of(process):
    return process.printed()[1]


def hang_up(process, expected):
    """Sends SIGHUP, and waits for a new line with this text."""
    before = log_of(process).count(expected)
    process.popen.send_signal(signal.SIGHUP)
    until(lambda: log_of(process).count(expected) > before, lambda: f"SIGHUP led to no {expected!r}")


class NamedCluster:
    """The transport is "udp+tcp", "tcp" or "tls". The proxies pass UDP only for the first, and only if `passes_udp`."""

    def __init__(self, network, transport, engine="raft", names="abc", passes_udp=True):
        self.network = network
        self.names = names
        self.peer_ip = {name: network.new_ip() for name in names}
        self.client_ip = {name: network.new_ip() for name in names}
        self.flags = ["--engine", engine, "--cluster", "named",
                      "--nodes", ",".join(f"{n}={network.at(n + '.test')}" for n in names)]
        self.identities = {}
        self.running = {}
        if transport == "tcp":
            self.flags.append("--tcp-only")
        if transport == "tls":
            self.authority = network.authority("nodes")
            self.identities = {name: self.authority.issue(name) for name in names}
        relays = {} if transport == "udp+tcp" and passes_udp else None
        for name in names:
            network.publish(f"{name}.test", network.proxy((self.peer_ip[name], network.port), relays).ip)

    def start(self, *flags, names=None, **variables):
        for name in names or self.names:
            tls = self.identities[name].for_kv("--peer-") if self.identities else []
            self.running[name] = self.network.start(
                "kv", "--name", name, "--store", self.network.folder / name, "--clients", self.clients(name),
                "--listen", self.network.at(self.peer_ip[name]), *self.flags, *tls, *flags, **variables)
            self.running[name].says("listens for clients")
        return self

    def kill(self, name):
        process = self.running.pop(name).popen
        process.kill()
        process.wait()

    def clients(self, name):
        return self.network.at(self.client_ip[name])

    def ask(self, name, *words):
        try:
            with contextlib.closing(Connection(self.network.port, self.client_ip[name])) as client:
                return client.ask(*words)
        except OSError as error:
            return b"-%r" % error

    def insist(self, name, expected, *words):
        until(lambda: self.ask(name, *words) == expected, lambda: f"{name} responds {self.ask(name, *words)}")

    def info(self, name):
        return dict(re.findall(r"^(\w+):(.*)\r$", self.ask(name, "INFO", "KV").decode(), re.MULTILINE))

    def leader(self):
        return until(lambda: next((n for n in self.running if self.info(n)["role"] == "leader"), None),
                     lambda: "no node leads")

    def serves(self):
        """Waits until each running node has taken a write, and all have read it."""
        for writer in self.running:
            key = os.urandom(8).hex()
            self.insist(writer, OK, "SET", key, "written")
            for reader in self.running:
                self.insist(reader, bulk(b"written"), "GET", key)
        return self

    @contextlib.contextmanager
    def losing_no_write(self):
        """Writes through all nodes meanwhile. Afterwards each running node must have all acknowledged writes."""
        acknowledged = set()
        numbers = itertools.count()
        stops = threading.Event()

        def write(name):
            while not stops.wait(0.02):
                member = b"%d" % next(numbers)
                if self.ask(name, "SADD", "ledger", member) == b":1\r\n":
                    acknowledged.add(member)

        def lost_at(name):
            return acknowledged - set(self.ask(name, "SMEMBERS", "ledger").split())

        writers = [threading.Thread(target=write, args=(name,)) for name in self.names]
        for writer in writers:
            writer.start()
        try:
            until(lambda: acknowledged, lambda: "no write was acknowledged")
            yield
        finally:
            stops.set()
            for writer in writers:
                writer.join()
        for name in self.running:
            until(lambda: not lost_at(name), lambda: f"{name} lacks {lost_at(name)}")
