#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Measures the memory and the disk that a raft node of kv needs, at two sizes a factor of ten apart.

    ./dev bench sizing

One client writes every key three times at full speed, and then takes a backup. Memory is the resident set on Linux.
The folder is measured every 5 ms. Exits with status 1 if ten times the state takes more than eleven times the memory.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import pathlib
import shutil
import signal
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from benchmarks.kv import compare, tail  # noqa: E402

# The number of keys at the smaller size, and the bytes of a value. A key has 11 bytes.
STATES = ((100_000, 10), (200, 100_000))
PASSES = 3
MOST_GROWTH = 11
OK = b"+OK\r\n"


@dataclasses.dataclass
class Bytes:
    backup: int
    memory: int
    peak_memory: int
    peak_memory_with_backup: int
    peak_disk: int


def write_keys(port: int, keys: int, value_bytes: int) -> None:
    pipeline = min(1_000, 1_000_000 // value_bytes)
    with socket.create_connection(("127.0.0.1", port), 60) as client, client.makefile("rb") as replies:
        for first in range(0, PASSES * keys, pipeline):
            value = b"%d" % (first // keys) * value_bytes
            command = b"*3\r\n$3\r\nSET\r\n$11\r\nkey:%07d\r\n$%d\r\n%b\r\n"
            client.sendall(b"".join(command % ((first + i) % keys, value_bytes, value) for i in range(pipeline)))
            if replies.read(len(OK) * pipeline) != OK * pipeline:
                sys.exit("kv has refused a write")


def size_of(folder: pathlib.Path) -> int:
    size = 0
    for file in folder.rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            size += file.stat().st_size
    return size


def memory_of(servers: compare.Servers, field: str) -> int:
    words = pathlib.Path(f"/proc/{servers.processes[0].pid}/status").read_text().split()
    return int(words[words.index(f"{field}:") + 1]) * 1024


def measure(kv: pathlib.Path, folder: pathlib.Path, keys: int, value_bytes: int, flags: list[str]) -> Bytes:
    with concurrent.futures.ThreadPoolExecutor() as pool, compare.start_kv(kv, folder, "raft", 1, *flags) as servers:
        writing = pool.submit(write_keys, servers.ports[0], keys, value_bytes)
        disk = 0
        memory = []
        while concurrent.futures.wait([writing], timeout=0.005).not_done:
            disk = max(disk, size_of(folder))
            memory.append(memory_of(servers, "VmRSS"))
        writing.result()
        later_half = sorted(memory[len(memory) // 2:])
        peak = memory_of(servers, "VmHWM")
        backup = folder / "backup"
        subprocess.run([kv, "backup", backup, "--at", f"127.0.0.1:{servers.ports[0]}"], check=True, capture_output=True)
        found = Bytes(backup.stat().st_size, later_half[len(later_half) // 2], peak, memory_of(servers, "VmHWM"), disk)
    shutil.rmtree(folder)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kv", type=tail.program, help="the program, built with optimisation")
    parser.add_argument("--only", choices=["memory", "disk"], help="where the keys are; default both")
    options = parser.parse_args()

    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # An exception stops the servers.
    print("| keys in | keys | bytes of a value | backup | steady memory | peak memory | with a backup | peak disk |")
    print("|---|---|---|---|---|---|---|---|")
    growth = 0.0
    with compare.Folders() as folders:
        for place in [options.only] if options.only else ["memory", "disk"]:
            flags = ["--state-on-disk"] if place == "disk" else []
            for fewer_keys, value_bytes in STATES:
                found = []
                for keys in fewer_keys, 10 * fewer_keys:
                    found.append(measure(options.kv, folders.make(), keys, value_bytes, flags))
                    sizes = " | ".join(f"{size / 1e6:,.0f}" for size in dataclasses.astuple(found[-1]))
                    print(f"| {place} | {keys:,} | {value_bytes:,} | {sizes} |", flush=True)
                small, large = found
                growth = max(growth, large.memory / small.memory, large.peak_memory / small.peak_memory,
                             large.peak_memory_with_backup / small.peak_memory_with_backup)
    print(f"\nSizes are in MB. Ten times the state takes at most {growth:.1f} times the memory.")
    sys.exit(0 if growth <= MOST_GROWTH else 1)


if __name__ == "__main__":
    main()
