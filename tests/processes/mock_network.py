# SPDX-License-Identifier: BSL-1.0
"""The network of one trial: loopback addresses of its own, names for mock_resolver.cpp, proxies and processes."""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import tempfile
import unittest

import nodes
from certificates import Authority
from coordinate_stores import KV, Process
from proxy import Proxy

SLOW = 600  # seconds of a lookup that outlasts each deadline of a test


def need_tls():
    if os.environ.get("COTERIE_HAS_TLS") == "0":
        raise unittest.SkipTest("libssl-dev is not installed")
    if not shutil.which("openssl"):
        raise unittest.SkipTest("openssl is not installed")


class MockNetwork(contextlib.ExitStack):
    """Each server and each proxy has an IP address of its own, and all use the same port."""

    def __init__(self):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="coterie_")))
        self.port = nodes.reserve_port()
        subnet = "127.%d.%d" % tuple(1 + byte % 250 for byte in os.urandom(2))
        self.unused = (f"{subnet}.{host}" for host in range(1, 255))
        self.records = {}  # the IP addresses of each name
        self.delays = {}
        self.is_dns_down = False
        self.proxies = []
        self.processes = []

    def __exit__(self, kind, error, trace):
        if error is not None:
            for process in self.processes:
                error.add_note(f"--- {' '.join(map(str, process.popen.args))}\n{''.join(process.printed())[-1500:]}")
        return super().__exit__(kind, error, trace)

    def new_ip(self):
        return next(self.unused)

    def at(self, host):
        return f"{host}:{self.port}"

    def proxy(self, target, relays=None):
        made = Proxy((self.new_ip(), self.port), target, relays)
        self.callback(made.close)
        self.proxies.append(made)
        return made

    def publish(self, name, *ips):
        self.records[name] = ips
        self.write_zone()

    def slow_down(self, *names):
        self.delays = dict.fromkeys(names, SLOW)
        self.write_zone()

    def set_dns_down(self, is_down):
        self.is_dns_down = is_down
        self.write_zone()

    def write_zone(self):
        self.save("zone", "".join(
            f"{name} {1000 * self.delays.get(name, 0)} {'' if self.is_dns_down else ' '.join(ips)}\n"
            for name, ips in self.records.items()))

    def move(self, name):
        """The proxy of a name vanishes, and the name leads to a new one."""
        old = next(proxy for proxy in self.proxies if proxy.ip in self.records[name])
        old.vanish()
        self.publish(name, self.proxy(old.target, old.relays).ip)

    def save(self, name, text, mode=0o600):
        """Replaces a file in one step, and returns its path."""
        draft = self.folder / "draft"
        draft.write_text(text)
        draft.chmod(mode)
        return draft.replace(self.folder / name)

    def authority(self, name):
        need_tls()
        return Authority(self.folder / name)

    def launch(self, tool, *words, **variables):
        if not KV.with_name(tool).exists():
            raise unittest.SkipTest(f"the example {tool} is not built")
        return Process(KV.with_name(tool), *words, LD_PRELOAD=str(nodes.PROGRAMS / "libmock_resolver.so"),
                       COTERIE_TEST_ZONE=str(self.folder / "zone"), **variables)

    def start(self, tool, *words, **variables):
        """Starts an example that sees the names of this network, and ends with it."""
        self.processes.append(self.enter_context(self.launch(tool, *words, **variables)))
        return self.processes[-1]

    def run(self, tool, *words, **variables):
        """Returns the exit status of an example, and all that it has printed."""
        with self.launch(tool, *words, **variables) as process:
            status, out, err = process.ended()
        return status, out + err


class TrialTest(unittest.TestCase):
    def run_trials(self, *trials):
        """Calls `function(network, *arguments)` for each tuple, side by side, since trials mostly wait."""
        def run(function, *arguments):
            with MockNetwork() as network:
                function(network, *arguments)

        with concurrent.futures.ThreadPoolExecutor(len(trials)) as pool:
            results = [pool.submit(run, *trial) for trial in trials]
        for trial, result in zip(trials, results):
            with self.subTest(" ".join(getattr(part, "__name__", str(part)) for part in trial)):
                result.result()

    def assert_ends(self, end, status, text=""):
        """`end` is what MockNetwork.run() has returned."""
        self.assertEqual(end[0], status, end[1])
        self.assertIn(text, end[1])
