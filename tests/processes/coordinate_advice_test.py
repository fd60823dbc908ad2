# SPDX-License-Identifier: BSL-1.0
"""In a command that a message suggests, the user's text stays text. No command line takes a password."""

import os
import re
import subprocess
import unittest

from coordinate_stores import COORDINATE, ENVIRONMENT, StoreTest
import nodes

ODD_TEXTS = ("plain", "my key", "it's \"so\"", "$(touch ran)", "`touch ran`;touch ran", "*", "~", "a\\b", "é\nb")


class Advice(StoreTest):
    def refusal(self, program, *words):
        path = COORDINATE.with_name(program)
        if not path.exists():
            self.skipTest(f"the example {program} is not built")
        done = subprocess.run([path, *words], cwd=self.folder, env=ENVIRONMENT, capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, timeout=nodes.PATIENCE)
        self.assertEqual(done.returncode, 2, done.stderr)
        return done.stderr.removesuffix("\n")

    def shell(self, command):
        done = subprocess.run(["sh", "-c", command], cwd=self.folder, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertFalse((self.folder / "ran").exists())
        return done.stdout

    def words_in(self, command):
        return self.shell("printf '%s\\0' " + command).split("\0")[:-1]

    def test_the_suggested_chmod_closes_the_file(self):
        for name in (*ODD_TEXTS, "-R", "-my 'key' $(touch ran)"):
            with self.subTest(name):
                file = self.folder / name
                file.write_text("no key")
                file.chmod(0o644)
                words = ("coordinate", "--raft", "127.0.0.1:1", f"--key={name}", "config", "get", "k")
                self.shell(re.search(r"world-readable; (chmod .*), mount it", self.refusal(*words), re.S)[1])
                self.assertEqual(file.stat().st_mode & 0o777, 0o600)

    def test_the_suggested_calls_of_coordinate(self):
        for text in ODD_TEXTS:
            for given, suggested in ((["lock", text], ["lock", text, "--", "./backup.sh"]),
                                     (["lock", text, text], ["lock", text, "--", text]),
                                     (["elect", text, text], ["elect", text, "--", text]),
                                     (["worker-id", text], ["worker-id", "--", text])):
                with self.subTest(given):
                    said = self.refusal("coordinate", "--memory", *given)
                    self.assertEqual(self.words_in(said.split(", as coordinate ")[1]), suggested)

    def test_the_suggested_field_of_linearizable(self):
        for field in ("it's", "a b", "`touch ran`", "'$(touch ran)'"):
            with self.subTest(field):
                (self.folder / "history").write_text('{"process": 0, "type": "invoke", "f": "read"}\n'
                                                     f'{{"process": 0, "type": "ok", "f": "read", "{field}": 9}}\n')
                option = re.search("pass (.*) if it does not matter", self.refusal("linearizable", "history"))[1]
                self.assertEqual(self.words_in(option), ["--ignore-field", field])

    def test_a_password_on_a_command_line_is_refused(self):
        address = f"127.0.0.1:{nodes.reserve_port()}"
        for line in (f"coordinate --etcd {address} --user me:hunter2 config get k",
                     f"coordinate --etcd {address} --user=me:hunter2 --password {os.devnull} config get k",
                     f"coordinate --zookeeper {address} --user me:hunter2 config get k",
                     f"coordinate --etcd http://me:hunter2@{address} config get k",
                     f"kv status --at me:hunter2@{address}",
                     f"kv load --seconds 0.1 --at redis://:hunter2@{address}",
                     f"kv load --seconds 0.1 --types text --etcd http://me:hunter2@{address}"):
            with self.subTest(line):
                self.assertNotIn("hunter2", self.refusal(*line.split()))


if __name__ == "__main__":
    unittest.main()
