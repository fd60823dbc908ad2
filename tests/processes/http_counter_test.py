# SPDX-License-Identifier: BSL-1.0
"""Three processes of examples/quickstart/http_counter.cpp are killed and restarted while clients add and read. The
history must be linearizable.

COTERIE_TEST_SEED repeats the choices, but not the time that the processes take.
"""

import collections
import concurrent.futures
import contextlib
import dataclasses
import http.client
import itertools
import json
import os
import pathlib
import random
import re
import signal
import subprocess
import tempfile
import threading
import time
import unittest
from collections.abc import Callable, Iterator

import nodes
from kv_server import wait_until

PROGRAMS = nodes.PROGRAMS.parents[1] / "examples/bin"
COUNTER = PROGRAMS / "quickstart_http_counter"
SEED = int(os.environ.get("COTERIE_TEST_SEED", random.randrange(2**32)))
NAMES = ("a", "b", "c")
CLIENTS = 6
# After each kill and each restart, every running node must acknowledge this many new additions, and as many reads.
PROGRESS = 15
# The amounts differ, so an addition of unknown outcome cannot stand in for one that was applied in error.
AMOUNTS = range(1_000_000, 2_000_000)
ERROR_ENDINGS = {503: " (not applied)\n", 504: " (outcome unknown)\n"}


class Cluster:
    """The three processes. Each keeps its ports and its directory over restarts."""

    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        self.folder = pathlib.Path(cleanup.enter_context(tempfile.TemporaryDirectory(prefix="coterie_")))
        self.http_ports = {name: nodes.reserve_port() for name in NAMES}
        self.raft_ports = {name: nodes.reserve_port() for name in NAMES}
        self.running: dict[str, subprocess.Popen[str]] = {}
        cleanup.callback(lambda: self.end(signal.SIGKILL, *self.running))

    def start(self, name: str) -> None:
        own_first = sorted(NAMES, key=lambda other: other != name)
        addresses = [f"127.0.0.1:{self.raft_ports[node]}" for node in own_first]
        process = subprocess.Popen([str(COUNTER), name, str(self.http_ports[name]), *addresses], cwd=self.folder,
                                   env=nodes.ENVIRONMENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.running[name] = process
        assert process.stdout is not None
        if not (line := process.stdout.readline()).startswith("listening "):
            raise AssertionError(f"{name} has not started: {line}")

    def end(self, by: signal.Signals, *names: str) -> list[tuple[int, str]]:
        """Returns the exit status of each node, and what it has printed since its start."""
        for name in names:
            self.running[name].send_signal(by)
        printed = [self.running[name].communicate(timeout=nodes.PATIENCE)[0] for name in names]
        return [(self.running.pop(name).returncode, text) for name, text in zip(names, printed)]

    def request(self, name: str, method: str, path: str) -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", self.http_ports[name], timeout=nodes.PATIENCE)
        with contextlib.closing(connection):
            connection.request(method, path)
            response = connection.getresponse()
            # A kill can cut the headers short, and http.client takes the end of the stream for their end.
            if not response.getheader("Content-Length"):
                raise http.client.IncompleteRead(b"")
            return response.status, response.read().decode()

    def leader(self) -> str:
        """Waits until a node says that it leads."""
        leaders: list[str] = []

        def find() -> bool:
            leaders.extend(name for name in self.running
                           if re.search(r"\brole=leader\b", self.request(name, "GET", "/status")[1]))
            return bool(leaders)

        wait_until(find, "a node led")
        return leaders[0]


@dataclasses.dataclass
class Operation:
    """One request. Its times are ticks of a counter that all clients share."""
    node: str
    call: str  # "add" or "read"
    amount: int | None
    invoked: int
    ended: int = 0
    outcome: str = "info"  # Jepsen's words: "ok", "fail" for not applied, and "info" for unknown.
    status: int | None = None
    count: int | None = None

    def as_checked(self) -> Iterator[tuple[str, int | None, int | None]]:
        """Yields the name, the argument and the result of each operation that the checker gets for this one.

        In a recorded history an addition has no result. Two reads during the addition say the same: the counter had
        the count before it, and the count after it.
        """
        if self.amount is None:
            yield "read", None, self.count
            return
        yield "add", self.amount, self.amount
        if self.count is not None:
            yield "read", None, self.count - self.amount
            yield "read", None, self.count


class Clients:
    """Threads that add and read at random nodes, and record each operation."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.lock = threading.Lock()
        self.ticks = itertools.count()
        self.operations: list[Operation] = []
        self.stopping = threading.Event()
        self.pool = concurrent.futures.ThreadPoolExecutor(CLIENTS)
        self.threads = [self.pool.submit(self.run, random.Random(SEED + number)) for number in range(CLIENTS)]

    def now(self) -> int:
        with self.lock:
            return next(self.ticks)

    def run(self, choices: random.Random) -> None:
        # The pause keeps the history short, and leaves the processor to the nodes.
        while not self.stopping.wait(choices.uniform(0, 0.01)):
            self.perform(choices.choice(NAMES), choices.choice([None, choices.choice(AMOUNTS)]))

    def perform(self, node: str, amount: int | None) -> Operation:
        """Adds the amount, or reads if there is none."""
        call, method, path = ("read", "GET", "/count") if amount is None else ("add", "POST", f"/add/{amount}")
        operation = Operation(node, call, amount, self.now())
        try:
            operation.status, body = self.cluster.request(node, method, path)
        except ConnectionRefusedError:
            operation.outcome = "fail"  # Nothing was sent.
        except (ConnectionError, http.client.HTTPException):
            operation.outcome = "info"
        else:
            if operation.status == 200:
                operation.outcome, operation.count = "ok", int(body)
            elif operation.status in ERROR_ENDINGS and body.endswith(ERROR_ENDINGS[operation.status]):
                operation.outcome = "fail" if operation.status == 503 else "info"
            else:
                raise AssertionError(f"{node} has responded to {path} with {operation.status}: {body}")
        operation.ended = self.now()
        self.operations.append(operation)
        return operation

    def wait_for(self, condition: Callable[[list[Operation]], bool], what: str) -> None:
        """Waits until a condition holds for the operations that begin from now on."""
        since = self.now()
        first = len(self.operations)

        def holds() -> bool:
            for thread in self.threads:
                if thread.done():
                    thread.result()  # It raises the client's exception.
            return condition([operation for operation in self.operations[first:] if operation.invoked > since])

        wait_until(holds, what)

    def stop(self) -> None:
        self.stopping.set()
        self.pool.shutdown()
        for thread in self.threads:
            thread.result()

    def history(self) -> str:
        """Returns the events as lines of JSON. Each operation is a process of its own, since it may never end."""
        events = []
        processes = itertools.count()
        for operation in self.operations:
            for call, argument, result in operation.as_checked():
                event = {"process": next(processes), "f": call}
                events.append((operation.invoked, {**event, "type": "invoke", "value": argument}))
                events.append((operation.ended, {**event, "type": operation.outcome, "value": result}))
        return "".join(json.dumps(event) + "\n" for _, event in sorted(events, key=lambda timed: timed[0]))


class HttpCounter(unittest.TestCase):
    def setUp(self) -> None:
        self.cleanup = self.enterContext(contextlib.ExitStack())
        self.cluster = Cluster(self.cleanup)
        self.began = time.monotonic()

    def log(self, what: str) -> None:
        print(f"{time.monotonic() - self.began:8.2f} s  {what}", flush=True)

    def kill(self, *names: str) -> None:
        self.log(f"killing {', '.join(names)}")
        # Any other status means that the node had ended by itself.
        self.assertEqual(self.cluster.end(signal.SIGKILL, *names), [(-signal.SIGKILL, "")] * len(names))

    def start(self, *names: str) -> None:
        self.log(f"starting {', '.join(names)}")
        for name in names:
            self.cluster.start(name)

    def assert_progress(self, clients: Clients) -> None:
        def is_enough(operations: list[Operation]) -> bool:
            done = collections.Counter((op.node, op.call) for op in operations if op.outcome == "ok")
            return all(done[name, call] >= PROGRESS for name in self.cluster.running for call in ("add", "read"))

        clients.wait_for(is_enough, f"each of {sorted(self.cluster.running)} acknowledged additions and reads")

    def lose_one(self, clients: Clients, name: str) -> None:
        self.kill(name)
        self.assert_progress(clients)
        self.start(name)
        self.assert_progress(clients)

    def lose_majority(self, clients: Clients) -> None:
        """The leader stays alone. Its first additions reach its log and get 504. Once it steps down, they get 503."""
        leader = self.cluster.leader()
        followers = [name for name in NAMES if name != leader]
        self.kill(*followers)
        clients.wait_for(lambda operations: {op.call for op in operations if op.status == 503} == {"add", "read"},
                         f"{leader} refused an addition and a read")
        # With one follower, only the longest log can win the election. So the additions with 504 are applied after all.
        for name in followers:
            self.start(name)
            self.assert_progress(clients)

    def test_history_under_kills_is_linearizable(self) -> None:
        print(f"COTERIE_TEST_SEED={SEED}", flush=True)
        choices = random.Random(SEED)
        self.start(*NAMES)
        clients = Clients(self.cluster)
        self.cleanup.callback(clients.stop)
        self.assert_progress(clients)

        for _ in range(2):
            self.lose_one(clients, self.cluster.leader())
            self.lose_one(clients, choices.choice(sorted(set(NAMES) - {self.cluster.leader()})))
        # On a busy machine the leader may step down before an addition reaches it.
        for _ in range(5):
            self.lose_majority(clients)
            if any(operation.status == 504 for operation in clients.operations):
                break
        self.kill(*NAMES)
        self.start(*NAMES)
        self.assert_progress(clients)
        clients.stop()

        outcomes = collections.Counter(f"{op.call} {op.status or op.outcome}" for op in clients.operations)
        self.log(", ".join(f"{what}: {count}" for what, count in sorted(outcomes.items())))
        checker = subprocess.run([str(PROGRAMS / "linearizable"), "--object", "counter", "-"], input=clients.history(),
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.log(checker.stdout)
        self.assertEqual(checker.returncode, 0, checker.stdout)
        self.assertGreater(outcomes["add 504"], 0)
        self.assertEqual(self.cluster.end(signal.SIGTERM, *NAMES), [(0, "")] * len(NAMES))

    def test_counts_on_every_node(self) -> None:
        self.start(*NAMES)
        clients = Clients(self.cluster)
        self.cleanup.callback(clients.stop)
        self.assert_progress(clients)

    def test_is_ready_when_all_have_run(self) -> None:
        self.cluster.start("a")
        status, cause = self.cluster.request("a", "GET", "/ready")
        self.assertEqual(status, 503)
        self.assertRegex(cause, r"^counter: .*\bb\b")
        self.cluster.start("b")
        self.cluster.start("c")
        wait_until(lambda: self.cluster.request("a", "GET", "/ready") == (200, "ready\n"), "a was ready")

    def test_stops_at_once_after_its_start(self) -> None:
        for by in (signal.SIGINT, signal.SIGTERM):
            self.cluster.start("a")
            self.assertEqual(self.cluster.end(by, "a"), [(0, "")])

    def test_refuses_a_bad_amount(self) -> None:
        self.cluster.start("a")
        for amount in ("", "x", "-1", "1.5", "9" * 30, "?amount=5", "5%00"):
            self.assertEqual(self.cluster.request("a", "POST", f"/add/{amount}")[0], 404, amount)

    def test_refuses_a_port_that_another_node_has(self) -> None:
        self.cluster.start("a")
        port = str(self.cluster.http_ports["a"])
        with subprocess.Popen([str(COUNTER), "b", port, "127.0.0.1:0"], cwd=self.cluster.folder, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as second:
            assert second.stdout is not None
            said = second.stdout.readline()
            second.terminate()
        self.assertIn(f"cannot listen on port {port}", said)
        self.assertEqual(second.returncode, 1)

    def test_refuses_a_bad_port(self) -> None:
        for port in ("", "0", "80x", "-1", "65536"):
            ran = subprocess.run([str(COUNTER), "a", port, "127.0.0.1:0"], cwd=self.cluster.folder, capture_output=True,
                                 text=True, timeout=nodes.PATIENCE)
            self.assertEqual(ran.returncode, 1, port)
            self.assertIn("usage: ", ran.stderr)


if __name__ == "__main__":
    unittest.main()
