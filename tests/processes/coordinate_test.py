# SPDX-License-Identifier: BSL-1.0
"""What examples/coordinate promises of locks, elections, worker ids and keys, on a real server of each store."""

import shutil
import unittest

from coordinate_stores import COORDINATE, SHORT_LEASE, Etcd, Process, Raft, StoreTest, ZooKeeper, run, until

# The command notes in a file when it begins and when it ends. It hears no SIGTERM, and works until its file is there.
WORK = """
trap '' TERM
echo "$NAME begins $COORDINATE_TOKEN" >> "$LOG"
echo works
while [ ! -e "$LOG.$NAME.done" ]; do echo "$NAME works" >> "$LOG"; sleep 0.02; done
echo "$NAME ends" >> "$LOG"
"""


class EveryStore:
    """The tests that run on each store."""

    def work(self, name, *words):
        """Starts a command with this name, under what `words` ask for."""
        return self.start(*words, "--", "sh", "-c", WORK, NAME=name, LOG=str(self.folder / "log"))

    def let_end(self, **processes):
        for name in processes:
            (self.folder / f"log.{name}.done").touch()
        for process in processes.values():
            self.assert_ends(process.ended(), 0)

    def assert_order(self, *names):
        """The commands worked in this order, none beside another, and with growing tokens."""
        lines = [line.split() for line in (self.folder / "log").read_text().splitlines()]
        turns = [name for i, (name, *_) in enumerate(lines) if i == 0 or lines[i - 1][0] != name]
        self.assertEqual(turns, list(names))
        tokens = [int(words[2]) for words in lines if words[1] == "begins" and words[2:]]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_one_after_another(self):
        a = self.work("a", "lock", "turns").says("works")
        b = self.work("b", "lock", "turns").says(f":{a.pid}; waiting")
        for tool in ("lock", "elect"):
            for wait in ("--try", "--wait=0s", "--wait=1ms", "--wait=100ms"):
                self.assert_ends(self.work("c", tool, "turns", wait).ended(), 75, f":{a.pid} has it")
        self.let_end(a=a, b=b)
        self.assert_order("a", "b")

    def test_a_short_wait_gets_what_is_free(self):
        for wait in ("0s", "1ms", "20ms"):
            for words in (("lock", "free"), ("elect", "free"), ("worker-id",)):
                self.assert_ends(self.call(*words, "--wait", wait, "--", "echo", "ran"), 0, "ran")

    def test_the_last_worker_id(self):
        words = ("worker-id", "--of", "last", "--count", "1", "--wait", "0s")
        a = self.work("a", *words).says("works")
        self.assert_ends(self.work("b", *words).ended(), 75, "all 1 ids are taken")
        self.let_end(a=a)
        self.assert_ends(self.call(*words, "--", "echo", "ran"), 0, "ran")

    def test_a_holder_whose_key_is_removed_stops(self):
        for words, folder in ((("lock", "gone"), "gone/"), (("worker-id", "--of", "ids"), "ids/")):
            holder = self.work("a", *words, *SHORT_LEASE).says("works")
            key = self.call("config", "get", folder)[1].splitlines()[-1].split()[1]
            self.assert_ends(self.call("config", "remove", key), 0)
            self.assert_ends(holder.ended(), 76, "was lost, and the command was stopped")

    def test_a_watch_prints_each_change_once(self):
        for key in ("s/a", "s/b"):
            self.assert_ends(self.call("config", "set", key, "1"), 0)
        folder, one = (self.start("config", "watch", key).says("s/a") for key in ("s/", "s/a"))
        self.call("config", "remove", "s/a")
        for watch in (folder, one):
            watch.says("(removed)")
        self.call("config", "set", "s/c", "2")
        lines = [line.split()[1:] for line in folder.says("s/c").printed()[0].splitlines()]
        self.assertEqual(lines, [["s/a", "1"], ["s/b", "1"], ["s/a", "(removed)"], ["s/c", "2"]])


class OnRaft(EveryStore, StoreTest):
    make_store = Raft


class OnZooKeeper(EveryStore, StoreTest):
    make_store = ZooKeeper

    def test_a_grace_that_no_session_allows_is_refused(self):
        for words in (("lock", "long"), ("elect", "long"), ("worker-id",)):
            end = self.call(*words, "--grace", "20s", "--", "echo", "ran")
            self.assert_ends(end, 1, "expected a shorter --grace")
            self.assertEqual(end[1], "")

    def test_a_chroot(self):
        address = self.store.address
        self.assert_ends(self.call("config", "set", "app/x", "7"), 0)
        self.assertEqual(run(COORDINATE, "--zookeeper", f"{address},{address}/app", "config", "get", "x"),
                         (0, "7\n", ""))

    def test_natural_names(self):
        self.assert_ends(self.call("config", "set", "names/a b", "1"), 0)
        self.assert_ends(self.call("--natural-names", "config", "set", "names/c d", "2"), 0)
        # With a leading slash a key is a literal path.
        self.assertEqual(self.call("config", "get", "/names/a%20b"), (0, "1\n", ""))
        self.assertEqual(self.call("config", "get", "/names/c d"), (0, "2\n", ""))
        self.assert_ends(self.call("config", "get", "/names/c%20d"), 3)

    def test_the_lock_of_another_recipe(self):
        for recipe, node in (("kazoo", "0a__lock__0000000000"), ("curator", "_c_0a-lock-0000000000")):
            self.assert_ends(self.call("config", "set", f"{recipe}/{node}", "other"), 0)
            self.assert_ends(self.call("--locks", recipe, "lock", recipe, "--try", "--", "true"), 75, "other has it")


class OnEtcd(EveryStore, StoreTest):
    make_store = Etcd

    def test_etcdctl_is_named_as_the_holder(self):
        with Process(*self.store.etcdctl, "lock", "theirs") as holder:
            key = holder.says("theirs/").printed()[0].strip()
            self.assert_ends(self.call("lock", "theirs", "--try", "--", "true"), 75, f"{key} has it")
        with Process(*self.store.etcdctl, "elect", "office", "other") as leader:
            leader.says("other")
            self.start("elect", "office", "--watch").says("other leads in term")

    def test_waiters_let_the_holder_stop_when_all_keys_are_removed(self):
        # A lock has a key for each client. A worker id has its high-water mark, its gaps and its holder.
        for words, keys in ((("lock", "door"), 2), (("worker-id", "--of", "door", "--count", "1"), 3)):
            self.setUp()
            a = self.work("a", *words, "--grace", "500ms").says("works")
            b = self.work("b", *words, "--grace", "500ms").says("; waiting")
            until(lambda: len(self.store.control("get", "--prefix", "--keys-only", "door/").split()) == keys, b.printed)
            self.store.control("del", "--prefix", "door/")
            self.assert_ends(a.ended(), 76, "was removed")
            self.let_end(b=b.says("works"))
            self.assert_order("a", "b")

    def test_server_stops(self):
        a = self.work("a", "lock", "outage", *SHORT_LEASE).says("works")
        b = self.work("b", "elect", "outage", *SHORT_LEASE).says("; waiting")
        until(lambda: len(self.store.control("get", "--prefix", "--keys-only", "outage/").split()) == 2, b.printed)
        impatient = self.work("c", "lock", "outage", "--wait", "3s").says("; waiting")
        with self.store.paused():
            late = [self.work("d", *words) for words in (("lock", "x", "--try"), ("elect", "x"), ("worker-id",))]
            self.assert_ends(a.ended(), 76)
            for process in (*late, impatient):
                self.assert_ends(process.ended(), 1, f"--etcd {self.store.address}: no response")
        self.let_end(b=b.says("works"))
        self.assert_order("a", "b")


class OnItsOwnEtcd(StoreTest):
    def test_a_watch_after_a_restore(self):
        self.store = etcd = self.enterContext(Etcd())
        for key in ("s/a", "s/same"):
            etcd.control("put", key, "old")
        etcd.control("snapshot", "save", self.folder / "backup")
        for key in ("s/a", "s/b"):
            etcd.control("put", key, "new")
        watch = self.start("config", "watch", "s/").says("s/same")
        etcd.server.__exit__()
        shutil.rmtree(etcd.folder / "data")
        etcd.control("snapshot", "restore", self.folder / "backup", *etcd.member)
        etcd.start()
        out, err = watch.says("(removed)").printed()
        self.assertEqual([line.split()[1:] for line in out.splitlines()[3:]], [["s/a", "old"], ["s/b", "(removed)"]])
        self.assertIn("restored from a backup", err)

    def test_a_full_store(self):
        self.store = etcd = self.enterContext(Etcd("--quota-backend-bytes", "100000"))
        etcd.control("put", "a", "1")
        until(lambda: run(*etcd.etcdctl, "put", "large", "x" * 50000)[0] != 0, etcd.server.printed)
        for words in (("lock", "a", "--try"), ("elect", "a"), ("worker-id",)):
            self.assert_ends(self.call(*words, "--", "true"), 1, "space exceeded")
        self.assert_ends(self.call("config", "remove", "a"), 0)
        self.assert_ends(self.call("config", "get", "a"), 3)


if __name__ == "__main__":
    unittest.main()
