# SPDX-License-Identifier: BSL-1.0
"""Clients of examples/kv that read their replies late, slowly or never."""

import select
import socket
import threading
import unittest

import nodes
from kv_server import OK, Server, bulk, request, wait_until

LARGE = b"x" * 1_000_000
ECHO = request("ECHO", LARGE)


class Pipelines(unittest.TestCase):
    def setUp(self):
        self.server = Server.alone(self.addCleanup, "raft")
        self.client = self.server.connect()
        self.assertEqual(self.client.ask("SET", "large", LARGE), OK)

    def assert_reads_large(self, client, count):
        for i in range(count):
            self.assertTrue(client.read() == bulk(LARGE), f"reply {i} differs")

    def stall(self, count):
        """Connects clients that all ask for 32 MB at once, and read nothing. Returns their sockets."""
        stalled = [self.server.connect().socket for _ in range(count)]
        for each in stalled:
            each.sendall(request("MGET", *["large"] * 32))
        return stalled

    def wait_for_replies(self, sockets):
        for each in sockets:
            self.assertTrue(select.select([each], [], [], nodes.PATIENCE)[0])

    def wait_for_clients(self, count):
        wait_until(lambda: b"connected_clients:%d\r" % count in self.client.ask("INFO", "clients"),
                   f"{count} clients were left")

    def test_a_client_may_send_a_whole_pipeline_before_it_reads(self):
        values = [b"%10000d" % i for i in range(2000)]
        commands = [command for value in values for command in (("SET", "k", value), ("GET", "k"))]
        self.assertTrue(self.client.pipeline(commands) == [reply for value in values for reply in (OK, bulk(value))])

    def test_a_client_may_end_its_side_before_it_reads(self):
        for end in b"", request("QUIT") + ECHO[:10]:
            client = self.server.connect()
            client.socket.sendall(ECHO * 30 + end)
            if not end:
                client.socket.shutdown(socket.SHUT_WR)
            self.assert_reads_large(client, 30)
            self.assertEqual(client.stream.read(), OK if end else b"")
        self.wait_for_clients(1)

    def test_a_pipeline_above_the_limit_ends_its_connection(self):
        flooding = self.server.connect().socket
        with self.assertRaises(ConnectionError):
            for _ in range(300):
                flooding.sendall(ECHO)
        self.wait_for_clients(1)

    def test_a_client_that_reads_meanwhile_has_no_limit(self):
        sender = threading.Thread(target=self.client.socket.sendall, args=[ECHO * 300])
        sender.start()
        self.assert_reads_large(self.client, 300)
        sender.join()

    def test_a_client_that_leaves_with_unread_replies_is_forgotten(self):
        leaving = self.server.connect()
        leaving.socket.sendall(ECHO * 30)
        leaving.close()
        self.wait_for_clients(1)

    def test_clients_that_never_read_do_not_displace_a_new_one(self):
        self.wait_for_replies(self.stall(40))
        self.assertEqual(len(self.client.ask("MGET", *["large"] * 60)), 5 + 60 * len(bulk(LARGE)))
        self.assertLess(self.server.peak_memory(), 2**30)

    def test_clients_that_never_read_do_not_displace_one_that_reads(self):
        self.client.socket.sendall(request("MGET", *["large"] * 60))
        self.assertEqual(self.client.stream.readline(), b"*60\r\n")
        self.assert_reads_large(self.client, 15)
        # The node is busy with these for a long time, during which this client empties its socket.
        self.stall(40)
        self.assert_reads_large(self.client, 45)

    def test_clients_that_never_read_do_not_displace_one_that_still_sends(self):
        for _ in range(4):
            self.client.socket.sendall(ECHO * 20)
            self.wait_for_replies(self.stall(4))
        self.assert_reads_large(self.client, 80)

    def test_clients_that_only_send_do_not_displace_a_pipeline(self):
        for _ in range(8):
            self.server.connect().socket.sendall(ECHO * 50)
        self.client.socket.sendall(ECHO * 80)
        self.assert_reads_large(self.client, 80)


class SlowReaders(unittest.TestCase):
    def check_all_get_their_replies(self, *options: str) -> None:
        """The replies are 320 MB, which is more than a node holds for its clients."""
        server = Server(self.addCleanup, "--listen", "127.0.0.1:0", *options).ready()
        values = [b"%1000000d" % key for key in range(5)]
        clients = [server.connect() for _ in range(10)]
        for key, value in enumerate(values):
            self.assertEqual(clients[0].ask("SET", key, value), OK)
        for number, client in enumerate(clients):
            client.ask("HELLO", 2 + number % 2)
            client.ask("GET", "missing")  # Now the node expects short replies.
        for number, client in enumerate(clients):
            reads = b"".join(request("GET", i % 5) + request("EXISTS", f"n{number}") for i in range(32))
            client.socket.sendall(reads + request("INCR", f"n{number}") + request("GET", f"n{number}"))
        for client in clients:
            self.assertTrue(select.select([client.socket], [], [], nodes.PATIENCE)[0])
        for client in clients:
            for i in range(32):
                self.assertTrue([client.read(), client.read()] == [bulk(values[i % 5]), b":0\r\n"], f"pair {i} differs")
            self.assertEqual([client.read(), client.read()], [b":1\r\n", bulk(b"1")])

    def test_raft(self) -> None:
        self.check_all_get_their_replies("--engine", "raft")

    def test_raft_on_disk(self) -> None:
        self.check_all_get_their_replies("--engine", "raft", "--state-on-disk")

    def test_dynamo(self) -> None:
        self.check_all_get_their_replies("--engine", "dynamo")


if __name__ == "__main__":
    unittest.main()
