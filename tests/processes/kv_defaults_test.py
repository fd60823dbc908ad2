# SPDX-License-Identifier: BSL-1.0
"""What a node of kv does when its command line names no engine, no cluster or no key."""

import asyncio
import secrets
import shutil
import unittest

import kv_operate_test
from kv_life_cycle_test import LoggingStore
from kv_operate_test import run
from kv_recovery_test import COORDINATE, Site


class PlainSite(Site):
    """Its nodes get no --engine and no --coordination, unless a test gives them."""

    kind = LoggingStore

    def __init__(self, test, label, names, *options):
        super().__init__(test, label, None, names, *options)

    async def launch(self, name, *options):
        members = ",".join(f"{n}={self.address(n)}" for n in self.first)
        node = await self.kind.start(name, "--store", self.folder / name, "--nodes", members, *options)
        self.test.nodes.append(node)
        return node

    async def engine_of(self, name):
        return (await self.status(name))["engine"]


class Engines(kv_operate_test.OperatorTest):
    async def test_each_incr_of_a_new_cluster_has_its_own_reply(self):
        site = PlainSite(self, "new", "abc")
        await site.start("abc")
        await site.is_ready("abc")
        replies = await asyncio.gather(*(self.ask(node, "INCR", "order") for node in [*site.running.values()] * 20))
        self.assertEqual(sorted(int(reply[1:]) for reply in replies), list(range(1, 61)))

    async def test_the_options_of_dynamo_imply_it(self):
        for option, value in ("--n", "1"), ("--r", "1"), ("--w", "1"), ("--sync", "yes"):
            site = PlainSite(self, option[2:], "a", option, value)
            await site.start("a")
            self.assertEqual(await site.engine_of("a"), "dynamo")

    async def keep_engine(self, engine, other):
        site = PlainSite(self, engine, "a")
        await site.start("a", "--engine", engine)
        await site.answers("a", "SET colour red", "OK")
        # Up to 0.5.0, a power loss could take the line that names the engine.
        for loses_line in False, True:
            await site.stop("a")
            if loses_line:
                (site.folder / "a/whose").write_text("")
            await site.refuses("a", f"start it with --engine {engine}", "--engine", other)
            await site.start("a")
            self.assertEqual(await site.engine_of("a"), engine)
            await site.answers("a", "EXISTS colour", "^:1")

    async def test_a_folder_with_entries_keeps_its_engine(self):
        await asyncio.gather(self.keep_engine("dynamo", "raft"), self.keep_engine("raft", "dynamo"))

    async def follow_advice(self, flags, *wrong):
        engine = flags.split()[1]
        site = PlainSite(self, engine, "abc", "--key", self.secret(f"{engine}.key", secrets.token_hex(32)))
        await site.start("abc", *flags.split())
        await site.answers("a", "SET colour red", "OK")
        await site.lose("a")
        await site.start("a", *wrong)
        advice = f"restart it with {flags}$"
        await site.is_ready("a", f"^1 kv: not ready: a .*{advice}")
        shown = await site.shows(f"^engine {engine}", f"^a .*{advice}")
        self.assertEqual(shown.count("restart it"), 1, shown)
        self.assertRegex(await self.ask(site.running["a"], "SET", "lost", "1"), f"^-CLUSTERDOWN .*{advice}")
        await site.answers("b", "SET shape round", "OK")
        self.assertRegex(await site.stop("a"), f"(?m){advice}")
        await site.start("a", *flags.split())
        if engine == "raft":
            await site.members("remove", "a")
            await site.members("add", "a")
        await site.stop("a")
        await site.start("a")
        await site.answers("a", "EXISTS colour", "^:1")

    async def test_an_empty_node_names_the_engine_of_its_cluster_and_changes_to_it(self):
        await asyncio.gather(self.follow_advice("--engine dynamo --cluster kv"),
                             self.follow_advice("--engine raft", "--w", "1", "--cluster", "kv"))

    async def test_a_stray_raft_node_stops_no_empty_dynamo_cluster(self):
        site = PlainSite(self, "new", "abc")
        await site.start("abc", "--engine", "dynamo")
        await site.is_ready("abc")
        await site.lose("c")
        await site.start("c")
        await site.shows("^c is empty")
        await site.answers("a", "SET colour red", "OK")


class ClusterNames(kv_operate_test.OperatorTest):
    def key(self):
        return "--key", self.secret("key", secrets.token_hex(32))

    async def test_a_new_dynamo_folder_with_a_key_needs_a_name(self):
        site, key = PlainSite(self, "new", "a"), self.key()
        await site.refuses("a", "expected --cluster NAME", "--engine", "dynamo", *key)
        self.assertFalse((site.folder / "a").exists())
        # The refusal names what a node of a cluster without a name needs. Its folder then needs neither flag.
        await site.refuses("a", "--cluster kv", "--w", "1", *key)
        await site.start("a", "--engine", "dynamo", "--cluster", "kv", *key)
        await site.answers("a", "SET colour red", "OK")
        await site.stop("a")
        await site.start("a", *key)
        await site.answers("a", "EXISTS colour", "^:1")

    async def test_a_named_dynamo_cluster_takes_no_volume_without_a_name(self):
        staging = PlainSite(self, "staging", "a")
        await staging.start("a", "--engine", "dynamo")
        await staging.answers("a", "SET price test", "OK")
        await staging.stop("a")
        live = PlainSite(self, "live", "a")
        shutil.copytree(staging.folder / "a", live.folder / "a")
        await live.refuses("a", "--rename-from kv", "--cluster", "live")
        await live.start("a", "--cluster", "live", "--rename-from", "kv")
        await live.answers("a", "EXISTS price", "^:1")


class Secrets(kv_operate_test.OperatorTest):
    async def test_a_password_needs_a_secret_for_each_other_port(self):
        site = PlainSite(self, "site", "a")
        password = ("--password", self.secret("password", "secret"))
        key = self.secret("key", secrets.token_hex(32))
        locks = ("--coordination", "127.0.0.1:0")
        tls = ("--peer-cert-file", "a.pem", "--peer-key-file", "a.key", "--peer-trusted-ca-file", "ca.pem")
        await site.refuses("a", "expected --key FILE or --peer-cert-file FILE", *password)
        await site.refuses("a", "expected --key FILE or", *password, *locks, "--coordination-key", key)
        await site.refuses("a", "--coordination-key: requires --key", *locks, "--coordination-key", key)
        await site.refuses("a", "expected --coordination-key FILE or --cert-file FILE", *password, *locks, *tls)
        await site.start("a", *password, *locks, "--key", key)
        await self.until(lambda: self.ask(site.running["a"], "AUTH", "secret"), ["OK"])

    async def lock(self, site, key):
        at = (await site.status("a"))["coordination"]
        process = await asyncio.create_subprocess_exec(
            COORDINATE, "lock", "job", "--raft", at, "--key", key, "--", "true",
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.STDOUT)
        said, _ = await process.communicate()
        return f"{process.returncode} {said.decode()}"

    async def test_the_key_of_lock_clients_runs_no_node(self):
        nodes_key, locks_key = (self.secret(name, secrets.token_hex(32)) for name in ("nodes.key", "locks.key"))
        site = PlainSite(self, "site", "abc")
        await site.start("abc", "--key", nodes_key, "--coordination", "127.0.0.1:0", "--coordination-key", locks_key)
        await site.answers("a", "SET colour red", "OK")
        await self.until(lambda: self.lock(site, locks_key), ["^0"])
        self.assertRegex(await self.lock(site, nodes_key), "^1 .*--coordination-key")
        await site.stop("c")
        await site.start("c", "--key", locks_key)
        await site.reports("c", "elections", "^[1-9]")
        self.assertEqual((await run("ready", "--at", site.running["c"].clients))[0], 1)


if __name__ == "__main__":
    unittest.main()
