# SPDX-License-Identifier: BSL-1.0
"""Runs the programs in kv_libraries/ against examples/kv: redis-py, node-redis and ioredis with default settings.

Each program takes the port of a node without keys, and the name of its engine. `CI=true ./dev test kv` installs the
libraries. COTERIE_REDIS_PYTHON names a Python that has redis-py, COTERIE_REDIS_NODE a Node.js 20 or later, and
NODE_PATH a folder with the npm packages.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import unittest

import nodes
from kv_server import Server

PROGRAMS = pathlib.Path(__file__).resolve().parent / "kv_libraries"
PYTHON = os.environ.get("COTERIE_REDIS_PYTHON", sys.executable)
NODE = os.environ.get("COTERIE_REDIS_NODE", "node")


class Libraries(unittest.TestCase):
    def run_program(self, library, probe, program, *arguments):
        if not shutil.which(probe[0]) or subprocess.run(probe, capture_output=True).returncode:
            self.skipTest(f"{library} is not installed")
        for engine in "raft", "dynamo":
            with self.subTest(engine):
                port = Server.alone(self.addCleanup, engine).port
                done = subprocess.run([probe[0], PROGRAMS / program, str(port), engine, *arguments],
                                      capture_output=True, text=True, timeout=nodes.PATIENCE)
                self.assertEqual((done.returncode, done.stdout), (0, "passed\n"), done.stderr)

    def run_redis_py(self, *arguments):
        self.run_program("redis-py 5 or later", [PYTHON, "-c", "import redis; assert redis.VERSION >= (5,)"],
                         "use_redis_py.py", *arguments)

    def test_redis_py(self):
        self.run_redis_py()

    def test_redis_py_with_resp3(self):
        self.run_redis_py("?protocol=3")

    def test_node_redis(self):
        self.run_program("node-redis", [NODE, "-e", "require('redis')"], "use_node_redis.cjs")

    def test_ioredis(self):
        self.run_program("ioredis", [NODE, "-e", "require('ioredis')"], "use_ioredis.cjs")


if __name__ == "__main__":
    unittest.main()
