# SPDX-License-Identifier: BSL-1.0
"""The ordinary use of redis-py. The arguments are a port, an engine, and optionally the query of the URL."""

import sys
import unittest

import redis

port, engine, *query = sys.argv[1:]
client = redis.from_url(f"redis://127.0.0.1:{port}{''.join(query)}")
check = unittest.TestCase()

check.assertTrue(client.set("colour", "red", ex=1000))
check.assertIn(client.ttl("colour"), range(900, 1001))
check.assertEqual(client.mget("colour", "nothing"), [b"red", None])
check.assertEqual(client.sadd("fruit", "fig", "plum"), 2)
check.assertEqual(client.smembers("fruit"), {b"fig", b"plum"})
check.assertEqual(client.info()["engine"], engine)
check.assertEqual(client.config_get("appendonly"), {"appendonly": "yes"})
check.assertEqual(client.command()["get"]["arity"], 2)

# A pipeline is a transaction unless it is told otherwise.
transaction = client.pipeline().incr("n").expire("n", 1000).get("n")
if engine == "raft":
    check.assertEqual(transaction.execute(), [1, True, b"1"])
    check.assertEqual(client.delete("n"), 1)
else:
    check.assertRaisesRegex(redis.ResponseError, "engine raft", transaction.execute)
check.assertRaisesRegex(redis.ResponseError, "unknown command", client.pipeline().incr("n").lpush("list", "a").execute)
check.assertRaisesRegex(redis.ResponseError, "WATCH is not", client.transaction, lambda p: p.incr("n"), "n")
check.assertRaisesRegex(redis.ResponseError, "WATCH", client.pipeline().incr("n").execute)
check.assertIsNone(client.get("n"))
check.assertEqual(client.pipeline().incr("n").execute(), [1])

value = b"x" * 100_000
pipeline = client.pipeline(transaction=False)
for _ in range(200):
    pipeline.set("large", value).get("large")
check.assertTrue(pipeline.execute() == [True, value] * 200)

check.assertEqual(set(client.scan_iter(count=1)), {b"colour", b"fruit", b"n", b"large"})
check.assertEqual(list(client.scan_iter(match="*r*", _type="set")), [b"fruit"])

# The limits that docs/kv.md names.
lock = client.lock("lock", timeout=1000)
if engine == "raft":
    check.assertTrue(lock.acquire())
    check.assertRaisesRegex(redis.ResponseError, "unknown command 'EVALSHA'", lock.release)
else:
    check.assertRaisesRegex(redis.ResponseError, "engine raft", lock.acquire)
print("passed")
