#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the tail latency of kv beside etcd, on three nodes each with default options.

    ./dev bench kv --only tail

Both get writes at one fixed rate: half of the slower system's peak. A request is timed from when it was due. The
first phase lasts for at least three snapshots of the state on each node of kv. In the second, many further keys
expire at once: by one deadline in kv, and by one lease in etcd. Only one system runs at a time.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import json
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import urllib.request
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from benchmarks.kv import compare  # noqa: E402

NODES = 3
KEY_BYTES = 16
LEAST_SNAPSHOTS = 3
PEAK_SECONDS = 5
EXPIRY_SECONDS = 15
# Connections, and requests in flight on each. The client of etcd multiplexes, and those of Redis have a pool.
SHAPES = {"etcd": (3, 160), "redis": (48, 10)}
QUANTILES = ("median_ms", "p99_ms", "p999_ms", "max_ms")


@dataclasses.dataclass
class Phase:
    latency: dict[str, float]
    snapshots: int  # on the node that took the fewest
    elections: int


def term_at(servers: compare.Servers, port: int) -> int:
    if servers.speaks == "etcd":
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/v3/maintenance/status", b"{}", 60) as response:
            return int(json.load(response)["raftTerm"])
    fields = subprocess.check_output(["redis-cli", "-p", str(port), "KV", "STATUS"], text=True).splitlines()
    return int(fields[fields.index("term") + 1])


def term_of(servers: compare.Servers) -> int:
    return max(term_at(servers, port) for port in servers.ports)


def snapshots_of(servers: compare.Servers) -> set[pathlib.Path]:
    pattern = "*/member/snap/*.snap" if servers.speaks == "etcd" else "*/keys/*.snapshot"
    return {file.relative_to(servers.folder) for file in servers.folder.glob(pattern)}


@dataclasses.dataclass
class Bench:
    options: argparse.Namespace
    folders: compare.Folders

    @property
    def keys(self) -> int:
        return -(-self.options.megabytes * 10**6 // (KEY_BYTES + self.options.value_bytes))

    def load(self, servers: compare.Servers, seconds: float, *flags: str) -> dict[str, float]:
        connections, depth = SHAPES[servers.speaks]
        state = f"-keys={self.keys}", f"-value-bytes={self.options.value_bytes}"
        return compare.load(self.options.load, servers, seconds, connections, depth, flags=state + flags)

    @contextlib.contextmanager
    def filled(self, system: str) -> Iterator[compare.Servers]:
        folder = self.folders.make()
        if system == "etcd":
            servers = compare.start_etcd(folder, NODES)
        else:
            servers = compare.start_kv(self.options.kv, folder, "raft", NODES)
        with servers:
            self.load(servers, 0.1, "-fill")
            yield servers
        shutil.rmtree(folder)

    def peak(self, system: str) -> float:
        print(f"the peak of {system}", file=sys.stderr)
        with self.filled(system) as servers:
            return self.load(servers, PEAK_SECONDS)["rate"]

    def phase(self, servers: compare.Servers, seconds: float, *flags: str) -> Phase:
        term = term_of(servers)
        before = snapshots_of(servers)
        taken: set[pathlib.Path] = set()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = pool.submit(self.load, servers, seconds, *flags)
            # A snapshot replaces the one before it, so they are counted while the load runs.
            while concurrent.futures.wait([running], timeout=0.5).not_done:
                taken |= snapshots_of(servers) - before
        fewest = min(sum(file.parts[0] == name for file in taken) for name in compare.NAMES)
        return Phase(running.result(), fewest, term_of(servers) - term)

    def phases(self, system: str, rate: float) -> dict[str, Phase]:
        # kv takes a snapshot when its log has grown by the size of the state, or by 16 MiB if that is more.
        writes = (LEAST_SNAPSHOTS + 1) * self.keys * max(1, 17 / self.options.megabytes)
        with self.filled(system) as servers:
            steady = self.phase(servers, writes / rate, f"-rate={rate}")
            if system == "kv" and steady.snapshots < LEAST_SNAPSHOTS:
                sys.exit(f"a node of kv took only {steady.snapshots} snapshots; expected {LEAST_SNAPSHOTS}")
            expiry = self.phase(servers, EXPIRY_SECONDS, f"-rate={rate}", f"-expiring={self.options.expiring}")
        return {"snapshots": steady, "expiry": expiry}


def median_of(rounds: list[Phase], quantile: str) -> float:
    return statistics.median(phase.latency[quantile] for phase in rounds)


def print_results(results: dict[str, dict[str, list[Phase]]]) -> None:
    print("| phase | system | p50 | p99 | p99.9 | maximum | p99.9 of each round | snapshots | elections |")
    print("|---|---|---|---|---|---|---|---|---|")
    for name, systems in results.items():
        for system, rounds in systems.items():
            medians = " | ".join(f"{median_of(rounds, quantile):,.1f}" for quantile in QUANTILES)
            each = "; ".join(f"{phase.latency['p999_ms']:,.0f}" for phase in rounds)
            snapshots = min(phase.snapshots for phase in rounds)
            elections = sum(phase.elections for phase in rounds)
            print(f"| {name} | {system} | {medians} | {each} | {snapshots} | {elections} |")
    print()
    for name, systems in results.items():
        ratio = median_of(systems["kv"], "p999_ms") / median_of(systems["etcd"], "p999_ms")
        is_met = ratio <= 1 and not any(phase.elections for phase in systems["kv"])
        print(f"{name}: the p99.9 of kv is {ratio:.3f} of etcd's. "
              f"The target, at most 1 and no election, is {'met' if is_met else 'missed'}.")


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("expected 1 or more")
    return int(text)


def program(text: str) -> pathlib.Path:
    if not pathlib.Path(text).is_file():
        raise argparse.ArgumentTypeError(f"{text}: no such program")
    return pathlib.Path(text).resolve()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kv", type=program, help="the program, built with optimisation")
    parser.add_argument("--load", type=program, required=True, help="the program of load/")
    parser.add_argument("--rounds", type=positive, default=3, help="default %(default)s")
    parser.add_argument("--megabytes", type=positive, default=100, help="of keys and values; default %(default)s")
    parser.add_argument("--value-bytes", type=positive, default=1000, help="default %(default)s")
    parser.add_argument("--expiring", type=positive, default=300_000, help="keys; default %(default)s")
    options = parser.parse_args()

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # An exception stops the servers.
    systems = ["kv", "etcd"]
    results: dict[str, dict[str, list[Phase]]] = {}
    with compare.Folders() as folders:
        bench = Bench(options, folders)
        peaks = {system: bench.peak(system) for system in systems}
        rate = min(peaks.values()) / 2
        for number in range(options.rounds):
            for system in systems:
                print(f"round {number + 1} of {options.rounds}: {system}", file=sys.stderr)
                for name, phase in bench.phases(system, rate).items():
                    results.setdefault(name, {}).setdefault(system, []).append(phase)
                    print(f"  {name}: p99.9 {phase.latency['p999_ms']:,.1f} ms", file=sys.stderr)
            systems.reverse()

    print(f"\nPeak writes a second: kv {peaks['kv']:,.0f}, etcd {compare.version_of('etcd')} {peaks['etcd']:,.0f}. "
          f"Offered: {rate:,.0f}.\n{bench.keys:,} keys with values of {options.value_bytes:,} bytes; "
          f"{options.expiring:,} more expire. Latencies are in ms, and medians of the rounds.\n")
    print_results(results)


if __name__ == "__main__":
    main()
