# SPDX-License-Identifier: BSL-1.0
"""Mutual TLS between the nodes of examples/kv, and on their port for lock clients."""

import contextlib
import os
import select
import socket
import socketserver
import ssl
import threading
import time
import unittest

from certificates import Authority
from coordinate_stores import run, until
from kv_server import bulk
from mock_network import TrialTest
from named_cluster import NamedCluster, hang_up

LOCK = ("lock", "job", "--", "echo", "acquired")


def handshake(address, identity, *options):
    """Returns what `openssl s_client` prints."""
    return "".join(run("openssl", "s_client", "-connect", address, "-verify_return_error", "-CAfile",
                       identity.authorities, "-cert", identity.certificate, "-key", identity.key, *options)[1:])


def start_sidecar(network, identity, target):
    """Starts a proxy that ends TLS in front of a plain node, and returns its IP address.

    kv does not start with an expired or wrongly named certificate, so only a proxy can present one for it.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(identity.certificate, identity.key)

    def forward(accepted, *_):
        with (contextlib.suppress(OSError), context.wrap_socket(accepted, server_side=True) as outer,
              socket.create_connection(target) as inner):
            sink_of = {outer: inner, inner: outer}
            while True:
                for source in select.select(list(sink_of), [], [])[0]:
                    if not (data := source.recv(65536)):
                        return
                    sink_of[source].sendall(data)

    server = network.enter_context(socketserver.ThreadingTCPServer((network.new_ip(), network.port), forward))
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever).start()
    network.callback(server.shutdown)
    return server.server_address[0]


def expired(network, authority, name):
    identity = authority.issue(name, days=0)
    time.sleep(1.5)
    return identity


def unknown(network, authority, name):
    return network.authority("unknown").issue(name)._replace(authorities=authority.certificate)


def misnamed(network, authority, name):
    return authority.issue("impostor")


CAUSES = {expired: "the peer's certificate has expired", unknown: "the peer's certificate is from an unknown CA",
          misnamed: "the certificate does not have the node's name"}


class Tls(TrialTest):
    def test_trials(self):
        self.run_trials(
            (self.cluster_survives_outage_move_and_renewal,),
            (self.openssl_verifies_a_node,),
            (self.pods_of_an_intermediate_ca_outlast_a_bad_renewal,),
            (self.lock_client_needs_a_certificate_and_no_key,),
            (self.bad_files_are_named,),
            *((self.node_is_refused, flaw) for flaw in CAUSES),
            *((self.lock_client_is_refused, flaw) for flaw in (expired, unknown)))

    def cluster_survives_outage_move_and_renewal(self, network):
        def reconnect():
            for proxy in network.proxies:
                proxy.reset()
            cluster.serves()

        def reload(name):
            hang_up(cluster.running[name], "reloaded")

        def trust(*certificates):
            cluster.authority.certificate.write_text("".join(certificates))
            for name in cluster.names:
                reload(name)

        cluster = NamedCluster(network, "tls").start().serves()
        with cluster.losing_no_write():
            network.set_dns_down(True)
            time.sleep(1.5)  # No lookup is fresh after this time.
            leader = cluster.leader()
            cluster.kill(leader)
            reconnect()

            network.set_dns_down(False)
            network.move(f"{leader}.test")
            cluster.start(names=leader).serves()
            for name in cluster.names:
                network.move(f"{name}.test")
            cluster.serves()

            # In the end only the new CA is trusted, so a node that kept its old certificate would be cut off.
            new = network.authority("new")
            trust(cluster.authority.certificate.read_text(), new.certificate.read_text())
            for name, files in cluster.identities.items():
                renewed = new.issue(name)
                renewed.certificate.replace(files.certificate)
                renewed.key.replace(files.key)
                reload(name)
            trust(new.certificate.read_text())
            reconnect()
        for name, files in cluster.identities.items():
            self.assertIn(files.certificate.read_text(), handshake(network.at(cluster.peer_ip[name]), files))

    def openssl_verifies_a_node(self, network):
        cluster = NamedCluster(network, "tls", "dynamo").start("--peer-client-cert-auth").serves()
        address = network.at(cluster.peer_ip["a"])
        said = handshake(address, cluster.identities["b"], "-verify_hostname", "a")
        for expected in "Verification: OK", "Verified peername: a", "TLSv1.3":
            self.assertIn(expected, said)
        self.assertIn("certificate required", run("openssl", "s_client", "-connect", address, "-ign_eof")[2])

        file = cluster.identities["a"].certificate
        certificate = file.read_text()
        file.write_text(certificate[:200])
        cluster.running["a"].says("cannot renew the certificate")
        hang_up(cluster.running["a"], "the old secret stays in use")
        self.assertIn(certificate, handshake(address, cluster.identities["b"]))

    def pods_of_an_intermediate_ca_outlast_a_bad_renewal(self, network):
        company = network.authority("company")
        ours, sibling = (Authority(network.folder / name, company) for name in ("ours", "sibling"))
        cluster = NamedCluster(network, "tls")
        cluster.identities = {name: ours.issue(f"pod-{name}", f"DNS:{name}.kv.ns.svc") for name in cluster.names}
        flags = "--peer-cert-domain", "kv.ns.svc"
        cluster.start(*flags).serves()
        self.assertEqual(round(int(cluster.info("a")["certificate_seconds_left"]) / 86400), 2)

        for name in "ab":
            wrong = sibling.issue(f"pod-{name}", f"DNS:{name}.kv.ns.svc")
            wrong.certificate.replace(cluster.identities[name].certificate)
            wrong.key.replace(cluster.identities[name].key)
        for name in "ab":
            cluster.running[name].says("its chain leads to none of the authorities")
        cluster.kill("c")
        cluster.start(*flags, names="c").serves()

    def node_is_refused(self, network, flaw):
        def knows_c():
            return bulk(b"c") in cluster.ask("a", "KV", "NODES")

        cluster = NamedCluster(network, "tls", "dynamo", names="ac")
        plain = cluster.peer_ip["c"], network.port
        network.start("kv", "--name", "c", "--store", network.folder / "c", "--tcp-only", "--clients", "127.0.0.1:0",
                      "--listen", network.at(plain[0]), "--advertise", network.at("c.test"), "--engine", "dynamo",
                      "--cluster", "named").says("listens")
        network.publish("c.test", start_sidecar(network, flaw(network, cluster.authority, "c"), plain))
        cluster.start(names="a").running["a"].says(CAUSES[flaw])
        self.assertNotEqual(cluster.info("a")["failed_tls_handshakes"], "0")
        self.assertFalse(knows_c())

        network.publish("c.test", start_sidecar(network, cluster.authority.issue("c"), plain))
        until(knows_c, lambda: "a good certificate is refused too")

    def start_lock_server(self, network):
        """Returns the process of a node that has a key, and the CA of its clients."""
        authority = network.authority("clients")
        ip = network.new_ip()
        for name in "locks.test", "alias.test":
            network.publish(name, ip)
        cluster = NamedCluster(network, "tcp", names="a").start(
            "--key", network.save("key", os.urandom(32).hex()), "--coordination", network.at(ip),
            "--client-cert-auth=true", *authority.issue("server", "DNS:locks.test").for_kv("--"))
        return cluster.serves().running["a"], authority

    def lock(self, network, *credentials, host="locks.test"):
        return network.run("coordinate", "--raft", network.at(host), *credentials, *LOCK)

    def lock_client_needs_a_certificate_and_no_key(self, network):
        server, authority = self.start_lock_server(network)
        client = authority.issue("client")
        self.assert_ends(self.lock(network, *client.for_coordinate()), 0, "acquired")
        self.assert_ends(self.lock(network, *client.for_coordinate(), host="alias.test"), 1, "does not name this host")
        self.assert_ends(self.lock(network, "--key", network.folder / "key"), 1, "TLS")
        self.assert_ends(self.lock(network), 1, "TLS")

        renewed = authority.issue("server", "DNS:alias.test")
        hang_up(server, f"reloaded {renewed.certificate}")
        self.assert_ends(self.lock(network, *client.for_coordinate(), host="alias.test"), 0, "acquired")
        said = handshake(network.at(*network.records["alias.test"]), client, "-verify_hostname", "alias.test")
        self.assertIn("Verified peername: alias.test", said)

    def lock_client_is_refused(self, network, flaw):
        server, authority = self.start_lock_server(network)
        client = flaw(network, authority, "client")
        self.assertIn("alert", handshake(network.at(*network.records["locks.test"]), client, "-ign_eof"))
        server.says(CAUSES[flaw])
        self.assert_ends(self.lock(network, *client.for_coordinate()), 1, flaw.__name__)

    def bad_files_are_named(self, network):
        authority = network.authority("nodes")
        good = authority.issue("a")
        node = ("kv", "--name", "a", "--store", network.folder / "a", "--listen", "127.0.0.1:0",
                "--clients", "127.0.0.1:0")
        for field, file in (("certificate", network.folder / "absent"),
                            ("key", authority.issue("b").key),
                            ("key", network.save("exposed", good.key.read_text(), 0o644)),
                            ("authorities", network.save("empty", ""))):
            self.assert_ends(network.run(*node, *good._replace(**{field: file}).for_kv("--peer-")), 2, str(file))


if __name__ == "__main__":
    unittest.main()
