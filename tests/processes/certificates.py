# SPDX-License-Identifier: BSL-1.0
"""Makes certificates with the openssl command, for the tests and the benchmark of TLS."""

import pathlib
import subprocess
from typing import NamedTuple

NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def openssl(*words: str | pathlib.Path, given: str = "") -> str:
    return subprocess.run(["openssl", *words], input=given, capture_output=True, text=True, check=True).stdout


class Identity(NamedTuple):
    """The PEM files of one end of a connection."""

    certificate: pathlib.Path
    key: pathlib.Path
    authorities: pathlib.Path

    def for_kv(self, prefix: str) -> list[str]:
        """The prefix is "--peer-" for nodes, and "--" for the coordination port."""
        return [f"{prefix}cert-file={self.certificate}", f"{prefix}key-file={self.key}",
                f"{prefix}trusted-ca-file={self.authorities}"]

    def for_coordinate(self) -> list[str]:
        return [f"--cert={self.certificate}", f"--key={self.key}", f"--cacert={self.authorities}"]


class Authority:
    """A CA in a new folder, whose name it takes. With a parent it is an intermediate one."""

    def __init__(self, folder: pathlib.Path, parent: "Authority | None" = None) -> None:
        folder.mkdir()
        self.folder = folder
        self.certificate = folder / "ca.crt"
        self.key = folder / "ca.key"
        issuer = [] if parent is None else ["-CA", str(parent.certificate), "-CAkey", str(parent.key)]
        openssl("req", "-x509", *NEW_KEY, "-subj", f"/CN={folder.name}", "-keyout", self.key, "-out", self.certificate,
                *issuer)

    def issue(self, name: str, *alternative_names: str, days: int = 2) -> Identity:
        """Replaces the files of an earlier call with this name. With 0 days the certificate expires within a second."""
        files = Identity(self.folder / f"{name}.crt", self.folder / f"{name}.key", self.certificate)
        extensions = ["-addext", "extendedKeyUsage=serverAuth,clientAuth"]
        if alternative_names:
            extensions += ["-addext", "subjectAltName=" + ",".join(alternative_names)]
        request = openssl("req", *NEW_KEY, "-subj", f"/CN={name}", *extensions, "-keyout", files.key)
        openssl("x509", "-req", "-copy_extensions", "copy", "-days", str(days), "-CA", self.certificate,
                "-CAkey", self.key, "-out", files.certificate, given=request)
        return files
