# SPDX-License-Identifier: BSL-1.0
"""A reserved port is still free when its server starts."""

import pathlib
import socket
import subprocess
import sys
import unittest
import unittest.mock

import library  # noqa: F401
import ports

KINDS = socket.SOCK_STREAM, socket.SOCK_DGRAM


class PortsTest(unittest.TestCase):
    def test_the_system_gives_a_reserved_port_to_no_other_socket(self):
        reserved = set(ports.reserve_ports(50))
        self.assertEqual(len(reserved), 50)
        for kind in KINDS:
            with socket.socket(type=kind) as server:
                server.bind(("127.0.0.1", min(reserved)))
            for _ in range(2_000):
                with socket.socket(type=kind) as other:
                    other.bind(("127.0.0.1", 0))
                    self.assertNotIn(other.getsockname()[1], reserved)

    def test_another_process_cannot_reserve_it(self):
        port = ports.reserve_port()
        program = f"import ports; ports.reserve_port(range({port}, {port + 1}))"
        other = subprocess.run([sys.executable, "-B", "-c", program], cwd=pathlib.Path(ports.__file__).parent,
                               capture_output=True, text=True)
        self.assertIn(f"all ports from {port} to {port} are in use", other.stderr)

    def test_the_port_of_another_program_is_passed_over(self):
        port = ports.reserve_port()
        only = range(port, port + 1)
        # With its lock moved to a free port, only the other program can keep the port from being reserved.
        with unittest.mock.patch.object(ports, "LOCK_OFFSET", ports.reserve_port() - port):
            for kind in KINDS:
                with socket.socket(type=kind) as other:
                    other.bind(("127.0.0.1", port))
                    self.assertRaisesRegex(OSError, "are in use", ports.reserve_port, only)
            self.assertEqual(ports.reserve_port(only), port)


if __name__ == "__main__":
    unittest.main()
