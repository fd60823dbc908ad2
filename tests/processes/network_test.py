# SPDX-License-Identifier: BSL-1.0
"""Every transport outlasts every fault of a proxy and of DNS: between nodes, and between a lock client and its store.

No fault is mended. A program passes only if it notices a dead connection, and finds a working one by itself.
"""

import json
import os
import threading
import time
import unittest

from certificates import Authority
from coordinate_stores import COORDINATE, Etcd, Raft, ZooKeeper, run, until
from kv_server import OK, bulk
from mock_network import TrialTest, need_tls
from named_cluster import NamedCluster, log_of
from proxy import Bandwidth, Proxy

TTL = 20  # seconds
LOCK_IS_HELD = 75
STORE_NAMES = ("one.test", "two.test", "three.test")


def reset(network):
    for proxy in network.proxies:
        proxy.reset()


def stall(network):
    for proxy in network.proxies:
        proxy.stall()


def drop(network):
    for proxy in network.proxies:
        proxy.drop()


def move(network):
    for name in network.records:
        network.move(name)


def outlast_cache():
    """The resolver uses a result for a second without a new lookup, which would hide a change of DNS."""
    time.sleep(1.5)


def dns_down(network):
    network.set_dns_down(True)
    outlast_cache()
    reset(network)


def dns_slow(network):
    network.slow_down(*network.records)
    outlast_cache()
    reset(network)


def fail_first_addresses(network, fail):
    """Each name gets a second address. The first one fails, but stays in DNS."""
    for name, first in list(zip(network.records, network.proxies)):
        network.publish(name, first.ip, network.proxy(first.target, first.relays).ip)
        fail(first)


def first_address_hangs(network):
    fail_first_addresses(network, Proxy.hang)


def first_address_vanishes(network):
    fail_first_addresses(network, Proxy.vanish)


def first_name_slow(network):
    network.slow_down(STORE_NAMES[0])
    outlast_cache()
    reset(network)


DNS_OUTAGES = (dns_down, dns_slow)
FAULTS = (reset, stall, drop, move, *DNS_OUTAGES, first_address_hangs, first_address_vanishes)


class Nodes(TrialTest):
    def test_each_transport_and_fault(self):
        self.run_trials(
            *((self.cluster_serves, transport, fault) for transport in ("udp+tcp", "tcp", "tls") for fault in FAULTS),
            (self.islands_merge,),
            (self.islands_merge, "--tcp-only"))

    def cluster_serves(self, network, transport, fault):
        cluster = NamedCluster(network, transport).start().serves()
        self.assertEqual(cluster.info("a")["transport"], transport)
        with cluster.losing_no_write():
            fault(network)
            cluster.serves()
            # The followers may not have needed their connection to each other so far.
            cluster.kill(cluster.leader())
            cluster.serves()

    def islands_merge(self, network, *flags):
        def start(ip):
            return network.start("members", "--json", "--name", ip, "--listen", network.at(ip),
                                 "--join", network.at("seeds.test"), *flags)

        def alive_for(node):
            tables = [line for line in node.printed()[0].split("\n")[:-1] if '"event":"table"' in line]
            members = json.loads(tables[-1])["members"] if tables else []
            return {member["name"] for member in members if member["state"] == "alive"}

        def await_cluster(ips):
            for ip in ips:
                until(lambda: alive_for(running[ip]) >= set(ips), lambda: f"{ip} sees {alive_for(running[ip])}")

        running = {}
        for _ in range(2):
            island = network.new_ip(), network.new_ip()
            network.publish("seeds.test", *island)
            running.update((ip, start(ip)) for ip in island)
            await_cluster(island)
        network.publish("seeds.test", *running)
        await_cluster(running)

    def test_a_large_snapshot_on_a_slow_link(self):
        self.run_trials((self.snapshot_causes_no_election, "tcp"), (self.snapshot_causes_no_election, "tls"))

    def snapshot_causes_no_election(self, network, transport):
        cluster = NamedCluster(network, transport).start().serves()
        cluster.kill("c")
        # The log is compacted after 16 MiB. The keys repeat, so the snapshot has 4 MB.
        value = os.urandom(100_000)
        for number in range(900):
            cluster.insist("a", OK, "SET", number % 40, value)
        link = Bandwidth(400_000)
        for proxy in network.proxies:
            proxy.bandwidth = link
        cluster.start(names="c")
        until(lambda: cluster.info("c")["leader"], lambda: "c knows no leader")

        # From now on the leader keeps its majority only by heartbeats that share the link with the snapshot.
        leader = cluster.leader()
        term = cluster.info(leader)["term"]
        cluster.kill("b" if leader == "a" else "a")
        self.assertNotIn("installed a snapshot", log_of(cluster.running["c"]))
        cluster.running["c"].says("keys: installed a snapshot")
        link.rate *= 100
        cluster.insist("c", bulk(value), "GET", 0)
        self.assertEqual((cluster.info("c")["leader"], cluster.info("c")["term"]), (leader, term))


class RaftWithTls(Raft):
    def __init__(self):
        need_tls()
        super().__init__()
        authority = Authority(self.folder / "clients")
        server = authority.issue("server", "IP:127.0.0.1", *(f"DNS:{name}" for name in STORE_NAMES))
        self.words += tuple(server.for_kv("--"))
        self.options += tuple(authority.issue("client").for_coordinate())


@unittest.skipUnless(COORDINATE.exists(), "the example coordinate is not built")
class LockClients(TrialTest):
    def test_each_store_and_fault(self):
        self.stores = {}
        for kind in Raft, RaftWithTls, Etcd, ZooKeeper:
            with self.subTest(kind.__name__):
                self.stores[kind] = self.enterContext(kind())
        # A new client gives up after 5 s, so they must not all compete for the processors at once.
        self.starting = threading.Semaphore(2)
        self.run_trials(*((self.lock_and_watch_last, kind, fault)
                          for kind in self.stores for fault in (*FAULTS, first_name_slow)))

    def lock_and_watch_last(self, network, kind, fault):
        store = self.stores[kind]
        option, address, *credentials = store.options
        ip, port = address.split(":")
        names = STORE_NAMES if fault is first_name_slow else STORE_NAMES[:1]
        for name in names:
            network.publish(name, network.proxy((ip, int(port))).ip)
        client = ("coordinate", option, ",".join(map(network.at, names)), *credentials)
        key = f"settings/{fault.__name__}"
        lock = ("lock", f"jobs/{fault.__name__}", "--ttl", f"{TTL}s")

        def await_status(status, runner, *words):
            until(lambda: runner(*words)[0] == status, lambda: runner(*words))

        with self.starting:
            await_status(0, run, COORDINATE, *store.options, "config", "set", key, "first")
            watcher = network.start(*client, "config", "watch", key).says("first\n")
            holder = network.start(*client, *lock, "--", "sh", "-c", "echo acquired; exec sleep 600").says("acquired")
            # Only a change shows that the watch has its connection.
            await_status(0, run, COORDINATE, *store.options, "config", "set", key, "second")
            watcher.says("second")

        fault(network)
        lease_would_end = time.monotonic() + TTL + 2
        await_status(0, run, COORDINATE, *store.options, "config", "set", key, "third")
        watcher.says("third")
        time.sleep(max(0, lease_would_end - time.monotonic()))
        self.assertIsNone(holder.popen.poll(), "the holder has lost its lock")
        # A new client must get through as well, unless it has no way to learn an address.
        rival = (run, COORDINATE, *store.options) if fault in DNS_OUTAGES else (network.run, *client)
        await_status(LOCK_IS_HELD, *rival, *lock, "--try", "--", "true")


if __name__ == "__main__":
    unittest.main()
