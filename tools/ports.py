# SPDX-License-Identifier: BSL-1.0
"""Ports of 127.0.0.1 for servers that tests and benchmarks start later, or restart.

tests/support/ports.hpp follows the same rules, since tests in both languages run side by side.
"""

import errno
import random
import socket

# These lie below the ephemeral ports, which the system may give to any other socket while the server is down.
PORTS = range(10_000, 20_000)
# A process owns a port while it holds the UDP port this far above it. The port itself must stay free for the server.
LOCK_OFFSET = 10_000


def try_bind(end: socket.socket, port: int) -> bool:
    try:
        end.bind(("127.0.0.1", port))
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        return False
    return True


def is_free(port: int) -> bool:
    with socket.socket() as tcp, socket.socket(type=socket.SOCK_DGRAM) as udp:
        return try_bind(tcp, port) and try_bind(udp, port)


def reserve_port(candidates: range = PORTS) -> int:
    """Returns a port that is free for TCP and UDP, and that no other caller gets until this process ends."""
    # The order is random, so that a node left over from an earlier test is unlikely to reach the new server.
    for port in random.Random().sample(candidates, len(candidates)):
        with socket.socket(type=socket.SOCK_DGRAM) as lock:
            if try_bind(lock, port + LOCK_OFFSET) and is_free(port):
                lock.detach()  # The descriptor stays open.
                return port
    raise OSError(errno.EADDRINUSE, f"all ports from {candidates[0]} to {candidates[-1]} are in use")


def reserve_ports(count: int) -> list[int]:
    return [reserve_port() for _ in range(count)]
