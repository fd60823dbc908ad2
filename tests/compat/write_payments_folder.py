# SPDX-License-Identifier: BSL-1.0
"""Writes a folder of the example payments, with keys in each spelling. tests/processes/payments_test.py reads it.

    write_payments_folder.py PAYMENTS_OF_A_RELEASE tests/data/releases/COMMIT/payments.tar.xz

The folder of 0.3.0 also has two keys that later releases refuse. For that release, add the argument 0.3.0.
"""

import http.client
import pathlib
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile

KEYS = ['"quoted"', "bare", r'"a\"b\\c"']
KEYS_OF_0_3_0 = ['"quoted"', "bare", '"both"', "both", r'"a\"b\\c"', '"open']


def book(program, folder, payments):
    """Runs the server for these pairs of a key and a payment, and kills it. Returns the statuses."""
    statuses = []
    with subprocess.Popen([program, "--folder", folder, "--port", "0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            port = int(re.search(r":(\d+)/", server.stdout.readline())[1])
            for key, payment in payments:
                client = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
                client.request("POST", "/payments", payment, {"Idempotency-Key": key})
                statuses.append(client.getresponse().status)
                client.close()
        finally:
            server.kill()
    return statuses


def main(program, archive, release=None):
    keys = KEYS_OF_0_3_0 if release == "0.3.0" else KEYS
    with tempfile.TemporaryDirectory() as top:
        folder, finished = pathlib.Path(top, "payments"), pathlib.Path(top, "finished")
        payments = [(key, f"{number} EUR") for number, key in enumerate(keys, 1)]
        assert book(program, folder, payments) == [201] * len(keys)

        # A crash between the booking and its response leaves a claim in the table, and a line in the ledger. The
        # claim comes from a run that cannot open its ledger, and the line from a run on a copy.
        interrupted = [('"interrupted"', "7 EUR")]
        shutil.copytree(folder, finished)
        assert book(program, finished, interrupted) == [201]
        (folder / "ledger").unlink()
        (folder / "ledger").mkdir()
        assert book(program, folder, interrupted) == [503]
        (folder / "ledger").rmdir()
        shutil.copy(finished / "ledger", folder)

        with tarfile.open(archive, "x:xz") as out:
            for file in sorted(folder.iterdir()):
                entry = tarfile.TarInfo(file.name)
                entry.size = file.stat().st_size
                with file.open("rb") as content:
                    out.addfile(entry, content)


if __name__ == "__main__":
    main(*sys.argv[1:])
