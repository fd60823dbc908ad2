# SPDX-License-Identifier: BSL-1.0
"""Real stores on loopback for the tests of examples/coordinate, and the processes that those tests run."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
import unittest

import nodes

COORDINATE = nodes.PROGRAMS.parents[1] / "examples/bin/coordinate"
KV = COORDINATE.parent / "kv"
ZOOKEEPER = pathlib.Path("/usr/share/java/zookeeper.jar")
SHORT_LEASE = ("--ttl", "4s", "--grace", "100ms")

# The variables of whoever runs the tests must not lead a client to a store of theirs.
ENVIRONMENT = {name: value for name, value in nodes.ENVIRONMENT.items()
               if not name.startswith(("COORDINATE_", "ETCDCTL_", "ETCD_"))}


def until(condition, describe):
    """Waits until a condition holds, and returns its value. `describe()` is the message if it never does."""
    end = time.monotonic() + nodes.PATIENCE
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"waited {nodes.PATIENCE} s in vain: {describe()}")
        time.sleep(0.02)
    return value


class Process(contextlib.AbstractContextManager):
    """A program in a session of its own, with its output in files."""

    def __init__(self, *words, **variables):
        self.files = [tempfile.TemporaryFile("a+b") for _ in range(2)]
        self.popen = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=self.files[0], stderr=self.files[1],
                                      env={**ENVIRONMENT, **variables}, start_new_session=True)
        self.pid = self.popen.pid

    def __exit__(self, *_):
        self.popen.kill()
        self.popen.wait()
        for file in self.files:
            file.close()

    def printed(self):
        """Returns standard output and standard error so far."""
        return tuple(os.pread(file.fileno(), 1 << 20, 0).decode(errors="replace") for file in self.files)

    def says(self, text):
        until(lambda: self.popen.poll() is not None or text in "".join(self.printed()), self.printed)
        if text not in "".join(self.printed()):
            raise AssertionError(f"ended with {self.popen.returncode} before it said {text!r}: {self.printed()}")
        return self

    def ended(self):
        """Waits for the end. Returns the exit status, standard output and standard error."""
        until(lambda: self.popen.poll() is not None, self.printed)
        return self.popen.returncode, *self.printed()


def run(*words, **variables):
    with Process(*words, **variables) as process:
        return process.ended()


class Store(contextlib.AbstractContextManager):
    """One server. `options` are those that lead coordinate to it."""

    def __init__(self, option):
        self.scratch = tempfile.TemporaryDirectory(prefix="coterie_")
        self.folder = pathlib.Path(self.scratch.name)
        self.address = f"127.0.0.1:{nodes.reserve_port()}"
        self.options = (option, self.address)
        self.words = ()
        self.server = None

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if self.server:
            self.server.__exit__()
        self.scratch.cleanup()

    def start(self):
        self.server = Process(*self.words)
        until(lambda: self.server.popen.poll() is not None or self.serves(), self.server.printed)
        if self.server.popen.returncode is not None:
            raise AssertionError(f"the server has ended: {self.server.printed()}")

    def serves(self):
        return run(COORDINATE, *self.options, "config", "get", "absent")[0] == 3

    @contextlib.contextmanager
    def paused(self):
        self.server.popen.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.server.popen.send_signal(signal.SIGCONT)


class Etcd(Store):
    def __init__(self, *flags, scheme="http"):
        if not shutil.which("etcd") or not shutil.which("etcdctl"):
            raise unittest.SkipTest("etcd or etcdctl is not installed")
        super().__init__("--etcd")
        clients, peers = f"{scheme}://{self.address}", f"http://127.0.0.1:{nodes.reserve_port()}"
        self.member = ("--name", "a", "--data-dir", self.folder / "data", "--initial-advertise-peer-urls", peers,
                       "--initial-cluster", f"a={peers}")
        self.words = ("etcd", *self.member, "--listen-client-urls", clients, "--advertise-client-urls", clients,
                      "--listen-peer-urls", peers, "--heartbeat-interval", "20", "--election-timeout", "200", *flags)
        self.etcdctl = ("etcdctl", "--endpoints", clients)

    def serves(self):
        return "ready to serve client requests" in self.server.printed()[1]

    def control(self, *words):
        status, out, err = run(*self.etcdctl, *words)
        if status != 0:
            raise AssertionError(f"etcdctl {words}: {err}")
        return out


class ZooKeeper(Store):
    def __init__(self):
        if not shutil.which("java") or not ZOOKEEPER.exists():
            raise unittest.SkipTest("ZooKeeper is not installed")
        super().__init__("--zookeeper")
        config = self.folder / "zoo.cfg"
        config.write_text(f"tickTime=200\nmaxSessionTimeout=40000\ndataDir={self.folder}\npreAllocSize=1024\n"
                          f"clientPort={self.address.split(':')[1]}\nclientPortAddress=127.0.0.1\n"
                          "admin.enableServer=false\nforceSync=no\n")
        self.words = ("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", ZOOKEEPER,
                      "org.apache.zookeeper.server.quorum.QuorumPeerMain", config)


class Raft(Store):
    def __init__(self):
        if not KV.exists():
            raise unittest.SkipTest("the example kv is not built")
        super().__init__("--raft")
        self.words = (KV, "--name", "a", "--engine", "raft", "--store", self.folder / "data", "--clients",
                      "127.0.0.1:0", "--listen", "127.0.0.1:0", "--coordination", self.address)


class StoreTest(unittest.TestCase):
    """Tests that share the server that `make_store` returns. Each has a folder, and its processes end with it."""

    make_store = None

    @classmethod
    def setUpClass(cls):
        cls.store = cls.enterClassContext(cls.make_store()) if cls.make_store else None

    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="coterie_")))

    def start(self, *words, **variables):
        """Starts coordinate on the store."""
        return self.enterContext(Process(COORDINATE, *self.store.options, *words, **variables))

    def call(self, *words, **variables):
        return self.start(*words, **variables).ended()

    def assert_ends(self, end, status, text=""):
        """`end` is what Process.ended() has returned."""
        self.assertEqual(end[0], status, end)
        self.assertIn(text, end[1] + end[2])
