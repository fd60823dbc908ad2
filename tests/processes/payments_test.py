# SPDX-License-Identifier: BSL-1.0
"""examples/payments: retrying clients, while the server is killed and restarted, and while its disk is full."""

import collections
import concurrent.futures
import contextlib
import http.client
import itertools
import pathlib
import re
import resource
import signal
import subprocess
import tarfile
import tempfile
import threading
import time
import unittest

import nodes
from kv_server import wait_until

PROGRAM = nodes.PROGRAMS.parents[1] / "examples/bin/payments"
FOLDER_OF_0_3_0 = nodes.ROOT / "tests/data/releases/2a987345/payments.tar.xz"
FOLDER_OF_0_4_0 = nodes.ROOT / "tests/data/releases/dbdcab65/payments.tar.xz"
FOLDER_OF_0_5_0 = nodes.ROOT / "tests/data/releases/4f2b2063/payments.tar.xz"
PAYMENTS_SINCE_0_4_0 = [(['"quoted"', "quoted"], "1 EUR"), (['"bare"', "bare"], "2 EUR"),
                        ([r'"a\"b\\c"', r'a"b\c'], "3 EUR"), (["interrupted", '"interrupted"'], "7 EUR")]


class Payments(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.process = None
        self.port = None
        self.addCleanup(self.kill)

    def start(self, most_file_bytes=None, port=0):
        def limit_files():
            signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
            resource.setrlimit(resource.RLIMIT_FSIZE, (most_file_bytes, most_file_bytes))

        self.process = subprocess.Popen([PROGRAM, "--folder", self.folder, "--port", str(port)], text=True,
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

    def send(self, body, *headers, path="/payments"):
        """Sends each header line as it is."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=nodes.PATIENCE)) as client:
            client.putrequest("POST", path)
            for header in (*headers, f"Content-Length: {len(body)}"):
                client.putheader(*header.split(": ", 1))
            client.endheaders(body.encode())
            response = client.getresponse()
            return response.status, response.read().decode()

    def pay(self, key, has_quotes=False):
        """Retries until there is a receipt."""
        deadline = time.monotonic() + nodes.PATIENCE
        while time.monotonic() < deadline:
            try:
                status, receipt = self.post(f'"{key}"' if has_quotes else key, f"payment of {key}")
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

    def test_a_second_server_cannot_take_the_port(self):
        self.start()
        with subprocess.Popen([PROGRAM, "--folder", self.folder / "second", "--port", str(self.port)], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as second:
            listening = second.stdout.readline()
            second.terminate()
            self.assertEqual((listening, second.wait()), ("", 1))
            self.assertIn("cannot listen on that port", second.stderr.read())

    def test_a_ledger_without_its_table_is_refused(self):
        self.start()
        self.assertEqual(self.post("a", "25 EUR")[0], 201)
        self.kill()
        for file in self.folder.glob("calls.sqlite*"):
            file.unlink()
        for _ in range(2):
            with subprocess.Popen([PROGRAM, "--folder", self.folder, "--port", "0"], text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.PIPE) as server:
                listening = server.stdout.readline()
                server.terminate()
                self.assertEqual(listening, "")
                self.assertIn("calls.sqlite is missing", server.stderr.read())

    def test_a_restart_takes_the_port_while_a_connection_lingers(self):
        port = nodes.reserve_port()
        self.start(port=port)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=nodes.PATIENCE)) as client:
            client.request("POST", "/payments", "25 EUR", {"Idempotency-Key": "a"})
            receipt = client.getresponse().read().decode()
            self.kill()
        self.start(port=port)
        self.assertEqual(self.post("a", "25 EUR"), (201, receipt))

    def test_a_payment_outside_the_body_is_refused(self):
        self.start()
        key = "Idempotency-Key: a"
        form = '--b\r\nContent-Disposition: form-data; name="amount"\r\n\r\n25\r\n--b--\r\n'
        for kind in ("multipart/form-data", "Multipart/Form-Data", "multipart/mixed"):
            self.assertEqual(self.send(form, key, f"Content-Type: {kind}; boundary=b")[0], 415)
        for body, path in (("", "/payments"), ("", "/payments?amount=25"), ("EUR", "/payments?amount=25")):
            self.assertEqual(self.send(body, key, path=path)[0], 400)
        self.assertEqual(self.ledger(), [])
        encoded = "Content-Type: application/x-www-form-urlencoded"
        self.assertEqual(self.send("amount=25&to=a%20b", key, encoded), (201, '1 "a" "amount=25&to=a%20b"\n'))
        self.assertEqual(self.send("amount=99&to=a%20b", key, encoded)[0], 422)

    def test_a_key_is_the_same_with_and_without_quotes(self):
        spellings = [("a", '"a"'), ('"b"', "b"), (r'"c\"d\\e"', r'c"d\e'), ("f, g;h", '"f, g;h"'), ("i%3D", '"i%3D"'),
                     (r'"\"a\""', r'"\"a\""')]
        self.start()
        receipts = [self.post(first, "25 EUR") for first, _ in spellings]
        for _ in ("before a restart", "after it"):
            for (_, second), receipt in zip(spellings, receipts):
                self.assertEqual(self.post(second, "25 EUR"), receipt)
                self.assertEqual(self.post(second, "99 EUR")[0], 422)
            self.kill()
            self.start()
        self.assertEqual(self.ledger(), [text for _, text in receipts])

    def test_a_malformed_key_is_refused(self):
        self.start()
        for key in ('"', '""', '"a', r'"a\"', r'"a\n"', '"a"b', '"a", "b"', '"a";b=1', '"é"', '"a\tb"', "a" * 1025):
            self.assertEqual(self.post(key, "25 EUR")[0], 400, key)
        self.assertEqual(self.send("25 EUR", "Idempotency-Key: a", "Idempotency-Key: b")[0], 400)
        self.assertEqual(self.ledger(), [])
        self.assertEqual(self.send("25 EUR", "Idempotency-Key: a", "idempotency-key: a"), (201, '1 "a" "25 EUR"\n'))

    def test_an_encoded_zero_byte_does_not_end_a_key(self):
        """A cpp-httplib that decodes headers refuses these keys, and a newer one books both."""
        self.start()
        statuses = [self.post(key, "25 EUR")[0] for key in ("a%00b", "a%00c")]
        self.assertIn((statuses, len(self.ledger())), [([400, 400], 0), ([201, 201], 2)])

    def unpack(self, path):
        with tarfile.open(path) as archive:
            for entry in archive:
                (self.folder / entry.name).write_bytes(archive.extractfile(entry).read())

    def check_not_booked_again(self, archive, sent):
        """For each line of the archive's ledger, `sent` has the spellings of its key, and the payment."""
        self.unpack(archive)
        booked = self.ledger()
        self.start()
        for (spellings, payment), receipt in zip(sent, booked, strict=True):
            for key in spellings:
                with self.subTest(key):
                    self.assertEqual(self.post(key, payment), (201, receipt))
                    self.assertEqual(self.post(key, "99 EUR")[0], 422)
        self.assertEqual(self.ledger(), booked)

    def test_no_payment_of_0_3_0_is_booked_again(self):
        self.check_not_booked_again(FOLDER_OF_0_3_0, [
            (['"quoted"', "quoted"], "1 EUR"), (["bare", '"bare"'], "2 EUR"), (['"both"'], "3 EUR"),
            (["both"], "4 EUR"), ([r'"a\"b\\c"', r'a"b\c'], "5 EUR"), (['"open'], "6 EUR"),
            (['"interrupted"', "interrupted"], "7 EUR")])

    def test_no_payment_of_0_4_0_is_booked_again(self):
        self.check_not_booked_again(FOLDER_OF_0_4_0, PAYMENTS_SINCE_0_4_0)

    def test_no_payment_of_0_5_0_is_booked_again(self):
        self.check_not_booked_again(FOLDER_OF_0_5_0, PAYMENTS_SINCE_0_4_0)

    def test_the_keys_of_0_3_0_are_found_without_its_ledger(self):
        self.unpack(FOLDER_OF_0_3_0)
        receipt = self.ledger()[0]
        (self.folder / "ledger").unlink()
        self.start()
        for key in "quoted", '"quoted"':
            self.assertEqual(self.post(key, "1 EUR"), (201, receipt))
        self.assertEqual(self.ledger(), [])

    def test_each_payment_is_booked_once_while_the_server_is_killed(self):
        receipts = collections.defaultdict(list)
        is_over = threading.Event()

        def client(number):
            # Two clients send each key, so that duplicates also arrive at the same time. One client uses quotes.
            for key in (f"{number // 2}-{i}" for i in itertools.count()):
                if is_over.is_set():
                    return
                receipts[key].append(self.pay(key, has_quotes=number == 1))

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
