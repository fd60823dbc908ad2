# SPDX-License-Identifier: BSL-1.0
"""examples/coordinate reaches an etcd with TLS or with users by the options and the variables of etcdctl."""

import shutil
import tempfile
import unittest

from coordinate_stores import COORDINATE, Etcd, StoreTest, run, until
from saved_text import saved_forms

LOCK = ("lock", "app/job", "--try", "--", "echo", "ran")


class Access(StoreTest):
    def make_certificate(self, name):
        """Returns a certificate that is its own CA, and its key."""
        if not shutil.which("openssl"):
            self.skipTest("openssl is not installed")
        certificate, key = (str(self.folder / f"{name}.{kind}") for kind in ("crt", "key"))
        self.assert_ends(run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                             "-nodes", "-subj", f"/O={name}", "-addext", "subjectAltName=IP:127.0.0.1",
                             "-keyout", key, "-out", certificate), 0)
        return certificate, key

    def login(self, user, password):
        """Returns the options of a user, whose password is in a new file."""
        descriptor, file = tempfile.mkstemp(dir=self.folder)
        with open(descriptor, "w", encoding="utf-8") as stream:
            stream.write(password)
        return "--user", user, "--password", file

    def test_tls(self):
        certificate, key = self.make_certificate("own")
        other, _ = self.make_certificate("other")
        address = self.enterContext(Etcd("--cert-file", certificate, "--key-file", key, "--trusted-ca-file",
                                         certificate, "--client-cert-auth", scheme="https")).address
        files = ("--cacert", certificate, "--cert", certificate, "--key", key)
        variables = {"ETCDCTL_ENDPOINTS": address, "ETCDCTL_CACERT": certificate, "ETCDCTL_CERT": certificate,
                     "ETCDCTL_KEY": key}
        for endpoint in (address, f"https://{address}/"):
            self.assert_ends(run(COORDINATE, f"--endpoints={endpoint}", *files, *LOCK), 0, "ran")
        self.assert_ends(run(COORDINATE, *LOCK, **variables), 0, "ran")
        self.assert_ends(run(COORDINATE, "--cacert", other, *LOCK, **variables), 1, "certificate")
        self.assert_ends(run(COORDINATE, "--etcd", f"http://{address}", *files, *LOCK), 2, "expected https://")
        for option, file in (("--cacert", key), ("--key", certificate), ("--cert", self.folder)):
            self.assert_ends(run(COORDINATE, option, file, *LOCK, **variables), 2, f"{option} {file}: expected")

    def test_a_user_with_one_prefix(self):
        self.store = etcd = self.enterContext(Etcd("--bcrypt-cost", "4"))
        password = "sécret:1"
        for line in ("user add root:other", f"user add app:{password}", "role add app", "user grant-role app app",
                     "role grant-permission app --prefix readwrite app/", "auth enable"):
            etcd.control(*line.split())
        user, marks = self.login("app", password), ("--marks", "app/clients/")
        self.assert_ends(self.call(*user, *marks, *LOCK), 0, "ran")
        self.assert_ends(self.call(*LOCK, ETCDCTL_USER="app", ETCDCTL_PASSWORD=password, COORDINATE_MARKS="app/c"), 0)
        file = self.folder / "password"
        file.touch(0o600)
        for form, data in saved_forms(password + "\n").items():
            with self.subTest(form):
                file.write_bytes(data)
                self.assert_ends(self.call("--user", "app", "--password", file, *marks, *LOCK), 0, "ran")

        stranger = self.login("app", "sécret:2")
        for words in (("lock", "app/a"), ("elect", "app/a"), ("worker-id", "--of", "app/ids")):
            for options, hint in ((user, "--marks"), ((*stranger, *marks), "authentication failed")):
                end = self.call(*options, *words, "--", "true")
                for text in ("permission denied by the store", hint):
                    self.assert_ends(end, 1, text)
                self.assertNotIn("sécret", end[2])

    def test_a_watch_and_a_waiter_outlast_a_revoked_role(self):
        self.store = etcd = self.enterContext(Etcd("--bcrypt-cost", "4"))
        for line in ("user add root:other", "user add app:word", "role add app", "user grant-role app app",
                     "role grant-permission app --prefix readwrite app/", "put app/limits/mails old", "auth enable"):
            etcd.control(*line.split())
        root, app = ("--user", "root:other"), (*self.login("app", "word"), "--marks", "app/clients/")
        holder = self.start(*self.login("root", "other"), "elect", "app/job").says("leads in term")
        watch = self.start(*app, "config", "watch", "app/limits/").says("old")
        waiter = self.start(*app, "lock", "app/job", "--", "echo", "ran").says("; waiting")
        list_queue = (*root, "get", "--prefix", "--keys-only", "app/job/")
        until(lambda: len(etcd.control(*list_queue).split()) == 2, waiter.printed)

        etcd.control(*root, "user", "revoke-role", "app", "app")
        # etcd checks the rights of a watch only when it begins.
        etcd.server.__exit__()
        etcd.start()
        etcd.control(*root, "put", "app/limits/mails", "new")
        for process in (watch, waiter):
            process.says("permission denied").says("tries again")
        etcd.control(*root, "user", "grant-role", "app", "app")
        watch.says("new").says("works again")
        holder.popen.terminate()
        self.assert_ends(waiter.ended(), 0, "ran")


if __name__ == "__main__":
    unittest.main()
