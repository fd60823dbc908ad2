# SPDX-License-Identifier: BSL-1.0
"""The memory that clients make a node of examples/kv hold."""

import concurrent.futures
import unittest

from kv_server import OK, Server, bulk, request, wait_until

LARGE = b"x" * 1_000_000
# The limit for the commands of all clients, and room for the rest of the process.
MOST_MEMORY = (256 + 128) * 2**20


class SlowSenders(unittest.TestCase):
    def setUp(self):
        self.server = Server.alone(self.addCleanup, "raft")

    def send_from_many(self, count, data):
        """Returns the clients when the node has taken the data of each."""
        clients = [self.server.connect() for _ in range(count)]
        with concurrent.futures.ThreadPoolExecutor(count) as pool:
            list(pool.map(lambda client: client.socket.sendall(data), clients))
        return clients

    def assert_serves_others(self):
        client = self.server.connect()
        self.assertEqual(client.ask("SET", "small", 1), OK)
        wait_until(lambda: client.ask("SET", "large", LARGE) == OK, "a large command found room")
        self.assertLess(self.server.peak_memory(), MOST_MEMORY)

    def test_unfinished_commands_above_the_limit_are_refused(self):
        command = request("EXISTS", *[LARGE] * 4)
        clients = self.send_from_many(130, command[:-10])
        self.assert_serves_others()
        replies = set()
        for client in clients:
            client.socket.sendall(command[-10:])
            replies.add(client.read())
            self.assertEqual(client.ask("PING"), b"+PONG\r\n")
        self.assertEqual(len(replies), 2)
        self.assertRegex(min(replies), b"^-BUSY .*memory.*nothing was done")
        self.assertEqual(max(replies), b":0\r\n")

    def test_open_transactions_above_the_limit_are_aborted(self):
        clients = self.send_from_many(70, request("MULTI") + request("EXISTS", LARGE) * 7)
        self.assert_serves_others()
        aborted = 0
        for client in clients:
            client.socket.sendall(request("EXEC"))
            reply = [client.read() for _ in range(9)][-1]
            if reply != b"*7\r\n" + b":0\r\n" * 7:
                self.assertRegex(reply, b"^-EXECABORT .*memory")
                aborted += 1
        self.assertIn(aborted, range(1, len(clients)))

    def test_whole_commands_above_the_limit_take_turns(self):
        # This command does not reach the engine, which has a limit of its own.
        clients = self.send_from_many(80, request("COMMAND", "DOCS", *[LARGE] * 4))
        self.assertEqual({client.read() for client in clients}, {b"*0\r\n"})
        self.assertLess(self.server.peak_memory(), MOST_MEMORY)


class LargeValues(unittest.TestCase):
    def test_a_command_with_a_short_reply_fetches_few_values_at_a_time(self):
        server = Server.alone(self.addCleanup, "dynamo")
        client = server.connect()
        self.assertEqual(client.pipeline([("SET", "large", LARGE), "GET large"]), [OK, bulk(LARGE)])
        self.assertEqual(client.ask("SET", "small", 1), OK)
        for _ in range(200):
            client.ask("GET", "small")  # Now the node expects small values.
        self.assertEqual(client.ask("EXISTS", *["large"] * 500), b":500\r\n")
        self.assertLess(server.peak_memory(), 200 * 2**20)


if __name__ == "__main__":
    unittest.main()
