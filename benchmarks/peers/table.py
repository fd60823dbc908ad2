#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures coterie beside packaged peers in one run, and prints one table of ratios in Markdown.

    table.py build/examples

`./dev bench peers` builds the programs in that folder. Both sides of a row do the same work:

uuid   uuids.cpp times each library by the same loop, in processor time.
raft   etcd_raft.go repeats the work of consensus/raft_bench.cpp on etcd's Raft core, in processor time.
etcd   kv/load drives kv by RESP and etcd by its gRPC client. Writes are synced, and reads are linearizable.
       A row marked "multiplexed" has equal requests in flight, but gives etcd only one connection to each node.
redis  redis-benchmark drives one node of kv, and redis-server with `appendfsync always`. Each load of SET is long
       enough for kv to take snapshots. The processor time is that of the server, in user and kernel mode.

Each round measures both sides, one right after the other, and gives a ratio. The table has the medians, and the range
of the ratios. A peer that is missing is named below the table. The servers listen on free ports of loopback and have
ended when this program ends.
"""

import argparse
import collections
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import statistics
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from benchmarks.kv import compare  # noqa: E402
from tools.bench_results import MISSED, NANOSECONDS, machine  # noqa: E402

T = TypeVar("T")

# The name of a benchmark of consensus_bench, its commands in a batch, and the type and the bytes of our command.
RAFT_LOADS = (("commits, 1 at a time", 1, "plain struct", 16), ("commits, 64 at a time", 64, "plain struct", 16),
              ("commits, 1,024 at a time", 1024, "plain struct", 16),
              ("commits of a std::string, 64 at a time", 64, "std::string", 100))
UUID_LIBRARIES = {"Boost.UUID": "CMake found no Boost with from_chars; ./dev installs one with micromamba",
                  "libuuid": "CMake did not find it (uuid-dev, pkg-config)"}
# Requests of redis-benchmark for each of Bench.seconds. So many SETs exceed the 64 MiB between two snapshots of kv.
REDIS_REQUESTS = 400_000
TARGETS = {("Boost.UUID", "to_chars"): 1.0, ("Boost.UUID", "parse"): 1 / 0.9}
PROCESSOR_TARGET = 1 / 1.25


@dataclasses.dataclass(frozen=True)
class Row:
    work: str
    peer: str  # with its version
    unit: str  # "ns" for a cost; any other is that of a rate
    target: float | None = None  # the least speedup

    def speedup(self, ours: float, theirs: float) -> float:
        return theirs / ours if self.unit == "ns" else ours / theirs


Samples = Iterator[tuple[Row, float, float]]  # ours, then the peer's


def output_of(*command: object) -> str:
    ran = subprocess.run([str(word) for word in command], capture_output=True, text=True)
    if ran.returncode != 0:
        sys.exit(f"{command[0]} failed: {ran.stderr.strip()}")
    return ran.stdout


def snapshots_of(servers: compare.Servers) -> set[pathlib.Path]:
    return set(servers.folder.rglob("*.snapshot"))


def processor_ns(servers: compare.Servers) -> float:
    """The user and system time so far, of all threads and of ended children: redis-server forks to rewrite its log."""
    ticks = 0
    for process in servers.processes:
        after_name = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rpartition(")")[2].split()
        ticks += sum(map(int, after_name[11:15]))  # utime, stime, cutime and cstime of proc(5)
    return ticks * 1e9 / os.sysconf("SC_CLK_TCK")


@dataclasses.dataclass
class Bench:
    """Each of the methods uuid, raft, etcd and redis measures one round of its rows."""

    build: pathlib.Path
    folders: compare.Folders
    seconds: float  # of a load on a server; the other measurements take a fixed share of it
    is_ours_first: bool = True
    skipped: dict[str, str] = dataclasses.field(default_factory=dict)

    def program(self, name: str) -> pathlib.Path:
        return self.build / ("bin" if name == "kv" else "benchmarks") / name

    def has(self, peer: str, built: list[str], installed: list[str]) -> bool:
        missing = [str(self.program(name)) for name in built if not self.program(name).is_file()]
        missing += [name for name in installed if shutil.which(name) is None]
        if missing:
            self.skipped[peer] = f"found no {' and no '.join(missing)}"
        return not missing

    def in_turn(self, ours: Callable[[], T], theirs: Callable[[], T]) -> tuple[T, T]:
        if self.is_ours_first:
            return ours(), theirs()
        first = theirs()
        return ours(), first

    def google_benchmark(self, name: str, *options: str) -> list[dict[str, Any]]:
        out = output_of(self.program(name), "--benchmark_format=json", *options)
        if not out:
            sys.exit(f"{name} has no benchmark for {' '.join(options)}")
        entries: list[dict[str, Any]] = json.loads(out)["benchmarks"]
        for entry in entries:
            if entry.get("error_occurred"):
                sys.exit(f"{entry['name']}: {entry['error_message']}")
        return entries

    def uuid(self) -> Samples:
        if not self.has(" and ".join(UUID_LIBRARIES), ["uuid_peers"], []):
            return
        yield from self.uuid_rows("uuid_peers", "UUID")
        with_avx2 = "UUID with -march=x86-64-v3"
        if "avx2" not in pathlib.Path("/proc/cpuinfo").read_text().split():
            self.skipped[with_avx2] = "this processor lacks AVX2"
        elif self.has(with_avx2, ["uuid_peers_v3"], []):
            yield from self.uuid_rows("uuid_peers_v3", with_avx2)

    def uuid_rows(self, program: str, title: str) -> Samples:
        entries = self.google_benchmark(program, f"--benchmark_min_time={self.seconds / 400}",
                                        "--benchmark_repetitions=21", "--benchmark_enable_random_interleaving=true")
        ns = {entry["run_name"]: entry["cpu_time"] * NANOSECONDS[entry["time_unit"]]
              for entry in entries if entry.get("aggregate_name") == "median"}
        for library, why in UUID_LIBRARIES.items():
            names = sorted(name for name in ns if name.startswith(library))
            if not names:
                self.skipped[library] = why
            for name in names:
                peer, work = name.split("/")
                target = TARGETS.get((library, work))
                yield Row(f"{title}: {work}", peer, "ns", target), ns[f"coterie/{work}"], ns[name]

    def raft(self) -> Samples:
        if not self.has("etcd's Raft core", ["consensus_bench", "etcd_raft"], []):
            return
        seconds = self.seconds / 5
        for name, batch, command, payload in RAFT_LOADS:
            ours, theirs = self.in_turn(
                lambda: self.google_benchmark("consensus_bench", f"--benchmark_filter=^{name}$",
                                              f"--benchmark_min_time={seconds}")[0],
                lambda: json.loads(output_of(self.program("etcd_raft"), f"-batch={batch}", f"-payload={payload}",
                                             f"-seconds={seconds}")))
            row = Row(f"Raft core: a {command} of {payload} bytes on 3 nodes, batches of {batch:,}",
                      f"etcd/raft {theirs['version']}", "ns")
            yield row, 1e9 / ours["commits"], theirs["ns"]

    def start_kv(self, nodes: int) -> compare.Servers:
        return compare.start_kv(self.program("kv"), self.folders.make(), "raft", nodes)

    def etcd(self) -> Samples:
        if not self.has("etcd", ["kv", "load"], ["etcd"]):
            return
        peer = f"etcd {compare.version_of('etcd')}, gRPC"
        for nodes, shapes in compare.SHAPES.items():
            with self.start_kv(nodes) as kv, compare.start_etcd(self.folders.make(), nodes) as etcd:
                for work, seconds in (("write", self.seconds), ("read", self.seconds / 2)):
                    def rate(servers: compare.Servers, connections: int, depth: int) -> float:
                        measured = compare.load(self.program("load"), servers, seconds, connections, depth,
                                                reads=work == "read")
                        return measured["rate"]
                    rates = {shape: self.in_turn(lambda: rate(kv, *shape), lambda: rate(etcd, *shape))
                             for shape in shapes}
                    for shape, (ours, theirs) in rates.items():
                        yield Row(f"kv: {work}, {describe(nodes, *shape)}", peer, "1/s"), ours, theirs
                    # The usual clients differ: those of Redis wait on a connection each, and that of etcd multiplexes.
                    separate, shared = shapes[:2]
                    row = Row(f"kv: {work}, {describe(nodes, *separate)}", f"{peer}, multiplexed on {shared[0]}", "1/s")
                    yield row, rates[separate][0], rates[shared][1]

    def redis(self) -> Samples:
        if not self.has("redis-server", ["kv"], ["redis-server", "redis-benchmark"]):
            return
        peer = f"redis-server {compare.version_of('redis-server')}"
        loads = [(test, depth) for depth in (1, 16) for test in ("set", "get")]

        def rates(started: compare.Servers, takes_snapshots: bool) -> list[tuple[float, float]]:
            measured = []
            with started as servers:
                compare.benchmark(servers.ports[0], "set", 1, 500)  # the warm-up
                for test, depth in loads:
                    before = snapshots_of(servers)
                    # Both get as many requests, so that a GET finds its key as often in one as in the other.
                    requests = round(self.seconds * REDIS_REQUESTS) * (1 if depth == 1 else 4)
                    spent = processor_ns(servers)
                    rate = compare.benchmark(servers.ports[0], test, depth, requests)[0]
                    measured.append((rate, (processor_ns(servers) - spent) / requests))
                    if takes_snapshots and test == "set" and snapshots_of(servers) <= before:
                        sys.exit(f"kv took no snapshot during {requests:,} SETs; raise REDIS_REQUESTS")
            return measured
        both = self.in_turn(lambda: rates(self.start_kv(1), takes_snapshots=True),
                            lambda: rates(compare.start_redis(self.folders.make(), "always"), takes_snapshots=False))
        for (test, depth), ours, theirs in zip(loads, *both):
            work = f"kv: {test.upper()}, {describe(1, 50, depth)}"
            yield Row(work, peer, "1/s"), ours[0], theirs[0]
            yield Row(f"{work}, processor time", peer, "ns", PROCESSOR_TARGET), ours[1], theirs[1]


GROUPS = {"uuid": Bench.uuid, "raft": Bench.raft, "etcd": Bench.etcd, "redis": Bench.redis}


def describe(nodes: int, connections: int, depth: int) -> str:
    return (f"{nodes} node{'s' * (nodes > 1)}, {connections * depth} in flight "
            f"on {connections} connection{'s' * (connections > 1)}")


def compiler_of(build: pathlib.Path) -> str:
    """The compiler and the flags of a build folder."""
    cache = dict(re.findall(r"^(\w+):\w+=(.*)$", (build / "CMakeCache.txt").read_text(), re.MULTILINE))
    flags = [cache["CMAKE_CXX_FLAGS"], cache.get(f"CMAKE_CXX_FLAGS_{cache['CMAKE_BUILD_TYPE'].upper()}", "")]
    return f"{output_of(cache['CMAKE_CXX_COMPILER'], '--version').splitlines()[0]}, {' '.join(flags).strip()}"


def print_table(results: dict[Row, list[tuple[float, float]]]) -> None:
    table = [["work", "peer", "unit", "coterie", "the peer", "times as fast", "range", "target"]]
    for row, pairs in results.items():
        medians = [statistics.median(side) for side in zip(*pairs)]
        ratios = [row.speedup(*pair) for pair in pairs]
        ratio = statistics.median(ratios)
        target = "" if row.target is None else f"{row.target:.2f}{f' {MISSED}' * (ratio < row.target)}"
        table.append([row.work, row.peer, row.unit, *(f"{x:,.1f}" if x < 1000 else f"{x:,.0f}" for x in medians),
                      f"{ratio:.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}" if len(ratios) > 1 else "", target])
    widths = [max(map(len, column)) for column in zip(*table)]
    table.insert(1, ["-" * width for width in widths])
    for line in table:
        cells = (f"{cell:{align}{width}}" for cell, align, width in zip(line, "<<<>>>><", widths))
        print(f"| {' | '.join(cells)} |")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=lambda path: pathlib.Path(path).resolve(), help="the build folder")
    parser.add_argument("--short", action="store_true", help="one round with loads of 1 s; default three with 2 s")
    parser.add_argument("--rounds", type=int, help="another number of rounds")
    parser.add_argument("--only", nargs="+", choices=GROUPS, default=list(GROUPS), help="default all")
    options = parser.parse_args()
    rounds = options.rounds if options.rounds is not None else 1 if options.short else 3
    if rounds < 1:
        parser.error("--rounds: expected 1 or more")
    if not (options.build / "CMakeCache.txt").is_file():
        parser.error(f"{options.build}: expected a build folder; `./dev bench peers` makes one")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # An exception stops the servers.
    load_before = os.getloadavg()[0]
    results = collections.defaultdict(list)
    with compare.Folders() as folders:
        bench = Bench(options.build, folders, seconds=1 if options.short else 2)
        for number in range(rounds):
            bench.is_ours_first = number % 2 == 0
            for group in dict.fromkeys(options.only):
                print(f"round {number + 1} of {rounds}: {group}", file=sys.stderr)
                for row, ours, theirs in GROUPS[group](bench):
                    results[row].append((ours, theirs))
        disk = output_of("df", "--output=fstype", folders.disk).split()[-1]

    print(f"\n{machine()}; {len(os.sched_getaffinity(0))} cores, load average {load_before:.1f} at the start; "
          f"stores on {disk}.\n{compiler_of(options.build)}. Rounds: {rounds}. Above 1, coterie is the faster.\n")
    if results:
        print_table(results)
    for peer, why in bench.skipped.items():
        print(f"\nskipped {peer}: {why}")
    return 0 if results else 1


if __name__ == "__main__":
    sys.exit(main())
