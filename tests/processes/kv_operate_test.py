# SPDX-License-Identifier: BSL-1.0
"""What an operator does with examples/kv: `kv status`, `kv members` and `kv repair`, with real processes."""

import asyncio
import contextlib
import re
import signal
import time
import unittest

import nodes
from links import Network, PublicNetwork

KV = nodes.PROGRAMS.parents[1] / "examples/bin/kv"
KEY = "5f1d0b8f64b5a3c2e7986a1b0c4d3e2f5f1d0b8f64b5a3c2e7986a1b0c4d3e2f"


async def run(*words):
    """Runs a command of kv. Returns: its status, and what it printed."""
    process = await asyncio.create_subprocess_exec(
        KV, *words, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT)
    try:
        said, _ = await asyncio.wait_for(process.communicate(), 2 * nodes.PATIENCE)
    finally:
        if process.returncode is None:
            process.kill()
    return process.returncode, said.decode()


class Store(nodes.Node):
    """A process of kv that listens at free ports."""

    clients = None

    @staticmethod
    def command(name):
        return [KV, "--name", name, "--clients", "127.0.0.1:0", "--log-level", "error"]

    def read_line(self, line):
        if found := re.search(r"for clients at (\S+), and for nodes at \S+:(\d+);", line):
            self.clients = found[1]
            self.port = int(found[2])


class OperatorTest(nodes.NodeTest):
    """A test that starts nodes of kv and asks them."""

    async def run_node(self, name, *options, port=0):
        node = await Store.start(name, "--listen", f"127.0.0.1:{port}", "--store", self.folder / name, *options)
        self.nodes.append(node)
        await node.listens()
        return node

    def secret(self, name, text):
        file = self.folder / name
        file.write_text(text)
        file.chmod(0o600)
        return file

    async def ask(self, node, *words):
        """The first line of the answer of a node."""
        host, _, port = node.clients.rpartition(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        writer.write((" ".join(words) + "\r\n").encode())
        answer = await asyncio.wait_for(reader.readline(), nodes.PATIENCE)
        writer.close()
        return answer.decode().strip()

    async def shows(self, at, *expected):
        """Waits until `kv status` has all of these in its lines."""
        async def look():
            return (await run("status", *at))[1]
        return await self.until(look, expected)

    async def until(self, question, expected):
        """Asks again until the answer has all of these texts."""
        end = time.monotonic() + nodes.PATIENCE
        while True:
            answer = await question()
            if all(re.search(text, answer, re.MULTILINE) for text in expected):
                return answer
            if time.monotonic() > end:
                self.fail(f"expected {expected} in vain in:\n{answer}")
            await asyncio.sleep(0.1)

    async def count_on(self, node, key):
        """Adds to a number until the node goes away. Returns: how often it has answered."""
        host, _, port = node.clients.rpartition(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        answers = 0
        with contextlib.suppress(ConnectionError):
            while True:
                writer.write(b"INCR " + key.encode() + b"\r\n")
                if not (answer := await asyncio.wait_for(reader.readline(), nodes.PATIENCE)):
                    break
                answers += 1
                self.assertEqual(answer, b":%d\r\n" % answers)
        writer.close()
        return answers


class Operators(OperatorTest):
    async def test_members_of_raft(self):
        a = await self.run_node("a", "--nodes", "a", "--engine", "raft", "--coordination", "127.0.0.1:0")
        at = ["--at", a.clients]
        seed = ["--join", f"127.0.0.1:{a.port}"]
        await self.until(lambda: self.ask(a, "SET", "colour", "red"), ["OK"])

        with self.subTest("a node that does not run is not added"):
            status, said = await run("members", "add", "b", *at)
            self.assertEqual((status, said), (1, "kv: b: expected a node that runs; start it by kv --name b --join "
                                                 "HOST:PORT\n"))

        with self.subTest("nodes are added"):
            others = {name: await self.run_node(name, *seed) for name in "bc"}
            await self.shows(at, r"\bb +alive .* no member", r"\bc +alive .* no member")
            status, said = await run("members", "add", "b", *at)
            self.assertEqual((status, said.splitlines()[-1]), (0, "b is a member; the voters are a b"))
            await self.shows(["--at", others["b"].clients], r"\bc +alive")
            status, said = await run("members", "add", "c", "--at", others["b"].clients)
            self.assertEqual(status, 0, said)
            self.assertIn("c is a member; the voters are a b c\n", said)
            await self.shows(at, "a leads", "3 of 3 voters respond; a majority is 2")
            await self.until(lambda: self.ask(others["c"], "EXISTS", "colour"), ["^:1"])

        with self.subTest("a node that is stopped answers what it has begun, and begins nothing else"):
            d = await self.run_node("d", *seed)
            await self.shows(at, r"\bd +alive .* no member")
            self.assertEqual((await run("members", "add", "d", *at))[0], 0)
            await self.until(lambda: self.ask(d, "EXISTS", "colour"), ["^:1"])
            keys = [f"count{i}" for i in range(20)]
            counts = asyncio.gather(*(self.count_on(d, key) for key in keys))
            await self.until(lambda: self.ask(a, "EXISTS", *keys), ["^:20"])
            a.send_signal(signal.SIGSTOP)  # the leader: now all of them wait
            await asyncio.sleep(0.1)
            d.send_signal(signal.SIGTERM)
            await asyncio.sleep(0.1)
            a.send_signal(signal.SIGCONT)
            self.assertEqual(await d.end(), (0, ""))
            for key, count in zip(keys, await counts):
                self.assertEqual(await self.ask(a, "INCR", key), f":{count + 1}")
            self.assertEqual((await run("members", "remove", "d", *at))[0], 0)

        with self.subTest("a name that nobody knows is not removed"):
            self.assertEqual(await run("members", "remove", "zz", *at),
                             (2, "kv: zz: expected a member; the voters are a b c\n"))

        with self.subTest("another one leads"):
            status, said = await run("members", "transfer", "b", *at)
            self.assertEqual(status, 0, said)
            self.assertTrue(said.endswith("b leads\n"), said)
            await self.shows(at, "^coordination: b leads")

        with self.subTest("the leader is removed"):
            status, said = await run("members", "remove", "b", *at)
            self.assertEqual(status, 0, said)
            self.assertTrue(said.endswith("b is no longer a member, so you can stop it; the voters are a c\n"), said)
            self.assertEqual(await others["b"].stop(), (0, ""))
            await self.shows(at, "^coordination: [ac] leads")

        with self.subTest("a member that is stopped does not hold up the others"):
            others["c"].send_signal(signal.SIGSTOP)
            await self.shows(at, r"\bc +\w+ .* voter", "1 of 2 voters respond; a majority is 2",
                                                          "c does not respond: .*timed out")
            others["c"].send_signal(signal.SIGCONT)
            await self.until(lambda: self.ask(a, "SET", "colour", "blue"), ["OK"])

    async def test_the_highest_priority_leads_both_logs(self):
        first = await self.run_node("a", "--engine", "raft", "--coordination", "127.0.0.1:0")
        at = ["--at", first.clients]
        await self.run_node("b", "--join", f"127.0.0.1:{first.port}", "--priority", "1")
        await self.shows(at, r"\bb +alive .* no member")
        self.assertEqual((await run("members", "add", "b", *at))[0], 0)
        await self.shows(at, r"\bb +alive .* leader", "^coordination: b leads")

    async def test_members_find_each_other_again(self):
        """Those that came later are named by no command line, and the first node has gone for ever."""
        serves = ["--coordination", "127.0.0.1:0"]
        first = await self.run_node("a", "--nodes", "a", "--engine", "raft")
        others = {}
        for name in "bc":
            others[name] = await self.run_node(name, "--join", f"127.0.0.1:{first.port}")
            await self.shows(["--at", first.clients], rf"\b{name} +alive .* no member")
            self.assertEqual((await run("members", "add", name, "--at", first.clients))[0], 0)
        self.assertEqual((await run("members", "remove", "a", "--at", others["b"].clients))[0], 0)
        await self.until(lambda: self.ask(others["b"], "SET", "colour", "red"), ["OK"])
        for node in (first, *others.values()):
            self.assertEqual(await node.stop(), (0, ""))
        again = [await self.run_node(name, "--join", f"127.0.0.1:{first.port}", *serves, port=node.port)
                 for name, node in others.items()]
        await self.until(lambda: self.ask(again[0], "EXISTS", "colour"), ["^:1"])
        await self.shows(["--at", again[0].clients], "^coordination: [bc] leads")

    async def test_a_founder_on_a_free_port_finds_its_members_again(self) -> None:
        """Its command line names no other node, and its members call the port that it had before."""
        first = await self.run_node("a", "--engine", "raft")
        await self.run_node("b", "--join", f"127.0.0.1:{first.port}")
        await self.shows(["--at", first.clients], r"\bb +alive .* no member")
        self.assertEqual((await run("members", "add", "b", "--at", first.clients))[0], 0)
        self.assertEqual((await first.stop())[0], 0)
        again = await self.run_node("a", "--engine", "raft")
        await self.until(lambda: self.ask(again, "SET", "colour", "red"), ["OK"])

    async def test_members_add_shows_the_bytes_of_a_snapshot_and_outlasts_a_pause(self) -> None:
        network = PublicNetwork("ab", seed=1)
        await network.open()
        self.addAsyncCleanup(network.close)

        async def start(name: str, *options: str) -> Store:
            node = await self.run_node(name, "--engine", "raft", "--state-on-disk", "--advertise",
                                       network.doors[name].address, *options)
            network.ports[name] = node.port
            return node

        a = await start("a")
        at = ["--at", a.clients]
        await self.until(lambda: self.ask(a, "SET", "colour", "red"), ["OK"])
        # The log is compacted after 16 MiB. The keys repeat, so the state has 5 MB.
        host, _, port = a.clients.rpartition(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        for i in range(250):
            writer.write(b"*3\r\n$3\r\nSET\r\n$2\r\n%02d\r\n$100000\r\n%s\r\n" % (i % 50, b"v" * 100000))
            self.assertEqual(await asyncio.wait_for(reader.readline(), nodes.PATIENCE), b"+OK\r\n")
        writer.close()
        b = await start("b", "--join", network.doors["a"].address)
        await self.shows(at, r"\bb +alive .* no member")

        link = network.link("a", "b")
        link.delay, link.most_bytes = 0.02, 8192
        adding = asyncio.create_task(run("members", "add", "b", *at))
        await self.shows(at, r"^b gets a snapshot: 0\.[5-9] MB so far|^b gets a snapshot: [1-9]")
        b.send_signal(signal.SIGSTOP)
        await self.shows(at, r"^b +dead ")
        # A look at the cluster takes a second now, so the command has seen the same after two more.
        for _ in range(2):
            await run("status", *at)
        b.send_signal(signal.SIGCONT)
        link.mend()
        status, said = await adding
        self.assertIn("waits: b does not respond\n", said)
        self.assertEqual((status, said.splitlines()[-1]), (0, "b is a member; the voters are a b"))
        shown = [float(x) for x in re.findall(r"waits: b gets a snapshot: ([\d.]+) MB so far", said)]
        self.assertGreater(len(set(shown)), 1, said)
        self.assertEqual(shown, sorted(shown))
        await self.until(lambda: self.ask(b, "EXISTS", "colour", "49"), ["^:2"])
        self.assertNotIn("snapshot", (await run("status", *at))[1])

    async def test_repair_of_dynamo_with_secrets(self):
        network = Network("abc", seed=1)
        await network.open()
        self.addAsyncCleanup(network.close)
        password = self.secret("password", "open sesame\n")
        secrets = ["--password", password, "--key", self.secret("key", KEY)]

        async def start(name):
            links = {b: link.address for (a, b), link in network.links.items() if a == name}
            first = ",".join(f"{b}={links[b]}" if b in links else b for b in "abc")
            node = await self.run_node(name, "--nodes", first, "--engine", "dynamo", "--cluster", "test", *secrets)
            network.ports[name] = node.port
            return node

        a, b, c = [await start(name) for name in "abc"]
        at = ["--at", a.clients]
        with self.subTest("without the password"):
            self.assertEqual(await self.ask(a, "GET", "colour"), "-NOAUTH Authentication required.")
            status, said = await run("status", *at)
            self.assertEqual((status, said), (1, f"kv: --at: {a.clients}: expected --password FILE with its password\n"))

        with self.subTest("with another password"):
            self.assertEqual(await run("load", *at, "--password", self.secret("other", "open barley\n")),
                             (1, f"kv: --at: {a.clients}: it has another password than --password FILE\n"))

        at += ["--password", password]
        await self.shows(at, "3 replicas of each key", "3 of 3 nodes respond", r"\ba .* 1/1", r"\bb .* 1/1")
        await c.kill()
        host, _, port = a.clients.rpartition(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        writer.write(b'AUTH "open sesame"\r\n' + b"".join(b"SET key%d %d\r\n" % (i, i) for i in range(100)))
        for _ in range(101):
            self.assertEqual(await asyncio.wait_for(reader.readline(), nodes.PATIENCE), b"+OK\r\n")
        writer.close()
        await self.shows(at, "2 of 3 nodes respond", "c does not respond")
        with self.subTest("without one of the nodes"):
            status, said = await run("repair", *at)
            self.assertEqual(status, 1, said)
            self.assertIn("not all replicas were compared; start c, and call kv repair again", said)

        c = await start("c")
        await self.shows(at, "3 of 3 nodes respond")
        status, said = await run("repair", *at)
        self.assertEqual(status, 0, said)
        self.assertTrue(said.endswith("all ranges are complete\n"), said)
        await self.shows(at, r"\bc +alive .* 100$")


if __name__ == "__main__":
    unittest.main()
