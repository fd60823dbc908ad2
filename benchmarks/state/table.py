#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures Raft with a large state on disk, and with many groups. Prints one table in Markdown.

    table.py build/examples [--megabytes 200 2000] [--folder /some/disk]

Three processes of kv with --state-on-disk get each size of state. Then, under steady writes to random keys, a
follower is killed and restarted, and afterwards replaced by an empty node. A node answers PING on its protocol thread,
so the longest PING bounds the longest pause of that thread from above. Memory is the peak resident set, without the
kernel's page cache. The default sizes need about 20 GB of disk. All processes listen on loopback, and have ended when
this program ends.
"""

import argparse
import contextlib
import ctypes
import dataclasses
import multiprocessing
import os
import pathlib
import random
import re
import resource
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tools.ports import reserve_ports  # noqa: E402

NAMES = "abc"
ELECTION_TIMEOUT = 1.0  # That of kv, in seconds.
WRITE_RATE = 5_000_000  # Bytes of values in a second.
STEADY_SECONDS = 30
RESTARTS = 5
SO_TIMESTAMP = 29  # That of Linux; Python has no name for it.


def wait_until(condition: Callable[[], object], what: str, seconds: float = 900) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(0.01)
    sys.exit(f"waited {seconds} s in vain until {what}")


class Client:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.replies = self.socket.makefile("rb")

    def ask(self, line: str) -> bytes:
        self.socket.sendall(line.encode() + b"\r\n")
        if not (reply := self.replies.readline()):
            raise ConnectionError("the node has closed the connection")
        return reply

    def status(self) -> dict[str, str]:
        count = int(self.ask("KV STATUS")[1:])
        words = [self.replies.read(int(self.replies.readline()[1:]) + 2)[:-2].decode() for _ in range(count)]
        return dict(zip(words[::2], words[1::2]))

    def set_all(self, keys: list[int], value: bytes) -> None:
        self.socket.sendall(b"".join(b"*3\r\n$3\r\nSET\r\n$12\r\n%012d\r\n$%d\r\n%b\r\n" % (key, len(value), value)
                                     for key in keys))
        for _ in keys:
            if (reply := self.replies.readline()) != b"+OK\r\n":
                sys.exit(f"a write has failed: {reply!r}")


def write_steadily(port: int, keys: int, value: bytes, written: ctypes.c_int64) -> None:
    client, batch, start = Client(port), max(1, WRITE_RATE // 25 // len(value)), time.monotonic()
    while True:
        client.set_all([random.randrange(keys) for _ in range(batch)], value)
        written.value += batch * len(value)
        time.sleep(max(0.0, start + written.value / WRITE_RATE - time.monotonic()))


def time_pings(port: int, longest: ctypes.c_double) -> None:
    """Connects again after a restart, whose time does not count as a pause."""
    while True:
        with contextlib.suppress(OSError):
            client = Client(port)
            client.socket.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
            client.ask("PING")
            while True:
                client.socket.sendall(b"PING\r\n")
                start = time.time()
                # The kernel stamps the arrival of the response, so a pause of this process does not count.
                reply, stamps, _, _ = client.socket.recvmsg(100, 100)
                if not reply:
                    break
                seconds, microseconds = struct.unpack("ll", stamps[0][2])
                longest.value = max(longest.value, seconds + microseconds / 1e6 - start)
                time.sleep(0.005)
        time.sleep(0.05)


class Cluster:
    def __init__(self, kv: pathlib.Path, folder: pathlib.Path) -> None:
        ports = reserve_ports(6)
        self.kv, self.folder = kv, folder
        self.peers, self.clients = dict(zip(NAMES, ports)), dict(zip(NAMES, ports[3:]))
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.peak_memory = 0

    def start(self, name: str) -> None:
        nodes = ",".join(f"{other}=127.0.0.1:{port}" for other, port in self.peers.items())
        self.processes[name] = subprocess.Popen(
            [self.kv, "--name", name, "--engine", "raft", "--state-on-disk", "--nodes", nodes,
             "--store", self.folder / name, "--clients", f"127.0.0.1:{self.clients[name]}"], stdout=subprocess.DEVNULL)

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        if found := re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text()):
            self.peak_memory = max(self.peak_memory, int(found[1]) * 1024)
        process.kill()
        process.wait()

    def kill_all(self) -> None:
        for name in list(self.processes):
            self.kill(name)

    def status(self, name: str) -> dict[str, str]:
        return Client(self.clients[name]).status()

    def wait_for_read(self, name: str) -> None:
        """A linearizable read shows that the node has caught up."""
        wait_until(lambda: Client(self.clients[name]).ask("EXISTS 000000000000") == b":1\r\n", f"{name} served a read")

    def order(self, leader: str, command: str) -> None:
        wait_until(lambda: Client(self.clients[leader]).ask(command) == b"+OK\r\n", command, 60)


@dataclasses.dataclass
class Result:
    memory: int
    pause: float
    elections: int
    write_rate: float
    restart: float
    fill_seconds: float
    fill_ratio: float
    load_rate: float


@contextlib.contextmanager
def running(target: Callable[..., None], *arguments: object) -> Iterator[None]:
    process = multiprocessing.Process(target=target, args=arguments)
    process.start()
    try:
        yield
        if not process.is_alive():
            sys.exit(f"{target.__name__} has ended early")
    finally:
        process.kill()
        process.join()


def measure_state(kv: pathlib.Path, folder: pathlib.Path, size: int, value: bytes) -> Result:
    cluster, keys = Cluster(kv, folder), size // len(value)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.kill_all)
        for name in NAMES:
            cluster.start(name)
        cluster.order("a", "SET 000000000000 x")
        leader = cluster.status("a")["leader"]
        follower = next(name for name in NAMES if name != leader)
        client, batch = Client(cluster.clients[leader]), max(1, 500_000 // len(value))
        term = cluster.status(leader)["term"]
        start = time.monotonic()
        for first in range(0, keys, batch):
            client.set_all(list(range(first, min(first + batch, keys))), value)
        for name in NAMES:
            cluster.wait_for_read(name)
        load_rate = size / (time.monotonic() - start)

        written, pause = multiprocessing.RawValue(ctypes.c_int64), multiprocessing.RawValue(ctypes.c_double)
        began = time.monotonic()
        stack.enter_context(running(write_steadily, cluster.clients[leader], keys, value, written))
        for port in cluster.clients.values():
            stack.enter_context(running(time_pings, port, pause))
        time.sleep(STEADY_SECONDS)

        restarts = []
        for _ in range(RESTARTS):
            cluster.kill(follower)
            start = time.monotonic()
            cluster.start(follower)
            cluster.wait_for_read(follower)
            restarts.append(time.monotonic() - start)
            time.sleep(2)

        cluster.kill(follower)
        cluster.order(leader, f"KV REMOVE {follower}")
        # Deleting gigabytes now would stall the disk of the others.
        (folder / follower).rename(folder / "lost")
        start, written_before = time.monotonic(), written.value
        cluster.start(follower)
        cluster.order(leader, f"KV ADD {follower}")
        cluster.wait_for_read(follower)
        received = int(cluster.status(follower)["bytes_received"]) - (written.value - written_before)
        filled = time.monotonic()
        rate, longest = written.value / (filled - began), pause.value
        elections = int(cluster.status(leader)["term"]) - int(term)
    return Result(cluster.peak_memory, longest, elections, rate, statistics.median(restarts), filled - start,
                  received / (keys * (len(value) + 12)), load_rate)


def measure_groups(program: pathlib.Path, folder: pathlib.Path, groups: int) -> tuple[float, list[int]]:
    """Returns the share of a core that an idle host takes, and how many groups each host leads."""
    def processor_seconds() -> float:
        return sum(int(path.read_text().split()[0]) for host in hosts
                   for path in pathlib.Path(f"/proc/{host.pid}/task").glob("*/schedstat")) / 1e9

    ports = list(map(str, reserve_ports(3)))
    with contextlib.ExitStack() as stack:
        hosts = []
        for name in NAMES:
            command = [str(program), name, str(groups), str(folder / name), *ports]
            hosts.append(stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE)))
            stack.callback(hosts[-1].kill)
        leaders = [int(host.stdout.readline()) for host in hosts if host.stdout]
        time.sleep(3)
        start, before = time.monotonic(), processor_seconds()
        time.sleep(10)
        share = (processor_seconds() - before) / (time.monotonic() - start) / len(hosts)
    return share, leaders


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, help="the build folder of the preset examples")
    parser.add_argument("--megabytes", type=int, nargs=2, default=[200, 2000], help="the two sizes of the state")
    parser.add_argument("--value-bytes", type=int, default=2000, help="the size of a value; default 2000")
    parser.add_argument("--folder", type=pathlib.Path, help="where the nodes keep their data; default the build folder")
    arguments = parser.parse_args()
    parent = arguments.folder or arguments.build
    if shutil.disk_usage(parent).free < 10_000_000 * max(arguments.megabytes):
        sys.exit(f"{parent}: expected {10 * max(arguments.megabytes)} MB of free space")
    # Each group keeps a few files open.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)

    states, hosts = [], []
    for megabytes in arguments.megabytes:
        with tempfile.TemporaryDirectory(dir=parent) as folder:
            states.append(measure_state(arguments.build / "bin/kv", pathlib.Path(folder), megabytes * 1_000_000,
                                        os.urandom(arguments.value_bytes)))
    for groups in 100, 1000:
        with tempfile.TemporaryDirectory(dir=parent) as folder:
            hosts.append(measure_groups(arguments.build / "benchmarks/many_groups", pathlib.Path(folder), groups))

    small, large = states
    rows: list[tuple[str, Callable[[Result], str], str]] = [
        ("peak memory of a node", lambda r: f"{r.memory / 1e6:.0f} MB", f"{large.memory / small.memory:.2f}"),
        ("loading the state, at full speed", lambda r: f"{r.load_rate / 1e6:.1f} MB/s", ""),
        ("longest PING, to the election timeout", lambda r: f"{r.pause / ELECTION_TIMEOUT:.3f}", ""),
        ("elections", lambda r: str(r.elections), ""),
        ("bytes to fill an empty node less new writes, to the state", lambda r: f"{r.fill_ratio:.2f}", ""),
        ("time to fill it", lambda r: f"{r.fill_seconds:.1f} s", ""),
        ("restart after kill -9, until a read", lambda r: f"{r.restart:.2f} s", f"{large.restart / small.restart:.2f}"),
        ("writes meanwhile", lambda r: f"{r.write_rate / 1e6:.1f} MB/s", "")]
    print("| state on disk | {:,} MB | {:,} MB | ratio |\n|---|---|---|---|".format(*arguments.megabytes))
    for name, text, ratio in rows:
        print(f"| {name} | {text(small)} | {text(large)} | {ratio} |")
    (few, few_led), (many, many_led) = hosts
    print("\n| an idle host | 100 groups | 1,000 groups | ratio |\n|---|---|---|---|")
    print(f"| share of a core | {few:.1%} | {many:.1%} | {many / few:.1f} |")
    print(f"| leaders on each node | {', '.join(map(str, few_led))} | {', '.join(map(str, many_led))} | |")


if __name__ == "__main__":
    main()
