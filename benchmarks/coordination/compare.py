#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Counts what a client of coordination/ costs beside the bare library below it, against one etcd and one ZooKeeper.

    compare.py build/bench/benchmarks/client_cost

Prints a table in Markdown: instructions in user space, allocations and time for each call. callgrind counts the instructions of a
short run and a long one; the difference is the calls alone. Numbers are medians. The servers listen on free ports of loopback and have
ended when this program ends.
"""

import argparse
import pathlib
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "kv"))
from compare import reserve_port, start_etcd  # noqa: E402

CALLS = {"read": "read a key", "commit": "change a key", "lock": "take a free lock and give it back"}


def start_zookeeper(folder):
    port = reserve_port()
    (folder / "zoo.cfg").write_text(
        f"tickTime=500\ndataDir={folder}\nclientPort={port}\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
    (folder / "logback.xml").write_text("<configuration/>")
    with open(folder / "log", "w") as log:
        server = subprocess.Popen(
            ["java", "-Xmx256m", "-cp", f"{folder}:/usr/share/java/zookeeper.jar",
             "org.apache.zookeeper.server.quorum.QuorumPeerMain", folder / "zoo.cfg"], stdout=log, stderr=log)
    for _ in range(300):
        try:
            with socket.create_connection(("127.0.0.1", port), 1):
                return server, port
        except OSError:
            time.sleep(0.1)
    server.kill()
    sys.exit(f"ZooKeeper does not answer: see {folder}/log")


def run(command):
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(done.stderr.strip())
    return done


def count_instructions(command):
    """Of all threads."""
    counted = run(["valgrind", "--tool=callgrind", "--callgrind-out-file=/dev/null", *command]).stderr
    return int(re.search(r"Collected : (\d+)", counted)[1])


def measure(program, store, who, what, port, rounds):
    """Instructions, allocations and microseconds of a call."""
    def command(calls):
        return [program, store, who, what, calls, f"127.0.0.1:{port}"]
    few, many = 50, 250
    instructions = (count_instructions(command(many)) - count_instructions(command(few))) / (many - few)
    rows = [map(float, run(command(1000)).stdout.split()) for _ in range(rounds)]
    return [instructions, *(statistics.median(column) for column in zip(*rows))]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        folder = pathlib.Path(temporary)
        (folder / "etcd").mkdir()
        (folder / "zookeeper").mkdir()
        etcd = start_etcd(folder / "etcd", 1)
        zookeeper, zookeeper_port = start_zookeeper(folder / "zookeeper")
        try:
            etcd.wait()
            print("| store | call | instructions | of the bare library | allocations | of the bare library | µs | µs, bare |")
            print("|---|---|---|---|---|---|---|---|")
            for store, port in (("etcd", etcd.ports[0]), ("zookeeper", zookeeper_port)):
                for what, text in CALLS.items():
                    ours = measure(options.program, store, "ours", what, port, options.rounds)
                    bare = ["-"] * 3
                    if what != "lock":
                        bare = [f"{x:,.0f}" for x in measure(options.program, store, "bare", what, port, options.rounds)]
                    print(f"| {store} | {text} | {ours[0]:,.0f} | {bare[0]} | {ours[1]:,.0f} | {bare[1]} | {ours[2]:,.0f} | {bare[2]} |",
                          flush=True)
        finally:
            etcd.stop()
            zookeeper.terminate()
            zookeeper.wait()


if __name__ == "__main__":
    main()
