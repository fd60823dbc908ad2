# SPDX-License-Identifier: BSL-1.0
"""How processes of kv stop, and when they are ready."""

import asyncio
import resource
import unittest

import kv_operate_test
from kv_operate_test import KV, Store, run
from kv_recovery_test import Site
from kv_server import request


class LoggingStore(Store):
    @staticmethod
    def command(name):
        return [KV, "--name", name, "--clients", "127.0.0.1:0"]


class LifeCycle(kv_operate_test.OperatorTest):
    async def cluster(self, engine, names, *options):
        site = Site(self, engine, engine, names, *options)
        site.kind = LoggingStore
        await site.start(names)
        await site.is_ready(names)
        await site.answers(names[0], "SET colour red", "OK")
        return site

    async def stop(self, site, names):
        """Returns the logs of the nodes, which must leave nothing behind."""
        ends = await asyncio.gather(*(site.running.pop(name).stop() for name in names))
        for status, log in ends:
            self.assertEqual(status, 0, log)
            self.assertNotIn("stops before it is done", log)
        return "".join(log for _, log in ends)

    async def stop_under_load(self, site, name):
        """Each command that was applied must have got its result."""
        other = min(set(site.running) - {name})
        keys = [f"count{i}" for i in range(5)]
        counts = asyncio.gather(*(self.count_on(site.running[name], key) for key in keys))
        await site.answers(other, "EXISTS " + " ".join(keys), "^:5")
        log = await self.stop(site, name)
        for key, count in zip(keys, await counts):
            self.assertEqual(await site.answers(other, f"INCRBY {key} 0", "^:"), f":{count}")
        await site.shows(rf"^{name} +left")
        return log


class Stop(LifeCycle):
    async def test_a_leader_hands_over_both_logs(self):
        site = await self.cluster("raft", "abc")
        await site.members("transfer", "a")
        await site.reports("a", "coordination_leader", "^a$")
        log = await self.stop_under_load(site, "a")
        # The node has seen its successors, so nobody had to miss it first.
        for group in "keys", "coordination-keys":
            self.assertRegex(log.rpartition(f" {group}: a is the leader")[2], f" {group}: [bc] is the leader")
        await site.shows(r"term \d+: (\w) leads\n.*\ncoordination: \1 leads")
        await self.stop(site, "bc")

    async def test_dynamo_finishes_its_commands(self):
        site = await self.cluster("dynamo", "abc")
        await self.stop_under_load(site, "a")
        await self.stop(site, "bc")

    async def test_a_signal_may_follow_the_first_line(self):
        for engine in "raft", "dynamo":
            site = Site(self, engine, engine, "a")
            for _ in range(3):
                await site.start("a")
                await self.stop(site, "a")

    async def test_what_is_left_behind_is_logged(self):
        site = await self.cluster("dynamo", "a")
        with site.running["a"].limited(resource.RLIMIT_FSIZE, 1):
            await site.answers("a", "SET colour blue", "the disk of a is full")
            status, log = await site.running["a"].stop()
        self.assertEqual(status, 0, log)
        self.assertIn("stops before it is done: entries", log)


class Ready(LifeCycle):
    async def follow_the_disk(self, engine):
        site = await self.cluster(engine, "a")
        with site.running["a"].limited(resource.RLIMIT_FSIZE, 1):
            write = asyncio.create_task(self.ask(site.running["a"], "SET", "colour", "blue"))
            await site.is_ready("a", "^1 kv: not ready: .* is full")
        # A load balancer sends no further write that would show the room.
        await site.is_ready("a")
        await write
        await self.stop(site, "a")

    async def test_a_node_with_a_full_disk_is_not_ready(self):
        await asyncio.gather(self.follow_the_disk("raft"), self.follow_the_disk("dynamo"))

    async def test_dynamo_stays_ready_while_it_serves_some_keys(self):
        site = await self.cluster("dynamo", "ab", "--n", "1")
        await self.stop(site, "b")
        await site.is_ready("a")

    async def test_a_node_must_say_that_it_is_ready_and_serve_a_read(self):
        async def serve(reader, writer):
            lines = [await reader.readline() for _ in range(5)]
            replies = {b"STATUS": request("engine", "raft", "leader", "a"), b"READY": ready}
            writer.write(replies.get(lines[-1].strip(), read))
            writer.close()

        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            at = "127.0.0.1:%d" % server.sockets[0].getsockname()[1]
            for ready, read, status in [(b"+OK\r\n", b":0\r\n", 0), (b"+OK\r\n", b"-CLUSTERDOWN\r\n", 1),
                                        (b"-ERR expected KV STATUS\r\n", b":0\r\n", 1)]:
                self.assertEqual((await run("ready", "--at", at))[0], status)

    async def test_a_repair_fails_while_a_node_refuses_its_keys(self):
        async def serve(reader, writer):
            lines = [await reader.readline() for _ in range(5)]
            fields = ("name", "a", "engine", "dynamo", "nodes", "a", "awaits", "", "store_refused", refused)
            replies = {b"STATUS": request(*fields), b"NODES": request("a", "alive", at)}
            writer.write(replies.get(lines[-1].strip(), b"+OK\r\n"))
            writer.close()

        async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
            at = "127.0.0.1:%d" % server.sockets[0].getsockname()[1]
            for refused, status, text in ("0", 0, "all ranges are complete"), ("1", 1, "keys of a are refused"):
                exited, said = await run("repair", "--at", at)
                self.assertEqual(exited, status, said)
                self.assertIn(text, said)


if __name__ == "__main__":
    unittest.main()
