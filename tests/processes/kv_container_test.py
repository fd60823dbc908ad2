# SPDX-License-Identifier: BSL-1.0
"""What docs/kv-operations.md promises: signals, secrets, the readiness check, and a start before DNS is ready."""

import os
import signal
import unittest

from coordinate_stores import until
from kv_server import OK
from mock_network import TrialTest
from named_cluster import NamedCluster, hang_up, log_of
from proxy import Proxy

KEPT = "the old secret stays in use"
LOCK = ("lock", "job", "--", "true")


def new_key():
    return os.urandom(32).hex() + "\n"


def new_key_file(network):
    return "--key", network.save("key", new_key())


def await_end(network, words, status, text="", **variables):
    """Repeats a command until it ends with this status and prints this text."""
    def ends_so():
        end = network.run(*words, **variables)
        return end[0] == status and text in end[1]

    until(ends_so, lambda: (words, network.run(*words, **variables)))


class Containers(TrialTest):
    def test_trials(self):
        self.run_trials(
            (self.keys_rotate_without_a_restart,),
            (self.password_is_reloaded,),
            (self.members_reloads_its_key,),
            (self.hangups_disturb_neither_start_nor_stop,),
            (self.readable_secrets_need_consent,),
            (self.missing_udp_is_named,),
            (self.status_needs_only_one_reachable_node,),
            (self.cluster_starts_while_dns_is_down,),
            *((self.readiness_follows_the_quorum, engine) for engine in ("raft", "dynamo")),
            *((self.commands_try_each_address, fail) for fail in (Proxy.hang, Proxy.vanish)))

    def keys_rotate_without_a_restart(self, network):
        old, new = new_key(), new_key()
        key = ("--key", network.save("key", old))
        locks = network.at(network.new_ip())
        cluster = NamedCluster(network, "udp+tcp")
        cluster.start(*key, "--coordination", locks, names="a").start(*key, names="bc").serves()
        with cluster.losing_no_write():
            for text, line in (old + new, "reloaded"), (new + old, "reloaded"), ("typo", KEPT), (new, "reloaded"):
                network.save("key", text)
                for process in cluster.running.values():
                    hang_up(process, line)
                    cluster.serves()
            # This process has never had the old key.
            cluster.kill("c")
            cluster.start(*key, names="c").serves()
        await_end(network, ("coordinate", "--raft", locks, *key, *LOCK), 0)
        await_end(network, ("coordinate", "--raft", locks, "--key", network.save("old", old), *LOCK), 1, "another key")

    def password_is_reloaded(self, network):
        file = network.save("password", "old")
        cluster = NamedCluster(network, "udp+tcp", names="a").start("--password", file, *new_key_file(network))

        def assert_only_new_works(line):
            hang_up(cluster.running["a"], line)
            self.assertEqual(cluster.ask("a", "AUTH", "new"), OK)
            self.assertRegex(cluster.ask("a", "AUTH", "old"), b"^-WRONGPASS")

        file.write_text("new")
        assert_only_new_works("reloaded")
        file.write_text("")
        assert_only_new_works(KEPT)
        file.unlink()
        assert_only_new_works(KEPT)
        os.mkfifo(file)
        assert_only_new_works(KEPT)

    def members_reloads_its_key(self, network):
        key = new_key_file(network)
        seed = network.at(network.new_ip())
        first = network.start("members", "--name", "a", "--listen", seed, *key).says(seed)
        network.save("key", new_key())
        hang_up(first, "reloaded")
        network.start("members", "--name", "newcomer", "--listen", network.at(network.new_ip()), "--join", seed, *key)
        first.says("newcomer")

    def hangups_disturb_neither_start_nor_stop(self, network):
        def hang_up_until(condition):
            until(lambda: node.popen.send_signal(signal.SIGHUP) or condition(), node.printed)

        node = network.start("kv", "--name", "a", "--engine", "raft", "--store", network.folder / "a",
                             "--nodes", "a=" + network.at("late.test"), "--clients", "127.0.0.1:0")
        node.says("unknown host; waiting")
        network.publish("late.test", network.new_ip())
        hang_up_until(lambda: "keys: a is the leader" in log_of(node))
        node.popen.terminate()
        hang_up_until(lambda: node.popen.poll() is not None)
        self.assertEqual(node.popen.returncode, 0)
        self.assertNotIn("may be lost", log_of(node), "a first start has nothing to lose")

    def readable_secrets_need_consent(self, network):
        consent = {"COTERIE_ALLOW_READABLE_SECRETS": "1"}
        key = ("--key", network.save("key", new_key(), 0o644))
        password = ("--password", network.save("password", "secret", 0o644))
        locks = network.at(network.new_ip())
        cluster = NamedCluster(network, "udp+tcp", names="a").start(*key, *password, "--coordination", locks, **consent)
        for words in (("kv", "ready", "--at", cluster.clients("a"), *password),
                      ("coordinate", "--raft", locks, *key, *LOCK)):
            self.assert_ends(network.run(*words, COTERIE_ALLOW_READABLE_SECRETS="0"), 2, "READABLE_SECRETS=1")
            await_end(network, words, 0, **consent)
        network.start("members", "--name", "a", "--listen", "127.0.0.1:0", *key, **consent).says("127.0.0.1:")

    def missing_udp_is_named(self, network):
        cluster = NamedCluster(network, "udp+tcp", passes_udp=False).start()
        cluster.running["a"].says("UDP")
        until(lambda: cluster.info("a")["peers_without_udp"] == "2", lambda: cluster.info("a"))
        await_end(network, ("kv", "status", "--at", cluster.clients("a")), 1, "\na gets no UDP from 2 of its peers")
        await_end(network, ("kv", "ready", "--at", cluster.clients("a")), 1, "--tcp-only")
        for name in cluster.names:
            cluster.kill(name)
        cluster.start("--tcp-only").serves()

    def readiness_follows_the_quorum(self, network, engine):
        def await_both(status):
            for command, refusal in ("ready", "not ready: "), ("status", "the cluster cannot serve: "):
                await_end(network, ("kv", command, "--at", cluster.clients("a")), status, refusal if status else "")

        cluster = NamedCluster(network, "udp+tcp", engine).start(names="a")
        await_both(1)
        cluster.start(names="bc").serves()
        await_both(0)
        cluster.kill("c")
        await_both(0)
        self.assert_ends(network.run("kv", "ready", "--at", cluster.clients("c")), 1, "not ready: ")
        # Both nodes still respond to the operator, but not to each other.
        for proxy in network.proxies:
            proxy.vanish()
        await_both(1)

    def status_needs_only_one_reachable_node(self, network):
        key = new_key_file(network)
        cluster = NamedCluster(network, "udp+tcp").start(*key, names="a")
        cluster.start(*key, "--password", network.save("password", "not the operator's"), names="bc")
        for line in "1 of 3 voters respond", "the cluster serves, though":
            await_end(network, ("kv", "status", "--at", cluster.clients("a")), 0, line)

    def cluster_starts_while_dns_is_down(self, network):
        cluster = NamedCluster(network, "udp+tcp")
        network.set_dns_down(True)
        cluster.start()
        self.assert_ends(network.run("kv", "ready", "--at", cluster.clients("a")), 1, "voter b has not responded")
        network.set_dns_down(False)
        cluster.serves()

    def commands_try_each_address(self, network, fail):
        cluster = NamedCluster(network, "udp+tcp", names="a").start().serves()
        dead = network.proxy((cluster.client_ip["a"], network.port))
        fail(dead)
        network.publish("kv.test", dead.ip, cluster.client_ip["a"])
        await_end(network, ("kv", "status", "--at", network.at("kv.test")), 0, "a leads")
        network.slow_down("kv.test")
        self.assert_ends(network.run("kv", "status", "--at", network.at("kv.test")), 1, "DNS does not respond")


if __name__ == "__main__":
    unittest.main()
