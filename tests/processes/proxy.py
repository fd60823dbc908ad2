# SPDX-License-Identifier: BSL-1.0
"""A proxy on loopback that fails as load balancers and firewalls do. Unlike links.py it works for any protocol."""

import array
import contextlib
import select
import socket
import struct
import threading
import time

SO_ATTACH_FILTER = 26
BPF_RET = 0x06
POLL_MS = 200  # A thread notices a fault after this time.


def discard_packets(end):
    """Makes Linux discard all that arrives for a socket, so that the sender gets neither an ACK nor an RST."""
    keep_no_bytes = array.array("H", [BPF_RET, 0, 0, 0])
    end.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, keep_no_bytes.buffer_info()[0]))


def each_time_readable(end, goes_on):
    poll = select.poll()
    poll.register(end, select.POLLIN)
    while goes_on():
        if poll.poll(POLL_MS) and goes_on():
            yield


class Bandwidth:
    """A limit that connections share."""

    def __init__(self, bytes_per_second):
        self.rate = bytes_per_second
        self.free_at = 0
        self.lock = threading.Lock()

    def take(self, size):
        with self.lock:
            now = time.monotonic()
            self.free_at = max(self.free_at, now) + size / self.rate
            pause = self.free_at - now
        time.sleep(pause)


class Tunnel:
    """One connection through a proxy."""

    def __init__(self, proxy, client, server):
        self.proxy = proxy
        self.ends = client, server
        self.forwards = proxy.forwards
        self.is_aborted = threading.Event()
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        client, server = self.ends
        with client, server:
            responses = threading.Thread(target=self.pump, args=(server, client))
            responses.start()
            self.pump(client, server)
            responses.join()
            if not self.forwards:
                self.is_aborted.wait()
                for end in self.ends:
                    end.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def pump(self, source, sink):
        try:
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for _ in each_time_readable(source, lambda: self.forwards):
                data = source.recv(16384)
                if not data:
                    return sink.shutdown(socket.SHUT_WR)
                if self.proxy.bandwidth:
                    self.proxy.bandwidth.take(len(data))
                sink.sendall(data)
        except OSError:
            if self.forwards:
                self.abort()

    def abort(self):
        self.forwards = False
        self.is_aborted.set()


class Proxy:
    """Forwards TCP from `address` to `target`.

    It forwards UDP too if it gets `relays`, a dictionary that the proxies of a cluster share. A datagram then leaves
    from the newest proxy of its sender, which is where its receiver knows the sender.
    """

    def __init__(self, address, target, relays=None):
        self.ip = address[0]
        self.target = target
        self.relays = relays
        self.bandwidth = None
        self.forwards = True
        self.is_open = True
        self.tunnels = []
        self.listener = socket.create_server(address)
        self.datagrams = socket.socket(type=socket.SOCK_DGRAM)
        self.datagrams.bind(address)
        self.threads = [threading.Thread(target=self.accept)]
        if relays is not None:
            relays[target] = self
            self.threads.append(threading.Thread(target=self.relay))
        for thread in self.threads:
            thread.start()

    def accept(self):
        for _ in each_time_readable(self.listener, lambda: self.is_open):
            client, _ = self.listener.accept()
            try:
                self.tunnels.append(Tunnel(self, client, socket.create_connection(self.target)))
            except OSError:
                client.close()

    def relay(self):
        for _ in each_time_readable(self.datagrams, lambda: self.forwards):
            packet, source = self.datagrams.recvfrom(65536)
            with contextlib.suppress(KeyError, OSError):
                self.relays[source].datagrams.sendto(packet, self.target)

    def reset(self):
        """Both ends of each open connection get an RST."""
        for tunnel in self.tunnels:
            tunnel.abort()

    def stall(self):
        """The open connections forward nothing more, though TCP still acknowledges their bytes and keepalives."""
        for tunnel in self.tunnels:
            tunnel.forwards = False

    def drop(self):
        """The open connections lose all packets, as when a firewall has forgotten them."""
        for tunnel in self.tunnels:
            tunnel.forwards = False
            for end in tunnel.ends:
                with contextlib.suppress(OSError):  # It has been closed.
                    discard_packets(end)

    def hang(self):
        """All connections stall, also new ones."""
        self.forwards = False
        self.stall()

    def vanish(self):
        """Nothing responds at this address any more."""
        self.forwards = False
        discard_packets(self.listener)
        self.drop()

    def close(self):
        self.is_open = self.forwards = False
        for thread in self.threads:
            thread.join()
        self.reset()
        for tunnel in self.tunnels:
            tunnel.thread.join()
        self.listener.close()
        self.datagrams.close()
