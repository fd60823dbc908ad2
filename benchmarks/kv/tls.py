#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the durable writes of three Raft nodes of kv with TLS between them, as a ratio to those without.

Each round starts a new cluster for each transport, and the order rotates, so that a busy machine slows all of them.
redis-benchmark writes values of 100 bytes to the leader over 50 connections. A ratio is the median of all rounds.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from benchmarks.kv import compare  # noqa: E402
from tests.processes.certificates import Authority  # noqa: E402

BASELINE = "UDP and TCP"
TRANSPORTS = (BASELINE, "TCP only", "TLS")
PIPELINES = (1, 16)
TARGET = 0.85


def flags_of(transport: str, folder: pathlib.Path) -> list[str]:
    if transport != "TLS":
        return [] if transport == BASELINE else ["--tcp-only"]
    # The nodes share a certificate, which changes nothing after the handshake.
    return Authority(folder / "ca").issue("kv", *(f"DNS:{name}" for name in compare.NAMES)).for_kv("--peer-")


def leads(port: int) -> bool:
    return "role:leader" in subprocess.check_output(["redis-cli", "-p", str(port), "INFO"], text=True)


def measure(kv: pathlib.Path, transport: str, requests: int) -> dict[int, float]:
    """Returns the writes a second for each depth of the pipeline."""
    with compare.Folders() as folders:
        folder = folders.make()
        with compare.start_kv(kv, folder, "raft", 3, *flags_of(transport, folder)) as servers:
            leader = next(filter(leads, servers.ports))
            compare.benchmark(leader, "set", 1, requests // 10)  # warm-up
            return {depth: compare.benchmark(leader, "set", depth, requests * min(depth, 5))[0] for depth in PIPELINES}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kv", type=pathlib.Path, help="the program, optimised")
    parser.add_argument("--rounds", type=int, default=9, help="default %(default)s")
    parser.add_argument("--requests", type=int, default=50_000,
                        help="writes of one run, and five times as many with a pipeline; default %(default)s")
    options = parser.parse_args()

    rounds = []
    for number in range(options.rounds):
        print(f"round {number + 1} of {options.rounds}", file=sys.stderr)
        first = number % len(TRANSPORTS)
        order = TRANSPORTS[first:] + TRANSPORTS[:first]
        rounds.append({transport: measure(options.kv.resolve(), transport, options.requests) for transport in order})

    print("| pipeline | transport | writes/s | ratio | range of the ratio | target |")
    print("|---|---|---|---|---|---|")
    for depth in PIPELINES:
        for transport in TRANSPORTS:
            rate = statistics.median(rates[transport][depth] for rates in rounds)
            ratios = [rates[transport][depth] / rates[BASELINE][depth] for rates in rounds]
            ratio = statistics.median(ratios)
            verdict = f"{TARGET}: {'met' if ratio >= TARGET else 'missed'}" if transport == "TLS" else ""
            print(f"| {depth} | {transport} | {rate:,.0f} | {ratio:.2f} | {min(ratios):.2f} to {max(ratios):.2f} "
                  f"| {verdict} |")


if __name__ == "__main__":
    main()
