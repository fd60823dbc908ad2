# SPDX-License-Identifier: BSL-1.0
"""The example kv reads keys, passwords and options as people save and type them."""

import socket
import subprocess
import unittest

import nodes
from kv_server import OK, Server, bulk
from saved_text import PROGRAMS, ToolTest, saved_forms


class KvInput(ToolTest):
    program = "kv"

    def assert_password(self, saved, sent):
        """Plays a node, and looks at what `kv status` sends to it first."""
        right = b"*2\r\n$4\r\nAUTH\r\n$%d\r\n%s\r\n" % (len(sent), sent)
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(60)
            at = "127.0.0.1:%d" % server.getsockname()[1]
            with subprocess.Popen([PROGRAMS / "kv", "status", "--at", at, "--password", self.save(saved)],
                                  stderr=subprocess.DEVNULL) as tool:
                try:
                    with server.accept()[0] as client, client.makefile("rb") as stream:
                        self.assertEqual(stream.read(len(right)), right)
                finally:
                    tool.kill()

    def test_each_saved_form_of_a_password(self):
        for form, data in saved_forms("pässword\n").items():
            with self.subTest(form):
                self.assert_password(data, "pässword".encode())

    def test_the_limit_of_a_secret(self):
        at = f"127.0.0.1:{nodes.reserve_port()}"
        self.assert_refused("limit of 1 MiB", "status", "--at", at, "--password", self.save_zeros(2**20 + 1))

    def test_a_password_of_other_bytes_stays_as_it_is(self):
        for password in (b"p\xe4ssword", b"\x80\x00\xfe\x1a\x91\xa2\xb3\xc4", " a\xa0b ".encode()):
            with self.subTest(password):
                self.assert_password(password, password)

    def test_each_saved_form_of_a_key_file(self):
        """The error for a repeated key shows that both lines were read, and as the same key."""
        def error(data):
            return self.run_tool("--name", "a", "--listen", "127.0.0.1:0", "--clients", "127.0.0.1:0",
                                 "--key", self.save(data), status=2)

        keys = "# twice\n" + ("0123456789abcdef" * 4 + "\n") * 2
        plain = error(keys.encode())
        self.assertIn("line 3", plain)
        for form, data in saved_forms(keys).items():
            with self.subTest(form):
                self.assertEqual(error(data), plain)

    def test_numbers_are_decimal(self):
        self.assert_refused("--n 10: expected 1 to 2", "--name", "a", "--nodes", "a,b", "--n", "010")
        self.assert_refused("without leading zeros", "status", "--at", "127.0.0.010:1")
        self.assert_refused("without leading zeros", "--name", "a", "--nodes", "a=127.0.0.010:1")

    def test_a_name_of_this_machine_needs_no_key(self):
        for engine in "raft", "dynamo":
            with self.subTest(engine):
                peers = ",".join(f"{name}=localhost:{nodes.reserve_port()}" for name in "ab")
                a, b = (Server(self.addCleanup, "--nodes", peers, "--engine", engine, name=name) for name in "ab")
                self.assertIn("for nodes at 127.0.0.1:", a.banner)
                self.assertEqual(a.ready().connect().ask("SET", "k", "v"), OK)
                self.assertEqual(b.ready().connect().ask("GET", "k"), bulk(b"v"))

    def test_a_node_listens_at_names(self):
        node = Server(self.addCleanup, "--listen", "localhost:0", "--engine", "raft", "--coordination", "localhost:0",
                      clients="localhost:0")
        self.assertRegex(node.banner, r"clients at 127\.0\.0\.1:\d+, and for nodes at 127\.0\.0\.1:")
        self.assertIn(b"coordination:127.0.0.1:", node.connect().ask("INFO"))

    def test_contradictions_are_refused(self):
        at = "--at", "127.0.0.1:1"
        self.assert_refused("--password: this option starts a node", "--password", "file", "status", *at)
        self.assert_refused("repair: expected no argument", "status", *at, "repair")
        self.assert_refused("--requests: cannot be combined", "load", *at, "--requests", "1", "--seconds", "1")

    def test_control_characters_are_shown_as_escapes(self):
        self.assert_refused(r"--name \x1B[2J", "--name", "\x1b[2J")


if __name__ == "__main__":
    unittest.main()
