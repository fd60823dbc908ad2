# SPDX-License-Identifier: BSL-1.0
"""The recipes of docs/kv-operations.md for backups, lost disks, full disks and a lost majority, with real processes."""

import asyncio
import collections
import resource
import shutil
import signal
import socket
import unittest

import kv_operate_test
import nodes
from kv_operate_test import KV, Store, run

COORDINATE = KV.parent / "coordinate"


class Site:
    """The addresses, folders and processes of one cluster."""

    kind = Store

    def __init__(self, test, label, engine, first, *options):
        self.test = test
        self.folder = test.folder / label
        self.folder.mkdir()
        self.engine = engine
        self.first = first
        self.options = options
        self.seeds = {}  # The other nodes join through the first one.
        self.ports = collections.defaultdict(nodes.reserve_port)
        self.running = {}

    def address(self, name):
        return f"127.0.0.1:{self.ports[name]}"

    def at(self):
        return ["--at", ",".join(node.clients for node in self.running.values())]

    async def launch(self, name, *options):
        if name in self.first and name not in self.seeds:
            options += ("--nodes", ",".join(f"{n}={self.address(n)}" for n in self.first))
        else:
            options += ("--join", self.address(self.seeds.get(name, self.first[0])), "--listen", self.address(name))
        if self.engine == "raft":
            options += ("--coordination", "127.0.0.1:0")
        node = await self.kind.start(name, "--engine", self.engine, "--store", self.folder / name, *options)
        self.test.nodes.append(node)
        return node

    async def start(self, names, *options):
        for name in names:
            self.running[name] = await self.launch(name, *self.options, *options)
        await asyncio.gather(*(self.running[name].listens() for name in names))

    async def refuses(self, name, expected, *options):
        status, said = await (await self.launch(name, *options)).end()
        self.test.assertEqual(status, 2, said)
        self.test.assertIn(expected, said)

    async def stop(self, names):
        """Returns what the nodes have logged."""
        ends = await asyncio.gather(*(self.running.pop(name).stop() for name in names))
        return "".join(log for _, log in ends)

    async def lose(self, names):
        for name in names:
            await self.running.pop(name).kill()
            shutil.rmtree(self.folder / name)

    async def answers(self, name, command, expected):
        return await self.test.until(lambda: self.test.ask(self.running[name], *command.split()), [expected])

    async def shows(self, *expected):
        return await self.test.shows(self.at(), *expected)

    async def is_ready(self, names, expected="^0 ready"):
        """Waits until the exit status and the output of `kv ready` match, for each of these nodes."""
        for name in names:
            async def look():
                return "%d %s" % await run("ready", "--at", self.running[name].clients)
            await self.test.until(look, [expected])

    async def members(self, *words, status=0):
        found, said = await run("members", *words, *self.at())
        self.test.assertEqual(found, status, said)
        return said

    async def add(self, names):
        for name in names:
            await self.start(name)
            await self.members("add", name)

    async def status(self, name):
        reader, writer = await asyncio.open_connection(*self.running[name].clients.split(":"))
        writer.write(b"INFO KV\r\n")
        text = (await reader.readexactly(int((await reader.readline())[1:]))).decode()
        writer.close()
        return dict(line.split(":", 1) for line in text.splitlines() if ":" in line)

    async def reports(self, name, field, expected):
        async def look():
            return (await self.status(name)).get(field, "")
        await self.test.until(look, [expected])

    async def leader(self):
        await self.shows(r"term \d+: \w leads")
        for name in self.running:
            if (await self.status(name))["role"] == "leader":
                return name
        return await self.leader()

    async def config(self, *words):
        """Runs `coordinate config` on the coordination store, and returns its output."""
        servers = [(await self.status(name))["coordination"] for name in self.running]
        process = await asyncio.create_subprocess_exec(
            COORDINATE, "--raft", ",".join(servers), "config", *words, stdout=asyncio.subprocess.PIPE)
        return (await process.communicate())[0].decode().strip()


class Backups(kv_operate_test.OperatorTest):
    async def restore(self, engine, first, later):
        live = Site(self, "live", engine, first)
        copy = Site(self, "copy", engine, first)
        names = first + later
        await live.start(first)
        await live.answers("a", "SET colour red", "OK")
        await live.add(later)
        for name in names:
            async def book(file=live.folder / name / "nodes"):
                return file.read_text() if file.exists() else ""
            await self.until(book, [f"^{n} " for n in names])
        await live.stop(names)
        backup = shutil.copytree(live.folder, self.folder / "backup")

        with self.subTest("as a second cluster"):
            shutil.copytree(backup, copy.folder, dirs_exist_ok=True)
            spies = [socket.socket(type=socket.SOCK_DGRAM) for _ in names]
            for name, spy in zip(names, spies):
                self.enterContext(spy).bind(("127.0.0.1", live.ports[name]))
            await copy.start(names[-1])  # The other addresses of the copy do not answer yet.
            if engine == "raft":
                await copy.reports(names[-1], "elections", "^[1-9]")
            else:
                await copy.answers(names[-1], "GET colour", "^-CLUSTERDOWN")
            await copy.start(names[:-1])
            await copy.answers("a", "DEL colour", "^:1")
            await copy.stop(names)
            for spy in spies:
                self.assertRaises(BlockingIOError, spy.recv, 1, socket.MSG_DONTWAIT)
                spy.close()

        with self.subTest("in place"):
            shutil.rmtree(live.folder)
            shutil.copytree(backup, live.folder)
            await live.start(names)
            await live.answers("b", "EXISTS colour", "^:1")

    async def test_dynamo(self):
        await self.restore("dynamo", "abc", "")

    async def test_raft_with_nodes_that_no_command_line_names(self):
        await self.restore("raft", "a", "bc")

    async def test_a_folder_belongs_to_its_cluster(self):
        site = Site(self, "site", "dynamo", "ab")
        await site.start("ab", "--cluster", "live")
        await site.answers("a", "SET colour red", "OK")
        await site.stop("b")
        for options in ([], ["--cluster", "test"], ["--cluster", "test", "--rename-from", "other"]):
            await site.refuses("b", "its data belong to the cluster live", *options)

        await site.start("b", "--cluster", "test", "--rename-from", "live")
        await site.answers("b", "DEL colour", "^-CLUSTERDOWN")
        await site.stop("ab")
        await site.start("a", "--cluster", "test", "--rename-from", "live")
        await site.start("b", "--cluster", "test")
        await site.answers("b", "EXISTS colour", "^:1")


class LostDisks(kv_operate_test.OperatorTest):
    async def grow_and_lose_the_founder(self):
        site = Site(self, "site", "raft", "a")
        await site.start("a")
        await site.answers("a", "SET lock held", "OK")
        await site.config("set", "colour", "red")
        await site.add("bc")
        # Both stores go on at once, because `kv members add` has waited for the votes.
        await site.lose("a")
        await site.answers("b", "EXISTS lock", "^:1")
        return site

    async def replace_the_founder(self, site):
        await site.start("a")
        refusal = await self.ask(site.running["a"], "SET", "lock", "taken", "NX")
        self.assertRegex(refusal, "^-CLUSTERDOWN .*kv members remove a, then add a")
        await site.shows("2 of 3 voters respond", "^a .* no vote", "a has come back with an empty disk")
        self.assertIn("kv members remove a, then add a", await site.members("add", "a", status=1))
        await site.members("remove", "a")
        await site.members("add", "a")
        self.assertEqual(await self.ask(site.running["a"], "EXISTS", "lock"), ":1")
        self.assertEqual(await site.config("get", "colour"), "red")

    async def test_a_first_voter_with_an_empty_disk_is_not_reported_as_added(self):
        site = Site(self, "site", "raft", "abc")
        await site.start("abc")
        await site.answers("a", "SET lock held", "OK")
        await site.is_ready("abc")
        await site.lose("c")
        await site.start("c")
        await site.shows("c has come back with an empty disk")
        said = await site.members("add", "c", status=1)
        self.assertEqual(said.count("kv members remove c, then add c"), 1, said)
        await site.members("remove", "c")
        await site.members("add", "c")
        self.assertEqual(await self.ask(site.running["c"], "EXISTS", "lock"), ":1")

    async def test_the_founder_does_not_found_again(self):
        await self.replace_the_founder(await self.grow_and_lose_the_founder())

    async def test_members_reach_the_founder_after_they_have_joined_through_each_other(self):
        site = await self.grow_and_lose_the_founder()
        await site.stop("bc")
        site.seeds = {"b": "c", "c": "b"}
        await site.start("bc")
        await site.answers("b", "EXISTS lock", "^:1")
        await self.replace_the_founder(site)

    async def test_the_folder_of_a_cluster_of_one_joins_no_other(self):
        site = Site(self, "site", "raft", "a")
        await site.start("a")
        await site.answers("a", "SET colour red", "OK")
        await site.stop("a")
        for site.first in ("ab", "b"):  # With --nodes a,b, and with --join.
            await site.refuses("a", "its data belong to a cluster of this node alone")

        with self.subTest("once it has members, it may name them"):
            site.first = "a"
            await site.start("a")
            await site.add("b")
            await site.stop("a")
            site.seeds = {"a": "b"}
            await site.start("a")
            await site.answers("a", "EXISTS colour", "^:1")

    async def test_a_folder_without_its_coordination_store_is_refused(self):
        site = Site(self, "site", "raft", "ab")
        await site.start("ab")
        await site.answers("b", "SET colour red", "OK")
        await site.stop("b")
        shutil.rmtree(site.folder / "b" / "coordination-keys")
        for _ in range(2):
            await site.refuses("b", "coordination-keys is missing")

    async def test_status_asks_each_address(self):
        site, lone = Site(self, "site", "raft", "ab"), Site(self, "lone", "raft", "c")
        await site.start("ab")
        await lone.start("c")
        for cluster, name in ((site, "a"), (lone, "c")):
            await cluster.answers(name, "SET colour red", "OK")
        site.running = lone.running | site.running
        await site.shows("2 of 2 voters respond", "c belongs to another cluster, which c leads")

    async def test_a_second_cluster_stops_when_the_first_reaches_it(self):
        site = await self.grow_and_lose_the_founder()
        for name in "bc":
            site.running[name].send_signal(signal.SIGSTOP)
        await site.start("a")
        await site.answers("a", "SET other 1", "OK")
        address = (await site.status("a"))["coordination"].split(":")
        for name in "bc":
            site.running[name].send_signal(signal.SIGCONT)
        mistake = "founded a second cluster"
        async with asyncio.timeout(60):  # Without a pause, so that the port has no time to close later.
            while mistake not in await self.ask(site.running["a"], "GET", "other"):
                pass
        with self.assertRaises(ConnectionRefusedError):
            await asyncio.open_connection(*address)
        await site.answers("a", "GET other", f"^-CLUSTERDOWN .*{mistake}")
        await site.shows("[bc] leads", "2 of 3 voters respond", f"a has {mistake}")
        await site.answers("b", "EXISTS lock other", "^:1")
        self.assertIn(mistake, await site.members("add", "a", status=1))
        with self.assertRaises(ConnectionRefusedError):
            await asyncio.open_connection(*(await site.status("a"))["coordination"].split(":"))
        self.assertIn(mistake, await site.stop("abc"))

        await site.start("a")
        self.assertIn(mistake, await self.ask(site.running["a"], "GET", "other"))
        await site.lose("a")
        await site.start("bc")
        await site.answers("b", "EXISTS lock", "^:1")
        await self.replace_the_founder(site)

    async def test_a_majority_that_went_back_in_time_is_named(self):
        site = Site(self, "site", "raft", "abc")
        await site.start("abc")
        await site.answers("a", "SET colour red", "OK")
        await site.stop("abc")
        backup = shutil.copytree(site.folder, self.folder / "backup")
        await site.start("abc")
        for _ in range(2):  # A record holds the commit index of the one before.
            await site.answers("c", "SET shape round", "OK")
        await site.lose("ab")
        await site.stop("c")
        for name in "ab":
            (backup / name).rename(site.folder / name)
        await site.start("ab")
        await site.answers("a", "SET colour green", "OK")
        await site.start("c")
        await site.shows("^c refuses its leader")

        # The survivor of the majority has the higher term, and lacks the writes of c.
        await site.stop("b")
        await site.reports("c", "waits.log_reverted", "^[ab]$")
        said = await site.members("force", "c", "--accept-data-loss", status=1)
        self.assertRegex(said, "keys on c, and .* keys on a; stop the nodes whose data is to be lost")
        await site.stop("a")
        await site.members("force", "c", "--accept-data-loss")
        await site.answers("c", "EXISTS colour shape", "^:2")
        self.assertNotIn("gets them again", await site.stop("c"))

    async def test_a_folder_that_went_back_in_time_is_named(self):
        site = Site(self, "site", "raft", "abc")
        await site.start("abc")
        leader = await site.leader()
        follower = "abc".replace(leader, "")[0]
        await site.answers(follower, "SET colour red", "OK")
        await site.stop(follower)
        older = shutil.copytree(site.folder / follower, self.folder / "older")
        await site.start(follower)
        await site.answers(follower, "SET size 7", "OK")
        await site.reports(leader, f"lag.{follower}", "^0$")
        await site.lose(follower)
        older.rename(site.folder / follower)
        await site.start(follower)
        await site.shows(f"{follower} came back with a shorter log")
        await site.answers(follower, "EXISTS colour size", "^:2")


class LostMajority(kv_operate_test.OperatorTest):
    async def test_a_survivor_goes_on_alone(self):
        site = Site(self, "site", "raft", "abc")
        await site.start("abc")
        await site.answers("a", "SET colour red", "OK")
        await site.config("set", "size", "7")
        survivor = await site.leader()
        dead, healthy = "abc".replace(survivor, "")
        force = ("force", survivor, "--accept-data-loss")
        self.assertIn("a majority responds", await site.members(*force, status=1))

        with self.subTest("a healthy node is not removed beside a dead one"):
            await site.running.pop(dead).kill()
            self.assertIn(f"{dead} does not respond", await site.members("remove", healthy, status=1))
            self.assertEqual(await self.ask(site.running[survivor], "SET", "shape", "round"), "+OK")

        await site.lose(healthy)
        self.assertIn("--accept-data-loss", await site.members("force", survivor, status=2))
        await site.members(*force)
        self.assertEqual(await self.ask(site.running[survivor], "EXISTS", "colour", "shape"), ":2")
        self.assertEqual(await site.config("get", "size"), "7")

        with self.subTest("a node that comes back with its old folder stops nobody"):
            await site.start(dead)
            await site.shows(f"{survivor} leads", f"{dead} belongs to another cluster")
            self.assertIn("another cluster", await site.members("add", dead, status=1))
            self.assertEqual(await self.ask(site.running[survivor], "SET", "colour", "blue"), "+OK")

        await site.lose(dead)
        await site.add(dead + healthy)
        await site.shows("3 of 3 voters respond")


class FirstStart(kv_operate_test.OperatorTest):
    async def test_dynamo_says_that_it_starts(self):
        site = Site(self, "site", "dynamo", "abc")
        await site.start("abc")
        for command in ("GET colour", "SET colour red"):
            reply = await self.ask(site.running["a"], *command.split())
            self.assertRegex(reply, r"^(-CLUSTERDOWN nodes are starting|\$-1|\+OK)")
        await site.answers("a", "SET colour red", "OK")


class FullDisks(kv_operate_test.OperatorTest):
    async def test_raft_names_a_full_disk(self):
        site = Site(self, "site", "raft", "ab")
        await site.start("ab")
        await site.answers("a", "SET colour red", "OK")
        with site.running["b"].limited(resource.RLIMIT_FSIZE, 1):
            await site.answers("a", "SET colour blue", "^-TIMEOUT .*the disk of b is full")
            await site.shows("^the disk of b is full")
        await site.answers("a", "SET colour green", "OK")
        await site.reports("b", "full_disks", "^$")
        self.assertRegex(await site.stop("b"), "the disk is full(.|\n)*stores writes again")

    async def test_dynamo_names_a_full_disk(self):
        site = Site(self, "site", "dynamo", "ab")
        await site.start("ab")
        await site.answers("a", "SET colour red", "OK")
        with site.running["b"].limited(resource.RLIMIT_FSIZE, 1):
            await site.answers("a", "SET colour blue", "^-TIMEOUT .*the disk of b is full")
        await site.answers("a", "SET colour green", "OK")

    async def test_a_node_is_not_removed_beside_a_full_one(self):
        site = Site(self, "site", "raft", "abc")
        await site.start("abc")
        leader = await site.leader()
        full, healthy = "abc".replace(leader, "")
        await site.answers(full, "SET colour red", "OK")
        with site.running[full].limited(resource.RLIMIT_FSIZE, 1):
            await site.answers(leader, "SET colour blue", "OK")
            await site.shows(f"^the disk of {full} is full")
            self.assertIn(f"the disk of {full} is full", await site.members("remove", healthy, status=1))
            await site.members("remove", full)


if __name__ == "__main__":
    unittest.main()
