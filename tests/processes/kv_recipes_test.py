# SPDX-License-Identifier: BSL-1.0
"""Recipes of docs/kv-operations.md, step by step with real processes. Only addresses, paths and durations differ.

The other recipes are in kv_operate_test.py, kv_recovery_test.py, kv_repair_test.py and kv_backup_test.py.
"""

import asyncio
import secrets
import shutil
import signal
import subprocess
import unittest

import kv_operate_test
from kv_operate_test import KV, run
from kv_recovery_test import Site


class Recipe(kv_operate_test.OperatorTest):
    async def cluster(self, engine, names, *options):
        site = Site(self, "live", engine, names, *options)
        await site.start(names)
        await site.answers(names[0], "SET colour red", "OK")
        await self.settles(site)
        return site

    async def kv(self, *words, status=0):
        found, said = await run(*words)
        self.assertEqual(found, status, said)
        return said

    async def settles(self, site):
        """The last step of a rolling restart: no node is behind, or there are no hints and all ranges are complete."""
        row = r"(leader|follower) +#+ +0" if site.engine == "raft" else r"#+ +(\d+)/\1 +0 B"
        await site.shows(*(rf"^{name} +alive .* {row} +\d+$" for name in site.running))

    async def restart_in_turn(self, site, *options, prepare=lambda name: None):
        """A rolling restart. While each node is down, the other two must talk to each other to take a write."""
        for name in sorted(site.running):
            await site.stop(name)
            await site.answers(min(site.running), f"SADD restarted {secrets.token_hex(4)}", "^:")
            prepare(name)
            await site.start(name, *(option.format(name=name) for option in options))
            await self.settles(site)

    async def replace(self, site, name, *options):
        """The recipe for a lost raft disk, from the moment at which the directory is empty."""
        site.seeds[name] = min(site.running)
        await site.start(name, *options)
        await site.members("remove", name)
        await site.members("add", name)
        await site.answers(name, "EXISTS colour", "^:1")


class Security(Recipe):
    async def test_the_key_is_rotated(self):
        old, new = secrets.token_hex(32), secrets.token_hex(32)
        site = Site(self, "live", "raft", "abc")
        key = str(self.folder / "{name}.key")
        for name in "abc":
            await site.start(name, "--key", self.secret(f"{name}.key", f"{old}\n"))
        await site.answers("a", "SET colour red", "OK")
        for lines in f"{old}\n{new}\n", f"{new}\n{old}\n", f"{new}\n":
            await self.restart_in_turn(site, "--key", key, prepare=lambda name: self.secret(f"{name}.key", lines))
        await site.shows("^coordination: [abc] leads")
        await site.answers("c", "EXISTS colour", "^:1")

        await site.stop("c")
        await site.start("c", "--key", self.secret("c.key", f"{old}\n"))
        await site.reports("c", "elections", "^[1-9]")
        self.assertEqual((await site.status("c"))["leader"], "")


class LostDisk(Recipe):
    async def test_dynamo(self):
        site = await self.cluster("dynamo", "abc")
        await site.lose("c")
        await site.start("c")
        await site.shows(r"^c +alive .* 1/1 .* 1$")

        # The loss of b is accepted in each repair, until b is replaced.
        await site.lose("bc")
        await site.start("c")
        await site.shows("2 of 3 nodes respond")
        for _ in range(2):
            await self.kv("repair", "--accept-loss-of", "b", *site.at())
            await self.kv("repair", *site.at(), status=1)
        await site.start("b")
        await site.shows(r"^b +alive .* 1/1 .* 1$")
        await self.kv("repair", *site.at())

    async def test_raft(self):
        site = await self.cluster("raft", "abc")
        await site.lose("c")
        await self.replace(site, "c")
        await site.lose("a")
        await site.answers("c", "INCR count", "^:")
        await site.shows(r"^coordination: \w leads")

    async def found_a_second_cluster(self):
        """Returns a site whose a has founded again while b was paused, and has stopped since."""
        site = await self.cluster("raft", "a")
        await site.add("bc")
        await site.lose("a")
        for name in "bc":
            site.running[name].send_signal(signal.SIGSTOP)
        await site.start("a")
        await site.answers("a", "SET other 1", "OK")
        for name in "bc":
            site.running[name].send_signal(signal.SIGCONT)
        await site.reports("a", "role", "stopped")
        return site

    async def test_the_founder_of_a_second_cluster_joins_the_first(self):
        site = await self.found_a_second_cluster()
        await site.stop("a")
        (site.folder / "a").rename(self.folder / "away")
        await self.replace(site, "a")
        self.assertEqual(await self.ask(site.running["a"], "EXISTS", "other"), ":0")

    async def test_the_second_cluster_is_the_right_one(self):
        site = await self.found_a_second_cluster()
        await site.stop("abc")
        (site.folder / "a" / "founding").unlink()
        await site.start("a")
        await site.answers("a", "EXISTS other other colour", "^:2")
        await site.answers("a", "SET other 2 EX 100", "OK")


class LostMajority(Recipe):
    async def test_one_of_two_survivors_is_forced(self):
        site = await self.cluster("raft", "abcde")
        await site.stop("b")
        await site.answers("a", "SET shape round", "OK")
        await site.answers("a", "EXISTS shape", "^:1")
        await site.stop("a")
        await site.lose("cde")

        await site.start("ab")
        await site.shows("^a +alive", "^b +alive")
        self.assertIn("a has a later log than b", await site.members("force", "b", "--accept-data-loss", status=1))
        await site.members("force", "a", "--accept-data-loss")
        await site.lose("b")
        site.seeds = dict.fromkeys("bcde", "a")
        await site.add("bcde")
        await site.shows("5 of 5 voters respond")
        await site.answers("b", "EXISTS colour shape", "^:2")
        await site.shows(r"^coordination: \w leads")

    async def test_a_survivor_whose_address_is_given_is_asked(self):
        site = await self.cluster("raft", "abc")
        await site.stop("c")
        # With another key, c cannot tell the others its new address.
        await site.start("c", "--key", self.secret("c.key", f"{secrets.token_hex(32)}\n"))
        await site.shows(rf"^c +\w+ +{site.running['c'].clients} ")

    async def test_a_survivor_is_not_compared_with_restored_nodes(self):
        site = await self.cluster("raft", "abc")
        file = self.folder / "monday.backup"
        await self.kv("backup", file, *site.at())
        await site.answers("a", "SET shape round", "OK")
        await site.answers("a", "EXISTS shape", "^:1")
        await site.lose("bc")
        for name in "bc":
            await self.kv("restore", file, "--name", name, "--nodes", "a,b,c", "--store", site.folder / name)
        await site.start("bc")
        await site.reports("b", "waits.other_cluster", "^a$")
        self.assertNotIn("awaits", await site.status("b"))
        for name in "ab":
            said = await site.members("force", name, "--accept-data-loss", status=1)
            self.assertRegex(said, r"the cluster \d+ with 2 keys on a")
            self.assertIn("a restored backup with 1 keys on b c", said)

        await site.stop("bc")
        await site.members("force", "a", "--accept-data-loss")
        await site.answers("a", "EXISTS shape", "^:1")


class Backup(Recipe):
    async def test_a_backup_is_restored_beside_its_cluster(self):
        live = await self.cluster("raft", "a")
        await live.answers("a", "SET lasting 1 EX 1000", "OK")
        await live.answers("a", "SET brief 1 EX 2", "OK")
        file = self.folder / "monday.backup"
        await self.kv("backup", file, *live.at())
        await live.answers("a", "EXISTS brief", "^:0")
        await live.answers("a", "DEL colour", "^:")

        copy = Site(self, "copy", "raft", "xyz", "--cluster", "test")
        for name in "xyz":
            await self.kv("restore", file, "--name", name, "--nodes", "x,y,z", "--store", copy.folder / name)
        await copy.start("xyz")
        await copy.answers("x", "EXISTS colour lasting", "^:2")
        await copy.answers("y", "EXISTS brief", "^:0")
        self.assertIn(int((await copy.answers("y", "TTL lasting", r"^:\d"))[1:]), range(1, 999))
        await copy.shows(r"^coordination: \w leads")
        self.assertEqual(await self.ask(live.running["a"], "EXISTS", "colour"), ":0")

    async def test_a_backup_is_of_the_cluster_that_was_named(self):
        live = await self.cluster("raft", "abc")
        other = Site(self, "other", "raft", "de")
        await other.start("de")
        await other.answers("d", "SET stray 1", "OK")
        await other.stop("d")
        other.seeds["d"] = "a"
        other.ports["a"] = live.ports["a"]
        await other.start("d")
        await live.shows("^d +alive", "^e +alive")
        await other.answers("d", "SET stray 2", "OK")

        # Only the other cluster has a leader now.
        await live.lose(await live.leader())
        file = self.folder / "monday.backup"
        await self.kv("backup", file, *live.at())
        copy = Site(self, "copy", "raft", "x")
        await self.kv("restore", file, "--name", "x", "--nodes", "x", "--store", copy.folder / "x")
        await copy.start("x")
        self.assertEqual(await copy.answers("x", "EXISTS colour colour stray", "^:"), ":2")

    async def test_a_restored_cluster_waits_for_a_node_until_it_is_forced(self):
        live = await self.cluster("raft", "a")
        file = self.folder / "monday.backup"
        await self.kv("backup", file, *live.at())
        site = Site(self, "copy", "raft", "xyz")
        for name in "xy":
            await self.kv("restore", file, "--name", name, "--nodes", "x,y,z", "--store", site.folder / name)
        await site.start("xy")
        await site.reports("x", "awaits", "^z$")
        write, status, ready = await asyncio.gather(
            self.ask(site.running["x"], "DEL", "colour"), self.kv("status", *site.at(), status=1),
            self.kv("ready", "--at", site.running["x"].clients, status=1))
        self.assertRegex(write, "^-CLUSTERDOWN a restored cluster")
        self.assertIn("cannot serve: it was restored, and waits for z\n", status)
        self.assertIn("has not responded", ready)

        await site.members("force", "x", "--accept-data-loss")
        await site.lose("y")
        site.seeds["y"] = "x"
        await site.add("y")
        await site.is_ready("xy")
        await site.answers("y", "EXISTS colour", "^:1")

    async def copy_as_a_second_cluster(self, engine):
        live = await self.cluster(engine, "abc", "--cluster", "live")
        await live.stop("abc")
        copy = Site(self, "copy", engine, "abc", "--cluster", "test", "--rename-from", "live")
        shutil.copytree(live.folder, copy.folder, dirs_exist_ok=True)
        await asyncio.gather(live.start("abc"), copy.start("abc"))
        await copy.answers("a", "EXISTS colour", "^:1")
        await copy.answers("a", "DEL colour", "^:")
        await live.answers("a", "SET shape round", "OK")
        await live.answers("b", "EXISTS colour shape", "^:2")
        await copy.answers("b", "EXISTS colour shape", "^:0")

    async def test_raft_directories_are_copied(self):
        await self.copy_as_a_second_cluster("raft")

    async def test_dynamo_directories_are_copied(self):
        await self.copy_as_a_second_cluster("dynamo")

    async def test_a_replica_that_differs_is_replaced(self):
        live = await self.cluster("raft", "a")
        await live.answers("a", "SET key value", "OK")
        good, odd = self.folder / "good", self.folder / "odd"
        await self.kv("backup", good, *live.at())
        # Adding the polynomial of CRC-32C changes the value and no checksum.
        other = bytes(a ^ b for a, b in zip(b"value", bytes.fromhex("f176ec0501")))
        odd.write_bytes(good.read_bytes().replace(b"value", other))
        site = Site(self, "copy", "raft", "xyz")
        for name, file in zip("xyz", (good, good, odd)):
            await self.kv("restore", file, "--name", name, "--nodes", "x,y,z", "--store", site.folder / name)
        await site.start("xyz")
        await self.settles(site)
        self.assertIn("the keys differ on z", await self.kv("verify", *site.at(), status=1))
        await self.kv("backup", self.folder / "z.backup", "--from", "z", *site.at())
        await site.lose("z")
        await self.replace(site, "z")
        self.assertEqual((await self.kv("verify", *site.at())).count("agrees"), 3)


class StateOnDisk(Recipe):
    async def test_a_cluster_migrates(self):
        site = await self.cluster("raft", "abc")
        await self.restart_in_turn(site, "--state-on-disk")
        await site.stop("a")
        await site.start("a")
        for name in "abc":
            await site.reports(name, "state", "^disk$")
        await site.lose("c")
        await self.replace(site, "c", "--state-on-disk")
        await self.kv("verify", *site.at())


class Load(Recipe):
    async def test_dynamo_is_judged(self):
        site = await self.cluster("dynamo", "abc")
        said = await self.kv("load", "--seconds", "1", "--keys", "100", "--types", "text,number,set", "--judge",
                             *site.at())
        self.assertRegex(said, r"(?m)^unknown +\d+$")

    async def test_a_history_of_raft_is_checked(self):
        site = await self.cluster("raft", "abc")
        history = self.folder / "raft.history"
        await self.kv("load", "--seconds", "1", "--keys", "20", "--types", "text,lock,number", "--history", history,
                      *site.at())
        self.assertGreater(history.stat().st_size, 0)
        checked = await asyncio.to_thread(
            subprocess.run, [KV.parent / "linearizable", history], capture_output=True, text=True)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)


if __name__ == "__main__":
    unittest.main()
