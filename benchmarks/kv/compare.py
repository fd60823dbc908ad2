#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the example kv beside redis-server and etcd, all on this machine and in one run.

    compare.py build/examples/bin/kv --load build/examples/benchmarks/load

Prints two tables of throughput in Markdown, and then the tail latencies of tail.py.
Each number is the median of several rounds, and the systems take turns in each round, so that
a busy machine slows all of them. System calls and syncs are counted in a run of their own, since counting makes a program slow.
etcd and kv get the same load from the program in load/, each in its native protocol. etcd's HTTP gateway, which `kv load --etcd` uses, would
add JSON and a second hop to one side only.
Every server listens on loopback, on a free port, and has ended when this program ends.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from tools.ports import reserve_port, reserve_ports  # noqa: E402

NAMES = "abc"
MEMORY = pathlib.Path("/dev/shm")  # a folder whose syncs cost nothing
# The loads beside etcd, by the number of nodes: connections, and requests in flight on each. Programs that use etcd's client
# usually share one connection to a node, which costs etcd much less than a connection for each request in flight.
SHAPES = {1: ((48, 1), (1, 48)), 3: ((48, 1), (3, 16), (480, 1))}


class Servers:
    """The processes of one system."""

    def __init__(self, name, commands, folder, ports, speaks="redis"):
        self.name = name
        self.folder = folder
        self.ports = ports
        self.speaks = speaks
        self.log = open(folder / "log", "w")
        self.processes = [subprocess.Popen(c, stdout=self.log, stderr=self.log, cwd=folder) for c in commands]

    def __enter__(self):
        try:
            self.wait()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_):
        self.stop()

    def wait(self):
        """Until it takes writes."""
        end = time.monotonic() + 60
        while time.monotonic() < end:
            if all(self.answers(port) for port in self.ports):
                return
            if any(p.poll() is not None for p in self.processes):
                break
            time.sleep(0.2)
        sys.exit(f"{self.name} does not answer. Its log ends with:\n{(self.folder / 'log').read_text()[-2000:]}")

    def answers(self, port):
        try:
            if self.speaks == "etcd":
                return put_to_etcd(port)
            with socket.create_connection(("127.0.0.1", port), 5) as s:
                s.sendall(b"SET ready 1\r\n")
                return s.recv(100).startswith(b"+OK")
        except OSError:
            return False

    def stop(self):
        for p in self.processes:
            p.terminate()
        for p in self.processes:
            try:
                p.wait(10)
            except subprocess.TimeoutExpired:
                p.kill()
                p.wait()
        self.log.close()


def put_to_etcd(port):
    body = json.dumps({"key": "cmVhZHk=", "value": "MQ=="}).encode()
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/kv/put", body, 5) as reply:
            return reply.status == 200
    except OSError:
        return False


def start_redis(folder, sync):
    port = reserve_port()
    command = ["redis-server", "--port", port, "--bind", "127.0.0.1", "--dir", folder, "--save", "",
               "--appendonly", "yes", "--appendfsync", sync]
    return Servers(f"redis-server, appendfsync {sync}", [list(map(str, command))], folder, [port])


def start_kv(program, folder, engine, count, *options):
    names = NAMES[:count]
    nodes = ",".join(f"{name}=127.0.0.1:{port}" for name, port in zip(names, reserve_ports(count)))
    clients = reserve_ports(count)
    commands = [[program, "--name", name, "--nodes", nodes, "--clients", f"127.0.0.1:{port}", "--store", folder / name,
                 "--engine", engine, *options] for name, port in zip(names, clients)]
    return Servers(f"kv, {engine}", commands, folder, clients)


def start_etcd(folder, count):
    names = NAMES[:count]
    peers = dict(zip(names, (f"http://127.0.0.1:{p}" for p in reserve_ports(count))))
    ports = reserve_ports(count)
    commands = []
    for name, port in zip(names, ports):
        client = f"http://127.0.0.1:{port}"
        commands.append(["etcd", "--name", name, "--data-dir", folder / name, "--logger", "zap", "--log-level", "error",
                         "--listen-client-urls", client, "--advertise-client-urls", client,
                         "--listen-peer-urls", peers[name], "--initial-advertise-peer-urls", peers[name],
                         "--initial-cluster", ",".join(f"{n}={url}" for n, url in peers.items())])
    return Servers("etcd", commands, folder, ports, "etcd")


def benchmark(port, test, pipeline, requests):
    """Requests a second, and the median time of one in milliseconds."""
    out = subprocess.run(["redis-benchmark", "-p", str(port), "-t", test, "-P", str(pipeline), "-c", "50", "-d", "100",
                          "-r", "100000", "-n", str(requests), "--csv"], capture_output=True, text=True, check=True).stdout
    row = next(line for line in out.splitlines() if line.lower().startswith(f'"{test}'))
    values = [float(v.strip('"')) for v in row.split(",")[1:]]
    return values[0], values[3]  # rps, avg, min, p50


def load(program, servers, seconds, connections, depth, reads=False, flags=()):
    """What load/main.go prints: `rate` a second, quantiles such as `median_ms`, and all `requests` with those of the warm-up."""
    command = [program, "-protocol", "grpc" if servers.speaks == "etcd" else "resp", f"-connections={connections}",
               f"-depth={depth}", f"-seconds={seconds}", f"-reads={reads}", *flags,
               *(f"127.0.0.1:{port}" for port in servers.ports)]
    ran = subprocess.run(command, capture_output=True, text=True)
    if ran.returncode != 0:
        sys.exit(f"{servers.name}: {ran.stderr.strip()}")
    return json.loads(ran.stdout)


def version_of(program):
    """Of etcd or redis-server."""
    return re.search(r"\d+\.\d+\.\d+", subprocess.run([program, "--version"], capture_output=True, text=True).stdout)[0]


COUNTED = {"raw_syscalls:sys_enter": "calls", "syscalls:sys_enter_fsync": "syncs", "syscalls:sys_enter_fdatasync": "syncs"}


@contextlib.contextmanager
def counted(servers):
    """Counts the system calls and the syncs of all processes meanwhile."""
    file = servers.folder / "counts"
    perf = subprocess.Popen(["perf", "stat", "-x,", "-e", ",".join(COUNTED), "-o", file,
                             "-p", ",".join(str(p.pid) for p in servers.processes)])
    time.sleep(0.5)
    found = dict.fromkeys(COUNTED.values(), 0)
    yield found
    perf.send_signal(signal.SIGINT)
    perf.wait()
    for count, event in re.findall(r"^(\d+),,([\w:]+),", file.read_text(), re.MULTILINE):
        found[COUNTED[event]] += int(count)


class Folders:
    """Folders of their own for servers, on the disk or in memory."""

    def __enter__(self):
        self.disk = pathlib.Path(tempfile.mkdtemp(prefix="kv_compare_", dir=os.environ.get("TMPDIR", "/var/tmp")))
        self.memory = pathlib.Path(tempfile.mkdtemp(prefix="kv_compare_", dir=MEMORY))
        self.count = 0
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.disk)
        shutil.rmtree(self.memory)

    def make(self, in_memory=False):
        self.count += 1
        folder = (self.memory if in_memory else self.disk) / str(self.count)
        folder.mkdir()
        return folder


def systems(kv, folders):
    """What is compared: a name of the row, whether writes are synced, and how to start it."""
    make = folders.make
    return [
        ("redis-server", 1, "yes", lambda: start_redis(make(), "always")),
        ("kv raft", 1, "yes", lambda: start_kv(kv, make(), "raft", 1)),
        ("kv dynamo", 1, "yes", lambda: start_kv(kv, make(), "dynamo", 1)),
        ("kv raft", 3, "yes", lambda: start_kv(kv, make(), "raft", 3)),
        ("kv dynamo", 3, "yes", lambda: start_kv(kv, make(), "dynamo", 3)),
        ("redis-server", 1, "no", lambda: start_redis(make(), "no")),
        ("kv raft", 1, "in memory", lambda: start_kv(kv, make(True), "raft", 1)),
        ("kv dynamo", 1, "no", lambda: start_kv(kv, make(), "dynamo", 1, "--sync", "no")),
        ("kv raft", 3, "in memory", lambda: start_kv(kv, make(True), "raft", 3)),
        ("kv dynamo", 3, "no", lambda: start_kv(kv, make(), "dynamo", 3, "--sync", "no")),
    ]


def compare_with_redis(options, folders):
    print("| system | processes | syncs | SET, P=1 | SET, P=16 | GET, P=1 | GET, P=16 | system calls a SET, P=1 | syncs a SET, P=1 / P=16 |")
    print("|---|---|---|---|---|---|---|---|---|")
    columns = [("set", 1), ("set", 16), ("get", 1), ("get", 16)]
    rows = systems(options.kv, folders)
    results = {i: {c: [] for c in columns} for i in range(len(rows))}
    counts = {}
    for round_ in range(options.rounds):
        for i, (name, processes, syncs, start) in enumerate(rows):
            print(f"round {round_ + 1} of {options.rounds}: {name}, {processes}", file=sys.stderr)
            servers = start()
            try:
                servers.wait()
                for test, pipeline in columns:
                    _, _ = benchmark(servers.ports[0], test, pipeline, 500 * pipeline)  # warm
                    rate, _ = benchmark(servers.ports[0], test, pipeline, options.requests * (4 if pipeline > 1 else 1))
                    results[i][test, pipeline].append(rate)
                if round_ == 0:
                    for pipeline in (1, 16):
                        with counted(servers) as found:
                            benchmark(servers.ports[0], "set", pipeline, options.requests)
                        counts[i, pipeline] = {k: v / options.requests for k, v in found.items()}
            finally:
                servers.stop()
    for i, (name, processes, syncs, _) in enumerate(rows):
        rates = " | ".join(f"{statistics.median(results[i][c]):,.0f}" for c in columns)
        print(f"| {name} | {processes} | {syncs} | {rates} | {counts[i, 1]['calls']:.1f} | "
              f"{counts[i, 1]['syncs']:.3f} / {counts[i, 16]['syncs']:.3f} |")


def compare_with_etcd(options, folders):
    print("\n| system | processes | connections | requests in flight | writes a second | median, ms | reads a second | syncs a write |")
    print("|---|---|---|---|---|---|---|---|")
    rows = [(name, count, connections, depth, start)
            for count, shapes in SHAPES.items() for connections, depth in shapes
            for name, start in ((f"etcd {version_of('etcd')}, gRPC", lambda c=count: start_etcd(folders.make(), c)),
                                ("kv raft", lambda c=count: start_kv(options.kv, folders.make(), "raft", c)))]
    results = {i: [] for i in range(len(rows))}
    syncs = {}
    for round_ in range(options.rounds):
        for i, (name, processes, connections, depth, start) in enumerate(rows):
            print(f"round {round_ + 1} of {options.rounds}: {name}, {processes}, {connections} connections", file=sys.stderr)
            with start() as servers:
                arguments = options.load, servers, options.seconds, connections, depth
                writes, reads = load(*arguments), load(*arguments, reads=True)
                results[i].append((writes["rate"], writes["median_ms"], reads["rate"]))
                if round_ == 0:
                    with counted(servers) as found:
                        requests = load(*arguments)["requests"]
                    syncs[i] = found["syncs"] / requests
    for i, (name, processes, connections, depth, _) in enumerate(rows):
        rate, median, reads = (statistics.median(values) for values in zip(*results[i]))
        print(f"| {name} | {processes} | {connections} | {connections * depth} | {rate:,.0f} | {median:.1f} | {reads:,.0f} | "
              f"{syncs[i]:.3f} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kv", type=lambda p: pathlib.Path(p).resolve(), help="the program, built with optimisation")
    parser.add_argument("--load", type=lambda p: pathlib.Path(p).resolve(), help="the program of load/, for the table of etcd")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--requests", type=int, default=20000, help="of each measurement with redis-benchmark")
    parser.add_argument("--seconds", type=int, default=5, help="of each measurement beside etcd")
    parser.add_argument("--only", choices=["redis", "etcd", "tail"], help="default all three")
    parser.epilog = "--only tail also takes --megabytes (100), --value-bytes (1000) and --expiring (300000)."
    options, of_tail = parser.parse_known_args()
    if of_tail and options.only != "tail":
        parser.error(f"unrecognized arguments, or ones that need --only tail: {' '.join(of_tail)}")
    missing = [p for p in ("redis-server", "redis-benchmark", "etcd", "perf") if not shutil.which(p)]
    if missing:
        sys.exit(f"compare.py needs: {' '.join(missing)}")
    if not options.kv.is_file():
        sys.exit(f"{options.kv}: no such program")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # An exception stops the servers.
    with Folders() as folders:
        if options.only in (None, "redis"):
            compare_with_redis(options, folders)
        if options.only == "redis":
            return
        if options.load is None or not options.load.is_file():
            sys.exit("\nskipped etcd: expected --load with the program of load/, which `./dev bench kv` builds")
        if options.only != "tail":
            compare_with_etcd(options, folders)
    if options.only != "etcd":
        sys.stdout.flush()
        tail = pathlib.Path(__file__).with_name("tail.py")
        os.execv(sys.executable, [sys.executable, tail, options.kv, "--load", options.load, f"--rounds={options.rounds}", *of_tail])


if __name__ == "__main__":
    main()
