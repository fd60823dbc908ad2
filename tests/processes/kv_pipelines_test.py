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


if __name__ == "__main__":
    unittest.main()
