# SPDX-License-Identifier: BSL-1.0
"""examples/payments: retrying clients, while the server is killed and restarted, and while its disk is full."""

import collections
import concurrent.futures
import http.client
import itertools
import pathlib
import re
import resource
import signal
import subprocess
import tempfile
import threading
import time
import unittest

import nodes
from kv_server import wait_until

PROGRAM = nodes.PROGRAMS.parents[1] / "examples/bin/payments"


class Payments(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.process = None
        self.port = None
        self.addCleanup(self.kill)

    def start(self, most_file_bytes=None):
        def limit_files():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (most_file_bytes, most_file_bytes))

        self.process = subprocess.Popen([PROGRAM, "--folder", self.folder, "--port", "0"], text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE if most_file_bytes else None,
                                        preexec_fn=limit_files if most_file_bytes else None, env=nodes.ENVIRONMENT)
        self.port = int(re.search(r":(\d+)/", self.process.stdout.readline())[1])

    def kill(self):
        self.port = None
        if self.process:
            self.process.kill()
            self.process.communicate()
        self.process = None

    def post(self, key, body):
        port = self.port
        if port is None:
            raise ConnectionRefusedError("the server is down")
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=nodes.PATIENCE)
        try:
            connection.request("POST", "/payments", body, {"Idempotency-Key": key} if key else {})
            response = connection.getresponse()
            return response.status, response.read().decode()
        finally:
            connection.close()

    def pay(self, key):
        """Retries until there is a receipt."""
        deadline = time.monotonic() + nodes.PATIENCE
        while time.monotonic() < deadline:
            try:
                status, receipt = self.post(key, f"payment of {key}")
            except (OSError, http.client.HTTPException):
                status, receipt = 503, "no response"
            # A kill within the headers looks like a response that has no body.
            if status == 201 and receipt:
                return receipt
            self.assertIn(status, (201, 409, 503), receipt)
            time.sleep(0.005)
        raise AssertionError(f"no receipt for {key}")

    def ledger(self):
        return (self.folder / "ledger").read_text().splitlines(keepends=True)

    def test_a_retry_gets_the_first_response_and_a_misused_key_gets_an_error(self):
        self.start()
        first = (201, '1 "order-17" "25 EUR"\n')
        self.assertEqual(self.post("order-17", "25 EUR"), first)
        self.assertEqual(self.post("order-17", "25 EUR"), first)
        self.assertEqual(self.post("order-17", "99 EUR")[0], 422)
        self.assertEqual(self.post(None, "25 EUR")[0], 400)
        self.assertEqual(self.ledger(), [first[1]])

    def test_each_payment_is_booked_once_while_the_server_is_killed(self):
        receipts = collections.defaultdict(list)
        is_over = threading.Event()

        def client(number):
            # Two clients send each key, so that duplicates also arrive at the same time.
            for key in (f"{number // 2}-{i}" for i in itertools.count()):
                if is_over.is_set():
                    return
                receipts[key].append(self.pay(key))

        self.start()
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            clients = [pool.submit(client, number) for number in range(6)]
            try:
                for _ in range(25):
                    goal = len(receipts) + 10
                    wait_until(lambda goal=goal: len(receipts) >= goal, "more payments are booked")
                    self.kill()
                    self.start()
            finally:
                is_over.set()
            for one in clients:
                one.result()

        self.kill()
        self.start()
        for key, seen in receipts.items():
            self.assertEqual({*seen}, {self.pay(key)})
        self.assertCountEqual(self.ledger(), [seen[0] for seen in receipts.values()])

    def test_a_full_disk_is_an_error_before_anything_is_booked(self):
        self.start(most_file_bytes=600_000)
        booked = []
        for key in map(str, range(10_000)):
            status, text = self.post(key, "x" * 4000)
            if status != 201:
                break
            booked.append(text)
            # The ledger is under the same limit, and must not reach it first.
            (self.folder / "ledger").unlink()
        self.assertEqual((status, text), (503, "the disk is full"))
        self.assertFalse((self.folder / "ledger").exists())
        self.assertEqual(self.post("0", "x" * 4000), (201, booked[0]))
        self.kill()
        self.start()
        self.assertEqual(self.post(key, "x" * 4000)[0], 201)
        self.assertEqual(len(self.ledger()), 1)


if __name__ == "__main__":
    unittest.main()
