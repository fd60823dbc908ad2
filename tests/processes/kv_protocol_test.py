# SPDX-License-Identifier: BSL-1.0
"""Transactions, RESP3 and SCAN of examples/kv, and the same commands on a real redis-server.

COTERIE_TEST_SEED repeats the random commands.
"""

import contextlib
import os
import random
import re
import shutil
import subprocess
import tempfile
import unittest

import nodes
from kv_server import OK, Connection, Server, bulk, wait_until

SEED = int(os.environ.get("COTERIE_TEST_SEED", random.randrange(2**32)))
QUEUED = b"+QUEUED\r\n"
NIL = b"$-1\r\n"

# Each set has at most one member, because the order of members is not specified.
COMMANDS = ["GET a", "GET b", "GET s", "SET a 1", "SET b x", "SET a 2 XX", "SET b y NX", "SETNX a 3", "INCR a",
            "INCR b", "INCRBY a x", "SET a 1 NX XX", "SET a 1 EX 0", "MSET a 5 b", "MSET a 5 b 6", "MGET a s b",
            "DEL a b", "DEL s", "EXISTS a s", "TYPE s", "TTL a", "SADD s m", "SREM s m", "SMEMBERS s", "SMEMBERS a",
            "SISMEMBER s m", "SCARD s", "PING", "PING a b", "ECHO e", "SELECT 0", "CLIENT GETNAME", "CLIENT SETNAME n",
            "CONFIG GET save", "CONFIG GET nothing", "COMMAND INFO nothing", "COMMAND DOCS nothing", "INFO nothing",
            "UNWATCH"]
REFUSED = ["NOTHING a", "GET", "CLIENT NOTHING", "ECHO", "EXEC now", "DISCARD now", "MULTI now", "WATCH"]


def scan(client, *options):
    """Returns the keys of a whole scan, sorted. No key may contain a line break."""
    keys, cursor = [], b"0"
    while True:
        lines = client.ask("SCAN", cursor, *options).split(b"\r\n")
        keys += lines[5::2]
        if (cursor := lines[2]) == b"0":
            return sorted(keys)


class BothEngines:
    @classmethod
    def setUpClass(cls):
        cls.server = Server.alone(cls.addClassCleanup, cls.engine)

    def setUp(self):
        self.client = self.server.connect()
        self.client.pipeline(["DEL a b n s", "SET k 1"])

    def assert_nothing_done(self):
        self.assertEqual(self.client.pipeline(["GET k", "GET n"]), [bulk(b"1"), NIL])

    def test_a_transaction_that_is_given_up_does_nothing(self):
        for end, reply in ("DISCARD", OK), ("RESET", b"+RESET\r\n"):
            self.assertEqual(self.client.pipeline(["MULTI", "DEL k", end]), [OK, QUEUED, reply])
            self.assertEqual(self.client.ask("EXEC"), b"-ERR EXEC without MULTI\r\n")
            self.assert_nothing_done()
        other = self.server.connect()
        self.assertEqual(other.pipeline(["MULTI", "DEL k", "QUIT"]), [OK, QUEUED, OK])
        self.assert_nothing_done()

    def test_each_refusal_in_a_transaction_aborts_it(self):
        for refused in ["LPUSH l x", "GET", "SET k 2 GET", "EXPIRE k 10 NX", "SELECT 1", "CLIENT NOTHING", "SCAN 0",
                        "KV REPAIR", "WATCH k", ("SET", "k", b"x" * (2**20 + 1)), ("DEL", *["k"] * 2**16)]:
            for commands in ["INCR n", refused], [refused, "INCR n"]:
                with self.subTest(refused[:2] if isinstance(refused, tuple) else refused):
                    replies = self.client.pipeline(["MULTI", *commands, "EXEC"])
                    self.assertRegex(replies[1 + commands.index(refused)], b"^-ERR ")
                    self.assertRegex(replies[-1], b"^-EXECABORT ")
                    if refused == "SELECT 1":
                        self.assertEqual(self.client.ask("SELECT", 0), OK)
                    self.assert_nothing_done()

    def test_a_transaction_above_the_limit_does_nothing(self):
        replies = self.client.pipeline(["MULTI", *[("SET", "k", b"x" * 2**20)] * 9, "INCR n", "EXEC"])
        self.assertRegex(replies[-1], b"^-EXECABORT .*too large a transaction")
        self.assert_nothing_done()

    def test_a_transaction_does_not_run_without_the_watch_that_it_asked_for(self):
        replies = self.client.pipeline(["WATCH k", "GET k", "MULTI", "DEL k", "EXEC"])
        self.assertRegex(replies[0], b"^-ERR WATCH is not supported")
        self.assertRegex(replies[-1], b"^-EXECABORT .*WATCH")
        self.assert_nothing_done()
        for before in [], ["WATCH k", "UNWATCH"], ["WATCH k", "MULTI", "DISCARD"], ["WATCH k", "RESET"]:
            self.assertEqual(self.client.pipeline([*before, "MULTI", "GET k", "EXEC"])[-1], b"*1\r\n" + bulk(b"1"))

    def test_one_command_on_one_key_is_a_transaction(self):
        self.assertEqual(self.client.pipeline(["MULTI", "PING", "INCR n", "EXEC"])[-1], b"*2\r\n+PONG\r\n:1\r\n")

    def test_resp3_has_nulls_sets_and_maps(self):
        self.assertRegex(self.client.ask("HELLO", 3), rb"(?s)^%7\r\n.*proto\r\n:3\r\n")
        self.client.pipeline([("SET", "a", "$-1\r\n"), "SADD s m"])
        self.assertEqual(self.client.pipeline(["GET n", "SMEMBERS s", "MGET n a", "SMEMBERS n", "GET a"]),
                         [b"_\r\n", b"~1\r\n" + bulk(b"m"), b"*2\r\n_\r\n" + bulk(NIL), b"~0\r\n", bulk(NIL)])
        self.assertRegex(self.client.ask("KV", "STATUS"), b"^%")
        self.assertRegex(self.client.ask("INFO"), rb"^=\d+\r\ntxt:# Server")
        self.assertEqual(self.client.pipeline(["HELLO 2", "GET n", "HELLO 3", "RESET", "GET n"])[1::3], [NIL, NIL])


class Dynamo(BothEngines, unittest.TestCase):
    engine = "dynamo"

    def test_what_is_not_atomic_is_refused_whole(self):
        for commands in ["INCR n", "INCR n"], ["INCR n", "GET k"], ["MSET k 2 n 2"], ["DEL k n"], ["MGET k n"]:
            with self.subTest(commands):
                self.assertRegex(self.client.pipeline(["MULTI", *commands, "EXEC"])[-1], b"^-EXECABORT .*engine raft")
                self.assert_nothing_done()


class Raft(BothEngines, unittest.TestCase):
    engine = "raft"

    def start_redis(self):
        if not shutil.which("redis-server"):
            self.skipTest("redis-server is not installed")
        port = nodes.reserve_port()
        folder = tempfile.TemporaryDirectory(prefix="coterie_")
        self.addCleanup(folder.cleanup)
        redis = subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", ""],
                                 cwd=folder.name, stdout=subprocess.DEVNULL)
        self.addCleanup(redis.wait)
        self.addCleanup(redis.kill)
        made = []

        def connects():
            with contextlib.suppress(ConnectionRefusedError):
                made.append(Connection(port))
            return made

        wait_until(connects, "redis-server listened")
        self.addCleanup(made[0].close)
        print(f"COTERIE_TEST_SEED={SEED}", flush=True)
        return made[0]

    def test_a_transaction_is_one_entry_of_the_log(self):
        def last_index():
            return int(re.search(rb"\nlast:(\d+)", self.client.ask("INFO"))[1])

        before, value = last_index(), b"x" * 1000
        replies = self.client.pipeline(["MULTI", *["GET k", ("SET", "a", value), "INCR n"] * 2000, "EXEC"])
        expected = b"".join(bulk(b"1") + OK + b":%d\r\n" % (i + 1) for i in range(2000))
        self.assertTrue(replies[-1] == b"*6000\r\n" + expected, replies[-1][:200])
        self.assertEqual(last_index(), before + 1)

    def test_random_transactions_have_the_replies_of_redis(self):
        redis, choose = self.start_redis(), random.Random(SEED)
        for protocol in 2, 3:
            commands = []
            for _ in range(150):
                body = choose.choices(COMMANDS, k=choose.randrange(6))
                if choose.random() < 0.3:
                    body.insert(choose.randint(0, len(body)), choose.choice([*REFUSED, "MULTI"]))
                commands += ["MULTI", *body, choose.choice(["EXEC"] * 5 + ["DISCARD"]), *choose.choices(COMMANDS, k=2)]
            ours, theirs = (c.pipeline([("HELLO", protocol), *commands])[1:] for c in (self.client, redis))
            for i, (our, their) in enumerate(zip(ours, theirs)):
                self.assertEqual(our, their, commands[max(i - 8, 0):i + 1])

    def test_scan_finds_the_keys_that_redis_finds(self):
        redis, choose = self.start_redis(), random.Random(SEED)
        names = {"".join(choose.choices("abcx-^]*\\", k=choose.randint(1, 4))) for _ in range(300)}
        self.client.ask("DEL", *scan(self.client))
        for client in self.client, redis:
            client.pipeline([(command, name, "m") for command, name in zip(["SET", "SADD"] * 300, names)])
        patterns = ["".join(choose.choices("abc**?[[]]^-\\", k=choose.randint(0, 6))) for _ in range(500)]
        for options in [(), ("COUNT", 1), ("TYPE", "set"), ("type", "STRING", "MATCH", "a*"), ("TYPE", "list"),
                        *(("MATCH", pattern, "COUNT", 1000) for pattern in patterns)]:
            self.assertEqual(scan(self.client, *options), scan(redis, *options), options)
        self.assertEqual(len(scan(self.client)), len(names))


if __name__ == "__main__":
    unittest.main()
